//! Flight SQL by verbs: each method hands over to the file of its verb.

use std::{pin::Pin, sync::Arc};

use arrow_flight::{
    Action, ActionType, FlightData, FlightDescriptor, FlightInfo, HandshakeRequest,
    HandshakeResponse, Ticket,
    flight_service_server::FlightService,
    sql::{
        ActionBeginTransactionRequest, ActionBeginTransactionResult,
        ActionClosePreparedStatementRequest, ActionCreatePreparedStatementRequest,
        ActionCreatePreparedStatementResult, ActionEndTransactionRequest,
        CommandPreparedStatementQuery, CommandPreparedStatementUpdate, CommandStatementIngest,
        CommandStatementQuery, CommandStatementUpdate, DoPutPreparedStatementResult, SqlInfo,
        TicketStatementQuery,
        metadata::{SqlInfoData, XdbcTypeInfoData},
        server::{DoPutError, FlightSqlService, PeekableFlightDataStream},
    },
};
use futures::Stream;
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status, Streaming};
use warehouse::{
    Change, Checked, Definition, Error, Live, Reader, SQL_BYTES_MAX, Warehouse, expand_features_at,
    expand_predict, lexer::trimmed, take_apart, with_arguments, write_out,
};

use super::{
    Operation, actions,
    admit::Caller,
    handles::{Handles, Prepared},
    handshake, information_schema, ingest,
    listing::ShippedColumns,
    lists::Lists,
    online, pivot, prepared, session, sql_info, statement, type_info,
};

pub(super) type Boxed<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send + 'static>>;
type Info = Result<Response<FlightInfo>, Status>;
type Rows = Result<Response<Boxed<FlightData>>, Status>;

const NO_UPDATES: &str =
    "statements only read; reference tables are loaded by ingest (CommandStatementIngest)";
/// Statements only read, so all transactions are one.
const TRANSACTION: &[u8] = b"reads";

/// The analysts' side of the server.
pub(super) struct Analyst {
    pub(super) warehouse: Arc<Warehouse>,
    pub(super) reader: Reader,
    pub(super) live: Arc<dyn Live>,
    pub(super) handles: Handles,
    pub(super) lists: Lists,
    pub(super) shipped_columns: ShippedColumns,
    /// Who reads all online values holds a copy of the state meanwhile.
    pub(super) online: Arc<Semaphore>,
    pub(super) sql_infos: Result<SqlInfoData, Error>,
    pub(super) type_infos: Result<XdbcTypeInfoData, Error>,
}

impl Analyst {
    pub(super) fn new(warehouse: Arc<Warehouse>, live: Arc<dyn Live>) -> Self {
        Self {
            reader: warehouse.analytics(),
            warehouse,
            live,
            handles: Handles::default(),
            lists: Lists::default(),
            shipped_columns: ShippedColumns::default(),
            online: Arc::new(Semaphore::new(online::READERS_MAX)),
            sql_infos: sql_info::sql_infos(),
            type_infos: type_info::type_infos(),
        }
    }

    /// Whether a text is one statement that reads, with names, the values of pivots, the caller's lists and the calls
    /// of `features_at` in it written out.
    pub(super) async fn check(&self, caller: &Caller, sql: &str) -> Result<Checked, Error> {
        if sql.len() > SQL_BYTES_MAX {
            return Err(Error::TooMuch(format!(
                "a statement may have {SQL_BYTES_MAX} bytes, this one has {}; load a list as a \
                 temporary table",
                sql.len()
            )));
        }
        let sql = self.written_out(caller, sql, "").await?;
        self.check_written(caller, &information_schema::completed(self, caller, sql).await?).await
    }

    pub(super) async fn written_out(
        &self,
        caller: &Caller,
        sql: &str,
        making: &str,
    ) -> Result<String, Error> {
        let sql = match self.live.names() {
            Some(names) => write_out(sql, names, making).await?,
            None => sql.to_owned(),
        };
        pivot::with_values(self, caller, sql).await
    }

