//! The visits that the report `visits-due` lists, as tasks.

use crate::field_work::visits;
use authorization::Api;
use authorization::api::now;
use authorization::caller::{region_of, sees};
use cases::tasks::{Task, TaskAction};
use handlers::paging::number_at;
use proto::hearth::{DueVisit, ListTasksRequest, ListTasksResponse, ListVisitsRequest};
use schema::calendar::Day;
use schema::table::Cell;
use state::State;
use std::collections::BTreeMap;
use std::time::Duration;
use tonic::Status;

/// The other tasks do not wait longer than this for the warehouse.
const WITHIN: Duration = Duration::from_secs(15);
/// The report's urgency stays below this.
const URGENCY_MAX: f64 = 11.0;
/// A worker's visits of today that have closed none of their tasks.
const VISITED: &str = "SELECT count(DISTINCT resident_key) FROM v_visit \
    WHERE met AND worker = $1 AND done_ts >= utc_time(local_day()) AND resident_key NOT IN (\
    SELECT resident_key FROM task WHERE closed_by = $1 AND closed_ts >= utc_time(local_day()) AND resident_key IS NOT NULL)";

/// By the resident's key.
#[derive(Default)]
pub(super) struct DueVisits(pub(super) BTreeMap<String, DueVisit>);

impl DueVisits {
    /// Adds the report's warnings to the response, and the worker's visits to what they have done today.
    pub(super) async fn read(
        api: &Api,
        request: &ListTasksRequest,
        worker: &str,
        response: &mut ListTasksResponse,
    ) -> Self {
        let (mut region, grid_id) = (request.region.clone(), request.grid_id.clone());
        if !request.about.is_empty() {
            let (state, caller) = (api.replica.machine().read(), authorization::caller::current());
            match region_of(&state, &request.about) {
                Some(own) if sees(&state, &caller, &request.about) => own.clone_into(&mut region),
                _ => return Self::default(),
            }
        }
        let read = async {
            let asked = ListVisitsRequest { region, grid_id, ..ListVisitsRequest::default() };
            let due = visits::due(api, &asked).await?;
            let done = handlers::query::ask(api, VISITED, vec![Cell::text(worker)], now(api));
            Ok::<_, Status>((due, number_at(&done.await?.rows.concat(), 0)))
        };
        let late = |_| Status::deadline_exceeded("the warehouse is busy");
        match tokio::time::timeout(WITHIN, read).await.map_err(late).and_then(|it| it) {
            Ok(((mut due, report), visited)) => {
                response.closed_today += visited as u32;
                (response.warnings, response.warnings_zh) = (report.warnings, report.warnings_zh);
                due.retain(|(key, _)| request.about.is_empty() || *key == request.about);
                Self(due.into_iter().collect())
            }
            Err(error) => {
                response.warnings =
                    vec![format!("Routine visits are missing: {}", error.message())];
                response.warnings_zh = vec!["例行探访暂时无法读取，未列入名单。".to_owned()];
                Self::default()
            }
        }
    }

    /// `None` if the resident is not due, or has a task that the same visit closes.
    pub(super) fn task(&self, state: &State, resident: &str) -> Option<Task> {
        let visit = self.0.get(resident).filter(|it| !it.tier.is_empty())?;
        let stored = state::tasks::of_resident(state, resident);
        if stored.iter().any(|it| it.action == TaskAction::Visit.as_str()) {
            return None;
        }
        let task = state::tasks::due_visit(state, resident)?;
        Some(Task {
            due: Day::of_text(&visit.due).map_or(task.due, |it| it.days() as i32),
            urgency: task.urgency.map(|it| it + visit.urgency as f64 / URGENCY_MAX),
            ..task
        })
    }
}
