"""fall_risk, fall_detect and home_hazard, used and trained on a cluster with TLS and sign-in."""

import csv
import json
import os
import time
import tomllib
from datetime import date, datetime, timedelta, timezone
from pathlib import Path

import numpy as np
import onnxruntime
import pytest
from conftest import REPOSITORY
from flight_sql import load
from launcher import until
from secure_cluster import secure_cluster
from sensor_events import HOUR, SECOND, WITHIN_S, event, now_us, packet, send, wait_scored

from hearth import HearthError
from hearth.train import sensor_rows, train, wrist_network, wrist_recordings

UMAFALL = Path(os.environ.get("HEARTH_DATA", REPOSITORY / "../shared/data")) / "umafall/wrist.csv.gz"
MODELS = ("fall_risk", "fall_detect", "home_hazard")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("sensors")) as site:
        # The events end at midnight in UTC+8. For the next six hours they would count as live and could open cases.
        end = (datetime.now(timezone(timedelta(hours=8))) - timedelta(hours=6)).date()
        site.done("simulate", "--people", 1_000, "--days", 1, "--until", end, "--out", site.folder / "district")
        site.done("load", site.folder / "district")
        site.sam = site.person("sam", "data_scientist")
        yield site


def add_homes(site, keys, kind="gateway"):
    """A woman who lives alone, her home and its device all have the same key."""
    building = site.sql("SELECT min(building_id) AS id FROM building")[0]["id"]
    woman = {"sex": "F", "birth_ym": "1945-03", "living": "alone", "status": "living"}
    load(site, "dwelling", [{"dwelling_id": key, "building_id": building} for key in keys])
    load(site, "household", [{"household_id": key, "dwelling_id": key} for key in keys])
    load(site, "resident", [{"resident_key": key, "household_id": key, **woman} for key in keys])
    load(site, "device", [{"device_id": key, "dwelling_id": key, "kind": kind} for key in keys])


def score(site, model, key, *words):
    return json.loads(site.done("score", model, key, *words, "--format", "json", login=site.sam))["score"]


def cases(site, prefix):
    rows = site.sql(
        f"SELECT dwelling_id, kind, model FROM alert WHERE starts_with(dwelling_id, '{prefix}') ORDER BY ALL"
    )
    return [tuple(row.values()) for row in rows]


def test_a_loaded_district_shows_no_drift_and_no_case_of_a_model(site):
    query = "SELECT feature, psi FROM model_drift WHERE model = 'fall_risk' AND version = '4' AND scores > 300"
    until(lambda: site.sql(query), "enough people are counted", WITHIN_S)
    # A slow load is sampled once before its events have come. The pass that follows its end corrects that.
    until(lambda: max(row["psi"] for row in site.sql(query)) < 0.25, "no drift", WITHIN_S, lambda: site.sql(query))
    assert site.sql(f"FROM alert WHERE model IN {MODELS}") == []


def test_a_model_that_never_saw_an_assessment_can_still_be_pushed(site, zoo):
    assert "validated" in site.done("model", "push", zoo / "fall_risk_card", login=site.sam)


def test_fall_risk_rises_with_each_new_fact_and_version_2_stays(site):
    add_homes(site, ["frail"])
    scores, before = [score(site, "fall_risk", "frail")], score(site, "fall_risk", "frail", "--version", 2)
    for days_ago in (200, 3, 1):
        send(site, [event("frail", "fall", now_us() - 24 * days_ago * HOUR)])
        scores.append(score(site, "fall_risk", "frail"))
    load(site, "assessment", [{"assess_id": "frail", "resident_key": "frail", "level1_5": 4, "date": date(2024, 5, 1)}])
    scores.append(score(site, "fall_risk", "frail"))
    assert score(site, "fall_risk", "frail", "--version", 2) == before
    send(site, [event("frail", "gait_speed", now_us(), value=50, unit="cm/s")])
    scores.append(score(site, "fall_risk", "frail"))
    assert np.diff(scores).min() > 0.02, scores


