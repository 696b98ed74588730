"""A site's own measures against plain loops: periods, joins by day, comparisons, unknowns and disclosure control."""

import json
import random
import statistics
from collections import namedtuple
from datetime import date, datetime, timedelta
from urllib.parse import urlencode

import pytest
from api_client import EAST, WEST, Api, load_district
from secure_cluster import secure_cluster

Trip = namedtuple("Trip", "who at km cab")
MOVED = date(2024, 2, 15)
draw = random.Random(1)
TRIPS = [
    Trip(draw.randrange(40), datetime(2023, 1, 1) + timedelta(hours=19 * n), draw.randrange(1, 30), "van")
    for n in range(1000)
] + [Trip(0, datetime(2024, 2, 29, 23, 59), 5, "rare"), Trip(1, datetime(2024, 3, 1), 9000, "van")]
ROWS = "|".join(f"{t.who},{t.at - timedelta(hours=8)},{t.km},{t.cab}" for t in TRIPS)
# Riders 0 to 2 move west on MOVED.
DEFINITIONS = f'''
[fact.rider]
sql = """SELECT range AS id, '{EAST}' AS home, NULL AS since, if(id < 3, DATE '{MOVED}', NULL) AS until FROM range(40)
  UNION ALL SELECT range, '{WEST}', DATE '{MOVED}', NULL FROM range(3)"""
inputs = []
key = "id"
person = "id"
region = "home"
valid_from = "since"
valid_until = "until"
[fact.trip]
sql = """SELECT c[1]::INT AS who, c[2]::TIMESTAMP AS ts, c[3]::INT AS km, c[4] AS cab
  FROM (SELECT string_split(unnest(string_split('{ROWS}', '|')), ',') AS c)"""
''' + '''inputs = []
time = "ts"
person = "who"
joins = { rider = "who", fleet = "cab" }
region = "rider.home"
stale_after_days = 40
[fact.fleet]
sql = "FROM (VALUES ('van', 4), ('van', 6)) t(cab, seats)"
inputs = []
key = "cab"
public = true
[dimension]
cab = { @, fact = "trip" }
[measure]
riders = { @, fact = "rider", is = "count" }
trips = { @, fact = "trip", is = "count", codes = [
  { code = "A", until = "2023-12-31" }, { code = "B", from = "2024-01-01" }] }
km = { @, fact = "trip", is = "sum", sql = "km" }
odometer = { @, fact = "trip", is = "sum", sql = "km", kind = "stock" }
users = { @, fact = "trip", is = "distinct", sql = "who" }
median = { @, fact = "trip", is = "quantile", sql = "km", at = 0.5 }
longest = { @, fact = "trip", is = "max", sql = "km" }
mean_km = { @, fact = "trip", is = "mean", sql = "km" }
mean_flag = { @, fact = "trip", is = "mean", sql = "(km > 2)::INT" }
rate = { @, is = "ratio", of = ["trips", "riders"], times = 100 }
both = { @, is = "total", of = ["trips", "km"] }
seats = { @, fact = "trip", is = "sum", sql = "fleet.seats" }
cabs = { @, fact = "fleet", is = "count" }
[form.trip_form]
@
domain = "care"
lines = [{ @ }, { measure = "trips", divide = 10 }, { measure = "longest" }, { @, measure = "x", optional = true }]
[[target]]
measure = "trips"
value = 50
period = "month"
[[target]]
measure = "rate"
value = 90
[[target]]
measure = "rate"
value = 70
'''.replace("@", 'title = { zh = "接送", en = "Trips" }') + f'region = "{WEST[:9]}"'


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("arithmetic")
    with secure_cluster(folder, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 1, 1)
        api.analyst, api.planner = api.account("ana", "analyst"), api.account("plan", "planner")
        (folder / "trips.toml").write_text(DEFINITIONS, "utf-8")
        secure.wait_recorded()
        secure.done("pack", "install", folder / "trips.toml", login=api.analyst.login)
        yield api


def get(reader, path, **arguments):
    status, text = reader.secure.get(f"{path}?{urlencode({'format': 'json', **arguments})}", reader.token)
    return json.loads(text)["rows"] if status == 200 else text


def ask(reader, measures, **arguments):
    rows = get(reader, "/v1/metrics", measures=measures, **arguments)
    assert isinstance(rows, list), rows
    return rows


def expected(first, last, region=None):
    def is_inside(who, day):
        return region in (None, WEST if who < 3 and day >= str(MOVED) else EAST)

    past = [t for t in TRIPS if str(t.at.date()) <= last]
    trips = [t for t in past if first <= str(t.at.date()) and is_inside(t.who, str(t.at.date()))]
    km, riders = [t.km for t in trips], sum(is_inside(who, last) for who in range(40))
    return {
        "riders": riders, "trips": len(km), "km": sum(km), "both": len(km) + sum(km),
        "users": len({t.who for t in trips}), "median": statistics.median(km) if km else None,
        "odometer": sum(t.km for t in past if is_inside(t.who, last)),
        "rate": 100 * len(km) / riders if riders else None,
    }


