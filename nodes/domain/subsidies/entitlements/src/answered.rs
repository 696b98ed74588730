//! The long answer for one person and one policy, with all that it was made of.

use crate::entitlements::{Entitlements, Records};
use crate::gathered::Gathered;
use crate::inputs::{Input, answer_by};
use policies::{Answer, Date, Month, OwnGrant, Policy, Verdict};
use schema::Refusal;

/// What is asked of a policy.
#[derive(Clone, Copy, Debug)]
pub struct Asked<'a> {
    pub policy: &'a str,
    pub resident: &'a str,
    pub month: Month,
    /// Versions that the office knew of later do not count.
    pub known_on: Date,
    /// Facts and values that the person told in an application. They count where no register knows better; what
    /// the policy does not ask for is passed over.
    pub told: &'a [(String, String)],
    pub own: OwnGrant,
}

/// An answer that can be made again: by [`Entitlements::answer_again`], from what stands here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answered {
    /// Of the text that was asked.
    pub digest: String,
    pub answer: Answer,
    pub inputs: Vec<Input>,
}

impl Entitlements {
    /// What somebody is given in a month by the text in force.
    pub fn answer(&self, asked: &Asked<'_>, records: Records<'_>) -> Result<Answered, Refusal> {
        let known = self.policies.get(asked.policy).ok_or_else(|| {
            Refusal::not_found(format!("no text of policy {:?} is in force", asked.policy))
        })?;
        let known = &known.known;
        let inputs = Gathered::of(self, known, *asked, records)?.inputs();
        let answer = answer_by(&known.policy, (asked.month, asked.known_on), &inputs)?;
        Ok(Answered { digest: known.digest.clone(), answer, inputs })
    }

    /// The short answer to the same question. Nothing for who is not registered, and where no text governs.
    pub fn verdict(&self, asked: &Asked<'_>, records: Records<'_>) -> Option<Verdict> {
        let known = &self.policies.get(asked.policy)?.known;
        let version = known.policy.in_force(asked.month, asked.known_on)?;
        Some(Gathered::of(self, known, *asked, records).ok()?.verdict(&version))
    }

    /// The answer to recorded inputs by the text that was asked then: the same to the bit.
    pub fn answer_again(
        &self,
        digest: &str,
        (month, known_on): (Month, Date),
        inputs: &[Input],
    ) -> Result<Answer, Refusal> {
        let is_in_force = |each: &&crate::policies_in_force::Placed| each.known.digest == digest;
        if let Some(placed) = self.policies.all.iter().find(is_in_force) {
            return answer_by(&placed.known.policy, (month, known_on), inputs);
        }
        let text = self.texts.text(digest);
        let text =
            text.ok_or_else(|| Refusal::not_found(format!("no text {digest:?} is known")))?;
        let policy = Policy::parse(text).map_err(|faults| {
            let said = faults.first().map_or_default(ToString::to_string);
            Refusal::invalid(format!("text {digest} cannot be read: {said}"))
        })?;
        answer_by(&policy, (month, known_on), inputs)
    }
}

#[cfg(test)]
mod tests {
    use crate::layout::Register;
    use schema::civil;

    #[test]
    fn every_register_says_who_told_it_and_when() {
        for register in Register::ALL {
            let table = civil::table(register.table()).unwrap();
            assert!(table.position("src_dept").is_some() && table.position("as_of").is_some());
        }
    }
}
