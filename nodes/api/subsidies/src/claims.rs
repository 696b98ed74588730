//! Applications, and the grants that come of them.

use crate::fast_track::FAST_TRACK;
use crate::messages;
use crate::queue::{model_notes, queue, score};
use crate::{SubsidiesApi, dossiers, unexpected};
use access::Caller;
use authorization::caller::{acting, current, region_of, sees};
use authorization::reading::catch_up;
use authorization::status::{denied, from_refusal};
use claims::{
    Addition, Application, CaseStep, Circumstances as _, Claim, ClaimStep, Grant, Note, Outcome,
    Progress, Said, Term, Whereabouts,
};
use handlers::paging;
use handlers::paging::Page;
use policies::{Date, Month};
use proto::hearth::{ListClaimsRequest, ListClaimsResponse, StepClaimRequest, SubsidyClaim};
use schema::{Refusal, Text};
use state::{Command, Reply, State};
use std::time::Duration;
use tonic::{Code, Status};

/// Applications in one answer.
const CLAIMS_MAX: usize = 1_000;
const APPLIED_WITHIN: Duration = Duration::from_secs(5);

pub(super) async fn step(
    api: &SubsidiesApi,
    request: StepClaimRequest,
) -> Result<SubsidyClaim, Status> {
    // Whoever takes applications does not decide about them: the call alone does not tell which it is.
    let call = format!("/hearth.v1.Subsidies/StepClaim {}", request.action);
    current().may_call(&call).map_err(denied)?;
    let id = request.claim_id.clone();
    if let Some(step) = case_step(api, request).await? {
        step_all(api, vec![step]).await?.pop().ok_or_else(unexpected)?.map_err(from_refusal)?;
    }
    let state = api.replica.machine().read();
    Ok(message(&state, dossiers::find(&state, &id)?))
}

/// Returns once this node has applied the command too.
async fn commit(api: &SubsidiesApi, command: &Command) -> Result<Reply, Status> {
    let (index, reply) = api.commit(command).await?;
    let mut applied = api.replica.machine().watch_applied();
    if tokio::time::timeout(APPLIED_WITHIN, applied.wait_for(|it| *it >= index))
        .await
        .is_ok_and(|it| it.is_ok())
    {
        return Ok(reply);
    }
    // Not UNAVAILABLE, on which a client would repeat the step.
    Err(Status::failed_precondition(
        "the step is in the log, but this node is behind: look its result up on another",
    ))
}

pub(super) async fn step_all(
    api: &SubsidiesApi,
    steps: Vec<CaseStep>,
) -> Result<Vec<Result<Progress, Refusal>>, Status> {
    let Reply::Casework(results) = commit(api, &Command::StepCasework(steps)).await? else {
        return Err(unexpected());
    };
    Ok(results)
}

pub(super) fn month_of(text: &str) -> Result<Month, Status> {
    parse_month(text, Month::parse)
}

/// Policies and payouts each have a type for months.
pub(super) fn parse_month<M>(text: &str, parse: fn(&str) -> Option<M>) -> Result<M, Status> {
    if text.is_empty() {
        return Err(proto::status(Code::InvalidArgument, messages::subsidy_month_required()));
    }
    parse(text)
        .ok_or_else(|| proto::status(Code::InvalidArgument, messages::subsidy_month_invalid(text)))
}

fn day_of(text: &str) -> Result<Date, Status> {
    Date::parse(text)
        .ok_or_else(|| proto::status(Code::InvalidArgument, messages::subsidy_day_invalid(text)))
}

pub(super) fn today(state: &State) -> Date {
    Date::at(state.clock_us(), state.zone())
}

