//! What may be told of each number of a table.

use super::hiding::{Count, Counts, Shown};
use super::rounding;
use super::table::Table;
use crate::{Report, Value};
use semantic::Disclosure;
use std::collections::BTreeMap;

/// What is told of a cell.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Told {
    /// That it is about fewer people than may be.
    Few,
    Hidden,
    /// Its inputs are missing, whoever reads it.
    Unknown,
    /// What is written, and the least and most that it can stand for.
    Number(Value, f64, f64),
}

/// People by row, with the sum line.
#[derive(Debug)]
struct People {
    cells: Vec<i64>,
    shown: Vec<Shown>,
    /// Whether no row counts whom another one counts.
    adds_up: bool,
}

/// A sum over people by row, with the sum line.
#[derive(Debug)]
struct Sum<'a> {
    people: &'a str,
    cells: Vec<f64>,
    hidden: Vec<bool>,
    is_whole: bool,
}

#[derive(Debug)]
pub(super) struct Sheet<'a> {
    table: &'a Table<'a>,
    /// The columns of a hand-written report that are empty for want of an input.
    missing: Vec<String>,
    /// Its counts that are empty in the rows of streets without an input.
    by_street: Vec<String>,
    fewest: i64,
    people: BTreeMap<&'a str, People>,
    sums: BTreeMap<&'a str, Sum<'a>>,
}

impl<'a> Sheet<'a> {
    pub(super) fn new(report: &Report, table: &'a Table<'a>, fewest: i64) -> Self {
        let is_empty = |name: &&String| table.values(name).all(|value| *value == Value::Null);
        let missing = report.inputs.values().flatten().filter(is_empty).cloned().collect();
        let by_street = report.inputs.iter().filter(|it| crate::inputs::is_by_street(it.0));
        let is_count =
            |name: &&String| table.marks.by.len() < 2 && table.marks.people.contains_key(*name);
        let by_street = by_street.flat_map(|it| it.1).filter(is_count).cloned().collect();
        let (people, sums) = Default::default();
        let mut sheet = Self { table, missing, by_street, fewest, people, sums };
        sheet.people = sheet.count_people(report);
        for (name, people) in &table.marks.sums {
            let has_total = report.column(name).is_some_and(|column| column.total);
            let sum = sheet.sum(name, people, has_total || table.marks.total_rows.is_some());
            sheet.sums.insert(name, sum);
        }
        sheet
    }

    /// What may be told of a column in a row, or in the sum line.
    pub(super) fn told(&self, name: &str, row: usize) -> Told {
        let marks = self.table.marks;
        if self.is_unknown(name, row) {
            return Told::Unknown;
        }
        if let Some(derived) = marks.derived.get(name) {
            return self.derive(name, derived, row).unwrap_or_else(|other| other);
        }
        if let Some(people) = self.people.get(name) {
            return match people.shown[row] {
                Shown::Few => Told::Few,
                Shown::Hidden => Told::Hidden,
                Shown::Number => {
                    let least = rounding::count(people.cells[row], self.fewest);
                    let most = (least + self.fewest - 1) as f64;
                    Told::Number(Value::Int(least), least as f64, most)
                }
            };
        }
        if let Some(sum) = self.sums.get(name) {
            return self.told_sum(sum, row);
        }
        if let Some(share) = marks.shares.get(name) {
            return self.told_share(&share.part, &share.of, share.times, row);
        }
        if let Some(people) = marks.estimates.get(name) {
            if (1..self.fewest).contains(&self.people[people.as_str()].cells[row]) {
                return Told::Few;
            }
            let value = self.table.cell(name, row).clone();
            let number = value.as_number().unwrap_or_default();
            return Told::Number(value, number, number);
        }
        match (marks.means.get(name), marks.quantiles.get(name)) {
            (Some(people), _) => self.told_measure(name, people, 1.0, row),
            (_, Some(quantile)) => {
                self.told_measure(name, &quantile.of, quantile.at.min(1.0 - quantile.at), row)
            }
            _ => Told::Hidden,
        }
    }

