//! Column lineage: which results of a statement depend on columns above the caller's class.
//!
//! Hidden columns are NULL whatever this module finds. It exists so that nobody takes a result that was computed from
//! those NULLs for a fact. Where a name is ambiguous it reports too many dependencies, not too few.
//!
//! The same walk finds the results that are local times, and the [keys] that may be no resident's.

pub(super) mod keys;

use std::collections::BTreeMap;

use arrow::datatypes::{DataType, Schema};
use duckdb::Connection;
use schema::Class;
use schema::dictionary::is_classed;
use serde_json::Value;

use super::{
    World,
    tree::{text, tree_of},
    views::definition,
};
use crate::{
    Error,
    database::{lexer::tokens, pool::Pool},
    hidden::{ANALYSIS_PREFIX, Dependencies, Lineage},
};

/// Each `SELECT *, *` doubles the columns.
const COLUMNS_MAX: usize = 10_000;
/// A statement without one of these makes no local time.
const LOCAL_WORDS: [&str; 4] = ["local_time", "local_day", "timezone", "zone"];
/// Under GROUP BY ALL, an expression without one of these counts as a key.
const AGGREGATES: [&str; 8] =
    ["any_value", "arg_max", "avg", "count", "count_star", "max", "min", "sum"];

#[derive(Clone, Default)]
struct Column {
    table: String,
    name: String,
    needs: Dependencies,
    /// The second of two columns that USING has merged, which `*` leaves out.
    is_merged: bool,
}

#[derive(Clone, Default)]
struct Relation {
    columns: Vec<Column>,
    rows: Dependencies,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Follows {
    /// Whatever depends on columns above this class.
    Hidden(Class),
    /// The values of local times.
    LocalTimes,
    /// Every column, apart for each use of its table.
    Origins,
}

struct Tracer<'a> {
    connection: &'a Connection,
    world: &'a World,
    follows: Follows,
    /// How many tables were met.
    sources: usize,
    /// The origins that each comparison or call brings together.
    compared: Vec<Dependencies>,
    /// A column may have values of an unknown origin, or a row those of other rows.
    has_lost_origins: bool,
    views: BTreeMap<String, Relation>,
    /// The tables of WITH and the columns that are in reach, the innermost last.
    ctes: Vec<(String, Relation)>,
    scopes: Vec<Vec<Column>>,
}

/// Traces a parsed statement for a caller of this class. Call it on a deep stack.
pub(in crate::database) fn trace(
    connection: &Connection,
    world: &World,
    class: Class,
    tree: &Value,
) -> Result<Lineage, Error> {
    if class == Class::Sensitive {
        return Ok(Lineage::default());
    }
    let mut tracer = Tracer::new(connection, world, Follows::Hidden(class));
    let Relation { columns, rows } = tracer.query(&tree["statements"][0]["node"])?;
    let columns = columns.into_iter().filter(|column| !column.needs.is_empty());
    Ok(Lineage { columns: columns.map(|column| (column.name, column.needs)).collect(), rows })
}

/// The positions of a result's timestamps that are local times, and not UTC. Call it on a deep stack.
pub(in crate::database) fn local_times(
    pool: &Pool,
    sql: &str,
    schema: &Schema,
) -> Result<Vec<usize>, Error> {
    let fields = schema.fields();
    let mut times: Vec<usize> = (0..fields.len())
        .filter(|at| matches!(fields[*at].data_type(), DataType::Timestamp(_, None)))
        .collect();
    if times.is_empty() || !tokens(sql).iter().any(|word| word.is_one_of(&LOCAL_WORDS)) {
        return Ok(Vec::new());
    }
    // The statement's own connection is busy with its rows.
    let (connection, world) = (pool.apart()?, pool.world());
    let mut tracer = Tracer::new(&connection, &world, Follows::LocalTimes);
    let columns = tracer.query(&tree_of(&connection, sql)?["statements"][0]["node"])?.columns;
    times.retain(|at| {
        if columns.len() == fields.len() {
            return !columns[*at].needs.is_empty();
        }
        // A star has met a table function, whose columns are not known here.
        let name = fields[*at].name().to_lowercase();
        name.contains("local_time(")
            || columns.iter().any(|it| it.name == name && !it.needs.is_empty())
    });
    Ok(times)
}

impl<'a> Tracer<'a> {
    fn new(connection: &'a Connection, world: &'a World, follows: Follows) -> Self {
        let (sources, compared, has_lost_origins, views, ctes, scopes) = Default::default();
        Self {
            connection,
            world,
            follows,
            sources,
            compared,
            has_lost_origins,
            views,
            ctes,
            scopes,
        }
    }

