//! The configuration and the keys of the node that a restore makes.

use super::NewConfig;
use crate::Failure;
use crate::operations::recover::next_steps;
use crate::terminal::output::Format;
use config::Config;
use encryption::Keyring;
use notify::{Restore, hold_from_now_on};
use replica::backup::{Claimed, Contents, STATEMENT_FILE, Target};
use replica::clock::now_us;
use schema::personal::Erasure;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;
use tls::Authority;

/// The options of every restore.
#[derive(Debug, clap::Args)]
pub(crate) struct RestoreArgs {
    /// Rewrites the configuration: this node is the only member of a cluster of this name
    #[arg(long, value_name = "NAME")]
    new_cluster_id: Option<String>,
    /// The file from `hearth person erasures --out`: these people are not restored. Give every node the same
    #[arg(long, value_name = "FILE")]
    erasures: Option<PathBuf>,
    /// The restored cluster notifies nobody, not even of new alarms, until hearth cluster release-notices
    #[arg(long)]
    drill: bool,
}

pub(crate) struct NewNode {
    pub(crate) config: Config,
    /// The keys that open the backup.
    pub(crate) keyring: Option<Keyring>,
    settings: replica::Settings,
    file: PathBuf,
    erasures: Vec<Erasure>,
    is_drill: bool,
    new_config: Option<NewConfig>,
    /// The `cluster.pem` of a machine that has none, and its place.
    new_keys: Option<(NamedTempFile, PathBuf)>,
}

impl NewNode {
    pub(crate) fn prepare(
        file: &Path,
        keys: Option<&Path>,
        args: &RestoreArgs,
    ) -> anyhow::Result<Self> {
        let (new_id, erasures) = (args.new_cluster_id.as_deref(), args.erasures.as_deref());
        let erasures = erasures.map(crate::residents::person::read_erasures).transpose()?;
        let given = keys.map(config::keys::keyring).transpose()?;
        let old = Config::read(file)?;
        let new_config = new_id.map(|id| NewConfig::prepare(&old, file, id)).transpose()?;
        let mut config = new_config.as_ref().map_or(old, |new| new.config.clone());
        let encrypts_backups = !config.backup.is_default() && !config.backup.unencrypted;
        let needs_keys =
            config.security.seal || config.security.tls != tls::Mode::Off || encrypts_backups;
        let own_keys = config.security.cluster_file(&config.node.dir);
        let missing = own_keys.filter(|own| needs_keys && !own.exists());
        let new_keys = missing.map(|to| draft_keys(keys, to, &config)).transpose()?;
        if let Some((draft, _)) = &new_keys {
            config.security.cluster_file = Some(draft.path().to_owned());
        }
        let settings = replica::Settings::stopped(&config)?;
        let keyring = given.or_else(|| settings.data_keys.clone());
        let (file, erasures) = (file.to_owned(), erasures.unwrap_or_default());
        Ok(Self {
            config,
            keyring,
            settings,
            file,
            erasures,
            is_drill: args.drill,
            new_config,
            new_keys,
        })
    }

    pub(crate) fn target(&self) -> Target<'_> {
        let Self { settings, file, erasures, keyring, .. } = self;
        Target { settings, file, keyring: keyring.as_ref(), erasures }
    }

    /// Completes the folder, runs `announce`, and prints the next steps.
    pub(crate) async fn finish(
        mut self,
        (claimed, contents): (Claimed, Contents),
        format: Format,
        announce: impl FnOnce(),
    ) -> anyhow::Result<()> {
        let (new_keys, new_config) = (self.new_keys.take(), self.new_config.take());
        let (index, is_drill) = (contents.at.index, self.is_drill);
        let hold = |dir: &Path| {
            if let Some((draft, to)) = &new_keys {
                std::fs::hard_link(draft.path(), to)?;
            }
            hold_from_now_on(dir, Restore { now_us: now_us(), index, is_drill })?;
            new_config.map_or(Ok(()), NewConfig::keep)
        };
        let (notices, statement) = Box::pin(self.target().finish(claimed, contents, hold)).await?;
        announce();
        let file = self.config.node.dir.join(STATEMENT_FILE);
        eprintln!("{statement}this statement is kept in {}", file.display());
        if new_keys.is_some() && self.keyring.as_ref().is_some_and(Keyring::is_for_backups) {
            eprintln!(
                "this node has new keys: run hearth keys ca for clients, and hearth keys backup-key"
            );
        }
        if format != Format::Table {
            return Ok(());
        }
        let Config { node, cluster, .. } = &self.config;
        if !self.erasures.is_empty() {
            println!("people left out by the list of erasures: {}", self.erasures.len());
        }
        if cluster.members.len() == 1 {
            println!("{}", next_steps(node, &self.file));
        } else {
            println!(
                "node {} of cluster {} holds it in {}; restore its peers from the same backup and with the same cluster.members, then start them all",
                node.id,
                node.cluster_id,
                node.dir.display()
            );
        }
        if is_drill {
            println!("this is a drill: nobody is called until hearth cluster release-notices");
        } else {
            println!(
                "new alarms notify at once; restored notices are held ({notices} wait) until hearth cluster release-notices"
            );
        }
        Ok(())
    }
}

/// A copy of the `cluster.pem` that opens the backup. A backup key cannot serve a node, which then gets new keys.
fn draft_keys(
    keys: Option<&Path>,
    to: PathBuf,
    config: &Config,
) -> anyhow::Result<(NamedTempFile, PathBuf)> {
    let missing = |advice: &str| Failure::refused(format!("{} is missing: {advice}", to.display()));
    let keys = keys.ok_or_else(|| missing("give the cluster's keys with --keys"))?;
    let authority = match Authority::read(keys) {
        Ok(authority) => authority,
        Err(_) if config.cluster.members.len() == 1 => Authority::create(&config.node.cluster_id)?,
        Err(_) => return Err(missing("give all nodes the same one from hearth keys create").into()),
    };
    let absolute = std::path::absolute(&to)?;
    let folder = absolute.parent().unwrap_or(Path::new("/"));
    std::fs::create_dir_all(folder)?;
    // The ending keeps it from being taken for data.
    let mut draft = NamedTempFile::with_suffix_in(".pem", folder)?;
    draft.write_all(authority.to_pem().as_bytes())?;
    draft.as_file().sync_all()?;
    Ok((draft, to))
}
