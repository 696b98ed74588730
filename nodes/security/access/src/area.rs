//! For which part of the district somebody works.

use crate::check::invalid;
use schema::Refusal;
use schema::regions::Hierarchy;
use serde::{Deserialize, Serialize};

const PREFIXES_MAX: usize = 64;
/// The word for the whole district.
const ALL: &str = "all";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{}", self.prefixes().map_or_else(|| ALL.to_owned(), |regions| regions.join(",")))]
pub enum Area {
    Whole,
    /// Beginnings of twelve-digit region codes, in order and none within another.
    Within(Vec<String>),
}

impl Area {
    /// `all`, or beginnings of region codes with commas between them.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        if text.trim() == ALL {
            return Ok(Self::Whole);
        }
        Self::within(text.split(',').map(str::trim))
    }

    pub fn within<T: Into<String>>(prefixes: impl IntoIterator<Item = T>) -> Result<Self, Refusal> {
        let mut prefixes: Vec<String> = prefixes.into_iter().map(Into::into).collect();
        prefixes.sort();
        let mut kept: Vec<String> = Vec::new();
        for prefix in prefixes {
            let is_digits = prefix.bytes().all(|byte| byte.is_ascii_digit());
            if !is_digits || !(2..=12).contains(&prefix.len()) {
                return invalid(format!(
                    "{prefix:?} begins no region code: write 2 to 12 digits, as 110105001, or {ALL}"
                ));
            }
            if kept.last().is_none_or(|last| !prefix.starts_with(last.as_str())) {
                kept.push(prefix);
            }
        }
        if kept.is_empty() || kept.len() > PREFIXES_MAX {
            return invalid(format!("an area is {ALL}, or 1 to {PREFIXES_MAX} regions"));
        }
        Ok(Self::Within(kept))
    }

    /// The same area in its one form.
    pub(crate) fn settled(&self) -> Result<Self, Refusal> {
        match self {
            Self::Whole => Ok(Self::Whole),
            Self::Within(prefixes) => Self::within(prefixes.iter().cloned()),
        }
    }

    /// Whether a region lies in it, by its twelve-digit code. What has no region is in the whole district only.
    pub fn has(&self, code12: &str, regions: &Hierarchy) -> bool {
        let is_in = |prefix: &String| regions.contains(prefix, code12);
        self.prefixes().is_none_or(|prefixes| prefixes.iter().any(is_in))
    }

    /// Whether all of another area lies in this one.
    pub(crate) fn contains(&self, other: &Self, regions: &Hierarchy) -> bool {
        other
            .prefixes()
            .map_or(*self == Self::Whole, |all| all.iter().all(|prefix| self.has(prefix, regions)))
    }

    /// Nothing for the whole district.
    pub fn prefixes(&self) -> Option<&[String]> {
        match self {
            Self::Whole => None,
            Self::Within(prefixes) => Some(prefixes),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_area_has_the_regions_that_begin_like_it() {
        let area = Area::parse("110105002, 110105001001,110105001,110105002").unwrap();
        assert_eq!(area.to_string(), "110105001,110105002");
        let has = |code| area.has(code, &Hierarchy::BY_DIGITS);
        assert!(has("110105001007") && !has("110105003001") && !has(""));
        let whole = Area::parse(" all").unwrap();
        assert!(whole.has("", &Hierarchy::BY_DIGITS) && whole.prefixes().is_none());
    }

    #[test]
    fn what_is_no_region_is_refused() {
        for wrong in ["", "1", "11010500100x", "1101050010011", "all,11"] {
            assert!(Area::parse(wrong).is_err(), "{wrong}");
        }
        assert!(Area::within((10..75).map(|each| each.to_string())).is_err());
    }
}
