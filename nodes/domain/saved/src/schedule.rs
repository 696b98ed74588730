//! When an edition is due, by the district's clocks.

use schema::calendar::{DAY_US, Day};
use schema::{Refusal, Zone};
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

const WEEKDAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
/// Every month has it.
const DAY_OF_MONTH_MAX: u8 = 28;
/// No schedule leaves more days between two editions.
const GAP_DAYS_MAX: i64 = 31;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Days {
    All,
    /// 0 is Monday.
    Weekday(u8),
    OfMonth(u8),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    days: Days,
    second_of_day: u32,
}

impl Schedule {
    /// The first moment that is later than this one.
    pub fn after(self, at_us: i64, zone: &Zone) -> Option<i64> {
        self.around(at_us, zone).find(|due_us| *due_us > at_us)
    }

    /// The last moment that is not later than this one.
    pub fn until(self, at_us: i64, zone: &Zone) -> Option<i64> {
        self.around(at_us, zone).take_while(|due_us| *due_us <= at_us).last()
    }

    fn around(self, at_us: i64, zone: &Zone) -> impl Iterator<Item = i64> {
        let today = zone.day(at_us);
        let is_due = move |day: &i64| match self.days {
            Days::All => true,
            Days::Weekday(weekday) => schema::calendar::weekday(*day) == weekday,
            Days::OfMonth(of_month) => Day::of_days(*day).of_month() == of_month,
        };
        let days = (today - GAP_DAYS_MAX..=today + GAP_DAYS_MAX).filter(is_due);
        days.map(move |day| {
            zone.instant_us(day * DAY_US + i64::from(self.second_of_day) * 1_000_000)
        })
    }

    fn read(text: &str) -> Option<Self> {
        let text = text.to_lowercase().replace('：', ":");
        let (days, time) = match *text.split_whitespace().collect::<Vec<_>>() {
            ["daily", time] => (Days::All, time),
            ["monthly", day, time] => {
                let day = day.parse().ok().filter(|day| (1..=DAY_OF_MONTH_MAX).contains(day))?;
                (Days::OfMonth(day), time)
            }
            [day, time] => (Days::Weekday(WEEKDAYS.iter().position(|it| *it == day)? as u8), time),
            _ => return None,
        };
        let parts: Option<Vec<u32>> = time.split(':').map(|part| part.parse().ok()).collect();
        let (hour, minute, second) = match *parts? {
            [hour, minute] => (hour, minute, 0),
            [hour, minute, second] => (hour, minute, second),
            _ => return None,
        };
        (hour < 24 && minute < 60 && second < 60)
            .then(|| Self { days, second_of_day: (hour * 60 + minute) * 60 + second })
    }
}

impl FromStr for Schedule {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        Self::read(text).ok_or_else(|| {
            let text: String = text.chars().take(40).collect();
            Refusal::invalid(format!(
                "{text:?} is no schedule: write `daily 07:00`, `mon 07:00` or `monthly 1 07:00`, with a day of the \
                 month up to {DAY_OF_MONTH_MAX}"
            ))
        })
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.days {
            Days::All => f.write_str("daily")?,
            Days::Weekday(day) => f.write_str(WEEKDAYS[usize::from(day) % WEEKDAYS.len()])?,
            Days::OfMonth(day) => write!(f, "monthly {day}")?,
        }
        let (minutes, seconds) = (self.second_of_day / 60, self.second_of_day % 60);
        write!(f, " {:02}:{:02}", minutes / 60, minutes % 60)?;
        if seconds == 0 { Ok(()) } else { write!(f, ":{seconds:02}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::utc;

    /// Friday, 2026-12-25 08:00 in the district.
    const NOW_US: i64 = 20_812 * DAY_US;

    fn schedule(input: &[u8]) -> fuzz::Said {
        let schedule: Schedule =
            fuzz::text(input)?.parse().map_err(|why: Refusal| why.to_string())?;
        assert_eq!(schedule.to_string().parse(), Ok(schedule));
        assert!(
            schedule.after(NOW_US, &Zone::DEFAULT).is_some()
                && schedule.until(NOW_US, &Zone::DEFAULT).is_some()
        );
        Ok(())
    }

    #[test]
    fn garbage_is_a_schedule_or_refused() {
        fuzz::Target::new("a schedule", schedule)
            .taking(["daily 07:00", "sun 23:59:59", "monthly 28 0:00"])
            .run();
    }

    #[test]
    fn moments_are_by_the_districts_clocks() {
        for (text, before, next) in [
            ("daily 07:00", "2026-12-24T23:00", "2026-12-25T23:00"),
            ("daily 08:00", "2026-12-25T00:00", "2026-12-26T00:00"),
            ("Mon 9：30", "2026-12-21T01:30", "2026-12-28T01:30"),
            ("monthly 1 00:00", "2026-11-30T16:00", "2026-12-31T16:00"),
        ] {
            let schedule: Schedule = text.parse().unwrap();
            let minute = |us: Option<i64>| utc::text(us.unwrap())[..16].replace(' ', "T");
            assert_eq!(minute(schedule.until(NOW_US, &Zone::DEFAULT)), before, "{text}");
            assert_eq!(minute(schedule.after(NOW_US, &Zone::DEFAULT)), next, "{text}");
            assert_eq!(schedule.to_string().parse(), Ok(schedule));
        }
        for text in ["", "daily", "daily 24:00", "monthly 31 07:00", "0 7 * * *", "mon 7"] {
            assert!(text.parse::<Schedule>().unwrap_err().to_string().contains("daily 07:00"));
        }
    }
}
