//! `hearth backup`: reads the destination of the scheduled backups. It needs no running node and no sign-in.

use super::backup_files::NewNode;
use crate::terminal::output::{Failure, Format, print_rows};
use backups::{BackupName, Destination, Reached, Repository, Restore, reachable_until_us};
use clap::{Args, Subcommand};
use config::Config;
use encryption::Keyring;
use replica::backup::{BackupError, Claimed, Contents, Progress, Target, is_being_restored};
use schema::{hex, utc};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// The file in a standby's folder that asks for its promotion.
const PROMOTE: &str = "promote";
const POLL: Duration = Duration::from_millis(200);
const PICKED_UP_WITHIN: Duration = Duration::from_mins(1);
const BACKUP_WITHIN: Duration = Duration::from_hours(2);
/// How often a standby says how far it is.
const REPORT_EVERY: Duration = Duration::from_mins(1);

#[derive(Debug, Args)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    command: Command,
    /// How lists are printed
    #[arg(long, value_enum, default_value_t, global = true)]
    format: Format,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Lists the backups, and the moments that a restore can reach from each
    List(Origin),
    /// Has the leader take a backup now, and waits for it
    Now(Origin),
    /// Restores the newest backup and the log after it on trial, in the folder for temporary files (TMPDIR)
    Verify(Origin),
    /// Makes the data folder of one node of a new cluster, as of the newest archived entry or an earlier moment
    Restore {
        #[command(flatten)]
        node: NodeArgs,
        /// The moment, with its offset from UTC: 2026-11-22T03:15:00+08:00
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        at: Option<i64>,
    },
    /// Restores into the data folder, and follows the log archive until it is promoted
    Standby(NodeArgs),
    /// Makes the running standby of this configuration complete its folder and end
    Promote {
        /// The standby's configuration
        #[arg(long)]
        config: PathBuf,
    },
}

#[derive(Debug, Args)]
struct Origin {
    /// A node's configuration, whose `[backup]` names the destination
    #[arg(long)]
    config: PathBuf,
    /// The backup key or cluster.pem [default: the node's cluster.pem]
    #[arg(long, env = "HEARTH_KEYS")]
    keys: Option<PathBuf>,
    /// The cluster that was backed up [default: that of the configuration, else the only one there]
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
}

#[derive(Debug, Args)]
struct NodeArgs {
    #[command(flatten)]
    origin: Origin,
    /// Rewrites the configuration: this node is the only member of a cluster of this name
    #[arg(long, value_name = "NAME")]
    new_cluster_id: Option<String>,
    /// The file from `hearth person erasures --out`: these people are not restored. Give every node the same
    #[arg(long, value_name = "FILE")]
    erasures: Option<PathBuf>,
}

fn parse_time(text: &str) -> Result<i64, &'static str> {
    let time = chrono::DateTime::parse_from_rfc3339(text);
    time.map(|time| time.timestamp_micros()).map_err(|_| "write it as 2026-11-22T03:15:00+08:00")
}

pub(crate) async fn run(args: BackupArgs) -> anyhow::Result<()> {
    let format = args.format;
    match args.command {
        Command::List(origin) => blocking(|| list(&origin, format)),
        Command::Now(origin) => blocking(|| take_now(&origin, format)),
        Command::Verify(origin) => blocking(|| verify(&origin, format)),
        Command::Promote { config } => promote(&config),
        Command::Standby(node) => Box::pin(make_node(&node, format, follow)).await,
        Command::Restore { node, at } => {
            Box::pin(make_node(&node, format, move |from, target| restore(from, target, at))).await
        }
    }
}

/// A bucket must be called outside of the async runtime.
fn blocking<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let outcome = std::thread::scope(|scope| scope.spawn(work).join());
    outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

impl Origin {
    fn open(&self) -> anyhow::Result<Repository> {
        let config = Config::read(&self.config)?;
        let own = config.security.cluster_file(&config.node.dir).filter(|file| file.exists());
        let keys = self.keys.clone().or(own).map(|file| config::keys::keyring(&file));
        self.open_with(keys.transpose()?.as_ref())
    }

    fn open_with(&self, keys: Option<&Keyring>) -> anyhow::Result<Repository> {
        let config = Config::read(&self.config)?;
        let file = self.config.display();
        let destination = Destination::open(&config.backup, config.node.insecure, keys)?
            .ok_or_else(|| Failure::usage(format!("{file} has no [backup] with dir or bucket")))?;
        let clusters = destination.clusters()?;
        let named =
            destination.repository(self.cluster.as_ref().unwrap_or(&config.node.cluster_id));
        match clusters.as_slice() {
            all if all.iter().any(|name| name == named.cluster()) => Ok(named),
            [only] if self.cluster.is_none() => Ok(destination.repository(only)),
            [] => Err(Failure::refused("the destination has no backup yet").into()),
            all => Err(Failure::refused(format!(
                "the destination has backups of {}: choose one with --cluster",
                all.join(", ")
            ))
            .into()),
        }
    }
}

