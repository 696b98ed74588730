//! Starts what a district's leader does for its city, and lets these tasks write to the log.

use crate::exchange::Exchange;
use crate::publisher::Publisher;
use crate::{Error, Result, hashes, standings};
use config::Publish;
use replica::Replica;
use s3::Store;
use schema::regions::full_region_code;
use state::city::CityStep;
use state::{Command, Reply};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;

/// Who the audit log names for the steps that no clerk takes.
const ACTOR: &str = "hearth";

pub(crate) fn start(
    replica: &Arc<Replica>,
    settings: &Publish,
    store: &Store,
    keep: Duration,
) -> Result<Vec<JoinHandle<()>>> {
    let key = hashes::shared_key(settings).map_err(Error::Refused)?;
    let (district, poll) =
        (full_region_code(&settings.district), Duration::from_secs(settings.poll_seconds));
    let mut tasks = vec![
        tokio::spawn(Publisher::new(replica, settings, store.clone(), key.clone()).run(keep)),
        tokio::spawn(standings::run(Arc::clone(replica), store.clone(), district.clone(), poll)),
    ];
    for (key, peer) in key.iter().cycle().zip(settings.others()) {
        let exchange = Exchange {
            replica: Arc::clone(replica),
            store: store.clone(),
            key: key.clone(),
            district: district.clone(),
            peer,
            key_pairs: BTreeMap::new(),
        };
        tasks.push(tokio::spawn(exchange.run(poll)));
    }
    Ok(tasks)
}

/// Refuses to write to the folder of a district that this cluster knows it is not.
pub(crate) fn check_own(replica: &Replica, district: &str) -> Result<()> {
    match replica.machine().read().subsidies().entitlements.district() {
        Some(own) if !district.starts_with(own) => Err(Error::Refused(format!(
            "this cluster is district {own} (hearth settings show), not {district}: correct city.publish.district"
        ))),
        _ => Ok(()),
    }
}

pub(crate) async fn propose(replica: &Replica, step: CityStep) -> Result<()> {
    let by = Box::new(access::Seen { who: ACTOR.to_owned(), ..access::Seen::default() });
    match replica.propose(&Command::StepCity { step: Box::new(step), by }).await?.1 {
        Reply::Refused(why) => Err(Error::Refused(why.to_string())),
        _ => Ok(()),
    }
}

/// Runs a short call of the bucket.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(std::io::Error::other)?
}
