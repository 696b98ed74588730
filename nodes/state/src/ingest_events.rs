//! Events: deduplicated, folded into the features of device, dwelling and residents, and held
//! against the alert rules. The safety rules fire here, in the event's own log entry, without a model.

use super::admission::{Admission, admit};
use super::doubts::{self, Compared, Doubt};
use super::findings::SeenFrom;
use super::lookahead::{AHEAD, Coming};
use super::{Level, Recent, Reply, State, Touch};
use features::Store;
use registers::Hung;
use rules::{Novelty, is_replay, is_undated};
use schema::{At, EntityKind, EventRef, EventRow, Kind, Quality, effective_time_us};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::sync::Arc;

/// What became of the events of one command.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IngestCounts {
    pub accepted: u32,
    pub duplicates: u32,
    /// Accepted events whose id was known with other content.
    pub id_conflicts: u32,
    /// Accepted alarms with a wrong envelope.
    pub doubtful: u32,
    /// Those of them that count at their receipt although their time is too old to raise a case.
    pub clock_behind: u32,
}

impl IngestCounts {
    /// `None` for the reply to another command.
    pub fn of(reply: &Reply) -> Option<Self> {
        match *reply {
            Reply::Ingested { accepted, duplicates } => {
                Some(Self { accepted, duplicates, ..Self::default() })
            }
            Reply::IngestedWithFaults(counts) => Some(counts),
            _ => None,
        }
    }
}

/// An event with what the log says of it.
struct Received<'a> {
    event: &'a EventRef<'a>,
    kind: Kind,
    /// The device's slot, where it is known already.
    device: Option<usize>,
    /// The time that windows and rules go by.
    at_us: i64,
    is_live: bool,
}

impl Received<'_> {
    fn touch(&self, entity: EntityKind, slot: usize) -> Touch {
        let Self { kind, at_us, is_live, .. } = *self;
        Touch { entity, slot: slot as u32, kind, at_us, is_live }
    }
}

/// Which dwelling an event is from.
enum Hangs {
    Nowhere,
    /// By its slot.
    At(u32),
    Named(Arc<str>),
}

