//! Steps that change a dossier and decide nothing.

use super::{Challenge, Clerk, Document, Dossier, Progress, Signature, cannot};
use crate::claim::{Claim, State};
use crate::messages;
use crate::step::{Said, short};
use policies::{Date, Procedure, Stage};
use schema::Refusal;
use serde::{Deserialize, Serialize};

const DOCUMENTS_MAX: usize = 64;
const CHALLENGES_MAX: usize = 64;

/// Stored by position: new ones go last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Note {
    Stage(Stage),
    Challenge,
    /// Answers the oldest open challenge: `true` if it is right.
    AnswerChallenge(bool),
    Review,
    ProofOfLife,
    /// Drops the proposal.
    Reject,
    Attach(Document),
    Detach(String),
}

impl Note {
    /// Those that are complete without a document.
    pub fn parse(name: &str) -> Option<Self> {
        let stages = [Stage::Accept, Stage::Check, Stage::Visit, Stage::Post].map(Self::Stage);
        let others = [Self::Challenge, Self::Review, Self::ProofOfLife, Self::Reject];
        stages
            .into_iter()
            .chain(others)
            .chain([true, false].map(Self::AnswerChallenge))
            .find(|it| it.as_str() == name)
    }

    fn as_str(&self) -> &'static str {
        match self {
            Self::Stage(stage) => stage.as_str(),
            Self::Challenge => "challenge",
            Self::AnswerChallenge(true) => "sustain",
            Self::AnswerChallenge(false) => "dismiss",
            Self::Review => "review",
            Self::ProofOfLife => "proof_of_life",
            Self::Reject => "reject",
            Self::Attach(_) => "attach",
            Self::Detach(_) => "detach",
        }
    }
}

pub(super) fn record(
    clerk: &mut Clerk<'_, '_>,
    said: &Said,
    note: &Note,
    day: Option<Date>,
) -> Result<Progress, Refusal> {
    let needs_reason = !matches!(note, Note::Stage(Stage::Accept | Stage::Post) | Note::Attach(_));
    said.check(note.as_str(), needs_reason)?;
    let (claim, mut dossier, policy) = clerk.find(&said.claim)?;
    let (id, today) = (&claim.id, clerk.desk.today);
    let signature = Signature { by: said.by.clone(), on: day.unwrap_or(today) };
    if !(claim.applied..=today).contains(&signature.on) {
        return Err(Refusal::invalid(messages::day_out_of_range(claim.applied, today)));
    }
    let is_in_turn = match note {
        Note::Stage(_) => claim.state == State::Waiting,
        Note::Review | Note::ProofOfLife => claim.state == State::Granted,
        _ => true,
    };
    if !is_in_turn {
        return cannot(messages::claim_step_out_of_turn(
            id,
            note.as_str(),
            messages::claim_state(claim.word(today.month())),
        ));
    }
    match note {
        Note::Stage(stage) => pass(&mut dossier, &policy.procedure, *stage, signature)?,
        Note::Challenge => {
            has_room(dossier.challenges.len(), CHALLENGES_MAX, "objections by third parties")?;
            let (reason, on) = (said.reason.clone(), signature.on);
            dossier.challenges.push(Challenge { reason, on, is_right: None, needs_review: false });
        }
        Note::AnswerChallenge(is_right) => answer(&mut dossier, &claim, *is_right)?,
        Note::Review if claim.look.is_some() => {
            return cannot(messages::review_needs_decision(id));
        }
        Note::Review => {
            for challenge in &mut dossier.challenges {
                challenge.needs_review &= signature.on < challenge.on;
            }
            keep_newest(&mut dossier.reviewed, signature);
        }
        Note::ProofOfLife => keep_newest(&mut dossier.seen_alive, signature),
        Note::Reject if dossier.open_proposal(&claim).is_none() => {
            return cannot(messages::claim_without_proposal(id));
        }
        Note::Reject => dossier.proposal = None,
        Note::Attach(document) => attach(&mut dossier, document)?,
        Note::Detach(name) => {
            let at = dossier.documents.iter().position(|it| it.name == *name);
            dossier
                .documents
                .remove(at.ok_or_else(|| Refusal::not_found(format!("no document {name:?}")))?);
        }
    }
    clerk.claims.dossiers.put(id, dossier);
    // The history outlives an erasure, so it does not name documents.
    let reason = day.map_or_else(|| said.reason.clone(), |day| format!("{day} {}", said.reason));
    clerk.note(claim, [note.as_str(), &said.by, reason.trim()]);
    Ok(Progress::Done)
}

fn has_room(count: usize, limit: usize, what: &str) -> Result<(), Refusal> {
    if count < limit {
        Ok(())
    } else {
        cannot(format!("an application has at most {limit} {what}"))
    }
}

fn keep_newest(kept: &mut Option<Signature>, new: Signature) {
    *kept = kept.take().filter(|it| it.on > new.on).or(Some(new));
}

fn pass(
    dossier: &mut Dossier,
    procedure: &Procedure,
    stage: Stage,
    signature: Signature,
) -> Result<(), Refusal> {
    let next = dossier.next_stage(procedure).unwrap_or(Stage::Approve);
    if stage != next {
        return cannot(messages::claim_step_out_of_order(next.zh(), stage.zh()));
    }
    let sustained =
        dossier.challenges.iter().filter(|it| it.is_right == Some(true)).map(|it| it.on);
    let earliest = dossier.stages.iter().map(|it| it.1.on).chain(sustained).max();
    if let Some(day) = earliest.filter(|day| signature.on < *day) {
        return Err(Refusal::invalid(messages::claim_step_too_early(stage.zh(), day)));
    }
    dossier.stages.push((stage, signature));
    Ok(())
}

/// If the objection is right, an application is examined and posted again, and a grant is due for review.
fn answer(dossier: &mut Dossier, claim: &Claim, is_right: bool) -> Result<(), Refusal> {
    let Some(open) = dossier.challenges.iter_mut().find(|it| it.is_right.is_none()) else {
        return cannot(messages::no_open_challenge(&claim.id));
    };
    (open.is_right, open.needs_review) =
        (Some(is_right), is_right && claim.state != State::Waiting);
    if is_right && claim.state == State::Waiting {
        dossier.stages.retain(|it| it.0 == Stage::Accept);
    }
    Ok(())
}

fn attach(dossier: &mut Dossier, document: &Document) -> Result<(), Refusal> {
    let name = &document.name;
    short("the name of a document", name)?;
    if name.contains(|it: char| it.is_control() || "/\\".contains(it)) {
        return Err(Refusal::invalid(messages::document_name_invalid()));
    }
    if dossier.documents.iter().any(|it| it.name == *name) {
        return cannot(messages::document_name_taken());
    }
    has_room(dossier.documents.len(), DOCUMENTS_MAX, "documents")?;
    dossier.documents.push(document.clone());
    Ok(())
}
