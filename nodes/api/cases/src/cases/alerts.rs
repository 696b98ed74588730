//! Alerts out, actions in.

use super::message::alert_message;
use super::{assignees, casework, family_feed, open_cases, shifts, silences};
use crate::field_work::rescue;
use crate::refusal_texts;
use authorization::Api;
use authorization::caller::{acting, current, within};
use authorization::reading::{check_resumed, history, reach};
use authorization::status::from_refusal;
use cases::{Action, CaseStep, Work};
use futures::stream::BoxStream;
use handlers::paging;
use handlers::paging::Page;
use people_api::people::curves;
use proto::hearth::alerts_server::Alerts;
use proto::hearth::{
    ActRequest, Alert, FamilyFeedRequest, FamilyUpdate, ListAlertsRequest, ListAlertsResponse,
    WatchAlertsRequest,
};
use proto::status;
use raft::ReadLevel;
use state::{Command, Level, Reply, State};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Response, Status};

/// Alerts in one answer unless the caller says less.
const LIST_MAX: usize = 1_000;
/// Alerts waiting for a slow watcher; more wait in the state.
const WATCH_QUEUE: usize = 256;
/// Longest text of an action's note, actor or outcome, in bytes.
const TEXT_BYTES_MAX: usize = 2_048;

#[derive(Clone, Debug)]
pub struct AlertsService(pub Arc<Api>);

#[macros::boxed]
impl Alerts for AlertsService {
    handlers::forward! {
        alerts(api, request);
        act => act(api, request).await,
        drill after Linearizable => shifts::drill(api, request).await,
        log_call => shifts::log_call(api, request).await,
        get_curves after Local => curves::of_case(api, &request).await,
        hand_over after Linearizable => shifts::hand_over(api, request).await,
        accept_handover after Linearizable => shifts::accept(api, &request).await,
        list_handovers after Linearizable => shifts::list(&api.replica.machine().read(), &request),
        get_linkage after Linearizable => casework::linkage(api, request.history).await,
        set_linkage => casework::set_linkage(api, request).await,
        list_rosters after Linearizable => casework::rosters(api),
        set_roster => casework::set_roster(api, request).await,
        begin_silence => silences::begin(api, request).await,
        end_silence => silences::end(api, request).await,
        list_silences after Linearizable => Ok(silences::list(api)),
        list_notices after Linearizable => casework::notices(api, &request),
    }

    async fn list(
        &self,
        request: Request<ListAlertsRequest>,
    ) -> Result<Response<ListAlertsResponse>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let request = request.into_inner();
        if let Some(unknown) = request.states.iter().find(|word| Work::parse(word).is_none()) {
            let said = format!("unknown state {unknown:?}: one of {}", Work::WORDS.join(", "));
            return Err(Status::invalid_argument(said));
        }
        let state = self.0.replica.machine().read();
        let (caller, triage) = (current(), state.triage());
        let categories = open_cases::categories(request.categories.iter().map(String::as_str))?;
        let found = state
            .cases()
            .alerts
            .iter()
            .rev()
            .filter(|alert| state.rows().regions().contains(&request.region, &alert.region))
            .filter(|alert| caller.sees_region(&alert.region))
            .filter(|alert| request.alert_id.is_empty() || alert.alert_id == request.alert_id)
            .filter(|alert| {
                request.states.is_empty()
                    || request.states.iter().any(|word| word == alert.work.as_str())
            })
            .filter(|alert| categories.contains(&triage.category(alert)));
        let found = if request.by_urgency {
            triage.sorted(found, open_cases::cursor(&state, "page", &request.page)?)
        } else {
            found.filter(|alert| request.page.is_empty() || alert.alert_id < request.page).collect()
        };
        let page = Page::cut(found, paging::size(request.limit, LIST_MAX, LIST_MAX));
        let next_page = page.next_cursor(|last| last.alert_id.clone());
        let mut alerts: Vec<Alert> =
            page.items.into_iter().map(|it| alert_message(&state, &current(), it)).collect();
        if !request.alert_id.is_empty() {
            for alert in &mut alerts {
                casework::add_attempts(&state, alert);
                let stored = state.cases().alerts.get(&alert.alert_id);
                alert.is_assignee_unknown =
                    stored.is_some_and(|it| assignees::has_unknown(&state, it));
                if alert.closed_us == 0 && !authorization::caller::is_technician(&state, &caller) {
                    let people = alert.occupants.iter();
                    alert.rescue =
                        people.map(|it| rescue::note(&state, &it.resident_key)).collect();
                }
            }
        }
        Ok(Response::new(ListAlertsResponse { alerts, next_page, left_out: page.left_out }))
    }

    type WatchStream = BoxStream<'static, Result<Alert, Status>>;

    async fn watch(
        &self,
        request: Request<WatchAlertsRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        reach(&self.0.replica, request.metadata(), ReadLevel::Local).await?;
        let slot = handlers::limits::subscriptions::CASES.open(&current().name)?;
        let is_bare = history(request.metadata()).is_none();
        let mut request = request.into_inner();
        check_resumed(&self.0.replica, request.from_log_index.saturating_sub(1)).await?;
        // A bare index above a restore may be of the lost history: better a case twice than never.
        let restores = self.0.replica.raft().restores();
        if let Some(shared) = restores.shared_through().filter(|_| is_bare) {
            request.from_log_index = request.from_log_index.min(shared + 1);
        }
        let (to, from) = mpsc::channel(WATCH_QUEUE);
        let alerts: Self::WatchStream = Box::pin(ReceiverStream::new(from).map(Ok));
        let mut response = Response::new(alerts);
        response.metadata_mut().insert("hearth-from-log-index", request.from_log_index.into());
        response.metadata_mut().insert(warehouse::HISTORY_HEADER, restores.history().into());
        let watching = within(current(), watch(Arc::clone(&self.0), request, to));
        tokio::spawn(async move {
            watching.await;
            drop(slot);
        });
        Ok(response)
    }

    type FamilyFeedStream = BoxStream<'static, Result<FamilyUpdate, Status>>;

    async fn family_feed(
        &self,
        request: Request<FamilyFeedRequest>,
    ) -> Result<Response<Self::FamilyFeedStream>, Status> {
        // A withdrawal that was acknowledged before the call holds in it.
        reach(&self.0.replica, request.metadata(), ReadLevel::Linearizable).await?;
        let FamilyFeedRequest { relative_key, mut from_log_index } = request.into_inner();
        if from_log_index == 0 {
            from_log_index = self.0.replica.machine().read().applied() + 1;
        }
        let feed: Self::FamilyFeedStream =
            Box::pin(family_feed::open(&self.0, relative_key, from_log_index)?);
        let mut response = Response::new(feed);
        response.metadata_mut().insert("hearth-from-log-index", from_log_index.into());
        Ok(response)
    }
}

