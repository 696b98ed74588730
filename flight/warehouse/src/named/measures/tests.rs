use futures::executor::block_on;
use parking_lot::Mutex;

use super::*;
use crate::{Argument, Change, Parameter, Template, write_out};

/// Two streets of one name, by sex.
const ROWS: &str = "FROM (VALUES (DATE '2026-02-01', '1', 'Same', 'F', 3, 'ok', 0.5), \
     (DATE '2026-02-01', '2', 'Same', 'M', 4, 'ok', 0.25)) \
     AS t(period_start, region, region_name, sex, meals, meals_status, share)";

/// Keeps the arguments of each call, with computed ones as their values.
#[derive(Default)]
struct Meals(Mutex<Vec<String>>);

fn connection() -> duckdb::Connection {
    let connection = duckdb::Connection::open_in_memory().unwrap();
    connection.execute_batch("CREATE MACRO local_time(ts) AS make_timestamp(epoch_us(ts::TIMESTAMPTZ)) + to_hours(8)").unwrap();
    connection
}

#[macros::boxed]
impl Names for Meals {
    async fn query(
        &self,
        name: &str,
        arguments: Result<Vec<Argument>, Error>,
        _: Option<i64>,
    ) -> Result<Option<String>, Error> {
        if name != METRICS {
            return Ok(None);
        }
        for Argument { name, text, sql, is_computed } in arguments? {
            let text = if is_computed {
                let sql = format!("SELECT coalesce({sql}::VARCHAR, 'NULL')");
                connection().query_row(&sql, [], |row| row.get(0)).unwrap()
            } else {
                text
            };
            self.0.lock().push(format!("{name}={text}"));
        }
        Ok(Some(ROWS.to_owned()))
    }

    fn measure_table(&self, family: &str) -> Result<Option<Vec<MeasureColumn>>, Error> {
        let columns = [
            ("period", ColumnType::Date, ColumnRole::Period),
            ("street", ColumnType::Text, ColumnRole::Region("street")),
            ("street_name", ColumnType::Text, ColumnRole::RegionName("street")),
            ("community", ColumnType::Text, ColumnRole::Region("community")),
            ("sex", ColumnType::Text, ColumnRole::Dimension),
            ("meals", ColumnType::Int, ColumnRole::Measure { is_flow: true, is_ratio: false }),
            ("meals_status", ColumnType::Text, ColumnRole::Status),
            ("share", ColumnType::Real, ColumnRole::Measure { is_flow: false, is_ratio: true }),
        ];
        let columns = columns.map(|(name, kind, role)| MeasureColumn {
            name: name.to_owned(),
            kind,
            remark: String::new(),
            role,
        });
        Ok((family == "meals").then(|| columns.to_vec()))
    }

    async fn change(&self, _: &Change) -> Result<(), Error> {
        Ok(())
    }
}

/// The arguments of `metrics()`, and the number of rows that DuckDB makes of the statement.
fn asked(sql: &str) -> Result<(String, i64), String> {
    let names = Meals::default();
    let sql = block_on(write_out(sql, &names, "")).map_err(|error| error.to_string())?;
    let count = format!("SELECT count(*) FROM ({sql})");
    let rows = connection().query_row(&count, [], |row| row.get(0)).expect(&sql);
    Ok((names.0.into_inner().join(" "), rows))
}

#[test]
fn groups_and_filters_become_arguments() {
    for (sql, arguments, rows) in [
        (
            r#"SELECT DATE_TRUNC('MONTH', period) AS period, sex AS sex, sum(meals) AS "SUM(meals)"
               FROM metrics.meals WHERE period >= CAST('2026-02-01 00:00:00' AS TIMESTAMP)
               AND period < TIMESTAMP '2026-04-01 00:00:00' AND (street IN ('1'))
               GROUP BY DATE_TRUNC('MONTH', period), sex ORDER BY "SUM(meals)" DESC LIMIT 10000"#,
            "measures=meals by=sex period=month region=1 since=2026-02-01 until=2026-03-31",
            2,
        ),
        (
            "SELECT avg(m.share) FROM hearth.metrics.meals AS m WHERE NOT m.sex IN ('M', 'X') AND sex <> 'Y'",
            "measures=share filter=sex<>M|X;sex<>Y",
            1,
        ),
        (
            "SELECT metrics.meals.sex s, sum(share) FROM metrics.meals WHERE sex = 'F' OR sex LIKE 'X%' GROUP BY s",
            "measures=share by=sex",
            1,
        ),
        (
            "SELECT street_name, sum(share) FROM metrics.meals GROUP BY 1",
            "measures=share level=street",
            2,
        ),
        (
            "SELECT street, min(meals_status) FROM metrics.meals WHERE period BETWEEN '2026-01-31 08:00' \
             AND '2026-02-28 08:00' AND street = '2' GROUP BY ALL HAVING sum(share) > 0",
            "measures=meals,share level=street region=2 since=2026-02-01 until=2026-02-28",
            1,
        ),
        (
            "SELECT sum(meals) FROM metrics.meals WHERE period = TIMESTAMPTZ '2026-01-31 16:00:00+00'",
            "measures=meals since=2026-02-01 until=2026-02-01",
            1,
        ),
        (
            "SELECT DISTINCT sex AS v FROM metrics.meals LIMIT 10",
            "since=1900-01-01 measures=meals by=sex",
            2,
        ),
        (
            "SELECT street FROM metrics.meals WHERE sex = NULL AND period > NULL",
            "measures=meals level=street since=NULL",
            0,
        ),
        (
            "FROM (SELECT sum(share) FROM metrics.meals UNION ALL SELECT sum(share) FROM metrics.meals WHERE sex = 'F')",
            "measures=share measures=share filter=sex=F",
            2,
        ),
        (
            "SELECT sum(meals) FROM metrics.meals WHERE period < '2026-01-01'",
            "since=1900-01-01 measures=meals until=2025-12-31",
            1,
        ),
        ("SELECT * FROM metrics.meals LIMIT 0", "", 0),
        ("DESCRIBE metrics.meals", "", 8),
    ] {
        assert_eq!(asked(sql), Ok((arguments.to_owned(), rows)), "{sql}");
    }
}

