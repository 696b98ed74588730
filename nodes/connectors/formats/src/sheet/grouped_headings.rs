//! Headings in several rows, where an upper one spans a group of columns.

use super::cells::clean;
use super::layout::{Row, heading, heading_rows};
use std::collections::{BTreeMap, BTreeSet};

/// The digits of an IMEI, or of the shortest citizen number.
const IDENTIFIER_DIGITS: usize = 15;

/// Whether a cell begins with so many digits.
fn has_digits(row: &Row, count: usize) -> bool {
    let starts = |cell: &String| clean(cell).bytes().take_while(u8::is_ascii_digit).count();
    row.cells.iter().any(|cell| starts(cell) >= count)
}

fn cell(row: &Row, at: usize) -> String {
    row.cells.get(at).map_or_default(|cell| heading(cell))
}

/// The first and the last row of the headings.
pub(super) fn find(rows: &[Row], is_heading: &dyn Fn(&str) -> bool) -> Option<(usize, usize)> {
    let records = rows.iter().position(|row| has_digits(row, IDENTIFIER_DIGITS));
    let rows = &rows[..records.map_or(rows.len(), |at| at.max(1))];
    let (mut first, again) = heading_rows(rows, is_heading)?;
    let mut last = first;
    while first > 0 && is_group(&rows[first - 1], &rows[first], is_heading) {
        first -= 1;
    }
    while rows.get(last + 1).is_some_and(|next| {
        (last < again && !has_digits(next, 1)) || is_group(&rows[last], next, is_heading)
    }) {
        last += 1;
    }
    Some((first, last))
}

/// Whether a heading of `upper` spans several of `lower`. Saved as text, a merged cell fills only its first column.
fn is_group(upper: &Row, lower: &Row, is_heading: &dyn Fn(&str) -> bool) -> bool {
    let filled: BTreeSet<&String> = upper.cells.iter().filter(|cell| !cell.is_empty()).collect();
    let is_title = filled.iter().any(|cell| cell.contains([':', '：']))
        || (filled.len() < 2 && !cell(upper, 0).is_empty())
        || !filled.iter().any(|cell| is_heading(&heading(cell)));
    if is_title || has_digits(lower, 1) {
        return false;
    }
    (1..lower.cells.len()).any(|at| {
        let (group, next) = (cell(upper, at - 1), cell(upper, at));
        let parts = [cell(lower, at - 1), cell(lower, at)];
        !group.is_empty()
            && (next.is_empty() || next == group)
            && parts.iter().all(|part| !part.is_empty() && *part != group)
            && (next == group || cell(lower, 0).is_empty() || parts.iter().any(|it| is_heading(it)))
    })
}

/// One row of headings. They differ, except where neighbours are one merged column.
pub(super) fn join(rows: &[Row], below: &[Row], is_heading: &dyn Fn(&str) -> bool) -> Row {
    let groups = rows.windows(2).take_while(|pair| is_group(&pair[0], &pair[1], is_heading));
    let rows = &rows[..=groups.count()];
    let width = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    let (mut cells, mut left) = (Vec::<String>::new(), Vec::<String>::new());
    let mut counts = BTreeMap::<String, usize>::new();
    for at in 0..width {
        let mut parts: Vec<String> = rows.iter().map(|row| cell(row, at)).collect();
        let inherited = parts.iter().position(|part| !part.is_empty()).unwrap_or(0);
        for (part, group) in parts.iter_mut().zip(&left).take(inherited) {
            part.clone_from(group);
        }
        let is_merged = parts == left && below.iter().all(|row| repeats_left(row, at));
        left.clone_from(&parts);
        parts.retain(|part| !part.is_empty());
        parts.dedup();
        let name = parts.join("/");
        let count = counts.entry(name.to_lowercase()).or_default();
        *count += usize::from(!is_merged);
        cells.push(if *count > 1 && !name.is_empty() { format!("{name}#{count}") } else { name });
    }
    Row { line: rows[0].line, cells, is_unended: false }
}

fn repeats_left(row: &Row, at: usize) -> bool {
    row.cells.get(at).is_none_or(|cell| cell.is_empty() || *cell == row.cells[at - 1])
}
