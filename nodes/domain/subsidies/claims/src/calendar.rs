//! Working days, with the days that the State Council takes from weekends and gives to holidays.

use crate::messages;
use policies::Date;
use schema::Text;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use toml::Value;

const FILE_BYTES_MAX: usize = 65_536;
const NOTICE_CHARS_MAX: usize = 200;

static SHIPPED: LazyLock<Calendar> =
    LazyLock::new(|| Calendar::parse(include_str!("holidays.toml")).unwrap_or_default());

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    year: Vec<YearText>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct YearText {
    year: i32,
    /// The document, for people.
    notice: String,
    /// First and last day of each holiday.
    off: Vec<Vec<Value>>,
    /// Days of a weekend on which people work.
    work: Vec<Value>,
}

impl YearText {
    /// A day of this year, with or without quotes.
    fn day(&self, value: &Value) -> Result<Date, Text> {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Datetime(day) => day.to_string(),
            other => other.type_str().to_owned(),
        };
        let day = Date::parse(&text)
            .ok_or_else(|| messages::holiday_day_invalid(format!("{text:.40}")))?;
        let year = self.year;
        if day.month().year() == year {
            Ok(day)
        } else {
            Err(messages::holiday_in_other_year(day, year))
        }
    }

    fn check(&self) -> Result<Year, Text> {
        let invalid = |why: Text| messages::holidays_invalid(self.year, why);
        if !(2000..2100).contains(&self.year) || self.off.is_empty() {
            return Err(invalid(messages::holidays_incomplete()));
        }
        if self.notice.chars().count() > NOTICE_CHARS_MAX {
            return Err(invalid(messages::holiday_notice_too_long(NOTICE_CHARS_MAX)));
        }
        let mut year = Year { notice: self.notice.clone(), ..Year::default() };
        for range in &self.off {
            let [first, last] = range.as_slice() else {
                return Err(invalid(messages::holiday_range_invalid()));
            };
            let (first, last) = (self.day(first)?, self.day(last)?);
            if last < first {
                return Err(invalid(messages::holiday_reversed(first)));
            }
            year.off.extend(first.days()..=last.days());
        }
        for value in &self.work {
            let day = self.day(value)?;
            if year.off.contains(&day.days()) {
                return Err(invalid(messages::holiday_is_working_day(day)));
            }
            if !is_weekend(day) {
                return Err(invalid(messages::working_day_not_weekend(day)));
            }
            year.work.insert(day.days());
        }
        Ok(year)
    }
}

fn is_weekend(day: Date) -> bool {
    matches!(schema::calendar::weekday(day.days().into()), 5 | 6)
}

/// Days count from 1970-01-01. Commands and snapshots store this form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Year {
    notice: String,
    off: BTreeSet<i32>,
    work: BTreeSet<i32>,
}

/// The working days of the years whose notice is out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Calendar {
    years: BTreeMap<i32, Year>,
}

/// The last day on which something can be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deadline {
    pub day: Date,
    /// A year's notice is not out that can still move it.
    pub is_provisional: bool,
}

