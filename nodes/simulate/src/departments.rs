//! The departments that send registers, and what each of them knew when it did.

use schema::table::Cell;

use super::cells::{Row, text};
use super::dice::{Dice, Realm};
use super::life::Day;
use super::plan::{DAY_US, Plan};

/// Every department whose rows a district has.
pub(super) const DEPARTMENTS: [&str; 19] = [
    "civil_affairs",
    "data",
    "disabled_persons",
    "education",
    "emergency",
    "finance",
    "fire_rescue",
    "health",
    "housing",
    "human_resources",
    "market_regulation",
    "medical_insurance",
    "natural_resources",
    "party_organisation",
    "police",
    "politics_law",
    "tax",
    "urban_management",
    "veterans",
];
/// A department hears of what happened so many days later at most.
pub(super) const LATE_DAYS: i64 = 60;

/// What rows that come late are about.
#[derive(Clone, Copy, Debug)]
pub(super) enum Subject {
    Household,
    Resident,
    Health,
}

impl Subject {
    /// Who sends the rows, and how often.
    const fn senders(self) -> &'static [(&'static str, f64)] {
        match self {
            Self::Household => &[
                ("civil_affairs", 0.55),
                ("human_resources", 0.2),
                ("tax", 0.15),
                ("medical_insurance", 0.1),
            ],
            Self::Resident => &[("police", 0.9), ("civil_affairs", 0.1)],
            Self::Health => &[("health", 0.75), ("medical_insurance", 0.25)],
        }
    }
}

/// What a row rests on: it says what held on that day, whatever has happened since.
#[derive(Clone, Copy, Debug)]
pub(super) struct Report {
    pub(super) department: &'static str,
    pub(super) day: Day,
}

impl Report {
    /// The newest report of an entity.
    pub(super) fn of(plan: &Plan, subject: Subject, entity: u32) -> Self {
        let mut dice = Dice::new(plan.seed, Realm::Report, entity.into(), subject as u64);
        let senders = subject.senders();
        let weights: Vec<f64> = senders.iter().map(|each| each.1).collect();
        let department = senders[dice.weighted(&weights)].0;
        Self { department, day: plan.today() - dice.whole(0, LATE_DAYS + 1) as Day }
    }

    /// The row with the two columns that say so.
    pub(super) fn sign(self, mut row: Row, plan: &Plan) -> Row {
        row.push(text(self.department));
        row.push(Cell::Time(plan.end_us() - i64::from(plan.today() - self.day) * DAY_US));
        row
    }
}
