//! Questions by chance: most of them may fail on some row, in every place where an expression stands.

use schema::civil;
use schema::table::{ColumnType, Table};

use fuzz::Chance;

/// Functions that callers with a part of the data may call.
const FUNCTIONS: &str = include_str!("../../../src/database/scoped/functions.txt");
const VIEWS: [&str; 10] = [
    "v_portrait_head",
    "v_tags_active",
    "v_timeline",
    "v_indicators",
    "v_next_actions",
    "v_wearer",
    "v_explain",
    "v_alert_steps",
    "v_outbox",
    "v_roster",
];

/// One table of a question and what it is called there.
struct Source {
    table: &'static Table,
    name: &'static str,
}

pub(crate) struct Asker {
    pub(crate) dice: Chance,
}

impl Asker {
    /// A statement. Some are wrong; what is said of them has to be the same, too.
    pub(crate) fn question(&mut self) -> String {
        match self.dice.below(12) {
            0 => format!("SELECT * FROM {}", *self.dice.one(&VIEWS)),
            1 => {
                let view = *self.dice.one(&VIEWS);
                format!("SELECT count(*), max(hash(v)::VARCHAR) FROM {view} AS v")
            }
            2 => self.any_function(),
            3 => self.about_descriptions(),
            _ => self.select(),
        }
    }

    fn select(&mut self) -> String {
        let a = Source { table: self.table(), name: "a" };
        let b = Source { table: self.table(), name: "b" };
        let (from_a, from_b) = (self.named(a.table), self.named(b.table));
        let first = self.text(&[&a], 1);
        let fails = self.truth(&[&a], 2);
        let both = self.truth(&[&a, &b], 1);
        let number = self.number(&[&a], 2);
        let order = self.text(&[&a], 2);
        match self.dice.below(12) {
            0 => format!("SELECT {first} AS x FROM {from_a} AS a WHERE {fails}"),
            1 => format!("SELECT count(*) AS n, sum({number}) AS s FROM {from_a} AS a"),
            2 => format!("SELECT a.*, {number} AS x FROM {from_a} AS a ORDER BY {order} LIMIT 4"),
            3 => {
                format!("SELECT {first} AS x, b.* FROM {from_a} AS a JOIN {from_b} AS b ON {both}")
            }
            4 => format!("SELECT count(*) FILTER ({fails}), min({first}) FROM {from_a} AS a"),
            5 => format!(
                "SELECT {first} AS x, row_number() OVER (ORDER BY {order}, {number}) FROM {from_a} AS a"
            ),
            6 => format!(
                "SELECT {first} AS x, count(*) FROM {from_a} AS a GROUP BY ALL HAVING max({number}) > 0"
            ),
            7 => format!(
                "SELECT count(*) FROM {from_a} AS a WHERE EXISTS (FROM {from_b} AS b WHERE {both})"
            ),
            8 => format!(
                "SELECT list_transform([{number}], lambda x: x + {number}) FROM {from_a} AS a"
            ),
            9 => format!(
                "WITH w AS (SELECT {number} AS n FROM {from_a} AS a) SELECT n FROM w WHERE n > (SELECT count(*) FROM {from_b})"
            ),
            // What is asked of nothing is asked all the same where a plan thinks that there are rows.
            10 => format!(
                "SELECT error('said') FROM range(1), {from_a} AS a WHERE {}",
                self.bound(&a)
            ),
            _ => format!(
                "SELECT {first} AS x FROM {from_a} AS a UNION SELECT {order} FROM {from_a} AS a"
            ),
        }
    }

