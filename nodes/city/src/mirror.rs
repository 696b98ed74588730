//! Every node of a city keeps a checked copy of the districts' files, and answers from it while the bucket is away.

use crate::files::{Replaced, data_files, manifest_bytes};
use crate::regions::RegionSync;
use crate::{Error, Result};
use config::Endpoint;
use replica::Replica;
use s3::Store;
use schema::Zone;
use schema::hex;
use schema::regions::{full_region_code, region_prefix};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use warehouse::city::{City, District, MANIFEST, Manifest, PublishedFile};

/// In the node's folder.
const FOLDER: &str = "city";
/// Parquet has no checksums that DuckDB reads, so the copies are held against their hashes this often.
const VERIFY_EVERY: Duration = Duration::from_hours(7 * 24);

pub(crate) struct Mirror {
    replica: Arc<Replica>,
    city: Arc<City>,
    bucket: Store,
    local: Store,
    poll: Duration,
    keep: Duration,
    copies: Vec<LocalCopy>,
    /// That of the last [`City::show`].
    zone: Zone,
    verified_since: Instant,
}

#[derive(Default)]
struct LocalCopy {
    district: District,
    /// The local files that were found to match their hashes.
    verified: BTreeSet<String>,
    replaced: Replaced,
    /// A fetched publication with its bytes, which waits for the other district of a handover.
    waiting: Option<(Arc<Manifest>, Vec<u8>)>,
}

impl Mirror {
    /// Shows what the last run has copied. Blocks.
    pub(crate) fn open(
        replica: Arc<Replica>,
        settings: Endpoint,
        bucket: Store,
        keep: Duration,
    ) -> Result<Self> {
        let stale_after = Duration::from_secs(settings.stale_after_seconds);
        let dir = replica.settings().node.dir.join(FOLDER);
        let city = City::open(replica.warehouse(), &dir, stale_after)?;
        replica.machine().become_city();
        let local = Store::Folder(city.files_dir());
        let codes: Vec<String> =
            settings.districts.into_iter().map(|it| full_region_code(&it)).collect();
        for folder in local.list("", "")? {
            if codes.iter().all(|code| region_prefix(code) != folder) {
                std::fs::remove_dir_all(city.files_dir().join(folder))?;
            }
        }
        let copy = |code: String| {
            let content = manifest_bytes(&local, &code).ok().flatten();
            let manifest = content.and_then(|content| Manifest::parse(&content, &code).ok());
            let district = District { code, manifest: manifest.map(Arc::new), problem: None };
            LocalCopy { district, ..LocalCopy::default() }
        };
        let copies = codes.into_iter().map(copy).collect();
        let (poll, verified_since) = (Duration::from_secs(settings.poll_seconds), Instant::now());
        let zone = Zone::DEFAULT;
        let mut mirror =
            Self { replica, city, bucket, local, poll, keep, copies, zone, verified_since };
        if let Err(error) = mirror.show() {
            tracing::warn!(%error, "the copies of the districts' files cannot be read; fetching them again");
            for copy in &mut mirror.copies {
                copy.district.manifest = None;
            }
            mirror.show()?;
        }
        Ok(mirror)
    }

    pub(crate) async fn run(mut self) {
        let (replica, poll, mut regions) =
            (Arc::clone(&self.replica), self.poll, RegionSync::default());
        loop {
            let round = raft::in_background("city", move || {
                self.round();
                Ok(self)
            });
            self = match round.await {
                Ok(mirror) => mirror,
                Err(error) => {
                    return tracing::error!(%error, "this node no longer follows the districts");
                }
            };
            if let Err(error) = regions.follow(&replica).await {
                tracing::warn!(%error, "the districts' regions could not be stored in the city");
            }
            tokio::time::sleep(poll).await;
        }
    }

    fn show(&mut self) -> Result<()> {
        let zone = self.replica.machine().read().zone().clone();
        self.city.show(self.copies.iter().map(|it| it.district.clone()).collect(), &zone)?;
        self.zone = zone;
        Ok(())
    }

