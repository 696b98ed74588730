//! What has protected residents against which danger, so that its loss is noticed whatever has caused it.

mod coverage;
mod undo;

pub use coverage::{Coverage, Delivered, rules_after, serving_after};
pub use undo::Undo;

use crate::{Command, DeskStep, State};
use imbl::OrdMap;
use schema::regions::region_prefix;
use schema::{At, words};
use serde::{Deserialize, Serialize};

/// Covers that are remembered. Acknowledged ones give way to new ones.
const REMEMBERED_MAX: usize = 4_096;
/// In the place of a danger, for a source that may deliver any kind of event.
const ANY_ALARM: &str = "any_alarm";

words! { Means { Rule "rule", Model "model", Source "source", Channel "channel", Device "device" } }

/// One way in which a danger is noticed or reported.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cover {
    pub danger: String,
    pub means: Means,
    /// What it is limited to: a rule's event kinds and time, a model's or a source's name, a channel's role and region.
    /// For devices it is their number.
    pub limits: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Acknowledgement {
    pub actor: String,
    pub at_us: i64,
}

/// Every cover that was in force, and who has accepted its loss.
pub type Remembered = OrdMap<Cover, Option<Acknowledgement>>;

impl Cover {
    /// Whether this does all that the other does. Any model may replace another.
    pub fn includes(&self, other: &Self) -> bool {
        let is_within = |wide: &String, narrow: &String| {
            wide == narrow
                || (wide == "not_out_of_bed" && narrow == "in_bed")
                || (self.means == Means::Channel && narrow.starts_with(region_prefix(wide)))
        };
        self.means == other.means
            && (self.danger == other.danger || self.danger == ANY_ALARM)
            && (self.means == Means::Model
                || self.limits.iter().all(|wide| other.limits.iter().any(|it| is_within(wide, it))))
    }
}

/// Whether a command can take a cover away, so that a call must have it reviewed.
pub fn can_uncover(command: &Command) -> bool {
    match command {
        Command::Once { command, .. } => can_uncover(command),
        Command::StepDesk(step) => matches!(**step, DeskStep::SetChannel { .. }),
        Command::StepImport(step) => step.undoes().is_some(),
        Command::PushRules(_) | Command::StepModel(_) | Command::SetSender { .. } => true,
        _ => false,
    }
}

/// The command that remembers these covers as being in force, unless it would change nothing.
pub fn note(state: &State, covers: impl IntoIterator<Item = Cover>) -> Option<Command> {
    let known = &state.desk.covers;
    let space = REMEMBERED_MAX.saturating_sub(known.values().filter(|it| it.is_none()).count());
    // The registers have the history of devices.
    let new =
        covers.into_iter().filter(|it| it.means != Means::Device && known.get(it) != Some(&None));
    let new: Vec<Cover> = new.take(space).collect();
    (state.level.is_writable() && !new.is_empty()).then_some(Command::NoteCovered(new))
}

pub(crate) fn remember(state: &mut State, at: At, covers: Vec<Cover>, actor: Option<String>) {
    let known = &mut state.desk.covers;
    let acknowledgement = actor.map(|actor| Acknowledgement { actor, at_us: at.time_us });
    for cover in covers {
        if known.len() >= REMEMBERED_MAX && !known.contains_key(&cover) {
            let acknowledged = known.iter().find(|it| it.1.is_some()).map(|it| it.0.clone());
            let Some(acknowledged) = acknowledged else { continue };
            known.remove(&acknowledged);
        }
        known.insert(cover, acknowledgement.clone());
    }
}
