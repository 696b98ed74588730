//! `hearth lake ask`: one text of SQL, for the cluster or for an engine that reads the lake's files.

use super::sql::{self, failure};
use crate::args::Remote;
use crate::terminal::output::Failure;
use crate::terminal::output::print_table;
use arrow::array::AsArray as _;
use arrow::datatypes::Int64Type;
use clap::Args;
use flight_client::{Answered, Client};
use reports::LakeAnalysis;
use schema::lake::{MONTH_OFFSET_US, Month, SEALED_TABLE};
use schema::sql::{identifier, literal};
use schema::table::ColumnType;
use std::ops::Range;

#[derive(Debug, Args)]
pub(crate) struct AskArgs {
    name: Option<String>,
    /// The first month, as YYYY-MM [default: the first that is sealed]
    #[arg(long, value_parser = month)]
    from: Option<Month>,
    /// The last month [default: the last that is sealed]
    #[arg(long, value_parser = month)]
    to: Option<Month>,
    /// host:port of an engine that speaks Flight SQL and DataFusion's dialect, such as Ballista's scheduler
    #[arg(long, requires = "location")]
    engine: Option<String>,
    /// Where the engine's machines find the lake: a folder, or s3://bucket/prefix
    #[arg(long, requires = "engine")]
    location: Option<String>,
    /// Prints the SQL without running it.
    #[arg(long, conflicts_with = "engine")]
    print: bool,
}

fn month(text: &str) -> Result<Month, &'static str> {
    Month::of_text(text).ok_or("write a month as YYYY-MM")
}

/// The first cell of an answer; nothing where it is empty.
fn number(answered: &Answered) -> Option<i64> {
    let column = answered.batches.iter().find(|batch| batch.num_rows() > 0)?.columns().first()?;
    column.as_primitive_opt::<Int64Type>()?.iter().next()?
}

async fn ask(cluster: &mut Client, sql: &str) -> Result<Option<i64>, Failure> {
    cluster.query(sql).await.map(|answered| number(&answered)).map_err(|error| failure(&error))
}

/// Whether a time is in the files of these months.
fn within(column: &str, from: Month, to: Month) -> String {
    LakeAnalysis::within(column, &(from.span().start..to.span().end))
}

pub(crate) async fn run(args: AskArgs, remote: &Remote) -> anyhow::Result<()> {
    let Some(name) = &args.name else {
        print_table!(remote.format, for each in LakeAnalysis::ALL.iter() => {
            name, about: each.about(),
        });
        return Ok(());
    };
    let Some(analysis) = LakeAnalysis::ALL.into_iter().find(|each| each.name == name) else {
        let known = LakeAnalysis::ALL.map(|each| each.name).join(", ");
        return Err(Failure::usage(format!("no analysis {name:?}; there are {known}")).into());
    };
    let mut cluster = sql::connect(remote).await?;
    let mut sealed = async |said: Option<Month>, end: &str| match said {
        Some(month) => Ok(month),
        None => ask(
            &mut cluster,
            &format!("SELECT epoch_us({end}(from_ts)) FROM lake_file WHERE bytes > 0"),
        )
        .await?
        .map(Month::of_time)
        .ok_or_else(|| {
            Failure::refused("no month is sealed: hearth lake seal, or say --from and --to")
        }),
    };
    let (from, to) = (sealed(args.from, "min").await?, sealed(args.to, "max").await?);
    if from > to {
        return Err(Failure::usage(format!("{from} is after {to}")).into());
    }
    let zone = crate::terminal::zone::fetch(&remote.client()?).await?;
    let begins = |month: Month| zone.instant_us(month.span().start + MONTH_OFFSET_US);
    let mut times = begins(from)..begins(to.plus(1));
    // West of UTC+8, a local month ends in the files of the next.
    if args.to.is_none() && from < to && times.end > to.span().end {
        times.end = begins(to);
    }
    let text = analysis.sql(&times, &zone);
    if args.print {
        print!("{text}");
        return Ok(());
    }
    let answered = match args.engine.zip(args.location) {
        Some((engine, location)) => {
            let [from, to] = [times.start, times.end - 1].map(Month::of_time);
            let rows = sealed_rows(&mut cluster, (from, to), &times).await?;
            let mut engine = reach(&engine, &location).await.map_err(|error| of_engine(&error))?;
            let counted =
                format!("SELECT count(*) FROM {SEALED_TABLE} WHERE {}", within("ts", from, to));
            let counted = engine.query(&counted).await.map_err(|error| of_engine(&error))?;
            let counted = number(&counted).unwrap_or(0);
            if counted != rows {
                return Err(Failure::refused(format!(
                    "the engine finds {counted} readings of these months in {location}, and {rows} are sealed: \
                     files are missing there, or others lie among them"
                ))
                .into());
            }
            engine.query(&text).await.map_err(|error| of_engine(&error))?
        }
        None => cluster
            .query(&warehouse::as_analysis(name, &text))
            .await
            .map_err(|error| failure(&error))?,
    };
    sql::print_answer(answered, remote.format)
}

/// How many readings the files of these months have. Refuses where the cluster has more: the answers would differ.
async fn sealed_rows(
    cluster: &mut Client,
    (from, to): (Month, Month),
    times: &Range<i64>,
) -> Result<i64, Failure> {
    let months = std::iter::successors(Some(from), |month| Some(month.plus(1)));
    for month in
        months.take_while(|month| *month <= to.min(Month::of_time(replica::clock::now_us())))
    {
        let last = format!("SELECT max(last_index) FROM lake_file WHERE month = '{month}'");
        let last = ask(cluster, &last).await?.unwrap_or(0);
        let open = format!(
            "SELECT count(*) FROM {SEALED_TABLE} WHERE {} AND {} AND log_index > {last}",
            LakeAnalysis::within("ts", times),
            within("ts", month, month)
        );
        if let Some(open @ 1..) = ask(cluster, &open).await? {
            return Err(Failure::refused(format!(
                "{open} readings of {month} are not sealed, and the engine would not see them: hearth lake seal"
            )));
        }
    }
    let rows =
        format!("SELECT sum(rows)::BIGINT FROM lake_file WHERE {}", within("from_ts", from, to));
    Ok(ask(cluster, &rows).await?.unwrap_or(0))
}

/// A session of one's own in which the files are the table.
async fn reach(address: &str, location: &str) -> Result<Client, warehouse::Error> {
    let mut engine = Client::engine(address).await?;
    let files = literal(&format!("{}/{SEALED_TABLE}/", location.trim_end_matches('/')));
    // DataFusion infers no schema from files of which only some declare their times as UTC.
    let columns = schema::civil::table(SEALED_TABLE).into_iter().flat_map(|table| table.columns);
    let columns = columns.map(|column| {
        let kind = match column.kind {
            ColumnType::Time => "TIMESTAMP(6)",
            ColumnType::Int => "BIGINT",
            ColumnType::Real => "DOUBLE",
            _ => "VARCHAR",
        };
        format!("{} {kind}", identifier(column.name))
    });
    let columns = columns.collect::<Vec<_>>().join(", ");
    engine
        .query(&format!(
            "CREATE EXTERNAL TABLE {SEALED_TABLE} ({columns}) STORED AS PARQUET LOCATION {files}"
        ))
        .await?;
    Ok(engine)
}

fn of_engine(error: &warehouse::Error) -> Failure {
    Failure { said: format!("the engine: {error}"), ..failure(error) }
}