    /// An empty ratio or mean is not unknown in this sense: that would reveal a count of zero.
    fn is_unknown(&self, name: &str, row: usize) -> bool {
        let (table, marks) = (self.table, self.table.marks);
        if !marks.is_generated {
            let is_empty = row < table.rows.len() && *table.cell(name, row) == Value::Null;
            let mut unknown = self.missing.iter().chain(self.by_street.iter().filter(|_| is_empty));
            return unknown.any(|it| it == name);
        }
        if let Some(share) = marks.shares.get(name) {
            return share.of.iter().chain([&share.part]).any(|it| self.is_unknown(it, row));
        }
        let is_stored = self.people.contains_key(name)
            || self.sums.contains_key(name)
            || marks.derived.get(name) == Some(&Disclosure::Public);
        is_stored && self.rows_of(row).any(|row| *table.cell(name, row) == Value::Null)
    }

    /// The row itself, or all rows for the sum line.
    fn rows_of(&self, row: usize) -> std::ops::Range<usize> {
        if self.table.sum_line() == Some(row) { 0..row } else { row..row + 1 }
    }

    /// Uses only what is shown of other figures, and so reveals nothing more. Fails with the first that is not.
    fn derive(&self, name: &str, derived: &Disclosure, row: usize) -> Result<Told, Told> {
        let cell = |name: &str| self.table.cell(name, row);
        let shown = |name: &str| match self.told(name, row) {
            Told::Number(value, ..) => value.as_number().ok_or(Told::Unknown),
            other => Err(other),
        };
        let number = match derived {
            Disclosure::Public => {
                self.rows_of(row).filter_map(|row| self.table.cell(name, row).as_number()).sum()
            }
            Disclosure::Total(parts) => parts
                .iter()
                .map(|part| shown(part))
                .sum::<Result<f64, _>>()
                .map_err(|other| if other == Told::Few { Told::Hidden } else { other })?,
            Disclosure::Change { now, before, when } if *cell(when) == Value::Bool(true) => {
                let before = shown(before)?;
                (shown(now)? - before) / before.abs()
            }
            Disclosure::Pick { suffix, times } => {
                let measure = cell(super::generated::PICK).as_text().ok_or(Told::Unknown)?;
                let times = times.as_ref().and_then(|times| cell(times).as_number());
                rounding::tidy(shown(&format!("{measure}{suffix}"))? * times.unwrap_or(1.0))
            }
            _ => return Err(Told::Unknown),
        };
        Ok(if number.is_finite() {
            Told::Number(Value::Real(number), number, number)
        } else {
            Told::Unknown
        })
    }

    /// Near the end of a line of people a quantile is what one of them has, so enough have to be on each side.
    fn told_measure(&self, name: &str, people: &str, side: f64, row: usize) -> Told {
        match self.told(people, row) {
            Told::Number(..) => {}
            other => return other,
        }
        let beyond = (self.people[people].cells[row] as f64 * side * 1e6).round() / 1e6;
        let value = self.table.cell(name, row).as_number();
        match value.map(rounding::mean) {
            Some(value) if beyond >= self.fewest as f64 => {
                Told::Number(Value::Real(value), value, value)
            }
            _ => Told::Hidden,
        }
    }

    fn told_sum(&self, sum: &Sum<'_>, row: usize) -> Told {
        let people = &self.people[sum.people];
        if sum.hidden[row] {
            return if people.shown[row] == Shown::Few { Told::Few } else { Told::Hidden };
        }
        let value = rounding::sum(sum.cells[row], people.cells[row], self.fewest, sum.is_whole);
        let written = if sum.is_whole { Value::Int(value as i64) } else { Value::Real(value) };
        Told::Number(written, value, value)
    }

