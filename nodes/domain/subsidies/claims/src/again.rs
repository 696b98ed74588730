//! A decision is made again: from its record, and by what is known now.

use crate::assessor::{Answer, Assessor, Question, Verdict};
use crate::room::Claims;
use ledger::BenefitRecord;
use policies::{Date, Month};
use schema::Refusal;

/// A month for which something else was paid than is due. A proposal: nothing follows from it by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Difference {
    pub month: Month,
    pub had_fen: i64,
    pub due_fen: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Again {
    /// The answer from the recorded text and inputs.
    pub answer: Answer,
    /// It is the recorded one, letter by letter.
    pub is_same: bool,
    /// What today's knowledge says of the decision's months: arrears where more is due, else a recovery.
    pub months: Vec<Difference>,
}

impl Claims {
    pub fn again(
        &self,
        record: &BenefitRecord,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Result<Again, Refusal> {
        let id = &record.decision_id;
        let Some(month) = Month::parse(&record.month) else {
            return Err(Refusal::invalid(format!("decision {id} was about no month")));
        };
        let answer = assessor.assess_again(&record.policy_sha256, month, &record.inputs);
        let Some(answer) = answer else {
            let digest = &record.policy_sha256;
            let said = format!("decision {id} was made by a text that is not here: {digest:?}");
            return Err(Refusal::not_found(said));
        };
        let is_same = answer.text() == record.answer;
        Ok(Again { answer, is_same, months: self.differences(record, today, assessor) })
    }

    /// Months that are in a list already. What is open takes and gives nothing.
    fn differences(
        &self,
        record: &BenefitRecord,
        today: Date,
        assessor: &dyn Assessor,
    ) -> Vec<Difference> {
        let (Some(claim), Some(drawn), Some(first)) =
            (self.get(&record.claim_id), self.drawn, Month::parse(&record.from_month))
        else {
            return Vec::new();
        };
        if self.is_dated() && claim.first_month().is_some() {
            let last = Month::parse(&record.until_month).map_or(drawn, |until| until.min(drawn));
            let months = self.months(claim, last, today, assessor).into_iter();
            let found = months.filter(|it| it.month >= first).filter_map(|it| {
                let had_fen = it.awarded_fen.max(it.paid_fen - it.recovered_fen);
                Some(Difference { month: it.month, had_fen, due_fen: it.policy_fen? })
            });
            return found.filter(|it| it.had_fen != it.due_fen).collect();
        }
        let next = drawn.plus(1);
        let ends = [claim.last_month(next), Month::parse(&record.until_month), Some(drawn)];
        let last = ends.into_iter().flatten().min().unwrap_or(drawn);
        let found = first.up_to(last).filter_map(|month| {
            let (policy, resident, told) = (&claim.policy, &claim.resident, &claim.facts);
            let due_fen = match assessor.verdict(&Question {
                policy,
                resident,
                month,
                known_on: today,
                told,
                beside: &[],
                own: policies::OwnGrant::default(),
            }) {
                Verdict::Full(fen) => fen,
                Verdict::None => 0,
                Verdict::Partial => return None,
            };
            // What is held, or comes with the next list, is on its way.
            // What of it is paid beside other policies is another question.
            let had_fen = claim.paid(month, drawn).max(claim.entitled(month, next));
            (had_fen != due_fen).then_some(Difference { month, had_fen, due_fen })
        });
        found.collect()
    }
}
