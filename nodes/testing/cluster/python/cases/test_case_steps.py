"""Steps on cases through every interface: what was seen, what was meant, and who may read it afterwards."""

import json
import re
import time

import grpc
import pytest
from api_client import EAST, Api, load_district, sos
from conftest import REPOSITORY
from secure_cluster import secure_cluster

HOMES = 24


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("steps"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, HOMES, 0)
        api.wang = api.account("wang", f"duty_officer@{EAST}")
        api.li = api.account("li", f"duty_officer@{EAST}", title="李强")
        api.unused = (f"d{at:02}" for at in range(HOMES))
        yield api


def press(api, device=""):
    device = device or next(api.unused)
    api("Events/Append", events=[sos(device)])
    return next(it for it in api("Alerts/List").alerts if device in it.devices)


def act(who, case, action, **fields):
    return who("Alerts/Act", alert_id=case.alert_id, action=action, **fields)


def test_no_interface_passes_over_a_new_alarm(api):
    taken = act(api.wang, press(api), "ack")
    again = press(api, taken.devices[0])
    assert again.unanswered_since_us and "feedback" not in again.possible
    with pytest.raises(grpc.RpcError, match="new alarm since you saw it"):
        act(api.wang, taken, "ack", revision=taken.revision)
    with pytest.raises(grpc.RpcError, match="ack it first"):
        act(api.wang, taken, "feedback", outcome="false_alarm")
    for revision, why in ((str(taken.revision), "new alarm"), ("latest", "whole number")):
        step = {"alert_id": taken.alert_id, "action": "ack", "revision": revision}
        status, text = api.secure.get("/v1/alerts/act", api.wang.token, step)
        assert status >= 400 and why in text
    words = ("alert", "act", taken.alert_id, "ack")
    assert "--revision" in api.secure.run(*words, login=api.li.login).stderr
    assert "new alarm" in api.secure.run(*words, "--revision", str(taken.revision), login=api.li.login).stderr
    shown = json.loads(api.secure.done("alert", "show", taken.alert_id, "--format", "json"))
    assert shown["unanswered_since_us"]
    api.secure.done(*words, "--revision", str(shown["revision"]), login=api.li.login)
    assert act(api.wang, taken, "feedback", outcome="false_alarm").work == "feedback"


def test_an_id_with_other_content_is_refused(api):
    case = press(api)
    silence = {"scope": "device", "key": case.devices[0], "mode": "maintenance", "for_s": 600, "reason": "check",
               "kinds": ["battery_low"], "request_id": "s"}
    visit = {"visit_id": "v", "resident_key": case.resident_key, "finding": "needs_help", "note": "no stove",
             "happened_us": time.time_ns() // 1000}
    for rpc, request, other in [
        ("Alerts/LogCall", {"alert_id": case.alert_id, "whom": "son", "result": "busy", "action_id": "c"},
         {"whom": "消防 119"}),
        ("Alerts/Act", {"alert_id": case.alert_id, "action": "ack", "action_id": "a", "revision": case.revision},
         {"note": "calling"}),
        ("Alerts/BeginSilence", silence, {"for_s": 900}),
        ("Alerts/HandOver", {"handover_id": "h", "alert_ids": [case.alert_id]}, {"alert_ids": []}),
        ("FieldWork/RecordVisit", visit, {"note": "no heating"}),
    ]:
        api.wang(rpc, **request)
        api.wang(rpc, **request)
        with pytest.raises(grpc.RpcError, match="this id"):
            api.wang(rpc, **request | other)
    assert [it.whom for it in api("Alerts/List", alert_id=case.alert_id).alerts[0].calls] == ["son"]


def test_the_consoles_words_for_outcomes_mean_their_codes(api):
    source = (REPOSITORY / "nodes/console/src/screens/desk/phrases.ts").read_text("utf-8")
    outcomes = re.findall(r'(\w+): t\("(.*?)", "(.*?)"\)', source.split("OUTCOMES = {")[1].split("}")[0])
    assert len(outcomes) >= 10
    case = press(api)
    for code, *spellings in outcomes:
        for words in spellings:
            for action in ("ack", "dispatch"):
                act(api, case, action)
            assert act(api, case, "feedback", outcome=words).outcome == code
            is_dismissed = code in ("false_alarm", "test", "duplicate")
            assert act(api, case, "close").closed_as == (code if is_dismissed else "handled")
            act(api, case, "reopen")


def test_an_unknown_name_is_refused_or_pointed_out_and_a_shown_name_takes_a_handover(api):
    case = act(api.wang, press(api), "ack")
    with pytest.raises(grpc.RpcError, match="has the name"):
        act(api.wang, case, "dispatch", assignee="zhaoo", only_known=True)
    sent = api.secure.run("alert", "act", case.alert_id, "dispatch", "--to", "zhaoo", login=api.wang.login)
    assert sent.returncode == 0 and "no account, roster or contact" in sent.stderr
    for name in (f"son{case.devices[0][1:]}", f"worker{EAST}"):
        assert not act(api.wang, case, "reassign", assignee=name, only_known=True).is_assignee_unknown
    assert api.wang("Alerts/HandOver", handover_id="night", to="李强", alert_ids=[case.alert_id]).to == "li"
    api.li("Alerts/AcceptHandover", handover_id="night")
    (case,) = api.li("Alerts/List", alert_id=case.alert_id).alerts
    assert (case.followed_by, case.assignee) == ("li", f"worker{EAST}")


def test_the_next_shift_reads_a_closed_case_and_whoever_only_looks_does_not(api):
    api("Access/StepAccount", action="set_role", name="onlooker", title="onlooker", rights=["look", "see_cases"],
        purpose="emergencies", **{"class": "personal"})
    onlooker, case = api.account("zhou", "onlooker"), press(api)
    act(api.wang, case, "ack", note="her son is coming")
    act(api.wang, case, "feedback", outcome="settled_by_telephone")
    act(api.wang, case, "close")
    (read,), (looked,) = (it("Alerts/List", alert_id=case.alert_id).alerts for it in (api.li, onlooker))
    assert (read.outcome, read.restricted_us) == ("settled_by_telephone", 0) and "her son" in str(read)
    assert (looked.outcome, looked.restricted_us) == ("", looked.closed_us) and "her son" not in str(looked)
