//! A request for a backup is an empty object, so it needs no sign-in and outlives a leader.

use crate::Result;
use crate::repository::Repository;
use replica::backup::BackupError;

const REQUESTS: &str = "requests";
/// Ends the name of an object that marks a request as taken, where the request cannot be deleted.
const TAKEN: &str = ".taken";

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Request: name {
        Incremental "incremental",
        /// Everything is read and written again, which also replaces damaged objects.
        Full "full",
    }
}

impl Repository {
    /// The leader finds it when it next archives the log.
    pub fn request(&self, request: Request) -> Result<()> {
        let mut name = request.name().to_owned();
        // Released leaders know only the bare name, which a write-once bucket takes once.
        if self.list(REQUESTS, "")?.contains(&format!("{name}{TAKEN}")) {
            name = format!("{name}-{}", replica::clock::now_us());
        }
        self.put(REQUESTS, &name, &[]).map(drop)
    }

    /// The request that waits for a leader.
    pub fn pending_request(&self) -> Result<Option<Request>> {
        Ok(self.pending()?.map(|(request, _)| request))
    }

    fn pending(&self) -> Result<Option<(Request, String)>> {
        let names = self.list(REQUESTS, "")?;
        let waits =
            |name: &&String| !name.ends_with(TAKEN) && !names.contains(&format!("{name}{TAKEN}"));
        Ok([Request::Full, Request::Incremental].into_iter().find_map(|request| {
            let mut waiting = names.iter().filter(waits);
            let name = waiting.find(|name| name.split('-').next() == Some(request.name()))?;
            Some((request, name.clone()))
        }))
    }

    pub(crate) fn take_request(&self) -> Result<Option<Request>> {
        let Some((request, name)) = self.pending()? else { return Ok(None) };
        match self.delete(REQUESTS, &name) {
            Ok(true) => {}
            Ok(false) | Err(BackupError::Refused(_)) => {
                self.put(REQUESTS, &format!("{name}{TAKEN}"), &[])?;
            }
            Err(error) => return Err(error),
        }
        Ok(Some(request))
    }

    /// Deletes the taken requests that the bucket no longer retains.
    pub(crate) fn prune_requests(&self) -> Result<()> {
        for mark in self.list(REQUESTS, "")? {
            if let Some(name) = mark.strip_suffix(TAKEN)
                && self.delete(REQUESTS, name)?
            {
                self.delete(REQUESTS, &mark)?;
            }
        }
        Ok(())
    }
}
