//! A proposed policy tried on everybody of the district, some thousands at a time: whoever writes to the log does
//! not wait for it.

use crate::claims::month_of;
use crate::{Parts, SubsidiesApi};
use access::Seen;
use authorization::caller::current;
use authorization::enforcement::require_column;
use authorization::status::from_refusal;
use entitlements::{GROUPS, Groups, Proposal};
use policies::{Change, Cost, GroupResult, Month, TrialResult};
use proto::hearth::{TryPolicyRequest, TryPolicyResponse};
use serde_json::{Value, json};
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::sync::mpsc::Sender;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

/// People for whom the state is held at once: some milliseconds.
const PEOPLE: usize = 4_000;

pub(super) async fn start(
    api: &Arc<SubsidiesApi>,
    request: &TryPolicyRequest,
) -> Result<Parts<TryPolicyResponse>, Status> {
    let month = month_of(&request.month)?;
    let proposal = {
        let state = api.replica.machine().read();
        Proposal::new(&state.subsidies().entitlements, &request.text).map_err(from_refusal)?
    };
    proposal.trial(month).map_err(from_refusal)?;
    // The list of cliffs says whose income is at a limit.
    let (caller, names_people) =
        (current(), require_column("", ("household", "income_pc")).is_ok());
    let seen = Seen { region: caller.area.to_string(), ..caller.saw("subsidies", "trial") };
    api.audit.record(&caller, seen).await?;
    let (answers, told) = mpsc::channel(4);
    let api = Arc::clone(api);
    tokio::task::spawn_blocking(move || run(&api, &proposal, month, names_people, &answers));
    Ok(Box::pin(ReceiverStream::new(told)))
}

/// Ends early when nobody listens any more.
fn run(
    api: &SubsidiesApi,
    proposal: &Proposal,
    month: Month,
    names_people: bool,
    answers: &Sender<Result<TryPolicyResponse, Status>>,
) {
    let Ok(mut trial) = proposal.trial(month) else { return };
    let (mut groups, mut behind, mut people) = (Groups::default(), String::new(), 0);
    loop {
        let of = {
            let state = api.replica.machine().read();
            let asked = (month, state.clock_us());
            behind = state.answers().with_records(|_, records| {
                let to = (&mut trial, &mut groups);
                proposal.take(to, (&behind, PEOPLE), asked, records)
            });
            state.rows().count("resident") as u64
        };
        people += PEOPLE as u64;
        if behind.is_empty() {
            break;
        }
        let said = TryPolicyResponse { people, of, result: String::new() };
        if answers.blocking_send(Ok(said)).is_err() {
            return;
        }
    }
    let result = trial.result();
    let said = TryPolicyResponse {
        people: result.people,
        of: result.people,
        result: json(month, &result, &groups, names_people).to_string(),
    };
    // Who has gone needs no result.
    let _ = answers.blocking_send(Ok(said));
}

fn json(month: Month, result: &TrialResult, groups: &Groups, names_people: bool) -> Value {
    let is_small = |people: &u64| (1..u64::from(reports::SMALLEST_GROUP)).contains(people);
    if !names_people && [result.gain.people, result.lose.people].iter().any(is_small) {
        let hidden = ["now", "then", "gain", "lose", "open", "cliffs", "by"];
        return json!({"month": month.to_string(), "people": result.people, "hidden": hidden});
    }
    let cost = |cost: &Cost| json!({"least_fen": cost.least as i64, "most_fen": cost.most as i64, "endless": cost.endless});
    let change = |change: &Change| json!({"people": change.people, "fen": change.fen as i64});
    let cliffs = result.cliffs.as_ref().map(|cliffs| {
        if !names_people {
            return json!({"people": cliffs.people, "deepest": [], "hidden": ["deepest"]});
        }
        let deepest = cliffs.deepest.iter().map(|cliff| {
            let resident = groups.people.get(cliff.at as usize).map_or("", |key| &**key);
            json!({"resident": resident, "fen": cliff.fen})
        });
        json!({"people": cliffs.people, "deepest": deepest.collect::<Vec<_>>()})
    });
    let group = |(name, of): (&str, &GroupResult)| {
        json!({
            "name": name,
            "people": of.people,
            "gain": of.gain.as_ref().map(change),
            "lose": of.lose.as_ref().map(change),
        })
    };
    let by = GROUPS.iter().zip(&result.groups).enumerate().map(|(at, (by, of))| {
        let of: Vec<Value> = groups.names(at).into_iter().zip(of).map(group).collect();
        ((*by).to_owned(), Value::Array(of))
    });
    json!({
        "month": month.to_string(),
        "people": result.people,
        "now": cost(&result.now),
        "then": cost(&result.then),
        "gain": change(&result.gain),
        "lose": change(&result.lose),
        "open": result.open,
        "cliffs": cliffs,
        "by": Value::Object(by.collect()),
    })
}
