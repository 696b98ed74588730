//! Aggregates and window functions.

use crate::expressions::{Scope, string, type_of};
use crate::values::{self, is_nested, is_number};
use crate::writer::{Column, Dialect, Relation, SortKey, Writer, names, order_by};
use crate::{Result, items, list, pick, text, unsupported};
use schema::sql::{identifier, literal};
use serde_json::Value;

/// The arguments of an operator's calls, computed before them. DataFusion takes two calls whose arguments differ only
/// in a cast for the same.
struct Inputs<'a, 'w> {
    writer: &'a mut Writer<'w>,
    scope: Scope<'a>,
    /// The order of the rows, which decides where a call has none of its own.
    order: &'a [SortKey],
    /// The expressions, and the names that they get.
    values: Vec<(Column, String)>,
}

impl<'a, 'w> Inputs<'a, 'w> {
    fn new(writer: &'a mut Writer<'w>, rows: &'a Relation) -> Self {
        Self { scope: writer.scope(&rows.columns), writer, order: &rows.order, values: Vec::new() }
    }

    fn add(&mut self, value: Column) -> Column {
        let name = self.writer.name('a');
        self.values.push((value.clone(), name.clone()));
        Column { name, ..value }
    }

    fn share(&mut self, value: Column) -> Column {
        match self.values.iter().find(|(known, _)| known.name == value.name) {
            Some((_, name)) => Column { name: name.clone(), ..value },
            None => self.add(value),
        }
    }

    fn name(&mut self, sql: String) -> String {
        self.share(Column::new(sql, "")).name
    }

    fn keys(&mut self, keys: Vec<SortKey>) -> Vec<SortKey> {
        keys.into_iter().map(|key| SortKey { column: self.share(key.column), ..key }).collect()
    }

    /// The FROM clause that has them.
    fn clause(&self, rows: &Relation) -> String {
        if self.values.is_empty() {
            return rows.clauses();
        }
        let all = self.values.iter().map(|(value, name)| format!("{} AS {name}", value.name));
        format!(" FROM (SELECT {}{}) AS inputs", list(all), rows.clauses())
    }
}

pub(crate) fn group(writer: &mut Writer<'_>, node: &Value, rows: &Relation) -> Result<Relation> {
    let mut inputs = Inputs::new(writer, rows);
    let keys: Vec<Column> =
        inputs.scope.columns(&node["groups"])?.into_iter().map(|it| inputs.add(it)).collect();
    let among = |positions: &Value| {
        let all = items(positions).iter().map(|at| Ok(&pick(&keys, at)?.name));
        all.collect::<Result<Vec<_>>>().map(list)
    };
    let mut columns = keys.clone();
    for call in items(&node["expressions"]) {
        let order = inputs.scope.sort_keys(&call["order_bys"]["orders"])?;
        let sql = match (inputs.scope.dialect, text(&call["name"]), items(&call["children"]).len())
        {
            (Dialect::DataFusion, "max", 2) if call["filter"].is_null() => {
                largest(&mut inputs, node, &keys, call)?
            }
            _ => aggregate(&mut inputs, call, order, "")?,
        };
        columns.push(result(inputs.scope.dialect, sql, call)?);
    }
    for positions in items(&node["grouping_functions"]) {
        columns.push(Column::new(
            format!("CAST(grouping({}) AS BIGINT)", among(positions)?),
            "BIGINT",
        ));
    }
    let grouping = match items(&node["grouping_sets"]) {
        sets @ [_, _, ..] => {
            let sets = sets.iter().map(|set| Ok(format!("({})", among(set)?)));
            format!(" GROUP BY GROUPING SETS ({})", list(sets.collect::<Result<Vec<_>>>()?))
        }
        _ if keys.is_empty() => String::new(),
        _ => format!(" GROUP BY {}", names(&keys)),
    };
    let clauses = inputs.clause(rows) + &grouping;
    Ok(writer.define("SELECT", &columns, &clauses))
}

/// A window's key. Ballista forgets between stages that two columns are equal, and then misses the sort by either.
fn opaque(key: &str) -> String {
    format!("CASE WHEN {key} IS NULL THEN NULL ELSE {key} END")
}

