//! What the rooms may ask of each other while they are written to.

use super::{State, Subsidies};
use crate::migrate::old;
use cases::Triage;
use features::Store;
use registers::{Directory, Follower, Rows};
use rules::{Conditions, Rules};
use schema::table::Table;
use schema::{At, Deadlines, Severity};
use std::collections::BTreeSet;

/// The rules learn of each register row before the next one comes; so do the policies.
struct Learning<'a> {
    conditions: &'a mut Conditions,
    subsidies: &'a mut Subsidies,
    store: &'a Store,
}

impl Follower for Learning<'_> {
    fn row_changes(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.subsidies.entitlements.announce(table, key, rows);
    }

    fn row_changed(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.subsidies.follow(table, key, rows);
        self.conditions.learn(table.name, key, Directory { rows, store: self.store });
    }
}

/// The rules in force, as cases ask them.
struct Watching<'a> {
    conditions: &'a mut Conditions,
    rules: &'a Rules,
    registers: Directory<'a>,
}

impl cases::Watchers for Watching<'_> {
    fn deadlines(&self, severity: Severity) -> Deadlines {
        self.rules.deadlines(severity)
    }

    fn kinds(&self) -> BTreeSet<String> {
        kinds_of(self.rules)
    }

    fn triage(&self) -> Triage {
        triage_of(self.rules)
    }

    fn reports_fall(&self, device: &str) -> bool {
        let previous = &self.conditions.kept().previous;
        let last =
            self.registers.slot_of(device).and_then(|it| previous.last(it, schema::Kind::Fall));
        last.is_some_and(|(_, value)| value > 0)
    }

    fn is_stillness(&self, kind: &str) -> bool {
        rules::pauses::is_stillness(self.conditions, kind)
    }

    fn asks_whereabouts(&self, kind: &str) -> bool {
        rules::pauses::asks_whereabouts(self.conditions, kind)
    }

    fn was_heard_since(&self, device: &str, since_us: i64) -> bool {
        self.registers
            .slot_of(device)
            .is_some_and(|it| self.conditions.was_heard_since(it, since_us))
    }

    fn counts_steps(&self, device: &str) -> bool {
        let bodies = &self.conditions.kept().bodies;
        self.registers.slot_of(device).is_some_and(|it| bodies.has_sent(it, schema::Kind::Steps))
    }

    fn dawn_us(&self, at_us: i64) -> i64 {
        self.conditions.plan().hours.dawn(at_us)
    }

    fn after_daytime_us(&self, from_us: i64, span_us: i64) -> i64 {
        self.conditions.plan().hours.after_day_time(from_us, span_us)
    }

    fn knows_gateway(&self, name: &str) -> bool {
        self.conditions.knows_gateway(name)
    }

    fn gateway_of(&self, device: u32) -> Option<&str> {
        self.conditions.gateway_of(device)
    }

    fn heard_by(&self, gateway: &str) -> Vec<u32> {
        self.conditions.heard_by(gateway)
    }

    fn end_outage(&mut self, name: &str) {
        self.conditions.end_outage(name);
    }

    fn watch_anew(&mut self, place: &str, was_of: &dyn Fn(&str) -> bool) {
        self.conditions.watch_anew(place, was_of, self.registers);
    }
}

/// Kinds that the rules in force raise, or the built-in ones.
fn kinds_of(rules: &Rules) -> BTreeSet<String> {
    rules.kinds().chain(crate::migrate::FIRST_RULES.kinds()).cloned().collect()
}

fn triage_of(rules: &Rules) -> Triage {
    Triage::new(rules.alerts.iter().map(|rule| (rule.kind.as_str(), rule.alert.as_str())))
}

impl State {
    /// The categories and the order of cases under the rules in force.
    pub fn triage(&self) -> Triage {
        triage_of(&self.monitor.rules)
    }

    pub(crate) fn write_registers<T>(
        &mut self,
        at: At,
        work: impl FnOnce(&mut registers::Writer<'_>) -> T,
    ) -> T {
        let Self { registers, features, monitor, subsidies, changes, .. } = self;
        let conditions = &mut monitor.conditions;
        let mut learning = Learning { conditions, subsidies, store: features };
        let done = work(&mut registers.writer(at, changes, &mut learning));
        self.subsidies.copy_merges(&self.registers);
        done
    }

    /// Brings the population and the hierarchy of regions up to date with the rows and the clock.
    pub(crate) fn settle_registers(&mut self, at: At) {
        let today = self.register_day(at.time_us);
        if !old::NO_POPULATION.applies(self.level) && !self.registers.rows.is_derived(today) {
            self.write_registers(at, |it| registers::derive_population_and_regions(it, today));
            self.access.regions.clone_from(self.registers.rows.regions());
        }
    }

    pub(crate) fn write_cases<T>(&mut self, work: impl FnOnce(&mut cases::Writer<'_>) -> T) -> T {
        let Self { registers, features, monitor, cases, changes, clock_us, .. } = self;
        let registers = Directory { rows: &registers.rows, store: features };
        let (rules, conditions) = (&monitor.rules, &mut monitor.conditions);
        let mut watching = Watching { conditions, rules, registers };
        let maintenance = &rules.maintenance;
        work(&mut cases.writer(*clock_us, registers, maintenance, &mut watching, changes))
    }

    /// Kinds of alerts that no rule in force raises and that were never seen.
    pub fn unknown_kinds<'a>(&self, kinds: impl IntoIterator<Item = &'a String>) -> Vec<String> {
        cases::unknown_kinds(kinds, &self.cases.alerts, kinds_of(&self.monitor.rules))
    }
}
