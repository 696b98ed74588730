"""The versions of fall_detect and home_hazard for a site that asks its residents first."""

import csv
import json

import numpy as np
import pytest
from flight_sql import upsert
from launcher import until
from notice_receivers import webhook_flags
from secure_cluster import secure_cluster
from sensor_events import HOUR, SECOND, WITHIN_S, event, now_us, packet, send, wait_scored

from hearth.cluster import Cluster
from hearth.train import wrist_answers, wrist_network, wrist_variants
from hearth.train.source import Source

MODELS = ("fall_detect", "home_hazard")


def take(site, *words, login=None):
    rows = json.loads(site.done("cluster", "take-shipped", *words, "--format", "json", login=login))
    return {row["name"]: (row["to"], row["outcome"]) for row in rows}


def inactivity_rules(site):
    return len(json.loads(site.done("rules", "show", "--format", "json")).get("inactivity", []))


@pytest.fixture(scope="module")
def site(tmp_path_factory, zoo):
    with secure_cluster(tmp_path_factory.mktemp("prompts"), flags=("--bare",)) as site:
        sam = site.person("sam", "data_scientist")
        for model in MODELS:
            site.done("model", "push", zoo / f"{model}_3", login=sam)
            for step in ("approve", "activate"):
                site.done("model", step, model, 3)
        yield site


def register(site, names, kind):
    upsert(site, "dwelling", dwelling_id=list(names))
    upsert(site, "device", device_id=list(names), dwelling_id=list(names), kind=[kind] * len(names))


def cases(site, model):
    return {row["dwelling_id"]: row for row in site.sql(f"FROM alert WHERE model = '{model}'")}


