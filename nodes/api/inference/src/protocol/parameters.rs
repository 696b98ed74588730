//! What a request's parameters ask for, in whichever plain type they come: a client's language, or JSON, may
//! leave no choice. Unknown ones are ignored, as the protocol has it: clients send `triton_*` and what other
//! servers know. An answer says which of them may have been meant for us.

use super::shared_memory::{Place, Regions};
use formats::inference::meant;
use proto::inference::infer_parameter::ParameterChoice;
use proto::inference::{InferParameter, ModelInferRequest};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;
use tonic::Status;

/// Those of a request that are not Triton's.
const OURS: [&str; 9] = [
    "entity",
    "explain",
    "min_log_index",
    "priority",
    "purpose",
    "record",
    "reviewer",
    "timeout",
    "watch",
];
/// Names in the answer what was ignored, and looks like one of ours.
const MISSPELT: &str = "unknown_parameters";

const CLASSIFICATION: &str = "classification";
/// Says in a stream which answer is a request's last.
pub(super) const FINAL_RESPONSE: &str = "triton_final_response";

/// One output that a request asks for.
#[derive(Debug)]
pub(super) struct Asked {
    pub(super) name: String,
    /// So many classes in the place of the values.
    pub(super) classes: Option<usize>,
    /// Where the answer goes, if not into the message.
    pub(super) place: Option<Place>,
}

/// The outputs in the order asked for, each once.
pub(super) fn asked(request: &ModelInferRequest, regions: &Regions) -> Result<Vec<Asked>, Status> {
    let mut names = BTreeSet::new();
    let several = request.outputs.len() > 1;
    let mut outputs = Vec::with_capacity(request.outputs.len());
    for output in &request.outputs {
        if several && !names.insert(&output.name) {
            continue;
        }
        let place = regions.place(&output.name, &output.parameters)?;
        let classes = classes(&output.name, &output.parameters)?;
        if place.is_some() && classes.is_some() {
            return Err(Status::invalid_argument(format!(
                "output `{}`: classes are not written to shared memory",
                output.name
            )));
        }
        outputs.push(Asked { name: output.name.clone(), classes, place });
    }
    Ok(outputs)
}

fn classes(
    output: &str,
    parameters: &HashMap<String, InferParameter>,
) -> Result<Option<usize>, Status> {
    let Some(parameter) = parameters.get(CLASSIFICATION) else { return Ok(None) };
    match whole(parameter).and_then(|count| usize::try_from(count).ok()) {
        Some(0) => Ok(None),
        Some(count) => Ok(Some(count)),
        None => Err(Status::invalid_argument(format!(
            "output `{output}`: parameter {CLASSIFICATION} must be the number of classes"
        ))),
    }
}

/// How long the caller waits for the answer, from the moment the request is here; 0 is for ever.
pub(super) fn timeout(request: &ModelInferRequest) -> Result<Option<Duration>, Status> {
    match request.parameters.get("timeout").map(whole) {
        None | Some(Some(0)) => Ok(None),
        Some(Some(us)) => Ok(Some(Duration::from_micros(us))),
        Some(None) => {
            let said = "parameter timeout must be a whole number of microseconds";
            Err(Status::invalid_argument(said))
        }
    }
}

pub(super) fn is_true(parameter: &InferParameter) -> bool {
    match &parameter.parameter_choice {
        Some(ParameterChoice::BoolParam(value)) => *value,
        Some(ParameterChoice::StringParam(value)) => {
            let value = value.trim();
            value.eq_ignore_ascii_case("true") || value == "1"
        }
        Some(ParameterChoice::Int64Param(value)) => *value != 0,
        _ => whole(parameter).is_some_and(|value| value != 0),
    }
}

