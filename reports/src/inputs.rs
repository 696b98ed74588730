//! Unknown is not zero: finds missing and stale inputs, and empties the figures that rest on a missing one.

use crate::calendar::show_date;
use crate::{Column, Language, Metrics, Value, Words};
use schema::sql::{identifier, literal};
use semantic::Fact;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::LazyLock;

const INPUTS_MAX: usize = 64;
const RESIDENCE: &str = "v_residence";
const POPULATION: &str = "v_population";

/// Tables, each with the columns and facts that are unknown without it.
pub(crate) type Inputs = BTreeMap<String, Vec<String>>;

/// An entry of `inputs.toml`, which explains the fields.
#[derive(Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Rule {
    table: Option<String>,
    #[serde(rename = "where")]
    filter: Option<String>,
    time: Option<String>,
    sent: Option<String>,
    days: Option<i32>,
    known_from: Option<String>,
    gaps: Option<String>,
    street_share: Option<f64>,
    #[serde(default)]
    street_people: u32,
    hint: Option<Words>,
}

fn rule(input: &str) -> Rule {
    static RULES: LazyLock<BTreeMap<String, Rule>> = LazyLock::new(|| {
        toml::from_str(include_str!("../catalogue/shared/inputs.toml")).unwrap_or_default()
    });
    RULES.get(input).cloned().unwrap_or_default()
}

/// What the shipped facts over a table declare, so that warnings and the statuses of measures agree.
fn declared<T>(input: &str, key: impl Fn(&'static Fact) -> Option<T>) -> Option<T> {
    let is_over = |fact: &&Fact| {
        fact.required_inputs().first().and_then(|it| it.split_whitespace().next()) == Some(input)
    };
    Metrics::shipped().ok()?.model().facts().values().filter(is_over).find_map(key)
}

fn stale_after_days(input: &str) -> Option<i32> {
    declared(input, |fact| fact.stale_after_days).map(i32::from).or(rule(input).days)
}

/// The rows of an input, as a query that ends with a condition.
fn rows_of(input: &str) -> String {
    let table: Vec<String> =
        rule(input).table.as_deref().unwrap_or(input).split('.').map(identifier).collect();
    format!("FROM {} WHERE {}", table.join("."), rule(input).filter.as_deref().unwrap_or("true"))
}

/// Whether an input's rows are about residents, and are judged street by street.
pub(crate) fn is_by_street(input: &str) -> bool {
    rule(input).street_share.is_some()
}

/// The residents of the streets that a region overlaps, as a query that ends with a condition.
fn residents_of(region: &str) -> String {
    format!(
        "FROM v_person WHERE lives_here AND ({region} = '' OR street IN \
         (SELECT street_of(community) FROM v_grid WHERE in_region(community, {region})))"
    )
}

/// The names of a region's streets in which no more than this share of the residents has a row.
fn streets_without(input: &str, share: f64, region: &str) -> String {
    format!(
        "SELECT coalesce(name, street) FROM (SELECT street, \
         avg((resident_key IN (SELECT resident_key {}) IS TRUE)::INT) AS covered {} GROUP BY street HAVING count(*) >= {}) \
         LEFT JOIN region ON code12 = street WHERE covered <= {share} AND street IS NOT NULL",
        rows_of(input),
        residents_of(&literal(region)),
        rule(input).street_people
    )
}

/// Why a report's figures may be incomplete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Warning {
    /// A table, or the parameter that names a future day.
    pub input: String,
    /// `missing`, `incomplete`, `stale` or `future`.
    pub state: &'static str,
    /// The day of the newest row, from 1970.
    pub newest: Option<i32>,
    pub message: Words,
}

impl Warning {
    /// The tables with an overdue feed, for [`Self::from_probe`].
    pub const OVERDUE_SQL: &str = "SELECT DISTINCT table_name FROM feed_status WHERE stale";

