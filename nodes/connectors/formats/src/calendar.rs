//! Days, months and times as offices, programs and spreadsheets write them.

use chrono::{Datelike as _, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, Timelike as _};
use schema::dictionary::plain;

const DAY_S: f64 = 86_400.0;
/// The number that a spreadsheet has for 1970-01-01.
const EPOCH_DAY: i64 = 25_569;
/// Numbers of days that a text can be without being a year: from 1927 to 2099.
const DAY_NUMBERS: std::ops::Range<f64> = 10_000.0..73_051.0;
const WHOLE_SECONDS: usize = "2026-12-02T08:05:00".len();
const CLOCKS: [&str; 2] = ["%H:%M:%S%.f", "%H:%M"];

/// A day, or a day and a time, by the clock on the wall: `2026-12-02 08:05`, `2026/12/2 8:05`, `2026.12.02`,
/// `20261202`, `2026年12月2日`, or 46358, as a spreadsheet counts. A year has four digits: `12/02/26` begins with
/// another thing.
pub(crate) fn on_the_wall(text: &str) -> Option<NaiveDateTime> {
    let text = plain(text).replace('日', " ");
    let text = text.trim();
    if let Some(time) = counted(text) {
        return Some(time);
    }
    let (day, clock) = text.split_at(text.find([' ', 't']).unwrap_or(text.len()));
    let Some(day) = day_of(day) else { return crate::database::oracle_time(text) };
    let clock = clock.trim_start_matches([' ', 't']);
    if clock.is_empty() {
        return day.and_hms_opt(0, 0, 0);
    }
    let clock = CLOCKS.iter().find_map(|form| NaiveTime::parse_from_str(clock, form).ok())?;
    Some(day.and_time(clock))
}

/// A month as it is stored: `1936-11`. Also of a day in it, of `193611` and of 13455. What has no century, such as
/// `Nov-36`, is none; nor is `1936.1`, which a spreadsheet makes of 1936.10.
pub fn month(text: &str) -> Option<String> {
    let text = plain(text);
    let text = text.strip_suffix(".0").unwrap_or(&text);
    let parts = dashed(text);
    let (year, month) = match parts.split_once('-') {
        Some((year, month)) if !month.contains('-') => (year, month),
        None if text.len() == 6 => text.split_at_checked(4)?,
        _ => return on_the_wall(text).map(|day| day.format("%Y-%m").to_string()),
    };
    let is_number = |part: &str| part.bytes().all(|each| each.is_ascii_digit());
    let is_cut = text.ends_with(".1");
    if year.len() != 4 || !is_number(year) || month.len() > 2 || !is_number(month) || is_cut {
        return None;
    }
    let first = NaiveDate::from_ymd_opt(year.parse().ok()?, month.parse().ok()?, 1)?;
    (first.year() >= 1_000).then(|| first.format("%Y-%m").to_string())
}

/// A time of UTC in the very form in which hearth writes it into a CSV file: `2026-11-29T16:00:00`.
pub fn exported(text: &str) -> Option<i64> {
    let time = iso(text).filter(|_| text.contains('T'))?;
    // It has the fewest groups of three decimals that say it all.
    let decimals = match time.nanosecond() {
        0 => "",
        nanos if nanos.is_multiple_of(1_000_000) => ".123",
        nanos if nanos.is_multiple_of(1_000) => ".123456",
        _ => ".123456789",
    };
    (text.len() == WHOLE_SECONDS + decimals.len()).then(|| time.and_utc().timestamp_micros())
}

/// Only `2026-12-02`, `2026-12-02 08:05:00` and `2026-12-02T08:05:00.25`: what programs write, read several times
/// faster than by [`on_the_wall`].
pub(crate) fn iso(text: &str) -> Option<NaiveDateTime> {
    let bytes = text.as_bytes();
    let number = |from: usize, to: usize| {
        let add = |sum: u32, byte: &u8| Some(10 * sum + char::from(*byte).to_digit(10)?);
        bytes.get(from..to)?.iter().try_fold(0, add)
    };
    let [_, _, _, _, b'-', _, _, b'-', _, _, clock @ ..] = bytes else { return None };
    let year = number(0, 4).filter(|year| *year >= 1_000)?;
    let day = NaiveDate::from_ymd_opt(year as i32, number(5, 7)?, number(8, 10)?)?;
    let nanos = match clock {
        [] => return day.and_hms_opt(0, 0, 0),
        [b'T' | b' ', _, _, b':', _, _, b':', _, _, fraction @ ..] => match fraction {
            [] => 0,
            [b'.', digits @ ..] if (1..=9).contains(&digits.len()) => {
                number(WHOLE_SECONDS + 1, bytes.len())? * 10_u32.pow(9 - digits.len() as u32)
            }
            _ => return None,
        },
        _ => return None,
    };
    day.and_hms_nano_opt(number(11, 13)?, number(14, 16)?, number(17, 19)?, nanos)
}

