"""Every way to a score gives the same band and coverage, and stored reasons follow what is known."""

import csv
import io
import json
import time
import uuid

import pytest
from district_dates import NOW, month
from flight_sql import load
from launcher import until
from secure_cluster import secure_cluster, token_of

BARE = {"subsidy_approval": "g", "subsidy_triage": "r", "activity": "o", "satisfaction": "s", "fall_risk": "r",
        "home_hazard": "w"}
KEYS = {"g": "grant_id", "r": "resident_key", "o": "org_id", "s": "rec_id", "w": "dwelling_id"}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("coverage")) as secure:
        for table, rows in {
            "dwelling": [{"dwelling_id": home} for home in ("w", "sensed")],
            "device": [{"device_id": kind, "dwelling_id": "sensed", "kind": kind} for kind in ("gas", "smoke")],
            "household": [{"household_id": "h", "dwelling_id": "w"}],
            "resident": [{"resident_key": "r", "household_id": "h", "sex": "F", "birth_ym": "1942-03",
                          "living": "alone", "status": "living"}],
            "subsidy": [{"grant_id": "g", "resident_key": "r", "state": "review"}],
            "organisation": [{"org_id": "o", "kind": "social", "status": "active"}],
            "org_month": [{"org_id": "o", "ym": month(1)}],
            "service_record": [{"rec_id": "s", "org_id": "o", "resident_key": "r", "ts": NOW}],
        }.items():
            load(secure, table, rows)
        yield secure


def ask(site, *words):
    return json.loads(site.done(*words, "--format", "json"))


def post(site, path, body):
    status, text = site.get(path, token_of(site.owner), body)
    assert status == 200, text
    return json.loads(text)


def stored(site, model, key, condition="true"):
    query = f"""FROM (FROM score WHERE model = '{model}' AND entity = '{key}' ORDER BY log_index DESC, seq DESC LIMIT 1)
                WHERE {condition}"""
    return until(lambda: site.sql(query), f"{model} of {key} with {condition}", 60)[0]


@pytest.mark.parametrize(("model", "key"), BARE.items())
def test_too_little_is_unknown_on_every_path(site, model, key, tmp_path):
    direct = ask(site, "score", model, key, "--record", "--readings")
    share = 1 - len(direct["missing_features"]) / len(direct["readings"])
    row = stored(site, model, key, f"abs(coverage - {share}) < 1e-9")
    (tmp_path / "keys.csv").write_text(f"{KEYS[key]}\n{key}\n", "utf-8")
    replay = post(site, "/v1/rpc/Scores/ReplayDecision", {"decision_id": direct["decision_id"]})
    answers = [
        direct, row, replay["replayed"], ask(site, "audit", "show", direct["decision_id"])["score"],
        *site.sql(f"FROM predict('{model}', (SELECT '{key}' AS {KEYS[key]}))"),
        *csv.DictReader(io.StringIO(site.done("score", model, "--file", tmp_path / "keys.csv", "--out", "-"))),
        ask(site, "model", "watch", model, "--entity", key, "--band", "unknown", "--count", 1,
            "--from-log-index", row["log_index"]),
    ]
    for record in (False, True):
        answer = post(site, f"/v2/models/{model}/infer", {
            "inputs": [{"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": [key]}],
            "outputs": [{"name": "band"}, {"name": "coverage"}], "parameters": {"record": record}})
        assert answer["parameters"]["coverage"] == pytest.approx(share)
        answers.append({it["name"]: it["data"][0] for it in answer["outputs"]})
    if key == "r":
        answers += [it for it in post(site, "/v1/portrait/r", None)["indicators"] if it["name"] == model]
        answers += site.sql(f"FROM v_indicators WHERE name = '{model}'")
    assert replay["identical"]
    expected = [("unknown", pytest.approx(share))] * (11 if key == "r" else 9)
    assert [(it["band"], float(it["coverage"])) for it in answers] == expected


def test_a_released_version_keeps_its_band(site, zoo):
    site.done("model", "push", zoo / "subsidy_approval", login=site.person("author", "data_scientist"))
    site.done("model", "approve", "subsidy_approval", 1)
    old = ask(site, "score", "subsidy_approval", "g", "--version", 1)
    assert (old["band"], old["coverage"]) == ("fast_track", 1 / 6)


@pytest.mark.parametrize(("report", "model", "column"),
                         [("fall-risk", "fall_risk", "Band"), ("organisation-activity", "activity", "State")])
def test_reports_say_what_is_unknown(site, report, model, column):
    share = stored(site, model, BARE[model])["coverage"]
    text = site.done("report", "render", report, "--as", "csv", "--language", "en", "--out", "-")
    (row,) = csv.DictReader(io.StringIO(text))
    assert (row[column], float(row["Inputs measured"])) == ("unknown", pytest.approx(share, abs=1e-3))


def test_stored_reasons_follow_the_readings_while_the_score_hardly_moves(site):
    stored(site, "home_hazard", "sensed", "band = 'unknown'")
    has = "len(list_filter(reasons, lambda r: r.feature = '{}' AND r.value {})) = 1".format
    for kind, value, condition in [("gas", 0, has("gas", "= 0")), ("gas", 90, "band = 'high' AND score > 0.998"),
                                   ("smoke", 1, has("smoke", "> 0")), ("smoke", 0, has("smoke", "= 0"))]:
        post(site, "/v1/events", {"event_id": uuid.uuid4().hex, "source": "gateway", "device_id": kind, "kind": kind,
                                  "value": value, "event_time_us": time.time_ns() // 1000})
        stored(site, "home_hazard", "sensed", condition)
