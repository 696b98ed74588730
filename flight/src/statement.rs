//! A statement at once: its text is the ticket, so that any node can answer it.

use std::{sync::Arc, time::Instant};

use arrow::{datatypes::SchemaRef, ipc::writer::EncodedData};
use arrow_flight::{
    FlightData, FlightDescriptor, FlightInfo,
    sql::{CommandStatementQuery, ProstMessageExt, TicketStatementQuery},
};
use futures::{StreamExt, future::try_join_all, stream};
use prost::Message;
use tonic::{Response, Status, metadata::MetadataMap};
use warehouse::{
    Change, Checked, Error, Parameter, Portrait, for_columns, portrait_messages, portrait_schema,
};

use super::{
    Operation,
    admit::Caller,
    analyst::{Analyst, Boxed},
    answer::{Noted, encoded, info, note, one_batch, ready, wants_schema},
    from_memory,
    portrait::{Asked, asked},
    seen::{Sighting, portrait_seen, written_down},
    session,
};

/// The audit entries of so many portraits are committed together.
const OPENED_AT_ONCE: usize = 32;

pub(super) async fn flight_info(
    analyst: &Analyst,
    command: CommandStatementQuery,
    metadata: &MetadataMap,
    descriptor: FlightDescriptor,
) -> Result<Response<FlightInfo>, Status> {
    let caller = analyst.admit(metadata, Operation::Statement).await?;
    let sql = command.query;
    if let Some(change) = Change::read(&sql)? {
        return changed(analyst, &caller, &change, descriptor).await;
    }
    let schema = if wants_schema(metadata) {
        Some(schema(analyst, &caller, &sql).await?)
    } else {
        if !session::settles(&sql)? && asked(&sql).is_none() {
            for_columns(analyst.check(&caller, &sql)).await?;
        }
        None
    };
    let ticket = TicketStatementQuery { statement_handle: sql.into() };
    info(descriptor, ticket.as_any().encode_to_vec(), schema.as_deref())
}

/// A change is made when it is asked for, since not every client fetches an answer without rows. Its ticket only
/// says that it is done.
pub(super) async fn changed(
    analyst: &Analyst,
    caller: &Caller,
    change: &Change,
    descriptor: FlightDescriptor,
) -> Result<Response<FlightInfo>, Status> {
    analyst.change(caller, change).await?;
    let ticket = TicketStatementQuery { statement_handle: "COMMIT".into() };
    info(descriptor, ticket.as_any().encode_to_vec(), Some(&session::schema()))
}

pub(super) async fn get(
    analyst: &Analyst,
    ticket: TicketStatementQuery,
    metadata: &MetadataMap,
) -> Result<Response<Boxed<FlightData>>, Status> {
    let caller = analyst.admit(metadata, Operation::Statement).await?;
    let sql = std::str::from_utf8(&ticket.statement_handle)
        .map_err(|_| Status::invalid_argument("the ticket is not one of this server's"))?;
    if session::settles(sql)? {
        return Ok(one_batch(session::done()));
    }
    match asked(sql) {
        Some(Asked::Key(key)) => Ok(ready(portrait(analyst, &caller, &key).await?)),
        Some(Asked::Parameter) => {
            Err(Error::Query("the statement has 1 parameters, 0 were given".to_owned()).into())
        }
        None => {
            let (sql, values) =
                from_memory::with_parameter(sql).unwrap_or_else(|| (sql.to_owned(), Vec::new()));
            let checked = analyst.check(&caller, &sql).await?;
            rows(analyst, caller, &checked, vec![values]).await
        }
    }
}

/// The columns of a statement.
pub(super) async fn schema(
    analyst: &Analyst,
    caller: &Caller,
    sql: &str,
) -> Result<SchemaRef, Error> {
    if session::settles(sql)? || Change::read(sql)?.is_some() {
        return Ok(session::schema());
    }
    if asked(sql).is_some() {
        return Ok(portrait_schema());
    }
    let checked = for_columns(analyst.check(caller, sql)).await?;
    let began = Instant::now();
    let described = analyst.reader(caller).describe_checked(&checked, None).await;
    if described.is_err() {
        note(&analyst.warehouse, caller.visitor.name.clone(), checked.sql(), 0, began, "failed");
    }
    Ok(described?.schema)
}

