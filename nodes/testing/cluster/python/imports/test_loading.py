"""What every loader does with money, rejected rows, encodings, keys and regions."""

import json
import time

import pyarrow as pa
import pytest
from adbc_driver_flightsql import dbapi as flightsql
from api_client import EAST, WEST, Api, load_district
from office_lists import name, number, upload
from pyarrow import parquet
from secure_cluster import secure_cluster

REFUSED = 3


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("loading"), flags=("--bare",)) as secure:
        load_district(api := Api(secure), 2, 2)
        yield api


def feed_load(api, table, content, declared=""):
    feed, file = api.secure.folder / "feed.toml", api.secure.folder / "rows.csv"
    feed.write_text(f'feed = "{table}"\nversion = 1\ndepartment = "民政局"\ntable = "{table}"\n{declared}', "gbk")
    api.secure.done("feed", "push", feed)
    file.write_bytes(content if isinstance(content, bytes) else content.encode())
    return api.secure.run("feed", "load", table, file, "--day", "2025-11-30")


def reading(device, source, value, at_us):
    return {"event_id": f"{device}-{value}", "source": source, "device_id": device, "kind": "steps", "value": value,
            "event_time_us": at_us}


@pytest.mark.parametrize("heading", ["金额", "实发金额"])
def test_money_needs_a_unit(api, heading):
    rows = f"补贴记录编号,{heading}\n{heading},100\n"
    stored = f"SELECT amount_fen FROM subsidy WHERE grant_id = '{heading}'"
    ended = feed_load(api, "subsidy", rows)
    assert (ended.returncode, api.secure.sql(stored)) == (REFUSED, []) and "[units]" in ended.stderr
    assert feed_load(api, "subsidy", rows, '[units]\namount_fen = "元"').returncode == 0
    assert api.secure.sql(stored) == [{"amount_fen": 10_000}]


def test_a_unit_above_the_table_must_be_the_feeds(api):
    ended = feed_load(api, "subsidy", "单位：万元,\n补贴记录编号,金额\nabove,1\n", '[units]\namount_fen = "元"')
    assert ended.returncode == REFUSED and "another unit" in ended.stderr, ended.stderr
    assert api.secure.sql("FROM subsidy WHERE grant_id = 'above'") == []


def test_load_names_the_bad_rows_of_a_table_and_takes_the_others(api, tmp_path):
    (tmp_path / "tables").mkdir()
    keys = ["q1", "q2", f"R{number(1)}", "q3", None]
    parquet.write_table(pa.table({"resident_key": keys}), tmp_path / "tables/resident.parquet")
    ended = api.secure.run("load", tmp_path)
    assert ended.returncode == REFUSED and "resident.parquet line 5: " in ended.stderr, ended.stderr
    assert "resident.parquet line 3: resident_key is a citizen number" in ended.stderr
    assert len(api.secure.sql("FROM resident WHERE resident_key LIKE 'q%'")) == 3


def test_a_damaged_line_of_a_chinese_file_is_named_and_the_others_are_taken(api):
    rows = "机构编号,机构名称\no1,柳桥养老院\no2,".encode("gbk") + b"\xc1,\n" + "o3,湖滨敬老院\n".encode("gbk")
    ended = feed_load(api, "organisation", rows)
    assert ended.returncode == REFUSED and "line 3: the line is not gb18030" in ended.stderr
    names = api.secure.sql("SELECT name FROM organisation ORDER BY org_id")
    assert names == [{"name": "柳桥养老院"}, {"name": "湖滨敬老院"}]


