//! The whole state as bytes and back, a version byte first.
//!
//! Version 10 is a list of named sections (`section.rs`), each with a version of its own. A section that is
//! missing is empty, so an older snapshot opens; one that is not known is of a newer program, and the node
//! has to be updated. Version 9 is what the program of commit a796ad9 writes and reads: it is written while
//! the nodes have not agreed on more ([`State::level`]), and read for ever.

mod restore;
mod section;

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
use section::{Section, damaged, decode, encode};
use serde::{Deserialize, Serialize};
use std::io::{Read, Result, Write};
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
    past: registers::Past,
    features: FrozenStore,
    kinds: Kinds,
    samples: SampleBuffer,
    backfill: Option<(Job, FrozenStore)>,
    subsidies: (PolicyTexts, Claims, Payouts, Canteen),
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

impl FrozenState {
    /// Writes the state; the same state gives the same bytes on every node.
    pub fn write(&self, to: &mut dyn Write) -> Result<()> {
        if self.level < Level::SECTIONS {
            to.write_all(&[WHOLE])?;
            encode(&self.parts, to)?;
            return self.write_features(to);
        }
        to.write_all(&[SECTIONS])?;
        self.write_sections(to)?;
        self.write_later_sections(to)?;
        if let Some((job, side)) = &self.backfill {
            let mut bytes = Vec::new();
            side.write(&mut bytes);
            section::put(to, ("backfill", 1), |to| encode(&(job, &bytes), to))?;
        }
        section::end(to)
    }

    fn write_features(&self, to: &mut dyn Write) -> Result<()> {
        let mut outcome = Ok(());
        self.features.each_part(|part| {
            if outcome.is_ok() {
                outcome = to.write_all(part);
            }
        });
        outcome
    }

    fn write_sections(&self, to: &mut dyn Write) -> Result<()> {
        let Self { level, parts, .. } = self;
        let mut put = |name: &str, content: &dyn Fn(&mut dyn Write) -> Result<()>| {
            section::put(to, (name, 1), content)
        };
        let log = (parts.applied, parts.clock_us, parts.hash, parts.events_total);
        put("log", &|to| encode(&log, to))?;
        put("level", &|to| encode(level, to))?;
        put("rows", &|to| encode(&parts.rows, to))?;
        put("feeds", &|to| encode(&parts.feeds, to))?;
        put("tombstones", &|to| encode(&parts.tombstones, to))?;
        put("dead_letters", &|to| encode(&parts.dead_letters, to))?;
        put("events", &|to| encode(&parts.dedup, to))?;
        put("features", &|to| self.write_features(to))?;
        put("rules", &|to| encode(&(&parts.rules.to_text(), &parts.rule_history), to))?;
        put("conditions", &|to| encode(&parts.conditions, to))?;
        if *level >= Level::INTEGRITY {
            put("previous_readings", &|to| encode(&parts.conditions.previous, to))?;
        }
        if *level >= Level::ATTRIBUTION {
            put("pauses", &|to| encode(&parts.conditions.pauses, to))?;
        }
        put("alerts", &|to| encode(&(&parts.alerts, parts.alerts_total), to))?;
        put("casework", &|to| encode(&parts.casework, to))?;
        put("models", &|to| encode(&(&parts.registry, &parts.models, &parts.model_indexes), to))?;
        put("views", &|to| encode(&parts.views, to))?;
        put("scores", &|to| encode(&parts.scores, to))?;
        if let Some(latest) = &parts.scores.all {
            put("latest_scores", &|to| encode(latest, to))?;
            if *level >= Level::ATTRIBUTION {
                put("score_bases", &|to| encode(&latest.bases(), to))?;
            }
        }
        put("watched", &|to| encode(&parts.watched, to))?;
        put("ledger", &|to| encode(&parts.ledger, to))?;
        put("checks", &|to| encode(&parts.checks, to))?;
        put("once", &|to| encode(&parts.once, to))?;
        Ok(())
    }