/// The messages of a portrait as SQL has it: the schema, and no row where there is nobody, or nobody whom the caller sees.
pub(super) async fn portrait(
    analyst: &Analyst,
    caller: &Caller,
    key: &str,
) -> Result<Vec<EncodedData>, Error> {
    portraits(analyst, caller, &[key]).await
}

/// The same for several residents, in the order of their keys. Each has an entry of their own in the audit log.
pub(super) async fn portraits(
    analyst: &Analyst,
    caller: &Caller,
    keys: &[&str],
) -> Result<Vec<EncodedData>, Error> {
    let began = Instant::now();
    analyst.authorize(&caller.visitor, Operation::Portrait)?;
    if analyst.warehouse.city().is_some() {
        return Err(Error::Query("portrait is not published: ask the district".to_owned()));
    }
    let (log_index, mut found) = (analyst.live.log_index(), Vec::new());
    for keys in keys.chunks(OPENED_AT_ONCE) {
        let opened: Vec<_> = keys.iter().map(|key| open(analyst, caller, key)).collect();
        found.extend(try_join_all(opened).await?.into_iter().flatten());
        if keys.len() == OPENED_AT_ONCE {
            tokio::task::yield_now().await;
        }
    }
    let messages = portrait_messages(&found, log_index)?;
    let (who, rows) = (caller.visitor.name.clone(), found.len() as u64);
    note(&analyst.warehouse, who, "portrait:?", rows, began, "done");
    Ok(messages)
}

/// One portrait as the caller may see it. It is in the audit log when this returns.
async fn open(analyst: &Analyst, caller: &Caller, key: &str) -> Result<Option<Portrait>, Error> {
    let (live, sight) = (&analyst.live, &caller.visitor.sight);
    if !sight.is_all()
        && let Some(opened) = live.open_portrait(key).await?
    {
        return Ok(Some(opened));
    }
    sight.check_free_sql()?;
    let found = live.portrait(key).filter(|_| !live.is_restricted(key));
    let found = found.and_then(|found| found.seen_by(sight));
    if live.notes_sights() {
        let people = found.iter().map(|_| key.to_owned()).collect();
        live.note_seen(portrait_seen(caller, people)).await?;
    }
    Ok(found)
}

/// Runs a statement once for each set of parameters; the answers follow each other.
pub(super) async fn rows(
    analyst: &Analyst,
    caller: Caller,
    checked: &Checked,
    sets: Vec<Vec<Parameter>>,
) -> Result<Response<Boxed<FlightData>>, Status> {
    let began = Instant::now();
    let (warehouse, sql) = (Arc::clone(&analyst.warehouse), checked.sql().to_owned());
    let who = caller.visitor.name.clone();
    let answer = if let Some(row) = from_memory::by_key(analyst, checked, &sets).await? {
        Ok((row.schema(), stream::iter([Ok(row)]).left_stream()))
    } else {
        let answer = match from_memory::whole(analyst, checked, &sets).await.transpose() {
            Some(answer) => answer,
            None => analyst.reader(&caller).run(checked, sets).await,
        };
        answer.map(|answer| (Arc::clone(&answer.schema), answer.right_stream()))
    };
    match answer {
        Ok((schema, answer)) => {
            let answer = Noted::new(answer, warehouse, who, sql, began);
            if !analyst.live.notes_sights() {
                return Ok(encoded(schema, answer));
            }
            let touched = analyst.reader(&caller).touched(checked).await?;
            let live = Arc::clone(&analyst.live);
            Ok(encoded(schema, written_down(answer, Sighting::new(live, &caller, touched))))
        }
        Err(error) => {
            note(&warehouse, who, &sql, 0, began, "failed");
            Err(error.into())
        }
    }
}
