//! Given parameters become the values of a prepared statement, with nothing left open: "today" is
//! settled here, so that the same binding asks the same question next year.

use crate::calendar::{local_day, parse_date, parse_time, show_date, show_seconds};
use crate::error::nearest_hint;
use crate::report::{Parameter, ParameterKind, Report};
use crate::{Error, Value};
use schema::Zone;
pub(crate) use schema::regions::region_prefix;
use std::collections::BTreeMap;

/// The longest text parameter, in bytes.
const TEXT_BYTES_MAX: usize = 200;
const REGION_BYTES_MAX: usize = 32;
/// The longest list of keys, and the longest key, in bytes.
const KEYS_MAX: usize = 50_000;
const KEY_BYTES_MAX: usize = 64;
/// Work can be planned this far ahead from today's registers. Beyond it, deaths and moves decide.
const DAYS_AHEAD_MAX: i32 = 366;

/// What a report is asked with.
#[derive(Clone, Debug, PartialEq)]
pub struct Binding {
    /// In the order of [`Report::parameters`], for `$1`, `$2` and so on.
    pub values: Vec<Value>,
    /// Name and settled text of every parameter; giving them again makes the same binding.
    pub shown: Vec<(String, String)>,
    /// In which times are read and shown.
    pub zone: Zone,
    /// Names and outlines for the page: see [`crate::Atlas::sql`].
    pub atlas: crate::Atlas,
    /// Of a future day. Whoever runs the report adds those about its inputs.
    pub warnings: Vec<crate::Warning>,
    /// At a city, when each district published. Whoever runs the report adds them.
    pub districts: Vec<String>,
}

impl Report {
    /// Checks what was given and settles the rest. `asked_us` (UTC, microseconds since 1970)
    /// decides which day `today` is.
    pub fn bind(
        &self,
        given: &BTreeMap<String, String>,
        asked_us: i64,
        zone: &Zone,
    ) -> Result<Binding, Error> {
        let given = self.by_present_names(given);
        for name in given.keys() {
            if self.parameter(name).is_none() {
                let hint =
                    nearest_hint(name, self.parameters.iter().map(|each| each.name.as_str()));
                return Err(Error::UnknownParameter {
                    report: self.id.clone(),
                    asked: name.clone(),
                    hint,
                });
            }
        }
        let mut binding = Binding {
            values: Vec::new(),
            shown: Vec::new(),
            atlas: crate::Atlas::default(),
            warnings: Vec::new(),
            districts: Vec::new(),
            zone: zone.clone(),
        };
        for parameter in &self.parameters {
            let text =
                given.get(&parameter.name).or(parameter.default.as_ref()).ok_or_else(|| {
                    Error::MissingParameter {
                        report: self.id.clone(),
                        name: parameter.name.clone(),
                        example: example(parameter),
                    }
                })?;
            let read = read(parameter, text.trim(), asked_us, zone)
                .filter(|(_, shown)| !is_choice(parameter) || parameter.unlisted(shown).is_empty());
            let (value, shown) = read.ok_or_else(|| Error::WrongParameter {
                report: self.id.clone(),
                name: parameter.name.clone(),
                given: text.chars().take(40).filter(|c| !c.is_control()).collect(),
                wanted: wanted(parameter),
                example: example(parameter),
            })?;
            binding.values.push(value);
            binding.shown.push((parameter.name.clone(), shown));
        }
        self.check_span(&binding)?;
        self.check_future(&mut binding, local_day(zone.local_us(asked_us)))?;
        Ok(binding)
    }

    /// The parameter with the last day that the report is about, and that day.
    pub(crate) fn last_day(&self, binding: &Binding) -> Option<(&str, i32)> {
        let mut bound = self.parameters.iter().zip(&binding.values);
        bound.find_map(|(parameter, value)| match (parameter.name.as_str(), value) {
            (name @ ("on_day" | "until"), Value::Date(day)) => Some((name, *day)),
            _ => None,
        })
    }

