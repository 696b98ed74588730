//! Writes a district's tables and views as Parquet files, all from one transaction.
//!
//! A table is cut into ranges along one axis. A range whose fingerprint is that of the last publication keeps its file.

use std::path::PathBuf;

use arrow::datatypes::{DataType, Field};
use duckdb::Connection;
use schema::lake::SEALED_TABLE;
use schema::regions::region_prefix;
use schema::sql::{identifier, literal};
use schema::table::{ColumnType, Mode};
use schema::{Class, civil, hex};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::super::{
    Relation,
    deep::on_deep_stack,
    lake::measure,
    layout::sql_type_of,
    parquet::OPTIONS,
    pool::Pool,
    query::{begin, classify},
    scoped::{World, definition, trace, tree_of, views_for_export},
};
use super::catalog::{is_published, qualified, shared_key};
use super::{DISTRICT_COLUMN, Manifest, PublishedColumn, PublishedFile, PublishedTable};
use crate::{Error, data_type};

/// Holds a view's rows while its files are written, so that it is computed once.
const COMPUTED: &str = "temp.main.hearth_exported";
const PLAIN_TYPES: [ColumnType; 6] = [
    ColumnType::Bool,
    ColumnType::Int,
    ColumnType::Real,
    ColumnType::Text,
    ColumnType::Time,
    ColumnType::Date,
];

/// How to write a publication.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Export {
    /// The last publication, with only those files that are still in the bucket.
    pub previous: Manifest,
    /// A range with more rows is split.
    pub file_rows: u64,
    /// Earlier readings are left out.
    pub readings_since_us: i64,
    /// Gets the new files. It has to be below the lake's folder, the only one that DuckDB may write to.
    pub folder: PathBuf,
    pub replacements: Vec<Replacement>,
}

/// A query whose rows are published in place of a table's, with the same columns.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Replacement {
    pub table: String,
    pub sql: String,
}

/// What a table's rows are ordered by, to be cut into files.
struct Axis {
    /// A whole number that is neither negative nor NULL.
    value: String,
    /// Ranges begin at multiples of it.
    step: i64,
}

/// The rows of one step of an axis, or of several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Part {
    from: i64,
    rows: u64,
    /// The sum of the rows' hashes.
    hash: u64,
}

impl Pool {
    /// Completes a manifest that has its district and class, and writes the files that are new. Blocks.
    pub(in crate::database) fn export(
        &self,
        export: &Export,
        manifest: &Manifest,
    ) -> Result<Manifest, Error> {
        let mut manifest = manifest.clone();
        export.run(self, &mut manifest).map(|()| manifest)
    }
}

impl Export {
    fn run(&self, pool: &Pool, manifest: &mut Manifest) -> Result<(), Error> {
        let connection = pool.apart()?;
        on_deep_stack(move || {
            let world = pool.world();
            let is_open = |name: &str| world.site.table(name).is_none_or(|it| it.role.is_none());
            let mut relations: Vec<&Relation> = world.relations.iter().collect();
            relations.retain(|it| is_published(&it.name) && is_open(&it.name));
            let views = views_for_export(&connection, &world, &relations)?;
            manifest.log_index = begin(&connection, &pool.recorded)?;
            views.iter().try_for_each(|sql| execute(&connection, sql))?;
            manifest.readings_since_us =
                self.leaves_out_readings(&connection)?.then_some(self.readings_since_us);
            let cutoffs = pool.cutoffs().into_iter();
            manifest.deleted_before_us = cutoffs.map(|(kind, at)| (kind.to_string(), at)).collect();
            for relation in relations {
                let table = self.table(&connection, &world, relation, manifest)?;
                manifest.tables.extend(table.map(|table| (relation.name.clone(), table)));
            }
            Ok(())
        })?
    }

    /// It fetches no month from the lake's bucket.
    fn leaves_out_readings(&self, connection: &Connection) -> Result<bool, Error> {
        let sql = format!(
            "SELECT epoch_us(near_since()) > 0 AND near_since() < make_timestamp({0}) OR EXISTS \
             (FROM {SEALED_TABLE} WHERE ts >= near_since() AND ts < make_timestamp({0}))",
            self.readings_since_us
        );
        connection.query_row(&sql, [], |row| row.get(0)).map_err(|error| classify(&error))
    }

