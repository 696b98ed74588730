//! Applications for subsidies, what people decide about them, and what is due for it month by month.
//!
//! What a policy says of somebody is asked by [`Assessor`]. The room pays nothing and knows no clock; of the
//! calendar's working days nothing depends that it stores.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod again;
mod assessor;
mod calendar;
mod casework;
mod claim;
mod deadlines;
mod decide;
mod desk;
mod index;
mod legacy;
mod letter;
mod merges;
pub mod messages;
mod objections;
mod owed;
mod paper;
mod room;
mod running;
mod statement;
mod step;
mod stored;

pub use again::{Again, Difference};
pub use assessor::{
    Answer, Assessment, Assessor, Beside, Datum, Missing, Outcome, Question, Reason, Terms, Verdict,
};
pub use calendar::{Calendar, Deadline};
pub use casework::{
    CaseStep, Challenge, Document, Dossier, Dossiers, Note, Posted, Progress, Proposal, Signature,
    posting, with_grant,
};
pub use claim::{Act, Claim, Effect, Hold, Look, Objection, Rate, Rhythm, State};
pub use deadlines::Term;
pub use desk::Books;
pub use legacy::{DrawnUp, Due, Lists, Part};
pub use letter::{Letter, Office};
pub use merges::Merges;
pub use owed::{
    Amount, Bases, Circumstances, Ground, Help, MonthDue, Payment, Receivable, Recovered, Review,
    Whereabouts,
};
pub use paper::Paper;
pub use room::{Claims, OldRules};
pub use statement::{Could, Member, Paid, statement};
pub use step::{Addition, Application, ClaimStep, Grant, Said};