    fn check_future(&self, binding: &mut Binding, today: i32) -> Result<(), Error> {
        let ahead = self.last_day(binding).filter(|(_, day)| *day > today && !self.is_custom);
        let Some((name, day)) = ahead else { return Ok(()) };
        if name == "on_day" && day - today > DAYS_AHEAD_MAX {
            return Err(Error::FarFuture { report: self.id.clone(), day: show_date(day) });
        }
        binding.warnings.push(crate::Warning::future(name, day));
        Ok(())
    }

    /// A span that ends before it begins has nothing in it, whatever the data are.
    fn check_span(&self, binding: &Binding) -> Result<(), Error> {
        let day = |name: &str| {
            let at = self.parameters.iter().position(|each| each.name == name)?;
            let Value::Date(days) = binding.values[at] else { return None };
            Some((days, binding.shown[at].1.clone()))
        };
        match (day("since"), day("until")) {
            (Some((first, since)), Some((last, until))) if first > last => {
                Err(Error::Span { report: self.id.clone(), since, until })
            }
            _ => Ok(()),
        }
    }
}

fn read(parameter: &Parameter, text: &str, asked_us: i64, zone: &Zone) -> Option<(Value, String)> {
    match parameter.kind {
        ParameterKind::Text => (text.len() <= TEXT_BYTES_MAX
            && !text.chars().any(char::is_control))
        .then(|| (Value::Text(text.to_owned()), text.to_owned())),
        ParameterKind::Int => {
            let value: i64 = text.parse().ok()?;
            (parameter.min.is_none_or(|min| value >= min)
                && parameter.max.is_none_or(|max| value <= max))
            .then(|| (Value::Int(value), value.to_string()))
        }
        ParameterKind::Date => {
            let days = read_date(text, zone.local_us(asked_us))?;
            Some((Value::Date(days), show_date(days)))
        }
        ParameterKind::Time => {
            let whole_us = asked_us - asked_us.rem_euclid(1_000_000);
            let time_us = if text == "now" { whole_us } else { zone.instant_us(parse_time(text)?) };
            Some((Value::Time(time_us), show_seconds(zone.local_us(time_us))))
        }
        ParameterKind::Period => {
            is_period(text).then(|| (Value::Text(text.to_owned()), text.to_owned()))
        }
        ParameterKind::Region => (text.len() <= REGION_BYTES_MAX
            && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)))
        .then(|| (Value::Text(region_prefix(text).to_owned()), text.to_owned())),
        ParameterKind::Keys => {
            let keys = read_keys(text)?;
            Some((Value::Text(keys.clone()), keys))
        }
    }
}

/// A list as people paste it: a line a key, or with commas and the like between.
fn read_keys(text: &str) -> Option<String> {
    let is_between = |c: char| c.is_whitespace() || ",;\u{feff}，；、".contains(c);
    let keys: Vec<&str> =
        text.split(is_between).filter(|key| !key.is_empty()).take(KEYS_MAX + 1).collect();
    let is_key = |key: &&str| key.len() <= KEY_BYTES_MAX && !key.chars().any(char::is_control);
    (keys.len() <= KEYS_MAX && keys.iter().all(is_key)).then(|| keys.join(","))
}

/// Whether a month can be called so, or begin so: `2026`, `2026-03`, `202603`, `2026-Q1`; not `2026-13`.
pub(crate) fn is_period(text: &str) -> bool {
    let (year, rest) = text.split_at_checked(4).unwrap_or((text, ""));
    let rest = rest.strip_prefix('-').unwrap_or(rest);
    let fits = match rest.as_bytes() {
        [] | [b'0' | b'1' | b'Q' | b'H'] | [b'Q', b'1'..=b'4'] | [b'H', b'1' | b'2'] => true,
        [b'0', month] => (b'1'..=b'9').contains(month),
        [b'1', month] => (b'0'..=b'2').contains(month),
        _ => false,
    };
    fits && year.bytes().all(|byte| byte.is_ascii_digit())
}

/// `YYYY-MM-DD`, `today` or `today-N`.
pub(crate) fn read_date(text: &str, local_us: i64) -> Option<i32> {
    match text.strip_prefix("today") {
        None => parse_date(text),
        Some("") => Some(local_day(local_us)),
        Some(back) => {
            let days: u16 = back.strip_prefix('-')?.parse().ok()?;
            Some(local_day(local_us) - i32::from(days))
        }
    }
}

