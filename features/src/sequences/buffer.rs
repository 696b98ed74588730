//! Raw samples in memory. They are replicated state, so a new leader scores what the old one did not.
//!
//! A packet first stays in the backlog, by time of receipt. After that it stays only while the newest window of
//! its entity needs it, in that entity's tail. Acceleration is also dropped when its retention ends.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::last_packets::LastPackets;
use super::marks::SampleMarks;
use super::packet::{End, Packet, Sample, merge};
use super::summaries::SampleSummaries;
use crate::aggregates::summary::Reading;
use crate::views::view::FeatureView;
use schema::calendar::{MINUTE_US, SetBack};
use schema::samples::AXES;
use schema::{At, EntityKind, Kind, Kinds, Refusal, fixed};

/// How long a scorer may lag and still see every window, unless the backlog fills first.
const BACKLOG_US: i64 = 5 * MINUTE_US;
const BACKLOG_BYTES_MAX: usize = 32 << 20;
/// Of one entity and kind.
pub(crate) const TAIL_BYTES_MAX: usize = 2 << 20;
const RETENTION_DEFAULT_S: u32 = 86_400;
const RETENTION_MAX_S: u32 = 30 * 86_400;
const SECOND_US: i64 = 1_000_000;

/// The codes of an entity type and of a kind.
type Signal = (u8, u16);
/// A signal and the slot of its entity.
pub(super) type Owner = (Signal, u32);
/// The owner, the time of the first sample and the packet's number.
type PacketKey = (Owner, i64, u64);

pub(super) const ACCELERATION: Signal = signal(EntityKind::Device, Kind::Acceleration);

pub(super) const fn signal(entity: EntityKind, kind: Kind) -> Signal {
    (entity as u8, kind.code())
}

/// Declared kinds beyond the first 64 share the bits of those.
const fn bit_of(kind: Kind) -> u128 {
    1 << if kind.code() < 128 { kind.code() } else { 64 + kind.code() % 64 }
}

/// What the views in force need of a signal.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Need {
    reach_us: i64,
    /// The reach up to which recorded readings are here too. Anything longer waits for a backfill.
    filled_us: i64,
}

/// The summary of one owner's packets.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Track {
    newest: Option<End>,
    /// The newest packet that was evicted although the warehouse still has it.
    evicted: Option<End>,
    /// The duration of the longest packet: how far back a search by time has to begin.
    longest_us: i64,
    /// Packets that have left the backlog, in order of receipt, with their ends and sizes.
    tail: Vec<(PacketKey, End, usize)>,
}

/// The samples that sequence features read. Cheap to clone.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SampleBuffer {
    needs: BTreeMap<Signal, Need>,
    /// A bit for each kind with one value in `needs`: all that most events look at.
    needed_kinds: u128,
    packets: OrdMap<PacketKey, Arc<Packet>>,
    tracks: OrdMap<Owner, Arc<Track>>,
    /// By packet number, which is the order of receipt.
    backlog: OrdMap<u64, PacketKey>,
    backlog_bytes: usize,
    /// The time spans of the backlog's packets, by owner, log index and packet number.
    arrivals: OrdMap<(Owner, u64, u64), (i64, i64)>,
    pub(super) next_number: u64,
    log_index: u64,
    pub(super) now_us: i64,
    retention_s: Option<u32>,
    expired_before_us: i64,
    last_acceleration_us: Option<i64>,
    /// Stored in a snapshot section of its own.
    #[serde(skip)]
    pub marks: SampleMarks,
    /// Stored in a snapshot section of its own.
    #[serde(skip)]
    pub summaries: SampleSummaries,
    /// Stored in a snapshot section of its own.
    #[serde(skip)]
    pub last_packets: LastPackets,
}

impl SampleBuffer {
    /// How long raw acceleration is kept after its receipt.
    pub fn retention_s(&self) -> u32 {
        self.retention_s.unwrap_or(RETENTION_DEFAULT_S)
    }

    pub fn set_retention_s(&mut self, seconds: u32) -> Result<(), Refusal> {
        if !(1..=RETENTION_MAX_S).contains(&seconds) {
            let problem =
                format!("a retention of {seconds} s is not possible: give 1 s to 30 days");
            return Err(Refusal::invalid(problem));
        }
        self.retention_s = Some(seconds);
        Ok(())
    }

    /// Acceleration received before this time is gone.
    pub fn expired_before_us(&self) -> i64 {
        self.expired_before_us
    }

