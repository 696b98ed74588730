//! `hearth score MODEL --file IN --out OUT`.

use crate::args::Remote;
use crate::files::table_input::{Batch, TableInput};
use crate::files::table_output::TableOutput;
use crate::signals::told_to_stop;
use crate::terminal::harmless::on_a_line;
use crate::terminal::progress::Progress;
use anyhow::{Context as _, bail};
use arrow::array::RecordBatch;
use arrow::datatypes::{Field, Schema, SchemaRef};
use client::rpc;
use client::{Client, models_client};
use proto::hearth::{ListModelsRequest, PredictRequest, PredictResponse, TableRow};
use schema::EntityKind;
use std::path::Path;
use std::sync::Arc;
use warehouse::Prediction;

/// A request is closed when its cells have this many bytes.
const REQUEST_BYTES: usize = 512 << 10;

/// `model` is `name` or `name@version`.
pub(crate) async fn run(
    remote: &Remote,
    model: &str,
    file: &Path,
    out: &Path,
) -> anyhow::Result<()> {
    tokio::select! {
        outcome = score(remote, model, file, out) => outcome,
        () = told_to_stop() => bail!("interrupted: {} was not written", out.display()),
    }
}

async fn score(remote: &Remote, model: &str, file: &Path, out: &Path) -> anyhow::Result<()> {
    let client = &remote.linearizable_client()?;
    std::fs::metadata(file).with_context(|| file.display().to_string())?;
    let known = likely_headings(client, model).await;
    let is_heading = |cell: &str| known.iter().any(|name| name.eq_ignore_ascii_case(cell));
    let mut input = TableInput::open(file, &is_heading)?;
    let scorer = Scorer { client, model, columns: input.columns() };
    let plan = scorer.call(Vec::new()).await?;
    if input.is_text()
        && !scorer.columns.iter().any(|it| is_heading(it))
        && scorer.header_is_data(&plan).await?
    {
        bail!(
            "{} begins with data: put the names of its columns in the first line",
            file.display()
        );
    }
    let schema = output_schema(&input.schema, plan.gives_vector);
    let mut output = TableOutput::create(out, &schema, remote.format)?;
    let (mut progress, mut failed, mut first_failure) = (Progress::start(), 0, None);
    while let Some(batch) = input.next_batch()? {
        let predictions =
            scorer.score(cells(&input, &batch, &plan)?, plan.rows_max as usize).await?;
        for (row, line) in predictions
            .iter()
            .zip(&batch.lines)
            .filter(|(row, _)| row.score.is_none() && row.vector.is_empty())
        {
            failed += 1;
            first_failure.get_or_insert_with(|| format!("{}: {}", input.place(*line), row.error));
        }
        let added = Prediction::added_columns(&predictions, plan.gives_vector);
        let columns = [batch.data.columns(), added.columns()].concat();
        output.write(RecordBatch::try_new(Arc::clone(&schema), columns)?)?;
        if progress.is_due() {
            progress.say(&format!("{} rows", input.rows_read), (input.rows_read, input.rows_total));
        }
    }
    input.print_notes();
    let (rows, reading) = (input.rows_read, scorer.describe(&plan));
    if let Some(first) = first_failure {
        if failed == rows {
            bail!("no row has a score ({reading}); {first}");
        }
        eprintln!(
            "hearth: warning: {failed} without a score, see column error; {}",
            on_a_line(&first)
        );
    }
    output.finish()?;
    eprintln!("scored {} of {rows} rows ({})", rows - failed, on_a_line(&reading));
    Ok(())
}

/// Names of keys and of the model's features. A token that may only score goes without the latter.
async fn likely_headings(client: &Client, model: &str) -> Vec<String> {
    let name = model.split('@').next().unwrap_or(model);
    let listed = client.call(|channel| async move {
        let request = ListModelsRequest { name: name.to_owned(), ..Default::default() };
        Ok(models_client(channel).list(request).await?.into_inner().models)
    });
    let features = listed.await.unwrap_or_default().into_iter().flat_map(|model| model.features);
    let keys = EntityKind::ALL.into_iter().filter_map(|kind| Some(kind.table()?.columns[0].name));
    keys.chain(["entity"]).map(str::to_owned).chain(features).collect()
}

