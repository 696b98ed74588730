//! What is kept of the readings of a series: each part is a list of tiles of its own, kept only where a
//! view in force asks for it.

mod decayed;
mod devices;
mod distinct;
mod episodes;
mod first;
mod gaps;
mod histogram;
mod hours;
mod ranked;
mod squares;
mod total;
mod trend;
mod values;

pub(crate) use decayed::Decayed;
pub use decayed::{Decay, HalfLife};
pub(crate) use devices::Devices;
pub use devices::{DEVICES_MAX, DeviceId, DeviceReading};
pub(crate) use distinct::{Distinct, hash};
pub use episodes::EPISODE_GAP_US;
pub(crate) use episodes::{Episodes, Span, join_spans};
pub(crate) use first::First;
pub(crate) use gaps::{Gaps, gap_max_s};
pub(crate) use histogram::{Histogram, percentile, rounded};
pub(crate) use hours::{Hours, Profile};
pub use ranked::{NEWEST_MAX, SAMPLE_MAX};
pub(crate) use ranked::{Newest, Sample};
pub(crate) use squares::Squares;
pub(crate) use total::Total;
pub(crate) use trend::Trend;
pub(crate) use values::of_version_4;

use crate::aggregates::summary::Reading;
use crate::windows::window::{SECOND_US, Window};
use schema::calendar::MINUTE_US;
use schema::varint;

schema::words! {
    /// Stored as its place in this list: new ones go last.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[repr(u8)]
    pub enum Part: as_str {
        /// Count, sum, smallest, largest; with them the newest reading and the lifetime count.
        Values "values",
        Squares "squares",
        First "first",
        Distinct "distinct",
        Gaps "gaps",
        Hours "hours",
        Trend "trend",
        Devices "devices",
        Episodes "episodes",
        Histogram "histogram",
        Sample "sample",
        Newest "newest",
        Total "total",
        /// The tiles of `Values`, a second wide, for five minutes. Their starts count seconds instead of minutes.
        Seconds "seconds",
        /// The tiles of `Values`, a quarter hour wide, for `today` in any time zone.
        Quarters "quarters",
        Decayed1m "decayed_1m",
        Decayed10m "decayed_10m",
        Decayed1h "decayed_1h",
        Decayed6h "decayed_6h",
        Decayed1d "decayed_1d",
        Decayed3d "decayed_3d",
        Decayed7d "decayed_7d",
        Decayed30d "decayed_30d",
        Decayed90d "decayed_90d",
        Decayed365d "decayed_365d",
    }
}

impl Part {
    /// How many of them programs below level 17 know.
    pub(crate) const ORIGINAL: usize = 7;

    pub(crate) const fn is_original(self) -> bool {
        (self as usize) < Self::ORIGINAL
    }

    /// Whether its tiles widen with age and reach as far as the views ask. The others have a fixed reach.
    pub(crate) fn is_tiered(self) -> bool {
        !matches!(self, Self::Devices | Self::Total | Self::Seconds | Self::Quarters)
            && HalfLife::of_part(self).is_none()
    }

    /// A time in the unit in which its tiles begin.
    #[inline]
    pub(crate) fn tick(self, at_us: i64) -> i64 {
        if self == Self::Seconds {
            at_us.div_euclid(SECOND_US)
        } else {
            at_us.div_euclid(MINUTE_US)
        }
    }

    /// For a part that is not tiered: the time of the oldest reading that it needs one by one.
    pub(crate) fn needs_from_us(self, now_us: i64) -> Option<i64> {
        match self {
            Self::Total => Some(0),
            Self::Seconds => Some(Window::M5.start_us(now_us)),
            Self::Quarters => Some(Window::TODAY.start_us(now_us)),
            _ => HalfLife::of_part(self).map(|half_life| half_life.start_us(now_us)),
        }
    }

    pub(crate) fn from_code(code: u8) -> Option<Self> {
        Self::ALL.get(usize::from(code)).copied()
    }
}

/// The readings of one stretch of time, as one part keeps them. Merging is commutative and associative.
pub(crate) trait TilePart: Sized {
    /// What of a tile the next older one is written by.
    type Newer: Copy;
    /// Whether that is more than where it begins: then a change of a tile rewrites the next older one.
    const LEANS: bool = false;

    fn newer(&self) -> Self::Newer;

    /// One reading in the tile that begins there, in the zone of that window.
    fn of_one(start_min: i64, zone: Window, reading: Reading) -> Self;

    /// The same for a part that may tell devices apart.
    fn of_device(start_min: i64, zone: Window, taken: DeviceReading) -> Self {
        Self::of_one(start_min, zone, taken.reading)
    }

    /// Since 1970, in the unit of [`Part::tick`].
    fn start_min(&self) -> i64;

    /// Grows into the tile of an older zone: the start never rises.
    fn settle(&mut self, start_min: i64, zone: Window);

    /// Takes in the readings of a tile of the same start.
    fn merge(&mut self, other: &Self);

    /// Its readings were only counted, so that those that come now are told from them.
    fn set_unseen(&mut self) {}

    /// Appends it behind a newer tile.
    fn put(&self, out: &mut Vec<u8>, newer: Option<Self::Newer>);

    /// The tile at `*at`, which moves behind it; nothing where there is none, or damage.
    fn take(bytes: &[u8], at: &mut usize, newer: Option<Self::Newer>) -> Option<Self>;
}

/// The newest tile stands alone: its start is folded, so that it may lie before 1970.
fn distance(newer: Option<i64>, start_min: i64) -> u64 {
    match newer {
        Some(newer) => (newer - start_min) as u64,
        None => ((start_min << 1) ^ (start_min >> 63)) as u64,
    }
}

/// What [`distance`] was made of; nothing where starts would not fall.
fn start_at(newer: Option<i64>, distance: u64) -> Option<i64> {
    match newer {
        Some(newer) if distance > 0 => newer.checked_sub(i64::try_from(distance).ok()?),
        Some(_) => None,
        None => Some((distance >> 1) as i64 ^ -((distance & 1) as i64)),
    }
}

fn put_start(out: &mut Vec<u8>, newer: Option<i64>, start_min: i64) {
    varint::put_u64(out, distance(newer, start_min));
}

fn take_start(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<i64> {
    start_at(newer, varint::take_u64(bytes, at)?)
}

/// Signed, of any size.
fn put_wide(out: &mut Vec<u8>, value: i128) {
    varint::put(out, ((value << 1) ^ (value >> 127)) as u128);
}

fn take_wide(bytes: &[u8], at: &mut usize) -> Option<i128> {
    let folded = varint::take(bytes, at)?;
    Some((folded >> 1) as i128 ^ -((folded & 1) as i128))
}
