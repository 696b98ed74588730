//! What has to be kept of the readings, and since when it is: what the views in force ask for, and
//! nothing else.

use std::collections::{BTreeMap, BTreeSet};

use crate::EventFilter;
use crate::aggregates::part::Part;
use crate::views::view::{FeatureView, Source};
use crate::windows::topic::Topic;
use crate::windows::window::Window;
use crate::windows::zones::{ALWAYS_MIN, Reach, Zones};
use schema::calendar::MINUTE_US;
use schema::{EntityKind, Kind, Kinds};

/// Which series of an entity.
pub(crate) type Place = (EntityKind, Topic, Part);

/// The readings of one kind that pass a filter.
pub(crate) type Selection = (Kind, EventFilter);
type FilterTopics = BTreeMap<(EntityKind, Selection), Topic>;

/// One series that every entity of a kind keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Demand {
    pub(crate) reach: Reach,
    /// What the topic stands for, if it is a filter's.
    pub(crate) selection: Option<Selection>,
    /// From when on `last` and the lifetime count know every reading.
    pub(crate) since_us: i64,
    /// Which asking this is; a series that answers another one was given up, or is in `former`.
    pub(crate) generation: u8,
    /// Millions of series cannot change in one entry of the log: each does when it is next written to, and
    /// until then is read as if it had.
    former: Vec<Heritage>,
}

/// What a demand that has changed finds in a series of before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Heritage {
    generation: u8,
    /// Tiles before that minute had outgrown their windows: they may lie there or not, and do not count.
    pub(crate) from_min: i64,
    /// Nobody looked at what its readings were.
    pub(crate) is_unseen: bool,
}

impl Demand {
    pub(crate) fn new(reach: Reach, since_us: i64, generation: u8) -> Self {
        Self { reach, selection: None, since_us, generation, former: Vec::new() }
    }

    pub(crate) fn selecting(self, selection: Option<Selection>) -> Self {
        Self { selection, ..self }
    }

    /// The kind of its readings, under this topic; `None` is every kind.
    pub(crate) fn kind(&self, topic: Topic) -> Option<Kind> {
        self.selection.map_or(topic.kind(), |(kind, _)| Some(kind))
    }

    /// Whether a reading of its kind with this value counts.
    #[inline]
    pub(crate) fn takes(&self, micros: i64) -> bool {
        self.selection.as_ref().is_none_or(|(_, filter)| filter.matches(micros))
    }

    /// What a series keeps that is of an earlier generation; nothing where that was given up.
    pub(crate) fn heritage(&self, generation: u8) -> Option<Heritage> {
        self.former.iter().find(|former| former.generation == generation).copied()
    }

    /// Whether a series of that generation is one of this demand.
    pub(crate) fn knows(&self, generation: u8) -> bool {
        self.generation == generation || self.heritage(generation).is_some()
    }

    /// Whether it holds every reading ever received, as deep and as detailed as `wanted` asks.
    pub(crate) fn covers(&self, wanted: &Self) -> bool {
        let since_min = |window| {
            if wanted.reach.counts_only() {
                self.reach.since_min(window)
            } else {
                self.reach.seen_since_min(window)
            }
        };
        self.since_us == i64::MIN
            && wanted.reach.deepest().is_none_or(|window| since_min(window) == ALWAYS_MIN)
    }

    /// The same demand as if it had been there from the first reading on.
    pub(crate) fn with_history(&self) -> Self {
        let reach = Reach::new(self.reach.deepest(), ALWAYS_MIN).counting(self.reach.counts_only());
        Self::new(reach, i64::MIN, self.generation).selecting(self.selection)
    }

    /// As it is from now on. Nothing that it held is lost where more is asked for.
    fn changed(&self, wish: Wish, now: &Now) -> Self {
        let mut demand = self.clone();
        let is_unseen = wish.values && self.reach.counts_only();
        if is_unseen || wish.deepest > self.reach.deepest() || is_round(now.generation) {
            let from_min = self.reach.kept_from_min(&now.zones);
            demand.former.retain(|former| former.generation != now.generation);
            demand.former.push(Heritage {
                generation: self.generation,
                from_min: ALWAYS_MIN,
                is_unseen: false,
            });
            for former in &mut demand.former {
                former.from_min = former.from_min.max(from_min);
                former.is_unseen |= is_unseen;
            }
            demand.generation = now.generation;
        }
        demand.reach.change(wish.deepest, &now.zones, now.next_min);
        if is_unseen {
            demand.reach = demand.reach.seeing(now.next_min);
        }
        demand
    }
}

