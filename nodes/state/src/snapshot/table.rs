//! The sections of a snapshot: the level of each, and how it is written and read.

use super::section::{self, Encoding, Section, damaged, encode};
use super::{Content, FrozenState, SECTIONS, WHOLE};
use crate::Level;
use features::Store;
use rules::Rules;
use std::io::{Result, Write};
use std::sync::Arc;

struct Entry {
    name: &'static str,
    since: Level,
    encoding: Encoding,
    write: fn(&Self, &FrozenState, &mut dyn Write) -> Result<()>,
    read: fn(&mut Content, &Section) -> Result<()>,
}

/// A section is a field that has the same path in both states, or a value with the statement that restores it. A
/// value of `None` writes no section.
macro_rules! section {
    ($name:literal $since:ident $encoding:ident $($path:ident).+) => {
        section!($name $since $encoding |from| Some(&from.$($path).+), |to, it| to.$($path).+ = it)
    };
    ($name:literal $since:ident $encoding:ident |$from:ident| $value:expr, |$to:ident, $it:pat_param| $restore:expr) => {
        Entry {
            name: $name,
            since: Level::$since,
            encoding: Encoding::$encoding,
            write: |entry, $from, to| {
                $value.map_or(Ok(()), |it| entry.put(to, |to| codec!($encoding encode)(&it, to)))
            },
            read: |$to, section| {
                let $it = codec!($encoding decode section)?;
                $restore;
                Ok(())
            },
        }
    };
}

/// Chooses at compile time, so that no large type is compiled for both encodings.
macro_rules! codec {
    (Positional encode) => {
        section::encode
    };
    (Tagged encode) => {
        section::tagged::encode
    };
    (Positional decode $section:ident) => {
        section::decode(&$section.bytes, &$section.name)
    };
    (Tagged decode $section:ident) => {
        section::tagged::decode($section)
    };
}