fn list(origin: &Origin, format: Format) -> anyhow::Result<()> {
    let repository = origin.open()?;
    let backups = repository.backups()?;
    let mut rows = Vec::new();
    for (name, until_us) in backups.iter().zip(reachable_until_us(&repository, &backups)?) {
        let manifest = repository.manifest(*name);
        if let Err(error) = &manifest {
            eprintln!("warning: {error}");
        }
        let manifest = manifest.ok();
        let known = manifest.as_ref();
        rows.push(vec![
            json!(repository.cluster()),
            json!(name.index),
            json!(utc::text(name.time_us)),
            json!(utc::text(until_us)),
            json!(known.map(|it| if it.full_us == name.time_us { "full" } else { "incremental" })),
            json!(known.map(|it| it.added_bytes)),
            json!(known.map(backups::Manifest::history_rows)),
            json!(known.map(backups::Manifest::missing_lake_files)),
            json!(known.map(|it| it.agreed)),
            json!(name.key),
        ]);
    }
    let headings =
        "cluster index time reaches kind added_bytes history_rows lake_files_missing agreed key";
    print_rows(format, &headings.split(' ').collect::<Vec<_>>(), &rows);
    Ok(())
}

fn take_now(origin: &Origin, format: Format) -> anyhow::Result<()> {
    let (repository, begun, progress) = (origin.open()?, Instant::now(), Progress::default());
    let asked_us = replica::clock::now_us();
    repository.request_backup()?;
    while repository.backups()?.last().is_none_or(|newest| newest.time_us < asked_us) {
        let waited = begun.elapsed();
        if waited > BACKUP_WITHIN || (waited > PICKED_UP_WITHIN && repository.is_requested()?) {
            let message = "no backup has come; see hearth doctor".to_owned();
            return Err(BackupError::Unavailable(message).into());
        }
        progress.say(&format!("waiting for the backup: {} s", waited.as_secs()));
        std::thread::sleep(5 * POLL);
    }
    drop(progress);
    list(origin, format)
}

fn verify(origin: &Origin, format: Format) -> anyhow::Result<()> {
    let repository = origin.open()?;
    let (name, scratch) = (choose(&repository, None)?, tempfile::tempdir()?);
    let at = backups::verify(&repository, name, scratch.path(), &warehouse::Settings::default())?;
    warn_of_lake(&repository.manifest(name)?);
    print_reached(&repository, at, format);
    Ok(())
}

/// The newest backup from which the archive leads to a moment.
fn choose(repository: &Repository, at_us: Option<i64>) -> Result<BackupName, BackupError> {
    let backups = repository.backups()?;
    let none = || BackupError::Refused("the destination has no backup yet".to_owned());
    let Some(at_us) = at_us else { return backups.last().copied().ok_or_else(none) };
    let ends = reachable_until_us(repository, &backups)?;
    let why = match backups.iter().rposition(|backup| backup.time_us <= at_us) {
        Some(found) if at_us <= ends[found] => return Ok(backups[found]),
        Some(found) => format!("the nearest moment before it is {}", utc::text(ends[found])),
        None => format!("the earliest is {}", utc::text(backups.first().ok_or_else(none)?.time_us)),
    };
    Err(BackupError::Refused(format!("{} cannot be restored: {why}", utc::text(at_us))))
}

