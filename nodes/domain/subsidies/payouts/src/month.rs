//! A month of the calendar.

use crate::csv::push_number;
use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// Months since the year 0. Written as `2027-03`.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    derive_more::Display,
)]
#[display("{}", self.text())]
pub struct Month(u16);

impl Month {
    /// `month` from 1 to 12, years from 1 to 5,000.
    pub fn new(year: u16, month: u16) -> Option<Self> {
        let is_month = (1..=5_000).contains(&year) && (1..=12).contains(&month);
        is_month.then(|| Self(year * 12 + month - 1))
    }

    pub fn year(self) -> u16 {
        self.0 / 12
    }

    /// 1 for January.
    pub fn number(self) -> u16 {
        self.0 % 12 + 1
    }

    /// So many months later.
    #[must_use]
    pub fn plus(self, months: u16) -> Self {
        Self(self.0.saturating_add(months))
    }

    pub(crate) fn text(self) -> String {
        let mut text = String::with_capacity(7);
        self.push_to(&mut text);
        text
    }

    pub(crate) fn push_to(self, out: &mut String) {
        push_number(out, u64::from(self.year()), 4);
        out.push('-');
        push_number(out, u64::from(self.0 % 12 + 1), 2);
    }

    /// How many months it is after an earlier one.
    pub fn since(self, earlier: Self) -> Option<u16> {
        self.0.checked_sub(earlier.0)
    }
}

impl From<Month> for schema::Text {
    fn from(month: Month) -> Self {
        month.to_string().into()
    }
}

impl FromStr for Month {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let digits = |part: &str, count| {
            let is_number = part.len() == count && part.bytes().all(|byte| byte.is_ascii_digit());
            is_number.then(|| part.parse().ok()).flatten()
        };
        let parts = text.split_once('-');
        let read = parts.and_then(|(year, month)| Self::new(digits(year, 4)?, digits(month, 2)?));
        read.ok_or_else(|| format!("{text:?} is no month: write it as 2027-03"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_month_reads_back() {
        for text in ["2027-01", "2026-12", "0001-01"] {
            assert_eq!(text.parse::<Month>().unwrap().to_string(), text);
        }
        for text in ["2027-13", "2027-00", "27-01", "2027-1", "2027/01", "+027-01", ""] {
            assert!(text.parse::<Month>().is_err(), "{text}");
        }
        let month: Month = "2026-12".parse().unwrap();
        assert_eq!(month.plus(1).to_string(), "2027-01");
    }
}
