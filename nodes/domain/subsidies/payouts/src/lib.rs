//! Money that is paid once: what is due becomes batches for the bank, the bank's word is booked, and three
//! books are held against each other. Beside it, a meal at the canteen.
//!
//! Whole fen only. No clock, no IO: the same steps give the same state and the same file everywhere.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod accounts;
mod answer_form;
mod bank;
mod batch;
mod canteen;
mod check;
mod csv;
mod debt;
mod draft;
mod form;
mod holds;
mod layout;
mod meal;
pub mod messages;
mod month;
mod names;
mod paid;
mod payees;
mod payout;
mod payouts;
mod reconcile;
mod recovery;
mod restore;
mod returns;
mod rows;
mod seal;
mod settle;
mod step;
mod tally;
mod waiting;

pub use accounts::{Account, Accounts};
pub use answer_form::AnswerForm;
pub use batch::{Batch, BatchLine, BatchState, LINES_MAX, SealedFile, Word};
pub use canteen::{Canteen, DINERS_MAX, MEALS_A_TIME_MAX};
pub use csv::fen_of;
pub use debt::{Claim, ClaimState, CollectedBy, RecoveryStep};
pub use form::{COLUMNS_MAX, Column, Field, Form};
pub use layout::{FileFormat, FileRow, Layout, Total};
pub use meal::{CanteenRules, Cause, Diner, Meal, MealOutcome, MealTime};
pub use month::Month;
pub use paid::PaidMonths;
pub use payees::{Payee, Payees};
pub use payout::{Cover, Due, Part};
pub use payouts::{Payouts, Standing};
pub use reconcile::{Book, Books, Class, Difference, Leg};
pub use restore::{RestoreConfirmation, RestoreHold, posting_counter};
pub use returns::{Kept, RETURN_MONTHS};
pub use step::{ANSWERS_MAX, Answered, BankLine, Done, Odd, PayoutStep, Reviewed};
pub use tally::Tally;
pub use waiting::{ListedChoice, ListedMonth, Waiting};
