//! What an answer was made of, as texts: stored with a decision, it gives the same answer for ever.

use policies::{Answer, Date, Failure, Ground, Month, Outcome, Policy, Told};
use schema::Refusal;
use serde::{Deserialize, Serialize};

/// What an input says something of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Of {
    /// The person: a fact of the policy.
    Person,
    /// A member of the household, from 1. One without a name says only that there is somebody.
    Member(u32),
    /// Help that the person is given: the name is that of a policy.
    Help,
    /// The day on which the person died or moved away.
    Gone,
    /// What a policy adds to the income among the facts: it is a part of that value. The name is the policy's in
    /// Chinese.
    Income,
}

/// Something that an answer was made of.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Input {
    pub of: Of,
    /// As the policy calls it.
    pub name: String,
    /// As a policy's cases write it; `unknown` or `stale` where there is none.
    pub value: String,
    /// The department whose row says so, or [`Input::TOLD`]; empty for what nobody says.
    pub source: String,
    /// The day of the row; empty where there is none.
    pub day: String,
}

impl Input {
    /// The source of what the person told in an application.
    pub const TOLD: &str = "told";
}

/// The answer to inputs: nothing else goes into it.
pub fn answer_by(
    policy: &Policy,
    (month, known_on): (Month, Date),
    inputs: &[Input],
) -> Result<Answer, Refusal> {
    let gone = inputs.iter().find(|input| input.of == Of::Gone);
    if let Some(gone) = gone {
        let date =
            Date::parse(&gone.value).ok_or_else(|| unread(gone, "write a day as 2027-03-31"))?;
        if month > policy.life.last_month(date.month()) {
            let ground = Ground::Gone(date);
            let failure = Failure { clause: String::new(), ground, by: None, holds_from: None };
            return Ok(Answer { month, outcome: Outcome::None(vec![failure]), next_date: None });
        }
    }
    let told = told(policy, inputs)?;
    Ok(policy.answer(month, known_on, &told.people()))
}

/// Recorded inputs as the values of a policy's facts.
pub fn told(policy: &Policy, inputs: &[Input]) -> Result<Told, Refusal> {
    let mut told = policy.nobody();
    for input in inputs {
        let said = match input.of {
            Of::Person => policy.tell(&mut told, &input.name, &input.value),
            Of::Help => policy.tell_help(&mut told, &input.name),
            Of::Member(_) | Of::Gone | Of::Income => Ok(()),
        };
        said.map_err(|cause| unread(input, &cause.to_string()))?;
    }
    let mut rest = inputs;
    while let Some(first) = rest.iter().position(|input| matches!(input.of, Of::Member(_))) {
        let member = rest[first].of;
        let length = rest[first..].iter().take_while(|input| input.of == member).count();
        let (own, after) = rest[first..].split_at(length);
        let facts = own.iter().filter(|input| !input.name.is_empty());
        let facts = facts.map(|input| (input.name.as_str(), input.value.as_str()));
        let said = policy.tell_member(&mut told, facts);
        said.map_err(|cause| unread(&own[0], &cause.to_string()))?;
        rest = after;
    }
    Ok(told)
}

fn unread(input: &Input, cause: &str) -> Refusal {
    Refusal::invalid(format!("{} {:?}: {cause}", input.name, input.value))
}
