//! How much it says about somebody that a column is known.

use serde::{Deserialize, Serialize};

/// Each class is more delicate than the one before.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    /// Anybody may know it: streets, kinds, opening hours.
    Open,
    /// For those who work in the bureau: counts, states of devices, budgets.
    #[default]
    Internal,
    /// It says who somebody is, or where: keys, names, homes, visits.
    Personal,
    /// Health, income, disability, religion, what is decided about somebody.
    Sensitive,
}