/// Generations are counted in a byte. Before one comes back every demand takes a new one, and with it every
/// series that is still asked for; the others go.
pub(crate) fn is_round(generation: u8) -> bool {
    generation.is_multiple_of(128)
}

/// When demands change.
struct Now {
    zones: Zones,
    /// The first minute of which every reading will be known.
    next_min: i64,
    /// Of what begins, or begins to hold more.
    generation: u8,
}

/// A demand as a reading of its kind meets it.
#[derive(Clone, Debug)]
pub(crate) struct Kept {
    pub(crate) topic: Topic,
    pub(crate) part: Part,
    pub(crate) demand: Demand,
}

/// What is asked for under one topic.
#[derive(Clone, Debug, Default)]
struct OfTopic {
    by_part: [Option<Box<Demand>>; Part::ALL.len()],
    /// For a kind or [`Topic::ANY`]: what a reading goes into, in the order of the series.
    kept: Vec<Kept>,
}

/// Every demand, by place.
#[derive(Clone, Debug)]
pub(crate) struct Demands {
    all: BTreeMap<Place, Demand>,
    /// By entity kind and the code of a topic, up to the last that is asked for.
    topics: [Vec<Option<Box<OfTopic>>>; EntityKind::ALL.len()],
    filters: FilterTopics,
    /// How often something was asked for that was not kept; it tells series that were given up.
    generation: u8,
}

impl Demands {
    /// What the views ask for, known from the first reading on.
    pub(crate) fn of<'a>(views: impl Iterator<Item = &'a FeatureView>, kinds: &Kinds) -> Self {
        let demand = |wish: Wish| {
            let reach = Reach::new(wish.deepest, ALWAYS_MIN).counting(!wish.values);
            Demand::new(reach, i64::MIN, 0).selecting(wish.selection)
        };
        let all = wanted(views, kinds, FilterTopics::new())
            .into_iter()
            .map(|(place, wish)| (place, demand(wish)))
            .collect();
        Self::with(all, 0)
    }

    pub(crate) fn with(all: BTreeMap<Place, Demand>, generation: u8) -> Self {
        let mut topics: [Vec<Option<Box<OfTopic>>>; EntityKind::ALL.len()] = Default::default();
        let mut filters = FilterTopics::new();
        for (&(entity, topic, part), demand) in &all {
            filters.extend(demand.selection.map(|it| ((entity, it), topic)));
            let table = &mut topics[entity as usize];
            entry(table, topic).by_part[part as usize] = Some(Box::new(demand.clone()));
            let kept = Kept { topic, part, demand: demand.clone() };
            entry(table, demand.kind(topic).into()).kept.push(kept);
        }
        for table in &mut topics {
            let any = table.get(usize::from(Topic::ANY.code())).and_then(Option::as_ref);
            let any = any.map_or_default(|it| it.kept.clone());
            for kept in table.iter_mut().flatten().map(|it| &mut it.kept) {
                if kept.first().is_some_and(|it| it.topic != Topic::ANY) {
                    kept.extend_from_slice(&any);
                    kept.sort_by_key(|it| (it.topic, it.part));
                }
            }
        }
        Self { all, topics, filters, generation }
    }

    /// What these views ask for from now on. What was kept goes on as it was; what is new begins now.
    pub(crate) fn change<'a>(
        &mut self,
        views: impl Iterator<Item = &'a FeatureView>,
        kinds: &Kinds,
        now_us: i64,
    ) {
        let generation = self.generation.wrapping_add(1);
        let now = Now {
            zones: Zones::at(now_us),
            // Of the minute that has begun nobody knows the beginning.
            next_min: now_us.div_euclid(MINUTE_US).saturating_add(1),
            generation,
        };
        let demand = |(place, wish): (Place, Wish)| {
            let begun = || {
                let reach = Reach::new(wish.deepest, now.next_min).counting(!wish.values);
                // At this very time there may have been readings already.
                Demand::new(reach, now_us.saturating_add(1), generation).selecting(wish.selection)
            };
            let demand = self.all.get(&place).map(|demand| demand.changed(wish, &now));
            (place, demand.unwrap_or_else(begun))
        };
        let all: BTreeMap<_, _> =
            wanted(views, kinds, self.filters.clone()).into_iter().map(demand).collect();
        let is_new = all.values().any(|demand| demand.generation == generation);
        *self = Self::with(all, if is_new { generation } else { self.generation });
    }

    /// Notes that every series now holds all of its readings.
    pub(crate) fn mark_backfilled(&mut self) {
        let mut all = std::mem::take(&mut self.all);
        for demand in all.values_mut() {
            *demand =
                Demand { former: std::mem::take(&mut demand.former), ..demand.with_history() };
        }
        *self = Self::with(all, self.generation);
    }

    #[inline]
    fn of_topic(&self, entity: EntityKind, topic: Topic) -> Option<&OfTopic> {
        self.topics[entity as usize].get(usize::from(topic.code()))?.as_deref()
    }

    pub(crate) fn get(&self, (entity, topic, part): Place) -> Option<&Demand> {
        self.of_topic(entity, topic)?.by_part[part as usize].as_deref()
    }

    /// The topic under which a kind's readings are kept, or those of them that pass a filter.
    #[inline]
    pub(crate) fn topic(
        &self,
        entity: EntityKind,
        all: Topic,
        filter: Option<EventFilter>,
    ) -> Option<Topic> {
        filter
            .map_or(Some(all), |filter| self.filters.get(&(entity, (all.kind()?, filter))).copied())
    }

    /// The demand for the same readings as one of another store, whose filters may have other topics.
    pub(crate) fn matching(&self, (entity, topic, part): Place, other: &Demand) -> Option<&Demand> {
        let topic = self.topic(entity, other.kind(topic).into(), other.selection.map(|it| it.1))?;
        self.get((entity, topic, part))
    }

    /// What a reading of an entity goes into.
    pub(crate) fn of_kind(&self, entity: EntityKind, kind: Kind) -> &[Kept] {
        let own = self.of_topic(entity, Topic::of(kind));
        own.or_else(|| self.of_topic(entity, Topic::ANY)).map_or(&[], |it| it.kept.as_slice())
    }

    /// Whether any reading of such an entity is asked for.
    pub(crate) fn wants(&self, entity: EntityKind) -> bool {
        !self.topics[entity as usize].is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Place, &Demand)> {
        self.all.iter()
    }

    pub(crate) fn generation(&self) -> u8 {
        self.generation
    }
}

