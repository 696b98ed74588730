//! Count, sum, smallest and largest: a header, and the numbers in their shortest form.
//!
//! The header holds the distance to the newer tile, a hop of any zone in its shortest form, and the tile's
//! form: the same numbers as the newer tile; one reading; several of one value; several that differ, then
//! with the spread and with what the sum is above as many of the smallest; one reading of 0, two, or
//! several. All numbers of a tile count in one unit, the largest of four in which they are whole. Several
//! readings of 0 of which there are none: then some were only counted, see [`put_unseen`].

use super::TilePart;
use crate::aggregates::summary::{Reading, Tile};
use crate::windows::window::Window;
use schema::varint;

/// Forms take four bits: [`SAME`], then each shape in each unit.
const FORM_BITS: u32 = 4;
const SAME: u64 = 0;
const SINGLE: u64 = 0;
const UNIFORM: u64 = 1;
const SPREAD: u64 = 2;
/// One reading of 0, several, and two: where only their number counts, each is one.
const ZERO: u64 = 13;
const ZEROS: u64 = 14;
const TWO_ZEROS: u64 = 15;
/// Ones, hundredths, ten-thousandths, millionths: in millionths.
const UNITS: [i64; 4] = [1_000_000, 10_000, 100, 1];
/// Minutes in which distances are counted, by the last two bits of their code.
const STEPS_MIN: [u64; 4] = [1, 5, 60, 360];
/// A distance has one step at least: what is above that is written, so that two take one byte, too.
const STEPS_LEAST: u64 = 1;

impl TilePart for Tile {
    type Newer = Self;
    const LEANS: bool = true;

    fn newer(&self) -> Self {
        *self
    }

    fn of_one(start_min: i64, _: Window, reading: Reading) -> Self {
        Self::of_one(start_min, reading.value)
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        Self::merge(self, other);
    }

    fn set_unseen(&mut self) {
        *self = Self { unseen: self.count, sum: 0, min: 0, max: 0, ..*self };
    }

    fn put(&self, out: &mut Vec<u8>, newer: Option<Self>) {
        let header = match newer {
            Some(newer) => code_of((newer.start_min - self.start_min) as u64),
            // The newest stands alone: its start is folded, so that it may lie before 1970.
            None => ((self.start_min << 1) ^ (self.start_min >> 63)) as u64,
        } << FORM_BITS;
        if newer.is_some_and(|newer| Self { start_min: self.start_min, ..newer } == *self) {
            varint::put_u64(out, header | SAME);
            return;
        }
        if self.unseen > 0 {
            varint::put_u64(out, header | ZEROS);
            put_unseen(self, out);
            return;
        }
        if self.min == 0 && self.max == 0 {
            let form = match self.count {
                1 => ZERO,
                2 => TWO_ZEROS,
                _ => ZEROS,
            };
            varint::put_u64(out, header | form);
            if form == ZEROS {
                varint::put_u64(out, u64::from(self.count));
            }
            return;
        }
        let spread = self.max.abs_diff(self.min);
        let beyond = (self.sum - i128::from(self.count) * i128::from(self.min)).unsigned_abs();
        let shape = match (self.count, spread) {
            (1, _) => SINGLE,
            (_, 0) => UNIFORM,
            _ => SPREAD,
        };
        let (unit, min, spread, beyond) = in_unit(self.min, spread, beyond);
        varint::put_u64(out, header | (1 + shape * UNITS.len() as u64 + unit as u64));
        if shape != SINGLE {
            varint::put_u64(out, u64::from(self.count));
        }
        varint::put_signed(out, min);
        if shape == SPREAD {
            varint::put_u64(out, spread);
            varint::put(out, beyond);
        }
    }

    #[expect(clippy::inline_always, reason = "a call costs as much as what it does")]
    #[inline(always)]
    fn take(bytes: &[u8], at: &mut usize, newer: Option<Self>) -> Option<Self> {
        take_by(bytes, at, newer, STEPS_LEAST)
    }
}

/// The tile at `*at`, where distances are so many steps at least.
#[expect(clippy::inline_always, reason = "a call costs as much as what it does")]
#[inline(always)]
fn take_by(bytes: &[u8], at: &mut usize, newer: Option<Tile>, steps_least: u64) -> Option<Tile> {
    let header = varint::take_u64(bytes, at)?;
    let (code, form) = (header >> FORM_BITS, header & ((1 << FORM_BITS) - 1));
    let start_min = match newer {
        Some(newer) => {
            let distance = distance_of(code, steps_least)?;
            newer.start_min.checked_sub(i64::try_from(distance).ok()?)?
        }
        None => (code >> 1) as i64 ^ -((code & 1) as i64),
    };
    if form == SAME {
        return newer.map(|newer| Tile { start_min, ..newer });
    }
    if matches!(form, ZERO | ZEROS | TWO_ZEROS) {
        let count = match form {
            ZERO => 1,
            TWO_ZEROS => 2,
            _ => varint::take_u32(bytes, at)?,
        };
        if count == 0 {
            return take_unseen(bytes, at, start_min);
        }
        return Some(Tile { start_min, count, unseen: 0, sum: 0, min: 0, max: 0 });
    }
    let (shape, unit) = ((form - 1) / UNITS.len() as u64, (form - 1) as usize % UNITS.len());
    let scale = UNITS[unit];
    let count = if shape == SINGLE { 1 } else { varint::take_u32(bytes, at)? };
    let min = varint::take_signed(bytes, at)?.checked_mul(scale)?;
    let (mut max, mut sum) = (min, i128::from(min) * i128::from(count));
    if shape >= SPREAD {
        let spread = varint::take_u64(bytes, at)?.checked_mul(scale.unsigned_abs())?;
        max = min.checked_add_unsigned(spread)?;
        let beyond = varint::take(bytes, at)?.checked_mul(u128::from(scale.unsigned_abs()))?;
        // No sum is beyond what so many of the largest give.
        if shape > SPREAD || beyond > u128::from(count) * u128::from(spread) {
            return None;
        }
        sum += beyond as i128;
    }
    (count > 0).then_some(Tile { start_min, count, unseen: 0, sum, min, max })
}

