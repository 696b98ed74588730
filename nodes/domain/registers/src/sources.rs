//! How far the leader has read each configured source, so that its successor continues there.

use imbl::OrdMap;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};

/// Sources that are remembered. Beyond that, the one that has been unchanged longest is forgotten.
const SOURCES_MAX: usize = 1_024;
const SENDERS_MAX: usize = 64;
const LETTERS_MAX: usize = 10;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceState {
    pub position: SourcePosition,
    /// Why the last attempt failed; empty if it succeeded.
    pub error: schema::Text,
    pub changed_us: i64,
}

/// What has been committed of a query's result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourcePosition {
    /// A digest of the query and its destination. The position is void for any other.
    pub query: u64,
    /// The highest value of the watermark column, as the database prints it.
    pub watermark: Option<String>,
    /// A digest of the rows with exactly that value.
    pub ties: u64,
    /// A digest of the rows without a value, and of the last ones below the watermark.
    pub unmarked: u64,
}

/// A source that was connected by a call, and is in no configuration file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sender {
    /// The log index of its last change.
    pub version: u64,
    /// Its settings, encrypted by the vault.
    pub sealed: Vec<u8>,
}

/// What all nodes have counted of a source, or what one node adds to that.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceProgress {
    /// Messages or rows.
    pub received: u64,
    /// Events or rows, as are `duplicates`.
    pub stored: u64,
    pub duplicates: u64,
    pub not_understood: u64,
    pub wrong_signatures: u64,
    pub over_limit: u64,
    /// What was refused or not understood since something was last accepted.
    pub failures_in_a_row: u64,
    pub last_received_us: i64,
    /// How old the newest event was when it was committed.
    pub lag_ms: Option<u64>,
    /// The ids of the newest dead letters, the oldest first.
    pub letters: Vec<[u8; 16]>,
    pub partitions: Option<Partitions>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partitions {
    /// The Kafka group and its brokers. The offsets are void for any other.
    pub consumer: String,
    pub all: Vec<Partition>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub topic: String,
    pub number: i32,
    /// Everything before this offset is in the log.
    pub next_offset: Option<i64>,
    /// Records that wait; unknown while the partition cannot be read.
    pub lag: Option<u64>,
}

impl SourceProgress {
    pub fn add(&mut self, newer: Self) {
        self.received += newer.received;
        self.stored += newer.stored;
        self.duplicates += newer.duplicates;
        self.not_understood += newer.not_understood;
        self.wrong_signatures += newer.wrong_signatures;
        self.over_limit += newer.over_limit;
        self.failures_in_a_row = match newer.stored + newer.duplicates {
            0 => {
                self.failures_in_a_row
                    + newer.not_understood
                    + newer.wrong_signatures
                    + newer.over_limit
            }
            _ => newer.failures_in_a_row,
        };
        self.last_received_us = self.last_received_us.max(newer.last_received_us);
        self.lag_ms = newer.lag_ms.or(self.lag_ms);
        for letter in newer.letters {
            self.letters.retain(|it| *it != letter);
            self.letters.push(letter);
            self.letters.drain(..self.letters.len().saturating_sub(LETTERS_MAX));
        }
        self.partitions = newer.partitions.or(self.partitions.take());
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SourceStates {
    states: OrdMap<String, SourceState>,
    #[serde(default, with = "schema::added")]
    pub senders: OrdMap<String, Sender>,
    #[serde(default, with = "schema::added")]
    pub progress: OrdMap<String, SourceProgress>,
}

impl SourceStates {
    pub fn get(&self, name: &str) -> SourceState {
        self.states.get(name).cloned().unwrap_or_default()
    }

    pub fn record(&mut self, name: String, state: SourceState) {
        self.states.insert(name, state);
        if self.states.len() > SOURCES_MAX
            && let Some((oldest, _)) = self.states.iter().min_by_key(|(_, state)| state.changed_us)
        {
            self.states = self.states.without(oldest);
        }
    }

    pub fn add_progress(&mut self, name: String, progress: SourceProgress) {
        self.progress.entry(name).or_default().add(progress);
        if self.progress.len() > SOURCES_MAX
            && let Some((oldest, _)) =
                self.progress.iter().min_by_key(|(_, it)| it.last_received_us)
        {
            self.progress = self.progress.without(oldest);
        }
    }

    pub fn set_sender(
        &mut self,
        at: At,
        name: &str,
        sealed: Option<Vec<u8>>,
    ) -> Result<(), Refusal> {
        let is_known = self.senders.contains_key(name);
        match sealed {
            None if !is_known => {
                return Err(Refusal::not_found(format!("no source {name:?} was added")));
            }
            Some(_) if !is_known && self.senders.len() >= SENDERS_MAX => {
                return Err(Refusal::exhausted(format!(
                    "at most {SENDERS_MAX} sources can be added"
                )));
            }
            None => drop((self.senders.remove(name), self.progress.remove(name))),
            Some(sealed) => {
                self.senders.insert(name.to_owned(), Sender { version: at.index, sealed });
            }
        }
        self.states.remove(name);
        if let Some(progress) = self.progress.get_mut(name) {
            progress.failures_in_a_row = 0;
        }
        Ok(())
    }
}
