//! What a feed's declaration says of other people's tables: their headings, their words for codes, their units.
//!
//! ```toml
//! day = "file"          # without a column that says since when a row holds: the day in the file's title or name
//! rest = "refuse"       # a column that nobody knows refuses the file; left out, it is passed over
//! [headings]            # what their table calls a column; "" leaves one out
//! 机构编号 = "org_id"
//! [codes.status]        # their words for a column's codes
//! 正常 = "active"
//! [units]               # their unit of a column, or the factor that makes the column's own of it
//! amount_fen = "元"
//! ```

use crate::feed_unit::Factor;
use schema::dictionary::{input_code_of, plain};
use schema::table::{ColumnType, Table};
use schema::text::from_toml;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The keys of a declaration that say whose rows these are ...
const OF_THE_FEED: [&str; 7] =
    ["feed", "version", "department", "table", "columns", "lateness_h", "stale_after_h"];
/// ... and those that say how the department writes them.
const OF_THE_READING: [&str; 6] = ["day", "rest", "datum", "headings", "codes", "units"];
/// What the cluster itself writes of a feed's row. `as_of` may be named: it says since when the row holds.
pub(crate) const KEPT: [&str; 2] = ["src_dept", "log_index"];

/// How a department writes its tables.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct FeedReading {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub day: Option<Day>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rest: Option<Rest>,
    /// Of coordinates and outlines; WGS 84 unless stated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub datum: Option<schema::geo::Datum>,
    /// Columns by what a table calls them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub headings: BTreeMap<String, String>,
    /// By column: codes by the words that stand for them.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub codes: BTreeMap<String, BTreeMap<String, String>>,
    /// By column.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub units: BTreeMap<String, Unit>,
}

/// Where the day of a whole file stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Day {
    /// Above its headings, `截至2026年11月30日`, or in its name, `养老机构_2026-11-30.xlsx`.
    #[serde(alias = "name")]
    File,
}

/// What becomes of columns that neither the table nor the declaration knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Rest {
    Ignore,
    Refuse,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Unit {
    Factor(f64),
    Known(String),
}

impl FeedReading {
    /// The declaration without its part on reading, as TOML, and that part.
    pub fn split(declaration: &str) -> Result<(String, Self), String> {
        let mut all: toml::Table = from_toml(declaration)
            .or_else(|_| from_toml(&quote_keys(declaration)))
            .map_err(|error| error.to_string())?;
        let known = OF_THE_FEED.into_iter().chain(OF_THE_READING);
        if let Some(key) = all.keys().find(|key| !known.clone().any(|each| each == *key)) {
            return Err(format!("unknown key {key:?}{}", meant(key, known)));
        }
        let mut reading = toml::Table::new();
        for key in OF_THE_READING {
            if let Some(value) = all.remove(key) {
                check_form(key, &value)?;
                reading.insert(key.to_owned(), value);
            }
        }
        let reading = reading.try_into().map_err(|error| error.message().to_owned())?;
        let rest = toml::to_string(&all).map_err(|error| error.to_string())?;
        Ok((rest, reading))
    }

