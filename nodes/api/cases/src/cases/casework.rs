//! The configuration of casework as text, and the notices on their way.

use crate::refusal_texts;
use authorization::Api;
use authorization::caller::{acting, current};
use authorization::status::from_raft;
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::{
    Alert, Linkage, LinkageChange, ListNoticesRequest, ListNoticesResponse, ListRostersResponse,
    Notice, Roster, SetLinkageRequest, SetRosterRequest,
};
use proto::status;
use replica::identities::unlock_or_create;
use serde::de::DeserializeOwned;
use state::{Command, Reply};
use tonic::{Code, Status};

/// Longest text of a configuration, in bytes.
const TOML_BYTES_MAX: usize = 1 << 20;
/// Notices in one answer.
const NOTICES_MAX: usize = 1_000;
const ACTOR_BYTES_MAX: usize = 128;

const LINKAGE_CHANGES: &str = "
    SELECT version, any_value(actor), epoch_us(min(ts)), count(*) OVER () FROM linkage_policy
    GROUP BY version ORDER BY version DESC LIMIT 50";

pub(super) async fn linkage(api: &Api, with_history: bool) -> Result<Linkage, Status> {
    let mut message = linkage_message(&api.replica.machine().read().cases().casework.linkage)?;
    if with_history {
        let change = |row: &[reports::Value]| LinkageChange {
            version: paging::number_at(row, 0) as u32,
            actor: paging::text_at(row, 1),
            at_us: paging::number_at(row, 2),
            hidden: Vec::new(),
        };
        message.changes = paging::query(api, LINKAGE_CHANGES, Vec::new(), change).await?.items;
    }
    Ok(message)
}

pub(super) async fn set_linkage(api: &Api, request: SetLinkageRequest) -> Result<Linkage, Status> {
    let actor = acting(&request.actor);
    check_actor(&actor)?;
    let linkage: cases::Linkage = parse("linkage", &request.toml)?;
    let mut message = linkage_message(&linkage)?;
    message.unknown_kinds = api.replica.machine().read().unknown_kinds(linkage.kinds());
    if !linkage.check_in.is_default() {
        // The vault's key signs the links of check-ins.
        unlock_or_create(&api.replica).await.map_err(|error| from_raft(&error))?;
    }
    propose(api, &Command::SetLinkage { linkage: Box::new(linkage), actor }).await?;
    Ok(message)
}

pub(super) fn rosters(api: &Api) -> Result<ListRostersResponse, Status> {
    let state = api.replica.machine().read();
    let rosters =
        state.cases().casework.rosters.iter().map(|roster| roster_message(&state, roster));
    Ok(ListRostersResponse { rosters: rosters.collect::<Result<_, _>>()? })
}

pub(super) async fn set_roster(api: &Api, request: SetRosterRequest) -> Result<Roster, Status> {
    let actor = acting(&request.actor);
    check_actor(&actor)?;
    let roster: cases::Roster = parse("roster", &request.toml)?;
    let removed = removed_from(&api.replica.machine().read(), &roster);
    if !removed.is_empty() {
        let names = removed.join(", ");
        return Err(status(Code::InvalidArgument, refusal_texts::roster_account_removed(names)));
    }
    let command = Command::SetRoster { roster: Box::new(roster.clone()), actor };
    propose(api, &command).await?;
    roster_message(&api.replica.machine().read(), &roster)
}

/// The most urgent first, then the oldest. A retry does not move a notice, so it is on one page only.
fn sort_key(notice: &cases::Notice) -> (u8, i64, &str) {
    (notice.severity as u8, notice.at_us, &notice.notice_id)
}

