//! Samples and declared kinds by MQTT and as CloudEvents. `test_samples.py` covers the other entry points.

use crate::support::local::{Cluster, Shape, eventually};
use crate::support::mosquitto::Mosquitto;
use crate::support::subscriptions::{broker, subscribed};
use crate::support::tables::rows;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_broker_delivers_samples_and_declared_kinds() {
    let Some(mosquitto) = Mosquitto::start().await else { return };
    let mqtt = vec![broker("name = 'watches'\ntopics = ['a/#']", &mosquitto.address)];
    let cluster = Cluster::shaped(Shape { nodes: 1, mqtt, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    subscribed(node).await;
    let declare = ["kind", "declare", "spo2", "--unit", "%", "--min", "50", "--max", "100"];
    assert!(cluster.run(&declare).await.status.success());
    let packet = json!({
        "device_id": "w", "kind": "acceleration", "event_time_us": replica::clock::now_us(),
        "interval_us": 40_000, "unit": "g", "values": [[0, 0, 1], [0, 0, 2]],
    });
    let cloud = json!({ "specversion": "1.0", "id": "1", "source": "cloud", "data": packet });
    let senml = json!([{ "n": "w:spo2", "u": "%", "v": 97 }]);
    for message in [&packet, &packet, &cloud, &senml] {
        mosquitto.publish("a/w", message.to_string().as_bytes(), &[]);
    }
    eventually("three events", async || (node.metric("hearth_events").await == 3).then_some(()))
        .await;
    let index = node.status().await.unwrap().state_hash_index;
    let sql = "SELECT source, round(sum(z), 2)::TEXT FROM sensor_sample GROUP BY 1 ORDER BY 1";
    assert_eq!(rows(node, index, sql).await, [["cloud", "29.42"], ["watches", "29.42"]]);
    assert_eq!(
        rows(node, index, "SELECT kind FROM sensor_event WHERE value = 97").await,
        [["spo2"]]
    );
}
