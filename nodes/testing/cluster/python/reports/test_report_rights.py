"""SQL and reports by role: hidden is not absent, and restricted people are left out."""

import csv
import functools
import io
import json
import re
import time
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow.flight as fl
import pytest
from launcher import until
from secure_cluster import TLS_ROOTS, secure_cluster, token_of

CATALOGUE = Path(__file__).parents[5] / "reports/catalogue"
COMMUNITY = "990101001001"
LOCAL_ANALYST = f"analyst@{COMMUNITY}"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("reports"), people=200, days=1) as site:
        site.role = functools.cache(lambda role: site.person(role.replace("@", ".").replace("_", "."), role))
        site.wait_recorded()
        yield site


def fetch(site, login, report, query=""):
    return site.get(f"/v1/reports/{report}?format=csv&language=en{query}", token_of(login))


def rendered(site, login, report, query=""):
    status, text = fetch(site, login, report, query)
    assert status == 200, (report, text)
    return list(csv.DictReader(io.StringIO(text.lstrip("\ufeff"))))


def listed(site, login):
    return {row["report"] for row in json.loads(site.done("report", "list", "--format", "json", login=login))}


def refusal(site, login, *words):
    ended = site.run(*words, login=login)
    assert ended.returncode != 0, words
    return ended.stderr


def send(site, device, kind, value, days_ago=0):
    at = time.time_ns() // 1000 - days_ago * 86_400_000_000
    event = {
        "event_id": f"e{at}",
        "source": "gw",
        "device_id": device,
        "kind": kind,
        "value": value,
        "event_time_us": at,
    }
    status, text = site.get("/v1/events", token_of(site.owner), event)
    assert status == 200, text
    site.wait_recorded()


def test_a_duty_officer_gets_true_lists_and_nothing_above_their_class(site):
    officer, region = site.role(f"duty_officer@{COMMUNITY}"), f"&region={COMMUNITY}"
    offered = listed(site, officer)
    assert offered == {each["id"] for each in json.loads(site.get("/v1/reports", token_of(officer))[1])}
    withheld = {}
    for report in (file.stem for file in CATALOGUE.glob("*.toml")):
        if report not in offered:
            assert fetch(site, officer, report)[0] == 403, report
            continue
        rows = rendered(site, officer, report)
        # These two are rounded figures, or change with the clock.
        if "Cells not shown" in str(rows[-1:]) or report in ("device-health", "alert-response"):
            continue
        for row, true in zip(rows, rendered(site, site.owner, report, region), strict=True):
            assert all(cell in (true[name], "not shown") for name, cell in row.items()), (report, row, true)
            withheld[report] = [name for name, cell in row.items() if cell == "not shown"]
    assert (withheld["evacuation"], withheld["visit-routes"], len(withheld["visits-due"])) == ([], [], 1), withheld
    assert "carried" in fetch(site, officer, "evacuation")[1]
    assert "household.income_pc" in refusal(site, officer, "report", "render", "hardship-unasked")


def test_a_planner_plans_without_small_cells(site):
    planner = site.role("planner")
    pages = {report: rendered(site, planner, report) for report in listed(site, planner)
             if (CATALOGUE / f"{report}.toml").exists()}
    assert {"site-choice", "demand-forecast", "subsidy-budget", "region-rollup", "cemetery-runway"} <= pages.keys()
    assert not re.search(r"\br\d{7}\b", str(pages))
    assert any(row["As today, yuan"][:1].isdigit() for row in pages["subsidy-budget"])
    counts = [cell for row in pages["region-rollup"][:-1] for cell in list(row.values())[3:15]]
    assert "fewer than 10 people" in counts
    assert {int(cell) % 10 for cell in counts if cell.isdigit()} == {0}
    assert len(rendered(site, planner, "site-choice", "&sites=1&goal=cover")) == 2


def test_a_scheduled_report_reaches_the_planner_with_its_authors_rights(site, tmp_path):
    author, planner = site.person("author", "analyst"), site.role("planner")
    assert "assessment.level1_5" in refusal(site, author, "report", "push", CATALOGUE / "service-gap.toml")
    pyramid = (CATALOGUE / "elder-pyramid.toml").read_text("utf-8")
    dependent = "WHERE resident_key IN (SELECT resident_key FROM assessment WHERE level1_5 >= 3) AND age"
    for name, text in [("weekly", pyramid), ("gaps", pyramid.replace("WHERE age", dependent))]:
        (tmp_path / name).write_text(text.replace("elder-pyramid", name), "utf-8")
        site.done("report", "push", tmp_path / name, "--schedule", "mon 07:00", login=author)
    assert rendered(site, author, "own.weekly") == rendered(site, site.owner, "elder-pyramid")
    assert rendered(site, planner, "own.weekly")[0] == rendered(site, planner, "elder-pyramid")[0]
    assert listed(site, planner) & {"own.weekly", "own.gaps"} == {"own.weekly"}
    for login in (author, planner):
        assert "assessment.level1_5" in refusal(site, login, "report", "render", "own.gaps")
    site.done("account", "remove", "author")
    assert "its author" in refusal(site, planner, "report", "render", "own.weekly")


