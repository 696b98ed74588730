//! Tiles as bytes, the newest first: one to ten bytes instead of sixty-four. Each is written by where the
//! newer one begins, in the form of its part.

use std::marker::PhantomData;
use std::ops::Range;

use crate::aggregates::part::TilePart;
use crate::windows::window::Window;

/// Merges a tile into the tiles of a series, which stand in strictly falling order of their starts, or puts
/// it in as a new one. Says which, and which of the bytes those in `scratch` replace.
pub(crate) fn add<T: TilePart>(
    bytes: &[u8],
    tile: &T,
    scratch: &mut Vec<u8>,
) -> (Range<usize>, Added) {
    let start_min = tile.start_min();
    let mut tiles = Tiles::<T>::of(bytes);
    loop {
        let (from, newer) = (tiles.at, tiles.newer);
        scratch.clear();
        let added = match tiles.next() {
            Some(found) if found.start_min() > start_min => continue,
            Some(mut found) if found.start_min() == start_min => {
                found.merge(tile);
                found.put(scratch, newer);
                if T::LEANS
                    && let Some(older) = tiles.next()
                {
                    older.put(scratch, Some(found.newer()));
                }
                Added::Merged
            }
            older => {
                tile.put(scratch, newer);
                if let Some(older) = older {
                    older.put(scratch, Some(tile.newer()));
                }
                Added::New
            }
        };
        return (from..tiles.at, added);
    }
}

/// Gives every tile the place that `place` says, and merges those that then share one: all the bytes that
/// come of it. `place` must not turn the order around; a tile without a place is dropped, as are all
/// behind it.
pub(crate) fn rearrange<T: TilePart>(
    bytes: &[u8],
    place: impl Fn(i64) -> Option<(i64, Window)>,
    out: &mut Vec<u8>,
) {
    out.clear();
    let mut newer = None;
    let mut open: Option<T> = None;
    for mut tile in Tiles::<T>::of(bytes) {
        let Some((start_min, zone)) = place(tile.start_min()) else { break };
        tile.settle(start_min, zone);
        match &mut open {
            Some(last) if last.start_min() == start_min => last.merge(&tile),
            Some(last) => {
                last.put(out, newer);
                newer = Some(last.newer());
                *last = tile;
            }
            None => open = Some(tile),
        }
    }
    if let Some(last) = open {
        last.put(out, newer);
    }
}

/// [`rearrange`] of the tiles from a minute on, which must begin a tile wherever `place` puts those around
/// it; the older ones stay as they are. Gives which of the bytes those in `scratch` replace, where any do.
pub(crate) fn rearrange_from<T: TilePart>(
    bytes: &[u8],
    from_min: i64,
    place: impl Fn(i64) -> Option<(i64, Window)>,
    scratch: &mut Vec<u8>,
) -> Option<Range<usize>> {
    let mut tiles = Tiles::<T>::of(bytes);
    // Those before the first that has to move stay as they are, too.
    let (mut from, mut newer);
    let mut open = loop {
        (from, newer) = (tiles.at, tiles.newer);
        let mut tile = tiles.next().filter(|tile| tile.start_min() >= from_min)?;
        let (start_min, zone) = place(tile.start_min())?;
        if start_min != tile.start_min() {
            tile.settle(start_min, zone);
            break tile;
        }
    };
    scratch.clear();
    let mut behind = None;
    for mut tile in tiles.by_ref() {
        let place = place(tile.start_min()).filter(|_| tile.start_min() >= from_min);
        let Some((start_min, zone)) = place else {
            behind = Some(tile);
            break;
        };
        tile.settle(start_min, zone);
        if open.start_min() == start_min {
            open.merge(&tile);
        } else {
            open.put(scratch, newer);
            newer = Some(open.newer());
            open = tile;
        }
    }
    open.put(scratch, newer);
    if let Some(behind) = behind {
        behind.put(scratch, Some(open.newer()));
    }
    Some(from..tiles.at)
}

/// The tiles from a minute on, as those of a series that was only counted where `is_unseen`.
pub(crate) fn inherit<T: TilePart>(
    bytes: &[u8],
    from_min: i64,
    is_unseen: bool,
    out: &mut Vec<u8>,
) {
    out.clear();
    let mut newer = None;
    for mut tile in Tiles::<T>::of(bytes).take_while(|tile| tile.start_min() >= from_min) {
        if is_unseen {
            tile.set_unseen();
        }
        tile.put(out, newer);
        newer = Some(tile.newer());
    }
}

