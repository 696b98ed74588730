"""What data scientists write in views: any window, filters, percentiles, codes, scores, and entities of their own."""

import json
import math
from datetime import UTC, datetime, timedelta

import numpy as np
import pytest
from api_client import EAST, WEST, Api, load_district
from launcher import until
from lightgbm import LGBMClassifier
from pandas import DataFrame
from secure_cluster import secure_cluster, token_of
from small_models import activate, event, package, refusal, send, view_text

import hearth

NOW = datetime.now(UTC).replace(tzinfo=None)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("features"), flags=("--bare",)) as secure:
        load_district(Api(secure), 3, 1)
        yield secure


@pytest.fixture(scope="module")
def sam(site):
    return site.person("sam", "data_scientist")


def push(site, text):
    file = site.folder / "view.toml"
    file.write_text(text, "utf-8")
    return site.run("view", "push", file)


def online(site, view, key):
    """The values of one entity, once all entities have the same in `features_at`."""
    until(lambda: not Api(site)("Views/Get", name=view).HasField("backfill"), "the backfill", 60)
    assert " 0 differ, 0 partial" in site.done("verify-parity", "--view", view)
    rows = site.sql(f"SELECT *, value::TEXT AS v FROM feature_current WHERE view = '{view}' AND entity_key = '{key}'")
    return {row["feature"]: float(row["v"]) for row in rows}


def stored(site, model, key, score):
    query = f"FROM score WHERE model = '{model}' AND entity = '{key}' AND abs(score - {score}) < 1e-4"
    return until(lambda: site.sql(query), f"{model} of {key} is {score}", 60)[0]


def test_windows_filters_and_percentiles_of_earlier_and_later_events(site):
    values = np.random.default_rng(0).uniform(5, 40, 200).round(3)
    events = [event("d00", "temperature", value, at * 12_000) for at, value in enumerate(values)]
    send(site, [*events[::2], event("d00", "temperature", 39, 40 * 86_400)])
    of = "kind = 'temperature', aggregate"
    push(site, view_text(
        "heat", "resident", f"hot: {of} = 'count', window = '30d', where = 'value > 30'",
        f"ever: {of} = 'count', where = 'value > 30'", f"frost: {of} = 'count', window = '24h', where = 'value < 0'",
        f"p95: {of} = 'p95', window = '30d', default = nan")).check_returncode()
    send(site, events[1::2])
    hot = (values > 30).sum()
    assert online(site, "heat", "r00") == {
        "hot": hot, "ever": hot + 1, "frost": 0, "p95": pytest.approx(np.percentile(values, 95), rel=0.005)}
    assert math.isnan(online(site, "heat", "r01")["p95"])


def test_a_year_of_meals_is_counted_and_one_diagnosis_is_found(site, sam):
    Api(site).load(
        meal=[{"meal_id": f"m{day}", "resident_key": "r00", "ts": NOW - timedelta(day)} for day in range(1, 301)],
        health_summary=[{"resident_key": "r00", "chronic_codes": ["I10", "e11.9"]},
                        {"resident_key": "r01", "chronic_codes": []}])
    codes = "column = 'health_summary.chronic_codes', default = -1, transform"
    text = view_text("meals", "resident", "meals: rows = 'meal', of = 'ts', aggregate = 'count', window = '365d'",
                     f"diabetes: {codes} = 'any_of:E10*|E11*'", f"other: {codes} = 'any_of:I1'")
    for _ in range(2):
        push(site, text).check_returncode()
    assert online(site, "meals", "r00") == {"meals": 300, "diabetes": 1, "other": 0}
    assert [online(site, "meals", key)["diabetes"] for key in ("r01", "r02")] == [0, -1]
    second = site.folder / "second.toml"
    second.write_text("exact_rows = false\n" + text.replace("version = 1", "version = 2"), "utf-8")
    site.done("view", "push", second, login=sam)
    site.done("view", "activate", "meals", 2)
    assert online(site, "meals", "r00")["meals"] == 64
    assert "newest 64 rows" in Api(site)("Views/Get", name="meals").features[0].source


