//! Selects and labels the columns of `_result` that a report shows.

use super::scan::is_integer;
use super::status::STATUSES;
use super::{Compiler, Disclosure, Statement};
use crate::lexer::{join, literal};
use crate::{Aggregate, Comparison, Format, Shape, Words};

const HEADLINE_MAX: usize = 6;

/// A column of a result.
#[derive(Clone, Debug)]
pub struct Column {
    pub name: String,
    pub title: Words,
    /// One of [`Format::as_str`], `plain` or `term`.
    pub format: &'static str,
    pub sql_type: &'static str,
    /// The labels of its values.
    pub terms: Vec<(String, Words)>,
    /// Whether its rows add up.
    pub total: bool,
    pub(super) sql: String,
}

impl Column {
    pub(super) fn new(name: &str, title: Words, sql_type: &'static str) -> Self {
        let sql = format!("_result.\"{name}\"");
        Self {
            name: name.to_owned(),
            title,
            format: "plain",
            sql_type,
            terms: Vec::new(),
            total: false,
            sql,
        }
    }

    pub(super) fn from(self, sql: impl Into<String>) -> Self {
        Self { sql: sql.into(), ..self }
    }

    pub(super) fn labelled(name: &str, title: Words, terms: Vec<(String, Words)>) -> Self {
        Self { format: "term", terms, ..Self::new(name, title, "VARCHAR") }
    }

    pub(super) fn status(name: &str) -> Self {
        let terms = STATUSES.map(|(code, zh, en)| (code.to_owned(), Words::new(zh, en)));
        Self::labelled(
            name,
            Words::new("数据状态", "Status"),
            terms.into_iter().chain(super::status::coverage_statuses()).collect(),
        )
    }
}

pub(super) fn comparison_title(suffix: &str) -> Words {
    match suffix {
        "_previous" => Words::new("上期", "Previous period"),
        "_change" => Words::new("环比", "Change"),
        "_last_year" => Words::new("上年同期", "A year earlier"),
        "_year_change" => Words::new("同比", "Change in a year"),
        "_target" => Words::new("目标", "Target"),
        _ => Words::new("本期", "This period"),
    }
}

fn select<'a>(columns: impl IntoIterator<Item = &'a Column>) -> String {
    join(columns, ", ", |it| format!("({})::{} AS \"{}\"", it.sql, it.sql_type, it.name))
}