/// `max(value, count)`. The rows are numbered in each grouping set, since Ballista cannot cut a list short.
fn largest(
    inputs: &mut Inputs<'_, '_>,
    node: &Value,
    keys: &[Column],
    call: &Value,
) -> Result<String> {
    let (arguments, groups) =
        (inputs.scope.all(&call["children"])?, inputs.scope.all(&node["groups"])?);
    let mut of_set = |set: &[Value]| {
        let keys =
            set.iter().map(|at| Ok(opaque(pick(&groups, at)?))).collect::<Result<Vec<_>>>()?;
        let keys =
            if keys.is_empty() { String::new() } else { format!("PARTITION BY {}", list(keys)) };
        let number =
            format!("row_number() OVER ({keys} ORDER BY {} DESC NULLS LAST)", arguments[0]);
        let is_kept =
            inputs.name(format!("({} IS NOT NULL AND {number} <= {})", arguments[0], arguments[1]));
        let value = inputs.name(arguments[0].clone());
        Ok(format!("array_agg({value} ORDER BY {value} DESC) FILTER (WHERE {is_kept})"))
    };
    let sets = items(&node["grouping_sets"]);
    if sets.len() < 2 {
        return of_set(sets.first().map_or(&[], items));
    }
    let case = |set: &Value| {
        let is_out = |at: usize| u8::from(!items(set).contains(&at.into()));
        let tests = keys
            .iter()
            .enumerate()
            .map(|(at, it)| format!("grouping({}) = {}", it.name, is_out(at)));
        Ok(format!(
            " WHEN {} THEN {}",
            tests.collect::<Vec<_>>().join(" AND "),
            of_set(items(set))?
        ))
    };
    Ok(format!("CASE{} END", sets.iter().map(case).collect::<Result<String>>()?))
}

pub(crate) fn window(writer: &mut Writer<'_>, node: &Value, rows: &Relation) -> Result<Relation> {
    let mut inputs = Inputs::new(writer, rows);
    let mut columns: Vec<Column> = rows.columns.iter().map(|it| inputs.share(it.clone())).collect();
    for call in items(&node["expressions"]) {
        let sql = window_call(&mut inputs, call)?;
        columns.push(result(inputs.scope.dialect, sql, call)?);
    }
    let order = inputs.keys(rows.order.clone());
    columns.extend(order.iter().map(|key| key.column.clone()));
    let clause = inputs.clause(rows);
    Ok(writer.define("SELECT", &columns, &clause).sorted_like(&order))
}

fn result(dialect: Dialect, sql: String, call: &Value) -> Result<Column> {
    let kind = type_of(call);
    let name = if is_number(&kind) { values::typed(dialect, &sql, &kind)? } else { sql };
    Ok(Column { name, kind })
}

fn window_call(inputs: &mut Inputs<'_, '_>, call: &Value) -> Result<String> {
    let (scope, kind) = (inputs.scope, text(&call["type"]));
    if call["exclude_clause"] != "NO_OTHER" || !items(&call["arg_orders"]).is_empty() {
        return Err(unsupported("a window with EXCLUDE or ordered arguments"));
    }
    let partitions = scope.all(&call["partitions"])?.into_iter().map(|it| inputs.name(opaque(&it)));
    let partitions: Vec<String> = partitions.collect();
    let mut order = scope.sort_keys(&call["orders"])?;
    let by_position =
        ["WINDOW_ROW_NUMBER", "WINDOW_LEAD", "WINDOW_LAG", "WINDOW_NTILE"].contains(&kind);
    let unit = if text(&call["end"]).ends_with("ROWS") || text(&call["start"]).ends_with("ROWS") {
        "ROWS"
    } else {
        "RANGE"
    };
    if order.is_empty() && (by_position || unit == "ROWS") {
        order = inputs.order.to_vec();
    }
    let bound = |side: &str| match text(&call[side]) {
        "UNBOUNDED_PRECEDING" => Ok("UNBOUNDED PRECEDING".to_owned()),
        "UNBOUNDED_FOLLOWING" => Ok("UNBOUNDED FOLLOWING".to_owned()),
        "CURRENT_ROW_RANGE" | "CURRENT_ROW_ROWS" => Ok("CURRENT ROW".to_owned()),
        other => match (other, call[&format!("{side}_expr")]["value"]["value"].as_u64()) {
            ("EXPR_PRECEDING_ROWS", Some(rows)) => Ok(format!("{rows} PRECEDING")),
            ("EXPR_FOLLOWING_ROWS", Some(rows)) => Ok(format!("{rows} FOLLOWING")),
            _ => Err(unsupported(format!("the window frame {other}"))),
        },
    };
    let frame = if by_position || kind.ends_with("RANK") || order.is_empty() && unit == "RANGE" {
        String::new()
    } else {
        format!(" {unit} BETWEEN {} AND {}", bound("start")?, bound("end")?)
    };
    let partitions = if partitions.is_empty() {
        String::new()
    } else {
        format!("PARTITION BY {}", list(partitions))
    };
    let over = format!(" OVER ({partitions}{}{frame})", order_by(&inputs.keys(order)));
    let name = match kind {
        "WINDOW_AGGREGATE" => return aggregate(inputs, call, Vec::new(), &over),
        "WINDOW_RANK_DENSE" => "dense_rank".to_owned(),
        _ => kind.trim_start_matches("WINDOW_").to_lowercase(),
    };
    let mut arguments = scope.all(&call["children"])?;
    if let Some(first) = arguments.first_mut().filter(|_| name != "ntile") {
        *first = inputs.name(first.clone());
    }
    for constant in
        [&call["offset_expr"], &call["default_expr"]].into_iter().filter(|it| it.is_object())
    {
        if constant["type"] != "VALUE_CONSTANT" {
            return Err(unsupported(format!("{name} with an offset or a default that varies")));
        }
        arguments.push(scope.sql(constant)?);
    }
    let nulls = if call["ignore_nulls"] == true { " IGNORE NULLS" } else { "" };
    match scope.dialect {
        Dialect::DuckDb => Ok(format!("{name}({}{nulls}){over}", list(arguments))),
        Dialect::DataFusion => Ok(format!("{name}({}){nulls}{over}", list(arguments))),
    }
}

