//! A cluster that cannot commit: every door keeps its senders waiting or turns them away, and holds
//! little; once it can, everything that was sent is there once.

use crate::support::gather::{motions, reading};
use crate::support::local::{Cluster, Process, Shape, eventually, within};
use crate::support::mosquitto::{Mosquitto, publish_batch};
use crate::support::raw_http::post;
use bytes::Bytes;
use client::events_client;
use config::{Limits, Mqtt};
use flate2::Compression;
use flate2::write::GzEncoder;
use futures::StreamExt as _;
use proto::hearth::AppendRequest;
use rustix::process::{Pid, Signal, kill_process};
use std::convert::Infallible;
use std::io::Write as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::AsyncReadExt as _;
use tokio::task::JoinHandle;
use tonic::codegen::Service as _;
use tonic::{Code, Status};

const IN_FLIGHT: u64 = 50;
const MESSAGES: u64 = 400;
const LONG: Duration = Duration::from_mins(1);

fn signal(node: &Process, signal: Signal) {
    let pid = Pid::from_raw(node.process_id().cast_signed()).unwrap();
    kill_process(pid, signal).unwrap();
}

fn lines(from: u64, count: u64) -> String {
    let time_us = crate::support::gather::time_of(0);
    let line = |number: u64| {
        format!(
            "{{\"event_id\":\"{number}\",\"source\":\"http\",\"device_id\":\"d\",\"kind\":\"motion\",\"event_time_us\":{time_us},\"value\":1}}\n"
        )
    };
    (from..from + count).map(line).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_is_lied_to_while_nothing_can_be_committed() {
    let Some(mosquitto) = Mosquitto::start().await else { return };
    let text = format!("address = '{}'\nname = 'b'\ntopics = ['t/#']", mosquitto.address);
    let broker: Mqtt = toml::from_str(&format!("{text}\nin_flight = {IN_FLIGHT}")).unwrap();
    let limits = Limits { intake_mib: 1, ..Shape::default().limits };
    let shape = Shape { mqtt: vec![broker], limits, ..Shape::default() };
    let cluster = Cluster::shaped(shape).await;
    let leader = cluster.leader().await;
    let node = &cluster.nodes[leader];
    eventually("it subscribes", async || {
        (node.metric("hearth_mqtt_connected").await == 1).then_some(())
    })
    .await;
    let others: Vec<_> = (0..3).filter(|at| *at != leader).map(|at| &cluster.nodes[at]).collect();
    for other in &others {
        signal(other, Signal::STOP);
    }
    // MQTT: the broker keeps what is not acknowledged.
    let batch: Vec<_> = (0..MESSAGES)
        .map(|number| ("t/1".to_owned(), lines(number, 1).replace("\"http\"", "\"mqtt\"")))
        .collect();
    publish_batch(&mosquitto.address, 5, &batch).await;
    // gRPC: a stream is not read any further.
    let told = Arc::new(AtomicU64::new(0));
    let sent = Arc::clone(&told);
    let requests = futures::stream::iter(0..).map(move |part: u64| {
        sent.fetch_add(1, Ordering::Relaxed);
        let events = motions("stream", part * 500..(part + 1) * 500);
        AppendRequest { events, request_id: part.to_string() }
    });
    let mut client = events_client(node.channel());
    let stream = tokio::spawn(async move { client.stream(requests).await.map(drop) });
    // HTTP: turned away, and told when to come again.
    let mut turned_away = 0;
    within(LONG, "bodies are turned away", async || {
        let (status, answer) = tokio::time::timeout(
            Duration::from_secs(15),
            post(node, "/v1/events", &lines(turned_away * 4_000, 4_000), ""),
        )
        .await
        .unwrap_or_default();
        assert_ne!(status, 200, "{answer}");
        if [429, 503, 504].contains(&status) {
            assert!(answer.contains("retry-after: 1"), "{answer}");
            turned_away += 1;
        }
        (turned_away >= 3).then_some(())
    })
    .await;
    let held = node.metric("hearth_mqtt_held_messages").await;
    assert!(held <= IN_FLIGHT, "{held}");
    assert_eq!(node.metric("hearth_mqtt_acknowledged_total").await, 0);
    assert!(node.metric("hearth_intake_bytes").await <= 1 << 20);
    let sent = told.load(Ordering::Relaxed);
    assert!(sent < 1_000, "{sent} requests of 500 events are on their way");
    stream.abort();
    for other in &others {
        signal(other, Signal::CONT);
    }
    eventually("all that the broker had", async || {
        let leader = cluster.leader().await;
        let index = cluster.nodes[leader].status().await?.applied_index;
        let sql = "SELECT count(*) FROM sensor_event WHERE source = 'mqtt'";
        let rows = crate::support::tables::number(&cluster.nodes[leader], index, sql).await;
        assert!(rows <= MESSAGES as i64);
        (rows == MESSAGES as i64).then_some(())
    })
    .await;
    let leader = &cluster.nodes[cluster.leader().await];
    within(LONG, "a body is taken again", async || {
        (post(leader, "/v1/events", &lines(900_000, 3), "").await.0 == 200).then_some(())
    })
    .await;
    cluster.same_state().await;
}

/// Where the doors are full of what can wait, a reading of gas still comes in, and so do small requests.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hazard_passes_what_waits() {
    let limits = Limits { intake_mib: 1, ..Shape::default().limits };
    let cluster = Cluster::shaped(Shape { limits, ..Shape::default() }).await;
    let leader = cluster.leader().await;
    let node = &cluster.nodes[leader];
    let others: Vec<_> = (0..3).filter(|at| *at != leader).map(|at| &cluster.nodes[at]).collect();
    for other in &others {
        signal(other, Signal::STOP);
    }
    let append = |events| {
        let mut client = events_client(node.channel());
        let request = AppendRequest { events, request_id: String::new() };
        tokio::spawn(
            async move { client.append(request).await.map(|said| said.into_inner().accepted) },
        )
    };
    let flood = append(motions("flood", 0..10_000));
    eventually("the doors are full", async || {
        (node.metric("hearth_intake_bytes").await > 500_000).then_some(())
    })
    .await;
    let refused = append(motions("more", 0..10_000)).await.unwrap().unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted, "{refused}");
    let hazard = append(vec![reading("gw", "leak", "gas-1", "gas", 9.0)]);
    let small = append(motions("small", 0..100));
    for other in &others {
        signal(other, Signal::CONT);
    }
    assert_eq!(hazard.await.unwrap().unwrap(), 1);
    assert_eq!(small.await.unwrap().unwrap(), 100);
    assert_eq!(flood.await.unwrap().unwrap(), 10_000);
}

