//! `hearth sql` and `hearth portrait`: over Flight, like any analyst.

use super::local_table::LocalTable;
use crate::args::Remote;
use crate::files::table_output::TableOutput;
use crate::terminal::harmless::on_lines;
use crate::terminal::output::{Failure, Format};
use crate::terminal::progress::Progress;
use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, RecordBatchOptions, StringArray};
use arrow::csv::WriterBuilder;
use arrow::datatypes::{DataType, Field, Schema};
use arrow::datatypes::{DurationMicrosecondType, IntervalMonthDayNano, IntervalMonthDayNanoType};
use arrow::error::ArrowError;
use arrow::json::{ArrayWriter, LineDelimitedWriter};
use arrow::util::pretty::pretty_format_batches;
use futures::TryStreamExt as _;
use serde_json::{Map, Value};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use warehouse::lexer::tokens;

const DAY_US: i64 = 86_400_000_000;
const DROPPED_WITHIN: std::time::Duration = std::time::Duration::from_secs(5);

#[derive(Debug, clap::Args)]
pub(crate) struct SqlArgs {
    #[arg(required_unless_present_any = ["file", "running", "cancel"], conflicts_with = "file")]
    query: Option<String>,
    /// Runs the statements of a file in turn, and stops at the first that fails
    #[arg(long, short)]
    file: Option<PathBuf>,
    /// Writes the rows of the last statement as they come: .parquet, .csv, .tsv, .xlsx, or - for CSV on standard output
    #[arg(long, short, value_name = "FILE")]
    out: Option<PathBuf>,
    /// A local CSV, XLSX or Parquet file that the statements read as the table NAME; may be repeated
    #[arg(long = "table", value_name = "NAME=FILE")]
    tables: Vec<LocalTable>,
    /// Lists your running queries; an operator sees everybody's
    #[arg(long, conflicts_with_all = ["query", "file", "out", "tables", "cancel"])]
    running: bool,
    /// Cancels a query that --running lists
    #[arg(long, value_name = "ID", conflicts_with_all = ["query", "file", "out", "tables"])]
    cancel: Option<String>,
    /// How fresh the answer has to be: linearizable (with every write that was acknowledged before), within=2s,
    /// index=N or local
    #[arg(long, env = "HEARTH_READ", default_value = "linearizable")]
    read: String,
    #[command(flatten)]
    remote: Remote,
}

impl SqlArgs {
    pub(crate) async fn run(self) -> anyhow::Result<()> {
        if self.running {
            return super::running_queries::list(&self.remote).await;
        }
        if let Some(id) = &self.cancel {
            return super::running_queries::cancel(&self.remote, id).await;
        }
        let script = self.file.as_deref().map(super::report::read_list).transpose()?;
        let statements = match &script {
            Some(script) => statements(script.trim_start_matches('\u{feff}')),
            None => self.query.iter().map(|query| (1, query.as_str())).collect(),
        };
        if statements.is_empty() {
            return Err(Failure::refused("the file has no statement").into());
        }
        let mut client = connect_at(&self.remote, &self.read).await?;
        if self.out.is_none() && self.tables.is_empty() {
            return self.run_each(&mut client, &statements).await;
        }
        client.set_scope(&format!("{}-{}", std::process::id(), replica::clock::now_us()));
        // Neither a draft nor a temporary table stays behind, also after Ctrl-C.
        let (stopped, mut uploaded) = (crate::signals::told_to_stop(), Vec::new());
        let work = Box::pin(async {
            for table in &self.tables {
                table.upload(&mut client).await?;
                uploaded.push(schema::sql::identifier(&table.name));
            }
            self.run_each(&mut client, &statements).await
        });
        let done = tokio::select! {
            done = work => done,
            () = stopped => Err(Failure::refused("stopped").into()),
        };
        for name in uploaded {
            // If this fails, the table expires.
            let sql = format!("DROP TABLE temp.{name}");
            drop(tokio::time::timeout(DROPPED_WITHIN, client.query(&sql)).await);
        }
        done
    }

    async fn run_each(
        &self,
        client: &mut flight_client::Client,
        statements: &[(usize, &str)],
    ) -> anyhow::Result<()> {
        for (at, (line, sql)) in statements.iter().enumerate() {
            let done = match self.out.as_deref().filter(|_| at + 1 == statements.len()) {
                Some(out) => Box::pin(export(client, sql, out, self.remote.format)).await,
                None => match client.query(sql).await {
                    // Standard output is for the rows of the last statement.
                    Ok(_) if self.out.as_deref() == Some(Path::new("-")) => Ok(()),
                    Ok(answered) => print_answer(answered, self.remote.format),
                    Err(error) => Err(self.failure(&error).into()),
                },
            };
            done.map_err(|error| match &self.file {
                Some(file) => error.context(format!("{}, line {line}", file.display())),
                None => error,
            })?;
        }
        Ok(())
    }