/// A parameter that is a number, 0 or more.
pub(super) fn whole(parameter: &InferParameter) -> Option<u64> {
    match &parameter.parameter_choice {
        Some(ParameterChoice::Int64Param(value)) => (*value).try_into().ok(),
        Some(ParameterChoice::Uint64Param(value)) => Some(*value),
        Some(ParameterChoice::StringParam(value)) => value.trim().parse().ok(),
        Some(ParameterChoice::DoubleParam(value)) => {
            // Up to here a double holds every whole number.
            let is_whole = value.trunc().to_bits() == value.to_bits();
            (is_whole && (0.0..=9_007_199_254_740_992.0).contains(value)).then_some(*value as u64)
        }
        _ => None,
    }
}

/// A parameter that is words; a number among them is its digits.
pub(super) fn text(parameter: &InferParameter) -> Option<String> {
    Some(match parameter.parameter_choice.as_ref()? {
        ParameterChoice::StringParam(value) => value.clone(),
        ParameterChoice::Int64Param(value) => value.to_string(),
        ParameterChoice::Uint64Param(value) => value.to_string(),
        ParameterChoice::DoubleParam(value) => value.to_string(),
        ParameterChoice::BoolParam(value) => value.to_string(),
    })
}

/// What to say of parameters that nearly have the name of one of ours.
pub(super) fn misspelt(request: &ModelInferRequest) -> Option<(String, InferParameter)> {
    let said = |name: &String| {
        let ours = meant(name, &OURS)?;
        Some(format!("{name} is ignored: did you mean {ours}?"))
    };
    let all: BTreeSet<String> = request.parameters.keys().filter_map(said).collect();
    let all = all.into_iter().collect::<Vec<_>>().join(" ");
    (!all.is_empty()).then(|| (MISSPELT.to_owned(), of(ParameterChoice::StringParam(all))))
}

pub(super) fn of(choice: ParameterChoice) -> InferParameter {
    InferParameter { parameter_choice: Some(choice) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_plain_type_means_the_same() {
        let words = |text: &str| ParameterChoice::StringParam(text.to_owned());
        for one in [
            ParameterChoice::BoolParam(true),
            ParameterChoice::Int64Param(1),
            ParameterChoice::Uint64Param(1),
            ParameterChoice::DoubleParam(1.0),
            words("true"),
            words("True"),
            words("1"),
        ] {
            assert!(is_true(&of(one.clone())), "{one:?}");
        }
        for none in [
            ParameterChoice::BoolParam(false),
            ParameterChoice::Int64Param(0),
            ParameterChoice::Uint64Param(0),
            ParameterChoice::DoubleParam(0.0),
            words("false"),
            words(""),
        ] {
            assert!(!is_true(&of(none.clone())), "{none:?}");
        }
        for seven in [
            ParameterChoice::Int64Param(7),
            ParameterChoice::Uint64Param(7),
            ParameterChoice::DoubleParam(7.0),
            words("7"),
        ] {
            assert_eq!(whole(&of(seven.clone())), Some(7), "{seven:?}");
            assert_eq!(text(&of(seven)).as_deref(), Some("7"));
        }
        for wrong in [
            ParameterChoice::Int64Param(-7),
            ParameterChoice::DoubleParam(7.5),
            ParameterChoice::DoubleParam(f64::NAN),
            ParameterChoice::BoolParam(true),
            words("seven"),
        ] {
            assert_eq!(whole(&of(wrong.clone())), None, "{wrong:?}");
        }
    }

    #[test]
    fn a_misspelt_parameter_is_told_and_those_of_other_servers_are_not() {
        let asked = |names: &[&str]| {
            let parameter =
                |name: &&str| ((*name).to_owned(), of(ParameterChoice::BoolParam(true)));
            let parameters = names.iter().map(parameter).collect();
            misspelt(&ModelInferRequest { parameters, ..ModelInferRequest::default() })
        };
        let (name, told) = asked(&["explian", "sequence_id"]).unwrap();
        assert_eq!(name, MISSPELT);
        assert_eq!(text(&told).unwrap(), "explian is ignored: did you mean explain?");
        let others = ["triton_enable_empty_final_response", "sequence_start", "headers"];
        assert!(asked(&others).is_none() && asked(&OURS).is_none());
    }
}
