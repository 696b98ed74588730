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
    /// One for each of the last steps. All but the last hold the key of the next one's table.
    site: Vec<SiteField>,
}

/// A column of the site's own at the end of a path, as in `site:resident.veteran` or `site:loan.zip>site:zip.income`.
/// Its step is in a value register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteField {
    /// `TABLE.COLUMN`, or a table for "has a row in it".
    pub field: String,
    /// The table whose key the path leads to; empty until the path is part of a view.
    /// [`site::NOTHING`] for a column of a declared table that is found by its own key.
    pub about: &'static str,
}

impl SiteField {
    /// Whether its row is found by the declared table's own key.
    pub fn has_own_key(&self) -> bool {
        self.about == site::NOTHING
    }

    pub fn table(&self) -> &str {
        self.field.split_once('.').map_or(&self.field, |(table, _)| table)
    }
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
        "transform {0:?} is unknown: it is number, length, years_since, is_true, text, vector:LENGTH, equals:TEXT or any_of:CODE|CODE* (up to {CODES_MAX})"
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

    /// The columns of the site's own that it reads, in its order.
    pub fn site_fields(&self) -> &[SiteField] {
        &self.site
    }

    /// Each step, with its column if that is of the site's own.
    pub fn steps_with_fields(&self) -> impl Iterator<Item = (&Step, Option<&SiteField>)> {
        let built_in = std::iter::repeat_n(None, self.built_in_steps().len());
        self.steps.iter().zip(built_in.chain(self.site.iter().map(Some)))
    }

    pub fn built_in_steps(&self) -> &[Step] {
        &self.steps[..self.steps.iter().take_while(|it| it.table.key == 1).count()]
    }

    /// Like `parse`, but the path may end in columns of the site's own.
    pub(crate) fn of_feature(text: &str) -> Result<Self, PathError> {
        let Some((before, fields)) = text.split_once("site:") else { return text.parse() };
        let fields: Vec<&str> = fields.split(">site:").collect();
        if fields.len() > STEPS_MAX {
            return Err(PathError::Long(fields.len()));
        }
        let are_fields = fields.iter().all(|it| it.splitn(2, '.').all(site::is_name));
        let steps = match before.strip_suffix('>') {
            Some(before) if are_fields => before.parse::<Self>()?.steps,
            None if are_fields && before.is_empty() => Vec::new(),
            _ => return Err(PathError::Form(text.chars().take(128).collect())),
        };
        let site = fields.iter().map(|it| SiteField { field: (*it).to_owned(), about: "" });
        Ok(Self { text: text.to_owned(), steps, site: site.collect() })
    }

    /// Adds the steps into the value registers. Views are parsed without the declarations, so the transform says
    /// which type is read.
    pub(crate) fn bind(
        &mut self,
        entity: EntityKind,
        site_table: Option<&str>,
        transform: &Transform,
    ) -> Option<()> {
        let first = self.site.first().filter(|own| own.about.is_empty())?;
        let key = self.steps.last().map_or(entity.table()?.columns[0].name, |it| it.column().name);
        let mut subjects = site::SUBJECTS.into_iter().filter_map(civil::table);
        let mut about = if self.steps.is_empty() && Some(first.table()) == site_table {
            site::NOTHING
        } else {
            subjects.find(|table| table.columns[0].name == key)?.name
        };
        for own in &mut self.site {
            own.about = std::mem::replace(&mut about, site::NOTHING);
            let table = civil::table(site::register_of(own.about))?;
            self.steps.push(Step { table, column: site::TEXT });
        }
        self.steps.last_mut()?.column = match transform {
            Transform::Number | Transform::IsTrue | Transform::Length => site::NUMBER,
            Transform::YearsSince => site::DAY,
            Transform::Equals(_)
            | Transform::OneOf(_)
            | Transform::AnyOf(_)
            | Transform::Text
            | Transform::Vector(_) => site::TEXT,
        };
        Some(())
    }

    /// Whether the site has declared what the path reads.
    pub fn check_declared(&self, site: &Site, transform: &Transform) -> Result<(), PathError> {
        self.check_fields(site, transform, self.site.len())
    }

    /// The same for a path that ends at a key.
    pub(crate) fn check_link(&self, site: &Site) -> Result<(), PathError> {
        self.check_fields(site, &Transform::Text, self.site.len() + 1)
    }

    /// Of `length` columns, all but the last hold a key.
    fn check_fields(
        &self,
        site: &Site,
        transform: &Transform,
        length: usize,
    ) -> Result<(), PathError> {
        let column = self.steps.last().map(|step| step.column);
        for (at, own) in self.site.iter().enumerate() {
            let is_last = at + 1 == length;
            let why = match site.field(&own.field) {
                None => "is not declared: see `hearth site list`",
                Some((table, ..)) if at > 0 && !table.can_be_linked() => {
                    "can follow another column only if its table is about nothing, and is not limited to a role or by region"
                }
                Some((table, ..)) if table.has_own_key && own.about != site::NOTHING => {
                    "is of a table with its own key: a feature needs one row a subject, so lead to it from a column that holds its key, as in site:loan.zip>site:zip.income"
                }
                Some((table, ..)) if table.about != own.about && !table.has_own_key => {
                    "is about another table: lead to its key first, with >"
                }
                Some((_, ValueType::Text | ValueType::Integer | ValueType::Number, _))
                    if !is_last =>
                {
                    continue;
                }
                Some(_) if !is_last => "cannot hold a key, which is a text or a whole number",
                Some((_, ValueType::Vector(length), _))
                    if *transform != Transform::Vector(length) =>
                {
                    "holds vectors: its transform is vector:LENGTH, with the declared length"
                }
                Some((_, ValueType::Timestamp, _)) => "holds timestamps: a feature needs a date",
                Some((_, kind, _))
                    if Some(kind.position()) == column && transform.reads(kind.column_type()) =>
                {
                    continue;
                }
                Some((_, ValueType::Text, _)) => "holds text: its transform is text or equals:TEXT",
                Some((_, ValueType::Date, _)) => "holds dates: its transform is years_since",
                Some(_) => {
                    "holds no text: leave the transform out, and compare it in an expression"
                }
            };
            return Err(PathError::Site(own.field.clone(), why));
        }
        Ok(())
    }

    /// Whether the path begins at the entity's own key and `transform` can read what it ends at.
    pub fn check(&self, entity: EntityKind, transform: &Transform) -> Result<(), PathError> {
        if let Some(own) = self.site.first().filter(|own| own.about.is_empty()) {
            return Err(PathError::Site(
                own.field.clone(),
                "does not follow the key of a table that takes such columns",
            ));
        }
        let (Some(first), Some(last)) = (self.steps.first(), self.steps.last()) else {
            return Err(PathError::Form(self.text.clone()));
        };
        let is_direct = self.built_in_steps().is_empty();
        if !is_direct && entity.table().is_none_or(|table| table.columns[0].name != first.key()) {
            return Err(PathError::Entity { table: first.table.name, key: first.key(), entity });
        }
        // Recorded decisions keep their texts for ever.
        if *transform == Transform::Text && last.column().name.ends_with("_mask") {
            return Err(PathError::Identifier(last.column().name));
        }
        let kind = last.column().kind;
        if self.site.is_empty() && !transform.reads(kind) {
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
        Ok(Self { text: text.to_owned(), steps, site: Vec::new() })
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
