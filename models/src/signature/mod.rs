//! `signature.toml`: the columns that a model takes, and how its conversion was checked.

mod binding;
mod checked;
#[cfg(test)]
mod tests;

pub use binding::Binding;
pub(crate) use checked::CheckedModel;

use crate::Error;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub const SIGNATURE: &str = "signature.toml";
const SIGNATURE_BYTES_MAX: usize = 8 << 20;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Signature {
    /// How the converted file compared with the library that trained the model.
    pub compared: Option<String>,
    /// Why it could not be compared. The approver has to acknowledge this.
    pub not_compared: Option<String>,
    /// In the order in which the file takes them.
    #[serde(default, rename = "column")]
    pub columns: Vec<Column>,
    /// The package has no signature, and the names were found in its other files.
    #[serde(skip)]
    pub is_inferred: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Column {
    /// Empty if the model was trained without names.
    pub name: String,
    #[serde(rename = "type")]
    pub kind: ColumnType,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub categories: Vec<Category>,
    pub missing: Option<Acceptance>,
    pub unseen: Option<Acceptance>,
    /// The file's input, if that has another name than the column.
    pub input: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ColumnType {
    #[default]
    Number,
    Text,
    Sequence,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Category {
    Number(f64),
    Text(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Acceptance {
    Accept,
    Refuse,
}

impl Signature {
    pub fn of_names(names: &[String]) -> Self {
        let column = |name: &String| Column { name: name.clone(), ..Column::default() };
        Self { columns: names.iter().map(column).collect(), ..Self::default() }
    }

    pub fn parse(bytes: &[u8]) -> Result<Self, Error> {
        if bytes.len() > SIGNATURE_BYTES_MAX {
            return Err(invalid(format!("it may have {SIGNATURE_BYTES_MAX} bytes")));
        }
        let text = std::str::from_utf8(bytes).map_err(|_| invalid("it is not UTF-8"))?;
        let signature: Self = schema::text::from_toml(text).map_err(invalid)?;
        let mut names = BTreeSet::new();
        for Column { name, kind, categories, unseen, .. } in &signature.columns {
            if name.is_empty() == signature.has_names()
                || !(name.is_empty() || names.insert(name.to_ascii_lowercase()))
            {
                return Err(invalid(
                    "give every column a name of its own, or none a name; SQL and files ignore case",
                ));
            }
            let is_of_kind = |it: &Category| match it {
                Category::Number(_) => *kind == ColumnType::Number,
                Category::Text(_) => *kind == ColumnType::Text,
            };
            if !categories.iter().all(is_of_kind) || (unseen.is_some() && categories.is_empty()) {
                return Err(invalid(format!("column `{name}` needs categories of its type")));
            }
        }
        Ok(signature)
    }

    pub fn to_toml(&self) -> Result<String, Error> {
        toml::to_string(self).map_err(invalid)
    }

    pub fn has_names(&self) -> bool {
        self.columns.first().is_some_and(|column| !column.name.is_empty())
    }

    /// Empty if the columns have none.
    pub fn names(&self) -> Vec<String> {
        self.columns.iter().map(|it| it.name.clone()).filter(|name| !name.is_empty()).collect()
    }

    /// Whether it is known what the model does with a missing value in each column.
    pub fn covers_missing(&self) -> bool {
        !self.columns.is_empty()
            && (self.compared.is_some() || self.columns.iter().all(|it| it.missing.is_some()))
    }

    /// The same with one column for each feature of a view, in the view's order.
    pub(crate) fn in_view(mut self, layout: &crate::Layout) -> Result<Self, Error> {
        if !self.has_names() {
            for (column, feature) in self.columns.iter_mut().zip(&layout.features) {
                column.name.clone_from(feature);
            }
        }
        if let Some(extra) = self.columns.iter().find(|it| !layout.features.contains(&it.name)) {
            return Err(invalid(format!("column `{}` is not a feature of the view", extra.name)));
        }
        let column = |(at, name): (usize, &String)| {
            let kind = match layout.type_of(at) {
                features::ValueType::Number => ColumnType::Number,
                features::ValueType::Text => ColumnType::Text,
                features::ValueType::Sequence { .. } => ColumnType::Sequence,
            };
            let stated = self.columns.iter().find(|it| it.name == *name).cloned();
            Column { name: name.clone(), kind, ..stated.unwrap_or_default() }
        };
        self.columns = layout.features.iter().enumerate().map(column).collect();
        Ok(self)
    }
}

fn invalid(why: impl std::fmt::Display) -> Error {
    Error::Package(format!("{SIGNATURE}: {why}"))
}
