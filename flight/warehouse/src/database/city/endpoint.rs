//! A city's second database. It stores nothing: each published table is a view over local copies of the files.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use arrow::datatypes::{DataType, Field, Schema};
use schema::regions::region_prefix;
use schema::retention::DataKind;
use schema::sql::{identifier, literal};
use schema::table::ColumnType;
use schema::{Zone, civil};

use super::super::{
    Relation, Settings, WAREHOUSE_FILE, Warehouse, layout::sql_type_of, open::Database, paths,
    pool::Catalog, query::classify, store::Store,
};
use super::catalog::{is_published, shared_key};
use super::{DISTRICT_COLUMN, District, Manifest, STATUS_TABLE, Snapshot};
use crate::{Error, data_type};

const STATUS_COLUMNS: [(&str, ColumnType); 9] = [
    (DISTRICT_COLUMN, ColumnType::Text),
    ("state", ColumnType::Text),
    ("published_ts", ColumnType::Time),
    ("age_s", ColumnType::Int),
    ("log_index", ColumnType::Int),
    ("class", ColumnType::Text),
    ("rows", ColumnType::Int),
    ("bytes", ColumnType::Int),
    ("problem", ColumnType::Text),
];

/// The districts' tables, as a city endpoint answers from them.
#[derive(Debug)]
pub struct City {
    pub(in crate::database) database: Warehouse,
    /// The tables and views of a district that declares none of its own.
    built_in: Vec<Relation>,
    stale_after_us: i64,
}

impl City {
    /// Makes a warehouse that of a city, which has no district until [`Self::show`]. The copies of the files are
    /// kept in `dir` from one start to the next. Blocks.
    pub fn open(own: &Warehouse, dir: &Path, stale_after: Duration) -> Result<Arc<Self>, Error> {
        let file = dir.join(WAREHOUSE_FILE);
        std::fs::create_dir_all(dir)
            .map_err(|error| Error::Invalid(format!("{}: {error}", dir.display())))?;
        let settings = Settings { lake_dir: Some(dir.join("files")), ..own.store.settings.clone() };
        let database =
            Warehouse::new(Store::open(&file, settings, true, own.store.supervisor().cloned())?);
        let names = civil::TABLES.iter().map(|table| table.name).filter(|name| is_published(name));
        database.drop_tables(&names.map(str::to_owned).collect::<Vec<_>>())?;
        let stale_after_us = i64::try_from(stale_after.as_micros()).unwrap_or(i64::MAX);
        let city = Arc::new(Self { built_in: database.relations(), database, stale_after_us });
        city.show(Vec::new(), &Zone::DEFAULT)?;
        own.city
            .set(Arc::clone(&city))
            .map_err(|_| Error::Internal("it is a city already".into()))?;
        Ok(city)
    }

    /// The local folder that has the layout of the bucket.
    pub fn files_dir(&self) -> PathBuf {
        self.database.lake_dir().to_owned()
    }

    pub fn snapshot(&self) -> Arc<Snapshot> {
        self.database.store.world().city.clone().unwrap_or_default()
    }

    /// Shows these publications, whose files have to be in [`Self::files_dir`], to statements that begin from now on.
    /// Nothing changes if it fails. Blocks.
    pub fn show(&self, districts: Vec<District>, zone: &Zone) -> Result<(), Error> {
        let (store, _alone) = (&self.database.store, self.database.writing.lock());
        let number = self.snapshot().number + 1;
        let snapshot = Snapshot::new(districts, number, self.stale_after_us, zone.name());
        let mut relations = self.relations(&snapshot);
        let published = relations.iter().filter(|relation| is_published(&relation.name));
        let mut sql =
            published.map(|it| self.view(it, &snapshot)).collect::<Result<Vec<_>, _>>()?;
        let since_us = snapshot.manifests(None).filter_map(|it| it.readings_since_us).max();
        sql.push(format!("MACRO near_since() AS make_timestamp({})", since_us.unwrap_or(0)));
        sql.push(status_view(&snapshot));
        let fields = STATUS_COLUMNS.map(|(name, kind)| Field::new(name, data_type(kind), true));
        let schema = Arc::new(Schema::new(fields.to_vec()));
        relations.push(Relation { name: STATUS_TABLE.to_owned(), kind: "VIEW", schema });

        let cutoff = |kind: DataKind| {
            let all = snapshot.manifests(None);
            Some((kind, *all.filter_map(|it| it.deleted_before_us.get(&kind.to_string())).max()?))
        };
        let cutoffs = DataKind::ALL.into_iter().filter_map(cutoff).collect();
        let world = Arc::new(store.world().of_city(relations, Arc::new(snapshot)));
        let (catalog, _writing) = (Catalog { world, cutoffs }, store.results.write(None));
        self.database.show_city(&sql, zone, &catalog)?;
        *store.catalog.lock() = catalog;
        Ok(())
    }

