//! A daily rhythm, learnt from the quarter hours that have a reading, and how a silence compares with it.

use crate::aggregates::aggregate::Aggregate;
use crate::windows::window::Window;
use schema::calendar::{DAY_US, MINUTE_US};

/// The window begins at midnight UTC, and so touches one day more than it is long.
const DAYS: usize = 29;
const SLOTS_PER_DAY: usize = 96;
/// The first quarter of every even hour of a day.
const EVEN_HOURS: u128 = 0x0101_0101_0101_0101_0101_0101;
/// With fewer days, the longest silence so far says little about the next.
const DAYS_FOR_MAX: u32 = 7;

pub(crate) struct Rhythm {
    /// Times count from the start of the window.
    now_min: usize,
    /// By day, a bit for each quarter hour with a reading.
    slots: [u128; DAYS],
    /// By day, the bit of the first quarter of each hour with a reading.
    hours: [u128; DAYS],
    /// The number of hours with a reading, on any day, before each hour of the day.
    before: [u32; 25],
    /// On how many days the most regular hour has a reading.
    days: u32,
}

impl Rhythm {
    pub(crate) const WINDOW: Window = Window::D28;

    /// From days of UTC, each with a bit for every quarter hour that has a reading.
    pub(crate) fn of(quarter_hours: impl Iterator<Item = (i64, u128)>, as_of_us: i64) -> Self {
        let start_us = Self::WINDOW.start_us(as_of_us);
        let mut slots = [0; DAYS];
        for (day, taken) in quarter_hours {
            let at = usize::try_from(day - start_us.div_euclid(DAY_US)).ok();
            if let Some(of_day) = at.and_then(|at| slots.get_mut(at)) {
                *of_day |= taken;
            }
        }
        // A byte for each even hour, and for each odd one, counts its days.
        let (mut hours, mut counts) = ([0; DAYS], [0_u128; 2]);
        for (of_day, taken) in hours.iter_mut().zip(&slots).filter(|(_, taken)| **taken != 0) {
            let halves = taken | taken >> 1;
            *of_day = (halves | halves >> 2) & (EVEN_HOURS | EVEN_HOURS << 4);
            counts[0] += *of_day & EVEN_HOURS;
            counts[1] += (*of_day >> 4) & EVEN_HOURS;
        }
        let (counts, mut before, mut days) = (counts.map(u128::to_le_bytes), [0; 25], 0);
        for hour in 0..24 {
            let count = u32::from(counts[hour % 2][hour / 2]);
            before[hour + 1] = before[hour] + count;
            days = days.max(count);
        }
        Self { now_min: ((as_of_us - start_us) / MINUTE_US) as usize, slots, hours, before, days }
    }

    pub(crate) fn value(&self, aggregate: Aggregate) -> Option<f64> {
        let last = self.active_hours().next()?;
        let seconds = |weight: u32| f64::from(weight * 60) / f64::from(self.days);
        match aggregate {
            Aggregate::MissedS => Some(seconds(self.missed(last, self.now_min))),
            Aggregate::MissedMaxS if self.days >= DAYS_FOR_MAX => {
                Some(seconds(self.longest_missed()))
            }
            Aggregate::LastDayRatio => {
                let count = self.active_hours().take_while(|hour| last - hour < 24).count();
                Some(f64::from(count as u32 * self.days) / f64::from(self.before[24]))
            }
            Aggregate::SustainedSinceS => {
                let slots = newest_first(&self.slots);
                let (slot, _) =
                    slots.clone().zip(slots.skip(1)).find(|(new, old)| new - old <= 2)?;
                Some((self.now_min.saturating_sub(slot * 15) * 60) as f64)
            }
            _ => None,
        }
    }

    fn active_hours(&self) -> impl Iterator<Item = usize> {
        newest_first(&self.hours).map(|slot| slot / 4)
    }

    /// The most that [`Self::missed`] gives for a silence that ended within a day. It steps from one run of active
    /// hours to the next, because every event of a home asks for it.
    fn longest_missed(&self) -> u32 {
        let (mut longest, mut previous) = (0, None);
        for (day, hours) in self.hours.iter().enumerate() {
            let boundary =
                |hour: usize| (day * 24 + hour, day as u32 * self.before[24] + self.before[hour]);
            let (mut firsts, mut lasts) = (hours & !(hours << 4), hours & !(hours >> 4));
            while firsts != 0 {
                let (to, weight) = boundary(firsts.trailing_zeros() as usize / 4);
                if let Some((from, weight_before)) = previous
                    && to - from < 23
                {
                    longest = longest.max(weight - weight_before);
                }
                previous = Some(boundary(lasts.trailing_zeros() as usize / 4 + 1));
                (firsts, lasts) = (firsts & (firsts - 1), lasts & (lasts - 1));
            }
        }
        60 * longest
    }

    /// The minutes from the end of an hour, each weighted by the days on which its own hour has a reading.
    fn missed(&self, after_hour: usize, until_min: usize) -> u32 {
        let weight_until = |minute: usize| {
            let (day, hour) = ((minute / 1440) as u32, minute / 60 % 24);
            let own = self.before[hour + 1] - self.before[hour];
            60 * (day * self.before[24] + self.before[hour]) + own * (minute % 60) as u32
        };
        weight_until(until_min).saturating_sub(weight_until((after_hour + 1) * 60))
    }
}

/// The positions of the set bits, in descending order.
fn newest_first(days: &[u128; DAYS]) -> impl Iterator<Item = usize> + Clone {
    days.iter().copied().enumerate().rev().flat_map(move |(day, mut bits)| {
        std::iter::from_fn(move || {
            let bit = bits.checked_ilog2()?;
            bits ^= 1 << bit;
            Some(day * SLOTS_PER_DAY + bit as usize)
        })
    })
}