/// Whether its choices are all that a parameter may be.
fn is_choice(parameter: &Parameter) -> bool {
    !parameter.choices.is_empty() && parameter.names.is_empty()
}

fn wanted(parameter: &Parameter) -> String {
    if is_choice(parameter) {
        return format!("one of {}", parameter.choices.join(", "));
    }
    match (parameter.kind, parameter.min, parameter.max) {
        (ParameterKind::Text, ..) => {
            format!("a text of one line and at most {TEXT_BYTES_MAX} bytes")
        }
        (ParameterKind::Int, Some(min), Some(max)) => format!("a whole number from {min} to {max}"),
        (ParameterKind::Int, Some(min), None) => format!("a whole number from {min}"),
        (ParameterKind::Int, None, Some(max)) => format!("a whole number up to {max}"),
        (ParameterKind::Int, None, None) => "a whole number".to_owned(),
        (ParameterKind::Date, ..) => "a date (YYYY-MM-DD, today or today-N)".to_owned(),
        (ParameterKind::Time, ..) => "a local time (YYYY-MM-DD HH:MM or now)".to_owned(),
        (ParameterKind::Period, ..) => "a month or a year (YYYY-MM, YYYY)".to_owned(),
        (ParameterKind::Region, ..) => "an administrative code or its beginning".to_owned(),
        (ParameterKind::Keys, ..) => {
            format!("a list of at most {KEYS_MAX} keys of at most {KEY_BYTES_MAX} bytes")
        }
    }
}

