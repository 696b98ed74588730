//! The two files that hold keys for stored data: `cluster.pem`, and a file of backup keys.

use std::path::Path;

use pem::Pem;

use crate::authority::{Authority, DataKey, data_key_of, encode};
use crate::error::Error;
use crate::file;

/// The block of a backup key, laid out like that of a data key.
pub(crate) const BACKUP_KEY: &str = "HEARTH BACKUP KEY";

#[derive(Debug)]
pub enum KeyFile {
    Cluster(Authority),
    Backup(Vec<DataKey>),
}

impl KeyFile {
    pub fn read(path: &Path) -> Result<Self, Error> {
        let text = file::read(path)?;
        let blocks = pem::parse_many(&text).unwrap_or_default();
        let read = if !blocks.is_empty() && blocks.iter().all(|block| block.tag() == BACKUP_KEY) {
            let keys = blocks.iter().map(|block| data_key_of(block.contents()));
            keys.collect::<Result<_, _>>().map(Self::Backup)
        } else {
            Authority::from_pem(&text).map(Self::Cluster)
        };
        read.map_err(|error| Error::file(path, &error))
    }

    pub fn to_pem(&self) -> String {
        match self {
            Self::Cluster(authority) => authority.to_pem(),
            Self::Backup(keys) => {
                let block = |key: &DataKey| Pem::new(BACKUP_KEY, key.to_block());
                encode(&keys.iter().map(block).collect::<Vec<_>>())
            }
        }
    }

    /// Replaces the file in one step. Only its owner can read a new one.
    pub fn write(&self, path: &Path) -> Result<(), Error> {
        match self {
            Self::Cluster(authority) => authority.write(path),
            Self::Backup(_) => file::write(path, &self.to_pem(), 0o600),
        }
    }
}
