//! Grants without applications: to all who are entitled (免申即享), or to the recipients in another system's table.
//! Nobody is granted twice, so a run that was cut off is simply repeated.

use crate::claims::{month_of, step_all, today};
use crate::list_answers::ListAnswers;
use crate::messages;
use crate::recipients::{ReadRecipients, Recipient};
use crate::{SubsidiesApi, unexpected};
use authorization::caller::{acting, current, sees};
use authorization::status::{from_refusal, from_vault};
use claims::{CaseStep, Circumstances as _, ClaimStep, Grant, Progress, Said};
use entitlements::Matched;
use proto::hearth::{GrantManyRequest, GrantManyResponse, GrantOutcome, MatchRequest};
use replica::identities::{Vault, identity_of, unlock};
use schema::Text;
use schema::identity::{compact, name};
use state::{CASE_STEPS_MAX, State};
use tonic::Status;

/// People in one call.
const PAGE_MAX: usize = 2_000;

pub(super) struct Page {
    /// A row of the table, and its step or why it has none.
    rows: Vec<(String, Result<CaseStep, Text>)>,
    notes: Vec<Text>,
    resume: String,
}

impl Page {
    fn steps(&self) -> impl Iterator<Item = &CaseStep> {
        self.rows.iter().filter_map(|it| it.1.as_ref().ok())
    }

    pub(super) fn residents(&self) -> Vec<String> {
        self.steps().filter_map(|it| Some(it.application()?.resident.clone())).collect()
    }
}

pub(super) async fn select(api: &SubsidiesApi, request: &GrantManyRequest) -> Result<Page, Status> {
    let said = Said {
        claim: request.policy_id.clone(),
        by: acting(&request.actor),
        reason: request.reason.clone(),
    };
    ClaimStep::Grant(said.clone(), Grant::default()).check().map_err(from_refusal)?;
    if request.table.is_empty() && request.month.is_empty() && request.answers.is_empty() {
        entitled(api, request, &said).await
    } else {
        listed(api, request, &said).await
    }
}

async fn entitled(
    api: &SubsidiesApi,
    request: &GrantManyRequest,
    said: &Said,
) -> Result<Page, Status> {
    let policy = request.policy_id.as_str();
    let (policy_id, behind) = (policy.to_owned(), request.resume.clone());
    let asked =
        MatchRequest { policy_id, behind, limit: PAGE_MAX as u32, ..MatchRequest::default() };
    let found = super::policies::matches(api, &asked).await?;
    let people = found.matches.iter().map(|it| it.resident.as_str());
    let rows =
        people.filter(|it| is_applicant(&api.replica.machine().read(), policy, it)).map(|it| {
            let step = CaseStep::enrol(
                [policy, it],
                [&said.by, &said.reason],
                Vec::new(),
                (Grant::default(), None),
            );
            (String::new(), Ok(step))
        });
    Ok(Page { rows: rows.collect(), notes: Vec::new(), resume: found.behind })
}

/// Of a household, the eldest entitled member applies.
fn is_applicant(state: &State, policy: &str, resident: &str) -> bool {
    let (entitlements, answers) = (&state.subsidies().entitlements, state.answers());
    let shared =
        entitlements.policy(policy).filter(|it| it.subject == policies::Subject::Household);
    let when = shared.map(|it| (it.life, today(state).month()));
    let members =
        when.and_then(|when| Some(answers.members(answers.household_of(resident, when)?, when)));
    let eldest =
        members.into_iter().flatten().find(|it| entitlements.matched(policy, it) == Matched::Full);
    eldest.is_none_or(|it| it == resident)
}

async fn listed(
    api: &SubsidiesApi,
    request: &GrantManyRequest,
    said: &Said,
) -> Result<Page, Status> {
    let (policy, month) = (request.policy_id.as_str(), month_of(&request.month)?);
    let done = if request.resume.is_empty() { Ok(0) } else { request.resume.parse::<usize>() };
    let done = done
        .map_err(|_| Status::invalid_argument("`resume` is not from a response for this table"))?;
    let (facts, vault) = {
        let state = api.replica.machine().read();
        let known = state.subsidies().entitlements.policy(policy);
        let known =
            known.ok_or_else(|| Status::not_found(format!("no policy {policy:?} is in force")))?;
        let facts: Vec<_> = known.facts().own.iter().map(|it| it.name.clone()).collect();
        (facts, unlock(&api.replica, &state).map_err(from_vault)?)
    };
    let mut answers = ListAnswers::load(api, format!("recipients/{policy}"), &request.answers)?;
    let (bytes, job) =
        (request.table.clone(), ReadRecipients { facts, answers: answers.glossary.clone() });
    let table = tokio::task::spawn_blocking(move || handlers::office_files::read(&job, &[&bytes]))
        .await
        .map_err(|_| unexpected())??;
    if !request.dry_run {
        answers.save(api).await?;
    }
    let step = |it: Recipient| {
        let resident = identify(&api.replica.machine().read(), vault.as_ref(), &it)?;
        let from = Some(month).max(it.from);
        Ok(CaseStep::enrol(
            [policy, &resident],
            [&said.by, &said.reason],
            it.facts,
            (it.grant, from),
        ))
    };
    let next = done.saturating_add(PAGE_MAX);
    let resume = if next < table.rows.len() { next.to_string() } else { String::new() };
    let rows =
        table.rows.into_iter().skip(done).take(PAGE_MAX).map(|(row, it)| (row, it.and_then(step)));
    Ok(Page { rows: rows.collect(), notes: table.notes, resume })
}