    /// Begins a log entry. Returns a time if the warehouse has to delete the samples received before it.
    pub fn advance(&mut self, at: At) -> Option<i64> {
        (self.log_index, self.now_us) = (at.index, at.time_us);
        self.trim_backlog(at.time_us - BACKLOG_US);
        self.last_acceleration_us.filter(|last_us| *last_us >= self.expired_before_us)?;
        // Deleting costs the warehouse a statement, so the limit moves in steps.
        let retention_us = i64::from(self.retention_s()) * SECOND_US;
        let step_us = (retention_us / 10).clamp(SECOND_US, 10 * MINUTE_US);
        let before_us = (at.time_us - retention_us).div_euclid(step_us) * step_us;
        if before_us <= self.expired_before_us {
            return None;
        }
        self.expired_before_us = before_us;
        self.remove_received_before(ACCELERATION, before_us);
        Some(before_us)
    }

    /// Drops all samples if any was received at a time that now lies ahead: it would hide those that come.
    pub(crate) fn set_back(&mut self, back: SetBack) {
        if self.packets.values().any(|packet| packet.received_us > back.to_us) {
            for signal in self.needs.keys().copied().chain([ACCELERATION]).collect::<Vec<_>>() {
                self.remove_received_before(signal, i64::MAX);
            }
        }
        let kept_from_us = back.to_us - i64::from(self.retention_s()) * SECOND_US;
        self.expired_before_us = self.expired_before_us.min(kept_from_us);
        self.now_us = back.to_us;
        self.summaries.set_back(back);
    }

    /// Keeps what these views need.
    pub(crate) fn serve(&mut self, views: &[&FeatureView], kinds: &Kinds) {
        let before = std::mem::take(&mut self.needs);
        self.needed_kinds = 0;
        for view in views {
            for (name, sequence) in view.sequence_kinds() {
                let Some(kind) = kinds.resolve(name) else { continue };
                let signal = signal(view.entity(), kind);
                let need = self.needs.entry(signal).or_insert(Need { reach_us: 0, filled_us: 0 });
                need.reach_us = need.reach_us.max(sequence.reach_us());
                if signal == ACCELERATION {
                    // It is kept whether or not a view reads it.
                    need.filled_us = need.reach_us;
                } else {
                    self.needed_kinds |= bit_of(kind);
                    need.filled_us =
                        before.get(&signal).map_or(0, |old| old.filled_us).min(need.reach_us);
                }
            }
        }
        for signal in before.into_keys() {
            if signal != ACCELERATION && !self.needs.contains_key(&signal) {
                self.remove_received_before(signal, i64::MAX);
            }
        }
    }

    /// The signals that lack recorded readings, each with its reach.
    pub(super) fn awaiting_backfill(&self) -> impl Iterator<Item = (Signal, i64)> {
        let waiting = self.needs.iter().filter(|(_, need)| need.filled_us < need.reach_us);
        waiting.map(|(signal, need)| (*signal, need.reach_us))
    }

    pub(crate) fn mark_backfilled(&mut self) {
        for need in self.needs.values_mut() {
            need.filled_us = need.reach_us;
        }
    }

    /// Whether the sequences of a view have the readings from before its push.
    pub(crate) fn has_history(&self, view: &FeatureView, kinds: &Kinds) -> bool {
        view.sequence_kinds().all(|(name, sequence)| {
            kinds.resolve(name).is_some_and(|kind| {
                self.is_filled(signal(view.entity(), kind), sequence.reach_us())
            })
        })
    }

    /// How far back the views in force need a kind.
    pub(crate) fn reach_us(&self, entity: EntityKind, kind: Kind) -> i64 {
        self.needs.get(&signal(entity, kind)).map_or(0, |need| need.reach_us)
    }

    pub(super) fn is_filled(&self, signal: Signal, reach_us: i64) -> bool {
        self.needs.get(&signal).is_some_and(|need| need.filled_us >= reach_us)
    }

    /// Adds a reading from the warehouse. It bypasses the backlog, so no scorer takes it for new.
    pub(super) fn add_recorded(&mut self, owner: Owner, Reading { at_us, value }: Reading) {
        let same_time = (owner, at_us, 0)..=(owner, at_us, u64::MAX);
        let is_known = self.packets.range(same_time).any(|(_, packet)| packet.priority == value);
        if is_known || !self.needs.contains_key(&owner.0) {
            return;
        }
        let packet = Arc::new(Packet {
            first_us: at_us,
            interval_us: 1,
            values: Box::new([[fixed::from_micros(value) as f32, 0.0, 0.0]]),
            priority: value,
            received_us: self.now_us,
            log_index: 0,
        });
        let key = (owner, at_us, self.next_number);
        self.next_number += 1;
        let track = Arc::make_mut(self.tracks.entry(owner).or_default());
        track.newest = track.newest.max(Some(packet.end()));
        track.evicted = None;
        self.packets.insert(key, Arc::clone(&packet));
        self.push_tail(key, &packet);
    }

