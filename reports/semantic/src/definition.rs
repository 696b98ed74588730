//! The contents of a definition file. docs/reference/measures.md describes each key.

use crate::Words;
use serde::Deserialize;
use std::collections::BTreeMap;
use toml::Spanned;

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Definitions {
    pub(crate) fact: BTreeMap<String, Fact>,
    pub(crate) dimension: BTreeMap<String, Dimension>,
    pub(crate) measure: BTreeMap<String, Measure>,
    pub(crate) family: BTreeMap<String, Family>,
    pub(crate) form: BTreeMap<String, Form>,
    pub(crate) target: Vec<Target>,
}

/// A table or query whose rows are measured or joined to.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[expect(clippy::struct_excessive_bools, reason = "independent keys of a file")]
pub struct Fact {
    pub title: Option<Words>,
    pub table: Option<String>,
    pub sql: Option<String>,
    pub inputs: Option<Vec<String>>,
    pub key: Option<String>,
    pub time: Option<String>,
    pub day: Option<String>,
    pub valid_from: Option<String>,
    pub valid_until: Option<String>,
    pub nearest: bool,
    pub one_open_spell: bool,
    pub region: Option<String>,
    pub person: Option<String>,
    pub public: bool,
    pub columns: BTreeMap<String, String>,
    pub joins: BTreeMap<String, String>,
    pub stale_after_days: Option<u16>,
    pub updated: Option<String>,
    pub known_from: Option<String>,
    pub column_known_from: BTreeMap<String, String>,
    pub partial_before: Option<String>,
    pub complete: bool,
    pub optional: Vec<String>,
    pub coverage: BTreeMap<String, String>,
    pub known_in: BTreeMap<String, String>,
    pub lists: Option<Lists>,
    #[serde(skip)]
    pub file: String,
}

/// Says that a fact's rows come in lists, so that a month or a street without any is unknown.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lists {
    /// The value of `list_coverage.table_name`.
    pub table: String,
    /// The column that names the benefit, where each has lists of its own.
    pub benefit: Option<String>,
    /// Its rows are so rare that a street without any has none.
    #[serde(default)]
    pub sparse: bool,
    /// A query for what else is covered, with the columns `month`, `region` and `benefit` of `list_coverage`.
    pub also: Option<String>,
}

impl Fact {
    /// The queries that each give a day from which something is known.
    pub(crate) fn start_queries(&self) -> impl Iterator<Item = &String> {
        self.known_from.iter().chain(self.column_known_from.values()).chain(&self.partial_before)
    }

    /// Whether every row should have a value in this column, so that counting them gives its coverage.
    pub(crate) fn expects(&self, column: &str) -> bool {
        !self.complete
            && self.key.as_deref() != Some(column)
            && self.optional.iter().all(|it| it != column)
            && !self.coverage.contains_key(column)
    }

    pub(crate) fn has_spells(&self) -> bool {
        self.valid_from.is_some() || self.valid_until.is_some()
    }

    pub(crate) fn date(&self) -> Option<String> {
        date(self.time.as_deref(), self.day.as_deref())
    }

    /// The tables that must have rows for its measures to be known.
    pub fn required_inputs(&self) -> &[String] {
        self.inputs.as_deref().unwrap_or(self.table.as_slice())
    }
}

fn date(time: Option<&str>, day: Option<&str>) -> Option<String> {
    time.map(|time| format!("local_day({time})")).or_else(|| Some(format!("({})::DATE", day?)))
}

/// An attribute to group or filter by.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Dimension {
    pub title: Words,
    pub fact: Option<String>,
    pub sql: Option<String>,
    /// Its expression by fact. Loading adds `fact` and `sql` here.
    #[serde(default)]
    pub on: BTreeMap<String, String>,
    #[serde(default, deserialize_with = "in_written_order")]
    pub values: Vec<(String, Words)>,
    /// The `table.column` whose code list in the dictionary is added to `values`.
    pub codes: Option<String>,
    #[serde(skip)]
    pub file: String,
}

