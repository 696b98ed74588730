//! Rows that an entity has several of, in SQL: the newest, each as it stood when it was known, and what an
//! aggregate makes of them. Each says itself when it happened, so it does not matter when it came.

use std::fmt::Write as _;

use features::{
    Aggregate, ColumnCondition, RowSelection, RowsColumn, Transform, Window, reads_numbers,
};
use schema::calendar::DAY_US;
use schema::table::{ColumnType, Table};
use schema::{EntityKind, civil, derived};

use super::{
    registers::{self, PLACE, Registers, number},
    sql::Made,
    text,
    windows::{Packed, start_of, units},
};

/// What one feature reads of each row, and makes of all.
struct Read {
    /// The cell in millionths, empty where the row does not count.
    micros: String,
    window: Option<Window>,
    made: &'static str,
}

/// The features that read the same rows.
struct Group {
    selection: RowSelection,
    /// The register row that `via` ends in, and the owner's key in it.
    via: Option<(usize, String)>,
    reads: Vec<Read>,
}

/// The tables that a view reads so.
pub(super) struct Chronicles {
    entity: EntityKind,
    all: Vec<Group>,
}

impl Chronicles {
    pub(super) fn of(entity: EntityKind) -> Self {
        Self { entity, all: Vec::new() }
    }

    pub(super) fn make(
        &mut self,
        of: &RowsColumn,
        aggregate: Aggregate,
        window: Option<Window>,
        registers: &mut Registers,
    ) -> Made {
        let Some(selection) = of.selection(self.entity) else {
            return Made { value: "CAST(NULL AS DOUBLE)".to_owned(), event_us: "0".to_owned() };
        };
        let at =
            self.all.iter().position(|known| known.selection == selection).unwrap_or_else(|| {
                let end = selection.via.as_ref().and_then(|path| registers.follow(path));
                let via = end.map(|(row, column)| (row, registers::cell(row, column.name)));
                self.all.push(Group { selection, via, reads: Vec::new() });
                self.all.len() - 1
            });
        let Group { via, reads, .. } = &mut self.all[at];
        let column = |what: &str| format!("c{at}.{what}{}", reads.len());
        let (made, count, newest) = (column("made"), column("count"), column("newest"));
        let (base, value) = match aggregate {
            Aggregate::Count => ("count", format!("CAST(coalesce({made}, 0) AS DOUBLE)")),
            Aggregate::Sum => ("sum", units(&format!("coalesce({made}, 0)"))),
            Aggregate::Mean => {
                ("sum", format!("{} / CAST(nullif({count}, 0) AS DOUBLE)", units(&made)))
            }
            Aggregate::Min => ("min", units(&made)),
            Aggregate::Max => ("max", units(&made)),
            Aggregate::Last => ("last", Packed::value_of(&made)),
            Aggregate::Percentile(percent) => ("list", percentile(&made, percent)),
            // The only one that is left: a view with another one is refused.
            _ => ("count", format!("CAST(a.at_us - {newest} AS DOUBLE) / 1e6")),
        };
        let cell = cell(of.column().name);
        let micros = if reads_numbers(aggregate) {
            let number = number(&cell, of.column().kind, &Transform::Number);
            format!("TRY_CAST({number} * 1e6 AS BIGINT)")
        } else {
            format!("CASE WHEN {cell} IS NOT NULL THEN 0 END")
        };
        reads.push(Read { micros, window: of.window(window), made: base });
        // Where the owner is unknown, so is the number of its rows.
        let value = match via {
            Some((_, owner)) => format!("CASE WHEN {owner} <> '' THEN {value} END"),
            None => value,
        };
        Made { value, event_us: format!("coalesce({newest}, 0)") }
    }

    /// A query of the entity's own rows: the row of the list, the row's time, then these expressions over `cells`.
    pub(super) fn select(&mut self, of: &RowsColumn, cells: &[String]) -> Option<String> {
        let read = |cell: &String| Read { micros: cell.clone(), window: None, made: "count" };
        let (at, reads) = (self.all.len(), cells.iter().map(read).collect());
        self.all.push(Group { selection: of.selection(self.entity)?, via: None, reads });
        let columns: Vec<_> = (0..cells.len()).map(|read| format!("cell{read}")).collect();
        Some(format!("SELECT ask, us, {} FROM hearth_rows_{at}", columns.join(", ")))
    }

