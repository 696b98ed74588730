//! `POST /v1/sql`: one statement through the Flight SQL service, for clients that have only HTTP.

use super::Gateway;
use axum::Extension;
use axum::response::{IntoResponse as _, Response};
use handlers::http::Refused;
use handlers::json;
use handlers::json::{JSON, internal};
use handlers::limits::http_body::HttpBody;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use proto::Permit;
use proto::hearth::figure_cell::Value;
use proto::hearth::{FigureCell, FigureRow, SqlRequest, SqlResult};
use std::sync::Arc;
use tonic::metadata::MetadataMap;

/// A JavaScript number is exact up to so many digits.
const DIGITS_MAX: usize = 15;

pub(crate) async fn query(
    Extension(gateway): Extension<Arc<Gateway>>,
    Extension(permit): Extension<Permit>,
    sent: HttpBody,
) -> Result<Response, Refused> {
    json::require_type(&sent.headers, JSON)?;
    let request = json::parse(json::descriptor("SqlRequest")?, &sent.body)?;
    let SqlRequest { sql } = request.transcode_to().map_err(internal)?;
    let mut headers = sent.headers.clone();
    // Its place among the bodies in memory is not needed while the statement runs.
    drop(sent);
    // The caller is known already, perhaps by a scheme that Flight does not take.
    headers.remove(AUTHORIZATION);
    let metadata = MetadataMap::from_headers(headers);
    let result = Box::pin(flight::query_as_text(&gateway.sql, sql, metadata)).await?;
    // The warehouse has filtered and audited the rows, as it does for Flight.
    super::filtered_elsewhere(&permit).await?;
    let row = |cells: Vec<Option<String>>| {
        let cells = cells.into_iter().zip(&result.columns).map(|(text, (_, is_number))| {
            FigureCell { value: text.map(|text| value(text, *is_number)) }
        });
        FigureRow { cells: cells.collect(), ..FigureRow::default() }
    };
    let warning =
        |hidden| warehouse::messages::columns_read_as_null(hidden).render(permit.language());
    let answer = SqlResult {
        rows: result.rows.into_iter().map(row).collect(),
        more: result.is_cut,
        districts: reports_api::city::messages(&result.districts),
        dialect: result.dialect.unwrap_or_default(),
        warnings: result.hidden.map(warning).into_iter().chain(result.warning).collect(),
        columns: result.columns.into_iter().map(|(name, _)| name).collect(),
    };
    Ok(([(CONTENT_TYPE, JSON)], json::to_json("SqlResult", &answer)?).into_response())
}

/// A number that JSON would change stays text.
fn value(text: String, is_number: bool) -> Value {
    let whole_digits = text.trim_start_matches('-').split('.').next().map_or(0, str::len);
    if !is_number || whole_digits > DIGITS_MAX {
        return Value::Text(text);
    }
    let number = text.parse::<f64>().ok().filter(|it| it.is_finite()).map(Value::Number);
    text.parse().ok().map(Value::Integer).or(number).unwrap_or(Value::Text(text))
}
