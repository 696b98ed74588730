//! The demo's check-ins: a still resident answers on her watch, and one who has fallen does not.

use super::demo::{first_value, resident_of, wait_for_case};
use super::demo_scores::{WATCH, append, reading, register_watch};
use super::demo_wrist::Recording;
use crate::args::Remote;
use crate::operations::dev::DevArgs;
use client::{Client, rpc};
use proto::hearth::{Alert, Event, SetLinkageRequest};
use replica::clock::now_us;
use schema::calendar::{HOUR_US, MINUTE_US};
use std::net::Ipv4Addr;
use std::path::Path;

/// The tour does not wait as long as a site would.
const TOUR_WAIT_S: u32 = 3;
const STILL_WATCH: &str = "demo-watch-2";
/// A home of one, in which no simulated sensor could see a movement.
const UNMONITORED_HOME: &str = "SELECT dwelling_id FROM resident JOIN household USING (household_id)
    WHERE status = 'living' AND dwelling_id IN (SELECT dwelling_id FROM household EXCEPT SELECT dwelling_id FROM device)
    GROUP BY 1 HAVING count(*) = 1 ORDER BY 1";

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

/// Two days of movement that ended five hours ago, and a reading of now that has the home scored.
fn life_then_stillness() -> Vec<Event> {
    let ended_us = now_us() - 5 * HOUR_US;
    let movement = (0..192).rev().map(|quarter| Event {
        event_id: format!("motion:{quarter}"),
        event_time_us: ended_us - quarter * 15 * MINUTE_US,
        ..reading(STILL_WATCH, "motion", 1.0)
    });
    movement.chain([reading(STILL_WATCH, "temperature", 21.0)]).collect()
}

async fn show_stillness(client: &Client, remote: &Remote) -> anyhow::Result<()> {
    let dwelling = &first_value(remote, UNMONITORED_HOME).await?;
    register_watch(remote, STILL_WATCH, dwelling, &resident_of(remote, dwelling).await?).await?;
    append(client, life_then_stillness()).await?;
    let is_asked = |case: &Alert| case.told.iter().any(|told| told.reached_us > 0);
    wait_for_case(client, "inactivity", dwelling, is_asked).await?;
    let mut answer = reading(STILL_WATCH, "heartbeat", 1.0);
    answer.attributes.insert("check_in".to_owned(), "well".to_owned());
    append(client, vec![answer]).await?;
    wait_for_case(client, "inactivity", dwelling, |case| case.outcome == "well").await?;
    println!("  still    the watch asks, the resident answers \"I am well\"; nothing rings");
    Ok(())
}

/// Leaves the case of the fall open.
pub(super) async fn show(
    client: &Client,
    remote: &Remote,
    dwelling: &str,
    fall: &Recording,
) -> anyhow::Result<()> {
    set_policy(client, 1, TOUR_WAIT_S).await?;
    show_stillness(client, remote).await?;
    append(client, fall.events(WATCH, now_us())).await?;
    wait_for_case(client, "fall", dwelling, |case| case.rings).await?;
    println!("  fall     a model finds it, the watch asks, nobody answers: it rings for you");
    println!("           ({})", fall.origin);
    set_policy(client, 2, 50).await
}