    /// A share of counts is that of the counts as they are printed. Any other is the middle of what it can be by them.
    fn told_share(&self, part: &str, of: &[String], times: f64, row: usize) -> Told {
        let (part_least, part_most) = match self.told(part, row) {
            Told::Number(_, least, most) => (least, most),
            other => return other,
        };
        let (mut least, mut most) = (0.0, 0.0);
        for whole in of {
            match self.told(whole, row) {
                Told::Number(_, from, to) => {
                    least += from;
                    most += to;
                }
                other => return other,
            }
        }
        if least <= 0.0 {
            return Told::Hidden;
        }
        let highest = part_most / least;
        // Equal counts may be a share of all, which must not come out above one.
        let is_within = self.table.marks.is_generated && part_most <= most;
        let highest = if is_within { highest.min(1.0) } else { highest };
        let are_counts =
            of.iter().map(String::as_str).chain([part]).all(|it| self.people.contains_key(it));
        let middle =
            if are_counts { part_least / least } else { f64::midpoint(part_least / most, highest) }
                * times;
        let middle = (middle * 1e4).round() / 1e4;
        Told::Number(Value::Real(middle), middle, middle)
    }

    /// Counts that are shown are hidden together; of those that only stand behind sums nobody learns anything.
    fn count_people(&self, report: &Report) -> BTreeMap<&'a str, People> {
        let (table, marks) = (self.table, self.table.marks);
        let cells = |name: &str| -> Vec<i64> {
            table.numbers(name).into_iter().map(|number| number.max(0.0) as i64).collect()
        };
        let adds_up = |name: &str| {
            marks.total_rows.is_some() || report.column(name).is_some_and(|column| column.total)
        };
        // An unknown count is no small one, so nothing is hidden for its sake.
        let is_shown =
            |name: &&String| report.column(name).is_some() && !self.missing.contains(*name);
        let is_known = |parts: &&Vec<String>| parts.iter().all(|it| !self.missing.contains(it));
        let names: Vec<&String> = marks.people.keys().filter(is_shown).collect();
        let column = |name: &&String| {
            let whole = &marks.people[*name];
            let mut count = Count {
                cells: cells(name),
                whole: names.iter().position(|each| *each == whole),
                makes_up: marks
                    .adds_up
                    .get(whole)
                    .filter(is_known)
                    .is_some_and(|parts| parts.contains(name)),
                adds_up: adds_up(name),
            };
            if count.adds_up && table.sum_line().is_some() {
                count.cells.push(count.cells.iter().sum());
            }
            count
        };
        let counts = Counts {
            columns: names.iter().map(column).collect(),
            within: table.within.clone(),
            fewest: self.fewest,
        };
        let shown = counts.hide();
        let told = names.iter().zip(counts.columns).zip(shown).map(|((name, count), shown)| {
            (name.as_str(), People { cells: count.cells, shown, adds_up: count.adds_up })
        });
        let behind = marks.people.keys().filter(|name| !is_shown(name)).map(|name| {
            let cells = cells(name);
            let told = |value: &i64| if *value < self.fewest { Shown::Few } else { Shown::Number };
            let shown = cells.iter().map(told).collect();
            (name.as_str(), People { cells, shown, adds_up: false })
        });
        let mut people: BTreeMap<&str, People> = told.chain(behind).collect();
        for people in people.values_mut() {
            people.close(table.rows.len(), table.within.len(), self.fewest);
        }
        people
    }

    fn sum(&self, name: &str, people: &'a str, adds_up: bool) -> Sum<'a> {
        let table = self.table;
        let mut cells = table.numbers(name);
        let is_whole = table.values(name).all(|value| !matches!(value, Value::Real(_)));
        if table.sum_line().is_some() {
            cells.push(cells.iter().sum());
        }
        let counted = &self.people[people];
        let largest = self.largest(name);
        let unknown: Vec<bool> = table.values(name).map(|value| *value == Value::Null).collect();
        let hidden = (0..cells.len()).map(|row| {
            counted.shown[row] != Shown::Number
                || unknown.get(row) == Some(&true)
                || largest.get(row).is_some_and(|largest| is_dominated(cells[row], largest))
        });
        let mut hidden: Vec<bool> = hidden.collect();
        if adds_up {
            // Nothing is hidden for the sake of a row whose status says that its sum is unknown.
            let mut families = table.families();
            for rows in families.values_mut().filter(|_| table.marks.is_generated) {
                rows.retain(|row| unknown.get(*row) != Some(&true));
            }
            families.retain(|_, rows| !rows.is_empty());
            hide_more(&mut hidden, counted, &families, self.fewest);
        }
        Sum { people, cells, hidden, is_whole }
    }

    /// The largest parts that single people have in a sum, by row and for the sum line.
    fn largest(&self, name: &str) -> Vec<Vec<f64>> {
        let Some(column) = self.table.marks.largest.get(name) else { return Vec::new() };
        let numbers = |value: &Value| match value {
            Value::List(values) => values.iter().filter_map(Value::as_number).collect(),
            value => value.as_number().into_iter().collect::<Vec<f64>>(),
        };
        let mut largest: Vec<Vec<f64>> = self.table.values(column).map(numbers).collect();
        if self.table.sum_line().is_some() {
            let mut all = largest.concat();
            all.sort_by(|a, b| b.total_cmp(a));
            largest.push(all);
        }
        largest
    }
}