    /// A new part goes to the end, from its level on, with a line in [`Content::take`]. What changes in a
    /// part gets a higher version, and [`Content::take`] goes on reading the older one.
    fn write_later_sections(&self, to: &mut dyn Write) -> Result<()> {
        let Self { level, parts, .. } = self;
        let mut put = |name: &str, content: &dyn Fn(&mut dyn Write) -> Result<()>| {
            section::put(to, (name, 1), content)
        };
        if *level >= Level::FEED_READINGS {
            let readings: Vec<_> = parts.feeds.readings().collect();
            put("feed_readings", &|to| encode(&readings, to))?;
        }
        if *level >= Level::SUBSIDIES {
            let (texts, claims, payouts, canteen) = &self.subsidies;
            put("policies", &|to| encode(texts, to))?;
            put("claims", &|to| encode(claims, to))?;
            put("payouts", &|to| encode(payouts, to))?;
            put("canteen", &|to| encode(canteen, to))?;
        }
        if *level >= Level::ACCOUNTS {
            put("access", &|to| encode(&self.access, to))?;
        }
        if let Some(extension) = self.access.extension() {
            put("access_extension", &|to| encode(extension, to))?;
        }
        if *level >= Level::TOGETHER {
            put("subsidies_underway", &|to| encode(&self.underway, to))?;
        }
        if *level >= Level::FORGETTING {
            put("forgotten", &|to| encode(&self.forgotten, to))?;
        }
        if *level >= Level::SAVED {
            put("saved", &|to| encode(&self.saved, to))?;
        }
        if *level >= Level::STREAM_SCORING {
            put("event_kinds", &|to| encode(&self.kinds, to))?;
            put("samples", &|to| encode(&self.samples, to))?;
        }
        if *level >= Level::ATTRIBUTION {
            put("sample_marks", &|to| encode(&self.samples.marks, to))?;
        }
        if *level >= Level::LAKE {
            put("lake", &|to| encode(&self.seals, to))?;
        }
        if *level >= Level::INTEGRITY {
            put("settings", &|to| encode(&self.underway.settings, to))?;
        }
        if *level >= Level::PRIVACY {
            put("erasures", &|to| encode(&self.forgotten.erasures, to))?;
        }
        if *level >= Level::IMPORTS {
            put("sources", &|to| encode(&self.sources, to))?;
        }
        if let Some(zone) = &self.underway.settings.time_zone {
            put("time_zone", &|to| encode(zone, to))?;
        }
        if *level >= Level::IMPORTS {
            put("identities", &|to| encode(&self.identities, to))?;
            put("imports", &|to| encode(&self.imports, to))?;
        }
        if *level >= Level::BENEFITS {
            put("register_past", &|to| encode(&self.past, to))?;
            put("benefits_owed", &|to| encode(&self.underway.owed, to))?;
        }
        if *level >= Level::METRICS {
            put("packs", &|to| encode(&self.saved.packs, to))?;
        }
        if *level >= Level::DESK {
            put("desk", &|to| encode(&self.desk, to))?;
        }
        if *level >= Level::RETENTION {
            put("retention", &|to| encode(&self.retention, to))?;
        }
        if *level >= Level::ATTRIBUTION {
            let Kept { bodies, previous, .. } = &parts.conditions;
            let content = (bodies, &previous.dropped_totals, self.kinds.bodies);
            put("attribution", &|to| encode(&content, to))?;
        }
        if *level >= Level::CITY {
            put("city", &|to| encode(&(&self.city, &self.subsidies.1.arrivals), to))?;
        }
        Ok(())
    }
}

/// Everything that a snapshot says.
#[derive(Default)]
struct Content {
    sources: registers::SourceStates,
    level: Level,
    parts: Parts<Rows, Dedup>,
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

