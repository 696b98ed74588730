//! `hearth cluster snapshot`, `backup`, `verify` and `restore`.

use super::recover::may_be_missing;
use super::status::print_status;
use crate::args::Remote;
use crate::operations::backup_files::{self, NewNode};
use crate::terminal::output::{Failure, Format, print_table};
use client::rpc;
use config::Config;
use config::keys::keyring;
use encryption::Keyring;
use proto::hearth::SnapshotRequest;
use replica::backup::{
    Manifest, Progress, Survivor, read_backup, verify_backup, verify_node as verify_folder,
};
use schema::hex;
use std::path::Path;
use std::time::Duration;

/// A large state on a busy disk takes its time.
const SNAPSHOT_WITHIN: Duration = Duration::from_mins(10);
const SEAL_OR_OPEN: &str =
    "a backup has everybody in it: seal it with --keys cluster.pem of a node, or say --open";

pub(crate) async fn snapshot(remote: &Remote) -> anyhow::Result<()> {
    let answer =
        rpc!(remote.client()?, cluster_client.snapshot(SnapshotRequest {}), SNAPSHOT_WITHIN)
            .await?;
    print_status(&answer, remote.format);
    Ok(())
}

/// A backup is sealed, and a sealed one opened, with the data keys that are given.
pub(crate) async fn take(
    out: &Path,
    (keys, open): (Option<&Path>, bool),
    remote: &Remote,
) -> anyhow::Result<()> {
    let client = remote.client()?;
    if keys.is_none() && !open && client.login().token().is_some() {
        return Err(Failure::usage(SEAL_OR_OPEN).into());
    }
    let keyring = keyring_of(keys)?;
    let manifest = backup_files::take(&client, out, keyring.as_ref()).await?;
    print_backup(out, &manifest, remote.format);
    Ok(())
}

/// A backup from the folder of a stopped node, sealed with the node's keys unless told otherwise.
pub(crate) async fn take_stopped(
    out: &Path,
    (keys, open): (Option<&Path>, bool),
    file: &Path,
    format: Format,
) -> anyhow::Result<()> {
    let config = Config::read(file)?;
    let settings = replica::Settings::stopped(&config)?;
    let keyring = keyring_of(keys)?.or_else(|| settings.keyring.clone()).filter(|_| !open);
    if keyring.is_none() && !open && config.security.sign_in {
        return Err(Failure::usage(SEAL_OR_OPEN).into());
    }
    let mut survivor = Box::pin(Survivor::open(settings, &Progress::default())).await?;
    if let Some(bucket) = &config.lake.bucket {
        let bucket =
            s3::S3::open("lake.bucket", bucket, config.node.insecure).map_err(Failure::refused)?;
        survivor.warehouse.attach_bucket(std::sync::Arc::new(bucket));
    }
    let manifest =
        Box::pin(backup_files::take_stopped(&mut survivor, out, keyring.as_ref())).await?;
    print_backup(out, &manifest, format);
    if survivor.log.members.len() > 1 {
        eprintln!("{}", may_be_missing(&survivor.log));
    }
    Ok(())
}

fn keyring_of(keys: Option<&Path>) -> anyhow::Result<Option<Keyring>> {
    Ok(keys.map(keyring).transpose()?)
}

/// `cluster.pem` also opens what was encrypted with its backup key.
fn keys_that_open(dir: &Path, keyring: Option<Keyring>) -> Option<Keyring> {
    let derived = keyring.as_ref().map(Keyring::backup_keys);
    derived.filter(|keys| Manifest::read(dir, Some(keys)).is_ok()).or(keyring)
}

pub(crate) fn verify(dir: &Path, keys: Option<&Path>, format: Format) -> anyhow::Result<()> {
    let keyring = keys_that_open(dir, keyring_of(keys)?);
    let manifest = verify_backup(dir, keyring.as_ref(), &Progress::default())?;
    print_backup(dir, &manifest, format);
    Ok(())
}

pub(crate) async fn restore(dir: &Path, mut node: NewNode, format: Format) -> anyhow::Result<()> {
    node.keyring = keys_that_open(dir, node.keyring.take());
    let (manifest, claimed, contents) = read_backup(dir, &node.target())?;
    Box::pin(node.finish((claimed, contents), format, || print_backup(dir, &manifest, format)))
        .await
}

pub(crate) fn verify_node(config: &Path, format: Format) -> anyhow::Result<()> {
    let config = Config::read(config)?;
    let report = verify_folder(&replica::Settings::stopped(&config)?, &Progress::default())?;
    print_table!(format, report => {
        node: config.node.id,
        snapshot: report.snapshot_index,
        last: report.last_index,
        log_records, files, files_missing,
        recorded: report.recorded_index,
        rows,
        state_sha256: report.state_sha256.map(|sha256| hex::encode(&sha256)),
    });
    Ok(())
}

fn print_backup(dir: &Path, manifest: &Manifest, format: Format) {
    print_table!(format, manifest => {
        backup: dir.display().to_string(),
        cluster, group, index, time,
        files: manifest.files.len(),
        bytes: manifest.bytes(),
        history_rows: manifest.rows(),
        agreed, state_hash, state_sha256,
    });
}
