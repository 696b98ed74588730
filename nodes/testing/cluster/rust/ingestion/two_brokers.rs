//! Messages that come by more than one broker, and sessions that more than one cluster takes.

use crate::support::local::{Cluster, Shape, eventually};
use crate::support::mosquitto::Mosquitto;
use crate::support::subscriptions::{broker, reading, subscribed};
use crate::support::tables::rows;

/// A bridge hands on what the other broker has, too. Messages without an id of their own are known again
/// by source, topic and payload.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_two_brokers_carry_counts_once() {
    let Some(first) = Mosquitto::start().await else { return };
    let brokers = [first, Mosquitto::start().await.unwrap()];
    let of = |name: &str, at: usize| {
        let text = format!("name = '{name}'\nsource = 'district'\ntopics = ['a/#']");
        broker(&text, &brokers[at].address)
    };
    let mqtt = vec![of("one", 0), of("two", 1)];
    let cluster = Cluster::shaped(Shape { nodes: 1, mqtt, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    subscribed(node).await;
    let nameless = reading("", 1).replace("\"event_id\":\"1\",\"source\":\"\",", "");
    for mosquitto in &brokers {
        mosquitto.publish("a/1", nameless.as_bytes(), &[]);
    }
    eventually("two messages", async || {
        let (_, text) = node.get("/metrics").await;
        let is_one = |line: &&str| {
            line.starts_with("hearth_mqtt_acknowledged_total{") && line.ends_with(" 1")
        };
        (text.lines().filter(is_one).count() == 2).then_some(())
    })
    .await;
    assert_eq!(node.metric("hearth_events").await, 1);
    let index = node.status().await.unwrap().applied_index;
    let sources = rows(node, index, "SELECT source FROM sensor_event").await;
    assert_eq!(sources, [["district"]]);
}

/// As a restored copy of a cluster does beside the one that it was made of.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_that_take_a_session_from_each_other_say_so() {
    let Some(mosquitto) = Mosquitto::start().await else { return };
    let (_, port) = mosquitto.address.rsplit_once(':').unwrap();
    let twin = |name: &str, host: &str| {
        let text = format!("name = '{name}'\nclient_id = 'twin'\ntopics = ['a/#']");
        broker(&text, &format!("{host}:{port}"))
    };
    // Under two names of one machine: the same address twice is refused at the start.
    let mqtt = vec![twin("one", "127.0.0.1"), twin("two", "localhost")];
    let cluster = Cluster::shaped(Shape { nodes: 1, mqtt, ..Shape::default() }).await;
    eventually("it is said", async || {
        cluster.nodes[0].log().contains("another client").then_some(())
    })
    .await;
}
