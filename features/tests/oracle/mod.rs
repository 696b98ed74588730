//! The store beside a plain recomputation from the readings, by the words of `docs/reference/feature-views.md`.

mod rhythm;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use features::{Aggregate, Decay, DeviceId, FeatureView, HalfLife, Source, Status, Store, Window};
use proptest::prelude::*;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::{EntityKind, Kind, fixed};

/// Not a whole minute, so that edges are met on purpose only.
pub(crate) const BASE_US: i64 = 1_800_000_000_000_000 + 12_345_678;
const KINDS: [Kind; 2] = [Kind::Respiration, Kind::Door];
const DEVICES: [&str; 3] = ["kitchen", "hall", "bedroom"];
pub(crate) const KEY: &str = "r";
const ENTITY: EntityKind = EntityKind::Resident;
/// Beijing's.
const OFFSET_H: i64 = 8;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Event {
    pub device: &'static str,
    pub kind: Kind,
    pub at_us: i64,
    pub value: f64,
}

/// Every aggregate over every window that it fits, of one kind or of all.
pub(crate) fn view(kind: &str, windows: &[Window]) -> FeatureView {
    let mut text = format!(
        "name = 'all_{kind}'\nentity = 'resident'\nversion = 1\nutc_offset_h = {OFFSET_H}\n"
    );
    for aggregate in Aggregate::ALL.iter().filter(|it| it.applies(ENTITY, kind != "any")) {
        for window in windows.iter().filter(|window| aggregate.fits(**window)) {
            let hour = if aggregate.wants_hour() { "\nhour = 7" } else { "" };
            let _ = write!(
                text,
                "[[feature]]\nname = '{aggregate}_{window}'\nkind = '{kind}'\naggregate = '{aggregate}'\n\
                 window = '{window}'\ndefault = -77{hour}\n"
            );
        }
    }
    FeatureView::parse(&text).unwrap()
}

fn start_us(window: Window, as_of_us: i64) -> i64 {
    if window == Window::TODAY {
        return as_of_us - (as_of_us + OFFSET_H * HOUR_US).rem_euclid(DAY_US);
    }
    (as_of_us - window.length_us()).div_euclid(window.hop_us()) * window.hop_us()
}

/// A decayed aggregate, and the same of the values' magnitudes, which bounds its rounding error.
pub(crate) fn decayed(
    events: &[Event],
    decay: Decay,
    half_life: HalfLife,
    as_of_us: i64,
) -> Option<[f64; 2]> {
    let length_us = half_life.length().length_us();
    let counted = (as_of_us / length_us - 32) * length_us..=as_of_us;
    let (mut weights, mut sums) = (0.0, [0.0; 2]);
    for event in events.iter().filter(|it| counted.contains(&it.at_us)) {
        let weight = 0.5_f64.powf((as_of_us - event.at_us) as f64 / length_us as f64);
        let value = fixed::from_micros(fixed::to_micros(event.value).unwrap());
        weights += weight;
        sums = [sums[0] + weight * value, sums[1] + weight * value.abs()];
    }
    match decay {
        Decay::Sum => Some(sums),
        Decay::Count => Some([weights; 2]),
        Decay::Mean => (weights > 0.0).then(|| sums.map(|sum| sum / weights)),
    }
}

