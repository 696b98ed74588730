//! A person grants or refuses an application.

use crate::assessor::{Answer, Assessment, Outcome, Terms};
use crate::claim::{Act, Claim, Effect, Rate, State};
use crate::desk::{Decided, Desk};
use crate::messages;
use crate::room::Claims;
use crate::step::{Grant, Said};
use policies::{Month, Pays};
use schema::{Refusal, Text};

/// Nobody met the needs so long ago: what is asked for is the first month by the policy's other rules.
const ALWAYS_MONTHS: i32 = 1_800;

/// What the policy says to whom decides.
struct Case {
    /// The first month that can be paid.
    first: Month,
    /// The month that the policy was asked about.
    asked: Month,
    assessment: Assessment,
}

impl Claims {
    pub(crate) fn grant(
        &self,
        claim: &mut Claim,
        said: &Said,
        grant: &Grant,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        let Case { first, asked, assessment } = self.case(claim, said, desk)?;
        self.stands_alone(claim)?;
        let rates = match grant.fen {
            // What a person sets counts from the application on.
            Some(fen) => vec![Rate { from: first.max(claim.applied.month()), fen }],
            None => desk.rates(claim, first, asked),
        };
        let Some(begins) = rates.first().map(|rate| rate.from) else {
            return Err(Refusal::precondition(nothing_due(claim, asked, &assessment.answer)));
        };
        if grant.until.is_some_and(|until| until < begins) {
            let said = messages::before_grant(begins, "it cannot end before");
            return Err(Refusal::invalid(said));
        }
        let fen = rates.last().map_or(0, |rate| rate.fen);
        let decided = Decided {
            said,
            effect: Effect::Grant,
            month: asked,
            assessment: Some(assessment),
            fen,
            from: Some(begins),
            until: grant.until,
        };
        let gives = decided.gives_fen();
        claim.overruled_fen = (gives != fen).then_some(gives);
        let decision = desk.decide(claim, decided);
        let (last, listed) = (grant.until, desk.list);
        claim.acts.push(Act {
            decision,
            effect: Effect::Grant,
            rates,
            last,
            listed,
            annulled: None,
        });
        claim.settle();
        Ok(())
    }

    pub(crate) fn refuse(
        &self,
        claim: &mut Claim,
        said: &Said,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        let Case { first, asked, assessment } = self.case(claim, said, desk)?;
        if let Outcome::Partial(_) = &assessment.answer.outcome {
            return Err(Refusal::precondition(nothing_due(claim, asked, &assessment.answer)));
        }
        let decided = Decided {
            said,
            effect: Effect::Refuse,
            month: asked,
            assessment: Some(assessment),
            fen: 0,
            from: Some(first),
            until: None,
        };
        desk.decide(claim, decided);
        claim.state = State::Refused;
        Ok(())
    }

    fn case(&self, claim: &Claim, said: &Said, desk: &Desk<'_, '_>) -> Result<Case, Refusal> {
        let mut first = first_allowed(claim, said, desk)?;
        let (terms, now) = (desk.terms(&claim.policy)?, desk.today.month());
        // A month is paid once, whichever application it is for.
        let others = self.of(&claim.resident).filter(|other| {
            other.policy == claim.policy && other.id != claim.id && other.first_month().is_some()
        });
        let drawn = desk.list.plus(-1);
        let months = if terms.life.pays == Pays::Year { 12 } else { 1 };
        for other in others {
            let ended = other.last_month(desk.list).map(|last| last.plus(1));
            let paid = other.last_paid(drawn).map(|last| last.plus(months));
            first = [ended, paid].into_iter().flatten().fold(first, Month::max);
        }
        let asked = first.max(now);
        Ok(Case { first, asked, assessment: desk.assess(claim, asked)? })
    }
}

/// The first month that the policy allows, if this person may decide the claim.
pub(crate) fn first_allowed(
    claim: &Claim,
    said: &Said,
    desk: &Desk<'_, '_>,
) -> Result<Month, Refusal> {
    if claim.state != State::Waiting {
        let state = messages::claim_state(claim.word(desk.list));
        let said = messages::claim_decided(&claim.id, state);
        return Err(Refusal::precondition(said));
    }
    let terms = desk.terms(&claim.policy)?;
    not_alone(&terms, &claim.written_by, said)?;
    let (applied, now) = (claim.applied.month(), desk.today.month());
    Ok(terms.life.first_month(applied.plus(-ALWAYS_MONTHS), applied, now))
}

/// Where a policy wants two people, none of the first may be the second.
pub(crate) fn not_alone(terms: &Terms, first: &[String], said: &Said) -> Result<(), Refusal> {
    if terms.two_people && first.contains(&said.by) {
        let said = messages::second_person_required(&terms.name, &said.by);
        return Err(Refusal::precondition(said));
    }
    Ok(())
}

/// Why there is nothing to grant, or nothing to refuse yet.
pub(crate) fn nothing_due(claim: &Claim, month: Month, answer: &Answer) -> Text {
    if let Outcome::Partial(missing) = &answer.outcome {
        let missing = missing.iter().map(|each| match each.ask.as_slice() {
            [] => Text::from(&each.fact),
            ask => messages::ask_for_fact(&each.fact, ask.join(" or ")),
        });
        return messages::facts_missing(&claim.id, month, Text::join(missing, ", "));
    }
    let fails = answer.reasons.iter().filter(|reason| !reason.holds);
    messages::not_eligible(&claim.id, month, Text::join(fails.map(|reason| &reason.say), ", "))
}
