//! How fresh a read has to be, and the wait until this member is.
//!
//! `linearizable`: everything acknowledged before the call. `index=N`: at least the entry N, such as
//! the caller's own last write. `within=2s` or `within=250ms`: everything acknowledged so long ago.
//! `local`: whatever this node has applied.

use crate::replica::Replica;
use raft::ReadLevel;
use std::time::{Duration, Instant};
use warehouse::{HISTORY_HEADER, READ_HEADER};

/// How long a call waits for what it asked for.
const WAIT: Duration = Duration::from_secs(10);

pub async fn reach_level(replica: &Replica, level: ReadLevel) -> Result<u64, raft::Error> {
    reach_by(replica, level, None).await
}

/// Waits no longer than the caller does.
pub async fn reach_by(
    replica: &Replica,
    level: ReadLevel,
    deadline: Option<Instant>,
) -> Result<u64, raft::Error> {
    let applied = replica.machine().applied();
    match level {
        ReadLevel::Local => return Ok(applied),
        ReadLevel::AtLeast(index) if index <= applied => return Ok(applied),
        ReadLevel::AtLeast(index) => check_position(replica, index, None).await?,
        _ => {}
    }
    let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
    replica.raft().read_index_at(level, left.map_or(WAIT, |left| left.min(WAIT))).await
}

/// Refuses a log index that a client has from a history that a restore has left behind. Unless the client
/// names its history, that can be told only while the index is beyond the end of the log.
#[macros::boxed]
pub async fn check_position(
    replica: &Replica,
    index: u64,
    history: Option<&str>,
) -> Result<(), raft::Error> {
    let restores = replica.raft().restores();
    if let Some(history) = history {
        let history = history.trim().parse().map_err(|_| {
            raft::Error::Refused(format!("{HISTORY_HEADER} must be a whole number"))
        })?;
        return restores.check(history, index);
    }
    if restores.shared_through().is_some()
        && index > replica.machine().applied()
        && index > replica.raft().linearize().await?
    {
        return Err(restores.refusal());
    }
    Ok(())
}

pub fn parse(text: &str) -> Result<ReadLevel, String> {
    let wrong = || {
        format!(
            "{READ_HEADER} {text:?} is none of linearizable, local, index=N, within=2s, within=250ms"
        )
    };
    let (word, value) = text.trim().split_once('=').unwrap_or((text.trim(), ""));
    match (word, value) {
        ("linearizable", "") => Ok(ReadLevel::Linearizable),
        ("local", "") => Ok(ReadLevel::Local),
        ("index", index) => index.parse().map(ReadLevel::AtLeast).map_err(|_| wrong()),
        ("within", age) => {
            let (number, unit) = match (age.strip_suffix("ms"), age.strip_suffix('s')) {
                (Some(number), _) => (number, 1),
                (None, Some(number)) => (number, 1_000),
                (None, None) => return Err(wrong()),
            };
            let number: u64 = number.parse().map_err(|_| wrong())?;
            Ok(ReadLevel::Within(Duration::from_millis(number.saturating_mul(unit))))
        }
        _ => Err(wrong()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_level_is_one_of_four_words() {
        assert_eq!(parse("linearizable"), Ok(ReadLevel::Linearizable));
        assert_eq!(parse(" local "), Ok(ReadLevel::Local));
        assert_eq!(parse("index=17"), Ok(ReadLevel::AtLeast(17)));
        assert_eq!(parse("within=2s"), Ok(ReadLevel::Within(Duration::from_secs(2))));
        assert_eq!(parse("within=250ms"), Ok(ReadLevel::Within(Duration::from_millis(250))));
        for wrong in ["", "strong", "local=1", "index=", "index=-1", "within=2", "within=ms"] {
            assert!(parse(wrong).unwrap_err().contains("linearizable, local"), "{wrong}");
        }
    }
}
