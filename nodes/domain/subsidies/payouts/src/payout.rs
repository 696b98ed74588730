//! What makes a payout the same one: policy, person, month and part. It is never used for another.

use crate::Month;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::sync::Arc;

/// Which of a month's payouts it is.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    derive_more::Display,
)]
#[display("{}", self.text())]
pub enum Part {
    #[default]
    Regular,
    /// Something of an earlier month that was found to be missing.
    Arrears(u16),
    Correction(u16),
    /// Settled against a debt. It counts as paid, and is in no batch.
    Offset(u16),
}

impl Part {
    pub(crate) fn text(self) -> Cow<'static, str> {
        match self {
            Self::Regular => "regular".into(),
            Self::Arrears(number) => format!("arrears {number}").into(),
            Self::Offset(number) => format!("offset {number}").into(),
            Self::Correction(number) => format!("correction {number}").into(),
        }
    }
}

/// What somebody is to be paid, as the caller found it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    pub policy: String,
    pub resident: String,
    pub month: Month,
    pub part: Part,
    pub fen: i64,
    /// What it rests on, such as the id of a decision.
    pub claim: String,
}

/// The money for one month of a person and policy, in fen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cover {
    pub month: Month,
    /// Includes `offset`.
    pub paid: i64,
    pub offset: i64,
    /// Sealed, and not answered.
    pub sent: i64,
    pub drafted: i64,
    /// The month of the latest batch with a drafted part.
    pub batch: Month,
}

/// Everything that one person has of one policy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Grant {
    pub(crate) resident: Arc<str>,
    pub(crate) policy: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Payout {
    pub(crate) grant: Grant,
    pub(crate) month: Month,
    pub(crate) part: Part,
}

/// Where a payout is that is neither paid nor unheard of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Place {
    InBatch,
    /// The bank sent it back. The money waits for the next attempt.
    Returned,
    /// Somebody holds it. The money is set aside.
    Held,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Open {
    pub(crate) place: Place,
    /// Times that it went into a batch that was not given up.
    pub(crate) attempt: u16,
    /// Fen that were set aside for it, in `returned` or `held`.
    pub(crate) kept: i64,
}

/// Where a line stands that the bank has not answered.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Placed {
    pub(crate) batch: Arc<str>,
    /// The position among the batch's lines, until it is sealed.
    pub(crate) at: usize,
    pub(crate) fen: i64,
}
