//! Writes a report, or a family of reports, as a file.

use crate::library::{Library, Named};
use crate::names::may_query;
use crate::rendering::{Given, Ran, refuse, run, take_language};
use crate::values::json_rows;
use authorization::Api;
use handlers::query::ask_of;
use reports::query::{File, header_values};
use reports::{Atlas, Language, Output, Report, Workbook};
use serde_json::json;
use tonic::{Code, Status};

pub async fn from_warehouse(
    api: &Api,
    id: &str,
    given: &Given,
    format: &str,
) -> Result<File, Status> {
    let library = Library::of(api)?;
    render(api, library.for_caller(api, id).await?, given.clone(), format).await
}

pub(super) async fn render(
    api: &Api,
    named: Named<'_>,
    mut given: Given,
    format: &str,
) -> Result<File, Status> {
    let language = take_language(&mut given)?;
    if format == "json" {
        return json(&named.report, &run(api, &named, given, (language, None)).await?, language);
    }
    let output = format.parse().map_err(|error| refuse(&error))?;
    let ran = with_atlas(api, &named, given, (language, output)).await?;
    let (left_out, report) = (named.report.left_out(&ran.answer), named.report.into_owned());
    let warnings = if output == Output::Csv {
        header_values(&report.warnings(&ran.binding, &ran.shown(&report)?, Language::En))
    } else {
        Vec::new()
    };
    let write =
        move || reports::render(&report, &ran.binding, &ran.answer, ran.audience, language, output);
    Ok(File { warnings, ..written(write, left_out).await? })
}

fn json(report: &Report, ran: &Ran, language: Language) -> Result<File, Status> {
    let shown = ran.shown(report)?;
    let left_out = report.left_out(&shown);
    let mut body = json!({
        "columns": shown.columns.iter().map(|(name, _)| name).collect::<Vec<_>>(),
        "rows": json_rows(&shown),
        "warnings": report.warnings(&ran.binding, &shown, language),
        "protected": ran.is_protected(),
        "log_index": shown.log_index,
        "left_out": left_out,
    });
    if let Some(dialect) = &ran.dialect {
        (body["dialect"], body["districts"]) = (json!(dialect), json!(ran.districts));
    }
    let (name, bytes) = (format!("{}.json", report.id), body.to_string().into_bytes());
    Ok(File { name, content_type: "application/json", bytes, left_out, warnings: Vec::new() })
}

pub(super) async fn with_atlas(
    api: &Api,
    named: &Named<'_>,
    given: Given,
    (language, output): (Language, Output),
) -> Result<Ran, Status> {
    let mut ran = run(api, named, given, (language, None)).await?;
    if let Some(sql) = Atlas::sql(&named.report, &ran.binding, &ran.answer, output) {
        let reader = api.replica.warehouse().analytics();
        ran.binding.atlas = Atlas::new(&ask_of(&reader, &sql, Vec::new(), 0).await?);
    }
    Ok(ran)
}

/// Keeps the writers off the threads that serve scores.
async fn written(
    write: impl FnOnce() -> Result<reports::File, reports::Error> + Send + 'static,
    left_out: u64,
) -> Result<File, Status> {
    let file = tokio::task::spawn_blocking(write)
        .await
        .map_err(|error| Status::internal(error.to_string()))?;
    let reports::File { name, media_type, bytes } = file.map_err(|error| refuse(&error))?;
    Ok(File { name, content_type: media_type, bytes, left_out, warnings: Vec::new() })
}

/// One workbook. Each report takes the parameters that it has, and one that the caller may not see is only listed.
pub async fn family(api: &Api, name: &str, mut given: Given, format: &str) -> Result<File, Status> {
    may_query()?;
    if format != "xlsx" {
        return Err(Status::invalid_argument("a family is written as xlsx only"));
    }
    let (library, language) = (Library::of(api)?, take_language(&mut given)?);
    let members = library.metrics().family(name).map_err(|error| refuse(&error))?;
    let is_known = |name: &str| members.iter().any(|report| report.parameter(name).is_some());
    let (mut sheets, mut denied) = (Vec::new(), Vec::new());
    for &report in &members {
        let mut given = given.clone();
        given.retain(|name, _| report.parameter(name).is_some() || !is_known(name));
        let named = library.for_caller(api, &report.id).await?;
        match with_atlas(api, &named, given, (language, Output::Xlsx)).await {
            Ok(ran) => sheets.push((named.report.into_owned(), ran)),
            Err(why) if why.code() == Code::PermissionDenied => denied.push((report.clone(), why)),
            Err(why) => return Err(why),
        }
    }
    if let ([], [(_, why), ..]) = (&sheets[..], &denied[..]) {
        return Err(why.clone());
    }
    let family = library.metrics().model().families().get(&name.replace('-', "_"));
    let title = family.map_or(name, |it| it.title.of(language));
    let (title, name) = (title.to_owned(), name.replace('_', "-"));
    let left_out = sheets.iter().map(|(report, ran)| report.left_out(&ran.answer)).sum();
    let write = move || {
        let mut book = Workbook::new(&title, language);
        for (report, ran) in &sheets {
            book.add(report, &ran.binding, &ran.answer, ran.audience)?;
        }
        for (report, why) in &denied {
            book.skip(report, why.message());
        }
        book.finish(&name)
    };
    written(write, left_out).await
}
