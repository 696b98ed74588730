//! The whole state as bytes and back, a version byte first.
//!
//! Version 10 is a list of named sections (`section.rs`), each with a version of its own. A section that is
//! missing is empty, so an older snapshot opens; one that is not known is of a newer program, and the node
//! has to be updated. Version 9 is what the program of commit a796ad9 writes and reads: it is written while
//! the nodes have not agreed on more ([`State::level`]), and read for ever.

mod restore;
mod section;
mod table;

use super::dedup::Order;
use super::subsidies::Underway;
use super::{Checks, Dedup, Level, Once, State, Subsidies};
use access::Access;
use cases::{Alerts, Cases, Casework};
use claims::Claims;
use entitlements::PolicyTexts;
use features::backfill::Job;
use features::{FrozenStore, SampleBuffer, Store};
use imbl::OrdMap;
use ledger::Ledger;
use payouts::{Canteen, Payouts};
use registers::{
    DeadLetters, Directory, Feeds, Forgotten, FrozenRows, Registers, Rows, Tombstones,
};
use registry::Registry;
use rules::{Conditions, Kept, Monitor, RuleHistory, Rules};
use saved::Shelf;
use schema::Kinds;
use schema::lake::Seals;
use scores::{ModelRecord, Scores, Scoring, Views, Watched};
use section::damaged;
use serde::{Deserialize, Serialize};
use std::io::{Read, Result};
use std::sync::Arc;

/// One run of parts in a fixed order.
const WHOLE: u8 = 9;
const SECTIONS: u8 = 10;

/// The parts of a snapshot, all but the features. Version 9 has them in this order, for ever. Of what is
/// remembered of events a frozen state has the keys alone, of the registers the pages.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Parts<Registered, Seen> {
    applied: u64,
    clock_us: i64,
    rows: Registered,
    dedup: Seen,
    alerts: Alerts,
    casework: Casework,
    rules: Rules,
    rule_history: RuleHistory,
    conditions: Kept,
    registry: Registry,
    models: OrdMap<(String, String), Arc<ModelRecord>>,
    model_indexes: OrdMap<(String, String), u64>,
    views: Views,
    scores: Scores,
    ledger: Ledger,
    watched: Watched,
    #[serde(skip)]
    model_assignments: scores::Assignments,
    checks: Checks,
    once: Once,
    feeds: Feeds,
    tombstones: Tombstones,
    dead_letters: DeadLetters,
    events_total: u64,
    alerts_total: u64,
    hash: [u8; 32],
}

/// The state as it was at one moment. What is large is shared with the state, which copies what it
/// changes from then on: freezing takes no time that anybody waits for.
#[derive(Debug)]
pub struct FrozenState {
    sources: registers::SourceStates,
    level: Level,
    parts: Parts<FrozenRows, Order>,
    readings: Order,
    past: registers::Past,
    features: FrozenStore,
    kinds: Kinds,
    samples: SampleBuffer,
    backfill: Option<(Job, FrozenStore)>,
    texts: PolicyTexts,
    claims: Claims,
    payouts: Payouts,
    canteen: Canteen,
    access: Access,
    underway: Underway,
    forgotten: Forgotten,
    identities: registers::identities::Identities,
    imports: registers::imports::Imports,
    saved: Shelf,
    desk: crate::Desk,
    retention: crate::Retention,
    city: crate::city::City,
    seals: Seals,
}

/// Everything that a snapshot says.
#[derive(Default)]
struct Content {
    sources: registers::SourceStates,
    level: Level,
    parts: Parts<Rows, Dedup>,
    readings: Dedup,
    features: Store,
    texts: PolicyTexts,
    claims: Claims,
    payouts: Payouts,
    canteen: Canteen,
    access: Access,
    underway: Underway,
    forgotten: Forgotten,
    identities: registers::identities::Identities,
    imports: registers::imports::Imports,
    saved: Shelf,
    desk: crate::Desk,
    retention: crate::Retention,
    city: crate::city::City,
    seals: Seals,
}

impl Content {
    fn whole(from: &mut dyn Read) -> Result<Self> {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes)?;
        let (parts, features) = postcard::take_from_bytes(&bytes).map_err(damaged)?;
        let features = Store::from_bytes(features).map_err(damaged)?;
        Ok(Self { parts, features, ..Self::default() })
    }
}