pub(crate) async fn act(api: &Api, mut request: ActRequest) -> Result<Alert, Status> {
    request.actor = acting(&request.actor);
    let Some(action) = Action::parse(&request.action) else {
        let said =
            format!("unknown action {:?}: one of {}", request.action, Action::WORDS.join(", "));
        return Err(Status::invalid_argument(said));
    };
    if request.actor.is_empty() {
        return Err(status(Code::InvalidArgument, refusal_texts::actor_required()));
    }
    for (name, text) in [
        ("actor", &request.actor),
        ("note", &request.note),
        ("outcome", &request.outcome),
        ("action_id", &request.action_id),
        ("actor_role", &request.actor_role),
        ("assignee", &request.assignee),
        ("reference", &request.reference),
    ] {
        if text.len() > TEXT_BYTES_MAX {
            return Err(status(
                Code::InvalidArgument,
                schema::text::shared::text_too_long(name, TEXT_BYTES_MAX, text.len()),
            ));
        }
    }
    let command = step_command(&api.replica.machine().read(), action, request)?;
    let Reply::Alert(alert) = api.propose(&command).await? else {
        return Err(Status::internal("the log answered something else than an alert"));
    };
    let state = api.replica.machine().read();
    let is_assignee_unknown = assignees::has_unknown(&state, &alert);
    Ok(Alert { is_assignee_unknown, ..alert_message(&state, &current(), &alert) })
}

fn step_command(state: &State, action: Action, request: ActRequest) -> Result<Command, Status> {
    let revision = (request.revision > 0).then_some(request.revision);
    let is_logged = state.level() >= Level::V2;
    let step = Box::new(CaseStep {
        alert_id: request.alert_id,
        action,
        actor: request.actor,
        actor_role: request.actor_role,
        note: request.note,
        outcome: cases::outcome_code(&request.outcome).map_or(request.outcome, str::to_owned),
        action_id: request.action_id,
        assignee: assignees::resolve(state, &request.assignee)?,
        reference: request.reference,
        happened_us: request.happened_us,
        silence_s: request.silence_s,
        into: request.into,
        revision: revision.filter(|_| is_logged),
    });
    let known = state.cases().alerts.get(&step.alert_id);
    let known = known.filter(|it| current().sees_region(&it.region) && !step.is_retry_on(it));
    let names_other =
        request.only_known && !["", step.actor.as_str()].contains(&step.assignee.as_str());
    if names_other && known.is_some_and(|it| !assignees::is_known(state, it, &step.assignee)) {
        let name = format!("{:.64}", step.assignee);
        return Err(status(Code::FailedPrecondition, refusal_texts::assignee_unknown(name)));
    }
    // Until an upgrade is finished the log cannot carry the revision, so this node compares it with its own copy.
    if let Some(revision) = revision.filter(|_| !is_logged)
        && let Some(alert) = known.filter(|it| it.transitions >= revision)
    {
        cases::check_revision(alert, &step.actor, revision).map_err(from_refusal)?;
    }
    Ok(Command::StepCase(step))
}

/// Sends the current alerts, then every one that changes, until the watcher goes.
async fn watch(api: Arc<Api>, request: WatchAlertsRequest, to: mpsc::Sender<Alert>) {
    let mut applied = api.replica.machine().watch_applied();
    let mut seen = request.from_log_index.saturating_sub(1);
    loop {
        let changed: Vec<Alert> = {
            let state = api.replica.machine().read();
            let changed = state.cases().alerts.changed_after(seen);
            let changed = changed
                .filter(|alert| state.rows().regions().contains(&request.region, &alert.region))
                .map(|it| alert_message(&state, &current(), it))
                .collect();
            seen = seen.max(state.cases().alerts.changed_index());
            changed
        };
        for alert in changed {
            if to.send(alert).await.is_err() {
                return;
            }
        }
        tokio::select! {
            moved = applied.changed() => if moved.is_err() { return },
            () = to.closed() => return,
        }
    }
}