def test_fall_risk_counts_a_fall_once_for_its_wearer_until_it_is_dismissed(site):
    def stored(key):
        rows = site.sql(f"FROM score WHERE model = 'fall_risk' AND entity = '{key}' "
                        "ORDER BY log_index DESC, seq DESC LIMIT 1")
        return rows and rows[0]["band"]

    add_homes(site, ["wife"], kind="wear")
    load(site, "resident", [{"resident_key": key, "household_id": "wife", "birth_ym": "1945-03", "sex": sex,
                             "living": "couple", "status": "living"} for key, sex in [("wife", "F"), ("husband", "M")]])
    load(site, "device", [{"device_id": "wife", "dwelling_id": "wife", "kind": "wear", "wearer_key": "wife"}])
    before = {key: score(site, "fall_risk", key) for key in ("wife", "husband")}
    send(site, [event("wife", kind, now_us() - 10 * n * SECOND) for n in range(10)
                for kind in ("fall", "motion", "door")])
    until(lambda: stored("wife") in ("medium", "high"), "her fall is scored", WITHIN_S)
    falls = "SELECT falls_12m FROM features_at('fall_risk', (SELECT unnest(['wife', 'husband']), now()))"
    assert site.sql(falls, site.sam) == [{"falls_12m": 1}, {"falls_12m": -1}]
    assert score(site, "fall_risk", "wife") > before["wife"] + 0.05
    (case,) = site.sql("SELECT alert_id FROM alert WHERE resident_key = 'wife' AND kind = 'fall'")
    site.done("alert", "act", case["alert_id"], "ack")
    for step in ("feedback", "close"):
        site.done("alert", "act", case["alert_id"], step, "--outcome", "false_alarm")
    until(lambda: stored("wife") == stored("husband") == "unknown", "the fall no longer counts", WITHIN_S)
    assert {key: score(site, "fall_risk", key) for key in before} == before


def test_fall_risk_is_monotone_and_walking_speed_outweighs_age_and_sex(zoo):
    session = onnxruntime.InferenceSession(zoo / "fall_risk_4/model.onnx")
    unknown = {it["name"]: it.get("default", 0) for it in tomllib.loads(sensor_rows.view("fall_risk"))["feature"]}

    def risk(**known):
        return session.run(["probabilities"], {"features": np.float32([list((unknown | known).values())])})[0][0, 1]

    worsening = {
        "age": range(60, 101),
        "falls_12m": range(10),
        "gait_aid": (0, -1, 1),
        "vertigo": (0, -1, 1),
        "drugs_n": range(10),
        "vision": range(4),
        "hearing": range(4),
        "cognition_score": range(30, -1, -2),
        "dep_score": range(16),
        "assessed_ability": (1, 0, 2, 3, 4, 5),
        "gait_speed_mean_7d": np.arange(1.9, 0.1, -0.02),
    }
    for name, values in worsening.items():
        assert np.diff([risk(**{name: value}) for value in values]).min() > 0, name
    assert risk(age=70, female=0, gait_speed_mean_7d=0.8) > risk(age=90, female=1, gait_speed_mean_7d=1.0)


def test_every_hazard_moves_the_score_is_its_reason_and_leaves_its_case_to_the_rules(site):
    readings = {
        "gas": ("gas", 25),
        "carbon_monoxide": ("co", 90),
        "smoke": ("smoke", 1),
        "water_leak": ("water", 2),
        "heat": ("temperature", 45),
        "cold": ("temperature", 4),
        "breathing": ("respiration", 5),
        "pulse": ("heart_rate", 150),
        "sos": ("sos", 1),
        "help": ("help", 1),
        "fall": ("fall", 1),
    }
    add_homes(site, [f"acute-{reason}" for reason in readings])
    send(site, [event(f"acute-{reason}", kind, now_us(), value=value) for reason, (kind, value) in readings.items()])
    for reason in readings:
        wait_scored(site, "home_hazard", f"acute-{reason}", f"score > 0.2 AND reasons[1]::VARCHAR LIKE '%{reason}%'")
    assert cases(site, "acute-gas") == [("acute-gas", "gas_leak", "rules")]
    assert all(model != "home_hazard" for *_, model in cases(site, "acute-"))
    send(site, [event("acute-gas", "gas", int(time.time() * SECOND), value=0.2)])
    assert score(site, "home_hazard", "acute-gas") < 0.02


