//! Counts the cases that a version would have opened, and matches them with those that staff confirmed.

use crate::Inference;
use handlers::backtest::HANDLED_S;
use handlers::paging::Page;
use proto::hearth::{BacktestCase, BacktestThreshold, BacktestVersion};
use schema::calendar::DAY_US;
use schema::sql::literal;
use schema::{EntityKind, Zone};
use serving::Loaded;
use state::State;
use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;
use tonic::Status;

const CASES_LISTED_MAX: usize = 500;

/// The cases of the period that were closed as `handled`.
pub(super) struct Confirmed {
    cases: Vec<BacktestCase>,
    /// Positions in `cases`, by the case's resident and by its dwelling.
    by_subject: [HashMap<String, Vec<usize>>; 2],
    /// How long before a case a version's own one counts as having found it.
    lead_us: i64,
}

impl Confirmed {
    pub(super) async fn read(
        inference: &Inference,
        kinds: &[String],
        period: &Range<i64>,
        lead_us: i64,
    ) -> Result<Self, Status> {
        let sql = format!(
            "SELECT alert_id, kind, resident_key, dwelling_id, epoch_us(least(nullif(event_ts, make_timestamp(0)), raised_ts)) AS us \
             FROM alert WHERE closed_as = 'handled' AND list_contains([{}], kind) AND us >= {} ORDER BY us DESC, alert_id",
            kinds.iter().map(|kind| literal(kind)).collect::<Vec<_>>().join(", "),
            period.start
        );
        let mut all = Self { cases: Vec::new(), by_subject: Default::default(), lead_us };
        for row in handlers::query::ask(inference, &sql, Vec::new(), 0).await?.rows {
            let [alert_id, kind, resident, dwelling] =
                [0, 1, 2, 3].map(|at| row[at].as_text().unwrap_or_default().to_owned());
            if inference.replica.machine().read().is_withheld(EntityKind::Resident, &resident) {
                continue;
            }
            for (index, key) in all.by_subject.iter_mut().zip([resident, dwelling]) {
                index.entry(key).or_default().push(all.cases.len());
            }
            let event_us = row[4].as_number().unwrap_or_default() as i64;
            all.cases.push(BacktestCase { alert_id, kind, event_us, ..BacktestCase::default() });
        }
        Ok(all)
    }

    /// The cases about an entity's person, or else about its home, or else about itself.
    fn about(&self, state: &State, kind: EntityKind, key: &str) -> &[usize] {
        let (place, [by_resident, by_dwelling]) =
            (state.entities().place(kind, key), &self.by_subject);
        let wearer = state
            .rows()
            .text("device", key, schema::civil::WEARER)
            .filter(|it| kind == EntityKind::Device && !it.is_empty());
        let found = match (place.resident.or(wearer), place.dwelling) {
            (Some(resident), _) => by_resident.get(resident),
            (None, Some(dwelling)) => by_dwelling.get(dwelling),
            _ if kind == EntityKind::Device => by_resident.get(key),
            _ => by_resident.get(&format!("{kind}:{key}")),
        };
        found.map_or(&[], Vec::as_slice)
    }

    /// The cases with each version's lead at its own threshold, the missed ones first; and how many are left out.
    pub(super) fn listed(&self, tallies: &[&Tally]) -> (Vec<BacktestCase>, u64) {
        let lead = |version: usize, case: usize| {
            tallies.get(version).and_then(|it| it.leads_s[it.own?][case])
        };
        let with_leads = |(at, case): (usize, &BacktestCase)| BacktestCase {
            lead_s: lead(0, at),
            active_lead_s: lead(1, at),
            ..case.clone()
        };
        let mut cases: Vec<_> = self.cases.iter().enumerate().map(with_leads).collect();
        cases.sort_by_key(|case| case.lead_s.is_some());
        let Page { items, left_out } = Page::cut(cases, CASES_LISTED_MAX);
        (items, left_out)
    }
}

pub(super) struct Tally {
    version: String,
    pub thresholds: Vec<f64>,
    /// The position of the threshold of the version's `[alert]`.
    own: Option<usize>,
    confirmed: Arc<Confirmed>,
    zone: Zone,
    period: Range<i64>,
    /// By threshold, then by local day.
    daily: Vec<Vec<u64>>,
    /// By threshold, then by confirmed case: how long before it the first matching case was opened.
    leads_s: Vec<Vec<Option<i64>>>,
}

impl Tally {
    pub(super) fn new(
        model: &Loaded,
        thresholds: &[f64],
        confirmed: &Arc<Confirmed>,
        (zone, period): (&Zone, &Range<i64>),
    ) -> Self {
        let days = (zone.day(period.end) - zone.day(period.start) + 1) as usize;
        Self {
            version: model.version().to_owned(),
            thresholds: thresholds.to_vec(),
            own: model
                .manifest()
                .alert
                .as_ref()
                .map(|alert| thresholds.partition_point(|it| *it < alert.min_score)),
            confirmed: Arc::clone(confirmed),
            zone: zone.clone(),
            period: period.clone(),
            daily: vec![vec![0; days]; thresholds.len()],
            leads_s: vec![vec![None; confirmed.cases.len()]; thresholds.len()],
        }
    }

    /// Counts a case that is opened at the state's time.
    pub(super) fn add(&mut self, state: &State, (kind, key): (EntityKind, &str), threshold: usize) {
        let day = self.zone.day(state.clock_us()) - self.zone.day(self.period.start);
        if let Some(count) = self.daily[threshold].get_mut(day as usize) {
            *count += 1;
        }
        for case in self.confirmed.about(state, kind, key) {
            let lead_s = (self.confirmed.cases[*case].event_us - state.clock_us()) / 1_000_000;
            if (-i64::from(HANDLED_S)..=self.confirmed.lead_us / 1_000_000).contains(&lead_s) {
                self.leads_s[threshold][*case].get_or_insert(lead_s);
            }
        }
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for (own, other) in self.daily.iter_mut().flatten().zip(other.daily.iter().flatten()) {
            *own += other;
        }
        for (own, other) in self.leads_s.iter_mut().flatten().zip(other.leads_s.iter().flatten()) {
            *own = (*own).max(*other);
        }
    }

    pub(super) fn message(&self) -> BacktestVersion {
        let days = (self.period.end - self.period.start).max(DAY_US) as f64 / DAY_US as f64;
        let threshold = |at: usize| {
            let (cases, mut leads): (u64, Vec<_>) =
                (self.daily[at].iter().sum(), self.leads_s[at].iter().flatten().collect());
            leads.sort_unstable();
            BacktestThreshold {
                threshold: self.thresholds[at],
                is_alert: self.own == Some(at),
                cases,
                cases_per_day: cases as f64 / days,
                found: leads.len() as u64,
                missed: (self.confirmed.cases.len() - leads.len()) as u64,
                median_lead_s: leads
                    .get(leads.len() / 2)
                    .map(|upper| upper.midpoint(*leads[(leads.len() - 1) / 2])),
                daily: self.daily[at].clone(),
            }
        };
        BacktestVersion {
            version: self.version.clone(),
            thresholds: (0..self.thresholds.len()).map(threshold).collect(),
            ..BacktestVersion::default()
        }
    }
}
