//! Numbers and truths as offices write them.

use schema::dictionary::plain;

pub(crate) fn truth(text: &str) -> Option<bool> {
    schema::dictionary::truth(crate::word::whole(&plain(text)))
}

/// A number in plain digits: `2,633.50` is 2633.50, and so is `2 633,50`, as it can be no other one. A comma before
/// three digits parts thousands.
pub(crate) fn digits(text: &str) -> Option<String> {
    let text = plain(text).replace(['\u{2009}', '\u{202f}', '\''], " ");
    if text.parse::<f64>().is_ok() {
        return Some(text);
    }
    let (sign, number) = text.strip_prefix('-').map_or(("", text.as_str()), |rest| ("-", rest));
    let is_known = |letter: char| letter.is_ascii_digit() || [',', '.', ' '].contains(&letter);
    if !number.chars().all(is_known) {
        return None;
    }
    let (whole, part) = match number.rfind([',', '.']) {
        Some(at) if is_decimal(number, at) => (number.get(..at)?, number.get(at + 1..)?),
        _ => (number, ""),
    };
    let whole = ungrouped(whole)?;
    let is_plain = part.bytes().all(|each| each.is_ascii_digit());
    is_plain.then(|| {
        if part.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{part}") }
    })
}

/// Whether the last comma or dot of a number stands before its decimals.
fn is_decimal(number: &str, at: usize) -> bool {
    let (before, mark) = (number.get(..at).unwrap_or_default(), number.get(at..=at));
    let mark = mark.unwrap_or_default();
    if before.contains(mark) {
        return false;
    }
    let has_other_groups = before.contains([',', '.', ' ']);
    mark == "." || has_other_groups || number.len() - at != 4 || before.starts_with('0')
}

/// The digits of a whole number whose thousands are parted, all by one sign.
fn ungrouped(text: &str) -> Option<String> {
    let Some(sign) = text.chars().find(|letter| !letter.is_ascii_digit()) else {
        return (!text.is_empty()).then(|| text.to_owned());
    };
    let mut groups = text.split(sign);
    let is_group = |group: &str| group.bytes().all(|each| each.is_ascii_digit());
    let first =
        groups.next().filter(|first| (1..=3).contains(&first.len()) && !first.starts_with('0'))?;
    let is_whole = is_group(first) && groups.all(|group| group.len() == 3 && is_group(group));
    is_whole.then(|| text.replace(sign, ""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_where_it_can_be_one_only() {
        for (text, number) in [
            ("2,633.50", "2633.50"),
            ("２６３３", "2633"),
            ("2 633,5", "2633.5"),
            ("2.633,5", "2633.5"),
            ("71,5", "71.5"),
            ("2,633", "2633"),
            ("0,125", "0.125"),
            ("1,234,567", "1234567"),
            ("-1 200", "-1200"),
            ("2633.5", "2633.5"),
            ("1.234.567", "1234567"),
        ] {
            assert_eq!(digits(text).as_deref(), Some(number), "{text}");
        }
        for text in
            ["2,63,3", "2,6333,1", "1,2,3", "2633元", "12 3", "", ",", "0,125,000", "1 23,5"]
        {
            assert_eq!(digits(text), None, "{text}");
        }
    }

    #[test]
    fn truths_are_read_in_both_languages() {
        for text in ["是", "有", "Y", "yes", "√", "TRUE", "１"] {
            assert_eq!(truth(text), Some(true), "{text}");
        }
        for text in ["否", "无", "N", "no", "×", "False", "0"] {
            assert_eq!(truth(text), Some(false), "{text}");
        }
        assert_eq!(truth("maybe"), None);
    }
}
