//! What an answer by entity tells of the rows that it was made from.

use super::parameters;
use features::FeatureRows;
use models::{Data, Grade, Tensor};
use proto::inference::InferParameter;
use proto::inference::infer_parameter::ParameterChoice;
use serving::{Gaps, Loaded, Rows, ServingError};
use std::collections::HashMap;

/// Outputs that are given when they are asked for by name.
pub(super) const MISSING: &str = "missing";
pub(super) const COVERAGE: &str = "coverage";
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
    let list = |is_listed: &dyn Fn(usize) -> bool| {
        let listed = (0..rows.departed.len()).filter(|at| is_listed(*at));
        listed.map(|at| at.to_string()).collect::<Vec<_>>().join(",")
    };
    let unknown =
        list(&|at| matches!(rows.refused.get(&at), Some(ServingError::UnknownEntity { .. })));
    let not_for = list(&|at| matches!(rows.refused.get(&at), Some(ServingError::NotFor { .. })));
    for (name, text) in [
        ("missing_features", missing),
        ("stale_features", stale),
        ("unknown_rows", unknown),
        ("not_for_rows", not_for),
        ("departed_rows", list(&|at| rows.departed[at] == Some(true))),
    ] {
        if !text.is_empty() {
            tell(name, ParameterChoice::StringParam(text));
        }
    }
    told
}

/// The band and coverage of each score.
pub(super) fn grades<'a>(
    loaded: &'a Loaded,
    rows: &FeatureRows,
    scores: &[f32],
) -> impl Iterator<Item = Grade<'a>> {
    let width = rows.values.len().checked_div(scores.len()).unwrap_or(0);
    scores.iter().enumerate().map(move |(row, score)| {
        let cells = row * width..(row + 1) * width;
        let statuses = rows.statuses.get(cells.clone()).unwrap_or_default();
        loaded.grade(f64::from(*score), &rows.values[cells], statuses)
    })
}

/// The outputs `score` and `band`, and `coverage` if it is wanted and the model's file has none of that name.
pub(super) fn graded(
    loaded: &Loaded,
    rows: &FeatureRows,
    scores: Vec<f32>,
    wanted: &[String],
) -> Result<Vec<Tensor>, ServingError> {
    let column = [scores.len() as i64, 1];
    let (bands, shares) = grades(loaded, rows, &scores)
        .map(|it| (Vec::from(it.band), it.coverage.unwrap_or(f64::NAN) as f32))
        .unzip();
    let mut tensors = vec![
        Tensor::new("score", column, Data::Fp32(scores))?,
        Tensor::new("band", column, Data::Bytes(bands))?,
    ];
    if wanted.iter().any(|name| name == COVERAGE)
        && loaded.model().outputs().iter().all(|spec| spec.name != COVERAGE)
    {
        tensors.push(Tensor::new(COVERAGE, column, Data::Fp32(shares))?);
    }
    Ok(tensors)
}

/// The parameter `coverage`: the least of all rows that have a score.
pub(super) fn least_coverage(
    shares: impl Iterator<Item = Option<f64>>,
) -> Option<(String, InferParameter)> {
    let least = shares.flatten().reduce(f64::min)?;
    Some((COVERAGE.to_owned(), parameters::of(ParameterChoice::DoubleParam(least))))
}

/// Gaps and ages row by row, as far as it is wanted.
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
