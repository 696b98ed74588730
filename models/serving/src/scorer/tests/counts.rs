//! The work for a fixed set of events. Unlike times, these counts do not depend on the machine.

use super::{MODEL, open, read_gas, score};
use crate::memory_host::{MemoryHost, NOW_US};
use crate::scorer::worker::Worker;
use features::Store;
use schema::calendar::{HOUR_US, MINUTE_US};
use schema::table::Cell;
use schema::{At, EntityKind, Kind, civil};
use scores::Touch;
use serving_host::Host as _;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// As many as the shortest slice of events holds, so that slices do not depend on the time that they take.
const HOMES: u64 = 8;

/// Rows read, rows scored and commands written until the worker is idle; and its allocations.
async fn work(host: &MemoryHost, worker: &mut Worker) -> ([u64; 3], u64) {
    let totals = |worker: &Worker| {
        let progress = &worker.progress;
        [
            progress.rows_read.load(SeqCst),
            progress.rows_scored.load(SeqCst),
            host.prepared.lock().len() as u64,
        ]
    };
    let (before, applied) = (totals(worker), host.state().applied());
    let allocations = allocation_counter::measure(|| while worker.step().unwrap() {}).count_total;
    let counts = std::array::from_fn(|at| totals(worker)[at] - before[at]);
    host.watch_applied().wait_for(|index| *index >= applied + counts[2]).await.unwrap();
    (counts, allocations)
}

/// Hourly readings of the last days in every home, which the scorer is not notified of.
fn fill_windows(host: &MemoryHost, days: i64) {
    host.apply(|state, _| {
        for (hour, home) in
            (1..=days * 24).rev().flat_map(|it| (0..HOMES).map(move |home| (it, home)))
        {
            for (kind, value) in [("gas", 0.0), ("motion", 1.0), ("heartbeat", 1.0)] {
                let (kind, at_us) = (kind.parse().unwrap(), NOW_US - hour * HOUR_US);
                state.features.record(EntityKind::Dwelling, &home.to_string(), kind, at_us, value);
            }
        }
        Vec::new()
    });
}

#[tokio::test]
async fn the_work_for_fixed_events_does_not_grow() {
    count_work(0).await;
}

#[tokio::test]
async fn full_windows_add_no_work() {
    count_work(28).await;
}

async fn count_work(days_of_history: i64) {
    let dir = tempfile::tempdir().unwrap();
    let (host, serving) = open(dir.path(), MODEL).await;
    host.leader.send_replace(Some(1));
    let mut worker = Worker::new(serving, MODEL, host.input_feed());
    work(&host, &mut worker).await;
    fill_windows(&host, days_of_history);
    for (what, readings, expected, allocations_max) in [
        ("first scores", &[0.0][..], [HOMES, HOMES, 1], 250),
        ("a burst that leaves the rows as they are", &[0.1, 0.3, 0.2], [HOMES, 0, 0], 30),
        ("changed scores", &[9.0], [HOMES, HOMES, 1], 230),
        ("changes too small to store", &[9.000_1], [HOMES, HOMES, 0], 35),
        ("the same again", &[9.000_1], [HOMES, 0, 0], 30),
        ("the first rows again", &[0.0], [HOMES, HOMES, 1], 230),
    ] {
        for home in 0..HOMES {
            for percent in readings {
                read_gas(&host, &home.to_string(), *percent);
            }
        }
        let (counts, allocations) = work(&host, &mut worker).await;
        assert_eq!(counts, expected, "{what}");
        assert!(allocations <= allocations_max, "{what}: {allocations} allocations");
    }
    assert!(score(&host, "0").unwrap() < 0.1);
}

#[tokio::test]
async fn a_backlog_shows_as_lag_and_gives_way_to_a_waiting_entry() {
    let dir = tempfile::tempdir().unwrap();
    let (host, serving) = open(dir.path(), MODEL).await;
    host.leader.send_replace(Some(1));
    let mut worker = Worker::new(serving.clone(), MODEL, host.input_feed());
    work(&host, &mut worker).await;
    let lag_a_second_later = || serving.scorers.lags(host.now_us() + 1_000_000)[0].1;
    for home in 0..1_000 {
        read_gas(&host, &home.to_string(), 0.0);
    }
    host.pretends_apply_waits.store(true, SeqCst);
    while let before @ ..1_000 = worker.progress.rows_read.load(SeqCst) {
        assert_eq!(lag_a_second_later(), Duration::from_secs(1));
        worker.step();
        assert!(worker.progress.rows_read.load(SeqCst) - before <= Store::ROWS_AHEAD as u64);
        tokio::task::yield_now().await;
    }
    worker.step();
    assert_eq!(lag_a_second_later(), Duration::ZERO);
}

