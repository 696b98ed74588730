//! The node's clock against the cluster's time, and that against the log's.

use super::facts::{Facts, SECOND_US};
use proto::hearth::Finding;
use schema::Zone;
use schema::calendar::{HOUR_US, SetBack};

pub(super) fn of_node(facts: &Facts) -> Finding {
    const ADVICE: &str = "Check the machine's time service (timedatectl). If all nodes say this, their clocks have stepped together: see the manual's page on event time.";
    if facts.clock_off_us == 0 {
        return Finding::ok("clock", "agrees with the cluster's time");
    }
    let way = if facts.clock_off_us > 0 { "behind" } else { "ahead of" };
    let seconds = facts.clock_off_us.abs() / SECOND_US;
    Finding::warning("clock", format!("the clock is {seconds} s {way} the cluster's time"), ADVICE)
}

/// A log that is ahead, or was within the last hour.
pub(super) fn of_log(facts: &Facts, zone: &Zone) -> Option<Finding> {
    if let Some(ahead_us) = facts.log_ahead_us {
        let summary = format!(
            "the log's time is {} s ahead of the clocks, so timers stand still",
            ahead_us / SECOND_US
        );
        let advice = "Set the clocks right, and finish an upgrade that is under way. The leader then sets the log's time back.";
        return Some(Finding::problem("clock", summary, advice));
    }
    let SetBack { from_us, to_us } =
        facts.set_back.filter(|it| facts.now_us - it.to_us < HOUR_US)?;
    let summary = format!(
        "the log's time was {} s ahead of the clocks, and was set back at {}",
        (from_us - to_us) / SECOND_US,
        zone.text(to_us - to_us % SECOND_US)
    );
    let advice = "Mend the time service, and check what happened meanwhile: see the manual's page on event time. This ends after an hour.";
    Some(Finding::problem("clock", summary, advice))
}