    /// The built-in relations, with the columns and tables that any district adds.
    fn relations(&self, snapshot: &Snapshot) -> Vec<Relation> {
        let mut added: BTreeMap<&str, Vec<Field>> = BTreeMap::new();
        let tables = snapshot.manifests(None).flat_map(|manifest| &manifest.tables);
        for (name, table) in tables.filter(|(name, _)| is_published(name)) {
            let fields = added.entry(name).or_default();
            for column in table.columns.iter().filter(|column| column.name != DISTRICT_COLUMN) {
                let Some(kind) = column.kind.map(data_type) else { continue };
                match fields.iter_mut().find(|field| *field.name() == column.name) {
                    Some(field) if *field.data_type() != kind => {
                        field.set_data_type(DataType::Utf8);
                    }
                    Some(_) => {}
                    None => fields.push(Field::new(&column.name, kind, true)),
                }
            }
        }
        let mut all = self.built_in.clone();
        for name in added.keys().filter(|name| self.built_in.iter().all(|it| it.name != **name)) {
            let schema = Arc::new(Schema::empty());
            all.push(Relation { name: (*name).to_owned(), kind: "TABLE", schema });
        }
        for relation in all.iter_mut().filter(|relation| is_published(&relation.name)) {
            let mut more = added.remove(relation.name.as_str()).unwrap_or_default();
            more.push(Field::new(DISTRICT_COLUMN, DataType::Utf8, true));
            more.retain(|field| relation.schema.column_with_name(field.name()).is_none());
            let fields =
                relation.schema.fields().iter().cloned().chain(more.into_iter().map(Arc::new));
            relation.schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
        }
        all
    }

    /// Districts whose files have the same columns share one scan.
    fn view(&self, relation: &Relation, snapshot: &Snapshot) -> Result<String, Error> {
        let mut scans: Vec<(&[super::PublishedColumn], Vec<String>)> = Vec::new();
        for manifest in snapshot.manifests(None) {
            let Some(table) = manifest.tables.get(&relation.name) else { continue };
            let paths = table.files.iter().map(|file| {
                let path =
                    self.files_dir().join(Manifest::file_path(&manifest.district, &file.name));
                literal(&paths::pattern(&path))
            });
            match scans.iter_mut().find(|(columns, _)| *columns == table.columns) {
                Some((_, known)) => known.extend(paths),
                None if table.files.is_empty() => {}
                None => scans.push((&table.columns, paths.collect())),
            }
        }
        let select = |columns: &[super::PublishedColumn], source: &str| {
            let values = relation.schema.fields().iter().map(|field| {
                let name = identifier(field.name());
                let is_there = columns.iter().any(|column| column.name == *field.name());
                let value = if is_there { name.as_str() } else { "NULL" };
                Ok(format!("{value}::{} AS {name}", sql_type_of(field.data_type())?))
            });
            Ok(format!("SELECT {} {source}", values.collect::<Result<Vec<_>, Error>>()?.join(", ")))
        };
        let scans = scans.iter().map(|(columns, paths)| {
            let paths = paths.join(", ");
            select(columns, &format!("FROM read_parquet([{paths}], hive_partitioning = false)"))
        });
        let scans = scans.collect::<Result<Vec<_>, Error>>()?;
        let mut rows =
            if scans.is_empty() { select(&[], "WHERE false")? } else { scans.join(" UNION ALL ") };
        if let Some(clauses) = snapshot.shared_rows(&relation.name) {
            rows = format!("SELECT * FROM ({rows}) {clauses}");
        }
        if relation.name == super::PAID_TWICE {
            rows = snapshot.paid_twice(&rows);
        }
        Ok(format!("VIEW {} AS {rows}", identifier(&relation.name)))
    }
}

