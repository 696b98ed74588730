//! Changes of the declarations, and their validation.

use serde::de::{DeserializeOwned, IntoDeserializer as _, value};
use serde::{Deserialize, Serialize};

use super::{NOTHING, SUBJECTS, Site, SiteColumn, SiteTable, ValueType};
use crate::Class;

const TABLES_MAX: usize = 32;
/// The declared columns of one table.
pub const COLUMNS_MAX: usize = 400;
const HEADINGS_MAX: usize = 16;
const NAME_BYTES_MAX: usize = 48;
const TITLE_BYTES_MAX: usize = 128;

/// Declaring a name again replaces its declaration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// `key` names the table's own key column, which is a text until it is declared otherwise.
    Table {
        name: String,
        title: String,
        about: String,
        class: Class,
        key: Option<String>,
    },
    Column {
        table: String,
        column: SiteColumn,
    },
    Drop {
        table: String,
        column: Option<String>,
    },
    /// Replaces [`SiteTable::role`] and [`SiteTable::region`].
    Limit {
        table: String,
        role: Option<String>,
        region: Option<String>,
    },
}

/// A type or a class by its name.
pub fn parse_word<T: DeserializeOwned>(word: &str) -> Result<T, String> {
    T::deserialize(word.into_deserializer())
        .map_err(|error: value::Error| error.to_string().replace("variant", "value"))
}

/// The name of a type or a class.
pub fn word_of(value: &impl std::fmt::Debug) -> String {
    format!("{value:?}").to_lowercase()
}

/// Whether a table or a column can be called so.
pub fn is_name(name: &str) -> bool {
    name.starts_with(|it: char| it.is_ascii_lowercase())
        && name.bytes().all(|it| it.is_ascii_lowercase() || it.is_ascii_digit() || it == b'_')
        && name.len() <= NAME_BYTES_MAX
}

fn require(holds: bool, error: String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(error) }
}

fn check_names<'a>(name: &str, mut titles: impl Iterator<Item = &'a String>) -> Result<(), String> {
    let rule = "small ASCII letters, digits or _, and begins with a letter";
    require(is_name(name), format!("{name:.64}: a name has up to {NAME_BYTES_MAX} {rule}"))?;
    let is_title = |title: &String| {
        !title.trim().is_empty()
            && title.len() <= TITLE_BYTES_MAX
            && !title.contains(char::is_control)
    };
    require(
        titles.all(is_title),
        format!("a title or heading has 1 to {TITLE_BYTES_MAX} printable bytes"),
    )
}

impl Change {
    /// The table that it changes.
    pub fn table(&self) -> &str {
        match self {
            Self::Table { name: table, .. }
            | Self::Column { table, .. }
            | Self::Limit { table, .. }
            | Self::Drop { table, .. } => table,
        }
    }

    /// The table's declaration afterwards. `has_values` is asked about a register and a field.
    ///
    /// Clashes with built-in names are the proposer's to refuse, since a later program has more of them.
    pub fn apply(
        &self,
        site: &Site,
        columns_max: usize,
        has_values: &dyn Fn(&str, &str) -> bool,
    ) -> Result<Option<SiteTable>, String> {
        let before = site.table(self.table());
        require(
            before.is_some() || site.tables.len() < TABLES_MAX,
            format!("a site has at most {TABLES_MAX} tables"),
        )?;
        let after = match self {
            Self::Table { name, title, about, class, key } => {
                Some(declare_table(before, [name, title, about], *class, key.as_ref())?)
            }
            Self::Column { table, column } => {
                let after = declare_column(before, table, column)?;
                let is_new = before.is_none_or(|it| it.column(&column.name).is_none());
                require(
                    !is_new || after.columns.len() <= columns_max,
                    format!("a table takes {columns_max} columns"),
                )?;
                Some(after)
            }
            Self::Drop { table, column } => {
                let before = before.ok_or_else(|| format!("{table:.64} is not declared"))?;
                column.as_ref().map(|name| drop_column(before, name)).transpose()?
            }
            Self::Limit { table, role, region } => {
                let before = before
                    .filter(|it| it.is_own())
                    .ok_or_else(|| format!("{table:.64} is not a table of the site's own"))?;
                // Policies may have read the values, and would lose them.
                require(
                    role.is_none()
                        || before.role.is_some()
                        || !has_values(before.register(), table),
                    format!("{table} has rows: a table gets its role before it is filled"),
                )?;
                Some(SiteTable { role: role.clone(), region: region.clone(), ..before.clone() })
            }
        };
        after.as_ref().map_or(Ok(()), check_limits)?;
        require(
            after.is_some() || before.is_none_or(|it| it.role.is_none()),
            format!(
                "the role of {} protects its history: lift it with `hearth site limit` first",
                self.table()
            ),
        )?;
        let after = after.filter(|table| table.is_own() || !table.columns.is_empty());
        if let Some(table) = &after
            && let Some(column) = table.columns.iter().find(|it| it.class < table.class)
        {
            let (field, class) = (table.field(column), word_of(&table.class));
            return Err(format!(
                "{field} reveals who is in a table of class {class}: give it that class or a higher one"
            ));
        }
        let Some(before) = before else { return Ok(after) };
        match redefined(before, after.as_ref()).iter().find(|it| has_values(before.register(), it))
        {
            Some(field) => Err(format!(
                "{field} has values, so only its class and headings can change: undo its imports or withdraw its rows first"
            )),
            None => Ok(after),
        }
    }
}

