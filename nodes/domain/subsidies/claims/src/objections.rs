//! A decision reaches somebody, who objects to it and is answered.

use crate::claim::{Claim, Effect, Objection, State};
use crate::decide::not_alone;
use crate::desk::{Decided, Desk};
use crate::messages;
use crate::room::Claims;
use crate::step::Said;
use policies::Date;
use schema::Refusal;

impl Claim {
    /// Time to object begins with a delivery that is proved.
    pub(crate) fn deliver(&mut self, day: Date, desk: &Desk<'_, '_>) -> Result<(), Refusal> {
        let Some(decided) = self.decided else {
            let said = messages::nothing_to_deliver(&self.id);
            return Err(Refusal::precondition(said));
        };
        if !(decided..=desk.today).contains(&day) {
            let said = messages::delivery_day_invalid(&self.decision, decided, day);
            return Err(Refusal::invalid(said));
        }
        self.delivered = Some(day);
        Ok(())
    }

    /// Also late ones are taken: whether they count is a person's decision.
    pub(crate) fn object(&mut self, said: &Said, desk: &Desk<'_, '_>) -> Result<(), Refusal> {
        let refuse = |said| Err(Refusal::precondition(said));
        if self.decision.is_empty() {
            return refuse(messages::nothing_to_object_to(&self.id));
        }
        if self.open_objection().is_some() {
            return refuse(messages::objection_exists(&self.id));
        }
        self.objections.push(Objection {
            decision: self.decision.clone(),
            reason: said.reason.clone(),
            on: desk.today,
            is_right: None,
        });
        Ok(())
    }
}

impl Claims {
    /// Where an objection is right, a refusal is decided anew, and a stop counts as never made. Of an amount
    /// a person says the new one.
    pub(crate) fn answer(
        &self,
        claim: &mut Claim,
        said: &Said,
        is_right: bool,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        if claim.open_objection().is_none() {
            let said = messages::no_open_objection(&claim.id);
            return Err(Refusal::precondition(said));
        }
        not_alone(&desk.terms(&claim.policy)?, std::slice::from_ref(&claim.decided_by), said)?;
        if is_right && claim.state == State::Stopped {
            self.stands_alone(claim)?;
        }
        let effect = if is_right { Effect::Overturn } else { Effect::Uphold };
        let decided = Decided::new(said, effect, desk, claim);
        let gives_fen = decided.gives_fen();
        let decision = desk.decide(claim, decided);
        for objection in claim.objections.iter_mut().filter(|each| each.is_right.is_none()) {
            objection.is_right = Some(is_right);
        }
        match claim.state {
            State::Refused if is_right => claim.state = State::Waiting,
            State::Stopped if is_right => claim.unmake_stop(&decision, desk),
            State::Granted if is_right => {
                claim.look_at(desk.list, gives_fen);
            }
            _ => {}
        }
        Ok(())
    }
}