/// What a feature says of these readings, computed from the words of `docs/reference/feature-views.md`.
pub(crate) fn recompute(
    events: &[Event],
    aggregate: Aggregate,
    window: Window,
    as_of_us: i64,
) -> Option<f64> {
    let start_us = start_us(window, as_of_us);
    let mut inside: Vec<(i64, i64)> = events
        .iter()
        .filter(|event| (start_us..=as_of_us).contains(&event.at_us))
        .map(|event| (event.at_us, fixed::to_micros(event.value).unwrap()))
        .collect();
    inside.sort_unstable();
    let count = inside.len() as i128;
    let values = || inside.iter().map(|(_, value)| i128::from(*value));
    let sum: i128 = values().sum();
    let one = |value: i64| value as f64 / 1e6;
    match aggregate {
        Aggregate::Count => Some(count as f64),
        Aggregate::Sum => Some(sum as f64 / 1e6),
        Aggregate::RatePerH => {
            (as_of_us > start_us).then(|| count as f64 * 3.6e9 / (as_of_us - start_us) as f64)
        }
        Aggregate::Distinct => Some(values().collect::<BTreeSet<_>>().len() as f64),
        // There are no cases here.
        Aggregate::Episodes | Aggregate::Incidents => {
            let alarms: BTreeSet<i64> =
                inside.iter().filter(|it| it.1 > 0).map(|it| it.0).collect();
            let begins = |us: &&i64| alarms.range(**us - 15 * MINUTE_US..**us).next().is_none();
            Some(alarms.iter().filter(begins).count() as f64)
        }
        Aggregate::LastMax | Aggregate::LastMin => {
            let last = DEVICES.into_iter().filter_map(|device| {
                let own: Vec<_> = events.iter().filter(|it| it.device == device).copied().collect();
                recompute(&own, Aggregate::Last, window, as_of_us)
            });
            last.reduce(if aggregate == Aggregate::LastMax { f64::max } else { f64::min })
        }
        _ if inside.is_empty() && !matches!(aggregate, Aggregate::HourMean | Aggregate::HourZ) => {
            None
        }
        Aggregate::Percentile(percent) => Some(percentile(values(), percent)),
        Aggregate::Quantile(percent) => Some(quantile(&inside, percent)),
        Aggregate::NthLast(nth) => {
            inside.iter().rev().nth(usize::from(nth) - 1).map(|it| one(it.1))
        }
        Aggregate::Mean => Some(sum as f64 / 1e6 / count as f64),
        Aggregate::Min => values().min().map(|value| one(value as i64)),
        Aggregate::Max => values().max().map(|value| one(value as i64)),
        Aggregate::First => Some(one(inside[0].1)),
        Aggregate::Last => inside.last().map(|(_, value)| one(*value)),
        Aggregate::TimeSinceS => inside.last().map(|(at_us, _)| (as_of_us - at_us) as f64 / 1e6),
        Aggregate::Variance | Aggregate::Std => {
            let squares: i128 = values().map(|value| value * value).sum();
            let variance =
                (count * squares - sum * sum) as f64 / (count * (count - 1)) as f64 / 1e12;
            let said = if aggregate == Aggregate::Std { variance.sqrt() } else { variance };
            (count > 1).then_some(said)
        }
        Aggregate::GapMaxS => longest_gap(&inside, window),
        Aggregate::MissedS
        | Aggregate::MissedMaxS
        | Aggregate::LastDayRatio
        | Aggregate::SustainedSinceS => rhythm::recompute(&inside, aggregate, as_of_us),
        Aggregate::HourShare => {
            let local = |at_us: &i64| (at_us + OFFSET_H * HOUR_US).rem_euclid(DAY_US) / HOUR_US;
            let of = inside.iter().filter(|(at_us, _)| local(at_us) == 7).count();
            Some(of as f64 / count as f64)
        }
        Aggregate::HourMean | Aggregate::HourZ => hour(&inside, aggregate, start_us, as_of_us),
        Aggregate::TrendPerDay => trend(&inside),
        Aggregate::Decayed(..) => unreachable!("it has no window"),
    }
}

fn longest_gap(inside: &[(i64, i64)], window: Window) -> Option<f64> {
    let slot_us = window.slot_s() * 1_000_000;
    let slots: BTreeSet<i64> = inside.iter().map(|(at_us, _)| at_us.div_euclid(slot_us)).collect();
    let slots: Vec<i64> = slots.into_iter().collect();
    let gap = slots.windows(2).map(|pair| pair[1] - pair[0]).max();
    gap.map(|gap| (gap * window.slot_s()) as f64)
}

fn percentile(values: impl Iterator<Item = i128>, percent: u8) -> f64 {
    let rounded = |value: i128| {
        let unit =
            (0..20).map(|digits| 10_i128.pow(digits)).find(|it| value.abs() < it * 1000).unwrap();
        (value as f64 / unit as f64).round() as i128 * unit
    };
    interpolated(values.map(rounded).collect(), percent)
}

/// Of the 256 readings with the smallest `SplitMix64` hash of time plus value.
fn quantile(inside: &[(i64, i64)], percent: u8) -> f64 {
    let hash = |(at_us, value): &(i64, i64)| {
        let mut bits = ((at_us + value) as u64).wrapping_add(0x9e37_79b9_7f4a_7c15);
        bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (bits ^ (bits >> 31)) >> 32
    };
    let mut ranked: Vec<_> = inside.iter().map(|it| (hash(it), i128::from(it.1))).collect();
    ranked.sort_unstable();
    interpolated(ranked.into_iter().take(256).map(|it| it.1).collect(), percent)
}

fn interpolated(mut all: Vec<i128>, percent: u8) -> f64 {
    all.sort_unstable();
    let place = (all.len() - 1) * usize::from(percent);
    let (low, high) = (all[place / 100], all[place.div_ceil(100)]);
    (100 * low + (high - low) * (place % 100) as i128) as f64 / 1e6 / 100.0
}

fn trend(inside: &[(i64, i64)]) -> Option<f64> {
    let values = || inside.iter().map(|(_, value)| i128::from(*value));
    let (count, sum) = (inside.len() as i128, values().sum::<i128>());
    let times = || inside.iter().map(|(at_us, _)| i128::from(at_us.div_euclid(1_000_000)));
    let base = times().next()?;
    let times = || times().map(|time| time - base);
    let total: i128 = times().sum();
    let over =
        count * times().zip(values()).map(|(time, value)| time * value).sum::<i128>() - total * sum;
    let under = count * times().map(|time| time * time).sum::<i128>() - total * total;
    (under > 0).then(|| over as f64 / under as f64 * 86_400.0 / 1e6)
}

