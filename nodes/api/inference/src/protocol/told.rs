//! What an answer by entity tells of the rows that it was made from.

use super::parameters;
use models::{Data, Tensor};
use proto::inference::InferParameter;
use proto::inference::infer_parameter::ParameterChoice;
use serving::{Gaps, Loaded, Rows, ServingError};
use std::collections::HashMap;

/// Outputs that are given when they are asked for by name.
pub(super) const MISSING: &str = "missing";
const STALE: &str = "stale";
const OLDEST: &str = "oldest_feature_us";

/// What is said of every answer of a model that has a view.
pub(super) fn model(loaded: &Loaded) -> HashMap<String, InferParameter> {
    let sha256 = ParameterChoice::StringParam(loaded.sha256_hex().to_owned());
    HashMap::from([("model_sha256".to_owned(), parameters::of(sha256))])
}

/// Parameters of the answer, of all its rows.
pub(super) fn parameters(loaded: &Loaded, rows: &Rows) -> HashMap<String, InferParameter> {
    let mut told = model(loaded);
    told.reserve(4);
    let mut tell = |name: &str, choice| told.insert(name.to_owned(), parameters::of(choice));
    tell("log_index", ParameterChoice::Int64Param(rows.log_index as i64));
    tell(OLDEST, ParameterChoice::Int64Param(rows.oldest_us.unwrap_or(0)));
    let Gaps { missing, stale } = rows.gaps(&loaded.manifest().features);
    let list = |rows: &[usize]| rows.iter().map(usize::to_string).collect::<Vec<_>>().join(",");
    let (unknown, not_for) = (list(&rows.unknown), list(&rows.not_for));
    for (name, text) in [
        ("missing_features", missing),
        ("stale_features", stale),
        ("unknown_rows", unknown),
        ("not_for_rows", not_for),
        ("departed_rows", list(&rows.departed)),
    ] {
        if !text.is_empty() {
            tell(name, ParameterChoice::StringParam(text));
        }
    }
    told
}

/// The same row by row, as far as it is wanted.
pub(super) fn by_row(
    rows: &Rows,
    names: &[String],
    count: usize,
    wanted: &[String],
) -> Result<Vec<Tensor>, ServingError> {
    let mut tensors = Vec::new();
    for name in wanted {
        let data = match name.as_str() {
            MISSING => texts(count, |row| rows.gaps_of(row, names).missing),
            STALE => texts(count, |row| rows.gaps_of(row, names).stale),
            OLDEST => Data::Int64((0..count).map(|row| rows.oldest_of(row)).collect()),
            _ => continue,
        };
        tensors.push(Tensor::new(name, [count as i64, 1], data)?);
    }
    Ok(tensors)
}

fn texts(count: usize, text: impl Fn(usize) -> String) -> Data {
    Data::Bytes((0..count).map(|row| text(row).into_bytes()).collect())
}
