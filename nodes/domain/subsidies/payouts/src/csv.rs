//! Lines of CSV, written so that no program runs what stands in them.

pub(crate) fn push_row(
    out: &mut String,
    cells: impl Iterator<Item = impl AsRef<str>>,
    separator: char,
) {
    for (at, cell) in cells.enumerate() {
        out.extend((at > 0).then_some(separator));
        out.push_str(&schema::csv::text_cell(cell.as_ref(), separator));
    }
    out.push_str("\r\n");
}

/// A number of at least so many digits. Files and rows have millions of them.
pub(crate) fn push_number(out: &mut String, mut number: u64, digits: usize) {
    let (mut text, mut at) = ([b'0'; 20], 20);
    while number > 0 || at > 20 - digits {
        at -= 1;
        text[at] = b'0' + (number % 10) as u8;
        number /= 10;
    }
    // Digits alone are always UTF-8.
    out.push_str(std::str::from_utf8(&text[at..]).unwrap_or_default());
}

/// `50`, `50.5` or `50.00` yuan in fen.
pub fn fen_of(yuan: &str) -> Option<i64> {
    let (whole, part) = yuan.split_once('.').unwrap_or((yuan, "0"));
    let is_digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if !is_digits(whole) || !is_digits(part) || part.len() > 2 {
        return None;
    }
    let part = part.parse::<i64>().ok()? * if part.len() == 1 { 10 } else { 1 };
    whole.parse::<i64>().ok()?.checked_mul(100)?.checked_add(part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_and_a_formula_is_text() {
        let cells = ["a", "b,c", "say \"it\"", "two\nlines", "", "=1+1"];
        let mut line = String::new();
        push_row(&mut line, cells.iter(), ',');
        assert_eq!(line, "a,\"b,c\",\"say \"\"it\"\"\",\"two\nlines\",,\"'=1+1\"\r\n");
    }

    #[test]
    fn yuan_are_exact() {
        for (text, fen) in
            [("0.07", 7), ("50", 5_000), ("50.5", 5_050), ("1234567.89", 123_456_789)]
        {
            assert_eq!(fen_of(text), Some(fen));
        }
        for text in ["", "1.", ".5", "1.005", "-1", "+1", "1e2", "1,000", "92233720368547759"] {
            assert_eq!(fen_of(text), None, "{text}");
        }
    }
}