    /// A query for the state of each input on a day, in a region.
    pub fn probe_sql(inputs: &[&str], day: i32, region: &str) -> String {
        let end = format!("utc_time(DATE '{}' + 1)", show_date(day));
        let probe = |input: &&str| {
            let Rule { time, sent, gaps, known_from, street_share, .. } = rule(input);
            let gaps = gaps.or(street_share.map(|share| streets_without(input, share, region)));
            let begins = declared(input, |fact| {
                fact.known_from.clone().filter(|_| fact.required_inputs()[0] == *input)
            })
            .or(known_from);
            let until = time.as_ref().map(|time| format!(" AND {time} < {end}"));
            let rows = rows_of(input) + &until.unwrap_or_default();
            let newest = time.or(sent).map(|time| format!("SELECT local_day(max({time})) {rows}"));
            let gaps =
                gaps.map(|keys| format!("SELECT list(key ORDER BY key) FROM ({keys}) t(key)"));
            let [newest, gaps, begins] =
                [newest, gaps, begins].map(|sql| sql.unwrap_or_else(|| "NULL".to_owned()));
            // An empty register of residents has its own warning, which covers its columns.
            let is_column = rule(input).table.is_some_and(|table| table == POPULATION);
            let otherwise = if is_column { " OR NOT EXISTS (SELECT 1 FROM resident)" } else { "" };
            format!(
                "SELECT {} AS name, EXISTS (SELECT 1 {rows}){otherwise} AS has_rows, ({newest})::DATE AS newest, \
                 ({gaps})::VARCHAR[] AS gaps, ({begins})::DATE AS begins",
                literal(input)
            )
        };
        inputs.iter().map(probe).collect::<Vec<_>>().join("\nUNION ALL ") + " ORDER BY name"
    }

    /// The warning for one row of [`Self::probe_sql`], given the rows of [`Self::OVERDUE_SQL`].
    pub fn from_probe(row: &[Value], overdue: &[Vec<Value>], day: i32) -> Option<Self> {
        let [name @ Value::Text(input), Value::Bool(has_rows), newest, gaps, begins] = row else {
            return None;
        };
        let rule = rule(input);
        let newest = if let Value::Date(newest) = newest { Some(*newest) } else { None };
        let too_old =
            newest.filter(|it| stale_after_days(input).is_some_and(|days| day - days > *it));
        let (state, zh, en) = if !has_rows {
            let day = show_date(day);
            let zh = format!("截至 {day} 没有数据，相关数字未知，并非为零。");
            ("missing", zh, format!("no data up to {day}. Figures from it are unknown, not zero."))
        } else if let (Value::List(keys), None) = (gaps, too_old) {
            let keys = crate::regions::few(keys.iter().filter_map(Value::as_text));
            if rule.street_share.is_some() {
                let zh = format!("{keys} 的数据缺失或不全，涉及这些街道的数字未知或偏低。");
                let en = format!(
                    "missing or incomplete for {keys}. Figures that include them are unknown or too low."
                );
                ("incomplete", zh, en)
            } else {
                let zh = format!("缺少 {keys}，相关数字未知。");
                ("incomplete", zh, format!("missing for {keys}, whose figures are unknown."))
            }
        } else if let Value::Date(first) = begins
            && day < *first
        {
            let first = show_date(*first);
            let en = format!(
                "its records do not reach back before {first}, so earlier figures are incomplete."
            );
            ("incomplete", format!("记录未覆盖 {first} 以前，此前的数字不完整。"), en)
        } else if let Some(newest) = too_old.map(show_date) {
            let zh = format!("数据已过期，最新为 {newest}，此后的情况未知。");
            ("stale", zh, format!("stale, the newest data are of {newest}."))
        } else if overdue.iter().any(|row| row.contains(name)) {
            let en = "stale, a feed is overdue. See `hearth feed list`.";
            ("stale", "数据接入已中断，数字可能不完整。".to_owned(), en.to_owned())
        } else {
            return None;
        };
        let title = schema::dictionary::table(rule.table.as_deref().unwrap_or(input))
            .map_or(input, |title| &title.zh);
        let hint = |language| rule.hint.as_ref().map_or("", |hint| hint.of(language));
        let message = Words {
            zh: format!("{title}：{zh}{}", hint(Language::Zh)),
            en: format!("Table {input}: {en} {}", hint(Language::En)).trim_end().to_owned(),
        };
        Some(Self { input: input.clone(), state, newest, message })
    }

    pub(crate) fn future(parameter: &str, day: i32) -> Self {
        let day = show_date(day);
        let message = Words {
            zh: format!("{day} 尚未到来：以下数字依据现有记录，不是预测。"),
            en: format!(
                "{day} is in the future: these figures rest on today's records and are no forecast."
            ),
        };
        Self { input: parameter.to_owned(), state: "future", newest: None, message }
    }

    /// For a statement that runs on a region's rows, which are those of its current residents.
    pub fn of_regional_rows(sql: &str, is_past: bool) -> Option<Self> {
        // One that names both views reads the history only for a past day.
        let looks_back = sql.contains(RESIDENCE) && (is_past || !sql.contains("v_person"));
        looks_back.then(|| {
            let message = Words {
                zh: "按您的权限，已迁往其他区域的居民不计入过去的数字。".to_owned(),
                en: "With your rights, past figures leave out people who have since moved to another region.".to_owned(),
            };
            Self { input: RESIDENCE.to_owned(), state: "incomplete", newest: None, message }
        })
    }