/// The input's columns, then those of the prediction. A name that is taken gets a number, as in SQL.
fn output_schema(input: &Schema, gives_vector: bool) -> SchemaRef {
    let mut fields: Vec<Field> =
        input.fields().iter().map(|field| field.as_ref().clone()).collect();
    for added in Prediction::added_columns(&[], gives_vector).fields() {
        let (mut name, mut number) = (added.name().clone(), 0);
        while fields.iter().any(|field| field.name().eq_ignore_ascii_case(&name)) {
            number += 1;
            name = format!("{}_{number}", added.name());
        }
        if number > 0 {
            eprintln!("hearth: the input has a column {}: the new one is {name}", added.name());
        }
        fields.push(added.as_ref().clone().with_name(name));
    }
    Arc::new(Schema::new(fields))
}

/// The rows as they are sent. Columns that the model does not read stay on this machine.
fn cells(
    input: &TableInput,
    batch: &Batch,
    plan: &PredictResponse,
) -> anyhow::Result<Vec<TableRow>> {
    let blank = TableRow { cells: vec![String::new(); batch.data.num_columns()] };
    let mut rows = vec![blank; batch.lines.len()];
    for column in plan.key_column.iter().chain(&plan.text_columns).chain(&plan.number_columns) {
        let (at, is_number) = (*column as usize, plan.number_columns.contains(column));
        for ((row, cell), line) in rows.iter_mut().zip(batch.texts(at)?).zip(&batch.lines) {
            row.cells[at] = if is_number {
                input.number(&cell).with_context(|| input.place(*line))?
            } else {
                cell
            };
        }
    }
    Ok(rows)
}

struct Scorer<'a> {
    client: &'a Client,
    model: &'a str,
    columns: Vec<String>,
}

impl Scorer<'_> {
    async fn call(&self, rows: Vec<TableRow>) -> anyhow::Result<PredictResponse> {
        let (model, columns) = (self.model.to_owned(), self.columns.clone());
        let request = PredictRequest { model, columns, rows, ..PredictRequest::default() };
        let answer = rpc!(self.client, scores_client.predict(request));
        Ok(answer.await?)
    }

    async fn score(&self, rows: Vec<TableRow>, rows_max: usize) -> anyhow::Result<Vec<Prediction>> {
        let (mut predictions, mut part, mut bytes, count) = (Vec::new(), Vec::new(), 0, rows.len());
        for (number, row) in (1..).zip(rows) {
            bytes += row.cells.iter().map(|cell| cell.len() + 2).sum::<usize>();
            part.push(row);
            if number == count || part.len() >= rows_max || bytes >= REQUEST_BYTES {
                predictions.extend(self.call(std::mem::take(&mut part)).await?.predictions);
                bytes = 0;
            }
        }
        let own = |proto::hearth::Prediction {
                       score,
                       vector,
                       band,
                       version,
                       overridden,
                       defaulted,
                       error,
                       departed,
                       coverage,
                       ..
                   }| {
            Prediction {
                score,
                vector,
                band,
                version,
                overridden,
                defaulted,
                error,
                departed,
                coverage,
            }
        };
        Ok(predictions.into_iter().map(own).collect())
    }

    /// Whether the first line holds a known key, or numbers other than the 0, 1, 2 of unnamed columns.
    async fn header_is_data(&self, plan: &PredictResponse) -> anyhow::Result<bool> {
        if plan.key_column.is_some() {
            let answer = self.call(vec![TableRow { cells: self.columns.clone() }]).await?;
            return Ok(answer.predictions.iter().any(|row| !row.version.is_empty()));
        }
        Ok(self.columns.iter().all(|name| name.parse::<f64>().is_ok())
            && self.columns.iter().enumerate().any(|(at, name)| *name != at.to_string()))
    }

    /// `key: resident_key; read: age; copied: name`.
    fn describe(&self, plan: &PredictResponse) -> String {
        let role = |at: u32| match at {
            _ if plan.key_column == Some(at) => "key",
            _ if plan.number_columns.contains(&at) || plan.text_columns.contains(&at) => "read",
            _ => "copied",
        };
        let parts = ["key", "read", "copied"].into_iter().filter_map(|wanted| {
            let own = (0..).zip(&self.columns).filter(|(at, _)| role(*at) == wanted);
            let names: Vec<&str> = own.map(|(_, name)| name.as_str()).collect();
            (!names.is_empty()).then(|| format!("{wanted}: {}", names.join(", ")))
        });
        parts.collect::<Vec<_>>().join("; ")
    }
}
