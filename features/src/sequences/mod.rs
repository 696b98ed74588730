//! The sequence feature: the last seconds of one or more signals, resampled to a fixed rate.
//!
//! This file defines a window. `flight/warehouse/src/point_in_time/sequences.rs` repeats the definition in SQL.

mod backfill;
mod buffer;
mod last_packets;
mod marks;
mod packet;
mod read;
mod stream;
mod summaries;

pub use backfill::RecordedSample;
pub(crate) use backfill::SequenceHistory;
pub use buffer::SampleBuffer;
pub(crate) use buffer::TAIL_BYTES_MAX;
pub use last_packets::LastPacket;
pub use marks::{Cancel, HistoryMark, SampleMarks};
pub(crate) use packet::READING_BYTES;
pub use stream::{Delivery, SampleStream};
pub use summaries::{LatePacket, Recorded, SampleSummaries};

use crate::views::view::{FeatureDef, FeatureError, FeatureView, Source};
use crate::views::view_text::FeatureText;
use packet::Sample;
use schema::samples::AXES;
use schema::{EntityKind, Kind, KindName};

/// What a feature's `aggregate` says for a sequence.
pub(crate) const AGGREGATE: &str = "sequence";
const STEPS_MAX: f64 = 6_000.0;
const CHANNELS_MAX: usize = 32;
const RATE_MAX_HZ: f64 = 100.0;
/// The longest window, stride and gap, in seconds.
const DURATION_MAX_S: f64 = 86_400.0;
/// The same for acceleration, whose samples take far more memory.
const ACCELERATION_MAX_S: f64 = 120.0;

/// A checked definition of a sequence feature.
#[derive(Clone, Debug, PartialEq)]
pub struct Sequence {
    /// One for each channel, or only acceleration with its three axes.
    pub kinds: Vec<KindName>,
    /// Points in time that a window has.
    pub steps: usize,
    pub rate_hz: f64,
    /// Distance between the ends of the windows that a model scores.
    pub stride_us: i64,
    /// Samples that are further apart belong to different recordings.
    pub max_gap_us: i64,
}

/// Part of a view's fingerprint, so the wording is fixed.
impl std::fmt::Display for Sequence {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (Self { steps, rate_hz, .. }, kind) = (self, self.kind_names().join(", "));
        let [stride_s, gap_s] = [self.stride_us, self.max_gap_us].map(schema::fixed::from_micros);
        write!(out, "{kind} sequence {steps} at {rate_hz} Hz, stride {stride_s} s, gap {gap_s} s")
    }
}

impl FeatureDef {
    /// The steps and channels of a sequence feature.
    pub fn sequence_shape(&self) -> Option<(usize, usize)> {
        let Source::Sequence(sequence) = &self.source else { return None };
        Some((sequence.steps, sequence.channels()))
    }
}

impl FeatureView {
    /// The sequence features, each with its position.
    pub fn sequences(&self) -> &[(usize, Sequence)] {
        &self.plan().sequences
    }

    /// Each kind that a sequence reads, with that sequence.
    pub(crate) fn sequence_kinds(&self) -> impl Iterator<Item = (&KindName, &Sequence)> {
        self.sequences().iter().flat_map(|(_, it)| it.kinds.iter().map(move |kind| (kind, it)))
    }

    pub fn has_sequence(&self) -> bool {
        !self.sequences().is_empty()
    }
}

fn invalid(problem: impl Into<String>) -> FeatureError {
    FeatureError::Sequence(problem.into())
}

fn has_acceleration(kinds: &[KindName]) -> bool {
    kinds.iter().any(|kind| kind.builtin() == Some(Kind::Acceleration))
}