    /// Adds of each table `hearth_rows`, the newest rows of each row of the list, and `hearth_told`, what is
    /// made of them.
    pub(super) fn write(&self, sql: &mut String, through: Option<u64>) {
        for (at, group) in self.all.iter().enumerate() {
            group.write_owners(sql, at);
            group.write_versions(sql, at, through);
            group.write_rows(sql, at);
            let reads = &group.reads;
            let _ = write!(
                sql,
                ",\nhearth_told_{at} AS MATERIALIZED (SELECT ask, max(log_index) AS log_index"
            );
            for (read, Read { made, .. }) in reads.iter().enumerate() {
                let micros = format!("micros{read}");
                let made = match *made {
                    "last" => format!("max({})", Packed::of("us", &micros)),
                    made => format!("{made}({micros})"),
                };
                let _ = write!(
                    sql,
                    ",\n {made} AS made{read}, count({micros}) AS count{read}, \
                     max(us) FILTER ({micros} IS NOT NULL) AS newest{read}"
                );
            }
            sql.push_str(" FROM (SELECT ask, us, log_index");
            for (read, Read { window, .. }) in reads.iter().enumerate() {
                let start = window.map_or_else(|| "0".to_owned(), |it| start_of(it, "at_us"));
                let _ =
                    write!(sql, ",\n CASE WHEN us >= {start} THEN cell{read} END AS micros{read}");
            }
            let _ = write!(sql, " FROM hearth_rows_{at}) GROUP BY ask)");
        }
    }

    pub(super) fn join(&self, sql: &mut String) {
        for at in 0..self.all.len() {
            let _ = write!(sql, " LEFT JOIN hearth_told_{at} AS c{at} ON c{at}.ask = a.ask");
        }
    }

    /// The entries that the rows came with, behind others.
    pub(super) fn indexes(&self) -> String {
        (0..self.all.len()).fold(String::new(), |mut sql, at| {
            let _ = write!(sql, ", c{at}.log_index");
            sql
        })
    }
}

impl Group {
    fn table(&self) -> &'static Table {
        &civil::TABLES[self.selection.chronicle.table]
    }

    /// Adds `hearth_owner`: for each row of the list, whose rows are read and up to which time.
    fn write_owners(&self, sql: &mut String, at: usize) {
        let (owner, mut joins) = match &self.via {
            Some((row, key)) => {
                (key.as_str(), format!(" JOIN hearth_row_{row} AS r{row} USING (ask)"))
            }
            None => ("a.entity", String::new()),
        };
        // A home has one such row, which holds from the moment at which it was derived.
        let is_derived = self.table().name == "monitoring_pause";
        let known = if is_derived { "least(a.known, make_timestamp(a.at_us))" } else { "a.known" };
        let mut until = "a.at_us";
        if self.selection.only_earlier {
            let own = time_us(self.table(), self.selection.chronicle.time);
            let _ = write!(
                joins,
                " JOIN (SELECT ask, {own} AS us FROM hearth_row_0) AS own USING (ask)"
            );
            until = "CASE WHEN own.us BETWEEN 1 AND a.at_us THEN own.us - 1 ELSE a.at_us END";
        }
        let _ = write!(
            sql,
            ",\nhearth_owner_{at} AS MATERIALIZED (SELECT a.ask, a.at_us, {known} AS known, {owner} AS owner, \
             {until} AS until_us FROM hearth_ask AS a{joins})"
        );
    }

    /// Adds `hearth_version`: every matching version of the owners' rows, numbered by time for each owner (`n`).
    /// A version is stable if it stood at every known-at time of the list; `stable_n` counts those.
    fn write_versions(&self, sql: &mut String, at: usize, through: Option<u64>) {
        let (table, chronicle) = (self.table(), self.selection.chronicle);
        let cut = through.map_or_else(String::new, |last| format!(" AND h.log_index <= {last}"));
        let register = text(if table.name == "alert" { derived::CASE.name } else { table.name });
        let (owner, us) =
            (cell(table.columns[chronicle.owner].name), time_us(table, chronicle.time));
        let mut cells = String::new();
        for (read, Read { micros, .. }) in self.reads.iter().enumerate() {
            let _ = write!(cells, ", {micros} AS cell{read}");
        }
        let conditions = self.selection.filter.conditions().iter();
        let matches: String = conditions.map(|each| and_condition(table, each)).collect();
        // A row may have been somebody else's before, or be by now: all that was said of it is looked at.
        let _ = write!(
            sql,
            ",\nhearth_stood_{at} AS MATERIALIZED (SELECT *, \
             lead(recv_ts) OVER (PARTITION BY key ORDER BY place) AS replaced_ts FROM \
             (SELECT key, log_index, recv_ts, {PLACE} AS place, {owner} AS owner, {us} AS us, \
             (true{matches}) AS is_match{cells} FROM hearth.civil.register_history AS h \
             WHERE register = {register}{cut} AND key IN (SELECT key FROM hearth.civil.register_history \
             WHERE register = {register} AND {owner} IN (SELECT owner FROM hearth_owner_{at})))),\n\
             hearth_version_{at} AS MATERIALIZED (SELECT *, row_number() OVER by_time AS n, \
             count(nullif(is_stable, false)) OVER by_time AS stable_n FROM \
             (SELECT s.*, recv_ts <= k.earliest AND coalesce(replaced_ts > k.latest, true) AS is_stable \
             FROM hearth_stood_{at} AS s, (SELECT min(known) AS earliest, max(known) AS latest FROM hearth_ask) AS k \
             WHERE is_match AND us > 0 AND owner <> '') \
             WINDOW by_time AS (PARTITION BY owner ORDER BY us, key, place ROWS UNBOUNDED PRECEDING))"
        );
    }

    /// Adds `hearth_rows`. The search goes back only until enough stable versions are passed, so that each of a
    /// provider's thousands of records is not joined with all the others.
    fn write_rows(&self, sql: &mut String, at: usize) {
        let limit = self.selection.limit;
        let _ = write!(
            sql,
            ",\nhearth_newest_{at} AS MATERIALIZED (SELECT o.*, e.n, e.stable_n FROM hearth_owner_{at} AS o \
             ASOF JOIN (SELECT owner, us, max(n) AS n, max(stable_n) AS stable_n FROM hearth_version_{at} \
             GROUP BY owner, us) AS e ON e.owner = o.owner AND o.until_us >= e.us),\n\
             hearth_rows_{at} AS (SELECT c.ask, c.at_us, v.* FROM \
             (SELECT e.ask, e.at_us, e.known, e.owner, unnest(generate_series(coalesce(f.n, 1), e.n)) AS n \
             FROM hearth_newest_{at} AS e LEFT JOIN (FROM hearth_version_{at} WHERE is_stable) AS f \
             ON f.owner = e.owner AND f.stable_n = e.stable_n - {limit} + 1) AS c \
             JOIN hearth_version_{at} AS v ON v.owner = c.owner AND v.n = c.n \
             WHERE v.recv_ts <= c.known AND coalesce(v.replaced_ts > c.known, true) \
             QUALIFY row_number() OVER (PARTITION BY c.ask ORDER BY v.n DESC) <= {limit})"
        );
    }
}

