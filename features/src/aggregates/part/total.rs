//! Count, sum, smallest and largest of a series' whole life, in one tile that does not age.

use super::{Devices, TilePart, put_wide, take_wide};
use crate::aggregates::summary::{Reading, Summary};
use crate::windows::window::Window;
use schema::varint;

/// Its summary has no newest reading, since the head of the series has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Total(pub(crate) Summary);

impl TilePart for Total {
    type Newer = ();

    fn newer(&self) {}

    fn of_one(_: i64, _: Window, Reading { value, .. }: Reading) -> Self {
        Self(Summary { count: 1, sum: value.into(), min: value, max: value, ..Summary::default() })
    }

    fn start_min(&self) -> i64 {
        Devices::PLACE.0
    }

    fn settle(&mut self, _: i64, _: Window) {}

    fn merge(&mut self, other: &Self) {
        self.0.merge(&other.0);
    }

    fn put(&self, out: &mut Vec<u8>, _: Option<()>) {
        varint::put_u64(out, self.0.count);
        put_wide(out, self.0.sum);
        varint::put_signed(out, self.0.min);
        varint::put_signed(out, self.0.max);
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<()>) -> Option<Self> {
        let count = varint::take_u64(bytes, at).filter(|count| newer.is_none() && *count > 0)?;
        let sum = take_wide(bytes, at).filter(|sum| sum.unsigned_abs() < 1 << 120)?;
        let (min, max) = (varint::take_signed(bytes, at)?, varint::take_signed(bytes, at)?);
        Some(Self(Summary { count, sum, min, max, ..Summary::default() }))
    }
}