def test_a_site_chooses_them_and_its_inactivity_rules_stay_while_the_model_is_not_active(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as site:
        sam = site.person("sam", "data_scientist")
        assert take(site, *MODELS) == dict.fromkeys(MODELS, ("2", "taken"))
        assert take(site, *MODELS, "--check-in", login=sam) == dict.fromkeys(MODELS, ("3", "waiting"))
        assert take(site, "rules", "--check-in")["rules"][1] == "taken" and inactivity_rules(site) == 3
        taken = take(site, "--check-in", "--yes")
        assert [taken[it][1] for it in (*MODELS, "rules")] == ["taken"] * 3 and inactivity_rules(site) == 0
        assert [take(site)[it][1] for it in (*MODELS, "rules")] == ["current"] * 3
        site.done("model", "rollback", "home_hazard")
        assert take(site)["rules"][1] == "taken" and inactivity_rules(site) == 3


def test_every_kind_of_home_and_silence_is_asked_about_and_none_too_early(site):
    def lived(kind, hours_ago):
        """Two days with a reading in every quarter of an hour."""
        return [(kind, hours_ago + step / 4, 1) for step in range(192)]

    def repeated(kind, value):
        return [(kind, step / 2, value) for step in range(48)]

    asked = {
        "no-door-sensor": lived("motion", 5),
        "contacts": lived("contact", 5),
        "went-out": [*lived("motion", 8), ("door", 7.999, 1)],
        "reports-zero": lived("motion", 5) + repeated("motion", 0),
        "barometer": lived("motion", 5) + repeated("pressure", 101_300),
        "breathes-in-bed": lived("motion", 21) + repeated("respiration", 15) + repeated("bed", 1),
        "only-a-door": [("door", 24, 1)],
        "only-water": [("water", 24, 1)],
        "only-a-bed": [("bed", 37, 0), *repeated("bed", 1)],
    }
    spared = {
        "naps": lived("motion", 2.5),
        "just-went-out": [*lived("motion", 3.5), ("door", 3.499, 1)],
        "sleeps": lived("motion", 12) + repeated("respiration", 15),
        "door-yesterday": [("door", 22, 1)],
    }
    homes, now = spared | asked, now_us()
    register(site, homes, "gateway")
    for name, readings in homes.items():
        events = [event(name, kind, now - int(hours * HOUR), value=value) for kind, hours, value in readings]
        send(site, [*sorted(events, key=lambda it: it["event_time_us"]), event(name, "gas", now, value=0.1)])
    until(lambda: cases(site, "home_hazard").keys() >= asked.keys(), "they are asked about", WITHIN_S,
          lambda: asked.keys() - cases(site, "home_hazard").keys())
    for name in spared:
        wait_scored(site, "home_hazard", name, "band = 'low'")
    assert cases(site, "home_hazard").keys() == asked.keys()
    site.done("verify-parity", "--view", "home_hazard")

    # A home whose case is closed must not stay in the band that makes a task.
    def score():
        return json.loads(site.done("score", "home_hazard", "went-out", "--format", "json"))["score"]

    assert score() > 0.5
    case = cases(site, "home_hazard")["went-out"]["alert_id"]
    site.done("alert", "act", case, "ack")
    for step in ("feedback", "close"):
        site.done("alert", "act", case, step, "--outcome", "false_alarm")
    assert score() < 0.02


def test_answers_and_what_staff_found_label_the_samples_for_training(tmp_path, zoo, monkeypatch):
    rows = csv.DictReader((zoo / "fall_detect_3/golden.csv").read_text("utf-8").splitlines())
    windows = np.array([np.float32(row["wrist"].split()).reshape(-1, 3) for row in rows])
    fall = windows[wrist_network.Network((zoo / "fall_detect_3/model.onnx").read_bytes()).scores(windows).argmax()]
    answers = {"help": "help", "well": "well", "joke": "help", "silent": None}
    with webhook_flags(tmp_path) as flags, secure_cluster(tmp_path / "site", flags=("--bare", *flags)) as site:
        take(site, "fall_detect", "--check-in")
        (tmp_path / "policy.toml").write_text(
            'version = 9\n[check_in]\nconsent = "presumed"\nwebhook = true\nfall = { resident_s = 80, family_s = 0 }')
        site.done("alert", "linkage", "set", tmp_path / "policy.toml")
        names = list(answers)
        upsert(site, "dwelling", dwelling_id=names)
        upsert(site, "household", household_id=names, dwelling_id=names)
        upsert(site, "resident", resident_key=names, household_id=names)
        upsert(site, "device", device_id=names, dwelling_id=names, kind=["wear"] * 4, wearer_key=names)
        send(site, [packet(name, now_us() - 33 * SECOND, fall, 50_000) for name in names])
        until(lambda: len(cases(site, "fall_detect")) == 4, "all are asked", WITHIN_S)
        send(site, [event(name, "heartbeat", now_us(), value=1, attributes={"check_in": answer})
                    for name, answer in answers.items() if answer])
        joke = cases(site, "fall_detect")["joke"]["alert_id"]
        site.done("alert", "act", joke, "ack")
        for step in ("feedback", "close"):
            site.done("alert", "act", joke, step, "--outcome", "false_alarm")
        monkeypatch.setenv("HEARTH_LOGIN", str(site.person("sam", "data_scientist")))
        monkeypatch.delenv("HEARTH_ADDR", raising=False)
        with Cluster(None) as cluster:
            recordings = wrist_answers.read(Source(cluster, "sam"))
    assert {it.subject: it.is_fall for it in recordings} == {"help": True, "well": False, "joke": False}
    for it in recordings:
        np.testing.assert_allclose(it.samples * wrist_network.GRAVITY, fall, atol=0.02)


def test_air_pressure_decides_a_doubtful_fall_unless_it_is_missing_or_old(site, zoo):
    rows = csv.DictReader((zoo / "fall_detect_3/golden.csv").read_text("utf-8").splitlines())
    windows = [np.float32(row["wrist"].split()).reshape(-1, 3) for row in rows]
    # Softer and harder copies give windows that score a little over, and a little under, the threshold.
    forces = np.arange(0.7, 1.2, 0.05)
    copies = [wrist_variants.with_force(it / 9.81, force) * 9.81 for it in windows for force in forces]
    scores = wrist_network.Network((zoo / "fall_detect_3/model.onnx").read_bytes()).scores(np.array(copies))
    fall, over, under = (copies[np.abs(scores - it).argmin()] for it in (1, 0.88, 0.65))
    assert np.abs(scores - 0.88).min() < 0.04 and np.abs(scores - 0.65).min() < 0.08
    # The impact is at the twelfth second. By watch: its samples, the rise, and how much too old the pressure is.
    watches = {
        "under-none": (under, None, 0), "under-rises": (under, 8, 0), "under-old": (under, 8, 60),
        "over-none": (over, None, 0), "over-sinks": (over, -4, 0), "over-old": (over, -4, 60),
    }
    register(site, [*watches, "last"], "wear")
    start = now_us() - 55 * SECOND
    for name, (samples, rise, old_s) in watches.items():
        air = [
            event(name, "pressure", start + (at - old_s) * SECOND, value=101_300 + at % 2 + rise * (at > 12), unit="Pa")
            for at in range(50 if rise else 0)
        ]
        # Rest follows, because silence after a doubtful fall would open a case.
        rested = np.pad(samples, ((0, 360), (0, 0)), "edge")
        send(site, [*air, packet(name, start, rested.round(3), 50_000)])
    send(site, [packet("last", start, fall, 50_000)])
    until(lambda: "last" in cases(site, "fall_detect"), "the last fall is a case", WITHIN_S)
    for name in watches:
        wait_scored(site, "fall_detect", name)
    assert cases(site, "fall_detect").keys() == {"under-rises", "over-none", "over-old", "last"}
