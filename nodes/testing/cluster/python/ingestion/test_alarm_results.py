"""Whatever may be an alarm ends in one recorded result, with TLS and sign-in."""

import itertools
import json
import os
import random
import signal
import uuid
from contextlib import ExitStack

import pyarrow as pa
import pytest
from adbc_driver_flightsql.dbapi import Error, connect
from api_client import EAST, Api, load_district
from cities import Member
from launcher import until
from node import Node
from notice_receivers import webhook_receiver
from secure_cluster import TLS_ROOTS, secure_cluster, token_of
from sensor_events import SECOND, WITHIN_S, now_us
from shim import shifted_clock

HOUR = 3_600 * SECOND
# In the east; one more lies in the west.
HOMES = 80


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("results"), flags=("--bare",)) as site:
        load_district(Api(site), HOMES, 1)
        site.free_homes = iter(range(HOMES))
        yield site


@pytest.fixture
def device(site):
    return f"d{next(site.free_homes):02}"


def event(device, kind="sos", ago_us=0, **fields):
    return {"source": "gw", "event_id": uuid.uuid4().hex, "device_id": device, "kind": kind, "value": 1,
            "event_time_us": now_us() - ago_us, **fields}


def post(site, body, path="/v1/events", token=None, node=0):
    text = "\n".join(map(json.dumps, body)) if isinstance(body, list) else body
    return site.get(path, token or token_of(site.owner), text.encode() if isinstance(text, str) else text, node)[0]


def results(site, where):
    return site.sql("SELECT r.result, r.doubt, a.kind, a.severity, a.dwelling_id, a.resident_key FROM alarm_result r "
                    f"JOIN alert a USING (alert_id) WHERE {where} ORDER BY r.seq")


def case_of(site, device):
    [found] = results(site, f"device_id = '{device}'")
    assert found["dwelling_id"] == "w" + device[1:]
    return found


@pytest.mark.parametrize(("flaw", "kind"), [
    ({"rssi": -70}, "sos"), ({"value": True}, "sos"), ({"value": "pressed"}, "sos"), ({"kind": " SOS"}, "sos"),
    ({"kind": "gas", "value": "35"}, "gas_leak"), ({"kind": "gas", "value": True}, "gas_leak"),
    ({"kind": "gas", "value": 35, "unit": "LEL(%v)"}, "gas_leak"),
    ({"kind": "co.alarm", "value": None}, "carbon_monoxide"),
])
def test_an_alarm_with_a_small_flaw_opens_a_doubtful_case(site, device, flaw, kind):
    assert post(site, [event(device) | flaw]) == 200
    case = case_of(site, device)
    assert (case["result"], case["kind"]) == ("case", kind) and case["doubt"]


@pytest.mark.parametrize("attributes", [{"replay": "off"}, {"replay": "No"}, {"hearth.self_test": "false"}])
def test_a_mark_that_says_no_hides_nothing(site, device, attributes):
    post(site, [event(device, attributes=attributes)])
    assert case_of(site, device)["kind"] == "sos"


def test_words_for_no_and_names_of_other_things_do_not_ring(site, device):
    post(site, [event(device, "smoke", value="未报警"), event(device, "fall", value="no_fall"),
                event(device, value="released"), event(device, "alarm_volume", value=3),
                event(device, "smoke", value=0.02, unit="dB/m")])
    assert [it["severity"] for it in results(site, f"a.dwelling_id = 'w{device[1:]}' OR device_id IS NULL")
            if it["severity"] != "minor"] == []


@pytest.mark.parametrize(("kind", "value", "danger"), [
    ("smoke", 1, "smoke"), ("gas", 15, "gas_leak"), ("co", 250, "carbon_monoxide")])