    /// Keeps, renames or drops a view or a report. A view is tried first, as it will be read.
    pub(super) async fn change(&self, caller: &Caller, change: &Change) -> Result<(), Error> {
        self.authorize(&caller.visitor, Operation::Save)?;
        if let Change::DropTemporary { name, if_there } = change {
            return self.lists.drop(&caller.scope, name, *if_there);
        }
        caller.visitor.sight.check_free_sql()?;
        let names = self.live.names().ok_or_else(|| Error::Invalid(NO_UPDATES.to_owned()))?;
        if let Change::Keep(Definition { name, text, is_report: false, .. }) = change {
            let alone = self.written_out(caller, &with_arguments(text, None)?, name).await?;
            // By itself first: then its brackets are its own.
            self.check_written(caller, &alone).await?;
            let read = self.check_written(caller, &format!("FROM (\n{alone}\n)")).await?;
            // What a question gives depends on its arguments.
            if with_arguments(text, Some(&[])).is_ok() {
                self.reader(caller).describe_checked(&read, None).await?;
            }
        }
        names.change(change).await
    }

    /// As [`Self::check`], of a text without names and open pivots.
    pub(super) async fn check_written(&self, caller: &Caller, sql: &str) -> Result<Checked, Error> {
        let (sql, models) = expand_predict(sql, &|model, live| self.live.predictor(model, live))?;
        let sql = self.lists.name_in(&caller.scope, &sql);
        let view = |name: &str| {
            let view = self.live.feature_view(name)?;
            let expiry = self.live.expiry(&view);
            Ok((view, expiry))
        };
        let (who, reader) = (&caller.visitor, self.reader(caller));
        let checked = if who.sight.is_all() {
            reader.check(&expand_features_at(&who.sight, &sql, &view)?).await
        } else {
            let (sql, apart) = take_apart(&sql, &view)?;
            reader.check_apart(&sql, apart).await
        };
        // A sight has free SQL only with the right to query. Without it, one table alone gets past the reader.
        match &checked {
            Err(Error::Denied(_)) => self.authorize(who, Operation::Query)?,
            Ok(checked)
                if !who.sight.free_sql && !reader.touched(checked).await?.tables.is_empty() =>
            {
                self.authorize(who, Operation::Lake)?;
            }
            _ => {}
        }
        Ok(checked?.without_hidden_inputs()?.with_models(models))
    }

    /// The warehouse as a caller sees it.
    pub(super) fn reader(&self, caller: &Caller) -> Reader {
        self.reader
            .seen_by(&caller.visitor.sight)
            .for_caller(&caller.visitor.name)
            .on_engine(warehouse::engine::Written::ForEngine)
    }

    /// A statement that was prepared before, with the rights that its caller has now, today's date and the views of
    /// today.
    pub(super) async fn renewed(
        &self,
        caller: &Caller,
        sql: &str,
        statement: Checked,
    ) -> Result<Checked, Error> {
        if self.reader(caller).is_for(&statement) && statement.sql() == trimmed(sql) {
            return Ok(statement);
        }
        self.check(caller, sql).await
    }
}

#[tonic::async_trait]
impl FlightSqlService for Analyst {
    type FlightService = Self;

    async fn do_handshake(
        &self,
        request: Request<Streaming<HandshakeRequest>>,
    ) -> Result<Response<Boxed<HandshakeResponse>>, Status> {
        handshake::handshake(self, request).await
    }

