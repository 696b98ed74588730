//! Scores that calls were answered with, as rows of the table `served_score`.

use schema::table::Cell;
use schema::{At, Changes};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ServedScore {
    pub model: String,
    pub version: String,
    pub entity: String,
    pub at_us: i64,
    pub score: f64,
}

impl ServedScore {
    pub fn record(self, at: At, changes: &mut Changes) {
        let row = [
            Cell::Text(self.model),
            Cell::Text(self.version),
            Cell::Text(self.entity),
            Cell::Time(self.at_us),
            Cell::Real(self.score),
            Cell::Int(at.index as i64),
        ];
        changes.append("served_score", row);
    }
}
