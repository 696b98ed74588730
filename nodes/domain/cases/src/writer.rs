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
    /// The categories and the order of cases.
    fn triage(&self) -> Triage;
    /// Whether a device's last reported state is a fall.
    fn reports_fall(&self, device: &str) -> bool;
    /// Whether a kind of case says that nobody moves.
    fn is_stillness(&self, kind: &str) -> bool;
    /// Whether a kind of case is about the front door, and begins with a check-in.
    fn asks_whereabouts(&self, kind: &str) -> bool;
    /// Whether a device has sent anything since a time.
    fn was_heard_since(&self, device: &str, since_us: i64) -> bool;
    /// Whether a device has ever reported steps.
    fn counts_steps(&self, device: &str) -> bool;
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

/// What earlier releases did otherwise, for the replay of their logs. The default is today's behaviour.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent rules")]
pub struct OldRules {
    /// An unanswered critical case gets only the usual reminders at the highest level.
    pub reminds_slowly: bool,
    /// The history of the registers has no cases.
    pub keeps_no_history: bool,
    /// A relation that is stored as 网格员 is not taken for a grid worker.
    pub ignores_relation_words: bool,
    /// Danger and upkeep are treated alike, and no case is settled by telephone.
    pub has_no_triage: bool,
    /// Unreachable levels are waited for, new alarms do not ring again, and only listed hazards limit a silence.
    pub ignores_delivery: bool,
    /// A silence holds a danger without naming it, and nothing rings when it ends.
    pub silences_any_danger: bool,
    /// Outdated steps and reused ids are accepted, and whom a case was about is not kept. A second detector is no new
    /// alarm, and a new alarm follows a merge into another home's case.
    pub accepts_stale_steps: bool,
    /// A device's own alarm of stillness waits for a check-in. No movement ends the check-in of a fall, and a
    /// housemate's watch ends that of a still home.
    pub has_simple_check_ins: bool,
}

/// Changes cases for one entry.
#[derive(derive_more::Debug)]
#[debug("Writer({})", self.clock_us)]
pub struct Writer<'a> {
    pub alerts: &'a mut Alerts,
    pub(crate) alerts_total: &'a mut u64,
    pub casework: &'a mut Casework,
    pub(crate) old_rules: OldRules,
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
        let Self { alerts, alerts_total, casework, old_rules } = self;
        let Directory { rows, store: features } = registers;
        Writer {
            alerts,
            alerts_total,
            casework,
            old_rules: *old_rules,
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
    /// `None` only in the replay of an old log.
    pub(crate) fn triage(&self) -> Option<Triage> {
        (!self.old_rules.has_no_triage).then(|| self.watchers.triage())
    }

    /// Who lives where.
    pub(crate) fn homes(&self) -> Homes<'a> {
        self.rows.homes()
    }

    pub(crate) fn directory(&self) -> Directory<'a> {
        Directory { rows: self.rows, store: self.features }
    }
}
