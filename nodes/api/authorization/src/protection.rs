//! The only way from a call into the log for a command that can uncover a danger.

use crate::Api;
use crate::messages;
use crate::write_scope::commit_reviewed;
use proto::ErrorCode;
use proto::hearth::Uncovered;
use state::protection::{Cover, Means, Remembered};
use state::{Command, Reply};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// Stands for `accept_uncovered` in the protocols whose messages have no such field.
pub const ACCEPT_HEADER: &str = "hearth-accept-uncovered";
/// The losses that a refusal names.
const NAMED_MAX: usize = 16;

/// It needs the models, the sources and the channels, so the server provides it.
pub trait Reviewer: Send + Sync {
    /// The covers that a command would take away.
    fn lost_by(&self, command: &Command) -> Vec<Cover>;
}

/// What a request says about the dangers that its change uncovers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consent {
    /// Such a change is refused.
    Missing,
    /// It is not made, and the response names the dangers.
    AskFirst,
    Given,
}

impl Consent {
    pub fn new(ask_first: bool, accept_uncovered: bool) -> Self {
        match (ask_first, accept_uncovered) {
            (true, _) => Self::AskFirst,
            (false, true) => Self::Given,
            (false, false) => Self::Missing,
        }
    }
}

/// A command, and what it uncovers. The node must have caught up with the log before.
#[derive(Debug)]
pub struct Reviewed {
    command: Command,
    lost: Vec<Cover>,
    consent: Consent,
}

impl Reviewed {
    /// Refuses a command that uncovers a danger, unless the caller accepts that or only asks.
    pub fn new(api: &Api, command: Command, consent: Consent) -> Result<Self, Status> {
        let reviewer = api.reviewer.get().and_then(std::sync::Weak::upgrade);
        let reviewer = reviewer.ok_or_else(|| Status::unavailable("this node stops"))?;
        let change = Self { lost: reviewer.lost_by(&command), command, consent };
        if consent == Consent::Missing {
            change.require_consent()?;
        }
        Ok(change)
    }

    pub fn uncovered(&self) -> Vec<Uncovered> {
        describe(&self.lost.iter().map(|it| (it.clone(), None)).collect())
    }

    /// Whether the call ends here, so that its caller can ask a person.
    pub fn must_ask(&self) -> bool {
        self.consent != Consent::Given && !self.lost.is_empty()
    }

    fn require_consent(&self) -> Result<(), Status> {
        if self.must_ask() { Err(would_uncover(&self.uncovered())) } else { Ok(()) }
    }

    /// Returns when this node has applied the command.
    pub async fn commit(&self, api: &Api) -> Result<(u64, Reply), Status> {
        self.require_consent()?;
        // An undo is dear to review, and waits for other imports by itself.
        let is_undo = matches!(self.command, Command::StepImport(_));
        let _turn = if is_undo { None } else { Some(api.reviewed_change.lock().await) };
        if self.consent != Consent::Given && !is_undo {
            Self::new(api, self.command.clone(), Consent::Missing)?;
        }
        // The leader may not have noted a cover that is a moment old. A failure must not keep a model from stopping.
        let note = state::protection::note(&api.replica.machine().read(), self.lost.clone());
        if let Some(note) = note
            && let Err(error) = api.commit(&note).await
        {
            tracing::warn!(%error, "the covers that a change takes away were not noted");
        }
        let (index, reply) = commit_reviewed(&api.replica, &self.command).await?;
        let applied = api.replica.raft().wait_applied(index, crate::reading::APPLY_WITHIN).await;
        applied.map_err(|error| crate::status::from_raft(&error))?;
        Ok((index, reply))
    }
}

/// The refusal of a change that nobody has said yes to.
pub fn would_uncover(all: &[Uncovered]) -> Status {
    let mut named: Vec<String> =
        all.iter().take(NAMED_MAX).map(|it| format!("{:.120}", it.summary)).collect();
    named.extend((all.len() > NAMED_MAX).then(|| format!("{} more", all.len() - NAMED_MAX)));
    ErrorCode::WouldUncover.status(messages::change_would_uncover(named.join("; "), ACCEPT_HEADER))
}

/// One message for each danger, means and acknowledgement.
pub fn describe(missing: &Remembered) -> Vec<Uncovered> {
    let mut groups: BTreeMap<_, Vec<&Cover>> = BTreeMap::new();
    for (cover, acknowledgement) in missing {
        groups.entry((&cover.danger, cover.means, acknowledgement)).or_default().push(cover);
    }
    let messages = groups.into_iter().map(|((danger, means, acknowledgement), covers)| {
        let is_part =
            |it: &Cover| covers.iter().any(|wide| wide.includes(it) && !it.includes(wide));
        let widest = covers.iter().filter(|it| !is_part(it) && !it.limits.is_empty());
        let lost: BTreeSet<String> = widest.map(|it| it.limits.join("+")).collect();
        let lost = Vec::from_iter(lost);
        let list = lost.join(", ");
        let summary = match means {
            Means::Rule => format!("{danger}: no rule opens a case from {list}"),
            Means::Model => format!("{danger}: no model opens a case in place of {list}"),
            Means::Source => format!("{danger}: nothing of it arrives from source {list}"),
            Means::Device => {
                format!("{danger}: {list} of its devices are removed, or lose their place or kind")
            }
            Means::Channel if lost.is_empty() => format!("{danger}: no channel reaches everybody"),
            Means::Channel => format!("{danger}: no channel reaches {list}"),
        };
        let (acknowledged_by, acknowledged_us) =
            acknowledgement.clone().map_or_default(|it| (it.actor, it.at_us));
        let (danger, means) = (danger.clone(), means.as_str().to_owned());
        Uncovered { danger, means, lost, summary, acknowledged_by, acknowledged_us }
    });
    messages.collect()
}