    /// `None` for a view whose rows depend on columns above the class, and for a table without any column up to it.
    fn table(
        &self,
        connection: &Connection,
        world: &World,
        relation: &Relation,
        manifest: &Manifest,
    ) -> Result<Option<PublishedTable>, Error> {
        let name = relation.name.as_str();
        let (rows_class, classes) = classes(connection, world, relation)?;
        let fields = relation.schema.fields().iter().zip(classes);
        let shown = fields.filter(|(_, class)| *class <= manifest.class);
        let shown = shown.map(|(field, class)| column(name, field, class, &manifest.district));
        let (mut columns, mut values): (Vec<_>, Vec<_>) = shown.collect::<Result<_, _>>()?;
        if rows_class > manifest.class || columns.is_empty() {
            return Ok(None);
        }
        if columns.iter().all(|column| column.name != DISTRICT_COLUMN) {
            let (name, kind) = (DISTRICT_COLUMN.to_owned(), Some(ColumnType::Text));
            columns.push(PublishedColumn { name, class: Class::Open, kind });
            values.push(literal(&manifest.district));
        }
        let source = self.source(connection, world, name)?;
        let axis = Axis::of(relation);
        // Readings are only added and deleted, so their log indexes tell a change.
        let hashed = if name == SEALED_TABLE { "log_index".to_owned() } else { values.join(", ") };
        let named = columns.iter().zip(&values);
        let named = named.map(|(it, value)| format!("{value} AS {}", identifier(&it.name)));
        let select = named.collect::<Vec<_>>().join(", ");
        let before = self.previous.tables.get(name).map_or(&[][..], |table| &table.files);
        let starts: Vec<i64> = before.iter().map(|file| file.from).collect();
        let ranges = ranges(&axis.parts(connection, &source, &hashed)?, &starts, self.file_rows);
        let mut files = Vec::new();
        for (at, range) in ranges.iter().enumerate() {
            let content = format!("{select} {} {}", range.rows, range.hash);
            let fingerprint = hex::encode(&Sha256::digest(content)[..16]);
            let file = if let Some(kept) = before.iter().find(|it| it.fingerprint == fingerprint) {
                kept.clone()
            } else {
                let within = axis.within(range.from, ranges.get(at + 1).map(|next| next.from));
                self.write(
                    connection,
                    name,
                    &format!("SELECT {select} FROM {source} WHERE {within}"),
                )?
            };
            files.push(PublishedFile { rows: range.rows, from: range.from, fingerprint, ..file });
        }
        Ok(Some(PublishedTable { rows_class, columns, files }))
    }

    /// What a table's rows are selected from.
    fn source(&self, connection: &Connection, world: &World, name: &str) -> Result<String, Error> {
        let replacement = self.replacements.iter().find(|it| it.table == name);
        let query = match replacement {
            Some(replacement) => replacement.sql.clone(),
            None if name == SEALED_TABLE => {
                let since_us = self.readings_since_us;
                return Ok(format!("(FROM {name} WHERE ts >= make_timestamp({since_us}))"));
            }
            None if definition(name).is_some() || world.site.table(name).is_some() => {
                format!("FROM {}", identifier(name))
            }
            None => return Ok(identifier(name)),
        };
        execute(connection, &format!("CREATE OR REPLACE TEMP TABLE {COMPUTED} AS {query}"))?;
        Ok(COMPUTED.to_owned())
    }

    fn write(
        &self,
        connection: &Connection,
        table: &str,
        query: &str,
    ) -> Result<PublishedFile, Error> {
        let draft = self.folder.join("draft");
        let target = literal(&draft.to_string_lossy());
        execute(connection, &format!("COPY ({query}) TO {target} ({OPTIONS})"))?;
        let failed = |error| Error::Internal(format!("{}: {error}", draft.display()));
        let (bytes, sha256) = measure(&draft).map_err(failed)?;
        let sha256 = hex::encode(&sha256);
        let name = format!("{table}-{sha256:.32}.parquet");
        std::fs::rename(&draft, self.folder.join(&name)).map_err(failed)?;
        Ok(PublishedFile { name, rows: 0, bytes, sha256, from: 0, fingerprint: String::new() })
    }
}

fn execute(connection: &Connection, sql: &str) -> Result<(), Error> {
    connection.execute_batch(sql).map_err(|error| classify(&error))
}

/// The lowest class whose readers get a relation's rows, and the same for each of its columns.
fn classes(
    connection: &Connection,
    world: &World,
    relation: &Relation,
) -> Result<(Class, Vec<Class>), Error> {
    let tree = tree_of(connection, &format!("SELECT * FROM {}", identifier(&relation.name)))?;
    let fields = relation.schema.fields();
    let (mut rows, mut columns) = (Class::Sensitive, vec![Class::Sensitive; fields.len()]);
    for class in [Class::Personal, Class::Internal, Class::Open] {
        let hidden = trace(connection, world, class, &tree)?;
        if hidden.rows.is_empty() {
            rows = class;
        }
        for (field, lowest) in fields.iter().zip(&mut columns) {
            if !hidden.columns.iter().any(|(name, _)| name.eq_ignore_ascii_case(field.name())) {
                *lowest = class;
            }
        }
    }
    Ok((rows, columns))
}

