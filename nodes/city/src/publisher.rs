//! A district's leader uploads new files, replaces the manifest, and later deletes the files that it replaced.
//!
//! The bucket is the only record of what was published, so a new leader goes on where the last one stopped.

use crate::district::{check_own, propose};
use crate::files::{Replaced, data_files, manifest_bytes};
use crate::{Error, Result, hashes, in_background};
use config::Publish;
use replica::identities::Vault;
use replica::{PublishStatus, Replica};
use s3::Store;
use schema::regions::full_region_code;
use state::city::{CityStep, Publication};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use warehouse::city::{Export, MANIFEST, Manifest};

const POLL: Duration = Duration::from_millis(200);
/// After a failure, unless the schedule is shorter.
const RETRY: Duration = Duration::from_mins(1);
const RECORDED_WITHIN: Duration = Duration::from_mins(5);
/// Below the lake's folder, while files wait for their upload.
const SCRATCH: &str = "publishing";
/// Another cluster's manifest is replaced once that cluster has missed so many of its publications.
const MISSED_BEFORE_TAKEOVER: u64 = 2;

#[derive(Clone)]
pub(crate) struct Publisher {
    replica: Arc<Replica>,
    settings: Publish,
    /// Twelve digits.
    district: String,
    store: Store,
    /// The key that the districts share.
    key: Option<Vault>,
}

/// The last attempt of this period of leadership.
struct Attempt {
    next: Instant,
    /// [`warehouse::Warehouse::removals`] before it began.
    removals: u64,
}

impl Publisher {
    pub(crate) fn new(
        replica: &Arc<Replica>,
        settings: &Publish,
        store: Store,
        key: Option<Vault>,
    ) -> Self {
        let district = full_region_code(&settings.district);
        Self { replica: Arc::clone(replica), settings: settings.clone(), district, store, key }
    }

    /// Runs for as long as the node does, and works whenever it leads.
    pub(crate) async fn run(self, keep: Duration) {
        let every = Duration::from_secs(self.settings.every_seconds);
        while let Some(tenure) = self.replica.lead().await {
            let (mut last, mut replaced) = (None::<Attempt>, Replaced::default());
            while tenure.tick(POLL).await {
                let removals = self.replica.warehouse().removals();
                let known = self.replica.machine().read().city().publishing.clone();
                self.update(|_| ());
                let is_due = last
                    .as_ref()
                    .is_none_or(|it| it.next <= Instant::now() || it.removals != removals);
                if is_due || known.requested > known.attempted {
                    let begun = Instant::now();
                    let outcome = self.publish(&mut replaced).await;
                    let next = if outcome.is_ok() {
                        begun + every
                    } else {
                        Instant::now() + every.min(RETRY)
                    };
                    last = Some(Attempt { next, removals });
                    let (attempted, outcome) =
                        (known.requested, outcome.map_err(|it| it.to_string()));
                    self.report(&outcome);
                    // Without this entry a request is served again, by whoever leads then.
                    if propose(&self.replica, CityStep::RecordPublication { attempted, outcome })
                        .await
                        .is_err()
                    {
                        tokio::time::sleep(POLL * 10).await;
                    }
                }
                if replaced.is_due(keep) {
                    replaced = self.delete(replaced, keep).await.unwrap_or_else(|error| {
                    // The next publication finds them again.
                    tracing::warn!(%error, "replaced files could not be deleted from the city's bucket");
                    Replaced::default()
                });
                }
            }
            *self.replica.metrics().publishing.lock() = None;
        }
    }

    fn update<T>(&self, change: impl FnOnce(&mut PublishStatus) -> T) -> T {
        let every_seconds = self.settings.every_seconds;
        let mut status = self.replica.metrics().publishing.lock();
        change(
            status
                .get_or_insert_with(|| PublishStatus { every_seconds, ..PublishStatus::default() }),
        )
    }

    /// Keeps the outcome for the doctor, and logs the first of consecutive failures.
    fn report(&self, outcome: &Result<Publication, String>) {
        self.update(|status| match outcome {
            Ok(publication) => {
                status.published = Some((publication.log_index, publication.published_us));
                status.error = None;
            }
            Err(error) => {
                if status.error.replace(error.clone()).is_none() {
                    tracing::error!(%error, "publishing to the city is failing; see hearth doctor");
                }
            }
        });
    }

    /// The index that the log has committed, unless this node no longer leads.
    async fn confirm_leadership(&self) -> Result<u64> {
        let index = self.replica.confirm_leadership().await?;
        index.ok_or_else(|| Error::Refused("this node no longer leads".to_owned()))
    }

