//! What a caller is told who sees a part of the data, when a statement fails on a row: the kind of the error and
//! what helps, no value.

use crate::Error;

const ADVICE: [(&str, &str); 4] = [
    (
        "Conversion",
        "a value cannot be read as the type that is asked for; TRY_CAST gives NULL there",
    ),
    ("Out of Range", "a number is too large for its type; cast it to DOUBLE, or to DECIMAL(38, 0)"),
    (
        "Invalid Input",
        "a function was given a value that it does not take; TRY(...) gives NULL there",
    ),
    ("Constraint", "a value is not what the statement asks for"),
];
/// Errors about the statement's own words.
const ABOUT_WORDS: [&str; 4] = ["Binder", "Catalog", "Parser", "Not implemented"];

/// The error of a statement that had begun.
pub(in crate::database) fn without_values(error: Error) -> Error {
    if let Error::Lake(error) = &error {
        // A statement can raise the same text by `error()`, with a value in it.
        let detail = "a sealed month cannot be read; `hearth lake verify` names the cause";
        return error.fault.with(detail.to_owned()).into();
    }
    let Error::Query(text) = &error else { return error };
    let Some((kind, _)) = text.split_once(" Error: ") else {
        // Of a sum the number itself is named.
        return match text.split_once(" is beyond whole numbers") {
            Some((_, rest)) => Error::Query(format!("a sum is beyond whole numbers{rest}")),
            None => error,
        };
    };
    if ABOUT_WORDS.contains(&kind) {
        return error;
    }
    let known = ADVICE.iter().find(|(each, _)| *each == kind);
    let advice =
        known.map_or("the statement fails on a row; TRY(...) gives NULL there", |(_, it)| it);
    Error::Query(format!("{kind} Error: {advice}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_no_value() {
        let told = |text: &str| without_values(Error::Query(text.to_owned())).to_string();
        let said = told("Conversion Error: Could not convert string '王秀英' to INT32");
        assert!(said.starts_with("Conversion Error: ") && !said.contains('王'), "{said}");
        let said = told("Invalid Error: secret");
        assert!(said.starts_with("Invalid Error: ") && !said.contains("secret"), "{said}");
        let words = "Binder Error: Referenced column \"sx\" not found in FROM clause!";
        assert_eq!(told(words), words);
        let said =
            told("92233720368547758070 is beyond whole numbers of 64 bits; cast it to DOUBLE");
        assert_eq!(said, "a sum is beyond whole numbers of 64 bits; cast it to DOUBLE");
        assert!(matches!(without_values(Error::Cancelled), Error::Cancelled));
    }
}
