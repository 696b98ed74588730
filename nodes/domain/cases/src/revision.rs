//! Refuses a step that was decided on an older state of its case. The revision of a case is the number of lines in its
//! history. Calls, receipts, notices and reminders add lines too, but change nothing that a step relies on.

use crate::new_alarm::is_new_alarm;
use crate::{Action, Alert, Call, CaseStep, MACHINE, Transition, Work, refusal_texts};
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
            let is_news = Call::of(line).is_none() && !line.is_step(Action::Inform);
            return (is_news && line.actor != actor).then_some(Self::Colleague);
        }
        if ["severity_raised", "kind_replaced"].iter().any(|it| line.contains(it, " from now on")) {
            return Some(Self::Graver);
        }
        let is_new_round = line.from != line.to && line.to == Work::New.as_str();
        (is_new_round || is_new_alarm(line)).then_some(Self::NewAlarm)
    }

    fn refusal(self, alert: &Alert) -> Refusal {
        let id = &alert.alert_id;
        Refusal::precondition(match self {
            Self::Unknown => refusal_texts::case_changed(id),
            Self::Colleague => refusal_texts::case_with_colleague(id),
            Self::Graver => refusal_texts::case_graver(id),
            Self::NewAlarm => refusal_texts::case_alarmed_again(id),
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
pub(crate) fn check_is_current(alert: &Alert, step: &CaseStep) -> Result<(), Refusal> {
    let id = &alert.alert_id;
    if let Some(seen) = step.revision {
        check_revision(alert, &step.actor, seen)?;
    }
    if hides_new_alarm(alert, step.action) {
        return Err(Refusal::precondition(refusal_texts::new_alarm_unacknowledged(id)));
    }
    // Whoever has the case knows that it is taken, so their `ack` can only mean the new alarm. Anybody else may be
    // answering the first one.
    let has_case = [alert.assignee.as_str(), alert.followed_by()].contains(&step.actor.as_str());
    if step.action == Action::Ack
        && alert.new_alarm_us().is_some()
        && step.revision.is_none()
        && !has_case
    {
        return Err(Refusal::precondition(refusal_texts::revision_required(id)));
    }
    Ok(())
}
