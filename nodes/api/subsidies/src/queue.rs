//! The order in which waiting applications are listed, and what models have to do with it.

use crate::SubsidiesApi;
use crate::claims::{is_asked, message};
use crate::fast_track::{FAST_TRACK, annotate, forecast};
use crate::messages;
use authorization::caller::current;
use authorization::enforcement::require_column;
use claims::{Calendar, Claim, Term};
use handlers::paging;
use handlers::paging::Page;
use policies::Date;
use proto::hearth::{ListClaimsRequest, ListClaimsResponse};
use scores::Purpose;
use state::State;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use tonic::Status;

/// How a cursor into the waiting list begins.
const QUEUE_CURSOR: &str = "queue ";

/// Applications to decide and objections to answer. The earliest deadline comes first; need only orders those of one day.
pub(super) fn queue(
    api: &SubsidiesApi,
    request: &ListClaimsRequest,
    limit: usize,
) -> Result<ListClaimsResponse, Status> {
    // As in the other lists, `behind` may be a plain claim id: then only greater ids are listed.
    let (cursor, above_id) = match request.behind.strip_prefix(QUEUE_CURSOR) {
        Some(cursor) => (paging::key_cursor::<i64, f64>(cursor)?, ""),
        None => (None, request.behind.as_str()),
    };
    // Order and cursor would reveal the scores, so without them the ids order a day.
    let sees_scores = match require_column("the fast track", ("score", "score")) {
        Err(refusal) if request.state == FAST_TRACK => return Err(refusal),
        allowed => allowed.is_ok(),
    };
    let mut keys: Vec<(i64, f64, String)> = Vec::new();
    {
        let (state, caller) = (api.replica.machine().read(), current());
        let (calendar, mut deadlines) = (state.subsidies().settings.calendar(), BTreeMap::new());
        let waiting = state.subsidies().claims.waiting();
        for claim in waiting.filter(|claim| is_asked(&state, &caller, request, claim)) {
            let need = score(&state, claim)
                .map(|it| it.score())
                .filter(|score| sees_scores && !score.is_nan())
                .unwrap_or(0.0);
            let begun = (
                claim.state == claims::State::Waiting,
                claim.applied,
                claim.open_objection().map(|it| it.on),
            );
            let day = deadlines.entry(begun).or_insert_with(|| deadline(claim, &calendar));
            let key = (day.number(), -need, claim.id.as_str());
            if Some(key) > cursor && key.2 > above_id {
                keys.push((key.0, key.1, claim.id.clone()));
            }
        }
    }
    keys.sort_by(|a, b| a.partial_cmp(b).unwrap_or(Ordering::Equal));
    // A forecast runs a model, so the state is locked for one claim at a time.
    if request.state == FAST_TRACK {
        keys.retain(|(.., id)| {
            let state = api.replica.machine().read();
            let claim = state.subsidies().claims.get(id);
            claim
                .and_then(|claim| forecast(api, &state, claim))
                .is_some_and(|it| it.band == FAST_TRACK)
        });
    }
    let page = Page::cut(keys, limit);
    let models = model_notes(api, &api.replica.machine().read());
    let claims = page.items.iter().filter_map(|(.., id)| {
        let state = api.replica.machine().read();
        let claim = state.subsidies().claims.get(id)?;
        Some(annotate(message(&state, claim), forecast(api, &state, claim)))
    });
    Ok(ListClaimsResponse {
        claims: claims.collect(),
        behind: page.next_cursor(|(day, need, id)| format!("{QUEUE_CURSOR}{day} {need} {id}")),
        models,
        left_out: page.left_out,
    })
}

/// The day by which the office has to decide or answer.
fn deadline(claim: &Claim, calendar: &Calendar) -> Date {
    let running = Term::running(claim, calendar).into_iter();
    let own = running.filter(|(term, _)| matches!(term, Term::Decision | Term::Review));
    own.map(|(_, deadline)| deadline.day).min().unwrap_or(Date::LAST)
}

pub(super) fn score<'a>(state: &'a State, claim: &Claim) -> Option<scores::NewestScore<'a>> {
    state.scoring().scores.latest(&claim.resident, state.scoring().assigned(Purpose::SubsidyTriage))
}

/// For each column of the list that a model fills: which model, and what it was trained on.
pub(super) fn model_notes(api: &SubsidiesApi, state: &State) -> Vec<String> {
    let note = |purpose: Purpose| {
        let name = state.scoring().assigned(purpose);
        let model = api.serving.models.resolve(state, name, "").ok()?;
        let training = match &model.manifest().trained_on {
            None => messages::training_in_card(name),
            Some(data) if data.starts_with("simulated ") => messages::trained_on_simulation(data),
            Some(data) => messages::trained_on_data(data),
        };
        let version = model.version().to_string();
        Some(if purpose == Purpose::SubsidyTriage {
            messages::need_model(name, version, training)
        } else {
            messages::approval_model(name, version, training)
        })
    };
    [Purpose::SubsidyTriage, Purpose::SubsidyApproval]
        .into_iter()
        .filter_map(note)
        .map(|it| it.encode())
        .collect()
}
