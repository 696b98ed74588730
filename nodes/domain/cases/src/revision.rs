//! Refuses a step that was decided on an older state of its case. The revision of a case is the number of lines in its
//! history. Calls, receipts, notices and reminders add lines too, but change nothing that a step relies on.

use crate::graver::FROM_NOW_ON;
use crate::new_alarm::is_new_alarm;
use crate::{Action, Alert, Call, CaseStep, MACHINE, Transition, Work};
use schema::Refusal;

/// Why a step has to be decided again. The gravest comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Change {
    /// The lines since that revision are no longer kept, or the case never had it.
    Unknown,
    Colleague,
    Graver,
    NewAlarm,
}

impl Change {
    fn of(line: &Transition, actor: &str) -> Option<Self> {
        if line.actor_role != MACHINE.role {
            let is_news = Call::of(line).is_none() && !line.reason.starts_with("inform");
            return (is_news && line.actor != actor).then_some(Self::Colleague);
        }
        if line.reason.contains(FROM_NOW_ON) {
            return Some(Self::Graver);
        }
        let is_new_round = line.from != line.to && line.to == Work::New.as_str();
        (is_new_round || is_new_alarm(line)).then_some(Self::NewAlarm)
    }

    fn refusal(self, alert: &Alert) -> Refusal {
        let id = &alert.alert_id;
        Refusal::Precondition(match self {
            Self::Unknown => format!("alert {id} has changed since you saw it: look at it again"),
            Self::Colleague => {
                format!("a colleague has acted on alert {id} since you saw it: look at it again")
            }
            Self::Graver => {
                format!("alert {id} has become graver since you saw it: look at it again")
            }
            Self::NewAlarm => {
                format!("alert {id} has had a new alarm since you saw it: look at it again")
            }
        })
    }
}

/// Whether a line of the machine outdates everybody's steps.
pub(crate) fn outdates(line: &Transition) -> bool {
    line.actor_role == MACHINE.role && Change::of(line, "").is_some()
}

/// Refuses a step if the case has changed, other than by `actor`, since the revision `seen`.
pub fn check_revision(alert: &Alert, actor: &str, seen: u32) -> Result<(), Refusal> {
    let count = alert.transitions.checked_sub(seen).map_or(usize::MAX, |it| it as usize);
    let unseen = alert.history.iter().rev().take(count);
    let unknown = (count > alert.history.len()).then_some(Change::Unknown);
    let change = unseen.filter_map(|line| Change::of(line, actor)).max().or(unknown);
    change.map_or(Ok(()), |it| Err(it.refusal(alert)))
}

/// Whether a step would end the ringing of a new alarm that nobody has acknowledged.
pub(crate) fn hides_new_alarm(alert: &Alert, action: Action) -> bool {
    matches!(action, Action::Feedback | Action::Silence | Action::Merge)
        && alert.new_alarm_us().is_some()
}

/// Refuses a step that relies on an older state, or that passes over a new alarm.
pub(crate) fn check_is_current(
    alert: &Alert,
    step: &CaseStep,
    seen: Option<u32>,
) -> Result<(), Refusal> {
    let id = &alert.alert_id;
    if let Some(seen) = seen {
        check_revision(alert, &step.actor, seen)?;
    }
    if hides_new_alarm(alert, step.action) {
        return Err(Refusal::Precondition(format!(
            "alert {id} has a new alarm that nobody has acknowledged: look at it, and ack it first"
        )));
    }
    // Whoever has the case knows that it is taken, so their `ack` can only mean the new alarm. Anybody else may be
    // answering the first one.
    let has_case = [alert.assignee.as_str(), alert.followed_by()].contains(&step.actor.as_str());
    if step.action == Action::Ack && alert.new_alarm_us().is_some() && seen.is_none() && !has_case {
        return Err(Refusal::Precondition(format!(
            "alert {id} is with a colleague and has a new alarm: look at it, and name its revision (--revision) to ack it"
        )));
    }
    Ok(())
}
