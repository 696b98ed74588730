//! What an import would change.

use schema::Text;
use schema::identity::Identity;
use schema::table::Table;
use std::collections::{BTreeMap, BTreeSet};

/// What one source table gives. Only `identities` and `confirmed` hold identifiers in clear.
#[derive(Debug, Default)]
pub struct Resolved {
    /// Referenced tables come first.
    pub tables: Vec<TableRows>,
    /// By key: new and changed identities, complete with what the vault already had.
    pub identities: Vec<(String, Identity)>,
    /// Identities in which nothing changes but who has stated them.
    pub confirmed: Vec<(String, Identity)>,
    pub reviews: Vec<Review>,
    pub rejected: Vec<Remark>,
    /// About rows that were taken.
    pub warnings: Vec<Remark>,
    /// By table: keys that a rejected or held row may mean. Neither they, nor rows whose key begins with one of
    /// them, nor the keys in `tables` are absent from a snapshot.
    pub mentioned: BTreeMap<&'static str, BTreeSet<String>>,
    /// The words that were not understood, by heading and word, each with what it can mean.
    pub new_words: BTreeMap<(String, String), Vec<&'static str>>,
    /// How many rows were rejected for such a word, or for a column that is not read.
    pub asked: usize,
    /// How many dated records there are of each month, community, policy and provider. Any but the month may be empty.
    pub records: BTreeMap<[String; 4], u64>,
    /// The number of source rows that were neither rejected nor held.
    pub taken: usize,
    /// How many of them were matched by record linkage.
    pub linked: usize,
}

#[derive(Debug)]
pub struct TableRows {
    pub table: &'static Table,
    pub rows: Vec<Row>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The index of the first source row that gave it.
    pub source: usize,
    /// As `schema::table::encode_row` writes them, with `src_dept` and `as_of` empty.
    pub cells: Vec<u8>,
    /// The columns that the list states beside the key, one bit each.
    pub columns: u64,
    /// The list withdraws the row, such as a replaced contact.
    pub deleted: bool,
    /// The row corrects what an import inferred, so it wins over values of a later day.
    pub overrides: bool,
    /// The day from which it holds, counted from 1970, if that is not the list's.
    pub since: Option<i32>,
}

/// A source row that gives nothing until somebody says whom it describes. To apply a decision, resolve the row again.
#[derive(Clone, Debug, PartialEq)]
pub struct Review {
    /// The same whenever a list describes the person in the same way.
    pub id: String,
    /// The index of the source row.
    pub source: usize,
    /// The masked name and number.
    pub subject: String,
    pub reason: Text,
    /// The most probable first.
    pub candidates: Vec<Candidate>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Candidate {
    pub key: String,
    pub probability: f64,
    pub evidence: Text,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// The index of the source row.
    pub source: usize,
    pub reason: Text,
}
