//! What an account keeps for itself without SQL: pages of pinned charts, and schedules of reports.

use crate::library::Library;
use crate::rendering::{Given, bind, refuse, take_language};
use crate::report_access::plan;
use authorization::Api;
use authorization::api::carry_out;
use authorization::caller::current;
use authorization::status::from_refusal;
use handlers::paging::number_at;
use handlers::{paging, sent};
use proto::hearth::{
    ChartPage, EditionList, ListEditionsRequest, PageList, ReportEdition, ReportSchedule,
    SavePageRequest, ScheduleList, SetScheduleRequest,
};
use reports::{Audience, KNOWN_AT, ParameterKind, Report};
use saved::{By, Kind, Page, Push, Saved, SavedStep};
use schema::table::Cell;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use state::{Command, DeskStep};
use std::sync::Arc;
use tonic::Status;

const SCHEDULES_MAX: usize = 20;
const EDITIONS: &str = "
    SELECT epoch_us(known_at) AS at_us, count(*) OVER () FROM report_edition
    WHERE report = $1 AND epoch_us(known_at) > $2::BIGINT AND epoch_us(known_at) < $3::BIGINT
    ORDER BY at_us DESC LIMIT $4";

pub(super) fn pages(api: &Api) -> PageList {
    let (state, caller) = (api.replica.machine().read(), current());
    let pages = state.desk().pages.of(&caller.name).map(|(name, page)| ChartPage {
        name: name.to_owned(),
        content: page.content.clone(),
        version: page.version,
    });
    PageList { pages: pages.collect() }
}

pub(super) async fn save_page(api: &Api, request: SavePageRequest) -> Result<PageList, Status> {
    let SavePageRequest { name, content, version } = request;
    if !content.is_empty() {
        serde_json::from_str::<serde::de::IgnoredAny>(&content)
            .map_err(|error| Status::invalid_argument(format!("a page is JSON: {error}")))?;
    }
    let (owner, page) = (current().name.clone(), Page { content, version });
    // What the log would refuse by its size need not reach it.
    saved::Pages::default()
        .save(&owner, &name, Page { version: 0, ..page.clone() })
        .map_err(from_refusal)?;
    sent::commit(api, DeskStep::SavePage { owner, name, page }).await?;
    Ok(pages(api))
}

/// The text of a saved item of the kind `Preset`.
#[derive(Serialize, Deserialize)]
struct Preset {
    id: String,
    report: String,
    parameters: Given,
}

/// The caller's presets, each with its name.
fn presets(api: &Api) -> Vec<(String, Arc<Saved>, Preset)> {
    let (state, caller) = (api.replica.machine().read(), current());
    let own = state.saved().presets(&caller.name).filter_map(|(name, saved)| {
        Some((name.to_owned(), Arc::clone(saved), serde_json::from_str(&saved.pushed.text).ok()?))
    });
    own.collect()
}

fn find(api: &Api, id: &str) -> Result<(String, Arc<Saved>, Preset), Status> {
    let found = presets(api).into_iter().find(|(.., preset)| preset.id == id);
    found.ok_or_else(|| Status::not_found(format!("you have no schedule \"{id:.64}\"")))
}

pub(super) fn schedules(api: &Api) -> Result<ScheduleList, Status> {
    let library = Library::of(api)?;
    let (entries, mut own) = (library.entries(api), presets(api));
    own.sort_by_key(|(_, saved, _)| saved.pushed_us);
    let schedules = own.into_iter().map(|(_, saved, Preset { id, report, parameters })| {
        let title = entries.iter().find(|entry| entry.id == report).map(|entry| &entry.title);
        ReportSchedule {
            schedule_id: id,
            report_id: report,
            parameters: parameters.into_iter().collect(),
            schedule: saved.pushed.schedule.map_or_default(|it| it.to_string()),
            next_us: saved.due_us.unwrap_or_default(),
            title: title.map_or_default(|it| it.en.clone()),
            title_zh: title.map_or_default(|it| it.zh.clone()),
        }
    });
    Ok(ScheduleList { schedules: schedules.collect() })
}

