//! A text as the number that windows aggregate.

use sha2::{Digest as _, Sha256};

/// The unit of a declared kind whose events carry a text.
pub const UNIT: &str = "category";
/// The attribute with that text.
pub const ATTRIBUTE: &str = "text";
const CODES: u64 = 1_000_000_000;

/// Series and recorded events hold it, so it must not change.
pub fn code(text: &str) -> f64 {
    let digest = Sha256::digest(text);
    (u64::from_be_bytes(std::array::from_fn(|at| digest[at])) % CODES) as f64
}

/// [`code`] of an SQL expression.
pub fn code_sql(text: &str) -> String {
    format!("CAST(CAST('0x' || left(sha256({text}), 16) AS UBIGINT) % {CODES} AS DOUBLE)")
}

/// The text of the literal that `source` begins with, and what follows it. As in SQL, `''` is a quote.
pub fn take_literal(source: &str) -> Option<(String, &str)> {
    let (mut text, mut rest) = (String::new(), source.strip_prefix('\'')?);
    loop {
        let (part, after) = rest.split_once('\'')?;
        text.push_str(part);
        let Some(next) = after.strip_prefix('\'') else { return Some((text, after)) };
        text.push('\'');
        rest = next;
    }
}

/// Replaces each literal by its code. `None` if one is not closed.
pub fn with_codes(mut source: &str) -> Option<String> {
    let mut replaced = String::new();
    while let Some(at) = source.find('\'') {
        let (text, rest) = take_literal(&source[at..])?;
        replaced.extend([&source[..at], code(&text).to_string().as_str()]);
        source = rest;
    }
    Some(replaced + source)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_keeps_the_code_that_is_stored() {
        assert_eq!(with_codes("value == 'FR'").unwrap(), "value == 789497215");
        assert_eq!(take_literal("'it''s' and"), Some(("it's".to_owned(), " and")));
        assert_eq!(with_codes("value == 'FR"), None);
    }
}
