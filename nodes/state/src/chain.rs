//! The chain over every entry's commands and replies, by which nodes see that they have gone the same way.
//!
//! It is against accidents. What must show a forgery, the ledger and the access log, has a chain of its own.

use super::{Level, sha256};
use crate::migrate::old;
use ring::digest::Context;
use xxhash_rust::xxh3::xxh3_128;

/// The link of one entry, while it is made.
pub(super) struct Link {
    hash: Context,
    is_of_digests: bool,
}

impl Link {
    /// `level` is what the nodes had agreed on before this entry.
    pub(super) fn behind(before: &[u8; 32], index: u64, level: Level) -> Self {
        let mut hash = sha256::begin();
        hash.update(before);
        hash.update(&index.to_le_bytes());
        Self { hash, is_of_digests: !old::HASHES_WHOLE_COMMANDS.applies(level) }
    }

    pub(super) fn take(&mut self, command: &[u8], reply: &[u8]) {
        if self.is_of_digests {
            self.hash.update(&xxh3_128(command).to_le_bytes());
        } else {
            self.hash.update(command);
        }
        self.hash.update(reply);
    }

    pub(super) fn finish(self) -> [u8; 32] {
        sha256::finish(self.hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Command, State};
    use schema::{At, hex};

    /// The sums are by Python's hashlib and xxHash 0.8.4, which has four ways by the length of what it is given.
    #[test]
    fn a_link_is_the_same_in_every_program() {
        let link = |level| {
            let mut link = Link::behind(&[7; 32], 9, level);
            for length in [3, 100, 200, 50_000] {
                link.take(&(0..=250).cycle().take(length).collect::<Vec<u8>>(), b"ok");
            }
            hex::encode(&link.finish())
        };
        let of_bytes = "493d992572dd213de7f93b3dac4a12c160aebe0e09fab5e97a9da480c7f830ac";
        let of_digests = "0cbe8f31a993bf7d2fbe327fc5a761b38d847ed1603e8513380d9166f9e553d6";
        let levels = [Level(0), Level::DIGESTS];
        assert_eq!(levels.map(link), [of_bytes, of_digests]);
    }

    #[test]
    fn digests_begin_behind_the_entry_by_which_all_agree() {
        let mut state = State::new();
        let commands = [Command::Tick, Command::AgreeOn(Level::DIGESTS), Command::Tick];
        for (command, level) in commands.iter().zip([Level(0), Level(0), Level::DIGESTS]) {
            let (command, index) = (command.encode(), state.applied() + 1);
            let mut link = Link::behind(&state.hash(), index, level);
            let replies = state.apply(At { index, term: 1, time_us: 1 }, &[&command]).unwrap();
            link.take(&command, &replies[0]);
            assert_eq!(state.hash(), link.finish(), "entry {index}");
        }
    }
}
