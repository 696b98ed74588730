//! `hearth backup`: reads the destination of the scheduled backups. It needs no running node and no sign-in.

use super::backup_files::{NewNode, RestoreArgs};
use super::standby;
use crate::terminal::output::{Failure, Format, print_rows, print_table};
use backups::{BackupName, Destination, Reached, Repository, Request, Restore, reachable_until_us};
use clap::{Args, Subcommand};
use config::Config;
use encryption::Keyring;
use replica::backup::{BackupError, Claimed, Contents, Progress, Target};
use schema::{hex, utc};
use serde_json::json;
use std::path::PathBuf;
use std::time::{Duration, Instant};

const POLL: Duration = Duration::from_secs(1);
const PICKED_UP_WITHIN: Duration = Duration::from_mins(1);
const BACKUP_WITHIN: Duration = Duration::from_hours(2);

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
    List(Reading),
    /// Has the leader take a backup now, and waits for it
    Now {
        #[command(flatten)]
        origin: Origin,
        /// Writes everything again, which also replaces damaged objects
        #[arg(long)]
        full: bool,
    },
    /// Restores the newest backup and the log after it on trial, in the folder for temporary files (TMPDIR)
    Verify(Reading),
    /// Makes the data folder of one node of a new cluster, as of the newest archived entry or an earlier moment
    Restore {
        #[command(flatten)]
        node: NodeArgs,
        /// The moment, with its offset from UTC: 2026-11-22T03:15:00+08:00
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        at: Option<i64>,
        #[command(flatten)]
        versions: Versions,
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
pub(super) struct Origin {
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

#[derive(Clone, Copy, Debug, Args)]
struct Versions {
    /// Reads a bucket with versioning as it was at this time, before its objects were overwritten
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    bucket_as_of: Option<i64>,
}

#[derive(Debug, Args)]
struct Reading {
    #[command(flatten)]
    origin: Origin,
    #[command(flatten)]
    versions: Versions,
}

#[derive(Debug, Args)]
struct NodeArgs {
    #[command(flatten)]
    origin: Origin,
    #[command(flatten)]
    options: RestoreArgs,
}

pub(crate) fn parse_time(text: &str) -> Result<i64, &'static str> {
    let time = chrono::DateTime::parse_from_rfc3339(text);
    time.map(|time| time.timestamp_micros()).map_err(|_| "write it as 2026-11-22T03:15:00+08:00")
}

pub(crate) async fn run(args: BackupArgs) -> anyhow::Result<()> {
    let format = args.format;
    match args.command {
        Command::List(reading) => blocking(|| list(&reading.open()?, 0, format)),
        Command::Now { origin, full } => blocking(|| take_now(&origin, full, format)),
        Command::Verify(reading) => blocking(|| verify(&reading.open()?, format)),
        Command::Promote { config } => standby::promote(&config),
        Command::Standby(node) => Box::pin(make_node(&node, format, standby::follow)).await,
        Command::Restore { node, at, versions } => {
            Box::pin(make_node(&node, format, move |from, node| restore(from, versions, node, at)))
                .await
        }
    }
}

/// A bucket must be called outside of the async runtime.
fn blocking<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let outcome = std::thread::scope(|scope| scope.spawn(work).join());
    outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

impl Origin {
    pub(super) fn keyring(&self) -> anyhow::Result<Option<Keyring>> {
        let config = Config::read(&self.config)?;
        let own = config.security.cluster_file(&config.node.dir).filter(|file| file.exists());
        Ok(self.keys.clone().or(own).map(|file| config::keys::keyring(&file)).transpose()?)
    }

    pub(super) fn destination(&self, keys: Option<&Keyring>) -> anyhow::Result<Destination> {
        let (config, file) = (Config::read(&self.config)?, self.config.display());
        let none = || Failure::usage(format!("{file} has no [backup] with dir or bucket"));
        Ok(Destination::open(&config.backup, config.node.insecure, keys)?.ok_or_else(none)?)
    }

    /// The repository of the cluster that was named, whether it has backups or not.
    fn named(&self, destination: &Destination) -> anyhow::Result<Repository> {
        let own = Config::read(&self.config)?.node.cluster_id;
        Ok(destination.repository(self.cluster.as_ref().unwrap_or(&own)))
    }

    pub(super) fn select(&self, destination: &Destination) -> anyhow::Result<Repository> {
        let named = self.named(destination)?;
        let why = match destination.clusters()?.as_slice() {
            all if all.iter().any(|name| name == named.cluster()) => return Ok(named),
            [only] if self.cluster.is_none() => return Ok(destination.repository(only)),
            [] => return Err(destination.no_backup().into()),
            all => format!("backups of {}: choose one with --cluster", all.join(", ")),
        };
        Err(Failure::refused(format!("the destination has {why}")).into())
    }
}

impl Reading {
    fn open(&self) -> anyhow::Result<Repository> {
        let destination = self.origin.destination(self.origin.keyring()?.as_ref())?;
        self.origin.select(&destination.with_versions(self.versions.bucket_as_of)?)
    }
}

fn list(repository: &Repository, since_us: i64, format: Format) -> anyhow::Result<()> {
    let mut backups = repository.backups()?;
    backups.retain(|name| name.time_us >= since_us);
    let mut rows = Vec::new();
    for (name, until_us) in backups.iter().zip(reachable_until_us(repository, &backups)?) {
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

fn take_now(origin: &Origin, full: bool, format: Format) -> anyhow::Result<()> {
    let repository = origin.named(&origin.destination(origin.keyring()?.as_ref())?)?;
    let (begun, progress) = (Instant::now(), Progress::default());
    let asked_us = replica::clock::now_us();
    repository.request(if full { Request::Full } else { Request::Incremental })?;
    while repository.backups()?.last().is_none_or(|newest| newest.time_us < asked_us) {
        let waited = begun.elapsed();
        if waited > BACKUP_WITHIN
            || (waited > PICKED_UP_WITHIN && repository.pending_request()?.is_some())
        {
            let message = "no backup has come; see hearth doctor".to_owned();
            return Err(BackupError::Unavailable(message).into());
        }
        progress.say(&format!("waiting for the backup: {} s", waited.as_secs()));
        std::thread::sleep(POLL);
    }
    drop(progress);
    list(&repository, asked_us, format)
}

fn verify(repository: &Repository, format: Format) -> anyhow::Result<()> {
    let (name, scratch) = (choose(repository, None)?, tempfile::tempdir()?);
    let at = backups::verify(repository, name, scratch.path(), &warehouse::Settings::default());
    if matches!(at, Err(BackupError::Damaged { .. })) {
        eprintln!(
            "hearth backup now --full writes a new backup; a restore with --at uses an earlier one"
        );
    }
    let at = at?;
    warn_of_lake(&repository.manifest(name)?);
    print_reached(repository, at, format);
    eprintln!("the trial restore has succeeded");
    Ok(())
}

/// The newest backup from which the archive leads to a moment.
fn choose(repository: &Repository, at_us: Option<i64>) -> Result<BackupName, BackupError> {
    let backups = repository.backups()?;
    let none = || repository.no_backup();
    let Some(at_us) = at_us else {
        let newest = *backups.last().ok_or_else(none)?;
        let readable = backups.iter().rfind(|backup| repository.has_key(backup.key));
        return match readable.filter(|readable| **readable != newest) {
            None => Ok(newest),
            Some(older) => Err(BackupError::Refused(format!(
                "the newest backup needs key {}: give the key file that was written after the rotation; with this one, --at {} can be restored",
                newest.key,
                utc::text(older.time_us)
            ))),
        };
    };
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
    fill: impl FnOnce(&Origin, &NewNode) -> anyhow::Result<(Repository, Claimed, Restore)> + Send,
) -> anyhow::Result<()> {
    let NodeArgs { origin, options } = args;
    let node = NewNode::prepare(&origin.config, origin.keys.as_deref(), options)?;
    let (repository, filled) =
        blocking(|| -> anyhow::Result<(Repository, (Claimed, Contents))> {
            let (repository, claimed, mut restore) = fill(origin, &node)?;
            let Config { node, cluster, .. } = &node.config;
            restore
                .carry_over(&repository, (cluster.members.len() > 1).then_some(&node.cluster_id))?;
            warn_of_lake(&restore.manifest);
            for id in restore.missing_files() {
                eprintln!("warning: the file {} was not archived; push it again", hex::encode(&id));
            }
            Ok((repository, (claimed, restore.into_contents()?)))
        })?;
    let at = filled.1.at;
    Box::pin(node.finish(filled, format, || print_reached(&repository, at, format))).await
}

pub(super) fn load(
    from: &Repository,
    name: BackupName,
    target: &Target<'_>,
) -> Result<Restore, BackupError> {
    Restore::load(from, name, &target.settings.node.dir, target.settings.warehouse.clone())
}

fn restore(
    origin: &Origin,
    versions: Versions,
    node: &NewNode,
    at_us: Option<i64>,
) -> anyhow::Result<(Repository, Claimed, Restore)> {
    let destination = origin.destination(node.keyring.as_ref())?;
    let destination = destination.with_versions(versions.bucket_as_of)?;
    let (from, target) = (origin.select(&destination)?, node.target());
    if at_us.is_none() && target.settings.cluster.members.len() > 1 {
        return Err(Failure::usage(
            "give --new-cluster-id NAME to restore this node alone; or give every node the same --at, such as `reaches` of hearth backup list",
        )
        .into());
    }
    refuse_superseded(origin, &destination, &from, node)?;
    let name = choose(&from, at_us)?;
    let claimed = target.claim(from.manifest(name)?.source())?;
    let replayed = load(&from, name, &target).and_then(|mut restore| {
        if restore.replay(&from, at_us.unwrap_or(i64::MAX))? == Reached::Gap && at_us.is_none() {
            return Err(BackupError::Refused(format!(
                "the archive has a gap: bring the missing files back, or give up what follows with --at {}",
                utc::text(reachable_until_us(&from, &[name])?[0])
            )));
        }
        Ok(restore)
    });
    match replayed {
        Ok(restore) => Ok((from, claimed, restore)),
        Err(error) => {
            claimed.give_up();
            Err(error.into())
        }
    }
}

/// An old configuration names a cluster that an earlier restore has replaced.
fn refuse_superseded(
    origin: &Origin,
    destination: &Destination,
    from: &Repository,
    node: &NewNode,
) -> anyhow::Result<()> {
    let new = destination.repository(&node.config.node.cluster_id);
    let newest = |of: &Repository| Ok::<_, BackupError>(of.backups()?.last().map(|it| it.time_us));
    for other in destination.clusters()?.iter().filter(|name| *name != from.cluster()) {
        let why = if other == new.cluster() && node.config.cluster.members.len() == 1 {
            "has backups there already: choose an unused name"
        } else if origin.cluster.is_none()
            && newest(&destination.repository(other))? > newest(from)?
        {
            "has newer backups: say with --cluster which cluster to restore"
        } else {
            continue;
        };
        return Err(Failure::refused(format!("the cluster {other} {why}")).into());
    }
    Ok(())
}

fn warn_of_lake(manifest: &backups::Manifest) {
    let missing = manifest.missing_lake_files();
    if missing > 0 {
        eprintln!("warning: {missing} files of the lake are only in the lake's bucket");
    }
}

fn print_reached(repository: &Repository, at: raft::Position, format: Format) {
    if repository.has_read_deleted() {
        eprintln!(
            "warning: objects that were deleted from the bucket were read from their versions"
        );
    }
    print_table!(format, at => {
        cluster: repository.cluster(),
        index,
        time: utc::text(at.time_us),
    });
}
