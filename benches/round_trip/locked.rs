//! The price of a locked cluster: scores beside an echo with TLS, in turns.

use super::{INFER_CALLS, REPETITIONS, Table, p50, time};
use crate::support::cluster::{Cluster, HOMES};
use crate::support::echo::Echo;
use crate::support::latency::{Taken, closed_loop};
use crate::support::messages::by_entity;
use benches::resident_key;
use client::Client;
use proto::inference::ModelInferResponse;
use proto::inference::grpc_inference_service_client::GrpcInferenceServiceClient;
use std::cell::Cell;
use std::path::Path;

const NODES: usize = 3;

pub(super) async fn measure(table: &mut Table, folder: &Path) -> anyhow::Result<()> {
    let data = folder.join("locked");
    let cluster = Cluster::start_as(NODES, &data, &["--secure"])?;
    cluster.fill(replica::clock::now_us()).await?;
    let person = Client::by(&cluster.login, &cluster.grpc)?;
    let echo = Echo::start(&data, &score(&person, 0).await?)?;
    let to_echo = Client::by(&cluster.login, &echo.address)?;
    let program = Client::by(&cluster.service_login()?, &cluster.grpc)?;
    let (mut echoed, mut by_program, mut by_person) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..REPETITIONS {
        echoed.push(scores(&to_echo).await?);
        by_program.push(scores(&program).await?);
        by_person.push(scores(&person).await?);
    }
    let what = "secure, three nodes: a program's score by entity, p50";
    table.line(what, time, p50(&by_program), "gRPC echo with TLS", p50(&echoed));
    let what = "secure, three nodes: a person's score, with its audit log entry, p50";
    table.line(what, time, p50(&by_person), "gRPC echo with TLS", p50(&echoed));
    Ok(())
}

async fn score(client: &Client, home: u32) -> anyhow::Result<ModelInferResponse> {
    let request = by_entity("fall_risk", &resident_key(home % HOMES));
    let call = async |channel| GrpcInferenceServiceClient::new(channel).model_infer(request).await;
    Ok(client.call_once(call).await?.into_inner())
}

async fn scores(client: &Client) -> anyhow::Result<Taken> {
    let turn = Cell::new(0);
    closed_loop(1, INFER_CALLS, async |_| {
        score(client, turn.replace(turn.get() + 1)).await.map(drop)
    })
    .await
}
