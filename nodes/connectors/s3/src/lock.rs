//! The retention periods of Object Lock.

use crate::S3;
use crate::failure::Failure;
use crate::raw::{Raw, time_us};
use http::Method;

/// Nobody can destroy an object's version before a date.
#[derive(Clone, Debug)]
pub struct Lock {
    /// `GOVERNANCE` or `COMPLIANCE`.
    mode: String,
    /// As the server wrote it.
    until: String,
}

impl S3 {
    pub(super) fn lock(&self, path: &str) -> Result<Option<Lock>, Failure> {
        let head = self.send(&Raw { method: Method::HEAD, path: Some(path), ..Raw::default() })?;
        let header = |name| Some(head.headers().get(name)?.to_str().ok()?.to_owned());
        let (mode, until) =
            (header("x-amz-object-lock-mode"), header("x-amz-object-lock-retain-until-date"));
        Ok(mode.zip(until).map(|(mode, until)| Lock { mode, until }))
    }

    /// A locked object keeps its mode and a later date, because servers refuse to weaken either.
    pub(super) fn extend_lock(
        &self,
        path: &str,
        Lock { mode, until }: &Lock,
    ) -> Result<(), Failure> {
        let mode = match self.lock(path)? {
            Some(own) if time_us(&own.until)? >= time_us(until)? => return Ok(()),
            Some(own) => own.mode,
            None => mode.clone(),
        };
        let content = format!(
            "<Retention xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">\
             <Mode>{mode}</Mode><RetainUntilDate>{until}</RetainUntilDate></Retention>"
        );
        self.send(&Raw {
            method: Method::PUT,
            path: Some(path),
            query: &[("retention", "")],
            content: content.into(),
            body_max: 0,
        })
        .map(drop)
    }
}
