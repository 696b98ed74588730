//! `hearth report list`, `measures` and `duplicates`.

use crate::args::Remote;
use crate::terminal::output::{Format, print_table};
use clap::Args;
use client::{Channel, reports_client};
use proto::hearth::reports_client::ReportsClient;
use proto::hearth::{FindDuplicatesRequest, ReportEntry, SearchCatalogueRequest};
use reports::{Metrics, Search};
use std::collections::BTreeSet;
use std::io::IsTerminal as _;
use tonic::{Response, Status};

#[derive(Debug, Args)]
pub(crate) struct Filters {
    /// Words to search for, in Chinese or English
    words: Vec<String>,
    /// One of the nine domains, such as care
    #[arg(long)]
    domain: Option<String>,
    /// An official indicator code, or a measure
    #[arg(long)]
    indicator: Option<String>,
    /// A family of reports
    #[arg(long)]
    family: Option<String>,
}

impl From<Filters> for SearchCatalogueRequest {
    fn from(Filters { words, domain, indicator, family }: Filters) -> Self {
        let [domain, indicator, family] =
            [domain, indicator, family].map(Option::unwrap_or_default);
        Self { words: words.join(" "), domain, indicator, family }
    }
}

/// Longer than a node lets a query run by default, so that the node's own error arrives. Queries yield to the event stream.
pub(super) const REPORT_WITHIN: std::time::Duration = std::time::Duration::from_mins(6);

/// Calls a method of the service `Reports` on any node.
pub(super) async fn call<R: Clone, T, F: Future<Output = Result<Response<T>, Status>>>(
    remote: &Remote,
    request: R,
    method: impl Fn(ReportsClient<Channel>, R) -> F,
) -> anyhow::Result<T> {
    let client = remote.linearizable_client()?;
    let call = |channel| method(reports_client(channel), request.clone());
    Ok(client.call_within(REPORT_WITHIN, call).await?.into_inner())
}

pub(crate) fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("warning: {}", Format::Table.cell(warning));
    }
}

pub(super) async fn list(request: SearchCatalogueRequest, remote: &Remote) -> anyhow::Result<()> {
    let client = remote.linearizable_client()?;
    let mut is_online = client.login().token().is_some();
    for node in client.each() {
        is_online = is_online || node.status_once().await.is_ok();
    }
    let is_browsing = request == SearchCatalogueRequest::default()
        && remote.format == Format::Table
        && std::io::stdout().is_terminal();
    let mut found = if is_online {
        call(remote, request, |mut client, it| async move { client.search(it).await })
            .await?
            .reports
    } else {
        built_in(request)?
    };
    if is_browsing {
        let (count, mut families) = (found.len(), BTreeSet::new());
        found.retain(|it| it.family.is_empty() || families.insert(it.family.clone()));
        found.sort_by_key(|it| it.lacks_data);
        eprintln!(
            "One report of each family. --family NAME lists the others, and --format csv all {count}."
        );
    }
    print_table!(remote.format, for it in found.iter() => {
        report: it.id,
        domain, title_zh, title,
        parameters: it.parameters.join(" "),
        family,
    });
    Ok(())
}

fn built_in(request: SearchCatalogueRequest) -> Result<Vec<ReportEntry>, reports::Error> {
    let SearchCatalogueRequest { words, domain, indicator, family } = request;
    let metrics = Metrics::shipped()?;
    let mut found = metrics.search(&Search { words, domain, indicator })?;
    if !family.is_empty() {
        let members = metrics.family(&family)?;
        found.retain(|entry| members.iter().any(|report| report.id == entry.id));
    }
    let message = |entry: reports::Entry| {
        let parameters = match metrics.parameters(&entry.id) {
            Some(parameters) => parameters,
            None => metrics.report(&entry.id)?.parameters.clone(),
        };
        Ok(ReportEntry {
            parameters: parameters.into_iter().map(|it| it.name).collect(),
            id: entry.id,
            domain: entry.domain,
            family: entry.family.unwrap_or_default(),
            title: entry.title.en,
            title_zh: entry.title.zh,
            ..ReportEntry::default()
        })
    };
    found.into_iter().cloned().map(message).collect()
}

pub(super) async fn measures(
    request: SearchCatalogueRequest,
    remote: &Remote,
) -> anyhow::Result<()> {
    let found =
        call(remote, request, |mut client, it| async move { client.list_measures(it).await })
            .await?;
    print_table!(remote.format, for it in found.measures.iter() => {
        measure: it.name,
        title_zh, title, kind, format,
        codes: it.codes.join(" "),
        dimensions: it.dimensions.join(" "),
    });
    Ok(())
}

pub(super) async fn duplicates(remote: &Remote) -> anyhow::Result<()> {
    let found = call(remote, FindDuplicatesRequest {}, |mut client, it| async move {
        client.find_duplicates(it).await
    })
    .await?;
    print_table!(remote.format, for it in found.groups.iter() => {
        kind,
        names: it.names.join(" "),
    });
    Ok(())
}
