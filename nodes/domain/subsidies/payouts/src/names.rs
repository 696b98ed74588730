//! Names that come again and again, by their number.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Different names of policies.
const NAMES_MAX: usize = 10_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Names {
    list: Vector<Arc<str>>,
    numbers: OrdMap<Arc<str>, u16>,
}

impl Names {
    /// The number of a name, which is new where nobody has used it. `None` where there are too many.
    pub(crate) fn number(&mut self, name: &str) -> Option<u16> {
        if let Some(number) = self.numbers.get(name) {
            return Some(*number);
        }
        if self.list.len() >= NAMES_MAX {
            return None;
        }
        let (number, name) = (self.list.len() as u16, Arc::<str>::from(name));
        self.list.push_back(Arc::clone(&name));
        self.numbers.insert(name, number);
        Some(number)
    }

    pub(crate) fn find(&self, name: &str) -> Option<u16> {
        self.numbers.get(name).copied()
    }

    pub(crate) fn name(&self, number: u16) -> &str {
        self.list.get(usize::from(number)).map_or("", |name| name)
    }
}
