"""A cluster in New York, checked against Python's own zone data."""

import json
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

import pyarrow as pa
import pytest
from api_client import EAST, Api, load_district
from datafusion import SessionContext
from secure_cluster import secure_cluster

ZONE = ZoneInfo("America/New_York")
TODAY = datetime.now(ZONE).replace(hour=0, minute=0, second=0, microsecond=0)
# 19:30 is before midnight UTC in summer, and after it in winter.
EVENINGS = [TODAY + timedelta(days=-ago, hours=19.5) for ago in range(300, 0, -1)]
CHANGE = max(it for it in EVENINGS[:-3] if it.utcoffset() != (it - timedelta(days=1)).utcoffset())
VIEW = """name = "{}"
entity = "dwelling"
version = 1
{}
feature = [
  {{ name = "share", kind = "door", aggregate = "hour_share", hour = 19, window = "90d" }},
  {{ name = "of_year", kind = "door", aggregate = "hour_share", hour = 19, window = "365d" }},
  {{ name = "usual", kind = "door", aggregate = "hour_mean", window = "90d" }},
  {{ name = "clock_h", expression = "clock.hour" }},
  {{ name = "weekday", expression = "clock.weekday" }},
  {{ name = "log_h", expression = "ln(clock_h)" }},
]"""


def written(site, name, text):
    (site.folder / name).write_text(text, "utf-8")
    return site.folder / name


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("zone"), flags=("--bare",)) as site:
        site.api = Api(site)
        load_district(site.api, 1, 0)
        site.officer, site.analyst = site.api.account("li", "policy_officer"), site.api.account("an", f"analyst@{EAST}")
        for name, offset in [("follows", ""), ("fixed", "utc_offset_h = -5")]:
            site.done("view", "push", written(site, "view.toml", VIEW.format(name, offset)))
        site.api("Events/Append", events=[
            {"event_id": f"e{it:%F}", "source": "gw", "device_id": "d00", "kind": "door", "value": 1,
             "event_time_us": int(it.timestamp()) * 1_000_000} for it in EVENINGS])
        assert site.sql("SELECT hour(local_time('2026-07-01')) AS h", site.analyst.login) == [{"h": 8}]
        site.done("settings", "time-zone", "america/new_york", login=site.officer.login)
        yield site


def test_only_a_real_zone_is_set_and_only_with_the_right(site):
    assert "Asia/Shanghai" in site.run("settings", "time-zone", "Asia/Beijing", login=site.officer.login).stderr
    assert site.run("settings", "time-zone", "UTC", login=site.analyst.login).returncode == 3
    row = json.loads(site.done("settings", "show", "--format", "json"))[-1]
    assert (row["value"], row["set_by"]) == (ZONE.key, "li") and row["since"][-6:] in ("-04:00", "-05:00")
    assert site.api.http("GET /v1/summary")[0]["time_zone"] == ZONE.key


def test_imported_times_come_back_as_written_in_sql_and_on_the_portrait(site):
    times = ["2025-01-15 00:00", "2025-03-09 02:30", "2025-07-01 00:00", "2025-11-02 01:30", "2025-11-20 23:30"]
    site.done("feed", "push", written(site, "v.toml", 'feed = "v"\nversion = 1\ndepartment = "d"\ntable = "visit"'))
    rows = "visit_id,resident_key,done_ts\n" + "".join(f"v{at},r00,{time}\n" for at, time in enumerate(times))
    site.done("feed", "load", "v", written(site, "visits.csv", rows), "--day", "2025-11-30")
    instants = [datetime.fromisoformat(time).replace(tzinfo=ZONE).astimezone(UTC) for time in times]
    found = site.sql("SELECT epoch(done_ts) AS s, local_time(done_ts)::TEXT AS there FROM visit ORDER BY 1")
    assert found == [{"s": it.timestamp(), "there": f"{it.astimezone(ZONE):%F %T}"} for it in instants]
    hours = "SELECT date_diff('hour', utc_time('2025-11-02'), utc_time('2025-11-03')) AS h"
    assert site.sql(hours, site.analyst.login)[0]["h"] == 25
    assert site.sql("SELECT hour(local_time('2026-07-01')) AS h", site.analyst.login) == [{"h": 20}]
    sheet = site.api.http("GET /v1/portrait/{key}?format=text", key="r00")[0]
    assert "2025-11-20" in sheet and "2025-11-21" not in sheet and "登记截至 2025-11-30" in sheet


