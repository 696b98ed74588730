//! Chinese and English: every word that a reader sees exists in both.

use crate::{Language, Words};
use std::collections::BTreeMap;
use std::sync::LazyLock;

// Codes are shown as they are where the file cannot be read; a test holds that it can.
static TERMS: LazyLock<BTreeMap<String, Words>> = LazyLock::new(|| {
    toml::from_str(include_str!("../catalogue/shared/terms.toml")).unwrap_or_default()
});

/// The words that all reports share, by their codes.
pub fn terms() -> &'static BTreeMap<String, Words> {
    &TERMS
}

/// What a code is called, or the code.
pub fn term(code: &str, language: Language) -> &str {
    TERMS.get(code).map_or(code, |words| words.of(language))
}

/// The fixed words of a page.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Label {
    Question,
    AskedAt,
    LogIndex,
    Definition,
    Rows,
    NoRows,
    Total,
    All,
    Yes,
    No,
    Other,
    Data,
    About,
    Hidden,
    Unknown,
    Highest,
}

impl Label {
    pub(crate) fn of(self, language: Language) -> &'static str {
        let (zh, en) = match self {
            Self::Question => ("问题", "Question"),
            Self::AskedAt => ("查询时间", "Asked at"),
            Self::LogIndex => ("日志序号", "Log index"),
            Self::Definition => ("报表定义", "Definition"),
            Self::Rows => ("行数", "Rows"),
            Self::NoRows => ("没有符合条件的数据", "Nothing matches these parameters"),
            Self::Total => ("合计", "Total"),
            Self::All => ("全部", "all"),
            Self::Yes => ("是", "yes"),
            Self::No => ("否", "no"),
            Self::Other => ("其他", "other"),
            Self::Data => ("数据", "Data"),
            Self::About => ("说明", "About"),
            Self::Hidden => ("不公布", "hidden"),
            Self::Unknown => ("不详", "unknown"),
            Self::Highest => ("同一项有多行时取最高值", "Each item shows its highest row"),
        };
        language.pick(zh, en)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_known_code_has_a_name_and_an_unknown_one_stays() {
        assert_eq!(term("smoke", Language::Zh), "烟感");
        assert_eq!(term("no_visit", Language::En), "no visit");
        assert_eq!(term("xyz", Language::Zh), "xyz");
    }
}
