//! All applications, and the way of one step.

use crate::assessor::Assessor;
use crate::claim::{Claim, Rhythm, State};
use crate::desk::{Books, Desk, Line};
use crate::index::Index;
use crate::legacy::Lists;
use crate::messages;
use crate::owed::{self, Bases};
use crate::step::{Addition, Application, ClaimStep, Said};
use crate::stored;
use policies::{Date, Month};
use schema::Zone;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};
use std::ops::Bound;
use std::sync::Arc;

/// Applications that are kept. None is forgotten: its id is known for ever.
const CLAIMS_MAX: usize = 4_000_000;
/// Facts, and papers, of one application.
const TOLD_MAX: usize = 256;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Claims {
    /// The cluster's, which is stored with its settings.
    #[serde(skip)]
    pub zone: Zone,
    #[serde(with = "schema::positional")]
    index: Index,
    /// The newest month whose list was drawn up.
    #[serde(with = "stored::some_month")]
    pub(crate) drawn: Option<Month>,
    #[serde(default, with = "schema::positional::added")]
    pub lists: Lists,
    #[serde(default, with = "schema::added")]
    pub bases: Bases,
    #[serde(default, with = "schema::added")]
    pub dossiers: crate::Dossiers,
    /// When each resident was handed over from another district.
    #[serde(default, with = "schema::added")]
    pub arrivals: imbl::OrdMap<String, Vec<i64>>,
    /// A copy from the registers.
    #[serde(skip)]
    pub merges: crate::Merges,
    #[serde(skip)]
    pub old_rules: OldRules,
}

/// What earlier releases did otherwise, for the replay of their logs. The default is today's behaviour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OldRules {
    /// Merges, movers and withdrawn policies are not followed, and an unpaid raise is not withdrawn.
    pub ignores_corrections: bool,
    /// A household's grant does not go back to an applicant whose death or departure is undone.
    pub keeps_succession: bool,
}

impl Claims {
    pub fn dossier(&self, claim: &str) -> &crate::Dossier {
        self.dossiers.get(claim)
    }

    pub fn get(&self, claim: &str) -> Option<&Claim> {
        self.index.by_id.get(claim).map(Arc::as_ref)
    }

    pub fn is_empty(&self) -> bool {
        self.index.by_id.is_empty()
    }

    /// By their ids.
    pub fn all(&self) -> impl Iterator<Item = &Claim> {
        self.index.by_id.values().map(Arc::as_ref)
    }

