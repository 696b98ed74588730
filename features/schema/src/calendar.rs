//! Dates without a clock: days since 1970 to year, month and day, and whole years between two of them.

use chrono::{Datelike as _, Month, NaiveDate};

pub const MINUTE_US: i64 = 60_000_000;
pub const HOUR_US: i64 = 60 * MINUTE_US;
pub const DAY_US: i64 = 24 * HOUR_US;

/// The log's time was ahead of the clocks, and goes back to theirs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetBack {
    pub from_us: i64,
    pub to_us: i64,
}

impl SetBack {
    /// For a time that the log has stamped: a deadline keeps what is left of it, and a step keeps its age.
    pub fn shift(self, at_us: &mut i64) {
        if *at_us > self.to_us && *at_us != i64::MAX {
            *at_us -= self.from_us - self.to_us;
        }
    }

    /// For the time of an event, which may be by a clock that was right: what lies ahead counts as of now.
    pub fn cap(self, at_us: &mut i64) {
        *at_us = self.to_us.min(*at_us);
    }
}

/// The Gregorian calendar repeats every 400 years. Stored values can lie beyond chrono's range, so chrono is
/// given the same date in a cycle that it covers.
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;

/// The length of a month (1 is January), or 0 if there is no such month.
#[inline]
pub fn days_in_month(year: i64, month: u8) -> u8 {
    let month = Month::try_from(month).ok();
    month.and_then(|month| month.num_days((year % CYCLE_YEARS) as i32)).unwrap_or(0)
}

/// The weekday of a day counted from 1970-01-01. Monday is 0.
pub fn weekday(days: i64) -> u8 {
    within_cycle(days).weekday().num_days_from_monday() as u8
}

#[inline]
fn within_cycle(days: i64) -> NaiveDate {
    NaiveDate::from_epoch_days((days % CYCLE_DAYS) as i32).unwrap_or_default()
}

/// A day of the calendar in UTC. A birth that is known to the month only is on its first day.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Day {
    year: i64,
    month: u8,
    of_month: u8,
}

impl Day {
    #[inline]
    pub fn of_time(at_us: i64) -> Self {
        Self::of_days(at_us.div_euclid(DAY_US))
    }

    /// A day by its parts; nothing checks that its month is as long.
    pub const fn new(year: i64, month: u8, of_month: u8) -> Self {
        Self { year, month, of_month }
    }

    pub const fn year(self) -> i64 {
        self.year
    }

    /// 1 for January.
    pub const fn month(self) -> u8 {
        self.month
    }

    pub const fn of_month(self) -> u8 {
        self.of_month
    }

    /// The day so many days after 1970-01-01, in the Gregorian calendar.
    #[inline]
    pub fn of_days(days: i64) -> Self {
        let date = within_cycle(days);
        let year = i64::from(date.year()) + days / CYCLE_DAYS * CYCLE_YEARS;
        Self { year, month: date.month() as u8, of_month: date.day() as u8 }
    }

    /// Days since 1970-01-01. A day beyond the end of its month counts into the next.
    #[inline]
    pub fn days(self) -> i64 {
        let first = NaiveDate::from_ymd_opt((self.year % CYCLE_YEARS) as i32, self.month.into(), 1);
        let in_cycle = first.unwrap_or_default().to_epoch_days() + i32::from(self.of_month) - 1;
        self.year / CYCLE_YEARS * CYCLE_DAYS + i64::from(in_cycle)
    }

    /// The day that `YYYY-MM` or `YYYY-MM-DD` names.
    pub fn of_text(text: &str) -> Option<Self> {
        let (year, month, day) = match text.as_bytes() {
            [year @ .., b'-', m, n] if year.len() == 4 => (year, [*m, *n], *b"01"),
            [year @ .., b'-', m, n, b'-', d, e] if year.len() == 4 => (year, [*m, *n], [*d, *e]),
            _ => return None,
        };
        let (year, month, day) = (digits(year)?, digits(&month)? as u8, digits(&day)? as u8);
        let fits = (1..=12).contains(&month) && (1..=31).contains(&day);
        fits.then_some(Self { year, month, of_month: day })
    }

    /// Whole years from `self` to `until`, as an age is counted; below zero where `until` is before.
    pub fn years_until(self, until: Self) -> i64 {
        let unfinished = (until.month, until.of_month) < (self.month, self.of_month);
        until.year - self.year - i64::from(unfinished)
    }
}

fn digits(text: &[u8]) -> Option<i64> {
    let next =
        |number, byte: &u8| byte.is_ascii_digit().then(|| number * 10 + i64::from(byte - b'0'));
    text.iter().try_fold(0, next)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(text: &str) -> Day {
        Day::of_text(text).unwrap()
    }

    #[test]
    fn days_are_those_of_the_calendar() {
        let known =
            [(0, "1970-01-01"), (-1, "1969-12-31"), (11_016, "2000-02-29"), (11_017, "2000-03-01")];
        for (days, text) in
            known.into_iter().chain([(-25_509, "1900-02-28"), (-25_508, "1900-03-01")])
        {
            assert_eq!(Day::of_days(days), day(text), "{text}");
        }
        assert_eq!(Day::of_time(1_800_000_000_000_000), day("2027-01-15"));
        assert!((-40_000..40_000).all(|days| Day::of_days(days) < Day::of_days(days + 1)));
        assert!((-800_000..800_000).all(|days| Day::of_days(days).days() == days));
    }

    #[test]
    fn stored_values_beyond_the_range_of_chrono_have_dates() {
        for (days, date) in [
            (i64::from(i32::MAX), Day::new(5_881_580, 7, 11)),
            (i64::from(i32::MIN), Day::new(-5_877_641, 6, 23)),
            (i64::MAX / DAY_US, Day::new(294_247, 1, 10)),
        ] {
            assert_eq!((Day::of_days(days), date.days()), (date, days));
        }
        assert_eq!([0, -4, 4, i64::MAX, i64::MIN].map(weekday), [3, 6, 0, 3, 2]);
        assert_eq!(
            [1900, 2000, -4, 4_000_100].map(|year| days_in_month(year, 2)),
            [28, 29, 29, 28]
        );
        assert_eq!(day("2027-02-31").days(), day("2027-03-03").days());
    }

    #[test]
    fn a_year_counts_when_it_is_over() {
        assert_eq!(day("1940-05").years_until(day("2026-04-30")), 85);
        assert_eq!(day("1940-05").years_until(day("2026-05-01")), 86);
        assert_eq!(day("2000-02-29").years_until(day("2001-02-28")), 0);
        assert_eq!(day("2030-01").years_until(day("2029-12-31")), -1);
    }

    #[test]
    fn what_is_no_date_is_refused() {
        for text in [
            "",
            "1940",
            "40-05",
            "1940-13",
            "1940-00",
            "1940-5",
            "1940-05-32",
            "1940-05-01-1",
            "+940-05",
        ] {
            assert_eq!(Day::of_text(text), None, "{text}");
        }
    }
}