    /// Whether a sequence reads ordinary events of such entities.
    #[inline]
    pub(crate) fn wants(&self, entity: EntityKind) -> bool {
        self.needed_kinds != 0 && self.needs.keys().any(|signal| signal.0 == entity as u8)
    }

    /// Keeps the value of an ordinary event if a sequence reads it.
    #[inline]
    pub(crate) fn add_reading(
        &mut self,
        entity: EntityKind,
        slot: usize,
        kind: Kind,
        reading: Reading,
    ) {
        let signal = signal(entity, kind);
        if self.needed_kinds & bit_of(kind) != 0 && self.needs.contains_key(&signal) {
            // Of two readings at one time the larger counts, as for the aggregate `last`.
            let owner = (signal, slot as u32);
            self.add(owner, (reading.at_us, 1), &[[reading.value, 0, 0]], reading.value);
        }
    }

    /// Keeps samples of a device, given in millionths. Returns the packet's number.
    pub fn add_acceleration(
        &mut self,
        slot: usize,
        first_us: i64,
        interval_us: i64,
        micros: &[[i64; AXES]],
    ) -> u64 {
        let number = self.next_number;
        self.last_acceleration_us = Some(self.now_us);
        if !micros.is_empty() && interval_us > 0 {
            self.add((ACCELERATION, slot as u32), (first_us, interval_us), micros, number as i64);
        }
        number
    }

    fn add(
        &mut self,
        owner: Owner,
        (first_us, interval_us): (i64, i64),
        micros: &[[i64; AXES]],
        priority: i64,
    ) {
        let values = micros
            .iter()
            .map(|sample| sample.map(|axis| fixed::from_micros(axis) as f32))
            .collect();
        let (received_us, log_index, number) = (self.now_us, self.log_index, self.next_number);
        let packet = Packet { first_us, interval_us, values, priority, received_us, log_index };
        self.next_number += 1;
        let track = Arc::make_mut(self.tracks.entry(owner).or_default());
        track.newest = track.newest.max(Some(packet.end()));
        track.longest_us = track.longest_us.max(packet.last_us() - first_us);
        self.arrivals.insert((owner, log_index, number), (first_us, packet.last_us()));
        self.backlog.insert(number, (owner, first_us, number));
        self.backlog_bytes += packet.bytes();
        self.packets.insert((owner, first_us, number), Arc::new(packet));
        if self.backlog_bytes > BACKLOG_BYTES_MAX {
            self.trim_backlog(i64::MIN);
        }
    }

    /// Moves packets to their tails while they were received before that time or the backlog is too large.
    fn trim_backlog(&mut self, before_us: i64) {
        while let Some((_, key)) = self.backlog.get_min().copied()
            && let Some(packet) = self.packets.get(&key).cloned()
            && (packet.received_us < before_us || self.backlog_bytes > BACKLOG_BYTES_MAX)
        {
            self.leave_backlog(key, &packet);
            self.push_tail(key, &packet);
        }
    }

    fn leave_backlog(&mut self, (owner, _, number): PacketKey, packet: &Packet) {
        if self.backlog.remove(&number).is_some() {
            self.arrivals.remove(&(owner, packet.log_index, number));
            self.backlog_bytes -= packet.bytes();
        }
    }

    fn push_tail(&mut self, key: PacketKey, packet: &Packet) {
        let (owner, ..) = key;
        let reach_us = self.needs.get(&owner.0).map_or(0, |need| need.reach_us);
        let Track { tail, evicted, .. } = Arc::make_mut(self.tracks.entry(owner).or_default());
        let newest = tail.iter().map(|(_, end, _)| *end).fold(packet.end(), End::max);
        tail.push((key, packet.end(), packet.bytes()));
        let mut total: usize = tail.iter().map(|(.., bytes)| bytes).sum();
        tail.retain(|(key, end, bytes)| {
            let is_needed = key.1 <= newest.at_us && end.at_us >= newest.at_us - reach_us;
            let stays = is_needed && total <= TAIL_BYTES_MAX;
            if !stays {
                total -= bytes;
                *evicted = (*evicted).max(Some(*end));
                self.packets.remove(key);
                self.marks.history.remove(&key.2);
            }
            stays
        });
    }

