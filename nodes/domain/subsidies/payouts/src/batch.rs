//! A batch of payouts on its way to the bank and back.

use crate::payout::{Payout, Place};
use crate::{Form, Month, Part, Tally};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Lines of one batch. What else is due waits for the next one.
pub const LINES_MAX: usize = 200_000;

schema::words! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    pub enum BatchState: as_str {
        #[default]
        Drafted "drafted",
        Approved "approved",
        /// The file's bytes are settled.
        Sealed "sealed",
        /// Until the bank has answered nobody knows of a line whether it was paid.
        Sent "sent",
        /// Every line has an answer.
        Answered "answered",
        Reconciled "reconciled",
        Closed "closed",
        Cancelled "cancelled",
    }
}

/// What is known of a line that was sent. It only ever grows: a bank that paid can still send money back, and
/// an older answer that comes again says nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Word {
    #[default]
    Unknown,
    Paid,
    Returned,
}

/// The bytes that went to the bank.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SealedFile {
    pub file: schema::StoredFile,
    pub sha256: [u8; 32],
    /// The text of its [`crate::Layout`].
    pub layout: String,
}

/// What is kept of a batch for ever. Its lines stay until it is closed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    pub id: String,
    /// The budgets of its year pay.
    pub month: Month,
    pub state: BatchState,
    pub lines: u32,
    pub fen: i64,
    /// Dues that no batch can hold, such as an amount of 0. Each is a row of `payout` with its cause.
    pub left_out: u32,
    pub drafted_by: String,
    pub approved_by: String,
    /// Of the file as it is sent.
    pub sha256: [u8; 32],
    pub form: Option<Arc<Form>>,
    pub paid: Tally,
    pub returned: Tally,
    /// What one person says became of the lines without an answer. A second one has to agree.
    pub vouched: Option<(Word, String)>,
    /// Rows of `payout_batch` that it has.
    pub(crate) rows: u32,
}

impl Batch {
    /// Lines of which the bank has said nothing yet.
    pub fn unknown(&self) -> u32 {
        let is_out = matches!(self.state, BatchState::Sent);
        if is_out { self.lines - self.paid.lines - self.returned.lines } else { 0 }
    }

    pub fn is_sealed(&self) -> bool {
        crate::payouts::is_past(self, BatchState::Sealed)
    }

    /// Grows with every change to the batch, its lines or their payees.
    pub fn revision(&self) -> u32 {
        self.rows
    }

    /// Lines can still be taken out.
    pub fn is_open(&self) -> bool {
        matches!(self.state, BatchState::Drafted | BatchState::Approved)
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Line {
    pub(crate) payout: Payout,
    /// 0 marks a line that was taken out: the others keep their positions until the seal.
    pub(crate) fen: i64,
    pub(crate) attempt: u16,
    pub(crate) word: Word,
    /// Where it was before, and the fen that were set aside for it there.
    pub(crate) before: Option<(Place, i64)>,
    pub(crate) claim: Arc<str>,
}

/// A line as people and the bank see it.
#[derive(Clone, Copy, Debug)]
pub struct BatchLine<'a> {
    /// From 1.
    pub number: usize,
    pub policy: &'a str,
    pub resident: &'a str,
    pub payee: &'a str,
    pub month: Month,
    pub part: Part,
    pub attempt: u16,
    pub fen: i64,
    pub claim: &'a str,
}