    /// Refuses what the table does not have.
    pub fn check(&self, table: &'static Table) -> Result<(), String> {
        if self.datum.is_some() && table.position("lon").or(table.position("geojson")).is_none() {
            return Err(format!("datum: {} has no coordinates", table.name));
        }
        let mut met = BTreeMap::new();
        for (heading, name) in &self.headings {
            if !name.is_empty() {
                known_column(table, name).map_err(|said| format!("headings.{heading}: {said}"))?;
            }
            if let Some(other) = met.insert(plain(heading), heading) {
                return Err(format!("headings: {other:?} and {heading:?} are one heading"));
            }
        }
        for (name, words) in &self.codes {
            known_column(table, name).map_err(|said| format!("codes.{name}: {said}"))?;
            for (word, code) in words.iter().filter(|(_, code)| !code.is_empty()) {
                let known = input_code_of(table.name, name, code);
                known.map_err(|said| format!("codes.{name}.{word}: {said}"))?;
            }
        }
        for (name, unit) in &self.units {
            let factor = known_column(table, name).and_then(|at| unit.factor(table, at));
            factor.map_err(|said| format!("units.{name}: {said}"))?;
        }
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// What is kept of it; [`Self::parse`] reads it back.
    pub fn to_toml(&self) -> String {
        // Texts and numbers by texts: there is nothing in it that TOML could not say.
        toml::to_string(self).unwrap_or_default()
    }

    pub fn parse(text: &str) -> Result<Self, String> {
        from_toml(text).map_err(|error| error.to_string())
    }
}

impl Unit {
    pub(crate) fn factor(&self, table: &Table, at: usize) -> Result<Factor, String> {
        let column = table.columns.get(at).ok_or("there is no such column")?;
        if !matches!(column.kind, ColumnType::Int | ColumnType::Real) {
            return Err("the column holds no numbers".to_owned());
        }
        match self {
            Self::Factor(factor) => {
                Factor::of_number(*factor).ok_or_else(|| "a factor is a number above 0".to_owned())
            }
            Self::Known(unit) => {
                let own = schema::dictionary::column(table.name, column.name);
                let own = own.and_then(|column| column.unit.as_deref()).unwrap_or_default();
                Factor::between(unit, own).map_err(|said| format!("unit {unit:?}: {said}"))
            }
        }
    }
}

/// The place of a column that somebody's table may have.
fn known_column(table: &'static Table, name: &str) -> Result<usize, String> {
    let names =
        || table.columns.iter().map(|column| column.name).filter(|name| !KEPT.contains(name));
    let found = table.position(name).filter(|_| !KEPT.contains(&name));
    found.ok_or_else(|| {
        let is_misplaced = OF_THE_FEED.into_iter().chain(OF_THE_READING).any(|key| key == name);
        let place =
            if is_misplaced { "; a key of the feed stands above the first [...]" } else { "" };
        format!("{} has no column {name:?}{}{place}", table.name, meant(name, names()))
    })
}

/// Says which key has a value of another form: the parser's own words would leave it out.
fn check_form(key: &str, value: &toml::Value) -> Result<(), String> {
    let wrong = |path: &str, wanted: &str| {
        let place = "; a key of the feed stands above the first [...]";
        let last = path.rsplit('.').next().unwrap_or_default();
        let is_misplaced = path != key && OF_THE_FEED.contains(&last);
        Err(format!("{path} is {wanted}{}", if is_misplaced { place } else { "" }))
    };
    match key {
        "day" if !matches!(value.as_str(), Some("file" | "name")) => {
            wrong(key, "\"file\", or left out")
        }
        "rest" if !matches!(value.as_str(), Some("ignore" | "refuse")) => {
            wrong(key, "\"ignore\" or \"refuse\"")
        }
        "day" | "rest" | "datum" => Ok(()),
        _ => {
            let Some(table) = value.as_table() else {
                return wrong(key, &format!("a part of its own: write [{key}]"));
            };
            for (name, value) in table {
                let path = format!("{key}.{name}");
                match (key, value) {
                    ("codes", toml::Value::Table(words)) => {
                        if let Some((word, _)) = words.iter().find(|(_, code)| !code.is_str()) {
                            return wrong(&format!("{path}.{word}"), "a code in quotes");
                        }
                    }
                    ("codes", _) => {
                        return wrong(&path, &format!("a part of its own: write [{path}]"));
                    }
                    ("headings", value) if !value.is_str() => {
                        return wrong(&path, "the name of a column in quotes");
                    }
                    ("units", value)
                        if !(value.is_str() || value.is_integer() || value.is_float()) =>
                    {
                        return wrong(&path, "a unit in quotes or a number");
                    }
                    _ => {}
                }
            }
            Ok(())
        }
    }
}

/// A declaration with quotes around Chinese keys. TOML wants them, and nobody who writes a heading thinks of that.
fn quote_keys(declaration: &str) -> String {
    let is_bare = |key: &str| {
        !key.is_ascii() && !key.starts_with(['#', '[', '\'']) && !key.contains(['"', '\\'])
    };
    let lines = declaration.lines().map(|line| match line.split_once('=') {
        Some((key, value)) if is_bare(key.trim()) => format!("\"{}\" ={value}", key.trim()),
        _ => line.to_owned(),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// "; did you mean ...", or what there is.
pub(crate) fn meant<'a>(word: &str, known: impl Iterator<Item = &'a str>) -> String {
    /// How alike two words are, by Jaro and Winkler, before one is offered for the other.
    const ALIKE_MIN: f64 = 0.7;
    let known: Vec<&str> = known.collect();
    let alike = known.iter().map(|each| (strsim::jaro_winkler(word, each), *each));
    match alike.max_by(|left, right| left.0.total_cmp(&right.0)) {
        Some((alike, name)) if alike >= ALIKE_MIN => format!("; did you mean {name:?}?"),
        _ => format!("; it has {}", known.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::civil;

    const DECLARATION: &str = r#"
feed = "homes"
version = 2
department = "民政局"
table = "organisation"
day = "file"
rest = "refuse"

[headings]
# 代码 = 编号
机构代码 = "org_id"
"备 注" = ""
所在　街道（镇） = 'street'

[codes.status]
正常 = "active"
"#;

    fn refused(text: &str) -> String {
        let split = FeedReading::split(&format!("feed = \"f\"\n{text}"));
        let checked = split.and_then(|(_, reading)| {
            let table = if text.contains("amount") { "subsidy" } else { "organisation" };
            reading.check(civil::table(table).unwrap())
        });
        checked.unwrap_err()
    }

    #[test]
    fn a_declaration_is_two_that_keep_what_they_had() {
        let (rest, reading) = FeedReading::split(DECLARATION).unwrap();
        let rest: toml::Table = rest.parse().unwrap();
        assert_eq!(rest.keys().collect::<Vec<_>>(), ["department", "feed", "table", "version"]);
        assert_eq!((reading.day, reading.rest), (Some(Day::File), Some(Rest::Refuse)));
        assert_eq!(reading.headings["备 注"], "");
        assert_eq!(
            (reading.headings["所在　街道（镇）"].as_str(), reading.headings.len()),
            ("street", 3)
        );
        assert!(reading.check(civil::table("organisation").unwrap()).is_ok());
        assert_eq!(FeedReading::parse(&reading.to_toml()).as_ref(), Ok(&reading));
        let (_, none) = FeedReading::split("feed = \"f\"").unwrap();
        assert!(none.is_empty() && !reading.is_empty());
        assert_eq!((none.to_toml().as_str(), FeedReading::parse("")), ("", Ok(none)));
    }

    #[test]
    fn units_are_names_or_factors() {
        let text = "[units]\namount_fen = \"元\"\n";
        for text in [text, &text.replace("\"元\"", "100"), &text.replace("\"元\"", "0.5")] {
            let (_, reading) = FeedReading::split(text).unwrap();
            assert_eq!(reading.check(civil::table("subsidy").unwrap()), Ok(()), "{text}");
            assert_eq!(FeedReading::parse(&reading.to_toml()), Ok(reading));
        }
    }

    #[test]
    fn what_is_wrong_names_what_is_known() {
        for (text, said) in [
            ("heading = 1", "unknown key \"heading\"; did you mean \"headings\"?"),
            ("headings = 1", "write [headings]"),
            ("day = \"as_of\"", "day is \"file\""),
            ("rest = 3", "\"ignore\" or \"refuse\""),
            (
                "[headings]\nx = \"org\"",
                "headings.x: organisation has no column \"org\"; did you mean",
            ),
            ("[headings]\nx = \"src_dept\"", "no column \"src_dept\""),
            ("[headings]\nx = \"name\"\n\" X\" = \"kind\"", "are one heading"),
            ("[headings]\nversion = 2", "above the first [...]"),
            ("[codes]\nstatus = \"x\"", "write [codes.status]"),
            ("[codes.status]\nx = 1", "codes.status.x is a code in quotes"),
            ("[codes.status]\nx = \"activ\"", "codes.status.x: "),
            ("[codes.state]\nx = \"active\"", "did you mean \"status\"?"),
            ("[units]\namount_fen = \"米\"", "units.amount_fen: unit \"米\": known are"),
            ("[units]\namount_fen = -1", "above 0"),
            ("[units]\nperiod = \"元\" # amount", "holds no numbers"),
            ("[units]\nrest = \"ignore\"", "above the first [...]"),
            ("a = \n", "line 2: "),
        ] {
            let told = refused(text);
            assert!(told.contains(said) && !told.contains('\n'), "{text}: {told}");
        }
    }
}