async fn commit(api: &Api, step: SavedStep) -> Result<ScheduleList, Status> {
    let by = By { name: current().name.clone(), keeps_all: false };
    carry_out(api, &Command::StepSaved { step: Box::new(step), by }).await?;
    schedules(api)
}

pub(super) async fn set_schedule(
    api: &Api,
    request: SetScheduleRequest,
) -> Result<ScheduleList, Status> {
    let id = sent::id("schedule_id", &request.schedule_id)?;
    let schedule = Some(request.schedule.parse().map_err(from_refusal)?);
    let parameters = Given::from_iter(request.parameters);
    if parameters.contains_key(KNOWN_AT) {
        return Err(Status::invalid_argument("each edition has its own known_at: leave it out"));
    }
    if presets(api).iter().filter(|(.., it)| it.id != id).count() >= SCHEDULES_MAX {
        let why = format!("an account has at most {SCHEDULES_MAX} schedules: remove one");
        return Err(Status::resource_exhausted(why));
    }
    let (library, mut given) = (Library::of(api)?, parameters.clone());
    take_language(&mut given)?;
    bind(api, &library.for_caller(api, &request.report_id).await?, given, None).await?;
    let digest = Sha256::digest(format!("{}\n{id}", current().name));
    let name = format!("schedule.s{}", schema::hex::encode(&digest[..16]));
    let text = serde_json::to_string(&Preset { id, report: request.report_id, parameters });
    let text = text.map_err(|error| Status::internal(error.to_string()))?;
    let push = Push { kind: Kind::Preset, text, is_shared: false, schedule };
    commit(api, SavedStep::Push { name, push }).await
}

pub(super) async fn remove_schedule(api: &Api, id: &str) -> Result<ScheduleList, Status> {
    let (name, ..) = find(api, id)?;
    commit(api, SavedStep::Drop { name }).await
}

/// The parameters that ask for the report as of an edition.
fn as_of(
    api: &Api,
    (report, audience): (&Report, Audience),
    mut given: Given,
    at_us: i64,
) -> Result<Given, Status> {
    let zone = api.zone();
    if audience == Audience::All {
        given.insert(KNOWN_AT.to_owned(), zone.text(at_us).chars().take(19).collect());
        return Ok(given);
    }
    // Readers of protected figures cannot choose a moment, so the days are settled instead.
    let mut asked = given.clone();
    asked.retain(|name, _| {
        report.parameter(name).is_some_and(|it| it.kind != ParameterKind::Region)
    });
    let binding =
        report.bind_for(audience, &asked, at_us, &zone).map_err(|error| refuse(&error))?;
    let now_us = replica::clock::now_us();
    for (parameter, (name, text)) in report.parameters.iter().zip(binding.shown) {
        let allowed = report.allowed(parameter, zone.local_us(now_us));
        if allowed.is_ok_and(|allowed| allowed.step == "month") {
            given.insert(name, text);
        }
    }
    Ok(given)
}

pub(super) async fn editions(
    api: &Api,
    request: &ListEditionsRequest,
) -> Result<EditionList, Status> {
    let (name, saved, preset) = find(api, &request.schedule_id)?;
    let library = Library::of(api)?;
    let named = library.for_caller(api, &preset.report).await?;
    let audience = plan(api, &current(), &named).await?.audience;
    let params = vec![
        Cell::Text(name),
        Cell::Int(saved.pushed_us),
        Cell::Int(paging::number_cursor(&request.behind)?.unwrap_or(i64::MAX)),
        Cell::Int(paging::size(request.limit, 50, 200) as i64),
    ];
    let page = paging::query(api, EDITIONS, params, |row| number_at(row, 0)).await?;
    let editions = page.items.iter().map(|&at_us| {
        let parameters = as_of(api, (&named.report, audience), preset.parameters.clone(), at_us)?;
        let (report_id, parameters) = (preset.report.clone(), parameters.into_iter().collect());
        Ok(ReportEdition { at_us, report_id, parameters })
    });
    Ok(EditionList {
        editions: editions.collect::<Result<_, Status>>()?,
        behind: page.next_cursor(i64::to_string),
        left_out: page.left_out,
    })
}
