//! Days and months of the calendar, without a clock.

use schema::Zone;
use schema::calendar::{Day, days_in_month};

/// A day, kept as the number `20270331`: days compare as numbers do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{}-{:02}", self.month(), self.day())]
pub struct Date(i32);

/// A month, counted from the year 0.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
    derive_more::Display,
)]
#[display("{:04}-{:02}", self.year(), self.number())]
pub struct Month(i32);

impl Month {
    /// A month of the years 1 to 9999.
    pub fn new(year: i32, month: i32) -> Option<Self> {
        ((1..=9999).contains(&year) && (1..=12).contains(&month))
            .then_some(Self(year * 12 + month - 1))
    }

    /// A month as `2027-03`.
    pub fn parse(text: &str) -> Option<Self> {
        let (year, month) = text.split_once('-')?;
        Self::new(digits(year, 4)?, digits(month, 2)?)
    }

    pub fn year(self) -> i32 {
        self.0.div_euclid(12)
    }

    /// 1 for January.
    pub fn number(self) -> i32 {
        self.0.rem_euclid(12) + 1
    }

    #[must_use]
    pub fn plus(self, months: i32) -> Self {
        Self(self.0.saturating_add(months))
    }

    /// The months up to another one, both among them; none where that is earlier.
    pub fn up_to(self, last: Self) -> impl Iterator<Item = Self> + use<> {
        (self.0..=last.0).map(Self)
    }

    pub fn first(self) -> Date {
        Date(self.year() * 10_000 + self.number() * 100 + 1)
    }

    pub fn last(self) -> Date {
        let days = i32::from(days_in_month(self.year().into(), self.number() as u8));
        Date(self.first().0 + days - 1)
    }
}

impl Date {
    /// After every other day: by then all is known.
    pub const LAST: Self = Self(99_991_231);

    pub fn new(year: i32, month: i32, day: i32) -> Option<Self> {
        let month = Month::new(year, month)?;
        let date = Self(month.first().0.checked_add(day.checked_sub(1)?)?);
        (day >= 1 && date <= month.last()).then_some(date)
    }

    /// A day as `2027-03-31`.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, '-');
        let mut part = |length| parts.next().and_then(|part| digits(part, length));
        Self::new(part(4)?, part(2)?, part(2)?)
    }

    /// The day so many days after 1970-01-01; nothing beyond the years 1 to 9999.
    pub fn of_days(days: i32) -> Option<Self> {
        let day = Day::of_days(days.into());
        Self::new(day.year() as i32, day.month().into(), day.of_month().into())
    }

    /// Days since 1970-01-01, as registers count them.
    pub fn days(self) -> i32 {
        let month = self.month();
        Day::new(month.year().into(), month.number() as u8, 1).days() as i32 + self.day() - 1
    }

    /// The local day at a time in microseconds since 1970; nothing beyond the years 1 to 9999.
    pub fn of_time(time_us: i64, zone: &Zone) -> Option<Self> {
        i32::try_from(zone.day(time_us)).ok().and_then(Self::of_days)
    }

    /// The local day at a time of the log; [`Self::LAST`] where the calendar has none.
    pub fn at(time_us: i64, zone: &Zone) -> Self {
        Self::of_time(time_us, zone).unwrap_or(Self::LAST)
    }

    /// The number by which a fact holds it.
    pub fn number(self) -> i64 {
        i64::from(self.0)
    }

    /// The day that a fact holds by its number. 30 February would stand before March: the length of the
    /// month is looked at where a day is read, not each time that it is used.
    pub fn of_number(number: i64) -> Option<Self> {
        let number = i32::try_from(number).ok()?;
        let (month, day) = (number / 100 % 100, number % 100);
        let is_day = (10_000..100_000_000).contains(&number)
            && (1..=12).contains(&month)
            && (1..=31).contains(&day);
        is_day.then_some(Self(number))
    }

    pub fn month(self) -> Month {
        Month(self.0 / 10_000 * 12 + self.0 / 100 % 100 - 1)
    }

    pub fn day(self) -> i32 {
        self.0 % 100
    }

    /// The day after.
    #[must_use]
    pub fn next(self) -> Self {
        if self < self.month().last() { Self(self.0 + 1) } else { self.month().plus(1).first() }
    }

    /// The day before.
    #[must_use]
    pub fn before(self) -> Self {
        if self.day() > 1 { Self(self.0 - 1) } else { self.month().plus(-1).last() }
    }

    /// Whole years from here to `later`; below 0 for who is not yet born.
    ///
    /// Who was born on 29 February is a year older on 28 February of a common year: where a month lacks the
    /// day, its last one ends the year (Civil Code of the PRC, article 202).
    pub fn years_to(self, later: Self) -> i32 {
        let years = (later.0 - self.0).div_euclid(10_000);
        let lacks_the_day =
            later.0 % 10_000 == 228 && self.0 % 10_000 == 229 && later == later.month().last();
        years + i32::from(lacks_the_day)
    }

    /// Whole months from here to `later`.
    pub fn months_to(self, later: Self) -> i32 {
        let months = later.month().0 - self.month().0;
        let is_reached = later.day() >= self.day() || later == later.month().last();
        months - i32::from(!is_reached)
    }

    /// Days from here to `later`.
    pub fn days_to(self, later: Self) -> i32 {
        later.days() - self.days()
    }
}

