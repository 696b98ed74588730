//! Views in, and out of force, and what the table `feature_view` says of them.

use super::{KnownView, Stage, VIEW_TEXTS_BYTES_MAX, VIEWS_MAX, ViewRecord};
use crate::{ModelRecord, Scoring};
use features::Store;
use schema::table::Cell;
use schema::{At, Changes, Refusal};
use std::sync::Arc;

impl Scoring {
    /// Takes a view in; the same one again changes nothing. With `needs_activation`, all but a name's first version wait.
    pub fn push_view(
        &mut self,
        at: At,
        (text, author): (String, String),
        needs_activation: bool,
        store: &mut Store,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let (pushed_us, log_index) = (at.time_us, at.index);
        let stage = Stage::Released;
        let record = ViewRecord { text, author, pushed_us, log_index, retired: false, stage };
        let known = KnownView::try_from(record);
        let mut known = known.map_err(|error| Refusal::invalid(error.to_string()))?;
        if needs_activation && self.views.versions(known.view.name()).next().is_some() {
            known.record.stage = Stage::Waiting;
        }
        let counted =
            self.views.iter().filter(|it| store.kinds().has_old_limits || !it.record.retired);
        let earlier = counted.map(|earlier| &*earlier.view);
        let checked = known.view.check_kinds(store.kinds(), earlier);
        checked.map_err(|error| Refusal::invalid(error.to_string()))?;
        self.check_scores(&known.view)?;
        self.take_view_in(known, store, changes)
    }

    fn take_view_in(
        &mut self,
        known: KnownView,
        store: &mut Store,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let (name, version) = (known.view.name().to_owned(), known.view.version());
        let held = self.views.get(&name, version).map(|held| &held.record);
        if held.is_some_and(|held| held.text == known.record.text && !held.retired) {
            return Ok(());
        }
        if let Some(newest) = self.views.versions(&name).next_back() {
            let next = newest.view.version().saturating_add(1);
            if version < next {
                return Err(Refusal::precondition(format!(
                    "view {name} has a version {} already, and a version never changes: push this one as version {next}",
                    newest.view.version()
                )));
            }
            let entity = newest.view.entity_name();
            if entity != known.view.entity_name() {
                return Err(Refusal::precondition(format!(
                    "view {name} is about {entity}: give a view about {} another name",
                    known.view.entity_name()
                )));
            }
        }
        let bytes: usize = self.views.iter().map(|held| held.record.text.len()).sum();
        if self.views.all.len() >= VIEWS_MAX
            || bytes + known.record.text.len() > VIEW_TEXTS_BYTES_MAX
        {
            return Err(Refusal::exhausted(format!(
                "{VIEWS_MAX} versions of views, or {VIEW_TEXTS_BYTES_MAX} bytes of their texts, are kept: no more can be pushed"
            )));
        }
        self.views.all.insert((name.clone(), version), Arc::new(known));
        self.serve_views(store);
        self.write_view(&name, changes);
        Ok(())
    }

    /// Takes a version out of force.
    pub fn retire_view(
        &mut self,
        at: At,
        (name, version): (&str, u32),
        store: &mut Store,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let Some(known) = self.views.get(name, version).cloned() else {
            return Err(Refusal::not_found(format!(
                "no version {version} of a view {name:?}: list them with `hearth view list`"
            )));
        };
        if known.record.retired {
            return Ok(());
        }
        if let Some((model, of)) = self.live_readers(name, version).next() {
            return Err(Refusal::precondition(format!(
                "version {version} of view {name} is read by model {model} {of}: retire that first"
            )));
        }
        let record = ViewRecord { retired: true, log_index: at.index, ..known.record.clone() };
        let retired = KnownView { record, view: Arc::clone(&known.view) };
        self.views.all.insert((name.to_owned(), version), Arc::new(retired));
        self.serve_views(store);
        self.write_view(name, changes);
        Ok(())
    }

    /// The views in force that name a kind, each followed by the model versions in service that read it.
    pub fn readers_of_kind(&self, kind: &str) -> Vec<String> {
        let mut readers = Vec::new();
        for view in self.views.in_force().filter(|view| view.names_kind(kind)) {
            readers.push(format!("view {} {}", view.name(), view.version()));
            let models = self.live_readers(view.name(), view.version());
            readers.extend(models.map(|(model, of)| format!("model {model} {of}")));
        }
        readers
    }

    /// The model versions in service that read it.
    fn live_readers(&self, name: &str, version: u32) -> impl Iterator<Item = (String, String)> {
        self.readers_of(name, version).filter(|(model, of)| {
            self.registry.version(model, of).is_ok_and(|known| known.status.is_live())
        })
    }

    /// The model versions that were bound to it.
    pub(super) fn readers_of(
        &self,
        name: &str,
        version: u32,
    ) -> impl Iterator<Item = (String, String)> {
        let bound = self.views.bound.iter().filter(move |(_, bound)| **bound == version);
        bound
            .map(|(key, _)| key.clone())
            .filter(move |key| self.models.get(key).is_some_and(|record| record.view == name))
    }

    /// Binds a model that was just pushed to a version of its view.
    pub(crate) fn bind_view(&mut self, record: &ModelRecord, bound: u32, changes: &mut Changes) {
        self.views.bound.insert((record.name.clone(), record.version.clone()), bound);
        self.write_view(&record.view, changes);
    }

    /// From this entry on, what is kept of readings is what the views in force ask for.
    fn serve_views(&self, store: &mut Store) {
        store.serve(self.views.in_force().map(AsRef::as_ref));
    }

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

    fn view_row(&self, known: &KnownView) -> Vec<Cell> {
        let KnownView { record, view } = known;
        vec![
            Cell::text(view.name()),
            Cell::Int(i64::from(view.version())),
            Cell::text(view.entity_name()),
            Cell::text(view.fingerprint().to_string()),
            Cell::Texts(view.names().to_vec()),
            Cell::text(self.view_state(known)),
            Cell::text(&record.author),
            Cell::Texts(self.view_readers(view.name(), view.version())),
            if record.pushed_us == 0 { Cell::Null } else { Cell::Time(record.pushed_us) },
            Cell::Int(record.log_index as i64),
        ]
    }

    /// `current` is what the name alone means, `waiting` was never activated, and `in_force` was replaced.
    pub fn view_state(&self, KnownView { record, view }: &KnownView) -> &'static str {
        if record.retired {
            "retired"
        } else if record.stage.is_waiting() {
            "waiting"
        } else if self.views.is_current(view) {
            "current"
        } else {
            "in_force"
        }
    }

    /// The models that read it, as `NAME VERSION`.
    pub fn view_readers(&self, name: &str, version: u32) -> Vec<String> {
        self.readers_of(name, version).map(|(model, of)| format!("{model} {of}")).collect()
    }
}
