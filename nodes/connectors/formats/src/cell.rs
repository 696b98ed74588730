//! A value of a feed as a cell, however the program or the person writes it that the row comes from.

use schema::dictionary;
use schema::dictionary::{Described, clean, input_code_of, plain};
use schema::site::vector;
use schema::table::{Cell, Column, ColumnType, Table};
use schema::{Text, Zone};
use serde_json::Value;

pub use crate::calendar::exported;
use crate::calendar::{iso, month, on_the_wall};
use crate::number::{digits, truth};
use crate::{cell_texts as texts, database, is_formula_error, word};

const MINUTE_US: i64 = 60_000_000;

/// From 1900 to 2200: far beyond, clients of the warehouse cannot hold a time, and its unit is wrong.
const TIMES_US: std::ops::Range<i64> = -2_208_988_800_000_000..7_258_118_400_000_000;

/// Up to here a number of microseconds is of the first weeks of 1970: somebody has sent seconds, or milliseconds,
/// of our days.
pub const COARSE_MAX: i64 = TIMES_US.end / 1_000;

/// What people and programs write where there is nothing.
const NOTHING: [&str; 22] = [
    "", "null", "n/a", "na", "(null)", "<null>", "[null]", "nan", "nil", "none", "unknown", "\\n",
    "无", "空", "暂无", "不详", "未知", "-", "--", "—", "——", "/",
];
/// What parts a list whose values may have commas inside, and one of codes.
const PARTS: [char; 3] = [';', '；', '\n'];
const PARTS_OF_CODES: [char; 7] = [';', '；', '\n', ',', '，', '、', '|'];

/// Microseconds since 1970. A text without an offset is a local time of the zone;
/// a day is its first moment.
pub fn parse_time(text: &str, zone: &Zone) -> Option<i64> {
    if let Some(local) = iso(text) {
        return Some(zone.instant_us(local.and_utc().timestamp_micros()));
    }
    let text = clean(text);
    if let Ok(time) = chrono::DateTime::parse_from_rfc3339(&text) {
        return Some(time.timestamp_micros());
    }
    let text = plain(&text);
    let local_us = |text: &str| Some(on_the_wall(text)?.and_utc().timestamp_micros());
    Some(match database::split_offset(&text) {
        Some((local, minutes)) => local_us(local)? - i64::from(minutes) * MINUTE_US,
        None => zone.instant_us(local_us(&text)?),
    })
}

/// The local day of a day or a time. PostgreSQL's `infinity` is the last day there is.
fn parse_day(text: &str, zone: &Zone) -> Option<chrono::NaiveDate> {
    let text = if text == "infinity" { "9999-12-31" } else { text };
    let local_us = zone.local_us(parse_time(text, zone)?);
    Some(chrono::DateTime::from_timestamp_micros(local_us)?.date_naive())
}

pub use schema::regions::full_region_code;

/// A key as it is written, not translated to a code and not padded.
pub fn literal_key(text: &str) -> String {
    as_registered(&bare(text))
}

