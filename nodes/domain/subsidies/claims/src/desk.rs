//! What somebody needs who decides: the day, the policy's word, and the books in which it is written down.

use crate::assessor::{Assessment, Assessor, Beside, Question, Terms, Verdict};
use crate::claim::{Claim, Effect, Rate};
use crate::step::Said;
use ledger::{BenefitRecord, Ledger};
use policies::messages::no_policy_version;
use policies::{Date, Month};
use schema::table::Cell;
use schema::{At, Changes, Refusal};

/// Who acts where a policy's text or a register does.
pub(crate) const MACHINE: &str = "hearth";

/// Where decisions and steps are written down.
#[derive(Debug)]
pub struct Books<'a> {
    pub ledger: &'a mut Ledger,
    pub changes: &'a mut Changes,
}

pub(crate) struct Desk<'a, 'b> {
    pub(crate) at: At,
    pub(crate) today: Date,
    /// The first list that learns of what is done now.
    pub(crate) list: Month,
    pub(crate) assessor: &'a dyn Assessor,
    pub(crate) books: &'a mut Books<'b>,
    /// What else is granted to whom it is about, of which only the highest amount is paid.
    pub(crate) beside: Vec<Beside>,
}

/// A decision on its way into the ledger.
pub(crate) struct Decided<'a> {
    pub(crate) said: &'a Said,
    pub(crate) effect: Effect,
    pub(crate) month: Month,
    /// What the policy says; nothing where none of its versions governs the month.
    pub(crate) assessment: Option<Assessment>,
    pub(crate) fen: i64,
    pub(crate) from: Option<Month>,
    pub(crate) until: Option<Month>,
}

/// A line of the history.
pub(crate) struct Line<'a> {
    pub(crate) step: &'a str,
    /// The state before, in words.
    pub(crate) from: &'a str,
    pub(crate) actor: &'a str,
    pub(crate) reason: &'a str,
    pub(crate) facts: &'a [(String, String)],
    pub(crate) papers: &'a [String],
    pub(crate) decision: &'a str,
}

impl<'a> Decided<'a> {
    /// A decision that sets no amount.
    pub(crate) fn new(said: &'a Said, effect: Effect, desk: &Desk<'_, '_>, claim: &Claim) -> Self {
        let month = desk.today.month();
        let assessment = desk.assessor.assess(&desk.question(claim, month));
        Self { said, effect, month, assessment, fen: 0, from: None, until: None }
    }

    /// What the policy itself gives for the month.
    pub(crate) fn gives_fen(&self) -> i64 {
        match self.assessment.as_ref().map(|assessment| assessment.answer.verdict()) {
            Some(Verdict::Full(fen)) => fen,
            _ => 0,
        }
    }
}

impl Desk<'_, '_> {
    pub(crate) fn question<'q>(&'q self, claim: &'q Claim, month: Month) -> Question<'q> {
        Question {
            policy: &claim.policy,
            resident: &claim.resident,
            month,
            known_on: self.today,
            told: &claim.facts,
            beside: &self.beside,
            own: policies::OwnGrant::default(),
        }
    }

    pub(crate) fn terms(&self, policy: &str) -> Result<Terms, Refusal> {
        let unknown = || Refusal::not_found(format!("no policy {policy:?}"));
        self.assessor.terms(policy).ok_or_else(unknown)
    }

    pub(crate) fn assess(&self, claim: &Claim, month: Month) -> Result<Assessment, Refusal> {
        self.assessor.assess(&self.question(claim, month)).ok_or_else(|| {
            Refusal::precondition(no_policy_version(format!("policy {}", claim.policy), month))
        })
    }

    /// The policy's amounts in some months, each from the month on in which it changes.
    pub(crate) fn rates(&self, claim: &Claim, first: Month, last: Month) -> Vec<Rate> {
        let mut rates: Vec<Rate> = Vec::new();
        for from in first.up_to(last) {
            let fen = match self.assessor.verdict(&self.question(claim, from)) {
                Verdict::Full(fen) => fen,
                Verdict::Partial | Verdict::None => 0,
            };
            if rates.last().map_or(0, |rate| rate.fen) != fen {
                rates.push(Rate { from, fen });
            }
        }
        rates
    }

    /// Writes a decision into the ledger; its id.
    pub(crate) fn decide(&mut self, claim: &mut Claim, decided: Decided<'_>) -> String {
        claim.decisions = self.books.ledger.restores.next_number(claim.decisions);
        claim.decision = format!("{}/{}", claim.id, claim.decisions);
        claim.decided_by.clone_from(&decided.said.by);
        (claim.decided, claim.delivered) = (Some(self.today), None);
        let month = |month: Option<Month>| month.map_or_default(|month| month.to_string());
        let (digest, inputs, answer) = match decided.assessment {
            Some(assessment) => {
                let answer = assessment.answer.text();
                (assessment.digest, assessment.inputs, answer)
            }
            None => Default::default(),
        };
        let record = BenefitRecord {
            decision_id: claim.decision.clone(),
            claim_id: claim.id.clone(),
            entity: claim.resident.clone(),
            policy_id: claim.policy.clone(),
            policy_sha256: digest,
            month: decided.month.to_string(),
            inputs,
            answer,
            effect: decided.effect.as_str().to_owned(),
            amount_fen: decided.fen,
            from_month: month(decided.from),
            until_month: month(decided.until),
            actor: decided.said.by.clone(),
            reason: decided.said.reason.clone(),
        };
        self.books.ledger.record_benefit(self.at, record, self.books.changes);
        claim.decision.clone()
    }

    /// Writes a step into the history.
    pub(crate) fn note(&mut self, claim: &mut Claim, line: &Line<'_>) {
        claim.steps = self.books.ledger.restores.next_number(claim.steps);
        let facts = line.facts.iter().map(|(name, value)| format!("{name}={value}"));
        let row = vec![
            Cell::text(&claim.id),
            Cell::Int(i64::from(claim.steps)),
            Cell::text(&claim.resident),
            Cell::text(&claim.policy),
            Cell::text(&claim.channel),
            Cell::text(line.step),
            Cell::text(line.from),
            Cell::text(claim.word(self.list)),
            Cell::text(line.actor),
            Cell::text(line.reason),
            Cell::Texts(facts.collect()),
            Cell::Texts(line.papers.to_vec()),
            Cell::text(line.decision),
            Cell::Time(self.at.time_us),
            Cell::Int(self.at.index as i64),
        ];
        self.books.changes.append("benefit_claim", row);
        self.books.changes.claims.push(claim.id.clone());
    }
}
