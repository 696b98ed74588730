//! A small client: what the command line and the recorder need of a node.

use arrow::{
    array::RecordBatch,
    datatypes::{Schema, SchemaRef},
};
use arrow_flight::{
    FlightInfo, Ticket,
    decode::FlightRecordBatchStream,
    error::FlightError,
    sql::{
        CommandStatementIngest, TableDefinitionOptions, TableExistsOption, TableNotExistOption,
        client::FlightSqlServiceClient,
    },
};
use flight_wire::exact::labelled_as_utc;
use flight_wire::{Error, LOG_INDEX_KEY, MIN_LOG_INDEX_HEADER, READ_HEADER, rows::rows_to_batch};
use futures::{StreamExt, TryStreamExt, stream, stream::BoxStream};
use schema::civil;
use schema::table::Cell;
use tls::Way;
use tonic::transport::{Channel, Endpoint};

/// The largest message taken in.
pub const MESSAGE_BYTES_MAX: usize = 64 << 20;
/// The default windows cap one stream far below what a link carries.
pub const STREAM_WINDOW_BYTES: u32 = 8 << 20;
/// The option of an ingest that is `true` where more rows follow: the answer does not wait until queries have these.
pub const MORE_OPTION: &str = "hearth.more";

/// A connection to one node's Flight port.
#[derive(Clone, Debug)]
pub struct Client {
    inner: FlightSqlServiceClient<Channel>,
}

/// The rows of an answer, as they come.
pub type Batches = BoxStream<'static, Result<RecordBatch, Error>>;

/// A whole answer.
#[derive(Clone, Debug)]
pub struct Answered {
    pub schema: SchemaRef,
    /// The log index that the answer was read at.
    pub log_index: Option<u64>,
    pub batches: Vec<RecordBatch>,
}

impl Client {
    /// Connects to `host:port`, in plain text or by TLS.
    pub async fn reach(way: &Way, address: &str) -> Result<Self, Error> {
        let endpoint = way.endpoint(address).map_err(|error| Error::Invalid(error.to_string()))?;
        let endpoint = endpoint.tcp_nodelay(true).initial_stream_window_size(STREAM_WINDOW_BYTES);
        let channel = way.connect(&endpoint).await;
        let away = |error| Error::Unavailable(format!("{address} does not answer: {error}"));
        Ok(Self::from_channel(channel.map_err(away)?))
    }

    /// Connects to `http://host:port`.
    pub async fn connect(address: &str) -> Result<Self, Error> {
        let endpoint = Endpoint::from_shared(address.to_owned())
            .map_err(|error| Error::Invalid(format!("{address} is not an address: {error}")))?
            .tcp_nodelay(true)
            .initial_stream_window_size(STREAM_WINDOW_BYTES);
        let channel = endpoint
            .connect()
            .await
            .map_err(|error| Error::Unavailable(format!("{address} does not answer: {error}")))?;
        Ok(Self::from_channel(channel))
    }

    /// Opens a session of its own at an engine such as Ballista, which is shown no sign-in of the cluster.
    #[macros::boxed]
    pub async fn engine(address: &str) -> Result<Self, Error> {
        let address = address.strip_prefix("grpc://").unwrap_or(address);
        let mut engine = Self::connect(&format!("http://{address}")).await?;
        engine.sign_in("hearth", "").await?;
        Ok(engine)
    }

    pub fn from_channel(channel: Channel) -> Self {
        let inner = arrow_flight::flight_service_client::FlightServiceClient::new(channel)
            .max_decoding_message_size(MESSAGE_BYTES_MAX);
        Self { inner: FlightSqlServiceClient::new_from_inner(inner) }
    }

    /// Signs in by name and password; the token is used from then on.
    #[macros::boxed]
    pub async fn sign_in(&mut self, user: &str, password: &str) -> Result<(), Error> {
        let refused = |error: FlightError| Error::Unauthenticated(error.to_string());
        self.inner.handshake(user, password).await.map(drop).map_err(refused)
    }

    pub fn set_token(&mut self, token: &str) {
        self.inner.set_token(token.to_owned());
    }

    /// Lets every further answer wait until the node has recorded this index.
    pub fn wait_for(&mut self, log_index: u64) {
        self.inner.set_header(MIN_LOG_INDEX_HEADER, log_index.to_string());
    }