/// One call of an aggregate, whose arguments are still expressions.
struct Call<'a> {
    name: &'a str,
    node: &'a Value,
    arguments: Vec<Column>,
    filter: Option<String>,
    /// `DISTINCT` with a space, or nothing.
    distinct: &'a str,
    order: Vec<SortKey>,
    /// The window; nothing for a group.
    over: &'a str,
}

fn aggregate(
    inputs: &mut Inputs<'_, '_>,
    node: &Value,
    order: Vec<SortKey>,
    over: &str,
) -> Result<String> {
    let scope = inputs.scope;
    let filter = [&node["filter"], &node["filter_expr"]].into_iter().find(|it| it.is_object());
    let is_distinct = node["aggregate_type"] == "DISTINCT" || node["distinct"] == true;
    let name = text(&node["name"]);
    let order = if order.is_empty() && !is_distinct && over.is_empty() {
        inputs.order.to_vec()
    } else {
        order
    };
    // The second argument of these is a sort key, which may have no value in DataFusion.
    let taken = if name.starts_with("arg_m") && scope.dialect == Dialect::DataFusion {
        1
    } else {
        usize::MAX
    };
    let call = Call {
        name,
        node,
        arguments: items(&node["children"])
            .iter()
            .take(taken)
            .map(|it| scope.column(it))
            .collect::<Result<_>>()?,
        filter: filter.map(|it| scope.sql(it)).transpose()?,
        distinct: if is_distinct { "DISTINCT " } else { "" },
        order,
        over,
    };
    match scope.dialect {
        Dialect::DuckDb => own(inputs, call),
        Dialect::DataFusion => translated(inputs, call),
    }
}

/// The argument that binding has taken out of a call.
fn bound_argument(call: &Call<'_>) -> Result<Option<String>> {
    let data = &call.node["function_data"];
    match (data["separator"].as_str(), items(&data["quantiles"])) {
        (Some(separator), _) => Ok(Some(literal(separator))),
        (_, [at]) if data["desc"] != true && !type_of(call.node).ends_with("[]") => {
            fraction(at).map(Some)
        }
        _ if data.is_object() => Err(unsupported(format!("this use of {}", call.name))),
        _ => Ok(None),
    }
}

fn fraction(quantile: &Value) -> Result<String> {
    Ok(format!("CAST({} AS DOUBLE)", values::constant(Dialect::DuckDb, quantile)?))
}

fn own(inputs: &mut Inputs<'_, '_>, call: Call<'_>) -> Result<String> {
    let bound = bound_argument(&call)?.filter(|_| !matches!(call.name, "median" | "mad"));
    let arguments: Vec<String> =
        call.arguments.into_iter().map(|it| inputs.share(it).name).chain(bound).collect();
    let order =
        if arguments.is_empty() { String::new() } else { order_by(&inputs.keys(call.order)) };
    let filter = call.filter.map_or_default(|it| format!(" FILTER (WHERE {})", inputs.name(it)));
    Ok(format!(
        "{}({}{}{order}){filter}{}",
        identifier(call.name),
        call.distinct,
        list(arguments),
        call.over
    ))
}

