//! Texts that others wrote, on their way to somebody's terminal or spreadsheet: there they stay texts.

use std::borrow::Cow;

/// East Asian spreadsheets also start a formula at these.
const WIDE_SIGNS: [char; 4] = ['＝', '＋', '－', '＠'];

/// What tells a terminal to do something, or turns the direction in which the rest of a line is read.
fn is_command(letter: char) -> bool {
    letter.is_control() || matches!(letter, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// For one line of a terminal.
pub(crate) fn on_a_line(text: &str) -> Cow<'_, str> {
    if !text.contains(is_command) {
        return Cow::Borrowed(text);
    }
    let shown = |letter: char| match letter {
        '\n' | '\r' | '\t' => ' ',
        letter if is_command(letter) => char::REPLACEMENT_CHARACTER,
        letter => letter,
    };
    Cow::Owned(text.chars().map(shown).collect())
}

/// The same for text that has lines of its own.
pub(crate) fn on_lines(text: &str) -> String {
    text.split('\n').map(on_a_line).collect::<Vec<_>>().join("\n")
}

/// For a cell that a spreadsheet may open: with an apostrophe before what would be a formula. A number is none.
pub(crate) fn in_a_cell(text: &str) -> Cow<'_, str> {
    let is_formula =
        schema::csv::is_formula(text) || text.trim_start_matches(' ').starts_with(WIDE_SIGNS);
    if is_formula && text.parse::<f64>().is_err() {
        return Cow::Owned(format!("'{text}"));
    }
    Cow::Borrowed(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_in_a_text_is_a_command_to_a_terminal() {
        for (text, shown) in [
            ("王 a|b", "王 a|b"),
            ("a\u{1b}[31mred\u{7}", "a\u{fffd}[31mred\u{fffd}"),
            ("two\r\nlines\tand", "two  lines and"),
            ("a\u{202e}b\u{2069}", "a\u{fffd}b\u{fffd}"),
        ] {
            assert_eq!(on_a_line(text), shown, "{text:?}");
        }
        assert_eq!(on_lines("a\u{1b}c\n\tb\n"), "a\u{fffd}c\n b\n");
    }

    #[test]
    fn a_formula_is_a_text_and_a_number_is_a_number() {
        for text in ["=1+1", "+a", "-a", "@a", "＝1", "\t=1", "  =1", "=HYPERLINK(\"x\")"] {
            assert_eq!(in_a_cell(text), format!("'{text}"));
        }
        for text in ["-5", "+1.5e3", "a=1", "", "1-1", "王"] {
            assert_eq!(in_a_cell(text), text);
        }
    }
}
