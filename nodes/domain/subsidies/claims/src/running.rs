//! What happens to a grant: it is held, stopped, changed, or ended by a death.

use crate::claim::{Act, Claim, Effect, Hold, Look, Rate, State};
use crate::desk::{Decided, Desk};
use crate::messages;
use crate::room::Claims;
use crate::step::Said;
use policies::{Date, Month};
use schema::{Refusal, Text};

/// The longest time for which money is kept back. After it a person decides, or it is paid.
const HOLD_MONTHS_MAX: i32 = 12;

fn cannot<T>(said: impl Into<Text>) -> Result<T, Refusal> {
    Err(Refusal::precondition(said))
}

impl Claim {
    /// The newest act of a kind that still counts.
    fn standing(&mut self, effect: Effect) -> Option<&mut Act> {
        self.acts.iter_mut().rev().find(|act| act.effect == effect && act.annulled.is_none())
    }

    /// The state that follows from all acts.
    pub(crate) fn settle(&mut self) {
        self.state = if self.acts.iter().any(Act::is_loss) {
            State::Ended
        } else if self.standing(Effect::Stop).is_some() {
            State::Stopped
        } else {
            State::Granted
        };
    }

    /// The first month of a grant that runs. One that a death or a move has ended can still have months to decide.
    fn runs(&self, step: &str, desk: &Desk<'_, '_>) -> Result<Month, Refusal> {
        let is_stopped =
            self.acts.iter().any(|it| it.effect == Effect::Stop && it.annulled.is_none());
        let is_open =
            self.state == State::Ended && !is_stopped && desk.assessor.circumstances().is_some();
        match self.first_month() {
            Some(first) if self.state == State::Granted || is_open => Ok(first),
            _ => {
                let state = messages::claim_state(self.word(desk.list));
                cannot(messages::claim_not_running(step, &self.id, state))
            }
        }
    }

    fn end(&mut self, decision: String, effect: Effect, last: Month, desk: &Desk<'_, '_>) {
        let (rates, listed) = (Vec::new(), desk.list);
        self.acts.push(Act { decision, effect, rates, last: Some(last), listed, annulled: None });
    }

    pub(crate) fn hold(
        &mut self,
        said: &Said,
        until: Month,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        self.runs("hold", desk)?;
        if self.is_held(desk.list) {
            return cannot(messages::claim_held(&self.id));
        }
        let last = desk.list.plus(HOLD_MONTHS_MAX - 1);
        if !(desk.list..=last).contains(&until) {
            let said = messages::hold_end_invalid(desk.list, last, until);
            return Err(Refusal::invalid(said));
        }
        let decided = Decided::new(said, Effect::Hold, desk, self);
        desk.decide(self, Decided { from: Some(desk.list), until: Some(until), ..decided });
        self.holds.push(Hold { from: desk.list, until, resumed: None });
        Ok(())
    }

    pub(crate) fn resume(&mut self, said: &Said, desk: &mut Desk<'_, '_>) -> Result<(), Refusal> {
        let list = desk.list;
        let is_on = |hold: &&mut Hold| hold.resumed.is_none() && hold.until >= list;
        let Some(hold) = self.holds.iter_mut().find(is_on) else {
            return cannot(messages::claim_not_held(&self.id));
        };
        hold.resumed = Some(list);
        let decided = Decided::new(said, Effect::Resume, desk, self);
        desk.decide(self, Decided { from: Some(list), ..decided });
        Ok(())
    }

    pub(crate) fn stop(
        &mut self,
        said: &Said,
        from: Month,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        let first = self.runs("stop", desk)?;
        if from < first {
            let said = messages::before_grant(first, format!("it cannot be stopped from {from}"));
            return Err(Refusal::invalid(said));
        }
        let decided = Decided::new(said, Effect::Stop, desk, self);
        let decision = desk.decide(self, Decided { from: Some(from), ..decided });
        self.end(decision, Effect::Stop, from.plus(-1), desk);
        self.look = None;
        self.settle();
        Ok(())
    }

    /// Another amount: also less, because a person says so.
    pub(crate) fn change(
        &mut self,
        said: &Said,
        (from, fen): (Month, i64),
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        let first = self.runs("change", desk)?;
        if from < first {
            let said = messages::before_grant(first, format!("nothing changes from {from}"));
            return Err(Refusal::invalid(said));
        }
        let decided = Decided::new(said, Effect::Change, desk, self);
        let gives = decided.gives_fen();
        let decision = desk.decide(self, Decided { fen, from: Some(from), ..decided });
        self.overruled_fen = (gives != fen).then_some(gives);
        self.look = None;
        let (effect, rates) = (Effect::Change, vec![Rate { from, fen }]);
        let listed = desk.list;
        self.acts.push(Act { decision, effect, rates, last: None, listed, annulled: None });
        Ok(())
    }

