//! One application in full, its documents, and the list that is posted.

use crate::claims::{message, today, verdict};
use crate::fast_track::{annotate, forecast};
use crate::messages;
use crate::{Parts, SubsidiesApi, files};
use authorization::caller::{check_sees, current, region_of, sees};
use authorization::reading::catch_up;
use claims::{Claim, Document, MonthDue, Outcome, Posted};
use proto::hearth::{
    ClaimDetails, ClaimDocument, ClaimMonth, ClaimStage, FilePart, GetPostingRequest, Posting,
    ReadDocumentRequest, StepClaimRequest,
};
use replica::masking::Masker;
use schema::identity::{TextKind, mask_name};
use state::State;
use tonic::{Code, Status};

/// In Base64 it still fits the default limit of an HTTP request.
const DOCUMENT_BYTES_MAX: usize = 5 << 20;
const PART_BYTES: usize = 1 << 20;
const POSTED_MAX: usize = 2_000;

/// For a caller who is limited to regions, an unknown claim is like one of another region.
pub(super) fn find<'a>(state: &'a State, id: &str) -> Result<&'a Claim, Status> {
    let claim = state.subsidies().claims.get(id);
    check_sees(state, claim.map_or("", |it| &it.resident))?;
    claim.ok_or_else(|| proto::status(Code::NotFound, claims::messages::claim_not_found(id)))
}

/// The months of a claim up to the last one that the next batch pays.
pub(super) fn months(state: &State, claims: &claims::Claims, claim: &Claim) -> Vec<MonthDue> {
    let through =
        claim.paid_through(claims.drawn().into_iter().fold(today(state).month(), Ord::max));
    claims.months(claim, through, today(state), &state.answers())
}

pub(super) fn details(api: &SubsidiesApi, state: &State, id: &str) -> Result<ClaimDetails, Status> {
    let (claim, claims) = (find(state, id)?, &state.subsidies().claims);
    let dossier = claims.dossier(id);
    let checks = [("review", &dossier.reviewed), ("proof_of_life", &dossier.seen_alive)];
    let checks = checks.into_iter().filter_map(|(step, done)| Some((step, done.as_ref()?)));
    let stages = dossier.stages.iter().map(|(stage, done)| (stage.as_str(), done)).chain(checks);
    let stages = stages.map(|(step, done)| ClaimStage {
        step: step.to_owned(),
        day: done.on.to_string(),
        actor: done.by.clone(),
    });
    let document = |it: &Document| ClaimDocument {
        name: it.name.clone(),
        resident: it.about.clone(),
        size: it.file.bytes,
    };
    let month = |it: MonthDue| ClaimMonth {
        month: it.month.to_string(),
        ground: it.ground.as_str().to_owned(),
        policy_fen: it.policy_fen,
        due_fen: it.due_fen,
        paid_fen: it.paid_fen,
        in_batch_fen: it.sent_fen + it.drafted_fen,
        recovered_fen: it.recovered_fen,
        credit_fen: it.credit_fen,
        owed_fen: it.owed_fen(),
        overpaid_fen: it.overpaid_fen(),
        resident: it.resident,
    };
    let at = schema::At { time_us: state.clock_us(), ..schema::At::default() };
    let granted = claims::with_grant(claims, id, at, &state.answers());
    let granted = granted.and_then(|copy| Some(months(state, &copy, copy.get(id)?)));
    let granted = granted.into_iter().flatten();
    Ok(ClaimDetails {
        if_granted: granted.filter(|it| it.owed_fen() > 0).map(month).collect(),
        claim: Some(annotate(message(state, claim), forecast(api, state, claim))),
        resident: claim.resident.clone(),
        stages: stages.collect(),
        documents: dossier.documents.iter().map(document).collect(),
        months: months(state, claims, claim).into_iter().map(month).collect(),
        challenges: dossier
            .challenges
            .iter()
            .map(|it| verdict(it.on, it.is_right, &it.reason).encode())
            .collect(),
        has_open_challenge: dossier.is_challenged(),
        hidden: Vec::new(),
    })
}

/// The applicant of a claim, and its document of this name, which is stored masked.
pub(super) fn document(
    api: &SubsidiesApi,
    claim: &str,
    name: &str,
) -> Result<(String, Option<Document>), Status> {
    let masked = Masker::new(&api.replica).text(TextKind::Label, name);
    let state = api.replica.machine().read();
    let documents = &state.subsidies().claims.dossier(claim).documents;
    let known =
        [name, &masked].into_iter().find_map(|name| documents.iter().find(|it| it.name == name));
    Ok((find(&state, claim)?.resident.clone(), known.cloned()))
}

