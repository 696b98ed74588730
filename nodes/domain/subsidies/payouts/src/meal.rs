//! A meal at a canteen, who eats it, and what the rules are.

use crate::check;
use schema::Refusal;
use serde::{Deserialize, Serialize};

/// Minutes of a day.
const DAY_MIN: u16 = 24 * 60;
/// Meal times of a day, and canteens of a district.
const TIMES_MAX: usize = 8;
const CANTEENS_MAX: usize = 5_000;
/// Longest memory, in days: what a terminal may be offline.
const DAYS_KEPT_MAX: u16 = 90;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MealTime {
    pub name: String,
    /// Minutes since midnight; `until` is the first that no longer counts.
    pub from: u16,
    pub until: u16,
}

/// What holds at all canteens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CanteenRules {
    /// Minutes ahead of UTC. The default, 480, stands for the cluster's zone.
    #[serde(default = "schema::Zone::default_offset_min")]
    pub utc_offset_min: i16,
    pub times: Vec<MealTime>,
    /// What the office adds to a meal.
    pub subsidy_fen: u32,
    /// Those that take part. Where none is named all do.
    pub canteens: Vec<String>,
    /// Days for which a second meal of the same time is recognised.
    pub days_kept: u16,
    /// Who is entitled by this policy eats at the reduced price; without one everybody does.
    #[serde(default)]
    pub policy: String,
}

impl Default for CanteenRules {
    fn default() -> Self {
        let time = |name: &str, from, until| MealTime { name: name.to_owned(), from, until };
        Self {
            utc_offset_min: 8 * 60,
            times: vec![time("lunch", 630, 810), time("dinner", 960, 1_140)],
            subsidy_fen: 500,
            canteens: Vec::new(),
            days_kept: 21,
            policy: String::new(),
        }
    }
}

impl CanteenRules {
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        let invalid = |said: &str| Err(Refusal::invalid(said.to_owned()));
        if !(1..=TIMES_MAX).contains(&self.times.len()) || self.canteens.len() > CANTEENS_MAX {
            return invalid("a day has 1 to 8 meal times, a district up to 5,000 canteens");
        }
        let is_wrong = |time: &MealTime| time.from >= time.until || time.until > DAY_MIN;
        let follow = self.times.windows(2).all(|pair| pair[0].until <= pair[1].from);
        if self.times.iter().any(is_wrong) || !follow {
            return invalid("meal times follow each other within one day");
        }
        if !(1..=DAYS_KEPT_MAX).contains(&self.days_kept) || self.utc_offset_min.abs() > 14 * 60 {
            return invalid("meals are kept for 1 to 90 days, a zone is up to 14 hours from UTC");
        }
        let names = self.times.iter().map(|time| &time.name).chain(&self.canteens);
        names.into_iter().try_for_each(|name| check::name("a meal time or canteen", name))
    }
}

/// What a terminal says of a meal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Meal {
    /// The terminal's own, so that it can say it twice.
    pub id: String,
    pub canteen: String,
    pub resident: String,
    pub time_us: i64,
    pub price_fen: u32,
    /// The meal was eaten at the reduced price before anybody could be asked.
    pub offline: bool,
}

/// What the registers know of who eats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Diner {
    Unknown,
    Known {
        in_area: bool,
        entitled: bool,
        /// The day of death in days since 1970, and when the office learnt of it.
        died: Option<(i32, i64)>,
    },
}

/// Why a meal is not, or should not have been, at the reduced price.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Cause {
    NoSuchPerson,
    /// The day of death in days since 1970, and since when the office has known of it.
    Deceased {
        day: i32,
        known_us: i64,
    },
    OutOfArea,
    NotEntitled,
    /// The same meal time was taken at this canteen already, at this minute of the day.
    Double {
        canteen: String,
        minute: u16,
    },
    NoMealTime,
    OtherCanteen,
    /// So old that nobody can tell whether it is a second one.
    TooLate,
}

impl Cause {
    pub fn as_str(&self) -> &'static str {
        match self {
            Self::NoSuchPerson => "no_such_person",
            Self::Deceased { .. } => "deceased",
            Self::OutOfArea => "out_of_area",
            Self::NotEntitled => "not_entitled",
            Self::Double { .. } => "double",
            Self::NoMealTime => "no_meal_time",
            Self::OtherCanteen => "other_canteen",
            Self::TooLate => "too_late",
        }
    }
}

/// Nobody goes without the meal: without the subsidy it costs its full price.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MealOutcome {
    pub pays_fen: u32,
    pub subsidy_fen: u32,
    pub cause: Option<Cause>,
    /// A person has to look at it.
    pub look: bool,
}
