//! Register cells in SQL: the row as it stood when it was known, found by the entity's key or by what
//! the row before it names.

use std::fmt::Write as _;

use features::{ColumnPath, FeatureView, Transform};
use schema::derived::{CLAIM, CORRECTION, is_dated};
use schema::table::{Column, ColumnType, Table};
use schema::{civil, site};

use super::{earlier, sql::Made, text};

/// Where a change stands in the log: no two changes of one entry fall together.
pub(super) const PLACE: &str = "h.log_index * 16777216 + h.seq";
/// The column that says since when a register row holds.
const HELD: &str = "as_of";

/// One row that is looked at for each row of the list.
struct Row {
    table: &'static Table,
    /// The row and the column that hold its key; the entity's key where there is none.
    from: Option<(usize, &'static str)>,
    /// SQL that appends the rest of the key, in a value register.
    key_suffix: String,
    /// The field, if it is of a declared table that is found by its own key.
    own_field: Option<String>,
}

/// The rows that a view reads, the entity's own first.
pub(super) struct Registers {
    rows: Vec<Row>,
    /// The SQL of each text feature, in the order of the view.
    pub(super) texts: Vec<String>,
}

impl Registers {
    pub(super) fn of(view: &FeatureView) -> Self {
        let own_field = view.site_table().map(str::to_owned);
        let table = if own_field.is_some() {
            civil::table(site::ENTITY_REGISTER)
        } else {
            view.entity().table()
        };
        let own =
            table.map(|table| Row { table, from: None, key_suffix: String::new(), own_field });
        Self { rows: own.into_iter().collect(), texts: Vec::new() }
    }

    /// Adds the rows on a path; gives the last of them, and the column where the path ends.
    pub(super) fn follow(&mut self, path: &ColumnPath) -> Option<(usize, &'static Column)> {
        let (mut from, mut at, mut last) = (None, 0, None);
        for (step, site) in path.steps_with_fields() {
            let own_field = site.filter(|it| it.has_own_key()).map(|it| it.field.clone());
            let key_suffix = site
                .filter(|_| own_field.is_none())
                .map(|it| format!(" || {}", text(&format!("|{}|{}|", it.about, it.field))));
            let key_suffix = key_suffix.unwrap_or_default();
            let found = self.rows.iter().position(|row| {
                row.table.name == step.table.name
                    && row.from == from
                    && (&row.key_suffix, &row.own_field) == (&key_suffix, &own_field)
            });
            at = found.unwrap_or_else(|| {
                self.rows.push(Row { table: step.table, from, key_suffix, own_field });
                self.rows.len() - 1
            });
            let column = &step.table.columns[step.column];
            from = Some((at, column.name));
            last = Some(column);
        }
        last.map(|column| (at, column))
    }

    pub(super) fn make(&mut self, path: &ColumnPath, transform: &Transform) -> Made {
        let Some((at, column)) = self.follow(path) else {
            return Made { value: "CAST(NULL AS DOUBLE)".to_owned(), event_us: "0".to_owned() };
        };
        let cell = cell(at, column.name);
        if *transform == Transform::Text {
            self.texts.push(cut_text(&cell));
        }
        let held = if self.rows[at].table.position(HELD).is_some() {
            format!("coalesce(CAST(r{at}.cells->>'{HELD}' AS BIGINT), 0)")
        } else {
            "0".to_owned()
        };
        let transform =
            path.steps().last().map_or_else(|| transform.clone(), |step| transform.meant(step));
        Made { value: number(&cell, column.kind, &transform), event_us: held }
    }

