//! The list of a month is drawn up: what a policy's text raises is raised, what it lowers waits for a person.
//!
//! It can take several steps. What is decided from the first one on belongs into the next list, so it does not matter
//! how many there are: whom somebody decides about is looked at before.

use super::highest::Highest;
use crate::assessor::{Assessor, Verdict};
use crate::claim::{Act, Claim, Effect, Rate, State};
use crate::desk::{Books, Decided, Desk, Line, MACHINE};
use crate::room::Claims;
use crate::step::Said;
use crate::stored;
use policies::{Date, Month};
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// So many applications that are passed over take as long as one that is looked at.
const PASSED_FOR_ONE: usize = 16;

/// What drawing up a list did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DrawnUp {
    pub month: Month,
    /// Grants whose amount the text raised.
    pub raised: u64,
    /// Grants that a person is newly asked to look at.
    pub to_look_at: u64,
}

/// What is kept of lists beside the month of the newest one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Lists {
    pub(crate) highest: Highest,
    drawing: Option<Drawing>,
}

/// A list that is being drawn up.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Drawing {
    #[serde(with = "stored::month")]
    month: Month,
    /// Policies that come later, as [`policies::Together`] has them: for them others are income.
    later: Vec<Vec<String>>,
    round: usize,
    /// Up to this application all of the round are looked at.
    behind: String,
    /// Looked at before their turn.
    early: BTreeSet<String>,
    raised: u64,
    to_look_at: u64,
}

/// What a look at a grant finds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Found {
    Same,
    More(i64),
    /// The policy gives this, and only a person may follow it.
    Doubt(i64),
}

impl Lists {
    /// The month of the list that is being drawn up.
    pub(crate) fn begun(&self) -> Option<Month> {
        self.drawing.as_ref().map(|drawing| drawing.month)
    }
}

impl Drawing {
    fn round_of(&self, claim: &Claim) -> usize {
        let is_in = |round: &Vec<String>| round.contains(&claim.policy);
        self.later.iter().position(is_in).map_or(0, |at| at + 1)
    }

    fn is_ahead(&self, claim: &Claim) -> bool {
        let turn = (self.round_of(claim), claim.id.as_str());
        turn > (self.round, self.behind.as_str()) && !self.early.contains(&claim.id)
    }
}

impl Claims {
    /// Begins the list of the month after the last one.
    pub fn begin_list(
        &mut self,
        at: At,
        month: Month,
        assessor: &dyn Assessor,
    ) -> Result<(), Refusal> {
        let next = self.next_list(at);
        if month != next {
            return Err(Refusal::precondition(format!(
                "the list of {next} comes next, not {month}"
            )));
        }
        let last = Date::at(at.time_us, &self.zone).month().plus(1);
        if month > last {
            return Err(Refusal::precondition(format!(
                "{last} is the last list that can be drawn up now"
            )));
        }
        let together = assessor.together();
        self.lists.highest.learn(month, &together.groups);
        self.lists.drawing = Some(Drawing {
            month,
            later: together.later,
            round: 0,
            behind: String::new(),
            early: BTreeSet::new(),
            raised: 0,
            to_look_at: 0,
        });
        Ok(())
    }

