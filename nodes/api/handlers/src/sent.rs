//! Checks what staff send, and commits it.

use authorization::Api;
use authorization::api::carry_out;
use authorization::caller::current;
use schema::text::shared;
use state::{Command, DeskStep, Reply};
use tonic::{Code, Status};

const ID_BYTES_MAX: usize = 64;
const ACTOR_BYTES_MAX: usize = 128;

/// An id that the sender has made, by which a repeat is recognised.
pub fn id(field: &str, text: &str) -> Result<String, Status> {
    if text.is_empty() || text.len() > ID_BYTES_MAX || text.contains(char::is_control) {
        return Err(Status::invalid_argument(format!(
            "{field} needs 1 to {ID_BYTES_MAX} printable bytes, such as a UUID"
        )));
    }
    Ok(text.to_owned())
}

/// A free text within its limit.
pub fn text(field: &str, text: &str, bytes_max: usize) -> Result<String, Status> {
    if text.len() > bytes_max {
        let why = shared::text_too_long(field, bytes_max, text.len());
        return Err(proto::status(Code::InvalidArgument, why));
    }
    Ok(text.trim().to_owned())
}

pub fn actor(named: &str) -> Result<String, Status> {
    let caller = current();
    let actor = caller.acts_as(&schema::identity::scrub(&text("actor", named, ACTOR_BYTES_MAX)?));
    Ok(if actor.is_empty() { caller.name.clone() } else { actor })
}

pub fn unknown_word(field: &str, word: &str, words: &[&str]) -> Status {
    Status::invalid_argument(format!("unknown {field} \"{word:.64}\": one of {}", words.join(", ")))
}

/// Returns when this node has applied the step.
pub async fn commit(api: &Api, step: DeskStep) -> Result<(u64, Reply), Status> {
    carry_out(api, &Command::StepDesk(Box::new(step))).await
}