pub(super) fn notices(
    api: &Api,
    request: &ListNoticesRequest,
) -> Result<ListNoticesResponse, Status> {
    let cursor = paging::key_cursor::<u8, i64>(&request.behind)?;
    let state = api.replica.machine().read();
    let (outbox, caller) = (&state.cases().casework.outbox, current());
    let mut found: Vec<&cases::Notice> = if request.alert_id.is_empty() {
        outbox.ready(i64::MAX).map(AsRef::as_ref).collect()
    } else {
        outbox.of_alert(&request.alert_id).collect()
    };
    found.retain(|notice| caller.sees_region(&notice.region) && Some(sort_key(notice)) > cursor);
    found.sort_by_key(|&notice| sort_key(notice));
    let page = Page::cut(found, paging::size(request.limit, NOTICES_MAX, NOTICES_MAX));
    let behind = page.next_cursor(|last| {
        let (severity, at_us, id) = sort_key(last);
        format!("{severity} {at_us} {id}")
    });
    Ok(ListNoticesResponse {
        notices: page.items.into_iter().map(notice_message).collect(),
        behind,
        left_out: page.left_out,
        waiting: outbox.len() as u64,
        delivered: outbox.delivered,
        dead: outbox.dead,
        withdrawn: outbox.withdrawn,
        refused: outbox.refused,
    })
}

fn check_actor(actor: &str) -> Result<(), Status> {
    if actor.is_empty() || actor.len() > ACTOR_BYTES_MAX {
        let said = format!("say who changes it: actor has 1 to {ACTOR_BYTES_MAX} bytes");
        return Err(Status::invalid_argument(said));
    }
    Ok(())
}

fn parse<T: DeserializeOwned>(what: &str, text: &str) -> Result<T, Status> {
    if text.len() > TOML_BYTES_MAX {
        return Err(status(
            Code::InvalidArgument,
            schema::text::shared::text_too_long(format!("a {what}"), TOML_BYTES_MAX, text.len()),
        ));
    }
    if text.trim_start().starts_with('{') {
        return serde_json::from_str(text)
            .map_err(|error| Status::invalid_argument(format!("{what}: {error}")));
    }
    schema::text::from_toml(text).map_err(|why| Status::invalid_argument(format!("{what}, {why}")))
}

async fn propose(api: &Api, command: &Command) -> Result<(), Status> {
    match api.propose(command).await? {
        Reply::Done => Ok(()),
        _ => Err(Status::internal("the log answered something else")),
    }
}

/// As TOML and as JSON.
fn texts(value: &impl serde::Serialize) -> Result<(String, String), Status> {
    let both = toml::to_string(value).ok().zip(serde_json::to_string(value).ok());
    both.ok_or_else(|| Status::internal("this configuration has no text"))
}

fn linkage_message(linkage: &cases::Linkage) -> Result<Linkage, Status> {
    let (toml, json) = texts(linkage)?;
    Ok(Linkage { version: linkage.version, toml, json, ..Linkage::default() })
}

fn removed_from(state: &state::State, roster: &cases::Roster) -> Vec<String> {
    let people = roster.shifts.iter().flat_map(|it| it.people.iter().chain(&it.substitutes));
    let removed: std::collections::BTreeSet<_> =
        people.filter(|it| state.access().is_removed(it)).collect();
    removed.into_iter().cloned().collect()
}

fn roster_message(state: &state::State, roster: &cases::Roster) -> Result<Roster, Status> {
    let (toml, json) = texts(roster)?;
    Ok(Roster {
        level: roster.level,
        region: roster.region.clone(),
        version: roster.version,
        toml,
        json,
        removed: removed_from(state, roster),
        on_duty: state.cases().on_duty(roster, state.clock_us()),
    })
}

/// How often somebody was tried whom nothing has reached yet, and why that failed.
pub(super) fn add_attempts(state: &state::State, alert: &mut Alert) {
    let Alert { alert_id, told, .. } = alert;
    for told in told.iter_mut().filter(|told| told.reached_us == 0) {
        if let Some(notice) = state.cases().casework.outbox.unreached(alert_id, &told.person) {
            told.attempts = notice.attempts;
            told.error = notice.error.encode();
        }
    }
}

fn notice_message(notice: &cases::Notice) -> Notice {
    Notice {
        notice_id: notice.notice_id.clone(),
        alert_id: notice.alert_id.clone(),
        level: notice.level,
        person: notice.person.clone(),
        role: notice.role.clone(),
        what: notice.what.clone(),
        attempts: notice.attempts,
        at_us: notice.at_us,
        next_us: notice.next_us,
        region: notice.region.clone(),
    }
}
