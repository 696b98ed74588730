//! A configuration that is made again when its certificate grows old or the files have changed. Connections
//! that are open keep the one they began with.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustls::pki_types::UnixTime;

use crate::credentials::{Credentials, Held};
use crate::error::Error;
use crate::issuer::BACKDATED;

/// A third of a leaf's life: two more can fail before anybody notices.
const RENEWED_AFTER: Duration = Duration::from_hours(30 * 24);

type Make<T> = Box<dyn Fn(&Held, UnixTime) -> Result<T, Error> + Send + Sync>;

#[derive(derive_more::Debug)]
#[debug("Renewed({:?})", self.credentials)]
pub(crate) struct Renewed<T> {
    credentials: Arc<Credentials>,
    make: Make<T>,
    made: Mutex<Made<T>>,
}

struct Made<T> {
    version: u64,
    at: UnixTime,
    config: Arc<T>,
}

impl<T> Renewed<T> {
    pub(crate) fn new(
        credentials: &Arc<Credentials>,
        make: impl Fn(&Held, UnixTime) -> Result<T, Error> + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        let (version, held, at) = (credentials.version(), credentials.held(), UnixTime::now());
        let config = Arc::new(make(&held, at)?);
        let made = Mutex::new(Made { version, at, config });
        Ok(Self { credentials: Arc::clone(credentials), make: Box::new(make), made })
    }

    pub(crate) fn credentials(&self) -> &Arc<Credentials> {
        &self.credentials
    }

    pub(crate) fn config(&self) -> Arc<T> {
        self.config_at(UnixTime::now())
    }

    pub(crate) fn config_at(&self, now: UnixTime) -> Arc<T> {
        let mut made = self.made.lock();
        let (version, held) = (self.credentials.version(), self.credentials.held());
        if made.version != version || !is_fresh(made.at, now) {
            match (self.make)(&held, now) {
                Ok(config) => made.config = Arc::new(config),
                Err(error) => tracing::error!(%error, "the certificate before it stays in use"),
            }
            made.version = version;
            made.at = now;
        }
        Arc::clone(&made.config)
    }

    /// The authorities that the other end is held to, for people.
    pub(crate) fn trusted(&self) -> String {
        crate::explain::listed(&self.credentials.held().authorities)
    }
}

/// A clock that was far ahead has made a certificate that begins in the future: that one is made again, too.
fn is_fresh(made: UnixTime, now: UnixTime) -> bool {
    let (made, now) = (made.as_secs(), now.as_secs());
    now + BACKDATED.as_secs() >= made && now < made + RENEWED_AFTER.as_secs()
}
