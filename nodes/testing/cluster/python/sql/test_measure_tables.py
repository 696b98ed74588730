"""An analyst's tables of measures, materialized views and portrait sheets, each with the caller's rights."""

import re
from datetime import date

import grpc
import pytest
from api_client import EAST, WEST, Api, load_district
from launcher import until
from secure_cluster import secure_cluster

import hearth

FIRST_QUARTER = "period >= TIMESTAMP '2025-01-01 00:00:00' AND period < TIMESTAMP '2025-04-01 00:00:00'"
SPAN = "since := '2025-01', until := '2025-03'"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("measures")) as secure:
        owner = Api(secure)
        load_district(owner, 36, 4)
        owner.load(meal=[{"meal_id": f"m{at}-{month}-{day}", "resident_key": f"r{at:02}",
                          "ts": f"2025-0{month}-{day:02}T04:00:00"}
                         for at in range(40) for month in (1, 2, 3) for day in ((1, 28) if at < 36 else (28,))])
        owner.west = owner.account("west", f"analyst@{WEST}")
        owner.planner = owner.account("planner", "planner")
        yield owner


def refusal(api, sql, login=None):
    ended = api.secure.run("sql", sql, login=login)
    assert ended.returncode, ended.stdout
    return ended.stderr


def test_a_ratio_is_computed_for_each_group_and_never_added_up(api):
    sums = "SUM(meals) AS meals, SUM(diners) AS diners, SUM(meals_per_diner) AS each_one"
    assert api.secure.sql(f"SELECT {sums} FROM metrics.meals WHERE {FIRST_QUARTER} AND sex IN ('F')") == [
        {"meals": 228, "diners": 40, "each_one": pytest.approx(5.7)}]
    by_place = f"SELECT community, {sums} FROM metrics.meals WHERE {FIRST_QUARTER} GROUP BY community"
    rows = api.secure.sql(f"{by_place} HAVING SUM(meals) > 0 ORDER BY each_one DESC LIMIT 10")
    assert [(row["community"], row["each_one"]) for row in rows] == [(EAST, 6), (WEST, 3)]
    months = api.secure.sql(f"""SELECT date_trunc('month', period) AS period, {sums} FROM metrics.meals
        WHERE {FIRST_QUARTER} AND community = '{WEST}' GROUP BY date_trunc('month', period) ORDER BY 1""")
    assert [(row["period"][:10], row["meals"]) for row in months] == [(f"2025-0{at}-01", 4) for at in (1, 2, 3)]
    with api.connect() as sql, sql.cursor() as cursor:
        cursor.execute("SELECT SUM(meals) FROM metrics.meals WHERE sex = ? AND period BETWEEN ? AND ?",
                       ("F", date(2025, 1, 1), date(2025, 1, 31)))
        assert cursor.fetchall() == [(76,)]
    assert {"sex": "F"} in api.secure.sql("SELECT DISTINCT sex FROM metrics.older_people")


def test_every_reader_gets_what_metrics_gives_them(api):
    by_table = f"SELECT sex, SUM(meals) AS meals, MIN(meals_status) AS status FROM metrics.meals WHERE {FIRST_QUARTER}"
    by_call = f"SELECT sex, meals, meals_status AS status FROM metrics('meals', 'sex', {SPAN}"
    for reader, condition, more in [(api.west, "", ""), (api.planner, "", ""),
                                    (api.planner, f"AND community = '{WEST}'", f", region := '{WEST}'")]:
        rows = api.secure.sql(f"{by_table} {condition} GROUP BY sex ORDER BY sex", reader.login)
        assert rows == api.secure.sql(f"{by_call}{more}) ORDER BY sex", reader.login)
        assert all(row["meals"] != 228 for row in rows)


def test_what_cannot_be_answered_rightly_is_refused(api):
    assert "set a time range" in refusal(api, "SELECT period, SUM(meals) FROM metrics.meals GROUP BY period")
    assert "write SUM(meals)" in refusal(api, f"SELECT AVG(meals) FROM metrics.meals WHERE {FIRST_QUARTER}")
    assert "did you mean metrics.meals?" in refusal(api, "SELECT SUM(meals) FROM metrics.mealss")
    assert "the tables of measures" in refusal(api, "CREATE VIEW metrics.meals AS SELECT 1 AS meals")
    assert "reads sensor_event" in refusal(api, "CREATE MATERIALIZED VIEW own.events AS FROM sensor_event")
    api.secure.done("sql", "CREATE VIEW own.below AS SELECT 1 AS one")
    api.secure.done("sql", "CREATE MATERIALIZED VIEW own.above AS SELECT one FROM own.below")
    assert "rest on itself" in refusal(api, "CREATE OR REPLACE VIEW own.below AS SELECT one FROM own.above")


