//! How many will come on each of the next days, and how far off that may be.
//!
//! A level and seven weekdays follow the logarithm of the counts, so that a day that is twice as busy weighs the same at
//! a large canteen and a small one. How far off a forecast may be is taken from how far off it was lately.

use std::collections::VecDeque;

use crate::Error;

/// Eight weeks: less says little about weekdays and errors.
pub const PAST_MIN: usize = 56;
pub const PAST_MAX: usize = 36_600;
pub const AHEAD_MAX: usize = 366;

const WEEK: usize = 7;
/// What the newest day changes of the level, and of its weekday.
const LEVEL: f64 = 0.1;
const WEEKDAY: f64 = 0.2;
/// Errors that are remembered for each number of days ahead.
const ERRORS: usize = 180;
/// One day in ten lies below the interval, one above.
const TAIL: f64 = 0.1;

/// A day to come. Four of five lie between `low` and `high`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Day {
    pub expected: f64,
    pub low: f64,
    pub high: f64,
}

/// What the counts so far say of the next day and those after it.
struct Course {
    level: f64,
    weekdays: [f64; WEEK],
    days: usize,
}

impl Course {
    fn new(first_week: &[f64]) -> Self {
        let level = first_week.iter().sum::<f64>() / first_week.len() as f64;
        Self { level, weekdays: [0.0; WEEK], days: 0 }
    }

    fn see(&mut self, count: f64) {
        let off = count - self.ahead(1);
        self.level += LEVEL * off;
        self.weekdays[self.days % WEEK] += WEEKDAY * off;
        // Weekdays are told beside the level: what they have in common is the level's.
        let common = self.weekdays.iter().sum::<f64>() / WEEK as f64;
        self.weekdays.iter_mut().for_each(|weekday| *weekday -= common);
        self.level += common;
        self.days += 1;
    }

    /// The count so many days after the newest one.
    fn ahead(&self, days: usize) -> f64 {
        self.level + self.weekdays[(self.days + days - 1) % WEEK]
    }
}

/// Foresees `ahead` days from the counts of all days before, the oldest first.
pub fn forecast(past: &[f64], ahead: usize) -> Result<Vec<Day>, Error> {
    if !(PAST_MIN..=PAST_MAX).contains(&past.len()) {
        return Err(Error::Past { got: past.len(), min: PAST_MIN, max: PAST_MAX });
    }
    // Half of the days show how far off such a forecast is.
    let max = AHEAD_MAX.min(past.len() / 2);
    if !(1..=max).contains(&ahead) {
        return Err(Error::Ahead { got: ahead, max });
    }
    if let Some(day) = past.iter().position(|count| !count.is_finite() || *count < 0.0) {
        return Err(Error::Count { day: day + 1 });
    }
    let past: Vec<f64> = past.iter().map(|count| count.ln_1p()).collect();
    let mut course = Course::new(&past[..WEEK]);
    let mut errors = vec![VecDeque::with_capacity(ERRORS + 1); ahead];
    for (day, count) in past.iter().enumerate() {
        course.see(*count);
        for (days, errors) in errors.iter_mut().enumerate() {
            let Some(came) = past.get(day + 1 + days) else { break };
            errors.push_back(came - course.ahead(days + 1));
            if errors.len() > ERRORS {
                errors.pop_front();
            }
        }
    }
    let day = |(days, errors): (usize, VecDeque<f64>)| {
        let expected = course.ahead(days + 1);
        let (below, above) = margins(errors);
        let count = |logarithm: f64| logarithm.exp_m1().max(0.0);
        Day {
            expected: count(expected),
            low: count(expected + below),
            high: count(expected + above),
        }
    };
    Ok(errors.into_iter().enumerate().map(day).collect())
}

/// The errors that one in ten is below, and above.
fn margins(errors: VecDeque<f64>) -> (f64, f64) {
    let mut errors: Vec<f64> = errors.into();
    errors.sort_by(f64::total_cmp);
    let tail = (TAIL * (errors.len() + 1) as f64).floor() as usize;
    let (below, above) = (tail.saturating_sub(1), errors.len() - tail.max(1));
    (errors[below], errors[above])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::real_data::oracle;

    /// Weeks of a canteen, with a number of guests for each weekday.
    fn weeks(count: usize, guests: [f64; 7]) -> Vec<f64> {
        guests.repeat(count)
    }

    #[test]
    fn weekdays_come_again() {
        let guests = [60.0, 58.0, 61.0, 60.0, 55.0, 25.0, 14.0];
        let days = forecast(&weeks(30, guests), 9).unwrap();
        for (day, guests) in days.iter().zip(guests.iter().cycle()) {
            assert!((day.expected - guests).abs() < 0.5, "{day:?} instead of {guests}");
            assert!(day.low <= day.expected + 0.5 && day.expected <= day.high + 0.5, "{day:?}");
        }
    }

    #[test]
    fn what_cannot_be_foreseen_is_refused() {
        let past = weeks(10, [1.0; 7]);
        let said = |past: &[f64], ahead| forecast(past, ahead).unwrap_err().to_string();
        assert_eq!(
            said(&past[..55], 1),
            "55 days are too few or too many to go by: pass 56 to 36600"
        );
        assert_eq!(said(&past, 36), "36 days cannot be foreseen: ask for 1 to 35");
        assert_eq!(said(&past, 0), "0 days cannot be foreseen: ask for 1 to 35");
        for wrong in [f64::NAN, f64::INFINITY, -1.0] {
            let mut past = past.clone();
            past[9] = wrong;
            assert_eq!(said(&past, 1), "day 10 has no count: pass numbers from 0 up");
        }
        assert!(forecast(&weeks(8, [0.0; 7]), 28).unwrap()[27].expected.abs() < f64::EPSILON);
    }

    /// Calls to a city around a storm: hundreds a day at first, thousands in the storm, a few years later none. Each day
    /// is foreseen from two weeks to one day before, and held against the same weekday of the last week then known.
    #[test]
    fn calls_around_a_storm_are_foreseen_better_than_by_the_week_before() {
        let Some(text) = oracle("sandy_311.csv") else { return };
        let calls: Vec<f64> = text
            .lines()
            .skip(1)
            .map(|line| line.rsplit(',').next().unwrap().trim().parse().unwrap())
            .collect();
        assert_eq!((calls.len(), calls[7]), (1_783, 8_054.0));
        let (mut off, mut week_off, mut within, mut all) = (0.0, 0.0, 0, 0);
        for known in 91..calls.len() - 14 {
            let days = forecast(&calls[..known], 14).unwrap();
            for (ahead, day) in days.iter().enumerate() {
                let came = calls[known + ahead];
                off += (came - day.expected).abs();
                week_off += (came - calls[known - WEEK + ahead % WEEK]).abs();
                within += usize::from((day.low..=day.high).contains(&came));
                all += 1;
            }
        }
        let (error, share) = (off / week_off, f64::from(within as u32) / f64::from(all as u32));
        println!("scaled error {error:.3}, {share:.3} of {all} within the interval");
        assert!(error < 0.9, "{error:.3}");
        assert!((0.75..=0.85).contains(&share), "{share:.3}");
    }
}
