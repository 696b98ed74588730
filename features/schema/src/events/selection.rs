//! The readings that a feature takes from records: one field, for one key, of the records that pass a filter.
//!
//! While a view reads a selection it has a kind of its own, so windows treat it like any sensor.

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::category;
use super::composite_key::{self, PARTS_MAX, SEPARATOR};
use super::record::{Field, FieldType};
use crate::event::VALUE_MAX;
use crate::sql::literal;
use crate::{EntityKind, KindName, site};

/// What the names of their kinds begin with.
pub const PREFIX: &str = "hearth_record_";
const CONDITIONS_MAX: usize = 16;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Selection {
    /// The kind of records.
    pub record: String,
    /// The field with the entity's key, or the fields of a composite key with [`SEPARATOR`] between them.
    pub key: String,
    /// The field with the value. Without it each record is a reading of 1.
    pub of: Option<String>,
    pub conditions: Vec<Condition>,
    /// Derived from the rest.
    kind: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Condition {
    pub field: String,
    /// One of `==`, `!=`, `<=`, `>=`, `<` and `>`, which DuckDB reads too.
    pub operator: String,
    pub operand: Operand,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Operand {
    Number(f64),
    Text(String),
}

impl Condition {
    /// The condition that a text begins with, and what follows it.
    fn take(text: &str) -> Option<(Self, &str)> {
        let (field, rest) = text.split_at(text.find(['=', '!', '<', '>'])?);
        let mut operators = ["==", "!=", "<=", ">=", "<", ">"].into_iter();
        let operator = operators.find(|it| rest.starts_with(it))?;
        let (field, rest) = (field.trim(), rest[operator.len()..].trim_start());
        let (operand, rest) = if let Some((text, rest)) = category::take_literal(rest) {
            operator.starts_with(['=', '!']).then_some((Operand::Text(text), rest))?
        } else {
            let (number, rest) = rest.split_at(rest.find(' ').unwrap_or(rest.len()));
            (Operand::Number(number.parse().ok().filter(|it: &f64| it.abs() <= VALUE_MAX)?), rest)
        };
        let condition = Self { field: field.to_owned(), operator: operator.to_owned(), operand };
        site::is_name(field).then_some((condition, rest.trim_start()))
    }

    /// A record without the field meets no condition on it.
    fn holds(&self, values: &Map<String, Value>) -> bool {
        let order = values.get(&self.field).and_then(|value| match &self.operand {
            Operand::Number(number) => value.as_f64()?.partial_cmp(number),
            Operand::Text(text) => Some(value.as_str()?.cmp(text.as_str())),
        });
        order.is_some_and(|order| match self.operator.as_str() {
            "==" => order.is_eq(),
            "!=" => order.is_ne(),
            "<=" => order.is_le(),
            ">=" => order.is_ge(),
            "<" => order.is_lt(),
            _ => order.is_gt(),
        })
    }
}

impl Selection {
    /// `filter` is like `channel == 'card' and amount > 20`.
    pub fn parse(
        record: &str,
        key: &str,
        of: Option<&str>,
        filter: Option<&str>,
    ) -> Result<Self, String> {
        let parts: Vec<_> = composite_key::split(key).collect();
        let are_names = parts.iter().copied().chain(of).all(site::is_name);
        if record.parse::<KindName>().is_err() || !are_names {
            return Err("record names a kind, and key and of name its fields".to_owned());
        }
        if parts.len() > PARTS_MAX || (0..parts.len()).any(|at| parts[..at].contains(&parts[at])) {
            return Err(format!("a key has at most {PARTS_MAX} fields, each once"));
        }
        let conditions = filter.map_or(Some(Vec::new()), conditions).ok_or_else(|| {
            format!(
                "where takes up to {CONDITIONS_MAX} conditions such as \"channel == 'card' and amount > 20\"; texts take only == and !="
            )
        })?;
        let (record, key, of) = (record.to_owned(), parts.join(SEPARATOR), of.map(str::to_owned));
        let mut selection = Self { record, key, of, conditions, kind: String::new() };
        let digest = Sha256::digest(selection.to_string());
        let hash = u64::from_be_bytes(std::array::from_fn(|at| digest[at]));
        selection.kind = format!("{PREFIX}{hash:016x}");
        Ok(selection)
    }

    /// The name of the kind of its readings.
    pub fn kind(&self) -> &str {
        &self.kind
    }

    pub fn key_fields(&self) -> impl Iterator<Item = &str> {
        composite_key::split(&self.key)
    }

    pub fn has_composite_key(&self) -> bool {
        self.key_fields().nth(1).is_some()
    }

    /// Among which entities its keys have their series. `fields` are those of its records.
    pub fn entity(&self, fields: &[Field]) -> EntityKind {
        let first = self.key_fields().next().unwrap_or_default();
        let is_resident = |it: &Field| it.kind == FieldType::Resident && it.name == first;
        if fields.iter().any(is_resident) { EntityKind::Resident } else { EntityKind::Device }
    }

    /// The conditions as [`Selection::parse`] reads them.
    pub fn filter(&self) -> Option<String> {
        let texts = self.conditions.iter().map(|Condition { field, operator, operand }| {
            let operand = match operand {
                Operand::Number(number) => number.to_string(),
                Operand::Text(text) => literal(text),
            };
            format!("{field} {operator} {operand}")
        });
        texts.reduce(|all, next| format!("{all} and {next}"))
    }

    /// The key and the value that it takes from a record, if any. The value of a text is its code.
    pub fn read<'a>(&self, values: &'a Map<String, Value>) -> Option<(Cow<'a, str>, f64)> {
        if !self.conditions.iter().all(|it| it.holds(values)) {
            return None;
        }
        let text = |field: &str| values.get(field)?.as_str();
        let key = if self.has_composite_key() {
            let parts: Vec<_> = self.key_fields().map(text).collect::<Option<_>>()?;
            Cow::Owned(composite_key::join(&parts))
        } else {
            Cow::Borrowed(text(&self.key)?)
        };
        let Some(of) = &self.of else { return Some((key, 1.0)) };
        let value = values.get(of)?;
        Some((key, value.as_f64().or_else(|| value.as_str().map(category::code))?))
    }

    /// Whether it fits the record's fields, in a view of this entity. Says whether its values are numbers.
    pub fn check(&self, fields: &[Field], entity: &str) -> Result<bool, String> {
        let (record, mut parts) = (&self.record, self.key_fields());
        let key = parts.next().unwrap_or_default();
        let field = |name: &str| {
            fields.iter().find(|it| it.name == name).ok_or_else(|| {
                let nearest = crate::nearest(name, fields.iter().map(|it| it.name.as_str()));
                format!("{record} has no field {name}: the nearest is {nearest}")
            })
        };
        if !field(key)?.is_key_of(entity) {
            return Err(format!("field {key} of {record} does not hold the key of this entity"));
        }
        // Anywhere else the person would stay in a series that no erasure finds.
        let tested = self.conditions.iter().map(|it| it.field.as_str());
        for name in self.key_fields().skip(1).chain(self.of.as_deref()).chain(tested) {
            if field(name)?.kind == FieldType::Resident {
                return Err(format!(
                    "field {name} is a resident: only a view of residents reads it, as the first field of key"
                ));
            }
        }
        for name in parts {
            if field(name)?.kind == FieldType::Number {
                return Err(format!("field {name} is a number: a key is made of keys and texts"));
            }
        }
        for Condition { field: name, operand, .. } in &self.conditions {
            let is_number = field(name)?.kind == FieldType::Number;
            if is_number != matches!(operand, Operand::Number(_)) {
                let wanted = if is_number { "a number" } else { "a text in single quotes" };
                return Err(format!("compare field {name} with {wanted}"));
            }
        }
        self.of.as_deref().map_or(Ok(true), |of| Ok(field(of)?.kind == FieldType::Number))
    }
}

fn conditions(mut text: &str) -> Option<Vec<Condition>> {
    let mut all = Vec::new();
    while all.len() < CONDITIONS_MAX {
        let (condition, rest) = Condition::take(text)?;
        all.push(condition);
        if rest.is_empty() {
            return Some(all);
        }
        text = rest.strip_prefix("and ").or_else(|| rest.strip_prefix("AND "))?;
    }
    None
}

/// Its kind is named after this, so the form must stay.
impl fmt::Display for Selection {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let of = self.of.as_ref().map_or_default(|of| format!(".{of}"));
        let filter = self.filter().map_or_default(|filter| format!(" where {filter}"));
        write!(out, "{}{of} by {}{filter}", self.record, self.key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_selection_takes_a_field_of_the_records_that_pass() {
        let parse = |filter| Selection::parse("claim", "diner", Some("yuan"), Some(filter));
        let selection = parse("way=='it''s and' AND yuan>=2.5").unwrap();
        assert_eq!(selection.filter().unwrap(), "way == 'it''s and' and yuan >= 2.5");
        let read = |text: &str| {
            let values: Map<String, Value> = serde_json::from_str(text).unwrap();
            selection.read(&values).map(|(key, value)| format!("{key} {value}"))
        };
        assert_eq!(read(r#"{"diner": "d", "way": "it's and", "yuan": 2.5}"#).unwrap(), "d 2.5");
        assert_eq!(read(r#"{"diner": "d", "way": "cash", "yuan": 3}"#), None);
        assert_eq!(read(r#"{"diner": "d", "yuan": 3}"#), None);
        for wrong in ["", "way", "way < 'a'", "way == 'a", "yuan > nan", "a > 1 or b > 1"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