def test_a_detected_fall_is_one_case_of_its_home_and_has_its_own_time(site, zoo):
    rows = csv.DictReader((zoo / "fall_detect_4/golden.csv").read_text("utf-8").splitlines())
    fall = np.float32(max(rows, key=lambda row: float(row["score"]))["wrist"].split()).reshape(-1, 3)
    add_homes(site, ["fell-late", "fell-long-ago"], kind="wear")
    load(site, "resident", [{"resident_key": "a-child", "household_id": "fell-late", "birth_ym": "2015-01"}])
    at_us = now_us() - HOUR // 2
    reconnected = [
        packet("fell-long-ago", at_us - 20 * HOUR, fall, 50_000),
        packet("fell-long-ago", now_us() - 3 * SECOND, [[0, 0, 9.8]] * 50),
    ]
    send(site, [*reconnected, packet("fell-late", at_us, fall, 50_000)])
    until(lambda: cases(site, "fell-late"), "the fall is a case", WITHIN_S)
    wait_scored(site, "home_hazard", "fell-late", "score > 0.2")
    send(site, [event("fell-late", "fall", now_us(), value=1)])
    assert cases(site, "fell-") == [("fell-late", "fall", "fall_detect")]
    [case] = site.sql("SELECT resident_key, epoch_us(event_ts) AS us FROM alert WHERE dwelling_id = 'fell-late'")
    # Nobody is named as the watch's wearer, and two live there.
    assert not case.get("resident_key") and 0 < case["us"] - at_us <= 32 * SECOND