async fn make_node(
    args: &NodeArgs,
    format: Format,
    fill: impl FnOnce(&Repository, &Target<'_>) -> anyhow::Result<(Claimed, Restore)> + Send,
) -> anyhow::Result<()> {
    let NodeArgs { origin, new_cluster_id, erasures } = args;
    let (keys, new_id) = (origin.keys.as_deref(), new_cluster_id.as_deref());
    let node = NewNode::prepare(&origin.config, keys, new_id, erasures.as_deref())?;
    let (repository, filled) =
        blocking(|| -> anyhow::Result<(Repository, (Claimed, Contents))> {
            let repository = origin.open_with(node.keyring.as_ref())?;
            let (claimed, restore) = fill(&repository, &node.target())?;
            warn_of_lake(&restore.manifest);
            for id in restore.missing_files() {
                eprintln!("warning: the file {} was not archived; push it again", hex::encode(&id));
            }
            Ok((repository, (claimed, restore.into_contents()?)))
        })?;
    let at = filled.1.at;
    Box::pin(node.finish(filled, format, || print_reached(&repository, at, format))).await
}

fn load(from: &Repository, name: BackupName, target: &Target<'_>) -> Result<Restore, BackupError> {
    Restore::load(from, name, &target.settings.node.dir, target.settings.warehouse.clone())
}

fn restore(
    from: &Repository,
    target: &Target<'_>,
    at_us: Option<i64>,
) -> anyhow::Result<(Claimed, Restore)> {
    if at_us.is_none() && target.settings.cluster.members.len() > 1 {
        return Err(Failure::usage(
            "give --new-cluster-id NAME to restore this node alone; or give every node the same --at, such as `reaches` of hearth backup list",
        )
        .into());
    }
    let name = choose(from, at_us)?;
    let claimed = target.claim(from.manifest(name)?.source())?;
    let replayed = load(from, name, target).and_then(|mut restore| {
        if restore.replay(at_us.unwrap_or(i64::MAX))? == Reached::Gap && at_us.is_none() {
            eprintln!("warning: the archive has a gap, and the entries after it cannot be used");
        }
        Ok(restore)
    });
    match replayed {
        Ok(restore) => Ok((claimed, restore)),
        Err(error) => {
            claimed.give_up();
            Err(error.into())
        }
    }
}

/// Replays the archive as it grows. A destination that goes away is waited for, and does not hinder a promotion.
fn follow(from: &Repository, target: &Target<'_>) -> anyhow::Result<(Claimed, Restore)> {
    if target.settings.cluster.members.len() > 1 {
        return Err(Failure::usage("a standby becomes a single node: give --new-cluster-id").into());
    }
    let (claimed, mut restore) = restore(from, target, None)?;
    let request = target.settings.node.dir.join(PROMOTE);
    let (mut reported, mut newest): (Option<Instant>, _) = (None, None);
    loop {
        let is_promoted = request.exists();
        let trouble = match catch_up(from, &mut restore, &mut newest) {
            Ok(Some(name)) if !is_promoted || name.index > restore.at.index => {
                drop(restore);
                claimed.empty()?;
                restore = load(from, name, target)?;
                continue;
            }
            Ok(_) => None,
            Err(error @ (BackupError::Unavailable(_) | BackupError::Io { .. })) => Some(error),
            Err(error) if is_promoted && !matches!(error, BackupError::Warehouse(_)) => Some(error),
            Err(error) => return Err(error.into()),
        };
        if is_promoted || reported.is_none_or(|at| at.elapsed() >= REPORT_EVERY) {
            let trouble = trouble.map(|error| format!("; {error}")).unwrap_or_default();
            eprintln!("the standby is at {}{trouble}", utc::text(restore.at.time_us));
            reported = Some(Instant::now());
        }
        if is_promoted {
            return Ok((claimed, restore));
        }
        for _ in (0..10).take_while(|_| !request.exists()) {
            std::thread::sleep(POLL);
        }
    }
}

/// Gives a backup to start from anew: one behind a gap, or a full one, which lacks what was sealed or deleted.
fn catch_up(
    from: &Repository,
    restore: &mut Restore,
    seen: &mut Option<BackupName>,
) -> Result<Option<BackupName>, BackupError> {
    let newest = choose(from, None)?;
    let is_stuck = restore.replay(i64::MAX)? == Reached::Gap && newest.index > restore.at.index;
    let is_new_full =
        *seen != Some(newest) && from.manifest(newest)?.full_us != restore.manifest.full_us;
    *seen = Some(newest);
    Ok((is_stuck || is_new_full).then_some(newest))
}

fn promote(file: &Path) -> anyhow::Result<()> {
    let dir = Config::read(file)?.node.dir;
    if !is_being_restored(&dir) {
        let advice = "start hearth backup standby, or use hearth backup restore";
        return Err(
            Failure::refused(format!("no standby runs in {}: {advice}", dir.display())).into()
        );
    }
    let request = dir.join(PROMOTE);
    // Written again and again, because a standby that starts from a new backup empties its folder.
    while is_being_restored(&dir) {
        std::fs::write(&request, "")?;
        std::thread::sleep(POLL);
    }
    drop(std::fs::remove_file(request));
    replica::backup::refuse_unfinished(&dir).map_err(Failure::refused)?;
    println!("{}", super::recover::next_steps(&Config::read(file)?.node, file));
    Ok(())
}

fn warn_of_lake(manifest: &backups::Manifest) {
    let missing = manifest.missing_lake_files();
    if missing > 0 {
        eprintln!("warning: {missing} files of the lake are only in the lake's bucket");
    }
}

fn print_reached(repository: &Repository, at: raft::Position, format: Format) {
    let row = vec![json!(repository.cluster()), json!(at.index), json!(utc::text(at.time_us))];
    print_rows(format, &["cluster", "index", "time"], &[row]);
}
