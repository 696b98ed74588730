//! Texts in Chinese and English.

use crate::Text;
use serde::Deserialize;

/// The language of a report or a printed sheet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    #[default]
    Zh,
    En,
}

impl Language {
    pub fn pick<T>(self, zh: T, en: T) -> T {
        match self {
            Self::Zh => zh,
            Self::En => en,
        }
    }
}

impl std::str::FromStr for Language {
    type Err = Text;

    fn from_str(text: &str) -> Result<Self, Text> {
        match text {
            "zh" => Ok(Self::Zh),
            "en" => Ok(Self::En),
            _ => {
                let text = text.replace(char::is_control, " ");
                Err(format!("`{text:.64}` is no language: use one of zh, en").into())
            }
        }
    }
}

/// The same text in both languages.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Words {
    pub zh: String,
    pub en: String,
}

impl Words {
    pub fn new(zh: impl Into<String>, en: impl Into<String>) -> Self {
        Self { zh: zh.into(), en: en.into() }
    }

    pub fn of(&self, language: Language) -> &str {
        language.pick(self.zh.as_str(), self.en.as_str())
    }

    pub(super) fn both(&self) -> String {
        format!("{} · {}", self.zh, self.en)
    }
}
