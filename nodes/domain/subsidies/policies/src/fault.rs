//! What is wrong with a policy, with the line and what to do.

use crate::unit::Kind;

/// One fault of a policy's text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {cause}")]
pub struct Fault {
    pub line: usize,
    pub cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    #[error("{0}")]
    Toml(String),
    #[error(
        "the meaning of language {0} is not known here: this program knows up to {max}",
        max = crate::ENGINE
    )]
    Engine(u32),
    #[error(
        "an expression may have {parts} parts and {bytes} bytes: give a part of it a name in `let`"
    )]
    Long { parts: usize, bytes: usize },
    #[error(
        "with the names that it uses the expression has more than {0} parts: use fewer of them"
    )]
    Large(u64),
    #[error("character {at}: {want} is missing before {found:?}")]
    Expected { at: usize, want: &'static str, found: String },
    #[error("character {at}: nested deeper than {max}: give a part of it a name in `let`")]
    Deep { at: usize, max: usize },
    #[error(
        "{word:?} is no unit: it is {currency}, {currency}/月, {currency}/年, 天, 周, 个月, 年, 岁 or %"
    )]
    Unit { word: String, currency: String },
    #[error("{name:?} is not declared here{}", meant(.nearest))]
    Name { name: String, nearest: String },
    #[error(
        "{0:?} is no name: it has letters, digits and _, and no meaning of its own in expressions"
    )]
    Reserved(String),
    #[error("{0:?} is declared twice")]
    Twice(String),
    #[error("a circle: {}", .0.join(" → "))]
    Circle(Vec<String>),
    #[error(
        "a circle: what each of these policies pays depends on the next one: {}; take `counts_as_income` or \
         `higher_of` out of one of them",
        .0.join(" → ")
    )]
    PoliciesCircle(Vec<String>),
    #[error(
        "{one} is paid by the year and {other} is not: of their amounts nobody can say which is higher"
    )]
    Incomparable { one: String, other: String },
    #[error("{name:?} is no function{}", meant(.nearest))]
    Function { name: String, nearest: String },
    #[error("{name} takes {want}")]
    Arguments { name: String, want: &'static str },
    #[error("{have} stands where {want} is needed")]
    Kind { have: Kind, want: &'static str },
    #[error("{left} and {right} cannot be taken together{advice}")]
    Units { left: Kind, right: Kind, advice: &'static str },
    #[error(
        "a yearly amount that a person has is no monthly one: say `per_month(…, average, 'CLAUSE')` with the clause that lets it be spread"
    )]
    Spread,
    #[error("{0:?} is of each member of the household: say sum, count, any or all of them")]
    Member(String),
    #[error(
        "{0:?} may not decide about help: no rule reads where people come from or what they believe"
    )]
    Forbidden(String),
    #[error("nothing governs from {from} to {until}: let the versions follow each other")]
    Gap { from: String, until: String },
    #[error(
        "two versions govern {0}: let the earlier one end before, or give a correction a later `known_from`"
    )]
    Overlap(String),
    #[error("a version governs whole months: {0} begins or ends none")]
    NotWhole(String),
    #[error("row {row}: nothing is said from {from} to {until}")]
    RowGap { row: usize, from: String, until: String },
    #[error("row {row}: {from} is already in the row before")]
    RowOverlap { row: usize, from: String },
    #[error("no row for {0:?}: add it, with 0 where nothing is due")]
    RowMissing(String),
    #[error("row {row}: {want}")]
    Row { row: usize, want: &'static str },
    #[error(
        "both amounts can apply: say in `wins` whether the higher, the first or their sum is due"
    )]
    Wins,
    #[error("{0}")]
    Shape(&'static str),
    #[error("{text:?} is no value of {fact}: {want}")]
    Value { fact: String, text: String, want: String },
}

impl Cause {
    pub(crate) fn at(self, line: usize) -> Fault {
        Fault { line, cause: self }
    }
}

/// The known word that somebody probably meant; nothing where none has a letter in common with it.
pub(crate) fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let edits = known.into_iter().map(|each| (strsim::levenshtein(word, each), each));
    let near = edits.min_by_key(|(edits, _)| *edits);
    let near = near.filter(|(edits, _)| *edits < word.chars().count());
    near.map_or_default(|(_, each)| each.to_owned())
}

fn meant(nearest: &str) -> String {
    if nearest.is_empty() { String::new() } else { format!("; did you mean {nearest:?}?") }
}
