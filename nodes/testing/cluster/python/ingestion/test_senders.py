"""A feed manager connects platforms to a cluster with sign-in, and an officer gets their alarms."""

import base64
import hashlib
import json
import random
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

import pytest
from api_client import Api, load_district, sos
from conftest import free_base_port
from launcher import until
from mosquitto import mosquitto
from secure_cluster import secure_cluster

TOKEN = "dummy0token0of0the0platform"


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("senders")) as secure:
        load_district(owner := Api(secure), 12, 0)
        owner.manager = owner.account("manager", "feed_manager")
        yield owner


def source(api, *words):
    return json.loads(api.secure.done("source", *words, "--format", "json", login=api.manager.login))


def cases(api, device):
    return [case for case in api("Alerts/List").alerts if device in case.devices]


def signed(msg, token=TOKEN):
    signature = base64.b64encode(hashlib.md5(f"{token}abcdefgh{msg}".encode()).digest()).decode()
    return {"msg": msg, "nonce": "abcdefgh", "signature": signature}


def report(device, **values):
    params = {name: {"value": value, "time": time.time_ns() // 10**6} for name, value in values.items()}
    return json.dumps({"deviceName": device, "data": {"params": params}})


def test_a_signed_push_opens_a_case_and_everything_else_is_counted(api):
    source(api, "add", "mobile", "--profile", "onenet", "--property", "leak=gas.alarm", "--secret", TOKEN)
    path, alarm = "/v1/sources/mobile", signed(report("d00", leak=1))
    assert api.secure.get(f"{path}?{urlencode(signed('hello'))}") == (200, "hello")
    assert api.secure.get(path, api.token, signed(report("d01", leak=1), "another"))[0] == 401
    until(lambda: source(api, "show", "mobile")["state"] == "failing")
    assert source(api, "try", "mobile", "--message", json.dumps(alarm))["cases"][0]["kind"] == "gas_leak"
    assert not cases(api, "d00")
    for message in (alarm, alarm, signed(report("d01", fire=1, owner="19900000001"))):
        assert api.secure.get(path, None, message)[0] == 200
    assert [(case.kind, case.rings) for case in cases(api, "d00")] == [("gas_leak", True)]
    [fault] = cases(api, "d01")
    assert fault.kind == "device_fault" and "fire" in api.secure.done("alert", "show", fault.alert_id)
    shown = until(lambda: (it := source(api, "show", "mobile"))["letters"] and it)
    counts = [shown[it] for it in ("state", "received", "stored", "duplicates", "not_understood", "wrong_signatures")]
    assert counts == ["ok", 3, 2, 1, 1, 1] and "fire" in shown["letters"][0]["reason"]
    assert not any(secret in str(api("Sources/Get", name="mobile")) for secret in (TOKEN, "19900000001"))
    source(api, "update", "mobile", "--property", "fire=smoke")
    api.secure.get(path, None, signed(report("d01", fire=1, leak=1)))
    assert {case.kind for case in cases(api, "d01")} == {"smoke", "gas_leak", "device_fault"}
    source(api, "remove", "mobile", "--yes")
    assert api.secure.get(path, None, alarm)[0] == 404


def test_a_flood_is_refused_and_costs_no_alarm(api):
    [added] = source(api, "add", "hall", "--option", "rate_per_s=1", "--option", "message_bytes=300")

    def push(event):
        return api.secure.get("/v1/sources/hall", added["secret"], event)[0]

    assert push(sos("d02") | {"unit": "1" * 300}) == 413
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(push, [sos("d02") | {"kind": "motion"}] * 24)) == {200, 429}
    assert push(sos("d02")) == 200 and cases(api, "d02")


@pytest.mark.parametrize(("words", "cause"), [
    ("--profile onenett", "one of aliyun"), ("--profile onenet", "name at least one"),
    ("--profile onenet --property a=gaz", '"gas"'), ("--profile esphome", "address"),
    ('--profile onenet --property a={kind="sos",map={1=0,0=0}}', "can never be raised"),
    ('--profile onenet --property a={kind="smoke",skip=1} --property b=heat.alarm', "can never be raised"),
    ('--profile onenet --property a={kind="gas",scale=0.0} --property b=gas.alarm', "can never be raised"),
    ("--profile esphome --mqtt 127.0.0.1:1 --option credentials=login", "one of message_bytes")])
def test_a_source_that_cannot_work_is_refused(api, words, cause):
    ended = api.secure.run("source", "add", "wrong", *words.split())
    assert ended.returncode and cause in ended.stderr


def test_a_broker_is_read_without_a_restart_and_is_not_ok_while_it_is_away(api, tmp_path):
    [added] = source(api, "add", "radars", "--profile", "esphome", "--mqtt", f"127.0.0.1:{free_base_port(1)}")
    assert added["state"] == "failing" and "radars" in api.secure.run("doctor").stdout
    with mosquitto(tmp_path) as broker:
        broker.publish("d03/binary_sensor/fall/state", ["ON"], qos=0, retain=True)
        assert source(api, "update", "radars", "--mqtt", f"127.0.0.1:{broker.port}")[0]["state"] == "ok"
        assert "retained" in until(lambda: cases(api, "d03"))[0].doubt
        broker.publish("d04/binary_sensor/smoke/state", ["ON", "OFF", "ON"])
        query = "SELECT value::INT AS v FROM sensor_event WHERE device_id = 'd04' ORDER BY ts"
        until(lambda: [row["v"] for row in api.secure.sql(query)] == [1, 0, 1])
        assert [case.condition for case in cases(api, "d04")] == ["firing"]
    until(lambda: source(api, "show", "radars")["state"] == "failing")


def test_a_counter_that_starts_again_loses_no_alarm(api, tmp_path):
    (tmp_path / "counter.toml").write_text("""format = "message"
        message_id.pointer = "/n"
        event = [{ kind = "smoke", value.pointer = "/on", device_id = "d09", event_time = "received" }]""")
    source(api, "add", "counter", "--mapping", tmp_path / "counter.toml", "--secret", TOKEN)
    for number, is_on in [(1, True), (1, True), (2, False), (1, True)]:
        assert api.secure.get("/v1/sources/counter", TOKEN, {"n": number, "on": is_on})[0] == 200
    assert [case.condition for case in cases(api, "d09")] == ["firing"]
    query = "SELECT value::INT AS v FROM sensor_event WHERE device_id = 'd09' ORDER BY ts"
    until(lambda: [row["v"] for row in api.secure.sql(query)] == [1, 0, 1])


def test_an_equal_list_of_changes_is_no_retry(api, tmp_path):
    (tmp_path / "list.toml").write_text("""format = "message"
        event = [{ each = "", kind = "smoke", value.pointer = "/*", device_id = "d11", event_time = "received" }]""")
    source(api, "add", "lists", "--mapping", tmp_path / "list.toml", "--secret", TOKEN)
    for _ in range(2):
        assert api.secure.get("/v1/sources/lists", TOKEN, b"[true, false]")[0] == 200
    until(lambda: len(api.secure.sql("FROM sensor_event WHERE device_id = 'd11' AND value = 1")) == 2)


def test_one_entity_of_home_assistant_clears_no_others_alarm(api, tmp_path):
    with mosquitto(tmp_path) as broker:
        source(api, "add", "assistant", "--profile", "home-assistant", "--mqtt", f"127.0.0.1:{broker.port}")
        for entity, state in [("smoke", "on"), ("smoke_detected", "on"), ("smoke_detected", "off")]:
            broker.publish(f"ha/binary_sensor/d10_{entity}/state", [state])
        until(lambda: len(api.secure.sql("FROM sensor_event WHERE device_id = 'd10'")) == 3)
        assert [case.condition for case in cases(api, "d10")] == ["firing"]


def test_a_position_is_shown_exported_and_erased(api):
    source(api, "add", "watches", "--profile", "traccar", "--secret", TOKEN)
    alarm = {"event": {"type": "alarm", "attributes": {"alarm": "sos"}}, "device": {"uniqueId": "d05"},
             "position": {"valid": True, "latitude": 31.23456, "longitude": 121.4}}
    assert api.secure.get(f"/v1/sources/watches?token={TOKEN}", None, alarm)[0] == 200
    assert "position 31.23456, 121.40000" in api.secure.done("alert", "list", "--format", "csv")
    assert "31.23456" in str(api("Privacy/Export", resident_key="r05"))
    api("Privacy/Erase", resident_key="r05", reason="her request")
    assert "31.23456" not in str(api("Alerts/List"))


def test_an_old_position_follows_the_home_with_its_age(api):
    source(api, "add", "pendants", "--profile", "traccar", "--secret", TOKEN)
    api.load(device=[{"device_id": "pendant", "dwelling_id": "w02", "kind": "wear"}])
    fixed = time.strftime("%FT%TZ", time.gmtime(time.time() - 7 * 86400))
    alarm = {"device": {"uniqueId": "pendant"}, "position": {
        "valid": True, "fixTime": fixed, "latitude": 30.5, "longitude": 120.5, "attributes": {"alarm": "fallDown"}}}
    assert api.secure.get(f"/v1/sources/pendants?token={TOKEN}", None, alarm)[0] == 200
    assert "(position 30.50000, 120.50000, 168 h 0 min old)" in api.secure.done("alert", "list", "--format", "csv")


def test_an_alarm_without_its_device_opens_a_doubtful_case(api):
    source(api, "add", "nameless", "--profile", "ctwing", "--property", "fire=smoke", "--secret", TOKEN)
    alarm = {"messageType": "dataReport", "payload": {"fire": 1}}
    assert api.secure.get("/v1/sources/nameless", TOKEN, alarm)[0] == 200
    assert [(case.kind, "device_id" in case.doubt) for case in cases(api, "unknown@nameless")] == [("smoke", True)]


@pytest.mark.parametrize(("number", "gravity", "noise"), [("06", 0, 0.2), ("07", 1000, 20), ("08", 9.8, 0)])
def test_samples_that_cannot_work_make_a_repair_task_and_an_unknown_score(api, number, gravity, noise):
    watch, luck, begin_us = f"watch{number}", random.Random(1), time.time_ns() // 1000 - 420_000_000
    api.load(device=[{"device_id": watch, "dwelling_id": f"w{number}", "kind": "wear"}])
    query = f"SELECT band FROM score WHERE entity = '{watch}' ORDER BY log_index DESC LIMIT 1"
    for minutes, mean, spread, band in [([0], 9.8, 0.1, "low"), (range(1, 6), gravity, noise, "unknown"),
                                        ([6], 9.8, 0.1, "low")]:
        for minute in minutes:
            values = [luck.gauss(axis, spread) for axis in (0, 0, mean) * 1200]
            api("Events/Append", events=[sos(watch) | {
                "kind": "acceleration", "value": 0, "values": values, "interval_us": 50_000,
                "event_time_us": begin_us + minute * 60_000_000}])
        until(lambda band=band: api.secure.sql(query) == [{"band": band}], f"the band is {band}")
        assert api("Scores/Score", model="fall_detect", entity=watch).band == band
    assert [(case.kind, case.condition) for case in cases(api, watch)] == [("device_fault", "cleared")]
    assert api.secure.sql(f"SELECT action FROM task WHERE entity = '{watch}'") == [{"action": "repair"}]
