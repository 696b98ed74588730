//! A district that does not exist: its registers, its homes' sensors, and the truth behind both.
//!
//! ```text
//! Plan --> District --> tables (registers)      every value from a random stream of its own entity:
//!              |------> truth/ (what models must not see)  same seed, same bytes, in any order
//!              `------> Feed: arrivals, hour by hour, O(homes) memory --> Live: paced, endless
//! ```
//! People, streets and organisations are invented; region codes begin with 9901, which no real
//! region has.

mod air;
mod applications;
mod calendar;
mod cells;
mod contributions;
mod departments;
mod dice;
mod district;
mod economy;
mod entitled;
mod falls;
mod family;
mod feed;
mod ground;
mod habit;
mod hazard;
mod health;
mod home;
mod kit;
mod life;
mod live;
mod money;
mod names;
mod offers;
pub mod office;
mod outings;
mod outlines;
mod past;
mod people;
mod person;
mod places;
mod plan;
mod policy;
mod policy_text;
mod presence;
mod reading;
mod register;
mod relations;
mod sink;
mod tags;
mod truth;
mod workers;
mod wrist;

pub use district::District;
pub use feed::{Arrival, Feed};
pub use live::{Live, LiveError, SPEED_MAX, SPEED_MIN};
pub use past::Past;
pub use plan::{DAYS_MAX, Detail, FIRST_DISTRICT, PEOPLE_MAX, PEOPLE_MIN, Plan, PlanError};
pub use sink::{ROWS_A_BATCH, Sink, write_event};
pub use truth::TRUTH;

#[cfg(test)]
mod feed_tests;
#[cfg(test)]
mod money_tests;
#[cfg(test)]
mod policy_text_tests;
#[cfg(test)]
mod shares_tests;
#[cfg(test)]
mod skill_tests;
#[cfg(test)]
mod tests;
