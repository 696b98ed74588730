//! Words as people's programs write them: `12` comes back from pandas as `12.0`, `Front` as `front` or `Ｆront`.

use std::collections::{BTreeMap, BTreeSet};

/// What programs write where nothing was measured or named.
const NOTHING: [&str; 9] = ["null", "nan", "na", "n/a", "#n/a", "none", "nil", "<na>", "\\n"];

/// Words that a mapping knows. Each is found as it is written, or else by what it is compared by.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Words {
    written: BTreeSet<String>,
    /// The first word that compares so; nothing where two of them mean different things.
    by_plain: BTreeMap<String, Option<String>>,
}

impl Words {
    /// Adds a word; says which one compares the same.
    pub(super) fn add(&mut self, word: &str) -> Option<String> {
        self.written.insert(word.to_owned());
        let same = self.by_plain.entry(plain(word)).or_insert_with(|| Some(word.to_owned()));
        same.clone().filter(|same| same != word)
    }

    pub(super) fn add_all(&mut self, other: &Self) {
        for word in &other.written {
            self.add(word);
        }
    }

    /// Words that compare like this one are found only as they are written.
    pub(super) fn keep_apart(&mut self, word: &str) {
        self.by_plain.insert(plain(word), None);
    }

    /// The known word that a text means, as the mapping writes it.
    pub(super) fn known(&self, text: &str) -> Option<&str> {
        match self.written.get(text) {
            Some(word) => Some(word),
            None => self.by_plain.get(&plain(text))?.as_deref(),
        }
    }
}

/// Half width, small letters, without invisible letters and spaces around; a number without the zeros that
/// say nothing.
pub(super) fn plain(word: &str) -> String {
    let word = half_width(word).to_lowercase();
    let (sign, number) = word.strip_prefix('-').map_or(("", word.as_str()), |rest| ("-", rest));
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if whole.is_empty() || !is_digits(whole) || !is_digits(fraction) {
        return word;
    }
    let whole = whole.trim_start_matches('0');
    let whole = if whole.is_empty() { "0" } else { whole };
    match fraction.trim_end_matches('0') {
        "" => format!("{sign}{whole}"),
        fraction => format!("{sign}{whole}.{fraction}"),
    }
}

/// Letters of full width as those that stand on every keyboard, without invisible ones and spaces around.
pub(super) fn half_width(text: &str) -> String {
    if text.is_ascii() {
        return text.trim().to_owned();
    }
    let letters = text.chars().filter_map(|letter| match letter {
        '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}' => None,
        '\u{3000}' | '\u{a0}' => Some(' '),
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(letter) - 0xfee0),
        _ => Some(letter),
    });
    letters.collect::<String>().trim().to_owned()
}

/// `12` for `12.0`, as tables write whole numbers in a column with an empty cell.
pub(super) fn whole(text: &str) -> &str {
    let whole = text.strip_suffix(".0").filter(|whole| !whole.is_empty());
    whole.filter(|whole| whole.bytes().all(|byte| byte.is_ascii_digit())).unwrap_or(text)
}

pub(super) fn is_nothing(text: &str) -> bool {
    NOTHING.iter().any(|word| word.eq_ignore_ascii_case(text))
}

/// Without what keeps a spreadsheet from taking a name for a number: `="0012"`, `'0012`.
pub(super) fn unguarded(text: &str) -> &str {
    let quoted = text.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"'));
    quoted.or_else(|| text.strip_prefix('\'')).filter(|name| !name.is_empty()).unwrap_or(text)
}

/// Whether a spreadsheet took a long name for a number and kept its first digits: `1.23457E+15`. Many names
/// become one so.
pub(super) fn is_rounded(text: &str) -> bool {
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let Some((number, exponent)) = text.split_once("E+").or_else(|| text.split_once("e+")) else {
        return false;
    };
    number.split('.').all(is_digits) && is_digits(exponent)
}

/// A finite number. Where cells do not stand between commas, a comma may begin the decimals; the `delimiter`
/// is nothing for JSON and for cells between spaces.
pub(super) fn number(text: &str, delimiter: Option<char>) -> Result<f64, String> {
    let half = half_width(text);
    let found = half.parse::<f64>().or_else(|error| match delimiter {
        Some(',') => Err(error),
        _ => with_point(&half).parse::<f64>(),
    });
    match found {
        _ if is_nothing(&half) || half == "-" => {
            Err(format!("{text:?} is no value: nothing was measured"))
        }
        Ok(_) if delimiter != Some(';') && is_unclear(&half) => Err(format!(
            "{text:?} may be a thousand times as much: write it with a point, or without the comma"
        )),
        Ok(number) if number.is_finite() => Ok(number),
        _ => Err(format!("{text:?} is not a number")),
    }
}

