//! What the table `feature_view` says of them.

use super::KnownView;
use crate::Scoring;
use schema::Changes;
use schema::table::Cell;

impl Scoring {
    /// Writes every version: which one is `current` depends on the others.
    pub(super) fn write_view(&self, name: &str, changes: &mut Changes) {
        for known in self.views.versions(name) {
            changes.upsert_current("feature_view", self.view_row(known));
        }
    }

    /// Rows of the table `feature_view`.
    pub fn view_rows(&self) -> Vec<Vec<Cell>> {
        self.views.iter().map(|known| self.view_row(known)).collect()
    }

    /// What is there from the start, for a warehouse that has seen no entry.
    pub fn write_views(&self, changes: &mut Changes) {
        for row in self.view_rows() {
            changes.upsert_current("feature_view", row);
        }
    }

    fn view_row(&self, KnownView { record, view }: &KnownView) -> Vec<Cell> {
        vec![
            Cell::text(view.name()),
            Cell::Int(i64::from(view.version())),
            Cell::text(view.entity_name()),
            Cell::text(view.fingerprint().to_string()),
            Cell::Texts(view.names().to_vec()),
            Cell::text(self.view_state(record.retired, view.name(), view.version())),
            Cell::text(&record.author),
            Cell::Texts(self.view_readers(view.name(), view.version())),
            if record.pushed_us == 0 { Cell::Null } else { Cell::Time(record.pushed_us) },
            Cell::Int(record.log_index as i64),
        ]
    }

    /// `current` is what the name alone means, `in_force` an older version that is still read.
    pub fn view_state(&self, retired: bool, name: &str, version: u32) -> &'static str {
        let current = self.views.current(name).map(|view| view.version());
        match (retired, current == Some(version)) {
            (true, _) => "retired",
            (false, true) => "current",
            (false, false) => "in_force",
        }
    }

    /// The models that read it, as `NAME VERSION`.
    pub fn view_readers(&self, name: &str, version: u32) -> Vec<String> {
        self.readers_of(name, version).map(|(model, of)| format!("{model} {of}")).collect()
    }
}
