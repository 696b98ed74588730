//! Estimates a view's memory for the whole district before it is pushed, and refuses it past the budget.

use crate::Inference;
use features::FeatureView;
use features::estimate::{Traffic, added_bytes};
use schema::calendar::{DAY_US, HOUR_US};
use schema::table::{Cell, ColumnType};
use schema::{EntityKind, Kind};
use std::collections::BTreeMap;
use tonic::Status;

/// A view of this size is never refused.
const SMALL_BYTES: u64 = 16 << 20;
/// By kind, and for all kinds: the last day's readings, their devices and homes, and the time that they span.
const LAST_DAY: &str = "SELECT kind, count(*), approx_count_distinct(device_id), approx_count_distinct(dwelling_id), \
    epoch_us(max(ts)) - epoch_us(min(ts)) FROM sensor_event WHERE ts >= make_timestamp(?::BIGINT) GROUP BY ROLLUP (kind)";

pub(crate) struct Estimate {
    pub(crate) text: String,
    pub(crate) is_large: bool,
}

#[macros::boxed]
pub(crate) async fn check(inference: &Inference, view: &FeatureView) -> Result<Estimate, Status> {
    let machine = inference.replica.machine();
    let mut adds_any = false;
    added_bytes(machine.read().features(), view, |_, _| {
        adds_any = true;
        Traffic { entities: 0, per_day: None }
    });
    let recorded = if adds_any { last_day(inference).await? } else { BTreeMap::new() };
    let (mut assumed, mut devices_max) = (Vec::new(), 0);
    let bytes = {
        let state = machine.read();
        let [residents, homes] = ["resident", "dwelling"].map(|it| state.rows().count(it) as u64);
        added_bytes(state.features(), view, |entity, kind: Option<Kind>| {
            let name = kind.map(|it| state.features().kinds().name(it).to_owned());
            let Some([readings, devices, in_homes, span_us]) = recorded.get(&name).copied() else {
                assumed.push(name.unwrap_or_else(|| "readings".to_owned()));
                let entities = if entity == EntityKind::Dwelling { homes } else { residents };
                return Traffic { entities, per_day: None };
            };
            devices_max = devices.max(devices_max);
            let (senders, entities) = match entity {
                EntityKind::Device => (devices, devices),
                EntityKind::Resident => (in_homes, in_homes * residents.max(homes) / homes.max(1)),
                _ => (in_homes, in_homes),
            };
            let days = span_us.clamp(HOUR_US as u64, DAY_US as u64) as f64 / DAY_US as f64;
            Traffic { entities, per_day: Some(readings as f64 / senders.max(1) as f64 / days) }
        })
    };
    assumed.sort();
    assumed.dedup();
    let basis = if !adds_any {
        "since other views keep what it needs".to_owned()
    } else if assumed.is_empty() {
        format!("by the last day's events of about {devices_max} devices; more devices take more")
    } else {
        format!("if every resident sends {}, which nobody did in the last day", assumed.join(", "))
    };
    let estimate = format!(
        "view {} adds about {} MiB of memory on each node, {basis}",
        view.name(),
        bytes.div_ceil(1 << 20)
    );
    // A backfill holds a second copy.
    let budget = (metrics::process::spare_memory() / 2).max(SMALL_BYTES);
    if bytes <= budget {
        return Ok(Estimate { text: estimate, is_large: bytes > SMALL_BYTES });
    }
    Err(Status::failed_precondition(format!(
        "{estimate}; the budget is {} MiB, half of the spare memory: shorten its sequences and windows, retire \
         other views, or add memory",
        budget >> 20
    )))
}

async fn last_day(inference: &Inference) -> Result<BTreeMap<Option<String>, [u64; 4]>, Status> {
    let from_us = inference.replica.raft().now_us() - DAY_US;
    let answer =
        inference.replica.warehouse().reader().query(LAST_DAY, vec![Cell::Int(from_us)]).await?;
    let mut all = BTreeMap::new();
    for batch in answer.collect().await? {
        let column =
            |kind, at| warehouse::read_column(kind, batch.column(at)).map_err(Status::internal);
        let numbers =
            (1..=4).map(|at| column(ColumnType::Int, at)).collect::<Result<Vec<_>, _>>()?;
        for (row, kind) in column(ColumnType::Text, 0)?.iter().enumerate() {
            let number =
                |at: usize| if let Cell::Int(it) = numbers[at][row] { it as u64 } else { 0 };
            if number(0) > 0 {
                all.insert(kind.as_text().map(str::to_owned), std::array::from_fn(number));
            }
        }
    }
    Ok(all)
}