/// `None` for a document that is there already.
async fn case_step(
    api: &SubsidiesApi,
    request: StepClaimRequest,
) -> Result<Option<CaseStep>, Status> {
    let action = request.action.clone();
    let note = if action == "detach" {
        catch_up(&api.replica).await?;
        let (_, known) = dossiers::document(api, &request.claim_id, &request.document_name)?;
        Some(Note::Detach(known.map_or_else(|| request.document_name.clone(), |it| it.name)))
    } else {
        Note::parse(&action)
    };
    let is_plain = note.is_some()
        || ["confirm", "attach", "recalculate", "applicant"].contains(&action.as_str());
    let has_terms =
        request.amount_fen != 0 || !request.month.is_empty() || !request.facts.is_empty();
    for (is_stray, what) in [
        (is_plain && has_terms, "amount, month or fact"),
        (action != "attach" && !request.document.is_empty(), "document"),
        (action != "confirm" && request.proposal_number != 0, "proposal number"),
    ] {
        if is_stray {
            if is_plain {
                dossiers::find(&api.replica.machine().read(), &request.claim_id)?;
            }
            return Err(Status::invalid_argument(format!("{action} takes no {what}")));
        }
    }
    let said = Said {
        claim: request.claim_id.clone(),
        by: acting(&request.actor),
        reason: request.reason.clone(),
    };
    let day = (!request.day.is_empty()).then(|| day_of(&request.day)).transpose()?;
    Ok(Some(match (action.as_str(), note) {
        (_, Some(note)) => CaseStep::Note(said, note, day),
        ("confirm", _) if request.proposal_number == 0 => CaseStep::Confirm(said),
        ("confirm", _) => CaseStep::ConfirmNumber(said, request.proposal_number),
        ("attach", _) => {
            let Some(document) = dossiers::store(api, request).await? else { return Ok(None) };
            CaseStep::Note(said, Note::Attach(document), day)
        }
        _ => match (read(request)?, day) {
            (ClaimStep::Open(application), Some(day)) => CaseStep::OpenOn(application, day),
            (step, _) if api.is_open => CaseStep::Unsigned(step),
            (step, _) => CaseStep::Claim(step),
        },
    }))
}

fn read(request: StepClaimRequest) -> Result<ClaimStep, Status> {
    let StepClaimRequest { claim_id: claim, actor, reason, facts, papers, .. } = request;
    let by = acting(&actor);
    let invalid = |said: String| Err(Status::invalid_argument(said));
    let pair = |fact: &String| {
        let pair = fact.split_once('=').map(|(name, value)| (name.trim(), value.trim()));
        let pair = pair.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let said = || Status::invalid_argument(format!("{fact:?}: write a fact as 异地已领=否"));
        pair.ok_or_else(said)
    };
    let facts = facts.iter().map(pair).collect::<Result<Vec<_>, _>>()?;
    let month = || month_of(&request.month);
    if request.action == "open" {
        let StepClaimRequest { resident, policy_id: policy, channel, .. } = request;
        let channel = if channel.is_empty() { "counter".to_owned() } else { channel };
        let open = Application { claim, resident, policy, channel, by, facts, papers };
        return Ok(ClaimStep::Open(open));
    }
    let said = Said { claim, by, reason };
    Ok(match request.action.as_str() {
        "add" => ClaimStep::Add(said, Addition { facts, papers }),
        "grant" => {
            let until = if request.month.is_empty() { None } else { Some(month()?) };
            let fen = Some(request.amount_fen).filter(|fen| *fen != 0);
            ClaimStep::Grant(said, Grant { fen, until })
        }
        "refuse" => ClaimStep::Refuse(said),
        "deliver" => ClaimStep::Deliver(said, day_of(&request.day)?),
        "recalculate" => ClaimStep::Recalculate(said),
        "applicant" => ClaimStep::Applicant(said, request.resident),
        "object" => ClaimStep::Object(said),
        "answer" => ClaimStep::Answer(said, request.right),
        "hold" => ClaimStep::Hold(said, month()?),
        "resume" => ClaimStep::Resume(said),
        "stop" => ClaimStep::Stop(said, month()?),
        "annul" => ClaimStep::Annul(said),
        "change" => ClaimStep::Change(said, month()?, request.amount_fen),
        "recover" => ClaimStep::Recover(said, request.amount_fen),
        other => {
            return invalid(format!(
                "{other:?}: an application knows open, add, grant, refuse, deliver, object, answer, hold, \
                 resume, stop, annul, change, recover, recalculate, applicant, accept, check, visit, post, \
                 challenge, sustain, dismiss, review, proof_of_life, confirm, reject, attach and detach"
            ));
        }
    })
}

