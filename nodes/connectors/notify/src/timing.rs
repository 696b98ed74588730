//! Adds an attempt to deliver a notice to the metrics and to the trace of its event.

use cases::Notice;
use metrics::{Origin, Stage};
use replica::Replica;

pub(crate) struct Timing {
    pub(crate) ended_us: i64,
    pub(crate) attempt: u32,
    pub(crate) is_delivered: bool,
}

impl Timing {
    pub(crate) fn record(self, replica: &Replica, channel: &str, notice: &Notice) {
        let Self { ended_us, attempt, is_delivered } = self;
        let Some(index) = raised_at_index(&notice.alert_id) else { return };
        let about = [&notice.resident_key, &notice.dwelling_id].into_iter().chain(&notice.devices);
        let about: Vec<&str> = about.map(String::as_str).collect();
        let pipeline = replica.machine().pipeline();
        let origin = pipeline.cause(Origin { index, time_us: notice.raised_us }, &about);
        if is_delivered && notice.what == "raised" {
            pipeline.notified(origin, ended_us);
        }
        let stage = Stage::Notice { channel: channel.to_owned(), attempt, is_delivered };
        pipeline.span(origin.index, notice.at_us, ended_us, stage);
    }
}

/// The id of a case is `a`, the index of the entry that raised it, `-` and a running number.
fn raised_at_index(alert_id: &str) -> Option<u64> {
    alert_id.strip_prefix('a')?.split_once('-')?.0.parse().ok()
}
