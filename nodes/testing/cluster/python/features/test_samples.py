"""Samples, sequences and declared kinds, as their users meet them on a cluster with TLS and sign-in."""

import json

import numpy as np
import pytest
from launcher import until
from secure_cluster import secure_cluster, token_of
from sensor_events import SECOND, event, now_us, packet, post

WRIST = 'name = "xyz", kind = "acceleration", aggregate = "sequence", seconds = 2, rate_hz = 30'


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("samples"), people=200) as site:
        site.sam, site.fay = site.person("sam", "data_scientist"), site.person("fay", "feed_manager")
        site.done("view", "push", view_file(site, "wrist", "device", WRIST), login=site.sam)
        yield site


def written(site, name, text):
    (site.folder / name).write_text(text, "utf-8")
    return site.folder / name


def view_file(site, name, entity, *features):
    listed = ", ".join(f"{{ {feature} }}" for feature in features)
    return written(site, f"{name}.view", f'name = "{name}"\nentity = "{entity}"\nversion = 1\nfeature = [{listed}]')


def replay(site, events):
    return site.done("replay", written(site, "events.ndjson", "\n".join(map(json.dumps, events))))


def online(site, feature, **entity):
    asked = {"features": [feature], "entities": {name: [key] for name, key in entity.items()}}
    status, text = site.get("/get-online-features", token_of(site.owner), posted=asked)
    assert status == 200, text
    return json.loads(text)["results"][1]["values"][0]


def offline(site, view, key, at="now()"):
    return site.sql(f"FROM features_at('{view}', (SELECT '{key}', {at}), known_at := now())", site.sam)[0]


def a_home(site):
    return site.sql("SELECT device_id, dwelling_id, resident_key FROM device JOIN household USING (dwelling_id) "
                    "JOIN resident USING (household_id) WHERE death_date IS NULL ORDER BY ALL LIMIT 1")[0]


def test_a_recording_in_g_is_the_same_window_online_in_sql_and_in_numpy(site):
    watch, start = a_home(site)["device_id"], now_us() - 7_200 * SECOND
    values = np.random.default_rng(1).normal(size=(100, 3))
    first, second = (packet(watch, start + at * 40_000, values[at:at + 70], unit="g") for at in (0, 70))
    assert post(site, second)["accepted"] == 1
    assert replay(site, [first, second]).startswith("1 accepted, 1 duplicates")
    until(lambda: len(site.sql("SELECT ts FROM sample_packet")) >= 2, "the warehouse has both packets", 30)

    def window(end_s):
        steps = end_s - np.arange(60)[::-1] / 30
        return np.stack([np.interp(steps, np.arange(100) / 25, axis) for axis in values.T * 9.80665], 1).ravel()

    served = np.float32(online(site, "wrist:xyz", device_id=watch))
    np.testing.assert_allclose(served, window(3.96), atol=2e-3)
    np.testing.assert_array_equal(np.float32(offline(site, "wrist", watch)["xyz"]), served)
    early = offline(site, "wrist", watch, f"make_timestamp({start + SECOND + 7})")
    np.testing.assert_allclose(early["xyz"], window(1), atol=2e-3)
    assert offline(site, "wrist", watch, f"make_timestamp({start - 1})").get("xyz") is None

    query = f"SELECT x, y, z FROM sensor_sample WHERE device_id = '{watch}' ORDER BY ts"
    np.testing.assert_allclose([list(row.values()) for row in site.sql(query, site.sam)], values * 9.80665, atol=1e-5)
    hidden = site.run("sql", query, "--format", "json", login=site.person("pat", "planner"))
    assert hidden.returncode != 0 or json.loads(hidden.stdout) == []


def test_gaps_overlaps_and_wrong_clocks_keep_parity(site):
    random, events = np.random.default_rng(2), []
    for device in range(40):
        start = now_us() + [-9 * 86_400, -600, 20, 8 * 3_600][device % 4] * SECOND
        for _ in range(random.integers(1, 8)):
            values = random.normal(size=(random.integers(1, 30), 3))
            at_us, interval_us = int(random.integers(5 * SECOND)), int(random.integers(10_000, 100_001))
            events.append(packet(f"odd-{device}", start + at_us, values, interval_us))
    assert replay(site, events).startswith(f"{len(events)} accepted")
    current = site.sql("SELECT value, status FROM feature_current WHERE view = 'wrist' AND entity_key LIKE 'odd-%'")
    assert current == [{"value": 60, "status": "present"}] * 40
    site.done("verify-parity", "--view", "wrist")


