//! What a cell such as 已停保 or 健在 says about its row.

use crate::words::{WORDS, WordList, key};
use serde::Deserialize;
use std::collections::BTreeMap;

/// Where a text has words of several, the first counts: 死亡注销 is a death.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Standing {
    Dead,
    Moved,
    Ended,
    Alive,
    Running,
    /// What the list is about does not hold.
    Denied,
    Confirmed,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StandingWords {
    prefixes: WordList,
    relatives: WordList,
    pub(crate) negations: WordList,
    words: BTreeMap<Standing, WordList>,
}

impl Standing {
    /// None unless the whole cell is known. A yes or no is read with its heading.
    pub fn of(heading: &str, cell: &str) -> Option<Self> {
        let is_question = heading.contains("是否") || !cell.is_ascii();
        match schema::dictionary::truth(cell).filter(|_| is_question) {
            Some(true) => Self::mentioned(heading).first().copied(),
            Some(false) => Some(Self::mentioned(heading).first()?.negated()),
            None => {
                let text = key(cell);
                let bare = WORDS.standing.prefixes.iter().filter_map(|it| text.strip_prefix(it));
                [text.as_str()].into_iter().chain(bare).find_map(Self::of_phrase)
            }
        }
    }

    fn of_word(text: &str) -> Option<Self> {
        WORDS.standing.words.iter().find(|it| it.1.has(text)).map(|it| *it.0)
    }

    /// A word, a negated word, or two that agree, such as 正常发放 and 死亡注销.
    fn of_phrase(text: &str) -> Option<Self> {
        let mut negated = WORDS.standing.negations.iter().filter_map(|it| text.strip_prefix(it));
        let pair = |(at, _)| match (Self::of_word(&text[..at])?, Self::of_word(&text[at..])?) {
            (loss @ (Self::Dead | Self::Moved), Self::Ended) => Some(loss),
            (first, second) => (first.goes_on() && second.goes_on()).then(|| first.min(second)),
        };
        Self::of_word(text)
            .or_else(|| negated.find_map(Self::of_word).map(Self::negated))
            .or_else(|| text.char_indices().find_map(pair))
    }

    /// All that a text mentions, unless it is about a relative. It is a reason to ask, and never decides a row.
    pub fn mentioned(text: &str) -> Vec<Self> {
        let (known, text) = (&WORDS.standing, key(text).replace("是否", ""));
        if known.relatives.found_in(&text).is_some() {
            return Vec::new();
        }
        let found = known.words.iter().filter_map(|(standing, words)| {
            let at = words.iter().find_map(|it| {
                if it.is_ascii() { (text == it).then_some(0) } else { text.find(it) }
            })?;
            let is_negated = known.negations.iter().any(|it| text[..at].ends_with(it));
            Some(if is_negated { standing.negated() } else { *standing })
        });
        found.collect()
    }

    fn negated(self) -> Self {
        match self {
            Self::Dead | Self::Moved => Self::Alive,
            Self::Alive => Self::Dead,
            Self::Ended => Self::Running,
            Self::Running => Self::Ended,
            Self::Denied => Self::Confirmed,
            Self::Confirmed => Self::Denied,
        }
    }

    /// Whether a benefit is still given to somebody with this standing.
    pub fn goes_on(self) -> bool {
        matches!(self, Self::Alive | Self::Running | Self::Confirmed)
    }
}

#[cfg(test)]
mod tests {
    use super::Standing::{self, Alive, Dead, Denied, Ended, Running};

    #[test]
    fn negations_questions_and_doubts_are_understood() {
        for (heading, cell, standing) in [
            ("结果", "死亡注销", Some(Dead)),
            ("结果", "经核实未死亡", Some(Alive)),
            ("结果", "疑似死亡", None),
            ("结果", "误报死亡，本人健在", None),
            ("结果", "配偶去世", None),
            ("结果", "不予批准", Some(Denied)),
            ("是否健在", "×", Some(Dead)),
            ("是否停保", "否", Some(Running)),
            ("状态", "不再享受", Some(Ended)),
            ("状态", "inactive", Some(Ended)),
            ("死亡标志", "1", None),
            ("原因", "家庭成员死亡，收入超标", None),
            ("原因", "领取死亡抚恤金", None),
            ("状态", "发放失败", None),
            ("状态", "取消停发", None),
            ("状态", "正常发放", Some(Running)),
        ] {
            assert_eq!(Standing::of(heading, cell), standing, "{heading} {cell}");
        }
    }
}
