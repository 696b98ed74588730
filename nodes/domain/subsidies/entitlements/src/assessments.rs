//! The assessments of people, the newest first.

use crate::layout::{LAYOUT, Register};
use registers::Rows;
use schema::{Cells, Chronicle, Key, ROWS_READ_MAX, RowSource as _, hash_of};
use std::cmp::Reverse;

/// How assessments are found: the same ones in the same order.
#[derive(Debug)]
pub(crate) enum Assessments<'a> {
    /// For few people: by the order of time that the registers keep.
    Kept(&'a Rows),
    /// For everybody: read once and put in order, by the hash of the person's key.
    Sorted(Vec<(u64, i64, Cells<'a>)>),
}

impl<'a> Assessments<'a> {
    pub(crate) fn of_everybody(rows: &'a Rows) -> Self {
        let Some(of) = LAYOUT.assessments else { return Self::Kept(rows) };
        let all = rows.after(Register::Ability.table(), "").filter_map(|row| {
            let owner = row.clone().text_at(of.owner).filter(|owner| !owner.is_empty())?;
            let at_us = Chronicle::time_us(row.clone().nth(of.time)?)?;
            Some((hash_of(owner), at_us, row))
        });
        let mut all: Vec<_> = all.collect();
        all.sort_by(|(one, one_us, row), (other, other_us, second)| {
            let by_key = || second.clone().next_text().cmp(&row.clone().next_text());
            (one, Reverse(one_us)).cmp(&(other, Reverse(other_us))).then_with(by_key)
        });
        Self::Sorted(all)
    }

    /// Shows the newest assessments of somebody, until one is the right one.
    pub(crate) fn find(&self, resident: &str, mut is_right: impl FnMut(&Cells<'a>) -> bool) {
        let Some(of) = LAYOUT.assessments else { return };
        match self {
            Self::Kept(rows) => {
                let newest = rows.newest(of, Key::of(resident), (i64::MIN, i64::MAX));
                newest.iter().any(|(_, row)| is_right(row));
            }
            Self::Sorted(all) => {
                let hash = hash_of(resident.as_bytes());
                let first = all.partition_point(|each| each.0 < hash);
                let own = all.iter().skip(first).take_while(|each| each.0 == hash);
                // Two people may share a hash.
                let is_own =
                    |row: &Cells<'a>| row.clone().text_at(of.owner) == Some(resident.as_bytes());
                let own = own.filter(|each| is_own(&each.2)).take(ROWS_READ_MAX);
                own.map(|each| &each.2).any(is_right);
            }
        }
    }
}
