//! The outbox as Prometheus text.

use crate::Notifier;
use metrics::Scrape;
use std::sync::atomic::Ordering;

pub fn expose(notifier: &Notifier, scrape: &mut Scrape) {
    let current = super::notices_go(notifier);
    for way in super::WAYS {
        scrape.integer("hearth_notices_go", &[way], u64::from(way == current));
    }
    for channel in notifier.channels.all() {
        for (outcome, count) in [("sent", &channel.sent), ("failed", &channel.failed)] {
            scrape.integer(
                "hearth_channel_attempts_total",
                &[&channel.name, outcome],
                count.load(Ordering::Relaxed),
            );
        }
    }
    let now_us = notifier.replica.raft().now_us();
    let state = notifier.replica.machine().read();
    let outbox = &state.cases().casework.outbox;
    let age_s = outbox.oldest_us().map_or(0, |since_us| (now_us - since_us).max(0) / 1_000_000);
    scrape.integer("hearth_notices_waiting", &[], outbox.len() as u64);
    scrape.integer("hearth_notices_oldest_seconds", &[], age_s as u64);
    scrape.integer("hearth_notice_failures_total", &[], outbox.failures);
    for (outcome, count) in [
        ("delivered", outbox.delivered),
        ("dead", outbox.dead),
        ("withdrawn", outbox.withdrawn),
        ("refused", outbox.refused),
    ] {
        scrape.integer("hearth_notices_settled_total", &[outcome], count);
    }
}
