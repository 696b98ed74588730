"""Alarms with a wrong envelope, and gateways whose message is not one new reading, with TLS and sign-in."""

import base64
import json
import ssl
import time
import urllib.error
import urllib.request
import uuid

import pytest
from launcher import until
from notice_receivers import webhook_receiver
from secure_cluster import secure_cluster, token_of

SECOND = 1_000_000
HOUR = 3_600 * SECOND
YEAR_2000 = 946_684_800 * SECOND


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    secret = tmp_path_factory.mktemp("key") / "secret"
    secret.write_text("whsec_" + base64.b64encode(bytes(range(32))).decode())
    with webhook_receiver(204) as server:
        flags = ("--webhook", server.url, "--webhook-secret", str(secret))
        with secure_cluster(tmp_path_factory.mktemp("alarms"), flags=flags) as site:
            site.officer, site.notices = site.person("olga", "duty_officer"), server.notices
            yield site


@pytest.fixture
def device():
    return "d" + uuid.uuid4().hex[:8]


def now():
    return time.time_ns() // 1000


def event(device, kind="sos", **fields):
    """Each device has a source of its own, since the doubtful alarms of one source would be a flood."""
    return {"source": f"gw-{device}", "event_id": uuid.uuid4().hex, "device_id": device, "kind": kind, "value": 1,
            "event_time_us": now(), **fields}


def post(site, *events, headers=None):
    headers = {"Authorization": f"Bearer {token_of(site.owner)}", **(headers or {})}
    body = "\n".join(map(json.dumps, events)).encode()
    request = urllib.request.Request(f"https://{site.cluster.http[0]}/v1/events", body, headers)
    try:
        return json.load(urllib.request.urlopen(request, context=ssl.create_default_context(cadata=site.authority)))
    except urllib.error.HTTPError as refused:
        return {"accepted": 0, **json.load(refused)}


def recorded(site, device):
    """The events that a device sent in one request, once the warehouse has them."""
    query = f"SELECT *, strftime(ts, '%m-%d %H:%M') AS utc FROM sensor_event WHERE device_id = '{device}' ORDER BY ts"
    return until(lambda: site.sql(query), "its rows", 30)


def cases(site):
    return json.loads(site.done("alert", "list", "--format", "json", login=site.officer))


def doubtful_case(site, device):
    """The case as the officer's list has it, once its notice has arrived."""
    def notices():
        return [notice for notice in list(site.notices.queue) if notice["resident_key"] == device]

    until(notices, "a notice", 30)
    notice = notices()[0]
    assert notice["doubtful"] and "doubtful: " in notice["reason"], notice
    return next(case for case in cases(site) if case["alert_id"] == notice["alert_id"])


def test_a_counter_that_begins_again_loses_nothing(site, device):
    beat = event(device, "heartbeat", event_id=f"{device}:1", event_time_us=now() - HOUR)
    later, sos = {**beat, "event_time_us": now()}, {**beat, "kind": "sos", "event_time_us": now()}
    answer = post(site, beat, later, sos)
    assert (answer["accepted"], answer["id_conflicts"], answer["doubtful"]) == (3, 2, 1), answer
    assert post(site, beat, later, {**sos, "attributes": {"attempt": "2"}})["duplicates"] == 3
    assert doubtful_case(site, device)["note"] == "doubtful: its id was used before"
    stored = recorded(site, device)
    assert [row["quality"] for row in stored] == ["unknown_device", "id_conflict", "doubtful"]
    assert len({row["event_id"] for row in stored}) == 3


