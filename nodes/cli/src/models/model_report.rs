//! `hearth model report`: what was recorded of a model, drawn by the page of the Python package.

use crate::analytics::sql::{connect, failure};
use crate::args::Remote;
use crate::terminal::output::Failure;
use arrow::array::AsArray;
use client::rpc;
use proto::hearth::ListModelsRequest;
use std::path::PathBuf;
use std::process::Stdio;
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

/// The columns of the lines below, and by which of them people are compared.
const HEADING: &str = "score,observed,sex,living,age";
const GROUPS: [&str; 3] = ["sex", "living", "age"];

#[derive(Debug, clap::Args)]
pub(crate) struct ReportArgs {
    name: String,
    /// One version; without it the one whose outcome came last
    version: Option<String>,
    /// How many people can be visited; a tenth of them where it is not given
    #[arg(long)]
    capacity: Option<u32>,
    /// en or zh
    #[arg(long, default_value = "en")]
    language: String,
    /// The page to write
    #[arg(long, short, default_value = "report.html")]
    out: PathBuf,
    /// A Python that has the package `hearth` of models/python
    #[arg(long, env = "HEARTH_PYTHON", default_value = "python3")]
    python: PathBuf,
}

pub(crate) async fn run(asked: ReportArgs, remote: &Remote) -> anyhow::Result<()> {
    let (name, version) = (&asked.name, asked.version.as_deref());
    let model = schema::sql::literal(name);
    // The node says which version an alias names.
    let named = match version {
        Some(version) => super::model::ask(name, version, false, remote).await?.pop(),
        None => None,
    };
    let only = named.map(|it| format!(" AND version = {}", schema::sql::literal(&it.version)));
    let newest = format!(
        "SELECT arg_max(version, seq) FROM decision_outcome WHERE model = {model}{}",
        only.unwrap_or_default()
    );
    let Some(version) = texts(remote, &newest).await?.pop() else {
        return Err(Failure::refused(format!(
            "nobody has recorded what became of scores of {name}: `hearth audit outcome` does"
        ))
        .into());
    };
    let lines = texts(remote, &sql(name, &version)).await?;
    let request = ListModelsRequest { name: name.clone(), version, detail: true };
    let record = rpc!(remote.client()?, models_client.list(request)).await?.models.pop();
    let record = record.unwrap_or_default();
    let mut options = Vec::new();
    if lines.iter().any(|line| !line.ends_with(",,,")) {
        options.extend(GROUPS.iter().flat_map(|group| ["--group", *group]));
    } else if !matches!(record.entity.as_str(), "" | "resident") {
        options.push("--things");
    }
    let output = models::Manifest::parse(&record.manifest_text).ok().and_then(|it| it.output.score);
    if output.is_some_and(|it| models::RANKING_OUTPUTS.contains(&it.as_str())) {
        options.push("--ranking");
    }
    // Without groups, the page would take their empty columns for the model's inputs.
    let width = if options.contains(&"--group") { usize::MAX } else { 2 };
    let lines = [HEADING].into_iter().chain(lines.iter().map(String::as_str));
    let lines = lines.map(|line| line.split(',').take(width).collect::<Vec<_>>().join(","));
    draw(&asked, &options, lines.collect::<Vec<_>>().join("\n")).await
}

/// The first column of a query, without nulls.
async fn texts(remote: &Remote, sql: &str) -> anyhow::Result<Vec<String>> {
    let answered = connect(remote).await?.query(sql).await.map_err(|error| failure(&error))?;
    let columns = answered.batches.iter().filter_map(|it| it.column(0).as_string_opt::<i32>());
    Ok(columns.flatten().flatten().map(str::to_owned).collect())
}

/// Hands the rows to the page, whose words and exit status are those of this command.
async fn draw(asked: &ReportArgs, options: &[&str], table: String) -> anyhow::Result<()> {
    let mut command = Command::new(&asked.python);
    command.args(["-m", "hearth.report", "-", "--label", "observed", "--score", "score"]);
    command.args(options);
    command.arg("--title").arg(&asked.name).arg("--language").arg(&asked.language);
    command.arg("--out").arg(&asked.out);
    if let Some(capacity) = asked.capacity {
        command.arg("--capacity").arg(capacity.to_string());
    }
    let python = asked.python.display();
    let absent = |error: std::io::Error| {
        Failure::refused(format!(
            "{python}: {error}: name a Python with the package hearth by --python"
        ))
    };
    let mut page = command.stdin(Stdio::piped()).spawn().map_err(absent)?;
    if let Some(mut input) = page.stdin.take() {
        // Who ends early says why by itself.
        let _ = input.write_all(table.as_bytes()).await;
    }
    if page.wait().await.map_err(absent)?.success() {
        return Ok(());
    }
    let said = format!("{python} drew no page; it needs the package: pip install ./models/python");
    Err(Failure::refused(said).into())
}

/// A line for each outcome that stands: of several about one score the newest counts.
fn sql(name: &str, version: &str) -> String {
    let [name, version] = [name, version].map(schema::sql::literal);
    let of_version = format!("model = {name} AND version = {version}");
    format!(
        "WITH told AS (SELECT entity, scored_ts, arg_max(score, seq) AS score, arg_max(observed, seq) AS observed \
         FROM decision_outcome WHERE {of_version} GROUP BY entity, scored_ts, request_id, row_index) \
         SELECT concat_ws(',', t.score, t.observed, coalesce(r.sex, ''), coalesce(r.living, ''), \
         CASE WHEN r.age < 60 THEN 'below 60' WHEN r.age < 70 THEN '60 to 69' WHEN r.age < 80 THEN '70 to 79' \
         WHEN r.age >= 80 THEN '80 on' ELSE '' END) AS line \
         FROM told AS t LEFT JOIN (SELECT resident_key, replace(sex, ',', ' ') AS sex, replace(living, ',', ' ') AS living, \
         date_diff('month', CAST(birth_ym || '-01' AS DATE), local_day()) // 12 AS age FROM v_portrait_head \
         WHERE NOT EXISTS (FROM model_version WHERE {of_version} AND entity NOT IN ('', 'resident', 'health_summary'))) AS r \
         ON r.resident_key = t.entity WHERE t.score IS NOT NULL AND t.observed IS NOT NULL ORDER BY t.entity, t.scored_ts"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_text() {
        let sql = sql("o'neill", "1'");
        assert!(sql.contains("model = 'o''neill' AND version = '1'''"), "{sql}");
    }
}
