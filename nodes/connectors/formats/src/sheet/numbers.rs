//! Numbers as somebody's programs write them: `2,633.50`, `2.633,50`, `71,5`, `２６３３`.

/// What a comma between digits is in one file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Comma {
    /// It parts thousands.
    #[default]
    Thousands,
    /// It begins the decimals, and points part thousands.
    Decimals,
    /// The file does not say: `2,633` may be either.
    Open,
}

impl Comma {
    /// By the cells of the first rows. `2.633,50` and `2,633.50` leave no doubt. A lone `71,5` has decimals or,
    /// where commas do not hint at it, is a list.
    pub(super) fn of<'a>(cells: impl Iterator<Item = &'a str>, separator: Option<char>) -> Self {
        // Whether a cell was seen that says so, and one with both signs.
        let (mut decimals, mut thousands) = ([false; 2], [false; 2]);
        for cell in cells {
            let Some(parts) = Parts::of(&plain(cell)) else { continue };
            let has_both = parts.signs.contains(&',') && parts.signs.contains(&'.');
            match (parts.fits(','), parts.fits('.')) {
                (true, false) => decimals[usize::from(has_both)] = true,
                (false, true) => thousands[usize::from(has_both)] = true,
                _ => {}
            }
        }
        let ([decimals, sure_decimals], [thousands, sure_thousands]) = (decimals, thousands);
        if sure_decimals != sure_thousands {
            return if sure_decimals { Self::Decimals } else { Self::Thousands };
        }
        // Spreadsheets part cells by semicolons where a comma begins the decimals.
        let is_hint = separator == Some(';');
        let is_open = if is_hint { decimals == thousands } else { decimals && !thousands };
        if is_open {
            Self::Open
        } else if is_hint && decimals {
            Self::Decimals
        } else {
            Self::Thousands
        }
    }

    /// The number in plain digits with a point; none where the text is no number, or could be two.
    pub(super) fn read(self, text: &str) -> Option<String> {
        let text = plain(text);
        if let Some((number, power)) = text.split_once(['E', 'e']) {
            let number = self.read(number)?;
            let value: f64 = format!("{number}e{power}").parse().ok()?;
            return value.is_finite().then(|| value.to_string());
        }
        let parts = Parts::of(&text)?;
        let as_point = parts.fits('.').then(|| parts.join('.'));
        let as_comma = parts.fits(',').then(|| parts.join(','));
        match self {
            Self::Thousands => as_point,
            Self::Decimals => as_comma,
            // A point alone begins the decimals nearly everywhere.
            Self::Open if !text.contains(',') => as_point,
            Self::Open => match (as_point, as_comma) {
                (Some(one), Some(other)) if one != other => None,
                (one, other) => one.or(other),
            },
        }
    }
}

/// Half width, and without the spaces and apostrophes that part thousands.
fn plain(text: &str) -> String {
    let half = |letter: char| match letter {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        '\u{2212}' => '-',
        _ => letter,
    };
    let text: String = text.trim().chars().map(half).collect();
    let groups: Vec<&str> =
        text.split([' ', '\u{a0}', '\u{202f}', '\u{2009}', '\'', '’']).collect();
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    let middle = groups.get(1..groups.len().saturating_sub(1)).unwrap_or_default();
    let is_parted = groups.len() > 1
        && groups[0].trim_start_matches(['-', '+']).len() <= 3
        && middle.iter().all(|group| group.len() == 3 && is_digits(group))
        && groups.last().is_some_and(|last| last.get(..3).is_some_and(is_digits))
        && groups
            .last()
            .is_some_and(|last| last.as_bytes().get(3).is_none_or(|b| b",.".contains(b)));
    if is_parted { groups.concat() } else { text }
}

/// A sign, and digits with commas and points between them.
struct Parts {
    sign: &'static str,
    digits: Vec<String>,
    signs: Vec<char>,
}

