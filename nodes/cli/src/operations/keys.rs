//! `hearth keys`: makes and reads key files.

use super::key_rotation::{self, Change};
use crate::terminal::output::{Failure, Format};
use anyhow::Context as _;
use clap::{Args, Subcommand};
use config::Config;
use encryption::Keyring;
use std::path::{Path, PathBuf};
use tls::{Authority, DataKey, KeyFile};

#[derive(Debug, Subcommand)]
pub(crate) enum KeysCommand {
    /// Writes a new cluster.pem, for nodes that start from configuration files
    Create {
        /// The cluster's name, as in node.cluster_id
        #[arg(long)]
        cluster_id: String,
        /// The file to write, which must not exist; - for standard output
        #[arg(long)]
        out: PathBuf,
    },
    /// Prints the certificate of the cluster's newest certificate authority, for clients
    Ca(Source),
    /// Writes the key that opens backups and nothing else
    BackupKey {
        #[command(flatten)]
        source: Source,
        /// The file to write; - for standard output. An existing file keeps its older backup keys.
        #[arg(long)]
        out: PathBuf,
    },
    /// Lists each node's data keys and certificate authorities, and what still needs each
    List {
        /// The configuration file of any node
        #[arg(long)]
        config: PathBuf,
        /// How the list is printed
        #[arg(long, value_enum, default_value_t)]
        format: Format,
    },
    /// Adds a new data key and certificate authority to cluster.pem. Copy it to every node afterwards.
    Rotate(Change),
    /// Removes the older keys from cluster.pem, unless a node needs them. Copy it to every node afterwards.
    Retire {
        #[command(flatten)]
        change: Change,
        /// How many seconds to wait for the nodes before refusing
        #[arg(long, default_value_t = 10, value_name = "SECONDS")]
        wait: u32,
        /// The saved backup key, to check that it opens old and new backups. Required where backups are scheduled.
        #[arg(long, value_name = "FILE")]
        backup_key: Option<PathBuf>,
    },
}

/// Where `cluster.pem` is.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(crate) struct Source {
    /// The configuration file of any node
    #[arg(long)]
    config: Option<PathBuf>,
    /// The file cluster.pem itself
    #[arg(long)]
    keys: Option<PathBuf>,
}

impl Source {
    fn read(self) -> anyhow::Result<Authority> {
        let file = match self.keys {
            Some(file) => file,
            None => cluster_file(&Config::read(&self.config.unwrap_or_default())?)?,
        };
        Ok(Authority::read(&file)?)
    }
}

pub(super) fn cluster_file(config: &Config) -> anyhow::Result<PathBuf> {
    let file = config.security.cluster_file(&config.node.dir);
    file.context(
        "this node has no cluster.pem: it uses the site's certificates and encrypts nothing",
    )
}

pub(crate) async fn run(command: KeysCommand) -> anyhow::Result<()> {
    match command {
        KeysCommand::Create { cluster_id, out } => {
            refuse_existing(&out)?;
            let keys =
                Authority::create(&cluster_id).map_err(|it| Failure::usage(it.to_string()))?;
            write(&KeyFile::Cluster(keys), &out)
        }
        KeysCommand::Ca(source) => {
            let mut authority = source.read()?;
            authority.drop_older_authorities();
            print!("{}", authority.certificates_pem());
            Ok(())
        }
        KeysCommand::BackupKey { source, out } => backup_key(&source.read()?, &out),
        KeysCommand::List { config, format } => key_rotation::list(&config, format).await,
        KeysCommand::Rotate(change) => key_rotation::rotate(change).await,
        KeysCommand::Retire { change, wait, backup_key } => {
            key_rotation::retire(change, wait, backup_key.as_deref()).await
        }
    }
}

fn backup_key(authority: &Authority, out: &Path) -> anyhow::Result<()> {
    let fresh = config::keys::data_keys(authority)?.backup_keys();
    let all = if is_stdout(out) || !out.exists() {
        fresh
    } else {
        let saved = config::keys::keyring(out).ok().filter(Keyring::is_for_backups);
        let merged = saved.filter(|saved| saved.extend(&fresh).is_ok());
        merged.with_context(|| {
            format!(
                "{} exists and is not this cluster's backup key: choose another --out",
                out.display()
            )
        })?
    };
    let keys =
        all.export_backup_keys().into_iter().map(|(number, bytes)| DataKey { number, bytes });
    write(&KeyFile::Backup(keys.collect()), out)?;
    let numbers: Vec<String> = all.numbers().iter().map(u32::to_string).collect();
    eprintln!(
        "this opens the backups of data keys {}; keep it away from the cluster and from the backups",
        numbers.join(", ")
    );
    Ok(())
}

fn is_stdout(out: &Path) -> bool {
    out == Path::new("-")
}

pub(super) fn refuse_existing(out: &Path) -> Result<(), Failure> {
    if !is_stdout(out) && out.exists() {
        let said =
            format!("{} exists, and keys are never overwritten: move it away", out.display());
        return Err(Failure::refused(said));
    }
    Ok(())
}

pub(super) fn write(keys: &KeyFile, out: &Path) -> anyhow::Result<()> {
    if is_stdout(out) {
        print!("{}", keys.to_pem());
        return Ok(());
    }
    Ok(keys.write(out)?)
}
