//! The day of a whole file, as its name or its title has it.

use schema::dictionary::plain;
use std::ops::RangeInclusive;

/// Words behind which a title says since when the rows hold. Any other day in it may be that of printing.
const SINCE: [&str; 2] = ["截至", "截止"];

/// What a file says beside its rows.
#[derive(Clone, Copy, Debug, Default)]
pub struct Around<'a> {
    pub name: &'a str,
    /// The lines above its headings.
    pub above: &'a [String],
}

impl Around<'_> {
    /// The one day that it names. The error tells two that differ.
    pub(crate) fn day(self) -> Result<Option<String>, String> {
        let says_since = |line: &&String| SINCE.iter().any(|word| line.contains(word));
        let since: Vec<&String> = self.above.iter().filter(says_since).collect();
        let lines = if since.is_empty() { self.above.iter().collect() } else { since };
        let mut days: Vec<String> = lines.into_iter().filter_map(|line| day_in(line)).collect();
        days.extend(day_in(self.name));
        days.dedup();
        match days.as_slice() {
            [one, other, ..] => Err(format!("the file names the days {one} and {other}")),
            _ => Ok(days.pop()),
        }
    }
}

/// The one day that a text names: `养老机构_20261130`, `2026年11月30日`, `list 2026-11-30 (2)`.
pub fn day_in(text: &str) -> Option<String> {
    let text = plain(text);
    let mut digits: Vec<(usize, &str)> = Vec::new();
    let mut from = None;
    for (at, letter) in text.char_indices().chain([(text.len(), ' ')]) {
        match (letter.is_ascii_digit(), from) {
            (true, None) => from = Some(at),
            (false, Some(begun)) => {
                digits.push((begun, &text[begun..at]));
                from = None;
            }
            _ => {}
        }
    }
    let in_one = digits.iter().filter(|(_, each)| each.len() == 8);
    let in_one = in_one.filter_map(|(_, each)| day(&each[..4], &each[4..6], &each[6..]));
    // `2026 年 11 月 30 日` has spaces around its words.
    let one_between = |left: &(usize, &str), right: &(usize, &str)| {
        text[left.0 + left.1.len()..right.0].trim().chars().count() <= 1
    };
    let in_three = digits.windows(3).filter_map(|parts| match parts {
        // `2026年1-11月` is a range of months.
        [_, _, last] if text[last.0 + last.1.len()..].trim_start().starts_with('月') => None,
        [year, month, last] if one_between(year, month) && one_between(month, last) => {
            day(year.1, month.1, last.1)
        }
        _ => None,
    });
    let mut days: Vec<String> = in_one.chain(in_three).collect();
    days.dedup();
    if days.len() == 1 { days.pop() } else { None }
}

/// The last day of the one month that a title names: `2026年9月`, `名册202609`, `2026-09`.
pub fn month_end_in(text: &str) -> Option<String> {
    let text = plain(text).replace(' ', "");
    let is_digit = |letter: char| letter.is_ascii_digit();
    let mut months = text
        .match_indices("20")
        .filter(|it| !text[..it.0].ends_with(is_digit))
        .filter_map(|(at, _)| {
            let (year, behind) = text[at..].split_at_checked(4)?;
            let number = behind.strip_prefix(['年', '-', '.', '_', '/']).unwrap_or(behind);
            let (month, rest) =
                number.split_at(number.find(|it| !is_digit(it)).unwrap_or(number.len()));
            let rest = if behind.starts_with('年') {
                rest.strip_prefix('月')?
            } else {
                (month.len() == 2).then_some(rest)?
            };
            // Part of a range, or a bound such as 以前.
            let is_bound = rest.starts_with(['至', '到', '以', '前', '后', '起'])
                || rest.trim_start_matches(['-', '—', '~', '.']).starts_with(is_digit);
            ["31", "30", "29", "28"]
                .iter()
                .find_map(|last| day(year, month, last))
                .filter(|_| !is_bound && year >= "2015")
        });
    months.next().filter(|first| months.all(|it| it == *first))
}

/// The last day of each month that a title names: `2026年9月`, `2026年1-9月`, `2026年7月至9月`, `2026年第三季度`.
pub fn month_ends_in(text: &str) -> Vec<String> {
    let plain = plain(text).replace(' ', "");
    let range = plain.match_indices('年').find_map(|(at, _)| {
        let (year, behind) = (plain.get(at.checked_sub(4)?..at)?, &plain[at + '年'.len_utf8()..]);
        Some((year, quarter_at(behind).or_else(|| range_at(behind))?))
    });
    match range {
        Some((year, months)) => {
            months.filter_map(|month| month_end_in(&format!("{year}年{month}月"))).collect()
        }
        None => month_end_in(text).into_iter().collect(),
    }
}