def test_a_habit_keeps_its_hour_over_a_clock_change_online_and_in_sql(site):
    moment = (CHANGE + timedelta(days=2, hours=1)).isoformat()
    follows, fixed = (site.sql(f"FROM features_at('{view}', (SELECT 'w00', '{moment}'), known_at := now())")[0]
                      for view in ("follows", "fixed"))
    assert (follows["share"], follows["usual"], follows["clock_h"]) == (1, 1, 20.5)
    assert (follows["weekday"], follows["log_h"]) == ((CHANGE.weekday() + 2) % 7, pytest.approx(3.0204249))
    assert 0 < fixed["share"] < 1 and fixed["usual"] < 0.5
    site.done("verify-parity")


def test_reports_and_lake_analyses_count_local_days(site):
    days = [f"{CHANGE + timedelta(days=at):%F}" for at in (-1, 0, 1)]
    rows = site.sql(f"FROM planning.events_daily(since := '{days[0]}', until := '{days[-1]}')")
    assert sorted(row["day"] for row in rows) == days
    page = site.api.http("GET /v1/reports/{id}?format=md", id="events-daily")[0]
    assert f"{EVENINGS[-1]:%F} 19:30" in page and "+08:00" not in page
    month = f"{CHANGE:%Y-%m}"
    rows = json.loads(site.done("lake", "ask", "events-by-day", "--from", month, "--to", month, "--format", "json"))
    assert [row["local_day"] for row in rows] == [f"{it:%F}" for it in EVENINGS if f"{it:%Y-%m}" == month]
    # With --engine, the same text goes to DataFusion.
    engine, times = SessionContext(), pa.array(EVENINGS, pa.timestamp("us"))
    same = {"kind": "sos", "device_id": "d00", "dwelling_id": "w00", "value": 1.0}
    engine.from_pydict({"ts": times, "recv_ts": times} | {name: [it] * len(times) for name, it in same.items()},
                       "sensor_event")
    by_day, by_hour = (engine.sql(site.done("lake", "ask", name, "--from", month, "--to", month, "--print")).to_pydict()
                       for name in ("events-by-day", "hazard-hours"))
    assert [str(day) for day in by_day["local_day"]] == [row["local_day"] for row in rows]
    assert set(by_hour["local_hour"]) == {19}


def test_shifts_follow_the_zone_unless_the_linkage_has_an_offset(site):
    begins, ends = (datetime.now(ZONE) + timedelta(hours=hours) for hours in (-2, 2))
    band = f'bands = [{{ name = "now", from = "{begins:%H:%M}", until = "{ends:%H:%M}" }}]'
    site.api("Alerts/SetLinkage", toml=f"version = 1\n{band}")
    shifts = 'shifts = [{ name = "s", bands = ["now"], people = ["wu"] }]'
    site.api("Alerts/SetRoster", toml=f'level = 2\nregion = "{EAST}"\nversion = 1\n{shifts}')
    assert site.api("Alerts/ListRosters").rosters[0].on_duty == ["wu"]
    site.api("Alerts/SetLinkage", toml=f"version = 2\nutc_offset_min = 360\n{band}")
    assert site.api("Alerts/ListRosters").rosters[0].on_duty == []
    assert "360 in the linkage" in site.run("settings", "show").stderr


def test_a_role_ends_with_the_local_day(site):
    site.done("account", "set", "temp", "--role", "planner until 2090-07-01")
    assert "2090-07-02T04:00:00Z" in site.api("Access/ListAccounts", name="temp").accounts[0].grants[0]
    assert "2090-07-02T00:00:00-04:00" in site.done("account", "list", "--format", "json")