@pytest.mark.parametrize(("command", "encoding"), [("replay", "gbk"), ("replay", "utf-16"), ("load", "utf-8-sig")])
def test_events_need_no_option_and_rejected_ones_give_status_3(api, tmp_path, command, encoding):
    good = reading(f"手表-{encoding}", "gw", 5, time.time_ns() // 1000)
    for folder in ("tables", "events"):
        (tmp_path / folder).mkdir()
    file = tmp_path / "events/day.ndjson"
    file.write_text("\n".join(json.dumps(it, ensure_ascii=False) for it in (good, good | {"kind": "stps"})), encoding)
    ended = api.secure.run(command, file if command == "replay" else tmp_path)
    assert ended.returncode == REFUSED and 'day.ndjson line 2: kind "stps"' in ended.stderr, ended.stderr
    assert len(api.secure.sql(f"FROM sensor_event WHERE device_id = '手表-{encoding}'")) == 1


def test_a_reading_through_two_gateways_counts_once(api):
    now_us = time.time_ns() // 1000
    answers = [api("Events/Append", events=[reading("walker", source, 500, now_us)]) for source in ("hall", "kitchen")]
    assert [(it.accepted, it.duplicates) for it in answers] == [(1, 0), (0, 1)]
    assert api.secure.sql("SELECT value FROM sensor_event WHERE device_id = 'walker'") == [{"value": 500}]


def test_a_citizen_number_is_no_key(api):
    ended = feed_load(api, "resident", f"resident_key,sex\n{number(1)},F\n")
    assert ended.returncode == REFUSED and "is no key" in ended.stderr and number(1) not in ended.stderr
    for table, column in (("resident", "resident_key"), ("household", "household_id")):
        with pytest.raises(flightsql.Error, match="is no key"):
            api.load(**{table: [{column: number(1)}]})
    assert "is no key" in api.secure.run("person", "set", number(1), "--name", name(1)).stderr
    assert api.secure.sql("FROM resident WHERE length(resident_key) = 18") == []


def test_flight_refuses_two_values_for_one_key(api):
    api.load(organisation=[{"org_id": "same", "capacity": 1}] * 2)
    with pytest.raises(flightsql.Error, match="rows 0 and 1 have the same key"):
        api.load(organisation=[{"org_id": "twice", "capacity": it} for it in (1, 2)])
    assert api.secure.sql("FROM organisation WHERE org_id = 'twice'") == []


def test_a_street_writes_its_own_rows_of_a_declared_table_and_no_others(api):
    for words in ("table lift --title Lifts --about nothing --key lift_id --class internal",
                  "table pump --title Pumps --about nothing --key pump_id --class internal",
                  "column lift.place --title Place --type text --class internal",
                  "column pump.area --title Area --type text --class internal",
                  "limit lift --region place", "limit pump --region area"):
        api.secure.done("site", *words.split())
    api.load(lift=[{"lift_id": "west", "place": WEST}])
    east = api.account("east", f"feed_manager@{EAST}", f"gateway@{EAST}", program=True)
    east.load(lift=[{"lift_id": "east", "place": EAST}])
    for foreign in ({"lift": [{"lift_id": "west", "place": EAST}]}, {"lift": [{"lift_id": "east", "place": WEST}]},
                    {"lift": [{"lift_id": "d03", "place": EAST}]}, {"pump": [{"pump_id": "west", "area": EAST}]},
                    {"device": [{"device_id": "west", "dwelling_id": "w00"}]}):
        with pytest.raises(flightsql.Error, match="not known to lie there"):
            east.load(**foreign)
    answer = east("Events/Append", events=[reading(it, "gw", 1, time.time_ns() // 1000) for it in ("east", "west")])
    assert (answer.accepted, [it.position for it in answer.rejected]) == (1, [1])
    assert api.secure.sql("SELECT place FROM lift ORDER BY lift_id") == [{"place": EAST}, {"place": WEST}]


def test_a_community_is_the_registration_only_once_somebody_has_said_so(api):
    def asked(at, *answers):
        rows = ["姓名,身份证号,社区代码,住址", f"{name(at)},{number(at)},{EAST},桂语苑{at}幢101室"]
        return [it.subject for it in upload(api, "花名册.csv", rows, answers=answers).new_words]

    def registered():
        return api.secure.sql("SELECT count(hukou_code12) AS n FROM resident WHERE id_mask IS NOT NULL")[0]["n"]

    assert (asked(2), registered()) == (["花名册.csv:registration"], 0)
    assert (asked(2, "registration=community"), registered()) == ([], 1)
    assert (asked(3), registered()) == ([], 2)


def test_an_order_without_a_state_is_not_done(api):
    upload(api, "名册.csv", ["姓名,身份证号,住址", f"{name(4)},{number(4)},桂语苑4幢101室"])
    orders = [f"{name(4)},{number(4)},助洁,2025-11-0{day},{state}" for day, state in ((1, "已完成"), (2, ""))]
    receipt = upload(api, "服务工单.csv", ["姓名,身份证号,服务项目,服务日期,订单状态", *orders])
    assert (receipt.lists[0].rejected, len(api.secure.sql("FROM service_record"))) == (1, 1)
