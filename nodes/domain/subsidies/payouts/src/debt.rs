//! An overpayment that is claimed back, and the steps of its recovery.

use crate::Month;
use serde::{Deserialize, Serialize};

schema::words! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    pub enum ClaimState: as_str {
        /// Nobody owes anything yet.
        #[default]
        Proposed "proposed",
        TakenUp "taken_up",
        /// Collected or written off to the last fen.
        Settled "settled",
        /// It was wrong, or nobody wants it.
        Dropped "dropped",
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CollectedBy {
    /// Taken off something else that is due, which then counts as paid.
    Offset,
    /// The person, or the heirs, paid it back.
    Repaid,
}

/// What can be done with a claim. Stored in the log: new ones go to the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecoveryStep {
    /// The months `from` to `to` were paid too much, by `fen` or, without it, by all that was paid.
    Propose {
        claim: String,
        policy: String,
        resident: String,
        from: Month,
        to: Month,
        fen: Option<i64>,
        actor: String,
        reason: String,
    },
    /// `monthly_cap` is the most that may be taken off what is due in a month.
    TakeUp { claim: String, actor: String, monthly_cap: i64, objection_open: bool },
    /// `turn` counts the collections of a claim from 1, so that a repeat is known.
    Collect {
        claim: String,
        turn: u32,
        by: CollectedBy,
        month: Month,
        fen: i64,
        actor: String,
        objection_open: bool,
    },
    /// What is left is given up.
    WriteOff { claim: String, actor: String, reason: String },
    /// A proposal that nobody takes up.
    Drop { claim: String, actor: String, reason: String },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Claim {
    pub id: String,
    pub policy: u16,
    pub resident: String,
    pub from: Month,
    pub to: Month,
    pub fen: i64,
    pub left: i64,
    pub state: ClaimState,
    pub monthly_cap: i64,
    /// Collections so far.
    pub turns: u32,
    /// What was taken off in the newest month that had an offset.
    pub offset: (Month, i64),
    pub(crate) rows: u32,
}
