//! Reads a batch from MySQL or MariaDB.

use super::{Batch, server_error, subquery};
use crate::{DatabaseSource, Error};
use mysql_async::consts::ColumnType;
use mysql_async::prelude::Queryable as _;
use mysql_async::{ClientIdentity, Conn, OptsBuilder, SslOpts, Value};
use schema::Zone;

impl From<mysql_async::Error> for Error {
    fn from(error: mysql_async::Error) -> Self {
        match error {
            mysql_async::Error::Server(error) => {
                server_error(&format!("{} (error {})", error.state, error.code), &error.message)
            }
            error => Self::Failed(error.to_string()),
        }
    }
}

fn options(source: &DatabaseSource) -> Result<OptsBuilder, Error> {
    let (host, port) = outgoing::host_and_port(&source.address)?;
    let (user, password) = outgoing::read_credentials(&source.credentials)?;
    let tls = source.tls.clone().map(|tls| {
        let identity = tls
            .certificate
            .zip(tls.key)
            .map(|(chain, key)| ClientIdentity::new(chain.into(), key.into()));
        SslOpts::default()
            .with_root_certs(vec![tls.ca.into()])
            .with_disable_built_in_roots(true)
            .with_client_identity(identity)
    });
    Ok(OptsBuilder::default()
        .ip_or_hostname(host.trim_matches(['[', ']']))
        .tcp_port(port)
        .prefer_socket(false)
        .user(Some(user))
        .pass(Some(password))
        .db_name(Some(&source.database))
        .ssl_opts(tls)
        .init(vec!["SET NAMES utf8mb4", "SET SESSION TRANSACTION READ ONLY"]))
}

/// Returns the names of the columns.
pub(super) async fn read(
    source: &DatabaseSource,
    batch: &mut Batch,
    zone: &Zone,
) -> Result<Vec<String>, Error> {
    let mut connection = Conn::new(options(source)?).await?;
    let table = subquery(source);
    let empty = connection.query_iter(format!("SELECT * FROM {table} LIMIT 0")).await?;
    let (columns, types): (Vec<String>, Vec<ColumnType>) = empty
        .columns_ref()
        .iter()
        .map(|column| (column.name_str().into_owned(), column.column_type()))
        .unzip();
    empty.drop_result().await?;
    let quoted = |at: usize| format!("q.`{}`", columns[at].replace('`', "``"));
    // A TIMESTAMP is printed in the session's zone, without an offset. Another zone would change the meaning of
    // the query and of the stored watermark, so its instant is selected as well.
    let instants: Vec<usize> =
        (0..types.len()).filter(|at| types[*at] == ColumnType::MYSQL_TYPE_TIMESTAMP).collect();
    let micros =
        |at: &usize| format!(", CAST(UNIX_TIMESTAMP({}) * 1000000 AS SIGNED)", quoted(*at));
    let more: String = instants.iter().map(micros).collect();
    let mut sql = format!("SELECT q.*{more} FROM {table}");
    if let Some(at) = batch.find_watermark(&columns, source.watermark.as_ref())? {
        // A quoted number would be compared as a float, which is too coarse for 64 bits.
        let literal = batch.position.watermark.clone().map(|value| {
            if types[at].is_numeric_type() && value.parse::<f64>().is_ok() {
                value
            } else {
                format!("'{value}'")
            }
        });
        sql = format!("{sql} {}", batch.filter(&table, &quoted(at), literal));
    }
    let mut rows = connection.query_iter(sql).await?;
    while !batch.is_full
        && let Some(row) = rows.next().await?
    {
        let mut cells: Vec<_> =
            types.iter().enumerate().map(|(at, kind)| text(row.as_ref(at)?, *kind)).collect();
        let watermark = batch.watermark_of(&cells);
        for (at, extra) in instants.iter().zip(types.len()..) {
            let instant_us = row.get_opt::<i64, _>(extra).and_then(Result::ok);
            cells[*at] = instant_us.filter(|us| *us != 0).map(|us| zone.text(us));
        }
        batch.push_at(watermark, cells)?;
    }
    Ok(columns)
}

/// The text protocol has only bytes and NULL.
fn text(value: &Value, kind: ColumnType) -> Option<String> {
    let Value::Bytes(bytes) = value else { return None };
    if kind == ColumnType::MYSQL_TYPE_BIT {
        return Some(
            bytes.iter().fold(0_u64, |bits, byte| (bits << 8) | u64::from(*byte)).to_string(),
        );
    }
    let is_date = matches!(
        kind,
        ColumnType::MYSQL_TYPE_DATE
            | ColumnType::MYSQL_TYPE_DATETIME
            | ColumnType::MYSQL_TYPE_TIMESTAMP
    );
    let is_unknown = is_date && bytes.starts_with(b"0000-00-00");
    (!is_unknown).then(|| String::from_utf8_lossy(bytes).into_owned())
}
