//! Models with `[confirm]`: which windows of a watch are scored, and what silence, a cancel and a wrong clock do.
//!
//! Only the deadlines are local to the leader. A new one finds a suspicion by the stored score, and waits again.

use super::policy::Causes;
use super::schedule::{Due, Schedule};
use features::{
    Cancel, Delivery, FeatureRows, FeatureView, HistoryMark, Payload, SampleStream, Sequence,
};
use models::{Confirm, Manifest};
use schema::Text;
use schema::calendar::MINUTE_US;
use schema::event::CLOCK_AHEAD_US;
use schema::text::shared::{device_clock_says, doubtful};
use scores::Finding;
use scores::ScoringState;
use std::num::NonZeroI64;

/// An old window is history, and not from a wrong clock, if samples that are so much later came with it.
const HISTORY_APART_US: i64 = 10 * MINUTE_US;
/// A device that breaks off more recordings at once gets its case from the first ones.
const SUSPICIONS_MAX: usize = 8;
/// A wearer who presses the button a few times does not make so many equal gaps.
const PERIODIC_GAPS_MIN: usize = 3;

/// A recording that ends in a suspected window.
#[derive(Clone, Copy, Debug)]
pub(super) struct Suspicion {
    end_us: i64,
    deadline_us: i64,
    /// A clock that is corrected during the wait does not turn the impact into history.
    timing: Timing,
}

/// What came after a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sequel {
    Samples,
    NothingYet,
    Silence,
    Cancel,
}

/// Whether a window may open a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Timing {
    Live,
    WrongClock { received_us: i64 },
    History,
}

/// A window that is to be scored.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    pub end_us: i64,
    sequel: Sequel,
    timing: Timing,
    /// The time of the last cancel before its end.
    cancelled_us: Option<i64>,
}

#[derive(Debug)]
pub(super) struct Confirmation {
    rule: Confirm,
    /// The first threshold of `[alert]`, and the one that opens a case in any event.
    alert_score: f64,
    ring_score: f64,
    feature: usize,
    sequence: Sequence,
    /// The features that are sequences of other readings, such as air pressure.
    others: Vec<(usize, Sequence)>,
}

impl Confirmation {
    pub(super) fn of(view: &FeatureView, manifest: &Manifest) -> Option<Self> {
        let (rule, alert) = (manifest.confirm?, manifest.alert.as_ref()?);
        let (alert_score, ring_score) = (alert.first_score(), alert.min_score);
        let (feature, sequence) = Confirm::sequence_of(view)?;
        let is_other = |(at, _): &&(usize, Sequence)| *at != feature && *at < view.features().len();
        let others = view.sequences().iter().filter(is_other).cloned().collect();
        Some(Self { rule, alert_score, ring_score, feature, sequence, others })
    }

    fn is_suspected(&self, score: f64) -> bool {
        (self.rule.suspected_score..self.alert_score).contains(&score)
    }

