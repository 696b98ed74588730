//! What a node shows to others, and whom it trusts. Its files are read again every second.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::RwLock;
use rustls::RootCertStore;
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{ClientCertVerifierBuilder, ParsedCertificate, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use tokio::time::{Instant, sleep};

use crate::authority::Authority;
use crate::error::Error;
use crate::expiry::Expiry;
use crate::fingerprint::Fingerprint;
use crate::issuer::Purpose;
use crate::site::{self, Site, SiteFiles};
use crate::{file, provider};

const EVERY: Duration = Duration::from_secs(1);
/// So long before its end a certificate is said to end.
const SOON: Duration = Duration::from_hours(14 * 24);
/// A certificate that is about to end is spoken of so often.
const REMIND_EVERY: Duration = Duration::from_hours(24);

/// Where certificates come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    /// From `cluster.pem`: a node makes its own, in memory.
    Cluster(PathBuf),
    /// From the site's authority.
    Site(SiteFiles),
}

/// Shared by everything that shows a certificate or checks one.
#[derive(derive_more::Debug)]
#[debug("Credentials({:?}, {:?})", self.source, self.held().authorities)]
pub struct Credentials {
    source: Source,
    held: RwLock<Arc<Held>>,
    /// Counts the changes of `held`.
    changes: AtomicU64,
    /// The site's certificate, where it is for clients only.
    for_clients: Option<Arc<Credentials>>,
}

/// What the files said when they were last read.
pub(crate) struct Held {
    files: Vec<Vec<u8>>,
    pub(crate) roots: Arc<RootCertStore>,
    pub(crate) authorities: Vec<Fingerprint>,
    kind: Kind,
}

enum Kind {
    Cluster(Authority),
    Site(Site),
}

impl Credentials {
    /// Reads the files, and again every second for as long as somebody holds the answer. Works within a Tokio
    /// runtime only.
    pub fn open(source: Source) -> Result<Arc<Self>, Error> {
        Self::open_with(source, None)
    }

    /// The same, with a second certificate that the ports show to clients.
    pub fn open_with(source: Source, for_clients: Option<Arc<Self>>) -> Result<Arc<Self>, Error> {
        let held = RwLock::new(Arc::new(Held::new(&source, read(&source)?, UnixTime::now())?));
        let credentials = Arc::new(Self { source, held, changes: AtomicU64::new(0), for_clients });
        tokio::spawn(keep_reading(Arc::downgrade(&credentials)));
        Ok(credentials)
    }

    /// Takes what the files say now, and tells whether it is new. What does not do changes nothing.
    pub fn read_again(&self) -> Result<bool, Error> {
        let files = read(&self.source)?;
        let before = self.held();
        if files == before.files {
            return Ok(false);
        }
        let held = Held::new(&self.source, files, UnixTime::now())?;
        *self.held.write() = Arc::new(held);
        self.changes.fetch_add(1, Ordering::Release);
        Ok(true)
    }

    pub(crate) fn held(&self) -> Arc<Held> {
        Arc::clone(&self.held.read())
    }

    /// Goes up with each change of any file. Read it before what it is to describe.
    pub(crate) fn version(&self) -> u64 {
        let site = self.for_clients.as_deref().map_or(0, Self::version);
        self.changes.load(Ordering::Acquire) + site
    }

    /// Whether nodes issue their own certificates, from `cluster.pem`.
    pub fn has_own_authority(&self) -> bool {
        matches!(self.source, Source::Cluster(_))
    }

    /// The cluster's authorities now in use, the issuing one first, and their certificates as PEM.
    pub fn authorities(&self) -> Option<(Vec<Fingerprint>, String)> {
        match &self.held().kind {
            Kind::Cluster(it) => Some((it.fingerprints(), it.certificates_pem())),
            Kind::Site(_) => None,
        }
    }

    /// When the certificates now in use end.
    pub fn expiries(&self) -> Vec<Expiry> {
        let mut all = self.held().expiries();
        all.extend(self.for_clients.iter().flat_map(|site| site.expiries()));
        all
    }

    /// The site's certificate, where it is for clients only.
    pub(crate) fn site_certificate(&self) -> Option<Arc<CertifiedKey>> {
        match &self.for_clients.as_ref()?.held().kind {
            Kind::Site(site) => Some(Arc::clone(&site.shown)),
            Kind::Cluster(_) => None,
        }
    }

    /// The authorities whose certificates callers of the clients' ports may show.
    pub(crate) fn client_roots(&self) -> Arc<RootCertStore> {
        let mut roots = RootCertStore::clone(&self.held().roots);
        if let Some(site) = &self.for_clients {
            roots.roots.extend(site.held().roots.roots.iter().cloned());
        }
        Arc::new(roots)
    }