    fn failure(&self, error: &warehouse::Error) -> Failure {
        let mut failure = failure(error);
        if error.is_retryable() && self.read == "linearizable" {
            failure.said.push_str("; --read local answers from what this node has");
        }
        failure
    }
}

/// The statements of a script, each with the line at which it begins.
fn statements(script: &str) -> Vec<(usize, &str)> {
    let (words, mut line, mut counted) = (tokens(script), 1, 0);
    let statements = words.split(|word| word.text == ";").filter_map(|words| {
        let (start, end) = (words.first()?.start, words.last()?.end());
        line += script[counted..start].matches('\n').count();
        counted = start;
        Some((line, &script[start..end]))
    });
    statements.collect()
}

/// Writes the rows of a statement into a file, batch by batch.
async fn export(
    client: &mut flight_client::Client,
    sql: &str,
    out: &Path,
    format: Format,
) -> anyhow::Result<()> {
    let (schema, mut batches) =
        client.stream_with_schema(sql).await.map_err(|error| failure(&error))?;
    print_warnings(&schema);
    // No format has durations.
    let storable = |batch: &RecordBatch| -> Result<RecordBatch, ArrowError> {
        let batch = in_words(batch)?;
        let columns = batch.columns().iter().map(|column| match column.data_type() {
            DataType::Interval(_) => arrow::compute::cast(column, &DataType::Utf8),
            _ => Ok(Arc::clone(column)),
        });
        named(&batch, columns.collect::<Result<Vec<_>, _>>()?, Format::RawCsv)
    };
    let fields = storable(&RecordBatch::new_empty(Arc::clone(&schema)))?.schema().fields().clone();
    let schema = Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()));
    let mut output = TableOutput::create(out, &schema, format)?;
    let (mut progress, mut rows) = (Progress::start(), 0);
    while let Some(batch) = batches.try_next().await.map_err(|error| failure(&error))? {
        rows += batch.num_rows();
        output.write(storable(&batch)?)?;
        if progress.is_due() {
            progress.say(&format!("{rows} rows"), (0, 0));
        }
    }
    output.finish()?;
    if out != Path::new("-") {
        eprintln!("{rows} rows are in {}", out.display());
    }
    Ok(())
}

/// A Flight connection whose answers have every write that was acknowledged before.
pub(crate) async fn connect(remote: &Remote) -> anyhow::Result<flight_client::Client> {
    connect_at(remote, "linearizable").await
}

/// A connection to the Flight port of the first member that answers, which reads at this level.
pub(crate) async fn connect_at(
    remote: &Remote,
    level: &str,
) -> anyhow::Result<flight_client::Client> {
    let client = remote.client()?;
    let addresses = client.flight_addresses().await?;
    let mut last = "no member has a Flight address".to_owned();
    for address in addresses {
        match client.login().flight(&address).await {
            Ok(mut client) => {
                client.read_at(level);
                return Ok(client);
            }
            Err(error) => last = error.to_string(),
        }
    }
    Err(Failure { said: last, code: crate::exit::UNAVAILABLE }.into())
}

/// A refusal of the Flight port with its exit status.
pub(crate) fn failure(error: &warehouse::Error) -> Failure {
    let code = match error {
        warehouse::Error::Lake(error) => crate::exit::of_lake(error.fault),
        _ if error.is_retryable() => crate::exit::UNAVAILABLE,
        _ => crate::exit::REFUSED,
    };
    Failure { said: error.to_string(), code }
}

pub(crate) async fn run(query: &str, remote: &Remote) -> anyhow::Result<()> {
    let answered = connect(remote).await?.query(query).await.map_err(|error| failure(&error))?;
    print_answer(answered, remote.format)
}

/// What is hidden or incomplete in a result.
pub(crate) fn warnings(schema: &Schema) -> Vec<String> {
    let hidden = schema.metadata().get(warehouse::HIDDEN_COLUMNS_KEY);
    let hidden = hidden.map(|it| format!("hidden from you and read as NULL: {it}"));
    hidden.into_iter().chain(schema.metadata().get(warehouse::WARNING_KEY).cloned()).collect()
}

fn print_warnings(schema: &Schema) {
    for warning in warnings(schema) {
        eprintln!("warning: {warning}");
    }
    if let Some(dialect) = schema.metadata().get(warehouse::city::DIALECT_KEY) {
        let districts = warehouse::city::Freshness::in_metadata(schema);
        let districts: Vec<_> = districts.iter().map(|it| it.text(&schema::Zone::UTC)).collect();
        eprintln!("dialect {dialect}; districts as published: {}", districts.join(", "));
    }
}

