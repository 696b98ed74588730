//! Who is entitled to what: the texts of policies that are in force, held against the registers.
//!
//! The texts are stored. Who matches them is derived from them and the registers: it is the same whether it was
//! made at once or followed row by row.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod answered;
mod assessments;
mod check;
mod dated;
mod district;
mod entitlements;
mod gathered;
mod help;
mod income;
mod inputs;
mod layout;
mod marks;
mod matches;
mod messages;
mod moment;
mod person;
mod policies_in_force;
mod proposal;
mod reading;
mod round;
mod site;
mod source;
mod sweep;
mod take_up;
mod texts;

pub use answered::{Answered, Asked};
pub use check::check;
pub use dated::{Dated, Gone, ever_members, housemates};
pub use district::DistrictSource;
pub use entitlements::{Entitlements, Records, Transition};
pub use help::help_of;
pub use income::Money;
pub use inputs::{Input, Of, answer_by, told};
pub use marks::Matched;
pub use proposal::{GROUPS, Groups, Proposal};
pub use reading::{Due, Page};
pub use sweep::Matching;
pub use take_up::TakeUp;
pub use texts::{IN_FORCE_MAX, PolicyText, PolicyTexts, TEXT_BYTES_MAX, TextState};