fn example(parameter: &Parameter) -> String {
    match (&parameter.default, parameter.kind) {
        (Some(default), _) if !default.is_empty() => default.clone(),
        (_, ParameterKind::Text) => {
            parameter.choices.first().map_or("text", String::as_str).to_owned()
        }
        (_, ParameterKind::Int) => parameter.min.unwrap_or(1).to_string(),
        (_, ParameterKind::Date) => "2026-01-31".to_owned(),
        (_, ParameterKind::Time) => "now".to_owned(),
        (_, ParameterKind::Period) => "2026-01".to_owned(),
        (_, ParameterKind::Region) => "330106".to_owned(),
        (_, ParameterKind::Keys) => "b01,b02".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASKED_US: i64 = 20_778 * 86_400_000_000;

    fn report() -> Report {
        Report::parse(
            "id='r'\ntitle={zh='甲',en='A'}\nquestion={zh='？',en='?'}\ndomain='care'\n\
             sql='SELECT $region, $since::DATE, $days, $name'\n\
             parameters=[{name='region',type='region',default='',help={zh='',en=''}},\n\
             {name='since',type='date',default='today-30',help={zh='',en=''}},\n\
             {name='days',type='int',default='7',min=1,max=90,help={zh='',en=''}},\n\
             {name='name',type='text',required=true,help={zh='',en=''}}]\n\
             columns=[{name='n',title={zh='数',en='n'}}]",
        )
        .unwrap()
    }

    fn bind(pairs: &[(&str, &str)]) -> Result<Binding, Error> {
        let given = pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        report().bind(&given, ASKED_US, &Zone::DEFAULT)
    }

    #[test]
    fn defaults_are_settled_and_repeatable() {
        let first = bind(&[("name", "王")]).unwrap();
        assert_eq!(
            first.values,
            [
                Value::Text(String::new()),
                Value::Date(20_748),
                Value::Int(7),
                Value::Text("王".into())
            ]
        );
        let again: BTreeMap<String, String> = first.shown.iter().cloned().collect();
        assert_eq!(
            report().bind(&again, ASKED_US + 86_400_000_000 * 400, &Zone::DEFAULT).unwrap(),
            first
        );
    }

    #[test]
    fn wrong_ones_are_told_apart_in_one_line() {
        let said = |pairs: &[(&str, &str)]| bind(pairs).unwrap_err().to_string();
        assert_eq!(
            said(&[("regoin", "33")]),
            "report `r` has no parameter `regoin`: did you mean `region`?"
        );
        assert_eq!(
            said(&[("zzzzzzzz", "33")]),
            "report `r` has no parameter `zzzzzzzz`: it is one of region, since, days, name"
        );
        assert_eq!(said(&[]), "report `r` needs the parameter `name`: pass name=text");
        assert_eq!(
            said(&[("name", "a"), ("days", "91")]),
            "report `r`, parameter `days`: `91` is not a whole number from 1 to 90: pass for example days=7"
        );
        assert!(said(&[("name", "a"), ("since", "2026-02-30")]).contains("is not a date"));
        assert!(said(&[("name", "a"), ("since", "today-99999")]).contains("is not a date"));
        assert!(said(&[("name", "a\nb")]).contains("one line"));
        assert!(said(&[("name", &"a".repeat(201))]).contains("200 bytes"));
        assert!(said(&[("name", "a"), ("region", "33'; --")]).contains("administrative code"));
    }

    #[test]
    fn now_is_settled_and_a_span_does_not_end_before_it_begins() {
        let report = crate::find("alert-response").unwrap();
        let ask = |pairs: &[(&str, &str)]| {
            let given = pairs.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
            report.bind(&given, ASKED_US + 1_234_567, &Zone::DEFAULT)
        };
        let first = ask(&[]).unwrap();
        let (name, text) = first.shown.iter().find(|(name, _)| name == "now").unwrap();
        assert_eq!((name.as_str(), text.as_str()), ("now", "2026-11-21 08:00:01"));
        let again: BTreeMap<String, String> = first.shown.iter().cloned().collect();
        assert_eq!(report.bind(&again, 2 * ASKED_US, &Zone::DEFAULT).unwrap(), first);
        assert_eq!(
            ask(&[("until", "2026-01-31")]).unwrap_err().to_string(),
            "report `alert-response`: since=2026-05-25 is after until=2026-01-31: pass an earlier since"
        );
        assert!(
            ask(&[("now", "soon")]).unwrap_err().to_string().contains("YYYY-MM-DD HH:MM or now")
        );
    }

    #[test]
    fn a_period_is_a_month_or_begins_like_one() {
        for text in ["", "2", "2026", "2026-", "2026-0", "2026-09", "2026-12", "202612", "2026-Q1"]
        {
            assert!(is_period(text), "{text}");
        }
        for text in ["2025-13", "2025-00", "202613", "x", "last", "2026-Q5", "2026-01-01", "年年"]
        {
            assert!(!is_period(text), "{text}");
        }
    }

    #[test]
    fn a_list_is_taken_as_it_is_pasted_and_has_a_limit() {
        assert_eq!(read_keys("\u{feff}a1, b2；\r\n b2\t，c3\n").as_deref(), Some("a1,b2,b2,c3"));
        assert_eq!(read_keys("").as_deref(), Some(""));
        assert_eq!(
            read_keys(&"k ".repeat(KEYS_MAX)).map(|keys| keys.len()),
            Some(2 * KEYS_MAX - 1)
        );
        assert_eq!(read_keys(&"k ".repeat(KEYS_MAX + 1)), None);
        assert_eq!(read_keys(&"k".repeat(KEY_BYTES_MAX + 1)), None);
        assert_eq!(read_keys("a\u{7}b"), None);
        let given = [("places".to_owned(), "b".repeat(65))].into();
        let said = crate::find("evacuation")
            .unwrap()
            .bind(&given, ASKED_US, &Zone::DEFAULT)
            .unwrap_err()
            .to_string();
        assert!(
            said.contains("a list of at most 50000 keys") && said.ends_with("places=b01,b02"),
            "{said}"
        );
    }

    #[test]
    fn a_full_code_stands_for_what_is_below_it() {
        for (code, prefix) in [
            ("330000000000", "33"),
            ("330100000000", "3301"),
            ("330110000000", "330110"),
            ("330106001000", "330106001"),
            ("330106001010", "330106001010"),
            ("330106", "330106"),
            ("", ""),
        ] {
            assert_eq!(region_prefix(code), prefix);
        }
    }
}