/// In the order in which they are written, which is part of the state's hash.
#[rustfmt::skip]
const TABLE: &[Entry] = &[
    section!("log" DIGESTS Positional
        |from| Some((from.parts.applied, from.parts.clock_us, from.parts.hash, from.parts.events_total)),
        |to, it| (to.parts.applied, to.parts.clock_us, to.parts.hash, to.parts.events_total) = it),
    section!("level" DIGESTS Positional |from| Some(from.level), |to, it| to.level = known_level(it)?),
    // `restore.rs` reads this one, beside those that follow.
    section!("rows" DIGESTS Positional parts.rows),
    section!("feeds" DIGESTS Positional parts.feeds),
    section!("tombstones" DIGESTS Positional parts.tombstones),
    section!("dead_letters" DIGESTS Positional parts.dead_letters),
    section!("events" DIGESTS Positional parts.dedup),
    Entry {
        name: "features",
        since: Level::DIGESTS,
        encoding: Encoding::Positional,
        write: |entry, from, to| entry.put(to, |to| from.write_features(to)),
        read: |to, section| Store::from_bytes(&section.bytes).map(|it| to.features = it).map_err(damaged),
    },
    section!("rules" DIGESTS Positional |from| Some((from.parts.rules.to_text(), &from.parts.rule_history)),
        |to, (text, past)| (to.parts.rules, to.parts.rule_history) = (Rules::parse(text).map_err(damaged)?, past)),
    section!("conditions" DIGESTS Positional parts.conditions),
    section!("previous_readings" PRIVACY Positional parts.conditions.previous),
    section!("alerts" DIGESTS Positional |from| Some((&from.parts.alerts, from.parts.alerts_total)),
        |to, it| (to.parts.alerts, to.parts.alerts_total) = it),
    section!("casework" DIGESTS Positional parts.casework),
    section!("models" DIGESTS Positional
        |from| Some((&from.parts.registry, &from.parts.models, &from.parts.model_indexes)),
        |to, it| (to.parts.registry, to.parts.models, to.parts.model_indexes) = it),
    section!("views" DIGESTS Positional parts.views),
    section!("scores" DIGESTS Positional parts.scores),
    section!("latest_scores" DIGESTS Positional |from| from.parts.scores.all.as_ref(),
        |to, it| to.parts.scores.all = Some(it)),
    section!("watched" DIGESTS Positional parts.watched),
    section!("ledger" DIGESTS Positional parts.ledger),
    section!("checks" DIGESTS Positional parts.checks),
    section!("once" DIGESTS Positional parts.once),
    section!("feed_readings" DIGESTS Positional |from| Some(from.parts.feeds.readings().collect::<Vec<_>>()),
        |to, it| restore_readings(to, it)?),
    section!("policies" DIGESTS Positional texts),
    section!("claims" DIGESTS Positional claims),
    section!("payouts" DIGESTS Positional payouts),
    section!("canteen" DIGESTS Positional canteen),
    section!("access" DIGESTS Positional access),
    section!("access_extension" DIGESTS Positional |from| from.access.extension(),
        |to, it| to.access.restore_extension(it)),
    section!("subsidies_underway" DIGESTS Positional underway),
    section!("forgotten" DIGESTS Positional forgotten),
    section!("saved" DIGESTS Positional saved),
    section!("event_kinds" PRIVACY Positional |from| Some(&from.kinds), |to, it| *to.features.kinds_mut() = it),
    section!("samples" PRIVACY Positional |from| Some(&from.samples), |to, it| *to.features.samples_mut() = it),
    section!("lake" DIGESTS Positional seals),
    section!("settings" PRIVACY Positional underway.settings),
    section!("erasures" PRIVACY Positional forgotten.erasures),
    section!("sources" CITY Positional sources),
    section!("time_zone" DIGESTS Positional |from| from.underway.settings.time_zone.as_ref(),
        |to, it| to.underway.settings.time_zone = Some(it)),
    section!("identities" CITY Positional identities),
    section!("imports" CITY Positional imports),
    section!("register_past" CITY Positional |from| Some(&from.past), |to, it| to.parts.rows.past = it),
    section!("benefits_owed" CITY Positional underway.owed),
    section!("packs" CITY Positional saved.packs),
    section!("desk" CITY Positional desk),
    section!("retention" CITY Positional retention),
    section!("city" CITY Positional |from| Some((&from.city, &from.claims.arrivals)),
        |to, it| (to.city, to.claims.arrivals) = it),
    section!("attribution" ATTRIBUTION Tagged
        |from| Some(&from.parts.conditions).map(|it| (&it.bodies, &it.previous.dropped_totals, from.kinds.bodies)),
        |to, it| {
            let kept = &mut to.parts.conditions;
            (kept.bodies, kept.previous.dropped_totals, to.features.kinds_mut().bodies) = it;
        }),
    section!("pauses" ATTRIBUTION Tagged parts.conditions.pauses),
    // A few bytes for each score, which the names of fields would multiply.
    section!("score_bases" ATTRIBUTION Positional
        |from| from.parts.scores.all.as_ref().map(scores::LatestScores::bases),
        |to, it| to.parts.scores.all.get_or_insert_default().restore_bases(it)),
    section!("sample_marks" ATTRIBUTION Tagged |from| Some(&from.samples.marks),
        |to, it| to.features.samples_mut().marks = it),
    section!("backfill" DIGESTS Positional |from| from.backfill.as_ref().map(|(job, side)| (job, bytes_of(side))),
        |to, (job, side)| to.features.restore_backfill(job, side).map_err(damaged)?),
    section!("restore_hold" DIGESTS Tagged |from| from.payouts.restore_hold.as_ref(),
        |to, it| to.payouts.restore_hold = Some(it)),
    section!("model_assignments" ATTRIBUTION Tagged parts.model_assignments),
    section!("tasks" ATTRIBUTION Tagged desk.tasks),
    section!("channels" ATTRIBUTION Tagged desk.channels),
    section!("device_states" V1 Positional parts.conditions.states),
    section!("case_positions" V1 Tagged desk.positions),
    section!("senders" V1 Tagged sources.senders),
    section!("source_progress" V1 Tagged sources.progress),
    section!("covers" V1 Tagged desk.covers),
    section!("check_ins" V1 Tagged
        |from| Some((&from.parts.casework.linkage.check_in, &from.parts.casework.check_ins)),
        |to, it| (Arc::make_mut(&mut to.parts.casework.linkage).check_in, to.parts.casework.check_ins) = it),
    section!("model_footprints" V1 Tagged |from| Some(from.parts.registry.footprints()),
        |to, it| to.parts.registry.restore_footprints(it)),
    section!("restores" V1 Tagged |from| Some((&from.parts.ledger.restores, from.imports.id_floor)),
        |to, it| (to.parts.ledger.restores, to.imports.id_floor) = it),
    section!("successions" V1 Tagged underway.owed.bases.succeeded),
    section!("sample_summaries" V1 Positional |from| Some(&from.samples.summaries),
        |to, it| to.features.samples_mut().summaries = it),
    section!("alarm_counters" V2 Tagged desk.alarms),
    section!("signs" V2 Tagged parts.conditions.signs),
    section!("last_packets" V2 Positional |from| Some(&from.samples.last_packets),
        |to, it| to.features.samples_mut().last_packets = it),
    section!("case_subjects" V2 Tagged parts.alerts.subjects),
    section!("founding" V2 Tagged desk.founded_us),
    section!("unread_samples" V2 Tagged parts.conditions.states.faults.unread),
    section!("payouts_waiting" V2 Tagged payouts.waiting),
    section!("readings" V2 Positional readings),
];

fn known_level(level: u32) -> Result<Level> {
    Level::try_from(level).map_err(damaged)
}

fn restore_readings(to: &mut Content, readings: Vec<(&str, &str)>) -> Result<()> {
    for (feed, reading) in readings {
        to.parts.feeds.set_reading(feed, reading).map_err(damaged)?;
    }
    Ok(())
}

fn bytes_of(store: &features::FrozenStore) -> Vec<u8> {
    let mut bytes = Vec::new();
    store.write(&mut bytes);
    bytes
}

impl Entry {
    fn put(
        &self,
        to: &mut dyn Write,
        content: impl FnOnce(&mut dyn Write) -> Result<()>,
    ) -> Result<()> {
        section::put(to, (self.name, self.encoding as u8), content)
    }
}

impl Content {
    pub(super) fn take(&mut self, section: &Section) -> Result<()> {
        let Section { name, version, .. } = section;
        let Some(entry) =
            TABLE.iter().find(|it| it.name == name && (1..=it.encoding as u8).contains(version))
        else {
            let what = format!("section {name:?} of version {version}");
            return Err(damaged(format!("{what} is of a newer program: update this node")));
        };
        (entry.read)(self, section)
    }
}

impl FrozenState {
    /// Writes the state; the same state gives the same bytes on every node.
    pub fn write(&self, to: &mut dyn Write) -> Result<()> {
        if self.level < Level::DIGESTS {
            to.write_all(&[WHOLE])?;
            encode(&self.parts, to)?;
            return self.write_features(to);
        }
        to.write_all(&[SECTIONS])?;
        for entry in TABLE.iter().filter(|it| it.since <= self.level) {
            (entry.write)(entry, self, to)?;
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
}
