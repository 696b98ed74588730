"""A vendor's list says who wears what, and portraits, exports, restriction and erasure follow it."""

import json
import time

import pytest
from api_client import Api, sos
from bureau_files import DIVISIONS, number
from personal_traces import DAY_US, files_with, tables_with
from secure_cluster import secure_cluster, token_of

HOME, NEXT_DOOR, UPSTAIRS = (f"河东街道柳桥社区柳园1幢2单元{flat}室" for flat in (301, 302, 401))
PEOPLE = [("王桂芳", HOME), ("李德明", HOME), ("赵秀英", NEXT_DOOR), ("赵秀英", NEXT_DOOR), ("孙长根", UPSTAIRS)]


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    lists = tmp_path_factory.mktemp("lists")
    with secure_cluster(tmp_path_factory.mktemp("wearers")) as secure:
        def take(name, *lines):
            (lists / f"{name}.csv").write_text("\n".join(lines) + "\n")
            result = secure.run("import", lists / f"{name}.csv", "--yes")
            assert result.returncode == 0, result.stdout + result.stderr
            return result.stdout + result.stderr

        take("区划", DIVISIONS)
        take("花名册", "姓名,身份证号,住址", *(f"{name},{number(at)},{home}" for at, (name, home) in enumerate(PEOPLE)))
        secure.take, secure.api = take, Api(secure)
        (namesake,) = secure.api("Imports/ListMatches").matches
        secure.done("import", "review", "reject", namesake.id)
        secure.keys = column(secure, "SELECT resident_key FROM resident ORDER BY birth_ym")
        yield secure


def column(office, query):
    return [next(iter(row.values()), None) for row in office.sql(query)]


def devices(office, value="wearer_key"):
    return {row["device_id"]: row.get("it") for row in office.sql(f"SELECT device_id, {value} AS it FROM device")}


def test_lists_name_wearers_and_nobody_is_guessed(office):
    her, him, _, namesake, single = office.keys
    headings = "设备编号,设备类型,用户姓名,安装地址,安装位置,领用日期"
    unclear = [f"twice,手环,赵秀英,{NEXT_DOOR},,", f"stranger,手环,周平,{HOME},,"]
    output = office.take("设备清单", headings, f"watch,智能手表,王桂芳,{HOME},,2025-03-01", *unclear,
                         f"mat,睡眠监测带,李*明,{HOME},主卧,", f"smoke,烟感,李德明,{HOME},厨房,",
                         f"radar,睡眠雷达,李德明,{HOME},主卧,", f"spare,手环,王桂芳,{HOME},,")
    assert "several people in its home" in output and "nobody in its home" in output
    assert devices(office) == {"watch": her, "spare": her, "mat": him} | dict.fromkeys(
        ["smoke", "radar", "twice", "stranger"])
    assert (devices(office, "room")["smoke"], devices(office, "worn_from::TEXT")["watch"]) == ("厨房", "2025-03-01")
    found = json.loads(office.done("data", "check", "--all", "--format", "json"))
    assert {it["key"] for it in found if "without a wearer" in it["problem"]} == {"radar", "twice", "stranger"}

    office.take("a", "设备编号,佩戴人", "radar,王桂芳")
    office.take("b", "设备编号,佩戴人,身份证号", f"twice,赵秀英,{number(3)}")
    office.take("c", "device_id,wearer_key", f"mat,{her}")
    office.take("设备清单", headings, f"watch,智能手表,孙长根,{UPSTAIRS},,", f"spare,手环,周平,{HOME},,", *unclear)
    office.take("另一家设备", "IMEI,产品名称,客户姓名,身份证号,使用人,安装位置,房间",
                f"pendant,跌倒报警吊坠,李德明,{number(1)},王桂芳,{HOME},卧室")
    named = {"radar": her, "twice": namesake, "mat": her, "watch": single, "pendant": her}
    assert {device: key for device, key in devices(office).items() if key} == named
    assert (devices(office, "room")["pendant"], devices(office, "worn_from")["watch"]) == ("卧室", None)
    office.take("d", "设备编号,佩戴人,佩戴结束日期", "radar,王桂芳,2025-01-31")
    assert set(column(office, "SELECT device_id FROM v_wearer")) == named.keys() - {"radar"}