pub(super) fn list(
    api: &SubsidiesApi,
    request: &ListClaimsRequest,
) -> Result<ListClaimsResponse, Status> {
    let known = [
        "",
        "look",
        "waiting",
        "granted",
        "held",
        "refused",
        "stopped",
        "ended",
        FAST_TRACK,
        "proposed",
        "challenged",
        "review",
        "proof_of_life",
    ];
    if !known.contains(&request.state.as_str()) {
        let said = format!("{:?}: an application is {}", request.state, known[1..].join(", "));
        return Err(Status::invalid_argument(said));
    }
    let limit = paging::size(request.limit, CLAIMS_MAX, CLAIMS_MAX);
    if request.state == "waiting" || request.state == FAST_TRACK {
        return queue(api, request, limit);
    }
    let state = api.replica.machine().read();
    let (month, caller) = (state::next_list(&state), current());
    let claims = state.subsidies().claims.clone();
    let is_due = |due: Option<Month>| due.is_some_and(|due| due <= month);
    let mut found: Vec<&Claim> = match request.state.as_str() {
        "" => claims.all().collect(),
        "look" => claims.to_look_at().collect(),
        "proposed" => {
            claims.all().filter(|it| claims.dossier(&it.id).open_proposal(it).is_some()).collect()
        }
        "challenged" => claims.all().filter(|it| claims.dossier(&it.id).is_challenged()).collect(),
        "review" => claims.all().filter(|it| is_due(checks_due(&state, it).0)).collect(),
        "proof_of_life" => claims.all().filter(|it| is_due(checks_due(&state, it).1)).collect(),
        word => claims.all().filter(|claim| claim.word(month) == word).collect(),
    };
    found.retain(|claim| claim.id > request.behind && is_asked(&state, &caller, request, claim));
    let page = Page::cut(found, limit);
    let models = model_notes(api, &state);
    // A message evaluates the policy, so the state is locked for one claim at a time.
    drop(state);
    Ok(ListClaimsResponse {
        claims: page
            .items
            .iter()
            .map(|claim| message(&api.replica.machine().read(), claim))
            .collect(),
        models,
        behind: page.next_cursor(|last| last.id.clone()),
        left_out: page.left_out,
    })
}

pub(super) fn is_asked(
    state: &State,
    caller: &Caller,
    request: &ListClaimsRequest,
    claim: &Claim,
) -> bool {
    (request.policy_id.is_empty() || claim.policy == request.policy_id)
        && (request.resident.is_empty() || claim.resident == request.resident)
        && (request.region.is_empty()
            || region_of(state, &claim.resident).is_some_and(|it| {
                state.rows().regions().contains(schema::regions::region_prefix(&request.region), it)
            }))
        && sees(state, caller, &claim.resident)
}

/// The months of the next review and the next proof of life.
fn checks_due(state: &State, claim: &Claim) -> (Option<Month>, Option<Month>) {
    let dossier = state.subsidies().claims.dossier(&claim.id);
    let procedure = state.subsidies().entitlements.policy(&claim.policy).map(|it| &it.procedure);
    procedure
        .map_or_default(|it| (dossier.review_due(claim, it), dossier.proof_of_life_due(claim, it)))
}

/// An objection with its answer.
pub(super) fn verdict(on: Date, is_right: Option<bool>, reason: &str) -> Text {
    match is_right {
        None => messages::objection_open(on, reason),
        Some(true) => messages::objection_right(on, reason),
        Some(false) => messages::objection_not_right(on, reason),
    }
}

/// A message with only the fields about the next deadline.
fn due(state: &State, claim: &Claim) -> SubsidyClaim {
    let running = Term::running(claim, &state.subsidies().settings.calendar());
    let Some((term, deadline)) = running.into_iter().min_by_key(|(_, deadline)| deadline.day)
    else {
        return SubsidyClaim::default();
    };
    let (kind, text) = match term {
        Term::Decision => ("decision", messages::decide_by(deadline.day)),
        Term::Letter => ("letter", messages::send_letter_by(deadline.day)),
        Term::Review => ("review", messages::answer_objection_by(deadline.day)),
        Term::Objection => ("objection", messages::objections_by(deadline.day)),
    };
    let text = if deadline.is_provisional { messages::deadline_provisional(text) } else { text };
    SubsidyClaim {
        due: text.encode(),
        due_day: deadline.day.to_string(),
        due_kind: kind.to_owned(),
        ..SubsidyClaim::default()
    }
}

fn missing(state: &State, claim: &Claim) -> Vec<String> {
    if claim.state != claims::State::Waiting && claim.look.is_none() {
        return Vec::new();
    }
    let assessed = state.answers().today((&claim.policy, &claim.resident), &claim.facts);
    match assessed.map(|assessed| assessed.answer.outcome) {
        Some(Outcome::Partial(missing)) => {
            missing.iter().map(|each| format!("{}：{}", each.fact, each.ask.join("、"))).collect()
        }
        _ => Vec::new(),
    }
}

fn why_look(state: &State, claim: &Claim) -> Option<Text> {
    let look = claim.look?;
    let first = state.subsidies().claims.month(claim, look.since, today(state), &state.answers());
    let gives = messages::policy_gives_yuan(format!("{:.2}", look.gives_fen as f64 / 100.0));
    let cause = match first.map(|it| it.ground) {
        Some(claims::Ground::FactsMissing) => claims::messages::policy_amount_unknown(),
        Some(claims::Ground::RaiseWaits) => messages::raise_above_ceiling(gives),
        Some(claims::Ground::Excluded) => messages::excluded_by_benefit(gives),
        Some(claims::Ground::Duplicate) => messages::household_has_other_grant(gives),
        _ => gives,
    };
    Some(messages::policy_differs_since(look.since, cause))
}

