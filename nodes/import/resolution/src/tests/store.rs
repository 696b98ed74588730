//! A cluster in memory, in which the later write wins.

use crate::batch::Record;
use crate::{Cluster, Decision, Resolved, resolve};
use schema::identity::{Document, Identity, check_digit};
use schema::site::Site;
use schema::table::{Cell, decode_row};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Store {
    pub(super) rows: BTreeMap<(String, Vec<u8>), Vec<Cell>>,
    pub(super) identities: BTreeMap<String, Identity>,
    pub(super) merges: BTreeMap<String, String>,
    pub(super) erased: BTreeSet<String>,
    pub(super) decisions: BTreeMap<String, Decision>,
    pub(super) policies: Vec<(String, String)>,
    site: Site,
}

impl Cluster for Store {
    fn scan(&self, table: &str, visit: &mut dyn FnMut(Vec<Cell>)) {
        self.rows.iter().filter(|it| it.0.0 == table).for_each(|it| visit(it.1.clone()));
    }

    fn row(&self, table: &str, key: &str) -> Option<Vec<Cell>> {
        self.rows.get(&(table.into(), key.into())).cloned()
    }

    fn import_number(&self) -> u64 {
        1
    }

    fn is_from_plan(&self, _: &str, _: &str, _: &str) -> bool {
        false
    }

    fn former_homes(&self, _: &str, _: &str) -> Vec<String> {
        Vec::new()
    }

    fn before_handover(&self, _: &str, _: &str, _: bool) -> Vec<[String; 2]> {
        Vec::new()
    }

    fn local_day(&self) -> i64 {
        schema::calendar::Day::new(2027, 2, 1).days()
    }

    fn policies(&self) -> &[(String, String)] {
        &self.policies
    }

    fn site(&self) -> &Site {
        &self.site
    }

    fn pseudonym(&self, prefix: &str, text: &str) -> String {
        format!("{prefix}{:x}", xxhash_rust::xxh3::xxh3_64(text.as_bytes()))
    }

    fn key_of(&self, document: &Document) -> String {
        self.pseudonym("p", document.as_str())
    }

    fn identity(&self, key: &str) -> Option<Identity> {
        self.identities.get(key).cloned()
    }

    fn roster_day(&self, _: &str) -> Option<i64> {
        None
    }

    fn roster_text(&self, table: &str, key: &str, column: &str) -> Option<&str> {
        let at = schema::civil::table(table)?.position(column)?;
        self.rows.get(&(table.into(), key.into()))?[at].as_text()
    }

    fn merged_into(&self, key: &str) -> Option<String> {
        self.merges.get(key).cloned()
    }

    fn resembles_erased(&self, identity: &Identity, _: &str) -> bool {
        self.erased.contains(&format!("{} {}", identity.name, identity.birth))
    }

    fn is_forgotten(&self, key: &str) -> bool {
        self.is_erased(key)
    }

    fn is_erased(&self, key: &str) -> bool {
        self.erased.contains(key)
    }

    fn decision(&self, review: &str) -> Option<Decision> {
        self.decisions.get(review).cloned()
    }
}

/// Spaces separate lines. `@1` to `@9` are citizen numbers of 1931 to 1939, and `?1` is `@1` with a wrong digit.
fn csv(text: &str) -> String {
    (1..=9).fold(text.split_whitespace().collect::<Vec<_>>().join("\n") + "\n", |text, it| {
        let body = format!("990121193{it}0{it}1{it}{it}{it}{it}");
        let number = format!("{body}{}", check_digit(&body));
        text.replace(&format!("@{it}"), &number)
            .replace(&format!("?{it}"), &number.replacen("990", "991", 1))
    })
}

impl Store {
    /// Each list is its file's name and then its lines.
    pub(super) fn import_all(&mut self, lists: &[&str]) -> Vec<Resolved> {
        let files = lists.iter().map(|it| it.split_once(' ').unwrap());
        let read = |(name, text)| {
            recognition::read(&format!("{name}.csv"), csv(text).as_bytes(), &self.site)
                .unwrap()
                .tables
        };
        let tables: Vec<_> = files.flat_map(read).collect();
        let found =
            recognition::recognise(&tables, &[], &self.site, &recognition::Options::default())
                .unwrap();
        let lists: Vec<_> =
            tables.iter().zip(found.iter().map(|it| it.plan.as_ref().unwrap())).collect();
        let resolved = resolve(self, &lists, &schema::Zone::DEFAULT, &mut |_| {});
        let mut ordered: Vec<_> = lists.iter().map(|it| it.1).zip(&resolved).collect();
        ordered.sort_by_key(|it| it.0.kind);
        for (plan, list) in ordered {
            self.identities.extend(list.identities.iter().chain(&list.confirmed).cloned());
            for (table, row) in
                list.tables.iter().flat_map(|it| it.rows.iter().map(|row| (it.table, row)))
            {
                let mut cells = decode_row(&row.cells).unwrap();
                table.pad(&mut cells);
                table.check(&cells).unwrap();
                cells[table.position("src_dept").unwrap()] = Cell::text(&plan.department);
                let key = (table.name.to_owned(), table.key_of(&cells).unwrap());
                let stored = self.rows.entry(key.clone()).or_insert_with(|| cells.clone());
                for (at, cell) in
                    cells.into_iter().enumerate().filter(|it| (row.columns >> it.0) & 1 == 1)
                {
                    stored[at] = cell;
                }
                if row.deleted {
                    self.rows.remove(&key);
                }
            }
        }
        resolved
    }

    pub(super) fn import(&mut self, list: &str) -> Resolved {
        self.import_all(&[list]).remove(0)
    }

    pub(super) fn all(&self, table: &'static str) -> Vec<Record> {
        let mut rows = Vec::new();
        Record::scan(self, table, |row| rows.push(row));
        rows
    }

    pub(super) fn text(&self, table: &'static str, key: &str, column: &str) -> String {
        Record::of_row(table, self.row(table, key).unwrap_or_default()).text(column).to_owned()
    }

    pub(super) fn key(&self, name: &str) -> String {
        self.identities.iter().find(|it| it.1.name == name).unwrap().0.clone()
    }

    pub(super) fn household(&self, name: &str, column: &str) -> String {
        self.text("household", &self.text("resident", &self.key(name), "household_id"), column)
    }

    pub(super) fn home(&self, name: &str) -> String {
        self.household(name, "dwelling_id")
    }
}
