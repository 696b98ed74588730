//! What the rooms may ask of each other while they are written to.

use super::{Level, State, Subsidies};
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
    level: Level,
    registers: Directory<'a>,
}

impl cases::Watchers for Watching<'_> {
    fn deadlines(&self, severity: Severity) -> Deadlines {
        self.rules.deadlines(severity)
    }

    fn kinds(&self) -> BTreeSet<String> {
        kinds_of(self.rules)
    }

    fn triage(&self) -> Option<Triage> {
        (self.level >= Level::ATTRIBUTION).then(|| triage_of(self.rules))
    }

    fn follows_delivery(&self) -> bool {
        self.level >= Level::DEVICES
    }

    fn silences_name_dangers(&self) -> bool {
        self.level >= Level::V2
    }

    fn reports_fall(&self, device: &str) -> bool {
        let previous = &self.conditions.kept().previous;
        let last =
            self.registers.slot_of(device).and_then(|it| previous.last(it, schema::Kind::Fall));
        last.is_some_and(|(_, value)| value > 0)
    }

    fn guards_steps(&self) -> bool {
        self.level >= Level::V2
    }

    fn is_stillness(&self, kind: &str) -> bool {
        rules::pauses::is_stillness(self.conditions, kind)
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
    let built_in = Rules::default();
    rules.kinds().chain(built_in.kinds()).cloned().collect()
}

fn triage_of(rules: &Rules) -> Triage {
    Triage::new(rules.alerts.iter().map(|rule| (rule.kind.as_str(), rule.alert.as_str())))
}

impl State {
    /// The categories and the order of cases under the rules in force.
    pub fn triage(&self) -> Triage {
        triage_of(&self.monitor.rules)
    }

    /// Begins a new cluster. A repeat changes nothing.
    pub(crate) fn found(&mut self, at: At, level: Level) {
        if self.level > Level::FIRST {
            return;
        }
        if level >= Level::DEVICES {
            self.monitor.initialize(self.features.kinds());
            self.features.samples_mut().summaries.set_enabled(true);
        }
        if level >= Level::V2 {
            self.desk.founded_us = Some(at.time_us);
        }
        self.rise_to(at, level);
    }

    /// Agreed levels stay: a node that does not know them cannot come back.
    pub(crate) fn agree_on(&mut self, at: At, level: Level) {
        // Version 1.1 had no founding command, and took an early or eventless first agreement for it.
        let is_first = self.level == Level::FIRST && (self.events_total == 0 || at.index < 32);
        if level == Level::V1 && is_first {
            return self.found(at, level);
        }
        if level >= Level::V2 && level > self.level {
            self.monitor.follow_program(at, self.features.kinds());
        }
        self.rise_to(at, level);
    }

    fn rise_to(&mut self, at: At, level: Level) {
        self.level = self.level.max(level);
        self.monitor.conditions.states_mut().is_enabled = self.level >= Level::DEVICES;
        super::samples::advance(self, at);
        if self.level >= Level::INTEGRITY {
            self.monitor.conditions.previous_mut().since_us.get_or_insert(at.time_us);
        }
        if self.level >= Level::ATTRIBUTION {
            self.monitor.conditions.previous_mut().dropped_totals.get_or_insert_default();
            rules::body_sensors::separate_bodies(
                &mut self.monitor.conditions,
                self.features.kinds(),
            );
            rules::pauses::allow_pauses(&mut self.monitor.conditions);
            self.scoring.seed_assignments(at, &mut self.changes);
        }
        if self.level >= Level::V2 {
            rules::allow_signs(&mut self.monitor.conditions);
        }
        if self.level >= Level::PRIVACY {
            self.access.upgrade();
        }
        self.cases.presses = self.level >= Level::PRESSING;
        self.cases.reads_relation_words = self.level >= Level::INTEGRITY;
        if self.level >= Level::STREAM_SCORING {
            self.scoring.scores.migrate();
        }
        if self.level >= Level::CHRONICLES {
            self.registers.keep_chronicles(at, &mut self.changes);
        }
        if self.level >= Level::HISTORIES {
            self.registers.keep_all(at, &mut self.changes);
            self.cases.keep_all(at, &mut self.changes);
        }
        let previous = Level(std::mem::replace(&mut self.registers.level, self.level.0));
        self.registers.share_departments();
        if self.level >= Level::STREAM_SCORING && previous < Level::STREAM_SCORING {
            crate::derived_rows::seed(self);
        }
        if self.level >= Level::ATTRIBUTION && previous < Level::ATTRIBUTION {
            self.access.add_editable_roles();
            self.desk.tasks.rules = cases::tasks::TaskRules::shipped().into();
        }
        if self.level >= Level::DEVICES && previous < Level::DEVICES {
            std::sync::Arc::make_mut(&mut self.desk.tasks.rules).add_follow_ups();
        }
        if self.level >= Level::BENEFITS {
            self.subsidies.begin_dating(&mut self.registers.rows, at);
            self.subsidies.copy_merges(&self.registers);
        }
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
        if self.level >= Level::IMPORTS && !self.registers.rows.is_derived(today) {
            self.write_registers(at, |it| registers::derive_population_and_regions(it, today));
            self.access.regions.clone_from(self.registers.rows.regions());
        }
    }

    pub(crate) fn write_cases<T>(&mut self, work: impl FnOnce(&mut cases::Writer<'_>) -> T) -> T {
        let Self { registers, features, monitor, cases, changes, clock_us, level, .. } = self;
        let registers = Directory { rows: &registers.rows, store: features };
        let (rules, conditions) = (&monitor.rules, &mut monitor.conditions);
        let mut watching = Watching { conditions, rules, level: *level, registers };
        let maintenance = &rules.maintenance;
        work(&mut cases.writer(*clock_us, registers, maintenance, &mut watching, changes))
    }

    /// Kinds of alerts that no rule in force raises and that were never seen.
    pub fn unknown_kinds<'a>(&self, kinds: impl IntoIterator<Item = &'a String>) -> Vec<String> {
        cases::unknown_kinds(kinds, &self.cases.alerts, kinds_of(&self.monitor.rules))
    }
}
