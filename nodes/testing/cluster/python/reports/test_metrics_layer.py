"""Analysts and planners ask for metrics by SQL, gRPC, HTTP and the command line, and a site adds its own."""

import json
import zipfile
from datetime import UTC, date, datetime
from urllib.parse import urlencode

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pytest
from adbc_driver_flightsql import DatabaseOptions
from api_client import EAST, WEST, Api, load_district
from secure_cluster import TLS_ROOTS, secure_cluster

TABLES = """[[table]]
name = "ride"
title = "接送"
about = "resident"
class = "personal"
key = "ride_id"
columns = [{ name = "ride_day", type = "date" }, { name = "km", type = "integer" }]
"""
DEFINITIONS = """[fact.ride]
sql = "SELECT r.*, p.community FROM ride r JOIN v_person p USING (resident_key)"
inputs = ["ride"]
day = "ride_day"
region = "community"
person = "resident_key"

[measure.ride_km]
title = { zh = "接送里程", en = "Kilometres driven" }
fact = "ride"
is = "sum"
sql = "km"

[family.rides]
title = { zh = "就医接送", en = "Rides to the doctor" }
domain = "care"
measures = ["ride_km"]
"""
TWIN = """[measure.distance]
title = { zh = "距离", en = "Distance" }
fact = "ride"
is = "sum"
sql = "KM"
"""


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    """A roster of 2024: 27 women in the east, of whom one died in February 2025, and 3 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("metrics"), flags=("--bare",)) as site:
        api = Api(site)
        load_district(api, 27, 3, as_of=datetime(2024, 12, 1, tzinfo=UTC))
        api.load(death_case=[{"case_id": "c", "resident_key": "r00", "died": date(2025, 2, 10)}])
        api.analyst, api.planner = api.account("ana", "analyst"), api.account("plan", "planner")
        api.local = api.account("west", f"analyst@{WEST}")
        site.wait_recorded()
        yield api


def sql(api, query, values=None):
    options = {TLS_ROOTS: api.secure.authority, DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {api.token}"}
    address = f"grpc+tls://{api.secure.cluster.flight[0]}"
    with flightsql.connect(address, db_kwargs=options, autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute(query, values)
        return cursor.fetch_arrow_table().to_pylist()


def listed(api, *words):
    return json.loads(api.secure.done(*words, "--format", "json", login=api.login))


def refusal(api, *words):
    ended = api.secure.run(*words, login=api.login)
    assert ended.returncode != 0 and len(ended.stderr.splitlines()) == 1, ended
    return ended.stderr


def figures(api, measure, **arguments):
    """A measure, or why it is unknown, in each row. SQL, HTTP and the command line, which uses gRPC, must agree."""
    rows = api.http(f"GET /v1/metrics?{urlencode({'measures': measure, **arguments})}")[0]["rows"]
    params = [f"--param={name}={value}" for name, value in arguments.items()]
    assert listed(api, "report", "metrics", measure, *params) == rows
    bound = "".join(f", {name} := ?" for name in arguments)
    selected = sql(api, f"FROM metrics(?{bound})", [measure, *arguments.values()])
    assert json.loads(json.dumps(selected, default=str)) == rows
    return [row[f"{measure}_status"] if row[measure] is None else row[measure] for row in rows]


def test_each_reader_gets_one_answer_by_every_protocol(owner):
    assert figures(owner.analyst, "residents", until="2025-03", periods=3) == [30, 29, 29]
    asked = {"level": "community", "until": "2025-03"}
    assert figures(owner.analyst, "residents", **asked) == [26, 3]
    assert figures(owner.local, "residents", **asked) == [3]
    assert figures(owner.planner, "residents", **asked) == [20, "hidden"]
    assert not sql(owner.planner, "FROM metrics('residents', level := 'community') WHERE residents IN (3, 26)")
    for api, query, said in [
        (owner.local, f"FROM metrics('residents', region := '{EAST}')", "you see"),
        (owner.planner, "FROM metrics('residents', until := '2025-02-10')", "figures only"),
        (owner.planner, "FROM metrics('residents') AS OF '2025-01-01'", "AS OF"),
        (owner.planner, "FROM metrics('residents'), resident", "not ask about people"),
        (owner.analyst, "FROM metrics('residnets')", "residents"),
        (owner.analyst, "FROM metrics('residents', perods := 3)", "perods"),
        (owner.analyst, "FROM metrics('residents', region := (SELECT min(sex) FROM resident))", "cannot read tables"),
    ]:
        assert said in refusal(api, "sql", query), query
    assert owner.secure.sql("FROM access_log WHERE who = 'plan' AND action = 'report'")


def test_a_dashboard_binds_and_computes_arguments(owner):
    def elders(arguments, values=None, rest=""):
        query = f"SELECT sum(people)::INT AS n FROM planning.elder_pyramid({arguments}) {rest}"
        return [row["n"] for row in sql(owner.analyst, query, values)]

    assert elders("on_day := current_date - 30") == elders("on_day := now() - INTERVAL 1 MONTH") == [29]
    assert elders("on_day := ? - 30, min_age := ?", [date(2025, 3, 1), 80], "") == [30]
    assert elders("region := $2", [0, WEST], "WHERE people > $1") == [3]
    assert elders("region := ?", pa.record_batch({"region": [WEST, None, EAST]})) == [3, 29, 26]
    with pytest.raises(flightsql.Error, match="no region is called `o'clock"):
        elders("region := ?", ["o'clock"])
    then = "SELECT residents FROM metrics('residents', until := '2025-03', known_at := now() + INTERVAL 1 SECOND)"
    assert sql(owner.analyst, then) == [{"residents": 29}]
    sql(owner.analyst, "CREATE VIEW own.heads AS SELECT residents FROM metrics('residents', until := $day - 1)")
    assert sql(owner.analyst, "FROM own.heads(day := ?)", [date(2025, 2, 1)]) == [{"residents": 30}]


def test_a_planner_finds_and_prints_a_report(owner, tmp_path):
    planner = owner.planner
    assert sql(owner.analyst, "SELECT count(*) AS n FROM planning.catalogue")[0]["n"] >= 500
    found = listed(planner, "report", "list", "--indicator", "residents", "--domain", "population")[0]
    assert found in listed(planner, "report", "list", found["title_zh"])
    assert "populaton" in refusal(planner, "report", "list", "--domain", "populaton")
    assert sql(planner, f"FROM planning.{found['report'].replace('-', '_')}")
    assert sql(planner, "SELECT kind FROM planning.measures WHERE name = 'residents'") == [{"kind": "stock"}]
    owner.secure.done("report", "render", found["report"], "--as", "pdf", "-o", tmp_path / "a", login=planner.login)
    assert (tmp_path / "a").read_bytes().startswith(b"%PDF")


def test_a_site_installs_uses_and_removes_a_pack(owner, tmp_path):
    site, pack, twin = owner.secure, tmp_path / "rides", tmp_path / "twin.toml"
    pack.mkdir()
    (pack / "tables.toml").write_text(TABLES, "utf-8-sig", newline="\r\n")
    (pack / "rides.toml").write_text(DEFINITIONS.replace('"km"', '"miles"'), "utf-8")
    assert "miles" in refusal(owner, "pack", "install", pack)
    (pack / "rides.toml").write_text(DEFINITIONS, "utf-8")
    assert "run_feeds" in refusal(owner.analyst, "pack", "install", pack)
    site.done("pack", "install", pack, "--check")
    assert listed(owner, "site", "list") == listed(owner, "pack", "list") == []
    assert [listed(owner, "pack", "install", pack)[0]["version"] for _ in range(2)] == [1, 1]
    site.wait_recorded()
    asked = {"level": "community", "until": "2025-03"}
    assert figures(owner.analyst, "ride_km", until="2025-03") == ["missing"]

    (tmp_path / "feed.toml").write_text('feed = "rides"\nversion = 1\ndepartment = "care"\ntable = "ride"\n')
    rides = [f"r{at:02},a,2025-03-01,4\n" for at in range(5, 30)]
    (tmp_path / "rides.csv").write_text("resident_key,ride_id,ride_day,km\n" + "".join(rides))
    site.done("feed", "push", tmp_path / "feed.toml")
    site.done("feed", "load", "rides", tmp_path / "rides.csv", "--day", "2025-04-01")
    site.wait_recorded()
    assert figures(owner.analyst, "ride_km", **asked) == [88, 12]
    assert figures(owner.local, "ride_km", **asked) == [12]
    assert figures(owner.planner, "ride_km", **asked)[1:] in ([], ["hidden"])
    assert "rides-series" in [each["id"] for each in owner.planner.http("GET /v1/reports?family=rides")[0]]
    site.done("report", "render", "rides", "--family", "--param", "periods=3", "-o", tmp_path / "rides.xlsx")
    with zipfile.ZipFile(tmp_path / "rides.xlsx") as book:
        assert book.read("xl/workbook.xml").count(b"<sheet ") >= 5

    twin.write_text(TWIN, "utf-8")
    assert "duplicate" in site.run("pack", "install", twin, login=owner.analyst.login).stderr
    assert listed(owner, "report", "duplicates") == [{"kind": "measure", "names": "distance ride_km"}]
    assert "belongs to owner" in refusal(owner.analyst, "pack", "remove", "rides")
    assert "twin depends on rides" in refusal(owner, "pack", "remove", "rides")
    site.done("pack", "remove", "twin")
    site.done("pack", "remove", "rides")
    assert "ride_km" in refusal(owner, "report", "metrics", "ride_km")
    assert site.sql("SELECT count(*) AS n FROM ride") == [{"n": 25}]


def test_a_definition_reads_nothing_above_its_authors_class(owner, tmp_path):
    file = tmp_path / "falls.toml"
    fact = '[fact.chart]\ntable = "health_summary"\npublic = true\n'
    measure = TWIN.replace("KM", "falls_12m").replace("ride", "chart").replace("distance", "own_falls")
    file.write_text(fact + measure, "utf-8")
    assert "health_summary.falls_12m" in refusal(owner.analyst, "pack", "install", file)
    assert "free_sql" in refusal(owner.planner, "pack", "install", file)
