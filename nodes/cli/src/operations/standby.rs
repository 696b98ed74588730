//! `hearth backup standby` and `promote`.
//!
//! A standby replays its own copy of the backups, so it can start and be promoted without the destination.

use super::backup_files::NewNode;
use super::scheduled_backups::{Origin, load};
use crate::terminal::output::Failure;
use backups::{BackupName, Reached, Repository, Restore};
use config::Config;
use replica::backup::{BACKUP_COPY, BackupError, Claimed, is_being_restored, refuse_unfinished};
use schema::utc;
use std::path::Path;
use std::time::{Duration, Instant};

/// Files in the standby's folder: the request for its promotion, and its answer.
const REQUEST: &str = "promote";
const ANSWER: &str = "promoted";
const POLL: Duration = Duration::from_millis(200);
const POLLS_PER_ROUND: usize = 10;
const REPORT_EVERY: Duration = Duration::from_mins(1);

/// Follows the archive until it is promoted. A destination that is away, or a key that it lacks, is waited for.
pub(super) fn follow(
    origin: &Origin,
    node: &NewNode,
) -> anyhow::Result<(Repository, Claimed, Restore)> {
    let (target, dir) = (node.target(), &node.config.node.dir);
    if node.config.cluster.members.len() > 1 {
        return Err(Failure::usage("a standby becomes one node: give --new-cluster-id").into());
    }
    let remote = origin.destination(node.keyring.as_ref())?;
    let local = remote.in_folder(dir.join(BACKUP_COPY));
    let found = origin.select(&local).or_else(|_| origin.select(&remote))?;
    let (source, cluster) = (remote.repository(found.cluster()), found.cluster());
    let mut copy = local.repository(cluster);
    let claimed = target.claim(found.manifest(newest_readable(&found)?)?.source())?;
    encryption::private_folder(&dir.join(BACKUP_COPY))?;
    if let Err(error) = source.mirror_to(&copy, true) {
        eprintln!("warning: {error}");
    }
    let forget = |error: &BackupError| forget_damaged(dir, error);
    let mut restore = load(&copy, newest_readable(&copy)?, &target).inspect_err(forget)?;
    let (mut reported, mut seen): (Option<(Instant, String)>, _) = (None, None);
    loop {
        let is_promoted = dir.join(REQUEST).exists();
        let copied = source.mirror_to(&copy, false);
        if let Some((keys, fresh)) = node.keyring.as_ref().zip(origin.keyring().ok().flatten())
            && keys.is_for_backups() == fresh.is_for_backups()
            && keys.extend(&fresh).is_ok()
        {
            copy = local.repository(cluster);
        }
        let trouble = match catch_up(&copy, &mut restore, &mut seen) {
            Ok(Some(name)) => {
                drop(restore);
                claimed.empty()?;
                restore = load(&copy, name, &target).inspect_err(forget)?;
                continue;
            }
            Ok(None) => copied.err(),
            Err(error @ BackupError::Refused(_)) => Some(error),
            Err(error @ BackupError::Damaged { .. }) if is_promoted => Some(error),
            Err(error) => {
                forget(&error);
                return Err(error.into());
            }
        };
        let trouble = trouble.map_or_default(|error| format!("; {error}"));
        let report = format!("the standby is at {}{trouble}", utc::text(restore.at.time_us));
        if is_promoted {
            std::fs::write(dir.join(ANSWER), report)?;
            return Ok((copy, claimed, restore));
        }
        if reported.as_ref().is_none_or(|(at, old)| at.elapsed() >= REPORT_EVERY || *old != trouble)
        {
            eprintln!("{report}");
            reported = Some((Instant::now(), trouble));
        }
        for _ in (0..POLLS_PER_ROUND).take_while(|_| !dir.join(REQUEST).exists()) {
            std::thread::sleep(POLL);
        }
    }
}

fn newest_readable(repository: &Repository) -> Result<BackupName, BackupError> {
    let readable = repository.backups()?.into_iter().rfind(|name| repository.has_key(name.key));
    readable.ok_or_else(|| BackupError::Refused("these keys open no backup".to_owned()))
}

/// Removes a damaged object from the copy, so that the next start fetches it again.
fn forget_damaged(dir: &Path, error: &BackupError) {
    if let BackupError::Damaged { file, .. } = error
        && file.is_relative()
    {
        drop(std::fs::remove_file(dir.join(BACKUP_COPY).join(file)));
    }
}

/// Gives a backup to start from anew: one behind a gap, or a full one, which lacks what was sealed or deleted.
fn catch_up(
    copy: &Repository,
    restore: &mut Restore,
    seen: &mut Option<BackupName>,
) -> Result<Option<BackupName>, BackupError> {
    let newest = newest_readable(copy)?;
    let is_new = seen.replace(newest) != Some(newest);
    if is_new && copy.manifest(newest)?.full_us != restore.manifest.full_us {
        return Ok(Some(newest));
    }
    let is_stuck = restore.replay(copy, i64::MAX)? == Reached::Gap;
    Ok((is_stuck && newest.index > restore.at.index).then_some(newest))
}

pub(super) fn promote(file: &Path) -> anyhow::Result<()> {
    let dir = Config::read(file)?.node.dir;
    if !is_being_restored(&dir) {
        let advice = "start hearth backup standby first, which needs only its own copy";
        return Err(
            Failure::refused(format!("no standby runs in {}: {advice}", dir.display())).into()
        );
    }
    // Written again and again, because a standby that starts from a new backup empties its folder.
    while is_being_restored(&dir) {
        std::fs::write(dir.join(REQUEST), "")?;
        std::thread::sleep(POLL);
    }
    let answer = std::fs::read_to_string(dir.join(ANSWER));
    for name in [REQUEST, ANSWER] {
        drop(std::fs::remove_file(dir.join(name)));
    }
    refuse_unfinished(&dir).map_err(Failure::refused)?;
    println!("{}\n{}", answer?, super::recover::next_steps(&Config::read(file)?.node, file));
    eprint!("{}", std::fs::read_to_string(dir.join(replica::backup::STATEMENT_FILE))?);
    println!("restored notices are held until hearth cluster release-notices");
    Ok(())
}
