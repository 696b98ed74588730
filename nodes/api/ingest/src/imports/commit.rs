//! Drafts an import and writes it to the log.

use super::base::Base;
use super::draft::Draft;
use super::{Imported, internal, receipt, texts};
use crate::IngestApi;
use authorization::caller::current;
use authorization::reading::catch_up;
use authorization::status::from_raft;
use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use proto::hearth::{ImportReceipt, ImportResponse};
use registers::imports::{Operation, Outcome, Step};
use state::{Command, Level, Reply};
use std::time::Duration;
use tokio::sync::mpsc::Sender;
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status};

/// While sensors report, an event waits behind at most this many commands of an import.
const IN_FLIGHT: usize = 1;
/// The same after [`QUIET_AFTER`] without events. With fewer, the log would idle between the commands.
const IN_FLIGHT_WHEN_QUIET: usize = 15;
const QUIET_AFTER: Duration = Duration::from_millis(500);
/// How long an import waits for others.
pub(super) const TURN_WITHIN: Duration = Duration::from_mins(10);
const POLL: Duration = Duration::from_millis(200);

/// The response stream, if there is one. Progress that it has no room for is dropped.
#[derive(Clone, Default)]
pub(super) struct Progress(pub(super) Option<Sender<Result<ImportResponse, Status>>>);

impl Progress {
    pub(super) fn send(&self, response: ImportResponse) {
        if let Some(sender) = &self.0 {
            drop(sender.try_send(Ok(response)));
        }
    }

    pub(super) fn report(&self, stage: &str, done: usize, total: usize) {
        let (stage, done, total) = (stage.to_owned(), done as u64, total as u64);
        self.send(ImportResponse { stage, done, total, ..ImportResponse::default() });
    }
}

/// Makes the draft, or none if the sender has questions to answer. It runs again after a conflict.
pub(super) type Drafter = Box<dyn FnMut(Base) -> Result<Option<Draft>, Status> + Send>;

pub(super) fn busy() -> Status {
    proto::status(Code::ResourceExhausted, texts::imports_running())
}

pub(super) async fn await_turn(api: &IngestApi, deadline: Instant) -> Result<(), Status> {
    while Instant::now() < deadline {
        catch_up(&api.replica).await?;
        let holder = {
            let state = api.replica.machine().read();
            state.registers().imports.holder(state.clock_us())
        };
        if holder.is_none() {
            return Ok(());
        }
        tokio::time::sleep(POLL).await;
    }
    Err(busy())
}

pub(super) async fn propose(api: &IngestApi, step: Step) -> Result<Outcome, Status> {
    match api.propose(&Command::StepImport(Box::new(step))).await? {
        Reply::Import(outcome) => Ok(outcome),
        _ => Err(internal("the log did not answer a step of an import")),
    }
}

#[macros::boxed]
pub(super) async fn run(
    api: &IngestApi,
    drafter: Drafter,
    is_check: bool,
    progress: &Progress,
) -> Result<Option<Imported>, Status> {
    let agreed = api.replica.until_level(Level::is_writable).await;
    agreed.map_err(|error| from_raft(&error))?;
    let (mut drafter, deadline) = (drafter, Instant::now() + TURN_WITHIN);
    let _turn = timeout_at(deadline, api.capacity.imports.acquire()).await.map_err(|_| busy())?;
    loop {
        await_turn(api, deadline).await?;
        let base = Base::read(api, is_check).await?;
        let draft = move || {
            let mut draft = drafter(base)?;
            if let Some(draft) = draft.as_mut().filter(|_| is_check) {
                receipt::add_checked(draft)?;
            }
            // The copy of the registers is freed here.
            Ok::<_, Status>((
                drafter,
                draft.map(|it| (it.header, it.generation, it.operations, it.result)),
            ))
        };
        let work = raft::in_background("import", || Ok(draft()));
        let (again, Some((header, generation, mut operations, mut result))) =
            work.await.map_err(internal)??
        else {
            return Ok(None);
        };
        if is_check {
            return Ok(Some(result));
        }
        if progress.0.as_ref().is_some_and(Sender::is_closed) {
            return Err(Status::cancelled("the sender has gone"));
        }
        // Written once more at the end, when the names that this import brings can be masked in their titles.
        let plans = operations.iter().filter(|it| matches!(it, Operation::KeepPlan { .. }));
        operations.extend(plans.cloned().collect::<Vec<_>>());
        operations.push(Operation::Finish(header.lists.clone()));
        if let Outcome::Begun(id) = propose(api, Step::Begin { header, generation }).await? {
            drop(tokio::task::spawn_blocking(move || drop(again)));
            let ImportReceipt { absent, new_words, .. } = std::mem::take(&mut result.receipt);
            let written = write(api, id, operations, progress).await?;
            result.receipt = ImportReceipt { absent, new_words, ..written };
            audit(api, "import", id).await?;
            return Ok(Some(result));
        }
        drafter = again;
    }
}

pub(super) async fn audit(api: &IngestApi, action: &str, id: u64) -> Result<(), Status> {
    let caller = current();
    api.audit.record(&caller, caller.saw(action, &format!("import {id}"))).await
}

/// Batches of one feed, or of identities, may be applied in any order.
fn lane(operation: &Operation) -> Option<(String, u64)> {
    match operation {
        Operation::Rows { feed, rows, .. } => Some((feed.clone(), rows.first()?.row.seq)),
        Operation::Identities(_) | Operation::ListedIdentities { .. } => Some((String::new(), 0)),
        _ => None,
    }
}

#[macros::boxed]
pub(super) async fn write(
    api: &IngestApi,
    id: u64,
    operations: Vec<Operation>,
    progress: &Progress,
) -> Result<ImportReceipt, Status> {
    let stopped = |status: Status| {
        proto::status(status.code(), texts::import_interrupted(proto::text_of(&status), id))
    };
    let (total, mut pending, mut previous) = (operations.len(), FuturesOrdered::new(), None);
    let count_events = || (Instant::now(), api.replica.machine().read().events_total());
    let ((mut counted, mut events), mut in_flight) = (count_events(), IN_FLIGHT);
    for (done, operation) in operations.into_iter().enumerate() {
        if counted.elapsed() >= QUIET_AFTER {
            let before = events;
            (counted, events) = count_events();
            in_flight = if events == before { IN_FLIGHT_WHEN_QUIET } else { IN_FLIGHT };
        }
        let lane = lane(&operation);
        let room = if lane.is_some() && lane == previous { in_flight } else { 1 };
        while pending.len() >= room {
            let outcome: Option<Result<Outcome, Status>> = pending.next().await;
            outcome.transpose().map_err(stopped)?;
        }
        pending.push_back(propose(api, Step::Write { id, operation }));
        previous = lane;
        progress.report("writing batches", done, total);
    }
    while let Some(outcome) = pending.next().await {
        outcome.map_err(stopped)?;
    }
    receipt::read(api, id).await
}
