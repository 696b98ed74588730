//! Retention periods and legal holds.

use super::{FINISHED_WITHIN, PrivacyService};
use authorization::caller::{acting, current};
use authorization::reading::catch_up;
use proto::hearth::{
    ExpiredRows, LegalHold, PlaceHoldRequest, RetentionPeriod, RetentionReceipt, RetentionSettings,
    RunRetentionRequest,
};
use schema::retention::DataKind;
use state::{Command, HoldScope, RetentionStep, State};
use std::sync::Arc;
use tonic::Status;

pub(super) fn kind(name: &str) -> Result<DataKind, Status> {
    DataKind::named(name).ok_or_else(|| {
        let kinds = DataKind::ALL.map(|kind| kind.names().0).join(", ");
        Status::invalid_argument(format!("{name:?} is no kind of data; there are {kinds}"))
    })
}

pub(super) fn settings(state: &State) -> RetentionSettings {
    let retention = state.retention();
    let period = |kind: DataKind| RetentionPeriod {
        kind: kind.to_string(),
        days: retention.days.get(&kind).copied().unwrap_or_default(),
        minimum_days: kind.minimum().0,
        tables: kind.tables().map(|it| it.table.to_owned()).collect(),
        held: retention.is_held(kind),
        deleted_before_us: retention.deleted_before_us(kind).unwrap_or_default(),
    };
    let holds = retention.holds.iter().map(|(id, hold)| {
        let (kind, resident_key) = match &hold.scope {
            HoldScope::Everything => (String::new(), String::new()),
            HoldScope::Kind(kind) => (kind.to_string(), String::new()),
            HoldScope::Person(key) => (String::new(), key.clone()),
        };
        LegalHold {
            id: *id,
            kind,
            resident_key,
            reason: hold.reason.clone(),
            actor: hold.actor.clone(),
            since_us: hold.since_us,
            blocks_erasure: hold.scope.blocks_erasure(),
        }
    });
    RetentionSettings {
        periods: DataKind::ALL.map(period).into(),
        holds: holds.collect(),
        next_run_us: retention.due_us().unwrap_or_default(),
    }
}

impl PrivacyService {
    /// Commits a step, which writes its own entry of the audit log.
    async fn step(&self, step: RetentionStep, actor: &str, reason: String) -> Result<u64, Status> {
        let by = access::Seen { who: acting(actor), reason, ..current().saw("", "") };
        let command = Command::StepRetention { step: Box::new(step), by: Box::new(by) };
        Ok(self.0.commit(&command).await?.0)
    }

    pub(super) async fn change_retention(
        &self,
        step: RetentionStep,
        actor: &str,
        reason: String,
    ) -> Result<RetentionSettings, Status> {
        self.step(step, actor, reason).await?;
        catch_up(&self.0.replica).await?;
        Ok(settings(&self.0.replica.machine().read()))
    }

    pub(super) async fn hold_scope(&self, request: &PlaceHoldRequest) -> Result<HoldScope, Status> {
        match (request.everything, request.kind.as_str(), request.resident_key.as_str()) {
            (true, "", "") => Ok(HoldScope::Everything),
            (false, name, "") if !name.is_empty() => kind(name).map(HoldScope::Kind),
            (false, "", key) if !key.is_empty() => {
                registers::check_key(key).map_err(authorization::status::from_refusal)?;
                // A hold on a mistyped key would protect nobody.
                self.find(key).await?;
                Ok(HoldScope::Person(key.to_owned()))
            }
            _ => Err(Status::invalid_argument(
                "a hold is on everything, on one kind or on one person",
            )),
        }
    }

    pub(super) async fn expire(
        &self,
        request: RunRetentionRequest,
    ) -> Result<RetentionReceipt, Status> {
        let (found, step) = Arc::clone(&self.0.lake)
            .find_expired()
            .await
            .map_err(|error| Status::unavailable(format!("nothing was deleted: {error}")))?;
        let rows = found.iter().map(|it| ExpiredRows {
            kind: it.kind.to_string(),
            table: it.table.to_owned(),
            before_us: it.before_us,
            rows: it.rows,
        });
        let mut receipt =
            RetentionReceipt { expired: rows.collect(), ..RetentionReceipt::default() };
        if request.dry_run {
            return Ok(receipt);
        }
        receipt.log_index = self.step(step, &request.actor, String::new()).await?;
        self.until_recorded(receipt.log_index).await?;
        let due = self.0.replica.machine().read().erasures().lake_due;
        receipt.lake_pending =
            due >= receipt.log_index && !self.0.lake.until_erased(due, FINISHED_WITHIN).await;
        Ok(receipt)
    }
}
