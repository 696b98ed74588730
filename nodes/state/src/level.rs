//! What every node of the cluster understands.
//!
//! Nodes of several programs apply one log while a cluster is upgraded, and one may be taken back. So
//! whatever a program does otherwise than an older one, in what it stores or in how it decides, has a level,
//! and begins with the entry by which the nodes agree on that: all of them had said that they understand it.

use super::command::{LEVELS, place_of};
use schema::table::Table;
use serde::{Deserialize, Serialize};

/// Everything up to a number. 0 is the program of commit a796ad9. One above [`Level::NEWEST`] is not read: a
/// node that went on behind it would decide otherwise than the others.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(try_from = "u32")]
pub struct Level(pub u32);

impl TryFrom<u32> for Level {
    type Error = &'static str;

    fn try_from(level: u32) -> Result<Self, Self::Error> {
        let is_known = level <= Self::NEWEST.0;
        is_known.then_some(Self(level)).ok_or("the nodes agreed on more than this program knows")
    }
}

impl Level {
    /// The first release.
    pub const FIRST: Self = Self(0);
    /// Snapshots are lists of sections.
    pub const SECTIONS: Self = Self(1);
    /// The highest level hears every few minutes of a critical case that nobody has in hand.
    pub const PRESSING: Self = Self(1);
    /// Feeds say how other people's tables are read.
    pub const FEED_READINGS: Self = Self(2);
    /// Views read the rows that somebody has several of, and the history has these rows.
    pub const CHRONICLES: Self = Self(2);
    /// Policies are matched, applied for, decided and paid.
    pub const SUBSIDIES: Self = Self(3);
    /// People and programs have accounts, and it is written down who saw whom.
    pub const ACCOUNTS: Self = Self(4);
    /// Policies count for each other, and what concerns a whole district is worked off over several entries.
    pub const TOGETHER: Self = Self(4);
    /// The history has every register and every case.
    pub const HISTORIES: Self = Self(4);
    /// People's identifiers are forgotten.
    pub const FORGETTING: Self = Self(5);
    /// Analysts keep views and reports.
    pub const SAVED: Self = Self(5);
    /// Closed months of readings are sealed as files.
    pub const LAKE: Self = Self(6);
    /// The chain over the entries takes a quick digest of a command for its bytes.
    pub const DIGESTS: Self = Self(7);
    /// Entities of every type are scored as their inputs change, and views read samples, texts and cases.
    pub const STREAM_SCORING: Self = Self(8);
    /// The cluster has an identity and site settings, and events and rows are checked more strictly.
    pub const INTEGRITY: Self = Self(9);
    /// People can be restricted and erased, and nobody grants more than they hold.
    pub const PRIVACY: Self = Self(10);
    /// Office files are imported, identifiers have a vault, and a site has its own columns and time zone.
    pub const IMPORTS: Self = Self(11);
    /// What is owed is computed from dated facts, claims follow a procedure, and bank files are kept.
    pub const BENEFITS: Self = Self(12);
    /// A site installs packs of metric definitions, and limits its tables by role and region.
    pub const METRICS: Self = Self(13);
    /// Staff log calls, hand over shifts, record field work, pin charts and schedule any report.
    pub const DESK: Self = Self(14);
    /// Data has retention periods and legal holds.
    pub const RETENTION: Self = Self(15);
    /// A district hands residents over, and answers its city's offers.
    pub const CITY: Self = Self(16);
    /// A reading belongs to a person or a place, residents can be away, and scores state their coverage.
    pub const ATTRIBUTION: Self = Self(17);
    /// A device's own alarm is a state, messages are identified by their transport, and sources are replicated.
    pub const DEVICES: Self = Self(18);
    /// Version 1.1, the oldest program that can run beside this one. Older data rises to it before anything is
    /// written, so the levels below it only say how old logs are replayed.
    pub const V1: Self = Self::DEVICES;
    /// Everything that version 2.0 stores or decides otherwise than 1.1.
    pub const V2: Self = Self(19);
    /// What this program understands.
    pub const NEWEST: Self = Self::V2;

    /// Whether every node that agreed on this level knows all columns of a table.
    pub fn knows_all_of(self, table: &Table) -> bool {
        table.width_at(self.0) == table.columns.len()
    }

    /// Whether every node that agreed on this level knows a command.
    pub fn allows(self, command: &[u8]) -> bool {
        let is_known = |place: u32| LEVELS.get(place as usize).is_some_and(|it| *it <= self);
        // What is no command is refused by whoever reads it.
        place_of(command).is_none_or(is_known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::command::COMMAND_VERSION;

    #[test]
    fn a_command_that_has_no_level_is_written_by_nobody() {
        let count = LEVELS.len() as u32;
        let at = |place: u32| {
            let mut bytes = postcard::to_extend(&place, vec![COMMAND_VERSION]).unwrap();
            // Empty texts and zeros, whatever it holds.
            bytes.resize(256, 0);
            bytes
        };
        assert!(Command::decode(&at(count)).is_err(), "the last command has no line in the table");
        assert!(!Level::NEWEST.allows(&at(count)) && Level::NEWEST.allows(&at(count - 1)));
    }
}