pub(crate) fn print_answer(
    answered: flight_client::Answered,
    format: Format,
) -> anyhow::Result<()> {
    print_warnings(&answered.schema);
    // An answer without rows still has its columns.
    let batches = if answered.batches.is_empty() {
        vec![RecordBatch::new_empty(answered.schema)]
    } else {
        answered.batches
    };
    print(&batches, format)
}

pub(crate) async fn portrait(
    resident: &str,
    more: &[(&str, String)],
    remote: &Remote,
) -> anyhow::Result<()> {
    let answered =
        connect(remote).await?.portrait(resident).await.map_err(|error| failure(&error))?;
    if answered.batches.iter().all(|batch| batch.num_rows() == 0) {
        return Err(Failure::refused(format!("no resident {resident:?}")).into());
    }
    // A portrait is nested: a table would hide most of it.
    let format = if remote.format == Format::Table { Format::Json } else { remote.format };
    let widen = |batch: &RecordBatch| {
        let names = batch.schema_ref().fields().iter().map(|field| field.name().as_str());
        let added = more.iter().map(|(name, text)| {
            (*name, Arc::new(StringArray::from(vec![text.as_str(); batch.num_rows()])) as ArrayRef)
        });
        RecordBatch::try_from_iter(names.zip(batch.columns().iter().cloned()).chain(added))
    };
    print(&answered.batches.iter().map(widen).collect::<Result<Vec<_>, _>>()?, format)
}

fn print(batches: &[RecordBatch], format: Format) -> anyhow::Result<()> {
    write(std::io::stdout().lock(), batches, format)
}

fn write(mut out: impl Write, batches: &[RecordBatch], format: Format) -> anyhow::Result<()> {
    let batches = &batches.iter().map(in_words).collect::<Result<Vec<_>, _>>()?;
    match format {
        Format::Table => {
            writeln!(out, "{}", on_lines(&pretty_format_batches(batches)?.to_string()))?;
        }
        Format::Json => {
            let mut writer = ArrayWriter::new(&mut out);
            writer.write_batches(&batches.iter().collect::<Vec<_>>())?;
            writer.finish()?;
            writeln!(out)?;
        }
        Format::Csv | Format::RawCsv => {
            let mut writer = WriterBuilder::new().with_header(true).build(&mut out);
            for batch in batches {
                writer.write(&flat(batch, format)?)?;
            }
        }
    }
    Ok(())
}

/// Durations as days, hours and minutes.
fn in_words(batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let column = |column: &ArrayRef| -> ArrayRef {
        let Some(durations) = column.as_primitive_opt::<DurationMicrosecondType>() else {
            return Arc::clone(column);
        };
        Arc::new(durations.unary::<_, IntervalMonthDayNanoType>(|us| {
            IntervalMonthDayNano::new(0, (us / DAY_US) as i32, us % DAY_US * 1000)
        }))
    };
    named(batch, batch.columns().iter().map(column), Format::RawCsv)
}

/// CSV has neither lists nor structures, so each is one cell.
pub(crate) fn flat(batch: &RecordBatch, format: Format) -> anyhow::Result<RecordBatch> {
    let column = |column: &ArrayRef| -> anyhow::Result<ArrayRef> {
        let texts = match column.data_type() {
            kind if kind.is_nested() => cells(column)?,
            // A negative interval is words behind a minus sign.
            DataType::Utf8
            | DataType::LargeUtf8
            | DataType::Utf8View
            | DataType::Dictionary(..)
            | DataType::Interval(_) => {
                arrow::compute::cast(column, &DataType::Utf8)?.as_string::<i32>().clone()
            }
            _ => return Ok(Arc::clone(column)),
        };
        Ok(Arc::new(
            texts.iter().map(|text| text.map(|text| format.cell(text))).collect::<StringArray>(),
        ))
    };
    let columns = batch.columns().iter().map(column).collect::<anyhow::Result<Vec<_>>>()?;
    Ok(named(batch, columns, format)?)
}

/// A batch with other columns under the same names, as the format writes them.
fn named(
    batch: &RecordBatch,
    columns: impl IntoIterator<Item = ArrayRef>,
    format: Format,
) -> Result<RecordBatch, ArrowError> {
    let columns: Vec<ArrayRef> = columns.into_iter().collect();
    let schema = batch.schema();
    let fields = schema.fields().iter().zip(&columns);
    let fields = fields.map(|(field, column)| {
        Field::new(format.cell(field.name()), column.data_type().clone(), true)
    });
    let schema = Schema::new(fields.collect::<Vec<_>>());
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(Arc::new(schema), columns, &options)
}