impl Compiler<'_> {
    pub(super) fn output(&self, mut disclosure: Vec<(String, Disclosure)>) -> Statement {
        let is_form = !self.spec.lines.is_empty();
        let (columns, from) = if is_form { self.lines() } else { (self.columns(), self.source()) };
        let mut selected = select(&columns);
        if self.protects {
            let more =
                disclosure.iter().filter(|(name, _)| columns.iter().all(|it| it.name != *name));
            selected += &join(more, "", |(name, _)| format!(", _result.\"{name}\""));
            selected += &self.row_markers();
            disclosure.extend(self.picks());
        }
        let warnings = self.warnings();
        let headline = self.headline();
        Statement {
            rows: format!("SELECT {selected}\nFROM {from}"),
            about: format!("SELECT {} FROM _result", select(warnings.iter().chain(&headline))),
            columns,
            warnings,
            headline,
            disclosure,
            ..Statement::default()
        }
    }

    /// For disclosure control: a row's place in an order that no figure decides, and its total's row.
    fn row_markers(&self) -> String {
        let own = if self.spec.lines.is_empty() {
            format!(
                "row_number() OVER (ORDER BY {}) AS _position, CASE WHEN is_total THEN _label END AS _row, \
                 CASE WHEN NOT is_total THEN _label END AS _within",
                self.order()
            )
        } else {
            "_position, _pick, _times".to_owned()
        };
        format!(", _is_listed, {own}")
    }

    /// By period, region, and each dimension's declared order or else its leading number.
    fn order(&self) -> String {
        let dimensions = join(&self.query.by, "", |name| {
            let values = join(&self.model.dimensions()[name].values, ", ", |it| literal(&it.0));
            let value = format!("_result.\"{name}\"");
            format!(
                ", list_position([{values}]::VARCHAR[], {value}), \
                 try_cast(regexp_extract({value}, '^-?[0-9]+') AS DOUBLE), {value}"
            )
        });
        let region = if self.query.by_region { ", _result.region" } else { "" };
        format!("_end, _result.is_total DESC{region}{dimensions}")
    }

    fn source(&self) -> String {
        let names = if self.query.by_region {
            " LEFT JOIN (SELECT code12 AS _code, name AS _name FROM region) ON _code = _result.region"
        } else {
            ""
        };
        let filter = if self.query.total { "" } else { " WHERE NOT _result.is_total" };
        let rank = if self.spec.shape == Shape::Ranking { "\"rank\", " } else { "" };
        format!("_result{names}{filter} ORDER BY {rank}{}", self.order())
    }

    pub(super) fn columns(&self) -> Vec<Column> {
        let (query, shape) = (self.query, self.spec.shape);
        let column = |name, zh, en, sql_type| Column::new(name, Words::new(zh, en), sql_type);
        let mut columns = Vec::new();
        if matches!(shape, Shape::Query | Shape::Series) {
            columns.push(column("period", "期间", "Period", "VARCHAR").from("_label"));
        }
        if shape == Shape::Query {
            columns.push(column("period_start", "起", "From", "DATE").from("_start"));
            columns.push(column("period_end", "止", "To", "DATE").from("_end"));
        }
        if shape == Shape::Ranking {
            let lead = format!(
                "CASE WHEN _result.region IS NOT NULL THEN _result.\"{}\" END",
                query.measures[0]
            );
            let rank = format!(
                "CASE WHEN {lead} IS NOT NULL THEN rank() OVER (ORDER BY {lead} DESC NULLS LAST) END"
            );
            columns.push(column("rank", "名次", "Rank", "BIGINT").from(rank));
        }
        if query.by_region {
            columns.push(column("region", "区划代码", "Code", "VARCHAR"));
            columns.push(
                column("region_name", "地区", "Place", "VARCHAR")
                    .from("coalesce(_name, _result.region)"),
            );
        }
        for name in &query.by {
            let dimension = &self.model.dimensions()[name];
            columns.push(Column::labelled(name, dimension.title.clone(), dimension.values.clone()));
        }
        if query.total {
            let sql = if query.is_grouped() { "_result.is_total" } else { "true" };
            columns.push(column("is_total", "合计", "Total", "BOOLEAN").from(sql));
        }
        for (at, name) in query.measures.iter().enumerate() {
            let value = self.measure_column(name);
            let adds_up = matches!(self.model.additivity(name), "flow" | "stock");
            columns.push(Column {
                total: adds_up && shape != Shape::Query && query.is_grouped(),
                ..value.clone()
            });
            if at == 0 || shape == Shape::Query {
                columns.extend(
                    self.comparisons(&query.measures[at..=at])
                        .into_iter()
                        .map(|it| compared(&value, it)),
                );
            }
            if shape == Shape::Query {
                columns.push(Column::status(&self.name(name, "_status")));
                columns.extend(self.shifts().map(|(shift, _)| {
                    let Words { zh, en } = comparison_title(shift);
                    let title = Words::new(format!("{zh}数据状态"), format!("{en}: status"));
                    Column { title, ..Column::status(&format!("{name}{shift}_status")) }
                }));
            }
        }
        columns.extend((shape != Shape::Query).then(|| Column::status("data_status")));
        columns
    }

    /// The suffixes of the comparisons to show. A report has no column for targets that nobody set.
    pub(super) fn comparisons(&self, measures: &[String]) -> Vec<&'static str> {
        let is_set = self.model.all.target.iter().any(|it| measures.contains(&it.measure));
        let has_target = self.query.compare.contains(&Comparison::Target)
            && (is_set || self.spec.shape == Shape::Query);
        self.shifts().flat_map(<[&str; 2]>::from).chain(has_target.then_some("_target")).collect()
    }

    fn measure_column(&self, name: &str) -> Column {
        let (measure, format) = (&self.model.measures()[name], self.model.format(name));
        let mut title = measure.title.clone();
        if let Some(unit) = measure.unit.as_ref().filter(|_| format != Format::Percent) {
            title.zh = format!("{}（{}）", title.zh, unit.zh);
            if !title.en.to_lowercase().contains(&unit.en) {
                title.en = format!("{} ({})", title.en, unit.en);
            }
        }
        let parts = self.model.closure(&[name]);
        let is_whole = parts.iter().all(|(_, it)| it.is == Aggregate::Total || is_integer(it));
        let sql_type = if is_whole { "BIGINT" } else { "DOUBLE" };
        Column { format: format.as_str(), ..Column::new(&self.name(name, ""), title, sql_type) }
    }

    /// A flag for each reason why figures are unknown. A series may begin before the records do.
    fn warnings(&self) -> Vec<Column> {
        let statuses =
            join(&self.query.measures, ", ", |name| format!("\"{}\"", self.name(name, "_status")));
        let has_gap = self.spec.lines.iter().any(|line| self.is_unavailable(line));
        let statuses = if has_gap { statuses + ", 'missing'" } else { statuses };
        let warning = |(code, zh, en): &(&str, &str, &str)| {
            let title = Words::new(
                format!("部分数字未知，并非为零：{zh}。"),
                format!("Some figures are unknown, not zero: {en}."),
            );
            let rows = if *code == "no_history" { "bool_and" } else { "bool_or" };
            Column::new(&format!("_is_{code}"), title, "BOOLEAN")
                .from(format!("{rows}('{code}' IN ({statuses}))"))
        };
        let unknown = STATUSES.iter().take_while(|it| it.0 != "hidden").map(warning);
        unknown.chain(self.incomplete()).collect()
    }

    /// The flags of a family's report for figures that are given but incomplete. A period that has not ended is none.
    fn incomplete(&self) -> Vec<Column> {
        if self.spec.shape == Shape::Query {
            return Vec::new();
        }
        let is_unfilled = join(&self.query.measures, " OR ", |name| {
            format!("starts_with(\"{}\", 'filled_')", self.name(name, "_status"))
        });
        let partial = Words::new(
            "部分数字不完整：本期或对比期有月份、街道或类别缺少名单。",
            "Some figures are incomplete: a month, a street or a benefit has no full list, in this period or one that it is compared with.",
        );
        let unfilled = Words::new(
            "部分数字不完整：所需的栏目未填全，未填的不计入。",
            "Some figures are incomplete: a column that they need is partly empty, and such rows do not count.",
        );
        vec![
            Column::new("_is_partial", partial, "BOOLEAN").from("bool_or(_has_gap)"),
            Column::new("_is_unfilled", unfilled, "BOOLEAN")
                .from(format!("bool_or({is_unfilled})")),
        ]
    }

    /// The first measures over all groups, in the last period, each with its status.
    fn headline(&self) -> Vec<Column> {
        if self.protects || matches!(self.spec.shape, Shape::Query | Shape::Form) {
            return Vec::new();
        }
        let figure = |name: &String| {
            let status = Column::status(&self.name(name, "_status"));
            [("", self.measure_column(name)), ("_status", status)].map(|(suffix, column)| {
                let sql = format!(
                    "arg_max_null({}, _end) FILTER (is_total = {})",
                    column.sql,
                    self.has_total()
                );
                Column { name: format!("_all_{name}{suffix}"), sql, ..column }
            })
        };
        self.query.measures.iter().take(HEADLINE_MAX).flat_map(figure).collect()
    }
}

fn compared(value: &Column, suffix: &str) -> Column {
    let (format, sql_type) = match suffix {
        "_change" | "_year_change" => ("percent", "DOUBLE"),
        "_target" => (value.format, "DOUBLE"),
        _ => (value.format, value.sql_type),
    };
    Column {
        format,
        ..Column::new(&format!("{}{suffix}", value.name), comparison_title(suffix), sql_type)
    }
}
