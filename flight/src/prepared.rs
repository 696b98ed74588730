//! Prepared statements: made, bound, run any number of times, closed.

use std::sync::Arc;

use arrow::datatypes::{DataType, Field, Schema, SchemaRef};
use arrow::ipc::writer::EncodedData;
use arrow_flight::{
    FlightData, FlightDescriptor, FlightInfo,
    sql::{
        ActionClosePreparedStatementRequest, ActionCreatePreparedStatementRequest,
        ActionCreatePreparedStatementResult, CommandPreparedStatementQuery,
        DoPutPreparedStatementResult, ProstMessageExt, server::PeekableFlightDataStream,
    },
};
use futures::TryStreamExt;
use prost::Message;
use schema::table::Cell;
use tonic::{Request, Response, Status, metadata::MetadataMap};
use warehouse::{Change, Error, Parameter, Template, for_columns, lexer::trimmed, portrait_schema};

use super::{
    Operation,
    admit::Caller,
    analyst::{Analyst, Boxed},
    answer::{info, one_batch, ready, schema_bytes, wants_schema},
    bind::{PARAMETER_ROWS_MAX, parameter_rows},
    handles::{Bind, Prepared, with_bind},
    portrait::{Asked, asked},
    session, statement,
};

pub(super) async fn create(
    analyst: &Analyst,
    command: ActionCreatePreparedStatementRequest,
    metadata: &MetadataMap,
) -> Result<ActionCreatePreparedStatementResult, Status> {
    let caller = analyst.admit(metadata, Operation::Prepare).await?;
    let (prepared, schema, parameters) =
        match (Change::read(&command.query)?, asked(&command.query)) {
            (Some(change), _) => (Prepared::Change(change), session::schema(), Vec::new()),
            _ if session::settles(&command.query)? => {
                (Prepared::Session, session::schema(), Vec::new())
            }
            (_, Some(Asked::Key(key))) => {
                (Prepared::PortraitOf(key), portrait_schema(), Vec::new())
            }
            (_, Some(Asked::Parameter)) => {
                (Prepared::Portrait, portrait_schema(), vec![DataType::Utf8])
            }
            (None, None) => for_columns(query(analyst, &caller, &command.query)).await?,
        };
    let handle = analyst.handles.add(&caller.session, prepared)?;
    Ok(ActionCreatePreparedStatementResult {
        prepared_statement_handle: handle.into(),
        dataset_schema: schema_bytes(&schema)?,
        parameter_schema: schema_bytes(&parameter_schema(parameters))?,
    })
}

/// A query with its columns and the types of its parameters.
async fn query(
    analyst: &Analyst,
    caller: &Caller,
    sql: &str,
) -> Result<(Prepared, SchemaRef, Vec<DataType>), Error> {
    // `check` refuses a text that is too long.
    if sql.len() <= warehouse::SQL_BYTES_MAX
        && let Some(template) = Template::read(sql)?
    {
        let (schema, types) = unbound(analyst, caller, &template).await?;
        return Ok((Prepared::Template(Arc::new(template)), schema, types));
    }
    let checked = analyst.check(caller, sql).await?;
    let described = analyst.reader(caller).describe_checked(&checked, None).await?;
    let (schema, types) = (described.schema, described.parameter_types);
    let is_fixed = types.is_empty() && checked.sql() == trimmed(sql);
    let known = is_fixed.then(|| Arc::clone(&schema));
    Ok((Prepared::Statement(Arc::from(sql), checked, known), schema, types))
}

/// Describes a template by the defaults of its arguments. If it needs their values, it is checked when it runs.
async fn unbound(
    analyst: &Analyst,
    caller: &Caller,
    template: &Template,
) -> Result<(SchemaRef, Vec<DataType>), Error> {
    let described = match analyst.check(caller, &template.stand_in()).await {
        Ok(checked) => analyst.reader(caller).describe_checked(&checked, None).await,
        Err(error) => Err(error),
    };
    match described {
        Ok(described) => Ok((described.schema, described.parameter_types)),
        Err(Error::Query(_) | Error::Invalid(_) | Error::Denied(_)) => {
            // Clients take a statement without columns for an update.
            let schema = Schema::new(vec![Field::new("unknown", DataType::Utf8, true)]);
            Ok((Arc::new(schema), vec![DataType::Utf8; template.parameters]))
        }
        Err(error) => Err(error),
    }
}

/// JDBC's driver binds a value only to its own type.
fn parameter_schema(types: Vec<DataType>) -> Schema {
    let field = |(at, kind): (usize, DataType)| Field::new(format!("parameter_{at}"), kind, true);
    Schema::new((1..).zip(types).map(field).collect::<Vec<_>>())
}

pub(super) fn close(
    analyst: &Analyst,
    command: &ActionClosePreparedStatementRequest,
    metadata: &MetadataMap,
) -> Result<(), Status> {
    let caller = analyst.caller(metadata, Operation::Prepare)?;
    analyst.handles.remove(&caller.session, &command.prepared_statement_handle);
    Ok(())
}

