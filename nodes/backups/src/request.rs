//! A request for a backup is an empty object, so it needs no sign-in and outlives a leader.

use crate::Result;
use crate::repository::Repository;

const REQUESTS: &str = "requests";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    Incremental,
    /// Everything is read and written again, which also replaces damaged objects.
    Full,
}

impl Request {
    fn name(self) -> &'static str {
        match self {
            Self::Incremental => "incremental",
            Self::Full => "full",
        }
    }
}

impl Repository {
    /// The leader finds it when it next archives the log.
    pub fn request(&self, request: Request) -> Result<()> {
        self.put(REQUESTS, request.name(), &[]).map(drop)
    }

    /// The request that waits for a leader.
    pub fn pending_request(&self) -> Result<Option<Request>> {
        let names = self.list(REQUESTS, "")?;
        let mut all = [Request::Full, Request::Incremental].into_iter();
        Ok(all.find(|request| names.iter().any(|name| name == request.name())))
    }

    pub(crate) fn take_request(&self) -> Result<Option<Request>> {
        let request = self.pending_request()?;
        request.map_or(Ok(()), |request| self.delete(REQUESTS, request.name()))?;
        Ok(request)
    }
}