#[test]
fn what_would_give_a_wrong_figure_is_refused() {
    for (list, rest, said) in [
        ("*", "", "rows only for groups"),
        ("count(*)", "", "choose a measure"),
        ("share", "", "write SUM(share)"),
        ("avg(meals)", "", "write SUM(meals)"),
        ("sum(share * 2)", "", "write SUM(share)"),
        ("sum(share)", "GROUP BY period", "set a time range"),
        ("sum(share)", "GROUP BY date_trunc('hour', period)", "time grain is one of"),
        ("sum(share)", "GROUP BY month(period)", "group by period"),
        ("sum(share)", "GROUP BY lower(sex)", "group by sex itself"),
        ("sex ISNULL, sum(share)", "GROUP BY 1", "group by sex itself"),
        ("sum(share)", "GROUP BY ROLLUP (sex)", "group by sex itself"),
        ("sum(share)", "GROUP BY street, community", "one level"),
        ("sum(share) FILTER (WHERE sex = 'F')", "", "if it is in GROUP BY"),
        ("sum(share)", "WHERE share > 0", "in HAVING"),
        ("sum(share)", "WHERE sex = 'F' AND true OR true", "compare sex with values"),
        ("sum(share)", "WHERE sex = 'F|M'", "add it to GROUP BY"),
        ("sum(share)", "WHERE street IN ('1', '2')", "one region"),
        ("sum(share)", "WHERE street = '1' AND community = '2'", "one region"),
        ("sum(share)", "WHERE period <> '2026-01-01'", "compare period itself"),
        ("sum(share)", "WHERE period > '2026-01-01' OR true", "compare period itself"),
        ("sum(share)", "WHERE year(period) = 2026", "compare period itself"),
        ("sum(share)", "JOIN t ON true", "alone"),
        ("sum(share)", "WHERE sex IN (SELECT 'F')", "alone"),
    ] {
        let sql = format!("SELECT {list} FROM metrics.meals {rest}");
        let why = asked(&sql).unwrap_err();
        assert!(why.starts_with("metrics.meals: ") && why.contains(said), "{sql}: {why}");
    }
}

#[test]
fn bound_values_are_filters_too() {
    let sql = "SELECT sum(meals) FROM metrics.meals WHERE sex = ? AND period >= ?";
    let template = Template::read(sql).unwrap().unwrap();
    let values = ["F", "2026-02-01"].map(|it| Parameter::from(schema::table::Cell::text(it)));
    let (arguments, _) = asked(&template.fill(&[values.to_vec()]).unwrap()).unwrap();
    assert_eq!(arguments, "measures=meals filter=sex=F since=2026-02-01");
    block_on(write_out(&template.stand_in(), &Meals::default(), "")).unwrap();
}

#[test]
fn garbage_is_rewritten_or_refused() {
    fn rewrite(input: &[u8]) -> fuzz::Said {
        let sql = fuzz::text(input)?;
        rewritten(sql, &crate::lexer::tokens(sql), &Meals::default())
            .map_err(|it| it.to_string())?;
        Ok(())
    }
    let example = "SELECT date_trunc('year', m.period) p, sum(meals) AS n FROM metrics.meals m WHERE period \
                   BETWEEN '2026-01-01' AND now() AND NOT (sex IN ('F', NULL)) GROUP BY p ORDER BY n LIMIT 5";
    fuzz::Target::new("tables of measures", rewrite).taking([example]).run();
}