def test_a_nan_default_is_scored_explained_and_replayed(site, sam, tmp_path):
    view = view_text("gaps", "resident", "a: expression = '0'", "b: expression = '0'",
                     "drugs: column = 'health_summary.drugs_n', default = nan")
    summed = site.run("model", "push", package(site.folder, view, [1, 1, 1], 9))
    assert "the default of drugs is NaN" in summed.stdout + summed.stderr
    # In another order than the view's.
    rows = DataFrame({"drugs": [np.nan, 1, 2, 3] * 50, "a": 0, "b": 0})
    model = LGBMClassifier(n_estimators=5, verbose=-1).fit(rows, rows.drugs.isna())
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_LOGIN", str(sam))
        hearth.push(model, rows, name="gaps", view="gaps", address=site.cluster.grpc[0], out=tmp_path)
    activate(site, tmp_path, sam)
    row = stored(site, "gaps", "r02", model.predict_proba(rows)[0, 1])
    scored = Api(site)("Scores/Score", model="gaps", entity="r02", record=True, explain=True)
    assert scored.score == pytest.approx(row["score"])
    assert [it.feature for it in scored.contributions if it.contribution] == ["drugs"] and scored.link == "logit"
    assert Api(site)("Scores/ReplayDecision", decision_id=scored.decision_id).identical
    assert site.get("/v1/portrait/r02", token_of(site.owner))[0] == 200
    site.done("audit", "verify")


def test_a_score_is_a_feature_at_its_own_time_and_cycles_are_refused(site, sam, tmp_path):
    home = "via = 'resident.household_id>household.dwelling_id'"
    person = view_text("person", "resident", f"home: score = 'home', {home}, default = -1")
    assert "no model home scores the entity dwelling" in push(site, person).stderr
    at_once = "scoring.min_interval_s = 0\n"
    damp = view_text("home", "dwelling", "damp: kind = 'humidity', aggregate = 'last'")
    activate(site, package(tmp_path, damp, [1], more=at_once), sam)
    alert = "alert = { min_score = 150, kind = 'damp', severity = 'minor' }"
    activate(site, package(tmp_path, person, [2], more=at_once + alert), sam)
    for value in (40, 90):
        send(site, [event("d01", "humidity", value)])
        stored(site, "person", "r01", 2 * value)
    assert site.sql("SELECT resident_key FROM alert WHERE kind = 'damp'") == [{"resident_key": "r01"}]
    assert online(site, "person", "r01") == {"home": 90}
    around = """(SELECT 'r01', ts + to_microseconds(shift) FROM score, (VALUES (-1), (0)) t(shift)
                 WHERE model = 'home' AND score = 90 ORDER BY shift)"""
    assert [it["home"] for it in site.sql(f"FROM features_at('person', {around}, known_at := now())")] == [40, 90]
    tried = Api(site)("Models/Backtest", name="person", version="1", thresholds=[200])[-1].result
    assert [it.cases for it in tried.versions[0].thresholds] == [1, 0]

    site.done("model", "push", package(tmp_path, view_text("next", "resident", "a: score = 'person'"), [1]))
    cycle = package(tmp_path, view_text("person", "resident", "a: score = 'next'", version=2), [1], 2)
    assert "cycle: person reads next reads person" in refusal(site, "model", "push", cycle)


def fill(site, table, *rows):
    file = site.folder / "feed.toml"
    file.write_text(f"feed = '{table}'\nversion = 1\ndepartment = 'works'\ntable = '{table}'")
    site.done("feed", "push", file)
    lines = [json.dumps({"time_us": event("", "", 0)["event_time_us"], "row": row}) for row in rows]
    status, answer = site.get(f"/v1/feeds/{table}", token_of(site.owner), "\n".join(lines).encode())
    assert status == 200 and not json.loads(answer)["rejected"], answer


