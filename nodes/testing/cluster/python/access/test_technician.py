"""A technician has the right to work on cases, but only for devices."""

import time

import grpc
import pytest
from api_client import EAST, Api, load_district, sos
from launcher import until
from secure_cluster import secure_cluster


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("technician"), flags=("--bare",)) as secure:
        owner = Api(secure)
        load_district(owner, 3, 0)
        owner.worker, owner.fitter = owner.account("wang", "caseworker"), owner.account("ma", "technician")
        yield owner


def tasks(api, **filters):
    return api("Tasks/List", list="open", role="all", **filters).tasks


def visit(name):
    return {"visit_id": name, "resident_key": "r00", "happened_us": time.time_ns() // 1000, "finding": "needs_help",
            "note": "her son takes her pension"}


def test_a_technician_reads_no_notes_of_caseworkers(api):
    api.worker("FieldWork/RecordVisit", **visit("v1"))
    api.worker("Alerts/HandOver", handover_id="h1", note="call her son")
    (task,) = tasks(api.worker, about="r00")
    assert "pension" in task.note and api("Alerts/ListHandovers").handovers
    assert not tasks(api.fitter, about="r00") and not api.fitter("Alerts/ListHandovers").handovers
    with pytest.raises(grpc.RpcError, match="no such task"):
        api.fitter("Tasks/Get", task_id=task.task_id)
    with pytest.raises(grpc.RpcError, match="another role"):
        api.fitter("Tasks/Step", task_id=task.task_id, step="take")


def test_a_technician_reads_no_notes_in_the_history_of_a_case(api):
    api("Events/Append", events=[sos("d02")])
    (case,) = [it for it in api("Alerts/List").alerts if it.kind == "sos"]
    api.worker("Alerts/Act", alert_id=case.alert_id, action="ack", note="her son drinks")
    (whole,), (seen,) = (it("Alerts/List", alert_id=case.alert_id).alerts for it in (api.worker, api.fitter))
    assert "drinks" in str(whole) and "drinks" not in str(seen) and len(seen.history) == len(whole.history)
    assert [it("Access/GetMyself").is_technician for it in (api.worker, api.fitter)] == [False, True]


def test_a_technician_does_no_casework_unless_they_are_a_caseworker_too(api):
    both = api.account("li", "technician", "caseworker")
    for rpc, request in [
        ("FieldWork/RecordAbsence", {"resident_key": "r02"}),
        ("FieldWork/EndAbsence", {"resident_key": "r02"}),
        ("FieldWork/SetRescueNote", {"resident_key": "r02", "advice": "ring twice"}),
        ("FieldWork/RecordVisit", visit("v2") | {"resident_key": "r02"}),
        ("People/Correct", {"resident_key": "r02", "values": {"resident.status": "moved"}, "reason": "seen"}),
    ]:
        with pytest.raises(grpc.RpcError, match="another role"):
            api.fitter(rpc, **request)
        both(rpc, **request)


def test_a_technician_works_on_upkeep_and_single_devices_and_touches_no_danger(api):
    api("Events/Append", events=[sos("d00"), sos("d00") | {"kind": "tamper", "event_id": "cover"}])
    cases = {it.category: it.alert_id for it in api("Alerts/List").alerts if it.dwelling_id == "w00"}
    silence = {"mode": "test", "for_s": 60, "reason": "repair", "kinds": ["sos"]}
    wide = api.worker("Alerts/BeginSilence", scope="dwelling", key="w01", **silence)
    for rpc, request in [
        ("Alerts/Act", {"alert_id": cases["danger"], "action": "ack"}),
        ("Alerts/Act", {"alert_id": cases["danger"], "action": "close", "outcome": "false_alarm"}),
        ("Alerts/Act", {"alert_id": cases["upkeep"], "action": "merge", "into": cases["danger"]}),
        ("Alerts/HandOver", {"handover_id": "h2", "alert_ids": [cases["danger"]]}),
        ("Alerts/BeginSilence", {"scope": "building", "key": f"b{EAST}", **silence}),
        ("Alerts/BeginSilence", {"scope": "device", "key": "d00", **silence}),
        ("Alerts/EndSilence", {"silence_id": wide.silence_id}),
        ("FieldWork/StartEvacuation", {"evacuation_id": "e1", "title": "flood", "building_ids": [f"b{EAST}"]}),
        ("People/SetIdentity", {"key": "son00", "phones": ["19900000001"]}),
    ]:
        with pytest.raises(grpc.RpcError, match="another role"):
            api.fitter(rpc, **request)
    assert not api.fitter("Alerts/List", alert_id=cases["danger"]).alerts[0].possible
    assert api.fitter("Alerts/Act", alert_id=cases["upkeep"], action="ack").assignee == "ma"
    own = api.fitter("Alerts/BeginSilence", scope="device", key="d01", **silence)
    api.fitter("Alerts/EndSilence", silence_id=own.silence_id)
    api.worker("Alerts/EndSilence", silence_id=wide.silence_id)
    api.fitter("Alerts/Act", alert_id=api.fitter("Alerts/Drill", device_id="d01").alert_id, action="ack")
    (repair,) = until(lambda: tasks(api.fitter, about="d00"), "the device has a task", 60)
    api.fitter("Tasks/Step", task_id=repair.task_id, step="done")


def test_a_roster_takes_no_removed_account(api):
    api.account("zhou", "duty_officer")
    roster = 'level = 3\nversion = {}\nshifts = [{{ name = "day", people = ["zhou", "wang"] }}]'
    assert not api("Alerts/SetRoster", toml=roster.format(1)).removed
    api("Access/StepAccount", action="remove", name="zhou")
    assert api("Alerts/ListRosters").rosters[0].removed == ["zhou"]
    with pytest.raises(grpc.RpcError, match="zhou was removed"):
        api("Alerts/SetRoster", toml=roster.format(2))


def test_the_repair_of_a_shared_device_outlasts_the_restriction_of_one_resident(api):
    api.load(resident=[{"resident_key": "husband", "household_id": "h01", "birth_ym": "1940-01"}])
    api("Events/Append", events=[sos("d01") | {"kind": "tamper"}])
    (repair,) = until(lambda: tasks(api.fitter, about="d01"), "the device has a task", 60)
    assert repair.resident_key == "r01"
    api("Privacy/Restrict", resident_key="r01", reason="request")
    assert [(it.task_id, it.resident_key) for it in tasks(api.fitter)] == [(repair.task_id, "husband")]
    assert api.fitter("Tasks/Step", task_id=repair.task_id, step="done").state == "closed"