    /// A district that fails keeps its last publication, and holds up no other.
    fn round(&mut self) {
        if self.verified_since.elapsed() > VERIFY_EVERY {
            self.verified_since = Instant::now();
            for copy in &mut self.copies {
                copy.verified.clear();
            }
        }
        let mut is_outdated = self.zone != *self.replica.machine().read().zone();
        for at in 0..self.copies.len() {
            let problem =
                self.follow(at).and_then(|()| self.clean(at)).err().map(|it| it.to_string());
            let district = &mut self.copies[at].district;
            if let (None, Some(error)) = (&district.problem, &problem) {
                tracing::warn!(district = district.code, error, "a district cannot be followed");
            }
            is_outdated |= district.problem != problem;
            district.problem = problem;
        }
        if is_outdated && let Err(error) = self.show() {
            tracing::error!(%error, "the districts' tables could not be renewed");
        }
    }

    /// Fetches a district's manifest and the files that are new or damaged here, and then shows them.
    fn follow(&mut self, at: usize) -> Result<()> {
        let code = self.copies[at].district.code.clone();
        self.copies[at].waiting = None;
        let Some(content) = manifest_bytes(&self.bucket, &code)? else {
            // An unmounted share is an empty folder.
            let gone =
                "its manifest is gone: mount the share, or take it off city.endpoint.districts";
            let shown = self.copies[at].district.manifest.as_ref();
            return shown.map_or(Ok(()), |_| Err(Error::Refused(gone.to_owned())));
        };
        let manifest = Arc::new(Manifest::parse(&content, &code)?);
        for file in manifest.files() {
            if !self.copies[at].verified.contains(&file.name) {
                self.fetch(&code, file)?;
                self.copies[at].verified.insert(file.name.clone());
            }
        }
        if self.copies[at].district.manifest.as_ref() == Some(&manifest) {
            return Ok(());
        }
        self.copies[at].waiting = Some((manifest, content));
        let states = self.city.snapshot().freshness(None, self.replica.raft().now_us());
        let shown = self.copies.iter().zip(states);
        let shown =
            shown.map(|(it, now)| it.district.manifest.as_deref().filter(|_| now.state == "fresh"));
        let next: Vec<_> = self.copies.iter().map(|it| Some(&*it.waiting.as_ref()?.0)).collect();
        let group = crate::cut::together(at, &shown.collect::<Vec<_>>(), &next);
        group.map_or(Ok(()), |group| self.switch(&group))
    }

    /// Shows the waiting publications of these districts at once.
    fn switch(&mut self, group: &[usize]) -> Result<()> {
        let mut switched = Vec::new();
        for &at in group {
            let Some((manifest, content)) = self.copies[at].waiting.take() else { continue };
            let before = self.copies[at].district.manifest.replace(manifest);
            switched.push((at, before, content));
        }
        if let Err(error) = self.show() {
            for (at, before, _) in switched {
                self.copies[at].district.manifest = before;
            }
            return Err(error);
        }
        for (at, _, content) in switched {
            let path = Manifest::path(&self.copies[at].district.code, MANIFEST);
            self.local.put(&path, content)?;
        }
        Ok(())
    }

    fn fetch(&self, district: &str, file: &PublishedFile) -> Result<()> {
        let path = Manifest::file_path(district, &file.name);
        let is_whole = |content: &[u8]| hex::encode(&Sha256::digest(content)) == file.sha256;
        if self.local.get(&path).is_ok_and(|content| is_whole(&content)) {
            return Ok(());
        }
        let disk = self.replica.raft().status().disk;
        if disk.is_some_and(|disk| disk.free < 2 * disk.reserve + file.bytes) {
            return Err(Error::Refused(format!("this node's disk has no room for {path}")));
        }
        let content = self.bucket.get(&path)?;
        if !is_whole(&content) {
            return Err(Error::Refused(format!(
                "{path} is not the file that was published: delete it, and the district uploads it again"
            )));
        }
        Ok(self.local.put(&path, content)?)
    }

    fn clean(&mut self, at: usize) -> Result<()> {
        let LocalCopy { district, verified, replaced, waiting: None } = &mut self.copies[at] else {
            return Ok(());
        };
        let stored = data_files(&self.local, &district.code)?;
        verified.retain(|name| stored.contains(name));
        replaced.update(stored, district.manifest.as_deref());
        // A later publication may name a replaced file again, when it is deleted here.
        verified.retain(|name| !replaced.contains(name));
        replaced.delete_due(&self.local, &district.code, self.keep)
    }
}