def test_an_auditor_audits_subsidies(site):
    for report in ("subsidy-match", "contribution-check"):
        assert rendered(site, site.role("auditor"), report) == rendered(site, site.owner, report)
    assert "free_sql" in refusal(site, site.role("auditor"), "sql", "FROM subsidy")
    assert "see figures" in refusal(site, site.role("operator"), "sql", "FROM subsidy")
    site.done("sql", "CREATE VIEW own.constant AS SELECT 'seven'")
    assert "see figures" in refusal(site, site.role("operator"), "sql", "FROM own.constant")


@pytest.mark.parametrize(
    ("view", "is_refused"),
    [
        ("FROM household", False),
        ("SELECT size FROM (SELECT *, income_pc * 2 AS twice FROM household)", False),
        ("SELECT DISTINCT * EXCLUDE (income_pc) FROM (SELECT size, income_pc FROM household)", False),
        ("SELECT sex FROM resident r WHERE EXISTS (FROM household h WHERE h.household_id = r.household_id)", False),
        ("SELECT coalesce(income_pc, 0) AS income FROM household", True),
        (
            "WITH a(x) AS (SELECT 1 UNION ALL SELECT income_pc FROM household) SELECT count(*) FROM a WHERE x < 700",
            True,
        ),
        ("SELECT size, income_pc FROM household ORDER BY 2 LIMIT 3", True),
        ("SELECT income_pc, count(*) FROM household GROUP BY ALL", True),
        ("SELECT a.size FROM household a JOIN household b USING (income_pc)", True),
        ("SELECT size FROM household h WHERE EXISTS (FROM resident WHERE h.income_pc > 0)", True),
    ],
)
def test_a_view_never_computes_with_a_hidden_column(site, view, is_refused):
    site.done("sql", f"CREATE OR REPLACE VIEW own.tried AS {view}")
    ended = site.run("sql", "FROM own.tried", login=site.role(LOCAL_ANALYST))
    assert (ended.returncode != 0, "own.tried needs household.income_pc" in ended.stderr) == (is_refused,) * 2, (
        ended.stderr
    )


def test_an_analyst_learns_what_is_hidden(site):
    analyst = site.role(LOCAL_ANALYST)
    assert "health_summary.gait_aid" in refusal(site, analyst, "sql", "SELECT help FROM planning.evacuation")
    assert "visit.finding" in refusal(site, analyst, "sql", "FROM v_timeline")
    assert site.run("sql", "SELECT resident_key, kind FROM v_timeline", login=analyst).stderr == ""
    assert "health_summary.falls_12m" in refusal(site, analyst, "sql", "SELECT count(falls_12m) FROM health_summary")
    own = site.run("sql", "SELECT falls_12m FROM health_summary", login=analyst)
    assert own.returncode == 0 and "health_summary.falls_12m" in own.stderr
    tags = "SELECT key FROM register_history WHERE register = 'tag' LIMIT 1"
    assert [bool(site.sql(tags, login)[0].get("key")) for login in (site.owner, site.role("analyst"))] == [True, False]
    names = {row["name"] for row in site.sql("SELECT name FROM planning.catalogue", analyst)}
    assert "planning.elder_pyramid" in names and "planning.visits_due" not in names


def test_a_duty_manager_tries_rules_without_seeing_readings(site, tmp_path):
    send(site, site.sql("SELECT min(device_id) AS id FROM device")[0]["id"], "sos", 1)
    manager = site.role("duty_manager")
    own, true = (
        [row for row in json.loads(site.done("rules", "try", "--format", "json", login=login)) if row["kind"] == "sos"]
        for login in (manager, site.owner)
    )
    assert own and own == [{**row, "reason": "not shown"} for row in true] != true
    (tmp_path / "rules.toml").write_text(site.done("rules", "show", login=manager), "utf-8")
    compared = json.loads(site.done("rules", "try", tmp_path / "rules.toml", "--format", "json", login=manager))
    assert {row["change"] for row in compared} == {"count"}
    assert "sensor_event.value" in refusal(site, site.role(LOCAL_ANALYST), "rules", "try")
    assert "duty_manager" in refusal(site, site.role("planner"), "rules", "try")


def test_an_operator_lists_the_lake_and_a_limited_analyst_asks_it(site):
    analyst, operator = site.role(LOCAL_ANALYST), site.role("operator")
    send(site, site.sql("SELECT min(device_id) AS id FROM device", analyst)[0]["id"], "door", 1, days_ago=100)
    site.done("lake", "seal", login=operator)
    site.wait_recorded()
    assert json.loads(site.done("lake", "list", "--format", "json", login=operator))[0]["readings"] == 1
    assert json.loads(site.done("lake", "ask", "events-by-day", "--format", "json", login=analyst))[0]["readings"] == 1
    assert "sensor_event.value" in refusal(site, analyst, "lake", "ask", "home-activity")


