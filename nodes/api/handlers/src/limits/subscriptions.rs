//! How many streams of one kind a node serves, shared so that no account keeps another out.

use crate::limit_texts;
use proto::ErrorCode;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use tonic::Status;

pub static SCORES: Subscriptions = Subscriptions::new(256, 128);
/// Opening one costs time for each open case, so an account gets fewer.
pub static CASES: Subscriptions = Subscriptions::new(1_024, 64);

/// How many each account holds.
type Counts = Mutex<BTreeMap<String, usize>>;

#[derive(Debug)]
pub struct Subscriptions {
    total_max: usize,
    account_max: usize,
    counts: Counts,
}

/// Held for as long as a stream is open.
#[derive(Debug)]
pub struct Slot {
    account: String,
    counts: &'static Counts,
}

impl Subscriptions {
    const fn new(total_max: usize, account_max: usize) -> Self {
        Self { total_max, account_max, counts: Mutex::new(BTreeMap::new()) }
    }

    /// An account gets another slot only while more are free than it holds.
    pub fn open(&'static self, account: &str) -> Result<Slot, Status> {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        let total: usize = counts.values().sum();
        let own = counts.get(account).copied().unwrap_or(0);
        if total >= self.total_max {
            let said = format!("this node serves {total} subscriptions already: use another node");
            return Err(ErrorCode::Overloaded.status(said));
        }
        if own >= self.account_max.min(self.total_max - total) {
            return Err(ErrorCode::Overloaded.status(limit_texts::subscription_share_used(own)));
        }
        counts.insert(account.to_owned(), own + 1);
        Ok(Slot { account: account.to_owned(), counts: &self.counts })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut counts = self.counts.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((account, own @ 2..)) = counts.remove_entry(&self.account) {
            counts.insert(account, own - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_greedy_account_leaves_half_and_closed_slots_return() {
        static STREAMS: Subscriptions = Subscriptions::new(256, 100);
        let streams = &STREAMS;
        let all_of = |name| std::iter::from_fn(|| streams.open(name).ok()).collect::<Vec<_>>();
        let held = ["a", "b", "c"].map(all_of);
        assert_eq!(held.each_ref().map(Vec::len), [100, 78, 39]);
        assert!(streams.open("a").unwrap_err().message().contains("has 100 subscriptions"));
        assert!(streams.open("d").is_ok());
        drop(held);
        assert_eq!(all_of("c").len(), 100);
        assert!(streams.counts.lock().unwrap().is_empty());
    }
}
