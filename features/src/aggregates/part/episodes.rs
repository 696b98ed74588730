//! Runs of positive readings. A late reading can extend or join runs but never split one, so their ends suffice.

use super::{TilePart, put_start, take_start};
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;
use schema::calendar::MINUTE_US;
use schema::varint;

/// A positive reading up to this long after the previous one belongs to the same episode.
pub const EPISODE_GAP_US: i64 = 15 * MINUTE_US;

/// The times of an episode's first and last reading.
pub(crate) type Span = (i64, i64);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Episodes {
    start_min: i64,
    /// The oldest first.
    pub(crate) spans: Vec<Span>,
}

/// Sorts spans, and joins those that are one episode.
pub(crate) fn join_spans(spans: impl Iterator<Item = Span>) -> Vec<Span> {
    let mut spans: Vec<Span> = spans.collect();
    spans.sort_unstable();
    spans.dedup_by(|next, open| {
        let continues = next.0.saturating_sub(open.1) <= EPISODE_GAP_US;
        if continues {
            open.1 = open.1.max(next.1);
        }
        continues
    });
    spans
}

impl TilePart for Episodes {
    type Newer = i64;

    fn newer(&self) -> i64 {
        self.start_min
    }

    fn of_one(start_min: i64, _: Window, Reading { at_us, value }: Reading) -> Self {
        Self { start_min, spans: (value > 0).then_some((at_us, at_us)).into_iter().collect() }
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        self.spans = join_spans(self.spans.iter().chain(&other.spans).copied());
    }

    fn put(&self, out: &mut Vec<u8>, newer: Option<i64>) {
        put_start(out, newer, self.start_min);
        varint::put_u64(out, self.spans.len() as u64);
        let mut before_us = self.start_min * MINUTE_US;
        for (first_us, last_us) in &self.spans {
            varint::put_u64(out, first_us.abs_diff(before_us));
            varint::put_u64(out, last_us.abs_diff(*first_us));
            before_us = *last_us;
        }
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<Self> {
        let start_min = take_start(bytes, at, newer)?;
        let (mut spans, mut last_us) = (Vec::new(), start_min.checked_mul(MINUTE_US)?);
        for _ in 0..varint::take_u64(bytes, at)? {
            let first_us = last_us.checked_add_unsigned(varint::take_u64(bytes, at)?)?;
            last_us = first_us.checked_add_unsigned(varint::take_u64(bytes, at)?)?;
            spans.push((first_us, last_us));
        }
        Some(Self { start_min, spans })
    }
}
