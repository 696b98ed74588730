//! Runs a statement inside the process, as a Flight SQL client would, for callers that cannot read Arrow.

use arrow::error::ArrowError;
use arrow::util::display::{ArrayFormatter, FormatOptions};
use arrow_flight::decode::FlightRecordBatchStream;
use arrow_flight::error::FlightError;
use arrow_flight::flight_service_server::FlightService as _;
use arrow_flight::sql::{CommandStatementQuery, ProstMessageExt as _};
use arrow_flight::{FlightDescriptor, Ticket};
use futures::TryStreamExt as _;
use prost::Message as _;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Status};
use warehouse::city::{DIALECT_KEY, Freshness};

use crate::Front;

const ROWS_MAX: usize = 10_000;
const BYTES_MAX: usize = 16 << 20;

/// The first rows of a result, as text.
#[derive(Debug, Default)]
pub struct TextRows {
    /// Each column's name, and whether it holds numbers.
    pub columns: Vec<(String, bool)>,
    pub rows: Vec<Vec<Option<String>>>,
    /// Rows beyond 10,000 or 16 MiB were left out.
    pub is_cut: bool,
    /// The columns that were read as NULL because the caller may not see them.
    pub hidden: Option<String>,
    /// Why the rows may be incomplete.
    pub warning: Option<String>,
    /// Only a city names its districts and its dialect.
    pub districts: Vec<Freshness>,
    pub dialect: Option<String>,
}

/// Rights, limits and the audit entry are those of `GetFlightInfo` and `DoGet`.
pub async fn query_as_text(
    front: &Front,
    query: String,
    headers: MetadataMap,
) -> Result<TextRows, Status> {
    let command = CommandStatementQuery { query, transaction_id: None };
    let descriptor = FlightDescriptor::new_cmd(command.as_any().encode_to_vec());
    let request = Request::from_parts(headers.clone(), Extensions::new(), descriptor);
    let info = front.get_flight_info(request).await?.into_inner();
    let ticket: Option<Ticket> = info.endpoint.into_iter().find_map(|endpoint| endpoint.ticket);
    let request = Request::from_parts(headers, Extensions::new(), ticket.unwrap_or_default());
    let data = front.do_get(request).await?.into_inner().map_err(FlightError::from);
    let mut batches = FlightRecordBatchStream::new_from_flight_data(data);
    let (mut result, mut bytes) = (TextRows::default(), 0);
    let options = FormatOptions::new().with_timestamp_format(Some("%Y-%m-%d %H:%M:%S%.f"));
    'all: while let Some(batch) = batches.try_next().await? {
        let formatters = batch.columns().iter().map(|it| ArrayFormatter::try_new(it, &options));
        let formatters: Vec<_> = formatters.collect::<Result<_, _>>().map_err(unprintable)?;
        let nulls: Vec<_> = batch.columns().iter().map(|it| it.as_ref().logical_nulls()).collect();
        for row in 0..batch.num_rows() {
            let cells = formatters.iter().zip(&nulls).map(|(formatter, nulls)| {
                let is_known = nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row));
                is_known.then(|| formatter.value(row).try_to_string()).transpose()
            });
            let cells: Vec<_> = cells.collect::<Result<_, _>>().map_err(unprintable)?;
            bytes += cells.len() + cells.iter().flatten().map(String::len).sum::<usize>();
            if result.rows.len() == ROWS_MAX || bytes > BYTES_MAX {
                result.is_cut = true;
                break 'all;
            }
            result.rows.push(cells);
        }
    }
    if let Some(schema) = batches.schema() {
        let fields = schema.fields().iter();
        result.columns =
            fields.map(|field| (field.name().clone(), field.data_type().is_numeric())).collect();
        result.hidden = schema.metadata().get(warehouse::HIDDEN_COLUMNS_KEY).cloned();
        result.warning = schema.metadata().get(warehouse::WARNING_KEY).cloned();
        result.districts = Freshness::in_metadata(schema);
        result.dialect = schema.metadata().get(DIALECT_KEY).cloned();
    }
    Ok(result)
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
fn unprintable(error: ArrowError) -> Status {
    Status::invalid_argument(format!("a value has no text form, so cast it to VARCHAR: {error}"))
}
