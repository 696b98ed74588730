//! What is offered to people, and what they make of it.
//!
//! ```text
//! organisation --> vitality (social ones: months awake, asleep, closed)
//!      '---------> provider (institutions, funeral firms: quality, price, hours)
//!                     '--> service, funeral --> satisfaction
//! life of a person --> service, meal, visit, funeral: nothing but the funeral after a death
//! ```

pub(super) mod claim;
pub(super) mod funeral;
pub(super) mod meal;
pub(super) mod organisation;
pub(super) mod provider;
pub(super) mod service;
pub(super) mod visit;
pub(super) mod vitality;

mod comment;
mod satisfaction;
mod words;

use super::dice::{Dice, Realm};
use super::plan::Plan;

/// How far back services and meals go.
const fn detail_days(plan: &Plan) -> i64 {
    if plan.miniature { super::plan::MINIATURE_DAYS as i64 } else { 90 }
}

/// What is drawn about an entity; each has a random stream of its own, so that one can change
/// without the others. The numbers are part of every seed's meaning: new ones go last.
#[derive(Clone, Copy, Debug)]
enum Stream {
    Organisation,
    Cemetery,
    Course,
    Months,
    Provider,
    Services,
    Meals,
    Visits,
    Funeral,
    /// Of a grid: whether it has a worker of its own.
    Worker,
    /// Of the district.
    Weather,
    /// What is wrong with somebody's meals.
    Claims,
    /// Of a canteen and a day.
    Terminal,
    Comments,
}

impl Stream {
    fn dice(self, plan: &Plan, index: u32) -> Dice {
        let realm = match self {
            Self::Organisation | Self::Cemetery | Self::Course | Self::Months | Self::Provider => {
                Realm::Organisation
            }
            _ => Realm::Chronicle,
        };
        Dice::new(plan.seed, realm, u64::from(index), self as u64)
    }
}

#[cfg(test)]
mod tests;