impl State {
    /// The events of one command or of several, each up to one of the `ends`; a reply to each.
    pub fn ingest_events(&mut self, at: At, events: &[EventRef<'_>], ends: &[usize]) -> Vec<Reply> {
        self.changes.expect_events(events.len());
        let mut coming = Vec::with_capacity(events.len().min(AHEAD));
        let mut from = 0;
        let each = |end: &usize| {
            let positions = std::mem::replace(&mut from, *end)..*end;
            self.ingest_some(at, events, positions, &mut coming)
        };
        ends.iter().map(each).collect()
    }

    fn ingest_some(
        &mut self,
        at: At,
        events: &[EventRef<'_>],
        positions: Range<usize>,
        coming: &mut Vec<Coming>,
    ) -> Reply {
        let mut counts = IngestCounts::default();
        let shown_from = events.len().saturating_sub(Recent::EVENTS_KEPT);
        for position in positions {
            let Some(event) = events.get(position) else { break };
            if position % AHEAD == 0 {
                let next = events.get(position..).unwrap_or_default();
                self.look_ahead(next.get(..AHEAD).unwrap_or(next), coming);
            }
            let Some(known) = coming.get(position % AHEAD).copied() else { continue };
            // Checked at the door; an event that slipped past an older door is left out everywhere.
            let Some(kind) = known.kind else { continue };
            let doubt = match admit(self, event, kind, known) {
                Admission::Duplicate => {
                    counts.duplicates += 1;
                    continue;
                }
                Admission::New => self.compare_event(at, (event, kind), known.device, false),
                Admission::Conflict(id) => {
                    counts.id_conflicts += 1;
                    let renamed = EventRef { event_id: &id, ..event.clone() };
                    self.compare_event(at, (&renamed, kind), known.device, true)
                }
            };
            counts.accepted += 1;
            counts.doubtful += u32::from(doubt != Doubt::Absent);
            counts.clock_behind += u32::from(doubt == Doubt::ClockBehind);
            if position >= shown_from {
                self.recent.show(event);
            }
        }
        let IngestCounts { accepted, duplicates, .. } = counts;
        self.recent.count(self.clock_us, u64::from(accepted));
        self.events_total += u64::from(accepted);
        if counts.id_conflicts + counts.doubtful > 0 {
            return Reply::IngestedWithFaults(counts);
        }
        Reply::Ingested { accepted, duplicates }
    }

    /// Counts a new event: a state or a running total by how it differs from the previous one.
    #[inline]
    fn compare_event(
        &mut self,
        at: At,
        (event, kind): (&EventRef<'_>, Kind),
        device: Option<usize>,
        is_conflict: bool,
    ) -> Doubt {
        let mut novelty = Novelty::AsSent;
        if !event.attributes.is_empty()
            && event.samples.is_none()
            && self.level >= Level::INTEGRITY
            && let Some(slot) =
                device.or_else(|| self.features.slot(EntityKind::Device, event.device_id))
        {
            let (at_us, _) = effective_time_us(event.event_time_us, self.clock_us);
            novelty =
                self.monitor.conditions.previous_mut().compare(slot as u32, kind, event, at_us);
        }
        let compared = Compared { is_conflict, is_unchanged: novelty == Novelty::NoChange };
        match novelty {
            Novelty::NoChange if !self.monitor.conditions.plan().is_alarm_state(kind, event) => {
                let beat = EventRef { kind: Kind::Heartbeat.as_str(), unit: "", ..event.clone() };
                self.count_event(at, (&beat, Kind::Heartbeat), device, compared)
            }
            Novelty::Increase(value) => {
                self.count_event(at, (&EventRef { value, ..event.clone() }, kind), device, compared)
            }
            Novelty::AsSent | Novelty::NoChange => {
                self.count_event(at, (event, kind), device, compared)
            }
        }
    }

    fn count_event(
        &mut self,
        at: At,
        (event, kind): (&EventRef<'_>, Kind),
        device: Option<usize>,
        compared: Compared,
    ) -> Doubt {
        let (at_us, quality) = effective_time_us(event.event_time_us, self.clock_us);
        let is_past = self.monitor.conditions.is_past(at_us, self.clock_us);
        let is_live = !is_past && !is_replay(event);
        let (hangs, from) = self.fold(at, &Received { event, kind, device, at_us, is_live });
        let mut doubt = Doubt::Absent;
        if let Some(from) = from {
            let mut seen_as = kind;
            if self.level >= Level::INTEGRITY {
                doubt = doubts::assess(self, (event, kind), from, compared);
                if is_undated(event) && self.monitor.conditions.plan().is_movement(kind) {
                    seen_as = Kind::Heartbeat;
                }
            }
            let is_of_now =
                is_past && self.watch_clock(at, (event, kind), from, doubt == Doubt::ClockBehind);
            if !is_of_now && quality != Quality::Backfill {
                let at_us = if doubt == Doubt::ClockStopped { self.clock_us } else { at_us };
                self.watch_event(at, (event, seen_as, at_us), from);
            }
        }
        if let Some(samples) = &event.samples {
            super::samples::record(self, at, event, samples);
        }
        let quality = match quality {
            Quality::Good | Quality::Backfill if doubt != Doubt::Absent => "doubtful",
            _ if compared.is_unchanged && kind == Kind::Heartbeat => "no_change",
            _ if compared.is_conflict => "id_conflict",
            Quality::Good if matches!(hangs, Hangs::Nowhere) => "unknown_device",
            other => other.as_str(),
        };
        self.write_down(at, event, quality, &hangs);
        doubt
    }

    /// Updates the features of all that the event concerns; says which dwelling it came from, and the
    /// slots that rules know it by.
    fn fold(&mut self, at: At, received: &Received<'_>) -> (Hangs, Option<SeenFrom>) {
        let (hangs, from) = self.fold_people(at, received);
        // A view may be pushed while a reading waits for its time, and a backfill leaves such readings out.
        let waits = received.at_us > self.clock_us && self.level >= Level::STREAM_SCORING;
        if !self.features.wants(EntityKind::Dwelling) && !waits {
            return (hangs, from);
        }
        let slot = match &hangs {
            Hangs::Nowhere => None,
            Hangs::At(slot) => Some(*slot as usize),
            Hangs::Named(dwelling) => self.features.slot(EntityKind::Dwelling, dwelling),
        };
        if let Some(slot) = slot {
            let Received { event, kind, at_us, .. } = *received;
            self.features.record_at(EntityKind::Dwelling, slot, kind, at_us, event.value);
            self.touches.push(received.touch(EntityKind::Dwelling, slot));
        }
        (hangs, from)
    }

    fn fold_people(&mut self, at: At, received: &Received<'_>) -> (Hangs, Option<SeenFrom>) {
        let Received { event, kind, at_us, .. } = *received;
        let (device, value) = (event.device_id, event.value);
        let moved = (at.index, self.monitor.rules.score_interval_us());
        let is_replay = is_replay(event);
        let Self { features, registers, places, scoring, touches, .. } = self;
        let (homes, scores) = (registers.homes(), &mut scoring.scores);
        let slot = received.device.or_else(|| features.slot(EntityKind::Device, device));
        let mut from = slot.map(|slot| SeenFrom { device: slot as u32, home: None });
        if features.takes(at_us, value)
            && let Some(slot) = slot
        {
            features.record_at(EntityKind::Device, slot, kind, at_us, value);
            touches.push(received.touch(EntityKind::Device, slot));
            match places.of_device(slot, device, homes, features) {
                Hung::Nowhere => return (Hangs::Nowhere, from),
                Hung::In(home, place) if !place.is_partial => {
                    for slot in &place.residents {
                        let slot = *slot as usize;
                        features.record_at(EntityKind::Resident, slot, kind, at_us, value);
                        scores.touch(slot, moved, is_replay);
                        touches.push(received.touch(EntityKind::Resident, slot));
                    }
                    from = from.map(|from| SeenFrom { home: Some(home), ..from });
                    return (Hangs::At(home), from);
                }
                Hung::In(..) | Hung::Unplaced => {}
            }
        }
        let Some(dwelling) = homes.dwelling_of_device(device) else {
            return (Hangs::Nowhere, from);
        };
        for resident in homes.residents_of_dwelling(dwelling) {
            features.record(EntityKind::Resident, resident, kind, at_us, value);
            if let Some(slot) = features.find(EntityKind::Resident, resident) {
                scores.touch(slot, moved, is_replay);
                touches.push(received.touch(EntityKind::Resident, slot));
            }
        }
        let home = features.slot(EntityKind::Dwelling, dwelling).map(|slot| slot as u32);
        (Hangs::Named(dwelling.into()), from.map(|from| SeenFrom { home, ..from }))
    }

    fn write_down(&mut self, at: At, event: &EventRef<'_>, quality: &str, hangs: &Hangs) {
        let dwelling = name_of(&self.features, hangs);
        self.changes.event(&EventRow {
            source: event.source,
            event_id: event.event_id,
            device_id: event.device_id,
            dwelling_id: dwelling,
            event_time_us: event.event_time_us,
            kind: event.kind,
            value: event.value,
            unit: event.unit,
            quality,
            received_us: self.clock_us,
            boot_id: event.boot_id,
            seq: event.seq,
            log_index: at.index,
        });
    }
}

fn name_of<'a>(features: &'a Store, hangs: &'a Hangs) -> Option<&'a str> {
    match hangs {
        Hangs::Nowhere => None,
        Hangs::At(slot) => Some(features.key(EntityKind::Dwelling, *slot as usize)),
        Hangs::Named(dwelling) => Some(dwelling),
    }
}
