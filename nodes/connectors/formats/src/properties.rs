//! Expands a mapping's `[defaults]` and `[properties]` into plain blocks, so that a profile describes a platform's
//! messages once, and a site only names what its product reports.

use super::keys::{Keys, list, wrong};
use super::mapping::MappingError;
use schema::Kind;
use toml::{Table, Value};

const NAME: &str = "$property";
/// Of a profile and its site together.
const MEANINGS_MAX: usize = 192;
/// The keys of a meaning that go to its block. The others go to the selector of its value.
const BLOCK_KEYS: [&str; 8] =
    ["kind", "by_register", "skip", "unit", "state", "only_changes", "cumulative", "split"];
/// In the place of a kind: the property says that the device tests itself.
const TEST: &str = "test";

pub(super) struct Expanded {
    /// Where it is in the mapping, for errors.
    pub(super) path: String,
    pub(super) block: Table,
    pub(super) is_fallback: bool,
}

struct Meaning {
    property: String,
    keys: Table,
}

impl Meaning {
    fn is(&self, kind: &str) -> bool {
        self.keys.get("kind").and_then(Value::as_str) == Some(kind)
    }

    /// Whether the property's name alone says something: it is no measurement, and has no codes.
    fn needs_no_value(&self) -> bool {
        let kind = self.keys.get("kind").and_then(Value::as_str).and_then(|it| it.parse().ok());
        kind.is_none_or(|it: Kind| it.measure().unsaid.is_some() || it.device_alarm().is_some())
            && ["map", "frame", "split"].iter().all(|key| !self.keys.contains_key(*key))
    }

    fn path(&self) -> String {
        format!("properties.{}", self.property)
    }

    /// The template's selector for this property, with its map, scale and frame.
    fn selector(&self, template: &Table) -> Table {
        let mut selector = named(template, &self.property);
        selector.extend(
            self.keys
                .clone()
                .into_iter()
                .filter(|(key, _)| key != "when" && !BLOCK_KEYS.contains(&key.as_str())),
        );
        selector
    }

    fn block(&self, template: &Table, selector: &Table) -> Result<Expanded, MappingError> {
        let (mut block, mut value) = (named(template, &self.property), self.selector(selector));
        block.extend(
            self.keys.clone().into_iter().filter(|(key, _)| BLOCK_KEYS.contains(&key.as_str())),
        );
        let is_cached = |it: &Table| it.get("only_changes") == Some(&Value::Boolean(true));
        if is_cached(template) && !is_cached(&block) {
            // A cached flag says nothing about a fresh press.
            block.remove(TEST);
        }
        let mut when = list(block.remove("when"));
        for condition in list(self.keys.get("when").cloned()) {
            // A condition without a place of its own is about the property, such as a frame's type.
            let mut condition = table(self.path(), condition)?;
            if ["pointer", "level", "template"].iter().all(|it| !condition.contains_key(*it)) {
                condition.extend(named(selector, &self.property));
            }
            when.push(condition.into());
        }
        block.insert("when".to_owned(), when.into());
        if self.keys.contains_key("split") {
            let pointer = value
                .get("pointer")
                .and_then(Value::as_str)
                .filter(|_| !block.contains_key("each"));
            let reason = "split cannot be used where properties come in lists".to_owned();
            let pointer = pointer
                .ok_or_else(|| MappingError::Layout { path: self.path(), reason })?
                .to_owned();
            value.insert("pointer".to_owned(), format!("{pointer}/*").into());
            block.insert("each".to_owned(), pointer.into());
        }
        let is_heartbeat = self.is("heartbeat") || self.is(TEST);
        if is_heartbeat {
            block.insert("kind".to_owned(), "heartbeat".into());
            value.extend(toml::toml! { otherwise = 1 map = { 0 = 1 } });
        }
        block.insert("value".to_owned(), value.into());
        Ok(Expanded {
            path: self.path(),
            is_fallback: is_heartbeat && !block.contains_key("each"),
            block,
        })
    }
}

/// Repeats each block that has `property` for every meaning of every property.
pub(super) fn expand(keys: &mut Keys, blocks: Vec<Value>) -> Result<Vec<Expanded>, MappingError> {
    let mut optional =
        |key: &str| keys.take(key).map_or_else(|| Ok(Table::new()), |it| table(key.to_owned(), it));
    let (defaults, meanings) = (optional("defaults")?, meanings(optional("properties")?)?);
    let refuse = |reason: &str| {
        Err(MappingError::Layout { path: "properties".to_owned(), reason: reason.to_owned() })
    };
    if meanings.len() > MEANINGS_MAX {
        return refuse(&format!("there may be {MEANINGS_MAX}"));
    }
    let tests: Vec<_> = meanings.iter().filter(|it| it.is(TEST)).collect();
    let (mut expanded, mut has_template, mut reads_tests) = (Vec::new(), false, false);
    for (own, number) in blocks.into_iter().zip(1..) {
        let (path, mut block) = (format!("event[{number}]"), defaults.clone());
        block.extend(table(path.clone(), own)?);
        let Some(selector) = block.remove("property") else {
            expanded.push(Expanded { path, block, is_fallback: false });
            continue;
        };
        let selector = table(format!("{path}.property"), selector)?;
        has_template = true;
        if named(&selector, "") != selector {
            let all = tests
                .iter()
                .map(|it| it.selector(&selector).into())
                .chain(list(block.remove(TEST)));
            block.insert(TEST.to_owned(), Value::Array(all.collect()));
            reads_tests = true;
        }
        let has_value = !selector.contains_key("constant");
        for meaning in meanings.iter().filter(|it| has_value || it.needs_no_value()) {
            expanded.push(meaning.block(&block, &selector)?);
        }
    }
    match (has_template, meanings.is_empty()) {
        (true, true) => {
            Err(MappingError::Coded(crate::source_texts::source_properties("properties")))
        }
        (false, false) => refuse("no [[event]] has the key property, so this mapping takes none"),
        _ if !tests.is_empty() && !reads_tests => {
            refuse("test cannot be used where each property has its own message")
        }
        _ => Ok(expanded),
    }
}

fn meanings(properties: Table) -> Result<Vec<Meaning>, MappingError> {
    let mut all = Vec::new();
    for (property, value) in properties {
        for meaning in list(Some(value)) {
            let keys = match meaning {
                Value::String(_) => Table::from_iter([("kind".to_owned(), meaning)]),
                other => table(format!("properties.{property}"), other)?,
            };
            all.push(Meaning { property: property.clone(), keys });
        }
    }
    Ok(all)
}

fn table(path: String, value: Value) -> Result<Table, MappingError> {
    match value {
        Value::Table(table) => Ok(table),
        other => Err(wrong(path, "a table", &other)),
    }
}

/// A template with a property's name in all its texts.
fn named(template: &Table, name: &str) -> Table {
    fn inside(value: &Value, name: &str) -> Value {
        match value {
            Value::String(text) => text.replace(NAME, name).into(),
            Value::Array(all) => Value::Array(all.iter().map(|it| inside(it, name)).collect()),
            Value::Table(table) => named(table, name).into(),
            other => other.clone(),
        }
    }
    template.iter().map(|(key, value)| (key.clone(), inside(value, name))).collect()
}
