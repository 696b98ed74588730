//! Publishes a district to a shared bucket, and copies the districts' publications to a city endpoint.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod cut;
mod district;
mod engine;
mod error;
mod exchange;
mod files;
mod hashes;
mod mail;
mod mirror;
mod person;
mod publisher;
mod regions;
mod standings;

pub use engine::make_engine;
pub use error::Error;

use replica::Replica;
use s3::Store;
use std::sync::Arc;
use tokio::task::JoinHandle;

type Result<T, E = Error> = std::result::Result<T, E>;

/// The shared folder or bucket; `None` if the configuration has no `[city]`. Calls nobody yet.
pub fn open_store(settings: &config::City, insecure: bool) -> Result<Option<Store>, String> {
    settings.publish.as_ref().map(hashes::shared_key).transpose()?;
    Store::open("city", settings.dir.as_deref(), settings.bucket.as_ref(), insecure)
}

/// Starts what the node does for its city. An endpoint answers from its local copies once this returns.
pub async fn start(
    replica: &Arc<Replica>,
    settings: &config::City,
    store: Store,
) -> Result<Vec<JoinHandle<()>>> {
    let mut tasks = Vec::new();
    if let Some(publish) = &settings.publish {
        tasks = district::start(replica, publish, &store, settings.keep())?;
    }
    if let Some(endpoint) = &settings.endpoint {
        let (replica, endpoint, keep) = (Arc::clone(replica), endpoint.clone(), settings.keep());
        let open = move || mirror::Mirror::open(replica, endpoint, store, keep);
        // A start must not wait for a core, so this runs at the usual priority.
        let mirror = tokio::task::spawn_blocking(open).await.map_err(std::io::Error::other)??;
        tasks.push(tokio::spawn(mirror.run()));
    }
    if let Some(engine) = engine::settings_of(settings)? {
        replica.warehouse().use_engine(&engine)?;
    }
    Ok(tasks)
}

/// Runs blocking work on a thread that takes no core from an alert.
async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    raft::in_background("city", move || Ok(work())).await?
}
