//! What is simulated: how many people and days, from which seed.

use serde::{Deserialize, Serialize};

use super::life::Day;
use super::names;

/// The fewest people a district is made of.
pub const PEOPLE_MIN: u32 = 50;
/// The most people a district is made of.
pub const PEOPLE_MAX: u32 = 1_000_000;
/// The most days of events.
pub const DAYS_MAX: u32 = 400;
/// The code of the first district. 99 and 01 are given to no province and city.
pub const FIRST_DISTRICT: u32 = 990_101;
const LAST_DISTRICT: u32 = 990_199;
/// 2026-01-01T00:00:00+08:00.
const START_US: i64 = 1_767_196_800_000_000;
/// How far the district's clocks are ahead of Greenwich: its time is UTC+8.
const AHEAD_US: i64 = 8 * HOUR_US;
/// How many times the published rate of hazards may be asked for.
const HAZARD_RATE_MAX: f64 = 1_000.0;
/// How far back a miniature's services, meals, visits and payments go.
pub(super) const MINIATURE_DAYS: Day = 400;
pub(super) const SECOND_US: i64 = 1_000_000;
pub(super) const HOUR_US: i64 = 3_600 * SECOND_US;
pub(super) const DAY_US: i64 = 24 * HOUR_US;

/// How closely the sensors report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Detail {
    /// Respiration every minute of sleep, a heartbeat an hour from every device: about 650 events
    /// a home and day.
    Full,
    /// Respiration every 5 minutes, heartbeats of the gateway only.
    Thin,
    /// Respiration every 15 minutes, heartbeats of the gateway only.
    Sparse,
}

impl Detail {
    pub(super) const fn respiration_minutes(self) -> u32 {
        match self {
            Self::Full => 1,
            Self::Thin => 5,
            Self::Sparse => 15,
        }
    }
}

/// The whole order of a simulation: the same plan gives the same bytes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The six digits of the district's region code.
    pub district: u32,
    /// Residents of 60 and more in the register.
    pub people: u32,
    /// Days of sensor events.
    pub days: u32,
    pub seed: u64,
    /// The midnight at which the events begin, in microseconds since 1970. Hours of the day count
    /// from here; the registers are of the midnight at which the events end.
    pub start_us: i64,
    /// The share of households with sensors, 0 to 1. Above 0, household 0 (somebody of 80 or more
    /// who lives alone) is always one of them.
    pub homes_monitored: f64,
    pub detail: Detail,
    /// How many times the published rates hazards and faults occur.
    pub hazard_rate: f64,
    /// Makes grids and streets small, so that a few thousand people fill a map. It has irregular borders,
    /// addresses in words and a year of history.
    pub miniature: bool,
}

impl Default for Plan {
    fn default() -> Self {
        Self {
            district: FIRST_DISTRICT,
            people: 10_000,
            days: 7,
            seed: 1,
            start_us: START_US,
            homes_monitored: 0.075,
            detail: Detail::Full,
            hazard_rate: 1.0,
            miniature: false,
        }
    }
}

/// Why nothing is simulated.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum PlanError {
    #[error("a simulated district has a code from {FIRST_DISTRICT} to {LAST_DISTRICT}, not {got}")]
    District { got: u32 },
    #[error("a district has {PEOPLE_MIN} to {PEOPLE_MAX} people, not {got}")]
    People { got: u32 },
    #[error("a simulation has at most {DAYS_MAX} days, not {got}")]
    Days { got: u32 },
    #[error("the share of monitored homes is 0 to 1, not {got}")]
    Homes { got: f64 },
    #[error("the hazard rate is 0 to {HAZARD_RATE_MAX}, not {got}")]
    HazardRate { got: f64 },
    #[error("the start is a time between 1990 and 2100 in microseconds since 1970, not {got}")]
    Start { got: i64 },
}

