//! A district as a site has it after a month: all registers, full windows, open tasks and closed cases, with TLS,
//! tokens and encryption. It is prepared once and kept.

use super::district::{District, NODES};
use super::traffic::SENSORS;
use crate::support::cluster::Cluster;
use crate::support::leaks::gas_reading;
use proto::hearth::{ActRequest, ListAlertsRequest};
use rand::RngExt as _;
use replica::clock::now_us;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use std::path::{Path, PathBuf};

const HISTORY_US: i64 = 28 * DAY_US;
/// The finest step of the history.
const STEP_US: i64 = 5 * MINUTE_US;
/// Motion is seen in most of these hours, by UTC: from 7 to 22 o'clock in China.
const WAKING_HOURS: [std::ops::Range<i64>; 2] = [0..14, 23..24];
/// One home in so many has had a case.
const CASE_EVERY: usize = 10;

/// Starts the district in `folder`, and prepares it first if it is not there. Its history is continued until now.
pub(super) async fn open(program: PathBuf, folder: &Path, people: u32) -> anyhow::Result<District> {
    let (data, marker) = (folder.join("nodes"), folder.join("history-until-us"));
    let kept_until_us = std::fs::read_to_string(&marker).ok().and_then(|it| it.parse::<i64>().ok());
    if kept_until_us.is_none() && data.exists() {
        std::fs::remove_dir_all(&data)?;
    }
    let cluster = Cluster::start_program(program, NODES, &data, &["--secure"])?;
    if kept_until_us.is_none() {
        eprintln!("stream: preparing {}", folder.display());
        let files = tempfile::tempdir_in(folder)?;
        let files = super::simulate(files.path(), people, &[])?;
        eprint!("stream: {}", cluster.run(&["load", &files])?);
    }
    let mut district = District::connect(cluster, true)?;
    if kept_until_us.is_none() {
        district.register(district.traffic.watches()).await?;
        raise_and_close_cases(&district).await?;
    }
    let from_us = kept_until_us.unwrap_or(0).max(now_us() - HISTORY_US);
    let until_us = send_history(&mut district, from_us).await?;
    district.report_once().await?;
    // Otherwise the next start would replay the whole history.
    if kept_until_us.is_none() {
        district.snapshot()?;
    }
    std::fs::write(marker, until_us.to_string())?;
    district.settle().await?;
    Ok(district)
}

/// One sentence about what the district holds.
pub(super) fn describe(district: &District) -> anyhow::Result<String> {
    let count = |rows: &str| {
        anyhow::Ok(district.cluster.column(&format!("SELECT count(*) FROM {rows}"))?.concat())
    };
    Ok(format!(
        "The district has {} residents, {} homes with sensors, {} stored events, {} open tasks and {} closed cases. \
         The three nodes hold {} MB.",
        count("resident")?,
        district.traffic.homes().count(),
        count("sensor_event")?,
        count("task WHERE state = 'open'")?,
        count("alert WHERE state = 'closed'")?,
        district.memory_mb()
    ))
}

/// Puts a reading into every tile of every window, and gives the time of the last. Tiles are wider the older they are.
async fn send_history(district: &mut District, from_us: i64) -> anyhow::Result<i64> {
    let (mut at_us, mut rng) = (from_us - from_us % STEP_US, benches::rng(41));
    while let age_us @ STEP_US.. = now_us() - at_us {
        at_us += STEP_US;
        let tile_us = match age_us / HOUR_US {
            0 => STEP_US,
            1..24 => HOUR_US,
            24..168 => 6 * HOUR_US,
            _ => i64::MAX,
        };
        let is_awake = at_us % HOUR_US == 0
            && WAKING_HOURS.iter().any(|hours| hours.contains(&(at_us / HOUR_US % 24)));
        for sensor in SENSORS {
            let is_rhythm = is_awake && sensor.1 == "motion";
            if is_rhythm || at_us % tile_us == 0 {
                let is_skipped = || is_rhythm && rng.random_ratio(1, 6);
                let events = district.traffic.round(sensor, at_us, is_skipped);
                district.append_all(events).await?;
            }
        }
        if at_us % DAY_US == 0 {
            eprintln!("stream: {} days of history are left", age_us / DAY_US);
        }
    }
    Ok(at_us)
}

async fn raise_and_close_cases(district: &District) -> anyhow::Result<()> {
    let detectors = district.traffic.homes().step_by(CASE_EVERY).map(|home| format!("d{home}-gas"));
    let leak = |detector: String| {
        [(3, 9.0), (2, 9.0), (1, 9.0), (0, 0.0)].map(|(ago_s, value)| {
            let id = format!("{detector}-history-{ago_s}");
            let reading = gas_reading(id, detector.clone(), now_us() - ago_s * 1_000_000);
            proto::hearth::Event { value: Some(value), ..reading }
        })
    };
    district.append_all(detectors.flat_map(leak).collect()).await?;
    let client = &district.client;
    let unanswered = ["new", "l1_notified"].map(str::to_owned).into();
    let request = ListAlertsRequest { states: unanswered, limit: 100, ..Default::default() };
    let close = async |alert_id: String| {
        for (action, outcome) in [("ack", ""), ("feedback", "test"), ("close", "test")] {
            let request = ActRequest {
                alert_id: alert_id.clone(),
                action: action.to_owned(),
                outcome: outcome.to_owned(),
                ..ActRequest::default()
            };
            client::rpc!(client, alerts_client.act(request)).await?;
        }
        anyhow::Ok(())
    };
    loop {
        let alerts = client::rpc!(client, alerts_client.list(request)).await?.alerts;
        if alerts.is_empty() {
            return Ok(());
        }
        futures::future::try_join_all(alerts.into_iter().map(|it| close(it.alert_id))).await?;
    }
}