    /// How fresh every further answer has to be, in the words of [`READ_HEADER`].
    pub fn read_at(&mut self, level: &str) {
        self.inner.set_header(READ_HEADER, level);
    }

    /// Runs one statement that reads.
    #[macros::boxed]
    pub async fn query(&mut self, sql: &str) -> Result<Answered, Error> {
        let info = self.inner.execute(sql.to_owned(), None).await.map_err(failed)?;
        self.fetch(info).await
    }

    /// Runs one statement that reads; its rows come as they are read.
    pub async fn stream(
        &mut self,
        sql: &str,
    ) -> Result<impl futures::Stream<Item = Result<RecordBatch, Error>> + use<>, Error> {
        let info = self.inner.execute(sql.to_owned(), None).await.map_err(failed)?;
        Ok(self.get(ticket_of(info)?).await?.map_err(failed))
    }

    /// Runs one statement at an engine, whose answer may have any number of parts. They are fetched in turn.
    #[macros::boxed]
    pub async fn stream_parts(&mut self, sql: &str) -> Result<(Schema, Batches), Error> {
        let mut info = self.inner.execute(sql.to_owned(), None).await.map_err(failed)?;
        let (parts, client) = (std::mem::take(&mut info.endpoint), self.clone());
        let batches =
            stream::iter(parts).then(move |part| {
                let mut client = client.clone();
                async move {
                    client.get(part.ticket.unwrap_or_default()).await.map(|it| it.map_err(failed))
                }
            });
        Ok((info.try_decode_schema()?, batches.try_flatten().boxed()))
    }

    /// Every online value of a view, or of all views where it is empty, at one log index: the schema,
    /// whose metadata says which, and the rows as they come.
    pub async fn online(
        &mut self,
        view: &str,
    ) -> Result<(SchemaRef, impl futures::Stream<Item = Result<RecordBatch, Error>> + use<>), Error>
    {
        self.open(Ticket::new(format!("online:{view}"))).await
    }

    /// As [`Self::stream`], with the schema.
    #[macros::boxed]
    pub async fn stream_with_schema(&mut self, sql: &str) -> Result<(SchemaRef, Batches), Error> {
        let info = self.inner.execute(sql.to_owned(), None).await.map_err(failed)?;
        self.open(ticket_of(info)?).await
    }

    #[macros::boxed]
    async fn open(&mut self, ticket: Ticket) -> Result<(SchemaRef, Batches), Error> {
        let mut stream = self.get(ticket).await?;
        // The schema comes before the first row.
        let first = stream.next().await.transpose().map_err(failed)?;
        let schema = stream
            .schema()
            .cloned()
            .ok_or_else(|| Error::Internal("the node gave no schema".to_owned()))?;
        let first = stream::iter(first.map(Ok));
        Ok((schema, first.chain(stream.map_err(failed)).boxed()))
    }

    /// Runs one statement that reads, with parameters. `row` is one value for each `?`.
    #[macros::boxed]
    pub async fn query_with(&mut self, sql: &str, row: RecordBatch) -> Result<Answered, Error> {
        let mut statement = self.inner.prepare(sql.to_owned(), None).await.map_err(failed)?;
        statement.set_parameters(row).map_err(failed)?;
        let info = statement.execute().await.map_err(failed)?;
        let answered = self.fetch(info).await;
        statement.close().await.map_err(failed)?;
        answered
    }

    /// Everything about one resident, in one call and one row.
    pub async fn portrait(&mut self, resident_key: &str) -> Result<Answered, Error> {
        let stream = self.get(Ticket::new(format!("portrait:{resident_key}"))).await?;
        collect(stream).await
    }

    /// The alerts that rule sets would have raised on recorded events.
    pub async fn try_rules(&mut self, request: &str) -> Result<Answered, Error> {
        collect(self.get(Ticket::new(format!("rules_trial:{request}"))).await?).await
    }

    /// The rows of a history table with `after < log_index <= through`, as they come.
    pub async fn history(
        &mut self,
        table: &str,
        after: u64,
        through: u64,
    ) -> Result<impl futures::Stream<Item = Result<RecordBatch, Error>> + use<>, Error> {
        let stream = match self.get(Ticket::new(format!("history:{table}:{after}:{through}"))).await
        {
            // Nothing is written into a table while a node runs a program that does not know it.
            Err(Error::Invalid(said)) if said == format!("there is no table {table}") => None,
            stream => Some(stream?),
        };
        Ok(stream::iter(stream).flatten().map_err(failed))
    }

