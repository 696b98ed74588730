//! The text of a workbook's cell, by its value and its format.

use super::is_formula_error;
use calamine::{DataRef, ExcelDateTime, Style};
use chrono::{Days, NaiveDate, TimeDelta};

/// Between the cells of a row that waits to be read; no text has it.
pub(super) const UNIT: char = '\u{1f}';

/// What of a style changes the meaning of a cell.
#[derive(Debug, Default)]
pub(super) struct CellFormat {
    /// How many digits a format like `000000` shows at least: such numbers are codes.
    padding: usize,
    /// Under `0.00`, 1940.1 is shown as 1940.10, which may be a month.
    has_two_decimals: bool,
    is_percent: bool,
    /// Of a code like `"H"0000` or `000-000`: its letters, and `None` for each digit.
    template: Option<Vec<Option<char>>>,
    /// The 万 of `0"万"`, without which the number is another one.
    magnitude: Option<char>,
    pub(super) is_struck: bool,
}

impl CellFormat {
    pub(super) fn of(style: &Style) -> Self {
        let code = style.number_format.as_ref().map_or("", |format| format.format_code.as_str());
        // The part for positive numbers, without the space that aligns it.
        let code = code.split(';').next().unwrap_or_default();
        let code = code.trim_end_matches(['_', ' ', ')', '\\']);
        let is_padded = code.len() > 1 && code.bytes().all(|byte| byte == b'0');
        // A percent sign in quotes or behind a backslash does not scale the number.
        let mut unquoted = code.split('"').step_by(2);
        Self {
            padding: if is_padded { code.len().min(40) } else { 0 },
            has_two_decimals: code == "0.00",
            is_percent: unquoted.any(|part| part.replace("\\%", "").contains('%')),
            template: template(code),
            magnitude: magnitude(code),
            is_struck: style.font.as_ref().is_some_and(|font| font.strikethrough),
        }
    }

    pub(super) fn text(&self, value: &DataRef<'_>, is_1904: bool) -> String {
        match value {
            DataRef::Empty => String::new(),
            DataRef::Int(number) => self.number(*number as f64),
            DataRef::Float(number) => self.number(*number),
            DataRef::String(text) => text.replace(UNIT, " "),
            DataRef::SharedString(text) => text.replace(UNIT, " "),
            DataRef::Bool(truth) => truth.to_string(),
            DataRef::DateTime(time) => time_text(time, is_1904),
            DataRef::DateTimeIso(time) => time.replace('T', " "),
            DataRef::DurationIso(time) => time.clone(),
            DataRef::Error(error) if is_formula_error(&error.to_string()) => error.to_string(),
            DataRef::Error(_) => "#ERROR!".to_owned(),
        }
    }

    fn number(&self, number: f64) -> String {
        if self.is_percent {
            return format!("{}%", number_text(number * 100.0, 0));
        }
        let mut text = number_text(number, self.padding);
        if self.has_two_decimals && text.split_once('.').is_some_and(|(_, rest)| rest.len() == 1) {
            text.push('0');
        }
        if let Some(template) = &self.template
            && text.bytes().all(|byte| byte.is_ascii_digit())
        {
            return filled(template, &text);
        }
        text.extend(self.magnitude);
        text
    }
}

fn template(code: &str) -> Option<Vec<Option<char>>> {
    let mut parts: Vec<Option<char>> = Vec::new();
    let (mut letters, mut is_quoted) = (code.chars(), false);
    while let Some(letter) = letters.next() {
        match letter {
            '"' => is_quoted = !is_quoted,
            _ if is_quoted || letter == '-' => parts.push(Some(letter)),
            '\\' => parts.push(Some(letters.next()?)),
            '0' => parts.push(None),
            _ => return None,
        }
    }
    // A unit follows its number, and a currency needs no leading zeros.
    let is_code = parts.ends_with(&[None, None]) && !parts.contains(&Some('.'));
    (is_code && parts.len() <= 40).then_some(parts)
}

/// Digits beyond the template's stand at its first one.
fn filled(template: &[Option<char>], digits: &str) -> String {
    let width = template.iter().filter(|part| part.is_none()).count();
    let digits = format!("{digits:0>width$}");
    let (mut extra, mut rest) = (digits.len() - width, digits.chars());
    let mut text = String::new();
    for part in template {
        match part {
            Some(letter) => text.push(*letter),
            None => text.extend(rest.by_ref().take(1 + std::mem::take(&mut extra))),
        }
    }
    text
}

/// None where the format itself scales the number down, by a trailing comma or a literal point.
fn magnitude(code: &str) -> Option<char> {
    let (number, unit) = code.split_at(code.find(['千', '万', '亿'])?);
    let is_scaled = number.trim_end_matches(['"', '\\', ' ']).ends_with(',')
        || ["\\.", "!.", "\".\""].iter().any(|point| number.contains(*point));
    // 千米 and 千克 are units of their own.
    let is_unit = unit.contains(['米', '克']);
    unit.chars().next().filter(|_| !is_scaled && !is_unit)
}

/// With the 15 digits that Excel keeps. A longer whole number has lost some, and is written as Excel shows it, so
/// that `is_rounded` knows it.
fn number_text(number: f64, padding: usize) -> String {
    const DIGITS: i32 = 15;
    if number.abs() >= 10_f64.powi(DIGITS) {
        return format!("{number:.14e}").replace('e', "E+");
    }
    if number.fract() == 0.0 {
        return format!("{number:0padding$.0}");
    }
    let rounded: f64 = format!("{number:.14e}").parse().unwrap_or(number);
    rounded.to_string()
}

/// Days since the eve of 1900, which Excel takes for a leap year, or since 1904.
fn time_text(time: &ExcelDateTime, is_1904: bool) -> String {
    const DAY_S: i64 = 86_400;
    let seconds = (time.as_f64() * DAY_S as f64).round() as i64;
    let (day, second) = (seconds.div_euclid(DAY_S), seconds.rem_euclid(DAY_S));
    let clock = |hours: i64| format!("{hours:02}:{:02}:{:02}", second / 60 % 60, second % 60);
    if time.is_duration() {
        return clock(seconds.div_euclid(3_600));
    }
    if day == 0 && !is_1904 {
        return clock(second / 3_600);
    }
    let first = if is_1904 {
        NaiveDate::from_ymd_opt(1904, 1, 1)
    } else {
        NaiveDate::from_ymd_opt(1899, 12, if day < 60 { 31 } else { 30 })
    };
    let date = first.and_then(|first| first.checked_add_days(Days::new(u64::try_from(day).ok()?)));
    let Some(date) = date else { return time.as_f64().to_string() };
    let time = date.and_time(chrono::NaiveTime::MIN) + TimeDelta::seconds(second);
    time.format(if second == 0 { "%Y-%m-%d" } else { "%Y-%m-%d %H:%M:%S" }).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use calamine::ExcelDateTimeType;

    #[test]
    fn both_calendars_of_excel_give_the_same_day() {
        let text = |value: f64, is_1904: bool| {
            let time = ExcelDateTime::new(value, ExcelDateTimeType::DateTime, is_1904);
            time_text(&time, is_1904)
        };
        assert_eq!(text(46_358.0, false), "2026-12-02");
        assert_eq!(text(44_896.0, true), "2026-12-02");
        assert_eq!(
            (text(1.0, false), text(61.0, false)),
            ("1900-01-01".into(), "1900-03-01".into())
        );
        assert_eq!(text(0.5, false), "12:00:00");
    }
}