    fn query(&mut self, node: &Value) -> Result<Relation, Error> {
        let (ctes, scopes) = (self.ctes.len(), self.scopes.len());
        for cte in items(&node["cte_map"]["map"]) {
            let relation = self.query(&cte["value"]["query"]["node"])?;
            self.ctes.push((name(&cte["key"]), relation.renamed(&cte["value"]["aliases"])));
        }
        let mut result = match text(&node["type"]) {
            "SELECT_NODE" => self.select(node)?,
            "SET_OPERATION_NODE" | "RECURSIVE_CTE_NODE" => self.set_operation(node)?,
            _ => Relation::default(),
        };
        self.scopes.push(result.columns.clone());
        for modifier in items(&node["modifiers"]) {
            let targets = items(&modifier["distinct_on_targets"]);
            if modifier["type"] == "DISTINCT_MODIFIER" && targets.is_empty() {
                result.rows.compute_with(&merged(&result.columns));
            }
            let orders = items(&modifier["orders"]).iter().map(|order| &order["expression"]);
            for key in orders.chain(targets) {
                result.rows.compute_with(&by_position(key, &result.columns));
            }
            result.rows.compute_with(&self.expression(modifier)?);
        }
        self.ctes.truncate(ctes);
        self.scopes.truncate(scopes);
        Ok(result)
    }

    fn set_operation(&mut self, node: &Value) -> Result<Relation, Error> {
        self.has_lost_origins = true;
        let mut result = self.query(&node["left"])?;
        if node["type"] == "RECURSIVE_CTE_NODE" {
            self.ctes.push((name(&node["cte_name"]), result.clone().renamed(&node["aliases"])));
        }
        let right = self.query(&node["right"])?;
        result.rows.add(&right.rows);
        for (at, column) in right.columns.into_iter().enumerate() {
            let same = if node["setop_type"] == "UNION_BY_NAME" {
                result.columns.iter_mut().find(|each| each.name == column.name)
            } else {
                result.columns.get_mut(at)
            };
            match same {
                Some(same) => same.needs.add(&column.needs),
                None => result.columns.push(column),
            }
        }
        if !(node["setop_all"] == true && text(&node["setop_type"]).starts_with("UNION")) {
            result.rows.compute_with(&merged(&result.columns));
        }
        Ok(result)
    }

    /// Leaves its scopes on the stack, for ORDER BY.
    fn select(&mut self, node: &Value) -> Result<Relation, Error> {
        let Relation { columns: inputs, mut rows } = self.source(&node["from_table"])?;
        // An alias can be used by later expressions, unless an input has its name.
        let outputs = self.scopes.len();
        self.scopes.extend([Vec::new(), inputs]);
        for item in items(&node["select_list"]) {
            let columns = if item["type"] == "STAR" {
                self.star(item)?
            } else {
                let own = items(&item["column_names"]).last().filter(|_| item["alias"] == "");
                let name = name(own.unwrap_or(&item["alias"]));
                vec![Column { name, needs: self.expression(item)?, ..Column::default() }]
            };
            let is_key =
                node["aggregate_handling"] == "FORCE_AGGREGATES" && !calls(item, &AGGREGATES);
            if is_key || calls(item, &["unnest"]) {
                rows.compute_with(&merged(&columns));
            }
            self.scopes[outputs].extend(columns);
            check_width(&self.scopes[outputs])?;
        }
        let columns = self.scopes[outputs].clone();
        for key in items(&node["group_expressions"]) {
            rows.compute_with(&by_position(key, &columns));
        }
        for clause in ["where_clause", "group_expressions", "having", "qualify"] {
            rows.compute_with(&self.expression(&node[clause])?);
        }
        Ok(Relation { columns, rows })
    }

    fn star(&mut self, star: &Value) -> Result<Vec<Column>, Error> {
        let table = name(&star["relation_name"]);
        let mut columns = self.scopes.last().cloned().unwrap_or_default();
        columns.retain(|column| {
            let is_it = |each: &Value| {
                name(&each["table"]) == column.table && name(&each["column"]) == column.name
            };
            let is_excluded =
                items(&star["exclude_list"]).iter().any(|each| name(each) == column.name)
                    || items(&star["qualified_exclude_list"]).iter().any(is_it);
            // `s.*` also unpacks a struct that is called `s`.
            !is_excluded
                && if table.is_empty() {
                    !column.is_merged
                } else {
                    column.table == table || column.name == table
                }
        });
        for column in &mut columns {
            column.is_merged = false;
            if let Some(replaced) =
                items(&star["replace_list"]).iter().find(|each| name(&each["key"]) == column.name)
            {
                column.needs = self.expression(&replaced["value"])?;
            }
            if let Some(renamed) = items(&star["rename_list"])
                .iter()
                .find(|each| name(&each["key"]["column"]) == column.name)
            {
                column.name = name(&renamed["value"]);
            }
        }
        Ok(columns)
    }