/// Behind a header and its form: how many readings were only counted, with a last bit that says whether
/// others were looked at, whose numbers then follow. Tiles are so only until the windows have passed that a
/// view began to ask values of.
#[cold]
fn put_unseen(tile: &Tile, out: &mut Vec<u8>) {
    let seen = tile.count - tile.unseen;
    varint::put_u64(out, 0);
    varint::put_u64(out, u64::from(tile.unseen) << 1 | u64::from(seen > 0));
    if seen > 0 {
        let beyond = tile.sum - i128::from(seen) * i128::from(tile.min);
        varint::put_u64(out, u64::from(seen));
        varint::put_signed(out, tile.min);
        varint::put_u64(out, tile.max.abs_diff(tile.min));
        varint::put(out, beyond.unsigned_abs());
    }
}

/// What [`put_unseen`] gave, behind the 0.
#[cold]
fn take_unseen(bytes: &[u8], at: &mut usize, start_min: i64) -> Option<Tile> {
    let word = varint::take_u64(bytes, at)?;
    let unseen = u32::try_from(word >> 1).ok().filter(|unseen| *unseen > 0)?;
    let none = Tile { start_min, count: unseen, unseen, sum: 0, min: 0, max: 0 };
    if word & 1 == 0 {
        return Some(none);
    }
    let seen = varint::take_u32(bytes, at).filter(|seen| *seen > 0)?;
    let min = varint::take_signed(bytes, at)?;
    let spread = varint::take_u64(bytes, at)?;
    let most = u128::from(seen) * u128::from(spread);
    let beyond = varint::take(bytes, at).filter(|beyond| *beyond <= most)?;
    Some(Tile {
        count: unseen.checked_add(seen)?,
        sum: i128::from(min) * i128::from(seen) + beyond as i128,
        min,
        max: min.checked_add_unsigned(spread)?,
        ..none
    })
}

/// Tiles of values as stores of version 4 had them: they counted the steps of a distance from 0.
pub(crate) fn of_version_4(bytes: &[u8]) -> Option<Vec<u8>> {
    let (mut at, mut newer, mut out) = (0, None, Vec::with_capacity(bytes.len()));
    while at < bytes.len() {
        let tile = take_by(bytes, &mut at, newer, 0)?;
        tile.put(&mut out, newer);
        newer = Some(tile);
    }
    Some(out)
}

/// A distance in minutes in the largest step that it is a multiple of.
fn code_of(distance: u64) -> u64 {
    // A division by a constant is a multiplication.
    let in_steps = |step: usize| ((distance / STEPS_MIN[step] - STEPS_LEAST) << 2) | step as u64;
    if !distance.is_multiple_of(STEPS_MIN[1]) {
        in_steps(0)
    } else if !distance.is_multiple_of(STEPS_MIN[2]) {
        in_steps(1)
    } else if !distance.is_multiple_of(STEPS_MIN[3]) {
        in_steps(2)
    } else {
        in_steps(3)
    }
}

/// What [`code_of`] was made of; nothing where starts would not fall.
#[inline]
fn distance_of(code: u64, steps_least: u64) -> Option<u64> {
    let steps = (code >> 2) + steps_least;
    let distance = steps.checked_mul(STEPS_MIN[(code & 3) as usize])?;
    (distance > 0).then_some(distance)
}

/// The largest unit in which all three are whole, and they in it.
fn in_unit(min: i64, spread: u64, beyond: u128) -> (usize, i64, u64, u128) {
    // Nearly every sum is short, and a division of 128 bits costs as much as all else here.
    let short = u64::try_from(beyond).ok();
    for (unit, scale) in UNITS.iter().enumerate() {
        let by = scale.unsigned_abs();
        if min % scale != 0 || !spread.is_multiple_of(by) {
            continue;
        }
        let beyond = match short {
            Some(short) if short.is_multiple_of(by) => u128::from(short / by),
            None if beyond.is_multiple_of(u128::from(by)) => beyond / u128::from(by),
            _ => continue,
        };
        return (unit, min / scale, spread / by, beyond);
    }
    (UNITS.len() - 1, min, spread, beyond)
}
