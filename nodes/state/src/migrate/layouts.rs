//! The snapshots of the releases. They are written until the nodes agree on a newer level, and read for ever.
//!
//! Nothing here may change, nor the fields that postcard writes of these types: `tests/released.rs` compares the
//! bytes with those of each release.

use crate::Level;
use crate::snapshot::section::{self, damaged};
use crate::snapshot::table::{Entry, FEATURES, bytes_of, codec, entry, known_level};
use crate::snapshot::{Content, FrozenState};
use features::Store;
use rules::Rules;
use std::io::{Read, Result, Write};
use std::sync::Arc;

/// The version of the first release: one run of parts in a fixed order.
pub(crate) const WHOLE: u8 = 9;
/// The version of the others, up to 1.1.
pub(crate) const SECTIONS: u8 = 10;

/// Each section in its order, with the first level that writes it.
#[rustfmt::skip]
const TABLE: &[(Level, Entry)] = &[
    (Level::DIGESTS, entry!("log" Positional
        |from| Some((from.parts.applied, from.parts.clock_us, from.parts.hash, from.parts.events_total)),
        |to, it| (to.parts.applied, to.parts.clock_us, to.parts.hash, to.parts.events_total) = it)),
    (Level::DIGESTS, entry!("level" Positional |from| Some(from.level), |to, it| to.level = known_level(it)?)),
    (Level::DIGESTS, entry!("rows" Positional parts.rows)),
    (Level::DIGESTS, entry!("feeds" Positional parts.feeds)),
    (Level::DIGESTS, entry!("tombstones" Positional parts.tombstones)),
    (Level::DIGESTS, entry!("dead_letters" Positional parts.dead_letters)),
    (Level::DIGESTS, entry!("events" Positional parts.dedup)),
    (Level::DIGESTS, FEATURES),
    (Level::DIGESTS, entry!("rules" Positional |from| Some((from.parts.rules.to_text(), &from.parts.rule_history)),
        |to, (text, past)| (to.parts.rules, to.parts.rule_history) = (Rules::parse(text).map_err(damaged)?, past))),
    (Level::DIGESTS, entry!("conditions" Positional parts.conditions)),
    (Level::PRIVACY, entry!("previous_readings" Positional parts.conditions.previous)),
    (Level::DIGESTS, entry!("alerts" Positional |from| Some((&from.parts.alerts, from.parts.alerts_total)),
        |to, it| (to.parts.alerts, to.parts.alerts_total) = it)),
    (Level::DIGESTS, entry!("casework" Positional parts.casework)),
    (Level::DIGESTS, entry!("models" Positional
        |from| Some((&from.parts.registry, &from.parts.models, &from.parts.model_indexes)),
        |to, it| (to.parts.registry, to.parts.models, to.parts.model_indexes) = it)),
    (Level::DIGESTS, entry!("views" Positional parts.views)),
    (Level::DIGESTS, entry!("scores" Positional parts.scores)),
    (Level::DIGESTS, entry!("latest_scores" Positional |from| from.parts.scores.all.as_ref(),
        |to, it| to.parts.scores.all = Some(it))),
    (Level::DIGESTS, entry!("watched" Positional parts.watched)),
    (Level::DIGESTS, entry!("ledger" Positional parts.ledger)),
    (Level::DIGESTS, entry!("checks" Positional parts.checks)),
    (Level::DIGESTS, entry!("once" Positional parts.once)),
    (Level::DIGESTS, entry!("feed_readings" Positional |from| Some(from.parts.feeds.readings().collect::<Vec<_>>()),
        |to, it| restore_readings(to, it)?)),
    (Level::DIGESTS, entry!("policies" Positional texts)),
    (Level::DIGESTS, entry!("claims" Positional claims)),
    (Level::DIGESTS, entry!("payouts" Positional payouts)),
    (Level::DIGESTS, entry!("canteen" Positional canteen)),
    (Level::DIGESTS, entry!("access" Positional access)),
    (Level::DIGESTS, entry!("access_extension" Positional
        |from| Some(&from.access).filter(|it| it.roles.is_upgraded)
            .map(|it| (&it.authenticators, &it.invited_until_us, &it.feeds)),
        |to, it| {
            (to.access.authenticators, to.access.invited_until_us, to.access.feeds) = it;
            to.access.roles.is_upgraded = true;
        })),
    (Level::DIGESTS, entry!("subsidies_underway" Positional
        |from| Some((&from.underway.matching, &from.claims.lists, &from.payouts.kept, &from.underway.drafting)),
        |to, it| (to.underway.matching, to.claims.lists, to.payouts.kept, to.underway.drafting) = it)),
    (Level::DIGESTS, entry!("forgotten" Positional forgotten)),
    (Level::DIGESTS, entry!("saved" Positional saved)),
    (Level::PRIVACY, entry!("event_kinds" Positional |from| Some(&from.kinds), |to, it| *to.features.kinds_mut() = it)),
    (Level::PRIVACY, entry!("samples" Positional |from| Some(&from.samples), |to, it| *to.features.samples_mut() = it)),
    (Level::DIGESTS, entry!("lake" Positional seals)),
    (Level::PRIVACY, entry!("settings" Positional underway.settings)),
    (Level::PRIVACY, entry!("erasures" Positional forgotten.erasures)),
    (Level::CITY, entry!("sources" Positional sources)),
    (Level::DIGESTS, entry!("time_zone" Positional |from| from.underway.settings.time_zone.as_ref(),
        |to, it| to.underway.settings.time_zone = Some(it))),
    (Level::CITY, entry!("identities" Positional identities)),
    (Level::CITY, entry!("imports" Positional imports)),
    (Level::CITY, entry!("register_past" Positional |from| Some(&from.past), |to, it| to.parts.rows.past = it)),
    (Level::CITY, entry!("benefits_owed" Positional
        |from| Some(&from.payouts).map(|it| (&from.claims.bases, &from.claims.dossiers, &from.underway.pending,
            it.is_upgraded, &it.placed, &it.payees, &it.reviews, &it.sealed, &it.funded_by, &it.recoveries,
            &it.decided, &it.written_off, &it.handled_by)),
        |to, read| {
            let it = &mut to.payouts;
            (to.claims.bases, to.claims.dossiers, to.underway.pending,
                it.is_upgraded, it.placed, it.payees, it.reviews, it.sealed, it.funded_by, it.recoveries,
                it.decided, it.written_off, it.handled_by) = read;
        })),
    (Level::CITY, entry!("packs" Positional saved.packs)),
    (Level::CITY, entry!("desk" Positional desk)),
    (Level::CITY, entry!("retention" Positional retention)),
    (Level::CITY, entry!("city" Positional |from| Some((&from.city, &from.claims.arrivals)),
        |to, it| (to.city, to.claims.arrivals) = it)),
    (Level::ATTRIBUTION, entry!("attribution" Tagged
        |from| Some(&from.parts.conditions).map(|it| (&it.bodies, &it.previous.dropped_totals, from.kinds.bodies)),
        |to, it| {
            let kept = &mut to.parts.conditions;
            (kept.bodies, kept.previous.dropped_totals, to.features.kinds_mut().bodies) = it;
        })),
    (Level::ATTRIBUTION, entry!("pauses" Tagged parts.conditions.pauses)),
    (Level::ATTRIBUTION, entry!("score_bases" Positional
        |from| from.parts.scores.all.as_ref().map(scores::LatestScores::bases),
        |to, it| to.parts.scores.all.get_or_insert_default().restore_bases(it))),
    (Level::ATTRIBUTION, entry!("sample_marks" Tagged |from| Some(&from.samples.marks),
        |to, it| to.features.samples_mut().marks = it)),
    (Level::DIGESTS, entry!("backfill" Positional
        |from| from.backfill.as_ref().map(|(job, side)| (job, bytes_of(side))),
        |to, (job, side)| to.features.restore_backfill(job, side).map_err(damaged)?)),
    (Level::DIGESTS, entry!("restore_hold" Tagged |from| from.payouts.restore_hold.as_ref(),
        |to, it| to.payouts.restore_hold = Some(it))),
    (Level::ATTRIBUTION, entry!("model_assignments" Tagged parts.model_assignments)),
    (Level::ATTRIBUTION, entry!("tasks" Tagged desk.tasks)),
    (Level::ATTRIBUTION, entry!("channels" Tagged desk.channels)),
    (Level::V1, entry!("device_states" Positional parts.conditions.states)),
    (Level::V1, entry!("case_positions" Tagged desk.positions)),
    (Level::V1, entry!("senders" Tagged sources.senders)),
    (Level::V1, entry!("source_progress" Tagged sources.progress)),
    (Level::V1, entry!("covers" Tagged desk.covers)),
    (Level::V1, entry!("check_ins" Tagged
        |from| Some((&from.parts.casework.linkage.check_in, &from.parts.casework.check_ins)),
        |to, it| (Arc::make_mut(&mut to.parts.casework.linkage).check_in, to.parts.casework.check_ins) = it)),
    (Level::V1, entry!("model_footprints" Tagged |from| Some(from.parts.registry.footprints()),
        |to, it| to.parts.registry.restore_footprints(it))),
    (Level::V1, entry!("restores" Tagged |from| Some((&from.parts.ledger.restores, from.imports.id_floor)),
        |to, it| (to.parts.ledger.restores, to.imports.id_floor) = it)),
    (Level::V1, entry!("successions" Tagged claims.bases.succeeded)),
    (Level::V1, entry!("sample_summaries" Positional |from| Some(&from.samples.summaries),
        |to, it| to.features.samples_mut().summaries = it)),
];

fn restore_readings(to: &mut Content, readings: Vec<(&str, &str)>) -> Result<()> {
    for (feed, reading) in readings {
        to.parts.feeds.set_reading(feed, reading).map_err(damaged)?;
    }
    Ok(())
}

pub(crate) fn find(name: &str) -> Option<&'static Entry> {
    TABLE.iter().map(|(_, entry)| entry).find(|it| it.name == name)
}

pub(crate) fn read_whole(from: &mut dyn Read) -> Result<Content> {
    let mut bytes = Vec::new();
    from.read_to_end(&mut bytes)?;
    let (parts, features) = postcard::take_from_bytes(&bytes).map_err(damaged)?;
    let features = Store::from_bytes(features).map_err(damaged)?;
    Ok(Content { parts, features, ..Content::default() })
}

pub(crate) fn write(state: &FrozenState, to: &mut dyn Write) -> Result<()> {
    if state.level == Level::FIRST {
        to.write_all(&[WHOLE])?;
        section::encode(&state.parts, to)?;
        return state.write_features(to);
    }
    to.write_all(&[SECTIONS])?;
    for (_, entry) in TABLE.iter().filter(|(since, _)| *since <= state.level) {
        (entry.write)(entry, state, to)?;
    }
    section::end(to)
}
