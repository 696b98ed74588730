//! Tags and aliases of model versions, and their tables `model_tag` and `model_alias`.

use crate::Scoring;
use registry::{By, Tags};
use schema::table::Cell;
use schema::{At, Changes, Refusal, civil};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ModelLabel {
    pub name: String,
    /// Empty where an alias is removed.
    pub version: String,
    pub label: Label,
    pub actor: String,
    pub reason: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Label {
    /// An empty value removes its tag.
    Tags(Tags),
    Alias(String),
}

impl Scoring {
    pub fn label_model(
        &mut self,
        at: At,
        ModelLabel { name, version, label, actor, reason }: &ModelLabel,
        changes: &mut Changes,
    ) -> Result<(), Refusal> {
        let by = By { actor, reason, forced: false, now_us: at.time_us, log_index: at.index };
        let before = self.registry.changes_total(name);
        match label {
            Label::Tags(tags) => {
                self.registry.set_tags(name, version, tags, &by)?;
                for (key, value) in tags {
                    write("model_tag", &[name, version, key], value, changes);
                }
            }
            Label::Alias(alias) => {
                self.registry.set_alias(name, alias, version, &by)?;
                write("model_alias", &[name, alias], version, changes);
            }
        }
        self.write_changes(at, name, before, changes);
        Ok(())
    }

    /// Rows of the table `model_tag`.
    pub fn tag_rows(&self) -> Vec<Vec<Cell>> {
        let rows = self.registry.versions().flat_map(|(name, known)| {
            known.tags.iter().map(move |(key, value)| row(&[name, &known.version, key, value]))
        });
        rows.collect()
    }

    /// Rows of the table `model_alias`.
    pub fn alias_rows(&self) -> Vec<Vec<Cell>> {
        let rows = self.registry.names().flat_map(|name| {
            self.registry.aliases(name).map(move |(alias, version)| row(&[name, alias, version]))
        });
        rows.collect()
    }
}

fn row(texts: &[&str]) -> Vec<Cell> {
    texts.iter().copied().map(Cell::text).collect()
}

/// Writes a row that is a key and one value, or deletes it if the value is empty.
pub(crate) fn write(table: &str, key: &[&str], value: &str, changes: &mut Changes) {
    if !value.is_empty() {
        changes.upsert_current(table, [row(key), row(&[value])].concat());
    } else if let Some(table) = civil::table(table) {
        changes.delete(table, &row(key));
    }
}
