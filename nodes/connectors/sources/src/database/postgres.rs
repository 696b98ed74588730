//! Reads a batch from PostgreSQL.

use super::{Batch, server_error, subquery};
use crate::{DatabaseSource, Error};
use futures::TryStreamExt as _;
use std::error::Error as _;
use tokio::task::JoinSet;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Config, NoTls};
use tokio_postgres_rustls::MakeRustlsConnect;

impl From<tokio_postgres::Error> for Error {
    fn from(error: tokio_postgres::Error) -> Self {
        match (error.as_db_error(), error.source()) {
            (Some(error), _) => server_error(error.code().code(), error.message()),
            (None, Some(cause)) => Self::Failed(format!("{error}: {cause}")),
            (None, None) => Self::Failed(error.to_string()),
        }
    }
}

/// Returns the names of the columns.
pub(super) async fn read(source: &DatabaseSource, batch: &mut Batch) -> Result<Vec<String>, Error> {
    let (host, port) = outgoing::host_and_port(&source.address)?;
    let (user, password) = outgoing::read_credentials(&source.credentials)?;
    let mut config = Config::new();
    config.host(host.trim_matches(['[', ']'])).port(port).user(user).password(password);
    config.dbname(&source.database).application_name("hearth");
    // Dropping the set closes the connection.
    let mut task = JoinSet::new();
    let client = if let Some(tls) = &source.tls {
        let tls = MakeRustlsConnect::new(tls.client_config()?);
        let (client, connection) = config.ssl_mode(SslMode::Require).connect(tls).await?;
        task.spawn(connection);
        client
    } else {
        let (client, connection) = config.connect(NoTls).await?;
        task.spawn(connection);
        client
    };
    client
        .batch_execute(&format!(
            "BEGIN READ ONLY; SET LOCAL statement_timeout = '{}s'",
            source.timeout_s
        ))
        .await?;
    let table = subquery(source);
    let described = client.prepare(&format!("SELECT * FROM {table}")).await?;
    let columns: Vec<String> =
        described.columns().iter().map(|column| column.name().to_owned()).collect();
    let quoted = |name: &str| format!("q.\"{}\"", name.replace('"', "\"\""));
    // JSON has one spelling of times and booleans, whatever the server's settings are.
    let cells: Vec<String> =
        columns.iter().map(|name| format!("to_json({}) #>> '{{}}'", quoted(name))).collect();
    let mut sql = format!("SELECT {} FROM {table}", cells.join(", "));
    if let Some(at) = batch.find_watermark(&columns, source.watermark.as_ref())? {
        let literal = batch.position.watermark.as_ref().map(|value| format!("'{value}'"));
        sql = format!("{sql} {} NULLS FIRST", batch.filter(&table, &quoted(&columns[at]), literal));
    }
    let mut rows = Box::pin(client.query_raw(sql.as_str(), Vec::<String>::new()).await?);
    while !batch.is_full
        && let Some(row) = rows.try_next().await?
    {
        batch.push(
            (0..row.len())
                .map(|at| row.try_get::<_, Option<String>>(at))
                .collect::<Result<_, _>>()?,
        )?;
    }
    if !batch.is_full {
        // A clean end keeps the server's log quiet.
        client.batch_execute("COMMIT").await?;
        drop((rows, described, client));
        task.join_next().await;
    }
    Ok(columns)
}
