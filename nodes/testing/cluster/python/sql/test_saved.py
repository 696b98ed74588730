"""Views, questions and reports that analysts keep; statements and parameters that tools send."""

import datetime
import json

import pyarrow
import pytest
from adbc_driver_manager import Error
from command_results import REFUSED, done, fails
from conftest import connect

REPORT = """
id = "by-sex"
title = { zh = "性别", en = "By sex" }
question = { zh = "各有多少？", en = "How many of each?" }
domain = "population"
sql = "SELECT sex, count(*) AS people FROM saved.born WHERE year < $before GROUP BY sex ORDER BY sex"
parameters = [{ name = "before", type = "int", default = "1960", help = { zh = "年", en = "year" } }]
columns = [{ name = "sex", title = { zh = "性别", en = "Sex" } }, { name = "people", title = { zh = "人", en = "People" } }]
"""


@pytest.fixture(scope="module")
def on(cluster, district):
    """Asks the node with that number, which has heard of all that was done before."""
    def rows(node, query, parameters=None):
        with connect(cluster.flight[node], {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
            cursor.execute(query, parameters)
            return cursor.fetchall()
    return rows


def test_a_view_is_kept_by_all_nodes_with_its_versions(on):
    old = "SELECT resident_key FROM resident WHERE birth_ym < '1950' -- the oldest"
    on(0, f"CREATE VIEW old AS {old}")
    assert sorted(on(1, "FROM own.old")) == sorted(on(1, old)) != []
    with pytest.raises(Error, match="there already"):
        on(2, "CREATE VIEW own.old AS SELECT 1")
    on(2, "CREATE VIEW own.older AS SELECT count(*) AS n FROM own.old")
    on(2, "CREATE OR REPLACE VIEW own.old AS SELECT 'r' AS resident_key")
    assert on(0, "SELECT older.n FROM own.older") == [(1,)]
    assert on(0, "SELECT version, step FROM saved_query WHERE name = 'own.old' ORDER BY seq") == [(1, "pushed"), (2, "pushed")]
    assert on(1, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'own' ORDER BY 1") == [
        ("old",), ("older",)]
    for query, said in [
        ("CREATE OR REPLACE VIEW own.old AS FROM own.older", "rest on itself"),
        ("CREATE VIEW a AS SELECT nothing FROM resident", "nothing"),
        ("CREATE VIEW a AS FROM read_csv('a.csv')", "read_csv"),
        ("CREATE VIEW a AS SELECT 1) x, (SELECT 2", "syntax error"),
        ("CREATE VIEW civil.resident AS SELECT 1", "take another"),
        ("FROM own.olde", "did you mean own.old"),
    ]:
        with pytest.raises(Error, match=said):
            on(0, query)
    for name in ("old", "older"):
        on(1, f"DROP VIEW own.{name}")
    with pytest.raises(Error, match="there is no view"):
        on(2, "FROM own.old")


def test_a_statement_that_was_prepared_reads_the_view_of_today(cluster, on):
    on(0, "CREATE VIEW moving.one AS SELECT 1 AS n")
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        for version in (1, 2):
            cursor.execute("SELECT n + ? FROM moving.one", (10,))
            assert cursor.fetchall() == [(10 + version,)]
            on(0, "CREATE OR REPLACE VIEW moving.one AS SELECT 2 AS n")
        found = connection.adbc_get_objects(db_schema_filter="moving").read_all().to_pylist()
    assert [table["table_name"] for table in found[0]["catalog_db_schemas"][0]["db_schema_tables"]] == ["one"]


def test_a_question_takes_arguments_and_a_report_is_drawn(on, run, tmp_path):
    on(0, "CREATE VIEW saved.born AS SELECT sex, left(birth_ym, 4)::INT AS year FROM resident")
    on(0, "CREATE VIEW saved.how_many AS SELECT count(*) FROM saved.born WHERE sex = $sex AND year < $before")
    women = on(1, "SELECT count(*) FROM resident WHERE sex = 'F' AND birth_ym < '1960'")
    assert on(1, "FROM saved.how_many(sex := 'F', before := 1960)") == women
    assert on(1, "FROM saved.how_many(sex := 'F'' OR true --', before := 1960)") == [(0,)]
    assert on(1, "WITH resident AS (SELECT 1) FROM saved.how_many(sex := 'F', before := 1960)") == women
    on(0, "CREATE VIEW saved.few AS PIVOT (SELECT sex FROM saved.born WHERE sex IN $sexes AND year < 1960) ON sex")
    assert on(1, "SELECT saved.few.F FROM saved.few(sexes := ['F', 'X'])") == women
    file = tmp_path / "by-sex.toml"
    file.write_text("\ufeff" + REPORT, encoding="utf-8")
    assert "no schedule" in fails(run("report", "push", file, "--schedule", "hourly"), REFUSED)
    assert "own.by_sex is kept" in done(run("report", "push", file, "--schedule", "mon 07:00"))
    assert on(2, "SELECT people FROM own.by_sex WHERE sex = 'F'") == women
    assert on(0, "SELECT schedule FROM planning.catalogue WHERE name = 'own.by_sex'") == [("mon 07:00",)]
    page = done(run("report", "render", "own.by_sex", "--as", "csv", "--language", "en", "--out", "-"))
    assert f"F,{women[0][0]}" in page
    before = done(run("report", "render", "own.by_sex", "--param", "before=1800", "--as", "csv", "--out", "-"))
    assert len(before.splitlines()) == 1
    file.write_text(REPORT.replace("AS people", "AS others"), encoding="utf-8")
    assert "people" in fails(run("report", "push", file), REFUSED)
    done(run("sql", "DROP REPORT own.by_sex"))


def test_pivot_finds_its_columns(on, run):
    counts = dict(on(0, "SELECT sex, count(*) FROM resident WHERE sex IS NOT NULL GROUP BY sex"))
    for query in ("PIVOT (SELECT sex FROM resident) ON sex USING count(*)",
                  "WITH r AS (SELECT sex FROM resident) PIVOT r ON sex",
                  "WITH r AS (SELECT 'outer' AS sex) FROM (WITH r AS (SELECT sex FROM resident) PIVOT r ON sex)",
                  "WITH r AS (SELECT sex FROM resident), p AS (PIVOT r ON sex) FROM p;"):
        assert json.loads(done(run("sql", query, "--format", "json"))) == [counts]
    assert on(0, "PIVOT (VALUES (1, 'a''s', 5), (2, 'b', 6)) t(k, w, v) ON k, w USING sum(v)") == [(5, None, None, 6)]
    with pytest.raises(Error, match="1000 columns"):
        on(0, "PIVOT range(2000) t(n) ON n")


@pytest.mark.parametrize("value", [
    b"\x00\xff'", datetime.time(7, 30, 1, 5), datetime.timedelta(days=2, microseconds=7), -datetime.timedelta(hours=1),
], ids=str)
def test_a_parameter_of_any_plain_type_comes_back(on, value):
    assert on(0, "SELECT ? AS it", pyarrow.record_batch({"p": [value]})) == [(value,)]


def test_a_row_by_its_key_is_the_row_of_the_warehouse(cluster, district):
    with connect(cluster.flight[1]) as connection, connection.cursor() as cursor:
        for table in ("resident", "health_summary", "assessment", "device"):
            rows = district.table(table)
            name, key = rows.column_names[0], rows.column(0)[0].as_py()
            for columns, asked in (("*", key), (f"as_of, {name.upper()}", key), ("*", "nobody")):
                answers = []
                for more in ("", " AND true"):
                    cursor.execute(f"SELECT {columns} FROM {table} WHERE {name} = ?{more}", (asked,))
                    answers.append(cursor.fetch_arrow_table())
                assert answers[0].equals(answers[1]) and len(answers[0]) == (asked == key)
                assert b"hearth.log_index" in answers[0].schema.metadata