/// A value as the cell of a column: words become their codes, months and keys have one form, and what stands for
/// nothing is empty. Text that is neither stays as it is. The error is one line for whoever wrote the value.
pub fn cell_of(table: &'static Table, at: usize, value: &Value, zone: &Zone) -> Result<Cell, Text> {
    let Some(column) = table.columns.get(at) else { return Ok(Cell::Null) };
    let known = dictionary::column(table.name, column.name);
    let place = Place { table, column, known, in_key: at < table.key };
    let found = match (column.kind, value) {
        (_, Value::Null) => Ok(Some(Cell::Null)),
        (_, Value::String(text)) if is_formula_error(text) => {
            Err(place.refuse(value, texts::value_is_formula_error()))
        }
        // Its digits are no identifiers, so they are not masked.
        (ColumnType::Vector, _) => {
            let cell = to_cell(value, column.kind, zone);
            return cell.ok_or_else(|| place.refuse(value, advice(column.kind)));
        }
        (ColumnType::Text, _) => place.text(value, zone),
        (ColumnType::Texts, _) => place.texts(value),
        (_, Value::String(text)) => place.typed(text, zone),
        (kind, _) => Ok(to_cell(value, kind, zone)),
    };
    let cell = found?.ok_or_else(|| place.refuse(value, advice(column.kind)))?;
    let cell = crate::site::cleaned(table, at, cell)?;
    schema::identity::check_pseudonym(column.name, cell.as_text().unwrap_or_default())?;
    if let Some((min, max)) = known.and_then(|known| known.range)
        && cell.as_number().is_some_and(|it| !(f64::from(min)..=f64::from(max)).contains(&it))
    {
        return Err(place.refuse(value, texts::write_in_range(min.to_string(), max.to_string())));
    }
    Ok(cell)
}

/// What to write instead of a value that is not understood.
fn advice(kind: ColumnType) -> Text {
    match kind {
        ColumnType::Bool => texts::write_yes_or_no(),
        ColumnType::Int => texts::write_whole_number(),
        ColumnType::Real => texts::write_number(),
        ColumnType::Text => texts::write_text(),
        ColumnType::Time => texts::write_time(),
        ColumnType::Date => texts::write_day(),
        ColumnType::Texts => texts::write_texts(),
        ColumnType::Ints => texts::write_whole_numbers(),
        ColumnType::Reasons => texts::value_cannot_be_sent(),
        ColumnType::Vector => texts::write_vector(),
    }
}

/// Where a value goes to.
struct Place {
    table: &'static Table,
    column: &'static Column,
    known: Option<&'static Described>,
    /// Part of the row's key.
    in_key: bool,
}

impl Place {
    fn refuse(&self, value: &Value, advice: Text) -> Text {
        let shown: String = value.to_string().chars().take(64).collect();
        texts::value_refused(self.column.name, shown, advice)
    }

    fn is_key(&self) -> bool {
        self.in_key || self.known.is_some_and(|known| known.key)
    }

    fn has_codes(&self) -> bool {
        self.known.is_some_and(|known| !known.codes.is_empty())
    }

    fn text(&self, value: &Value, zone: &Zone) -> Result<Option<Cell>, Text> {
        if self.known.is_some_and(|known| known.month) {
            let written = value.as_str().map_or_else(|| value.to_string(), bare);
            let of_time = || Some(parse_day(&written, zone)?.format("%Y-%m").to_string());
            return match month(&written).or_else(of_time) {
                Some(month) => Ok(Some(Cell::Text(month))),
                None if is_nothing(&written) => Ok(Some(Cell::Null)),
                None => Err(self.refuse(value, texts::write_month())),
            };
        }
        match value {
            Value::String(text) if self.has_codes() || self.is_key() => {
                self.exact(&bare(text)).map(Some)
            }
            Value::String(text) => Ok(Some(Cell::text(text.as_str()))),
            Value::Number(number) if self.has_codes() => self.exact(&number.to_string()).map(Some),
            _ => Ok(None),
        }
    }

    /// A key or a code.
    fn exact(&self, text: &str) -> Result<Cell, Text> {
        if self.has_codes() {
            match input_code_of(self.table.name, self.column.name, text) {
                Ok(Some("")) => return Ok(Cell::Null),
                Ok(Some(code)) => return Ok(Cell::text(code)),
                Err(said) if !is_nothing(text) => return Err(said),
                _ => {}
            }
        }
        if is_nothing(text) {
            return Ok(Cell::Null);
        }
        if is_rounded(text) {
            return Err(self.refuse(&Value::from(text), texts::value_is_rounded()));
        }
        // A version may be 1.0, and only a key that names something is never a number.
        let is_name = self.known.is_some_and(|known| known.key);
        Ok(if is_name { Cell::Text(self.padded(as_registered(text))) } else { Cell::text(text) })
    }

