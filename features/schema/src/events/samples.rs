//! Events with many samples: their limits, their validation and their JSON form.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::event::EventError;
use crate::kind::Kind;

/// Numbers in a sample of acceleration: x, y and z.
pub const AXES: usize = 3;
/// Samples in one event: five minutes at 100 Hz.
pub const SAMPLES_MAX: usize = 30_000;
/// 100 Hz.
pub const INTERVAL_MIN_US: i64 = 10_000;
/// 10 Hz.
const INTERVAL_MAX_US: i64 = 100_000;

/// Evenly spaced samples. The first one was taken at the event's time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Samples {
    pub interval_us: i64,
    /// x, y and z of the first sample, then of the second, and so on.
    pub values: Vec<f32>,
}

/// Why the samples of an event were refused.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SamplesError {
    #[error("acceleration has no samples: send interval_us and values as [[x, y, z], ...]")]
    Missing,
    #[error("interval_us and values are for kind acceleration: send one value per event")]
    Unexpected,
    #[error("the event has both value and values: leave value out")]
    Both,
    #[error(
        "interval_us is {0}: send {INTERVAL_MIN_US} to {INTERVAL_MAX_US}, which is 100 Hz to 10 Hz"
    )]
    Interval(i64),
    #[error("values has {0} numbers: send x, y and z of every sample")]
    Incomplete(usize),
    #[error("the event has {0} samples: send at most {SAMPLES_MAX}, the rest in further events")]
    TooMany(usize),
    #[error("values[{at}] has the magnitude {got:.1} m/s2: send at most {max}, and check the unit")]
    Range { at: usize, got: f64, max: f64 },
}

/// Why a packet cannot be the movement of a worn device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum SampleFault {
    #[error("lack gravity, or are in g without that unit")]
    NoGravity,
    #[error("are far too large, as milli-g that is read as m/s2")]
    TooLarge,
    #[error("are stuck at one value")]
    Stuck,
}

impl Samples {
    /// Judges settled samples by most of their magnitudes, so that a fall does not matter. `None` if that is
    /// neither near gravity nor far from it.
    pub fn plausibility(&self) -> Option<Result<(), SampleFault>> {
        let (all, _) = self.values.as_chunks::<AXES>();
        let mostly = |from: f32, to: f32| {
            let range = from * from..to * to;
            2 * all.iter().filter(|[x, y, z]| range.contains(&(x * x + y * y + z * z))).count()
                > all.len()
        };
        if mostly(0.0, 3.0) {
            Some(Err(SampleFault::NoGravity))
        } else if mostly(60.0, f32::INFINITY) {
            Some(Err(SampleFault::TooLarge))
        } else if all.len() > 1
            && all.iter().all(|it| it.map(f32::to_bits) == all[0].map(f32::to_bits))
        {
            Some(Err(SampleFault::Stuck))
        } else {
            mostly(7.0, 13.0).then_some(Ok(()))
        }
    }

    pub fn duration_us(&self) -> i64 {
        self.interval_us * (self.values.len() / AXES) as i64
    }

    /// The samples of an event with these fields; `None` for an ordinary event.
    #[inline]
    pub fn of(interval_us: i64, values: &[f32]) -> Option<Box<Self>> {
        let has_samples = interval_us != 0 || !values.is_empty();
        has_samples.then(|| Box::new(Self { interval_us, values: values.to_vec() }))
    }

    /// Checks the samples and converts them to m/s2. Returns the largest magnitude, which becomes the event's
    /// value. Refused samples stay as they were sent.
    pub(crate) fn settle(&mut self, value: f64, unit: &str) -> Result<f64, EventError> {
        let (kind, (samples, rest)) = (Kind::Acceleration, self.values.as_chunks::<AXES>());
        if !rest.is_empty() {
            return Err(SamplesError::Incomplete(self.values.len()).into());
        }
        if samples.is_empty() {
            return Err(SamplesError::Missing.into());
        }
        if samples.len() > SAMPLES_MAX {
            return Err(SamplesError::TooMany(samples.len()).into());
        }
        if !(INTERVAL_MIN_US..=INTERVAL_MAX_US).contains(&self.interval_us) {
            return Err(SamplesError::Interval(self.interval_us).into());
        }
        let unknown = || EventError::Unit { kind, unit: unit.to_owned() };
        let (factor, _) = kind.measure().convert(1.0, unit).ok_or_else(unknown)?;
        let convert = |axis: f32| (f64::from(axis) * factor) as f32;
        let (mut peak, max) = (0.0_f64, kind.measure().range.1);
        for (at, sample) in samples.iter().enumerate() {
            let squares = sample.iter().map(|axis| f64::from(convert(*axis)).powi(2));
            let got = squares.sum::<f64>().sqrt();
            if got.is_nan() || got > max {
                return Err(SamplesError::Range { at, got, max }.into());
            }
            peak = peak.max(got);
        }
        let peak = (peak * 1e6).round() / 1e6;
        // A value that was left out is NaN in JSON and 0 in protobuf; a settled event has its peak.
        if !value.is_nan() && value != 0.0 && value.to_bits() != peak.to_bits() {
            return Err(SamplesError::Both.into());
        }
        for axis in &mut self.values {
            *axis = convert(*axis);
        }
        Ok(peak)
    }
}

/// A field that exists in text only. In the log it takes no bytes, so an event keeps its released layout.
pub(crate) mod text_only {
    use super::{Deserialize, Deserializer, Serialize, Serializer};

    pub(crate) fn is_unset<T: Default + PartialEq>(field: &T) -> bool {
        *field == T::default()
    }

    pub(crate) fn serialize<T: Serialize, S: Serializer>(
        field: &T,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { field.serialize(to) } else { to.serialize_unit() }
    }

    pub(crate) fn deserialize<'de, T: Deserialize<'de> + Default, D: Deserializer<'de>>(
        from: D,
    ) -> Result<T, D::Error> {
        if !from.is_human_readable() {
            return Ok(T::default());
        }
        Ok(Option::deserialize(from)?.unwrap_or_default())
    }
}

pub(crate) fn write_triples<S: Serializer>(values: &[f32], to: S) -> Result<S::Ok, S::Error> {
    text_only::serialize(&values.chunks(AXES).collect::<Vec<_>>(), to)
}

pub(crate) fn read_triples<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<f32>, D::Error> {
    let explain = |error| D::Error::custom(format!("values must be [[x, y, z], ...]: {error}"));
    let samples: Vec<Vec<f32>> = text_only::deserialize(from).map_err(explain)?;
    if let Some(at) = samples.iter().position(|sample| sample.len() != AXES) {
        let got = samples[at].len();
        return Err(D::Error::custom(format!("values[{at}] has {got} numbers: send [x, y, z]")));
    }
    Ok(samples.concat())
}
