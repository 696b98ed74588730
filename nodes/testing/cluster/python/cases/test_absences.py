"""Staff record absences within their regions. Portraits, cases, views and erasure follow."""

import json
import time
from datetime import UTC, datetime, timedelta

import pytest
from api_client import EAST, WEST, Api, load_district, sos
from launcher import until
from secure_cluster import secure_cluster

VIEW = """name = "pause"
entity = "dwelling"
version = 1
feature = [
    { name = "paused", rows = "monitoring_pause", of = "paused", aggregate = "last", default = -1 },
    { name = "since_s", rows = "monitoring_pause", of = "paused", aggregate = "time_since_s" },
]"""


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("absences"), flags=("--bare",)) as secure:
        owner = Api(secure)
        load_district(owner, 3, 1)
        owner("Events/Append", events=[sos(f"d0{home}") | {"kind": "motion"} for home in range(4)])
        yield owner


def test_staff_record_list_and_end_absences_in_their_regions(api):
    east, west = api.account("li", f"caseworker@{EAST}"), api.account("wang", f"duty_officer@{WEST}")

    def absence(who, *words):
        return json.loads(api.secure.done("absence", *words, "--format", "json", login=who.login))

    last_day = datetime.now(UTC).date() + timedelta(days=21)
    absence(east, "record", "r00")
    (row,) = absence(east, "record", "r00", "--reason", "住院", "--until", last_day)
    assert (row["reason"], row["actor"]) == ("hospital", "li")
    assert datetime.fromisoformat(row["until"]) == datetime.fromisoformat(f"{last_day}T16:00Z")
    (planned,) = absence(west, "record", "r03", "--from", last_day)
    assert (absence(east, "list"), absence(west, "list")) == ([row], [planned])
    for words, why in [
        (("record", "r03"), EAST), (("end", "r03"), EAST), (("list", "r03"), EAST),
        (("record", "r01", "--until", last_day + timedelta(days=90)), "90 days"),
        (("record", "r01", "--reason", "moon"), "hospital"), (("end", "r01"), "no such absence"),
    ]:
        refused = api.secure.run("absence", *words, login=east.login)
        assert refused.returncode and why in refused.stderr, words
    assert east("People/GetPortrait", resident_key="r00").absences[0].reason == "hospital"
    assert "住院" in east.http("GET /v1/portrait/{resident}?format=text", resident="r00")[0]
    api("Events/Append", events=[sos("d00")])
    (case,) = east("Alerts/List").alerts
    assert "recorded as away" in str(east("Alerts/List", alert_id=case.alert_id))
    assert absence(east, "end", "r00") == absence(west, "end", "r03", "--id", planned["absence_id"]) == []


def test_views_read_pauses_online_and_in_the_past_and_erasure_removes_them(api):
    api("Views/Push", text=VIEW)
    moments = [time.time_ns() // 1000]
    api.load(absence=[{"absence_id": "a", "resident_key": "r02", "from_ts": datetime.now(UTC)}])
    moments.append(time.time_ns() // 1000)
    api.secure.wait_recorded()
    api.secure.done("verify-parity", "--view", "pause")
    api("FieldWork/EndAbsence", resident_key="r02")
    moments.append(time.time_ns() // 1000)
    api.secure.wait_recorded()
    api.secure.done("verify-parity", "--view", "pause")
    rows = f"(SELECT 'w02', make_timestamp(unnest({moments})))"
    for known in ("", f", known_at := make_timestamp({moments[-1]})"):
        found = api.secure.sql(f"SELECT paused FROM features_at('pause', {rows}{known})")
        assert [row["paused"] for row in found] == [-1, 1, 0]
    traces = """SELECT 1 FROM absence WHERE resident_key = 'r02'
        UNION ALL SELECT 1 FROM monitoring_pause WHERE dwelling_id = 'w02'
        UNION ALL SELECT 1 FROM register_history WHERE register || key IN ('absencea', 'monitoring_pausew02')"""
    assert len(api.secure.sql(traces)) == 6
    api.secure.done("person", "erase", "r02", "--reason", "asked for it", "--yes")
    until(lambda: not api.secure.sql(traces), "the absence and the pause are erased", 20)
