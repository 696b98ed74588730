//! What a node shows to others, and what it seals its files with.

use crate::Config;
use encryption::Keyring;
use std::path::Path;
use std::sync::Arc;
use tls::{Acceptor, Authority, Credentials, DataKey, KeyFile, Mode, Peers, Protocol, Source, Way};

#[derive(Clone, Debug, Default)]
#[allow(clippy::struct_field_names, reason = "data keys are called so everywhere")]
pub struct Keys {
    mode: Mode,
    credentials: Option<Arc<Credentials>>,
    pub peers: Option<Arc<Peers>>,
    pub keyring: Option<Keyring>,
    /// Also where files are not sealed.
    pub data_keys: Option<Keyring>,
}

/// The keys in `cluster.pem` or in a file of backup keys: the newest encrypts, all of them decrypt.
pub fn keyring(file: &Path) -> Result<Keyring, tls::Error> {
    match KeyFile::read(file)? {
        KeyFile::Cluster(authority) => data_keys(&authority),
        KeyFile::Backup(keys) => Keyring::of_backup_keys(&numbered(&keys))
            .map_err(|error| tls::Error::Unusable(error.to_string())),
    }
}

pub fn data_keys(authority: &Authority) -> Result<Keyring, tls::Error> {
    let keys = authority.data_keys();
    let keyring = Keyring::new(numbered(keys), keys.last().map(|key| key.number));
    keyring.map_err(|error| tls::Error::Unusable(error.to_string()))
}

fn numbered(keys: &[DataKey]) -> Vec<(u32, [u8; encryption::KEY_BYTES])> {
    keys.iter().map(|key| (key.number, key.bytes)).collect()
}

fn credentials(config: &Config) -> Result<Option<Arc<Credentials>>, tls::Error> {
    let Some(source) = config.security.source(&config.node.dir) else { return Ok(None) };
    let for_clients = match &source {
        Source::Cluster(_) => config.security.site.clone().map(Source::Site),
        Source::Site(site) if site.ca_file.is_none() => {
            let said = "security.site.ca_file is missing: the certificate has a node's name, so nodes verify each other by it";
            return Err(tls::Error::Unusable(said.to_owned()));
        }
        Source::Site(_) => None,
    };
    Credentials::open_with(source, for_clients.map(Credentials::open).transpose()?).map(Some)
}

impl Keys {
    /// Reads the files that the configuration names. Works within a Tokio runtime only.
    pub fn open(config: &Config) -> Result<Self, tls::Error> {
        let security = &config.security;
        let credentials = credentials(config)?;
        let peers = credentials.as_ref().map(|credentials| Peers::new(credentials, security.tls));
        let file =
            security.cluster_file(&config.node.dir).filter(|it| security.seal || it.exists());
        let data_keys = file.map(|file| data_keys(&Authority::read(&file)?)).transpose()?;
        let keyring = data_keys.clone().filter(|_| security.seal);
        Ok(Self { mode: security.tls, credentials, peers, keyring, data_keys })
    }

    /// Fails where the clients' ports could not show a certificate for these names.
    pub fn check_names(&self, names: &[String]) -> Result<(), tls::Error> {
        let Some(credentials) = &self.credentials else { return Ok(()) };
        Acceptor::new(self.mode, credentials, names, Protocol::Http2).map(drop)
    }

    /// How this node calls the ports of others.
    pub fn way(&self, cluster_id: &str, id: u64) -> Result<Way, tls::Error> {
        match &self.credentials {
            Some(credentials) => Way::of_node(credentials, self.mode, (cluster_id, id)),
            None => Ok(Way::default()),
        }
    }

    /// For the ports: what they show, and by what they know other nodes.
    pub fn of_ports(
        &self,
        cluster_id: &str,
        id: u64,
    ) -> Result<Option<(Arc<Credentials>, tls::Node)>, tls::Error> {
        let (Some(credentials), Some(peers)) = (&self.credentials, &self.peers) else {
            return Ok(None);
        };
        Ok(Some((Arc::clone(credentials), peers.node(cluster_id, id)?)))
    }
}