const ANNOUNCED: u32 = 600_000;

/// A call that stops in the middle of its message; ends with the status that it got all the same.
fn stall(node: &Process, path: &str) -> JoinHandle<Option<Code>> {
    let mut begun = vec![0; 500_000];
    begun[1..5].copy_from_slice(&ANNOUNCED.to_be_bytes());
    let parts = futures::stream::iter([Ok::<_, Infallible>(Bytes::from(begun))]);
    let parts = parts.chain(futures::stream::pending());
    let body = axum::body::Body::from_stream(parts);
    let call = http::Request::post(format!("http://{}/{path}", node.member.grpc))
        .header("content-type", "application/grpc")
        .header("te", "trailers")
        .body(tonic::body::Body::new(body))
        .unwrap();
    let mut channel = node.channel();
    tokio::spawn(async move {
        std::future::poll_fn(|context| channel.poll_ready(context)).await.unwrap();
        let answer = channel.call(call).await.unwrap();
        Status::from_header_map(answer.headers()).map(|status| status.code())
    })
}

/// Senders that stop in the middle of large messages take what is set apart for them, and no more.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_that_stop_half_way_fill_nothing() {
    let limits = Limits { intake_mib: 1, ..Shape::default().limits };
    let cluster = Cluster::shaped(Shape { nodes: 1, limits, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    let stall = || stall(node, "hearth.v1.Events/Append");
    let first = stall();
    eventually("one is being read", async || {
        (node.metric("hearth_reading_bytes").await >= u64::from(ANNOUNCED)).then_some(())
    })
    .await;
    let others: Vec<_> = (0..20).map(|_| stall()).collect();
    let mut client = events_client(node.channel());
    let request = AppendRequest { events: motions("small", 0..100), request_id: String::new() };
    assert_eq!(client.append(request).await.unwrap().into_inner().accepted, 100);
    for other in others {
        assert_eq!(other.await.unwrap(), Some(Code::ResourceExhausted));
        assert!(node.metric("hearth_reading_bytes").await <= 1 << 20);
    }
    assert!(!first.is_finished());
    first.abort();
    eventually("its room is free", async || {
        (node.metric("hearth_reading_bytes").await == 0).then_some(())
    })
    .await;
}

/// So do callers of models and features, and senders of events keep their room.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn questions_that_stop_half_way_fill_nothing() {
    let limits = Limits { intake_mib: 1, ..Shape::default().limits };
    let cluster = Cluster::shaped(Shape { nodes: 1, limits, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    for (source, path) in [
        "inference.GRPCInferenceService/ModelInfer",
        "feast.serving.ServingService/GetOnlineFeatures",
        "GrpcFeatureServer/GetOnlineFeatures",
        "hearth.v1.Scores/ScoreMany",
    ]
    .into_iter()
    .enumerate()
    {
        let first = stall(node, path);
        eventually("one is being read", async || {
            (node.metric("hearth_reading_bytes").await >= u64::from(ANNOUNCED)).then_some(())
        })
        .await;
        assert_eq!(stall(node, path).await.unwrap(), Some(Code::ResourceExhausted), "{path}");
        let events = motions(&format!("bulk{source}"), 0..2_000);
        let request = AppendRequest { events, request_id: String::new() };
        let told = events_client(node.channel()).append(request).await.unwrap();
        assert_eq!(told.into_inner().accepted, 2_000);
        first.abort();
        eventually("its room is free", async || {
            (node.metric("hearth_reading_bytes").await == 0).then_some(())
        })
        .await;
    }
}

/// Who opens connections and closes none fills one port, until they are gone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_port_leaves_the_others_alone() {
    const MOST: usize = 8;
    let limits = Limits { connections_per_port: MOST, ..Shape::default().limits };
    let cluster = Cluster::shaped(Shape { nodes: 1, limits, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    let mut held = Vec::new();
    for _ in 0..=MOST {
        held.push(tokio::net::TcpStream::connect(&node.member.http).await.unwrap());
    }
    let last = held[MOST].read(&mut [0]).await;
    assert!(matches!(last, Ok(0) | Err(_)), "closed at once: {last:?}");
    assert!(node.status().await.is_some(), "gRPC has places of its own");
    drop(held);
    eventually("a body is taken", async || {
        (post(node, "/v1/events", &lines(0, 1), "").await.0 == 200).then_some(())
    })
    .await;
    assert!(node.log().contains("connections_per_port"), "{}", node.log());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_body_is_bounded_plain_and_packed() {
    let limits =
        Limits { request_bytes: 100_000, events_per_request: 200, ..Shape::default().limits };
    let cluster = Cluster::shaped(Shape { nodes: 1, limits, ..Shape::default() }).await;
    let node = &cluster.nodes[0];
    let (status, answer) = post(node, "/v1/events", " ".repeat(100_001), "").await;
    assert!(status == 413 && answer.contains("100000"), "{status} {answer}");
    let (status, answer) = post(node, "/v1/events", lines(0, 201), "").await;
    assert!(status == 413 && answer.contains("200"), "{status} {answer}");
    let (status, answer) = post(node, "/v1/events", "x", "content-encoding: br\r\n").await;
    assert!(status == 415 && answer.contains("gzip"), "{status} {answer}");
    let (status, _) = post(node, "/v1/events", "x", "content-encoding: gzip\r\n").await;
    assert_eq!(status, 400);
    let pack = |plain: &[u8]| {
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(plain).unwrap();
        packed.finish().unwrap()
    };
    let gzip = "content-encoding: gzip\r\n";
    let (status, answer) = post(node, "/v1/events", pack(lines(50, 2).as_bytes()), gzip).await;
    assert!(status == 200 && answer.contains("\"accepted\":2"), "{status} {answer}");
    // A small body that unpacks to a large one.
    let (status, answer) = post(node, "/v1/events", pack(&vec![b' '; 5_000_000]), gzip).await;
    assert!(status == 413 && answer.contains("100000"), "{status} {answer}");
    let mixed = format!("{}{{\"kind\":5}}\n{}", lines(0, 1), lines(1, 1));
    let (status, answer) = post(node, "/v1/events", &mixed, "").await;
    assert!(status == 400 && answer.contains("line 2"), "{status} {answer}");
    let (status, answer) = post(node, "/v1/events?bad_lines=skip", &mixed, "").await;
    assert!(status == 200 && answer.contains("\"accepted\":2"), "{status} {answer}");
    assert!(answer.contains("\"position\":1"), "{answer}");
    eventually("the bad line is a letter", async || {
        (node.metric("hearth_dead_letters_total").await == 2).then_some(())
    })
    .await;
}
