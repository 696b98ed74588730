//! Citizen numbers (GB 11643-1999), and the documents of people without one.

use super::{compact, is_digits};
use crate::calendar::{Day, days_in_month};
use crate::text::{Text, values};

/// Why a text is no citizen number. It never repeats the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(*self))]
pub enum NumberError {
    Form,
    Birth,
    CheckDigit,
}

impl From<NumberError> for Text {
    fn from(error: NumberError) -> Self {
        match error {
            NumberError::Form => values::citizen_number_form(),
            NumberError::Birth => values::citizen_number_birth(),
            NumberError::CheckDigit => values::citizen_number_check_digit(),
        }
    }
}

/// The check character of the first 17 digits, by ISO 7064 MOD 11-2.
pub fn check_digit(digits: &str) -> char {
    let digits = digits.chars().take(17).filter_map(|digit| digit.to_digit(10));
    let sum = digits.fold(0, |sum, digit| (sum + digit) * 2 % 11);
    char::from_digit((12 - sum) % 11, 10).unwrap_or('X')
}

/// The day that follows the region code.
pub(super) fn birth_in(number: &str) -> Option<Day> {
    let date: i64 = number.get(6..14)?.parse().ok()?;
    let (year, month, day) = (date / 10_000, (date / 100 % 100) as u8, (date % 100) as u8);
    let is_valid = (1880..2100).contains(&year)
        && (1..=12).contains(&month)
        && (1..=days_in_month(year, month)).contains(&day);
    is_valid.then(|| Day::new(year, month, day))
}

/// A valid number. Its region is not checked, because numbers outlive region codes.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("CitizenNumber {{ .. }}")]
pub struct CitizenNumber {
    text: String,
}

/// The type and level that end a 残疾证号, before `B` and a count if the card was reissued.
fn split_certificate(text: &str) -> Option<(&str, (u8, u8))> {
    let (first, reissue) = text.split_once('B').unwrap_or((text, ""));
    let [number @ .., kind @ b'1'..=b'7', level @ b'1'..=b'4'] = first.as_bytes() else {
        return None;
    };
    // 17 digits are more often a number that lost one than the certificate of an old number.
    let has_number = number.len() == 18 || (number.len() == 15 && birth_in(first).is_none());
    (has_number && reissue.len() <= 2 && is_digits(reissue))
        .then(|| (&first[..number.len()], (kind - b'0', level - b'0')))
}

impl CitizenNumber {
    /// Reads 18 characters, the 15 digits of before 1999, or a 残疾证号.
    pub fn parse(text: &str) -> Result<Self, NumberError> {
        let text = compact(text);
        let text = split_certificate(&text).map_or(text.as_str(), |(number, _)| number);
        let text = match text.len() {
            15 if is_digits(text) => {
                let digits = format!("{}19{}", &text[..6], &text[6..]);
                format!("{digits}{}", check_digit(&digits))
            }
            18 if is_digits(text.strip_suffix('X').unwrap_or(text)) => text.to_owned(),
            _ => return Err(NumberError::Form),
        };
        birth_in(&text).ok_or(NumberError::Birth)?;
        if !text.ends_with(check_digit(&text)) {
            return Err(NumberError::CheckDigit);
        }
        Ok(Self { text })
    }

    /// The type (1 to 7) and the level (1 to 4) of disability in a 残疾证号.
    pub fn disability(certificate: &str) -> Option<(u8, u8)> {
        split_certificate(&compact(certificate)).map(|(_, disability)| disability)
    }

    /// 18 characters, with a capital `X`.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// `YYYY-MM-DD`.
    pub fn birth_text(&self) -> String {
        format!("{}-{}-{}", &self.text[6..10], &self.text[10..12], &self.text[12..14])
    }

    pub fn is_female(&self) -> bool {
        self.text[16..].starts_with(['0', '2', '4', '6', '8'])
    }
}

/// Whether a column holds the key of a person or a household.
pub fn is_pseudonym_column(column: &str) -> bool {
    (column.ends_with("_key") && column != "row_key") || column == "household_id"
}

/// Refuses a citizen number in such a column, because keys are stored in clear.
pub fn check_pseudonym(column: &str, key: &str) -> Result<(), Text> {
    let is_number = |text: &str| CitizenNumber::parse(text).is_ok();
    // Within a key, only a number with a check digit counts: others may be chance.
    let mut runs = key.split(|it: char| !it.is_ascii_digit() && !matches!(it, 'X' | 'x'));
    if key.len() >= 15
        && is_pseudonym_column(column)
        && (is_number(key) || runs.any(|run| run.len() == 18 && is_number(run)))
    {
        return Err(values::key_is_citizen_number(column));
    }
    Ok(())
}

/// A number that identifies one person.
#[derive(Clone, PartialEq, Eq)]
pub enum Document {
    Citizen(CitizenNumber),
    /// A passport, a travel permit, a military card or the like.
    Other(String),
}

impl std::fmt::Debug for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Document").finish_non_exhaustive()
    }
}

impl Document {
    /// A citizen number, or a number that begins with a letter and so cannot be a mistyped one.
    pub fn parse(text: &str) -> Result<Self, NumberError> {
        CitizenNumber::parse(text).map(Self::Citizen).or_else(|error| {
            let has_prefix = |it: &Self| it.as_str().starts_with(char::is_alphabetic);
            Self::other(text).filter(has_prefix).ok_or(error)
        })
    }

    /// For a number that is stated to be of another document. It may be all digits, as a 台胞证 is.
    pub fn other(text: &str) -> Option<Self> {
        let text = compact(text);
        let digits = text.chars().filter(char::is_ascii_digit).count();
        let is_number = (5..=13).contains(&digits)
            && text.chars().count() <= digits + 6
            && text.chars().all(char::is_alphanumeric);
        is_number.then_some(Self::Other(text))
    }

    /// A valid document of any kind, from the spelling that the vault keeps.
    pub fn from_stored(text: &str) -> Option<Self> {
        Self::parse(text).ok().or_else(|| Self::other(text))
    }

    pub fn as_str(&self) -> &str {
        match self {
            Self::Citizen(number) => number.as_str(),
            Self::Other(text) => text,
        }
    }
}