/// The last whole hour beside the same hour on the days before.
fn hour(inside: &[(i64, i64)], aggregate: Aggregate, start_us: i64, as_of_us: i64) -> Option<f64> {
    let hour_us = as_of_us.div_euclid(HOUR_US) * HOUR_US - HOUR_US;
    let counted = |from_us: i64| {
        inside.iter().filter(|(at_us, _)| (from_us..from_us + HOUR_US).contains(at_us)).count()
            as i128
    };
    let mut days: Vec<i128> = Vec::new();
    let mut from_us = hour_us - DAY_US;
    // The first day that has any reading, and of which the window holds this hour.
    let day = |at_us: i64| at_us.div_euclid(DAY_US);
    let held: Vec<i64> = inside
        .iter()
        .map(|(at_us, _)| day(*at_us))
        .filter(|each| each * DAY_US + hour_us.rem_euclid(DAY_US) >= start_us)
        .collect();
    let first = held.into_iter().min()?;
    while day(from_us) >= first {
        days.push(counted(from_us));
        from_us -= DAY_US;
    }
    let n = days.len() as i128;
    let sum: i128 = days.iter().sum();
    if n == 0 {
        return None;
    }
    let mean = sum as f64 / n as f64;
    if aggregate == Aggregate::HourMean {
        return Some(mean);
    }
    let spread = n * days.iter().map(|count| count * count).sum::<i128>() - sum * sum;
    let now = counted(hour_us);
    match n {
        1 => None,
        _ if spread == 0 => (now * n == sum).then_some(0.0),
        _ => Some((now as f64 - mean) / (spread as f64 / (n * (n - 1)) as f64).sqrt()),
    }
}

/// The events of a feature's kind.
pub(crate) fn of_kind(events: &[Event], kind: Option<Kind>) -> Vec<Event> {
    events.iter().filter(|event| kind.is_none_or(|kind| kind == event.kind)).copied().collect()
}

/// Every value that is not said to be partial is the one recomputed; says how many those are.
pub(crate) fn check(
    store: &Store,
    views: &[FeatureView],
    events: &[Event],
    as_of_us: i64,
) -> Result<usize, TestCaseError> {
    let mut whole = 0;
    for view in views {
        let vector = store.read(view, KEY, as_of_us, &());
        for (at, feature) in view.features().iter().enumerate() {
            let Source::Window { kind, aggregate, window: Some(window), .. } = feature.source
            else {
                continue;
            };
            if matches!(vector.statuses[at], Status::Partial | Status::Unheard) {
                continue;
            }
            whole += 1;
            let own = of_kind(events, kind.and_then(|name| name.builtin()));
            // A sensor that was silent since a view asked for it is as one that never spoke.
            let from_us = start_us(window, as_of_us).max(as_of_us - window.length_us());
            let since_us = store.since_us(view)[at].min(from_us);
            let spoke = own.iter().any(|event| (since_us..=as_of_us).contains(&event.at_us))
                || vector.statuses[at] == Status::Present;
            let want = recompute(&own, aggregate, window, as_of_us).filter(|_| spoke);
            let status = if want.is_some() { Status::Present } else { Status::Default };
            let want = want.unwrap_or(-77.0) as f32;
            let got = (vector.values[at].to_bits(), vector.statuses[at]);
            prop_assert_eq!(
                got,
                (want.to_bits(), status),
                "{} {} at {}: {} is not {}",
                view.name(),
                &feature.name,
                as_of_us,
                vector.values[at],
                want
            );
        }
    }
    Ok(whole)
}

pub(crate) fn span(most_us: i64) -> impl Strategy<Value = i64> {
    prop_oneof![0..most_us, (0..most_us / MINUTE_US + 1).prop_map(|minutes| minutes * MINUTE_US)]
}

fn offset() -> impl Strategy<Value = i64> {
    prop_oneof![
        3 => span(10 * MINUTE_US).prop_map(|late| -late),
        3 => span(2 * HOUR_US).prop_map(|late| -late),
        3 => span(3 * DAY_US).prop_map(|late| -late),
        3 => span(40 * DAY_US).prop_map(|late| -late),
        1 => span(400 * DAY_US).prop_map(|late| -late),
        1 => span(5 * MINUTE_US),
    ]
}

pub(crate) fn event() -> impl Strategy<Value = Event> {
    let value = prop_oneof![
        Just(0.0),
        Just(1.0),
        (10..40_i32).prop_map(f64::from),
        -1e3..1e3_f64,
        Just(1e9)
    ];
    let (device, kind) = (prop::sample::select(&DEVICES[..]), prop::sample::select(&KINDS[..]));
    (device, kind, offset(), value).prop_map(|(device, kind, offset, value)| Event {
        device,
        kind,
        at_us: BASE_US + offset,
        value,
    })
}

pub(crate) fn record(store: &mut Store, event: &Event) {
    let slot = store.slot(ENTITY, KEY).unwrap();
    store.record_from(
        DeviceId::of(event.device),
        (ENTITY, slot),
        event.kind,
        event.at_us,
        event.value,
    );
}

pub(crate) fn restored(store: &Store) -> Store {
    let mut bytes = Vec::new();
    store.write(&mut bytes);
    Store::from_bytes(&bytes).unwrap()
}
