"""Gateways and departments write only in their own regions, and departments only their own feeds."""

import json
from datetime import datetime

import grpc
import pytest
from adbc_driver_manager import Error as FlightError
from api_client import EAST, WEST, Api, load_district, sos
from launcher import until
from secure_cluster import secure_cluster

FEEDS = {"drugs": ("health_summary", ["drugs_n", "vision"]), "falls": ("health_summary", ["falls_12m"]),
         "people": ("resident", []), "visits": ("visit", []), "homes": ("organisation", [])}


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    """r00 to r02 live in the east, r03 to r05 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("writes"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 3, 3)
        for feed, (table, columns) in FEEDS.items():
            api("Feeds/Push", spec=f'feed = "{feed}"\nversion = 1\ndepartment = "卫健局"\ntable = "{table}"\n'
                                   f"columns = {json.dumps(columns)}")
        yield api


@pytest.fixture(scope="module")
def clinic(owner):
    return owner.account("clinic", f"department@{EAST}", program=True, feeds=FEEDS.keys() - {"falls"})


def line(**row):
    deleted = {"deleted": True} if row.pop("deleted", False) else {}
    return json.dumps({"time": f"2026-01-0{1 + len(deleted)}T08:00:00+08:00", "row": row, **deleted})


def rejected(answer):
    assert all("is not known to lie there" in each.reason for each in answer.rejected), answer
    return [each.position for each in answer.rejected]


def test_a_gateway_loses_only_the_events_of_other_regions(owner):
    gateway = owner.account("hall", f"gateway@{EAST}", program=True)

    def batch(own):
        return [{**sos("d03"), "kind": "door"}, sos(own), {**sos("new"), "kind": "door"}, sos("new")]

    assert rejected(gateway("Events/Append", events=batch("d00"))) == [0, 2]
    assert rejected(gateway("Events/Stream", events=batch("d01"))[0]) == [0, 2]
    posted = gateway.http("POST /v1/events", "\n".join(map(json.dumps, batch("d02"))))[0]
    assert [each["position"] for each in posted["rejected"]] == [0, 2]
    # Another region's alarm is taken as doubtful, also with a wrong envelope or in a refused body.
    assert gateway("Events/Append", events=[{**sos(each), "event_id": ""} for each in ("d00", "d04")]).accepted == 2
    assert "taken" in str(gateway.http("POST /v1/events", json.dumps(sos("d05")) + "\nrubbish", status=400)[0])
    stored = owner.secure.sql("SELECT DISTINCT device_id FROM sensor_event ORDER BY 1")
    assert [each["device_id"] for each in stored] == ["d00", "d01", "d02", "d04", "d05", "new"]
    cases = {case.dwelling_id: case.doubt for case in owner("Alerts/List").alerts if case.region}
    assert {home: "another region" in doubt for home, doubt in cases.items()} == {
        "w00": False, "w01": False, "w02": False, "w04": True, "w05": True}
    assert "refused" in [entry.action for entry in owner("Access/ReadAccessLog", name="hall").entries]
    until(lambda: "d03" in str(owner("Feeds/DeadLetters")), "the rejected event is a dead letter", 20)


def test_a_row_must_lie_in_the_region_before_and_after(owner, clinic):
    moves = [("r00", "h03"), ("r03", "h00"), ("r00", None), ("r90", "h03"), ("r91", "h00"), ("r01", "h02")]
    lines = [line(resident_key=key, household_id=household) for key, household in moves]
    lines += [line(resident_key=key, name_mask="李*") for key in ("r02", "r04", "r92")]
    assert rejected(clinic("Feeds/AppendRows", feed="people", lines=lines)) == [0, 1, 2, 3, 7, 8]
    homes = {row["resident_key"]: row["household_id"] for row in owner.secure.sql("FROM resident")}
    assert homes == {f"r0{at}": f"h0{at}" for at in range(6)} | {"r01": "h02", "r91": "h00"}
    owner("Feeds/AppendRows", feed="visits", lines=[line(visit_id=f"v{at}", resident_key=f"r0{at}") for at in (0, 3)])
    lines = [line(visit_id="v3", resident_key="r00"), *(line(visit_id=key, deleted=True) for key in ("v3", "v0"))]
    assert rejected(clinic("Feeds/AppendRows", feed="visits", lines=lines)) == [0, 1]
    assert owner.secure.sql("SELECT visit_id, resident_key FROM visit") == [{"visit_id": "v3", "resident_key": "r03"}]
    assert clinic("Feeds/FindUnknownKeys", table="resident", keys=["r00", "r03", "r99"]).keys == ["r03", "r99"]


def test_a_department_sends_no_other_feed_and_no_table_of_the_district(clinic):
    clinic.http("POST /v1/feeds/{feed}", line(resident_key="r00", falls_12m=9), status=403, feed="falls")
    with pytest.raises(grpc.RpcError, match="whole district"):
        clinic("Feeds/AppendRows", feed="homes", lines=[line(org_id="o1", name="敬老院")])


def test_a_departments_ingest_changes_only_the_columns_that_it_owns_and_sends(owner, clinic):
    before = {"drugs_n": 1, "vision": 1, "falls_12m": 2}
    owner.load(health_summary=[{"resident_key": key, **before} for key in ("r00", "r03")])
    clinic.load(health_summary=[{"resident_key": "r00", "drugs_n": 5, "falls_12m": None}])
    for reason, table, row in [
        ("not known to lie there", "health_summary", {"resident_key": "r03", "drugs_n": 7}),
        ("falls_12m", "health_summary", {"resident_key": "r00", "drugs_n": 7, "falls_12m": 0}),
        ("src_dept", "health_summary", {"resident_key": "r00", "drugs_n": 7, "src_dept": "公安局"}),
        ("as_of", "health_summary", {"resident_key": "r00", "drugs_n": 7, "as_of": datetime(2200, 1, 1)}),
        ("no feed of clinic", "device", {"device_id": "d00", "dwelling_id": "w01"}),
    ]:
        with pytest.raises(FlightError, match=reason):
            clinic.load(**{table: [row]})
    stored = owner.secure.sql("SELECT drugs_n, vision, falls_12m FROM health_summary ORDER BY resident_key")
    assert stored == [before | {"drugs_n": 5}, before]


def test_a_limited_loader_takes_no_place_from_another_region(owner):
    loader = owner.account("loader", f"feed_manager@{EAST}", program=True)
    loader.load(building=[{"building_id": "b9", "grid_id": f"g{EAST}"}],
                dwelling=[{"dwelling_id": "w9", "building_id": "b9"}])
    for table, row in [("grid", {"grid_id": f"g{WEST}", "community": EAST}), ("region", {"code12": WEST}),
                       ("device", {"device_id": "d03", "dwelling_id": "w9"}),
                       ("dwelling", {"dwelling_id": "w9", "building_id": f"b{WEST}"})]:
        with pytest.raises(FlightError, match=f"works in {EAST}"):
            loader.load(**{table: [row]})
