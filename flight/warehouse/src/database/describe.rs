//! What a statement gives and takes, without running it.

use arrow::datatypes::{DataType, Field, Schema, TimeUnit};
use duckdb::{Connection, Statement, core::LogicalTypeId, params_from_iter};
use schema::table::Cell;

use super::{
    Parameter,
    guard::Checked,
    parameter::parameter_count,
    pool::Pool,
    query::{Head, PLANNED_ONCE, begin, classify, execute},
    scoped::Scoped,
    shown::{renamed, with_log_index},
};
use crate::Error;

/// Statements with more parameters of which one needs a value are rare.
const GUESSED_ALONE_MAX: usize = 8;
/// DuckDB's own plan says which type it takes each parameter for.
pub(super) const PLAN: &str = "SELECT json_serialize_plan(?::VARCHAR)::VARCHAR";

/// Describes a statement by the values that its parameters got, or by the first guess that it takes.
pub(super) fn describe_at(
    connection: &Connection,
    pool: &Pool,
    statement: &Checked,
    given: Option<Vec<Parameter>>,
) -> Result<Head, Error> {
    if statement.is_long()
        && given.as_ref().is_none_or(Vec::is_empty)
        && parameter_count(statement.runs()) == 0
    {
        match describe_planned_once(connection, pool, statement) {
            // The way below knows which errors are censored.
            Err(Error::Query(_)) => drop(connection.execute_batch("ROLLBACK")),
            described => return described,
        }
    }
    if let Some(scoped) = statement.scoped().filter(|_| !statement.explains()) {
        return describe_scoped(connection, pool, statement, scoped, given);
    }
    let recorded = &pool.recorded;
    if let Some(scoped) = statement.scoped() {
        // EXPLAIN may name the site's own tables, which exist only in such a transaction.
        scoped.begin(connection, pool, None)?;
    }
    let mut prepared =
        connection.prepare(&without_rows(statement)).map_err(|error| classify(&error))?;
    // Before the transaction, which a failed look at the plan would end.
    let parameter_types = match given {
        Some(_) => vec![DataType::Utf8; prepared.parameter_count()],
        None => parameter_types(connection, &prepared, statement),
    };
    if statement.scoped().is_some() {
        drop(connection.execute_batch("ROLLBACK"));
    }
    let mut log_index = begin(connection, recorded)?;
    if statement.explains() {
        let text = |name| Field::new(name, DataType::Utf8, true);
        let plan = Schema::new(vec![text("explain_key"), text("explain_value")]);
        return Ok(Head { schema: with_log_index(&plan, log_index), log_index, parameter_types });
    }
    let is_guessed = given.is_none() && !parameter_types.is_empty();
    let sets = given.map_or_else(|| guesses(parameter_types.len()), |params| vec![params]);
    let mut found = None;
    for (at, params) in sets.iter().enumerate() {
        if at > 0 {
            // The refusal before has ended the transaction.
            drop(connection.execute_batch("ROLLBACK"));
            log_index = begin(connection, recorded)?;
        }
        match execute(&mut prepared, params, statement.sql()) {
            Ok(schema) => {
                found = Some((schema, params));
                break;
            }
            Err(Error::Query(_)) if is_guessed => (),
            Err(error) => return Err(error),
        }
    }
    drop(prepared);
    let schema = match found {
        Some((schema, params)) => with_own_names(connection, statement, params, schema),
        None => unknown(),
    };
    Ok(Head { schema: with_log_index(&schema, log_index), log_index, parameter_types })
}

/// The same for a statement without parameters, through [`PLANNED_ONCE`].
fn describe_planned_once(
    connection: &Connection,
    pool: &Pool,
    statement: &Checked,
) -> Result<Head, Error> {
    let log_index = match statement.scoped() {
        Some(scoped) => scoped.begin(connection, pool, None)?.0,
        None => begin(connection, &pool.recorded)?,
    };
    let mut prepared = connection.prepare(PLANNED_ONCE).map_err(|error| classify(&error))?;
    let text = [Parameter::Cell(Cell::Text(without_rows(statement)))];
    let schema = execute(&mut prepared, &text, statement.runs())?;
    drop(prepared);
    let schema = with_own_names(connection, statement, &[], schema);
    Ok(Head { schema: with_log_index(&schema, log_index), log_index, parameter_types: Vec::new() })
}

