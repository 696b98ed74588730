//! The rows of a request as `served_score` keeps them, for versions whose manifest has `[log]`.

use super::{Call, Input, Part, Table, Traffic};
use crate::Inference;
use crate::request::check_id;
use features::{FeatureView, Payload};
use ledger::RequestRow;
use models::{Batch, Data, Priority, Tensor};
use scores::{CapturedRow, LoggedAs, ServedInputs, ServedScore};
use serde::Serialize;
use serving::{Given, Loaded, ServingError};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Chosen by its id, so that all rows of a request are logged together, and so is its retry on another node.
pub(crate) fn is_logged(loaded: &Loaded, request_id: &str) -> bool {
    loaded.manifest().log.is_some_and(|log| is_sampled(log.share, request_id))
}

fn is_sampled(share: f64, request_id: &str) -> bool {
    share >= 1.0 || {
        let digest = Sha256::digest(request_id);
        f64::from(u32::from_le_bytes(std::array::from_fn(|at| digest[at]))) < share * 2_f64.powi(32)
    }
}

/// An emergency model answers without waiting for its log.
fn is_complete(loaded: &Loaded) -> bool {
    let manifest = loaded.manifest();
    manifest.log.is_some_and(|log| log.share >= 1.0) && manifest.priority != Priority::Safety
}

/// Queues the rows of a live call. After an error the call must not be answered.
pub(super) fn write(
    inference: &Inference,
    call: &Call<'_>,
    parts: &[Part],
) -> Result<(), ServingError> {
    if parts.iter().all(|part| part.loaded.manifest().log.is_none()) {
        return Ok(());
    }
    let id = &call.request.id;
    check_id(id).map_err(|status| ServingError::Invalid(status.message().to_owned()))?;
    let logged: Vec<&Part> = parts.iter().filter(|part| is_logged(&part.loaded, id)).collect();
    if logged.is_empty() {
        return Ok(());
    }
    let clock_us = inference.replica.machine().read().clock_us();
    let at_us = inference.replica.raft().now_us().max(clock_us);
    let rows = logged.iter().flat_map(|part| rows_of(call, part, at_us)).collect();
    let is_complete = logged.iter().any(|part| is_complete(&part.loaded));
    let count = inference.log_served(rows, is_complete)?;
    if is_complete {
        call.request.logged_through.fetch_max(count, Ordering::Relaxed);
    }
    Ok(())
}

fn rows_of(call: &Call<'_>, part: &Part, at_us: i64) -> Vec<ServedScore> {
    let names = feature_names(call.input, part);
    let row = |at: usize| {
        let place = part.places[at];
        let entity = match call.input {
            Input::Table(Table { keys: Some(keys), .. }) if part.is_entity(at) => keys[place],
            // A decision may name a person. Without that key here, an erasure would find only the ledger's copy.
            _ if call.traffic == Traffic::Recorded => return None,
            _ => "",
        };
        let features = match call.input {
            Input::Tensors { inputs, .. } if names.is_empty() => {
                object(inputs.iter().map(|it| (it.name.as_str(), tensor_row(it, place))))
            }
            _ => features(part.batch().row(at), &names),
        };
        let request_values = match (part.loaded.view(), part.given.get(at)) {
            (Some(view), Some(Ok(given))) => request_values(view, given),
            _ => "{}".to_owned(),
        };
        let index = call.row_indexes.get(place).copied().unwrap_or(place) as u32;
        let request = RequestRow { id: call.request.id.clone(), index };
        Some(ServedScore {
            model: part.loaded.name().to_owned(),
            version: part.loaded.version().to_owned(),
            entity: entity.to_owned(),
            at_us,
            score: part.scores.get(at).copied().map_or(f64::NAN, f64::from),
            inputs: Some(Box::new(ServedInputs {
                request,
                read_index: part.rows.log_index,
                features,
                request_values,
                capture: call.request.capture,
            })),
        })
    };
    // The answer to a what-if question is no score of the entity.
    let is_served =
        |at: &usize| !part.rows.refused.contains_key(at) && part.overridden(*at).next().is_none();
    (0..part.places.len()).filter(is_served).filter_map(row).collect()
}

