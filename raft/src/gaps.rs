//! Log indexes that restores have skipped.
//!
//! A cluster goes on after its backup was taken, and clients keep indexes from that time. A restored log
//! begins far above them, so that the number alone tells that it belongs to a history that was lost.

use crate::error::Error;
use crate::lineage;
use crate::member::Member;

/// In the `meta` of the members, beside the identity.
pub(crate) const META_KEY: &str = "gaps";
/// Skipping stays below this, so that owners can pack an index and 24 more bits into an `i64`.
const INDEX_MAX: u64 = 1 << 39;

/// For each restore the last index that was kept, and the index at which the log went on.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Gaps(Vec<(u64, u64)>);

impl Gaps {
    pub fn of<'a>(mut members: impl Iterator<Item = &'a Member>) -> Self {
        let text = members.find_map(|member| member.meta.get(META_KEY));
        let gaps = text.into_iter().flat_map(|text| text.split(',')).filter_map(|gap| {
            let (kept, resumed) = gap.split_once('-')?;
            Some((kept.parse::<u64>().ok()?, resumed.parse::<u64>().ok()?))
        });
        Self(gaps.collect())
    }

    pub(crate) fn store_in(&self, member: &mut Member) {
        let gaps: Vec<_> =
            self.0.iter().map(|(kept, resumed)| format!("{kept}-{resumed}")).collect();
        if !gaps.is_empty() {
            member.meta.insert(META_KEY.to_owned(), gaps.join(","));
        }
    }

    /// Adds a gap after `kept`, and returns the index at which the log goes on: one to five billion
    /// above `floor`. The width varies, so that two restores of one backup differ as well. Several
    /// founders must come to the same width, and derive it from their cluster's name.
    pub fn skip(&mut self, kept: u64, floor: u64, cluster_id: &str, founders: usize) -> u64 {
        let drawn = match founders {
            1 => lineage::random(0) as u64,
            _ => u64::from(crc32fast::hash(cluster_id.as_bytes())),
        };
        let floor = floor.max(kept);
        let least = INDEX_MAX.saturating_sub(floor) / 512 + 1;
        let resumed = floor + least + drawn % (4 * least);
        // A restored cluster that never wrote an entry is still before its own gap.
        self.0.retain(|(_, earlier)| *earlier <= kept);
        self.0.push((kept, resumed));
        resumed
    }

    /// The end of the gap that follows or contains an index; the index itself if there is none.
    pub fn pass(&self, index: u64) -> u64 {
        let gap = self.0.iter().find(|(kept, resumed)| (*kept..*resumed).contains(&index));
        gap.map_or(index, |(_, resumed)| *resumed)
    }

    /// Refuses an index that no entry of this log ever had.
    pub fn check(&self, index: u64) -> Result<(), Error> {
        match self.0.iter().find(|(kept, resumed)| *kept < index && index < *resumed) {
            None => Ok(()),
            Some((kept, _)) => Err(Error::Refused(format!(
                "this log index belongs to another history: the cluster was restored to log index \
                 {kept}, and what came after it is gone; begin anew without a position"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indexes_of_every_lost_history_are_refused() {
        let mut gaps = Gaps::default();
        let first = gaps.skip(16, 0, "b", 3);
        assert!(first > 1_000_000_000);
        assert_eq!(first, Gaps::default().skip(16, 0, "b", 3));
        assert_ne!(first, Gaps::default().skip(16, 0, "c", 3));
        let second = gaps.skip(first + 9, 0, "c", 1);
        let mut member = Member::default();
        gaps.store_in(&mut member);
        let gaps = Gaps::of(std::iter::once(&member));
        for index in [0, 16, first, first + 9, second, second + 1] {
            assert!(gaps.check(index).is_ok(), "{index}");
        }
        for index in [17, first - 1, first + 10] {
            assert!(gaps.check(index).is_err(), "{index}");
        }
        assert_eq!([15, 16, 99, first].map(|index| gaps.pass(index)), [15, first, first, first]);
    }

    #[test]
    fn many_restores_leave_room_for_entries() {
        let mut gaps = Gaps::default();
        let last = (0..100).fold(0, |kept, _| gaps.skip(kept, 0, "", 1));
        assert!(last < INDEX_MAX / 3 * 2);
    }
}
