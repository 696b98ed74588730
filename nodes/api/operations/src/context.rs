//! What the handlers of this crate are given.

use crate::monitoring::Monitor;
use accounts_api::AccountsApi;
use authorization::Api;
use handlers::limits::Limits;
use inference::Inference;
use ingest_api::IngestApi;
use notify::Notifier;
use replica::lake::Lake;
use std::sync::Arc;

#[derive(Debug)]
pub struct OperationsApi {
    pub api: Arc<Api>,
    pub accounts: Arc<AccountsApi>,
    pub ingest: Arc<IngestApi>,
    pub inference: Arc<Inference>,
    pub lake: Arc<Lake>,
    pub notifier: Arc<Notifier>,
    pub capacity: Arc<Limits>,
    pub monitor: Monitor,
    /// What the program was built from.
    pub built_from: &'static str,
    /// The whole configuration, as a support bundle shows it.
    pub redacted: String,
}

authorization::extends_api!(OperationsApi);

impl OperationsApi {
    /// Why this node should get no work, if it should not.
    pub fn readiness(&self) -> Result<(), String> {
        self.inference.readiness()?;
        if let Some(damage) = self.replica.warehouse().damage() {
            return Err(format!("the warehouse's file is damaged: {damage}"));
        }
        self.knows_accounts()
    }

    /// The same, but a node on its disk reserve, without its models or with a damaged warehouse is still ready.
    pub fn readiness_for_hazards(&self) -> Result<(), String> {
        self.inference.readiness_for_hazards()?;
        self.knows_accounts()
    }

    /// Without the accounts a node refuses every token.
    fn knows_accounts(&self) -> Result<(), String> {
        if self.is_open || !self.replica.machine().read().access().is_empty() {
            return Ok(());
        }
        Err("this node has not received the cluster's accounts yet".to_owned())
    }
}
