//! A district's part in its city: how publishing stands, handovers of residents, and answers to the city's offers.

mod offers;
mod transfers;

pub use offers::{OfferAnswer, OfferKind, OfferStanding, offer_standings};
pub use transfers::{Arrival, Placement, Stage, Transfer, TransferStep, Transfers};
pub use transfers::{check_may_leave, check_no_open_case};

use crate::State;
use access::Seen;
use imbl::OrdMap;
use schema::{At, Refusal};
use serde::{Deserialize, Serialize};

/// The file in a district's folder of the bucket that lists its [`OfferStanding`]s.
pub const STANDINGS: &str = "offers.json";
/// Of a note or a reason.
pub const TEXT_CHARS_MAX: usize = 200;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct City {
    pub publishing: Publishing,
    pub transfers: Transfers,
    /// By district: why messages cannot be exchanged with it.
    pub problems: OrdMap<String, String>,
    /// By the id of the offer.
    answers: OrdMap<String, OfferAnswer>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publishing {
    /// The latest entry that asked for a publication.
    pub requested: u64,
    /// What `requested` was when the last finished attempt began.
    pub attempted: u64,
    /// Why that attempt failed.
    pub error: Option<String>,
    pub last: Option<Publication>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Publication {
    pub log_index: u64,
    pub published_us: i64,
    pub new_files: u64,
    pub new_bytes: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CityStep {
    RequestPublication,
    RecordPublication { attempted: u64, outcome: Result<Publication, String> },
    RecordProblem { peer: String, problem: Option<String> },
    Transfer { id: String, step: TransferStep },
    Answer { id: String, answer: OfferAnswer },
}

fn check_text(what: &str, text: &str) -> Result<(), Refusal> {
    if text.chars().count() > TEXT_CHARS_MAX || text.contains(char::is_control) {
        let limit = format!("{what} is one line of at most {TEXT_CHARS_MAX} characters");
        return Err(Refusal::invalid(limit));
    }
    Ok(())
}

pub(crate) fn apply(state: &mut State, at: At, step: CityStep, by: &Seen) -> Result<(), Refusal> {
    let City { publishing, problems, .. } = &mut state.city;
    match step {
        CityStep::RequestPublication => publishing.requested = at.index,
        CityStep::RecordPublication { attempted, outcome } => {
            if attempted >= publishing.attempted {
                publishing.last = outcome.as_ref().ok().copied().or(publishing.last);
                (publishing.attempted, publishing.error) = (attempted, outcome.err());
            }
        }
        CityStep::RecordProblem { peer, problem: Some(problem) } => {
            problems.insert(peer, problem);
        }
        CityStep::RecordProblem { peer, problem: None } => {
            problems.remove(&peer);
        }
        CityStep::Transfer { id, step } => transfers::apply(state, at, &id, step, by)?,
        CityStep::Answer { id, answer } => offers::apply(state, at, id, answer, by)?,
    }
    Ok(())
}

/// The audit entry of a step. It is checked before anything changes.
fn audit_entry(by: &Seen, action: &str, id: &str) -> Result<Seen, Refusal> {
    let entry = Seen { action: action.to_owned(), object: id.to_owned(), ..by.clone() };
    entry.check().map(|()| entry)
}
