//! Refusals, and what holds for every short text.

use crate::messages;
use schema::text::shared;
use schema::{Refusal, Text};

pub(crate) const NAME_BYTES_MAX: usize = 64;
/// Of titles, labels, purposes and keys of residents.
pub(crate) const TEXT_BYTES_MAX: usize = 128;
/// Of what somebody types in an emergency, or says of one.
pub const REASON_BYTES_MAX: usize = 1_000;

/// What machines and nobody in particular are called: no account has such a name.
const RESERVED: [&str; 5] = ["anonymous", "hearth", "machine", "node", "system"];

pub(crate) fn invalid<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::invalid(said))
}

pub(crate) fn refuse<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::precondition(said))
}

pub(crate) fn missing<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::not_found(said))
}

pub(crate) fn full<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::exhausted(said))
}

/// One line of text that may be empty.
pub(crate) fn line(what: &str, text: &str, bytes_max: usize) -> Result<(), Refusal> {
    if text.len() > bytes_max {
        return invalid(shared::text_too_long(what, bytes_max, text.len()));
    }
    if text.chars().any(char::is_control) {
        return invalid(format!("{what} is one line of text, without control characters"));
    }
    Ok(())
}

/// One line of text that says something.
pub(crate) fn word(what: &str, text: &str) -> Result<(), Refusal> {
    if text.trim().is_empty() {
        return invalid(format!("{what} is empty"));
    }
    line(what, text, TEXT_BYTES_MAX)
}

/// The name of an account or a role: it stands in headers, commands and certificates.
pub(crate) fn name(what: &str, name: &str) -> Result<(), Refusal> {
    let may_stand = |letter: char| {
        letter.is_ascii_lowercase() || letter.is_ascii_digit() || "._-@".contains(letter)
    };
    let begins_well = name.starts_with(|letter: char| letter.is_ascii_alphanumeric());
    if name.len() > NAME_BYTES_MAX || !begins_well || !name.chars().all(may_stand) {
        return invalid(messages::account_name_invalid(what, name, NAME_BYTES_MAX));
    }
    if RESERVED.contains(&name) {
        return invalid(messages::account_name_reserved(what, name));
    }
    Ok(())
}

/// Whether an account may have this name.
pub fn is_account_name(text: &str) -> bool {
    name("account", text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_fit_everywhere_and_machines_keep_theirs() {
        for good in ["wang", "w.li-2@bureau", "7"] {
            assert_eq!(name("account", good), Ok(()), "{good}");
        }
        let long = "x".repeat(NAME_BYTES_MAX + 1);
        for bad in ["", "Wang", "王芳", "-x", "a b", "a/b", "hearth", "anonymous", &long] {
            assert!(name("account", bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_text_is_one_line() {
        assert!(word("label", " ").unwrap_err().to_string().contains("label is empty"));
        assert!(word("label", "a\nb").is_err() && word("label", &"字".repeat(43)).is_err());
        assert_eq!(word("label", "报表 7"), Ok(()));
    }
}