    async fn get_flight_info_statement(
        &self,
        command: CommandStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Info {
        let (metadata, _, descriptor) = request.into_parts();
        statement::flight_info(self, command, &metadata, descriptor).await
    }

    async fn get_flight_info_prepared_statement(
        &self,
        command: CommandPreparedStatementQuery,
        request: Request<FlightDescriptor>,
    ) -> Info {
        let (metadata, _, descriptor) = request.into_parts();
        prepared::flight_info(self, command, &metadata, descriptor).await
    }

    async fn do_get_statement(
        &self,
        ticket: TicketStatementQuery,
        request: Request<Ticket>,
    ) -> Rows {
        statement::get(self, ticket, request.metadata()).await
    }

    async fn do_get_prepared_statement(
        &self,
        command: CommandPreparedStatementQuery,
        request: Request<Ticket>,
    ) -> Rows {
        prepared::get(self, command, request.metadata()).await
    }

    async fn do_put_error_callback(
        &self,
        _: Request<PeekableFlightDataStream>,
        error: DoPutError,
    ) -> Result<Response<<Self as FlightService>::DoPutStream>, Status> {
        // Clients send the command with the first rows, so without any nobody knows what was meant.
        let said = match error {
            DoPutError::MissingCommand => {
                "nothing was sent: to load a table takes at least one row".to_owned()
            }
            DoPutError::MissingFlightDescriptor => format!("DoPut: {error}"),
        };
        Err(Status::invalid_argument(said))
    }

    async fn do_put_statement_update(
        &self,
        command: CommandStatementUpdate,
        request: Request<PeekableFlightDataStream>,
    ) -> Result<i64, Status> {
        let caller = self.caller(request.metadata(), Operation::Bind)?;
        if let Some(change) = Change::read(&command.query)? {
            self.change(&caller, &change).await?;
        } else if !session::settles(&command.query)? {
            return Err(Status::invalid_argument(NO_UPDATES));
        }
        Ok(0)
    }

    async fn do_put_statement_ingest(
        &self,
        command: CommandStatementIngest,
        request: Request<PeekableFlightDataStream>,
    ) -> Result<i64, Status> {
        ingest::ingest(self, command, request).await
    }

    async fn do_put_prepared_statement_query(
        &self,
        command: CommandPreparedStatementQuery,
        request: Request<PeekableFlightDataStream>,
    ) -> Result<DoPutPreparedStatementResult, Status> {
        prepared::bind(self, command, request).await
    }

    async fn do_put_prepared_statement_update(
        &self,
        command: CommandPreparedStatementUpdate,
        request: Request<PeekableFlightDataStream>,
    ) -> Result<i64, Status> {
        let caller = self.caller(request.metadata(), Operation::Bind)?;
        let (prepared, _) =
            self.handles.find(&caller.session, &command.prepared_statement_handle)?;
        match prepared {
            Prepared::Session => (),
            Prepared::Change(change) => self.change(&caller, &change).await?,
            _ => return Err(Status::invalid_argument(NO_UPDATES)),
        }
        Ok(0)
    }

    async fn do_action_create_prepared_statement(
        &self,
        command: ActionCreatePreparedStatementRequest,
        request: Request<Action>,
    ) -> Result<ActionCreatePreparedStatementResult, Status> {
        prepared::create(self, command, request.metadata()).await
    }

    async fn do_action_close_prepared_statement(
        &self,
        command: ActionClosePreparedStatementRequest,
        request: Request<Action>,
    ) -> Result<(), Status> {
        prepared::close(self, &command, request.metadata())
    }

    async fn do_action_begin_transaction(
        &self,
        _: ActionBeginTransactionRequest,
        request: Request<Action>,
    ) -> Result<ActionBeginTransactionResult, Status> {
        self.caller(request.metadata(), Operation::Session)?;
        Ok(ActionBeginTransactionResult { transaction_id: TRANSACTION.into() })
    }

    async fn do_action_end_transaction(
        &self,
        _: ActionEndTransactionRequest,
        request: Request<Action>,
    ) -> Result<(), Status> {
        self.caller(request.metadata(), Operation::Session)?;
        Ok(())
    }

    async fn do_action_fallback(
        &self,
        request: Request<Action>,
    ) -> Result<Response<<Self as FlightService>::DoActionStream>, Status> {
        actions::act(self, request)
    }

    async fn list_custom_actions(&self) -> Option<Vec<Result<ActionType, Status>>> {
        Some(actions::action_types())
    }

    // What this server can do is fixed when it starts.
    async fn register_sql_info(&self, _: i32, _: &SqlInfo) {}
}
