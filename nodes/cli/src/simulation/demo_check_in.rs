//! The demo's check-ins: a still resident answers on her watch, and one who has fallen does not.

use super::demo::wait_for_case;
use super::demo_scores::{WATCH, append, reading};
use super::demo_wrist::Recording;
use crate::operations::dev::DevArgs;
use client::{Client, rpc};
use proto::hearth::{Alert, SetLinkageRequest};
use replica::clock::now_us;
use std::net::Ipv4Addr;
use std::path::Path;

/// The tour does not wait as long as a site would.
const TOUR_WAIT_S: u32 = 3;

/// Starts a stand-in for the watches' platform, which takes every notice, and makes it the cluster's webhook.
pub(super) async fn connect_platform(dev: &mut DevArgs, dir: &Path) -> anyhow::Result<()> {
    let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let key = dir.join("webhook.key");
    std::fs::write(&key, "the stand-in of the demo checks no signature")?;
    (dev.webhook, dev.webhook_secret) =
        (Some(format!("http://{}/", listener.local_addr()?)), Some(key));
    let platform = axum::Router::new().fallback(async |_: axum::body::Bytes| "");
    tokio::spawn(axum::serve(listener, platform).into_future());
    Ok(())
}

async fn set_policy(client: &Client, version: u32, fall_s: u32) -> anyhow::Result<()> {
    let toml = format!(
        "version = {version}
        [check_in]
        consent = 'presumed'
        webhook = true
        fall = {{ resident_s = {fall_s}, family_s = 0 }}
        stillness = {{ resident_s = 900, family_s = 0 }}"
    );
    let request = SetLinkageRequest { toml, actor: "demo".to_owned() };
    rpc!(client, alerts_client.set_linkage(request)).await?;
    Ok(())
}

/// Leaves the case of the fall open.
pub(super) async fn show(client: &Client, dwelling: &str, fall: &Recording) -> anyhow::Result<()> {
    set_policy(client, 1, TOUR_WAIT_S).await?;
    append(client, vec![reading(WATCH, "inactivity.alarm", 1.0)]).await?;
    let is_asked = |case: &Alert| case.told.iter().any(|told| told.reached_us > 0);
    wait_for_case(client, "inactivity", dwelling, is_asked).await?;
    let mut answer = reading(WATCH, "inactivity.alarm", 0.0);
    answer.attributes.insert("check_in".to_owned(), "well".to_owned());
    append(client, vec![answer]).await?;
    wait_for_case(client, "inactivity", dwelling, |case| case.outcome == "well").await?;
    println!("  still    the watch asks, the resident answers \"I am well\"; nothing rings");

    append(client, fall.events(WATCH, now_us())).await?;
    wait_for_case(client, "fall", dwelling, |case| case.rings).await?;
    println!("  fall     a model finds it, the watch asks, nobody answers: it rings for you");
    println!("           ({})", fall.origin);
    set_policy(client, 2, 50).await
}
