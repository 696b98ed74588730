//! What a newcomer runs first: the example configuration as it stands, and the example of the tutorial.

use crate::support::local::{Shape, eventually, lay_out};
use crate::support::raw_http::post;
use client::alerts_client;
use config::Config;
use proto::hearth::ListAlertsRequest;
use std::net::IpAddr;
use std::process::Command;

const EXAMPLE: &str = include_str!("../../../../../deploy/config/node.toml");
const TUTORIAL: &str = include_str!("../../../../../docs/tutorials/getting-started.md");

/// Everything in a text that reads as an address, comments included.
fn addresses(text: &str) -> Vec<IpAddr> {
    let is_part = |letter: char| letter.is_ascii_hexdigit() || letter == '.' || letter == ':';
    let words = text.split(|letter| !is_part(letter));
    let hosts = words.flat_map(|word| [Some(word), word.rsplit_once(':').map(|(host, _)| host)]);
    hosts.flatten().filter_map(|host| host.parse().ok()).collect()
}

#[test]
fn the_example_names_loopback_and_nobody_else() {
    let named = addresses(EXAMPLE);
    assert!(named.len() >= 8, "{named:?}");
    let strangers: Vec<_> = named.iter().filter(|address| !address.is_loopback()).collect();
    assert!(strangers.is_empty(), "{strangers:?}");
    let config = Config::parse(EXAMPLE).unwrap();
    assert!(!config.node.insecure);
    assert_eq!(config.cluster.members.len(), 1, "one node, which has nobody to dial");
    assert_eq!(config.cluster.members[0].raft, config.listen.raft.to_string());
    assert!(config.raft.dial.is_empty() && config.mqtt.is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_example_starts_as_it_stands_and_the_readme_raises_an_alert_on_it() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = lay_out(dir.path(), &Shape { nodes: 1, ..Shape::default() }).remove(0);
    let Config { listen, node: place, .. } = Config::parse(EXAMPLE).unwrap();
    let mut text = EXAMPLE.to_owned();
    let member = node.member.clone();
    for (from, to) in [
        (listen.grpc.to_string(), member.grpc),
        (listen.flight.to_string(), member.flight),
        (listen.raft.to_string(), member.raft),
        (listen.http.to_string(), member.http),
        (place.dir.display().to_string(), node.home.join("data").display().to_string()),
    ] {
        assert!(text.contains(&from), "{from}");
        text = text.replace(&from, &to);
    }
    std::fs::write(&node.config, text).unwrap();
    node.start();
    node.wait_up().await;
    eventually("it is ready", async || (node.get("/readyz").await.0 == 200).then_some(())).await;

    // The example as the shell makes it, with a curl that prints what it is given.
    let example = TUTORIAL.split("```sh\n").find(|block| block.contains("curl -X POST")).unwrap();
    let example = example.split("```").next().unwrap();
    let script = format!("curl() {{ cat; }}\nhearth() {{ :; }}\n{example}");
    let made = Command::new("sh").args(["-c", &script]).output().unwrap();
    assert!(made.status.success(), "{made:?}");
    let (code, answer) =
        post(&node, "/v1/events", &made.stdout, "content-type: application/x-ndjson\r\n").await;
    assert!(code == 200 && answer.contains("\"accepted\":3"), "{answer}");
    let listed = alerts_client(node.channel()).list(ListAlertsRequest::default()).await.unwrap();
    let kinds: Vec<_> = listed.into_inner().alerts.into_iter().map(|alert| alert.kind).collect();
    assert_eq!(kinds, ["gas_leak"]);
}
