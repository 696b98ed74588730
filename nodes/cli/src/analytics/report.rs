//! `hearth report`.

use super::catalogue::{self, Filters, call, warn};
use super::sql::{connect, failure};
use crate::args::Remote;
use crate::terminal::output::{Failure, print_rows};
use clap::Subcommand;
use client::access_client;
use futures::TryStreamExt as _;
use proto::hearth::figure_cell::Value;
use proto::hearth::{FigureCell, QueryMetricsRequest, RenderReportRequest};
use reports::{ParameterKind, query};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(crate) enum ReportCommand {
    /// Lists the reports that you can render; without a cluster, the built-in ones
    List(Filters),
    /// Lists the measures and their dimensions
    Measures(Filters),
    /// Computes measures by any dimension, region level and period
    Metrics {
        /// Names from `hearth report measures`
        #[arg(required = true)]
        measures: Vec<String>,
        /// An argument of metrics(...), such as by=sex, level=street or periods=12; may be repeated
        #[arg(long = "param", value_name = "NAME=VALUE")]
        params: Vec<String>,
    },
    /// Lists measures, dimensions and reports that compute the same
    Duplicates,
    /// Saves a custom report, or a new version of it, in the cluster as own.ID
    Push {
        /// The report's definition, in the TOML format of the built-in reports
        file: PathBuf,
        /// When an edition is due: "daily 07:00", "mon 07:00" or "monthly 1 07:00"
        #[arg(long)]
        schedule: Option<String>,
        /// Nobody else may use it
        #[arg(long)]
        private: bool,
    },
    /// Runs one report and renders it into a file.
    Render {
        id: String,
        /// A parameter, name=value; may be given several times. A list of keys may be in a file: name=@file
        #[arg(long = "param", value_name = "NAME=VALUE")]
        params: Vec<String>,
        /// ID names a family, whose reports become one workbook
        #[arg(long)]
        family: bool,
        /// html, pdf, xlsx, csv, md or json
        #[arg(long = "as", default_value = "html", default_value_if("family", "true", "xlsx"))]
        output: String,
        /// zh or en
        #[arg(long, default_value = "zh")]
        language: String,
        /// The file; the report's own name in the current folder where none is given, - for standard output
        #[arg(long, short)]
        out: Option<PathBuf>,
    },
}

pub(crate) async fn run(command: ReportCommand, remote: &Remote) -> anyhow::Result<()> {
    match command {
        ReportCommand::List(filters) => catalogue::list(filters.into(), remote).await,
        ReportCommand::Measures(filters) => catalogue::measures(filters.into(), remote).await,
        ReportCommand::Metrics { measures, params } => metrics(&measures, &params, remote).await,
        ReportCommand::Duplicates => catalogue::duplicates(remote).await,
        ReportCommand::Push { file, schedule, private } => {
            push(&file, schedule, private, remote).await
        }
        ReportCommand::Render { id, params, family, output, language, out } => {
            let file =
                render((&id, family), &given(&id, &params)?, (&output, &language), remote).await?;
            let place = out.unwrap_or_else(|| PathBuf::from(&file.name));
            warn(&file.warnings);
            if file.left_out > 0 {
                eprintln!(
                    "{} more rows are left out: raise --param rows=N, or page with --param offset=N",
                    file.left_out
                );
            }
            write(&place, &file.bytes)
        }
    }
}

async fn metrics(measures: &[String], params: &[String], remote: &Remote) -> anyhow::Result<()> {
    let mut request = QueryMetricsRequest::default();
    request.parameters.insert("language".to_owned(), "en".to_owned());
    request.parameters.extend(given("", params)?);
    if request.parameters.insert("measures".to_owned(), measures.join(",")).is_some() {
        return Err(Failure::usage("name the measures without --param").into());
    }
    let figures =
        call(remote, request, |mut client, it| async move { client.query(it).await }).await?;
    let cell = |cell: &FigureCell| match &cell.value {
        None => json!(null),
        Some(Value::Integer(value)) => json!(value),
        Some(Value::Number(value)) => json!(value),
        Some(Value::Text(value)) => json!(value),
        Some(Value::Flag(value)) => json!(value),
    };
    warn(&figures.warnings);
    if figures.protected {
        eprintln!("small groups are hidden, and the other figures about people are rounded");
    }
    let rows: Vec<Vec<_>> =
        figures.rows.iter().map(|row| row.cells.iter().map(cell).collect()).collect();
    print_rows(
        remote.format,
        &figures.columns.iter().map(String::as_str).collect::<Vec<_>>(),
        &rows,
    );
    Ok(())
}

