//! What databases and their command line clients write into an export.

use chrono::{NaiveDate, NaiveDateTime, NaiveTime};

/// Splits `2026-11-30 08:00:00+08` into the local time and its offset in minutes. Also `+0800`, ` +08:00`, `z` and
/// ` utc`. The text is in lower case.
pub(crate) fn split_offset(text: &str) -> Option<(&str, i32)> {
    if let Some(local) = ["z", "utc", "gmt"].iter().find_map(|zone| text.strip_suffix(*zone)) {
        return Some((local.trim_end(), 0));
    }
    let (local, offset) = text.split_at(text.rfind(['+', '-'])?);
    let (sign, digits) = offset.split_at(1);
    let (hours, minutes) = digits.split_once(':').or_else(|| digits.split_at_checked(2))?;
    let hours: u8 = hours.parse().ok()?;
    let minutes: u8 = match minutes.len() {
        0 => 0,
        2 => minutes.parse().ok()?,
        _ => return None,
    };
    let total = i32::from(hours) * 60 + i32::from(minutes);
    // Only a time of day has an offset: `2026-11-08` has none.
    let local = local.trim_end();
    let is_valid = local.contains([':', ' ']) && hours <= 14 && minutes < 60;
    is_valid.then_some((local, if sign == "-" { -total } else { total }))
}

/// Oracle's `30-nov-2026 08.05.00.000000 pm` and `30-11月-2026`, in lower case. A year needs its century.
pub(crate) fn oracle_time(text: &str) -> Option<NaiveDateTime> {
    let text = text.replace("月 -", "月-").replace("上午", "am").replace("下午", "pm");
    let (day, clock) = text.split_once(' ').unwrap_or((text.as_str(), "00:00:00"));
    if day.rsplit_once('-')?.1.len() != 4 {
        return None;
    }
    let days = ["%d-%b-%Y", "%d-%m月-%Y"];
    let day = days.iter().find_map(|form| NaiveDate::parse_from_str(day, form).ok())?;
    let clocks = ["%H:%M:%S%.f", "%H.%M.%S%.f", "%I:%M:%S%.f %p", "%I.%M.%S%.f %p"];
    let clock = clocks.iter().find_map(|form| NaiveTime::parse_from_str(clock, form).ok())?;
    Some(day.and_time(clock))
}

/// MySQL's date for "none".
pub(crate) fn is_zero_date(text: &str) -> bool {
    text.starts_with("0000-00-00") && text.chars().all(|letter| "0-:. ".contains(letter))
}

/// The items of PostgreSQL's `{a,"b, c",NULL}`, or of `[a, 'b, c']` as DuckDB and Python write lists, without the
/// NULLs. `None` if it is nested or cut off.
pub(crate) fn array_items(text: &str) -> Option<Vec<String>> {
    let (inner, quotes) = match text.strip_prefix('{') {
        Some(rest) => (rest.strip_suffix('}')?, "\""),
        None => (text.strip_prefix('[')?.strip_suffix(']')?, "\"'"),
    };
    let (mut items, mut rest) = (Vec::new(), inner.trim());
    while let Some(first) = rest.chars().next() {
        if quotes.contains(first) {
            let (mut item, mut letters) = (String::new(), rest[1..].chars());
            loop {
                match letters.next()? {
                    '\\' => item.push(letters.next()?),
                    letter if letter == first => break,
                    letter => item.push(letter),
                }
            }
            items.push(item);
            rest = letters.as_str().trim_start();
        } else {
            let (item, tail) = rest.split_at(rest.find(',').unwrap_or(rest.len()));
            if item.contains(['{', '}', '[', ']', '"']) {
                return None;
            }
            if !["", "NULL", "None"].contains(&item.trim()) {
                items.push(item.trim().to_owned());
            }
            rest = tail;
        }
        if !rest.is_empty() {
            rest = rest.strip_prefix(',')?.trim_start();
        }
    }
    Some(items)
}

/// The line that psql, sqlcmd, Management Studio or SQL*Plus writes below the rows.
pub(crate) fn is_footer(text: &str) -> bool {
    const FOOTERS: [&str; 11] = [
        "(row)",
        "(rows)",
        "(rowaffected)",
        "(rowsaffected)",
        "(row(s)affected)",
        "(行记录)",
        "(行受影响)",
        "rowselected.",
        "rowsselected.",
        "已选择行。",
        "\\.",
    ];
    let words = text.replace(|letter: char| letter.is_ascii_digit() || letter == ' ', "");
    FOOTERS.contains(&words.as_str())
        || ["Completion time:", "完成时间:", "SQL>"].iter().any(|start| text.starts_with(*start))
}

/// A part of the line below the headings: `------+-----`.
pub(crate) fn is_rule(text: &str) -> bool {
    text.contains('-') && text.chars().all(|letter| "-+ ".contains(letter))
}
