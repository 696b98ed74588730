//! Keeps the log readable where others try the same thing again and again.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

const EVERY: Duration = Duration::from_mins(1);
/// So many different lines in that time; figures count the rest.
const LINES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(crate) struct Lines(Mutex<BTreeMap<String, Instant>>);

impl Lines {
    /// Whether the log should have this line.
    pub(crate) fn is_new(&self, line: &str) -> bool {
        let mut told = self.0.lock();
        told.retain(|_, at| at.elapsed() < EVERY);
        if told.len() >= LINES_MAX || told.contains_key(line) {
            return false;
        }
        told.insert(line.to_owned(), Instant::now());
        true
    }
}
