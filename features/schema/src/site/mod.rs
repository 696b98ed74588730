//! Columns and tables that a site declares for itself.
//!
//! Declarations are rows of `site_table`. Each value is a row of one of the [`REGISTERS`], so history, erasure,
//! restriction and backups treat it like any other register row.

mod change;
mod entity;
#[cfg(test)]
mod tests;
mod value;
pub mod vector;

use serde::{Deserialize, Serialize};

use crate::dictionary::{self, plain};
use crate::table::{ColumnType, Table};
use crate::{Class, civil};

pub use change::{COLUMNS_MAX, Change, is_name, parse_word, word_of};
pub use entity::{
    ENTITY_REGISTER, PREFIX, entity_key, entity_value, has_entity, linked_key, listed_key,
    was_entity,
};
pub use value::{DAY, FIELD, ITEM, NUMBER, TEXT, ValueType, value_key};

/// The table of declarations, and the position of their text in it.
pub const DECLARATIONS: &str = "site_table";
pub const DECLARATION: usize = 1;
/// The tables of values: of residents, of households, and of everything else.
pub const REGISTERS: [&str; 3] = ["resident_value", "household_value", "site_value"];
/// The built-in tables that take columns, and that a site's table can be about.
pub const SUBJECTS: [&str; 6] =
    ["resident", "household", "dwelling", "building", "device", "organisation"];
/// What a table without a subject is about.
pub const NOTHING: &str = "nothing";

/// What SQL and feeds call a built-in column whose name a site has taken, as it could before that column was added.
const SHADOWED: [&str; 4] =
    ["built_in_wearer_key", "built_in_room", "built_in_worn_from", "built_in_worn_to"];

/// All declarations of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// In the order of their names.
    pub tables: Vec<SiteTable>,
}

/// A table of the site's own, or the columns that it adds to a built-in one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteTable {
    pub name: String,
    pub title: String,
    /// One of [`SUBJECTS`], whose key begins the key of a row, or [`NOTHING`].
    pub about: String,
    /// The class of the subject's key: how much it reveals to be in this table.
    pub class: Class,
    /// The first column is part of the key, so a subject can have several rows.
    pub has_own_key: bool,
    /// The only role that reads the table.
    pub role: Option<String>,
    /// In a table about nothing, the column whose region code says who reads a row.
    pub region: Option<String>,
    pub columns: Vec<SiteColumn>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteColumn {
    pub name: String,
    pub title: String,
    #[serde(rename = "type")]
    pub kind: ValueType,
    pub class: Class,
    /// What files call it, beside its name and title.
    pub headings: Vec<String>,
}

/// The register that holds the values about a subject.
pub fn register_of(about: &str) -> &'static str {
    match about {
        "resident" => REGISTERS[0],
        "household" => REGISTERS[1],
        _ => REGISTERS[2],
    }
}

impl Site {
    /// Reads texts of [`SiteTable::declaration`].
    pub fn of(declarations: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let tables = declarations.into_iter().filter_map(|it| toml::from_str(it.as_ref()).ok());
        let mut tables: Vec<SiteTable> = tables.collect();
        tables.sort_by(|one, other| one.name.cmp(&other.name));
        Self { tables }
    }

    pub fn table(&self, name: &str) -> Option<&SiteTable> {
        self.tables.iter().find(|table| table.name == name)
    }

    /// The column `TABLE.COLUMN`.
    pub fn column(&self, field: &str) -> Option<(&SiteTable, &SiteColumn)> {
        let (table, column) = field.split_once('.')?;
        let table = self.table(table)?;
        Some((table, table.column(column)?))
    }

    /// The table, type and class of a stored field: a column, or the name of a table for "has a row in it".
    pub fn field(&self, field: &str) -> Option<(&SiteTable, ValueType, Class)> {
        match self.table(field) {
            Some(table) => table.is_own().then_some((table, ValueType::Boolean, table.class)),
            None => self.column(field).map(|(table, it)| (table, it.kind, it.class)),
        }
    }