def test_stillness_opens_a_case_unless_somebody_went_out_or_the_home_is_offline(site):
    keys, last = ["still-hot", "still-in", "still-offline", "still-out"], now_us() - 11 * HOUR
    add_homes(site, keys)
    # This home reaches the alert's score before the alert applies to it.
    send(site, [event("still-hot", "temperature", now_us(), value=70)])
    wait_scored(site, "home_hazard", "still-hot", "score > 0.8")
    events = [event("still-out", "door", last - 30 * SECOND), event("still-offline", "heartbeat", last)]
    # After a departure the model would only ask by now, and a cold, damp room must not make that a case.
    events += [event("still-out", "temperature", now_us(), value=5), event("still-out", "humidity", now_us(), value=99)]
    for key in keys:
        events += [event(key, "motion", last - step * HOUR // 5) for step in range(100)]
        events += [event(key, "door", last - hours * HOUR) for hours in (5, 6, 9, 10)]
    # One home has a rhythm, so that the parity check covers it.
    events += [event("still-in", "motion", last - ago * HOUR) for ago in range(24, 300) if ago % 24 < 20 and ago % 7]
    send(site, events + [event(key, "gas", now_us(), value=0.1) for key in keys])
    until(lambda: len(cases(site, "still-")) >= 2, "the cases are open", WITHIN_S)
    assert cases(site, "still-") == [(key, "inactivity", "home_hazard") for key in keys[:2]]
    assert score(site, "home_hazard", "still-offline") < 0.02
    assert 0.8 < score(site, "home_hazard", "still-out") < 0.95
    wait_scored(site, "home_hazard", "still-offline", "band = 'unknown'")
    for view in ("home_hazard", "fall_risk"):
        site.done("verify-parity", "--view", view)


def test_the_detector_does_not_depend_on_the_axes(zoo):
    rng = np.random.default_rng(1)
    lines = (zoo / "fall_detect_4/golden.csv").read_text("utf-8").splitlines()[1:]
    windows = np.float32([row[0].split() for row in csv.reader(lines)]).reshape(len(lines), -1, 3)
    network = wrist_network.Network((zoo / "fall_detect_4/model.onnx").read_bytes())
    scores = network.scores(windows)
    assert scores.min() < 0.1 and scores.max() > 0.9
    np.testing.assert_allclose(network.scores(windows[..., [1, 2, 0]] * [1, -1, 1]), scores, atol=1e-3)
    # At other angles the axes saturate differently, which moves a doubtful score but hides no fall.
    turn, limit = np.linalg.qr(rng.normal(size=(3, 3)))[0], wrist_network.RANGE_G * wrist_network.GRAVITY
    assert network.scores(windows @ turn)[scores > 0.9].min() > wrist_network.CONFIRMED
    unsaturated = windows * limit / np.maximum(np.linalg.norm(windows, axis=2, keepdims=True), limit)
    np.testing.assert_allclose(network.scores(unsaturated @ turn), network.scores(unsaturated), atol=0.01)


@pytest.mark.skipif(not UMAFALL.exists(), reason=f"{UMAFALL} is missing; set HEARTH_DATA")
def test_real_falls_from_another_watch_open_cases(site):
    """This tests the path: the model has learnt from these people. Its card has the cross-validation."""
    rng, recordings = np.random.default_rng(2), wrist_recordings.read(UMAFALL)[::6]
    keys = [f"wrist-{at}" for at in range(len(recordings))]
    add_homes(site, [*keys, "last-watch"], "wear")
    add_homes(site, ["wrist-on-a-door"], "door")
    fall = next(each for each in recordings if each.is_fall)
    # No model reads the samples of a door.
    faults = [("wrist-on-a-door", "device_fault", "rules")]
    for key, recording in [("wrist-on-a-door", fall), *zip(keys, recordings, strict=True), ("last-watch", fall)]:
        samples = wrist_recordings.another_watch(recording, rng).at(np.arange(0, 45, 0.04))
        send(site, [packet(key, now_us() - 50 * SECOND, (samples * wrist_network.GRAVITY).round(3))])
        # A recording that ends in a jump stays there for 30 s, as only a broken watch does.
        if np.linalg.norm(samples[-1]) * wrist_network.GRAVITY < 3:
            faults.append((key, "device_fault", "rules"))
    wait_scored(site, "fall_detect", "last-watch")
    opened = cases(site, "wrist-")
    assert sorted(it for it in opened if it[1] == "device_fault") == sorted(faults)
    opened = [it for it in opened if it not in faults]
    found = np.array([(key, "fall", "fall_detect") in opened for key in keys])
    fell = np.array([each.is_fall for each in recordings])
    assert set(opened) <= {(key, "fall", "fall_detect") for key in keys} and len(opened) == found.sum()
    assert found[fell].mean() >= 0.85 and found[~fell].mean() <= 0.05


@pytest.mark.parametrize(
    ("rows", "cause"),
    [
        ("a,b\n1,2", "expected the columns"),
        ("{head}\n1,1,0,0,0,,1", "is empty"),
        ("{head}\n1,1,0,0,0,0,9.8", "must be in g"),
        ("{head}\n1,1,0,0,0,0,1\n1,1,0,15,0,0,1", "lasts 0.015 s"),
    ],
)
def test_a_wrong_file_of_recordings_is_refused_with_the_cause(tmp_path, rows, cause):
    (tmp_path / "r.csv").write_text(rows.format(head=",".join(wrist_recordings.COLUMNS)), "utf-8-sig")
    with pytest.raises(HearthError, match=cause):
        wrist_recordings.read(tmp_path / "r.csv")


@pytest.mark.parametrize("model", MODELS)
def test_a_data_scientist_trains_it_on_the_simulated_past(site, zoo, model, monkeypatch):
    monkeypatch.setenv("HEARTH_LOGIN", str(site.sam))
    monkeypatch.delenv("HEARTH_ADDR", raising=False)
    trained = train(model)[0]
    assert trained.pushed.state == "validated" and trained.measured.figures.area.has_skill, trained
    assert sensor_rows.view(model) in [each.read_text("utf-8") for each in zoo.glob(f"{model}*/view.toml")]
