//! Registers and entitlements together, as a state holds them.

use entitlements::{Entitlements, Matching, Money, PolicyText, Records, Transition};
use policies::{Month, Together};
use registers::{Follower, Registers, Rows, Writer};
use schema::table::{Cell, Table, encode_row};
use schema::{At, Changes, civil};
use std::collections::BTreeMap;

/// 2026-06-15T04:00:00Z: noon where the district lies.
pub(crate) const NOON_US: i64 = 1_781_496_000_000_000;
pub(crate) const DAY_US: i64 = 86_400_000_000;

#[derive(Debug, Default)]
pub(crate) struct District {
    pub(crate) registers: Registers,
    pub(crate) entitlements: Entitlements,
    pub(crate) changes: Changes,
    pub(crate) now_us: i64,
    /// So many people are matched anew in an entry; all at once without it.
    pub(crate) people: Option<usize>,
    /// What decisions give people every month.
    pub(crate) money: BTreeMap<String, Vec<Money>>,
    index: u64,
}

struct Following<'a>(&'a mut Entitlements);

impl Follower for Following<'_> {
    fn row_changes(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.0.follow(table, key, rows);
    }

    fn row_changed(&mut self, table: &Table, key: &str, rows: &Rows) {
        self.0.follow(table, key, rows);
    }
}

pub(crate) fn records(rows: &Rows) -> Records<'_> {
    Records { rows, helped: &|_| Vec::new(), money: &|_, _, _| Vec::new() }
}

impl District {
    pub(crate) fn new() -> Self {
        Self { now_us: NOON_US, ..Self::default() }
    }

    pub(crate) fn at(&mut self) -> At {
        self.index += 1;
        At { index: self.index, term: 1, time_us: self.now_us }
    }

    /// Changes registers while the entitlements follow.
    pub(crate) fn follow(&mut self, work: impl FnOnce(&mut Writer<'_>)) {
        let at = self.at();
        let mut following = Following(&mut self.entitlements);
        work(&mut self.registers.writer(at, &mut self.changes, &mut following));
    }

    /// Rows as the log has them.
    pub(crate) fn write(&mut self, table: &str, rows: &[Vec<Cell>]) {
        let rows: Vec<Vec<u8>> = rows.iter().map(|row| encode_row(row).unwrap()).collect();
        self.follow(|writer| {
            writer.upsert_rows(table, &rows).unwrap();
        });
    }

    /// One row with these cells, and nothing in the others.
    pub(crate) fn learn(&mut self, table: &str, cells: &[(&str, Cell)]) {
        self.write(table, &[row(table, cells)]);
    }

    pub(crate) fn put_into_force(&mut self, text: &str) -> PolicyText {
        let at = self.at();
        let pushed = self.entitlements.push(at, text, "wang", &mut self.changes).unwrap();
        let which = (pushed.policy_id.as_str(), pushed.digest.as_str());
        self.entitlements.approve(at, which, "li", &mut self.changes).unwrap()
    }

    /// What changed, as `resident policy before after`.
    pub(crate) fn settle(&mut self) -> Vec<String> {
        let mut said = Vec::new();
        let mut tell = |each: Transition<'_>| {
            said.push(format!(
                "{} {} {:?} {:?}",
                each.resident, each.policy, each.before, each.after
            ));
        };
        let given = &self.money;
        let money = |resident: &str, _: Month, _: &Together| {
            given.get(resident).cloned().unwrap_or_default()
        };
        let records = Records { money: &money, ..records(&self.registers.rows) };
        let people_max = self.people.unwrap_or(usize::MAX);
        self.entitlements.settle(self.now_us, records, people_max, &mut tell);
        said
    }

    /// The same made from what is stored.
    pub(crate) fn restored(&self) -> Entitlements {
        let stored = (self.entitlements.texts(), self.entitlements.matching());
        let stored = postcard::to_vec(&stored).unwrap();
        let (texts, matching): (_, Option<Matching>) = postcard::from_bytes(&stored).unwrap();
        let money = |resident: &str, _: Month, _: &Together| {
            self.money.get(resident).cloned().unwrap_or_default()
        };
        let records = Records { money: &money, ..records(&self.registers.rows) };
        let source = entitlements::DistrictSource::Regions;
        Entitlements::restore(
            texts,
            matching.as_ref(),
            self.now_us,
            schema::Zone::DEFAULT,
            source,
            records,
        )
    }
}

pub(crate) fn row(table: &str, cells: &[(&str, Cell)]) -> Vec<Cell> {
    civil::table(table).unwrap().row(cells).unwrap()
}
