//! Alarms with a wrong id or time that come by MQTT.

use crate::support::local::{Cluster, Shape, eventually};
use crate::support::mosquitto::Mosquitto;
use crate::support::subscriptions::{broker, subscribed};

const MAPPING: &str = r#"
format = "message"
topic = "lora/{device}"
source = "lora"
ignore_unmatched = true
[[event]]
when = { pointer = "/type", is_not = "" }
event_id = { template = "{device}:{/fCnt}" }
device_id = { level = "device" }
kind = { pointer = "/type" }
event_time = { pointer = "/ts", format = "unix_s" }
"#;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_live_alarm_raises_a_case_and_an_old_retained_one_does_not() {
    let Some(mosquitto) = Mosquitto::start().await else { return };
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("lora.toml");
    std::fs::write(&file, MAPPING).unwrap();
    let lora = format!(
        "name = 'lora'\ntopics = ['lora/+']\npayload = 'mapping'\nmapping = '{}'",
        file.display()
    );
    let message =
        |kind: &str, time_s: i64| format!(r#"{{"type":"{kind}","fCnt":1,"ts":{time_s}}}"#);
    mosquitto.publish("lora/retained", message("sos", 946_684_800).as_bytes(), &["-r"]);
    let mqtt = vec![broker(&lora, &mosquitto.address)];
    let cluster = Cluster::shaped(Shape { nodes: 1, mqtt, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    subscribed(node).await;
    // Ids are compared by content once the cluster has agreed on its level, which makes it count doubts too.
    let mut probes = 0;
    eventually("the level", async || {
        probes += 1;
        let probe = format!(r#"{{"type":"sos","fCnt":{probes}}}"#);
        mosquitto.publish("lora/no-time", probe.as_bytes(), &[]);
        (node.metric("hearth_doubtful_alarms_total").await > 0).then_some(())
    })
    .await;
    let now_s = replica::clock::now_us() / 1_000_000;
    for (topic, payload) in [
        ("lora/counter", r#"{"rssi":-80}"#.to_owned()),
        ("lora/counter", message("heartbeat", now_s - 60)),
        ("lora/counter", message("sos", now_s)),
        ("lora/counter", message("sos", now_s)),
        ("lora/1970", message("sos", 12)),
        ("lora/2000", message("sos", 946_684_800)),
        ("lora/nothing", r#"{"type":"sos"}"#.to_owned()),
    ] {
        mosquitto.publish(topic, payload.as_bytes(), &[]);
    }
    eventually("all events", async || {
        (node.metric("hearth_mqtt_events_total").await == probes + 6).then_some(())
    })
    .await;
    assert_eq!(node.metric("hearth_alerts_open").await, 5);
    assert_eq!(node.metric("hearth_event_id_conflicts_total").await, 1);
    assert_eq!(node.metric("hearth_mqtt_letters_total").await, 0);
}
