//! What can be done with payouts, and what comes of it.

use crate::{Batch, Claim, Difference, Form, Month, Payee, RecoveryStep, SealedFile, Tally, Word};
use schema::{StoredFile, Text};
use serde::{Deserialize, Serialize};

/// Lines of a bank's answer in one step.
pub const ANSWERS_MAX: usize = 10_000;

/// Stored in the log: new ones go to the end, and the form of none changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PayoutStep {
    /// What a policy may spend in a year goes from one sum to another. Said twice it changes nothing.
    Fund {
        policy: String,
        year: u16,
        from_fen: i64,
        to_fen: i64,
        actor: String,
        reason: String,
    },
    /// What is due and neither paid nor on its way becomes the lines of a new batch.
    Draft {
        batch: String,
        month: Month,
        actor: String,
    },
    /// Somebody's lines leave a batch that is not sealed, such as after a death.
    Withdraw {
        batch: String,
        resident: String,
        actor: String,
        reason: String,
    },
    /// By another person than the one who drafted. `over_budget` is the reason for spending more than there
    /// is; empty where that is not wanted.
    Approve {
        batch: String,
        actor: String,
        over_budget: String,
    },
    /// Only before it is sealed.
    Cancel {
        batch: String,
        actor: String,
        reason: String,
    },
    Seal {
        batch: String,
        actor: String,
        form: Form,
    },
    Send {
        batch: String,
        actor: String,
    },
    Answer {
        batch: String,
        lines: Vec<BankLine>,
    },
    /// What became of the lines of which the bank says nothing. It holds once two people have said the same.
    Vouch {
        batch: String,
        word: Word,
        actor: String,
        reason: String,
    },
    /// What finance released and what the bank's statement says. They agree with ours, or each difference has
    /// a case.
    Reconcile {
        batch: String,
        actor: String,
        release: Tally,
        statement: Tally,
        differences: Vec<Difference>,
    },
    /// The lines leave the memory. For some months it is still known whom each of them paid, for what the bank sends
    /// back.
    Close {
        batch: String,
        actor: String,
    },
    /// Somebody's money is set aside up to the batches of a month.
    Hold {
        policy: String,
        resident: String,
        until: Month,
        actor: String,
        reason: String,
    },
    /// It is paid again, with all that was set aside.
    Release {
        policy: String,
        resident: String,
        actor: String,
        reason: String,
    },
    /// What was returned or set aside goes back to the budget of a year.
    GiveBack {
        policy: String,
        resident: String,
        year: u16,
        actor: String,
        reason: String,
    },
    Recover(RecoveryStep),
    /// Answers with a batch, after the caller has checked its lines against what is due.
    Check {
        batch: String,
    },
    /// `Approve` with a record of what was approved. It can be renewed until the seal.
    ApproveReviewed {
        reviewed: Reviewed,
        over_budget: String,
    },
    /// `Seal` with a file that the proposer wrote. For a batch that `Seal` sealed, it keeps the file.
    SealFile {
        reviewed: Reviewed,
        file: SealedFile,
    },
    NamePayee(Payee),
    /// It needs no level: only a program that knows it opens a state with a [`crate::RestoreHold`].
    ConfirmRestore(crate::RestoreConfirmation),
    /// [`Self::Withdraw`] for the lines of one policy.
    WithdrawUnder {
        policy: String,
        batch: String,
        resident: String,
        actor: String,
        reason: String,
    },
    DecideListed(crate::ListedMonth),
    /// Somebody was shown the payees and accounts whose digests are in `targets`.
    NoteReview {
        batch: String,
        reviewer: String,
        targets: StoredFile,
    },
}

/// A batch as somebody saw it. The step is refused if it has changed since.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Reviewed {
    pub batch: String,
    pub revision: u32,
    pub actor: String,
    pub review: StoredFile,
}

impl PayoutStep {
    /// Whether it is refused before [`crate::Payouts::upgrade`].
    pub fn needs_upgrade(&self) -> bool {
        match self {
            Self::Seal { form, .. } => !form.is_plain(),
            Self::Check { .. }
            | Self::ApproveReviewed { .. }
            | Self::SealFile { .. }
            | Self::NamePayee(_) => true,
            _ => false,
        }
    }
}

/// What the bank says of one line.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankLine {
    /// From 1, as in the file.
    pub line: u32,
    pub fen: i64,
    pub word: Word,
    /// The bank's reason for a return.
    pub code: String,
}

/// What a step did. A repeat has the same answer as far as the state still holds it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Done {
    Batch(Box<Batch>),
    Answered(Answered),
    Claim(Box<Claim>),
    /// A budget, a hold or its end.
    Settled,
    /// The batch is being drafted over several entries. The same step again answers with it.
    UnderWay,
    /// It takes effect once a second person takes the same step.
    Proposed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answered {
    /// Lines of which something new was said.
    pub taken: u32,
    /// Lines of which this was known.
    pub known: u32,
    /// Lines whose answer cannot be right. Nothing is booked for them.
    pub odd: Vec<Odd>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Odd {
    pub line: u32,
    pub cause: Text,
}
