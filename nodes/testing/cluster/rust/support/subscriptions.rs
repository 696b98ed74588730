//! A node's MQTT subscriptions, and messages for them.

use crate::support::local::{Process, eventually};
use config::Mqtt;

pub(crate) fn broker(text: &str, address: &str) -> Mqtt {
    toml::from_str(&format!("address = '{address}'\n{text}")).unwrap()
}

pub(crate) fn reading(source: &str, number: u64) -> String {
    // Equal readings of two sources would count once.
    let time_us =
        crate::support::gather::time_of(number + source.bytes().map(u64::from).sum::<u64>());
    format!(
        r#"{{"event_id":"{number}","source":"{source}","device_id":"pir-{}","kind":"motion","event_time_us":{time_us},"value":1}}"#,
        number % 17
    )
}

/// Waits until a node takes from each of its brokers.
pub(crate) async fn subscribed(node: &Process) {
    eventually(&format!("node {} subscribes", node.id), async || {
        let (_, text) = node.get("/metrics").await;
        let all: Vec<_> =
            text.lines().filter(|line| line.starts_with("hearth_mqtt_connected{")).collect();
        (!all.is_empty() && all.iter().all(|line| line.ends_with(" 1"))).then_some(())
    })
    .await;
}