fn dashed(text: &str) -> String {
    text.replace(['/', '.', '年', '月'], "-").trim_end_matches('-').to_owned()
}

fn day_of(text: &str) -> Option<NaiveDate> {
    let is_packed = text.len() == 8 && text.bytes().all(|each| each.is_ascii_digit());
    let day = if is_packed {
        NaiveDate::parse_from_str(text, "%Y%m%d")
    } else {
        NaiveDate::parse_from_str(&dashed(text), "%Y-%m-%d")
    };
    // 2027年1-3月 is a range of months.
    day.ok().filter(|day| (1_000..=9_999).contains(&day.year()) && !text.ends_with('月'))
}

/// Days since the end of 1899, and the part of one that has gone by, to the second.
fn counted(text: &str) -> Option<NaiveDateTime> {
    let days: f64 = text.parse().ok().filter(|days| DAY_NUMBERS.contains(days))?;
    let since = TimeDelta::try_days(days as i64 - EPOCH_DAY)?;
    let gone = TimeDelta::seconds((days.fract() * DAY_S).round() as i64);
    NaiveDateTime::default().checked_add_signed(since)?.checked_add_signed(gone)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_is_told_however_it_is_written() {
        for text in [
            "1936-11",
            "1936/11",
            "1936.11",
            "1936年11月",
            "193611",
            "1936-11-05",
            "19361105",
            "1936年11月5日",
            "13455",
            "13455.0",
            "193611.0",
            "１９３６－１１",
            " 1936-11\u{200b}",
            "1936-11-05 00:00:00",
        ] {
            assert_eq!(month(text).as_deref(), Some("1936-11"), "{text}");
        }
        assert_eq!(month("1931年3月").as_deref(), Some("1931-03"));
        assert_eq!(month("1931/3/1").as_deref(), Some("1931-03"));
        for text in [
            "Nov-36",
            "36-11",
            "1936",
            "1936.1",
            "1936-13",
            "11-1936",
            "1936-11-31",
            "1936年1-3月",
            "",
            "-",
        ] {
            assert_eq!(month(text), None, "{text}");
        }
    }

    #[test]
    fn days_are_told_however_they_are_written() {
        let day = on_the_wall("2026-11-30");
        assert!(day.is_some());
        for text in ["20261130", "2026.11.30", "2026/11/30", "2026年11月30日", "46356", "46356.0"]
        {
            assert_eq!(on_the_wall(text), day, "{text}");
        }
        let morning = on_the_wall("2026-11-30 08:06");
        assert_eq!(on_the_wall("46356.3375"), morning);
        assert_eq!(on_the_wall("2026.11.30 8:06"), morning);
        for text in ["30.11.2026", "2/12/2026", "1764460800", "2026", "2026年11月"] {
            assert_eq!(on_the_wall(text), None, "{text}");
        }
    }

    #[test]
    fn the_quick_way_reads_a_time_as_the_other_or_not_at_all() {
        for text in ["2026-11-30", "2026-11-30 08:06:09", "2024-02-29T23:59:59.25"] {
            assert!(iso(text).is_some(), "{text}");
            assert_eq!(iso(text), on_the_wall(text), "{text}");
        }
        for text in [
            "2026-02-30",
            "0999-01-01",
            "2026-+1-30",
            "2026-11-30T24:00:00",
            "2026-11-30T08:06",
            "2026-11-30T08:06:09.",
            "2026-11-30T08:06:09.1234567891",
            "2026-11-30T08:06:09+08:00",
        ] {
            assert_eq!(iso(text), None, "{text}");
        }
        assert_eq!(exported("1970-01-01T00:00:00.25"), None);
    }

    #[test]
    fn an_exported_time_is_known_by_its_form() {
        assert_eq!(exported("1970-01-01T00:00:01"), Some(1_000_000));
        assert_eq!(exported("1970-01-01T00:00:00.250"), Some(250_000));
        for text in
            ["1970-01-01 00:00:01", "1970-01-01", "1970-1-1T00:00:01", "1970-01-01T00:00:01Z"]
        {
            assert_eq!(exported(text), None, "{text}");
        }
    }
}
