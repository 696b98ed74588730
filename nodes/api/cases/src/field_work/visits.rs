//! Today's visits, which are the rows of the report `visits-due`.

use crate::tasks::{day_text, title};
use authorization::Api;
use authorization::caller::{current, is_technician};
use authorization::write_scope::outside;
use handlers::paging;
use handlers::paging::{number_at, text_at};
use proto::hearth::{DueVisit, ListVisitsRequest, ListVisitsResponse};
use reports::{Answer, Value};
use reports_api::figures;
use tonic::Status;

const REPORT: &str = "visits-due";

/// The visits, each with its resident's key, and a response that has only the day and the warnings.
pub(crate) async fn due(
    api: &Api,
    request: &ListVisitsRequest,
) -> Result<(Vec<(String, DueVisit)>, ListVisitsResponse), Status> {
    paging::until_recorded(api).await?;
    let mut due = Vec::new();
    let today = api.zone().day(replica::clock::now_us());
    let mut response = ListVisitsResponse { day: day_text(today), ..ListVisitsResponse::default() };
    for region in regions(api, request)? {
        let given = [("region".to_owned(), region)].into();
        let (answer, [en, zh]) = figures::rows(api, REPORT, given).await?;
        due.extend(visits(&answer, &request.grid_id, &api.zone()));
        for (all, new) in [(&mut response.warnings, en), (&mut response.warnings_zh, zh)] {
            all.extend(new);
            all.sort();
            all.dedup();
        }
    }
    Ok((due, response))
}

pub(super) async fn list(
    api: &Api,
    request: &ListVisitsRequest,
) -> Result<ListVisitsResponse, Status> {
    let (due, mut response) = due(api, request).await?;
    let size = paging::size(request.limit, 100, 500);
    let page = paging::after_key(due, &request.behind, size, |(key, _)| key)?;
    (response.behind, response.left_out) = (page.next_cursor(|it| it.0.clone()), page.left_out);
    let state = api.replica.machine().read();
    let sees_tasks = !is_technician(&state, &current());
    response.visits.extend(page.items.into_iter().filter_map(|(key, visit)| {
        let tasks =
            state::tasks::of_resident(&state, &key).into_iter().filter(|it| it.action == "visit");
        let tasks = tasks.filter(|_| sees_tasks).map(|it| title(&state, it)).collect();
        Some(DueVisit {
            person: Some(portrait::person(&portrait::head(&state, &key)?)),
            tasks,
            ..visit
        })
    }));
    Ok(response)
}

/// The report takes one region at a time.
fn regions(api: &Api, request: &ListVisitsRequest) -> Result<Vec<String>, Status> {
    let (caller, state) = (current(), api.replica.machine().read());
    if !request.grid_id.is_empty() {
        let community = state.homes().region_of_grid(&request.grid_id);
        let scope = schema::regions::region_prefix(&request.region);
        let community = community.filter(|code| {
            caller.sees_region(code) && state.rows().regions().contains(scope, code)
        });
        let community =
            community.ok_or_else(|| Status::not_found(outside(&caller, "this grid")))?;
        return Ok(vec![community.to_owned()]);
    }
    Ok(match caller.area.prefixes().filter(|_| request.region.is_empty()) {
        Some(own) => own.to_vec(),
        None => vec![request.region.clone()],
    })
}

/// Each with the key of its resident.
fn visits(answer: &Answer, grid: &str, zone: &schema::Zone) -> Vec<(String, DueVisit)> {
    let at = |name: &str| answer.columns.iter().position(|it| it.0 == name).unwrap_or(usize::MAX);
    let day = |row: &[Value], name: &str| match row.get(at(name)) {
        Some(Value::Date(days)) => day_text((*days).into()),
        Some(Value::Time(at_us)) => day_text(zone.day(*at_us)),
        _ => String::new(),
    };
    let rows =
        answer.rows.iter().filter(|row| grid.is_empty() || text_at(row, at("grid_id")) == grid);
    rows.map(|row| {
        let visit = DueVisit {
            person: None,
            tasks: Vec::new(),
            tier: text_at(row, at("tier")).replace("open_task", ""),
            due: day(row, "due"),
            days_over: number_at(row, at("days_over")),
            last_seen: day(row, "last_seen"),
            urgency: number_at(row, at("urgency")),
        };
        (text_at(row, at("resident_key")), visit)
    })
    .collect()
}