    /// The windows to score: those whose silence has lasted, then the new `ends` unless the watch is at rest.
    pub(super) fn windows(
        &self,
        state: &dyn ScoringState,
        ends: &[i64],
        previous: Option<f64>,
        due: &mut Due,
        schedule: &mut Schedule,
    ) -> Vec<Window> {
        let waiting = schedule.suspicions.remove(&due.key).unwrap_or_default();
        let Some(stream) = state.features().sample_stream(&due.key) else { return Vec::new() };
        let window = |end_us| self.window(state, stream, end_us);
        // Another sequence may be ahead of the acceleration, and then ends no window.
        let is_sampled =
            |end_us: &i64| self.others.is_empty() || stream.delivery(*end_us).is_some();
        let ends: Vec<i64> = ends.iter().copied().filter(is_sampled).collect();
        let mut windows = Vec::new();
        for suspicion in &waiting {
            let last = window(suspicion.end_us).filter(|it| it.sequel == Sequel::NothingYet);
            // A late packet has the window scored again, and the new score counts.
            let Some(last) = last.filter(|it| !ends.contains(&it.end_us)) else { continue };
            if state.clock_us() < suspicion.deadline_us {
                wait(*suspicion, due, schedule);
            } else {
                windows.push(Window { sequel: Sequel::Silence, timing: suspicion.timing, ..last });
            }
        }
        // Another version may have judged the last window by another threshold.
        if previous.is_none()
            && due.tracked.quiet_until_us.is_some()
            && let Some(tracked) = schedule.track(due)
        {
            tracked.quiet_until_us = None;
        }
        // A fault changes the band of a quiet window too.
        let is_faulty = state.is_faulty(schema::EntityKind::Device, &due.key);
        if is_faulty != due.tracked.was_faulty
            && let Some(tracked) = schedule.track(due)
        {
            (tracked.was_faulty, tracked.quiet_until_us) = (is_faulty, None);
            due.tracked.quiet_until_us = None;
        }
        let mut quiet_until_us =
            due.tracked.quiet_until_us.filter(|_| previous.is_some() && windows.is_empty());
        for &end_us in &ends {
            // What the last window covered need not be searched again. No new sample lies more than a stride
            // before the first end.
            let searched_us = quiet_until_us.map(NonZeroI64::get).filter(|at_us| *at_us < end_us);
            let searched_us =
                searched_us.map_or(i64::MIN, |at_us| at_us.min(ends[0] - self.sequence.stride_us));
            let from_us = searched_us.max(end_us - self.sequence.span_us());
            let is_quiet = self
                .rule
                .min_peak
                .is_some_and(|peak| !stream.reaches(peak as f32, from_us, end_us));
            if !is_quiet || quiet_until_us.is_none() {
                windows.extend(window(end_us));
            }
            quiet_until_us = NonZeroI64::new(end_us).filter(|_| is_quiet);
        }
        if ends.is_empty() && waiting.is_empty() {
            let newest = || stream.newest_us().and_then(window);
            match previous {
                None => windows.extend(newest().map(|it| Window { timing: Timing::History, ..it })),
                Some(score) if self.is_suspected(score) && due.causes.any(Causes::RECOVERY) => {
                    windows.extend(newest());
                }
                Some(_) => {}
            }
        } else if previous.is_some()
            && let Some(tracked) = schedule.track(due)
        {
            // Until its first score the device may be unregistered, and its windows are read again once it is.
            (tracked.quiet_until_us, tracked.read_index) = (quiet_until_us, state.applied());
        }
        windows
    }

    fn window(
        &self,
        state: &dyn ScoringState,
        stream: SampleStream<'_>,
        end_us: i64,
    ) -> Option<Window> {
        let delivery = stream.delivery(end_us)?;
        // A gateway may give a cancel the right time while the watch's own clock is wrong.
        let off_us = end_us - delivery.received_us;
        let cancels = if is_periodic(stream.cancels()) { &[] } else { stream.cancels() };
        let cancels = cancels.iter().map(|&cancel| {
            let is_right = (cancel.received_us - MINUTE_US..cancel.received_us + MINUTE_US)
                .contains(&cancel.at_us);
            let shift_us = if is_right && off_us.abs() > CLOCK_AHEAD_US { off_us } else { 0 };
            Cancel { at_us: cancel.at_us + shift_us, ..cancel }
        });
        // A cancel whose time is far ahead must not hold for the samples that come after it.
        let follows = |cancel: Cancel| {
            cancel.at_us >= end_us
                && (cancel.at_us <= end_us + self.sequence.span_us()
                    || cancel.received_us > delivery.received_us)
        };
        let sequel = if cancels.clone().any(follows) {
            Sequel::Cancel
        } else if stream.continues(end_us, self.sequence.max_gap_us) {
            Sequel::Samples
        } else {
            Sequel::NothingYet
        };
        let cancels_us = cancels.map(|cancel| cancel.at_us);
        let cancelled_us = cancels_us.filter(|at_us| *at_us < end_us).max();
        Some(Window {
            end_us,
            sequel,
            timing: timing(state, stream, delivery, end_us),
            cancelled_us,
        })
    }

    /// Makes the row that starts at `from` show this window.
    pub(super) fn adjust_row(&self, window: Window, rows: &mut FeatureRows, from: usize) {
        self.hide_cancelled(window, rows, from);
        // Each sequence was read up to its own last reading. That one is repeated up to the window's end, so that
        // the model does not take old readings for those of the impact.
        for (at, sequence) in &self.others {
            if let Some(Payload::Sequence(values)) = rows.payloads.get_mut(&(from + at))
                && let Some(last) = values.rchunks(sequence.channels()).next().map(<[f32]>::to_vec)
            {
                let behind_us = (window.end_us - rows.event_times_us[from + at]).max(0);
                let steps = (behind_us as f64 * sequence.rate_hz / 1e6).round() as usize;
                let length = values.len();
                values.drain(..(steps * last.len()).min(length));
                values.extend(last.iter().cycle().take(length - values.len()));
            }
        }
    }

