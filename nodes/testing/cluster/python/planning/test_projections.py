"""Planning ahead on a secure cluster: population, needs, sites and daily demand."""

import csv
import io
import itertools
import math
import re
from datetime import date, datetime, timedelta
from urllib.parse import urlencode

import numpy as np
import pytest
from api_client import Api
from conftest import REPOSITORY
from pyarrow import parquet
from secure_cluster import secure_cluster, token_of

DAY = date(2026, 6, 30)
SIMULATED, STREET = "990101", "990102001"
REGISTERS = ("region", "grid", "building", "dwelling", "household", "resident", "death_case")
HERE = f"region := '{STREET}', on_day := '{DAY}'"
CANDIDATES = "西:121:31:60:300000,东:121.05:31:80:300000,大:121.05:31.001:500:900000"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A simulated district, and a street with 200 women of 79 in the west and 103 men of 59 in the east."""
    with secure_cluster(tmp_path_factory.mktemp("projections"), flags=("--bare",)) as site:
        district = site.folder / "district"
        site.done("simulate", "--people", 6_000, "--days", 0, "--seed", 11, "--until", DAY, "--out", district)
        for table in (district / "tables").iterdir():
            if table.stem not in REGISTERS:
                table.unlink()
        site.done("load", district)
        homes = {"west": ("001", 121.0), "east": ("002", 121.05), "hut": ("002", 121.054)}
        people = [("west", "F", "1947-01", "living")] * 200 + [("east", "M", "1967-01", "living")] * 102 + [
            ("hut", "M", "1967-01", "living"), ("west", "F", "1947-01", "moved"), ("west", "F", "1947-01", "deceased"),
            ("west", "F", None, "living")]
        site.api = Api(site)
        site.api.load(
            region=[{"code12": STREET + code, "name": f"河{code}"} for code in ("000", "001", "002")],
            building=[{"building_id": key, "grid_id": STREET + code, "lon": lon, "lat": 31.0}
                      for key, (code, lon) in homes.items()],
            dwelling=[{"dwelling_id": key, "building_id": key} for key in homes],
            household=[{"household_id": key, "dwelling_id": key} for key in homes],
            resident=[{"resident_key": f"p{n}", "household_id": home, "sex": sex, "birth_ym": born, "status": status}
                      for n, (home, sex, born, status) in enumerate(people)],
            organisation=[{"org_id": status, "kind": "institution", "street": f"{STREET}000", "capacity": 150,
                           "status": status} for status in ("active", "closed")],
            organisation_place=[{"org_id": key, "lon": 121.001, "lat": 31.0} for key in ("active", "closed")],
        )
        site.planner = site.person("planner", "planner")
        site.wait_recorded()
        yield site


def page(site, report, form="csv", login=None, **given):
    query = urlencode({"format": form, "language": "en", "region": STREET, "on_day": DAY} | given)
    return site.get(f"/v1/reports/{report}?{query}", token_of(login or site.planner))


def rows(site, report, **given):
    status, text = page(site, report, **given)
    assert status == 200, text
    return list(csv.DictReader(io.StringIO(text.lstrip("\ufeff"))))


def test_a_street_agrees_with_a_hand_calculation(site):
    def survival(at_60, age):
        return math.exp(-sum((0.0007 + at_60 * math.exp((age + n - 59) / 10)) * 0.99**n for n in range(14)))

    her, his = survival(0.00546, 79), survival(0.00979, 59)
    first, *_, last = site.sql(f"FROM planning.population_projection({HERE}, uncertainty := 0) ORDER BY year")
    assert [first[name] for name in ("people", "people_low", "aged_60", "aged_80")] == [303, 303, 200, 0]
    assert first["notes"] == ["reference_mortality", "ages_missing"]
    assert (last["year"], last["aged_80"], last["aged_60"]) == (2040, round(200 * her), round(200 * her + 103 * his))
    assert last["aged_80_high"] == round(200 * her + 1.2816 * math.sqrt(200 * her * (1 - her)))

    [needs] = site.sql(f"FROM planning.population_needs({HERE}, dependent := 20) WHERE year = 2040")
    dependent = 0.2 * (200 * her * 2 ** (13 / 7) + 103 * his / 2)
    meals = 12 * (200 * her + 103 * his)
    wanted = {"beds_now": 150, "beds": dependent / 2, "carers": dependent / 8 + dependent / 20, "meals": meals,
              "graves": 0.6 * last["deaths"], "cost_fen": 100 * (6000 * dependent + 1200 * 200 * her + 3 * meals)}
    assert {name: needs[name] for name in wanted} == pytest.approx(wanted, abs=0.8)


def census(site, day):
    """The simulated register lacks most younger people. Its own are passed as if they were all."""
    ages = site.sql(f"SELECT whole_years(born, DATE '{day}') AS age, count(*) AS n FROM v_person "
                    f"WHERE lives_here AND street LIKE '{SIMULATED}%' AND age BETWEEN 45 AND 59 GROUP BY age")
    people = {row["age"]: row["n"] for row in ages}
    return "census := '" + ",".join(f"{age}-{age}:{people.get(age, 0)}" for age in range(45, 60)) + "'"


def test_what_depends_on_ages_that_the_register_lacks_is_unknown(site):
    asked = f"region := '{SIMULATED}', on_day := '{DAY}', per := 'total'"

    def known_years(report, column, more=""):
        return site.sql(f"SELECT count({column}) AS n FROM planning.population_{report}({asked}{more})")[0]["n"]

    assert [known_years("projection", it) for it in ("people", "aged_60", "aged_65", "aged_80")] == [1, 1, 6, 15]
    assert known_years("needs", "beds") == 1
    for report, column in (("projection", "aged_60_high"), ("needs", "beds")):
        assert known_years(report, column, ", census := '50-59:3000'") == 11
        assert "lacks the younger ages" in page(site, f"population-{report}", "md", region=SIMULATED)[1]


def test_the_simulators_future_lies_in_the_interval(site):
    """Its last year is projected from the day before it. Beyond that, its people live on by its own death rates."""
    def projected(day):
        return site.sql(f"FROM planning.population_projection({census(site, day)}, "
                        f"region := '{SIMULATED}', on_day := '{day}', per := 'total', improvement := 0) ORDER BY year")

    def read(name):
        return parquet.read_table(site.folder / f"district/{name}.parquet").to_pylist()

    # The truth has the older people only, with the deaths that are not registered yet.
    dead = {row["resident_key"] for row in read("truth/resident_true") if row["died"]}
    living = [row for row in read("tables/resident") if row["status"] == "living" and row["resident_key"] not in dead]
    ages = (np.datetime64(DAY, "M") - np.array([row["birth_ym"] for row in living], "datetime64[M]")).astype(int) // 12
    back, ahead = projected(DAY - timedelta(365))[1], projected(DAY)[-1]
    source = (REPOSITORY / "nodes/simulate/src/life.rs").read_text("utf-8")
    rates = {sex: re.search(rf"const {name}: .* = \((.*), (.*)\)", source).groups()
             for sex, name in (("M", "MEN"), ("F", "WOMEN"))}
    at_60, rise = np.array([[*map(float, rates[row["sex"]])] for row in living]).T
    survival = np.exp(-sum(at_60 * np.exp(rise * (ages + 1 + year - 60)) for year in range(14)))
    for age in (60, 80):
        for row, came in ((back, (ages >= age).sum()), (ahead, survival[ages + 14 >= age].sum())):
            low, expected, high = (row[f"aged_{age}{end}"] for end in ("_low", "", "_high"))
            assert low <= came <= high < 1.35 * low and expected == pytest.approx(came, rel=0.03)


def test_each_streets_simulated_year_is_foreseen(site):
    """The projection begins on the day before the simulator's year, and so knows none of its deaths."""
    truth = parquet.read_table(site.folder / "district/truth/resident_true.parquet").to_pylist()
    dead = {row["resident_key"] for row in truth if row["died"]}
    people = site.sql(f"SELECT resident_key, street, whole_years(born, DATE '{DAY}') AS age FROM v_person")
    projected = site.sql(f"FROM planning.population_projection(region := '{SIMULATED}', "
                         f"on_day := '{DAY - timedelta(365)}', per := 'street', improvement := 0, "
                         f"{census(site, DAY - timedelta(365))}) WHERE year = {DAY.year}")
    inside = []
    for row, age in itertools.product(projected, (60, 80)):
        came = sum(it["street"] == row["code"] and it["age"] >= age and it["resident_key"] not in dead
                   for it in people if "age" in it)
        assert row[f"aged_{age}"] == pytest.approx(came, rel=0.06)
        inside.append(row[f"aged_{age}_low"] <= came <= row[f"aged_{age}_high"])
    assert inside and np.mean(inside) >= 0.5, inside


