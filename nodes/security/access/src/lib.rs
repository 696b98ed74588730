//! Accounts, tokens and roles: who may do what, and who looked at whom.
//!
//! The room is replicated. It makes no password hash, no random number and no decision by a clock of its own: doors
//! bring all three along.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod account;
mod area;
mod by;
mod caller;
mod calls;
mod check;
mod delegation;
mod diary;
mod emergency;
mod failures;
mod feeds;
mod joins;
mod messages;
mod migration;
mod network;
mod pass;
mod people;
mod permit;
mod proposal;
mod restore;
mod right;
mod role;
mod room;
mod settings;
mod signing;
mod step;
mod totp;
mod who;

pub use account::{Account, Grant, Kind, Lock, Password, Phc, Wanted};
pub use area::Area;
pub use by::{By, Via};
pub use caller::{Caller, CallerKind};
pub use calls::{calls, disclosures, right_of, rights_of};
pub use check::{REASON_BYTES_MAX, is_account_name};
pub use diary::{Entry, PEOPLE_MAX, Seen, TABLE};
pub use emergency::{Cause, Emergency};
pub use messages::one_time_code_required;
pub use network::Network;
pub use pass::{
    Digest, Pass, SignIn, Token, WantedToken, What, digest, is_whole, sign_in_text, token_text,
};
pub use proposal::Proposal;
pub use restore::{carry_over_withdrawals, id_counters};
pub use right::{Right, Rights};
pub use role::{Role, Roles};
pub use room::Access;
pub use settings::Settings;
pub use step::{AccessStep, Failure, NewSignIn, Provided, Stepped, Use};
pub use totp::{Authenticator, TotpCode, TotpSecret};
pub use who::{Asked, Opened};
