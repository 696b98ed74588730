//! What a series is about: the readings of one kind, or those of every kind together.

use schema::{Kind, KindName, Kinds};

/// Stored as a kind's code, [`Topic::ANY`] as the largest. The codes between them are given to filters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Topic(u8);

impl Topic {
    /// Every kind together.
    pub const ANY: Self = Self(u8::MAX);

    pub const fn of(kind: Kind) -> Self {
        Self(kind.code())
    }

    /// The topic of a feature's kind, `None` being every kind. An undeclared kind has no topic.
    #[inline]
    pub(crate) fn named(kind: Option<&KindName>, kinds: &Kinds) -> Option<Self> {
        kind.map_or(Some(Self::ANY), |name| kinds.resolve(name).map(Self::of))
    }

    /// The topics that a store can give to the filtered readings of a kind.
    pub(crate) fn for_filters() -> impl Iterator<Item = Self> {
        (Kind::CODES as u8..u8::MAX).map(Self)
    }

    pub(crate) fn is_filtered(self) -> bool {
        self != Self::ANY && usize::from(self.0) >= Kind::CODES
    }

    /// Nothing where it is every kind, or a filter's.
    pub fn kind(self) -> Option<Kind> {
        Kind::from_code(self.0)
    }

    pub(crate) const fn code(self) -> u8 {
        self.0
    }

    pub(crate) fn from_code(code: u8) -> Option<Self> {
        let topic = Self(code);
        (usize::from(code) >= Kind::CODES || topic.kind().is_some()).then_some(topic)
    }
}

impl From<Option<Kind>> for Topic {
    fn from(kind: Option<Kind>) -> Self {
        kind.map_or(Self::ANY, Self::of)
    }
}