    /// Only `with_hindsight` can something count that came after a row's own time.
    pub(super) fn write(&self, sql: &mut String, through: Option<u64>, with_hindsight: bool) {
        let cut = through.map_or_else(String::new, |last| format!(" AND h.log_index <= {last}"));
        for (at, row) in self.rows.iter().enumerate() {
            let key = match row.from {
                None => "a.entity".to_owned(),
                Some((from, _)) if row.own_field.is_some() => linked_key(from),
                Some((from, column)) => cell(from, column),
            } + row.key_suffix.as_str();
            let join = row.from.map_or_else(String::new, |(row, _)| {
                format!(" JOIN hearth_row_{row} AS r{row} ON r{row}.ask = a.ask")
            });
            // What came later than the row's own time was only true by then if it says so. Where a row
            // was taken back nothing says since when.
            let held = if row.table.position(HELD).is_some() {
                format!(
                    " AND (h.recv_ts <= make_timestamp(a.at_us) OR (h.cells IS NOT NULL \
                     AND coalesce(CAST(h.cells->>'{HELD}' AS BIGINT), 0) <= a.at_us))"
                )
            } else {
                String::new()
            };
            let stored = row.own_field.as_deref().map_or_else(|| "h.key".to_owned(), entity_key);
            let newest = |register: &str, held: &str| {
                format!(
                    "SELECT a.ask, arg_max_null(h.cells, {PLACE}) AS cells, \
                     arg_max(h.log_index, {PLACE}) AS log_index \
                     FROM hearth_ask AS a{join} JOIN hearth.civil.register_history AS h \
                     ON h.register = {} AND {stored} = {key} WHERE h.recv_ts <= a.known{held}{cut} GROUP BY a.ask",
                    text(register)
                )
            };
            let mut found = newest(row.table.name, &held);
            if with_hindsight && is_dated(row.table) {
                let register = text(row.table.name);
                let versions =
                    format!("hearth.civil.register_history AS h WHERE register = {register}{cut}");
                let joined = format!(
                    "hearth_ask AS a{join} JOIN ({}) AS h ON {stored} = {key} WHERE h.recv_ts <= a.known",
                    earlier::values(&versions)
                );
                found = earlier::patched(&found, &earlier::patches(&joined));
            }
            if with_hindsight && row.table.name == "resident" {
                found = earlier::patched(&found, &birth_and_sex(&newest("resident", "")));
            }
            if row.table.name == "resident" {
                // A correction holds from the moment at which it was derived.
                found = format!(
                    "SELECT ask, CASE WHEN s.cells IS NULL OR c.cells IS NULL THEN s.cells \
                     ELSE json_merge_patch(s.cells, c.cells)::VARCHAR END AS cells, \
                     greatest(s.log_index, c.log_index) AS log_index FROM ({found}) AS s LEFT JOIN ({}) AS c USING (ask)",
                    newest(CORRECTION.name, " AND h.recv_ts <= make_timestamp(a.at_us)")
                );
            }
            if row.table.name == "subsidy" {
                // A key that `subsidy` does not have may be the id of a claim.
                found = format!(
                    "SELECT ask, coalesce(s.cells, c.cells) AS cells, greatest(s.log_index, c.log_index) AS log_index \
                     FROM ({found}) AS s FULL JOIN ({}) AS c USING (ask)",
                    newest(CLAIM.name, &held)
                );
            }
            let _ = write!(sql, ",\nhearth_row_{at} AS MATERIALIZED ({found})");
        }
    }

    pub(super) fn join(&self, sql: &mut String) {
        for at in 0..self.rows.len() {
            let _ = write!(sql, " LEFT JOIN hearth_row_{at} AS r{at} ON r{at}.ask = a.ask");
        }
    }

    /// Whether the registers know the entity.
    pub(super) fn any_found(&self) -> String {
        let found: Vec<String> =
            (0..self.rows.len()).map(|at| format!("r{at}.cells IS NOT NULL")).collect();
        if found.is_empty() { "false".to_owned() } else { format!("({})", found.join(" OR ")) }
    }

