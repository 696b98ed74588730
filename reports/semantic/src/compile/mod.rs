//! Compiles a report to one DuckDB statement.
//!
//! Each fact is aggregated on its own to windows and groups (`_rows_N`, `_measured`), so measures of
//! different facts never multiply each other. `_cells` has every window and group, with zero or NULL
//! where there are no data. `_result` has a row for each period and group, comparisons side by side.

mod figures;
mod gaps;
mod lines;
mod output;
mod periods;
mod probes;
mod scan;
mod sources;
mod status;

pub use figures::Disclosure;
pub(crate) use figures::SUFFIXES;
pub use output::Column;
pub(crate) use scan::{operands, window};
pub(crate) use sources::Sources;

use crate::lexer::join;
use crate::model::{Base, Timing};
use crate::{Aggregate, Error, Model, Query, Shape, Spec};
use std::collections::BTreeSet;

/// SQL with the parameters `$region` and `$until`, and those of its [`crate::Axis`] and `$level`.
#[derive(Clone, Debug, Default)]
pub struct Statement {
    /// What follows WITH.
    pub with: String,
    /// The SELECT for the rows.
    pub rows: String,
    pub columns: Vec<Column>,
    /// The SELECT for one row of `warnings` and then `headline`.
    pub about: String,
    pub warnings: Vec<Column>,
    pub headline: Vec<Column>,
    /// How to protect each figure, including those selected in addition to `columns`.
    pub disclosure: Vec<(String, Disclosure)>,
    /// It has a stock that is known only for today, and no flow of people.
    pub is_current: bool,
    /// The files whose SQL it contains.
    pub files: BTreeSet<String>,
    /// The tables that it requires.
    pub inputs: BTreeSet<String>,
    pub checks: Vec<Check>,
    /// The first entries of `with`, which define the facts. Each follows those that it reads.
    pub sources: Vec<String>,
}

/// A column of the one-row table `_checks`: a subquery over whole tables, on which a status depends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Check {
    pub column: String,
    pub expression: String,
    /// The same as a statement of its own.
    pub statement: String,
}

impl Check {
    /// Its text in `_checks`, where this expression computes it.
    pub fn definition(&self, expression: &str) -> String {
        format!("\n  {expression} AS {},", self.column)
    }
}

struct Compiler<'a> {
    model: &'a Model,
    spec: &'a Spec,
    query: &'a Query,
    protects: bool,
    sources: Sources<'a>,
    tables: Vec<String>,
    checks: Vec<Check>,
    /// The columns that cut each list of gaps to a slot.
    gap_windows: Vec<String>,
}

impl Model {
    /// The statement for readers who may see exact figures.
    pub fn compile(&self, spec: &Spec) -> Result<Statement, Error> {
        Compiler::new(self, spec, false).statement().map_err(Error::query)
    }

    /// The columns of [`Self::compile`], at a fraction of its cost.
    pub fn columns(&self, spec: &Spec) -> Vec<Column> {
        let compiler = Compiler::new(self, spec, false);
        if spec.lines.is_empty() { compiler.columns() } else { compiler.lines().0 }
    }

    /// Whether [`Self::compile_protected`] accepts it.
    pub fn is_protectable(&self, spec: &Spec) -> bool {
        Compiler::new(self, spec, true).check_protectable().is_ok()
    }

    /// The statement that also counts the people behind each figure, for disclosure control.
    /// The error says why aggregate-only readers cannot have the report.
    pub fn compile_protected(&self, spec: &Spec) -> Result<Statement, Error> {
        let compiler = Compiler::new(self, spec, true);
        compiler.check_protectable().and_then(|()| compiler.statement()).map_err(Error::query)
    }
}

impl<'a> Compiler<'a> {
    fn new(model: &'a Model, spec: &'a Spec, protects: bool) -> Self {
        let (query, sources) = (&spec.query, Sources::new(model));
        let (tables, checks, gap_windows) = Default::default();
        Self { model, spec, query, protects, sources, tables, checks, gap_windows }
    }

    fn statement(mut self) -> Result<Statement, String> {
        let (model, query) = (self.model, self.query);
        model.check_query(query)?;
        self.tables.extend([periods::axis(query), periods::places(query.by_region)]);
        let bases = model.bases(&query.measures);
        self.measure(&bases)?;
        self.fill(&bases)?;
        let figures = self.result();
        let mut statement = self.output(figures);
        statement.is_current = bases.iter().any(|it| it.timing() == Timing::Current)
            && bases.iter().all(|it| it.fact.public || !it.is_flow());
        let facts = self.sources.facts.iter().map(|name| &model.facts()[name]);
        let dimensions = query.by.iter().chain(query.filters.iter().map(|it| &it.dimension));
        statement.files.extend(facts.clone().map(|it| it.file.clone()));
        statement.files.extend(dimensions.map(|name| model.dimensions()[name].file.clone()));
        statement.files.extend(model.closure(&query.measures).iter().map(|it| it.1.file.clone()));
        let tables = facts
            .flat_map(crate::Fact::required_inputs)
            .filter_map(|it| it.split_whitespace().next());
        statement.inputs =
            tables.filter(|it| it.starts_with(char::is_alphabetic)).map(str::to_owned).collect();
        statement.checks = self.checks;
        statement.sources.clone_from(&self.sources.tables);
        statement.with = [self.sources.tables, self.tables].concat().join(",\n");
        Ok(statement)
    }

    /// The columns that make a group.
    fn keys(&self) -> Vec<String> {
        let region = self.query.by_region.then(|| "region".to_owned());
        region.into_iter().chain(self.query.by.iter().map(|name| format!("\"{name}\""))).collect()
    }

