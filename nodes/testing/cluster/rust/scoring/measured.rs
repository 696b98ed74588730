//! What nobody measured is said to be not measured, wherever a score is explained; and no view gives a model
//! another scale than it was made with.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Shape, eventually};
use crate::support::model_calls::{infer, score, ship, zoo};
use crate::support::model_versions::{model, refused};
use crate::support::people::settle;
use crate::support::tables::rows;
use client::scores_client;
use proto::hearth::{Decision, GetDecisionRequest, RecordReviewRequest, ScoreResponse};
use proto::inference::grpc_inference_service_client::GrpcInferenceServiceClient;
use proto::inference::infer_parameter::ParameterChoice;
use proto::inference::model_infer_request::InferInputTensor;
use proto::inference::{InferParameter, InferTensorContents, ModelInferRequest};
use std::path::{Path, PathBuf};

const SPEED: &str = "gait_speed_mean_7d";

fn released(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../models/tests/fixtures/released").join(name)
}

/// The defaults are told as such, in words too, and what was measured is not.
#[track_caller]
fn says_what_was_measured(answer: &ScoreResponse) {
    assert!(answer.missing_features.iter().any(|name| name == SPEED), "{answer:?}");
    for part in &answer.contributions {
        let is_missing = answer.missing_features.contains(&part.feature);
        assert_eq!(part.status == "default", is_missing, "{part:?}");
        assert_eq!(part.reason_en.starts_with("not measured: "), is_missing, "{part:?}");
        assert_eq!(part.reason_zh.starts_with("未测量："), is_missing, "{part:?}");
    }
    let age = answer.contributions.iter().find(|part| part.feature == "age").unwrap();
    assert_eq!((age.status.as_str(), age.reason_en.as_str()), ("present", "age"));
}