def test_her_readings_are_hers_in_a_shared_home(office):
    api = office.api

    def give(**wearers):
        api.load(device=[{"device_id": device, "dwelling_id": "flat", "kind": "wear", "health": "weak",
                          "wearer_key": key} for device, key in wearers.items()])

    def send(device, name, value, kind="heart_rate"):
        now_us = time.time_ns() // 1000
        api("Events/Append", events=[
            sos(device) | {"event_id": f"{name}{days}", "kind": kind, "value": value,
                           "event_time_us": now_us - days * DAY_US} for days in (40, 0)])

    def stored():
        return set(column(office, "SELECT rtrim(event_id, '04') FROM sensor_event"))

    api.load(dwelling=[{"dwelling_id": "flat"}], household=[{"household_id": "pair", "dwelling_id": "flat"}],
             resident=[{"resident_key": key, "household_id": "pair"} for key in ("wife", "husband")],
             device=[{"device_id": "hall", "dwelling_id": "flat", "kind": "door"}])
    give(older="wife", newer="wife")
    send("older", "zqgone-first", 90)
    give(older="husband")
    api.load(device=[{"device_id": "newer", "dwelling_id": "flat", "kind": "wear", "health": "weak"}])
    send("older", "his", 60)
    send("newer", "zqgone-second", 90)
    send("hall", "door", 1, "door")
    packet = {"kind": "acceleration", "unit": "g", "interval_us": 50_000, "values": [[0, 0, 1]] * 20}
    for device in ("older", "newer"):
        event = {key: value for key, value in sos(device).items() if key != "value"} | packet
        assert office.get("/v1/events", token_of(office.owner), event)[0] == 200
    office.done("lake", "seal")
    everything = {"zqgone-first", "zqgone-second", "his", "door"}
    assert stored() >= everything and files_with(office.folder / "node1/lake", "zqgone")

    for key, watch, pulse in [("wife", "newer", 90), ("husband", "older", 60)]:
        assert set(column(office, f"SELECT unnest(devices).device_id FROM portrait('{key}')")) == {watch, "hall"}
        assert column(office, f"SELECT id FROM v_next_actions WHERE resident_key = '{key}'") == [watch]
        curves = {it.kind: it.points for it in api("People/GetCurves", resident_key=key).readings}
        assert {point.mean for point in curves["heart_rate"]} == {pulse} and curves["door"]
    copy = office.done("person", "export", "wife", "--format", "json")
    assert all(name in copy for name in ("zqgone-first40", "zqgone-second0", "door0")) and "his0" not in copy

    counted = "FROM feature_current WHERE entity_key = 'newer' AND feature = 'any_n_ever' AND value > 0"

    def has_only_his():
        assert stored() & everything == {"his", "door"}
        assert column(office, "SELECT device_id FROM sample_packet") == ["older"]
        assert "wife" not in devices(office).values() and devices(office)["older"] == "husband"
        assert office.sql(counted) == []

    assert office.sql(counted)
    office.done("person", "restrict", "wife", "--yes")
    has_only_his()
    office.done("verify-parity")
    assert "restricted" in office.run("score", "fall_detect", "newer").stderr
    office.done("person", "restrict", "wife", "--lift")
    assert stored() >= everything

    assert "reassign them: newer" in office.done("person", "erase", "wife", "--yes")
    give(newer="wife")
    has_only_his()
    assert devices(office)["newer"] is None
    assert tables_with(office.sql, "wife") == {"erasure", "access_log"}
    assert not files_with(office.folder / "node1/lake", "zqgone") and files_with(office.folder / "node1/lake", "his40")
    office.done("lake", "verify")


def test_a_sites_own_room_keeps_its_name(office):
    office.done("site", "column", "device.room", "--type", "text", "--class", "internal", "--title", "库房")
    office.take("新增设备", "设备编号,设备类型,安装地址,库房,安装位置", f"gas,燃气,{HOME},东库,厨房")
    assert (devices(office, "room")["gas"], devices(office, "built_in_room")["gas"]) == ("东库", "厨房")


def test_a_fall_of_an_unknown_wearer_is_in_the_timeline_of_those_who_lived_there(office):
    api = office.api
    api.load(dwelling=[{"dwelling_id": "attic"}], household=[{"household_id": "sisters", "dwelling_id": "attic"}],
             resident=[{"resident_key": key, "household_id": "sisters"} for key in ("elder", "younger")],
             device=[{"device_id": "ceiling", "dwelling_id": "attic", "kind": "motion"}])
    api("Events/Append", events=[sos("ceiling") | {"kind": "fall"}])
    api.load(resident=[{"resident_key": "lodger", "household_id": "sisters"}])
    assert column(office, "SELECT resident_key FROM alert WHERE dwelling_id = 'attic' AND kind = 'fall'") == [None]
    api.load(device=[{"device_id": "ring", "dwelling_id": "attic", "kind": "wear", "wearer_key": "elder"}])
    api("Events/Append", events=[sos("ring"), sos("ceiling") | {"event_id": "leak", "kind": "gas", "value": 30}])
    office.wait_recorded()
    listed = [sorted(it.what for it in api("People/ListHappenings", resident_key=key).happenings)
              for key in ("elder", "younger", "lodger")]
    assert listed == [["fall", "gas_leak", "sos"], ["fall", "gas_leak"], ["gas_leak"]]


def test_a_portrait_gives_the_worst_detector_and_says_where_devices_are(office):
    api = office.api
    api.load(dwelling=[{"dwelling_id": "loft"}], household=[{"household_id": "cook", "dwelling_id": "loft"}],
             resident=[{"resident_key": "cook", "household_id": "cook"}],
             device=[{"device_id": name, "dwelling_id": "loft", "kind": kind, "wearer_key": key}
                     for name, kind, key in [("b", "wear", "cook"), ("stove", "gas", None), ("boiler", "gas", None)]])
    for device, value in (("stove", 25), ("boiler", 0)):
        api("Events/Append", events=[sos(device) | {"kind": "gas", "value": value}])
    assert column(office, "SELECT unnest(events).value FROM portrait('cook')") == [25]
    assert [it.device_id for it in api("Feeds/ListDevices", words="b").devices if it.has_wearer] == ["b"]
    (smoke,) = api("Feeds/ListDevices", words="smoke").devices
    assert (smoke.room, smoke.has_wearer) == ("厨房", False)