pub(super) async fn bind(
    analyst: &Analyst,
    command: CommandPreparedStatementQuery,
    request: Request<PeekableFlightDataStream>,
) -> Result<DoPutPreparedStatementResult, Status> {
    let caller = analyst.caller(request.metadata(), Operation::Bind)?;
    let handle = command.prepared_statement_handle;
    analyst.handles.find(&caller.session, &handle)?;
    let mut batches = super::answer::batches_of(request.into_inner());
    let mut params = Vec::new();
    while let Some(batch) = batches.try_next().await? {
        if params.len() + batch.num_rows() > PARAMETER_ROWS_MAX {
            let most = format!(
                "a statement is run for at most {PARAMETER_ROWS_MAX} sets of parameters at once"
            );
            return Err(Error::TooMuch(most).into());
        }
        params.append(&mut parameter_rows(&batch)?);
    }
    analyst.handles.bind(&caller.session, &handle, params)?;
    Ok(DoPutPreparedStatementResult { prepared_statement_handle: Some(handle) })
}

pub(super) async fn flight_info(
    analyst: &Analyst,
    command: CommandPreparedStatementQuery,
    metadata: &MetadataMap,
    descriptor: FlightDescriptor,
) -> Result<Response<FlightInfo>, Status> {
    let caller = analyst.admit(metadata, Operation::Statement).await?;
    let handle = &command.prepared_statement_handle;
    let (prepared, bind) = analyst.handles.find(&caller.session, handle)?;
    if let Prepared::Change(change) = &prepared {
        return statement::changed(analyst, &caller, change, descriptor).await;
    }
    let ticket = CommandPreparedStatementQuery {
        prepared_statement_handle: with_bind(handle, &bind).into(),
    };
    let schema = if wants_schema(metadata) {
        Some(columns(analyst, &caller, prepared, bind).await?)
    } else {
        None
    };
    info(descriptor, ticket.as_any().encode_to_vec(), schema.as_deref())
}

pub(super) async fn get(
    analyst: &Analyst,
    command: CommandPreparedStatementQuery,
    metadata: &MetadataMap,
) -> Result<Response<Boxed<FlightData>>, Status> {
    let caller = analyst.admit(metadata, Operation::Statement).await?;
    let (prepared, Bind { sets, .. }) =
        analyst.handles.find(&caller.session, &command.prepared_statement_handle)?;
    match for_sets(prepared, &sets)? {
        Prepared::Session | Prepared::Change(_) => Ok(one_batch(session::done())),
        Prepared::Statement(text, checked, _) => {
            let checked = analyst.renewed(&caller, &text, checked).await?;
            let sets = if sets.is_empty() { vec![Vec::new()] } else { sets };
            statement::rows(analyst, caller, &checked, sets).await
        }
        Prepared::Template(template) => {
            let checked = analyst.check(&caller, &template.fill(&sets)?).await?;
            statement::rows(analyst, caller, &checked, vec![Vec::new()]).await
        }
        Prepared::PortraitOf(key) => Ok(ready(statement::portrait(analyst, &caller, &key).await?)),
        Prepared::Portrait => Ok(ready(portraits(analyst, &caller, &sets).await?)),
    }
}

/// A statement with a list among its values has them written in.
fn for_sets(prepared: Prepared, sets: &[Vec<Parameter>]) -> Result<Prepared, Error> {
    let has_list = sets.iter().flatten().any(|it| matches!(it, Parameter::List(_)));
    Ok(match prepared {
        Prepared::Statement(sql, ..) if has_list => Prepared::Template(Template::of(&sql)?.into()),
        other => other,
    })
}

/// One schema, and the row of each bound key that has one.
async fn portraits(
    analyst: &Analyst,
    caller: &Caller,
    sets: &[Vec<Parameter>],
) -> Result<Vec<EncodedData>, Error> {
    let wrong = || Error::Query("portrait(?) takes one text, a resident's key".to_owned());
    let mut keys = Vec::new();
    for set in sets {
        let [Parameter::Cell(Cell::Text(key))] = set.as_slice() else { return Err(wrong()) };
        keys.push(key.as_str());
    }
    if keys.is_empty() { Err(wrong()) } else { statement::portraits(analyst, caller, &keys).await }
}

/// The columns that a run with the bound parameters would give.
pub(super) async fn schema(
    analyst: &Analyst,
    command: &CommandPreparedStatementQuery,
    metadata: &MetadataMap,
) -> Result<SchemaRef, Status> {
    let caller = analyst.admit(metadata, Operation::Statement).await?;
    let (prepared, bind) =
        analyst.handles.find(&caller.session, &command.prepared_statement_handle)?;
    Ok(columns(analyst, &caller, prepared, bind).await?)
}

async fn columns(
    analyst: &Analyst,
    caller: &Caller,
    prepared: Prepared,
    bind: Bind,
) -> Result<SchemaRef, Error> {
    match for_sets(prepared, &bind.sets)? {
        Prepared::Session | Prepared::Change(_) => Ok(session::schema()),
        Prepared::Statement(_, _, Some(schema)) => Ok(schema),
        Prepared::Statement(text, checked, None) => {
            let checked = for_columns(analyst.renewed(caller, &text, checked)).await?;
            let first = bind.sets.into_iter().next();
            Ok(analyst.reader(caller).describe_checked(&checked, first).await?.schema)
        }
        Prepared::Template(template) if bind.sets.is_empty() => {
            Ok(for_columns(unbound(analyst, caller, &template)).await?.0)
        }
        Prepared::Template(template) => {
            statement::schema(analyst, caller, &template.fill(&bind.sets)?).await
        }
        Prepared::Portrait | Prepared::PortraitOf(_) => Ok(portrait_schema()),
    }
}