/// Stores the content of a new document. `None` if the claim has that very document.
pub(super) async fn store(
    api: &SubsidiesApi,
    request: StepClaimRequest,
) -> Result<Option<Document>, Status> {
    let StepClaimRequest { claim_id, resident, document_name: name, document: content, .. } =
        request;
    if !(1..=DOCUMENT_BYTES_MAX).contains(&content.len()) {
        let (limit, size) = (DOCUMENT_BYTES_MAX >> 20, content.len());
        return Err(proto::status(
            Code::InvalidArgument,
            messages::document_size_invalid(limit, size),
        ));
    }
    catch_up(&api.replica).await?;
    let (applicant, known) = document(api, &claim_id, &name)?;
    let about = if resident.is_empty() { applicant } else { resident };
    if let Some(known) = known.filter(|it| it.about == about)
        && files::get(api, &known.file).await? == content
    {
        return Ok(None);
    }
    Ok(Some(Document { name, about, file: files::put(api, content).await? }))
}

/// With the residents whom it concerns.
pub(super) async fn read(
    api: &SubsidiesApi,
    request: &ReadDocumentRequest,
) -> Result<(Parts<FilePart>, Vec<String>), Status> {
    let (applicant, known) = document(api, &request.claim_id, &request.name)?;
    let known =
        known.ok_or_else(|| Status::not_found(format!("no document {:?}", request.name)))?;
    let content = files::get(api, &known.file).await?;
    let parts: Vec<_> = content
        .chunks(PART_BYTES)
        .map(|it| Ok(FilePart { data: it.to_vec(), ..FilePart::default() }))
        .collect();
    Ok((Box::pin(tokio_stream::iter(parts)), vec![applicant, known.about]))
}

fn posted(state: &State, claim: &Claim, request: &GetPostingRequest) -> Option<Posted> {
    let (claims, today, rows) = (&state.subsidies().claims, today(state), state.rows());
    let policy = state.subsidies().entitlements.policy(&claim.policy)?;
    let days =
        claims.dossier(&claim.id).posting(&policy.procedure).filter(|days| today <= days[1])?;
    let region = region_of(state, &claim.resident)
        .or_else(|| rows.text("resident", &claim.resident, "hukou_code12"))
        .unwrap_or_default();
    let is_asked = ["", claim.policy.as_str()].contains(&request.policy_id.as_str())
        && region.starts_with(&request.region);
    (is_asked && sees(state, &current(), &claim.resident)).then(|| {
        let outcome = claims
            .assess(claim, today.month(), today, &state.answers())
            .map(|it| it.answer.outcome);
        let name = rows.text("resident", &claim.resident, "name_mask").unwrap_or("**");
        Posted {
            community: rows.text("region", region, "name").unwrap_or(region).to_owned(),
            policy: policy.name.zh.clone(),
            name: if name.contains('*') { name.to_owned() } else { mask_name(name) },
            fen: if let Some(Outcome::Full { fen }) = outcome { Some(fen) } else { None },
            rhythm: claim.rhythm,
            days,
        }
    })
}

/// With the residents on it.
pub(super) fn posting(
    api: &SubsidiesApi,
    request: &GetPostingRequest,
) -> Result<(Posting, Vec<String>), Status> {
    let state = || api.replica.machine().read();
    let claims = state().subsidies().claims.clone();
    let waiting = claims.all().filter(|it| it.state == claims::State::Waiting);
    let found =
        waiting.filter_map(|it| Some((posted(&state(), it, request)?, it.resident.clone())));
    let (mut lines, people): (Vec<_>, Vec<_>) = found.take(POSTED_MAX + 1).unzip();
    if lines.is_empty() {
        return Err(proto::status(Code::NotFound, messages::nothing_posted()));
    }
    if lines.len() > POSTED_MAX {
        return Err(proto::status(Code::InvalidArgument, messages::posting_too_long(POSTED_MAX)));
    }
    lines.sort_by_cached_key(|it| [it.community.clone(), it.policy.clone(), it.name.clone()]);
    let office = if request.office.is_empty() { "民政部门" } else { &request.office };
    let paper = claims::posting(&lines, [office, &request.telephone], today(&state()));
    Ok((Posting { text: paper.text(), html: paper.html() }, people))
}
