//! Small statements by which the database checks the tables, columns and types of definitions.

use super::Sources;
use crate::lexer::{join, literal};
use crate::scope::{Scope, fact_of};
use crate::{Filter, Model, Query};

impl Model {
    /// For each fact, dimension and measure of a file, its name and a query that binds if it is sound.
    pub fn probes(&self, file: &str) -> Vec<(String, String)> {
        let mut probes = Vec::new();
        let mut add = |what: String, fact: &str, expressions: Vec<String>| {
            let sql = self.probe(fact, &expressions);
            // A valid model always compiles. Should it not, the probe must fail too.
            probes.push((
                what,
                sql.unwrap_or_else(|why| format!("FROM {}", schema::sql::identifier(&why))),
            ));
        };
        for (name, it) in self.facts().iter().filter(|(_, it)| it.file == file) {
            let keys =
                [&it.key, &it.valid_from, &it.valid_until, &it.updated, &it.region, &it.person];
            let all = keys
                .into_iter()
                .flatten()
                .chain(it.columns.keys())
                .chain(it.joins.values())
                .chain(&it.optional)
                .chain(it.coverage.keys())
                .chain(it.known_in.keys());
            add(format!("fact `{name}`"), name, all.cloned().chain(it.date()).collect());
        }
        for (name, it) in self.dimensions().iter().filter(|(_, it)| it.file == file) {
            for (fact, sql) in &it.on {
                add(format!("dimension `{name}`"), fact, vec![sql.clone()]);
            }
        }
        for (name, it) in self.measures().iter().filter(|(_, it)| it.file == file) {
            let Some(fact) = &it.fact else { continue };
            let is_numeric = it.is != crate::Aggregate::Distinct;
            let value = it
                .sql
                .iter()
                .map(|sql| if is_numeric { format!("abs({sql}\n)") } else { sql.clone() });
            add(
                format!("measure `{name}`"),
                fact,
                value.chain(it.filter.clone()).chain(it.date()).collect(),
            );
        }
        probes
    }

    /// Queries that select a message if a filter's value is neither declared nor in the data.
    pub fn filter_checks(&self, query: &Query) -> Vec<String> {
        query.filters.iter().filter_map(|filter| self.filter_check(query, filter)).collect()
    }

    /// None if all values are declared, or if the dimension depends on the day or on a join.
    fn filter_check(&self, query: &Query, filter: &Filter) -> Option<String> {
        let name = &filter.dimension;
        let declared = &self.dimensions().get(name)?.values;
        let open = filter.values.iter().filter(|value| declared.iter().all(|it| it.0 != **value));
        let open = Some(join(open, ", ", |it| literal(it))).filter(|it| !it.is_empty())?;
        let (mut sources, mut known) = (Sources::new(self), std::collections::BTreeSet::new());
        for base in self.bases(&query.measures) {
            let (path, sql) = Scope::new(self).dimension_source(base.fact_name, name).ok()?;
            let (value, rows) = (
                Scope::own(self, fact_of(&path), sql).ok()?,
                sources.aliased(fact_of(&path)).ok()?,
            );
            known.insert(format!("SELECT DISTINCT {value}::VARCHAR AS _value FROM {rows}"));
        }
        Some(format!(
            "WITH {}, _known AS ({}) SELECT 'no value of `{name}` is called `' || min(_value) || '`' AS message \
         FROM (SELECT unnest([{open}]) AS _value EXCEPT SELECT _value FROM _known) WHERE EXISTS (SELECT 1 FROM _known)",
            sources.tables.join(", "),
            Vec::from_iter(known).join(" UNION ")
        ))
    }

    /// The expressions are put in WHERE, which refuses aggregates and `unnest`.
    fn probe(&self, fact: &str, expressions: &[String]) -> Result<String, String> {
        let (mut scope, mut sources) = (Scope::new(self), Sources::new(self));
        let mut tests = vec!["false".to_owned()];
        for sql in expressions {
            tests.push(format!("{} IS NULL", scope.expand(fact, sql)?));
        }
        for input in self.fact(fact)?.required_inputs() {
            tests.push(format!("EXISTS (SELECT 1 FROM {})", sources.query(input)?));
        }
        for sql in self.fact(fact)?.start_queries() {
            tests.push(format!("({})::DATE IS NULL", sources.query(sql)?));
        }
        for sql in self.fact(fact)?.coverage.values() {
            tests.push(format!("({})::DOUBLE IS NULL", sources.query(sql)?));
        }
        for sql in self.fact(fact)?.known_in.values() {
            let rows = sources.query(sql)?;
            tests.push(format!("EXISTS (SELECT 1 FROM ({rows}) _in(_code, _known) WHERE _known)"));
        }
        let mut from = sources.aliased(fact)? + super::gaps::TODAY;
        from += &sources.joins(&scope.joins)?;
        Ok(format!(
            "WITH {} SELECT 1 AS probe FROM {from} WHERE {}",
            sources.tables.join(", "),
            tests.join(" AND ")
        ))
    }
}