impl State {
    pub fn freeze(&self) -> FrozenState {
        let Self { registers, monitor, cases, scoring, .. } = self;
        let parts = Parts {
            applied: self.applied,
            clock_us: self.clock_us,
            rows: registers.rows.freeze(),
            dedup: self.dedup.freeze(),
            alerts: cases.alerts.clone(),
            casework: cases.casework.clone(),
            rules: monitor.rules.clone(),
            rule_history: monitor.history.clone(),
            conditions: monitor.conditions.kept().clone(),
            registry: scoring.registry.clone(),
            models: scoring.models.clone(),
            model_indexes: scoring.model_indexes.clone(),
            views: scoring.views.clone(),
            scores: scoring.scores.clone(),
            ledger: self.ledger.clone(),
            watched: scoring.watched.clone(),
            model_assignments: scoring.assignments.clone(),
            checks: self.checks.clone(),
            once: self.once.clone(),
            feeds: registers.feeds.clone(),
            tombstones: registers.tombstones.clone(),
            dead_letters: registers.dead_letters.clone(),
            events_total: self.events_total,
            alerts_total: cases.alerts_total,
            hash: self.hash,
        };
        let Subsidies { entitlements, claims, payouts, canteen, .. } = &self.subsidies;
        let underway = self.subsidies.underway();
        FrozenState {
            level: self.level,
            parts,
            past: registers.rows.past.clone(),
            features: self.features.freeze(),
            kinds: self.features.kinds().clone(),
            samples: self.features.samples().clone(),
            backfill: self.features.freeze_backfill(),
            texts: entitlements.texts().clone(),
            claims: claims.clone(),
            payouts: payouts.clone(),
            canteen: canteen.clone(),
            access: self.access.clone(),
            underway,
            forgotten: registers.forgotten.clone(),
            identities: registers.identities.clone(),
            imports: registers.imports.clone(),
            saved: self.saved.clone(),
            desk: self.desk.clone(),
            retention: self.retention.clone(),
            city: self.city.clone(),
            sources: registers.sources.clone(),
            seals: self.seals.clone(),
            readings: self.readings.freeze(),
        }
    }

    /// The state as bytes; the same state gives the same bytes on every node.
    pub fn to_bytes(&self) -> Result<Vec<u8>> {
        let mut bytes = Vec::new();
        self.freeze().write(&mut bytes)?;
        Ok(bytes)
    }

    /// A snapshot of this program, or of any since commit a796ad9.
    pub fn from_reader(from: &mut dyn Read) -> Result<Self> {
        Self::from_reader_on(from, registers::run_in_turn)
    }

    /// The same, with a runner that may decode the parts in parallel.
    pub fn from_reader_on(from: &mut dyn Read, run: registers::Runner) -> Result<Self> {
        let mut state = Self::of_content(restore::read(from, run)?);
        crate::subsidies::share_zone(&mut state);
        crate::migrate::set_old_rules(&mut state);
        Ok(state)
    }

    fn of_content(content: Content) -> Self {
        let Content { level, parts, features, texts, claims, payouts, canteen, underway, .. } =
            content;
        let directory = Directory { rows: &parts.rows, store: &features };
        let conditions = Conditions::restore(
            parts.conditions,
            &parts.rules,
            underway.settings.zone(),
            directory,
        );
        let mut registers = Registers::default();
        registers.rows = parts.rows;
        registers.feeds = parts.feeds;
        registers.sources = content.sources;
        registers.tombstones = parts.tombstones;
        registers.dead_letters = parts.dead_letters;
        registers.forgotten = content.forgotten;
        registers.identities = content.identities;
        registers.imports = content.imports;
        let now = (parts.clock_us, level, &registers.rows);
        let subsidies = Subsidies::restore(texts, (claims, payouts, canteen), underway, now);
        Self {
            applied: parts.applied,
            clock_us: parts.clock_us,
            registers,
            features,
            monitor: Monitor { rules: parts.rules, history: parts.rule_history, conditions },
            cases: Cases {
                alerts: parts.alerts,
                alerts_total: parts.alerts_total,
                casework: parts.casework,
                ..Cases::default()
            },
            scoring: Scoring {
                registry: parts.registry,
                models: parts.models,
                model_indexes: parts.model_indexes,
                scores: parts.scores,
                views: parts.views,
                watched: parts.watched,
                assignments: parts.model_assignments,
            },
            ledger: parts.ledger,
            subsidies,
            access: content.access,
            saved: content.saved,
            desk: content.desk,
            retention: content.retention,
            city: content.city,
            seals: content.seals,
            dedup: parts.dedup,
            readings: content.readings,
            checks: parts.checks,
            once: parts.once,
            events_total: parts.events_total,
            hash: parts.hash,
            level,
            ..Self::new()
        }
    }
}