/// Appends the tiles that begin in a minute or before it.
pub(crate) fn keep_until<T: TilePart>(bytes: &[u8], until_min: i64, out: &mut Vec<u8>) {
    let mut newer = None;
    for tile in Tiles::<T>::of(bytes).skip_while(|tile| tile.start_min() > until_min) {
        tile.put(out, newer);
        newer = Some(tile.newer());
    }
}

/// Whether bytes that were stored are tiles, and nothing else.
pub(crate) fn are_tiles<T: TilePart>(bytes: &[u8]) -> bool {
    let mut tiles = Tiles::<T>::of(bytes);
    while tiles.next().is_some() {}
    tiles.at == bytes.len()
}

/// What became of a tile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Added {
    Merged,
    New,
}

/// Walks the tiles, the newest first.
#[derive(Debug)]
pub(crate) struct Tiles<'a, T: TilePart> {
    bytes: &'a [u8],
    at: usize,
    newer: Option<T::Newer>,
    of: PhantomData<T>,
}

impl<'a, T: TilePart> Tiles<'a, T> {
    pub(crate) fn of(bytes: &'a [u8]) -> Self {
        Self { bytes, at: 0, newer: None, of: PhantomData }
    }

    /// The next tile, where it does not begin before that minute; else it stays the next.
    #[expect(clippy::inline_always, reason = "a tile that is handed back goes through memory")]
    #[inline(always)]
    pub(crate) fn next_from(&mut self, start_min: i64) -> Option<T> {
        let mut at = self.at;
        let tile = T::take(self.bytes, &mut at, self.newer)?;
        if tile.start_min() < start_min {
            return None;
        }
        self.at = at;
        self.newer = Some(tile.newer());
        Some(tile)
    }
}

