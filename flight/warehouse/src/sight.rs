//! What a caller may see of people, and what is written down when somebody is looked at.

use schema::Class;
use schema::dictionary::class;
use schema::regions::Hierarchy;
use schema::site::Site;
use serde::{Deserialize, Serialize};

use crate::Error;

const REPORTS: &str = "you may read reports, but not ask about people in SQL, which takes a role with free_sql: \
     `hearth report list` names them, \
     `hearth report render NAME` shows one";

/// The one table that can be read without free SQL. It describes files, not people.
pub(crate) const LAKE_INVENTORY: &str = "lake_file";

/// Who calls, and what they may see.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Visitor {
    pub name: String,
    pub sight: Sight,
}

/// What a caller may see of people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sight {
    /// Beginnings of twelve-digit region codes; `None` is the whole district.
    pub regions: Option<Vec<String>>,
    /// Says what lies in these regions. SQL has the table `region_path` instead.
    #[serde(skip)]
    pub hierarchy: Hierarchy,
    /// Columns above this class read as NULL.
    pub class: Class,
    /// Free SQL. Without it there are named reports with small cells hidden.
    pub free_sql: bool,
    /// Leaves out people whose processing is restricted. Set only while there are any, since filtering has a cost.
    pub hides_restricted: bool,
    /// The site's tables that are limited to a role which the caller lacks.
    pub closed_tables: Vec<String>,
}

/// What somebody is about to see, told before the first row of it leaves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Seen {
    pub who: String,
    /// What the caller says it is for, by the header [`crate::PURPOSE_HEADER`].
    pub purpose: String,
    /// `query`, `portrait`, `online` or `history`.
    pub action: &'static str,
    /// The resident or the feature view that was asked for; of a query the regions that its caller sees.
    pub object: String,
    /// The tables and views that are read.
    pub tables: Vec<String>,
    /// The residents who stand in the rows that leave next.
    pub people: Vec<String>,
    /// The rows may also be about people whom they do not name, as after a join.
    pub may_show_others: bool,
    /// How many rows these are.
    pub rows: u64,
}

impl Sight {
    /// Everybody and everything, as in an open cluster.
    pub const fn all() -> Self {
        Self {
            regions: None,
            hierarchy: Hierarchy::BY_DIGITS,
            class: Class::Sensitive,
            free_sql: true,
            hides_restricted: false,
            closed_tables: Vec::new(),
        }
    }

    /// Whether statements run on the tables as they are.
    pub(crate) fn is_unfiltered(&self) -> bool {
        self.is_all() && !self.hides_restricted
    }

    /// Whether the caller has the right to every region, table and column.
    pub fn is_all(&self) -> bool {
        self.regions.is_none()
            && self.class == Class::Sensitive
            && self.free_sql
            && self.closed_tables.is_empty()
    }

    /// Whether somebody of this region is seen. Who lives nowhere known is seen with the whole district only.
    pub fn sees_region(&self, code: Option<&str>) -> bool {
        self.regions.as_ref().is_none_or(|regions| {
            code.is_some_and(|code| {
                regions.iter().any(|region| self.hierarchy.contains(region, code))
            })
        })
    }

    /// Whether a column shows its values.
    pub fn sees(&self, table: &str, column: &str) -> bool {
        class(table, column) <= self.class
    }

    /// Refuses a table that is limited to another role.
    pub fn check_table(&self, site: &Site, table: &str) -> Result<(), Error> {
        if !self.closed_tables.iter().any(|it| it == table) {
            return Ok(());
        }
        let role = site.table(table).and_then(|it| it.role.as_deref()).unwrap_or_default();
        Err(Error::denied(format!("the table {table} is only for the role {role}")))
    }

    /// Refuses who may read reports only.
    pub fn check_free_sql(&self) -> Result<(), Error> {
        if self.free_sql { Ok(()) } else { Err(Error::denied(REPORTS.to_owned())) }
    }

    /// The regions in words.
    pub fn place(&self) -> String {
        self.regions.as_ref().map_or_else(|| "the whole district".to_owned(), |all| all.join(", "))
    }
}
