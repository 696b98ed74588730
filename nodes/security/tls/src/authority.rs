//! The file `cluster.pem`: what the nodes of a cluster know and nobody else does.
//!
//! | block | holds |
//! |---|---|
//! | `HEARTH CLUSTER` | the version of the file, and the cluster's id |
//! | `CERTIFICATE`, `PRIVATE KEY` | an authority; the first one issues, all are trusted |
//! | `HEARTH DATA KEY` | a number of four bytes, and a key of 32 |

use std::fmt;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use pem::{EncodeConfig, LineEnding, Pem};
use ring::rand::{SecureRandom as _, SystemRandom};
use rustls::RootCertStore;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::sign::CertifiedKey;

use crate::error::Error;
use crate::fingerprint::Fingerprint;
use crate::issuer::{Issuer, Purpose};
use crate::key_file::BACKUP_KEY;
use crate::{file, provider};

const CLUSTER: &str = "HEARTH CLUSTER";
const CERTIFICATE: &str = "CERTIFICATE";
const PRIVATE_KEY: &str = "PRIVATE KEY";
const DATA_KEY: &str = "HEARTH DATA KEY";
const VERSION: u8 = 1;
const CLUSTER_ID_MAX: usize = 64;

/// A key for what is stored. The one with the highest number is in use, the others open what is older.
#[derive(Clone, PartialEq, Eq, derive_more::Debug)]
#[debug("DataKey({})", self.number)]
pub struct DataKey {
    pub number: u32,
    pub bytes: [u8; 32],
}

impl DataKey {
    pub(crate) fn to_block(&self) -> Vec<u8> {
        [&self.number.to_be_bytes()[..], &self.bytes].concat()
    }
}

/// A cluster's own authority, its id, and the keys of its data. Whoever has it can pose as any node.
#[derive(Clone)]
pub struct Authority {
    cluster_id: String,
    /// The newest first, and never none.
    issuers: Vec<Issuer>,
    data_keys: Vec<DataKey>,
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster_id, issuers, data_keys } = self;
        let issuers: Vec<Fingerprint> = issuers.iter().map(|issuer| issuer.fingerprint).collect();
        write!(f, "Authority({cluster_id:?}, {issuers:?}, {data_keys:?})")
    }
}

impl Authority {
    /// A new authority with one data key.
    pub fn create(cluster_id: &str) -> Result<Self, Error> {
        Self::create_within(cluster_id, &[])
    }

    /// One that can speak for hosts in these domains only. People put the authority into their browsers, and
    /// a stolen key without domains could then pose as any site to them.
    pub fn create_within(cluster_id: &str, domains: &[String]) -> Result<Self, Error> {
        check_cluster_id(cluster_id)?;
        let issuer = Issuer::create(cluster_id, domains, UnixTime::now())?;
        let cluster_id = cluster_id.to_owned();
        let mut created = Self { cluster_id, issuers: vec![issuer], data_keys: Vec::new() };
        created.add_data_key()?;
        Ok(created)
    }

    pub fn read(path: &Path) -> Result<Self, Error> {
        let text = file::read(path)?;
        let facts = path.metadata().map_err(|error| Error::file(path, &error))?;
        if facts.permissions().mode() & 0o007 != 0 {
            tracing::warn!(file = %path.display(), "everybody on this machine may read the cluster's keys: chmod 0400");
        }
        Self::from_pem(&text).map_err(|error| Error::file(path, &error))
    }

    /// Readable by its owner only. A file of that name is replaced in one step.
    pub fn write(&self, path: &Path) -> Result<(), Error> {
        file::write(path, &self.to_pem(), 0o400)
    }

    pub fn from_pem(text: &[u8]) -> Result<Self, Error> {
        let unusable = |said: &str| Error::Unusable(said.to_owned());
        let blocks = pem::parse_many(text).map_err(|error| Error::Unusable(error.to_string()))?;
        let mut cluster_id = None;
        let mut certificate = None;
        let (mut issuers, mut data_keys) = (Vec::new(), Vec::new());
        for block in blocks {
            match block.tag() {
                CLUSTER => cluster_id = Some(cluster_id_of(block.contents())?),
                CERTIFICATE => certificate = Some(block.into_contents()),
                PRIVATE_KEY => {
                    let certificate = certificate.take();
                    let certificate = certificate
                        .ok_or_else(|| unusable("a private key has no certificate above it"))?;
                    issuers.push(Issuer::from_parts(certificate, block.contents())?);
                }
                DATA_KEY => data_keys.push(data_key_of(block.contents())?),
                BACKUP_KEY => {
                    return Err(unusable(
                        "it is a backup key, which opens only backups: a node needs the cluster's cluster.pem",
                    ));
                }
                other => return Err(newer(&format!("a block {other:?}"))),
            }
        }
        let cluster_id =
            cluster_id.ok_or_else(|| unusable("it is no cluster.pem: it names no cluster"))?;
        if issuers.is_empty() || data_keys.is_empty() {
            return Err(unusable("the authority's key or the data key is missing"));
        }
        data_keys.sort_by_key(|key| key.number);
        Ok(Self { cluster_id, issuers, data_keys })
    }

