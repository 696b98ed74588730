//! What a model takes and gives, and its configuration, as Triton's clients ask for them.

use crate::Inference;
use crate::errors::from_serving;
use crate::scoring::{ENTITY, FEATURES};
use models::{CARD, Datatype, Format, TensorSpec};
use proto::inference::model_metadata_response::TensorMetadata;
use proto::inference::model_version_policy::PolicyChoice;
use proto::inference::{
    DataType, ModelConfig, ModelConfigResponse, ModelInput, ModelInstanceGroup,
    ModelMetadataResponse, ModelOutput, ModelParameter, ModelTransactionPolicy, ModelVersionPolicy,
    model_instance_group, model_version_policy,
};
use serving::Loaded;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use tonic::Status;

/// Rows that a client may put into one request, as a model's configuration tells it.
pub(super) fn rows_max(inference: &Inference) -> i32 {
    i32::try_from(inference.limits.rows_per_request).unwrap_or(i32::MAX)
}

pub fn resolve(inference: &Inference, name: &str, version: &str) -> Result<Arc<Loaded>, Status> {
    inference
        .serving
        .models
        .resolve(&*inference.replica.machine().read(), name, version)
        .map_err(|error| from_serving(&error))
}

/// Refuses a name that no model has.
pub(super) fn known(inference: &Inference, name: &str) -> Result<(), Status> {
    crate::errors::check_exists(inference, name, "")
}

/// Every input that a caller can send, and the outputs. With a view, keys and request values follow the values.
fn tensors(loaded: &Loaded) -> (Vec<TensorSpec>, Vec<TensorSpec>) {
    let (mut inputs, outputs) = value_tensors(loaded);
    let Some(view) = loaded.view() else { return (inputs, outputs) };
    let is_free = |inputs: &[TensorSpec], name: &str| inputs.iter().all(|it| it.name != name);
    if is_free(&inputs, ENTITY) {
        inputs.push(TensorSpec::new(ENTITY, Datatype::Bytes, [-1, 1]));
    }
    for name in view.request_keys() {
        inputs.push(TensorSpec::new(name, Datatype::Bytes, [-1, 1]));
    }
    for value in view.request() {
        let prefix = if is_free(&inputs, &value.name) { "" } else { "request." };
        let name = format!("{prefix}{}", value.name);
        inputs.push(TensorSpec::new(name.as_str(), Datatype::Fp32, [-1, 1]));
    }
    (inputs, outputs)
}

/// A model of features takes them, a bare file its own inputs.
fn value_tensors(loaded: &Loaded) -> (Vec<TensorSpec>, Vec<TensorSpec>) {
    let model = loaded.model();
    let score = TensorSpec::new("score", Datatype::Fp32, [-1, 1]);
    if loaded.takes_features() {
        let features = TensorSpec::new(FEATURES, Datatype::Fp32, [-1, model.features() as i64]);
        if loaded.manifest().gives_vector() {
            return (vec![features], model.outputs().to_vec());
        }
        return (vec![features], vec![score, TensorSpec::new("band", Datatype::Bytes, [-1, 1])]);
    }
    let mut outputs = model.outputs().to_vec();
    if model.has_score() && outputs.iter().all(|spec| spec.name != "score") {
        outputs.push(score);
    }
    (model.inputs().to_vec(), outputs)
}

fn platform(loaded: &Loaded) -> &'static str {
    match loaded.manifest().format {
        Format::Onnx => "onnxruntime_onnx",
        Format::Linfa => "linfa",
    }
}

pub fn metadata(
    inference: &Inference,
    name: &str,
    version: &str,
) -> Result<ModelMetadataResponse, Status> {
    let loaded = resolve(inference, name, version)?;
    let versions = {
        let state = inference.replica.machine().read();
        let named = state.scoring().registry.versions().filter(|(each, _)| *each == name);
        named.map(|(_, known)| known.version.clone()).collect()
    };
    let (inputs, outputs) = tensors(&loaded);
    let describe = |spec: &TensorSpec| TensorMetadata {
        name: spec.name.clone(),
        datatype: spec.datatype.name().to_owned(),
        shape: spec.shape.clone(),
    };
    Ok(ModelMetadataResponse {
        name: loaded.name().to_owned(),
        versions,
        platform: platform(&loaded).to_owned(),
        inputs: inputs.iter().map(describe).collect(),
        outputs: outputs.iter().map(describe).collect(),
    })
}

