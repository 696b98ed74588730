//! What the office keeps about an application besides its decisions.

use crate::claim::{Claim, State};
use crate::messages;
use crate::step::ClaimStep;
use crate::stored;
use imbl::{OrdMap, OrdSet, Vector};
use policies::{Date, Month, Procedure, Stage};
use schema::{StoredFile, Text};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, LazyLock};

/// A node that misses more removals than this leaves the files to its periodic sweep.
const REMOVED_MAX: usize = 1_024;

/// Stored apart from the claims, whose encoding is released. Most claims have none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Dossiers {
    #[serde(with = "schema::positional")]
    by_claim: OrdMap<String, Arc<Dossier>>,
    /// Of all documents.
    #[serde(with = "schema::positional")]
    pub blobs: OrdSet<[u8; 32]>,
    /// Of the documents removed last, which each node deletes from its disk.
    pub removed: Vector<[u8; 32]>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Dossier {
    pub stages: Vec<(Stage, Signature)>,
    pub documents: Vec<Document>,
    pub challenges: Vec<Challenge>,
    pub reviewed: Option<Signature>,
    pub seen_alive: Option<Signature>,
    pub proposal: Option<Proposal>,
    /// The second person of the last proposal that was confirmed.
    pub confirmed_by: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Signature {
    pub by: String,
    #[serde(with = "stored::date")]
    pub on: Date,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Document {
    pub name: String,
    /// The resident with whom it is erased.
    pub about: String,
    pub file: StoredFile,
}

/// An objection by a third party, who stays anonymous.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Challenge {
    pub reason: String,
    #[serde(with = "stored::date")]
    pub on: Date,
    pub is_right: Option<bool>,
    /// It was right, and the grant has not been reviewed since.
    pub(super) needs_review: bool,
}

/// A step that has no effect until a second person confirms it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Proposal {
    /// Its place in the claim's history.
    pub number: u32,
    pub step: ClaimStep,
    /// Why it needs a second person.
    pub concern: Text,
    /// It lapses when the claim leaves this state.
    pub(super) state: State,
}

impl Dossiers {
    pub(crate) fn get(&self, claim: &str) -> &Dossier {
        static EMPTY: LazyLock<Dossier> = LazyLock::new(Dossier::default);
        self.by_claim.get(claim).map_or(&*EMPTY, Arc::as_ref)
    }

    pub(super) fn put(&mut self, claim: &str, dossier: Dossier) {
        let dossier = Arc::new(dossier);
        self.blobs.extend(dossier.documents.iter().map(|it| it.file.blob));
        let Some(before) = self.by_claim.insert(claim.to_owned(), Arc::clone(&dossier)) else {
            return;
        };
        for gone in before.documents.iter().filter(|it| !dossier.documents.contains(it)) {
            self.blobs.remove(&gone.file.blob);
            self.removed.push_back(gone.file.blob);
            if self.removed.len() > REMOVED_MAX {
                self.removed.pop_front();
            }
        }
    }

    /// The documents about a resident, each with its claim.
    pub fn documents_of<'a>(
        &'a self,
        resident: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Document)> {
        let all = self
            .by_claim
            .iter()
            .flat_map(|(id, it)| it.documents.iter().map(|it| (id.as_str(), it)));
        all.filter(move |it| it.1.about == resident)
    }

    pub(crate) fn visit_texts(&mut self, claim: &str, visit: &mut dyn FnMut(&mut String)) {
        let Some(dossier) = self.by_claim.get_mut(claim).map(Arc::make_mut) else { return };
        let proposed = dossier.proposal.as_mut().and_then(|it| it.step.reason_mut());
        dossier.challenges.iter_mut().map(|it| &mut it.reason).chain(proposed).for_each(visit);
    }

    /// Destroys the documents about some residents.
    pub fn erase(&mut self, is_erased: impl Fn(&str) -> bool) {
        for (claim, dossier) in self.by_claim.clone() {
            if dossier.documents.iter().any(|it| is_erased(&it.about)) {
                let mut dossier = Dossier::clone(&dossier);
                dossier.documents.retain(|it| !is_erased(&it.about));
                self.put(&claim, dossier);
            }
        }
    }
}

impl Dossier {
    pub fn open_proposal(&self, claim: &Claim) -> Option<&Proposal> {
        self.proposal.as_ref().filter(|it| it.state == claim.state)
    }

    pub fn is_challenged(&self) -> bool {
        self.challenges.iter().any(|it| it.is_right.is_none())
    }

    pub fn next_stage(&self, procedure: &Procedure) -> Option<Stage> {
        procedure
            .steps
            .iter()
            .copied()
            .find(|stage| self.stages.iter().all(|done| done.0 != *stage))
    }

    /// The first and the last day of the posting. Its days count from the day after the first.
    pub fn posting(&self, procedure: &Procedure) -> Option<[Date; 2]> {
        let first =
            self.stages.iter().find(|it| it.0 == Stage::Post && procedure.posting_days > 0)?.1.on;
        Some([first, Date::of_days(first.days() + i32::from(procedure.posting_days))?])
    }

    /// What has to happen before a grant.
    pub fn obstacle(&self, procedure: &Procedure, today: Date) -> Option<Text> {
        if self.is_challenged() {
            return Some(messages::waits_for_challenge());
        }
        if let Some(stage) = self.next_stage(procedure) {
            return Some(messages::waits_for_step(stage.as_str(), stage.zh()));
        }
        let [_, last] = self.posting(procedure).filter(|days| today <= days[1])?;
        Some(messages::waits_for_posting(last))
    }

    /// The month in which a running grant has to be reviewed.
    pub fn review_due(&self, claim: &Claim, procedure: &Procedure) -> Option<Month> {
        let urgent =
            self.challenges.iter().find(|it| it.needs_review && claim.state == State::Granted);
        let periodic = next_check(claim, self.reviewed.as_ref(), procedure.review_months);
        urgent.map(|it| it.on.month()).into_iter().chain(periodic).min()
    }

    pub fn proof_of_life_due(&self, claim: &Claim, procedure: &Procedure) -> Option<Month> {
        next_check(claim, self.seen_alive.as_ref(), procedure.proof_of_life_months)
    }
}

fn next_check(claim: &Claim, last: Option<&Signature>, months: Option<u16>) -> Option<Month> {
    let due = last.map_or(claim.applied, |it| it.on).month().plus(months?.into());
    (claim.state == State::Granted && claim.end_month().is_none_or(|end| due <= end)).then_some(due)
}