    pub fn to_pem(&self) -> String {
        let id = [&[VERSION], self.cluster_id.as_bytes()].concat();
        let mut blocks = vec![Pem::new(CLUSTER, id)];
        for issuer in &self.issuers {
            blocks.push(Pem::new(CERTIFICATE, issuer.certificate.to_vec()));
            blocks.push(Pem::new(PRIVATE_KEY, issuer.key_der()));
        }
        blocks.extend(self.data_keys.iter().map(|key| Pem::new(DATA_KEY, key.to_block())));
        encode(&blocks)
    }

    /// The certificates alone, for clients: whoever has them can check a node and pose as none.
    pub fn certificates_pem(&self) -> String {
        certificates_pem(self.issuers.iter().map(|issuer| &issuer.certificate))
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// Of the authority that issues.
    pub fn fingerprint(&self) -> Fingerprint {
        // There is one: `from_pem` and `create` see to it.
        self.issuers.first().map_or_else(|| Fingerprint::of_key(&[]), |newest| newest.fingerprint)
    }

    /// From the oldest to the newest, which is in use.
    pub fn data_keys(&self) -> &[DataKey] {
        &self.data_keys
    }

    /// The number of a new key, which is in use from now on.
    pub fn add_data_key(&mut self) -> Result<u32, Error> {
        let mut bytes = [0; 32];
        let filled = SystemRandom::new().fill(&mut bytes);
        filled.map_err(|_| Error::Unusable("the system gives no random numbers".to_owned()))?;
        let number = self.data_keys.last().map_or(1, |newest| newest.number.saturating_add(1));
        self.data_keys.push(DataKey { number, bytes });
        Ok(number)
    }

    /// A new authority that issues from now on. Those before it are trusted until they are dropped, and say of
    /// it that it is to be trusted: who knows only them takes what it issues.
    pub fn add_authority(&mut self, domains: &[String]) -> Result<Fingerprint, Error> {
        let issuer = Issuer::create(&self.cluster_id, domains, UnixTime::now())?;
        let fingerprint = issuer.fingerprint;
        self.issuers.insert(0, issuer);
        Ok(fingerprint)
    }

    /// Trusts the newest authority alone, once every node has it.
    pub fn drop_older_authorities(&mut self) {
        self.issuers.truncate(1);
    }

    /// Keeps the newest data key alone, once nothing needs the others.
    pub fn drop_older_data_keys(&mut self) {
        self.data_keys.drain(..self.data_keys.len().saturating_sub(1));
    }

    /// When each authority ends, in seconds since 1970 and in the order of [`Authority::fingerprints`].
    pub fn ends(&self) -> Vec<Option<i64>> {
        self.issuers.iter().map(|issuer| crate::expiry::not_after(&issuer.certificate)).collect()
    }

    /// Of all trusted authorities, the issuing one first.
    pub fn fingerprints(&self) -> Vec<Fingerprint> {
        self.issuers.iter().map(|issuer| issuer.fingerprint).collect()
    }

    pub(crate) fn roots(&self) -> Result<RootCertStore, Error> {
        let mut roots = RootCertStore::empty();
        for issuer in &self.issuers {
            roots.add(issuer.certificate.clone())?;
        }
        Ok(roots)
    }

    /// A key with its certificate, and all that others need to trust it: also the authorities themselves, by
    /// which one that has a fingerprint only finds the one it means.
    pub(crate) fn issue(
        &self,
        names: &[String],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Arc<CertifiedKey>, Error> {
        let Some((newest, older)) = self.issuers.split_first() else {
            return Err(Error::Unusable("there is no authority".to_owned()));
        };
        let (leaf, key) = newest.leaf(&self.cluster_id, names, purpose, now)?;
        let mut chain = vec![leaf];
        for each in older {
            chain.push(each.vouch_for(newest, &self.cluster_id, now)?);
        }
        chain.extend(self.issuers.iter().map(|issuer| issuer.certificate.clone()));
        Ok(Arc::new(CertifiedKey::from_der(chain, key, &provider())?))
    }
}

pub(crate) fn certificates_pem<'a>(
    certificates: impl Iterator<Item = &'a CertificateDer<'static>>,
) -> String {
    let blocks = certificates.map(|certificate| Pem::new(CERTIFICATE, certificate.to_vec()));
    encode(&blocks.collect::<Vec<_>>())
}

pub(crate) fn encode(blocks: &[Pem]) -> String {
    pem::encode_many_config(blocks, EncodeConfig::new().set_line_ending(LineEnding::LF))
}

fn newer(what: &str) -> Error {
    Error::Unusable(format!("{what} is of a newer program: update this one"))
}

fn check_cluster_id(id: &str) -> Result<(), Error> {
    let fits = (1..=CLUSTER_ID_MAX).contains(&id.len()) && id.bytes().all(|b| b.is_ascii_graphic());
    if fits {
        return Ok(());
    }
    Err(Error::Unusable(format!(
        "a cluster's id has 1 to {CLUSTER_ID_MAX} printable ASCII letters"
    )))
}

fn cluster_id_of(block: &[u8]) -> Result<String, Error> {
    let (version, id) = block.split_first().unwrap_or((&0, &[]));
    if *version != VERSION {
        return Err(newer(&format!("version {version} of cluster.pem")));
    }
    let id = String::from_utf8_lossy(id).into_owned();
    check_cluster_id(&id)?;
    Ok(id)
}

pub(crate) fn data_key_of(block: &[u8]) -> Result<DataKey, Error> {
    let parts = block.split_first_chunk::<4>();
    let key = parts.and_then(|(number, bytes)| {
        Some(DataKey { number: u32::from_be_bytes(*number), bytes: bytes.try_into().ok()? })
    });
    key.ok_or_else(|| Error::Unusable("a data key has another size than 36 bytes".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_is_its_owners_and_holds_all_of_it() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("cluster.pem");
        let mut authority = Authority::create("dev").unwrap();
        authority.write(&path).unwrap();
        let first = authority.fingerprint();
        assert_eq!(authority.add_data_key().unwrap(), 2);
        assert_eq!(authority.add_authority(&[]).unwrap(), authority.fingerprint());
        authority.write(&path).unwrap();
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o400);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 1, "no draft is left");

        let read = Authority::read(&path).unwrap();
        assert_eq!(read.to_pem(), authority.to_pem());
        assert_eq!((read.cluster_id(), read.data_keys()), ("dev", authority.data_keys()));
        assert_eq!(read.fingerprints(), [authority.fingerprint(), first]);
        let shown = format!("{read:?}");
        assert!(shown.contains("DataKey(2)") && shown.contains(&first.to_string()), "{shown}");
        assert_eq!(first.to_string().parse::<Fingerprint>().unwrap(), first);
        let blocks = pem::parse_many(read.certificates_pem()).unwrap();
        assert_eq!(blocks.iter().map(Pem::tag).collect::<Vec<_>>(), ["CERTIFICATE"; 2], "no key");
    }

    #[test]
    fn what_does_not_fit_is_refused_in_so_many_words() {
        let (one, other) = (Authority::create("a").unwrap(), Authority::create("a").unwrap());
        let blocks = |authority: &Authority| pem::parse_many(authority.to_pem()).unwrap();
        let said = |blocks: &[Pem]| Authority::from_pem(encode(blocks).as_bytes()).unwrap_err();
        let mut swapped = blocks(&one);
        swapped[2] = blocks(&other).swap_remove(2);
        assert!(said(&swapped).to_string().contains("not that of the key"));
        let mut later = blocks(&one);
        later[0] = Pem::new(CLUSTER, [&[2][..], b"a"].concat());
        assert!(said(&later).to_string().contains("update this one"));
        later[0] = Pem::new("HEARTH SECRET", [1]);
        assert!(said(&later).to_string().contains("update this one"));
        assert!(said(&blocks(&one)[..3]).to_string().contains("missing"));
        assert!(said(&blocks(&one)[1..]).to_string().contains("names no cluster"));
        for id in ["", "two words", &"a".repeat(65)] {
            assert!(Authority::create(id).is_err(), "{id:?}");
        }
    }
}
