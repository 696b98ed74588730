//! What every node of the cluster understands.
//!
//! Nodes of several programs apply one log while a cluster is upgraded, and one may be taken back. So
//! whatever a program does otherwise than an older one, in what it stores or in how it decides, has a level,
//! and begins with the entry by which the nodes agree on that: all of them had said that they understand it.

use crate::migrate::commands::{Number, number_in};
use serde::{Deserialize, Serialize};

/// Everything up to a number. Only those of the releases and [`Level::NEWEST`] are read: a node that went on
/// behind another one would decide otherwise than the others.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[serde(try_from = "u32")]
pub struct Level(pub u32);

/// A level in a log or a snapshot whose rules this program does not have.
#[derive(Debug, thiserror::Error)]
pub enum UnknownLevel {
    #[error("the nodes agreed on more than this program knows: update this node")]
    Newer,
    #[error("level {0} was never released")]
    Unreleased(u32),
}

impl TryFrom<u32> for Level {
    type Error = UnknownLevel;

    fn try_from(number: u32) -> Result<Self, UnknownLevel> {
        match Self(number) {
            level if level == Self::NEWEST || crate::migrate::is_released(level) => Ok(level),
            level if level > Self::NEWEST => Err(UnknownLevel::Newer),
            _ => Err(UnknownLevel::Unreleased(number)),
        }
    }
}

impl Level {
    /// Release a796ad9, and any log before its first agreement.
    pub const FIRST: Self = Self(0);
    /// Release 5e8836c.
    pub const DIGESTS: Self = Self(7);
    /// Older data that a restore has raised in order to repeat an erasure.
    pub const PRIVACY: Self = Self(10);
    /// Release 4d47a23b.
    pub const CITY: Self = Self(16);
    /// Release e0ef926e.
    pub const ATTRIBUTION: Self = Self(17);
    /// Version 1.1, the oldest program that can run beside this one. Older data rises to it before anything is
    /// written, so the levels below it only say how old logs are replayed.
    pub const V1: Self = Self(18);
    /// Everything that version 2.0 stores or decides otherwise than 1.1.
    pub const V2: Self = Self(19);
    /// What this program understands.
    pub const NEWEST: Self = Self::V2;

    /// Whether every node that agreed on this level knows a command.
    pub fn allows(self, command: &[u8]) -> bool {
        // What is no command is refused by whoever reads it.
        number_in(command)
            .is_none_or(|it| Number::new(it).is_some_and(|it| first_writing(it) <= self))
    }

    /// Whether the cluster has made its first agreement, before which only ticks are written.
    pub fn is_writable(self) -> bool {
        self >= Self::V1
    }

    /// Runs `work`, whose messages are made, written and read as this level stores them.
    pub fn with_texts<T>(self, work: impl FnOnce() -> T) -> T {
        schema::text::with_plain_texts(crate::migrate::old::STORES_SENTENCES.applies(self), work)
    }
}

/// The level from which a layout may be written.
fn first_writing(number: Number) -> Level {
    match number {
        Number::Tick | Number::AgreeOn | Number::Found => Level::FIRST,
        _ if number <= Number::SetSampleSummaries => Level::V1,
        _ => Level::V2,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use crate::command::COMMAND_VERSION;

    #[test]
    fn a_command_that_has_no_level_is_written_by_nobody() {
        let count = (0..128).take_while(|it| Number::new(*it).is_some()).count() as u32;
        let at = |place: u32| {
            let mut bytes = postcard::serialize_with_flavor(&place, vec![COMMAND_VERSION]).unwrap();
            // Empty texts and zeros, whatever it holds.
            bytes.resize(256, 0);
            bytes
        };
        assert!(Command::decode(&at(count)).is_err());
        assert!(!Level::NEWEST.allows(&at(count)) && Level::NEWEST.allows(&at(count - 1)));
    }
}