impl Dimension {
    /// Expands the shorthands `fact`, `sql` and `codes`.
    pub(crate) fn complete(&mut self, name: &str) -> Result<(), String> {
        match (&self.fact, self.sql.as_deref(), self.on.is_empty()) {
            (Some(fact), sql, true) => {
                self.on.insert(fact.clone(), sql.unwrap_or(name).to_owned());
            }
            (None, None, false) => {}
            _ => return Err("give either `fact` and `sql`, or `on`".into()),
        }
        let Some(list) = &self.codes else { return Ok(()) };
        let column = list.split_once('.').and_then(|it| schema::dictionary::column(it.0, it.1));
        let column = column.filter(|column| !column.codes.is_empty());
        for code in &column
            .ok_or_else(|| format!("`{list}` is not a `table.column` with a code list"))?
            .codes
        {
            if self.values.iter().all(|it| it.0 != code.value) {
                self.values.push((code.value.clone(), code.words.clone()));
            }
        }
        Ok(())
    }
}

fn in_written_order<'de, D: serde::Deserializer<'de>>(
    from: D,
) -> Result<Vec<(String, Words)>, D::Error> {
    let mut values = Vec::from_iter(BTreeMap::<Spanned<String>, Words>::deserialize(from)?);
    values.sort_by_key(|(code, _)| code.span().start);
    Ok(values.into_iter().map(|(code, label)| (code.into_inner(), label)).collect())
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measure {
    pub title: Words,
    pub unit: Option<Words>,
    pub description: Option<Words>,
    pub domain: Option<String>,
    pub fact: Option<String>,
    pub is: Aggregate,
    pub sql: Option<String>,
    #[serde(rename = "where")]
    pub filter: Option<String>,
    pub kind: Option<Kind>,
    pub time: Option<String>,
    pub day: Option<String>,
    pub at: Option<f64>,
    #[serde(default)]
    pub of: Vec<String>,
    /// Measures that are part of it, and whose lists it needs to be complete.
    #[serde(default)]
    pub includes: Vec<String>,
    pub times: Option<f64>,
    pub format: Option<Format>,
    #[serde(default)]
    pub codes: Vec<Code>,
    #[serde(skip)]
    pub file: String,
}

impl Measure {
    pub(crate) fn date(&self) -> Option<String> {
        date(self.time.as_deref(), self.day.as_deref())
    }

    /// Whether it grows with the size of a region, unlike a ratio or a mean.
    pub(crate) fn is_amount(&self) -> bool {
        matches!(
            self.is,
            Aggregate::Count | Aggregate::Sum | Aggregate::Distinct | Aggregate::Total
        )
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Aggregate {
    Count,
    Sum,
    Distinct,
    Mean,
    Quantile,
    Min,
    Max,
    Ratio,
    Total,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Flow,
    Stock,
}

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Format: as_str {
        Count "count",
        Number "number",
        Percent "percent",
        Yuan "yuan",
    }
}

/// An official indicator code, valid between two days inclusive.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Code {
    pub code: String,
    pub from: Option<String>,
    pub until: Option<String>,
    pub source: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Target {
    pub(crate) measure: String,
    pub(crate) value: f64,
    #[serde(default)]
    pub(crate) region: String,
    pub(crate) period: Option<String>,
    pub(crate) from: Option<String>,
    pub(crate) until: Option<String>,
    #[serde(skip)]
    pub(crate) file: String,
}

/// Measures that are reported together, in several shapes.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Family {
    pub title: Words,
    pub question: Option<Words>,
    pub domain: String,
    pub measures: Vec<String>,
    #[serde(default)]
    pub by: Vec<String>,
    pub forms: Option<Vec<Shape>>,
    pub period: Option<String>,
    #[serde(skip)]
    pub file: String,
}

/// What the rows of a generated report are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shape {
    Summary,
    Places,
    Series,
    Ranking,
    #[serde(skip)]
    Breakdown,
    #[serde(skip)]
    Form,
    /// An ad hoc query.
    #[serde(skip)]
    Query,
}

/// An official form: indicators in a fixed order.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Form {
    pub(crate) title: Words,
    pub(crate) question: Option<Words>,
    pub(crate) domain: String,
    pub(crate) number: Option<String>,
    pub(crate) period: Option<String>,
    pub(crate) lines: Vec<Line>,
    #[serde(skip)]
    pub(crate) file: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Line {
    pub measure: Option<String>,
    /// The measure belongs to a pack that may not be installed.
    pub optional: bool,
    pub title: Option<Words>,
    pub unit: Option<Words>,
    pub code: Option<String>,
    pub indent: u8,
    pub divide: Option<u32>,
}
