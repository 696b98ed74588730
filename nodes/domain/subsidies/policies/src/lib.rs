//! Subsidy policies as texts that people can read, evaluated exactly.
//!
//! No clock, no IO and no floats: a policy, a month and what is known of a person give the same answer on
//! every machine, to the bit.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod answer;
mod cases;
mod date;
pub mod declared;
mod exact;
mod explain;
mod facts;
mod fault;
mod file;
#[cfg(test)]
mod garbage;
mod language;
mod life;
pub mod messages;
mod own_grant;
mod page;
mod people;
mod policy;
mod procedure;
mod thresholds;
mod together;
mod told;
mod trial;
mod turns;
mod unit;
mod verdict;
mod version;
mod workings;

pub use answer::{Answer, Failure, Ground, Lack, Outcome};
pub use cases::{CaseResult, Uncovered};
pub use date::{Date, Month};
pub use exact::{Exact, Rounding};
pub use facts::{Fact, Facts};
pub use fault::{Cause, Fault};
pub use file::{Basis, Names, Subject};
pub use life::{Ends, FactsAt, Life, Pays, Starts};
pub use own_grant::OwnGrant;
pub use page::Clause;
pub use people::{Absence, Given, People};
pub use policy::Policy;
pub use procedure::{Procedure, Stage};
pub use together::Together;
pub use told::Told;
pub use trial::{Change, Cliff, Cliffs, Cost, GroupResult, SHOWN_FROM, Trial, TrialResult};
pub use unit::{Kind, Span, Unit};
pub use verdict::{InForce, Verdict};
pub use workings::{Workings, cite};

/// The newest meaning of the language that this program knows. What a number means never changes.
pub const ENGINE: u32 = 1;