/// The row that [`write`] would have queued for a captured one, of which the model read `values`.
pub(super) fn row_of_capture(
    row: &Arc<CapturedRow>,
    log: &LoggedAs,
    view: &FeatureView,
    values: Batch<'_>,
    score: f64,
) -> ServedScore {
    ServedScore {
        model: log.model.clone(),
        version: row.capture.model_version.clone(),
        entity: row.capture.entity.clone(),
        at_us: log.at_us,
        score,
        inputs: Some(Box::new(ServedInputs {
            request: RequestRow { id: log.request_id.clone(), index: 0 },
            read_index: row.log_index,
            features: features(values, view.names()),
            request_values: request_values(view, &Given::of_capture(row)),
            capture: Some(row.capture.id),
        })),
    }
}

/// The names of the values in the part's rows. Empty if tensors are kept as they were sent.
fn feature_names(input: Input<'_>, part: &Part) -> Vec<String> {
    let names = match (part.loaded.view(), input) {
        (Some(view), _) => view.names().to_vec(),
        (None, Input::Tensors { inputs: [Tensor { data: Data::Fp32(_), .. }], .. }) => {
            part.loaded.signature().names()
        }
        (None, _) => Vec::new(),
    };
    if names.len() == part.rows.width { names } else { Vec::new() }
}

fn features(row: Batch<'_>, names: &[String]) -> String {
    object(names.iter().zip(row.values()).enumerate().map(|(column, (name, number))| {
        let value = match row.payload(column) {
            Some(Payload::Text(text)) => json(text),
            Some(Payload::Sequence(samples)) => json(samples),
            None => json(number),
        };
        (name.as_str(), value)
    }))
}

/// The numbers that were sent, then the keys of other entities.
fn request_values(view: &FeatureView, given: &Given) -> String {
    let numbers = view.request().iter().zip(&given.request);
    let numbers = numbers.filter_map(|(it, value)| Some((it.name.as_str(), json(value.as_ref()?))));
    object(numbers.chain(given.keys.iter().map(|(name, key)| (name.as_str(), json(key)))))
}

/// A single value, or else a flat list.
fn tensor_row(tensor: &Tensor, row: usize) -> String {
    fn values<T: Serialize>(all: &[T]) -> String {
        if let [one] = all { json(one) } else { json(all) }
    }
    let width = tensor.data.len() / tensor.rows().max(1);
    // An input may have one row for all.
    let from = row.min(tensor.rows().saturating_sub(1)) * width;
    let own = from..from + width;
    match &tensor.data {
        Data::Bool(all) => values(&all[own]),
        Data::Int8(all) => values(&all[own]),
        Data::Int16(all) => values(&all[own]),
        Data::Int32(all) => values(&all[own]),
        Data::Int64(all) => values(&all[own]),
        Data::Uint8(all) => values(&all[own]),
        Data::Uint16(all) => values(&all[own]),
        Data::Uint32(all) => values(&all[own]),
        Data::Uint64(all) => values(&all[own]),
        Data::Fp32(all) => values(&all[own]),
        Data::Fp64(all) => values(&all[own]),
        Data::Bytes(all) => {
            values(&all[own].iter().map(|it| String::from_utf8_lossy(it)).collect::<Vec<_>>())
        }
    }
}

fn json(value: &(impl Serialize + ?Sized)) -> String {
    serde_json::to_string(value).unwrap_or_default()
}

/// From names and their values as JSON, in this order.
fn object<'a>(fields: impl Iterator<Item = (&'a str, String)>) -> String {
    let fields: Vec<String> =
        fields.map(|(name, value)| format!("{}:{value}", json(name))).collect();
    format!("{{{}}}", fields.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_of_the_ids_is_sampled() {
        let count = |share| (0..10_000).filter(|n| is_sampled(share, &n.to_string())).count();
        assert!((900..1_100).contains(&count(0.1)));
        assert_eq!(count(1.0), 10_000);
    }

    #[test]
    fn tensors_are_kept_as_they_were_sent() {
        let inputs = [
            Tensor::new("x", [2, 2], Data::Fp32(vec![1.0, 2.0, 0.1, f32::NAN])).unwrap(),
            Tensor::new("id", [2, 1], Data::Int64(vec![1, i64::MAX])).unwrap(),
            Tensor::new("t", [1, 1], Data::Bytes(vec![b"a\"".to_vec()])).unwrap(),
        ];
        let kept = object(inputs.iter().map(|it| (it.name.as_str(), tensor_row(it, 1))));
        assert_eq!(kept, r#"{"x":[0.1,null],"id":9223372036854775807,"t":"a\""}"#);
    }
}
