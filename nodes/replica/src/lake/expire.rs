//! Finds what is past retention, in the warehouse and in the lake. The leader deletes it once a day.

use super::{Lake, LakeError};
use crate::reading::reach_level;
use raft::ReadLevel;
use schema::calendar::DAY_US;
use schema::personal::{Erasure, Residence};
use schema::retention::HeldPerson;
use state::{Reply, RetentionStep};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use warehouse::{Expired, Subject};

/// How soon a run that failed is tried again.
const RETRY: Duration = Duration::from_mins(10);

impl Lake {
    /// The rows that are past retention, and the step that deletes them.
    #[macros::boxed]
    pub async fn find_expired(self: Arc<Self>) -> Result<(Vec<Expired>, RetentionStep), LakeError> {
        reach_level(&self.replica, ReadLevel::Linearizable).await?;
        self.caught_up().await?;
        self.in_turn(|lake| {
            let (machine, warehouse) = (lake.replica.machine(), lake.replica.warehouse());
            let (mut held, people) = (Vec::new(), machine.read().held_people());
            for key in people {
                let erased = machine.read().erasures().get(&key).map(Erasure::open_stays);
                let Subject { own, shared, .. } =
                    warehouse.subject(&key, &erased.unwrap_or_default())?;
                let residence = Residence {
                    households: [own.households, shared.households].concat(),
                    stays: [own.stays, shared.stays].concat(),
                };
                held.push(HeldPerson { key, residence });
            }
            let sweeps = machine.read().due_sweeps(&held);
            let mut found = warehouse.count_expired(&sweeps)?;
            found.retain(|it| it.rows > 0);
            let mut rows = BTreeMap::new();
            for each in &found {
                *rows.entry(each.kind).or_default() += each.rows;
            }
            Ok((found, RetentionStep::Run { held, rows }))
        })
        .await
    }

    /// A node deletes nothing on its first day: a restore may have lost holds, which must be placed again.
    pub(super) async fn expire_if_due(
        self: &Arc<Self>,
        started_us: i64,
        failed: &mut Option<Instant>,
    ) {
        let is_due = {
            let state = self.replica.machine().read();
            state
                .retention()
                .due_us()
                .is_some_and(|due_us| due_us.max(started_us + DAY_US) <= state.clock_us())
        };
        if !is_due
            || !self.replica.raft().is_leader()
            || failed.is_some_and(|at| at.elapsed() < RETRY)
        {
            return;
        }
        if let Err(error) = self.expire().await {
            tracing::warn!(%error, "data past retention was not deleted; trying again in ten minutes");
            *failed = Some(Instant::now());
        }
    }

    async fn expire(self: &Arc<Self>) -> Result<(), LakeError> {
        let (found, step) = Arc::clone(self).find_expired().await?;
        if let (_, Reply::Refused(refusal)) = self.replica.propose(&step.scheduled()).await? {
            return Err(refusal.into());
        }
        tracing::info!(
            rows = found.iter().map(|it| it.rows).sum::<u64>(),
            "applied the retention periods"
        );
        Ok(())
    }
}
