//! Texts of policies, and who matches them.

use crate::messages;
use crate::settings::district_warning;
use crate::{SubsidiesApi, unexpected};
use authorization::caller::{acting, check_sees, current, sees};
use authorization::status::from_refusal;
use entitlements::{Due, Matched, PolicyText as Known};
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::{
    ChangePolicyRequest, ListPoliciesRequest, ListPoliciesResponse, MatchRequest, MatchResponse,
    PolicyMatch, PolicyText, PushPolicyRequest, TakeUp, TakeUpCounts,
};
use schema::dictionary::office;
use state::{Command, Reply, State};
use std::collections::BTreeMap;
use tonic::Status;

/// People for whom the state is held at once.
const COUNTED_AT_ONCE: usize = 4_000;
/// People in one answer, by default and at most.
const MATCHES: usize = 1_000;
const DETAILED_MAX: usize = 1_000;
const MATCHES_MAX: usize = access::PEOPLE_MAX;
/// Less than clients wait for a call.
const MATCHED_WITHIN: std::time::Duration = std::time::Duration::from_secs(8);

pub(super) async fn push(
    api: &SubsidiesApi,
    request: PushPolicyRequest,
) -> Result<PolicyText, Status> {
    let command = Command::PushPolicy { text: request.text, author: acting(&request.author) };
    answer(api, api.propose(&command).await?)
}

pub(super) async fn change(
    api: &SubsidiesApi,
    request: ChangePolicyRequest,
) -> Result<PolicyText, Status> {
    let ChangePolicyRequest { policy_id: policy, digest, action, actor, reason } = request;
    let actor = acting(&actor);
    let digest = find(api, &policy, &digest, &action)?;
    let command = match action.as_str() {
        "approve" => Command::ApprovePolicy { policy, digest, actor },
        "withdraw" => Command::WithdrawPolicy { policy, digest, actor, reason },
        other => {
            let said = format!("{other:?}: a policy's text is to approve or withdraw");
            return Err(Status::invalid_argument(said));
        }
    };
    let text = answer(api, api.propose(&command).await?)?;
    // The review of the grants begins with the next entry. If this one fails, the leader's own tick follows.
    let _ = api.propose(&Command::Tick).await;
    Ok(text)
}

/// The one text that a digest's beginning means; without any, the newest that the action can be about.
fn find(api: &SubsidiesApi, policy: &str, digest: &str, action: &str) -> Result<String, Status> {
    let state = api.replica.machine().read();
    let texts = state.subsidies().entitlements.texts().iter();
    let known = texts.filter(|text| text.policy_id == policy && text.digest.starts_with(digest));
    let mut known: Vec<&Known> = known.collect();
    if digest.is_empty() {
        let waits = |text: &&Known| text.state.as_str() == "waiting";
        let is_meant = |text: &&Known| waits(text) || action != "approve" && text.slot.is_some();
        known.retain(is_meant);
    }
    known.sort_by_key(|text| std::cmp::Reverse(text.seq));
    match known.as_slice() {
        [] => Err(Status::not_found(format!("policy {policy:?} has no such text"))),
        [_, _, ..] if !digest.is_empty() => Err(Status::invalid_argument(format!(
            "several texts begin with {digest}: write more of it"
        ))),
        [newest, ..] => Ok(newest.digest.clone()),
    }
}

fn answer(api: &SubsidiesApi, reply: Reply) -> Result<PolicyText, Status> {
    let Reply::Policy(known) = reply else { return Err(unexpected()) };
    Ok(message(&api.replica.machine().read(), &known))
}

fn message(state: &State, known: &Known) -> PolicyText {
    PolicyText {
        policy_id: known.policy_id.clone(),
        digest: known.digest.clone(),
        name: known.name.clone(),
        state: known.state.as_str().to_owned(),
        author: known.author.clone(),
        approver: known.approver.clone(),
        changed_us: known.changed_us,
        log_index: known.log_index,
        warnings: known.warnings.iter().map(schema::Text::encode).collect(),
        missing_setting: district_warning(state, &known.digest).unwrap_or_default().encode(),
        ..PolicyText::default()
    }
}

pub(super) fn list(
    api: &SubsidiesApi,
    request: &ListPoliciesRequest,
) -> Result<ListPoliciesResponse, Status> {
    let state = api.replica.machine().read();
    let entitlements = &state.subsidies().entitlements;
    let one = &request.policy_id;
    let is_asked = |text: &&Known| {
        (one.is_empty() || text.policy_id == *one)
            && (request.all || matches!(text.state.as_str(), "waiting" | "in_force"))
    };
    let counts = entitlements.counts();
    let is_matching = entitlements.is_matching();
    let policies: Vec<PolicyText> = entitlements
        .texts()
        .iter()
        .filter(is_asked)
        .map(|known| {
            let id = known.policy_id.as_str();
            let counted = counts.get(id).filter(|_| known.slot.is_some());
            let (entitled, open) = counted.copied().unwrap_or_default();
            let text = entitlements.texts().text(&known.digest).filter(|_| !one.is_empty());
            let policy = text.and_then(|text| policies::Policy::parse(text).ok());
            let terms = policy.as_ref().map(super::terms::message);
            let text = text.unwrap_or_default().to_owned();
            let mut said = PolicyText { text, entitled, open, terms, ..message(&state, known) };
            if known.slot.is_some() && counted.is_none() && is_matching {
                said.matching = true;
                said.warnings.push(messages::policy_matching().encode());
            }
            said
        })
        .collect();
    if policies.is_empty() && !one.is_empty() {
        return Err(Status::not_found(format!("no policy {one:?}: see `hearth policy list`")));
    }
    Ok(ListPoliciesResponse { policies })
}

