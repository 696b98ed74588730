//! Random tables against a reader who tries every table that would read the same.

use super::*;
use fuzz::Chance;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

const FEWEST: i64 = 5;

/// All people and some of them, and the others where `makes_up`. Groups of rows, then a total for each group, then one
/// for all.
fn table(dice: &mut Chance, groups: usize, rows: usize, makes_up: bool, highest: i64) -> Counts {
    let leaves = groups * rows;
    let (mut all, mut some) = (Vec::new(), Vec::new());
    for _ in 0..leaves {
        let most = dice.below(highest as usize) + 1;
        some.push(dice.below(most) as i64);
        all.push(some[some.len() - 1] + dice.below(most) as i64);
    }
    for cells in [&mut all, &mut some] {
        for group in 0..groups {
            cells.push(cells[group * rows..(group + 1) * rows].iter().sum());
        }
        cells.push(cells[leaves..].iter().sum());
    }
    let others = all.iter().zip(&some).map(|(all, some)| all - some).collect();
    let part = |cells| Count { cells, whole: Some(0), makes_up, adds_up: true };
    let whole = Count { cells: all, adds_up: true, ..Count::default() };
    let mut columns = vec![whole, part(some)];
    if makes_up {
        columns.push(part(others));
    }
    let above = (0..leaves).map(|row| Some(leaves + row / rows));
    let within = above.chain((0..groups).map(|_| Some(leaves + groups))).chain([None]).collect();
    Counts { columns, within, fewest: FEWEST }
}

/// How many there are in all, and how many of them are some.
type Pair = (i64, i64);

struct Reader<'a> {
    counts: &'a Counts,
    shown: &'a [Vec<Shown>],
    groups: usize,
    rows: usize,
}

impl Reader<'_> {
    /// What a cell says for itself. That a hidden one is not small is easily guessed.
    fn takes(&self, column: usize, row: usize) -> RangeInclusive<i64> {
        let value = self.counts.columns[column].cells[row];
        match self.shown[column][row] {
            Shown::Few => 0..=FEWEST - 1,
            Shown::Number => value / FEWEST * FEWEST..=value / FEWEST * FEWEST + FEWEST - 1,
            Shown::Hidden if value < FEWEST => 0..=4 * FEWEST,
            Shown::Hidden => FEWEST..=value + 3 * FEWEST,
        }
    }

    fn is_like(&self, row: usize, (all, some): Pair) -> bool {
        (0..=all).contains(&some)
            && self.takes(0, row).contains(&all)
            && self.takes(1, row).contains(&some)
            && (self.shown.len() < 3 || self.takes(2, row).contains(&(all - some)))
    }

    fn alone(&self, row: usize) -> Vec<Pair> {
        let pairs =
            self.takes(0, row).flat_map(|all| self.takes(1, row).map(move |some| (all, some)));
        pairs.filter(|pair| self.is_like(row, *pair)).collect()
    }

    /// Every pair that each row can be in a table that reads the same.
    fn possible(&self) -> Vec<Vec<Pair>> {
        let (groups, rows) = (self.groups, self.rows);
        let leaves = groups * rows;
        let alone: Vec<Vec<Pair>> = (0..leaves).map(|row| self.alone(row)).collect();
        let of_group = |group: usize| {
            let mut sums = add_up((group * rows..(group + 1) * rows).map(|row| &alone[row]));
            sums.retain(|sum| self.is_like(leaves + group, *sum));
            sums
        };
        let sums: Vec<Vec<Pair>> = (0..groups).map(of_group).collect();
        let mut allowed = Vec::new();
        for group in 0..groups {
            let others =
                add_up((0..groups).filter(|other| *other != group).map(|other| &sums[other]));
            let fits = |sum: &&Pair| {
                others.iter().any(|other| self.is_like(leaves + groups, plus(**sum, *other)))
            };
            allowed.push(sums[group].iter().filter(fits).copied().collect::<Vec<Pair>>());
        }
        let leaf = |row: usize| {
            let group = row / rows;
            let siblings = (group * rows..(group + 1) * rows).filter(|other| *other != row);
            let others = add_up(siblings.map(|other| &alone[other]));
            let fits = |pair: &&Pair| {
                others
                    .iter()
                    .any(|other| allowed[group].binary_search(&plus(**pair, *other)).is_ok())
            };
            alone[row].iter().filter(fits).copied().collect()
        };
        let mut possible: Vec<Vec<Pair>> = (0..leaves).map(leaf).collect();
        let mut all = add_up(allowed.iter());
        all.retain(|sum| self.is_like(leaves + groups, *sum));
        possible.extend(allowed);
        possible.push(all);
        possible
    }
}