pub(super) fn config(
    inference: &Inference,
    name: &str,
    version: &str,
) -> Result<ModelConfigResponse, Status> {
    let loaded = resolve(inference, name, version)?;
    let (inputs, outputs) = tensors(&loaded);
    // Dimensions leave the batch out, where the batch is free everywhere.
    let batched = inputs.iter().chain(&outputs).all(|spec| spec.shape.first() == Some(&-1));
    let dims = |spec: &TensorSpec| {
        spec.shape.iter().skip(usize::from(batched)).copied().collect::<Vec<i64>>()
    };
    let config = ModelConfig {
        name: loaded.name().to_owned(),
        platform: platform(&loaded).to_owned(),
        max_batch_size: if batched { rows_max(inference) } else { 0 },
        input: inputs
            .iter()
            .map(|spec| ModelInput {
                name: spec.name.clone(),
                data_type: data_type(spec.datatype).into(),
                dims: dims(spec),
                // A caller sends either keys or values.
                optional: loaded.view().is_some(),
            })
            .collect(),
        output: outputs
            .iter()
            .map(|spec| ModelOutput {
                name: spec.name.clone(),
                data_type: data_type(spec.datatype).into(),
                dims: dims(spec),
            })
            .collect(),
        // Each approved version answers to its number, the active one also to none.
        version_policy: Some(ModelVersionPolicy {
            policy_choice: Some(PolicyChoice::All(model_version_policy::All {})),
        }),
        instance_group: vec![ModelInstanceGroup {
            name: loaded.name().to_owned(),
            count: 1,
            kind: model_instance_group::Kind::Cpu.into(),
        }],
        default_model_filename: loaded.manifest().format.file().to_owned(),
        parameters: stated(inference, &loaded),
        backend: "hearth".to_owned(),
        model_transaction_policy: Some(ModelTransactionPolicy { decoupled: false }),
    };
    Ok(ModelConfigResponse { config: Some(config) })
}

/// What [`config`] states beyond the tensors, as plain texts; a card is a page of its own.
pub fn parameters(
    inference: &Inference,
    name: &str,
    version: &str,
) -> Result<BTreeMap<String, String>, Status> {
    let loaded = resolve(inference, name, version)?;
    let stated = stated(inference, &loaded).into_iter().filter(|(name, _)| name != "card");
    Ok(stated.map(|(name, value)| (name, value.string_value)).collect())
}

/// What is known of the model beyond its tensors; in the metadata it would have no place that all clients
/// can read: the protocol and MLServer give the field another type each.
fn stated(inference: &Inference, loaded: &Loaded) -> HashMap<String, ModelParameter> {
    let manifest = loaded.manifest();
    let mut stated = vec![
        ("model_sha256", loaded.sha256_hex().to_owned()),
        ("engine", loaded.model().engine().to_owned()),
        ("author", manifest.author.clone()),
        ("intended_use", manifest.intended_use.clone()),
    ];
    let card = inference.serving.models.document(loaded.name(), loaded.version(), CARD);
    stated.extend(card.map(|card| ("card", card)));
    let signature = loaded.signature();
    stated.extend(signature.not_compared.clone().map(|why| ("not_compared", why)));
    if !signature.is_inferred {
        stated.extend(serde_json::to_string(&signature.columns).map(|json| ("signature", json)));
    }
    let model = loaded.model();
    stated.extend(model.why_no_score().map(|why| ("no_score", why.to_owned())));
    if model.outputs().iter().any(|spec| spec.name == "score") {
        let second = model.classes().get(1).filter(|_| model.classes().len() == 2);
        let class = manifest.output.class.as_ref().or(second);
        stated.extend(class.map(|class| ("score_class", class.clone())));
    }
    if let Some(view) = loaded.view() {
        let kind = &manifest.entity;
        stated.push(("feature_view", view.name().to_owned()));
        stated.push(("features", manifest.features.join(",")));
        stated.push((
            "entity_input",
            format!("{ENTITY} BYTES [-1,1]: a {kind} key, the node reads the features"),
        ));
        let values: Vec<String> = view
            .request()
            .iter()
            .map(|value| {
                let default = value.default.map_or_else(
                    || "must be sent".to_owned(),
                    |default| format!("{default} where it is left out"),
                );
                format!("{} FP32 [-1,1]: {default}", value.name)
            })
            .collect();
        if !values.is_empty() {
            stated.push(("request_inputs", values.join("; ")));
        }
    }
    let parameter = |string_value| ModelParameter { string_value };
    stated.into_iter().map(|(key, value)| (key.to_owned(), parameter(value))).collect()
}

fn data_type(datatype: Datatype) -> DataType {
    match datatype {
        Datatype::Bool => DataType::TypeBool,
        Datatype::Int8 => DataType::TypeInt8,
        Datatype::Int16 => DataType::TypeInt16,
        Datatype::Int32 => DataType::TypeInt32,
        Datatype::Int64 => DataType::TypeInt64,
        Datatype::Uint8 => DataType::TypeUint8,
        Datatype::Uint16 => DataType::TypeUint16,
        Datatype::Uint32 => DataType::TypeUint32,
        Datatype::Uint64 => DataType::TypeUint64,
        Datatype::Fp32 => DataType::TypeFp32,
        Datatype::Fp64 => DataType::TypeFp64,
        Datatype::Bytes => DataType::TypeString,
    }
}