impl<T: TilePart> Iterator for Tiles<'_, T> {
    type Item = T;

    #[expect(clippy::inline_always, reason = "as next_from")]
    #[inline(always)]
    fn next(&mut self) -> Option<T> {
        self.next_from(i64::MIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::aggregates::part::of_version_4;
    use crate::aggregates::summary::Tile;
    use proptest::prelude::*;

    #[derive(Clone, Debug, Default, PartialEq)]
    struct Packed(Vec<u8>);

    impl Packed {
        fn add(&mut self, tile: &Tile) -> Added {
            let mut scratch = Vec::new();
            let (place, added) = add(&self.0, tile, &mut scratch);
            self.0.splice(place, scratch);
            added
        }

        fn rearrange(&mut self, place: impl Fn(i64) -> Option<(i64, Window)>) {
            let mut out = Vec::new();
            rearrange::<Tile>(&self.0, place, &mut out);
            self.0 = out;
        }

        fn tiles(&self) -> Vec<Tile> {
            Tiles::of(&self.0).collect()
        }
    }

    fn packed(tiles: &[Tile]) -> Packed {
        let mut all = Packed::default();
        for tile in tiles {
            all.add(tile);
        }
        all
    }

    #[test]
    fn tiles_survive_in_falling_order_whatever_their_numbers() {
        let tiles = [
            Tile { start_min: 40, count: 3, unseen: 0, sum: 36_500_001, min: -5, max: 36_500_000 },
            Tile::of_one(-7, i64::MAX),
            Tile::of_one(30, -1_000_000),
            Tile { start_min: 29_000_000, count: u32::MAX, unseen: 0, sum: 0, min: 0, max: 0 },
            // Some readings of which only the number is known, alone and among others.
            Tile { start_min: 38, count: 9, unseen: 9, sum: 0, min: 0, max: 0 },
            Tile { start_min: 37, count: 9, unseen: 9, sum: 0, min: 0, max: 0 },
            Tile { start_min: 36, count: 9, unseen: 6, sum: 5, min: -3, max: 9 },
            Tile { start_min: 35, count: 3, unseen: 2, sum: 0, min: 0, max: 0 },
            Tile { start_min: 39, count: 2, unseen: 0, sum: -1, min: i64::MIN, max: i64::MAX },
        ];
        let mut want = tiles;
        want.sort_by_key(|tile| -tile.start_min);
        let all = packed(&want);
        assert_eq!(all.tiles(), want);
        assert!(are_tiles::<Tile>(&all.0));
    }

    #[test]
    fn a_quiet_tile_is_short() {
        let minutes: Vec<_> = (0..10).map(|n| Tile::of_one(29_000_000 - n, 1_000_000)).collect();
        // The newest, then a byte for each that is like it.
        assert_eq!(packed(&minutes).0.len(), 5 + 1 + 9);
        let hourly = |value: i64| (0..10).map(move |n| Tile::of_one(-60 * n, value * (n + 1)));
        let hourly = |value| packed(&hourly(value).collect::<Vec<_>>()).0.len();
        // A header, and the value in as many bytes as its digits need.
        assert_eq!([3_000_000, 60_000, 600, 7].map(hourly), [20, 20, 20, 21]);
        let mut shuffled = minutes.clone();
        shuffled.reverse();
        shuffled.swap(2, 7);
        assert_eq!(packed(&shuffled), packed(&minutes));
    }

    #[test]
    fn the_same_start_merges_and_rearranging_merges_neighbours() {
        let mut all = packed(&[Tile::of_one(12, 5), Tile::of_one(7, 9), Tile::of_one(6, 1)]);
        assert_eq!(all.add(&Tile::of_one(7, -9)), Added::Merged);
        all.rearrange(|start| (start >= 5).then_some((start - start % 10, Window::M5)));
        let want = [
            Tile::of_one(10, 5),
            Tile { start_min: 0, count: 3, unseen: 0, sum: 1, min: -9, max: 9 },
        ];
        assert_eq!(all.tiles(), want);
        all.rearrange(|_| None);
        assert_eq!(all.0.len(), 0);
    }

    proptest! {
        /// Whatever stands in the list: with the newest rearranged first, all of it comes out as without.
        #[test]
        fn rearranging_the_newest_first_changes_nothing(
            tiles in prop::collection::btree_map(0..400_i64, (0..3_i64, 1..3_u32), 0..60),
            from in 0..80_i64,
        ) {
            // Ones behind 300, then fives, then sixties from 120 down; nothing below 7.
            let place = |minute: i64| match minute {
                300.. => Some((minute, Window::M5)),
                120.. => Some((minute - minute % 5, Window::M15)),
                7.. => Some((minute - minute % 60, Window::H6)),
                _ => None,
            };
            let mut all = Packed::default();
            for (start_min, (value, count)) in tiles {
                let value = value * 1_000_000;
                let sum = i128::from(value) * i128::from(count);
                let tile = Tile { start_min, count, unseen: 0, sum, min: value, max: value };
                all.add(&tile);
            }
            let mut whole = all.clone();
            whole.rearrange(place);
            let older = |all: &Packed| -> Vec<Tile> {
                all.tiles().into_iter().filter(|tile| tile.start_min < 120).collect()
            };
            let (before, mut scratch) = (older(&all), Vec::new());
            let from_min = 120 + 5 * (from % 40);
            if let Some(range) = rearrange_from::<Tile>(&all.0, from_min, place, &mut scratch) {
                all.0.splice(range, scratch);
            }
            prop_assert_eq!(older(&all), before);
            prop_assert!(are_tiles::<Tile>(&all.0));
            all.rearrange(place);
            prop_assert_eq!(all, whole);
        }
    }

    #[test]
    fn tiles_of_version_4_are_read() {
        let one = |start_min| Tile::of_one(start_min, 0);
        let two = |start_min| Tile { count: 2, ..one(start_min) };
        // One reading of 0, the same five minutes before, several, of which there are two, the same.
        let renewed = of_version_4(&[0xcd, 2, 0x50, 0x5e, 2, 0x50]).unwrap();
        assert_eq!(renewed, packed(&[one(10), one(5), two(0), two(-5)]).0);
        // A second tile at the distance 0 of the first.
        assert_eq!(of_version_4(&[1, 1, 1, 1]), None);
    }

    #[test]
    fn damaged_bytes_are_refused() {
        let all = packed(&[Tile::of_one(12, 500), Tile::of_one(7, 9)]);
        assert!(!are_tiles::<Tile>(&all.0[..all.0.len() - 1]));
        // A first one like none before it.
        assert!(!are_tiles::<Tile>(&[0]));
        // Three cannot sum up to more than three of the largest, and there are three shapes.
        assert!(!are_tiles::<Tile>(&[9, 3, 0, 5, 16]));
        assert!(are_tiles::<Tile>(&[9, 3, 0, 5, 15]));
    }
}
