//! What the machine sees: rules over readings, time and silence, as a function of the log.
//!
//! [`Conditions`] is fed with events and with the log's clock, and says in [`Verdict`]s what fires, is
//! seen again, is over or was wrong.

mod alarms;
mod battery;
mod bed;
mod bits;
pub mod body_sensors;
mod clock;
mod closed;
mod data_faults;
mod detectors;
mod device;
mod devices;
mod engine;
mod erasure;
mod flapping;
mod flaps;
#[cfg(test)]
mod fleet_tests;
mod groups;
mod habit;
mod home;
mod hours;
mod idle;
mod idle_plan;
mod implied_rules;
mod inhibit;
mod judge;
mod judge_plan;
mod kept;
mod nights;
mod outage;
mod outings;
mod packed;
pub mod pauses;
mod plan;
mod previous;
mod returns;
mod room;
mod set_back;
mod sight;
mod signs;
mod silent_homes;
mod states;
mod tick;
mod timers;
mod trial;
mod verdict;
mod watch;
mod watches;
mod wheel;
mod withdrawn;

pub use alarms::{Alarm, alarm_of, is_muted, revoke_late_alarm};
pub use body_sensors::{Signal, WearerChange};
pub use clock::{CENTRE, is_replay};
pub use data_faults::{check_data, check_reader, has_unread_samples};
pub use detectors::{check_own_kind, report_unread};
pub use engine::Conditions;
pub use erasure::erase_home;
pub use idle::is_movement;
pub use implied_rules::of_device_alarms;
pub use kept::Kept;
pub use pauses::Pause;
pub use plan::Plan;
pub use previous::{Novelty, Previous, is_undated};
pub use returns::take_returned;
pub use set_back::set_back;
pub use sight::{PlaceId, Sight};
pub use signs::allow_signs;
pub use states::{doubt_alarm, novelty};
pub use trial::{Comparison, Found, Trial};
pub use verdict::{Spot, Verdict, What};