    /// The class of any column, built in or declared.
    pub fn class(&self, table: &str, column: &str) -> Class {
        let declared = self.table(table).and_then(|table| match table.column(column) {
            Some(column) => Some(column.class),
            None => table.is_own().then_some(table.class),
        });
        declared.unwrap_or_else(|| dictionary::class(table, column))
    }

    /// The names of the tables that are limited to a role other than these.
    pub fn closed_to(&self, roles: &[String]) -> Vec<String> {
        let is_closed =
            |it: &&SiteTable| it.role.as_ref().is_some_and(|role| !roles.contains(role));
        self.tables.iter().filter(is_closed).map(|it| it.name.clone()).collect()
    }

    /// The built-in table whose rules for regions and restriction hold for the rows of a table.
    pub fn governing<'a>(&'a self, table: &'a str) -> &'a str {
        match self.table(table) {
            // Its rows, too, belong to no place and no person.
            Some(table) if table.about == NOTHING => DECLARATIONS,
            Some(table) => &table.about,
            None => table,
        }
    }
}

impl SiteTable {
    /// False for columns of a built-in table.
    pub fn is_own(&self) -> bool {
        self.name != self.about
    }

    /// The built-in table that its rows are about.
    pub fn subject(&self) -> Option<&'static Table> {
        civil::table(&self.about)
    }

    /// The register that holds its values.
    pub fn register(&self) -> &'static str {
        register_of(&self.about)
    }

    pub fn column(&self, name: &str) -> Option<&SiteColumn> {
        self.columns.iter().find(|column| column.name == name)
    }

    pub fn own_key(&self) -> Option<&SiteColumn> {
        self.columns.first().filter(|_| self.has_own_key)
    }

    /// `TABLE.COLUMN`, under which the values are stored.
    pub fn field(&self, column: &SiteColumn) -> String {
        format!("{}.{}", self.name, column.name)
    }

    /// How many columns of [`Self::layout`] are the key.
    pub fn key_width(&self) -> usize {
        usize::from(self.about != NOTHING) + usize::from(self.has_own_key)
    }

    /// The other name of a built-in column, if a declared one hides it.
    pub fn alias(&self, built_in: &str) -> Option<&'static str> {
        let alias = SHADOWED.into_iter().find(|it| it.strip_prefix("built_in_") == Some(built_in));
        alias.filter(|_| self.column(built_in).is_some())
    }

    /// All columns, as SQL and feeds have them. Declaring a column moves no other.
    pub fn layout(&self) -> Vec<(&str, ColumnType)> {
        let built_in = self.subject().into_iter().flat_map(|table| table.columns);
        let mut all: Vec<(&str, ColumnType)> =
            built_in.map(|it| (self.alias(it.name).unwrap_or(it.name), it.kind)).collect();
        let mut declared = self.columns.iter().map(|it| (it.name.as_str(), it.kind.column_type()));
        if self.is_own() {
            all.truncate(1);
            all.extend(declared.by_ref().take(usize::from(self.has_own_key)));
            all.extend([("src_dept", ColumnType::Text), ("as_of", ColumnType::Time)]);
        }
        all.extend(declared);
        all
    }

    /// The TOML text in which it is stored and sent.
    pub fn declaration(&self) -> String {
        toml::to_string(self).unwrap_or_default()
    }
}

impl SiteColumn {
    /// Its name, title and other headings.
    pub fn names(&self) -> impl Iterator<Item = &String> {
        [&self.name, &self.title].into_iter().chain(&self.headings)
    }

    pub fn has_heading(&self, heading: &str) -> bool {
        let heading = plain(heading);
        self.names().any(|name| plain(name) == heading)
    }
}

/// A note with the command that would keep an unknown column of a file.
pub fn how_to_declare(table: &str, heading: &str, kind: ValueType) -> crate::Text {
    crate::text::values::column_can_be_kept(heading, table, word_of(&kind))
}