    #[expect(clippy::too_many_lines, reason = "one arm for each section")]
    fn take(&mut self, Section { name, version, bytes }: &Section) -> Result<()> {
        let parts = &mut self.parts;
        match (name.as_str(), *version) {
            ("log", 1) => {
                (parts.applied, parts.clock_us, parts.hash, parts.events_total) =
                    decode(bytes, name)?;
            }
            ("level", 1) => {
                self.level = Level::try_from(decode::<u32>(bytes, name)?)
                    .map_err(|why| damaged(format!("{why}: update this node")))?;
            }
            ("feeds", 1) => parts.feeds = decode(bytes, name)?,
            ("tombstones", 1) => parts.tombstones = decode(bytes, name)?,
            ("dead_letters", 1) => parts.dead_letters = decode(bytes, name)?,
            ("events", 1) => parts.dedup = decode(bytes, name)?,
            ("features", 1) => self.features = Store::from_bytes(bytes).map_err(damaged)?,
            ("event_kinds", 1) => *self.features.kinds_mut() = decode(bytes, name)?,
            ("samples", 1) => *self.features.samples_mut() = decode(bytes, name)?,
            ("sample_marks", 1) => self.features.samples_mut().marks = decode(bytes, name)?,
            ("backfill", 1) => {
                let (job, side) = decode(bytes, name)?;
                self.features.restore_backfill(job, side).map_err(damaged)?;
            }
            ("rules", 1) => {
                let (text, history): (String, _) = decode(bytes, name)?;
                parts.rules = Rules::parse(&text).map_err(damaged)?;
                parts.rule_history = history;
            }
            ("conditions", 1) => parts.conditions = decode(bytes, name)?,
            ("previous_readings", 1) => parts.conditions.previous = decode(bytes, name)?,
            ("attribution", 1) => {
                let Kept { bodies, previous, .. } = &mut parts.conditions;
                let kinds = self.features.kinds_mut();
                (*bodies, previous.dropped_totals, kinds.bodies) = decode(bytes, name)?;
            }
            ("alerts", 1) => (parts.alerts, parts.alerts_total) = decode(bytes, name)?,
            ("pauses", 1) => parts.conditions.pauses = decode(bytes, name)?,
            ("casework", 1) => parts.casework = decode(bytes, name)?,
            ("models", 1) => {
                (parts.registry, parts.models, parts.model_indexes) = decode(bytes, name)?;
            }
            ("views", 1) => parts.views = decode(bytes, name)?,
            ("scores", 1) => parts.scores = decode(bytes, name)?,
            ("latest_scores", 1) => parts.scores.all = Some(decode(bytes, name)?),
            ("score_bases", 1) => {
                parts.scores.all.get_or_insert_default().restore_bases(decode(bytes, name)?);
            }
            ("watched", 1) => parts.watched = decode(bytes, name)?,
            ("forgotten", 1) => self.forgotten = decode(bytes, name)?,
            ("erasures", 1) => self.forgotten.erasures = decode(bytes, name)?,
            ("sources", 1) => self.sources = decode(bytes, name)?,
            ("identities", 1) => self.identities = decode(bytes, name)?,
            ("imports", 1) => self.imports = decode(bytes, name)?,
            ("saved", 1) => self.saved = decode(bytes, name)?,
            ("packs", 1) => self.saved.packs = decode(bytes, name)?,
            ("desk", 1) => self.desk = decode(bytes, name)?,
            ("retention", 1) => self.retention = decode(bytes, name)?,
            ("city", 1) => (self.city, self.claims.arrivals) = decode(bytes, name)?,
            ("lake", 1) => self.seals = decode(bytes, name)?,
            ("ledger", 1) => parts.ledger = decode(bytes, name)?,
            ("checks", 1) => parts.checks = decode(bytes, name)?,
            ("once", 1) => parts.once = decode(bytes, name)?,
            ("feed_readings", 1) => {
                for (feed, reading) in decode::<Vec<(&str, &str)>>(bytes, name)? {
                    parts.feeds.set_reading(feed, reading).map_err(damaged)?;
                }
            }
            ("policies", 1) => self.texts = decode(bytes, name)?,
            ("claims", 1) => self.claims = decode(bytes, name)?,
            ("payouts", 1) => self.payouts = decode(bytes, name)?,
            ("canteen", 1) => self.canteen = decode(bytes, name)?,
            ("access", 1) => self.access = decode(bytes, name)?,
            ("access_extension", 1) => self.access.restore_extension(decode(bytes, name)?),
            ("subsidies_underway", 1) => self.underway = decode(bytes, name)?,
            ("register_past", 1) => parts.rows.past = decode(bytes, name)?,
            ("benefits_owed", 1) => self.underway.owed = decode(bytes, name)?,
            ("time_zone", 1) => self.underway.settings.time_zone = Some(decode(bytes, name)?),
            ("settings", 1) => self.underway.settings = decode(bytes, name)?,
            _ => {
                let what = format!("section {name:?} of version {version}");
                return Err(damaged(format!("{what} is of a newer program: update this node")));
            }
        }
        Ok(())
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
        let texts = entitlements.texts().clone();
        let subsidies = (texts, claims.clone(), payouts.clone(), canteen.clone());
        let underway = self.subsidies.underway();
        FrozenState {
            level: self.level,
            parts,
            past: registers.rows.past.clone(),
            features: self.features.freeze(),
            kinds: self.features.kinds().clone(),
            samples: self.features.samples().clone(),
            backfill: self.features.freeze_backfill(),
            subsidies,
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
        registers.keeps_chronicles = level >= Level::CHRONICLES;
        registers.keeps_all = level >= Level::HISTORIES;
        registers.level = level.0;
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
                presses: level >= Level::PRESSING,
                keeps_history: level >= Level::HISTORIES,
                reads_relation_words: level >= Level::INTEGRITY,
            },
            scoring: Scoring {
                registry: parts.registry,
                models: parts.models,
                model_indexes: parts.model_indexes,
                scores: parts.scores,
                views: parts.views,
                watched: parts.watched,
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
            checks: parts.checks,
            once: parts.once,
            events_total: parts.events_total,
            hash: parts.hash,
            level,
            ..Self::new()
        }
    }
}