    /// Whether totals over the groups are computed. A family's report needs them for its headline.
    fn has_total(&self) -> bool {
        let has_headline = self.spec.shape != Shape::Query && !self.protects;
        self.query.is_grouped() && (self.query.total || has_headline)
    }

    fn is_protected(&self, base: &Base<'_>) -> bool {
        self.protects && !base.fact.public
    }

    /// Whether the people behind a figure are counted separately. They are not if it counts each
    /// person once, in groups that add up to any total that is shown.
    fn needs_contributors(&self, base: &Base<'_>) -> bool {
        self.is_protected(base)
            && match base.measure.is {
                Aggregate::Count => !base.has_one_row_a_person(),
                Aggregate::Distinct => base.measure.sql != base.fact.person || self.has_total(),
                _ => true,
            }
    }

    /// The suffixes of a measure's columns in `_measured`.
    fn parts(&self, base: &Base<'_>) -> &'static [&'static str] {
        if self.needs_contributors(base) {
            &["", "#people", "#largest"]
        } else if self.summed(base).is_empty() {
            &[""]
        } else {
            &["", "#known"]
        }
    }

    /// Defines `_measured`.
    fn measure(&mut self, bases: &[Base<'_>]) -> Result<(), String> {
        let mut scans: Vec<Vec<Base<'_>>> = Vec::new();
        for base in bases {
            let is_alike =
                |it: &Base<'_>| it.fact_name == base.fact_name && it.timing() == base.timing();
            match scans.iter_mut().find(|scan| is_alike(&scan[0])) {
                Some(scan) => scan.push(*base),
                None => scans.push(vec![*base]),
            }
        }
        let mut queries = Vec::new();
        for (number, scan) in scans.iter().enumerate() {
            queries.extend(self.scan(number, scan)?);
        }
        let keys = join(self.keys(), "", |key| format!(", {key}"));
        let values = join(bases, ", ", |base| {
            join(self.parts(base), ", ", |part| {
                format!("any_value(\"{0}{part}\") AS \"{0}{part}\"", base.name)
            })
        });
        self.tables.push(format!(
            "_measured AS (SELECT _first, _last{keys}, is_total, {values} FROM (\n  {}\n) \
             GROUP BY _first, _last{keys}, is_total)",
            queries.join("\n  UNION ALL BY NAME ")
        ));
        Ok(())
    }

    /// Defines `_state`, which has each measure's status in each slot, and `_cells`.
    fn fill(&mut self, bases: &[Base<'_>]) -> Result<(), String> {
        let statuses = bases.iter().map(|base| self.status(base));
        let (statuses, gaps): (Vec<_>, Vec<_>) = statuses.collect::<Result<_, _>>()?;
        let statuses = statuses.join(", ");
        let slots = gaps::checked_slots(&self.gap_windows, &statuses);
        let checks = join(&self.checks, "", |it| it.definition(&it.expression));
        let values = join(bases, ", ", |base| {
            let (name, parts) = (base.name, self.parts(base));
            join(parts, ", ", |part| {
                let has_values = if part.is_empty() && parts.contains(&"#known") {
                    format!(" AND coalesce(_measured.\"{name}#known\", 1) > 0")
                } else {
                    String::new()
                };
                let is_count = *part == "#people" || part.is_empty() && base.measure.is_amount();
                let empty = if is_count { "0" } else { "NULL" };
                format!(
                    "CASE WHEN \"{name}#status\" IS NULL{has_values} THEN coalesce(_measured.\"{name}{part}\", {empty}) END AS \"{name}{part}\""
                )
            })
        });
        let same = join(self.keys(), "", |key| {
            format!(" AND _measured.{key} IS NOT DISTINCT FROM _grid.{key}")
        });
        self.tables.push(format!(
            "_checks AS (SELECT{checks} 1 AS _one),\n\
             _state AS MATERIALIZED (SELECT *, {statuses} FROM {slots}),\n\
             _groups AS ({}),\n_cells AS (SELECT _grid.*, {values} FROM ({}) _grid LEFT JOIN _measured \
             ON _measured._first = _grid._first AND _measured._last = _grid._last \
             AND _measured.is_total = _grid.is_total{same})",
            self.groups(bases),
            Self::grid(bases, &gaps),
        ));
        Ok(())
    }

    /// The groups that get rows. A listed one has its row whether or not anybody is in it.
    fn groups(&self, bases: &[Base<'_>]) -> String {
        if !self.query.is_grouped() {
            return "SELECT false AS is_total, true AS _is_listed".to_owned();
        }
        let keys = self.keys().join(", ");
        let mut groups =
            vec![format!("SELECT {keys}, is_total, false AS _is_listed FROM _measured")];
        if self.has_total() {
            groups.push("SELECT true AS is_total, true AS _is_listed".to_owned());
        }
        let mut is_empty = "NOT EXISTS (SELECT 1 FROM _measured)".to_owned();
        if self.query.by.is_empty() {
            let places = "FROM _places WHERE _is_listed AND _is_inside";
            groups
                .push(format!("SELECT _region AS region, false AS is_total, _is_listed {places}"));
            is_empty = format!("{is_empty} AND NOT EXISTS (SELECT 1 {places})");
        }
        // Without any group, one row carries the status. It is listed only if nothing at all is known.
        let [any, all] = [" OR ", " AND "]
            .map(|op| join(bases, op, |it| format!("\"{}#status\" IS NOT NULL", it.name)));
        groups.push(format!(
            "SELECT false AS is_total, bool_and({all}) AS _is_listed FROM _state \
             WHERE _shift = '' AND {is_empty} HAVING bool_or({any})"
        ));
        format!(
            "SELECT {keys}, is_total, bool_or(_is_listed) AS _is_listed FROM ({}) GROUP BY {keys}, is_total",
            groups.join(" UNION ALL BY NAME ")
        )
    }
}
