//! The Open Inference Protocol as HTTP carries it: JSON, with tensors in it or, by Triton's binary data
//! extension, as bytes behind it.
//!
//! Inside, every tensor has the protocol's raw form, as gRPC's `raw_input_contents` have it: packed
//! little-endian, and texts with their length in four bytes.

mod elements;
pub(crate) mod non_finite;
mod request;
mod response;

pub use request::{Form, Input, Request, Wanted};
pub use response::{Answer, Output, Written};

use serde::Serialize;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Says how many bytes of a body are JSON.
pub const JSON_BYTES_HEADER: &str = "inference-header-content-length";

const BINARY_SIZE: &str = "binary_data_size";
/// Names a tensor's place where it is not in the message at all.
const REGION: &str = "shared_memory_region";

/// A value of the plain types that the protocol knows.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Parameter {
    Truth(bool),
    Whole(i64),
    /// Past the largest of [`Parameter::Whole`].
    Large(u64),
    Real(f64),
    Text(String),
}

pub type Parameters = BTreeMap<String, Parameter>;

/// The known name that a misspelt one was likely meant to be; nothing for the names of others.
pub fn meant<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    if known.contains(&name) {
        return None;
    }
    let written = name.to_lowercase().replace('-', "_");
    let slips = |other: &str| strsim::osa_distance(&written, other);
    let nearest = known.iter().copied().min_by_key(|other| slips(other))?;
    (slips(nearest) <= usize::from(nearest.len() > 4) + usize::from(nearest.len() > 8))
        .then_some(nearest)
}

/// Lists and objects are no parameters of the protocol; some clients send them along for other servers.
fn parameters(of: Map<String, Value>) -> Parameters {
    let plain = |value: Value| match value {
        Value::Bool(truth) => Some(Parameter::Truth(truth)),
        Value::String(text) => Some(Parameter::Text(text)),
        Value::Number(number) => {
            let whole = number.as_i64().map(Parameter::Whole);
            let large = || number.as_u64().map(Parameter::Large);
            whole.or_else(large).or_else(|| number.as_f64().map(Parameter::Real))
        }
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    };
    of.into_iter().filter_map(|(name, value)| Some((name, plain(value)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slip_is_seen_and_another_word_is_not() {
        let known = ["explain", "record", "min_log_index", "watch"];
        for (written, name) in [
            ("explian", Some("explain")),
            ("Explain", Some("explain")),
            ("min-log-index", Some("min_log_index")),
            ("min_logindx", Some("min_log_index")),
            ("explain", None),
            ("headers", None),
            ("sequence_id", None),
        ] {
            assert_eq!(meant(written, &known), name, "{written}");
        }
    }
}
