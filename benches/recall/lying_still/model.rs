//! `home_hazard` over a stream of events, without a cluster: when it would open a case.

use anyhow::Context as _;
use features::{FeatureView, Store};
use models::{Alert, LinfaModel, Model as _, Package, VIEW};
use schema::{EntityKind, Event, effective_time_us};
use std::collections::BTreeMap;
use std::path::Path;

/// Every home is scored this often, so a case comes up to this much later than in a cluster.
const SCORE_EVERY_US: i64 = 600_000_000;

#[derive(Clone, Debug)]
pub(crate) struct HazardModel {
    view: FeatureView,
    model: LinfaModel,
    alert: Alert,
    store: Store,
    /// By dwelling: whether its last score met the alert's conditions.
    firing: BTreeMap<String, bool>,
    next_us: i64,
    /// The dwelling and the time of each case.
    pub(crate) cases: Vec<(String, i64)>,
}

impl HazardModel {
    pub(crate) fn load(folder: &Path) -> anyhow::Result<Self> {
        let package = Package::read_dir(folder)?;
        let text = package.files().get(VIEW).context("the package has no view")?;
        let view = FeatureView::parse(std::str::from_utf8(text)?)?;
        Ok(Self {
            model: LinfaModel::from_bytes(package.model_bytes())?,
            alert: package.manifest().alert.clone().context("the package has no [alert]")?,
            store: Store::serving(std::iter::once(&view)),
            view,
            firing: BTreeMap::new(),
            next_us: 0,
            cases: Vec::new(),
        })
    }

    /// An event that arrives at `now_us`.
    pub(crate) fn see(&mut self, dwelling: &str, event: &Event, now_us: i64) -> anyhow::Result<()> {
        if self.firing.is_empty() {
            self.next_us = now_us;
        }
        self.wait_until(now_us)?;
        if !self.firing.contains_key(dwelling) {
            self.firing.insert(dwelling.to_owned(), false);
        }
        self.store.advance(now_us);
        let (at_us, _) = effective_time_us(event.event_time_us, now_us);
        self.store.record(EntityKind::Dwelling, dwelling, event.kind.parse()?, at_us, event.value);
        Ok(())
    }

    pub(crate) fn wait_until(&mut self, until_us: i64) -> anyhow::Result<()> {
        while self.next_us < until_us {
            self.store.advance(self.next_us);
            for (dwelling, was_firing) in &mut self.firing {
                let row = self.store.read(&self.view, dwelling, self.next_us, &()).values;
                let fires = self.alert.applies.holds(self.view.names(), &row)
                    && f64::from(self.model.score(&row, 1)?[0]) >= self.alert.min_score;
                if fires && !*was_firing {
                    self.cases.push((dwelling.clone(), self.next_us));
                }
                *was_firing = fires;
            }
            self.next_us += SCORE_EVERY_US;
        }
        Ok(())
    }
}
