//! Whoever changes cases in an entry: what it may read, and what it may touch.

use crate::{Alerts, Cases, Casework, Triage};
use registers::{Directory, Homes, Rows};
use schema::{Changes, Deadlines, EntitySlots, Maintenance, Severity};
use std::collections::BTreeSet;

/// What cases ask of the rules in force, and of whoever watches devices by them.
pub trait Watchers {
    /// The usual deadlines of a case.
    fn deadlines(&self, severity: Severity) -> Deadlines;
    /// Kinds of alerts that rules can raise.
    fn kinds(&self) -> BTreeSet<String>;
    /// `None` until all nodes treat danger and upkeep differently, and settle cases by telephone.
    fn triage(&self) -> Option<Triage>;
    /// Whether all nodes skip unreachable levels, ring for new alarms and limit the silences of all danger.
    fn follows_delivery(&self) -> bool;
    /// Whether all nodes hold a danger only under a silence that names it, and ring for it when that ends.
    fn silences_name_dangers(&self) -> bool;
    /// Whether a device's last reported state is a fall.
    fn reports_fall(&self, device: &str) -> bool;
    /// Whether all nodes refuse outdated steps and reused ids, and keep whom a case was about.
    fn guards_steps(&self) -> bool;
    /// Whether a kind of case says that nobody moves.
    fn is_stillness(&self, kind: &str) -> bool;
    /// When the night ends; the time itself by day.
    fn dawn_us(&self, at_us: i64) -> i64;
    /// When so much time has passed, not counting nights.
    fn after_daytime_us(&self, from_us: i64, span_us: i64) -> i64;
    fn knows_gateway(&self, name: &str) -> bool;
    /// The gateway that a device was heard by last.
    fn gateway_of(&self, device: u32) -> Option<&str>;
    /// The devices that a gateway heard last.
    fn heard_by(&self, gateway: &str) -> Vec<u32>;
    /// What an outage explained is explained no more.
    fn end_outage(&mut self, name: &str);
    /// Cases of these kinds at a place have ended: what they were about is watched anew.
    fn watch_anew(&mut self, place: &str, was_of: &dyn Fn(&str) -> bool);
}

/// Changes cases for one entry.
#[derive(derive_more::Debug)]
#[debug("Writer({})", self.clock_us)]
pub struct Writer<'a> {
    pub alerts: &'a mut Alerts,
    pub(crate) alerts_total: &'a mut u64,
    pub casework: &'a mut Casework,
    pub(crate) presses: bool,
    pub(crate) keeps_history: bool,
    pub(crate) reads_relation_words: bool,
    pub(crate) rows: &'a Rows,
    pub(crate) features: &'a dyn EntitySlots,
    /// How long people may silence what they work on.
    pub(crate) maintenance: &'a Maintenance,
    pub(crate) watchers: &'a mut dyn Watchers,
    pub(crate) changes: &'a mut Changes,
    pub(crate) clock_us: i64,
}

impl Cases {
    /// `clock_us` is the log's clock.
    pub fn writer<'a>(
        &'a mut self,
        clock_us: i64,
        registers: Directory<'a>,
        maintenance: &'a Maintenance,
        watchers: &'a mut dyn Watchers,
        changes: &'a mut Changes,
    ) -> Writer<'a> {
        let Self { alerts, alerts_total, casework, presses, keeps_history, reads_relation_words } =
            self;
        let Directory { rows, store: features } = registers;
        Writer {
            alerts,
            alerts_total,
            casework,
            presses: *presses,
            keeps_history: *keeps_history,
            reads_relation_words: *reads_relation_words,
            rows,
            features,
            maintenance,
            watchers,
            changes,
            clock_us,
        }
    }
}

impl<'a> Writer<'a> {
    /// Who lives where.
    pub(crate) fn homes(&self) -> Homes<'a> {
        self.rows.homes()
    }

    pub(crate) fn directory(&self) -> Directory<'a> {
        Directory { rows: self.rows, store: self.features }
    }
}