def test_a_list_is_one_pdf_of_those_whom_the_caller_sees(api, tmp_path):
    keys, listed, out = [f"r{at:02}" for at in range(40)], tmp_path / "list.csv", tmp_path / "list.pdf"
    listed.write_text("\n".join(["resident_key", *keys, "r00", "nobody"]), "utf-8-sig")
    worker = api.account("worker", f"caseworker@{WEST}")

    def pages():
        return int(re.search(rb"/Count (\d+)", out.read_bytes())[1])

    ended = api.secure.run("portrait", "--list", listed, "--as", "pdf", "-o", out, login=worker.login)
    assert "37 of the list" in ended.stderr and pages() == 4 and b"r00" not in out.read_bytes()
    seen = api.secure.sql("SELECT DISTINCT unnest(people) AS key FROM access_log WHERE who = 'worker' "
                          "AND action = 'portrait' ORDER BY 1")
    assert [row["key"] for row in seen] == keys[36:]
    with hearth.connect(api.secure.cluster.grpc[0], token=api.token, ca=api.secure.authority) as client:
        client.print_portraits(keys, out, language="en")
    assert pages() == 40 and out.stat().st_size < 300_000 and out.read_bytes().count(b"/FontFile") <= 2
    for asked, said in [(["r00"], "nobody on the list"), (["r36"] * 1_001, "1 to 1000")]:
        with pytest.raises(grpc.RpcError, match=said):
            worker("People/PrintPortraits", resident_keys=asked)


def test_a_materialized_view_is_kept_for_each_reader_until_its_rows_could_change(api):
    api.secure.done("sql", "CREATE MATERIALIZED VIEW own.diners AS "
                           "SELECT resident_key AS diner, count(*) AS meals FROM meal GROUP BY ALL")

    def read(login=None):
        rows = api.secure.sql("FROM own.diners", login)
        return {row["diner"]: row["meals"] for row in rows}, rows[0]["computed_at"]

    first = read()
    assert len(first[0]) == 40
    until(lambda: read() == read(), "the result is kept", 30)
    assert sorted(read(api.west.login)[0]) == ["r36", "r37", "r38", "r39"]
    seen = "FROM access_log WHERE who = 'west' AND action = 'query' AND 'r37' IN people"
    assert api.secure.sql(f"SELECT 1 {seen}")
    api.load(meal=[{"meal_id": "late", "resident_key": "r39", "ts": "2025-04-01T04:00:00"}])
    later = read()
    assert later[0]["r39"] == 4 and later[1] > first[1]
    for step, key in [("restrict", "r38"), ("erase", "r37")]:
        assert key in read()[0] and key in read(api.west.login)[0]
        api.secure.done("person", step, key, "--reason", "asked for it", "--yes")
        assert key not in read()[0] and key not in read(api.west.login)[0]
    api.secure.done("sql", "DROP MATERIALIZED VIEW own.diners")


def test_a_kept_result_keeps_its_classes_and_units(api):
    api.secure.done("sql", "CREATE MATERIALIZED VIEW own.able AS SELECT 1 FROM resident WHERE disab_type IS NULL")
    assert api.secure.sql("FROM own.able")
    assert "above your class" in refusal(api, "FROM own.able", api.account("analyst", "analyst").login)
    assert "you may read reports" in refusal(api, "FROM own.able", api.planner.login)
    api.secure.done("sql", "CREATE MATERIALIZED VIEW own.paid AS FROM metrics('old_age_paid')")
    with api.connect() as sql, sql.cursor() as cursor:
        cursor.execute("FROM own.paid")
        assert b"old_age_paid: fen" in cursor.fetch_arrow_table().schema.metadata[b"hearth.units"]


def test_an_unknown_value_is_not_unequal_whether_it_is_grouped_or_not(api):
    api.load(resident=[{"resident_key": "vague", "birth_ym": "1935-03", "household_id": "h00", "status": "living"}],
             meal=[{"meal_id": key, "resident_key": key, "ts": "2024-06-05T04:00:00"} for key in ("vague", "r00")])
    asked = "SELECT SUM(meals) AS meals FROM metrics.meals WHERE period < DATE '2024-07-01'"
    for rest, meals in [("", 2), ("AND sex <> 'M'", 1), ("AND sex NOT IN ('M')", 1),
                        ("AND sex <> 'M' GROUP BY sex", 1)]:
        assert api.secure.sql(f"{asked} {rest}") == [{"meals": meals}], rest
    by_call = "SELECT meals FROM metrics('meals', filter := 'sex!=M', until := '2024-06')"
    assert api.secure.sql(by_call) == [{"meals": 2}]