impl Calendar {
    /// The years that this program knows.
    pub fn shipped() -> &'static Self {
        &SHIPPED
    }

    /// Reads a file of the form of `holidays.toml`.
    pub fn parse(text: &str) -> Result<Self, Text> {
        if text.len() > FILE_BYTES_MAX {
            return Err(format!("holidays may take {FILE_BYTES_MAX} bytes").into());
        }
        let file: File = schema::text::from_toml(text)?;
        let mut years = BTreeMap::new();
        for each in file.year {
            if years.insert(each.year, each.check()?).is_some() {
                return Err(format!("year {} is in the file twice", each.year).into());
            }
        }
        if years.is_empty() {
            return Err("the file has no [[year]]".into());
        }
        Ok(Self { years })
    }

    /// Adds the years of another calendar, in place of the same years of this one.
    pub fn replace_years(&mut self, other: Self) {
        self.years.extend(other.years);
    }

    pub fn years(&self) -> impl Iterator<Item = i32> {
        self.years.keys().copied()
    }

    /// A year's notice and its counts of days, in one line.
    pub fn describe(&self, year: i32) -> String {
        self.years.get(&year).map_or_else(String::new, |Year { notice, off, work }| {
            format!("{notice}: {} days off, {} at work on weekends", off.len(), work.len())
        })
    }

    /// Whether the notice for a day's year is out.
    pub fn knows(&self, day: Date) -> bool {
        self.years.contains_key(&day.month().year())
    }

    /// Holidays (false) and worked weekend days (true), by days since 1970.
    pub fn special_days(&self) -> BTreeMap<i32, bool> {
        let lists = self.years.values().flat_map(|year| [(&year.off, false), (&year.work, true)]);
        lists.flat_map(|(days, works)| days.iter().map(move |day| (*day, works))).collect()
    }

    pub fn is_working(&self, day: Date) -> bool {
        let (is_weekend, number) = (is_weekend(day), day.days());
        match self.years.get(&day.month().year()) {
            Some(year) => {
                year.work.contains(&number) || (!is_weekend && !year.off.contains(&number))
            }
            None => !is_weekend,
        }
    }

    /// So many working days after a day, which does not count itself.
    pub fn working_days_after(&self, day: Date, days: u32) -> Deadline {
        let mut deadline = Deadline { day, is_provisional: false };
        let mut left = days;
        while left > 0 && deadline.day < Date::LAST {
            deadline = self.next(deadline);
            left -= u32::from(self.is_working(deadline.day));
        }
        deadline
    }

    /// So many days after a day. A term that ends on a day off ends on the next working day (article 85 of the
    /// Civil Procedure Law, which holds for reconsiderations, too).
    pub fn days_after(&self, day: Date, days: u32) -> Deadline {
        let last = day.days().saturating_add(i32::try_from(days).unwrap_or(i32::MAX));
        let day = Date::of_days(last).unwrap_or(Date::LAST);
        let mut deadline = Deadline { day, is_provisional: !self.knows(day) };
        while !self.is_working(deadline.day) && deadline.day < Date::LAST {
            deadline = self.next(deadline);
        }
        deadline
    }

    fn next(&self, after: Deadline) -> Deadline {
        let day = after.day.next();
        Deadline { day, is_provisional: after.is_provisional || !self.knows(day) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(day: &str, days: u32) -> (String, bool) {
        let day = Date::parse(day).unwrap();
        let deadline = Calendar::shipped().working_days_after(day, days);
        (deadline.day.to_string(), deadline.is_provisional)
    }

    #[test]
    fn working_days_follow_the_notices() {
        Calendar::parse(include_str!("holidays.toml")).unwrap();
        assert_eq!(after("2026-02-10", 10), ("2026-03-02".to_owned(), false));
        assert_eq!(after("2026-02-10", 30), ("2026-03-30".to_owned(), false));
        let working = |year: i32| {
            let first = Date::new(year, 1, 1).unwrap();
            let days = std::iter::successors(Some(first), |day| Some(day.next()));
            let days = days.take_while(|day| day.month().year() == year);
            days.filter(|day| Calendar::shipped().is_working(*day)).count()
        };
        assert_eq!((working(2025), working(2026)), (248, 248));
    }

    #[test]
    fn over_a_year_that_is_not_announced_a_deadline_is_provisional() {
        assert_eq!(after("2026-12-27", 30), ("2027-02-14".to_owned(), false));
        assert_eq!(after("2027-12-30", 1), ("2027-12-31".to_owned(), false));
        assert_eq!(after("2027-12-30", 2), ("2028-01-03".to_owned(), true));
    }

    #[test]
    fn a_term_does_not_end_on_a_day_off() {
        let after = |day: &str, days| {
            Calendar::shipped().days_after(Date::parse(day).unwrap(), days).day.to_string()
        };
        // 60 days after 5 August is 4 October, in the holidays.
        assert_eq!(after("2026-08-05", 60), "2026-10-08");
        assert_eq!(after("2026-03-02", 60), "2026-05-06");
        assert_eq!(after("2026-03-06", 60), "2026-05-06");
    }

    #[test]
    fn a_wrong_file_is_refused_with_its_cause() {
        let file =
            |off: &str| format!("[[year]]\nyear = 2027\nnotice = \"x\"\nwork = []\noff = {off}");
        let said = |off: &str| Calendar::parse(&file(off)).unwrap_err().to_string();
        assert_eq!(
            said(r#"[["2027-02-30", "2027-03-01"]]"#),
            "\"2027-02-30\" is no day: write 2026-10-01"
        );
        assert_eq!(
            said(r#"[["2026-12-31", "2027-01-01"]]"#),
            "2026-12-31 stands in the list of 2027"
        );
        assert!(said("[[2027-01-03, 2027-01-01]]").ends_with("ends before it begins"));
        assert!(said("[[2027-01-01, 2027-01-02, 2027-01-03]]").ends_with("[first day, last day]"));
        assert!(said("7").starts_with("line 5: "));
        let good = file("[[2027-01-01, 2027-01-03]]\n");
        for (text, cause) in [
            (good.repeat(2), "twice"),
            (good.replace("[]", "[2027-01-02]"), "both in off and in work"),
            (good.replace("[]", "[2027-01-04]"), "no Saturday or Sunday"),
        ] {
            assert!(Calendar::parse(&text).unwrap_err().to_string().ends_with(cause), "{cause}");
        }
    }
}
