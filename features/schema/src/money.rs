//! Amounts in fen as text. Bank files, letters and stored refusals have these forms, so they never change.

/// `1234.50`
pub fn yuan(fen: i64) -> String {
    let sign = if fen < 0 { "-" } else { "" };
    format!("{sign}{}.{:02}", fen.unsigned_abs() / 100, fen.unsigned_abs() % 100)
}

/// As letters and policies write it: `50元`, `12.40元`.
pub fn chinese_yuan(fen: i64) -> String {
    format!("{}元", yuan(fen).trim_end_matches(".00"))
}

/// A message's field in fen, as screens show money: `¥1,234.50`.
pub fn screen_yuan(fen: &str) -> String {
    let Ok(fen) = fen.parse::<i64>() else { return fen.to_owned() };
    let mut text = with_commas(&yuan(fen));
    text.insert(usize::from(fen < 0), '¥');
    text
}

/// A decimal number with commas between its thousands.
pub fn with_commas(number: &str) -> String {
    let digits = usize::from(number.starts_with('-'))..number.find('.').unwrap_or(number.len());
    let mut text = number.to_owned();
    for at in digits.skip(1).rev().skip(2).step_by(3) {
        text.insert(at, ',');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_is_written_as_people_do() {
        assert_eq!([5_007, -1, 1_234_567_890_100].map(yuan), ["50.07", "-0.01", "12345678901.00"]);
        assert_eq!([5_000, 1_240, 0, -5].map(chinese_yuan), ["50元", "12.40元", "0元", "-0.05元"]);
        assert_eq!(
            ["123450", "-12345600", "?"].map(screen_yuan),
            ["¥1,234.50", "-¥123,456.00", "?"]
        );
        assert_eq!(["999", "1000000", ""].map(with_commas), ["999", "1,000,000", ""]);
    }
}