    /// By their ids, behind one.
    pub fn behind<'a>(&'a self, claim: &str) -> impl Iterator<Item = &'a Claim> + use<'a> {
        let range = (Bound::Excluded(claim), Bound::Unbounded);
        self.index.by_id.range::<_, str>(range).map(|(_, claim)| claim.as_ref())
    }

    /// What waits for a person: applications to decide and objections to answer.
    pub fn waiting(&self) -> impl Iterator<Item = &Claim> {
        let waits =
            |claim: &&Claim| claim.state == State::Waiting || claim.open_objection().is_some();
        self.all().filter(waits)
    }

    /// The claims whose applicant somebody is.
    pub fn of(&self, resident: &str) -> impl Iterator<Item = &Claim> {
        self.ever_of(resident).filter(move |claim| claim.resident == resident)
    }

    /// The same, with the grants of households that have passed on to another member.
    pub fn ever_of(&self, resident: &str) -> impl Iterator<Item = &Claim> {
        self.index.ever_of(resident).iter().map(Arc::as_ref)
    }

    /// The same, also under the keys that were merged with theirs.
    pub fn of_person<'a>(&'a self, resident: &'a str) -> impl Iterator<Item = &'a Claim> {
        self.merges.keys_of(resident).flat_map(|key| self.ever_of(key))
    }

    /// Visits the free texts of a person's applications. Facts are none: amounts follow from them.
    pub fn visit_texts(&mut self, resident: &str, visit: &mut dyn FnMut(&mut String)) {
        for mut claim in self.of(resident).cloned().collect::<Vec<_>>() {
            claim
                .objections
                .iter_mut()
                .map(|it| &mut it.reason)
                .chain(&mut claim.papers)
                .for_each(&mut *visit);
            self.dossiers.visit_texts(&claim.id, visit);
            self.keep(claim);
        }
    }

    /// The newest month whose list was drawn up.
    pub fn drawn(&self) -> Option<Month> {
        self.drawn
    }

    /// The first list that learns of what happens now.
    pub(crate) fn next_list(&self, at: At) -> Month {
        // What is decided while a list is drawn up belongs into the next one.
        let newest = self.lists.begun().or(self.drawn).filter(|_| !self.is_dated());
        newest.map_or_else(|| Date::at(at.time_us, &self.zone).month(), |drawn| drawn.plus(1))
    }

    pub(crate) fn keep(&mut self, claim: Claim) {
        self.index.insert(claim);
    }

    /// Carries out one step. What is refused changes nothing, and the refusal says why.
    pub fn step(
        &mut self,
        at: At,
        step: &ClaimStep,
        assessor: &dyn Assessor,
        books: &mut Books<'_>,
    ) -> Result<Claim, Refusal> {
        step.check()?;
        self.look_first(at, step.claim(), assessor, books);
        let (list, today, beside) =
            (self.next_list(at), Date::at(at.time_us, &self.zone), Vec::new());
        let mut desk = Desk { at, today, list, assessor, books, beside };
        if let ClaimStep::Open(application) = step {
            return self.open(application, &mut desk);
        }
        let Some(found) = self.get(step.claim()) else {
            return Err(Refusal::not_found(messages::claim_not_found(step.claim())));
        };
        let mut claim = found.clone();
        desk.beside = self.beside(&claim, today.month(), &assessor.together());
        let (before, decisions) = (claim.word(list), claim.decisions);
        if !owed::carry_out(self, &mut claim, step, &mut desk)?
            && !self.carry_out(&mut claim, step, &mut desk)?
        {
            return Ok(claim);
        }
        let (actor, reason) = step
            .said()
            .map_or((crate::desk::MACHINE, ""), |said| (said.by.as_str(), said.reason.as_str()));
        let nothing = Addition::default();
        let told = if let ClaimStep::Add(_, told) = step { told } else { &nothing };
        let decision =
            if claim.decisions > decisions { claim.decision.clone() } else { String::new() };
        let line = Line {
            step: step.as_str(),
            from: before,
            actor,
            reason,
            facts: &told.facts,
            papers: &told.papers,
            decision: &decision,
        };
        desk.note(&mut claim, &line);
        self.keep(claim.clone());
        Ok(claim)
    }

    /// False where the step says what is known already.
    fn carry_out(
        &self,
        claim: &mut Claim,
        step: &ClaimStep,
        desk: &mut Desk<'_, '_>,
    ) -> Result<bool, Refusal> {
        match step {
            ClaimStep::Open(_) => return Ok(false),
            ClaimStep::Add(said, told) => {
                if self.is_dated() {
                    // Of overlapping periods the last one counts.
                    claim.facts.retain(|old| told.facts.iter().all(|new| new.0 != old.0));
                }
                add(claim, said, told)?;
            }
            ClaimStep::Grant(said, grant) => self.grant(claim, said, grant, desk)?,
            ClaimStep::Refuse(said) => self.refuse(claim, said, desk)?,
            ClaimStep::Deliver(_, day) => claim.deliver(*day, desk)?,
            ClaimStep::Object(said) => claim.object(said, desk)?,
            ClaimStep::Answer(said, is_right) => self.answer(claim, said, *is_right, desk)?,
            ClaimStep::Hold(said, until) => claim.hold(said, *until, desk)?,
            ClaimStep::Resume(said) => claim.resume(said, desk)?,
            ClaimStep::Stop(said, from) => claim.stop(said, *from, desk)?,
            ClaimStep::Annul(said) => self.annul(claim, said, desk)?,
            ClaimStep::Change(said, from, fen) => claim.change(said, (*from, *fen), desk)?,
            ClaimStep::Recover(said, fen) => {
                let over = self.overpaid(claim, desk.list.plus(-1));
                let over = over.iter().map(|month| month.had_fen - month.due_fen).sum();
                claim.recover(said, (*fen, over), desk)?;
            }
            ClaimStep::Died(_, day) => return claim.died(*day, desk),
            ClaimStep::Lives(_) => self.lives(claim, desk)?,
            ClaimStep::Recalculate(_) | ClaimStep::Applicant(..) | ClaimStep::GrantFrom(..) => {
                return Err(Refusal::precondition("not every node knows this step yet"));
            }
        }
        Ok(true)
    }

    fn open(&mut self, wanted: &Application, desk: &mut Desk<'_, '_>) -> Result<Claim, Refusal> {
        let refuse = |said| Err(Refusal::precondition(said));
        if let Some(known) = self.get(&wanted.claim) {
            if known.resident == wanted.resident && known.policy == wanted.policy {
                let new = wanted.facts.iter().find(|it| !known.facts.contains(it));
                if let Some((name, value)) = new.filter(|_| self.is_dated()) {
                    return refuse(messages::claim_lacks_fact(&known.id, name, value));
                }
                return Ok(known.clone());
            }
            let (of, policy) = (&known.resident, &known.policy);
            return refuse(messages::claim_id_taken(&wanted.claim, of, policy));
        }
        let terms = desk.terms(&wanted.policy)?;
        if let Some(live) = owed::blocking(self, [&wanted.policy, &wanted.resident], desk) {
            let (id, state) = (&live.id, messages::claim_state(live.word(desk.list)));
            return refuse(if live.resident == wanted.resident {
                messages::claim_exists(&live.resident, id, state)
            } else {
                messages::household_has_claim(&live.resident, id, state)
            });
        }
        if self.index.by_id.len() >= CLAIMS_MAX {
            let said = format!("{CLAIMS_MAX} applications are kept, and there are as many");
            return Err(Refusal::exhausted(said));
        }
        let mut claim = Claim {
            id: wanted.claim.clone(),
            resident: wanted.resident.clone(),
            policy: wanted.policy.clone(),
            channel: wanted.channel.clone(),
            applied: desk.today,
            state: State::Waiting,
            written_by: vec![wanted.by.clone()],
            facts: wanted.facts.clone(),
            papers: wanted.papers.clone(),
            rhythm: Rhythm::from(terms.life.pays),
            acts: Vec::new(),
            holds: Vec::new(),
            objections: Vec::new(),
            look: None,
            overruled_fen: None,
            recovered_fen: 0,
            decision: String::new(),
            decided_by: String::new(),
            decided: None,
            delivered: None,
            decisions: 0,
            steps: 0,
        };
        let line = Line {
            step: "open",
            from: "",
            actor: &wanted.by,
            reason: "",
            facts: &wanted.facts,
            papers: &wanted.papers,
            decision: "",
        };
        desk.note(&mut claim, &line);
        // Lists follow each other from the month of the first application on.
        self.drawn.get_or_insert(desk.today.month().plus(-1));
        self.keep(claim.clone());
        Ok(claim)
    }
}

/// A fact that is told again has its new value.
fn add(claim: &mut Claim, said: &Said, told: &Addition) -> Result<(), Refusal> {
    for (name, value) in &told.facts {
        match claim.facts.iter_mut().find(|(known, _)| known == name) {
            Some(known) => known.1.clone_from(value),
            None => claim.facts.push((name.clone(), value.clone())),
        }
    }
    for paper in &told.papers {
        if !claim.papers.contains(paper) {
            claim.papers.push(paper.clone());
        }
    }
    if claim.facts.len() > TOLD_MAX || claim.papers.len() > TOLD_MAX {
        let said = format!("application {} has {TOLD_MAX} facts and papers at most", claim.id);
        return Err(Refusal::exhausted(said));
    }
    if !claim.written_by.contains(&said.by) {
        claim.written_by.push(said.by.clone());
    }
    Ok(())
}