    /// Whether a chain that a port has accepted is of the nodes' authority, and not of one for clients.
    pub(crate) fn is_of_nodes(&self, chain: &[CertificateDer<'_>]) -> bool {
        self.for_clients.is_none() || is_trusted(&self.held().roots, chain)
    }
}

fn read(source: &Source) -> Result<Vec<Vec<u8>>, Error> {
    match source {
        Source::Cluster(path) => Ok(vec![file::read(path)?]),
        Source::Site(files) => site::read(files),
    }
}

impl Held {
    fn new(source: &Source, files: Vec<Vec<u8>>, now: UnixTime) -> Result<Self, Error> {
        let (kind, roots, authorities) = match (source, files.as_slice()) {
            (Source::Cluster(path), [text]) => {
                let authority =
                    Authority::from_pem(text).map_err(|error| Error::file(path, &error))?;
                let (roots, authorities) = (authority.roots()?, authority.fingerprints());
                (Kind::Cluster(authority), roots, authorities)
            }
            (Source::Site(paths), [cert, key, ca]) => {
                let site = Site::new(paths, [cert, key, ca], now)?;
                let (roots, authorities) = (site.roots.clone(), site.authorities.clone());
                (Kind::Site(site), roots, authorities)
            }
            _ => return Err(Error::Unusable("not all files were read".to_owned())),
        };
        Ok(Self { files, roots: Arc::new(roots), authorities, kind })
    }

    fn expiries(&self) -> Vec<Expiry> {
        match &self.kind {
            Kind::Cluster(authority) => {
                let end = authority.ends().into_iter().take(1).flatten();
                end.map(|ends_s| ("authority", ends_s)).collect()
            }
            Kind::Site(site) => site.expiries.clone(),
        }
    }

    /// A certificate for these names that others will take.
    pub(crate) fn certificate(
        &self,
        names: &[String],
        purpose: Purpose,
        now: UnixTime,
    ) -> Result<Arc<CertifiedKey>, Error> {
        let shown = match &self.kind {
            Kind::Cluster(authority) => authority.issue(names, purpose, now)?,
            // Whoever made it has chosen the names that clients use. Those of nodes are not to be chosen.
            Kind::Site(site) if purpose == Purpose::Port => return Ok(Arc::clone(&site.shown)),
            Kind::Site(site) => Arc::clone(&site.shown),
        };
        let leaf = ParsedCertificate::try_from(shown.end_entity_cert()?)?;
        for name in names.iter().filter(|name| !name.starts_with('*')) {
            let fits = verify_server_name(&leaf, &server_name(name)?);
            fits.map_err(|why| Error::Unusable(format!("the certificate lacks a name: {why}")))?;
        }
        let between = shown.cert.get(1..).unwrap_or_default();
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&leaf, &self.roots, between, now, algorithms)
            .map_err(|why| {
                Error::Unusable(format!("the authority cannot speak for {names:?}: {why}"))
            })?;
        if purpose == Purpose::Node {
            let others = client_verifier(&self.roots).build()?;
            others.verify_client_cert(shown.end_entity_cert()?, between, now).map_err(|why| {
                Error::Unusable(format!("the certificate does not do for both ends: {why}"))
            })?;
        }
        Ok(shown)
    }
}

/// Checks what clients show.
pub(crate) fn client_verifier(roots: &Arc<RootCertStore>) -> ClientCertVerifierBuilder {
    WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), provider())
}

/// Whether a client's chain, its own certificate first, holds under these authorities now.
pub(crate) fn is_trusted(roots: &Arc<RootCertStore>, chain: &[CertificateDer<'_>]) -> bool {
    let both = client_verifier(roots).build().ok().zip(chain.split_first());
    both.is_some_and(|(verifier, (leaf, between))| {
        verifier.verify_client_cert(leaf, between, UnixTime::now()).is_ok()
    })
}

/// A host or an address as certificates have it.
pub(crate) fn server_name(name: &str) -> Result<ServerName<'static>, Error> {
    ServerName::try_from(name.to_owned())
        .map_err(|_| Error::Unusable(format!("{name:?} is no host name and no address")))
}

/// All that clients may call this machine: what is handed in, and what every machine calls itself.
pub(crate) fn names_of_port(names: &[String]) -> Result<Vec<String>, Error> {
    let mut all: Vec<String> = Vec::new();
    for name in names.iter().map(String::as_str).chain(["localhost", "127.0.0.1", "::1"]) {
        server_name(name.strip_prefix("*.").unwrap_or(name))?;
        // One address has many spellings.
        let name = name.parse::<IpAddr>().map_or_else(|_| name.to_lowercase(), |ip| ip.to_string());
        if !all.contains(&name) {
            all.push(name);
        }
    }
    Ok(all)
}

async fn keep_reading(credentials: Weak<Credentials>) {
    let mut told = String::new();
    let mut reminded: Option<Instant> = None;
    loop {
        sleep(EVERY).await;
        let Some(credentials) = credentials.upgrade() else { return };
        let soon = (UnixTime::now().as_secs() + SOON.as_secs()) as i64;
        if reminded.is_none_or(|at| at.elapsed() >= REMIND_EVERY)
            && credentials.held().expiries().iter().any(|(_, ends_s)| *ends_s < soon)
        {
            reminded = Some(Instant::now());
            tracing::warn!(source = ?credentials.source, "the certificate ends within 14 days: put a new one in its place");
        }
        // A disk that hangs holds up this task alone.
        let read = tokio::task::spawn_blocking(move || credentials.read_again());
        match read.await {
            Ok(Ok(is_new)) => {
                if is_new {
                    tracing::info!("new certificates are in use for new connections");
                }
                told.clear();
            }
            Ok(Err(error)) if error.to_string() != told => {
                tracing::error!(%error, "the certificates stay as they were");
                told = error.to_string();
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
}