    fn source(&mut self, from: &Value) -> Result<Relation, Error> {
        let (mut relation, kind) = (Relation::default(), text(&from["type"]));
        self.has_lost_origins |= ["TABLE_FUNCTION", "PIVOT", "SHOW_REF"].contains(&kind);
        match kind {
            "JOIN" => relation = self.join(from)?,
            "BASE_TABLE" => relation = self.table(from)?,
            "SUBQUERY" => relation = self.query(&from["subquery"]["node"])?,
            "PIVOT" => relation = self.pivot(from)?,
            "SHOW_REF" if from["show_type"] == "SUMMARY" => {
                relation.rows.compute_with(&self.query(&from["query"])?.everything());
            }
            "SHOW_REF" => {}
            _ => relation.rows = self.expression(from)?,
        }
        let alias = name(&from[if from["alias"] == "" { "table_name" } else { "alias" }]);
        if let Some(analysis) = alias.strip_prefix(ANALYSIS_PREFIX) {
            relation.attribute_to(analysis);
        }
        for column in relation.columns.iter_mut().filter(|_| !alias.is_empty()) {
            column.table.clone_from(&alias);
        }
        Ok(relation.renamed(&from["column_name_alias"]))
    }

    fn table(&mut self, from: &Value) -> Result<Relation, Error> {
        let table = name(&from["table_name"]);
        let cte = self.ctes.iter().rfind(|(name, _)| *name == table && from["schema_name"] == "");
        if let Some(known) = cte.map(|(_, relation)| relation).or_else(|| self.views.get(&table)) {
            return Ok(known.clone());
        }
        let opens_view = matches!(self.follows, Follows::Hidden(_)) && !is_classed(&table);
        if let Some(sql) = definition(&table).filter(|_| opens_view) {
            let mut view = self.query(&tree_of(self.connection, sql)?["statements"][0]["node"])?;
            view.attribute_to(&table);
            self.views.insert(table, view.clone());
            return Ok(view);
        }
        self.sources += 1;
        let fields = self.world.table(&table).into_iter().flat_map(|it| it.schema.fields().iter());
        let columns = fields.map(|field| {
            let needs = match self.follows {
                Follows::Hidden(class) if self.world.class(&table, field.name()) > class => {
                    Dependencies::on(&table, field.name())
                }
                Follows::Origins => keys::origin(self.sources, &table, field.name()),
                _ => Dependencies::default(),
            };
            Column { name: field.name().to_lowercase(), needs, ..Column::default() }
        });
        Ok(Relation { columns: columns.collect(), rows: Dependencies::default() })
    }

    fn join(&mut self, join: &Value) -> Result<Relation, Error> {
        let Relation { mut columns, mut rows } = self.source(&join["left"])?;
        // The right side may be lateral.
        self.scopes.push(columns.clone());
        let mut right = self.source(&join["right"])?;
        self.scopes.pop();
        rows.add(&right.rows);
        for column in &mut right.columns {
            let is_key = join["ref_type"] == "NATURAL"
                || items(&join["using_columns"]).iter().any(|key| name(key) == column.name);
            if is_key && let Some(left) = columns.iter().find(|left| left.name == column.name) {
                column.is_merged = true;
                let both = merged([left, &*column]);
                rows.compute_with(&both);
                self.compared.push(both);
            }
        }
        let width = columns.len();
        columns.extend(right.columns);
        check_width(&columns)?;
        self.scopes.push(columns);
        rows.compute_with(&self.expression(&join["condition"])?);
        let mut columns = self.scopes.pop().unwrap_or_default();
        if ["SEMI", "ANTI"].contains(&text(&join["join_type"])) {
            columns.truncate(width);
        }
        Ok(Relation { columns, rows })
    }

    fn pivot(&mut self, pivot: &Value) -> Result<Relation, Error> {
        let Relation { columns, mut rows } = self.source(&pivot["source"])?;
        let groups: Vec<String> = items(&pivot["groups"]).iter().map(name).collect();
        rows.compute_with(&merged(
            columns.iter().filter(|column| groups.is_empty() || groups.contains(&column.name)),
        ));
        self.scopes.push(columns);
        for part in ["aggregates", "pivots"] {
            rows.compute_with(&self.expression(&pivot[part])?);
        }
        self.scopes.pop();
        Ok(Relation { columns: Vec::new(), rows })
    }