impl Plan {
    pub fn check(&self) -> Result<(), PlanError> {
        if !(FIRST_DISTRICT..=LAST_DISTRICT).contains(&self.district) {
            return Err(PlanError::District { got: self.district });
        }
        if !(PEOPLE_MIN..=PEOPLE_MAX).contains(&self.people) {
            return Err(PlanError::People { got: self.people });
        }
        if self.days > DAYS_MAX {
            return Err(PlanError::Days { got: self.days });
        }
        if !(0.0..=1.0).contains(&self.homes_monitored) {
            return Err(PlanError::Homes { got: self.homes_monitored });
        }
        if !(0.0..=HAZARD_RATE_MAX).contains(&self.hazard_rate) {
            return Err(PlanError::HazardRate { got: self.hazard_rate });
        }
        if !(631_152_000_000_000..4_102_444_800_000_000).contains(&self.start_us) {
            return Err(PlanError::Start { got: self.start_us });
        }
        Ok(())
    }

    /// The same plan, with the last of its days before the midnight at which `day` begins, in days
    /// since 1970.
    #[must_use]
    pub fn until(self, day: i32) -> Self {
        let end_us = i64::from(day) * DAY_US - AHEAD_US;
        // Days beyond all limits are refused by `check`, not here.
        let days_us = i64::from(self.days).saturating_mul(DAY_US);
        Self { start_us: end_us.saturating_sub(days_us), ..self }
    }

    /// The district's date at a moment, in days since 1970.
    pub fn date_at(time_us: i64) -> i32 {
        Day::try_from((time_us + AHEAD_US).div_euclid(DAY_US)).unwrap_or(Day::MAX)
    }

    /// The district's place among those of the city, from 0.
    pub(super) fn ordinal(&self) -> u32 {
        self.district - FIRST_DISTRICT
    }

    /// The district in which residents from elsewhere are registered.
    pub(super) fn next_district(&self) -> u32 {
        if self.district == LAST_DISTRICT { FIRST_DISTRICT } else { self.district + 1 }
    }

    /// The district's name in Chinese and in English, without the word for a district.
    pub(super) fn name(&self) -> (String, String) {
        match self.ordinal() {
            0 => ("炉边".to_owned(), "Hearth".to_owned()),
            // Streets take the multiples of seven.
            at => (names::place_in_chinese(at * 7 + 3), names::place(at * 7 + 3)),
        }
    }

    /// What readings, habits and hazards count from: so long before the end that the most days a
    /// plan may have fit between. So a day is the same however many come before it.
    pub(super) fn zero_us(&self) -> i64 {
        self.end_us() - i64::from(DAYS_MAX) * DAY_US
    }

    /// The start, counted from there.
    pub(super) fn lead_us(&self) -> i64 {
        self.start_us - self.zero_us()
    }

    /// The midnight at which the events end; the registers are of that moment.
    pub(super) fn end_us(&self) -> i64 {
        self.start_us + i64::from(self.days) * DAY_US
    }

    /// The day of the registers, which begins when the events end. Midnights are those of a place
    /// east or west of Greenwich, so half a day is added before one is cut to a date.
    pub(super) fn today(&self) -> Day {
        Day::try_from((self.end_us() + DAY_US / 2).div_euclid(DAY_US)).unwrap_or(Day::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_out_of_its_limits_is_refused() {
        let plan = Plan::default();
        assert_eq!(plan.check(), Ok(()));
        assert_eq!(Plan { people: 49, ..plan }.check(), Err(PlanError::People { got: 49 }));
        assert!(Plan { people: 1_000_001, ..plan }.check().is_err());
        assert!(Plan { days: 401, ..plan }.check().is_err());
        let endless = Plan { days: u32::MAX, ..plan }.until(20_461);
        assert_eq!(endless.check(), Err(PlanError::Days { got: u32::MAX }));
        assert!(Plan { homes_monitored: 1.1, ..plan }.check().is_err());
        assert!(Plan { homes_monitored: f64::NAN, ..plan }.check().is_err());
        assert!(Plan { hazard_rate: -1.0, ..plan }.check().is_err());
        assert!(Plan { start_us: 1_767_196_800, ..plan }.check().is_err());
        // 2026-01-01, though the start is the evening before in Greenwich; and a week later.
        assert_eq!(Plan { days: 0, ..plan }.today(), 20_454);
        assert_eq!((plan.today(), plan.first_day()), (20_461, 20_096));
        assert_eq!(plan.until(20_461), plan);
        assert_eq!(Plan { days: 30, ..plan }.until(20_700).today(), 20_700);
        let midnight_us = plan.end_us();
        assert_eq!([midnight_us - 1, midnight_us].map(Plan::date_at), [20_460, 20_461]);
    }
}