def test_a_reading_that_lasted_and_ended_within_a_backlog_opens_its_case(site, device, kind, value, danger):
    post(site, [event(device, kind, HOUR, value=value), event(device, kind, HOUR // 6, value=0)])
    assert site.sql(f"SELECT kind, condition FROM alert WHERE dwelling_id = 'w{device[1:]}'") == [
        {"kind": danger, "condition": "cleared"}]


@pytest.mark.parametrize(("payload", "result"), [
    ({"紧急呼叫": 1}, "fault"), ({"status": "火警"}, "fault"), ({"status": "fire"}, "fault"), ({"msg": "SOS"}, "fault"),
    ({"data": '{"sos":1}'}, "fault"), ({"alarms": ["sos"]}, "fault"), ({"lel": "45%"}, "fault"),
    ({"g": "泄漏"}, "case")])
def test_an_unread_field_that_reports_a_danger_rings(site, device, payload, result):
    settings = {"profile": "ctwing", "properties": ["g=gas.alarm", "lel=gas", "bat=battery"]}
    source = {"name": f"telecom_{device}", "settings": settings}
    secret = json.loads(site.get("/v1/rpc/Sources/Set", token_of(site.owner), source)[1])["secret"]
    message = {"deviceId": device, "messageType": "dataReport", "payload": payload | {"bat": 90}}
    assert site.get(f"/v1/sources/telecom_{device}?token={secret}", None, message)[0] == 200
    case = case_of(site, device)
    assert (case["result"], case["severity"]) == (result, "critical")


@pytest.mark.parametrize("flaw", [{"kind": "heartbeat", "sos": True}, {"kind": "gas", "value": "50%"}])
def test_a_rejected_event_that_speaks_of_a_danger_rings(site, device, flaw):
    assert post(site, [event(device) | flaw]) == 400
    case = case_of(site, device)
    assert (case["result"], case["severity"]) == ("fault", "critical")


@pytest.mark.parametrize(("profile", "topic", "message", "kind", "danger"), [
    ("zigbee2mqtt", "zigbee2mqtt/{}", '{"contact":false}', "sos", "sos"),
    ("home-assistant", "ha/binary_sensor/{}_co/state", "on", "co", "carbon_monoxide"),
    ("home-assistant", "ha/binary_sensor/{}_heat/state", "on", "smoke", "smoke"),
    ("home-assistant", "ha/sensor/{}_gas/state", "45", "gas", "gas_leak"),
    ("chirpstack", "", '{"deviceInfo":{"devEui":"{}"},"object":{"press":"short"}}', "sos", "sos")])
def test_the_register_decides_whether_a_message_is_an_alarm(site, device, profile, topic, message, kind, danger):
    api = Api(site)
    api.load(device=[{"device_id": f"{device}{it}", "dwelling_id": "w00", "kind": it} for it in (kind, "motion")])
    for registered, cases in [(kind, {danger}), ("motion", set())]:
        sent = {"topic": topic.format(device + registered), "message": message.replace("{}", device + registered)}
        shown = api("Sources/Preview", settings={"profile": profile}, **sent)
        assert {case.kind for case in shown.cases} - {"device_fault"} == cases


def test_append_tells_a_missing_value_from_zero(site, device):
    bare = {name: value for name, value in event(device).items() if name != "value"}
    assert post(site, {"events": [event(device, value=0), bare | {"kind": "door"}]}, "/v1/rpc/Events/Append") == 200
    assert not results(site, f"device_id = '{device}'")
    assert post(site, {"events": [bare | {"event_id": "bare"}]}, "/v1/rpc/Events/Append") == 200
    assert case_of(site, device)["doubt"] == "no valid value"


@pytest.mark.parametrize(("path", "status", "body"), [
    ("/v1/events", 400, lambda sos: json.dumps(sos, indent=2)),
    ("/v1/events", 400, lambda sos: json.dumps([event("x", "door"), sos], indent=2)),
    ("/v1/events", 413, lambda sos: [event("x", "door")] * 10_001 + [sos]),
    ("/v1/rpc/Events/Append", 400, lambda sos: {"events": [sos | {"rssi": -70}]}),
    ("/v1/rpc/Events/Append", 400, lambda sos: {"events": [{}] * 10_001 + [sos]}),
])
def test_the_alarm_of_a_refused_request_is_taken_once(site, device, path, status, body):
    sent = body(event(device))
    assert [post(site, sent, path) for _ in range(2)] == [status] * 2
    assert case_of(site, device)["kind"] == "sos"
    assert not site.sql("SELECT 1 FROM sensor_event WHERE device_id = 'x'")


@pytest.mark.parametrize("flaw", ["an earlier row", "a column's type", "the layout"])
def test_a_flight_load_that_is_refused_has_its_alarm_taken(site, device, flaw):
    rows = {"device_id": ["x"] * 5_000 + [device], "kind": ["door"] * 5_000 + ["sos"], "value": [1] * 5_001,
            "ts": pa.array([now_us()] * 5_001, pa.timestamp("us", "UTC"))}
    rows |= {"an earlier row": {"device_id": [""] * 5_000 + [device]}, "a column's type": {"seq": ["one"] * 5_001},
             "the layout": {"rssi": [-70] * 5_001}}[flaw]
    options = {"adbc.flight.sql.authorization_header": f"Bearer {token_of(site.owner)}", TLS_ROOTS: site.authority}
    with (connect(f"grpc+tls://{site.cluster.flight[0]}", db_kwargs=options, autocommit=True) as db,
          db.cursor() as cursor, pytest.raises(Error, match="only the alarms were taken")):
        cursor.adbc_ingest("sensor_event", pa.table(rows), mode="append")
    assert case_of(site, device)["kind"] == "sos"
    assert not site.sql("SELECT 1 FROM sensor_event WHERE device_id = 'x'")


def test_a_refused_flight_load_reports_an_unknown_kind_of_alarm(site, device):
    rows = {"device_id": [device], "kind": ["panic"], "value": [1], "time": [now_us()]}
    with Api(site).connect() as db, db.cursor() as cursor, pytest.raises(Error, match="column ts is missing"):
        cursor.adbc_ingest("sensor_event", pa.table(rows), mode="append")
    assert case_of(site, device)["severity"] == "critical"


def test_an_sos_in_a_backlog_opens_a_late_case(site, device):
    beats = [event(device, "heartbeat", ago_us=minutes * 60 * SECOND) for minutes in range(400, 0, -1)]
    post(site, [event(device, ago_us=7 * HOUR), *beats])
    assert "7 h 0 min late" in case_of(site, device)["doubt"]


def test_another_regions_gateway_opens_a_doubtful_case_and_a_stranger_nothing(site):
    site.done("account", "set", "gw", "--program", "--role", f"gateway@{EAST}")
    token = site.done("account", "token", "gw", "--label", "test", "--right", "send_events").strip()
    assert post(site, [event(f"d{HOMES}")], token="wrong") == 401
    assert post(site, [event(f"d{HOMES}"), event(f"d{HOMES}", "door")], token=token) == 200
    assert case_of(site, f"d{HOMES}")["doubt"] == "its sender works in another region"
    assert len(site.sql(f"SELECT 1 FROM sensor_event WHERE device_id = 'd{HOMES}'")) == 1


@pytest.mark.parametrize(("flaw", "severity"), [
    ({"kind": "panic"}, "critical"), ({"kind": "gas", "value": "ALARM"}, "critical"),
    ({"kind": "button"}, "critical"), ({"kind": "carbon_monoxide", "value": 600}, "critical"),
    ({"kind": "gas", "value": -1}, "minor"),
])
def test_what_may_be_an_alarm_and_cannot_be_read_is_a_fault(site, device, flaw, severity):
    post(site, [event(device, "battery", value=-1), event(device, "gas", value=0, seq=-1)])
    post(site, [event(device) | flaw])
    case = case_of(site, device)
    assert (case["result"], case["kind"], case["severity"]) == ("fault", "device_fault", severity)


def test_an_unknown_kind_is_a_fault_of_its_sender_which_rings_for_an_sos_that_is_cut_off(site):
    post(site, [event("d00", "spo2", value=97)])
    assert results(site, "a.resident_key = 'gateway:owner'")[-1]["severity"] == "minor"
    assert post(site, json.dumps(event("d00"))[:-30]) == 400
    case = results(site, "a.resident_key = 'gateway:owner'")[-1]
    assert (case["result"], case["severity"]) == ("fault", "critical")


def test_a_flood_and_an_upload_of_history_are_one_case_each(site):
    post(site, [event(f"ghost{at}", source="flood", rssi=1) for at in range(2_000)])
    post(site, [event(f"d{HOMES - 1 - at % 5}", source="archive", ago_us=(200 + at) * HOUR) for at in range(100)])
    counts = site.sql("SELECT source, result, count(*) AS alarms, count(DISTINCT alert_id) AS cases FROM alarm_result "
                      "WHERE source IN ('flood', 'archive') GROUP BY ALL ORDER BY ALL")
    assert [list(it.values()) for it in counts] == [
        ["archive", "fault", 100, 1], ["flood", "case", 10, 10], ["flood", "fault", 1_990, 1]]


def disturb(site, luck, device):
    """Sends one alarm in some awkward way, and returns it with the result that it must have."""
    kind, danger = luck.choice([("sos", "sos"), ("fall", "fall"), ("gas.alarm", "gas_leak")])
    silenced = luck.choice([None, None, [], [danger]])
    if silenced is not None:
        Api(site)("Alerts/BeginSilence", scope="device", key=device, kinds=silenced, mode="maintenance", for_s=3_600,
                  reason="work")
    hours = luck.choice([0, 0, 0, 2, 8, 70])
    alarm = event(device, kind, hours * HOUR)
    alarm |= luck.choice([{}, {}, {"rssi": -70}, {"value": True}, {"kind": kind.upper()}])
    backlog = [event(device, "heartbeat", ago_us=HOUR)] * luck.randrange(2)
    for _ in range(luck.randint(1, 2)):
        node = luck.choice([at for at, it in enumerate(site.nodes) if it.process.poll() is None])
        until(lambda node=node: post(site, [alarm, *backlog], node=node) == 200, "it is taken", WITHIN_S,
              ignoring=OSError)
    return {"event_id": alarm["event_id"], "result": "held" if silenced and not hours else "case"}


def restore(site, folder):
    """Every node starts again from one backup."""
    site.done("cluster", "backup", "--out", folder, "--open")
    site.stop()
    for node in site.nodes:
        text = node.config.read_text("utf-8")
        data = next(it for it in text.splitlines() if it.startswith("dir = "))
        name = next(it for it in text.splitlines() if it.startswith("cluster_id = "))
        text = text.replace(data, f'dir = "{node.config.parent / "restored"}"', 1)
        node.config.write_text(text.replace(name, 'cluster_id = "restored"'), "utf-8")
        site.done("cluster", "restore", folder, "--config", node.config)
    site.start()


def test_every_alarm_has_one_result_and_a_notice_across_elections_clock_steps_and_a_restore(tmp_path, monkeypatch):
    luck = random.Random(int(os.environ.get("HEARTH_SEED", "1")))
    set_ahead = shifted_clock(tmp_path, monkeypatch)
    (tmp_path / "webhook.key").write_text("a key that no receiver checks, of 32 bytes")
    with webhook_receiver() as receiver, ExitStack() as stack:
        webhook = "--webhook", f"http://127.0.0.1:{receiver.server_port}/", "--webhook-secret", tmp_path / "webhook.key"
        with secure_cluster(tmp_path / "nodes", nodes=3, flags=("--bare", *webhook)) as secure:
            load_district(Api(secure), HOMES, 1)
        site = Member(secure.cluster, secure.folder, [Node(it) for it in sorted(secure.folder.glob("node*/node.toml"))])
        stack.callback(site.stop)
        site.start()
        devices, expected = (f"d{at:02}" for at in itertools.count()), []

        def send(count):
            expected.extend(disturb(site, luck, next(devices)) for _ in range(count))

        def all_are_notified(results):
            cases = {it["alert_id"] for it in site.sql(f"SELECT alert_id FROM alarm_result WHERE result IN {results}")}
            until(lambda: cases <= {it["alert_id"] for it in list(receiver.notices.queue)}, "every notice", WITHIN_S)

        for fault in luck.sample(["election", "clock", "restore"], 3):
            send(6)
            if fault == "election":
                leader = site.nodes[Api(site)("Cluster/Status").leader_id - 1]
                leader.stop(signal.SIGKILL)
                leader.start()
                until(lambda: all(site.get("/livez", node=at) for at in range(3)), ignoring=OSError)
            elif fault == "clock":
                set_ahead(1)
                send(3)
                set_ahead(0)
            else:
                all_are_notified("('case')")
                restore(site, tmp_path / "backup")
            send(6)
            all_are_notified("('case')")
        assert site.sql("SELECT event_id, result FROM alarm_result ORDER BY seq") == expected
        for silence in Api(site)("Alerts/ListSilences").silences:
            Api(site)("Alerts/EndSilence", silence_id=silence.silence_id)
        all_are_notified("('case', 'held')")
