//! What a rule asks for. It is put into words at each finding: a plan outlives an upgrade, so a text made with the
//! plan could have another form on each node.

use crate::messages;
use crate::set::AlertRule;
use schema::Text;

#[derive(Clone, Debug)]
pub enum Description {
    Single(Box<AlertRule>),
    DeviceAlarm { kind: String },
    Together { need: usize, kinds: String, within_s: u32 },
}

impl Description {
    pub fn text(&self) -> Text {
        match self {
            Self::Single(rule) => of_single(rule),
            Self::DeviceAlarm { kind } => messages::own_device_alarm(kind),
            Self::Together { need, kinds, within_s } => {
                messages::readings_together(*need, kinds, *within_s)
            }
        }
    }
}

fn of_single(rule: &AlertRule) -> Text {
    let (count, reading) = (rule.count.max(1), reading(&rule.kind, rule.below, rule.threshold));
    if rule.of > 0 {
        messages::readings_out_of(count, rule.of, reading)
    } else if rule.for_s > 0 {
        messages::reading_lasts(reading, rule.for_s)
    } else if let Some(slope) = rule.slope_per_min {
        messages::reading_changes(reading, slope)
    } else if count > 1 {
        messages::readings_within(count, reading, rule.within_s)
    } else if is_signal(rule) {
        messages::one_signal(&rule.kind, rule.within_s)
    } else {
        messages::one_reading(reading, rule.within_s)
    }
}

/// Whether the rule waits for a button or a detector to say 1.
fn is_signal(rule: &AlertRule) -> bool {
    use schema::Kind::{Alarm, Fall, Help, Smoke, Sos, Tamper};
    matches!(rule.kind.parse::<schema::Kind>(), Ok(Sos | Help | Fall | Smoke | Tamper | Alarm(_)))
        && !rule.below
        && rule.threshold.total_cmp(&1.0).is_eq()
}

pub(super) fn reading(kind: &str, below: bool, threshold: f64) -> Text {
    if below {
        messages::reading_at_or_under(kind, threshold)
    } else {
        messages::reading_at_or_over(kind, threshold)
    }
}
