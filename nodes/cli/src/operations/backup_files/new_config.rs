//! The configuration of a node that goes on as the only member of a new cluster.

use crate::Failure;
use config::Config;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// Written beside the old file first, so that a read-only configuration is noticed before any data change.
#[derive(Debug)]
pub(crate) struct NewConfig {
    pub(crate) config: Config,
    draft: NamedTempFile,
    file: PathBuf,
}

impl NewConfig {
    pub(crate) fn prepare(old: &Config, file: &Path, cluster_id: &str) -> Result<Self, Failure> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if !(1..=64).contains(&cluster_id.len()) || !cluster_id.bytes().all(is_plain) {
            return Err(Failure::usage("--new-cluster-id takes 1 to 64 of a-z A-Z 0-9 - _ ."));
        }
        let mut config = old.clone();
        cluster_id.clone_into(&mut config.node.cluster_id);
        config.cluster.members.retain(|member| member.id == old.node.id);
        config.cluster.bootstrap = false;
        if config.cluster.members.is_empty() {
            return Err(Failure::usage("cluster.members must have this node's own addresses"));
        }
        Self::write(config, file).map_err(|error| {
            Failure::refused(format!(
                "{} cannot be rewritten ({error}): give --config a copy in a writable folder",
                file.display()
            ))
        })
    }

    fn write(config: Config, file: &Path) -> io::Result<Self> {
        let file = file.canonicalize()?;
        let name = file.file_name().unwrap_or_default();
        let mut draft = NamedTempFile::with_prefix_in(name, folder_of(&file))?;
        draft.write_all(toml::to_string(&config).map_err(io::Error::other)?.as_bytes())?;
        draft.as_file().set_permissions(file.metadata()?.permissions())?;
        draft.as_file().sync_all()?;
        Ok(Self { config, draft, file })
    }

    /// Replaces the old file, which is kept as `FILE.before-NAME`.
    pub(crate) fn keep(self) -> io::Result<()> {
        let mut old = self.file.clone().into_os_string();
        old.push(format!(".before-{}", self.config.node.cluster_id));
        if !Path::new(&old).exists() {
            std::fs::copy(&self.file, &old)?;
        }
        self.draft.persist(&self.file)?;
        File::open(folder_of(&self.file))?.sync_all()
    }
}

fn folder_of(file: &Path) -> &Path {
    file.parent().unwrap_or(Path::new("/"))
}