/// Whether a title names less than a month, as 5月上半月, 5月中旬 and 5月1日至10日 do.
pub fn names_part_of_month(text: &str) -> bool {
    let plain = plain(text).replace(' ', "");
    let days = || {
        let (first, last) = plain.split_once('月')?.1.split_once(['-', '—', '~', '至', '到'])?;
        let last = last.split_once('日')?.0.rsplit('月').next()?.parse::<u8>().ok()?;
        Some((first.trim_end_matches('日').parse::<u8>().ok()?, last))
    };
    ["半月", "上旬", "中旬", "下旬"].iter().any(|it| plain.contains(it))
        || days().is_some_and(|it| it.0 > 1 || it.1 < 28)
}

fn quarter_at(text: &str) -> Option<RangeInclusive<usize>> {
    let number = text.trim_start_matches('第').split_once("季度")?.0;
    let at = ["一", "二", "三", "四", "1", "2", "3", "4"].iter().position(|it| *it == number)? % 4;
    Some(3 * at + 1..=3 * at + 3)
}

fn range_at(text: &str) -> Option<RangeInclusive<usize>> {
    let (first, last) = text.split_once(['-', '—', '~', '至', '到'])?;
    let first = first.trim_end_matches('月').parse().ok()?;
    let last = last.split_once('月')?.0.parse().ok()?;
    (1 <= first && first < last && last <= 12).then_some(first..=last)
}

fn day(year: &str, month: &str, day: &str) -> Option<String> {
    if year.len() != 4 || !(1990..2200).contains(&year.parse::<i32>().ok()?) {
        return None;
    }
    let day = chrono::NaiveDate::from_ymd_opt(
        year.parse().ok()?,
        month.parse().ok()?,
        day.parse().ok()?,
    )?;
    Some(day.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_in_a_name_is_found_where_there_is_one() {
        let day = Some("2026-11-03".to_owned());
        for name in ["机构_20261103.xlsx", "2026年11月3日", "a 2026-11-03 (2).csv", "2026.11.3"]
        {
            assert_eq!(day_in(name), day, "{name}");
        }
        for name in ["2026-11.csv", "20261131", "12345678", "2026-11-03 to 2026-11-04", "a"] {
            assert_eq!(day_in(name), None, "{name}");
        }
    }

    #[test]
    fn a_month_in_a_title_gives_its_last_day() {
        for name in ["2026年9月低保花名册", "名册202609.csv", "2026-09 list", "２０２６ 年 09 月份"]
        {
            assert_eq!(month_end_in(name).as_deref(), Some("2026-09-30"), "{name}");
        }
        for name in [
            "2026年",
            "2026年1-9月",
            "2026年1月至9月",
            "2026年3季度",
            "330202609",
            "2026-1.csv",
            "2020年1月以后",
        ] {
            assert_eq!(month_end_in(name), None, "{name}");
        }
    }

    #[test]
    fn a_range_of_months_is_no_day() {
        for title in ["2026年7-9月发放表", "2026年7月至9月", "2026年第三季度", "2026 年 3 季度"]
        {
            assert_eq!(day_in(title), None, "{title}");
            assert_eq!(month_ends_in(title), ["2026-07-31", "2026-08-31", "2026-09-30"], "{title}");
        }
        assert_eq!(month_ends_in("2026年9月"), ["2026-09-30"]);
    }

    #[test]
    fn a_title_says_since_when_its_rows_hold() {
        let day = |name: &str, above: &[&str]| {
            let above: Vec<String> = above.iter().map(|line| (*line).to_owned()).collect();
            Around { name, above: &above }.day()
        };
        let found = Ok(Some("2026-11-30".to_owned()));
        for above in [
            &["上城区养老机构一览表", "（截至２０２６年11月30日）"][..],
            &["截至 2026 年 11 月 30 日  单位：张", "打印日期：2026-12-02"],
            &["截止日期 2026-11-30"],
            &["2026-11-30 2026-11-30"],
        ] {
            assert_eq!(day("a.csv", above), found, "{above:?}");
            assert_eq!(day("机构_20261130.csv", above), found, "{above:?}");
        }
        assert_eq!(day("机构_20261130.csv", &["2026年11月"]), found);
        assert_eq!(day("a.csv", &["2026年11月1日至2026年11月30日"]), Ok(None));
        for (name, above) in [
            ("机构_20261202.csv", &["截至2026年11月30日"][..]),
            ("a.csv", &["2026-11-30", "2026-12-02"]),
        ] {
            let said = day(name, above).unwrap_err();
            assert_eq!(said, "the file names the days 2026-11-30 and 2026-12-02");
        }
    }
}
