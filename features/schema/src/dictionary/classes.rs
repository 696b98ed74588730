//! Which class each column has, and whose the rows of each table are: the file `classes.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde::Deserialize;

use super::lines::entries;
use crate::Class;

const TEXT: &str = include_str!("classes.toml");
/// What holds for each table that does not say otherwise.
const EVERY: &str = "every";

static TABLES: LazyLock<BTreeMap<String, Lines>> = LazyLock::new(|| entries(&[TEXT]));

/// Whom or what a row belongs to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Owner {
    /// The column has the code of a region.
    Region,
    Grid,
    Building,
    Dwelling,
    Household,
    Resident,
    /// The row belongs where the row of that table belongs which the column names.
    RowOf(String),
    /// It is of no place.
    Anybody,
}

/// Where rows belong whose column is filled.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Belongs {
    pub column: String,
    pub owner: Owner,
    /// Only rows whose other column has this value.
    pub only: Option<(String, String)>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Lines {
    of: Option<Vec<Belongs>>,
    #[serde(default)]
    open: String,
    #[serde(default)]
    internal: String,
    #[serde(default)]
    personal: String,
    #[serde(default)]
    sensitive: String,
}

/// How much it says about somebody that a column is known. What nobody has thought about is sensitive.
pub fn class(table: &str, column: &str) -> Class {
    let known = |name: &str| TABLES.get(name).and_then(|lines| lines.class(column));
    known(table).or_else(|| known(EVERY)).unwrap_or(Class::Sensitive)
}

/// Where the rows of a table belong: the first line that applies decides, and a row that none applies to is
/// seen with the whole district only. `None`: they are of no place.
pub fn belonging(table: &str) -> Option<&'static [Belongs]> {
    // Of a table that nobody has thought about no row is of a place that somebody sees.
    TABLES.get(table).map_or(Some(&[]), |lines| lines.of.as_deref())
}

/// Whether there are classes for the columns of a table.
pub fn is_classed(table: &str) -> bool {
    table != EVERY && TABLES.contains_key(table)
}

impl Lines {
    fn class(&self, column: &str) -> Option<Class> {
        let classes = [
            (&self.open, Class::Open),
            (&self.internal, Class::Internal),
            (&self.personal, Class::Personal),
            (&self.sensitive, Class::Sensitive),
        ];
        let has = |names: &str| names.split_whitespace().any(|name| name == column);
        classes.into_iter().find(|(names, _)| has(names)).map(|(_, class)| class)
    }
}

impl TryFrom<String> for Belongs {
    type Error = String;

    /// `key is dwelling where scope = dwelling`
    fn try_from(text: String) -> Result<Self, String> {
        let words: Vec<&str> = text.split_whitespace().collect();
        let (column, owner, only) = match words.as_slice() {
            [column, "is", owner] => (column, owner, None),
            [column, "is", owner, "where", other, "=", value] => {
                (column, owner, Some(((*other).to_owned(), (*value).to_owned())))
            }
            _ => return Err(format!("{text:?}: write COLUMN is OWNER where COLUMN = VALUE")),
        };
        let owner = match *owner {
            "region" => Owner::Region,
            "grid" => Owner::Grid,
            "building" => Owner::Building,
            "dwelling" => Owner::Dwelling,
            "household" => Owner::Household,
            "resident" => Owner::Resident,
            "anybody" => Owner::Anybody,
            table => Owner::RowOf(table.to_owned()),
        };
        Ok(Self { column: (*column).to_owned(), owner, only })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::civil;

    fn columns_of(lines: &Lines) -> Vec<&str> {
        let all = [&lines.open, &lines.internal, &lines.personal, &lines.sensitive];
        all.into_iter().flat_map(|names| names.split_whitespace()).collect()
    }

    #[test]
    fn every_column_has_one_class() {
        let tables: BTreeMap<String, Lines> = toml::from_str(TEXT).unwrap();
        let every = columns_of(&tables[EVERY]);
        for table in civil::TABLES {
            let lines = tables.get(table.name).unwrap_or_else(|| panic!("{}", table.name));
            let named = columns_of(lines);
            let once: BTreeSet<&str> = named.iter().copied().collect();
            assert_eq!(once.len(), named.len(), "{}: a column has two classes", table.name);
            for name in &named {
                assert!(table.position(name).is_some(), "{}.{name} is no column", table.name);
            }
            for column in table.columns {
                let known = once.contains(column.name) || every.contains(&column.name);
                assert!(known, "{}.{}", table.name, column.name);
            }
        }
    }

    #[test]
    fn rows_belong_by_columns_that_are_there() {
        for (name, lines) in &*TABLES {
            let Some(table) = civil::table(name) else { continue };
            for each in lines.of.iter().flatten() {
                let other = each.only.as_ref().map(|(column, _)| column);
                for column in std::iter::once(&each.column).chain(other) {
                    assert!(table.position(column).is_some(), "{name}.{column}");
                }
                if let Owner::RowOf(other) = &each.owner {
                    let other = civil::table(other).unwrap_or_else(|| panic!("{name}: {other}"));
                    assert!(belonging(other.name).is_some_and(|of| !of.is_empty()), "{name}");
                }
            }
            // Whoever is named in a row has it to themselves.
            let names_somebody = table.position("resident_key").is_some();
            assert!(
                !names_somebody || lines.of.as_ref().is_some_and(|of| !of.is_empty()),
                "{name}"
            );
        }
    }

    #[test]
    fn what_is_delicate_is_classed_so() {
        for (table, column, expected) in [
            ("resident", "resident_key", Class::Personal),
            ("resident", "disab_type", Class::Sensitive),
            ("household", "income_pc", Class::Sensitive),
            ("benefit_decision", "answer", Class::Sensitive),
            ("region", "name", Class::Open),
            ("device", "health", Class::Internal),
            ("resident", "src_dept", Class::Internal),
            ("decision", "as_of", Class::Personal),
            ("resident", "a_new_one", Class::Sensitive),
            ("a_new_one", "name", Class::Sensitive),
        ] {
            assert_eq!(class(table, column), expected, "{table}.{column}");
        }
        assert_eq!(belonging("policy"), None);
        assert_eq!(belonging("a_new_one"), Some(&[][..]));
        assert!(is_classed("feature_current") && !is_classed("v_timeline") && !is_classed(EVERY));
        assert!(Belongs::try_from("key dwelling".to_owned()).is_err());
    }
}