impl Database {
    pub(in crate::database) fn drop_tables(&self, names: &[String]) -> Result<(), Error> {
        let drops: Vec<_> =
            names.iter().map(|it| format!("DROP TABLE {}", identifier(it))).collect();
        self.writer.lock().in_transaction(|connection| {
            connection.execute_batch(&drops.join(";")).map_err(|error| classify(&error))
        })
    }

    /// Creates or replaces views and macros, all or none.
    pub(in crate::database) fn show_city(
        &self,
        definitions: &[String],
        zone: &Zone,
        catalog: &Catalog,
    ) -> Result<(), Error> {
        let writer = self.writer.lock();
        let _changing = self.pool.homes.change();
        writer.in_transaction(|connection| {
            let create =
                |sql: &String| connection.execute_batch(&format!("CREATE OR REPLACE {sql}"));
            let made = definitions.iter().try_for_each(create);
            made.and_then(|()| self.local_time.set(connection, zone.clone()))
                .map_err(|error| classify(&error))
        })?;
        self.pool.catalog.lock().clone_from(catalog);
        Ok(())
    }
}

impl Snapshot {
    /// For a table of which several districts publish the same rows, the clauses that keep each once: that of the
    /// district in which it lies. The regions of a missing district are left out, so that no report has zeros for them.
    pub(in crate::database) fn shared_rows(&self, table: &str) -> Option<String> {
        let key = shared_key(table)?;
        let missing = self.districts.iter().filter(|it| key == "code12" && it.manifest.is_none());
        let tests = missing
            .map(|it| format!("NOT starts_with({key}, {})", literal(region_prefix(&it.code))));
        let tests: Vec<String> = tests.chain(["true".to_owned()]).collect();
        Some(format!(
            "WHERE {} QUALIFY row_number() OVER (PARTITION BY {key} \
             ORDER BY starts_with({key}, left(district, 6)) DESC, district) = 1",
            tests.join(" AND ")
        ))
    }
}

fn status_view(snapshot: &Snapshot) -> String {
    let rows = snapshot.districts.iter().map(|district| {
        let published = district.manifest.as_ref().map_or_else(
            || ["NULL"; 5].join(", "),
            |it| {
                let rows: u64 = it.files().map(|file| file.rows).sum();
                let bytes: u64 = it.files().map(|file| file.bytes).sum();
                let class = schema::site::word_of(&it.class);
                format!("{}, {}, '{class}', {rows}, {bytes}", it.published_us, it.log_index)
            },
        );
        let problem = district.problem.as_deref().map_or_else(|| "NULL".to_owned(), literal);
        format!(", ({}, {published}, {problem})", literal(&district.code))
    });
    format!(
        "VIEW {STATUS_TABLE} AS SELECT code AS district, \
         CASE WHEN at_us IS NULL THEN 'missing' WHEN epoch_us(now()) - at_us > {} THEN 'stale' ELSE 'fresh' END AS state, \
         make_timestamp(at_us) AS published_ts, (epoch_us(now()) - at_us) // 1000000 AS age_s, \
         log_index, class, rows, bytes, problem \
         FROM (VALUES ('', 0::BIGINT, 0::BIGINT, '', 0::BIGINT, 0::BIGINT, ''){}) \
         AS t(code, at_us, log_index, class, rows, bytes, problem) WHERE code <> ''",
        snapshot.stale_after_us,
        rows.collect::<Vec<_>>().concat()
    )
}