    pub(crate) fn erase(&mut self, entity: EntityKind, slot: u32) {
        let signals = self.needs.keys().copied().chain([ACCELERATION]);
        for signal in signals.filter(|signal| signal.0 == entity as u8).collect::<Vec<_>>() {
            self.remove_packets(signal, (slot, slot), i64::MAX);
            self.tracks.remove(&(signal, slot));
            if signal == ACCELERATION {
                self.summaries.devices.remove(&slot);
                self.last_packets.remove(slot);
            }
        }
    }

    fn remove_received_before(&mut self, signal: Signal, before_us: i64) {
        self.remove_packets(signal, (0, u32::MAX), before_us);
    }

    fn remove_packets(&mut self, signal: Signal, (first, last): (u32, u32), before_us: i64) {
        if signal == ACCELERATION {
            self.marks.expire_cancels((first, last), before_us);
        }
        let all =
            self.packets.range(((signal, first), i64::MIN, 0)..=((signal, last), i64::MAX, 0));
        let gone = all.filter(|(_, packet)| packet.received_us < before_us);
        let gone: Vec<_> = gone.map(|(key, packet)| (*key, Arc::clone(packet))).collect();
        let mut owners = Vec::new();
        for (key, packet) in gone {
            self.leave_backlog(key, &packet);
            self.packets.remove(&key);
            self.marks.history.remove(&key.2);
            owners.push(key.0);
        }
        owners.dedup();
        for owner in owners {
            let left = self.packets.range((owner, i64::MIN, 0)..=(owner, i64::MAX, 0));
            let newest = left.map(|(_, packet)| packet.end()).max();
            if newest.is_none() {
                self.tracks.remove(&owner);
            } else if let Some(track) = self.tracks.get_mut(&owner).map(Arc::make_mut) {
                track.newest = newest;
                track.tail.retain(|(key, ..)| self.packets.contains_key(key));
            }
        }
    }

    pub(super) fn newest(&self, owner: Owner) -> Option<End> {
        self.tracks.get(&owner)?.newest
    }

    /// Whether recorded samples at or after this time may be missing here.
    pub(super) fn may_lack(&self, owner: Owner, from_us: i64) -> bool {
        let evicted = self.tracks.get(&owner).and_then(|track| track.evicted);
        evicted.is_some_and(|end| end.at_us >= from_us)
    }

    /// The samples in `from_us..=to_us`, in order of time.
    pub(super) fn samples(&self, owner: Owner, from_us: i64, to_us: i64) -> Vec<Sample> {
        merge(
            self.packets_in(owner, from_us, to_us).map(|(_, packet)| packet).collect(),
            from_us,
            to_us,
        )
    }

    /// The packets that overlap `from_us..=to_us` with their numbers, in order of their first samples.
    pub(super) fn packets_in(
        &self,
        owner: Owner,
        from_us: i64,
        to_us: i64,
    ) -> impl Iterator<Item = (u64, &Packet)> {
        let longest_us = self.tracks.get(&owner).map_or(0, |track| track.longest_us);
        let near = self.packets.range((owner, from_us - longest_us, 0)..=(owner, to_us, u64::MAX));
        near.map(|(key, packet)| (key.2, &**packet)).filter(move |(_, it)| it.last_us() >= from_us)
    }

    /// The time spans of the backlog's packets that came with a later log entry.
    pub(super) fn arrived_after(
        &self,
        owner: Owner,
        index: u64,
    ) -> impl Iterator<Item = (i64, i64)> {
        self.arrivals
            .range((owner, index, u64::MAX)..=(owner, u64::MAX, u64::MAX))
            .map(|(_, span)| *span)
    }

    /// Whether a packet that came with a later log entry has already left the backlog.
    pub(super) fn has_passed_after(&self, owner: Owner, index: u64) -> bool {
        let newest = self.tracks.get(&owner).and_then(|track| track.tail.last());
        newest.and_then(|(key, ..)| self.packets.get(key)).is_some_and(|it| it.log_index > index)
    }

    pub(super) fn owners(&self, signal: Signal) -> impl Iterator<Item = Owner> {
        self.tracks.range((signal, 0)..=(signal, u32::MAX)).map(|(owner, _)| *owner)
    }

    /// About how much memory the samples take.
    pub fn bytes(&self) -> usize {
        let tails = self.tracks.values().flat_map(|track| &track.tail);
        self.backlog_bytes + tails.map(|(.., bytes)| bytes).sum::<usize>()
    }
}