    /// Looks at up to `left` grants more for the list that was begun, and takes them off; the list, once it is drawn up.
    /// From then on [`Claims::due`] says the same of it for ever. `raised` learns whose amounts are others now.
    ///
    /// One call looks at one round of policies at most: the next one needs an assessor that knows its amounts.
    pub fn draw_on(
        &mut self,
        at: At,
        left: &mut usize,
        (assessor, books): (&dyn Assessor, &mut Books<'_>),
        raised: &mut Vec<String>,
    ) -> Option<DrawnUp> {
        let mut drawing = self.lists.drawing.take()?;
        let (month, today) = (drawing.month, Date::at(at.time_us, &self.zone));
        let mut desk = Desk { at, today, list: month, assessor, books, beside: Vec::new() };
        let mut parts = left.saturating_mul(PASSED_FOR_ONE);
        let (mut moved, mut last) = (Vec::new(), None);
        for claim in self.behind(&drawing.behind) {
            if parts == 0 {
                break;
            }
            last = Some(&claim.id);
            let is_asked = claim.state == State::Granted && drawing.is_ahead(claim);
            if !is_asked || drawing.round_of(claim) != drawing.round {
                parts -= 1;
                continue;
            }
            parts = parts.saturating_sub(PASSED_FOR_ONE);
            let found = look(claim, &desk);
            if found != Found::Same || claim.look.is_some() {
                moved.push((claim.clone(), found));
            }
        }
        // Whoever came to the end of the room has nobody left to look at.
        let is_over = parts > 0;
        *left = parts / PASSED_FOR_ONE;
        match last {
            Some(last) if !is_over => drawing.behind.clone_from(last),
            _ => (drawing.round, drawing.behind) = (drawing.round + 1, String::new()),
        }
        for (claim, found) in moved {
            self.follow(claim, found, (&mut desk, &mut drawing), raised);
        }
        if drawing.round <= drawing.later.len() {
            self.lists.drawing = Some(drawing);
            return None;
        }
        self.drawn = Some(month);
        Some(DrawnUp { month, raised: drawing.raised, to_look_at: drawing.to_look_at })
    }

    /// Whom somebody decides about while a list is drawn up is looked at first: the decision is for the next list.
    pub(crate) fn look_first(
        &mut self,
        at: At,
        claim: &str,
        assessor: &dyn Assessor,
        books: &mut Books<'_>,
    ) {
        let Some(mut drawing) = self.lists.drawing.clone() else { return };
        let Some(claim) = self.get(claim).filter(|claim| drawing.is_ahead(claim)).cloned() else {
            return;
        };
        let (month, today) = (drawing.month, Date::at(at.time_us, &self.zone));
        let mut desk = Desk { at, today, list: month, assessor, books, beside: Vec::new() };
        drawing.early.insert(claim.id.clone());
        if claim.state == State::Granted {
            let found = look(&claim, &desk);
            self.follow(claim, found, (&mut desk, &mut drawing), &mut Vec::new());
        }
        self.lists.drawing = Some(drawing);
    }

    /// Does what follows from a look at a grant.
    fn follow(
        &mut self,
        mut claim: Claim,
        found: Found,
        (desk, drawing): (&mut Desk<'_, '_>, &mut Drawing),
        raised: &mut Vec<String>,
    ) {
        let month = desk.list;
        match found {
            Found::Same => claim.look = None,
            Found::More(fen) => {
                drawing.raised += 1;
                raised.push(claim.resident.clone());
                desk.beside = self.beside(&claim, month, &desk.assessor.together());
                raise(&mut claim, fen, desk);
            }
            Found::Doubt(gives) => {
                if !claim.look_at(month, gives) {
                    return;
                }
                drawing.to_look_at += 1;
                note(&mut claim, "look", &format!("the policy gives {gives} fen"), desk);
            }
        }
        self.keep(claim);
    }

    /// The grants that a person is asked to look at.
    pub fn to_look_at(&self) -> impl Iterator<Item = &Claim> {
        self.all().filter(|claim| claim.look.is_some())
    }
}

fn look(claim: &Claim, desk: &Desk<'_, '_>) -> Found {
    let month = desk.list;
    let is_over = claim.last_month(month).is_some_and(|last| last < month);
    // Whoever was granted something since the list was begun is in the next one.
    let is_later = claim.acts.iter().all(|act| act.listed > month);
    if is_over || is_later || claim.first_month().is_none_or(|first| first > month) {
        return Found::Same;
    }
    let gives = match desk.assessor.verdict(&desk.question(claim, month)) {
        Verdict::Full(fen) => fen,
        Verdict::None => 0,
        // What is missing takes nothing from anybody.
        Verdict::Partial => return Found::Same,
    };
    let has = claim.entitled(month, month);
    match claim.overruled_fen {
        Some(known) if known == gives => Found::Same,
        Some(_) => Found::Doubt(gives),
        None if gives > has => Found::More(gives),
        None if gives < has => Found::Doubt(gives),
        None => Found::Same,
    }
}

fn raise(claim: &mut Claim, fen: i64, desk: &mut Desk<'_, '_>) {
    let month = desk.list;
    let before = claim.word(month);
    let assessment = desk.assessor.assess(&desk.question(claim, month));
    let reason = assessment.as_ref().map_or_default(|each| each.answer.document.clone());
    let said = Said { claim: claim.id.clone(), by: MACHINE.to_owned(), reason };
    let (effect, from) = (Effect::Raise, Some(month));
    let decided = Decided { said: &said, effect, month, assessment, fen, from, until: None };
    let decision = desk.decide(claim, decided);
    claim.look = None;
    let rates = vec![Rate { from: month, fen }];
    let act = Act { decision, effect, rates, last: None, listed: month, annulled: None };
    claim.acts.push(act);
    let decision = claim.decision.clone();
    let line = Line {
        step: "raise",
        from: before,
        actor: MACHINE,
        reason: &said.reason,
        facts: &[],
        papers: &[],
        decision: &decision,
    };
    desk.note(claim, &line);
}

fn note(claim: &mut Claim, step: &str, reason: &str, desk: &mut Desk<'_, '_>) {
    let from = claim.word(desk.list);
    let (actor, decision) = (MACHINE, "");
    let line = Line { step, from, actor, reason, facts: &[], papers: &[], decision };
    desk.note(claim, &line);
}