/// `1234.5` for `1.234,5`, `1,234.5` and `1234,5`; what is no such number stays none.
fn with_point(text: &str) -> String {
    let Some(at) = text.rfind([',', '.']) else { return text.to_owned() };
    let (whole, fraction) = (&text[..at], &text[at + 1..]);
    let mut groups = whole.trim_start_matches(['-', '+']).split([',', '.']);
    let is_first = groups.next().is_some_and(|first| (1..=3).contains(&first.len()));
    let is_grouped = whole.contains([',', '.']);
    // Marks of thousands are all the same, and not that of the decimals.
    let is_mixed = whole.contains(&text[at..=at]) || (whole.contains(',') && whole.contains('.'));
    if is_grouped && (is_mixed || !is_first || !groups.all(|group| group.len() == 3)) {
        return text.to_owned();
    }
    format!("{}.{fraction}", whole.replace([',', '.'], ""))
}

/// `1,234` is one and a little in Germany, and more than a thousand in England.
fn is_unclear(text: &str) -> bool {
    let Some((whole, fraction)) = text.trim_start_matches(['-', '+']).split_once(',') else {
        return false;
    };
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    fraction.len() == 3
        && is_digits(fraction)
        && (1..=3).contains(&whole.len())
        && is_digits(whole)
        && !whole.starts_with('0')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_is_found_as_it_is_written_or_else_as_it_compares() {
        let mut words = Words::default();
        for word in ["12", "Front", "ON", "0"] {
            assert_eq!(words.add(word), None, "{word}");
        }
        for (text, word) in [
            ("12", "12"),
            ("12.0", "12"),
            ("012", "12"),
            ("１２", "12"),
            ("front", "Front"),
            (" FRONT\u{200b}", "Front"),
            ("0.00", "0"),
        ] {
            assert_eq!(words.known(text), Some(word), "{text:?}");
        }
        for text in ["12.5", "120", "1 2", "-12", "fron", ""] {
            assert_eq!(words.known(text), None, "{text:?}");
        }
        assert_eq!(words.add("on").as_deref(), Some("ON"));
        assert_eq!((words.known("on"), words.known("On")), (Some("on"), Some("ON")));
        words.keep_apart("on");
        assert_eq!((words.known("on"), words.known("On")), (Some("on"), None));
    }

    #[test]
    fn only_whole_numbers_lose_their_decimal() {
        let found = ["12.0", "0.0", "12.5", "12.00", "1.2.0", "v2.0", ".0"].map(whole);
        assert_eq!(found, ["12", "0", "12.5", "12.00", "1.2.0", "v2.0", ".0"]);
    }

    #[test]
    fn names_that_were_in_a_spreadsheet_are_cleaned_or_known_as_lost() {
        let found = ["=\"0012\"", "'0012", "0012", "'", "=\"\""].map(unguarded);
        assert_eq!(found, ["0012", "0012", "0012", "'", "=\"\""]);
        assert!(["1.23457E+15", "1e+15"].iter().all(|text| is_rounded(text)));
        assert!(!["12", "E+1", "plugE+1", "1.2E+", "1.5"].iter().any(|text| is_rounded(text)));
    }

    #[test]
    fn numbers_are_read_with_the_comma_of_their_file() {
        for (text, delimiter, want) in [
            ("21.5", Some(','), 21.5),
            ("２１.５", Some(','), 21.5),
            ("1e3", Some(','), 1_000.0),
            ("21,5", Some(';'), 21.5),
            ("-0,125", Some('\t'), -0.125),
            ("1,234", Some(';'), 1.234),
            ("1.234,5", None, 1_234.5),
            ("1,234.5", Some('\t'), 1_234.5),
            ("1.234.567,5", Some(';'), 1_234_567.5),
        ] {
            let read = number(text, delimiter).unwrap();
            assert!((read - want).abs() < 1e-9, "{text}: {read}");
        }
        for (text, delimiter, said) in [
            ("21,5", Some(','), "not a number"),
            ("1,234", Some('\t'), "a thousand times"),
            ("1,2,3", Some(';'), "not a number"),
            ("1,23.4", Some(';'), "not a number"),
            ("12:30", Some(';'), "not a number"),
            ("inf", None, "not a number"),
            ("NULL", Some(','), "no value"),
            ("NaN", Some(','), "no value"),
            ("-", Some(';'), "no value"),
        ] {
            let reason = number(text, delimiter).unwrap_err();
            assert!(reason.contains(said), "{text}: {reason}");
        }
    }
}