@pytest.mark.parametrize(("change", "cause"), [
    ({"interval_us": 40}, "100 Hz to 10 Hz"),
    ({"unit": "mg"}, "send m/s2, g"),
    ({"values": []}, "has no samples"),
    ({"values": [[1, 2, 3], [1, 2]]}, "values[1] has 2 numbers"),
    ({"values": [[1, None, 3]]}, "values must be"),
    ({"values": [[0, 0, 981]], "unit": "g"}, "check the unit"),
    ({"values": [[0, 0, 1]] * 30_001}, "at most 30000"),
    ({"value": 3}, "both value and values"),
    ({"kind": "heart_rate"}, "one value per event"),
])
def test_wrong_samples_are_rejected_with_the_cause(site, change, cause):
    answer = post(site, packet("wrong", now_us(), [[0, 0, 1]]) | change)
    assert cause in str(answer) and not answer.get("accepted")


def test_a_declared_kind_works_in_events_mappings_views_and_rules(site):
    home, start = a_home(site), now_us() - 60 * SECOND
    device, resident = home["device_id"], home["resident_key"]
    view = view_file(site, "oxygen", "resident", 'name = "low", kind = "spo2", aggregate = "min", window = "1h"',
                     'name = "curve", kind = "spo2", aggregate = "sequence", samples = 6, rate_hz = 0.2')
    rules = json.loads(site.done("rules", "show", "--format", "json"))
    rules["version"] += 1
    rules["alerts"].append({"kind": "spo2", "alert": "low_oxygen", "threshold": 88, "below": True, "count": 1,
                            "within_s": 60, "severity": "critical", "level": 2})
    rules = written(site, "rules.json", json.dumps(rules))
    assert "is unknown" in site.run("view", "push", view).stderr
    assert "is unknown" in site.run("rules", "push", rules).stderr

    declare = ("kind", "declare", "spo2", "--min", 50, "--max", 100, "--unit")
    assert site.run(*declare, "%", login=site.sam).returncode != 0
    site.done(*declare, "%", login=site.fay)
    assert "a unit cannot change" in site.run(*declare, "1").stderr
    assert site.sql("FROM event_kind") == [{"kind": "spo2", "unit": "%", "min": 50, "max": 100, "actor": "fay"}]
    for change, cause in [({"value": 127}, "50 to 100"), ({"unit": "V"}, "send %"), ({"kind": "sp02"}, '"spo2"')]:
        assert cause in post(site, event(device, "spo2", start, value=97) | change)["rejected"][0]["reason"]

    mapping = written(site, "oximeter.toml", f"""
        format = "delimited"
        source = "file"
        declared_kinds = ["spo2"]
        [[event]]
        device_id = "{device}"
        kind = "spo2"
        event_time = {{ column = 1, format = "unix_s" }}
        value = {{ column = 2 }}""")
    readings = written(site, "oximeter.csv", f"{start // SECOND},98\n{start // SECOND + 10},96\n")
    site.done("replay", readings, "--mapping", mapping)
    site.done("view", "push", view, login=site.sam)
    until(lambda: online(site, "oxygen:low", resident_key=resident) == 96, "the backfill is done", 30)
    site.done("rules", "push", rules)
    post(site, event(device, "spo2", start + 20 * SECOND, value=84, unit="%"))
    until(lambda: site.sql("FROM alert WHERE kind = 'low_oxygen'"), "the warehouse has the case", 30)

    past = offline(site, "oxygen", resident)
    assert past["curve"] == online(site, "oxygen:curve", resident_key=resident) == [98, 98, 97, 96, 90, 84]
    assert past["low"] == online(site, "oxygen:low", resident_key=resident) == 84
    assert site.sql("SELECT dwelling_id FROM alert WHERE kind = 'low_oxygen'") == [{"dwelling_id": home["dwelling_id"]}]
    assert "low_oxygen" in site.done("rules", "try")
    site.done("verify-parity", "--view", "oxygen")


def test_samples_are_deleted_after_their_retention_and_the_event_stays(site):
    post(site, packet("brief", now_us(), [[3, 0, 4]]))
    assert online(site, "wrist:xyz", device_id="brief") == [3, 0, 4] * 60
    assert site.run("kind", "retention", "1s", login=site.sam).returncode != 0
    site.done("kind", "retention", "1s", login=site.fay)
    until(lambda: not site.sql("FROM sensor_sample LIMIT 1"), "the samples are deleted", 30)
    site.done("kind", "retention", "1d", login=site.fay)
    assert online(site, "wrist:xyz", device_id="brief") is None
    assert site.sql("SELECT value FROM sensor_event WHERE device_id = 'brief'") == [{"value": 5}]