fn check_limits(table: &SiteTable) -> Result<(), String> {
    let name = &table.name;
    require(
        !table.own_key().is_some_and(|key| matches!(key.kind, ValueType::Vector(_))),
        format!("the key of {name} cannot be a vector"),
    )?;
    if let Some(role) = &table.role {
        require(
            (1..=TITLE_BYTES_MAX).contains(&role.len()) && !role.contains(char::is_control),
            format!("a role has 1 to {TITLE_BYTES_MAX} printable bytes"),
        )?;
        // Feature views read the tables without one, and know no roles.
        require(table.has_own_key, format!("{name} needs a --key to be limited to a role"))?;
    }
    let Some(region) = &table.region else { return Ok(()) };
    require(
        table.about == NOTHING,
        format!("the rows of {name} already have the region of their {}", table.about),
    )?;
    require(
        table.column(region).is_some_and(|it| it.kind == ValueType::Text),
        format!("{name} needs a text column {region:.64} for the region of its rows"),
    )
}

/// The fields whose stored values would mean something else. Policies find a field by its title.
fn redefined(before: &SiteTable, after: Option<&SiteTable>) -> Vec<String> {
    let after = after.filter(|it| (&it.title, &it.about) == (&before.title, &before.about));
    let changed = before.columns.iter().filter(|old| {
        let new = after.and_then(|table| table.column(&old.name));
        new.is_none_or(|new| (new.kind, &new.title) != (old.kind, &old.title))
    });
    let table = after.is_none().then(|| before.name.clone());
    table.into_iter().chain(changed.map(|column| before.field(column))).collect()
}

fn declare_table(
    before: Option<&SiteTable>,
    [name, title, about]: [&String; 3],
    class: Class,
    key: Option<&String>,
) -> Result<SiteTable, String> {
    check_names(name, [title].into_iter())?;
    require(
        !SUBJECTS.contains(&name.as_str()) && name != NOTHING,
        format!("{name} is a built-in name"),
    )?;
    require(
        SUBJECTS.contains(&about.as_str()) || (about == NOTHING && key.is_some()),
        format!(
            "a table is about one of {}, or about {NOTHING} and has a key",
            SUBJECTS.join(", ")
        ),
    )?;
    require(
        class >= Class::Personal
            || !matches!(about.as_str(), "resident" | "household" | "dwelling"),
        format!("a table about a {about} is personal or sensitive"),
    )?;
    require(
        before.is_none_or(|it| (&it.about, it.own_key().map(|key| &key.name)) == (about, key)),
        format!("the key of {name} cannot change: drop the table first"),
    )?;
    let table = SiteTable {
        name: name.clone(),
        title: title.clone(),
        about: about.clone(),
        class,
        has_own_key: key.is_some(),
        role: before.and_then(|it| it.role.clone()),
        region: before.and_then(|it| it.region.clone()),
        columns: before.map_or_default(|it| it.columns.clone()),
    };
    let Some(key) = key.filter(|_| before.is_none()) else { return Ok(table) };
    let (kind, headings) = (ValueType::Text, Vec::new());
    declare_column(
        Some(&table),
        name,
        &SiteColumn { name: key.clone(), title: key.clone(), kind, class, headings },
    )
}

fn declare_column(
    before: Option<&SiteTable>,
    name: &str,
    column: &SiteColumn,
) -> Result<SiteTable, String> {
    check_names(&column.name, column.names())?;
    require(
        column.headings.len() <= HEADINGS_MAX,
        format!("a column has at most {HEADINGS_MAX} headings"),
    )?;
    require(
        before.is_some() || SUBJECTS.contains(&name),
        format!(
            "{name:.64} takes no columns: name one of {}, or declare it with `hearth site table`",
            SUBJECTS.join(", ")
        ),
    )?;
    let mut table = before.cloned().unwrap_or_else(|| SiteTable {
        name: name.to_owned(),
        title: name.to_owned(),
        about: name.to_owned(),
        class: Class::Open,
        has_own_key: false,
        role: None,
        region: None,
        columns: Vec::new(),
    });
    require(
        table.about != NOTHING || column.name != "resident_key",
        format!("erasure would miss the residents in {name}: declare it with --about resident"),
    )?;
    for other in table.columns.iter().filter(|it| it.name != column.name) {
        if let Some(heading) = column.names().find(|it| other.has_heading(it)) {
            return Err(format!("{heading} already means {}", table.field(other)));
        }
    }
    if let Some(known) = table.columns.iter_mut().find(|it| it.name == column.name) {
        known.clone_from(column);
    } else {
        let is_added = crate::civil::table(name)
            .is_some_and(|it| it.position(&column.name) >= Some(it.original_width()));
        let is_free = is_added
            || (column.name != "log_index" && table.layout().iter().all(|it| it.0 != column.name));
        require(is_free, format!("{} is built in", table.field(column)))?;
        table.columns.push(column.clone());
    }
    Ok(table)
}

fn drop_column(before: &SiteTable, name: &str) -> Result<SiteTable, String> {
    require(before.column(name).is_some(), format!("{}.{name:.64} is not declared", before.name))?;
    let is_key = before.own_key().is_some_and(|key| key.name == name);
    require(!is_key, format!("{name} is the key: drop the table instead"))?;
    let mut table = before.clone();
    table.columns.retain(|column| column.name != name);
    Ok(table)
}