    /// Loads rows into a reference table, upserting by key; gives how many were taken. Their times are in UTC.
    pub async fn ingest(&mut self, table: &str, batches: Vec<RecordBatch>) -> Result<i64, Error> {
        self.load(table, batches, false).await
    }

    /// The same of a part of a long load: the rows are safe when it returns, and queries have them soon.
    pub async fn ingest_part(
        &mut self,
        table: &str,
        batches: Vec<RecordBatch>,
    ) -> Result<i64, Error> {
        self.load(table, batches, true).await
    }

    #[macros::boxed]
    async fn load(
        &mut self,
        table: &str,
        batches: Vec<RecordBatch>,
        is_part: bool,
    ) -> Result<i64, Error> {
        let command = CommandStatementIngest {
            options: [(MORE_OPTION.to_owned(), is_part.to_string())].into(),
            table_definition_options: Some(TableDefinitionOptions {
                if_not_exist: TableNotExistOption::Fail.into(),
                if_exists: TableExistsOption::Append.into(),
            }),
            table: table.to_owned(),
            ..CommandStatementIngest::default()
        };
        let batches = batches.iter().map(labelled_as_utc).collect::<Result<Vec<_>, _>>()?;
        let rows = stream::iter(batches.into_iter().map(Ok));
        self.inner.execute_ingest(command, rows).await.map_err(failed)
    }

    /// Keeps this connection's temporary tables apart from those of others with the same sign-in.
    pub fn set_scope(&mut self, name: &str) {
        self.inner.set_header("hearth-scope", name);
    }

    /// Makes a temporary table. Fails if there is one of that name.
    #[macros::boxed]
    pub async fn create_temporary(&mut self, table: &str, rows: RecordBatch) -> Result<i64, Error> {
        let command = CommandStatementIngest {
            table_definition_options: Some(TableDefinitionOptions {
                if_not_exist: TableNotExistOption::Create.into(),
                if_exists: TableExistsOption::Fail.into(),
            }),
            table: table.to_owned(),
            temporary: true,
            ..CommandStatementIngest::default()
        };
        self.inner.execute_ingest(command, stream::iter([Ok(rows)])).await.map_err(failed)
    }

    /// As [`Self::ingest`], from cells in the order of the table's columns.
    pub async fn ingest_rows(&mut self, table: &str, rows: &[Vec<Cell>]) -> Result<i64, Error> {
        let found = civil::table(table)
            .ok_or_else(|| Error::NotFound(format!("there is no table {table}")))?;
        self.ingest(table, vec![rows_to_batch(found, rows)?]).await
    }

    #[macros::boxed]
    async fn get(&mut self, ticket: Ticket) -> Result<FlightRecordBatchStream, Error> {
        self.inner.do_get(ticket).await.map_err(failed)
    }

    #[macros::boxed]
    async fn fetch(&mut self, info: FlightInfo) -> Result<Answered, Error> {
        // A node has one endpoint; an engine over the lake has one for each part of its answer.
        let more: Vec<Ticket> =
            info.endpoint.iter().skip(1).filter_map(|each| each.ticket.clone()).collect();
        let mut answered = collect(self.get(ticket_of(info)?).await?).await?;
        for ticket in more {
            answered
                .batches
                .extend(self.get(ticket).await?.map_err(failed).try_collect::<Vec<_>>().await?);
        }
        Ok(answered)
    }
}

fn ticket_of(info: FlightInfo) -> Result<Ticket, Error> {
    let ticket = info.endpoint.into_iter().next().and_then(|endpoint| endpoint.ticket);
    ticket.ok_or_else(|| Error::Internal("the node gave no ticket".to_owned()))
}

async fn collect(mut stream: FlightRecordBatchStream) -> Result<Answered, Error> {
    let mut batches = Vec::new();
    while let Some(batch) = stream.next().await {
        batches.push(batch.map_err(failed)?);
    }
    let schema = stream
        .schema()
        .cloned()
        .ok_or_else(|| Error::Internal("the node gave no schema".to_owned()))?;
    let log_index = schema.metadata().get(LOG_INDEX_KEY).and_then(|text| text.parse().ok());
    Ok(Answered { schema, log_index, batches })
}

fn failed(error: FlightError) -> Error {
    match error {
        FlightError::Tonic(status) => Error::from(*status),
        other => Error::Internal(other.to_string()),
    }
}