    /// The entries that the rows came with.
    pub(super) fn indexes(&self) -> String {
        let all: Vec<String> = (0..self.rows.len()).map(|at| format!("r{at}.log_index")).collect();
        if all.is_empty() { "NULL".to_owned() } else { all.join(", ") }
    }
}

/// Birth and sex hold for all time, so the newest version's count also before its date.
fn birth_and_sex(newest: &str) -> String {
    format!(
        "SELECT ask, json_merge_patch('{{}}', json_object('birth_ym', cells -> 'birth_ym', 'sex', cells -> 'sex')) \
         AS cells, log_index FROM ({newest}) WHERE coalesce(cells ->> 'birth_ym', cells ->> 'sex') IS NOT NULL"
    )
}

/// [`site::entity_key`] of the history's key `SUBJECT|ABOUT|FIELD|ITEM`; null for other fields.
fn entity_key(field: &str) -> String {
    let alone = text(&format!("|{}|{field}|", site::NOTHING));
    format!(
        "CASE WHEN contains(h.key, {alone}) THEN split_part(h.key, {alone}, 2) \
         WHEN contains(h.key, '|{field}|') THEN regexp_replace(h.key, '[|][a-z]+[|]{field}[|]', '/') END"
    )
}

/// [`site::linked_key`] of a row of values.
fn linked_key(row: usize) -> String {
    let number = format!("CAST({} AS DOUBLE)", cell(row, "number"));
    format!(
        "coalesce({}, if({number} = trunc({number}) AND abs({number}) < 1e15, TRY_CAST({number} AS BIGINT)::VARCHAR, NULL))",
        cell(row, "text")
    )
}

pub(super) fn cell(row: usize, column: &str) -> String {
    format!("(r{row}.cells->>{})", text(column))
}

fn cut_text(cell: &str) -> String {
    format!("left({cell}, {})", features::TEXT_CHARS_MAX)
}

/// The cell as a number, as `Transform::apply` has it.
pub(super) fn number(cell: &str, kind: ColumnType, transform: &Transform) -> String {
    match transform {
        Transform::Number | Transform::IsTrue => match kind {
            ColumnType::Bool => format!("CAST(CAST({cell} AS BOOLEAN) AS INTEGER)::DOUBLE"),
            ColumnType::Real => format!("CAST({cell} AS DOUBLE)"),
            _ => format!("CAST(CAST({cell} AS BIGINT) AS DOUBLE)"),
        },
        Transform::Length => format!("CAST(json_array_length({cell}) AS DOUBLE)"),
        Transform::Equals(want) => format!(
            "CASE WHEN {cell} IS NULL THEN NULL WHEN {cell} = {} THEN 1.0::DOUBLE ELSE 0.0::DOUBLE END",
            text(want)
        ),
        Transform::OneOf(words) => {
            let words: Vec<String> = words.iter().map(|word| text(&word.to_lowercase())).collect();
            format!(
                "CASE WHEN {cell} IS NULL THEN NULL WHEN lower({cell}) IN ({}) THEN 1.0::DOUBLE ELSE 0.0::DOUBLE END",
                words.join(", ")
            )
        }
        Transform::AnyOf(codes) => {
            let test = |code: &String| match code.strip_suffix('*') {
                Some(start) => format!("starts_with(code, {})", text(&start.to_ascii_lowercase())),
                None => format!("code = {}", text(&code.to_ascii_lowercase())),
            };
            let list = if kind == ColumnType::Texts {
                format!("json_extract_string({cell}, '$[*]')")
            } else {
                format!("[{cell}]")
            };
            let [upper, lower] = ['A'..='Z', 'a'..='z'].map(String::from_iter);
            format!(
                "CASE WHEN {cell} IS NOT NULL THEN CAST(len(list_filter(list_transform({list}, \
                 lambda it: translate(it, '{upper}', '{lower}')), lambda code: {})) > 0 AS DOUBLE) END",
                codes.0.iter().map(test).collect::<Vec<_>>().join(" OR ")
            )
        }
        Transform::Text => format!("CAST(nullif(length({}), 0) AS DOUBLE)", cut_text(cell)),
        Transform::YearsSince => years_since(cell, kind),
    }
}

/// Whole years from a day to the day of the row's time, as an age is counted. Of a text the parts are
/// compared, since a day that no month has, such as 02-30, is a day here too.
fn years_since(cell: &str, kind: ColumnType) -> String {
    let local = |us: &str| format!("make_timestamp({})", super::clock::Clock(0).local_us(us));
    let until = local("a.at_us");
    let (year, month, day, is_day) = match kind {
        ColumnType::Text => (
            format!("TRY_CAST({cell}[1:4] AS INTEGER)"),
            format!("TRY_CAST({cell}[6:7] AS INTEGER)"),
            format!("coalesce(TRY_CAST(nullif({cell}[9:10], '') AS INTEGER), 1)"),
            format!(
                "regexp_full_match({cell}, '[0-9]{{4}}-(0[1-9]|1[0-2])(-(0[1-9]|[12][0-9]|3[01]))?')"
            ),
        ),
        ColumnType::Date => {
            let date = format!("make_date(CAST({cell} AS INTEGER))");
            parts(&date, cell)
        }
        _ => parts(&local(&format!("CAST({cell} AS BIGINT)")), cell),
    };
    format!(
        "CASE WHEN {is_day} THEN CAST(year({until}) - {year} - CASE WHEN month({until}) < {month} \
         OR (month({until}) = {month} AND day({until}) < {day}) THEN 1 ELSE 0 END AS DOUBLE) END"
    )
}

fn parts(time: &str, cell: &str) -> (String, String, String, String) {
    (
        format!("year({time})"),
        format!("month({time})"),
        format!("day({time})"),
        format!("{cell} IS NOT NULL"),
    )
}