/// The same for a statement that reads copies, which are there without rows. What is refused ends the
/// transaction, and the copies with it.
fn describe_scoped(
    connection: &Connection,
    pool: &Pool,
    statement: &Checked,
    scoped: &Scoped,
    given: Option<Vec<Parameter>>,
) -> Result<Head, Error> {
    let prepare = || connection.prepare(&without_rows(statement)).map_err(|error| classify(&error));
    let parameter_types = if parameter_count(statement.runs()) == 0 {
        Vec::new()
    } else {
        scoped.begin(connection, pool, None)?;
        let prepared = prepare()?;
        match given {
            Some(_) => vec![DataType::Utf8; prepared.parameter_count()],
            None => parameter_types(connection, &prepared, statement),
        }
    };
    let is_guessed = given.is_none() && !parameter_types.is_empty();
    let sets = given.map_or_else(|| guesses(parameter_types.len()), |params| vec![params]);
    let mut log_index = 0;
    for params in &sets {
        log_index = scoped.begin(connection, pool, None)?.0;
        let mut prepared = prepare()?;
        match execute(&mut prepared, params, statement.runs()) {
            Ok(schema) => {
                drop(prepared);
                let schema = with_own_names(connection, statement, params, schema);
                let schema = with_log_index(&schema, log_index);
                return Ok(Head { schema, log_index, parameter_types });
            }
            Err(Error::Query(_)) if is_guessed => (),
            Err(error) => return Err(scoped.censor(error)),
        }
    }
    Ok(Head { schema: with_log_index(&unknown(), log_index), log_index, parameter_types })
}

fn without_rows(statement: &Checked) -> String {
    if statement.explains() {
        return statement.runs().to_owned();
    }
    // The line break ends a comment that the statement may end with.
    format!("SELECT * FROM (\n{}\n) LIMIT 0", statement.runs())
}

/// The types of a statement's parameters, text where DuckDB leaves one open.
fn parameter_types(
    connection: &Connection,
    prepared: &Statement<'_>,
    statement: &Checked,
) -> Vec<DataType> {
    let count = prepared.parameter_count();
    // A statement with a parameter that may be of any type has columns of none, and no plan yet: to ask for
    // it all the same takes as long as many queries.
    let is_open = || {
        let kind = prepared.column_logical_type(0).id();
        matches!(kind, LogicalTypeId::Invalid)
    };
    if count == 0 || is_open() {
        return vec![DataType::Utf8; count];
    }
    // A plan that cannot be written down leaves all types open.
    let plan: String =
        connection.query_row(PLAN, [statement.runs()], |row| row.get(0)).unwrap_or_default();
    let known = types_in(&plan);
    let kind = |at| {
        let name = prepared.parameter_name(at).unwrap_or_default();
        let found = known.iter().find(|(each, _)| *each == name);
        found.map_or(DataType::Utf8, |(_, kind)| arrow_type(kind))
    };
    (1..=count).map(kind).collect()
}

/// Names of parameters and their types. Quotes in texts are escaped, so no text looks like this.
fn types_in(plan: &str) -> Vec<(&str, &str)> {
    fn type_of(rest: &str) -> Option<(&str, &str)> {
        let (name, rest) = rest.split_once("\",\"return_type\":{\"id\":\"")?;
        Some((name, rest.split_once('"')?.0))
    }
    plan.split("\"identifier\":\"").skip(1).filter_map(type_of).collect()
}

/// One type for all whole numbers, and one for all others: what a client sends is cast anyway.
fn arrow_type(kind: &str) -> DataType {
    match kind {
        "BOOLEAN" => DataType::Boolean,
        "TINYINT" | "SMALLINT" | "INTEGER" | "BIGINT" | "HUGEINT" | "UTINYINT" | "USMALLINT"
        | "UINTEGER" | "UBIGINT" | "UHUGEINT" => DataType::Int64,
        "FLOAT" | "DOUBLE" | "DECIMAL" => DataType::Float64,
        "BLOB" => DataType::Binary,
        "DATE" => DataType::Date32,
        "TIME" => DataType::Time64(TimeUnit::Microsecond),
        // Arrow's JDBC driver writes milliseconds, whatever unit is declared.
        "TIMESTAMP" => DataType::Timestamp(TimeUnit::Millisecond, None),
        "TIMESTAMP WITH TIME ZONE" => {
            DataType::Timestamp(TimeUnit::Millisecond, Some("UTC".into()))
        }
        _ => DataType::Utf8,
    }
}

