//! What a manifest says about the names inside a file.

use features::ValueType;

/// All open for a bare file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Layout {
    /// The input that takes the features.
    pub input: Option<String>,
    /// The output that holds the score.
    pub score: Option<String>,
    /// The class whose probability is the score.
    pub class: Option<String>,
    /// The output that holds the vector, if the model gives one instead of a score.
    pub vector: Option<String>,
    pub pooling: Option<crate::Pooling>,
    pub normalize: bool,
    /// The features of a row, in order; empty where no view is read.
    pub features: Vec<String>,
    /// By feature, its type in the package's view; empty where all are numbers.
    pub types: Vec<ValueType>,
    /// Features that the file need not read, because `[applies]` does.
    pub optional: Vec<String>,
    /// Whether sequences enter as `[batch, channel, time]`; `None` leaves it to the input's shape.
    pub channels_first: Option<bool>,
    /// The features in the order in which the file takes them, if its signature has another order than the view.
    pub file_order: Vec<String>,
    /// The content of the package's `tokenizer.json`.
    pub tokenizer: Option<std::sync::Arc<[u8]>>,
}

impl Layout {
    pub fn of_numbers(features: &[&str]) -> Self {
        Self {
            features: features.iter().map(|name| (*name).to_owned()).collect(),
            ..Self::default()
        }
    }

    pub fn type_of(&self, feature: usize) -> ValueType {
        self.types.get(feature).copied().unwrap_or_default()
    }

    /// Whether any feature is a text or a sequence.
    pub fn has_payloads(&self) -> bool {
        self.types.iter().any(|kind| *kind != ValueType::Number)
    }

    /// In the order in which the file takes them.
    pub(crate) fn positions(&self, is_wanted: impl Fn(ValueType) -> bool) -> Vec<usize> {
        let mut all: Vec<_> =
            (0..self.features.len()).filter(|at| is_wanted(self.type_of(*at))).collect();
        all.sort_by_cached_key(|at| {
            self.file_order.iter().position(|it| *it == self.features[*at])
        });
        all
    }
}