fn entry(table: &mut Vec<Option<Box<OfTopic>>>, topic: Topic) -> &mut OfTopic {
    let at = usize::from(topic.code());
    table.resize(table.len().max(at + 1), None);
    table[at].get_or_insert_default()
}

/// What views ask for at a place.
#[derive(Clone, Copy, Debug, Default)]
struct Wish {
    /// The deepest window that any feature reads; `None` where only the newest reading counts.
    deepest: Option<Window>,
    /// Some feature asks what the readings were, and not only how many.
    values: bool,
    selection: Option<Selection>,
}

/// What is asked for, by place.
fn wanted<'a>(
    views: impl Iterator<Item = &'a FeatureView>,
    kinds: &Kinds,
    mut filters: FilterTopics,
) -> BTreeMap<Place, Wish> {
    let mut all: BTreeMap<Place, Wish> = BTreeMap::new();
    let taken: BTreeSet<_> = filters.iter().map(|((entity, _), topic)| (*entity, *topic)).collect();
    let mut unused = EntityKind::ALL.map(|_| Topic::for_filters());
    // The newest reading of each kind is what a portrait shows of a resident; a device's own state is
    // none of it.
    for kind in Kind::ALL
        .iter()
        .filter(|kind| !matches!(kind, Kind::Heartbeat | Kind::Battery | Kind::Acceleration))
    {
        all.insert((EntityKind::Resident, Topic::of(*kind), Part::Values), Wish::default());
    }
    for view in views.flat_map(FeatureView::with_joined) {
        for feature in view.definitions() {
            let Source::Window { kind, aggregate, window, filter, .. } = &feature.source else {
                continue;
            };
            let Some(mut topic) = Topic::named(kind.as_ref(), kinds) else { continue };
            let (entity, selection) = (view.entity(), topic.kind().zip(*filter));
            if let Some(selection) = selection {
                // The unfiltered series says whether the sensor has reported at all.
                all.entry((entity, topic, Part::Values)).or_default();
                let known = filters.get(&(entity, selection)).copied();
                let free = || unused[entity as usize].find(|it| !taken.contains(&(entity, *it)));
                let Some(filtered) = known.or_else(free) else { continue };
                filters.insert((entity, selection), filtered);
                topic = filtered;
            }
            let (own, deepest) = (aggregate.part_in(*window), aggregate.tier_in(*window));
            let mut want = |part, deepest: Option<Window>| {
                let held = all.entry((entity, topic, part)).or_default();
                held.selection = selection;
                held.deepest = held.deepest.max(deepest);
                // Every other part is made of the values themselves.
                held.values |=
                    part != Part::Values || aggregate.needs_values() && deepest.is_some();
            };
            want(own, deepest);
            // Whether there was ever a reading is known by the newest one.
            want(Part::Values, deepest.filter(|_| own == Part::Values));
        }
    }
    all
}
