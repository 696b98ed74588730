//! Alert rules with short deadlines.

use rules::{AlertRule, Rules};
use schema::{Deadlines, Severity};

/// Deadlines of so many seconds, told to the family first.
pub(crate) fn deadlines_of(seconds: u32) -> Rules {
    let deadlines =
        Deadlines { ack_s: seconds, dispatch_s: seconds, arrive_s: seconds, feedback_s: seconds };
    let rule = |kind: &str, alert: &str, count| {
        AlertRule::counting((kind, alert), 1.0, (count, 600), (Severity::Major, 1))
    };
    Rules {
        version: 2,
        critical: deadlines,
        major: deadlines,
        minor: deadlines,
        alerts: vec![rule("gas", "draught", 3), rule("pressure", "probe", 1)],
        ..Rules::bare()
    }
}