    /// A region's code with twelve digits. A place of registration is often a district's six, and stays so.
    fn padded(&self, key: String) -> String {
        let is_region = match self.column.name {
            "code12" => true,
            "hukou_code12" => key.len() == 9,
            _ => self.known.is_some_and(|known| known.refers.as_deref() == Some("region")),
        };
        if is_region { full_region_code(&key) } else { key }
    }

    fn texts(&self, value: &Value) -> Result<Option<Cell>, Text> {
        let is_exact = self.has_codes() || self.is_key();
        if !is_exact {
            return Ok(to_cell(value, ColumnType::Texts, &Zone::UTC));
        }
        let Some(listed) = listed(value, &PARTS_OF_CODES) else { return Ok(None) };
        let mut texts = Vec::new();
        for each in listed {
            let Value::String(text) = each else { return Ok(None) };
            for part in text.split(PARTS_OF_CODES) {
                if let Cell::Text(text) = self.exact(&bare(part))? {
                    texts.push(text);
                }
            }
        }
        Ok(Some(Cell::Texts(texts)))
    }

    /// A text for a column of another type.
    fn typed(&self, text: &str, zone: &Zone) -> Result<Option<Cell>, Text> {
        let (kind, text) = (self.column.kind, bare(text));
        if kind == ColumnType::Bool
            && let Some(truth) = truth(&text)
        {
            return Ok(Some(Cell::Bool(truth)));
        }
        let code = if self.has_codes() {
            input_code_of(self.table.name, self.column.name, &text)?
        } else {
            None
        };
        let text = code.unwrap_or(&text);
        if is_nothing(text) {
            return Ok(Some(Cell::Null));
        }
        let unit = self.known.and_then(|known| known.unit.as_deref());
        let text = match (text.strip_suffix(['%', '％']), unit) {
            (Some(percent), Some("%")) => percent,
            (Some(percent), None) if kind == ColumnType::Real => {
                let fraction = Value::from(format!("{}e-2", percent.trim()));
                return Ok(to_cell(&fraction, kind, zone));
            }
            _ => text,
        };
        Ok(to_cell(&Value::from(text), kind, zone))
    }
}

/// Without invisible letters, spaces around it, and what guards digits against a spreadsheet: `="0012"`, `'0012`, and
/// `=0012`, which some readers of CSV make of the first.
fn bare(text: &str) -> String {
    let text = clean(text);
    let text = text.strip_prefix('=').map_or(text.as_str(), |formula| formula.trim_matches('"'));
    text.strip_prefix(['\'', '’']).unwrap_or(text).trim().to_owned()
}

/// A key as its register has it, though a program took it for a number or somebody typed it in full width: `330106`
/// of `330106.0`, `330,106` and `３３０１０６`.
fn as_registered(key: &str) -> String {
    let half = word::half_width(key);
    // Chinese names have signs of full width of their own.
    let key = if half.is_ascii() { half.as_str() } else { key };
    let key = word::whole(key);
    let mut groups = key.split(',');
    let is_number = |part: &str| part.bytes().all(|each| each.is_ascii_digit());
    let is_first = groups.next().is_some_and(|part| matches!(part.len(), 1..=3) && is_number(part));
    let is_grouped = is_first && groups.all(|part| part.len() == 3 && is_number(part));
    if is_grouped { key.replace(',', "") } else { key.to_owned() }
}

fn is_nothing(text: &str) -> bool {
    NOTHING.contains(&plain(text).as_str()) || database::is_zero_date(text)
}

/// `1.23457E+15`: what a spreadsheet leaves of a long row of digits.
fn is_rounded(text: &str) -> bool {
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|each| each.is_ascii_digit());
    plain(text).split_once("e+").is_some_and(|(number, power)| {
        let (first, rest) = number.split_once('.').unwrap_or((number, "0"));
        first.len() == 1 && is_number(first) && is_number(rest) && is_number(power)
    })
}

