//! Events whose sender waits for their own score: the row of features is captured before any later event counts.

use crate::ingest_bytes::Batch;
use crate::{IngestCounts, Reply, State};
use schema::{At, Refusal};
use scores::{Capture, CapturedRow};

/// A retry stores no event, and so leaves the first capture as it is.
pub(crate) fn ingest(state: &mut State, at: At, events: &[u8], capture: Capture) -> Reply {
    let commands = [events];
    let batch = Batch::of(&commands, usize::MAX).unwrap_or_default();
    let Some(reply) = state.ingest_events(at, &batch.events, &batch.ends).pop() else {
        return Reply::Refused(Refusal::Invalid("the command has no events".to_owned()));
    };
    if IngestCounts::of(&reply).is_some_and(|counts| counts.accepted > 0)
        && let Some(row) = CapturedRow::read(&*state, capture, &batch.events)
    {
        state.captures.insert(row);
    }
    reply
}