/// A record says what its answer said, though it is read back from the log.
#[track_caller]
fn is_the_answer(decision: &Decision, answer: &ScoreResponse) {
    let told = decision.score.as_ref().unwrap();
    assert_eq!(told.missing_features, answer.missing_features);
    assert_eq!(told.stale_features, answer.stale_features);
    assert_eq!(told.oldest_feature_us, answer.oldest_feature_us);
    assert_eq!(told.contributions, answer.contributions);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_nobody_measured_is_no_reason() {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    settle(node, 0..3).await;
    ship(&cluster, "fall_risk").await;
    let answer = score(node, "fall_risk", "r1", true).await.unwrap();
    says_what_was_measured(&answer);
    let mut client = scores_client(node.channel());
    let request = GetDecisionRequest { decision_id: answer.decision_id.clone() };
    is_the_answer(&client.get_decision(request).await.unwrap().into_inner(), &answer);
    let review = RecordReviewRequest {
        decision_id: answer.decision_id.clone(),
        reviewer: "wang".to_owned(),
        verdict: "uphold".to_owned(),
        reason: "seen".to_owned(),
    };
    is_the_answer(&client.record_review(review).await.unwrap().into_inner(), &answer);

    let table = cluster.run(&["score", "fall_risk", "r1", "--explain"]).await;
    let table = String::from_utf8_lossy(&table.stdout).into_owned();
    let lines: Vec<&str> = table.lines().filter(|line| line.contains(SPEED)).collect();
    // Once among the missing ones of the score, once behind the reasons.
    assert!(lines.len() == 2 && lines[1].starts_with("(not measured)"), "{table}");

    let sent = ["score", "fall_risk", "r1", "--request", "ability_level=3", "--format", "json"];
    let sent = String::from_utf8(cluster.run(&sent).await.stdout).unwrap();
    assert!(answer.missing_features.iter().any(|name| name == "assessed_ability"));
    assert!(sent.contains(SPEED) && !sent.contains("assessed_ability"), "{sent}");

    // An event of r1's home has the node score them by itself.
    cluster.client().append(vec![reading("home", "e1", "door1", "door", 1.0)]).await.unwrap();
    let sql = "SELECT feature, status, (\"value\" IS NULL)::VARCHAR FROM v_explain WHERE resident_key = 'r1'";
    let told = eventually("the reasons of r1", async || {
        let index = node.status().await?.applied_index;
        Some(rows(node, index, sql).await).filter(|rows| !rows.is_empty())
    })
    .await;
    let (known, unknown): (Vec<_>, Vec<_>) = told.iter().partition(|row| row[1] == "measured");
    assert!(!known.is_empty() && known.iter().all(|row| row[2] == "false"), "{told:?}");
    let is_missing = |name: &String| name != "door_n_1d" && answer.missing_features.contains(name);
    assert!(!known.iter().any(|row| is_missing(&row[0])), "{told:?}");
    assert!(unknown.iter().all(|row| row[0].contains(SPEED) && row[2] == "true"), "{told:?}");
    assert!(!unknown.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_not_explained() {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    settle(node, 0..3).await;
    ship(&cluster, "subsidy_triage").await;
    let keys = ["r1", "nobody"].map(|key| key.as_bytes().to_vec()).to_vec();
    let explain = InferParameter { parameter_choice: Some(ParameterChoice::BoolParam(true)) };
    let request = ModelInferRequest {
        model_name: "subsidy_triage".to_owned(),
        parameters: [("explain".to_owned(), explain)].into(),
        inputs: vec![InferInputTensor {
            name: "entity".to_owned(),
            datatype: "BYTES".to_owned(),
            shape: vec![2, 1],
            contents: Some(InferTensorContents { bytes_contents: keys, ..Default::default() }),
            ..Default::default()
        }],
        ..Default::default()
    };
    let mut client = GrpcInferenceServiceClient::new(node.channel());
    let answer = client.model_infer(request).await.unwrap().into_inner();
    let contents = |name: &str| {
        let output = answer.outputs.iter().find(|output| output.name == name);
        output.unwrap_or_else(|| panic!("no {name}")).contents.clone().unwrap()
    };
    for name in ["score", "base", "contributions"] {
        let values = contents(name).fp32_contents;
        let (known, unknown) = values.split_at(values.len() / 2);
        assert!(known.iter().all(|value| value.is_finite()), "{name}: {values:?}");
        assert!(unknown.iter().all(|value| value.is_nan()), "{name}: {values:?}");
    }
    let missing = contents("missing").bytes_contents;
    assert!(String::from_utf8_lossy(&missing[0]).contains("income_pc"), "{missing:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_view_of_another_scale_is_refused_and_the_first_versions_go_on() {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let other = folder.path().join("other");
    let files = std::fs::read_dir(released("fall_risk")).unwrap().map(Result::unwrap);
    std::fs::create_dir(&other).unwrap();
    for file in files {
        std::fs::copy(file.path(), other.join(file.file_name())).unwrap();
    }
    let manifest = std::fs::read_to_string(other.join("manifest.toml")).unwrap();
    let named = manifest.replacen("name = \"fall_risk\"", "name = \"other\"", 1);
    let push = ["push", other.to_str().unwrap(), "--author", "li"];
    let write = |text: &str| std::fs::write(other.join("manifest.toml"), text).unwrap();
    write(&named);
    let words =
        ["cognition_score of view fall_risk", "gives 0 for a missing value", "from 23 to 30"];
    refused(&cluster, &push, &words).await;
    let stated = format!("{named}\n[demands.cognition_score]\ndefault = 0\n");
    write(&stated);
    refused(&cluster, &push, &["ability_level", "from 1 to 3"]).await;
    let stated = format!("{stated}[demands.ability_level]\ndefault = 0\n");
    write(&stated);
    refused(&cluster, &push, &[SPEED, "gives 0.8 for a missing value", "have 0 there"]).await;
    write(&format!("{stated}[demands.{SPEED}]\ndefault = 0.8\n"));
    model(&cluster, &push).await;

    // Also where the newer version and its view are there already.
    model(&cluster, &["push", zoo("fall_risk").to_str().unwrap(), "--author", "li"]).await;
    for name in ["fall_risk", "subsidy_triage"] {
        let output = cluster
            .run(&["model", "push", released(name).to_str().unwrap(), "--author", "li"])
            .await;
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        assert!(output.status.success(), "{said}");
        assert!(name != "fall_risk" || said.contains("warning: fall_risk 1"), "{said}");
        model(&cluster, &["approve", name, "1", "--actor", "wang"]).await;
        model(&cluster, &["activate", name, "1", "--actor", "wang"]).await;
        let golden = std::fs::read_to_string(released(name).join("golden.csv")).unwrap();
        let row: Vec<f32> =
            golden.lines().nth(1).unwrap().split(',').map(|cell| cell.parse().unwrap()).collect();
        let (want, row) = row.split_last().unwrap();
        let got = infer(node, name, [1, row.len() as i64], row.to_vec()).await.unwrap();
        assert!((f32::from_bits(got[0]) - want).abs() < 1e-6, "{name}");
    }
    settle(node, 0..2).await;
    let by_first = score(node, "fall_risk", "r1", false).await.unwrap();
    let speed = by_first.contributions.iter().find(|part| part.feature == SPEED).unwrap();
    assert_eq!(speed.value.to_string(), "0.8", "it reads the view that it was made for");
}
