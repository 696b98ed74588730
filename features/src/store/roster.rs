//! The entities of one kind and their series.
//!
//! A series that no view asks for any more is as if it were not there: nobody reads or stores it, and a
//! sweep gives its memory back.

use crate::aggregates::part::{DeviceReading, Part};
use crate::store::demands::{Demand, Kept};
use crate::windows::bundle::Bundle;
use crate::windows::series::{Head, Landing, Series};
use crate::windows::topic::Topic;
use crate::windows::zones::Zones;
use schema::{ENTITIES_MAX, Interner, Key, Keys, Paged, composite_key};

/// Entities in the order of first sight, each with its series in the order of their places.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roster {
    keys: Interner,
    series: Paged<Bundle>,
    /// What the series have on the heap.
    series_bytes: usize,
    /// How many of the keys are composite.
    pub(crate) composite_count: usize,
}

/// What a snapshot says of a roster; shares everything with it.
#[derive(Clone, Debug)]
pub(crate) struct FrozenRoster {
    pub(crate) keys: Keys,
    pub(crate) series: Paged<Bundle>,
}

impl Roster {
    pub(crate) fn len(&self) -> usize {
        self.series.len()
    }

    pub(crate) fn freeze(&self) -> FrozenRoster {
        FrozenRoster { keys: self.keys.keys().clone(), series: self.series.clone() }
    }

    pub(crate) fn key(&self, slot: usize) -> &str {
        self.keys.keys().text(slot)
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.keys.keys().texts()
    }

    pub(crate) fn find(&self, key: &str) -> Option<usize> {
        self.find_key(Key::of(key))
    }

    pub(crate) fn find_key(&self, key: Key<'_>) -> Option<usize> {
        self.keys.find(key)
    }

