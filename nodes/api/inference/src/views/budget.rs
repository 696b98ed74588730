//! Estimates a view's memory for the whole district before it is pushed, and refuses it past the budget.

use crate::Inference;
use features::FeatureView;
use features::estimate::{Addition, additions, totals};
use metrics::process::{SMALL_BYTES, memory_budget};
use proto::ErrorCode;
use schema::EntityKind;
use schema::calendar::{DAY_US, HOUR_US};
use schema::table::{Cell, ColumnType};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// By kind, and for all kinds: the fields of [`Traffic`].
const LAST_DAY: &str = "SELECT kind, count(*), approx_count_distinct(device_id), \
    approx_count_distinct(device_id) FILTER (dwelling_id <> ''), \
    approx_count_distinct(dwelling_id) FILTER (dwelling_id <> ''), epoch_us(max(ts)) - epoch_us(min(ts)) \
    FROM sensor_event WHERE ts >= make_timestamp(?::BIGINT) GROUP BY ROLLUP (kind)";

/// The last day's readings of a kind.
#[derive(Clone, Copy, Default)]
struct Traffic {
    readings: f64,
    devices: f64,
    /// Those of `devices` that are registered in a home.
    installed: f64,
    homes: f64,
    span_us: f64,
}

/// The homes that will have devices, and their residents.
#[derive(Clone, Copy)]
struct District {
    homes: f64,
    residents: f64,
}

impl District {
    fn planned(homes: f64, residents: f64, planned_homes: f64) -> Self {
        if planned_homes == 0.0 {
            return Self { homes, residents };
        }
        Self {
            homes: planned_homes,
            residents: planned_homes * (residents / homes.max(1.0)).max(1.0),
        }
    }

    /// The bytes once every home has the devices of those that sent this traffic, or else one for each resident.
    fn bytes(self, addition: &Addition, traffic: Traffic) -> f64 {
        let Traffic { readings, devices, installed, homes, span_us } = traffic;
        let growth = (self.homes / homes.max(1.0)).max(1.0);
        let entities = match addition.entity {
            EntityKind::Device if installed > 0.0 => devices + installed * (growth - 1.0),
            EntityKind::Device => devices.max(self.residents),
            EntityKind::Resident => homes.max(self.residents),
            _ => homes.max(self.homes),
        };
        let per_device = readings / devices.max(1.0);
        let is_of_home = addition.entity != EntityKind::Device && homes > 0.0;
        let each = if is_of_home { per_device * installed / homes } else { per_device };
        let days = span_us.clamp(HOUR_US as f64, DAY_US as f64) / DAY_US as f64;
        entities * addition.bytes((readings > 0.0).then_some(each / days))
    }
}

pub(crate) struct Estimate {
    pub(crate) text: String,
    pub(crate) is_large: bool,
}

/// The views of a new cluster are no site's choice, and are part of its sizing.
fn is_shipped(view: &FeatureView) -> bool {
    scores::Purpose::parse(view.name()).is_some()
        || view.sequences().iter().any(|it| it.1.is_acceleration())
}

#[macros::boxed]
pub(crate) async fn check(inference: &Inference, view: &FeatureView) -> Result<Estimate, Status> {
    let (needs, (earlier, used_bytes), district) = {
        let state = inference.replica.machine().read();
        let store = state.features();
        let named = |all: Vec<Addition>| -> Vec<_> {
            all.into_iter()
                .map(|it| (it.kind.map(|kind| store.kinds().name(kind).to_owned()), it))
                .collect()
        };
        let own = state.scoring().views.in_force().map(|it| &**it).filter(|it| !is_shipped(it));
        let earlier = (named(totals(store, &own.collect::<Vec<_>>())), store.memory_bytes() as u64);
        let [homes, residents] = ["dwelling", "resident"].map(|it| state.rows().count(it) as f64);
        let planned_homes = inference.limits.planned_homes as f64;
        (named(additions(store, view)), earlier, District::planned(homes, residents, planned_homes))
    };
    let recorded = if needs.is_empty() { BTreeMap::new() } else { last_day(inference).await? };
    let traffic = |kind: &Option<String>| recorded.get(kind).copied().unwrap_or_default();
    let [bytes, earlier_bytes] = [&needs, &earlier].map(|all| {
        all.iter().map(|(kind, it)| district.bytes(it, traffic(kind))).sum::<f64>() as u64
    });
    let unsent = needs.iter().filter(|it| !recorded.contains_key(&it.0));
    let unsent: BTreeSet<_> = unsent.map(|it| it.0.as_deref().unwrap_or("readings")).collect();
    let basis = if needs.is_empty() {
        "since other views keep what it needs".to_owned()
    } else if unsent.is_empty() {
        let devices = needs.iter().map(|it| traffic(&it.0).devices).fold(0.0, f64::max);
        format!(
            "once {} homes have devices, by the last day's events of about {devices} devices",
            district.homes
        )
    } else {
        let kinds = Vec::from_iter(unsent).join(", ");
        format!("if every resident sends {kinds}, which nobody did in the last day")
    };
    let estimate = format!(
        "view {} adds about {} MiB of memory on each node, {basis}",
        view.name(),
        bytes.div_ceil(1 << 20)
    );
    // A backfill holds a second copy.
    let unfilled_bytes = earlier_bytes.saturating_sub(used_bytes);
    let budget =
        memory_budget().saturating_sub(unfilled_bytes / 2).max(SMALL_BYTES.min(memory_budget()));
    if bytes <= budget {
        return Ok(Estimate { text: estimate, is_large: bytes > SMALL_BYTES });
    }
    Err(ErrorCode::ViewOverBudget.status(format!(
        "{estimate}; the budget is {} MiB, half of the memory that other views leave spare: shorten its sequences and windows, retire \
         other views, add memory, or set limits.planned_homes if fewer homes will have devices",
        budget >> 20
    )))
}

async fn last_day(inference: &Inference) -> Result<BTreeMap<Option<String>, Traffic>, Status> {
    let from_us = inference.replica.raft().now_us() - DAY_US;
    let answer =
        inference.replica.warehouse().reader().query(LAST_DAY, vec![Cell::Int(from_us)]).await?;
    let mut all = BTreeMap::new();
    for batch in answer.collect().await? {
        let column =
            |kind, at| warehouse::read_column(kind, batch.column(at)).map_err(Status::internal);
        let numbers =
            (1..=5).map(|at| column(ColumnType::Int, at)).collect::<Result<Vec<_>, _>>()?;
        for (row, kind) in column(ColumnType::Text, 0)?.iter().enumerate() {
            let number =
                |at: usize| if let Cell::Int(it) = numbers[at][row] { it as f64 } else { 0.0 };
            let [readings, devices, installed, homes, span_us] = std::array::from_fn(number);
            if readings > 0.0 {
                let traffic = Traffic { readings, devices, installed, homes, span_us };
                all.insert(kind.as_text().map(str::to_owned), traffic);
            }
        }
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn planned_homes_replace_those_of_the_register_and_keep_their_size() {
        let sizes = |it: District| (it.homes as u64, it.residents as u64);
        assert_eq!(sizes(District::planned(1_000.0, 1_500.0, 0.0)), (1_000, 1_500));
        assert_eq!(sizes(District::planned(1_000.0, 1_500.0, 100.0)), (100, 150));
        assert_eq!(sizes(District::planned(0.0, 0.0, 100.0)), (100, 100));
    }
}
