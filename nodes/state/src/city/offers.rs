//! What a district has answered to the models, policies and packs that its city offers.

use super::{audit_entry, check_text};
use crate::State;
use access::Seen;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};

const ANSWERS_MAX: usize = 10_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OfferKind {
    Model,
    Policy,
    Pack,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferAnswer {
    pub kind: OfferKind,
    pub name: String,
    /// A model's version, a policy text's digest, or the version that a pack got here.
    pub version: String,
    /// The reason, if it was declined.
    pub declined: Option<String>,
}

/// Where a district stands with an offer that it has answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferStanding {
    pub offer: String,
    /// `declined`, or the state of the model version, policy text or pack.
    pub state: String,
    pub reason: String,
}

/// `None` if the district does not have what was offered.
fn state_of(state: &State, answer: &OfferAnswer) -> Option<&'static str> {
    let OfferAnswer { name, version, .. } = answer;
    Some(match answer.kind {
        OfferKind::Model => state.scoring.registry.version(name, version).ok()?.status.name(),
        OfferKind::Policy => {
            state.subsidies.entitlements.texts().get(name, version)?.state.as_str()
        }
        OfferKind::Pack => {
            let is_same = state.saved.packs.installed.get(name)?.version.to_string() == *version;
            if is_same { "installed" } else { "replaced" }
        }
    })
}

pub(super) fn apply(
    state: &mut State,
    at: At,
    id: String,
    answer: OfferAnswer,
    by: &Seen,
) -> Result<(), Refusal> {
    let action = if answer.declined.is_some() { "decline_offer" } else { "take_offer" };
    let (entry, name) = (audit_entry(by, action, &id)?, &answer.name);
    let before = state.city.answers.get(&id);
    if let Some(reason) = &answer.declined {
        check_text("a reason", reason)?;
        let taken = before.filter(|it| it.declined.is_none()).and_then(|it| state_of(state, it));
        if let Some(now) =
            taken.filter(|it| !["withdrawn", "retired", "refused", "replaced"].contains(it))
        {
            let why = format!("{name} was taken and is {now}: withdraw, retire or remove it first");
            return Err(Refusal::precondition(why));
        }
    } else if state_of(state, &answer).is_none() {
        return Err(Refusal::precondition(format!("push or install {name} first")));
    }
    if before.is_none() && state.city.answers.len() >= ANSWERS_MAX {
        return Err(Refusal::exhausted(format!("a district answers at most {ANSWERS_MAX} offers")));
    }
    let entry = Seen { detail: format!("{name} {}", answer.version), ..entry };
    state.city.answers.insert(id, answer);
    state.access.note(at, vec![entry], &mut state.changes)
}

pub fn offer_standings(state: &State) -> Vec<OfferStanding> {
    let standing = |(id, answer): (&String, &OfferAnswer)| {
        let state = match answer.declined {
            Some(_) => "declined",
            None => state_of(state, answer).unwrap_or("removed"),
        };
        let reason = answer.declined.clone().unwrap_or_default();
        OfferStanding { offer: id.clone(), state: state.to_owned(), reason }
    };
    state.city.answers.iter().map(standing).collect()
}