    /// Hides the samples before a cancel, as if the recording began there. A second fall is then judged by itself.
    fn hide_cancelled(&self, window: Window, rows: &mut FeatureRows, from: usize) {
        let Some(ago_us) = window.cancelled_us.map(|at_us| window.end_us - at_us) else { return };
        if ago_us < self.sequence.span_us()
            && let Some(Payload::Sequence(values)) = rows.payloads.get_mut(&(from + self.feature))
        {
            let (steps, _) = values.as_chunks_mut::<{ schema::samples::AXES }>();
            let first = steps.len() - 1 - (ago_us * 1_000 / self.sequence.step_ns()) as usize;
            let sample = steps[first];
            steps[..first].fill(sample);
        }
    }

    /// The score that counts for a window. Starts the wait if the samples end in a suspicion.
    pub(super) fn judge(
        &self,
        (window, score): (Window, f64),
        now_us: i64,
        due: &mut Due,
        schedule: &mut Schedule,
    ) -> f64 {
        match window.sequel {
            Sequel::Cancel if score >= self.alert_score => stored(self.rule.suspected_score),
            Sequel::Silence if self.is_suspected(score) => stored(self.ring_score),
            Sequel::NothingYet if self.is_suspected(score) && window.timing != Timing::History => {
                let deadline_us = now_us + i64::from(self.rule.silent_s) * 1_000_000;
                wait(
                    Suspicion { end_us: window.end_us, deadline_us, timing: window.timing },
                    due,
                    schedule,
                );
                score
            }
            _ => score,
        }
    }
}

/// The least score that still reaches a threshold when it is stored in single precision.
fn stored(threshold: f64) -> f64 {
    let near = threshold as f32;
    f64::from(if f64::from(near) < threshold { near.next_up() } else { near })
}

fn wait(suspicion: Suspicion, due: &mut Due, schedule: &mut Schedule) {
    let waiting = schedule.suspicions.entry(due.key.clone()).or_default();
    if waiting.len() < SUSPICIONS_MAX {
        waiting.push(suspicion);
        schedule.wake_at(due, suspicion.deadline_us);
    }
}

fn timing(
    state: &dyn ScoringState,
    stream: SampleStream<'_>,
    delivery: Delivery,
    end_us: i64,
) -> Timing {
    let Delivery { received_us, mark, .. } = delivery;
    let is_behind = state.is_past(end_us, received_us);
    let has_later = || stream.has_later(delivery, end_us + HISTORY_APART_US);
    if mark == Some(HistoryMark::Replay)
        || state.is_past(received_us, state.clock_us())
        || (is_behind && (mark.is_some() || has_later()))
    {
        Timing::History
    } else if is_behind || end_us > received_us + CLOCK_AHEAD_US {
        Timing::WrongClock { received_us }
    } else {
        Timing::Live
    }
}

/// Whether most of a device's `fall` events of value 0 are evenly spaced. It then sends them as a status.
fn is_periodic(cancels: &[Cancel]) -> bool {
    let mut gaps_us: Vec<i64> = cancels.windows(2).map(|it| it[1].at_us - it[0].at_us).collect();
    gaps_us.sort_unstable();
    let Some(&median_us) = gaps_us.get(gaps_us.len() / 2) else { return false };
    let even = gaps_us.iter().filter(|gap_us| (*gap_us - median_us).abs() < median_us / 5).count();
    even >= PERIODIC_GAPS_MIN && 2 * even > gaps_us.len()
}

schema::messages! {
    silent_after_impact(): "撞击后设备不再发送数据 / the device fell silent after the impact",
        zh: "撞击后设备不再发送数据", screen: "the device fell silent after the impact";
}

impl Window {
    /// What the case says of a window that has reached the alert threshold; `None` if it opens none.
    pub(super) fn finding(
        self,
        state: &dyn ScoringState,
        mut reasons: Vec<Text>,
    ) -> Option<Finding> {
        if self.sequel == Sequel::Silence {
            reasons.push(silent_after_impact());
        }
        let event_us = match self.timing {
            Timing::History => return None,
            Timing::Live => self.end_us.min(state.clock_us()),
            Timing::WrongClock { received_us } => {
                let time = state.timestamp(self.end_us);
                reasons.push(doubtful(device_clock_says(time)));
                received_us
            }
        };
        Some(Finding { event_us, reasons })
    }
}
