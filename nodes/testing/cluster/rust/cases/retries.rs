//! A receiver that has no room is left alone as long as it asks, and that costs no attempt.

use crate::support::gather::reading;
use crate::support::local::{Cluster, Shape, eventually};
use crate::support::receiver::Receiver;
use client::alerts_client;
use proto::hearth::SetLinkageRequest;
use std::time::Duration;

/// One recipient, two attempts.
const LINKAGE: &str = "version = 1\n[delivering]\nattempts_max = 2\npause_s = 1\npause_max_s = 1";

async fn told_of_a_fall(receiver: &Receiver, linkage: &str) -> Cluster {
    let shape = Shape { nodes: 1, outbox: receiver.settings(), ..Shape::default() };
    let cluster = Cluster::shaped(shape).await;
    let request = SetLinkageRequest { toml: linkage.to_owned(), actor: "li".to_owned() };
    alerts_client(cluster.nodes[0].channel()).set_linkage(request).await.unwrap();
    cluster.client().append(vec![reading("home", "f", "pir", "fall", 1.0)]).await.unwrap();
    cluster
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_receiver_that_asks_for_time_gets_it_and_then_the_notice() {
    let receiver = Receiver::answering(|before| match before {
        0 => "429 Too Many Requests\r\nRetry-After: 3",
        1..=3 => "503 Service Unavailable\r\nRetry-After: 1",
        _ => "200 OK",
    });
    let cluster = told_of_a_fall(&receiver, LINKAGE).await;
    eventually("the notice is delivered", async || {
        let settled = cluster.nodes[0].get("/metrics").await.1;
        settled
            .lines()
            .any(|line| line.contains("state=\"delivered\"") && line.ends_with(" 1"))
            .then_some(())
    })
    .await;
    let calls = receiver.calls();
    assert_eq!(calls.len(), 5, "{calls:?}");
    assert!(calls[1].at - calls[0].at >= Duration::from_secs(3));
    assert!(calls[4].at - calls[1].at >= Duration::from_secs(3));
    for call in &calls {
        let id = &call.headers["webhook-id"];
        assert_eq!(id, &calls[0].headers["webhook-id"], "one notice, one id");
        assert!(!id.contains('.') && call.notice["id"] == id.as_str(), "{id}");
        assert_eq!(call.notice["notice_id"], call.headers["idempotency-key"].as_str());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_receiver_that_is_gone_is_not_asked_again_and_again() {
    let receiver = Receiver::answering(|_| "410 Gone");
    let linkage = "version = 1\n[delivering]\npause_s = 1\npause_max_s = 1";
    let cluster = told_of_a_fall(&receiver, linkage).await;
    eventually("the first attempt", async || (!receiver.calls().is_empty()).then_some(())).await;
    tokio::time::sleep(Duration::from_secs(4)).await;
    assert_eq!(receiver.calls().len(), 1);
    assert_eq!(cluster.nodes[0].metric("hearth_notices_waiting").await, 1, "it is not lost");
    assert!(cluster.nodes[0].log().contains("set outbox.webhook"));
}
