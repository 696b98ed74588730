//! The restores that a log has been through.
//!
//! A cluster goes on after its backup was taken, and a restored one uses those indexes again. So an index
//! names an entry only together with a history: 0 at first, and another number after each restore.

use crate::error::Error;
use crate::lineage;
use crate::member::Member;

/// In the `meta` of the members, beside the identity.
pub(crate) const META_KEY: &str = "restores";

/// For each restore, oldest first: the last index that was kept, and the history that began after it.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Restores(Vec<(u64, u64)>);

impl Restores {
    pub fn of<'a>(mut members: impl Iterator<Item = &'a Member>) -> Self {
        let text = members.find_map(|member| member.meta.get(META_KEY));
        let all = text.into_iter().flat_map(|text| text.split(',')).filter_map(|restore| {
            let (kept, history) = restore.split_once('-')?;
            Some((kept.parse::<u64>().ok()?, history.parse::<u64>().ok()?))
        });
        Self(all.collect())
    }

    pub(crate) fn store_in(&self, member: &mut Member) {
        let all: Vec<_> =
            self.0.iter().map(|(kept, history)| format!("{kept}-{history}")).collect();
        if !all.is_empty() {
            member.meta.insert(META_KEY.to_owned(), all.join(","));
        }
    }

    /// Begins a history after `kept`. Several founders must come to the same number, and derive it from
    /// their cluster's name.
    #[must_use]
    pub fn and_one_at(mut self, kept: u64, cluster_id: &str, founders: usize) -> Self {
        let drawn = match founders {
            1 => lineage::random(0) as u32,
            _ => crc32fast::hash(format!("{} {kept} {cluster_id}", self.history()).as_bytes()),
        };
        self.0.push((kept, u64::from(drawn) + 1));
        self
    }

    pub fn history(&self) -> u64 {
        self.0.last().map_or(0, |(_, history)| *history)
    }

    /// Up to here an index means the same in every history. None if there was no restore.
    pub fn shared_through(&self) -> Option<u64> {
        self.0.iter().map(|(kept, _)| *kept).min()
    }

    /// Refuses an entry of another history, unless the restores since have kept it.
    pub fn check(&self, history: u64, index: u64) -> Result<(), Error> {
        let begun = self.0.iter().position(|(_, each)| *each == history).map(|at| at + 1);
        let since = begun.or((history == 0).then_some(0));
        if since.is_some_and(|since| self.0[since..].iter().all(|(kept, _)| index <= *kept)) {
            return Ok(());
        }
        Err(self.refusal())
    }

    pub fn refusal(&self) -> Error {
        let restored = self.0.last().map_or_else(String::new, |(kept, _)| {
            format!(
                ": the cluster was restored to log index {kept}, and what came after it is gone"
            )
        });
        Error::Refused(format!(
            "this position belongs to another history{restored}; begin anew without a position"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_of_every_lost_history_are_refused() {
        let restored = |name: &str| Restores::default().and_one_at(16, name, 3);
        let (second, sibling) = (restored("b").history(), restored("c").history());
        let mut member = Member::default();
        restored("b").and_one_at(40, "d", 1).store_in(&mut member);
        let restores = Restores::of(std::iter::once(&member));
        for (history, index) in [(0, 16), (second, 40), (restores.history(), 99)] {
            assert!(restores.check(history, index).is_ok(), "{index}");
        }
        for (history, index) in [(0, 17), (second, 41), (sibling, 20)] {
            assert!(restores.check(history, index).is_err(), "{index}");
        }
        assert_eq!(restores.shared_through(), Some(16));
    }
}