def test_every_kind_of_measure_in_every_kind_of_period(site):
    measures = list(expected("", ""))
    for axis, starts in [
        ({"period": "day", "periods": 2}, ["2024-02-29", "2024-03-01"]),
        ({"period": "week", "periods": 2}, ["2024-02-19", "2024-02-26"]),
        ({"period": "month", "since": "2024-01-20"}, ["2024-01-20", "2024-02-01", "2024-03-01"]),
        ({"period": "quarter", "since": "2023-Q4"}, ["2023-10-01", "2024-01-01"]),
        ({"period": "year", "periods": 2}, ["2023-01-01", "2024-01-01"]),
        ({"period": "ytd", "periods": 4}, ["2023-01-01", *["2024-01-01"] * 3]),
        ({"since": "2023-05-05"}, ["2023-05-05"]),
    ]:
        rows = ask(site.analyst, ",".join(measures), until="2024-03-01", level="community", total="true", **axis)
        assert [(row["period_start"], row["region"]) for row in rows] == [
            (start, region) for start in starts for region in (None, EAST, WEST)
        ]
        for row in rows:
            right = expected(row["period_start"], row["period_end"], row["region"])
            assert {name: row[name] for name in measures} == pytest.approx(right), row


def test_comparisons_keep_the_leap_day_and_targets_their_region(site):
    (row,) = ask(site.analyst, "km", until="2025-02", compare="previous,last_year", region=WEST)
    now, before, leap = (expected(f"{it}-01", f"{it}-31", WEST)["km"] for it in ("2025-02", "2025-01", "2024-02"))
    assert (row["km"], row["km_previous"], row["km_last_year"]) == (now, before, leap)
    assert row["km_year_change"] == pytest.approx(now / leap - 1)
    (row,) = ask(site.analyst, "km", until="2025-02-10", compare="previous,last_year")
    assert (row["km_status"], row["km_change"]) == ("partial", None)
    assert row["km_last_year"] == expected("2024-02-01", "2024-02-10")["km"]
    rows = ask(site.analyst, "km", until="2023-01-08", period="week", periods=2, compare="previous")
    assert [(row["km_status"], row["km_change"]) for row in rows] == [("partial", None), ("ok", None)], "records begin"
    rows = ask(site.analyst, "trips,rate", until="2025-02", compare="target", level="community", total="true")
    assert [(row["trips_target"], row["rate_target"]) for row in rows] == [(50, 90), (None, 90), (None, 70)]


def test_unknown_is_neither_zero_nor_hidden(site):
    for measure, arguments, status in [
        ("rate", {"until": "2022-12"}, "no_history"),
        ("rate", {"until": "2025-06"}, "stale"),
        ("seats", {"until": "2024-06"}, "duplicate_key"),
        ("cabs", {"region": WEST}, "no_region"),
        ("meals", {"by": "sex"}, "missing"),
    ]:
        for reader in (site.analyst, site.planner):
            (row,) = ask(reader, measure, **arguments)
            assert (row[measure], row[f"{measure}_status"]) == (None, status)
    assert ask(site.analyst, "riders", until=date.today() + timedelta(90))[0]["riders_status"] == "future"
    assert ask(site.analyst, "cabs", known_at="2024-06-01")[0]["cabs"] == 2
    assert "`vna`" in get(site.analyst, "/v1/metrics", measures="trips", filter="cab=vna")
    assert "limit of 400" in get(site.analyst, "/v1/metrics", measures="trips", since="2020", period="day")


def test_a_planner_cannot_work_out_a_small_group(site):
    year = {"until": "2024", "period": "year"}
    total, east, west = ask(site.planner, "riders,rate", level="community", total="true", compare="previous", **year)
    assert (west["riders"], west["rate"], west["riders_change"], west["rate_status"]) == (None, None, None, "hidden")
    assert None in (total["riders"], east["riders"]), "40 and 30 to 39 would prove that somebody lives in the west"
    (east,) = ask(site.planner, "riders", region=EAST, compare="previous", **year)
    assert (east["riders"], east["riders_change"]) == (30, -0.25), "the true change, of 37 from 40, reveals 3"
    assert [row["cab"] for row in ask(site.planner, "trips", by="cab", **year)] == ["van"]
    rare, absent = (ask(site.planner, "trips,mean_km", filter=f"cab={it}", **year) for it in ("rare", "none"))
    assert rare == absent
    plain, dominated = ask(site.planner, "km,mean_km,mean_flag,longest", periods=2, **year)
    right = expected("2023", "2024")
    assert plain["km"] == pytest.approx(right["km"], rel=0.2)
    assert (plain["mean_km"], plain["mean_flag"], plain["longest"]) == (round(right["km"] / right["trips"]), None, None)
    assert (dominated["km"], dominated["mean_km"]) == (None, None)
    assert ask(site.planner, "cabs")[0]["cabs"] == 2
    for free in ({"period": "day"}, {"filter": "cab!=rare"}, {"since": "2024-02-29"}):
        assert "figures only" in get(site.planner, "/v1/metrics", measures="trips", **free)


def test_a_form_keeps_its_order_units_and_the_codes_of_its_day(site):
    def lines(reader, until):
        rows = get(reader, "/v1/reports/trip-form", until=until)
        return [(row["code"], row["value"], row["data_status"]) for row in rows]

    line = get(site.analyst, "/v1/reports/trip-form", until="2023-Q3")[1]
    assert [line["previous"], line["value"]] == [expected("2023", f"2023-{it}-30")["trips"] / 10 for it in ("06", "09")]
    tens = expected("2023", "2024")["trips"] / 10
    heading, absent = ("", None, None), ("", None, "missing")
    assert lines(site.analyst, "2023-12-31") == [heading, ("A", tens, "ok"), ("", 29, "ok"), absent]
    assert lines(site.planner, "2024-12-31") == [heading, ("B", 50, "ok"), ("", None, "hidden"), absent]
