//! The file as people write it: keys and their places, before anything in it has a meaning.

use crate::date::{Date, Month};
use crate::fault::{Cause, Fault};
use crate::life::Life;
use crate::procedure::ProcedureText;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::fmt;
use toml::{Spanned, Value};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct File {
    pub(crate) id: String,
    pub(crate) name: Names,
    #[serde(rename = "for")]
    pub(crate) subject: Subject,
    pub(crate) engine: Spanned<u32>,
    #[serde(default = "yuan")]
    pub(crate) currency: String,
    #[serde(default)]
    pub(crate) life: Life,
    #[serde(default)]
    pub(crate) facts: BTreeMap<String, Spanned<FactText>>,
    #[serde(default)]
    pub(crate) not_with: Vec<String>,
    pub(crate) higher_of: Option<Spanned<String>>,
    pub(crate) counts_as_income: Option<Spanned<bool>>,
    pub(crate) version: Vec<Spanned<VersionText>>,
    #[serde(default)]
    pub(crate) case: Vec<Spanned<CaseText>>,
    #[serde(default)]
    pub(crate) two_people: bool,
    pub(crate) procedure: Option<Spanned<ProcedureText>>,
}

fn yuan() -> String {
    "元".to_owned()
}

/// What a policy is called.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Names {
    pub zh: String,
    #[serde(default)]
    pub en: String,
}

/// Who is given the money.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Subject {
    Person,
    Household,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FactText {
    /// A unit, or `date`, `yes_no`, `number`; nothing for a word of `words`.
    #[serde(default, rename = "type")]
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) words: Vec<String>,
    #[serde(default)]
    pub(crate) each_member: bool,
    pub(crate) each_month: Option<bool>,
    /// Only the dictionary has such facts.
    #[serde(skip)]
    pub(crate) of_grant: bool,
    /// One more yuan of it is what a trial looks for cliffs with.
    #[serde(default)]
    pub(crate) income: bool,
    /// Who can supply it.
    #[serde(default)]
    pub(crate) ask: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct VersionText {
    pub(crate) from: Spanned<Day>,
    pub(crate) until: Option<Spanned<Day>>,
    pub(crate) known_from: Spanned<Day>,
    pub(crate) basis: Basis,
    #[serde(default, rename = "let")]
    pub(crate) lets: BTreeMap<String, Spanned<Formula>>,
    #[serde(default)]
    pub(crate) need: Vec<NeedText>,
    pub(crate) amount: Spanned<Amounts>,
    pub(crate) wins: Option<Wins>,
}

/// The document that a version follows.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Basis {
    pub document: String,
    /// Of the document's file, where the office keeps one.
    #[serde(default)]
    pub sha256: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NeedText {
    #[serde(rename = "if")]
    pub(crate) holds: Spanned<String>,
    pub(crate) unless: Option<Spanned<String>>,
    pub(crate) clause: String,
    pub(crate) say: String,
    #[serde(default)]
    pub(crate) ask: Vec<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AmountText {
    #[serde(rename = "if")]
    pub(crate) applies: Option<Spanned<String>>,
    pub(crate) give: Option<Spanned<String>>,
    pub(crate) by: Option<Spanned<String>>,
    pub(crate) scale: Option<Spanned<String>>,
    #[serde(default)]
    pub(crate) rows: Vec<Spanned<Vec<Value>>>,
    pub(crate) clause: String,
    #[serde(default)]
    pub(crate) say: String,
}

/// Which of several amounts that apply is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Wins {
    Higher,
    First,
    Sum,
}

impl Wins {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Self::Higher => "the higher one",
            Self::First => "the first that applies",
            Self::Sum => "their sum",
        }
    }
}

#[derive(Debug)]
pub(crate) struct Amounts(pub(crate) Vec<AmountText>);

