//! Where the money is, in fen. Every entry takes from one account what it gives to another.

use crate::names::Names;
use crate::rows::{Booking, posting_row};
use imbl::OrdMap;
use schema::{At, Changes};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Policies stand by their number, batches by their id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Account {
    /// Where budgets come from: the other side of all that the others hold.
    Granted {
        policy: u16,
        year: u16,
    },
    Budget {
        policy: u16,
        year: u16,
    },
    /// Approved and not yet sent.
    Committed,
    AtBank {
        batch: Arc<str>,
    },
    Paid,
    /// Sent back by the bank, kept for the next attempt.
    Returned,
    /// Set aside for people whose money somebody holds.
    Held,
    Recoverable {
        resident: Arc<str>,
    },
    WrittenOff,
}

/// One entry before it is booked. It sums to 0 by the way it is made.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    pub(crate) sums: BTreeMap<Account, i64>,
}

impl Entry {
    pub(crate) fn moves(&mut self, from: &Account, to: &Account, fen: i64) {
        for (account, fen) in [(from, -fen), (to, fen)] {
            match self.sums.get_mut(account) {
                Some(sum) => *sum += fen,
                None => drop(self.sums.insert(account.clone(), fen)),
            }
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Accounts {
    /// An account that is not here stands at 0.
    balances: OrdMap<Account, i64>,
    pub(crate) entries: u64,
}

impl Accounts {
    pub fn balance(&self, account: &Account) -> i64 {
        self.balances.get(account).copied().unwrap_or(0)
    }

    /// All accounts that do not stand at 0.
    pub fn balances(&self) -> impl Iterator<Item = (&Account, i64)> {
        self.balances.iter().map(|(account, fen)| (account, *fen))
    }

    /// The budget that an entry would leave below 0, and how much is missing.
    pub(crate) fn short_of<'a>(&self, entry: &'a Entry) -> Option<(&'a Account, i64)> {
        let mut taken = entry.sums.iter().filter(|(_, fen)| **fen < 0);
        taken.find_map(|(account, fen)| {
            let left = self.balance(account) + fen;
            (matches!(account, Account::Budget { .. }) && left < 0).then_some((account, -left))
        })
    }

    /// Books an entry, with a row for each account that it changes.
    pub(crate) fn book(
        &mut self,
        at: At,
        entry: Entry,
        booking: &Booking<'_>,
        names: &Names,
        changes: &mut Changes,
    ) {
        if entry.sums.values().all(|fen| *fen == 0) {
            return;
        }
        self.entries += 1;
        for (account, fen) in entry.sums.into_iter().filter(|(_, fen)| *fen != 0) {
            let balance = self.balance(&account) + fen;
            let row = posting_row(at, self.entries, &account, [fen, balance], booking, names);
            changes.append("posting", row);
            if balance == 0 {
                self.balances.remove(&account);
            } else {
                self.balances.insert(account, balance);
            }
        }
    }
}
