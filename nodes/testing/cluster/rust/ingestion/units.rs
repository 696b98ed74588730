//! Units and missing values, at each door: what is stored can be compared, and what cannot be is refused.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Shape, eventually};
use crate::support::raw_http::post;
use crate::support::tables::rows;
use proto::hearth::Event;
use serde_json::{Value, json};

const NDJSON: &str = "content-type: application/x-ndjson\r\n";
const CLOUD: &str = "content-type: application/cloudevents+json\r\n";
const MAPPING: &str = r#"
format = "delimited"
header = true
source = "file"
[[event]]
device_id = { column = "kind" }
kind = { column = "kind" }
event_time = { column = "time", format = "unix_s" }
value = { column = "value" }
unit = { column = "unit" }
event_id = { column = "kind" }
"#;

fn body_of(answer: &str) -> Value {
    let (_, body) = answer.split_once("\r\n\r\n").unwrap();
    serde_json::from_str(body.trim()).unwrap_or_else(|error| panic!("{error}: {answer}"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_door_converts_a_unit_or_refuses_it() {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    let now_us = replica::clock::now_us();
    let event = |kind: &str, more: Value| {
        let mut event = json!({ "device_id": format!("http-{kind}"), "kind": kind });
        event.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        event
    };
    let sent = [
        event("gas", json!({ "value": 2.5, "unit": "%{vol}" })),
        event("co", json!({ "value": 100, "unit": "[ppb]" })),
        event("battery", json!({ "value": 3.1, "unit": "V" })),
        event("respiration", json!({ "unit": "/min" })),
        event("heart_rate", json!({ "value": null })),
        event("sos", json!({})),
    ];
    let line = |(at, event): (usize, &Value)| {
        let mut event = event.clone();
        event["event_id"] = json!(at.to_string());
        event["source"] = json!("http");
        event["event_time_us"] = json!(now_us);
        event.to_string()
    };
    let lines: Vec<String> = sent.iter().enumerate().map(line).collect();
    let (status, answer) = post(node, "/v1/events", lines.join("\n"), NDJSON).await;
    let answer = body_of(&answer);
    assert_eq!((status, answer["accepted"].as_u64()), (200, Some(3)), "{answer}");
    let rejected = answer["rejected"].as_array().unwrap();
    let said = [
        "unit \"V\" is not known for battery",
        "respiration has no value",
        "heart_rate has no value",
    ];
    for ((each, position), said) in rejected.iter().zip(2..).zip(said) {
        assert_eq!(each["position"], position, "{answer}");
        assert!(each["reason"].as_str().unwrap().contains(said), "{answer}");
    }

    let old = json!({ "specversion": "1.0", "type": "t", "id": "1", "source": "cloud", "time": "2026-01-01T00:00:00Z",
        "data": event("temperature", json!({ "value": 300.0, "unit": "K" })) });
    let (_, answer) = post(node, "/v1/events", old.to_string(), CLOUD).await;
    let answer = body_of(&answer);
    assert_eq!(answer["too_old"], 1, "{answer}");
    assert!(answer["note"].as_str().unwrap().contains("raise no alert"), "{answer}");
    let bad = lines[2].clone();
    let (status, answer) = post(node, "/v1/events", bad, NDJSON).await;
    let note = &body_of(&answer)["note"];
    assert!(status == 200 && note.as_str().unwrap().contains("no event was taken"), "{answer}");

    let breath = Event { unit: "Hz".to_owned(), ..reading("grpc", "1", "b", "respiration", 0.25) };
    cluster.client().append(vec![breath]).await.unwrap();

    let dir = tempfile::tempdir().unwrap();
    let (file, mapping) = (dir.path().join("a.csv"), dir.path().join("m.toml"));
    let at_s = now_us / 1_000_000;
    let rows_of =
        [("temperature", "68", "℉"), ("humidity", "", "%"), ("fall", "", ""), ("gas", "1", "V")];
    let line = |(kind, value, unit): &(&str, &str, &str)| format!("{at_s},{kind},{value},{unit}");
    let text: Vec<String> = rows_of.iter().map(line).collect();
    std::fs::write(&file, format!("time,kind,value,unit\n{}\n", text.join("\n"))).unwrap();
    std::fs::write(&mapping, MAPPING).unwrap();
    let arguments = ["replay", file.to_str().unwrap(), "--mapping", mapping.to_str().unwrap()];
    let output = cluster.run(&arguments).await;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(said.starts_with("2 accepted, 0 duplicates, 1 rejected, 1 bad lines"), "{said}");

    let index = node.status().await.unwrap().applied_index;
    let sql = "SELECT source, kind, value, unit FROM sensor_event ORDER BY source, kind";
    let stored: Vec<String> =
        rows(node, index, sql).await.iter().map(|row| row.join(" ")).collect();
    let wanted = [
        "cloud temperature 26.85 Cel",
        "file fall 1 ",
        "file temperature 20 Cel",
        "grpc respiration 15 /min",
        "http co 0.1 ppm",
        "http gas 50 %LEL",
        "http sos 1 ",
    ];
    assert_eq!(stored, wanted);
    eventually("half of what explodes and a button are told", async || {
        let found = rows(node, index, "SELECT kind FROM alert ORDER BY kind").await;
        (found == [["gas_leak"], ["sos"]]).then_some(())
    })
    .await;
}