/// A value by the type of its column alone. Texts stand for every type, so that a CSV file needs none. `None` where
/// the value does not fit.
pub fn to_cell(value: &Value, kind: ColumnType, zone: &Zone) -> Option<Cell> {
    let is_empty = value.as_str().is_some_and(|text| text.is_empty() && kind != ColumnType::Text);
    if value.is_null() || is_empty {
        return Some(Cell::Null);
    }
    let text = value.as_str();
    Some(match kind {
        ColumnType::Bool => Cell::Bool(match value {
            Value::Bool(truth) => *truth,
            Value::Number(number) => truth(&number.to_string())?,
            _ => truth(text?)?,
        }),
        ColumnType::Int => Cell::Int(whole(value)?),
        ColumnType::Real => {
            let number: f64 = value.as_f64().or_else(|| digits(text?)?.parse().ok())?;
            number.is_finite().then_some(Cell::Real(number))?
        }
        ColumnType::Text => Cell::text(text?),
        ColumnType::Time => {
            let number = value.as_i64().filter(|us| us.unsigned_abs() > COARSE_MAX.unsigned_abs());
            let time_us = number.or_else(|| parse_time(text?, zone))?;
            TIMES_US.contains(&time_us).then_some(Cell::Time(time_us))?
        }
        ColumnType::Date => {
            let day = parse_day(text?, zone)?;
            Cell::Date(day.signed_duration_since(chrono::NaiveDate::default()).num_days() as i32)
        }
        ColumnType::Texts => {
            let texts = listed(value, &PARTS)?.into_iter().map(|each| match each {
                Value::String(text) => Some(text),
                _ => None,
            });
            Cell::Texts(texts.collect::<Option<_>>()?)
        }
        ColumnType::Ints => {
            let numbers = listed(value, &PARTS_OF_CODES)?;
            Cell::Ints(numbers.iter().map(whole).collect::<Option<_>>()?)
        }
        ColumnType::Reasons => return None,
        ColumnType::Vector => {
            let written = text.map_or_else(|| value.to_string(), str::to_owned);
            // PostgreSQL writes braces, our CSV files semicolons, and the items of a list in Parquet come as texts.
            let numbers = written.trim_matches(['[', ']', '{', '}', ' ']);
            let numbers = numbers.replace('"', "").replace(';', ",");
            Cell::Text(vector::to_text(&vector::parse(&format!("[{numbers}]"))?))
        }
    })
}

/// A whole number, also as tables write it that know decimals only: `2.0`.
fn whole(value: &Value) -> Option<i64> {
    /// Up to here every whole number is a decimal of its own.
    const EXACT: f64 = 9_007_199_254_740_992.0;
    let text = value.as_str().and_then(digits);
    let number = value.as_i64().or_else(|| text.as_deref()?.parse().ok());
    number.or_else(|| {
        let decimal: f64 = value.as_f64().or_else(|| text.as_deref()?.parse().ok())?;
        (decimal.fract() == 0.0 && decimal.abs() < EXACT).then_some(decimal as i64)
    })
}

/// A list: JSON, JSON or a database's array in a text, or a text with signs between its parts.
fn listed(value: &Value, signs: &[char]) -> Option<Vec<Value>> {
    let Value::String(text) = value else { return value.as_array().cloned() };
    if text.trim_start().starts_with(['[', '{']) {
        let json: Option<Vec<Value>> = serde_json::from_str(text).ok();
        return json.or_else(|| {
            Some(database::array_items(text.trim())?.into_iter().map(Value::from).collect())
        });
    }
    let parts = text.split(signs).map(str::trim).filter(|part| !part.is_empty());
    Some(parts.map(Value::from).collect())
}

#[cfg(test)]
#[path = "cell_tests.rs"]
mod tests;