def test_a_street_has_one_projection_whoever_asks(site):
    query = f"FROM planning.population_projection(on_day := '{DAY}', per := '{{}}') WHERE year = 2040 ORDER BY code"
    streets, [total] = site.sql(query.format("street")), site.sql(query.format("total"))
    assert sum(row["aged_80"] for row in streets) == pytest.approx(total["aged_80"], abs=1)
    assert "people" in streets[-1] and "people" not in total, "a total is unknown if one of its streets is"
    assert site.sql(query.format("street"), site.person("local", f"analyst@{STREET}")) == streets[-1:]


def test_a_planner_goes_from_population_to_a_map(site):
    usual, longer = (rows(site, "population-projection", mortality=rate)[14] for rate in (100, 70))
    assert int(usual["Aged 80+, low"]) < int(usual["Aged 80+"]) < int(longer["Aged 80+"])
    first, needs = rows(site, "population-needs", in_homes=100)[:15:14]
    assert int(first["Meals a year, low"]) < int(first["Meals a year"]), "the interval includes the rounding"
    assert 0 < int(needs["Beds"]) < int(needs["Beds today"])

    asked = {"candidates": CANDIDATES, "min_age": 0, "users": 100, "budget_yuan": 900_000}
    plan = {row["Site"]: row["Plan"] for row in rows(site, "site-plan", **asked)[:4]}
    assert plan == {"西": "build", "东": "build", "大": "not chosen", "active": "existing"}
    assert re.search(r"<svg.*西.*</svg>", page(site, "site-plan", "html", **asked)[1], re.S)
    exact = site.sql(f"FROM planning.site_plan({HERE}, candidates := '{CANDIDATES}', min_age := 0, users := 100, "
                     "budget_yuan := 1200000)")
    assert {row["name"]: row["served"] for row in exact} == {"西": 50, "东": 0, "大": 103, "active": 150}
    for wrong in ("wset", "甲:31:121", "甲:121:31:many"):
        status, text = page(site, "site-plan", candidates=f"west,{wrong}")
        assert status == 400 and wrong in text, text