    async fn publish(&self, replaced: &mut Replaced) -> Result<Publication> {
        let published_us = self.replica.raft().now_us();
        let index = self.confirm_leadership().await?;
        check_own(&self.replica, &self.district)?;
        if self.replica.recorded(index, RECORDED_WITHIN).await.is_none() {
            return Err(Error::Refused("the warehouse has not caught up with the log".to_owned()));
        }
        let this = self.clone();
        let (manifest, stored) = in_background(move || this.upload_files(published_us)).await?;
        self.confirm_leadership().await?;
        let (store, path) = (self.store.clone(), Manifest::path(&self.district, MANIFEST));
        let content = manifest.to_bytes();
        in_background(move || Ok(store.put(&path, content)?)).await?;
        let new = manifest.files().filter(|file| !stored.contains(&file.name));
        let (new_files, new_bytes) = new.fold((0, 0), |sum, file| (sum.0 + 1, sum.1 + file.bytes));
        replaced.update(stored, Some(&manifest));
        tracing::info!(
            index = manifest.log_index,
            new_files,
            new_bytes,
            "the district is published"
        );
        Ok(Publication { log_index: manifest.log_index, published_us, new_files, new_bytes })
    }

    async fn delete(&self, mut replaced: Replaced, keep: Duration) -> Result<Replaced> {
        self.confirm_leadership().await?;
        let Self { store, district, .. } = self.clone();
        in_background(move || replaced.delete_due(&store, &district, keep).map(|()| replaced)).await
    }

    /// The last manifest, without the files that are no longer in the bucket. An unreadable one counts as none.
    fn previous(&self, stored: &BTreeSet<String>, now_us: i64) -> Result<Manifest> {
        let content = manifest_bytes(&self.store, &self.district)?;
        let found = content.and_then(|content| Manifest::parse(&content, &self.district).ok());
        let Some(mut previous) = found else { return Ok(Manifest::default()) };
        let age_s = now_us.saturating_sub(previous.published_us) / 1_000_000;
        let is_active = age_s.max(0) as u64 / (MISSED_BEFORE_TAKEOVER + 1) < previous.every_seconds;
        let identities = previous.identity.as_ref().zip(self.replica.raft().status().identity);
        let is_foreign = previous.cluster_id != self.replica.settings().node.cluster_id
            || identities.is_some_and(|(other, own)| *other != own);
        if is_foreign && is_active {
            return Err(Error::Refused(format!(
                "another cluster, {}, publishes district {} there: correct city.publish.district, or stop that \
                 cluster and delete {}",
                previous.cluster_id,
                self.district,
                Manifest::path(&self.district, MANIFEST)
            )));
        }
        for table in previous.tables.values_mut() {
            table.files.retain(|file| stored.contains(&file.name));
        }
        Ok(previous)
    }

    /// The new manifest, whose files are all in the bucket, and the files that were there before.
    fn upload_files(&self, published_us: i64) -> Result<(Manifest, BTreeSet<String>)> {
        let stored = data_files(&self.store, &self.district)?;
        let previous = self.previous(&stored, published_us)?;
        let (warehouse, zone) =
            (self.replica.warehouse(), self.replica.machine().read().zone().clone());
        let folder = warehouse.lake_dir().join(SCRATCH);
        drop(std::fs::remove_dir_all(&folder));
        encryption::private_folder(&folder)?;
        let mut manifest = Manifest {
            format: Manifest::FORMAT,
            district: self.district.clone(),
            cluster_id: self.replica.settings().node.cluster_id.clone(),
            identity: self.replica.raft().status().identity,
            published_us,
            every_seconds: self.settings.every_seconds,
            class: self.settings.class,
            time_zone: zone.name(),
            key_id: self.key.as_ref().map(hashes::key_id),
            ..Manifest::default()
        };
        let first_day = zone.day(published_us) + 1 - i64::from(self.settings.readings_days);
        let mut upload = || -> Result<()> {
            let key = self.key.as_ref().filter(|_| self.settings.class == schema::Class::Sensitive);
            let payments =
                key.map(|key| hashes::payments(&self.replica, key, &folder)).transpose()?;
            let export = Export {
                previous: previous.clone(),
                file_rows: self.settings.file_rows,
                readings_since_us: zone.day_start_us(first_day),
                folder: folder.clone(),
                replacements: payments.into_iter().collect(),
            };
            manifest = warehouse.export(&export, &manifest)?;
            // A file of the same name has the same content.
            for file in manifest.files().filter(|file| !stored.contains(&file.name)) {
                let content = std::fs::read(folder.join(&file.name))?;
                self.store.put(&Manifest::file_path(&self.district, &file.name), content)?;
            }
            Ok(())
        };
        let uploaded = upload();
        drop(std::fs::remove_dir_all(&folder));
        uploaded?;
        self.store.remove_old_drafts();
        let transfers = self.replica.machine().read().city().transfers.clone();
        manifest.handovers = transfers.checksums(manifest.log_index);
        Ok((manifest, stored))
    }
}