@pytest.mark.parametrize("fault", [
    {"event_time_us": 0}, {"event_time_us": 12 * SECOND}, {"event_time_us": None}, {"event_time_us": "never"},
    {"event_time_us": now() // SECOND}, {"event_time_us": now() * 1000}, {"event_id": ""}, {"event_id": "x" * 200},
    {"event_id": 7}, {"source": ""}, {"seq": -1}, {"attributes": {"log": "x" * 2000}},
    {"event_time_us": float("nan")},
])
def test_what_has_a_reading_rejected_makes_an_alarm_doubtful(site, device, fault):
    assert post(site, event(device, "gas", value=0, **fault))["accepted"] == 0
    leak = event(device, "gas", value=30, **fault)
    assert post(site, leak)["doubtful"] == 1
    assert post(site, leak)["duplicates"] == 1
    assert doubtful_case(site, device)["note"] == f"doubtful: no valid {next(iter(fault))}"


@pytest.mark.parametrize("off", [-240_000, -720, -72, -8, 8])
def test_an_sos_with_a_wrong_clock_reaches_a_person(site, device, off):
    post(site, event(device, "heartbeat"))
    answer = post(site, event(device, event_time_us=now() + off * HOUR))
    assert answer["doubtful"] == 1 and "too_old" not in answer, answer
    assert "clock" in doubtful_case(site, device)["note"]


def test_cloud_events_without_an_id_or_a_time(site, device):
    cloud = {"specversion": "1.0", "source": "gw", "time": "0", "data": {"device_id": device, "kind": "sos"}}
    post(site, cloud, headers={"content-type": "application/cloudevents+json"})
    post(site, {"device_id": device + "b", "kind": "sos"}, headers={"ce-specversion": "1.0", "ce-source": "gw"})
    assert all("event_id" in doubtful_case(site, each)["note"] for each in (device, device + "b"))


def test_history_pages_nobody_and_a_sound_alarm_is_not_doubtful(site, device):
    before = len(cases(site))
    old = [event(device, event_time_us=now() - hours * HOUR, attributes={"replay": "1"}) for hours in (40, 30, 20)]
    assert post(site, *old)["too_old"] == 3
    assert post(site, event(device + "c", "gas", value=8, event_time_us=now() - 240 * HOUR))["too_old"] == 1
    assert post(site, event(device, event_time_us=YEAR_2000, attributes={"replay": "1"}))["accepted"] == 1
    assert post(site, event(device, event_time_us=0, attributes={"replay": "1"}))["accepted"] == 0
    assert len(cases(site)) == before
    assert "doubtful" not in post(site, event(device))
    assert len(cases(site)) == before + 1


def test_an_old_sos_pages_whatever_its_device_sent_before(site, device):
    def ago(name, kind, hours):
        return event(device + name, kind, event_time_us=now() - hours * HOUR, boot_id=1)

    post(site, ago("a", "heartbeat", 0), ago("b", "heartbeat", 9))
    post(site, ago("a", "sos", 720), ago("b", "sos", 8), ago("c", "sos", 720))
    post(site, ago("d", "heartbeat", 9), ago("d", "sos", 8))
    assert all("clock" in doubtful_case(site, device + name)["note"] for name in "abcd")


def test_neither_a_normal_reading_nor_a_restart_makes_an_alarm_history(site, device):
    def gas(name, value, hours):
        return event(device + name, "gas", value=value, event_time_us=now() - hours * HOUR)

    post(site, gas("a", 0, 9), gas("a", 50, 8))
    post(site, gas("b", 50, 720))
    before_restart = event(device + "c", "heartbeat", event_time_us=YEAR_2000 + HOUR)
    post(site, before_restart, event(device + "c", event_time_us=YEAR_2000 + SECOND))
    assert all("clock" in doubtful_case(site, device + name)["note"] for name in "abc")


def test_neither_a_bad_line_nor_the_word_replay_hides_a_live_sos(site, device):
    before, sos = len(cases(site)), event(device)
    assert "replay" in post(site, {**sos, "attributes": {"replay": "1"}})["note"]
    assert [post(site, sos)["accepted"] for _ in range(2)] == [1, 0]
    post(site, event(device + "b", attributes={"replay": "false"}))
    assert "alarms were taken" in str(post(site, event(device, "heartbeat", seq=-1), event(device + "c", unit=None)))
    assert len(cases(site)) == before + 3


def replayed(site, device, block, lines):
    mapping = f'format = "ndjson"\nsource = "{device}"\n[[event]]\ndevice_id = "{device}"\n{block}'
    (site.folder / "m.toml").write_text(mapping)
    (site.folder / "in.ndjson").write_text("\n".join(map(json.dumps, lines)))
    site.replay = site.run("replay", site.folder / "in.ndjson", "--mapping", site.folder / "m.toml")
    return recorded(site, device)


def test_overlapping_lists_of_running_totals_count_each_step_once(site, device):
    block = """each = "/log"
        kind = "steps"
        cumulative = true
        event_time = { pointer = "/log/*/t", format = "unix_s" }
        value = { pointer = "/log/*/n" }"""
    log = [{"t": 1_780_000_000 + at, "n": n} for at, n in enumerate([5000, 5100, 5100, 5130, 20])]
    rows = replayed(site, device, block, [{"log": log[2::-1]}, {"log": []}, {"rssi": -70}, {"log": log[1:]}])
    assert [row["value"] for row in rows if row["kind"] == "steps"] == [100, 30, 20]
    assert site.replay.stdout.startswith("5 accepted, 2 duplicates, 0 rejected, 0 bad lines, 2 rows without")


def test_unchanged_state_is_a_sign_of_life_only(site, device):
    block = """kind = "door"
        only_changes = true
        event_time = { pointer = "/t", format = "unix_s" }
        value = { pointer = "/open" }"""
    rows = replayed(site, device, block, [{"t": 1_780_000_000 + at, "open": n} for at, n in enumerate([1, 1, 0, 0, 1])])
    assert [row["kind"] for row in rows] == ["door", "heartbeat", "door", "heartbeat", "door"]


def test_local_times_around_summer_time(site, device):
    block = 'kind = "door"\nevent_time = { pointer = "/t", format = "%Y-%m-%d %H:%M", offset = "Europe/Berlin" }'
    local = ["03-29 02:30", "07-02 08:00", "10-25 02:40", "10-25 02:20", "10-25 02:50", "10-25 03:10"]
    rows = replayed(site, device, block, [{"t": f"2026-{each}"} for each in local])
    assert [row["utc"] for row in rows] == ["07-02 06:00", "10-25 00:40", "10-25 01:20", "10-25 01:50", "10-25 02:10"]
    assert "does not exist in this zone" in site.replay.stderr


def test_a_list_that_runs_through_the_repeated_hour(site, device):
    block = """each = "/t"
        kind = "door"
        event_time = { pointer = "/t/*", format = "%Y-%m-%d %H:%M", offset = "Europe/Berlin" }"""
    lines = [{"t": ["2026-12-01 01:00"]}, {"t": [f"2026-10-25 02:{minute}" for minute in (30, 50, 10, 30)]}]
    assert [row["utc"][6:] for row in replayed(site, device, block, lines)[:4]] == ["00:30", "00:50", "01:10", "01:30"]


def test_the_sender_of_samples_is_told_what_makes_them_useless(site, device):
    def note(z):
        return post(site, event(device, "acceleration", value=None, interval_us=40_000, values=[[0, 0, z]] * 9))["note"]

    assert "look like g" in note(1) and "look like g" not in note(9.8)
    assert f"{device} is registered in no dwelling" in note(9.8)
