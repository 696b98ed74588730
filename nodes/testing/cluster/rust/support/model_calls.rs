//! Pushes models, and asks them for scores.

use crate::support::local::{Cluster, Process, eventually, hearth};
use client::{models_client, scores_client};
use proto::hearth::{
    Decision, GetDecisionRequest, ListModelsRequest, ModelVersion, ScoreRequest, ScoreResponse,
};
use proto::inference::ModelInferRequest;
use proto::inference::grpc_inference_service_client::GrpcInferenceServiceClient;
use proto::inference::model_infer_request::InferInputTensor;
use std::path::{Path, PathBuf};
use tonic::Status;

/// The package of a shipped model's version 2.
pub(crate) fn zoo(name: &str) -> PathBuf {
    let name = if name == "fall_risk" { "fall_risk_2" } else { name };
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../models/zoo").join(name)
}

/// Pushes, approves and activates a shipped package by the command line.
pub(crate) async fn put(addresses: &str, name: &str) {
    let path = zoo(name);
    for arguments in [
        &["model", "push", path.to_str().unwrap(), "--author", "li"][..],
        &["model", "approve", name, "2", "--actor", "wang"],
        &["model", "activate", name, "2", "--actor", "wang"],
    ] {
        let output = hearth(arguments, addresses).await;
        let said = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{arguments:?}: {said}");
    }
}

pub(crate) async fn ship(cluster: &Cluster, name: &str) {
    put(&cluster.addresses(), name).await;
    ready_everywhere(cluster, name, "active").await;
}

pub(crate) async fn known(node: &Process, name: &str) -> Option<ModelVersion> {
    let request = ListModelsRequest { name: name.to_owned(), ..Default::default() };
    let answer = models_client(node.channel()).list(request).await.ok()?;
    answer.into_inner().models.into_iter().next()
}

/// Waits until every node that runs has the model in memory and in this state.
pub(crate) async fn ready_everywhere(cluster: &Cluster, name: &str, state: &str) {
    for node in cluster.nodes.iter().filter(|node| node.runs()) {
        eventually(&format!("{name} is ready on node {}", node.id), async || {
            known(node, name).await.filter(|model| model.ready && model.state == state)
        })
        .await;
    }
}

pub(crate) async fn score(
    node: &Process,
    model: &str,
    entity: &str,
    record: bool,
) -> Result<ScoreResponse, Status> {
    let request = ScoreRequest {
        model: model.to_owned(),
        entity: entity.to_owned(),
        explain: true,
        record,
        purpose: "a visit".to_owned(),
        ..ScoreRequest::default()
    };
    Ok(scores_client(node.channel()).score(request).await?.into_inner())
}

/// Asks with a matrix of features.
pub(crate) async fn infer(
    node: &Process,
    model: &str,
    shape: [i64; 2],
    values: Vec<f32>,
) -> Result<Vec<u32>, Status> {
    let contents =
        proto::inference::InferTensorContents { fp32_contents: values, ..Default::default() };
    let input = InferInputTensor {
        name: "features".to_owned(),
        datatype: "FP32".to_owned(),
        shape: shape.to_vec(),
        contents: Some(contents),
        ..InferInputTensor::default()
    };
    let request = ModelInferRequest {
        model_name: model.to_owned(),
        inputs: vec![input],
        ..ModelInferRequest::default()
    };
    let mut client = GrpcInferenceServiceClient::new(node.channel());
    let answer = client.model_infer(request).await?.into_inner();
    let score = answer.outputs.iter().find(|output| output.name == "score").unwrap();
    let contents = score.contents.clone().unwrap();
    Ok(contents.fp32_contents.iter().map(|value| value.to_bits()).collect())
}

pub(crate) async fn decision(node: &Process, id: &str) -> Decision {
    eventually(&format!("decision {id} on node {}", node.id), async || {
        let request = GetDecisionRequest { decision_id: id.to_owned() };
        Some(scores_client(node.channel()).get_decision(request).await.ok()?.into_inner())
    })
    .await
}