    fn table(&mut self) -> &'static Table {
        // Those who matter most come up more often.
        const OFTEN: [&str; 5] = ["resident", "household", "health_summary", "alert", "subsidy"];
        let all: Vec<&Table> =
            civil::TABLES.iter().filter(|each| each.name != "query_log").collect();
        if self.dice.below(2) == 0 {
            let name = *self.dice.one(&OFTEN);
            return civil::table(name).unwrap();
        }
        all[self.dice.below(all.len())]
    }

    fn named(&mut self, table: &Table) -> String {
        let schema = *self.dice.one(&["", "civil.", "hearth.civil.", "Hearth.\"civil\"."]);
        format!("{schema}{}", table.name)
    }

    fn column(&mut self, sources: &[&Source], kinds: &[ColumnType]) -> Option<String> {
        let source = sources[self.dice.below(sources.len())];
        let fit = source.table.columns.iter().filter(|column| kinds.contains(&column.kind));
        let fit: Vec<&str> = fit.map(|column| column.name).collect();
        (!fit.is_empty()).then(|| format!("{}.\"{}\"", source.name, *self.dice.one(&fit)))
    }

    fn bound(&mut self, source: &Source) -> String {
        let sign = *self.dice.one(&["<", ">", "=", ">="]);
        let limit = *self.dice.one(&["-8", "0", "3", "299", "9223372036854775806"]);
        match self.column(&[source], &[ColumnType::Int, ColumnType::Real]) {
            Some(column) => format!("{column} {sign} {limit}"),
            None => "true".to_owned(),
        }
    }

    fn number(&mut self, sources: &[&Source], depth: usize) -> String {
        if depth == 0 || self.dice.below(4) == 0 {
            let column = self.column(sources, &[ColumnType::Int, ColumnType::Real]);
            return column.unwrap_or_else(|| "3".to_owned());
        }
        let (one, text) = (self.number(sources, depth - 1), self.text(sources, depth - 1));
        let forms = [
            format!("({one} + 9223372036854775807)"),
            format!("({one})::TINYINT"),
            format!("({text})::INTEGER"),
            format!("sqrt({one} - 1)"),
            format!("ln({one})"),
            format!("length({text})"),
            format!("(7 // ({one} - 3))"),
            format!("factorial(({one})::INTEGER)"),
            format!("date_part({text}, TIMESTAMP '2026-01-02')"),
            format!("hamming({text}, {text})"),
            format!("list_aggregate([{one}, 1], 'sum')"),
            format!("CASE WHEN {one} > 1 THEN ({text})::DOUBLE ELSE {one} END"),
        ];
        forms[self.dice.below(forms.len())].clone()
    }

    fn text(&mut self, sources: &[&Source], depth: usize) -> String {
        if depth == 0 || self.dice.below(4) == 0 {
            let column = self.column(sources, &[ColumnType::Text]);
            return column.unwrap_or_else(|| "'x'".to_owned());
        }
        let (one, number) = (self.text(sources, depth - 1), self.number(sources, depth - 1));
        let forms = [
            format!("regexp_replace('abc', {one}, 'x')"),
            format!("regexp_extract({one}, {one})"),
            format!("error({one})"),
            format!("(({one})::DATE)::VARCHAR"),
            format!("to_base(({number})::BIGINT, 16)"),
            format!("bar({number}, 0, 10, 5)"),
            format!("json_extract_string({one}, '$.a')"),
            format!("chr(({number})::INTEGER)"),
            format!("strftime(DATE '2026-01-02', {one})"),
            format!("upper({one})"),
            format!("decode(unhex({one}))"),
            format!("printf({one}, {number})"),
        ];
        forms[self.dice.below(forms.len())].clone()
    }

    fn truth(&mut self, sources: &[&Source], depth: usize) -> String {
        let (one, two) = (self.text(sources, depth - 1), self.text(sources, depth - 1));
        let number = self.number(sources, depth);
        let forms = [
            format!("regexp_matches({one}, {two})"),
            format!("{one} LIKE {two} ESCAPE '\\'"),
            format!("{one} = {two}"),
            format!("{number} > 1"),
            format!("({one})::BOOLEAN"),
            format!("{one} SIMILAR TO {two}"),
            format!("list_contains([{one}], {two}) AND {number} IS NOT NULL"),
            format!("{one} < 'm' OR {number} = 0"),
            format!("try({number}) > 0 AND {one} >= ''"),
        ];
        forms[self.dice.below(forms.len())].clone()
    }

    /// Any function that may be called, with arguments that it may not take.
    fn any_function(&mut self) -> String {
        let names = FUNCTIONS.lines().filter(|line| !line.starts_with("# "));
        let is_word = |name: &&str| name.chars().all(|each| each.is_alphanumeric() || each == '_');
        // What takes another moment, or another number, every time.
        let is_steady = |name: &&str| {
            ![
                "random",
                "uuid",
                "now",
                "current",
                "get_current",
                "ago",
                "today",
                "age",
                "reservoir",
                "approx",
            ]
            .iter()
            .any(|start| name.starts_with(start) || name.contains("random"))
        };
        let names: Vec<&str> =
            names.flat_map(str::split_whitespace).filter(is_word).filter(is_steady).collect();
        let name = *self.dice.one(&names);
        let source = Source { table: self.table(), name: "a" };
        let all = [
            ColumnType::Text,
            ColumnType::Int,
            ColumnType::Time,
            ColumnType::Texts,
            ColumnType::Real,
            ColumnType::Date,
        ];
        let count = 1 + self.dice.below(3);
        let arguments = (0..count).filter_map(|_| {
            let kind = *self.dice.one(&all);
            self.column(&[&source], &[kind])
        });
        let arguments: Vec<String> = arguments.collect();
        let (call, from) = (format!("{name}({})", arguments.join(", ")), self.named(source.table));
        if self.dice.below(2) == 0 {
            format!("SELECT {call} AS x FROM {from} AS a")
        } else {
            format!("SELECT count(*) FROM {from} AS a WHERE {call} IS NOT NULL")
        }
    }

    fn about_descriptions(&mut self) -> String {
        let table = self.table().name;
        match self.dice.below(8) {
            0 => format!("SUMMARIZE {table}"),
            1 => format!("DESCRIBE {table}"),
            2 => format!(
                "SELECT * EXCLUDE (database_oid, schema_oid, table_oid) FROM duckdb_tables() WHERE table_name = '{table}'"
            ),
            3 => format!("SELECT stats(log_index) FROM {table}"),
            4 => format!("EXPLAIN FROM {table}"),
            5 => format!("SELECT rowid FROM {table}"),
            6 => format!("FROM pragma_storage_info('{table}')"),
            _ => format!("SELECT json_serialize_plan('FROM {table}')"),
        }
    }
}