fn digits(text: &str, length: usize) -> Option<i32> {
    let is_number = text.len() == length && text.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| text.parse().ok()).flatten()
}

impl From<Date> for schema::Text {
    fn from(day: Date) -> Self {
        day.to_string().into()
    }
}

impl From<Month> for schema::Text {
    fn from(month: Month) -> Self {
        month.to_string().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn date(text: &str) -> Date {
        Date::parse(text).unwrap()
    }

    #[test]
    fn only_days_of_the_calendar_are_read() {
        for text in ["2027-02-29", "2027-13-01", "2027-1-01", "2027-01-00", "0000-01-01", "x"] {
            assert_eq!(Date::parse(text), None, "{text}");
        }
        assert_eq!(date("2028-02-29").to_string(), "2028-02-29");
        assert_eq!(date("2027-12-31").month().plus(1).to_string(), "2028-01");
        assert_eq!(Date::of_number(date("2027-12-31").number()), Some(date("2027-12-31")));
    }

    #[test]
    fn a_year_of_age_is_full_on_the_birthday() {
        let born = date("1947-03-31");
        assert_eq!(born.years_to(date("2027-03-30")), 79);
        assert_eq!(born.years_to(date("2027-03-31")), 80);
        assert_eq!(born.years_to(date("1947-03-01")), -1);
        let leap = date("1948-02-29");
        assert_eq!(leap.years_to(date("2027-02-27")), 78);
        assert_eq!(leap.years_to(date("2027-02-28")), 79);
        assert_eq!(leap.years_to(date("2028-02-28")), 79);
        for later in ["2027-02-27", "2027-02-28", "2027-03-01", "2028-02-28", "1940-02-28"] {
            for born in [born, leap, date("1950-01-31"), date("1950-02-28")] {
                let years = born.months_to(date(later)).div_euclid(12);
                assert_eq!(born.years_to(date(later)), years, "{born} to {later}");
            }
        }
    }

    #[test]
    fn days_of_registers_are_the_same_calendar() {
        for days in (-200_000..200_000).step_by(37).chain([-1, 0, 1, 59, 60, 11_016, 11_017]) {
            assert_eq!(Date::of_days(days).map(Date::days), Some(days));
        }
        for (days, text) in [(0, "1970-01-01"), (-25_509, "1900-02-28"), (11_016, "2000-02-29")] {
            assert_eq!((Date::of_days(days), date(text).days()), (Some(date(text)), days));
        }
        assert_eq!(Date::of_days(Date::LAST.days()), Some(Date::LAST));
        assert_eq!((Date::of_days(i32::MAX), Date::of_days(i32::MIN)), (None, None));
    }

    #[test]
    fn a_day_begins_at_midnight_in_china() {
        let at = |day: i64, hour: i64| {
            Date::at((day * 24 + hour) * 3_600_000_000, &Zone::DEFAULT).to_string()
        };
        assert_eq!((at(0, 15), at(0, 16)), ("1970-01-01".to_owned(), "1970-01-02".to_owned()));
        assert_eq!(
            (Date::at(i64::MAX, &Zone::UTC), Date::of_time(i64::MAX, &Zone::UTC)),
            (Date::LAST, None)
        );
    }

    #[test]
    fn months_follow_each_other() {
        let month = |text| Month::parse(text).unwrap();
        let months: Vec<String> =
            month("2026-11").up_to(month("2027-01")).map(|month| month.to_string()).collect();
        assert_eq!(months, ["2026-11", "2026-12", "2027-01"]);
        assert_eq!(month("2027-01").up_to(month("2026-12")).count(), 0);
    }

    #[test]
    fn days_are_counted_over_leap_years() {
        assert_eq!(date("1970-01-01").days_to(date("2000-03-01")), 11_017);
        assert_eq!(date("2027-12-31").days_to(date("2028-03-01")), 61);
        assert_eq!(date("2028-03-01").days_to(date("2028-02-28")), -2);
    }
}