/// Where the registers contradict an application.
fn contradictions(state: &State, claim: &Claim) -> Vec<Text> {
    let (answers, month) = (state.answers(), today(state).month());
    let mut found = Vec::from_iter(match (claim.state, answers.whereabouts(&claim.resident)) {
        (claims::State::Waiting, Whereabouts::Dead(day)) => Some(messages::applicant_died(day)),
        (claims::State::Waiting, Whereabouts::Away(day)) => {
            Some(messages::applicant_moved_away(day))
        }
        _ => None,
    });
    let policy =
        answers.policy(&claim.policy).filter(|_| claim.is_live() && !claim.facts.is_empty());
    let Some(facts) = policy.map(policies::Policy::facts) else { return found };
    let assessed = answers.today((&claim.policy, &claim.resident), &claim.facts);
    let used = assessed.into_iter().flat_map(|it| it.answer.data);
    let told = schema::dictionary::office(entitlements::Input::TOLD);
    found.extend(used.filter(|it| it.source != told).filter_map(|it| {
        let declared = policies::declared::value(&claim.facts, &it.fact, None, month)?;
        let fact = facts.own.iter().find(|fact| fact.name == it.fact)?;
        (facts.read(fact, declared).ok() != facts.read(fact, &it.value).ok())
            .then(|| messages::declared_fact_overruled(&it.fact, &it.source))
    }));
    found
}

pub(super) fn message(state: &State, claim: &Claim) -> SubsidyClaim {
    let subsidies = state.subsidies();
    let policy = subsidies.entitlements.policy(&claim.policy);
    let name = policy.map(|policy| policy.name.zh.clone());
    let text = |month: Option<Month>| month.map_or_default(|month| month.to_string());
    let day = |day: Option<Date>| day.map_or_default(|day| day.to_string());
    let look = why_look(state, claim).into_iter().chain(contradictions(state, claim));
    let objections =
        claim.objections.iter().map(|it| verdict(it.on, it.is_right, &it.reason).encode());
    let (claims, (word, amount_fen, ground)) =
        (&subsidies.claims, state::claim_standing(state, claim));
    let (dossier, (review, proof_of_life)) = (claims.dossier(&claim.id), checks_due(state, claim));
    let undecided = policy.filter(|_| claim.state == claims::State::Waiting);
    let obstacle = undecided.and_then(|it| dossier.obstacle(&it.procedure, today(state)));
    let next_step = undecided
        .and_then(|it| dossier.next_stage(&it.procedure))
        .filter(|_| !dossier.is_challenged());
    let proposal = dossier.open_proposal(claim);
    let community =
        region_of(state, &claim.resident).and_then(|it| state.rows().text("region", it, "name"));
    let need = score(state, claim);
    SubsidyClaim {
        claim_id: claim.id.clone(),
        resident: claim.resident.clone(),
        policy_id: claim.policy.clone(),
        name: name.unwrap_or_default(),
        name_mask: super::papers::person(state, &claim.resident),
        community: community.unwrap_or_default().to_owned(),
        channel: claim.channel.clone(),
        state: word.to_owned(),
        applied: claim.applied.to_string(),
        facts: claim.facts.iter().map(|(name, value)| format!("{name}={value}")).collect(),
        papers: claim.papers.clone(),
        amount_fen,
        ground: ground.to_owned(),
        waits_for: obstacle.unwrap_or_default().encode(),
        next_step: next_step.map_or("", policies::Stage::as_str).to_owned(),
        proposal: proposal.map_or_default(|it| it.text().encode()),
        proposed_by: proposal.map_or("", claims::Proposal::proposer).to_owned(),
        proposal_number: proposal.map_or(0, |it| it.number),
        confirmed_by: dossier.confirmed_by.clone(),
        review_due: text(review),
        proof_of_life_due: text(proof_of_life),
        from_month: text(claim.first_month()),
        until_month: text(claim.end_month()),
        decision_id: claim.decision.clone(),
        decided_by: claim.decided_by.clone(),
        decided: day(claim.decided),
        delivered: day(claim.delivered),
        objections: objections.collect(),
        has_open_objection: claim.open_objection().is_some(),
        look: Text::join(look, "; ").encode(),
        policy_differs: claim.look.is_some(),
        overpaid_fen: state.answers().overpaid_fen(&claim.id),
        score: need.map_or(f64::NAN, |it| it.score()),
        score_band: need.map_or("", |it| it.band()).to_owned(),
        score_coverage: need.and_then(|it| it.basis().coverage()),
        missing: missing(state, claim),
        ..due(state, claim)
    }
}
