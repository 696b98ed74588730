//! Words as they are compared, whatever typed them.

/// Letters without a width that copying from pages and documents brings along.
fn is_invisible(letter: char) -> bool {
    matches!(letter,
        '\u{ad}' | '\u{61c}' | '\u{180e}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}'
        | '\u{2060}'..='\u{2064}' | '\u{2066}'..='\u{206f}' | '\u{feff}' | '\u{fff9}'..='\u{fffb}')
        || letter.is_control() && !letter.is_whitespace()
}

/// A full-width letter, digit or sign as an ordinary keyboard writes it.
fn half_width(letter: char) -> char {
    match letter {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        '\u{3000}' | '\u{a0}' => ' ',
        other => other,
    }
}

/// Such a text has nothing invisible and nothing of full width, and most cells of a load are such.
fn is_printable_ascii(text: &str) -> bool {
    text.bytes().all(|byte| matches!(byte, b' '..=b'~'))
}

/// A text without invisible letters and without spaces around it.
pub fn clean(text: &str) -> String {
    if is_printable_ascii(text) {
        return text.trim_ascii().to_owned();
    }
    let seen: String = text.chars().filter(|letter| !is_invisible(*letter)).collect();
    seen.trim().to_owned()
}

/// A word as it is compared: without invisible letters and spaces around it, full width as half width, small
/// letters.
pub fn plain(word: &str) -> String {
    if is_printable_ascii(word) {
        return word.trim_ascii().to_ascii_lowercase();
    }
    let seen = word.chars().filter(|letter| !is_invisible(*letter)).map(half_width);
    let small: String = seen.flat_map(char::to_lowercase).collect();
    small.trim().to_owned()
}

/// Yes or no, as forms and lists write them.
pub fn truth(word: &str) -> Option<bool> {
    const YES: [&str; 12] = ["true", "1", "是", "有", "对", "y", "yes", "t", "√", "✓", "✔", "☑"];
    const NO: [&str; 12] =
        ["false", "0", "否", "无", "不是", "没有", "n", "no", "f", "×", "✗", "✘"];
    let word = plain(word);
    let is_yes = YES.contains(&word.as_str());
    (is_yes || NO.contains(&word.as_str())).then_some(is_yes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_typed_a_word_it_is_the_same() {
        for word in ["alone", " Alone ", "ＡＬＯＮＥ", "al\u{200b}one\u{feff}", "\u{3000}alone\t"]
        {
            assert_eq!(plain(word), "alone", "{word:?}");
        }
        assert_eq!(clean("\u{200b} 王 Ａ\n"), "王 Ａ");
    }
}
