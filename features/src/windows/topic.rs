//! What a series is about: the readings of one kind, or those of every kind together.

use std::ops::Range;

use schema::{Kind, KindName, Kinds};

/// Stored as a kind's code. Of the codes that no kind has, one is [`Topic::ANY`] and the others are given to filters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Topic(u16);

impl Topic {
    /// Every kind together.
    pub const ANY: Self = Self(255);
    /// The width of a code.
    pub(crate) const BITS: u32 = 13;
    /// Every code is less.
    pub(crate) const CODES: usize = 1 << Self::BITS;
    const FOR_FILTERS: [Range<u16>; 2] = [128..255, Kind::CODES as u16..Self::CODES as u16];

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
        Self::FOR_FILTERS.into_iter().flatten().map(Self)
    }

    pub(crate) fn is_filtered(self) -> bool {
        Self::FOR_FILTERS.iter().any(|codes| codes.contains(&self.0))
    }

    /// Nothing where it is every kind, or a filter's.
    pub fn kind(self) -> Option<Kind> {
        Kind::from_code(self.0)
    }

    pub(crate) const fn code(self) -> u16 {
        self.0
    }

    pub(crate) fn from_code(code: u16) -> Option<Self> {
        Some(Self(code)).filter(|it| *it == Self::ANY || it.is_filtered() || it.kind().is_some())
    }

    /// For a code that this process has taken from a topic.
    pub(crate) const fn from_known_code(code: u16) -> Self {
        Self(code)
    }
}

impl From<Option<Kind>> for Topic {
    fn from(kind: Option<Kind>) -> Self {
        kind.map_or(Self::ANY, Self::of)
    }
}
