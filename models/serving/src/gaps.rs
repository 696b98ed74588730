//! Missing values that a model's file has no way for.

use crate::{Loaded, ServingError};
use models::{Data, Tensor};

impl Loaded {
    /// Whether the file, the manifest or the signature says what happens to a missing value.
    pub(crate) fn defines_missing(&self) -> bool {
        self.model().says_gaps() || self.manifest().input.gaps || self.signature().covers_missing()
    }

    /// Refuses a missing value where the trees of the file do not say where one goes: the runtime would go
    /// on all the same, and to another class than the training library.
    pub fn check_gaps(&self, inputs: &[Tensor]) -> Result<(), ServingError> {
        if self.defines_missing() {
            return Ok(());
        }
        let Some((input, at)) = inputs.iter().find_map(|input| Some((input, gap(&input.data)?)))
        else {
            return Ok(());
        };
        let width = input.data.len().checked_div(input.rows()).unwrap_or(0).max(1);
        let (row, column) = (at / width, at % width);
        let name = match self.manifest().features.get(column) {
            Some(name) if inputs.len() == 1 => format!("feature `{name}`"),
            _ if width == 1 => format!("input `{}`", input.name),
            _ => format!("column {column} of input `{}`", input.name),
        };
        Err(ServingError::Invalid(format!(
            "row {row}, {name}: no value, and the trees of {} {} do not say where a missing one goes: send a \
             value, or push the model with `gaps = true` below [input] of its manifest.toml",
            self.name(),
            self.version()
        )))
    }
}

fn gap(data: &Data) -> Option<usize> {
    match data {
        Data::Fp32(all) => all.iter().position(|value| value.is_nan()),
        Data::Fp64(all) => all.iter().position(|value| value.is_nan()),
        _ => None,
    }
}