async fn push(
    file: &Path,
    schedule: Option<String>,
    private: bool,
    remote: &Remote,
) -> anyhow::Result<()> {
    let text = read_list(file)?;
    let text = text.trim_start_matches('\u{feff}');
    let report =
        reports::Report::parse(text).map_err(|error| Failure::refused(error.to_string()))?;
    let quoted = schema::sql::literal;
    let (name, private) =
        (format!("own.{}", report.table_name()), if private { "PRIVATE " } else { "" });
    let schedule = schedule.map_or_default(|schedule| format!("SCHEDULE {} ", quoted(&schedule)));
    let sql = format!("CREATE OR REPLACE {private}REPORT {name} {schedule}AS {}", quoted(text));
    connect(remote).await?.query(&sql).await.map_err(|error| failure(&error))?;
    println!("{name} is kept: hearth report render {name}");
    Ok(())
}

/// The largest file with a list of keys.
const LIST_BYTES_MAX: u64 = 4 << 20;

fn given(id: &str, params: &[String]) -> anyhow::Result<BTreeMap<String, String>> {
    let report = reports::catalogue().iter().find(|report| report.id == id);
    let takes_list = |name: &str| {
        let parameter = report.and_then(|report| report.parameter(name));
        parameter.is_some_and(|parameter| parameter.kind == ParameterKind::Keys)
    };
    let pair = |text: &String| {
        let (name, value) = text
            .split_once('=')
            .ok_or_else(|| Failure::usage(format!("--param {text}: write NAME=VALUE")))?;
        let value = match value.strip_prefix('@').filter(|_| takes_list(name)) {
            Some(file) => read_list(Path::new(file))?,
            None => value.to_owned(),
        };
        Ok((name.to_owned(), value))
    };
    params.iter().map(pair).collect()
}

/// Too long for a command line: what it may be beside that, the report says.
pub(crate) fn read_list(path: &Path) -> anyhow::Result<String> {
    let text = formats::read_text(path, None)?;
    if text.len() as u64 > LIST_BYTES_MAX {
        let said = format!("{}: a list may have {LIST_BYTES_MAX} bytes, split it", path.display());
        return Err(Failure::refused(said).into());
    }
    Ok(text)
}

pub(crate) fn write(place: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    if place == Path::new("-") {
        return Ok(std::io::Write::write_all(&mut std::io::stdout(), bytes)?);
    }
    std::fs::write(place, bytes)
        .map_err(|error| Failure::refused(format!("{}: {error}", place.display())))?;
    println!("{}", place.display());
    Ok(())
}

/// Has a node render a report or a family.
pub(crate) async fn render(
    (id, family): (&str, bool),
    given: &BTreeMap<String, String>,
    (format, language): (&str, &str),
    remote: &Remote,
) -> anyhow::Result<query::File> {
    let request = RenderReportRequest {
        report_id: id.to_owned(),
        parameters: given.clone().into_iter().collect(),
        format: format.to_owned(),
        language: language.to_owned(),
        family,
    };
    let (warnings, parts) = remote
        .linearizable_client()?
        .call_within(catalogue::REPORT_WITHIN, |channel| {
            let request = request.clone();
            async move {
                let answer = access_client(channel).render_report(request).await?;
                let values = answer.metadata().get_all(proto::WARNING_HEADER);
                let warnings: Vec<String> =
                    values.iter().filter_map(|it| it.to_str().ok()).map(str::to_owned).collect();
                answer.into_inner().try_collect::<Vec<_>>().await.map(|parts| (warnings, parts))
            }
        })
        .await?;
    let mut parts = parts.into_iter();
    let first = parts.next().unwrap_or_default();
    let (name, left_out) = (String::from_utf8(first.data)?, first.left_out);
    let bytes = parts.flat_map(|part| part.data).collect();
    Ok(query::File { name, content_type: "", bytes, left_out, warnings })
}