impl Parts {
    fn of(text: &str) -> Option<Self> {
        let (sign, rest) = match text.strip_prefix('-') {
            Some(rest) => ("-", rest),
            None => ("", text.strip_prefix('+').unwrap_or(text)),
        };
        let is_part = |letter: char| letter.is_ascii_digit() || [',', '.'].contains(&letter);
        if !rest.chars().all(is_part) || !rest.contains(|letter: char| letter.is_ascii_digit()) {
            return None;
        }
        let digits = rest.split([',', '.']).map(str::to_owned).collect();
        let signs = rest.chars().filter(|letter| !letter.is_ascii_digit()).collect();
        Some(Self { sign, digits, signs })
    }

    /// Whether this letter can begin the decimals, and the other one part thousands.
    fn fits(&self, point: char) -> bool {
        let whole = self.signs.iter().position(|sign| *sign == point).unwrap_or(self.signs.len());
        let groups = self.digits.get(1..=whole).unwrap_or_default();
        // No thousands begin with a zero: `0.125` has decimals.
        let first = self.digits.first().filter(|first| !first.starts_with('0'));
        let first = first.map_or(0, String::len);
        self.signs.len() <= whole + 1
            && (groups.is_empty()
                || (1..=3).contains(&first) && groups.iter().all(|group| group.len() == 3))
    }

    fn join(&self, point: char) -> String {
        let has_decimals = self.signs.last() == Some(&point);
        let (whole, decimals) = self.digits.split_at(self.digits.len() - usize::from(has_decimals));
        let whole = whole.concat();
        let whole = if whole.is_empty() { "0" } else { &whole };
        match decimals.first().filter(|decimals| !decimals.is_empty()) {
            Some(decimals) => format!("{}{whole}.{decimals}", self.sign),
            None => format!("{}{whole}", self.sign),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(comma: Comma, text: &str) -> String {
        comma.read(text).unwrap_or_else(|| "none".to_owned())
    }

    #[test]
    fn a_number_is_read_as_its_file_writes_it() {
        for (text, thousands, decimals, open) in [
            ("2633.5", "2633.5", "none", "2633.5"),
            ("2,633.50", "2633.50", "none", "2633.50"),
            ("2.633,50", "none", "2633.50", "2633.50"),
            ("2,633", "2633", "2.633", "none"),
            ("71,5", "none", "71.5", "71.5"),
            ("1,234,567", "1234567", "none", "1234567"),
            ("２６３３.５", "2633.5", "none", "2633.5"),
            ("-1 234 567,5", "none", "-1234567.5", "-1234567.5"),
            ("12'345.5", "12345.5", "none", "12345.5"),
            ("007", "007", "007", "007"),
            (".5", "0.5", "none", "0.5"),
            ("1.5E+3", "1500", "none", "1500"),
            ("12 34", "none", "none", "none"),
            ("12,34,56", "none", "none", "none"),
            ("2633元", "none", "none", "none"),
            ("1.2.3", "none", "none", "none"),
            ("-", "none", "none", "none"),
            ("", "none", "none", "none"),
        ] {
            let said =
                [Comma::Thousands, Comma::Decimals, Comma::Open].map(|comma| read(comma, text));
            assert_eq!(said, [thousands, decimals, open], "{text}");
        }
    }

    #[test]
    fn the_first_rows_say_what_a_comma_is() {
        let of = |cells: &[&str], separator| Comma::of(cells.iter().copied(), Some(separator));
        assert_eq!(of(&["3", "71,5", "2,633"], ';'), Comma::Decimals);
        assert_eq!(of(&["3", "2,633"], ','), Comma::Thousands);
        assert_eq!(of(&["3", "2,633"], ';'), Comma::Open);
        assert_eq!(of(&["7.25", "2,633"], ';'), Comma::Thousands);
        assert_eq!(of(&["7.25", "7,25"], ';'), Comma::Open);
        assert_eq!(of(&["7.25", "10,11"], ','), Comma::Thousands);
        assert_eq!(of(&["2,633.50", "10,11"], ';'), Comma::Thousands);
        assert_eq!(of(&["2.633,50", "7.25"], '\t'), Comma::Decimals);
        assert_eq!(of(&["10,11", "2,633"], ','), Comma::Open);
        assert_eq!(of(&["0.125", "0.250"], ';'), Comma::Thousands);
        assert_eq!(of(&["2026.11.30", "a,b"], ','), Comma::Thousands);
    }
}
