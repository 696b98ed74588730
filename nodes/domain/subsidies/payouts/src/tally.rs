//! How much a book has: two books with the same tally hold the same payouts at the same amounts.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    pub lines: u32,
    pub fen: i64,
    /// The sum of a number made of each payout and its amount: the order leaves no trace.
    pub print: u64,
}

impl Tally {
    /// One more payout, by the reference that the bank's file gave it.
    pub fn add(&mut self, reference: &str, fen: i64) {
        self.lines += 1;
        self.fen += fen;
        self.print = self.print.wrapping_add(print_of(reference, fen));
    }

    pub(crate) fn remove(&mut self, reference: &str, fen: i64) {
        self.lines -= 1;
        self.fen -= fen;
        self.print = self.print.wrapping_sub(print_of(reference, fen));
    }
}

fn print_of(reference: &str, fen: i64) -> u64 {
    first_bytes(Sha256::new().chain_update(reference).chain_update(fen.to_le_bytes()))
}

/// A number for a name. Every program comes to the same one, whatever it was compiled with.
pub(crate) fn number_of(name: &str) -> u64 {
    first_bytes(Sha256::new().chain_update(name))
}

fn first_bytes(digest: Sha256) -> u64 {
    digest.finalize().iter().take(8).fold(0, |number, byte| number << 8 | u64::from(*byte))
}
