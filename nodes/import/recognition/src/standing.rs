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
    uncertain: WordList,
    relatives: WordList,
    negations: WordList,
    words: BTreeMap<Standing, WordList>,
}

impl Standing {
    /// None if the cell is unknown, uncertain or contradictory. A yes or no is read with its heading.
    pub fn of(heading: &str, cell: &str) -> Option<Self> {
        let is_question = heading.contains("是否") || !cell.is_ascii();
        match schema::dictionary::truth(cell).filter(|_| is_question) {
            Some(true) => Self::mentioned(heading).first().copied(),
            Some(false) => Some(Self::mentioned(heading).first()?.negated()),
            None if WORDS.standing.uncertain.found_in(cell).is_some() => None,
            None => {
                let all = Self::mentioned(cell);
                let first = *all.first()?;
                all.iter()
                    .all(|it| *it == Self::Confirmed || it.goes_on() == first.goes_on())
                    .then_some(first)
            }
        }
    }

    /// All that a text mentions, unless it is about a relative.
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
        ] {
            assert_eq!(Standing::of(heading, cell), standing, "{heading} {cell}");
        }
    }
}