def test_moving_a_candidate_shows_a_planner_no_single_home(site):
    def demands(login):
        line = ",".join(f"c{n}:{121.045 + n / 2000:.4f}:31" for n in range(30))
        found = rows(site, "site-plan", login=login, candidates=line, reach_m=100, min_age=0, users=100)
        return {float(row["Demand within reach"]) for row in found if re.fullmatch(r"c\d+", row["Site"])}

    assert (demands(site.owner), demands(site.planner)) == ({0, 1, 102}, {0, 52.25})
    for report in ("site-plan", "site-demand", "population-projection", "population-needs"):
        status, text = page(site, report, rounding=1)
        assert status != 200 and "rounding" in text


@pytest.mark.parametrize("reach_m", [100, 500, 6000])
def test_a_planners_reach_has_bounds_around_the_exact_one(site, reach_m):
    asked = {"candidates": CANDIDATES, "min_age": 0, "reach_m": reach_m}
    exact, rough = (rows(site, "site-plan", login=login, **asked)[:4] for login in (site.owner, site.planner))
    people = "Older people within reach"
    true = {row["Site"]: int(row[people]) for row in exact}
    assert true["东"] == {100: 102, 500: 103, 6000: 303}[reach_m]
    for row in rough:
        low, high = int(row[f"{people}, low"]), int(row[f"{people}, high"])
        assert low <= true[row["Site"]] <= high and low <= int(row[people]) <= high
        assert reach_m == 100 or high - low <= 18, "grids that are wholly within reach"
    assert "are estimates" in page(site, "site-plan", "md", **asked)[1]
    assert "Check its longitude" in page(site, "site-plan", "md", candidates="甲:12.1:31")[1]


def test_coverage_counts_candidates_as_built(site):
    def far(login, **given):
        found = rows(site, "site-coverage", login=login, min_age=0, **given)
        return {row["Community"]: row["Out of reach"] for row in found}["河002"]

    assert (far(site.owner), far(site.owner, candidates="东:121.05:31")) == ("103", "0")
    # A planner's 104.5 people are spread over two buildings, and one is out of reach.
    assert far(site.planner, candidates="东:121.05:31", reach_m=300) == "50"


def test_a_planner_measures_coverage_only_from_fixed_sets_of_sites(site):
    for report in ("site-coverage", "site-choice"):
        assert rows(site, report, on_day="2026-05", places="institution")
        assert rows(site, report, login=site.owner, places="hut")
        for places in ("hut", "active", "institution,hut"):
            status, text = page(site, report, on_day="2026-05", places=places)
            assert status != 200 and "one of nothing, canteen, institution" in text


def test_demand_follows_the_districts_own_holidays(site, tmp_path):
    calendar = tmp_path / "holidays.toml"
    calendar.write_text('[[year]]\nyear = 2026\nnotice = "test"\nwork = []\n'
                        'off = [["2026-06-01", "2026-06-03"], ["2026-07-02", "2026-07-03"]]\n', "utf-8")
    site.done("settings", "holidays", calendar)
    served = {"rests": [*range(1, 27), *range(30, 71)], "late": range(7, 71), "gone": range(50, 71)}
    site.api.load(meal=[
        {"meal_id": f"{key}-{ago}-{n}", "canteen_id": key, "resident_key": f"p{n}",
         "ts": datetime(2026, 6, 30, 4) - timedelta(ago)}
        for key, days in served.items() for ago in days for n in range(20)])
    asked = f"on_day := '{DAY}', days := 5"
    assert site.sql("SELECT org_id, list(expected::INT ORDER BY day) AS n "
                    f"FROM planning.demand_forecast({asked}) GROUP BY 1 ORDER BY 1") == [
        {"org_id": "late", "n": [20] * 5}, {"org_id": "rests", "n": [20, 20, 0, 0, 20]}]
    assert site.sql(f"SELECT sum(expected)::INT AS n FROM planning.site_demand({asked})") == [{"n": 160}]
    days = rows(site, "site-demand", region="", days=5)
    assert (days[0]["Reported"], days[56]["Expected"]) == ("40", "40")
