//! What Triton's extensions ask and answer, in the JSON of its documents. Names are those of the messages.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use proto::inference::model_repository_parameter::ParameterChoice;
use proto::inference::model_version_policy::PolicyChoice;
use proto::inference::repository_index_response::ModelIndex;
use proto::inference::{
    InferBatchStatistics, InferStatistics, ModelConfig, ModelInput, ModelInstanceGroup,
    ModelOutput, ModelRepositoryParameter, ModelStatistics, ModelStatisticsResponse,
    RepositoryIndexResponse, StatisticDuration,
};
use serde_json::{Map, Value, json};
use std::collections::HashMap;
use tonic::Status;

/// A parameter of this name holds a file, which JSON has in base64.
const FILE: &str = "file:";

pub(super) fn config(config: &ModelConfig) -> Value {
    let input = |input: &ModelInput| {
        let data_type = input.data_type().as_str_name();
        json!({ "name": input.name, "data_type": data_type, "dims": input.dims, "optional": input.optional })
    };
    let output = |output: &ModelOutput| json!({ "name": output.name, "data_type": output.data_type().as_str_name(), "dims": output.dims });
    let group = |group: &ModelInstanceGroup| json!({ "name": group.name, "count": group.count, "kind": group.kind().as_str_name() });
    let policy = config.version_policy.as_ref().and_then(|policy| policy.policy_choice.as_ref());
    let policy = match policy {
        Some(PolicyChoice::Latest(latest)) => {
            json!({ "latest": { "num_versions": latest.num_versions } })
        }
        Some(PolicyChoice::All(_)) => json!({ "all": {} }),
        Some(PolicyChoice::Specific(specific)) => {
            json!({ "specific": { "versions": specific.versions } })
        }
        None => json!({}),
    };
    let stated = config.parameters.iter();
    let stated =
        stated.map(|(name, of)| (name.clone(), json!({ "string_value": of.string_value })));
    let is_decoupled = config.model_transaction_policy.as_ref().is_some_and(|of| of.decoupled);
    json!({
        "name": config.name,
        "platform": config.platform,
        "backend": config.backend,
        "version_policy": policy,
        "max_batch_size": config.max_batch_size,
        "input": config.input.iter().map(input).collect::<Vec<_>>(),
        "output": config.output.iter().map(output).collect::<Vec<_>>(),
        "instance_group": config.instance_group.iter().map(group).collect::<Vec<_>>(),
        "default_model_filename": config.default_model_filename,
        "parameters": stated.collect::<Map<_, _>>(),
        "model_transaction_policy": { "decoupled": is_decoupled },
    })
}

pub(super) fn statistics(counted: &ModelStatisticsResponse) -> Value {
    json!({ "model_stats": counted.model_stats.iter().map(of_model).collect::<Vec<_>>() })
}

fn of_model(of: &ModelStatistics) -> Value {
    json!({
        "name": of.name,
        "version": of.version,
        "last_inference": of.last_inference,
        "inference_count": of.inference_count,
        "execution_count": of.execution_count,
        "inference_stats": of.inference_stats.as_ref().map(of_requests),
        "batch_stats": of.batch_stats.iter().map(of_batches).collect::<Vec<_>>(),
    })
}

fn of_requests(of: &InferStatistics) -> Value {
    json!({
        "success": duration(of.success.as_ref()),
        "fail": duration(of.fail.as_ref()),
        "queue": duration(of.queue.as_ref()),
        "compute_input": duration(of.compute_input.as_ref()),
        "compute_infer": duration(of.compute_infer.as_ref()),
        "compute_output": duration(of.compute_output.as_ref()),
        "cache_hit": duration(of.cache_hit.as_ref()),
        "cache_miss": duration(of.cache_miss.as_ref()),
    })
}

fn of_batches(of: &InferBatchStatistics) -> Value {
    json!({
        "batch_size": of.batch_size,
        "compute_input": duration(of.compute_input.as_ref()),
        "compute_infer": duration(of.compute_infer.as_ref()),
        "compute_output": duration(of.compute_output.as_ref()),
    })
}

fn duration(of: Option<&StatisticDuration>) -> Value {
    let (count, ns) = of.map_or((0, 0), |of| (of.count, of.ns));
    json!({ "count": count, "ns": ns })
}

pub(super) fn index(listed: &RepositoryIndexResponse) -> Value {
    let model = |of: &ModelIndex| json!({ "name": of.name, "version": of.version, "state": of.state, "reason": of.reason });
    listed.models.iter().map(model).collect()
}

/// Whether a call for the index wants only what answers.
pub(super) fn is_only_ready(asked: &Map<String, Value>) -> Result<bool, Status> {
    match asked.get("ready") {
        None | Some(Value::Null) => Ok(false),
        Some(Value::Bool(ready)) => Ok(*ready),
        Some(other) => Err(Status::invalid_argument(format!("ready is {other}: true or false"))),
    }
}

/// What comes with a load or an unload.
pub(super) fn parameters(
    mut asked: Map<String, Value>,
) -> Result<HashMap<String, ModelRepositoryParameter>, Status> {
    let parameters = match asked.remove("parameters") {
        None | Some(Value::Null) => return Ok(HashMap::new()),
        Some(Value::Object(parameters)) => parameters,
        Some(_) => return Err(Status::invalid_argument("parameters must be a JSON object")),
    };
    let parameter = |(name, value): (String, Value)| {
        let wrong = |said: &str| Status::invalid_argument(format!("parameter {name:?} {said}"));
        let choice = match value {
            Value::Bool(truth) => ParameterChoice::BoolParam(truth),
            Value::String(text) if name.starts_with(FILE) => {
                let bytes = STANDARD.decode(text).map_err(|_| wrong("is not base64"))?;
                ParameterChoice::BytesParam(bytes)
            }
            Value::String(text) => ParameterChoice::StringParam(text),
            value => match value.as_i64() {
                Some(number) => ParameterChoice::Int64Param(number),
                None => return Err(wrong("must be a text, a whole number, true or false")),
            },
        };
        Ok((name, ModelRepositoryParameter { parameter_choice: Some(choice) }))
    };
    parameters.into_iter().map(parameter).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_those_of_the_message() {
        let asked = |text: &str| parameters(serde_json::from_str(text).unwrap());
        let read = asked(
            r#"{"parameters":{"config":"{}","file:1/model.onnx":"AAE=","unload_dependents":true}}"#,
        );
        let read = read.unwrap();
        let choice = |name: &str| read[name].parameter_choice.clone().unwrap();
        assert_eq!(choice("config"), ParameterChoice::StringParam("{}".to_owned()));
        assert_eq!(choice("file:1/model.onnx"), ParameterChoice::BytesParam(vec![0, 1]));
        assert_eq!(choice("unload_dependents"), ParameterChoice::BoolParam(true));
        assert!(asked("{}").unwrap().is_empty());
        for (text, said) in [
            (r#"{"parameters":[]}"#, "a JSON object"),
            (r#"{"parameters":{"file:1/model.onnx":"?"}}"#, "is not base64"),
            (r#"{"parameters":{"config":{}}}"#, "must be a text"),
        ] {
            assert!(asked(text).unwrap_err().message().contains(said), "{text}");
        }
    }
}
