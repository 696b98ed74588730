//! Finds the fields of a message that may report an alarm, whatever its mapping says.

use super::alarm_words::{Name, danger_of, is_on, is_quiet, is_sounding, may_report_alarm};
use schema::{Event, Kind};
use serde_json::{Map, Value};

/// Fields that say what the `value` beside them is of.
const NAMING: [&str; 6] = ["identifier", "ds_id", "name", "key", "code", "type"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sign {
    /// `"smoke_alarm": true`
    On,
    /// `"gas_value": 40`
    Level,
    /// `"event": "sos"`
    Named,
}

#[derive(Debug)]
pub(super) struct AlarmField<'a> {
    /// Its JSON pointer.
    pub(super) path: String,
    pub(super) value: &'a Value,
    /// Its text, or one of the words that commas separate in it.
    pub(super) word: &'a str,
    /// The field that names it, if its own name is `value`.
    pub(super) named_by: Option<&'a Value>,
    danger: Option<Kind>,
    sign: Sign,
}

impl AlarmField<'_> {
    /// Whether it says that a danger to life is present.
    pub(super) fn is_urgent(&self) -> bool {
        self.sign != Sign::Level && self.danger.is_some_and(|it| it != Kind::Water)
    }

    /// Whether an event of the same message already says what this field may mean.
    pub(super) fn is_explained_by(&self, event: &Event) -> bool {
        let Some(danger) = danger_of(&event.kind) else {
            let is_upkeep_alarm =
                event.kind.parse().is_ok_and(|it| matches!(it, Kind::Alarm(_) | Kind::Tamper));
            return is_upkeep_alarm && self.sign == Sign::Named && self.danger.is_none();
        };
        let is_on = event.value > 0.0 && !matches!(event.kind.as_str(), "gas" | "co");
        self.danger.is_none_or(|it| it == danger) && (is_on || self.sign != Sign::On)
    }
}

/// `topic_name` is the name of a payload that is a single value.
pub(super) fn find(payload: &Value, topic_name: Name) -> Vec<AlarmField<'_>> {
    let mut search = Search::default();
    search.visit(payload, topic_name, None);
    search.found
}

#[derive(Default)]
struct Search<'a> {
    path: String,
    found: Vec<AlarmField<'a>>,
}

impl<'a> Search<'a> {
    fn visit(&mut self, value: &'a Value, name: Name, named_by: Option<&'a Value>) {
        let is_type = self.path.ends_with("ype");
        let mut add = |word: &'a str, sign: Option<Sign>, danger: Option<Kind>| {
            let field =
                |sign| AlarmField { path: self.path.clone(), value, word, named_by, danger, sign };
            self.found.extend(sign.map(field));
        };
        match value {
            Value::Object(fields) if !fields.is_empty() => self.visit_fields(fields, name),
            Value::Array(all) => {
                for (at, element) in all.iter().enumerate().filter(|it| !it.1.is_number()) {
                    self.enter(&at.to_string(), element, name, named_by);
                }
            }
            // JSON inside a text.
            Value::String(text) if text.starts_with('{') && !name.is_alarm() => {
                add("", may_report_alarm(text).then_some(Sign::Named), Name::of(text).danger);
            }
            Value::String(text) if name.is_neutral() && !name.is_measure => {
                // `smoke` and `gas` may be the type of a device.
                let said = Name::of(text);
                let is_fire =
                    !is_type && (text.contains("火警") || text.eq_ignore_ascii_case("fire"));
                let happens = said.says_alarm
                    || is_fire
                    || matches!(said.danger, Some(Kind::Sos | Kind::Fall));
                add(text, (happens && is_sounding(text)).then_some(Sign::Named), said.danger);
            }
            _ if !name.is_alarm() => {}
            // An event without parameters.
            Value::Object(_) => add("", Some(Sign::Named), name.danger),
            Value::Bool(truth) => add("", truth.then_some(Sign::On), name.danger),
            Value::Number(it) => {
                add("", it.as_f64().and_then(|it| of_number(name, it)), name.danger);
            }
            Value::String(text) => {
                for word in text.split(',').map(str::trim) {
                    add(word, of_word(name, word), name.danger.or(Name::of(word).danger));
                }
            }
            Value::Null => {}
        }
    }

    fn visit_fields(&mut self, fields: &'a Map<String, Value>, outer: Name) {
        let has_value =
            fields.get("value").is_some_and(|it| it.as_object().is_none_or(Map::is_empty));
        let naming = || {
            let mut all = NAMING.iter().filter_map(|key| fields.get(*key));
            all.find_map(|it| Some((it, Name::of(it.as_str()?))).filter(|it| it.1.is_alarm()))
        };
        for (key, value) in fields {
            if value.is_null() || *value == false || (has_value && NAMING.contains(&key.as_str())) {
                continue;
            }
            let own = Name::of(key);
            match (has_value && key == "value").then(naming).flatten() {
                Some((field, name)) => self.enter(key, value, name, Some(field)),
                None if own.is_setting => {}
                None if own.is_neutral() && outer.is_alarm() => self.enter(key, value, outer, None),
                None => self.enter(key, value, own, None),
            }
        }
    }

    fn enter(&mut self, key: &str, value: &'a Value, name: Name, named_by: Option<&'a Value>) {
        let length = self.path.len();
        self.path.extend(["/", key]);
        self.visit(value, name, named_by);
        self.path.truncate(length);
    }
}

fn of_number(name: Name, number: f64) -> Option<Sign> {
    let is_one = (number - 1.0).abs() < f64::EPSILON;
    match () {
        () if number <= 0.0 => None,
        () if is_one && !name.is_measure => Some(Sign::On),
        () if name.has_other_words => None,
        () if name.says_alarm && !name.is_measure => Some(Sign::On),
        () => Some(Sign::Level),
    }
}

fn of_word(name: Name, word: &str) -> Option<Sign> {
    match word.parse::<f64>() {
        Ok(number) if number.is_finite() => of_number(name, number),
        _ => (is_on(word) || !(name.has_other_words || is_quiet(word))).then_some(Sign::On),
    }
}