/// A column as it is published, and the SQL of its value.
fn column(
    table: &str,
    field: &Field,
    class: Class,
    district: &str,
) -> Result<(PublishedColumn, String), Error> {
    let value = match field.data_type() {
        DataType::Utf8 => qualified(table, field.name(), region_prefix(district)),
        // Iceberg has no unsigned numbers.
        kind if kind.is_unsigned_integer() => format!("{}::BIGINT", identifier(field.name())),
        kind => format!("{}::{}", identifier(field.name()), sql_type_of(kind)?),
    };
    let is_clash = field.name() == DISTRICT_COLUMN && shared_key(table).is_none();
    let name = if is_clash { format!("own_{DISTRICT_COLUMN}") } else { field.name().clone() };
    let kind = PLAIN_TYPES.into_iter().find(|kind| data_type(*kind) == *field.data_type());
    Ok((PublishedColumn { name, class, kind }, value))
}

impl Axis {
    /// New rows go to the end of history and of dated registers, so their older files stay.
    fn of(relation: &Relation) -> Self {
        const HOUR_US: i64 = 3_600_000_000;
        let has = |name: &str, kind| {
            relation.schema.field_with_name(name).is_ok_and(|it| *it.data_type() == data_type(kind))
        };
        let is_history = civil::table(&relation.name).is_some_and(|it| it.mode == Mode::History);
        if is_history && has("log_index", ColumnType::Int) {
            Self { value: "log_index".to_owned(), step: 1024 }
        } else if has("ts", ColumnType::Time) {
            Self { value: "greatest(epoch_us(ts), 0)".to_owned(), step: HOUR_US }
        } else {
            let key = identifier(relation.schema.field(0).name());
            Self { value: format!("(hash({key}) % 1024)::BIGINT"), step: 1 }
        }
    }

    /// The steps that have rows, in order.
    fn parts(
        &self,
        connection: &Connection,
        source: &str,
        hashed: &str,
    ) -> Result<Vec<Part>, Error> {
        let Self { value, step } = self;
        let sql = format!(
            "SELECT {value} // {step} * {step}, count(*), (sum(hash(hash({hashed}))) % (1::HUGEINT << 64))::UBIGINT \
             FROM {source} GROUP BY 1 ORDER BY 1"
        );
        let part = |row: &duckdb::Row<'_>| {
            Ok(Part { from: row.get(0)?, rows: row.get(1)?, hash: row.get(2)? })
        };
        let parts = connection.prepare(&sql).and_then(|mut it| it.query_map([], part)?.collect());
        parts.map_err(|error| classify(&error))
    }

    fn within(&self, from: i64, until: Option<i64>) -> String {
        let end = until.map(|until| format!(" AND {} < {until}", self.value));
        format!("{} >= {from}{}", self.value, end.unwrap_or_default())
    }
}

/// Joins parts into ranges. These begin where those of the last publication did, so that a change in one moves no
/// other. A range with more than `rows_max` rows is split into pieces of about half as many.
fn ranges(parts: &[Part], starts: &[i64], rows_max: u64) -> Vec<Part> {
    let place = |part: &Part| starts.partition_point(|start| *start <= part.from);
    let mut ranges: Vec<Part> = Vec::new();
    for group in parts.chunk_by(|one, next| place(one) == place(next)) {
        let is_split = group.iter().map(|part| part.rows).sum::<u64>() > rows_max;
        let from = place(&group[0]).checked_sub(1).map_or(0, |at| starts[at]);
        let mut open = Part { from, ..group[0] };
        for part in &group[1..] {
            if is_split && open.rows >= rows_max / 2 {
                ranges.push(std::mem::replace(&mut open, *part));
            } else {
                open.rows += part.rows;
                open.hash = open.hash.wrapping_add(part.hash);
            }
        }
        ranges.push(open);
    }
    ranges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_in_one_range_moves_no_other() {
        let parts = |rows: &[(i64, u64)]| -> Vec<Part> {
            rows.iter().map(|&(from, rows)| Part { from, rows, hash: rows }).collect()
        };
        let first = ranges(&parts(&[(1, 3), (2, 3), (3, 3), (4, 3), (5, 3)]), &[], 10);
        assert_eq!(first, parts(&[(0, 6), (3, 6), (5, 3)]));
        let erased = parts(&[(2, 1), (3, 3), (4, 3), (5, 3), (6, 4), (7, 4)]);
        assert_eq!(ranges(&erased, &[0, 3, 5], 10), parts(&[(0, 1), (3, 6), (5, 7), (7, 4)]));
        assert_eq!(ranges(&[], &[0, 3], 10), []);
    }
}
