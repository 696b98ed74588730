//! A register column as a feature: where it is.

use std::str::FromStr;

use super::transform::CODES_MAX;
pub use super::transform::{Codes, Transform};
use schema::site::{self, Site, ValueType};
use schema::table::{Column, ColumnType, Table};
use schema::{EntityKind, civil, nearest};

/// How many tables a path may pass through.
pub const STEPS_MAX: usize = 4;

/// A column of a table, and of each row the path goes through before it the column that holds the
/// key of the next: `resident.household_id>household.income_pc`.
#[derive(Clone, Debug)]
pub struct ColumnPath {
    text: String,
    steps: Vec<Step>,
    site: Option<SiteField>,
}

/// A column of the site's own at the end of a path: `site:resident.veteran`. The last step is in a value register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteField {
    /// `TABLE.COLUMN`, or a table for "has a row in it".
    pub field: String,
    /// The table whose key the path leads to; empty until the path is part of a view.
    /// [`site::NOTHING`] for a column of the declared table whose rows are the view's entities.
    pub about: &'static str,
}

/// One column on the way.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    pub table: &'static Table,
    pub column: usize,
}

impl PartialEq for Step {
    fn eq(&self, other: &Self) -> bool {
        (self.table.name, self.column) == (other.table.name, other.column)
    }
}

impl Step {
    pub(crate) fn column(&self) -> &'static Column {
        &self.table.columns[self.column]
    }

    /// What the table's rows are found by.
    fn key(&self) -> &'static str {
        self.table.columns[0].name
    }
}

