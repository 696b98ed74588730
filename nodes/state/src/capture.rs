//! Events whose sender waits for their own score: the row of features is captured before any later event counts.

use crate::ingest_bytes::Batch;
use crate::{Command, IngestCounts, Reply, State};
use schema::{At, Refusal};
use scores::{Capture, CapturedRow, ServedScore};

/// A retry stores no event, and so leaves the first capture as it is.
pub(crate) fn ingest(state: &mut State, at: At, events: &[u8], capture: Capture) -> Reply {
    let commands = [events];
    let batch = Batch::of(&commands, usize::MAX).unwrap_or_default();
    let Some(reply) = state.ingest_events(at, &batch.events, &batch.ends).pop() else {
        return Reply::Refused(Refusal::invalid("the command has no events"));
    };
    if IngestCounts::of(&reply).is_some_and(|counts| counts.accepted > 0)
        && let Some(row) = CapturedRow::read(&*state, capture, &batch.events)
    {
        state.captures.insert(row);
    }
    reply
}

/// Releases the unlogged rows that a command settles. It must see the command before an erasure takes rows out of it.
pub(crate) fn before_command(state: &mut State, command: &Command) {
    let release = |capture| state.captures.unlogged.remove(capture);
    match command {
        Command::RecordServed(scores) => {
            scores.iter().filter_map(ServedScore::capture).for_each(release);
        }
        Command::ReleaseCaptures(captures) => captures.iter().copied().for_each(release),
        _ => {}
    }
}