    fn expression(&mut self, value: &Value) -> Result<Dependencies, Error> {
        let mut needs = Dependencies::default();
        match text(&value["type"]) {
            "COLUMN_REF" => return Ok(self.resolve(&value["column_names"])),
            "STAR" => return Ok(merged(&self.star(value)?)),
            "POSITIONAL_REFERENCE" => {
                return Ok(merged(
                    self.scopes.last().and_then(|inputs| nth(inputs, &value["index"])),
                ));
            }
            _ if self.follows == Follows::LocalTimes => return self.local_value(value),
            "SUBQUERY" => {
                let inner = self.query(&value["subquery"]["node"])?;
                needs.compute_with(&if value["subquery_type"] == "EXISTS" {
                    inner.rows
                } else {
                    inner.everything()
                });
                needs.compute_with(&self.expression(&value["child"])?);
            }
            _ => {
                for child in children(value) {
                    needs.compute_with(&self.expression(child)?);
                }
            }
        }
        let is_call = ["COMPARISON", "BETWEEN", "OPERATOR", "FUNCTION", "SUBQUERY"]
            .contains(&text(&value["class"]));
        if is_call && self.follows == Follows::Origins {
            self.compared.push(needs.clone());
        }
        Ok(needs)
    }

    /// Whether a local time becomes an expression's value. Conditions and orders only choose among values.
    fn local_value(&mut self, value: &Value) -> Result<Dependencies, Error> {
        let (local, mut arguments) = (Dependencies::on("local", "time"), items(&value["children"]));
        match name(&value["function_name"]).as_str() {
            "local_time" | "local_day" => return Ok(local),
            "timezone" if name(&value["children"][0]["value"]["value"]) != "utc" => {
                return Ok(local);
            }
            "utc_time" => arguments = &[],
            "arg_max" | "arg_min" | "max_by" | "min_by" => {
                arguments = &arguments[..arguments.len().min(1)];
            }
            _ if value["type"] == "SUBQUERY" => {
                return Ok(merged(&self.query(&value["subquery"]["node"])?.columns));
            }
            _ => {}
        }
        let branches = items(&value["case_checks"]).iter().map(|check| &check["then_expr"]);
        let parts = arguments.iter().chain(branches).chain([&value["child"], &value["else_expr"]]);
        let mut found = Dependencies::default();
        for part in parts.filter(|part| part.is_object()) {
            found.add(&self.expression(part)?);
        }
        Ok(found)
    }

    /// A reference is `table.column`, a column with or without fields of a struct, or a whole row.
    fn resolve(&self, parts: &Value) -> Dependencies {
        let parts: Vec<String> = items(parts).iter().map(name).collect();
        let readings: [&dyn Fn(&Column) -> bool; 3] = [
            &|column| {
                parts.windows(2).any(|pair| pair[0] == column.table && pair[1] == column.name)
            },
            &|column| parts.first() == Some(&column.name),
            &|column| parts.last() == Some(&column.table),
        ];
        let found = readings.into_iter().find_map(|is_meant| {
            let scope = self.scopes.iter().rfind(|scope| scope.iter().any(is_meant))?;
            Some(merged(scope.iter().filter(|column| is_meant(column))))
        });
        found.unwrap_or_default()
    }
}

impl Relation {
    fn renamed(mut self, aliases: &Value) -> Self {
        for (at, alias) in items(aliases).iter().enumerate() {
            match self.columns.get_mut(at) {
                Some(column) => column.name = name(alias),
                // The columns of a table function are known only by their aliases.
                None => self.columns.push(Column { name: name(alias), ..Column::default() }),
            }
        }
        self
    }

    fn everything(mut self) -> Dependencies {
        self.rows.add(&merged(&self.columns));
        self.rows
    }

    fn attribute_to(&mut self, analysis: &str) {
        self.rows.attribute_to(analysis);
        for column in &mut self.columns {
            column.needs.attribute_to(analysis);
        }
    }
}

fn check_width(columns: &[Column]) -> Result<(), Error> {
    if columns.len() > COLUMNS_MAX {
        return Err(Error::Query(format!("a query may have {COLUMNS_MAX} columns")));
    }
    Ok(())
}

fn merged<'a>(columns: impl IntoIterator<Item = &'a Column>) -> Dependencies {
    let mut all = Dependencies::default();
    for column in columns {
        all.add(&column.needs);
    }
    all
}

/// What `ORDER BY 2` or `GROUP BY 2` depends on.
fn by_position(key: &Value, outputs: &[Column]) -> Dependencies {
    merged(nth(outputs, &key["value"]["value"]))
}

fn nth<'a>(columns: &'a [Column], position: &Value) -> Option<&'a Column> {
    columns.get(usize::try_from(position.as_u64()?).ok()?.checked_sub(1)?)
}

/// Whether an expression calls one of these functions outside its subqueries.
fn calls(value: &Value, functions: &[&str]) -> bool {
    value["type"] != "SUBQUERY"
        && (functions.contains(&text(&value["function_name"]))
            || children(value).any(|child| calls(child, functions)))
}

fn children(value: &Value) -> impl Iterator<Item = &Value> {
    items(value).iter().chain(value.as_object().into_iter().flat_map(|node| node.values()))
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn name(value: &Value) -> String {
    text(value).to_lowercase()
}