impl People {
    /// Completes the sum line of a column whose rows may count somebody twice: it is about as many as its largest row at
    /// least.
    fn close(&mut self, rows: usize, all: usize, fewest: i64) {
        if self.cells.len() == rows && all > rows {
            let most = self.cells.iter().copied().max().unwrap_or(0);
            self.cells.push(self.cells.iter().sum());
            self.shown.push(if most < fewest { Shown::Few } else { Shown::Number });
        }
    }

    /// How many different people some rows are about at least.
    fn among(&self, rows: impl Iterator<Item = usize>) -> i64 {
        let cells = rows.map(|row| self.cells[row]);
        if self.adds_up { cells.sum() } else { cells.max().unwrap_or(0) }
    }
}

/// One person has more than half of a sum, or two have more than four fifths.
fn is_dominated(sum: f64, largest: &[f64]) -> bool {
    let first = largest.first().copied().unwrap_or(0.0);
    let two = first + largest.get(1).copied().unwrap_or(0.0);
    first > sum / 2.0 || two > sum * 0.8
}

/// What is hidden of rows and their total is a sum that can be worked out, so it has to be about enough people, too.
fn hide_more(
    hidden: &mut [bool],
    people: &People,
    families: &BTreeMap<usize, Vec<usize>>,
    fewest: i64,
) {
    let mut is_settled = false;
    while !is_settled {
        is_settled = true;
        for (total, rows) in families {
            let (not_told, told): (Vec<usize>, Vec<usize>) =
                rows.iter().copied().partition(|row| hidden[*row]);
            let is_enough = match (not_told.len(), hidden[*total]) {
                (0, false) | (1.., true) => true,
                (2.., false) => people.among(not_told.iter().copied()) >= fewest,
                _ => false,
            };
            if !is_enough {
                let next = told.into_iter().min_by_key(|row| (people.cells[*row], *row));
                hidden[next.unwrap_or(*total)] = true;
                is_settled = false;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_hidden_of_a_sum_is_about_enough_people_together() {
        let families = BTreeMap::from([(4, vec![0, 1, 2, 3])]);
        let hide = |cells: [i64; 4], adds_up: bool| {
            let total = cells.iter().sum();
            let mut cells = cells.to_vec();
            cells.push(total);
            let mut hidden: Vec<bool> = cells.iter().map(|people| *people < 10).collect();
            let people = People { cells, shown: Vec::new(), adds_up };
            hide_more(&mut hidden, &people, &families, 10);
            hidden
        };
        assert_eq!(hide([12, 50, 60, 70], true), [false; 5]);
        assert_eq!(hide([3, 50, 30, 70], true), [true, false, true, false, false]);
        assert_eq!(hide([4, 7, 30, 70], true), [true, true, false, false, false]);
        assert_eq!(hide([4, 7, 30, 70], false), [true, true, true, false, false]);
        assert_eq!(hide([9, 9, 9, 9], false), [true, true, true, true, true]);
    }

    #[test]
    fn one_or_two_who_have_nearly_all_are_not_told() {
        assert!(is_dominated(100.0, &[51.0]) && is_dominated(100.0, &[41.0, 40.0]));
        assert!(!is_dominated(100.0, &[50.0]) && !is_dominated(100.0, &[45.0, 35.0]));
        assert!(!is_dominated(0.0, &[]));
    }
}