/// Values to describe a statement with before its own are there: none, and where a function wants one, a
/// number, for all parameters or for one of the first.
fn guesses(parameters: usize) -> Vec<Vec<Parameter>> {
    let none = vec![Cell::Null.into(); parameters];
    if parameters == 0 {
        return vec![none];
    }
    let one = |at: usize| {
        let mut guess = none.clone();
        guess[at] = Cell::Int(1).into();
        guess
    };
    let alone = (0..parameters.min(GUESSED_ALONE_MAX)).map(one);
    [none.clone(), vec![Cell::Int(1).into(); parameters]].into_iter().chain(alone).collect()
}

/// Where no guess fits. There is one column, since clients take a statement without any for an update.
fn unknown() -> Schema {
    Schema::new(vec![Field::new("unknown", DataType::Utf8, true)])
}

fn with_own_names(
    connection: &Connection,
    statement: &Checked,
    params: &[Parameter],
    schema: Schema,
) -> Schema {
    if !may_be_numbered(&schema) {
        return schema;
    }
    renamed(schema, &own_names(connection, statement, params).unwrap_or_default())
}

/// The names that a statement is described with; none for EXPLAIN. Call it in the statement's transaction.
pub(super) fn column_names(
    connection: &Connection,
    statement: &Checked,
    params: &[Parameter],
) -> Result<Vec<String>, Error> {
    if statement.explains() {
        return Ok(Vec::new());
    }
    let mut prepared =
        connection.prepare(&without_rows(statement)).map_err(|error| classify(&error))?;
    let schema = execute(&mut prepared, params, statement.runs())?;
    drop(prepared);
    let schema = with_own_names(connection, statement, params, schema);
    Ok(schema.fields().iter().map(|field| field.name().clone()).collect())
}

/// A subquery numbers columns that share a name: `a`, `a` are `a`, `a_1` outside. The statement may have
/// called them so itself.
fn may_be_numbered(schema: &Schema) -> bool {
    let names: Vec<&str> = schema.fields().iter().map(|field| field.name().as_str()).collect();
    names.iter().enumerate().any(|(at, name)| {
        name.rsplit_once('_').is_some_and(|(before, number)| {
            number.bytes().all(|digit| digit.is_ascii_digit())
                && names[..at].iter().any(|other| other.eq_ignore_ascii_case(before))
        })
    })
}

fn own_names(
    connection: &Connection,
    statement: &Checked,
    params: &[Parameter],
) -> Option<Vec<String>> {
    let sql = format!("SELECT column_name FROM (DESCRIBE\n{}\n)", statement.runs());
    let mut prepared: Statement<'_> = connection.prepare(&sql).ok()?;
    let values = params.iter().map(Parameter::bound).collect::<Result<Vec<_>, _>>().ok()?;
    let names = prepared.query_map(params_from_iter(values), |row| row.get(0)).ok()?;
    names.collect::<duckdb::Result<Vec<String>>>().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_says_the_types_of_parameters() {
        let part = |name: &str, kind: &str| {
            format!(
                "{{\"identifier\":\"{name}\",\"return_type\":{{\"id\":\"{kind}\",\"x\":null}}}}"
            )
        };
        let plan =
            format!("[{},\"\\\"identifier\\\":\\\"3\",{}]", part("1", "DATE"), part("b", "X"));
        assert_eq!(types_in(&plan), [("1", "DATE"), ("b", "X")]);
        assert!(types_in("").is_empty());
        assert_eq!(guesses(0), [Vec::<Parameter>::new()]);
        let one = || Cell::Int(1);
        let expected =
            [[Cell::Null, Cell::Null], [one(), one()], [one(), Cell::Null], [Cell::Null, one()]];
        assert_eq!(guesses(2), expected.map(|set| set.map(Parameter::from)));
    }

    #[test]
    fn only_numbered_names_are_looked_up() {
        let schema = |names: &[&str]| {
            let fields = names.iter().map(|name| Field::new(*name, DataType::Utf8, true));
            Schema::new(fields.collect::<Vec<_>>())
        };
        assert!(may_be_numbered(&schema(&["a", "A_1"])));
        assert!(!may_be_numbered(&schema(&["a_1", "a", "door_n"])));
    }
}
