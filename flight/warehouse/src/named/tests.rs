use futures::executor::block_on;

use super::*;

struct Two;

#[macros::boxed]
impl Names for Two {
    async fn query(
        &self,
        name: &str,
        arguments: Result<Vec<Argument>, Error>,
        _: Option<i64>,
    ) -> Result<Option<String>, Error> {
        match name {
            "own.a" => Ok(Some("A".to_owned())),
            "own.b" => Ok(Some("FROM own.a".to_owned())),
            "own.c" => Ok(Some("WITH grid AS (FROM resident) FROM grid, tag".to_owned())),
            "own.round" => Ok(Some("FROM own.round".to_owned())),
            "own.q" => with_arguments("$x + $Y", Some(&arguments?)).map(Some),
            _ if name.starts_with("own.") => Err(Error::NotFound(format!("no {name}"))),
            _ => Ok(None),
        }
    }

    async fn change(&self, _: &Change) -> Result<(), Error> {
        Ok(())
    }
}

fn written(sql: &str) -> String {
    let written = block_on(write_out(sql, &Two, "own.new"));
    written.unwrap_or_else(|error| error.to_string()).replace('\n', "")
}

#[test]
fn a_name_is_written_out_where_a_table_stands() {
    for (sql, expected) in [
        ("FROM own.a", r#"FROM (A) AS "a""#),
        (r#"from "hearth"."own"."A" x join own.a as y on 1"#, "from (A) x join (A) as y on 1"),
        ("FROM t, own.b WHERE 1", r#"FROM t, (FROM (A) AS "a") AS "b" WHERE 1"#),
        ("DESCRIBE own.a", r#"DESCRIBE FROM (A) AS "a""#),
        ("FROM own.a AS OF '2026-01-01'", r#"FROM (A) AS "a" AS OF '2026-01-01'"#),
        ("FROM own.q(x := -1.5, y => ['it''s', ')']) q", "FROM ((-1.5) +  ['it''s', ')'] ) q"),
        (
            "SELECT hearth.own.a.x FROM (own.a JOIN t USING (x))",
            r#"SELECT a.x FROM ((A) AS "a" JOIN t USING (x))"#,
        ),
        (
            "SHOW own.c",
            r#"SHOW FROM (WITH grid AS (FROM civil.resident) FROM grid, civil.tag) AS "c""#,
        ),
        ("FROM own.q(x := f(1, 2)/**/- 3, y := 1) q", "FROM (((f(1, 2) - 3)) + (1)) q"),
        ("FROM own.q(x = DATE '2026-01-31', y = null) q", "FROM ((DATE '2026-01-31') + (null)) q"),
    ] {
        assert_eq!(written(sql), expected);
    }
    for sql in [
        "SELECT 1, own.a, 'FROM own.a' FROM t own ORDER BY 1, own.a -- FROM own.a",
        "SELECT extract(year FROM own.a), trim('x' FROM own.a) FROM civil.t own",
        "SELECT 1 IS NOT DISTINCT FROM own.a, own.a, own.from, own.a FROM t own, (VALUES (own.a), (own.a))",
        "FROM t own JOIN u ON (own.a = 1) SELECT own.a, own.a /* /* */ FROM own.a */",
        "FROM civil.f(1, (2))",
    ] {
        assert_eq!(written(sql), sql);
    }
    assert!(listed::catalogue_views("FROM system.information_schema.tables t").contains("tables"));
}

#[test]
fn what_cannot_be_written_out_is_refused() {
    for (sql, said) in [
        ("FROM own.d", "no own.d"),
        ("FROM own.new", "would rest on itself"),
        ("FROM own.round", "16 deep"),
        ("FROM own.q(x := 1)", "wants a value for y"),
        ("FROM own.q(x := 1, y := 2, z := 3)", "no parameter z"),
        ("FROM own.q(1, 2)", "values by name"),
        ("FROM own.q(x := ?, y := 1)", "argument x has no value"),
        ("FROM own.q(x := 1, X := 2)", "x is given twice"),
        ("FROM own.q(x := 1", "values by name"),
    ] {
        assert!(written(sql).contains(said), "{sql}: {}", written(sql));
    }
}

#[test]
fn changes_are_read_as_dbt_writes_them() {
    let read = |sql| Change::read(sql).unwrap();
    let Some(Change::Keep(view)) =
        read(r#"/* dbt */ create view "hearth"."marts"."a__dbt_tmp" as (select 1); "#)
    else {
        panic!("it is a view");
    };
    assert_eq!(
        (&*view.name, &*view.text, view.if_there),
        ("marts.a__dbt_tmp", "(select 1)", IfThere::Refuse)
    );
    let Some(Change::Keep(report)) =
        read("CREATE OR REPLACE PRIVATE REPORT r SCHEDULE 'mon 7:00' AS 'id=''r'' '")
    else {
        panic!("it is a report");
    };
    assert!(report.is_report && report.is_private && report.if_there == IfThere::Replace);
    assert_eq!((&*report.name, &*report.text), ("own.r", "id='r' "));
    assert!(!view.is_materialized);
    let kept = read("CREATE PRIVATE MATERIALIZED VIEW IF NOT EXISTS m AS FROM meal");
    assert!(matches!(kept, Some(Change::Keep(it)) if it.is_materialized && it.text == "FROM meal"));
    assert_eq!(read("drop materialized view m"), read("drop view m"));
    let (name, to) = ("marts.a".to_owned(), "marts.b".to_owned());
    assert_eq!(
        read("alter view marts.a rename to \"b\""),
        Some(Change::Rename { name: name.clone(), to })
    );
    assert_eq!(
        read("drop view if exists marts.a cascade"),
        Some(Change::Drop { name, if_there: true })
    );
    assert_eq!(read("create schema if not exists marts"), Some(Change::Nothing));
    assert_eq!((read("select 1"), read("drop table t")), (None, None));
    for sql in ["create view", "create view a", "drop view a; drop view b", "create report r as 1"]
    {
        assert!(Change::read(sql).is_err(), "{sql}");
    }
}

fn named(input: &[u8]) -> fuzz::Said {
    let sql = fuzz::text(input)?;
    Change::read(sql).map_err(|error| error.to_string())?;
    if let Some(template) = Template::read(sql).map_err(|error| error.to_string())? {
        assert!(template.stand_in().contains("NULL"));
    }
    block_on(write_out(sql, &Two, "")).map_err(|error| error.to_string())?;
    Ok(())
}

#[test]
fn garbage_is_written_out_or_refused() {
    let examples = [
        "FROM t, own.b JOIN own.q(x := -1.5, y => ['a', DATE '2026-01-31']) q, information_schema.tables",
        "CREATE OR REPLACE PRIVATE REPORT hearth.own.r SCHEDULE 'mon 7:00' AS 'x'",
        "ALTER VIEW a RENAME TO b",
        "FROM metrics([?, 'a'], until := $2 - 1) WHERE x > $y AS OF '2026-01-01'",
    ];
    fuzz::Target::new("names in SQL", named).taking(examples).run();
}

#[test]
fn only_the_tables_that_a_where_lets_pass_are_described() {
    let wanted = |sql: &str| {
        let table = |(schema, name): (&str, &str)| listed::Listed {
            schema: schema.to_owned(),
            name: name.to_owned(),
            remark: String::new(),
        };
        let mut tables = [("own", "a"), ("own", "b"), ("planning", "c")].map(table).to_vec();
        listed::retain_wanted(
            &sql.replace('@', "information_schema.columns"),
            "columns",
            &mut tables,
        );
        tables.into_iter().map(|it| it.name).collect::<String>()
    };
    for (sql, names) in [
        ("FROM @ WHERE table_name = 'a'", "a"),
        ("FROM @ AS c WHERE table_schema = 'own' AND table_name IN ('b', 'c') ORDER BY 1", "b"),
        ("FROM (FROM @ c WHERE table_name = 'c') WHERE true OR false", "c"),
        ("FROM @", "abc"),
        ("FROM @ WHERE table_name <> 'a'", "abc"),
        ("FROM @ WHERE table_name = 'a' OR table_name = 'b'", "abc"),
        ("FROM @ WHERE table_name = 'A' COLLATE NOCASE", "abc"),
        ("FROM @ WHERE table_name = 'a' UNION FROM @", "abc"),
        ("FROM t FULL JOIN @ USING (table_name) WHERE table_name = 'a'", "abc"),
    ] {
        assert_eq!(wanted(sql), names, "{sql}");
    }
}