fn translated(inputs: &mut Inputs<'_, '_>, call: Call<'_>) -> Result<String> {
    let Call { name, distinct, over, .. } = call;
    let refused = || unsupported(format!("this use of the aggregate {name}"));
    let first = call.arguments.first().cloned().unwrap_or_else(|| Column::new("1", "BIGINT"));
    let only = |value: &str| {
        call.filter
            .as_ref()
            .map_or_else(|| value.to_owned(), |it| format!("CASE WHEN {it} THEN {value} END"))
    };
    let real = only(&format!("CAST({} AS DOUBLE)", first.name));
    let mut of =
        |name: &str, value: String| format!("{name}({distinct}{}){over}", inputs.name(value));
    Ok(match (name, call.arguments.len()) {
        ("count" | "count_star", _) => of("count", only(&first.name)),
        ("sum" | "sum_no_overflow", 1) if first.kind != "BOOLEAN" => of("sum", only(&first.name)),
        ("min" | "max" | "bool_and" | "bool_or", 1) => of(name, only(&first.name)),
        ("any_value", 1) if !is_nested(&first.kind) && call.order.is_empty() => {
            of("min", only(&first.name))
        }
        ("fsum" | "kahan_sum" | "sum" | "count_if" | "countif", 1) => of("sum", real),
        ("avg" | "favg", 1) if is_number(&first.kind) => of("avg", real),
        ("var_samp" | "var_pop" | "stddev" | "stddev_samp" | "stddev_pop", 1) => of(name, real),
        ("product", 1) => {
            let size = of(
                "sum",
                format!(
                    "CASE WHEN {real} = 0 THEN CAST('-Infinity' AS DOUBLE) ELSE ln(abs({real})) END"
                ),
            );
            format!(
                "(exp({size}) * (1 - 2 * ({} % 2)))",
                of("count", format!("CASE WHEN {real} < 0 THEN 1 END"))
            )
        }
        ("median" | "quantile_cont", 1) if is_number(&first.kind) => {
            quantile(&call, &inputs.name(real))?
        }
        _ if !over.is_empty() => return Err(refused()),
        ("string_agg", 1) => {
            let (separator, value) =
                (bound_argument(&call)?.ok_or_else(refused)?, only(&first.name));
            let (value, order) = (inputs.name(value), order_by(&inputs.keys(call.order)));
            format!("string_agg({distinct}{value}, {separator}{order})")
        }
        ("list" | "array_agg", 1) => {
            let filter =
                call.filter.map_or_default(|it| format!(" FILTER (WHERE {})", inputs.name(it)));
            let value = inputs.share(first).name;
            format!("array_agg({distinct}{value}{}){filter}", order_by(&inputs.keys(call.order)))
        }
        ("first" | "any_value" | "arg_min" | "arg_max" | "arg_min_null" | "arg_max_null", _) => {
            chosen(inputs, &call, &first)?
        }
        _ => return Err(refused()),
    })
}

/// DataFusion cuts the position between two values off after six digits, so it must not fall short of an exact one.
fn quantile(call: &Call<'_>, value: &str) -> Result<String> {
    let at = bound_argument(call)?.ok_or_else(|| unsupported("this quantile"))?;
    let at = at.split('\'').nth(1).and_then(|it| it.parse::<f64>().ok());
    let at = at.ok_or_else(|| unsupported("this quantile"))? + 1e-13;
    Ok(format!("percentile_cont({}{value}, {:.15}){}", call.distinct, at.min(1.0), call.over))
}

/// The value of the first row that counts, in the order of a key.
fn chosen(inputs: &mut Inputs<'_, '_>, call: &Call<'_>, value: &Column) -> Result<String> {
    let mut tests: Vec<String> = call.filter.iter().cloned().collect();
    if matches!(call.name, "any_value" | "arg_min" | "arg_max") {
        tests.push(format!("{} IS NOT NULL", value.name));
    }
    let mut order = Vec::new();
    let direction =
        if call.name.starts_with("arg_max") { "DESC NULLS FIRST" } else { "ASC NULLS LAST" };
    let key = |it: &Value, direction: &str| {
        Ok(SortKey { column: inputs.scope.column(it)?, direction: direction.to_owned() })
    };
    match items(&call.node["children"]) {
        [_] => {}
        [_, by] if by["name"] == "row" => {
            order = items(&by["children"])
                .iter()
                .map(|it| key(it, direction))
                .collect::<Result<_>>()?;
        }
        // DuckDB's own form of `first(value ORDER BY ...)`.
        [_, by] if by["name"] == "create_sort_key" && call.name == "arg_min_null" => {
            let pairs = items(&by["children"]).chunks(2);
            order = pairs
                .map(|it| key(&it[0], it.last().and_then(string).unwrap_or(direction)))
                .collect::<Result<_>>()?;
        }
        [_, by] if !is_nested(&type_of(by)) => {
            order.push(key(by, direction)?);
            tests.push(format!("{} IS NOT NULL", order[0].column.name));
        }
        _ => return Err(unsupported(format!("this use of the aggregate {}", call.name))),
    }
    order.extend(call.order.iter().cloned());
    let mut value = value.name.clone();
    if !tests.is_empty() {
        let test = tests.join(" AND ");
        value = format!("CASE WHEN {test} THEN {value} END");
        let column = Column::new(format!("CASE WHEN {test} THEN 0 ELSE 1 END"), "BIGINT");
        order.insert(0, SortKey { column, direction: "ASC".to_owned() });
    }
    Ok(format!("first_value({}{})", inputs.name(value), order_by(&inputs.keys(order))))
}