fn plus(one: Pair, other: Pair) -> Pair {
    (one.0 + other.0, one.1 + other.1)
}

fn add_up<'a>(rows: impl Iterator<Item = &'a Vec<Pair>>) -> Vec<Pair> {
    rows.fold(vec![(0, 0)], |sums, row| {
        let mut sums: Vec<Pair> =
            sums.iter().flat_map(|sum| row.iter().map(|pair| plus(*sum, *pair))).collect();
        sums.sort_unstable();
        sums.dedup();
        sums
    })
}

/// Fails where a reader finds fewer values for a count that is not told than there are small ones.
fn hold(seed: u64, groups: usize, rows: usize, makes_up: bool, highest: i64) -> [usize; 3] {
    let counts = table(&mut Chance(seed), groups, rows, makes_up, highest);
    let shown = counts.hide();
    let possible = Reader { counts: &counts, shown: &shown, groups, rows }.possible();
    let mut told = [0; 3];
    for (column, cells) in shown.iter().enumerate() {
        for (row, shown) in cells.iter().enumerate() {
            let value = |(all, some): &Pair| [*all, *some, all - some][column];
            let values: BTreeSet<i64> = possible[row].iter().map(value).collect();
            let is_safe = match shown {
                Shown::Few => (0..FEWEST).all(|value| values.contains(&value)),
                Shown::Number => true,
                Shown::Hidden => values.len() >= FEWEST as usize,
            };
            assert!(
                is_safe,
                "seed {seed}, {groups} × {rows}: column {column}, row {row} can be {values:?}\n{counts:?}"
            );
            told[*shown as usize] += 1;
        }
    }
    told
}

#[test]
fn no_small_count_of_a_random_table_can_be_worked_out() {
    let mut told = [0; 3];
    for seed in 1..=120 {
        let mut dice = Chance(seed);
        let (groups, rows) = (dice.below(6) + 1, dice.below(6) + 1);
        let highest = [6, 12, 40][dice.below(3)];
        let found = hold(seed, groups, rows, seed % 3 > 0, highest);
        told = std::array::from_fn(|at| told[at] + found[at]);
    }
    println!("few, numbers, hidden: {told:?}");
    // Half of these counts are small, and yet of the others five in six are told.
    assert!(told[0] > told[1] && told[2] * 5 < told[1], "hides too much: {told:?}");
}

#[test]
fn a_reader_finds_what_is_not_hidden_well_enough() {
    let counts = table(&mut Chance(7), 2, 3, true, 12);
    let first = |value: &i64| if *value < FEWEST { Shown::Few } else { Shown::Number };
    let shown: Vec<Vec<Shown>> =
        counts.columns.iter().map(|column| column.cells.iter().map(first).collect()).collect();
    assert_ne!(shown, counts.hide());
    let possible = Reader { counts: &counts, shown: &shown, groups: 2, rows: 3 }.possible();
    let is_open = |row: usize| {
        let values: BTreeSet<i64> = possible[row].iter().map(|(_, some)| *some).collect();
        shown[1][row] != Shown::Few || values.len() == FEWEST as usize
    };
    assert!(!(0..possible.len()).all(is_open), "{possible:?}");
}

#[test]
fn ten_thousand_counts_take_less_than_a_second() {
    let counts = Counts { fewest: 10, ..table(&mut Chance(1), 33, 100, true, 60) };
    assert!(counts.columns.iter().map(|column| column.cells.len()).sum::<usize>() > 10_000);
    // Others may be busy on this machine, but not each time.
    let is_quick = (0..10).any(|_| {
        let begun = Instant::now();
        let shown = counts.hide();
        assert!(shown.iter().flatten().any(|shown| *shown == Shown::Few));
        begun.elapsed() < Duration::from_secs(1)
    });
    assert!(is_quick);
}

#[test]
fn a_small_part_hides_the_other_only_where_the_tens_would_tell() {
    // 3 of 60 leave 57: 60 to 69 less 50 to 59 is 1 to 19, and none is no longer possible.
    let count = |value: i64, whole: Option<usize>| Count {
        cells: vec![value],
        whole,
        makes_up: whole.is_some(),
        adds_up: false,
    };
    let hide = |all: i64, few: i64| {
        let columns = vec![count(all, None), count(few, Some(0)), count(all - few, Some(0))];
        Counts { columns, within: vec![None], fewest: 10 }.hide().concat()
    };
    assert_eq!(hide(60, 3), [Shown::Number, Shown::Few, Shown::Hidden]);
    assert_eq!(hide(67, 3), [Shown::Number, Shown::Few, Shown::Number]);
}