def test_a_query_leaves_one_audit_entry_and_no_literal(site):
    login = site.person("seeker", "analyst")
    site.done("sql", "SELECT 13800138000 FROM resident /* 欧阳 */ WHERE name_mask = '欧阳*'", login=login)
    assert len(site.sql("FROM access_log WHERE who = 'seeker' AND action = 'query'")) == 1
    housemates = "SELECT a.resident_key, b.name_mask FROM resident a JOIN resident b USING (household_id) LIMIT 1"
    site.done("sql", housemates, login=login)
    assert site.sql("SELECT region FROM access_log WHERE who = 'seeker' AND len(people) = 1") == [{"region": "all"}]
    refusal(site, login, "sql", 'FROM resident WHERE name_mask = "欧阳"')
    site.done("sql", "SELECT * FROM portrait('欧阳')", login=login)
    until(lambda: len(site.sql("FROM query_log WHERE who = 'seeker'")) == 4, "the queries are logged", 20)
    assert not re.search("欧阳|13800138000", str([site.sql("FROM query_log"), site.sql("FROM access_log")]))


def test_csv_has_no_formula_unless_it_is_raw(site):
    query = """SELECT '=1+1' AS "=a", -5 AS b, ['@x', 'y'] AS c, '+x'::ENUM('+x') AS d, -INTERVAL 1 DAY AS e"""
    assert site.done("sql", query, "--format", "csv") == "'=a,b,c,d,e\n'=1+1,-5,'@x;y,'+x,'-1 days\n"
    assert site.done("sql", query, "--format", "raw-csv") == "=a,b,c,d,e\n=1+1,-5,@x;y,+x,-1 days\n"


def test_a_restricted_person_is_in_no_table_report_or_training_set(site):
    scientist = site.role(f"data_scientist@{COMMUNITY}")
    key, other = (
        row["k"]
        for row in site.sql(
            "SELECT resident_key AS k FROM planning.evacuation SEMI JOIN assessment USING (resident_key) "
            "SEMI JOIN service_record USING (resident_key) LIMIT 2",
            scientist,
        )
    )
    address, bearer = f"grpc+tls://{site.cluster.flight[0]}", f"Bearer {token_of(site.owner)}"
    options = {TLS_ROOTS: site.authority, "adbc.flight.sql.authorization_header": bearer}
    training = f"SELECT k FROM features_at('fall_risk', (SELECT unnest(['{key}', '{other}']) AS k, now() AS t))"
    moment = site.sql("SELECT now()::TIMESTAMP::VARCHAR AS t")[0]["t"]

    def ticket(text):
        with fl.connect(address, tls_root_certs=site.authority) as client:
            return client.do_get(
                fl.Ticket(text), fl.FlightCallOptions(headers=[(b"authorization", bearer.encode())])
            ).read_all()

    def sightings():
        answers = [
            site.sql(training),
            site.sql(training, scientist),
            site.sql("FROM resident", scientist),
            site.sql(f"SELECT level1_5, resident_key FROM assessment AS OF TIMESTAMP '{moment}'"),
            ticket("online:fall_risk").to_pylist(),
        ]
        assert all(other in str(answer) for answer in answers)
        cursor.execute("SELECT * FROM resident WHERE resident_key = ?", (key,))
        answers += [
            cursor.fetchall(),
            *(site.sql(f"SELECT {what} FROM portrait('{key}')") for what in ("*", "resident_key")),
        ]
        return [key in str(answer) for answer in answers]

    with flightsql.connect(address, db_kwargs=options, autocommit=True) as connection, connection.cursor() as cursor:
        assert all(sightings())
        site.done("person", "restrict", key, "--yes")
        assert not any(sightings())
        assert key in str(rendered(site, site.owner, "evacuation")), "life comes first"
        naming = set()
        for table in (row["name"] for row in site.sql("SHOW TABLES")):
            cursor.execute(f"SELECT count(*) FROM {table} AS whole WHERE contains(whole::VARCHAR, '{key}')")
            naming |= {table} if cursor.fetchone()[0] else set()
        assert naming - {"payment_leg"} == {"restriction", "access_log"}
        site.done("verify-parity", "--view", "service_satisfaction")
        assert site.sql("EXPLAIN FROM civil.resident")
        recorded = site.sql("SELECT max(log_index) AS n FROM restriction")[0]["n"]
        assert key in ticket(f"history:register_history:0:{recorded}")["key"].to_pylist()
        site.done("person", "restrict", key, "--lift", "--yes")
        assert key in str(site.sql("SELECT resident_key FROM resident"))
