//! What is wrong with a policy, with the line and what to do.

use crate::messages;
use crate::unit::Kind;
use schema::Text;

/// One fault of a policy's text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.text())]
pub struct Fault {
    pub line: usize,
    pub cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", self.text())]
pub enum Cause {
    Toml(Text),
    Engine(u32),
    Long { parts: usize, bytes: usize },
    Large(u64),
    Expected { at: usize, want: &'static str, found: String },
    Deep { at: usize, max: usize },
    Unit { word: String, currency: String },
    Name { name: String, nearest: String },
    Reserved(String),
    Twice(String),
    Circle(Vec<String>),
    PoliciesCircle(Vec<String>),
    Incomparable { one: String, other: String },
    Function { name: String, nearest: String },
    Arguments { name: String, want: &'static str },
    Kind { have: Kind, want: &'static str },
    Units { left: Kind, right: Kind, advice: &'static str },
    Spread,
    Member(String),
    Forbidden(String),
    Gap { from: String, until: String },
    Overlap(String),
    NotWhole(String),
    RowGap { row: usize, from: String, until: String },
    RowOverlap { row: usize, from: String },
    RowMissing(String),
    Row { row: usize, want: &'static str },
    Wins,
    Shape(&'static str),
    Value { fact: String, text: String, want: Text },
}

impl Fault {
    pub fn text(&self) -> Text {
        messages::policy_line(self.line, self.cause.text())
    }
}

impl Cause {
    pub fn text(&self) -> Text {
        match self {
            Self::Toml(said) => said.into(),
            Self::Shape(said) => said.into(),
            Self::Engine(language) => messages::policy_language_unknown(*language, crate::ENGINE),
            Self::Long { parts, bytes } => messages::expression_too_long(*parts, *bytes),
            Self::Large(parts) => messages::expression_too_large(*parts),
            Self::Expected { at, want, found } => messages::expression_incomplete(*at, want, found),
            Self::Deep { at, max } => messages::expression_too_deep(*at, *max),
            Self::Unit { word, currency } => messages::policy_unit_unknown(word, currency),
            Self::Name { name, nearest } => messages::policy_name_unknown(name, meant(nearest)),
            Self::Reserved(name) => messages::policy_name_invalid(name),
            Self::Twice(name) => messages::policy_name_repeated(name),
            Self::Circle(names) => messages::policy_names_circular(names.join(" → ")),
            Self::PoliciesCircle(ids) => messages::policies_circular(ids.join(" → ")),
            Self::Incomparable { one, other } => messages::policies_incomparable(one, other),
            Self::Function { name, nearest } => {
                messages::policy_function_unknown(name, meant(nearest))
            }
            Self::Arguments { name, want } => messages::policy_arguments_wrong(name, want),
            Self::Kind { have, want } => messages::policy_type_wrong(have.to_string(), want),
            Self::Units { left, right, advice } => {
                messages::policy_units_differ(left.to_string(), right.to_string(), advice)
            }
            Self::Spread => messages::yearly_amount_not_spread(),
            Self::Member(name) => messages::member_fact_not_summed(name),
            Self::Forbidden(name) => messages::policy_fact_forbidden(name),
            Self::Gap { from, until } => messages::policy_versions_gap(from, until),
            Self::Overlap(month) => messages::policy_versions_overlap(month),
            Self::NotWhole(day) => messages::policy_month_not_whole(day),
            Self::RowGap { row, from, until } => messages::policy_rows_gap(*row, from, until),
            Self::RowOverlap { row, from } => messages::policy_rows_overlap(*row, from),
            Self::RowMissing(word) => messages::policy_row_missing(word),
            Self::Row { row, want } => messages::policy_row_invalid(*row, want),
            Self::Wins => messages::policy_amounts_compete(),
            Self::Value { fact, text, want } => messages::fact_invalid(text, fact, want),
        }
    }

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

fn meant(nearest: &str) -> Text {
    if nearest.is_empty() { Text::default() } else { messages::policy_name_hint(nearest) }
}