/// Who is entitled and who is reached, by policy and street. The state is held for some thousands of people at a time.
pub(super) fn take_up(api: &SubsidiesApi, policy: &str) -> TakeUpCounts {
    let (mut counts, mut behind) = (BTreeMap::new(), String::new());
    loop {
        let state = api.replica.machine().read();
        behind = state.answers().with_records(|entitlements, records| {
            entitlements.count(&behind, COUNTED_AT_ONCE, records, &mut counts)
        });
        if behind.is_empty() {
            break;
        }
    }
    let state = api.replica.machine().read();
    let name = |policy: &str| {
        let known = state.subsidies().entitlements.policy(policy);
        known.map_or_default(|policy| policy.name.zh.clone())
    };
    let asked = counts.into_iter().filter(|((_, of), _)| policy.is_empty() || of == policy);
    let counts = asked.map(|((street, policy_id), count)| TakeUp {
        name: name(&policy_id),
        policy_id,
        street: state.rows().text("region", &street, "name").unwrap_or(&street).to_owned(),
        entitled: count.full,
        open: count.partial,
        reached: count.reached,
        given: count.given,
        region: street,
        hidden: Vec::new(),
    });
    TakeUpCounts { counts: counts.collect() }
}

/// Waits for a policy that everybody is being matched with: who has just approved one asks next whom it finds.
pub(super) async fn matches(
    api: &SubsidiesApi,
    request: &MatchRequest,
) -> Result<MatchResponse, Status> {
    let mut applied = api.replica.machine().watch_applied();
    let until = tokio::time::Instant::now() + MATCHED_WITHIN;
    loop {
        let found = matches_now(api, request).await;
        let is_early = request.resident.is_empty()
            && found.as_ref().is_err_and(|it| it.code() == tonic::Code::FailedPrecondition);
        if !is_early
            || !matches!(tokio::time::timeout_at(until, applied.changed()).await, Ok(Ok(())))
        {
            return found;
        }
    }
}

async fn matches_now(api: &SubsidiesApi, request: &MatchRequest) -> Result<MatchResponse, Status> {
    if !request.resident.is_empty() {
        let state = api.replica.machine().read();
        check_sees(&state, &request.resident)?;
        let all = state.answers().of(&request.resident).map_err(from_refusal)?;
        let asked = all
            .into_iter()
            .filter(|due| request.policy_id.is_empty() || due.policy == request.policy_id);
        let matches = asked.map(|due| of_one(&state, &request.resident, due)).collect();
        return Ok(MatchResponse { matches, ..MatchResponse::default() });
    }
    let matched = match request.state.as_str() {
        "" | "full" => Matched::Full,
        "partial" => Matched::Partial,
        other => {
            return Err(Status::invalid_argument(format!(
                "{other:?}: people match full or partial"
            )));
        }
    };
    let limit = paging::size(request.limit, MATCHES, MATCHES_MAX);
    let limit = if request.details { limit.min(DETAILED_MAX) } else { limit };
    let (caller, mut page, mut from) = (current(), Page::<String>::empty(), request.behind.clone());
    // Counting reads the whole register, so the state is locked for one chunk at a time.
    loop {
        {
            let state = api.replica.machine().read();
            let (entitlements, policy) =
                (&state.subsidies().entitlements, request.policy_id.as_str());
            let chunk = entitlements.who((policy, matched), &from, COUNTED_AT_ONCE, state.rows());
            let chunk = chunk.map_err(from_refusal)?;
            page.fill(chunk.residents.into_iter().filter(|key| sees(&state, &caller, key)), limit);
            from = chunk.behind;
        }
        if from.is_empty() {
            break;
        }
        tokio::task::yield_now().await;
    }
    let (behind, left_out) = (page.next_cursor(String::clone), page.left_out);
    let head = |key: &str| portrait::head(&api.replica.machine().read(), key);
    let match_of = |resident: String| PolicyMatch {
        person: request.details.then(|| head(&resident)).flatten().as_ref().map(portrait::person),
        resident,
        policy_id: request.policy_id.clone(),
        state: matched.as_str().to_owned(),
        ..PolicyMatch::default()
    };
    Ok(MatchResponse { matches: page.items.into_iter().map(match_of).collect(), behind, left_out })
}

fn of_one(state: &State, resident: &str, due: Due) -> PolicyMatch {
    let assessed = state.answers().today((&due.policy, resident), &[]);
    let reasons = assessed.into_iter().flat_map(|assessed| assessed.answer.reasons);
    let reasons = reasons.map(|reason| {
        let (sign, by) = (if reason.holds { "符合" } else { "不符合" }, &reason.by);
        let by = if by.is_empty() { String::new() } else { format!("，差{by}") };
        format!("{sign}：{}{by}（第{}条）", reason.say, reason.clause)
    });
    let outdone = due.outdone_by.as_ref().map(|other| {
        let known = state.subsidies().entitlements.policy(other);
        let name = known.map_or(other, |policy| &policy.name.zh);
        format!("两项只发高的一项：应发{name}")
    });
    let missing = due.missing.iter().map(|lack| {
        let ask: Vec<&str> = lack.ask.iter().map(|who| office(who)).collect();
        if ask.is_empty() {
            lack.fact.clone()
        } else {
            format!("{}：{}", lack.fact, ask.join("、"))
        }
    });
    PolicyMatch {
        resident: resident.to_owned(),
        state: due.matched.as_str().to_owned(),
        amount_fen: due.amount_fen,
        missing: missing.collect(),
        next_date: due.next_date.map_or_default(|day| day.to_string()),
        reasons: outdone.into_iter().chain(reasons).collect(),
        policy_id: due.policy,
        name: due.name,
        person: None,
        hidden: Vec::new(),
    }
}