@pytest.mark.parametrize(("table", "about"), [("lift", "nothing"), ("pump", "building")])
def test_the_rows_of_a_declared_table_are_entities_in_their_regions(site, sam, tmp_path, table, about):
    view = view_text(table, f"site:{table}", f"age: column = 'site:{table}.age'",
                     "hot: kind = 'temperature', aggregate = 'max', window = '10m'")
    assert "is not declared" in push(site, view).stderr
    site.done("site", "table", table, "--title", table, "--about", about, "--key", "code", "--class", "internal")
    for column, kind in (("age", "number"), ("area", "text")):
        site.done("site", "column", f"{table}.{column}", "--title", column, "--type", kind, "--class", "internal")
    rows = [{"code": "L1", "age": 1, "area": EAST}, {"code": "L2", "age": 2, "area": WEST}]
    if about == "nothing":
        site.done("site", "limit", table, "--region", "area")
    else:
        homes = site.sql("SELECT building_id FROM dwelling WHERE dwelling_id IN ('w00', 'w03') ORDER BY dwelling_id")
        rows = [row | home for row, home in zip(rows, homes, strict=True)]
    east, west = ("/".join(filter(None, [row.get("building_id"), row["code"]])) for row in rows)
    fill(site, table, *rows)
    activate(site, package(tmp_path, view, [100, 1], more="scoring.min_interval_s = 0"), sam)
    stored(site, table, west, 200)
    send(site, [event("d02", "temperature", 21), event(east, "temperature", 22)])
    assert stored(site, table, east, 122)["entity_kind"] == f"site:{table}"
    fill(site, table, rows[0] | {"age": 3})
    stored(site, table, east, 322)
    assert online(site, table, east) == {"age": 3, "hot": 22}
    assert {it["entity"] for it in site.sql(f"FROM score WHERE model = '{table}'")} == {east, west}
    assert site.sql(f"SELECT hot IS NULL AS hot FROM features_at('{table}', (SELECT 'd02', now()))") == [{"hot": True}]
    if about == "nothing":
        assert site.sql("FROM predict('lift', (SELECT 5 AS age, 'L1' AS code))")[0]["score"] == 522
        fill(site, table, {"code": "L3", "age": 4, "area": EAST})
        send(site, [event("L3", "temperature", value, ago_s) for value, ago_s in ((10, 9_000), (30, 7_200))])
        tried = Api(site)("Models/Backtest", name=table, version="1", thresholds=[425])[-1].result
        assert tried.versions[0].thresholds[0].cases == 1
    assert "retire it first" in refusal(site, "site", "limit", table, "--role", "doctor")
    western = site.person(f"west.{table}", f"data_scientist@{WEST}")
    watched = site.done("model", "watch", table, "--from-log-index", 1, "--count", 1, "--format", "json", login=western)
    assert json.loads(watched)["entity"] == west
    assert refusal(site, "score", table, east, login=western)


def test_only_the_assigned_model_feeds_the_fall_risk(site, sam, tmp_path):
    def shown():
        site.wait_recorded()
        report = site.sql("SELECT DISTINCT mean_p FROM planning.fall_risk()")
        indicators = json.loads(site.get("/v1/portrait/r00", token_of(site.owner))[1])["indicators"]
        return [row["mean_p"] for row in report], [it["name"] for it in indicators if it["name"].startswith("fall")]

    for name, score in (("fall_risk", 0.75), ("falls", 0.25)):
        view = view_text(name, "resident", "one: expression = '1'", version=9)
        activate(site, package(tmp_path, view, [score]), sam)
        stored(site, name, "r03", score)
    assert shown() == ([0.75], ["fall_risk", "falls"])
    assert "entity organisation" in refusal(site, "model", "assign", "activity", "falls")
    assert "no band `high`" in site.run("model", "assign", "fall_risk", "falls").stderr
    assert shown() == ([0.25], ["falls"])
    site.done("model", "retire", "falls", 1)
    assert shown() == ([0.75], ["fall_risk"])
