//! Accounts, tokens and signing in.

pub(crate) mod account;
pub(crate) mod login;