fn parse_kinds(text: &FeatureText) -> Result<Vec<KindName>, FeatureError> {
    let names = match (&text.kind, &text.channels) {
        (Some(kind), None) => std::slice::from_ref(kind),
        (None, Some(kinds)) if kinds.len() > 1 => kinds.as_slice(),
        _ => &[],
    };
    if !(1..=CHANNELS_MAX).contains(&names.len()) || names.iter().any(|name| name == "any") {
        return Err(invalid(format!(
            "a sequence needs one kind, or 2 to {CHANNELS_MAX} kinds as its channels"
        )));
    }
    let kinds: Vec<KindName> = names.iter().map(|name| name.parse()).collect::<Result<_, _>>()?;
    if kinds.len() > 1 && has_acceleration(&kinds) {
        return Err(invalid("acceleration has its own three channels, and takes no others"));
    }
    Ok(kinds)
}

impl Sequence {
    /// The sequence that a feature's text defines; `None` if it defines something else.
    pub(crate) fn parse(text: &FeatureText) -> Result<Option<Self>, FeatureError> {
        let FeatureText { seconds, samples, rate_hz, stride_s, max_gap_s, .. } = *text;
        if text.aggregate.as_deref() != Some(AGGREGATE) {
            let has_length = seconds.or(rate_hz).or(stride_s).or(max_gap_s).is_some();
            if has_length || samples.is_some() || text.channels.is_some() {
                return Err(invalid(
                    "channels, seconds, samples, rate_hz, stride_s and max_gap_s need aggregate = \"sequence\"",
                ));
            }
            return Ok(None);
        }
        let known = FeatureText {
            name: text.name.clone(),
            kind: text.kind.clone(),
            channels: text.channels.clone(),
            aggregate: text.aggregate.clone(),
            ttl_us: text.ttl_us,
            seconds,
            samples,
            rate_hz,
            stride_s,
            max_gap_s,
            ..FeatureText::default()
        };
        if [seconds, rate_hz, stride_s, max_gap_s].into_iter().flatten().any(f64::is_nan) {
            return Err(invalid("a sequence needs lengths and a rate_hz above 0, not nan"));
        }
        if known != *text {
            return Err(invalid(
                "a sequence takes only kind or channels, seconds or samples, rate_hz, stride_s, max_gap_s and ttl_us",
            ));
        }
        let kinds = parse_kinds(text)?;
        let rate_hz =
            rate_hz.filter(|rate| *rate > 0.0 && *rate <= RATE_MAX_HZ).ok_or_else(|| {
                invalid(format!("a sequence needs rate_hz above 0 and up to {RATE_MAX_HZ}"))
            })?;
        let steps = match (seconds, samples) {
            (Some(seconds), None) => (seconds * rate_hz).round(),
            (None, Some(samples)) => f64::from(samples),
            _ => return Err(invalid("a sequence needs either seconds or samples")),
        };
        if !(1.0..=STEPS_MAX).contains(&steps) {
            return Err(invalid(format!(
                "the sequence has {steps} samples: it may have 1 to {STEPS_MAX}"
            )));
        }
        let is_acceleration = has_acceleration(&kinds);
        let most = if is_acceleration { ACCELERATION_MAX_S } else { DURATION_MAX_S };
        let micros = |name: &str, seconds: f64| {
            let micros = (0.01..=most).contains(&seconds).then(|| (seconds * 1e6).round() as i64);
            micros.ok_or_else(|| invalid(format!("{name} is {seconds} s: give 0.01 to {most}")))
        };
        let length_s = steps / rate_hz;
        micros("the window", length_s)?;
        let stride_us = micros("stride_s", stride_s.unwrap_or(length_s.min(1.0)))?;
        let usual_gap_s = if is_acceleration { 1.0 } else { length_s };
        let max_gap_us = micros("max_gap_s", max_gap_s.unwrap_or(usual_gap_s))?;
        Ok(Some(Self { kinds, steps: steps as usize, rate_hz, stride_us, max_gap_us }))
    }

    fn kind_names(&self) -> Vec<String> {
        self.kinds.iter().map(ToString::to_string).collect()
    }