    /// False where the same day is known. Who applied and died is decided about all the same: what was due
    /// up to then belongs to the heirs.
    pub(crate) fn died(&mut self, day: Date, desk: &mut Desk<'_, '_>) -> Result<bool, Refusal> {
        let last = desk.terms(&self.policy)?.life.last_month(day.month());
        let list = desk.list;
        if let Some(known) = self.standing(Effect::Death) {
            if known.last == Some(last) {
                return Ok(false);
            }
            known.annulled = Some(list);
        }
        self.end(String::new(), Effect::Death, last, desk);
        if self.state == State::Granted {
            self.state = State::Ended;
        }
        Ok(true)
    }

    /// A stop counts as never made: all months since are due at their own rates.
    pub(crate) fn unmake_stop(&mut self, decision: &str, desk: &Desk<'_, '_>) {
        let list = desk.list;
        let Some(stop) = self.standing(Effect::Stop) else { return };
        stop.annulled = Some(list);
        let since = stop.last.unwrap_or(list);
        self.settle();
        self.catch_up(since.plus(1), decision, desk);
    }

    /// What the policy raised while the grant did not run.
    fn catch_up(&mut self, first: Month, decision: &str, desk: &Desk<'_, '_>) {
        let is_dated = desk.assessor.circumstances().is_some();
        if is_dated || self.overruled_fen.is_some() || self.first_month().is_none() {
            return;
        }
        let by_text = desk.rates(self, first, desk.list.plus(-1));
        let gives = |month: Month| {
            by_text.iter().rev().find(|rate| rate.from <= month).map_or(0, |rate| rate.fen)
        };
        let mut rates: Vec<Rate> = Vec::new();
        for from in first.up_to(desk.list.plus(-1)) {
            let fen = gives(from).max(self.entitled(from, desk.list));
            if rates.last().is_none_or(|rate| rate.fen != fen) {
                rates.push(Rate { from, fen });
            }
        }
        let is_more = rates.iter().any(|rate| rate.fen > self.entitled(rate.from, desk.list));
        if is_more {
            let (decision, effect, listed) = (decision.to_owned(), Effect::Raise, desk.list);
            self.acts.push(Act { decision, effect, rates, last: None, listed, annulled: None });
        }
    }

    /// Asks for what was paid too much, `over` in all: never more than that, and never while an objection is open.
    pub(crate) fn recover(
        &mut self,
        said: &Said,
        (fen, over): (i64, i64),
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        if self.open_objection().is_some() {
            let id = &self.id;
            return cannot(messages::objection_unanswered(id));
        }
        let open = over - self.recovered_fen;
        if fen > open {
            let id = &self.id;
            return cannot(messages::recovery_too_large(fen, id, open));
        }
        let decided = Decided::new(said, Effect::Recover, desk, self);
        desk.decide(self, Decided { fen, ..decided });
        self.recovered_fen += fen;
        Ok(())
    }

    /// Marks the grant for a person; false where that is known.
    pub(crate) fn look_at(&mut self, since: Month, gives_fen: i64) -> bool {
        if self.look.is_some_and(|look| look.gives_fen == gives_fen) {
            return false;
        }
        self.look = Some(Look { since, gives_fen });
        true
    }
}

impl Claims {
    pub(crate) fn annul(
        &self,
        claim: &mut Claim,
        said: &Said,
        desk: &mut Desk<'_, '_>,
    ) -> Result<(), Refusal> {
        if claim.standing(Effect::Stop).is_none() {
            return cannot(messages::nothing_to_annul(&claim.id));
        }
        self.stands_alone(claim)?;
        let decided = Decided::new(said, Effect::Annul, desk, claim);
        let decision = desk.decide(claim, decided);
        claim.unmake_stop(&decision, desk);
        Ok(())
    }

    /// Whose death was a mistake is paid for all months since.
    pub(crate) fn lives(&self, claim: &mut Claim, desk: &mut Desk<'_, '_>) -> Result<(), Refusal> {
        if claim.state == State::Ended {
            self.stands_alone(claim)?;
        }
        let list = desk.list;
        let Some(death) = claim.standing(Effect::Death) else {
            return cannot(format!("application {} knows of no death", claim.id));
        };
        death.annulled = Some(list);
        let since = death.last.unwrap_or(list);
        if claim.state == State::Ended {
            claim.settle();
            claim.catch_up(since.plus(1), "", desk);
        }
        Ok(())
    }

    /// No other application of the same person may be paid for the same months: neither one that runs, nor
    /// one that came after this one's grant.
    pub(crate) fn stands_alone(&self, claim: &Claim) -> Result<(), Refusal> {
        let own = claim.first_month();
        let is_rival = |other: &&Claim| {
            let is_later = own.is_some() && other.first_month() > own;
            let is_earlier =
                self.is_dated() && other.end_month().is_some_and(|last| Some(last) < own);
            other.id != claim.id
                && !is_earlier
                && other.policy == claim.policy
                && (other.state == State::Granted || is_later)
        };
        match self.of(&claim.resident).find(is_rival) {
            Some(other) => {
                cannot(messages::paid_by_other_claim(&claim.resident, &other.id, &claim.id))
            }
            None => Ok(()),
        }
    }
}
