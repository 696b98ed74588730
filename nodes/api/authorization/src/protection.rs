//! The only way from a call into the log for a command that can uncover a danger.

use crate::Api;
use crate::write_scope::commit_reviewed;
use proto::hearth::Uncovered;
use state::protection::{Cover, Means, Remembered};
use state::{Command, Reply};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// It needs the models, the sources and the channels, so the server provides it.
pub trait Reviewer: Send + Sync {
    /// The covers that a command would take away.
    fn lost_by(&self, command: &Command) -> Vec<Cover>;
}

/// A command, and what it uncovers. The node must have caught up with the log before.
#[derive(Debug)]
pub struct Reviewed {
    command: Command,
    lost: Vec<Cover>,
}

impl Reviewed {
    pub fn new(api: &Api, command: Command) -> Result<Self, Status> {
        let reviewer = api.reviewer.get().and_then(std::sync::Weak::upgrade);
        let reviewer = reviewer.ok_or_else(|| Status::unavailable("this node stops"))?;
        Ok(Self { lost: reviewer.lost_by(&command), command })
    }

    pub fn uncovered(&self) -> Vec<Uncovered> {
        describe(&self.lost.iter().map(|it| (it.clone(), None)).collect())
    }

    /// Whether the call ends here, so that its caller can ask a person.
    pub fn must_ask(&self, ask_first: bool) -> bool {
        ask_first && !self.lost.is_empty()
    }

    /// Returns when this node has applied the command.
    pub async fn commit(&self, api: &Api) -> Result<(u64, Reply), Status> {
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
            Means::Channel if lost.is_empty() => format!("{danger}: no channel reaches everybody"),
            Means::Channel => format!("{danger}: no channel reaches {list}"),
        };
        let (acknowledged_by, acknowledged_us) =
            acknowledgement.clone().map(|it| (it.actor, it.at_us)).unwrap_or_default();
        let (danger, means) = (danger.clone(), means.as_str().to_owned());
        Uncovered { danger, means, lost, summary, acknowledged_by, acknowledged_us }
    });
    messages.collect()
}
