"""A backtest counts the cases that a version would have opened, and opens none."""

import json

import pytest
from api_client import EAST, Api, load_district
from launcher import until
from secure_cluster import secure_cluster
from small_models import activate, event, package, refusal, send, view_text

HOUR = 3_600


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("backtest"), flags=("--bare",)) as secure:
        load_district(Api(secure), 3, 1)
        yield secure


@pytest.fixture(scope="module")
def sam(site):
    return site.person("sam", "data_scientist")


def alert(kind, threshold):
    return f"scoring.min_interval_s = 0\nalert = {{ min_score = {threshold}, kind = '{kind}', severity = 'major' }}"


def backtest(site, login, *words):
    result = json.loads(site.done("model", "backtest", *words, "--format", "json", login=login))
    return result, {(it["version"], it["threshold"]): (it["cases"], it["found"]) for it in result["thresholds"]}


def cases(site, kind):
    return site.sql(f"SELECT alert_id, dwelling_id FROM alert WHERE kind = '{kind}' ORDER BY dwelling_id")


def test_cases_a_day_and_confirmed_ones_for_both_versions_and_other_thresholds(site, sam, tmp_path):
    # d00 crosses 70 twice within an hour, which is one case, and again days later. d01 rises three hours ago.
    past = [("d00", 40, 120), ("d00", 75, 100), ("d00", 40, 99.9), ("d00", 75, 99.5), ("d00", 40, 99),
            ("d00", 75, 50), ("d00", 40, 49), ("d01", 75, 3)]
    send(site, [event(device, "humidity", value, hours * HOUR) for device, value, hours in past])
    view = view_text("damp", "dwelling", "damp: kind = 'humidity', aggregate = 'last', window = '1d'")
    activate(site, package(tmp_path, view, [1], 1, alert("damp", 80)), sam)
    site.done("model", "push", package(tmp_path, view, [1], 2, alert("damp", 70)), login=sam)
    send(site, [event("d01", "humidity", 95), event("d02", "humidity", 85), event("d03", "humidity", 85)])
    until(lambda: len(cases(site, "damp")) == 3, "the active version has opened its cases", 60)
    opened, api = cases(site, "damp"), Api(site)
    for case, outcome in zip(opened, ["settled_by_telephone"] * 2 + ["false_alarm"], strict=True):
        for action in ("ack", "feedback", "close"):
            api("Alerts/Act", alert_id=case["alert_id"], action=action, outcome=outcome, note="visited")

    result, counts = backtest(site, sam, "damp", 2, "--thresholds", 90)
    assert [counts[it] for it in (("2", 70), ("1", 80), ("2", 90))] == [(5, 2), (3, 2), (1, 1)]
    assert result["thresholds"][0]["cases_per_day"] == pytest.approx(1, abs=0.01)
    early = next(it for it in result["cases"] if it["case"] == opened[0]["alert_id"])
    assert [early["lead_s"], early["active_lead_s"]] == pytest.approx([3 * HOUR, 0], abs=300)
    assert any("too short: events" in note for note in result["notes"])
    result, counts = backtest(site, sam, "damp", 2, "--days", 3, "--lead-hours", 1)
    assert counts["2", 70] == (4, 1) and not any("too short" in note for note in result["notes"])
    result, counts = backtest(site, site.person("approver", "model_officer"), "damp", 2)
    assert (counts["2", 70], len(result["cases"])) == ((5, 2), 2)
    assert cases(site, "damp") == opened
    assert refusal(site, "model", "backtest", "damp", 2, login=site.person("east", f"data_scientist@{EAST}"))


def test_silence_opens_a_case_without_an_event(site, sam, tmp_path):
    send(site, [event("d00", "motion", 1, hours * HOUR) for hours in range(40) if not 10 < hours < 20])
    view = view_text("still", "resident", "still: kind = 'motion', aggregate = 'time_since_s'")
    site.done("model", "push", package(tmp_path, view, [1 / HOUR], 1, alert("still", 8)), login=sam)
    assert backtest(site, sam, "still", 1, "--days", 2, "--thresholds", 11)[1] == {("1", 8): (1, 0), ("1", 11): (0, 0)}


def test_registers_are_read_as_they_were(site, sam, tmp_path):
    api = Api(site)
    for capacity in (1, 9, 2):
        api.load(organisation=[{"org_id": "o", "capacity": capacity}])
        second = "SELECT date_trunc('second', max(recv_ts)) < date_trunc('second', now()) AS over FROM register_history"
        until(lambda query=second: site.sql(query)[0]["over"], "the next second", 10)
    view = view_text("size", "organisation", "size: column = 'organisation.capacity'")
    site.done("model", "push", package(tmp_path, view, [1], 1, alert("size", 5)), login=sam)
    assert backtest(site, sam, "size", 1, "--thresholds", 10)[1] == {("1", 5): (1, 0), ("1", 10): (0, 0)}