/// Ten seconds of a watch that is swung hard, received so many minutes after the first.
fn send_samples(host: &MemoryHost, minute: i64) {
    host.apply(|state, at| {
        let (entity, kind) = (EntityKind::Device, Kind::Acceleration);
        let at_us = NOW_US + (minute - 59) * MINUTE_US;
        let slot = state.features.slot(entity, "watch").unwrap();
        let samples = state.features.samples_mut();
        samples.advance(At { time_us: at_us, ..at });
        samples.add_acceleration(slot, at_us - 10_000_000, 50_000, &[[0, 0, 16_000_000]; 200]);
        vec![Touch { entity, slot: slot as u32, kind_code: kind.code(), at_us, is_live: true }]
    });
}

#[tokio::test]
async fn windows_that_leave_the_buffer_unscored_are_counted() {
    let dir = tempfile::tempdir().unwrap();
    let (host, serving) = open(dir.path(), "fall_detect").await;
    host.leader.send_replace(Some(1));
    host.apply(|state, _| {
        let table = civil::table("device").unwrap();
        let mut row = ["watch", "home", "wear"].map(Cell::text).to_vec();
        row.resize(table.columns.len(), Cell::Null);
        state.rows.upsert(table, &row).unwrap();
        Vec::new()
    });
    let mut worker = Worker::new(serving, "fall_detect", host.input_feed());
    work(&host, &mut worker).await;
    // The buffer holds five minutes.
    for (minutes, gaps) in [(0..1, 0), (1..4, 0), (4..20, 1), (20..22, 1)] {
        minutes.for_each(|minute| send_samples(&host, minute));
        let ([rows_read, ..], _) = work(&host, &mut worker).await;
        assert!(rows_read > 0);
        assert_eq!(worker.progress.gaps.load(SeqCst), gaps);
    }
}

#[tokio::test]
async fn a_count_that_the_model_does_not_use_is_read_only_until_it_is_above_zero() {
    let dir = tempfile::tempdir().unwrap();
    let (host, serving) = open(dir.path(), "fall_risk").await;
    host.leader.send_replace(Some(1));
    let mut worker = Worker::new(serving, "fall_risk", host.input_feed());
    work(&host, &mut worker).await;
    for (name, is_live, wakes, rows_read) in [
        ("door", true, false, 1),
        ("door", true, false, 0),
        ("motion", true, false, 1),
        ("motion", true, false, 0),
        ("gait_speed", true, true, 1),
        ("gait_speed", true, true, 1),
        // A past event mutes the resident's alerts, and the next live one has to end that.
        ("door", false, false, 1),
        ("door", true, false, 1),
        ("door", true, false, 0),
    ] {
        host.apply(|state, at| {
            let (entity, kind) = (EntityKind::Resident, name.parse::<Kind>().unwrap());
            let at_us = NOW_US - 1_000_000 + at.index as i64;
            state.features.record(entity, "r", kind, at_us, 1.0);
            let slot = state.features.find(entity, "r").unwrap() as u32;
            vec![Touch { entity, slot, kind_code: kind.code(), at_us, is_live }]
        });
        assert_eq!(worker.progress.feed.oldest_us().is_some(), wakes, "{name}");
        assert_eq!(work(&host, &mut worker).await.0[0], rows_read, "{name}");
    }
}

#[tokio::test]
async fn a_model_ignores_exactly_the_features_that_no_tree_splits_on() {
    let dir = tempfile::tempdir().unwrap();
    let (_, serving) = open(dir.path(), "fall_risk").await;
    let loaded = serving.models.in_memory("fall_risk", "4").unwrap();
    let names = loaded.manifest().features.iter().enumerate();
    let ignored: Vec<_> =
        names.filter(|(at, _)| loaded.model().ignores(*at)).map(|it| it.1).collect();
    assert_eq!(ignored, ["door_n_1d", "motion_n_1d", "motion_n_7d"]);
}
