//! Units as types: a yearly amount is no monthly one, and no number of days.

use crate::exact::Exact;
use std::fmt;

/// A span of the calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Span {
    Day,
    Week,
    Month,
    Year,
}

/// What a number counts. Money is counted in hundredths of its currency: fen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    Plain,
    Money,
    /// Money for each span.
    Rate(Span),
    Time(Span),
}

/// What an expression gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Truth,
    Number(Unit),
    Date,
    /// One of the words of a fact, by the place of its list.
    Code(usize),
}

/// The words of spans: the first of each is the one that answers are printed with.
const SPANS: [(&str, Span); 10] = [
    ("天", Span::Day),
    ("周", Span::Week),
    ("个月", Span::Month),
    ("岁", Span::Year),
    ("日", Span::Day),
    ("月", Span::Month),
    ("周岁", Span::Year),
    ("年", Span::Year),
    ("months", Span::Month),
    ("years", Span::Year),
];

impl Unit {
    /// A unit as people write it, and how many of ours one of it is.
    pub fn parse(word: &str, currency: &str) -> Option<(Self, Exact)> {
        let span = |word| SPANS.iter().find(|(name, _)| *name == word).map(|(_, span)| *span);
        let fen = Exact::whole(100);
        match word {
            "" => Some((Self::Plain, Exact::ONE)),
            "%" => Some((Self::Plain, Exact::new(1, 100)?)),
            _ if word == currency => Some((Self::Money, fen)),
            _ => match word.strip_prefix(currency).and_then(|rest| rest.strip_prefix('/')) {
                Some(each) => Some((Self::Rate(span(each)?), fen)),
                None => Some((Self::Time(span(word)?), Exact::ONE)),
            },
        }
    }

    pub fn times(self, other: Self) -> Option<Self> {
        match (self, other) {
            (unit, Self::Plain) | (Self::Plain, unit) => Some(unit),
            (Self::Rate(each), Self::Time(span)) | (Self::Time(span), Self::Rate(each))
                if each == span =>
            {
                Some(Self::Money)
            }
            _ => None,
        }
    }

    pub fn over(self, other: Self) -> Option<Self> {
        match (self, other) {
            (unit, Self::Plain) => Some(unit),
            (Self::Money, Self::Time(span)) => Some(Self::Rate(span)),
            _ if self == other => Some(Self::Plain),
            _ => None,
        }
    }

    /// Its word with a currency; nothing for a plain number.
    pub fn word(self, currency: &str) -> String {
        let name = |span| SPANS.iter().find(|(_, each)| *each == span).map_or("", |(name, _)| name);
        match self {
            Self::Plain => String::new(),
            Self::Money => currency.to_owned(),
            Self::Rate(Span::Month) => format!("{currency}/月"),
            Self::Rate(Span::Year) => format!("{currency}/年"),
            Self::Rate(span) => format!("{currency}/{}", name(span)),
            Self::Time(span) => name(span).to_owned(),
        }
    }

    /// A value as people read it: `12.40元/月`.
    pub fn text(self, value: Exact, currency: &str) -> String {
        let shown = match self {
            Self::Money | Self::Rate(_) => value.over(Exact::whole(100)).unwrap_or(value),
            Self::Plain | Self::Time(_) => value,
        };
        format!("{shown}{}", self.word(currency))
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truth => f.write_str("yes or no"),
            Self::Number(Unit::Plain) => f.write_str("a plain number"),
            Self::Number(unit) => write!(f, "a number of {}", unit.word("元")),
            Self::Date => f.write_str("a date"),
            Self::Code(_) => f.write_str("a word of a list"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_are_computed_with_as_numbers_are() {
        let unit = |word| Unit::parse(word, "元").unwrap().0;
        assert_eq!(unit("元/月").times(unit("个月")), Some(unit("元")));
        assert_eq!(unit("元/月").times(unit("年")), None);
        assert_eq!(unit("元/年").over(unit("元/月")), None);
        assert_eq!(unit("元").over(unit("元")), Some(Unit::Plain));
        assert_eq!(Unit::parse("英镑", "元"), None);
        assert_eq!(unit("元/年").text(Exact::whole(1_240), "元"), "12.4元/年");
    }
}
