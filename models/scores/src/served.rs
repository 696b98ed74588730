//! Scores that calls were answered with, as rows of the table `served_score`.

use ledger::RequestRow;
use schema::table::Cell;
use schema::{At, Changes};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ServedScore {
    pub model: String,
    pub version: String,
    /// Empty for values that were sent without a key.
    pub entity: String,
    pub at_us: i64,
    /// NaN if the model has no score.
    pub score: f64,
    /// Written in a second layout of the command.
    #[serde(skip)]
    pub inputs: Option<Box<ServedInputs>>,
}

/// What is kept of a row of a logged request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServedInputs {
    pub request: RequestRow,
    /// The log index at which the features were read.
    pub read_index: u64,
    /// Two JSON objects.
    pub features: String,
    pub request_values: String,
    /// The captured row that is logged by this one.
    pub capture: Option<u128>,
}

impl ServedScore {
    pub fn capture(&self) -> Option<u128> {
        self.inputs.as_ref()?.capture
    }

    /// About what it takes in memory, which is more than in a command.
    pub fn size_bytes(&self) -> usize {
        let inputs = self.inputs.as_ref().map_or(0, |it| {
            let texts = it.request.id.len() + it.features.len() + it.request_values.len();
            size_of::<ServedInputs>() + texts
        });
        size_of::<Self>() + self.model.len() + self.version.len() + self.entity.len() + inputs
    }

    pub fn record(self, at: At, changes: &mut Changes) {
        let mut row = vec![
            Cell::Text(self.model),
            Cell::Text(self.version),
            Cell::Text(self.entity),
            Cell::Time(self.at_us),
            if self.score.is_nan() { Cell::Null } else { Cell::Real(self.score) },
            Cell::Int(at.index as i64),
        ];
        row.extend(self.inputs.map_or([const { Cell::Null }; 4], |it| {
            let ServedInputs { request, features, request_values, .. } = *it;
            let index = Cell::Int(request.index.into());
            [Cell::Text(request.id), index, Cell::Text(features), Cell::Text(request_values)]
        }));
        changes.append("served_score", row);
    }
}