fn cells(column: &ArrayRef) -> anyhow::Result<StringArray> {
    let mut writer = LineDelimitedWriter::new(Vec::new());
    writer.write(&RecordBatch::try_from_iter([("cell", Arc::clone(column))])?)?;
    writer.finish()?;
    let cell = |line: &[u8]| -> anyhow::Result<Option<String>> {
        let mut row: Map<String, Value> = serde_json::from_slice(line)?;
        Ok(row.remove("cell").filter(|value| !value.is_null()).map(|value| cell_of(&value)))
    };
    let lines = writer.into_inner();
    lines.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).map(cell).collect()
}

/// A list as a feed reads it: `I10;E11`. JSON where that would come back as something else.
fn cell_of(value: &Value) -> String {
    let item = |item: &Value| match item {
        Value::String(text) => {
            let is_plain = !text.is_empty()
                && text.trim() == text
                && !text.starts_with('[')
                && !text.contains([';', '；']);
            is_plain.then(|| text.clone())
        }
        Value::Number(_) | Value::Bool(_) => Some(item.to_string()),
        _ => None,
    };
    let items = value.as_array().filter(|items| !items.is_empty());
    let items = items.and_then(|items| items.iter().map(item).collect::<Option<Vec<_>>>());
    items.map_or_else(|| value.to_string(), |items| items.join(";"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use arrow::array::TimestampMicrosecondArray;
    use arrow::array::{DurationMicrosecondArray, ListArray, ListBuilder, StringBuilder};
    use arrow::buffer::OffsetBuffer;

    #[test]
    fn a_script_is_split_at_its_own_semicolons() {
        let script = "-- a; b\nSELECT ';';;\n\n/* ; */ FROM\nt; FROM u -- end";
        assert_eq!(statements(script), [(2, "SELECT ';'"), (4, "FROM\nt"), (5, "FROM u")]);
    }

    #[test]
    fn a_time_with_a_zone_is_printed() {
        let times =
            TimestampMicrosecondArray::from(vec![1_800_000_000_000_000]).with_timezone("UTC");
        let field = Field::new_list_field(times.data_type().clone(), true);
        let list = ListArray::new(
            Arc::new(field),
            OffsetBuffer::from_lengths([1]),
            Arc::new(times.clone()),
            None,
        );
        let printed = |column: ArrayRef, format| {
            let batch = RecordBatch::try_from_iter([("now()", column)]).unwrap();
            let mut out = Vec::new();
            write(&mut out, &[batch], format).unwrap();
            String::from_utf8(out).unwrap()
        };
        for format in [Format::Table, Format::Json, Format::Csv] {
            for column in [Arc::new(times.clone()) as ArrayRef, Arc::new(list.clone())] {
                let said = printed(column, format);
                assert!(said.contains("2027-01-15T08:00:00Z"), "{said}");
            }
        }
    }

    fn printed(columns: Vec<(&str, ArrayRef)>, format: Format) -> String {
        let mut out = Vec::new();
        write(&mut out, &[RecordBatch::try_from_iter(columns).unwrap()], format).unwrap();
        String::from_utf8(out).unwrap()
    }

    fn lists(lists: &[Option<&[&str]>]) -> ArrayRef {
        let mut builder = ListBuilder::new(StringBuilder::new());
        for list in lists {
            for item in list.unwrap_or_default() {
                builder.values().append_value(item);
            }
            builder.append(list.is_some());
        }
        Arc::new(builder.finish())
    }

    #[test]
    fn csv_is_csv_and_lists_are_cells() {
        let codes = lists(&[Some(&["I10", "E11"]), None, Some(&[]), Some(&["a;b", "c"])]);
        let names: ArrayRef = Arc::new(StringArray::from(vec!["王, 芳", "\"x\"", "y", "z"]));
        let said = printed(vec![("name", names), ("codes", codes)], Format::Csv);
        let expected =
            "name,codes\n\"王, 芳\",I10;E11\n\"\"\"x\"\"\",\ny,[]\nz,\"[\"\"a;b\"\",\"\"c\"\"]\"\n";
        assert_eq!(said, expected);
    }

    #[test]
    fn how_long_something_took_is_said_in_days_and_hours() {
        let lasted: ArrayRef =
            Arc::new(DurationMicrosecondArray::from(vec![2 * DAY_US + 3_600_000_000]));
        for format in [Format::Table, Format::Json, Format::Csv] {
            let said = printed(vec![("lasted", Arc::clone(&lasted))], format);
            assert!(said.contains("2 days 1 hours"), "{said}");
        }
    }
}
