//! Prepared statements with parameters in the arguments of a named query, or with lists for parameters.
//!
//! Arguments decide which SQL a name stands for, so such a statement is expanded only once its values are known.

use super::{arguments, calls, edited, measures};
use crate::database::lexer::{Token, tokens, trimmed};
use crate::{Error, Parameter, moment_of};
use schema::table::Cell;

/// Each set of parameters adds a copy of the statement.
const SETS_MAX: usize = 64;
const PARAMETERS_MAX: usize = 4096;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Template {
    /// With its parameters written as `$1`, `$2` and so on.
    sql: String,
    /// The final AS OF clause, if any.
    moment: String,
    pub parameters: usize,
}

impl Template {
    /// `None` if no argument has a parameter.
    pub fn read(whole: &str) -> Result<Option<Self>, Error> {
        let sql = moment_of(whole)?.map_or(whole, |(sql, _)| sql);
        (!bound_arguments(&tokens(sql)).is_empty()).then(|| Self::of(whole)).transpose()
    }

    /// Any statement as a template.
    pub fn of(whole: &str) -> Result<Self, Error> {
        let sql = moment_of(whole)?.map_or(whole, |(sql, _)| sql);
        let (moment, sql) = (whole[sql.len()..].to_owned(), trimmed(sql));
        let words = tokens(sql);
        let (mut edits, mut parameters) = (Vec::new(), 0);
        let mut named = std::collections::BTreeMap::new();
        for word in &words {
            let number = match word.parameter() {
                None => continue,
                Some("") => parameters + 1,
                Some(name) => name.parse().unwrap_or_else(|_| {
                    *named.entry(name.to_lowercase()).or_insert(parameters + 1)
                }),
            };
            if !(1..=PARAMETERS_MAX).contains(&number) {
                return Err(Error::Query(format!(
                    "parameters are numbered from 1 to {PARAMETERS_MAX}"
                )));
            }
            parameters = parameters.max(number);
            edits.push((word.start..word.end(), format!(" ${number} ")));
        }
        Ok(Self { sql: edited(sql, edits), moment, parameters })
    }

    /// A statement to describe instead: it has the same parameters, and NULL for the bound arguments.
    pub fn stand_in(&self) -> String {
        let values = bound_arguments(&tokens(&self.sql));
        let uses: Vec<String> =
            values.iter().map(|value| format!("({}) IS NULL", &self.sql[value.clone()])).collect();
        let sql = edited(&self.sql, values.into_iter().map(|it| (it, "NULL".to_owned())).collect());
        format!("FROM (\n{sql}\n) WHERE {} {}", uses.join(" AND "), self.moment)
    }

    /// One statement without parameters that returns the rows of each set in turn.
    pub fn fill(&self, sets: &[Vec<Parameter>]) -> Result<String, Error> {
        let sql = match sets {
            [] => self.with(&[])?,
            [values] => self.with(values)?,
            _ if sets.len() > SETS_MAX => {
                return Err(Error::TooMuch(format!(
                    "arguments and lists take at most {SETS_MAX} sets of parameters at once"
                )));
            }
            _ => {
                let parts =
                    sets.iter().map(|values| Ok(format!("FROM (\n{}\n)", self.with(values)?)));
                parts.collect::<Result<Vec<_>, Error>>()?.join(" UNION ALL ")
            }
        };
        Ok(format!("{sql} {}", self.moment))
    }

    fn with(&self, values: &[Parameter]) -> Result<String, Error> {
        let (wanted, given) = (self.parameters, values.len());
        if wanted != given {
            return Err(Error::Query(format!(
                "the statement has {wanted} parameters, {given} were given"
            )));
        }
        let words = tokens(&self.sql);
        let arguments = bound_arguments(&words);
        let edit = |word: &Token<'_>| {
            let value = values.get(word.parameter()?.parse::<usize>().ok()?.checked_sub(1)?)?;
            let written = value.literal().map(|sql| match value {
                // Like a bound one, it fits an argument of any integer type.
                Parameter::Cell(Cell::Int(number)) => format!("({number})"),
                // Behind IN a list in brackets would be one item.
                Parameter::List(_) => sql,
                // An argument takes the local day of an instant.
                Parameter::Instant(_) if arguments.iter().any(|it| it.contains(&word.start)) => {
                    format!("({sql}::TIMESTAMPTZ)")
                }
                _ => format!("({sql})"),
            });
            Some(written.map(|sql| (word.start..word.end(), sql)))
        };
        Ok(edited(&self.sql, words.iter().filter_map(edit).collect::<Result<_, _>>()?))
    }
}

/// The byte ranges of the argument values that contain a parameter. The conditions on a table of measures become
/// arguments, so beside such a table every parameter is one.
fn bound_arguments(words: &[Token<'_>]) -> Vec<std::ops::Range<usize>> {
    let calls = calls(words);
    let lists = calls.iter().filter_map(|call| arguments::split(words, call.words.end));
    let mut values: Vec<_> = lists
        .flat_map(|(items, _)| items)
        .map(|item| arguments::name_and_value(item).1)
        .filter(|value| value.iter().any(|word| word.parameter().is_some()))
        .filter_map(|value| Some(value.first()?.start..value.last()?.end()))
        .collect();
    if calls.iter().any(|call| measures::family(call).is_some()) {
        let others = words.iter().filter(|word| {
            word.parameter().is_some() && !values.iter().any(|it| it.contains(&word.start))
        });
        let others: Vec<_> = others.map(|word| word.start..word.end()).collect();
        values.extend(others);
    }
    values
}
