//! Casts that DuckDB adds, as in `ts >= '...'` or `ts IN (?, ?)`. Only its binder knows where, so they are read from
//! the unoptimised plan of the statement with its parameters written in.

use std::collections::{BTreeMap, BTreeSet};

use duckdb::Connection;
use schema::sql::literal;
use schema::table::Cell;
use serde_json::Value;

use super::{ZONELESS, edited, has_offset, is_offset_parameter, through_timestamptz};
use crate::{
    Error, Parameter,
    database::{
        describe::PLAN,
        guard::explained_at,
        lexer::{Token, tokens, with_ascii_spaces},
        query::classify,
        scoped::json_of,
    },
};

const ADVICE: &str = "the UTC offset of a time in this statement could be lost; cast the text to TIMESTAMPTZ, as in \
                      TIMESTAMPTZ '2026-12-01 08:00:00+08:00'";
const TIME: &str = "TIME";

/// A text with an offset: its position in the planned statement, and its value.
type Constant = (u64, String);

pub(super) fn rewrite(
    connection: &Connection,
    sql: &str,
    sets: &[Vec<Parameter>],
) -> Result<String, Error> {
    // DuckDB counts positions after it has replaced Unicode spaces.
    let spaced = with_ascii_spaces(sql);
    let words = tokens(&spaced);
    let (probe, candidates) = with_values(&spaced, &words, &parameters(connection, sql, sets)?);
    if candidates.is_empty() {
        return Ok(sql.to_owned());
    }
    let mut casts = Casts::default();
    match json_of(connection, PLAN, &probe) {
        Ok(plan) => casts.visit(&plan),
        Err(error) => return Err(Error::Query(format!("{ADVICE} ({})", first_line(&error)))),
    }
    // An expression that repeats one of GROUP BY is not in the plan, and has to stay equal to it.
    let by_value: BTreeMap<_, _> = casts.constants.iter().map(|(it, to)| (&it.1, to)).collect();
    let mut edits = Vec::new();
    for (constant, word) in &candidates {
        let repeated = by_value.get(&constant.1).filter(|_| !casts.seen.contains(constant));
        if let Some(kind) = casts.constants.get(constant).or(repeated.copied()) {
            edits.push((word.start, word.end(), through_timestamptz(word.text, kind)));
        }
    }
    let is_lost = |(it, kind): (&Constant, &String)| kind == TIME || !candidates.contains_key(it);
    if casts.constants.iter().any(is_lost)
        || (casts.of_other_text && edits.len() < candidates.len())
    {
        return Err(Error::Query(ADVICE.to_owned()));
    }
    Ok(edited(sql, edits))
}

fn first_line(error: &Error) -> String {
    error.to_string().lines().next().unwrap_or_default().to_owned()
}

/// A value for each parameter by its name or number: one with an offset if any set has one.
fn parameters<'a>(
    connection: &Connection,
    sql: &str,
    sets: &'a [Vec<Parameter>],
) -> Result<BTreeMap<String, &'a Parameter>, Error> {
    let prepared = connection.prepare(sql).map_err(|error| classify(&error))?;
    let named = (0..prepared.parameter_count()).filter_map(|at| {
        let value =
            sets.iter().filter_map(|set| set.get(at)).max_by_key(|it| is_offset_parameter(it))?;
        Some((prepared.parameter_name(at + 1).ok()?.to_lowercase(), value))
    });
    Ok(named.collect())
}

/// The statement to plan, and the tokens that stand for a text with an offset.
fn with_values<'a>(
    sql: &str,
    words: &[Token<'a>],
    values: &BTreeMap<String, &Parameter>,
) -> (String, BTreeMap<Constant, Token<'a>>) {
    let explains = words.first().is_some_and(|first| first.is("explain"));
    let mut copied = if explains { explained_at(words, sql.len()) } else { 0 };
    let (mut probe, mut candidates, mut highest) = (String::new(), BTreeMap::new(), 0_usize);
    for (at, word) in words.iter().enumerate() {
        let Some(gap) = sql.get(copied..word.start) else { continue };
        probe.push_str(gap);
        copied = word.end();
        let name = word.parameter().map(|name| match name {
            "" => highest.saturating_add(1).to_string(),
            _ => name.to_lowercase(),
        });
        highest = highest.max(name.as_ref().and_then(|it| it.parse().ok()).unwrap_or(0));
        let value = name.and_then(|name| values.get(&name).copied());
        let text = match value.and_then(Parameter::cell) {
            Some(Cell::Text(text)) => Some(text),
            _ => word.quoted(),
        };
        if let Some(text) = text.filter(|text| has_offset(text) && !is_zoned(words, at)) {
            let position = probe.len() + usize::from(value.is_some());
            candidates.insert((position as u64, text), *word);
        }
        match value {
            Some(value) => probe.extend([" ", as_sql(value).as_str(), " "]),
            None => probe.push_str(word.text),
        }
    }
    (probe, candidates)
}

