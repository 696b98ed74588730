//! The time zone of the cluster that a command talks to.

use super::output::Failure;
use client::{Client, access_client};
use proto::hearth::GetMyselfRequest;
use schema::Zone;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};

const ASK_WITHIN: Duration = Duration::from_secs(3);

static CLUSTER: OnceLock<Client> = OnceLock::new();
static SHOWN: OnceLock<Zone> = OnceLock::new();

pub(crate) async fn fetch(client: &Client) -> anyhow::Result<Zone> {
    let name = client.call(|channel| async move {
        Ok(access_client(channel).get_myself(GetMyselfRequest {}).await?.into_inner().time_zone)
    });
    match name.await?.as_str() {
        "" => Ok(Zone::DEFAULT),
        name => formats::zone::expand(name).map_err(anyhow::Error::msg),
    }
}

/// Names the cluster for [`shown`], so that only commands with times ask for its zone.
pub(crate) fn remember(client: &Client) {
    CLUSTER.get_or_init(|| client.clone());
}

/// A time in RFC 3339.
pub(crate) fn text(at_us: i64) -> String {
    shown().text(at_us)
}

/// A text of the API that may end in a UTC time, with that time in the cluster's zone.
pub(crate) fn with_local_end(line: &str) -> String {
    let local = line.rsplit_once(' ').and_then(|(start, end)| {
        let time = chrono::DateTime::parse_from_rfc3339(end).ok()?;
        Some(format!("{start} {}", text(time.timestamp_micros())))
    });
    local.unwrap_or_else(|| line.to_owned())
}

/// An option's time: RFC 3339, or a day for its start.
pub(crate) fn time_us(text: &str) -> anyhow::Result<i64> {
    if let Ok(day) = text.parse::<chrono::NaiveDate>() {
        return Ok(shown().day_start_us(day.to_epoch_days().into()));
    }
    let time = chrono::DateTime::parse_from_rfc3339(text).map_err(|_| {
        Failure::usage(format!("{text:?} is no time: write 2026-01-31 or 2026-01-31T08:00:00Z"))
    })?;
    Ok(time.timestamp_micros())
}

/// The cluster's zone if it has set one and answers, else UTC.
fn shown() -> &'static Zone {
    of_cluster().or_utc()
}

/// The cluster's calendar day at a time.
pub(crate) fn day_text(at_us: i64) -> String {
    of_cluster().text(at_us).split('T').next().unwrap_or_default().to_owned()
}

fn of_cluster() -> &'static Zone {
    let ask = || {
        let (client, runtime) = (CLUSTER.get()?, Handle::try_current().ok()?);
        let asked = async { tokio::time::timeout(ASK_WITHIN, fetch(client)).await.ok()?.ok() };
        let may_block = runtime.runtime_flavor() == RuntimeFlavor::MultiThread;
        may_block.then(|| tokio::task::block_in_place(|| runtime.block_on(asked)))?
    };
    SHOWN.get_or_init(|| ask().unwrap_or_default())
}
