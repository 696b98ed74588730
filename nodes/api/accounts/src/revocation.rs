//! Ends running calls and open streams, on every port, when their caller's rights end.

use crate::AccountsApi;
use access::{Caller, rights_of};
use authorization::api::now;
use authorization::enforcement::Call;
use authorization::status::denied;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Status};

const CHECK_EVERY: Duration = Duration::from_millis(200);

/// A call that was admitted, with the rights that its caller had then.
#[derive(Debug)]
pub struct Admission {
    api: Arc<AccountsApi>,
    caller: Arc<Caller>,
    call: String,
    pub enforcement: Arc<Call>,
    next_check: Instant,
}

impl Admission {
    pub fn new(api: &Arc<AccountsApi>, caller: Arc<Caller>, call: String) -> Self {
        let enforcement = Call::new(&api.api, &caller, &call);
        Self {
            api: Arc::clone(api),
            caller,
            call,
            enforcement,
            next_check: Instant::now() + CHECK_EVERY,
        }
    }

    /// Runs a handler as the caller, and cancels it if the caller's rights end first.
    pub async fn run<F: Future>(&mut self, handler: F) -> Result<F::Output, Status> {
        let handler = self.enforcement.scope(handler);
        tokio::select! {
            biased;
            response = handler => Ok(response),
            status = self.revoked() => Err(status),
        }
    }

    /// Records that the handler has denied the call.
    pub fn audit_refusal(&self) {
        self.api.audit.add_refusal(&self.caller, &self.call);
    }

    /// Completes, with the status for the client, once the call must not go on.
    pub async fn revoked(&mut self) -> Status {
        // Public calls include signing out and changing a password, which end the caller's own session.
        if self.caller.pass().is_none() || rights_of(&self.call).is_none() {
            return std::future::pending().await;
        }
        loop {
            // A busy handler can use up the task's cooperative budget, which would keep the timer pending.
            tokio::task::coop::unconstrained(tokio::time::sleep_until(self.next_check)).await;
            if let Err(status) = self.check() {
                return status;
            }
            self.next_check = Instant::now() + CHECK_EVERY;
        }
    }

    fn check(&self) -> Result<(), Status> {
        let now_us = now(&self.api);
        let current = self.api.replica.machine().read().access().renew(&self.caller, now_us);
        let current = current.map_err(|why| proto::status(Code::Unauthenticated, why))?;
        current.may_call(&self.call).map_err(denied)?;
        if !current.covers(&self.caller) {
            // Clients retry this status, and then get what the new rights allow.
            return Err(Status::unavailable(format!(
                "the rights of {} have changed: call again",
                current.name
            )));
        }
        // An officer who watches a quiet night's alerts is not idle.
        self.api.guard.uses.note(&current);
        Ok(())
    }
}