/// Whether a token is cast to `TIMESTAMPTZ` already.
fn is_zoned(words: &[Token<'_>], at: usize) -> bool {
    let are = |from: usize, expected: &[&str]| {
        (from..).zip(expected).all(|(at, text)| words.get(at).is_some_and(|word| word.is(text)))
    };
    let before = at.saturating_sub(1);
    are(before, &["timestamptz"])
        || are(at + 1, &[":", ":", "timestamptz"])
        || (are(before, &["("]) && are(at + 1, &["as", "timestamptz"]))
}

/// An expression that is planned like the parameter.
fn as_sql(parameter: &Parameter) -> String {
    match parameter {
        Parameter::Cell(Cell::Text(text)) => literal(&text.replace('\0', " ")),
        Parameter::Cell(Cell::Bool(value)) => value.to_string(),
        Parameter::Cell(Cell::Int(value)) => format!("({value})"),
        Parameter::Cell(Cell::Real(value)) => format!("CAST('{value}' AS DOUBLE)"),
        Parameter::Cell(Cell::Time(us)) | Parameter::Instant(us) => format!("make_timestamp({us})"),
        Parameter::Cell(Cell::Date(days)) => format!("make_date({days})"),
        Parameter::Decimal { width, scale, .. } => format!("CAST(0 AS DECIMAL({width}, {scale}))"),
        Parameter::Cell(_) | Parameter::List(_) => "NULL".to_owned(),
        Parameter::Bytes(_) => "BLOB ''".to_owned(),
        Parameter::TimeOfDay(_) => "TIME '00:00:00'".to_owned(),
        Parameter::Interval { .. } => "to_days(1)".to_owned(),
    }
}

/// A plan's casts from text to a type that drops an offset.
#[derive(Default)]
struct Casts {
    /// Each with the type that it is cast to.
    constants: BTreeMap<Constant, String>,
    /// Whether a column or a computed text is cast, too.
    of_other_text: bool,
    /// All constants with an offset, cast or not.
    seen: BTreeSet<Constant>,
}

impl Casts {
    fn visit(&mut self, node: &Value) {
        self.seen.extend(constant(node));
        let (child, target) = (&node["child"], &node["return_type"]);
        if node["expression_class"] == "BOUND_CAST"
            && (has_type(target, &ZONELESS) || has_type(target, &[TIME]))
        {
            let source = &child["return_type"];
            match (constant(child), target["id"].as_str()) {
                (Some(constant), Some(kind)) if target["type_info"].is_null() => {
                    self.constants.insert(constant, kind.to_owned());
                }
                (Some(_), _) => self.of_other_text = true,
                (None, _) => {
                    self.of_other_text |=
                        has_type(source, &["VARCHAR"]) && !has_type(source, &ZONELESS);
                }
            }
        }
        self.of_other_text |= mixes_text_and_time(node);
        for part in parts(node) {
            self.visit(part);
        }
    }
}

/// Whether a node meets text with times without casting the text: rows and lists are compared by turning their
/// times into text, and `from_json` parses by itself.
fn mixes_text_and_time(node: &Value) -> bool {
    let (source, target) = (&node["child"]["return_type"], &node["return_type"]);
    if node["expression_class"] == "BOUND_CAST" {
        let is_nested = ["STRUCT", "LIST", "ARRAY", "MAP"].iter().any(|id| target["id"] == *id);
        return is_nested
            && count_of(target, "VARCHAR") > count_of(source, "VARCHAR")
            && count_of(target, "TIMESTAMP") < count_of(source, "TIMESTAMP");
    }
    let name = node["name"].as_str().unwrap_or_default();
    (name.starts_with("from_json") || name.starts_with("json_transform"))
        && has_type(target, &ZONELESS)
}

/// How many parts of a type have a name that begins so.
fn count_of(kind: &Value, prefix: &str) -> usize {
    let own = usize::from(kind["id"].as_str().is_some_and(|id| id.starts_with(prefix)));
    own + parts(kind).map(|part| count_of(part, prefix)).sum::<usize>()
}

fn constant(node: &Value) -> Option<Constant> {
    let text = node["value"]["value"].as_str().filter(|text| has_offset(text))?;
    Some((node["query_location"].as_u64()?, text.to_owned()))
}

/// Whether a type is one of these, or a list or struct that holds one.
fn has_type(kind: &Value, names: &[&str]) -> bool {
    kind["id"].as_str().is_some_and(|id| names.iter().any(|name| name.eq_ignore_ascii_case(id)))
        || parts(kind).any(|part| has_type(part, names))
}

fn parts(node: &Value) -> impl Iterator<Item = &Value> {
    let fields = node.as_object().into_iter().flat_map(serde_json::Map::values);
    fields.chain(node.as_array().into_iter().flatten())
}