/// What is wrong with a column path or its transform.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PathError {
    #[error("{0:?} is no column path: write table.column, or table.key>table.column")]
    Form(String),
    #[error("a column path may pass {STEPS_MAX} tables, this one passes {0}")]
    Long(usize),
    #[error(
        "there is no table {table:?}: the nearest is {nearest:?}; the site's own are written site:TABLE.COLUMN"
    )]
    Table { table: String, nearest: &'static str },
    #[error(
        "table {table} has no column {column:?}: the nearest is {nearest:?}; the site's own are written site:TABLE.COLUMN"
    )]
    Column { table: &'static str, column: String, nearest: &'static str },
    #[error("table {table} has a key of several columns: a feature needs one row a key")]
    Key { table: &'static str },
    #[error("column {from} does not hold the key of table {to}, which is {key}")]
    Foreign { from: String, to: &'static str, key: &'static str },
    #[error("table {table} is found by {key}, which is not the key of the entity {entity}")]
    Entity { table: &'static str, key: &'static str, entity: EntityKind },
    #[error("transform {transform} cannot read column {column}, which holds {kind:?}")]
    Transform { transform: Transform, column: String, kind: ColumnType },
    #[error(
        "transform {0:?} is unknown: it is number, length, years_since, is_true, text, equals:TEXT or any_of:CODE|CODE* (up to {CODES_MAX})"
    )]
    UnknownTransform(String),
    #[error("column {0} identifies a person and must stay erasable: it cannot be a text feature")]
    Identifier(&'static str),
    #[error("site:{0} {1}")]
    Site(String, &'static str),
}

impl ColumnPath {
    pub fn as_str(&self) -> &str {
        &self.text
    }

    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    pub fn site(&self) -> Option<&SiteField> {
        self.site.as_ref()
    }

    /// Like `parse`, but the path may end in a column of the site's own.
    pub(crate) fn of_feature(text: &str) -> Result<Self, PathError> {
        let Some((before, field)) = text.split_once("site:") else { return text.parse() };
        let is_field = field.splitn(2, '.').all(site::is_name);
        let steps = match before.strip_suffix('>') {
            Some(before) if is_field => before.parse::<Self>()?.steps,
            None if is_field && before.is_empty() => Vec::new(),
            _ => return Err(PathError::Form(text.chars().take(128).collect())),
        };
        let site = Some(SiteField { field: field.to_owned(), about: "" });
        Ok(Self { text: text.to_owned(), steps, site })
    }

    /// Adds the step into the value register. Views are parsed without the declarations, so the transform says
    /// which type is read.
    pub(crate) fn bind(
        &mut self,
        entity: EntityKind,
        site_table: Option<&str>,
        transform: &Transform,
    ) -> Option<()> {
        let own = self.site.as_mut().filter(|own| own.about.is_empty())?;
        let key = self.steps.last().map_or(entity.table()?.columns[0].name, |it| it.column().name);
        let mut subjects = site::SUBJECTS.into_iter().filter_map(civil::table);
        own.about = if self.steps.is_empty() && own.field.split('.').next() == site_table {
            site::NOTHING
        } else {
            subjects.find(|table| table.columns[0].name == key)?.name
        };
        let column = match transform {
            Transform::Number | Transform::IsTrue | Transform::Length => site::NUMBER,
            Transform::YearsSince => site::DAY,
            Transform::Equals(_) | Transform::OneOf(_) | Transform::AnyOf(_) | Transform::Text => {
                site::TEXT
            }
        };
        self.steps.push(Step { table: civil::table(site::register_of(own.about))?, column });
        Some(())
    }

    /// Whether the site has declared what the path reads.
    pub fn check_declared(&self, site: &Site, transform: &Transform) -> Result<(), PathError> {
        let Some((own, step)) = self.site.as_ref().zip(self.steps.last()) else { return Ok(()) };
        let why = match site.field(&own.field) {
            None => "is not declared: see `hearth site list`",
            Some((table, ..)) if table.has_own_key && own.about != site::NOTHING => {
                "is of a table with its own key: a feature needs one row a subject"
            }
            Some((table, ..)) if table.about != own.about && !table.has_own_key => {
                "is about another table: lead to its key first, with >"
            }
            Some((_, ValueType::Timestamp, _)) => "holds timestamps: a feature needs a date",
            Some((_, kind, _))
                if kind.position() == step.column && transform.reads(kind.column_type()) =>
            {
                return Ok(());
            }
            Some((_, ValueType::Text, _)) => "holds text: its transform is text or equals:TEXT",
            Some((_, ValueType::Date, _)) => "holds dates: its transform is years_since",
            Some(_) => "holds no text: leave the transform out, and compare it in an expression",
        };
        Err(PathError::Site(own.field.clone(), why))
    }

    /// Whether the path begins at the entity's own key and `transform` can read what it ends at.
    pub fn check(&self, entity: EntityKind, transform: &Transform) -> Result<(), PathError> {
        if let Some(own) = self.site.as_ref().filter(|own| own.about.is_empty()) {
            return Err(PathError::Site(
                own.field.clone(),
                "does not follow the key of a table that takes such columns",
            ));
        }
        let (Some(first), Some(last)) = (self.steps.first(), self.steps.last()) else {
            return Err(PathError::Form(self.text.clone()));
        };
        let is_direct = self.site.is_some() && self.steps.len() == 1;
        if !is_direct && entity.table().is_none_or(|table| table.columns[0].name != first.key()) {
            return Err(PathError::Entity { table: first.table.name, key: first.key(), entity });
        }
        // Recorded decisions keep their texts for ever.
        if *transform == Transform::Text && last.column().name.ends_with("_mask") {
            return Err(PathError::Identifier(last.column().name));
        }
        let kind = last.column().kind;
        if self.site.is_none() && !transform.reads(kind) {
            let column = format!("{}.{}", last.table.name, last.column().name);
            return Err(PathError::Transform { transform: transform.clone(), column, kind });
        }
        Ok(())
    }
}

impl PartialEq for ColumnPath {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl FromStr for ColumnPath {
    type Err = PathError;

    fn from_str(text: &str) -> Result<Self, PathError> {
        let count = text.split('>').count();
        if count > STEPS_MAX {
            return Err(PathError::Long(count));
        }
        let steps = text.split('>').map(parse_step).collect::<Result<Vec<_>, _>>()?;
        for pair in steps.windows(2) {
            let (from, to) = (pair[0], pair[1]);
            let holds = if from.column().name == civil::WEARER {
                "resident_key"
            } else {
                from.column().name
            };
            if from.column().kind != ColumnType::Text || holds != to.key() {
                let from = format!("{}.{}", from.table.name, from.column().name);
                return Err(PathError::Foreign { from, to: to.table.name, key: to.key() });
            }
        }
        Ok(Self { text: text.to_owned(), steps, site: None })
    }
}

fn parse_step(text: &str) -> Result<Step, PathError> {
    let short = || text.chars().take(128).collect::<String>();
    let (table, column) = text.split_once('.').ok_or_else(|| PathError::Form(short()))?;
    let (table, column) = find_column(table, column)?;
    if table.key != 1 || table.columns[0].kind != ColumnType::Text {
        return Err(PathError::Key { table: table.name });
    }
    Ok(Step { table, column })
}

/// The table of that name, and the place of its column of that name.
pub(crate) fn find_column(table: &str, column: &str) -> Result<(&'static Table, usize), PathError> {
    let short = |text: &str| text.chars().take(64).collect::<String>();
    let Some(known) = civil::table(table) else {
        let table = short(table);
        let nearest = nearest(&table, civil::TABLES.iter().map(|table| table.name));
        return Err(PathError::Table { table, nearest });
    };
    let place = known.position(column).ok_or_else(|| {
        let column = short(column);
        let nearest = nearest(&column, known.columns.iter().map(|column| column.name));
        PathError::Column { table: known.name, column, nearest }
    })?;
    Ok((known, place))
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::CellRef;
    use schema::table::Cell;

    fn refusal(path: &str, transform: &Transform) -> String {
        let checked =
            path.parse::<ColumnPath>().and_then(|path| path.check(EntityKind::Resident, transform));
        checked.unwrap_err().to_string()
    }

    #[test]
    fn a_path_leads_to_its_column() {
        let path: ColumnPath =
            "resident.household_id>household.dwelling_id>dwelling.floor".parse().unwrap();
        assert_eq!(path.steps().len(), 3);
        assert_eq!(path.steps()[2].column().name, "floor");
        assert_eq!(path.check(EntityKind::Resident, &Transform::Number), Ok(()));
        assert!(path.check(EntityKind::Device, &Transform::Number).is_err());
    }

    #[test]
    fn a_wrong_path_says_what_was_meant() {
        assert!(refusal("resident", &Transform::Number).contains("table.column"));
        assert!(refusal("residents.sex", &Transform::Number).contains("\"resident\""));
        assert!(refusal("health_summary.drugs", &Transform::Number).contains("\"drugs_n\""));
        assert!(refusal("org_month.events", &Transform::Number).contains("several columns"));
        assert!(
            refusal("resident.sex>household.size", &Transform::Number).contains("household_id")
        );
        assert!(
            refusal("household.size", &Transform::Number).contains("key of the entity resident")
        );
        assert!(refusal("resident.sex", &Transform::Number).contains("resident.sex"));
        assert!(
            refusal(&["device.dwelling_id"; 5].join(">"), &Transform::Number).contains("passes 5")
        );
    }

    #[test]
    fn cells_become_numbers() {
        let now_us = 1_800_000_000_000_000; // 2027-01-15
        let years = |cell: Cell| Transform::YearsSince.apply(CellRef::from(&cell), now_us);
        assert_eq!(years(Cell::text("1940-02")), Some(86.0));
        assert_eq!(years(Cell::Date(0)), Some(57.0));
        assert_eq!(years(Cell::Time(-1)), Some(57.0));
        assert_eq!(years(Cell::text("unknown")), None);
        let alone = Transform::Equals("alone".into());
        assert_eq!(alone.apply(CellRef::from(&Cell::text("alone")), 0), Some(1.0));
        assert_eq!(alone.apply(CellRef::from(&Cell::text("couple")), 0), Some(0.0));
        assert_eq!(alone.apply(CellRef::from(&Cell::Null), 0), None);
        assert_eq!(Transform::IsTrue.apply(CellRef::from(&Cell::Bool(true)), 0), Some(1.0));
        assert_eq!(Transform::Number.apply(CellRef::from(&Cell::Real(2.5)), 0), Some(2.5));
    }

    #[test]
    fn a_code_is_found_as_a_department_once_wrote_it() {
        let is = |path: &str, want: &str, text: &str| {
            let path: ColumnPath = path.parse().unwrap();
            let transform = Transform::Equals(want.to_owned()).meant(path.steps().last().unwrap());
            transform.apply(CellRef::Text(text), 0)
        };
        for (want, text) in [("F", "女"), ("F", "f"), ("女", "F"), ("F", "F"), ("female", "2")] {
            assert_eq!(is("resident.sex", want, text), Some(1.0), "{want} {text}");
        }
        assert_eq!(is("resident.sex", "F", "M"), Some(0.0));
        assert_eq!(is("resident.name_mask", "F", "f"), Some(0.0), "which is no code");
    }

    #[test]
    fn transforms_lead_back() {
        for transform in [
            Transform::Number,
            Transform::YearsSince,
            Transform::IsTrue,
            Transform::Equals("a:b".into()),
        ] {
            assert_eq!(transform.to_string().parse(), Ok(transform));
        }
        assert!("equals:".parse::<Transform>().is_err());
    }
}
