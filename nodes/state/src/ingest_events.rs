//! Events: deduplicated, folded into the features of device, dwelling and residents, and held
//! against the alert rules. The safety rules fire here, in the event's own log entry, without a model.

use super::admission::{Admission, admit};
use super::alarms::{self, Pending};
use super::attribution::{self, Owner};
use super::check_in::{self, Seen};
use super::doubts::{self, Compared, Doubt};
use super::findings::SeenFrom;
use super::last_packets;
use super::lookahead::{AHEAD, Coming};
use super::{Recent, Reply, State, Touch};
use crate::migrate::old;
use crate::unknown_devices::slot as device_slot;
use features::{DeviceId, LastPacket, Store};
use registers::{Directory, Hung};
use rules::{Novelty, Signal, is_replay, is_undated};
use schema::event::NO_SIGNAL;
use schema::table::Cell;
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
        Touch { entity, slot: slot as u32, kind_code: kind.code(), at_us, is_live }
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
            let Some(mut known) = coming.get(position % AHEAD).copied() else { continue };
            // Checked at the door; an event that slipped past an older door is left out everywhere.
            let is_known = |kind: &Kind| {
                !old::NO_DEVICE_ALARMS.applies(self.level) || kind.device_alarm().is_none()
            };
            let Some(kind) = known.kind.filter(is_known) else { continue };
            let is_record = self.features.kinds().fields(kind).is_some();
            if is_record && super::records::is_of_erased(self, event) {
                continue;
            }
            let identity = super::delivery::identify(self, event, kind, known.device);
            let identified = identity.as_ref().map(|it| it.apply(event));
            if let Some(event) = &identified {
                known.key = super::dedup::fingerprint(event.source, event.event_id);
            }
            let event = identified.as_ref().unwrap_or(event);
            let new_id = match admit(self, event, kind, known) {
                Admission::Duplicate => {
                    counts.duplicates += 1;
                    continue;
                }
                Admission::New => None,
                Admission::Conflict(id) => Some(id),
            };
            let is_copy = !is_record && super::copies::is_copy(self, event, kind, known.reading);
            let compared =
                Compared { is_conflict: new_id.is_some(), is_copy, ..Compared::default() };
            let renamed = new_id.as_ref().map(|id| EventRef { event_id: id, ..event.clone() });
            let counted = (renamed.as_ref().unwrap_or(event), kind);
            let doubt = if is_record {
                super::records::apply(self, at, counted.0, kind);
                Doubt::Absent
            } else {
                self.compare_event(at, counted, known.device, compared)
            };
            if !old::FAULTS_OPEN_AFTER_THE_BATCH.applies(self.level) {
                // A device's fault opens before the next event's case, however the events were batched.
                self.watch_rows(at);
            }
            if is_copy {
                counts.duplicates += 1;
                continue;
            }
            counts.id_conflicts += u32::from(compared.is_conflict);
            counts.accepted += 1;
            self.events_total += 1;
            counts.doubtful += u32::from(doubt.is_doubtful());
            counts.clock_behind += u32::from(doubt == Doubt::ClockBehind);
            if position >= shown_from && !is_record {
                self.recent.show(event);
            }
        }
        let IngestCounts { accepted, duplicates, .. } = counts;
        self.recent.count(self.clock_us, u64::from(accepted));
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
        compared: Compared,
    ) -> Doubt {
        if let Some(slot) = device.or_else(|| device_slot(self, event, kind)) {
            let registers = Directory { rows: &self.registers.rows, store: &self.features };
            let conditions = &mut self.monitor.conditions;
            rules::check_own_kind(conditions, slot as u32, (event, kind), registers);
        }
        let mut novelty = Novelty::AsSent;
        if !event.attributes.is_empty()
            && event.samples.is_none()
            && !old::TRUSTS_EVENTS.applies(self.level)
            && let Some(slot) = device.or_else(|| device_slot(self, event, kind))
        {
            let registers = Directory { rows: &self.registers.rows, store: &self.features };
            novelty =
                rules::novelty(&mut self.monitor.conditions, slot as u32, kind, event, registers);
        }
        let is_self_test = !old::NO_DEVICE_ALARMS.applies(self.level)
            && event.has(schema::marks::SELF_TEST)
            && (novelty == Novelty::SelfTest
                || !self.monitor.conditions.plan().is_alarm(kind, event.value));
        let is_unchanged = matches!(novelty, Novelty::NoChange | Novelty::RepeatedAlarm);
        let compared = Compared { is_unchanged, is_self_test, ..compared };
        match novelty {
            Novelty::NoChange | Novelty::SelfTest => {
                let beat = EventRef { kind: Kind::Heartbeat.as_str(), unit: "", ..event.clone() };
                self.count_event(at, (&beat, Kind::Heartbeat), device, compared)
            }
            Novelty::Increase(value) => {
                self.count_event(at, (&EventRef { value, ..event.clone() }, kind), device, compared)
            }
            Novelty::AsSent | Novelty::RepeatedAlarm => {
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
        let received = Received { event, kind, device, at_us, is_live };
        let (hangs, from) = self.locate(&received);
        let watch = from.filter(|_| event.samples.is_some()).map(|it| it.device);
        if let Some(slot) = watch {
            last_packets::before_packet(self, at, slot, event.device_id);
        }
        let (owner, mut signal) = attribution::attribute(self, at, (event, kind, at_us), from);
        if is_live
            && from.is_some_and(|it| {
                rules::check_data(&mut self.monitor.conditions, it.device, kind, event)
            })
        {
            signal = Signal::RulesOnly;
        }
        let slot = from.map(|it| it.device);
        if let Some(slot) = slot.filter(|_| is_live && event.samples.is_some()) {
            super::samples::check_reader(self, event, slot);
        }
        let recorded = super::samples::recorded_of(self, at, (event, kind), (slot, at_us, is_live));
        match (recorded.value, slot) {
            _ if signal != Signal::Measured || compared.is_copy => {}
            (Some(value), _) => self.fold(at, (&received, value), (&hangs, from), owner),
            // Aggregates count only recorded events, so that training sets agree with them.
            (None, slot) => {
                self.touches.extend(slot.map(|it| received.touch(EntityKind::Device, it as usize)));
            }
        }
        if let Some(slot) = watch.filter(|it| self.features.samples().is_summarized(*it))
            && (recorded.value.is_none() || !recorded.has_samples)
        {
            let dwelling = name_of(&self.features, &hangs).map(str::to_owned);
            last_packets::note(self, slot, (event, at_us), (dwelling, owner));
        }
        let kind = if signal == Signal::Missing { Kind::Heartbeat } else { kind };
        let received = Received { kind, ..received };
        let doubt =
            from.map_or(Doubt::Absent, |from| self.apply_rules(at, &received, from, compared));
        self.keep_samples(at, &received, &hangs, recorded.has_samples);
        let Some(value) = recorded.value.filter(|_| !compared.is_copy) else { return doubt };
        let quality = match quality {
            _ if signal != Signal::Measured => NO_SIGNAL,
            _ if compared.is_self_test => "self_test",
            Quality::Good | Quality::Backfill if doubt.is_doubtful() => "doubtful",
            _ if compared.is_unchanged && kind == Kind::Heartbeat => "no_change",
            _ if compared.is_conflict => "id_conflict",
            Quality::Good if matches!(hangs, Hangs::Nowhere) => "unknown_device",
            other => other.as_str(),
        };
        self.write_down(at, (event, value), quality, &hangs);
        if self.features.kinds().is_category(kind) {
            super::records::keep_text(self, at, event);
        }
        doubt
    }

    /// Shows an event to the rules and to the check-ins, and sees to it that an alarm has its result.
    #[inline]
    fn apply_rules(
        &mut self,
        at: At,
        received: &Received<'_>,
        from: SeenFrom,
        compared: Compared,
    ) -> Doubt {
        let Received { event, kind, at_us, is_live, .. } = *received;
        let changed_before = self.changes.cases.len();
        let is_air = attribution::is_air_pressure(self, event, kind);
        let is_unread = alarms::report_unread_field(self, at, event, from);
        let kind = if is_air || is_unread { Kind::Heartbeat } else { kind };
        let (mut seen_as, mut doubt) = (kind, Doubt::Absent);
        if !old::TRUSTS_EVENTS.applies(self.level) {
            doubt = doubts::assess(self, (event, kind), from, compared);
            if is_undated(event) && self.monitor.conditions.plan().is_movement(kind) {
                seen_as = Kind::Heartbeat;
            }
        }
        let is_past = self.monitor.conditions.is_past(at_us, self.clock_us);
        let mut alarm = Pending::of(self, event, kind, from, doubt);
        let is_of_now = alarm.take_if(|it| it.joins_flood(self, at)).is_some()
            || (is_past && self.watch_clock(at, (event, kind), from, doubt == Doubt::ClockBehind));
        if !is_of_now && !rules::is_too_old(&self.monitor.conditions, event, kind, self.clock_us) {
            let at_us = if doubt == Doubt::ClockStopped { self.clock_us } else { at_us };
            self.watch_event(at, (event, seen_as, at_us), from);
        }
        if let Some(alarm) = alarm {
            alarm.settle(self, at);
        }
        if event.has(schema::marks::STATE)
            && let Some(sight) = self.sight_of((event, kind, at_us), from)
        {
            let mut verdicts = Vec::new();
            self.monitor.conditions.apply_revocation(&sight, &mut verdicts);
            self.take_findings(at, verdicts);
        }
        if is_live || is_of_now {
            super::positions::attach(self, at, event, kind);
            let is_news = !compared.is_unchanged && !compared.is_self_test;
            let seen = Seen { event, kind, at_us, is_news, changed_before };
            if check_in::is_unasked_call(self, &seen) {
                let (event, kind) = (&EventRef { value: 1.0, ..event.clone() }, Kind::Help);
                self.watch_event(at, (event, kind, at_us), from);
                check_in::see(self, at, &Seen { event, kind, is_news: true, ..seen });
            } else {
                check_in::see(self, at, &seen);
            }
        }
        doubt
    }

    /// Keeps a packet's samples, or notes what a watch says about the ones before.
    #[inline]
    fn keep_samples(&mut self, at: At, received: &Received<'_>, hangs: &Hangs, is_recorded: bool) {
        let Received { event, kind, is_live, .. } = *received;
        if let Some(samples) = &event.samples {
            let dwelling = || name_of(&self.features, hangs).map_or(Cell::Null, Cell::text);
            let dwelling = is_recorded.then(dwelling);
            super::samples::record(self, at, event, samples, dwelling);
        } else if kind == Kind::Fall && event.value == 0.0 {
            super::samples::note_cancel(self, at, event);
        } else if kind == Kind::Fall && is_live {
            super::samples::keep_around_now(self, at, event.device_id, Some(event.event_time_us));
        }
    }

    /// Records the event that stands for the packets of a watch since its last one.
    pub(crate) fn record_last_packet(&mut self, at: At, device: u32, packet: &LastPacket) {
        let (event, kind) = (&EventRef::from(&packet.event), Kind::Acceleration);
        let received = Received { event, kind, device: None, at_us: packet.at_us, is_live: true };
        let hangs = packet.dwelling.as_deref().map_or(Hangs::Nowhere, |it| Hangs::Named(it.into()));
        let (from, touched) = (SeenFrom { device, home: None }, self.touches.len());
        self.fold(at, (&received, event.value), (&hangs, Some(from)), Owner::Wearer(packet.wearer));
        // Its samples were scored when they came.
        self.touches.truncate(touched);
        let quality = if packet.dwelling.is_some() { "good" } else { "unknown_device" };
        self.write_down(at, (event, event.value), quality, &hangs);
    }

    /// Shows the rules each alarm that has lasted too long for the self-test that its device reported.
    pub(crate) fn raise_overdue_alarms(&mut self, at: At) {
        let at_us = self.clock_us;
        while let Some(event) = self.monitor.conditions.states_mut().take_overdue_alarm(at_us) {
            let event = &EventRef::from(&event);
            let Some(kind) = self.monitor.conditions.plan().kinds.find(event.kind) else {
                continue;
            };
            let received = Received { event, kind, device: None, at_us, is_live: true };
            let (_, Some(from)) = self.locate(&received) else { continue };
            let registers = Directory { rows: &self.registers.rows, store: &self.features };
            let conditions = &mut self.monitor.conditions;
            rules::novelty(conditions, from.device, kind, event, registers);
            let reason = crate::case_texts::doubt_self_test();
            conditions.previous_mut().note_doubt(from.device, event.event_id, reason);
            self.watch_event(at, (event, kind, at_us), from);
            if let Some(alarm) = Pending::of(self, event, kind, from, Doubt::Noted) {
                alarm.settle(self, at);
            }
        }
    }

    /// Says which dwelling an event came from, and the slots that rules know it by.
    fn locate(&mut self, received: &Received<'_>) -> (Hangs, Option<SeenFrom>) {
        let slot = received.device.or_else(|| device_slot(self, received.event, received.kind));
        let Self { features, registers, places, .. } = self;
        let (device, homes) = (received.event.device_id, registers.homes());
        let from = |home| slot.map(|slot| SeenFrom { device: slot as u32, home });
        if features.takes(received.at_us, received.event.value)
            && let Some(slot) = slot
        {
            match places.of_device(slot, device, homes, features) {
                Hung::Nowhere => return (Hangs::Nowhere, from(None)),
                Hung::In(home, place) if !place.is_partial => {
                    return (Hangs::At(home), from(Some(home)));
                }
                Hung::In(..) | Hung::Unplaced => {}
            }
        }
        let Some(dwelling) = homes.dwelling_of_device(device) else {
            return (Hangs::Nowhere, from(None));
        };
        let home = features.slot(EntityKind::Dwelling, dwelling).map(|slot| slot as u32);
        (Hangs::Named(dwelling.into()), from(home))
    }

    /// Updates the features of the device, of the reading's owner and of the dwelling.
    fn fold(
        &mut self,
        at: At,
        (received, value): (&Received<'_>, f64),
        (hangs, from): (&Hangs, Option<SeenFrom>),
        owner: Owner,
    ) {
        let Received { event, kind, at_us, .. } = *received;
        let (moved, is_replay) =
            ((at.index, self.monitor.rules.score_interval_us()), is_replay(event));
        // A view may be pushed while a reading waits for its time, and a backfill leaves such readings out.
        let waits = at_us > self.clock_us && !old::EARLY_READINGS_DO_NOT_WAIT.applies(self.level);
        let device = if old::READINGS_BELONG_TO_HOMES.applies(self.level) {
            DeviceId::UNKNOWN
        } else {
            DeviceId::of(event.device_id)
        };
        let Self { features, registers, places, scoring, touches, .. } = self;
        let mut record = |features: &mut Store, entity, slot: usize| {
            features.record_from(device, (entity, slot), kind, at_us, value);
            touches.push(received.touch(entity, slot));
            if entity == EntityKind::Resident {
                scoring.scores.touch(slot, moved, is_replay);
            }
        };
        if let Some(from) = from.filter(|_| features.takes(at_us, value)) {
            record(features, EntityKind::Device, from.device as usize);
        }
        match (owner, hangs) {
            (Owner::Wearer(Some(slot)), _) => record(features, EntityKind::Resident, slot as usize),
            (Owner::Home, Hangs::At(home)) => {
                for slot in places.residents(*home) {
                    record(features, EntityKind::Resident, *slot as usize);
                }
            }
            (Owner::Home, Hangs::Named(dwelling)) => {
                for resident in registers.homes().residents_of_dwelling(dwelling) {
                    let slot = if features.takes(at_us, value) {
                        features.slot(EntityKind::Resident, resident)
                    } else {
                        features.find(EntityKind::Resident, resident)
                    };
                    if let Some(slot) = slot {
                        record(features, EntityKind::Resident, slot);
                    }
                }
            }
            (Owner::Wearer(None), _) | (Owner::Home, Hangs::Nowhere) => {}
        }
        let home = match hangs {
            Hangs::Nowhere => None,
            Hangs::At(slot) => Some(*slot as usize),
            Hangs::Named(dwelling) => features.find(EntityKind::Dwelling, dwelling),
        };
        if let Some(slot) = home.filter(|_| waits || features.wants(EntityKind::Dwelling)) {
            record(features, EntityKind::Dwelling, slot);
        }
    }

    fn write_down(
        &mut self,
        at: At,
        (event, value): (&EventRef<'_>, f64),
        quality: &str,
        hangs: &Hangs,
    ) {
        let dwelling = name_of(&self.features, hangs);
        self.changes.event(&EventRow {
            source: event.source,
            event_id: event.event_id,
            device_id: event.device_id,
            dwelling_id: dwelling,
            event_time_us: event.event_time_us,
            kind: event.kind,
            value,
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
