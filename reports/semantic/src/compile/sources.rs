//! The facts that a statement reads, as common table expressions.

use crate::Model;
use crate::lexer::{Class, join, tokens};
use crate::scope::{Join, Scope, fact_of};
use schema::sql::identifier;
use std::collections::BTreeSet;

const NESTING_MAX: usize = 8;

pub(crate) struct Sources<'a> {
    model: &'a Model,
    /// Each follows those that it reads.
    pub(crate) tables: Vec<String>,
    pub(crate) facts: BTreeSet<String>,
    spells: BTreeSet<String>,
    depth: usize,
}

impl<'a> Sources<'a> {
    pub(crate) fn new(model: &'a Model) -> Self {
        Self {
            model,
            tables: Vec::new(),
            facts: BTreeSet::new(),
            spells: BTreeSet::new(),
            depth: 0,
        }
    }

    /// Defines a fact's rows, and returns their name in SQL.
    pub(crate) fn add(&mut self, name: &str) -> Result<String, String> {
        let fact = self.model.fact(name)?;
        let table = format!("_fact_{name}");
        if self.facts.contains(name) {
            return Ok(table);
        }
        self.depth += 1;
        if self.depth > NESTING_MAX {
            return Err(format!("facts read each other in a circle, or over {NESTING_MAX} deep"));
        }
        let rows = match &fact.table {
            Some(source) => format!("SELECT * FROM {}", join(source.split('.'), ".", identifier)),
            None => self.query(fact.sql.as_deref().unwrap_or_default())?,
        };
        self.depth -= 1;
        // A stored table is cheaper to scan again than to copy, and takes the filter on time.
        // `v_visit` only adds a column to one.
        let is_stored = fact.table.as_deref().is_some_and(|table| {
            schema::dictionary::table(table).is_some()
                && (!table.starts_with("v_") || table == "v_visit")
        });
        let mode = if is_stored { "NOT MATERIALIZED " } else { "" };
        self.tables.push(format!("{table} AS {mode}({rows})"));
        self.facts.insert(name.to_owned());
        Ok(table)
    }

    /// SQL without comments, and with the facts that it names in braces defined.
    pub(crate) fn query(&mut self, sql: &str) -> Result<String, String> {
        let tokens = tokens(sql)?;
        let (mut out, mut rest) = (String::new(), tokens.as_slice());
        while let [token, after @ ..] = rest {
            out.push_str(token.gap);
            rest = after;
            match after {
                _ if token.class == Class::Parameter => {
                    return Err(format!(
                        "a fact's SQL takes no parameters, such as `{}`",
                        token.text
                    ));
                }
                [name, close, after @ ..] if token.text == "{" && close.text == "}" => {
                    out.push_str(&self.add(name.text)?);
                    rest = after;
                }
                _ => out.push_str(token.text),
            }
        }
        Ok(out)
    }

    /// A statement that selects one value, with only the facts that it needs.
    pub(crate) fn select(&self, value: &str) -> String {
        self.tables.iter().rev().fold(format!("SELECT {value}"), |sql, table| {
            let name = table.split(' ').next().unwrap_or_default();
            let is_read = sql.contains(&name.replace("_repeated_", "_spells_"));
            if is_read { format!("WITH {table} FROM ({sql})") } else { sql }
        })
    }

    /// A fact under its own name, for FROM.
    pub(crate) fn aliased(&mut self, name: &str) -> Result<String, String> {
        Ok(format!("{} AS \"{name}\"", self.add(name)?))
    }

    pub(crate) fn joins(&mut self, joins: &[Join]) -> Result<String, String> {
        joins.iter().map(|join| self.join(join)).collect()
    }

    fn join(&mut self, join: &Join) -> Result<String, String> {
        let Join { path, foreign_key } = join;
        let name = fact_of(path);
        let fact = self.model.fact(name)?;
        let key = Scope::own(self.model, path, fact.key.as_deref().unwrap_or_default())?;
        let (table, days) = if fact.has_spells() {
            let days = format!(
                " AND \"{path}\"._from <= _window._day AND _window._day < \"{path}\"._until"
            );
            (self.spells(name)?, days)
        } else {
            (self.add(name)?, String::new())
        };
        Ok(format!("\n  LEFT JOIN {table} AS \"{path}\" ON {key} = {foreign_key}{days}"))
    }

    /// A fact's spells, each cut where the next of its key begins, so that a join finds at most one.
    fn spells(&mut self, name: &str) -> Result<String, String> {
        let table = format!("_spells_{name}");
        if !self.spells.insert(name.to_owned()) {
            return Ok(table);
        }
        let fact = self.model.fact(name)?;
        let own =
            |sql: &Option<String>| Scope::own(self.model, name, sql.as_deref().unwrap_or("NULL"));
        let key = own(&fact.key)?;
        let from = format!("coalesce({}::DATE, DATE '-infinity')", own(&fact.valid_from)?);
        let until = format!("coalesce({}::DATE, DATE 'infinity')", own(&fact.valid_until)?);
        let next = format!("lead({from}, 1, DATE 'infinity') OVER _key");
        let (first, last) = if fact.nearest {
            (
                format!(
                    "CASE WHEN row_number() OVER _key = 1 THEN DATE '-infinity' ELSE {from} END"
                ),
                next,
            )
        } else {
            (from.clone(), format!("least({until}, {next})"))
        };
        let rows = self.aliased(name)?;
        let only = if fact.nearest {
            "DATE '-infinity', DATE 'infinity'".to_owned()
        } else {
            format!("{from}, {until}")
        };
        // Most keys have one spell, and need no sorting.
        let repeated = format!("JOIN _repeated_{name} ON _repeated = {key}");
        let several = if fact.one_open_spell {
            format!("WHERE {until} < DATE '9999-12-31'")
        } else {
            "GROUP BY 1 HAVING count(*) > 1".to_owned()
        };
        self.tables.push(format!(
            "_repeated_{name} AS (SELECT {key} AS _repeated FROM {rows} {several}),\n\
             {table} AS NOT MATERIALIZED (SELECT *, {first} AS _from, {last} AS _until FROM {rows} SEMI {repeated} \
             WINDOW _key AS (PARTITION BY {key} ORDER BY {from}, {until}) \
             UNION ALL SELECT *, {only} FROM {rows} ANTI {repeated})"
        ));
        Ok(table)
    }
}