    /// [`Roster::find`] of some keys.
    pub(crate) fn find_each<'a>(
        &self,
        keys: impl Iterator<Item = &'a str> + Clone,
        hashes: &mut Vec<u64>,
        found: &mut Vec<Option<usize>>,
    ) {
        self.keys.find_each(keys, hashes, found);
    }

    /// Asks for all that readings will change. Each thing is found by way of another, so they go one step at a
    /// time, all together: in one step nothing waits for what another is still waiting for.
    pub(crate) fn prefetch_each<'a>(
        &self,
        readings: impl Iterator<Item = (usize, &'a Kept)> + Clone,
    ) {
        readings.clone().for_each(|(slot, _)| self.series.prefetch(slot));
        let all = readings.filter_map(|(slot, first)| Some((self.series.get(slot)?, first)));
        all.clone().for_each(|(bundle, _)| bundle.prefetch_heads());
        all.for_each(|(bundle, first)| bundle.prefetch_tiles((first.topic, first.part)));
    }

    pub(crate) fn prefetch_keys(&self, slots: impl Iterator<Item = usize> + Clone) {
        self.keys.keys().prefetch_each(slots);
    }

    /// The slot of the key, a new one where it has none; nothing where the roster is full.
    pub(crate) fn intern(&mut self, key: &str) -> Option<usize> {
        let slot = if self.len() < ENTITIES_MAX { self.keys.intern(key) } else { self.find(key) }?;
        if slot == self.series.len() {
            self.series.push(Bundle::default());
            self.composite_count += usize::from(composite_key::is_joined(key));
        }
        Some(slot)
    }

    /// Makes the composite keys with this first part unknown. Returns their slots, which nobody gets again.
    pub(crate) fn forget_composite_keys(&mut self, first: &str) -> Vec<usize> {
        if self.composite_count == 0 {
            return Vec::new();
        }
        let prefix = composite_key::prefix_of(first);
        let slots: Vec<_> =
            (0..self.len()).filter(|slot| self.key(*slot).starts_with(&prefix)).collect();
        if !slots.is_empty() {
            let mut kept = Interner::default();
            for (slot, key) in self.keys().enumerate() {
                let erased = key.starts_with(&prefix).then(|| composite_key::erased(slot));
                kept.intern(erased.as_deref().unwrap_or(key));
            }
            self.keys = kept;
        }
        slots
    }

    pub(crate) fn series(&self, slot: usize) -> Option<&Bundle> {
        self.series.get(slot)
    }

    pub(crate) fn find_series(
        &self,
        slot: usize,
        place: (Topic, Part),
        demand: &Demand,
    ) -> Option<Series<'_>> {
        self.series.get(slot)?.find(place)?.under(demand)
    }

    /// Takes a reading into every series that is kept of its kind; says what became of it in the one of
    /// its own kind, or in the best.
    pub(crate) fn add(
        &mut self,
        slot: usize,
        kept: &[Kept],
        reading: DeviceReading,
        zones: &Zones,
        scratch: &mut Vec<u8>,
    ) -> Landing {
        if kept.is_empty() {
            return if slot < self.len() { Landing::Unwatched } else { Landing::Refused };
        }
        let Some(all) = self.series.get_mut(slot) else { return Landing::Refused };
        let before = all.heap_bytes();
        let (mut at, mut landing) = (0, Landing::Unwatched);
        for Kept { topic, part, demand } in
            kept.iter().filter(|it| it.demand.takes(reading.reading.value))
        {
            if reading.device == crate::DeviceId::RECORD && *topic == Topic::ANY {
                continue;
            }
            let place = (*topic, *part);
            // Both lists stand in the same order.
            at = all.seek(at, place);
            if all.place(at) != Some(place) {
                all.insert(at, &Head::new(place, demand.generation));
            } else if all.generation(at) != Some(demand.generation) {
                all.renew(at, demand, scratch);
            }
            landing = landing.max(all.add(at, reading, (zones, &demand.reach), scratch));
        }
        self.series_bytes = self.series_bytes + all.heap_bytes() - before;
        landing
    }

    /// Puts a stored series behind those that the slot has.
    pub(crate) fn restore(&mut self, slot: usize, series: &Series<'_>) {
        self.edit(slot, |all| all.push(series));
    }

    /// Changes the series of an entity and accounts for their memory.
    pub(crate) fn edit(&mut self, slot: usize, change: impl FnOnce(&mut Bundle)) {
        if let Some(all) = self.series.get_mut(slot) {
            let before = all.heap_bytes();
            change(all);
            self.series_bytes = self.series_bytes + all.heap_bytes() - before;
        }
    }

    /// Gives back what of an entity is kept too finely, for too long or for nobody.
    pub(crate) fn prune<'a>(
        &mut self,
        slot: usize,
        zones: &Zones,
        demand: impl Fn(&Series<'_>) -> Option<&'a Demand>,
    ) {
        // A look first: to write to a page that a snapshot shares costs a copy.
        let is_due = |series: Series<'_>| {
            demand(&series).is_none_or(|demand| {
                series.generation() != demand.generation || !series.is_pruned(zones, &demand.reach)
            })
        };
        if !self.series(slot).is_some_and(|all| all.iter().any(is_due)) {
            return;
        }
        let Some(all) = self.series.get_mut(slot) else { return };
        let (before, mut scratch) = (all.heap_bytes(), Vec::new());
        for at in (0..all.len()).rev() {
            match all.get(at).and_then(|series| demand(&series)) {
                Some(demand) => {
                    if all.generation(at) != Some(demand.generation) {
                        all.renew(at, demand, &mut scratch);
                    }
                    all.prune(at, (zones, &demand.reach), &mut scratch);
                }
                None => all.remove(at),
            }
        }
        self.series_bytes = self.series_bytes + all.heap_bytes() - before;
    }

    pub(crate) fn heap_bytes(&self) -> usize {
        self.keys.heap_bytes() + self.series.heap_bytes() + self.series_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::demands::Demands;
    use crate::views::view::FeatureView;
    use schema::{EntityKind, Kind};

    #[test]
    fn series_stay_in_the_order_of_their_places() {
        let view = "name = 'v'\nentity = 'device'\nversion = 1\nfeature = [\n\
                    { name = 'a', kind = 'door', aggregate = 'count', window = '1h' },\n\
                    { name = 'b', kind = 'any', aggregate = 'std', window = '1h' },\n\
                    { name = 'c', kind = 'gas', aggregate = 'first', window = '1h' },\n]";
        let demands =
            Demands::of([FeatureView::parse(view).unwrap()].iter(), &schema::Kinds::default());
        let zones = Zones::at(10);
        let mut roster = Roster::default();
        let slot = roster.intern("a").unwrap();
        let add = |roster: &mut Roster, slot, kind| {
            let kept = demands.of_kind(EntityKind::Device, kind);
            roster.add(
                slot,
                kept,
                crate::Reading { at_us: 5, value: 7 }.into(),
                &zones,
                &mut Vec::new(),
            )
        };
        for kind in [Kind::Gas, Kind::Door, Kind::Help, Kind::Gas] {
            assert_eq!(add(&mut roster, slot, kind), Landing::Window);
        }
        let held: Vec<_> =
            roster.series(slot).unwrap().iter().map(|series| series.place()).collect();
        let (door, gas) = (Topic::of(Kind::Door), Topic::of(Kind::Gas));
        let values = [door, gas, Topic::ANY].map(|topic| (topic, Part::Values));
        let [door, gas, any] = values;
        assert_eq!(held, [door, gas, (gas.0, Part::First), any, (Topic::ANY, Part::Squares)]);
        assert_eq!(roster.series(slot).unwrap().get(4).unwrap().lifetime(), 4);
        assert_eq!(add(&mut roster, 9, Kind::Gas), Landing::Refused);
        let bytes = roster.series_bytes;
        roster.prune(slot, &zones, |_| None);
        assert_eq!((roster.series(slot).unwrap().len(), roster.series_bytes), (0, 0));
        assert!(bytes > 100);
    }
}
