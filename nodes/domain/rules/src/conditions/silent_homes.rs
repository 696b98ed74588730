//! Many homes that send nothing for longer than they usually do are one outage. This needs no heartbeats.
//!
//! All homes are counted in one pass, and only when a silent home's case is due.

use super::device::Life;
use super::engine::Conditions;
use super::groups::Group;
use super::hours::{DAY_US, HOUR_US};
use super::pauses::{self, Cause, Contact};
use super::tick;
use super::verdict::{Spot, Verdict, What};
use crate::messages;
use imbl::OrdMap;
use registers::Directory;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A home that has been silent for longer is not counted.
const GONE_US: i64 = 7 * DAY_US;
/// A home that fell silent so much earlier than most did not fall silent with them.
const TOGETHER_US: i64 = 18 * HOUR_US;
/// A count is reused for a tick for each so many homes: five minutes for 300,000.
const HOMES_PER_TICK: usize = 250;
/// A group is suspect if at most one home in so many still sends.
const SUSPECT_ONE_IN: usize = 20;
/// How many homes one step looks at after an outage, so that a district's return does not hold up alarms.
const RESUMED_AT_ONCE: u32 = 4_096;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Outage {
    group: Arc<str>,
    homes: u32,
    returned: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Census {
    /// The tick from which homes are counted again.
    pub(super) next: u32,
    /// Groups that are silent, but not yet for unusually long, with the time of their last event.
    suspects: OrdMap<Arc<str>, i64>,
    pub outages: OrdMap<u32, Outage>,
    /// Outages that are over, with the first home that may still have to be resumed.
    ending: OrdMap<u32, u32>,
}

/// The homes of one group.
#[derive(Clone, Debug, Default)]
struct Tally {
    sending: usize,
    silent: Vec<Silent>,
}

#[derive(Clone, Copy, Debug)]
struct Silent {
    slot: u32,
    since_us: i64,
    is_overdue: bool,
}

fn silent_since_us(contact: &Contact) -> i64 {
    tick::to_us(contact.heard.max(contact.ended))
}

/// After how long without an event a home is silent: an hour, or less under very short limits.
fn silent_after_us(conditions: &Conditions) -> i64 {
    conditions.plan.idle.iter().map(|plan| plan.limit_us / 6).fold(HOUR_US, i64::min)
}

/// Whether a silence is well beyond the home's longest at this hour. Without a baseline the night is left out.
fn is_overdue(conditions: &Conditions, slot: u32, (since_us, at_us): (i64, i64)) -> bool {
    let (hours, least_us) = (&conditions.plan.hours, 3 * silent_after_us(conditions));
    let home = conditions.kept.homes.get(slot as usize);
    let Some(home) = home.filter(|_| at_us - since_us >= least_us) else { return false };
    if since_us - tick::to_us(home.since) >= 3 * DAY_US {
        let usual_us = home.habit.usual_us(hours.hour(at_us));
        return at_us - since_us > usual_us.min(DAY_US) + silent_after_us(conditions);
    }
    let limits = conditions.plan.idle.iter().map(|it| it.ends_us(hours, since_us, it.limit_us));
    limits.fold(hours.after_day_time(since_us, 6 * HOUR_US), i64::min) <= at_us
}

fn groups_of(conditions: &Conditions, contact: &Contact) -> impl Iterator<Item = Group> + use<> {
    let device = conditions.kept.devices.get(contact.device as usize).copied().unwrap_or_default();
    // Only the buildings of monitored devices are known after a restart.
    let slot = if device.life() == Life::New { u32::MAX } else { contact.device };
    conditions.groups.of(slot, device.gateway)
}

/// Pauses the homes of every outage. Returns when to ask again if it is too early to tell for this home.
pub(super) fn look_for_outage(
    conditions: &mut Conditions,
    slot: u32,
    registers: Directory<'_>,
    out: &mut Vec<Verdict>,
) -> Option<u32> {
    let (now_us, contact) = (conditions.kept.now_us, conditions.kept.pauses.contact(slot));
    let (since_us, silent_us) = (silent_since_us(&contact), silent_after_us(conditions));
    if contact.pause().is_some() || !(silent_us..GONE_US).contains(&(now_us - since_us)) {
        return None;
    }
    conditions.follow_grids(registers);
    if tick::floor(now_us) >= conditions.kept.pauses.census.next {
        count_homes(conditions, out);
    }
    let suspects = &conditions.kept.pauses.census.suspects;
    let mut names = groups_of(conditions, &contact)
        .map(|it| conditions.groups.name(it, &conditions.kept.gateways));
    // A home that was unusually silent while the others still sent has a cause of its own.
    let is_with_others = |last_us: &i64| !is_overdue(conditions, slot, (since_us, *last_us));
    names
        .any(|name| suspects.get(&name).is_some_and(is_with_others))
        .then(|| tick::floor(now_us + silent_us / 12) + 1)
}

/// The groups with enough silent homes, the widest first.
fn tallies(conditions: &Conditions) -> Vec<(Arc<str>, Tally)> {
    let (now_us, silent_us) = (conditions.kept.now_us, silent_after_us(conditions));
    let mut tallies: [Vec<Tally>; 4] = Default::default();
    let mut large = Vec::new();
    let homes = conditions.kept.pauses.contacts.iter().zip(conditions.kept.homes.iter());
    for (slot, (contact, home)) in (0..).zip(homes) {
        let since_us = silent_since_us(contact);
        if home.moved == 0 || contact.pause().is_some() || now_us - since_us >= GONE_US {
            continue;
        }
        let silent = (now_us - since_us >= silent_us).then(|| Silent {
            slot,
            since_us,
            is_overdue: is_overdue(conditions, slot, (since_us, now_us)),
        });
        for group in groups_of(conditions, contact) {
            let (width, number) = group.position();
            registers::extend_to(&mut tallies[width], number + 1, Tally::default());
            let tally = &mut tallies[width][number];
            tally.sending += usize::from(silent.is_none());
            tally.silent.extend(silent);
            if silent.is_some() && tally.silent.len() == conditions.plan.outage.at_least as usize {
                large.push(group);
            }
        }
    }
    // The sort is stable, and so does not depend on how this node numbers the groups.
    large.sort_by_key(|group| group.position().0);
    let take = |group: Group| {
        let (width, number) = group.position();
        (
            conditions.groups.name(group, &conditions.kept.gateways),
            std::mem::take(&mut tallies[width][number]),
        )
    };
    large.into_iter().map(take).collect()
}

fn count_homes(conditions: &mut Conditions, out: &mut Vec<Verdict>) {
    let (plan, pauses) = (conditions.plan.outage, &mut conditions.kept.pauses);
    let reused = (pauses.contacts.len() / HOMES_PER_TICK) as u32;
    pauses.census.next = tick::floor(conditions.kept.now_us) + reused + 1;
    pauses.census.suspects.clear();
    // The smaller groups within a suspect one wait for its result, so that there is one outage.
    let mut waits = vec![false; pauses.contacts.len()];
    for (group, Tally { sending, mut silent }) in tallies(conditions) {
        silent.retain(|home| !waits[home.slot as usize]);
        if silent.len() < plan.at_least as usize {
            continue;
        }
        let middle = silent.len() / 2;
        let median_us = silent.select_nth_unstable_by_key(middle, |it| it.since_us).1.since_us;
        silent.retain(|home| home.since_us >= median_us - TOGETHER_US);
        let all = sending + silent.len();
        let overdue = silent.iter().filter(|home| home.is_overdue).count();
        if overdue as u64 * 10_000 >= all as u64 * plan.share {
            silent.sort_unstable_by_key(|home| home.slot);
            begin_outage(conditions, group, (&silent, all), out);
        } else if sending * SUSPECT_ONE_IN <= all {
            let last_us = silent.iter().map(|home| home.since_us).fold(0, i64::max);
            conditions.kept.pauses.census.suspects.insert(group, last_us);
        } else {
            continue;
        }
        for home in silent {
            waits[home.slot as usize] = true;
        }
    }
}

fn begin_outage(
    conditions: &mut Conditions,
    group: Arc<str>,
    (silent, all): (&[Silent], usize),
    out: &mut Vec<Verdict>,
) {
    // Missing heartbeats may have shown the same outage already, under another name.
    let is_same = |name: &&Arc<str>| {
        let other = conditions.groups.named(name);
        let mut contacts = silent.iter().map(|home| conditions.kept.pauses.contact(home.slot));
        contacts.all(|contact| groups_of(conditions, &contact).any(|own| Some(own) == other))
    };
    let group = conditions.kept.silences.keys().find(is_same).cloned().unwrap_or(group);
    let known = outage_of(conditions, &group);
    let Census { outages, ending, .. } = &mut conditions.kept.pauses.census;
    let last = outages.keys().chain(ending.keys()).max();
    let number = known.unwrap_or(last.map_or(0, |last| last + 1));
    let new = Outage { group: Arc::clone(&group), homes: 0, returned: 0 };
    outages.entry(number).or_insert(new).homes += silent.len() as u32;
    for home in silent {
        pauses::pause(conditions, home.slot, Cause::Outage(number), tick::floor(home.since_us));
    }
    let what = What::Fire {
        severity: conditions.plan.grades.outage.severity,
        level: conditions.plan.grades.outage.level,
        event_us: 0,
        evidence: Vec::new(),
        devices: Vec::new(),
        reason: messages::homes_silent_together(silent.len(), all, group.to_string()),
    };
    let alert = Arc::clone(&conditions.plan.words.outage);
    out.push(Verdict { alert, spot: Spot::Group(group), what });
}

fn outage_of(conditions: &Conditions, group: &str) -> Option<u32> {
    let mut outages = conditions.kept.pauses.census.outages.iter();
    outages.find(|(_, outage)| *outage.group == *group).map(|(number, _)| *number)
}

/// One of its homes is back. The outage is over when half are.
pub(super) fn leave_outage(conditions: &mut Conditions, number: u32, out: &mut Vec<Verdict>) {
    let Some(outage) = conditions.kept.pauses.census.outages.get_mut(&number) else { return };
    outage.returned += 1;
    if outage.returned * 2 >= outage.homes {
        let (group, alert) = (Arc::clone(&outage.group), Arc::clone(&conditions.plan.words.outage));
        resume_homes_of(conditions, &group);
        out.push(Verdict { alert, spot: Spot::Group(group), what: What::Over });
    }
}

/// Ends a group's outage. Homes that stay silent get their own cases, or are the next outage.
pub(super) fn resume_homes_of(conditions: &mut Conditions, group: &str) {
    let Some(number) = outage_of(conditions, group) else { return };
    conditions.kept.pauses.census.outages.remove(&number);
    conditions.kept.pauses.census.ending.insert(number, 0);
    resume_next_homes(conditions);
}

/// One step of resuming the homes of outages that are over.
pub(super) fn resume_next_homes(conditions: &mut Conditions) {
    let kept = &mut conditions.kept.pauses;
    let Some(&(number, from)) = kept.census.ending.get_min() else { return };
    let (to, homes) = (from + RESUMED_AT_ONCE, kept.contacts.len() as u32);
    if to < homes {
        kept.census.ending.insert(number, to);
    } else {
        kept.census.ending.remove(&number);
    }
    for slot in from..to.min(homes) {
        if conditions.kept.pauses.contact(slot).pause() == Some(Cause::Outage(number)) {
            pauses::resume(conditions, slot, tick::floor(conditions.kept.now_us));
        }
    }
}