/// Key, number and name must agree. A name alone finds nobody.
fn identify(state: &State, vault: Option<&Vault>, recipient: &Recipient) -> Result<String, Text> {
    let (identities, imports) = (&state.registers().identities, &state.registers().imports);
    let identity =
        |key: &str| vault?.get(identities, key).ok().flatten().filter(|it| !it.document.is_empty());
    let by_number = vault.filter(|_| recipient.document.contains(char::is_numeric));
    let by_number = by_number.map_or_default(|it| it.lookup(identities, &recipient.document));
    let is_phone = |key: &&str| {
        identity(key).is_none_or(|it| it.phones.contains(&compact(&recipient.document)))
    };
    let mut keys: Vec<_> =
        by_number.into_iter().filter(|it| !is_phone(it)).map(|it| imports.survivor(it)).collect();
    let is_number_unknown = keys.is_empty() && !recipient.document.is_empty();
    keys.extend((!recipient.key.is_empty()).then(|| imports.survivor(&recipient.key)));
    keys.dedup();
    let is_seen =
        |key: &&str| state.rows().has("resident", key.as_bytes()) && sees(state, &current(), key);
    let Some(key) = keys.first().copied().filter(is_seen) else {
        return Err(messages::recipient_unknown());
    };
    let differs = identity(key).is_some_and(|it| {
        is_number_unknown
            || (!it.name.is_empty()
                && !recipient.name.is_empty()
                && compact(&it.name) != compact(&name(&recipient.name)))
    });
    if differs || keys.len() > 1 {
        return Err(messages::recipient_inconsistent());
    }
    Ok(key.to_owned())
}

pub(super) async fn grant(
    api: &SubsidiesApi,
    page: Page,
    is_dry: bool,
) -> Result<GrantManyResponse, Status> {
    let steps: Vec<_> = page.steps().cloned().collect();
    let mut copy = is_dry.then(|| api.replica.machine().read().subsidies().claims.clone());
    let mut results = Vec::new();
    for steps in steps.chunks(CASE_STEPS_MAX) {
        if let Some(copy) = &mut copy {
            results.extend(
                steps
                    .iter()
                    .map(|it| state::rehearse(&api.replica.machine().read(), copy, it.clone())),
            );
            tokio::task::yield_now().await;
        } else {
            results.extend(step_all(api, steps.to_vec()).await?);
        }
    }
    let (mut results, mut outcomes) = (results.into_iter(), Vec::new());
    for (row, step) in page.rows {
        let application =
            step.as_ref().ok().and_then(CaseStep::application).cloned().unwrap_or_default();
        let result = match step {
            Ok(_) => results.next().ok_or_else(unexpected)?.map_err(Text::from),
            Err(reason) => Err(reason),
        };
        let claim_id = if result.is_ok() { application.claim } else { String::new() };
        let (outcome, reason) = match result {
            Ok(Progress::Done) => ("granted", Text::default()),
            Ok(Progress::Proposed(reason)) => ("proposed", reason),
            Ok(Progress::Waiting(reason)) => ("waiting", reason),
            Err(reason) => ("skipped", reason),
        };
        let state = api.replica.machine().read();
        let claims = copy.as_ref().unwrap_or(&state.subsidies().claims);
        let months =
            claims.get(&claim_id).map_or_default(|it| crate::dossiers::months(&state, claims, it));
        let payee = identity_of(&api.replica, &state, &application.resident);
        outcomes.push(GrantOutcome {
            month_fen: months
                .iter()
                .filter(|it| it.month == today(&state).month())
                .map(|it| it.due_fen)
                .sum(),
            owed_fen: months.iter().map(claims::MonthDue::owed_fen).sum(),
            lacks_account: !claim_id.is_empty()
                && payee.is_ok_and(|it| it.is_none_or(|it| it.bank_account.is_empty())),
            name_mask: crate::papers::person(&state, &application.resident),
            row,
            resident: application.resident,
            claim_id,
            outcome: outcome.to_owned(),
            reason: reason.encode(),
        });
    }
    Ok(GrantManyResponse {
        outcomes,
        notes: page.notes.iter().map(Text::encode).collect(),
        resume: page.resume,
    })
}