    pub(crate) fn write(&self, text: &mut FeatureText) {
        match self.kinds.as_slice() {
            [only] => text.kind = Some(only.to_string()),
            _ => text.channels = Some(self.kind_names()),
        }
        text.aggregate = Some(AGGREGATE.to_owned());
        text.samples = Some(self.steps as u32);
        text.rate_hz = Some(self.rate_hz);
        text.stride_s = Some(self.stride_us as f64 / 1e6);
        text.max_gap_s = Some(self.max_gap_us as f64 / 1e6);
    }

    pub(crate) fn check(&self, entity: EntityKind) -> Result<(), FeatureError> {
        if self.is_acceleration() && entity != EntityKind::Device {
            return Err(invalid(
                "a sequence of acceleration needs entity = \"device\": a home may have several watches",
            ));
        }
        entity.has_readings().then_some(()).ok_or(FeatureError::NoReadings(entity))
    }

    pub fn is_acceleration(&self) -> bool {
        has_acceleration(&self.kinds)
    }

    pub fn channels(&self) -> usize {
        if self.is_acceleration() { AXES } else { self.kinds.len() }
    }

    /// Distance between two steps. Nanoseconds keep a rate such as 30 Hz from drifting.
    pub fn step_ns(&self) -> i64 {
        (1e9 / self.rate_hz).round() as i64
    }

    /// From the first step of a window to its last.
    pub fn span_us(&self) -> i64 {
        (self.steps as i64 - 1) * self.step_ns() / 1_000
    }

    /// How far before a window's end a sample can still affect it.
    pub fn reach_us(&self) -> i64 {
        self.span_us() + self.max_gap_us
    }

    /// The samples after the last gap.
    fn last_recording<'a>(&self, samples: &'a [Sample]) -> &'a [Sample] {
        let mut recordings =
            samples.chunk_by(|one, next| next.at_us - one.at_us <= self.max_gap_us);
        recordings.next_back().unwrap_or_default()
    }

    /// One kind's window that ends at `end_us`, as `[time, axis]`. Steps before the first sample or after the last
    /// repeat it. The recording is not empty.
    fn resample(&self, recording: &[Sample], end_us: i64) -> Vec<f32> {
        let (channels, step_ns, mut at) = (self.channels() / self.kinds.len(), self.step_ns(), 0);
        let mut window = Vec::with_capacity(self.steps * channels);
        for back in (0..self.steps as i64).rev() {
            let time_us = end_us - back * step_ns / 1_000;
            while recording.get(at + 1).is_some_and(|next| next.at_us <= time_us) {
                at += 1;
            }
            let before = &recording[at];
            let Some(after) = recording.get(at + 1).filter(|_| before.at_us < time_us) else {
                window.extend_from_slice(&before.values[..channels]);
                continue;
            };
            let share = (time_us - before.at_us) as f64 / (after.at_us - before.at_us) as f64;
            window.extend(before.values.iter().zip(after.values).take(channels).map(
                |(from, to)| (f64::from(*from) + (f64::from(to) - f64::from(*from)) * share) as f32,
            ));
        }
        window
    }

    /// Adds the ends of the windows that a sample received after `after_index` affects. A window ends at the
    /// last sample at or before each multiple of the stride, and at the last sample of a recording.
    fn add_ends(&self, samples: &[Sample], after_index: u64, ends: &mut Vec<i64>) {
        let stride = |sample: &Sample| (sample.at_us - 1).div_euclid(self.stride_us);
        let span_us = self.span_us();
        for recording in samples.chunk_by(|one, next| next.at_us - one.at_us <= self.max_gap_us) {
            let mut affected_until_us = i64::MIN;
            for (at, sample) in recording.iter().enumerate() {
                if sample.log_index > after_index {
                    affected_until_us = sample.at_us + span_us;
                }
                let is_end = recording.get(at + 1).is_none_or(|next| stride(next) > stride(sample));
                if is_end && sample.at_us <= affected_until_us {
                    ends.push(sample.at_us);
                }
            }
        }
    }
}
