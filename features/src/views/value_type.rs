//! Features that are texts, sequences or vectors: their type, and their form in a cell of a table.

use sha2::{Digest as _, Sha256};

use crate::Payload;
use crate::views::column::Transform;
use crate::views::view::{FeatureDef, FeatureView, Source};

/// A text feature is cut after so many characters.
pub const TEXT_CHARS_MAX: usize = 4096;

/// What a feature gives to a model.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ValueType {
    #[default]
    Number,
    Text,
    /// A vector is a sequence of one channel.
    Sequence {
        steps: usize,
        channels: usize,
    },
}

impl ValueType {
    /// Reads a cell into the feature's slot in the row and its payload. A sequence is numbers separated by
    /// spaces. An empty text or sequence is missing. `None` if the cell is not of this type.
    pub fn parse_cell(self, cell: &str) -> Option<(f32, Option<Payload>)> {
        match self {
            Self::Number => Some((cell.trim().parse().ok()?, None)),
            Self::Text => Some(
                text_length(cell)
                    .map_or((0.0, None), |length| (length as f32, Some(Payload::text(cell)))),
            ),
            Self::Sequence { .. } if cell.trim().is_empty() => Some((0.0, None)),
            Self::Sequence { steps, channels } => {
                let samples = cell.split_whitespace().map(|sample| sample.parse().ok());
                let samples: Vec<f32> = samples.collect::<Option<_>>()?;
                (Some(samples.len()) == steps.checked_mul(channels))
                    .then_some((steps as f32, Some(Payload::Sequence(samples))))
            }
        }
    }
}

impl std::fmt::Display for ValueType {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Number => out.write_str("a number"),
            Self::Text => out.write_str("a text"),
            Self::Sequence { steps, channels } => {
                write!(out, "a sequence of {steps} steps and {channels} channels")
            }
        }
    }
}

/// The characters that a model reads of a text; `None` for an empty one.
pub(crate) fn text_length(text: &str) -> Option<usize> {
    (!text.is_empty()).then(|| text.chars().take(TEXT_CHARS_MAX).count())
}

/// The first 24 bits of a text's SHA-256, which an `f32` holds exactly. The parity check compares these.
pub fn text_checksum(text: &str) -> f32 {
    let digest = Sha256::digest(text);
    u32::from_be_bytes([0, digest[0], digest[1], digest[2]]) as f32
}

impl Payload {
    pub(crate) fn text(cell: &str) -> Self {
        Self::Text(cell.chars().take(TEXT_CHARS_MAX).collect())
    }

    pub fn as_text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Sequence(_) => None,
        }
    }

    /// The inverse of [`ValueType::parse_cell`].
    pub fn to_cell(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Sequence(samples) => {
                samples.iter().map(f32::to_string).collect::<Vec<_>>().join(" ")
            }
        }
    }
}

impl FeatureDef {
    pub fn value_type(&self) -> ValueType {
        match &self.source {
            Source::Column { transform: Transform::Text, .. } => ValueType::Text,
            Source::Column { transform: Transform::Vector(length), .. } => {
                ValueType::Sequence { steps: usize::from(*length), channels: 1 }
            }
            Source::Sequence(it) => {
                ValueType::Sequence { steps: it.steps, channels: it.channels() }
            }
            _ => ValueType::Number,
        }
    }

    /// The steps and channels of a sequence, or the length of a vector; empty for a number or a text.
    pub fn shape(&self) -> Vec<usize> {
        match (self.value_type(), &self.source) {
            (ValueType::Sequence { steps, channels }, Source::Sequence(_)) => vec![steps, channels],
            (ValueType::Sequence { steps, .. }, _) => vec![steps],
            _ => Vec::new(),
        }
    }

    /// Whether it is a vector or has stacked channels, which version 1.1 cannot read.
    pub fn has_new_shape(&self) -> bool {
        matches!(self.source, Source::Column { transform: Transform::Vector(_), .. })
            || self.source.kinds().len() > 1
    }
}

impl FeatureView {
    /// Whether any feature is a text or a sequence.
    pub fn has_payloads(&self) -> bool {
        self.features().iter().any(|feature| feature.value_type() != ValueType::Number)
    }
}