/// One condition of a `where`, as `RowFilter::matches` has it.
fn and_condition(table: &Table, condition: &ColumnCondition) -> String {
    let column = &table.columns[condition.column];
    let equals = |(transform, want): &(Transform, f64)| {
        format!("{} = {want:e}", number(&cell(column.name), column.kind, transform))
    };
    format!(" AND ({})", condition.any_of.iter().map(equals).collect::<Vec<_>>().join(" OR "))
}

fn cell(column: &str) -> String {
    format!("(cells->>{})", text(column))
}

/// When a row happened, as `Chronicle::time_us` has it; what is too late for the type is empty.
fn time_us(table: &Table, column: usize) -> String {
    let column = &table.columns[column];
    let cell = cell(column.name);
    match column.kind {
        ColumnType::Date => {
            format!("TRY_CAST(CAST({cell} AS HUGEINT) * {DAY_US} AS BIGINT)")
        }
        ColumnType::Text => format!(
            "CASE WHEN regexp_full_match({cell}, '[0-9]{{4}}-(0[1-9]|1[0-2])') \
             THEN epoch_us(TRY_CAST({cell} || '-01' AS TIMESTAMP)) END"
        ),
        _ => format!("CAST({cell} AS BIGINT)"),
    }
}

/// Interpolates between the two nearest ranks of a list of millionths.
fn percentile(list: &str, percent: u8) -> String {
    let position = format!("(greatest(list_count({list}) - 1, 0) * {percent})");
    let nearest = format!(
        "list_select(list_sort({list}), [{position} // 100 + 1, ({position} + 99) // 100 + 1])"
    );
    let weighted = format!(
        "list_transform({nearest}, lambda x, nth: x::HUGEINT * if(nth = 1, 100 - {position} % 100, {position} % 100))"
    );
    format!("{} / 100", units(&format!("list_sum({weighted})")))
}