    pub fn is_of_regional_rows(&self) -> bool {
        self.input == RESIDENCE && self.state == "incomplete"
    }

    /// Warnings as a query.
    pub fn table(warnings: &[Self]) -> String {
        let head = "SELECT '' AS input, '' AS state, NULL::DATE AS newest, '' AS message, \
                    '' AS message_zh WHERE false";
        let row = |it: &Self| {
            let newest = it.newest.map(|day| format!("DATE '{}'", show_date(day)));
            let [input, state, en, zh] =
                [it.input.as_str(), it.state, &it.message.en, &it.message.zh].map(literal);
            let newest = newest.as_deref().unwrap_or("NULL");
            format!(" UNION ALL SELECT {input}, {state}, {newest}, {en}, {zh}")
        };
        std::iter::once(head.to_owned()).chain(warnings.iter().map(row)).collect()
    }
}

pub(crate) fn check(inputs: &Inputs, columns: &[Column], facts: &[Column]) -> Result<(), String> {
    if inputs.len() > INPUTS_MAX {
        return Err(format!("it may have {INPUTS_MAX} inputs, it has {}", inputs.len()));
    }
    if let Some(column) = columns.iter().find(|column| column.warns) {
        return Err(format!("column `{}`: only a fact warns", column.name));
    }
    let is_known = |name: &String| columns.iter().chain(facts).any(|it| it.name == *name);
    match inputs.values().flatten().find(|name| !is_known(name)) {
        Some(name) => Err(format!("inputs: `{name}` is no column and no fact")),
        None => Ok(()),
    }
}

/// The rows of `sql` in their order, with NULL in those of `columns` whose input has no row. In a report by region, an
/// input that is judged by street must have a row there.
pub(crate) fn with_unknowns(
    sql: &str,
    inputs: &Inputs,
    columns: &[Column],
    has_region: bool,
) -> String {
    let has_rows = |input: &str| {
        let (rows, residents) = (rows_of(input), residents_of("$region"));
        if has_region && is_by_street(input) {
            format!(
                "EXISTS (SELECT 1 {rows}) AND (EXISTS (SELECT 1 {rows} AND resident_key IN \
                 (SELECT resident_key {residents})) OR (SELECT count(*) {residents}) < {})",
                rule(input).street_people.max(1)
            )
        } else {
            format!("EXISTS (SELECT 1 {rows})")
        }
    };
    let replaced = columns.iter().filter_map(|column| {
        let needed = inputs.iter().filter(|(_, names)| names.contains(&column.name));
        let tests: Vec<String> = needed.map(|(input, _)| has_rows(input)).collect();
        let (tests, name) = (tests.join(" AND "), identifier(&column.name));
        (!tests.is_empty()).then(|| format!("CASE WHEN {tests} THEN {name} END AS {name}"))
    });
    let replaced = replaced.collect::<Vec<_>>().join(", ");
    if replaced.is_empty() {
        return sql.to_owned();
    }
    format!(
        "SELECT * EXCLUDE (hearth_row) REPLACE ({replaced})\n\
         FROM (SELECT *, row_number() OVER () AS hearth_row FROM (\n{sql}\n)) ORDER BY hearth_row"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_is_stale_after_its_days_or_with_an_overdue_feed() {
        let meal = Value::Text("meal".to_owned());
        let state = |has_rows, newest, overdue: &[Vec<Value>]| {
            let row = [meal.clone(), Value::Bool(has_rows), newest, Value::Null, Value::Null];
            Warning::from_probe(&row, overdue, 100).map(|warning| warning.state)
        };
        assert_eq!(state(true, Value::Date(55), &[]), None);
        assert_eq!(state(true, Value::Date(54), &[]), Some("stale"));
        assert_eq!(state(true, Value::Date(99), &[vec![meal.clone()]]), Some("stale"));
        assert_eq!(state(false, Value::Null, &[]), Some("missing"));
    }

    #[test]
    fn no_table_has_two_limits_of_age() {
        for fact in Metrics::shipped().unwrap().model().facts().values() {
            let Some(days) = fact.stale_after_days else { continue };
            let input = fact.required_inputs()[0].split_whitespace().next().unwrap();
            assert_eq!(
                (rule(input).days, stale_after_days(input)),
                (None, Some(days.into())),
                "{input}"
            );
        }
    }
}