/// A value with a name: an expression, a table or a scale.
#[derive(Clone, Debug)]
pub(crate) enum Formula {
    Text(String),
    Table(TableText),
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TableText {
    pub(crate) by: Option<Spanned<String>>,
    pub(crate) scale: Option<Spanned<String>>,
    #[serde(default)]
    pub(crate) rows: Vec<Spanned<Vec<Value>>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CaseText {
    pub(crate) on: MonthText,
    #[serde(default)]
    pub(crate) given: BTreeMap<String, Value>,
    pub(crate) members: Option<Vec<BTreeMap<String, Value>>>,
    #[serde(default)]
    pub(crate) with: Vec<String>,
    /// What is due for the month.
    pub(crate) gives: Option<String>,
    /// What is paid for the whole period that the month is in.
    pub(crate) pays: Option<String>,
    /// The facts that are asked for.
    pub(crate) missing: Option<Vec<String>>,
}

impl TableText {
    /// As people read it: `by 年龄: [80, 89, 50元], [90, 100元]`.
    fn text(&self) -> String {
        let (word, of) = match (&self.by, &self.scale) {
            (Some(by), _) => ("by", by.get_ref().as_str()),
            (None, scale) => ("scale of", scale.as_ref().map_or("", |scale| scale.get_ref())),
        };
        let row = |row: &Spanned<Vec<Value>>| {
            let cells: Vec<String> = row.get_ref().iter().filter_map(plain).collect();
            format!("[{}]", cells.join(", "))
        };
        let rows: Vec<String> = self.rows.iter().map(row).collect();
        format!("{word} {of}: {}", rows.join(", "))
    }
}

impl Formula {
    pub(crate) fn text(&self) -> String {
        match self {
            Self::Text(text) => text.clone(),
            Self::Table(table) => table.text(),
        }
    }
}

impl AmountText {
    /// As people read it.
    pub(crate) fn text(&self) -> String {
        let gives = match &self.give {
            Some(give) => give.get_ref().clone(),
            None => self.table().text(),
        };
        let applies = self.applies.as_ref().map(|applies| format!(", if {}", applies.get_ref()));
        gives + &applies.unwrap_or_default()
    }

    pub(crate) fn table(&self) -> TableText {
        TableText { by: self.by.clone(), scale: self.scale.clone(), rows: self.rows.clone() }
    }
}

/// A date of TOML.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Day(pub(crate) Date);

#[derive(Clone, Copy, Debug)]
pub(crate) struct MonthText(pub(crate) Month);

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = toml::value::Datetime::deserialize(deserializer)?.to_string();
        Date::parse(&text).map(Self).ok_or_else(|| D::Error::custom(format!("{text} is no day")))
    }
}

impl<'de> Deserialize<'de> for MonthText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let month = Month::parse(&text).map(Self);
        month.ok_or_else(|| D::Error::custom(format!("{text:?} is no month: write \"2027-03\"")))
    }
}

impl<'de> Deserialize<'de> for Amounts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrMore;
        impl<'de> Visitor<'de> for OneOrMore {
            type Value = Amounts;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an amount or a list of amounts")
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Amounts, A::Error> {
                let one = AmountText::deserialize(MapAccessDeserializer::new(map))?;
                Ok(Amounts(vec![one]))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, list: A) -> Result<Amounts, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(list)).map(Amounts)
            }
        }
        deserializer.deserialize_any(OneOrMore)
    }
}

impl<'de> Deserialize<'de> for Formula {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TextOrTable;
        impl<'de> Visitor<'de> for TextOrTable {
            type Value = Formula;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an expression, or a table with `by` or `scale` and `rows`")
            }

            fn visit_str<E: Error>(self, text: &str) -> Result<Formula, E> {
                Ok(Formula::Text(text.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Formula, A::Error> {
                TableText::deserialize(MapAccessDeserializer::new(map)).map(Formula::Table)
            }
        }
        deserializer.deserialize_any(TextOrTable)
    }
}

/// Where the lines of a text begin.
#[derive(Debug)]
pub(crate) struct Lines(Vec<usize>);

impl Lines {
    pub(crate) fn new(text: &str) -> Self {
        Self(text.match_indices('\n').map(|(at, _)| at).collect())
    }

    /// The line of a byte, from 1.
    pub(crate) fn at(&self, byte: usize) -> usize {
        self.0.partition_point(|end| *end < byte) + 1
    }

    pub(crate) fn of<T>(&self, part: &Spanned<T>) -> usize {
        self.at(part.span().start)
    }
}

pub(crate) fn read<T: for<'de> Deserialize<'de>>(text: &str) -> Result<T, Fault> {
    toml::from_str(text).map_err(|error| {
        let line = Lines::new(text).at(error.span().map_or(0, |span| span.start));
        let said = error.message();
        // The key is there, but in Chinese.
        let hint = if said.contains("unquoted key") {
            ": write \"年龄\" = …, with quotes"
        } else {
            ""
        };
        Cause::Toml(schema::text::toml_cause(text, &format!("{said}{hint}"))).at(line)
    })
}

/// A value of TOML as the text that an expression has for it; nothing for lists, tables and floats.
pub(crate) fn plain(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Integer(number) => Some(number.to_string()),
        Value::Boolean(truth) => Some(truth.to_string()),
        Value::Datetime(date) => Some(date.to_string()),
        Value::Float(_) | Value::Array(_) | Value::Table(_) => None,
    }
}
