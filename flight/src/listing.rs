//! The tables outside `civil` that catalogues list: saved views, analyses and reports.

use std::{collections::HashMap, sync::Arc};

use arrow::datatypes::{Field, Schema, SchemaRef};
use parking_lot::Mutex;
use warehouse::{Error, Listed, Names, Probe, Relation, data_type, for_columns};

use super::{admit::Caller, analyst::Analyst};

/// The key of a table's or column's description in Arrow metadata.
pub(super) const REMARKS: &str = "ARROW:FLIGHT:SQL:REMARKS";

/// The columns of shipped analyses by name, which are the same for every caller.
pub(super) type ShippedColumns = Mutex<HashMap<String, SchemaRef>>;

impl Analyst {
    /// The tables and views of `civil`, without those that are limited to another role.
    pub(super) fn relations(&self, caller: &Caller) -> Vec<Relation> {
        let mut all = self.reader.relations();
        all.retain(|it| !caller.visitor.sight.closed_tables.contains(&it.name));
        all
    }

    pub(super) fn listed(&self) -> Vec<Listed> {
        self.live.names().map_or_default(Names::listed)
    }

    /// A view that the caller cannot select from has no columns, so that it does not fail the whole catalogue.
    pub(super) async fn columns(&self, caller: &Caller, table: &Listed) -> Result<Schema, Error> {
        let name = format!("{}.{}", table.schema, table.name);
        let known = self.live.names().map_or_default(|names| names.columns(&name));
        let fields: Vec<Field> = match for_columns(self.probe(caller, name, &known.probe)).await {
            Ok(Some(schema)) => schema.fields().iter().map(|it| it.as_ref().clone()).collect(),
            Err(error) if error.is_retryable() => return Err(error),
            _ => known
                .declared
                .iter()
                .map(|(name, kind, _)| Field::new(name, data_type(*kind), true))
                .collect(),
        };
        let remarked = |field: Field| {
            let declared = known.declared.iter().filter(|it| it.0 == *field.name());
            let remark: HashMap<_, _> =
                declared.map(|it| (REMARKS.to_owned(), it.2.clone())).collect();
            field.with_metadata(remark)
        };
        Ok(Schema::new(fields.into_iter().map(remarked).collect::<Vec<_>>()))
    }

    async fn probe(
        &self,
        caller: &Caller,
        name: String,
        probe: &Probe,
    ) -> Result<Option<SchemaRef>, Error> {
        match probe {
            Probe::Declared => Ok(None),
            Probe::Saved(sql) => {
                let checked =
                    self.check_written(caller, &self.written_out(caller, sql, "").await?).await?;
                Ok(Some(self.reader(caller).describe_checked(&checked, None).await?.schema))
            }
            Probe::Shipped(sql) => {
                if let Some(known) = self.shipped_columns.lock().get(&name) {
                    return Ok(Some(Arc::clone(known)));
                }
                let schema = self.reader.describe(sql).await?.schema;
                self.shipped_columns.lock().insert(name, Arc::clone(&schema));
                Ok(Some(schema))
            }
        }
    }
}
