"""A real request for every RPC and HTTP route, in scenarios that build on each other."""

import base64
import http.client
import re
import socket
import tempfile
import time
import tomllib
import traceback
from contextlib import ExitStack, closing
from datetime import datetime, timedelta, timezone
from pathlib import Path
from urllib.parse import urlencode, urlsplit

import grpc
import pytest
from api_client import EAST, FLIGHT, POLICY, RIGHTS, field, fields, flight_command, load_district, sos
from conftest import REPOSITORY
from launcher import until
from office_lists import hold_matches
from secure_cluster import PASSWORD

from hearth.package import to_bytes

MODEL = "fall_risk"
FOLDER = REPOSITORY / "models/zoo" / MODEL
VERSION = tomllib.loads((FOLDER / "manifest.toml").read_text("utf-8"))["version"]
FORM = {"content-type": "application/x-www-form-urlencoded"}
# Parts of other people's protocols that hearth does not implement. They must say so.
UNSUPPORTED_RPCS = {FLIGHT + "DoExchange", "/inference.GRPCInferenceService/CudaSharedMemoryRegister"}
UNSUPPORTED_ROUTES = {"POST /v2/cudasharedmemory/region/{region}/register": 501,
                      "GET /v2/cudasharedmemory/region/{region}/status": 404}
# This cluster is in no city, and says so. test_across.py makes these calls in one.
CITY = {"Publish": {}, "GetStatus": {}, "StepTransfer": {"action": "start", "resident_key": "r00", "to": "990102"},
        "ListTransfers": {}, "PushOffer": {}, "ListOffers": {}, "ReadOffer": {}, "StepOffer": {}}


def events_and_feeds(api, _):
    assert api("Events/Append", events=[sos("d00")]).accepted == 1
    assert api("Events/Stream", events=[sos("d01")])[0].accepted == 1
    assert api("Events/AppendColumns", times_us=[1_700_000_000_000_000], kinds=["motion"], device_ids=["d00"],
               values=[1], is_history=True).parts[0].accepted == 1
    assert api.http("POST /v1/events", sos("d02"))[0]["accepted"] == 1
    secret = api("Sources/Set", name="hall").secret
    assert api.http("GET /v1/sources/{name}?token=" + secret, name="hall")[0] == "ok"
    assert api.http("POST /v1/sources/{name}?token=" + secret, "rubbish", name="hall")[0]["not_understood"] == 1
    assert api("Sources/Preview", name="hall", message="rubbish").problems
    assert api("Sources/Get", name="hall").settings.transport == "http" and api("Sources/List").profiles
    api("Sources/Set", name="spare")
    assert [source.name for source in api("Sources/Remove", name="spare", accept_uncovered=True).sources] == ["hall"]
    assert [it.danger for it in api("Cluster/GetProtection").uncovered] == ["any_alarm"]
    assert api("Cluster/AcknowledgeUncovered", dangers=["any_alarm"]).uncovered[0].acknowledged_by == "owner"
    api("Kinds/Declare", name="noise", unit="dB", min=0, max=140)
    noise = {"source": "hall", "event_id": "noise-1"}
    api("Events/Append", events=[{**noise, "device_id": "d00", "kind": "noise", "value": 4,
                                  "event_time_us": int(time.time() - 60) * 1_000_000}])
    assert api("Events/Correct", corrections=[{**noise, "value": 40}], reason="wrong scale").replaced == 1
    assert api("Kinds/SetSampleRetention", seconds=600).sample_retention_s == 600
    api("Kinds/DeclareMany", kinds=[{"name": name, "unit": "1", "max": 9} for name in ("dust", "glare")])
    assert [kind.name for kind in api("Kinds/Retire", name="glare").kinds if kind.retired] == ["glare"]
    assert "noise" in [kind.name for kind in api("Kinds/List").kinds]
    api("Feeds/Push", spec='feed = "health"\nversion = 1\ndepartment = "卫健局"\ntable = "health_summary"')
    line = '{"seq":%d,"time":"2026-01-01T08:00:00+08:00","row":{"resident_key":"%s","drugs_n":3}}'
    assert api("Feeds/AppendRows", feed="health", lines=[line % (1, "r00"), "rubbish"]).applied == 1
    assert api.http("POST /v1/feeds/{feed}", line % (2, "r01"), feed="health")[0]["applied"] == 1
    assert api("Feeds/List").feeds[0].applied == 2 and api.http("GET /v1/feeds")[0]
    until(lambda: api("Feeds/DeadLetters").letters, "the refused line is kept", 30)
    assert "w99" in str(api("Feeds/FindUnknownKeys", table="dwelling", keys=["w00", "w99"]))
    declared = api("Feeds/ChangeSite", name="building.warden", value_type="text", **{"class": "personal"})
    assert "warden" in declared.tables[0] and api("Feeds/GetSite") == declared
    warden = {"name": "building.warden", "value_type": "text", "class": "personal"}
    assert api("Feeds/DeclareColumns", columns=[warden]) == declared


def alerts(api, _):
    first, second, _ = (it for it in api("Alerts/List").alerts if it.kind == "sos")
    # The fourth case is the source's fault: it has sent rubbish.
    assert len(api.http("GET /v1/alerts")[0]) == api.http("GET /v1/summary")[0]["alerts_open"] == 4
    assert api("Alerts/Watch")[0].kind == api("Alerts/FamilyFeed", relative_key="son00")[0].kind == "sos"
    assert api("Alerts/ListNotices").notices
    assert api("Alerts/Act", alert_id=first.alert_id, action="ack").work == "l1_ack"
    assert api.http("POST /v1/alerts/act", {"alert_id": second.alert_id, "action": "ack"})[0]["work"] == "l1_ack"
    linkage = re.sub(r"version = \d+", "version = 7", api("Alerts/GetLinkage").toml)
    assert api("Alerts/SetLinkage", toml=linkage).version == 7
    api("Alerts/SetRoster", toml=f'level = 2\nregion = "{EAST}"\nversion = 1\n[[shifts]]\nname = "a"\npeople = ["li"]')
    assert api("Alerts/ListRosters").rosters[0].on_duty == ["li"]
    assert api.http(f"GET /v1/duty?region={EAST}")[0][0]["person"] == "li"
    silence = api("Alerts/BeginSilence", scope="dwelling", key="w03", mode="test", for_s=60, reason="fitting")
    assert len(api("Alerts/ListSilences").silences) == len(api.http("GET /v1/silences")[0]) == 1
    api("Alerts/EndSilence", silence_id=silence.silence_id, reason="done")
    api("Rules/Push", text=re.sub(r'"version":\s*\d+', '"version":77', api("Rules/Get").text))
    assert api("Rules/History").sets[0].version == 77


def desk(api, _):
    case = next(it.alert_id for it in api("Alerts/List").alerts if it.kind == "sos")
    assert api("Alerts/LogCall", alert_id=case, whom="the son", result="busy").calls
    assert api("Alerts/GetCurves", alert_id=case).readings and api("People/GetCurves", resident_key="r00").readings
    api("Alerts/HandOver", handover_id="night", alert_ids=[case], note="quiet")
    assert api.account("day", "duty_officer", program=True)("Alerts/AcceptHandover", handover_id="night").accepted_us
    assert api("Alerts/ListHandovers").handovers and api("Alerts/GetLinkage", history=True).changes
    assert api("Rules/Try", text=api("Rules/Get").text, hours=1).kinds
    assert api("Feeds/ListDevices").devices and api("Feeds/ListCodes", columns=["resident.sex"]).columns


def field_work(api, _):
    grid = {"kind": "grid", "code": f"g{EAST}"}
    assert api("People/ListPlaces", **grid).places and api("People/ListResidents", **grid).people
    assert api("FieldWork/ListVisits").visits
    record = {"resident_key": "r03", "happened_us": time.time_ns() // 1000}
    api("FieldWork/RecordVisit", visit_id="v", finding="well", **record)
    api("FieldWork/RecordAbsence", resident_key="r03", reason="family")
    assert api("FieldWork/ListAbsences").absences
    api("FieldWork/EndAbsence", resident_key="r03")
    note = api("FieldWork/SetRescueNote", resident_key="r03", key_holder="next door")
    assert api("FieldWork/GetRescueNote", resident_key="r03") == note
    frail = next(scale for scale in api("FieldWork/ListScales").scales if scale.id == "frail")
    answers = {question.id: "no" for group in frail.groups for question in group.questions}
    assert api("FieldWork/RecordAssessment", assessment_id="a", scale="frail", answers=answers, **record).band.title
    flood = {"evacuation_id": "flood"}
    api("FieldWork/StartEvacuation", **flood, title="flood", building_ids=[f"b{EAST}"])
    api("FieldWork/MarkPerson", **flood, resident_key="r00", state="safe", action_id="m")
    assert api("FieldWork/GetRoll", **flood).evacuation == api("FieldWork/ListEvacuations").evacuations[0]
    assert api("FieldWork/EndEvacuation", **flood).safe == 1
    assert api("People/GetRecord", resident_key="r00").fields
    corrected = api("People/Correct", resident_key="r03", values={"dwelling.floor": "3"}, reason="seen")
    assert api("People/UndoCorrection", correction_id=corrected.correction_id).state == "undone"
    assert api("People/RecordChange", change="move", resident_key="r00", check=True).devices


def tasks(api, _):
    api("FieldWork/RecordVisit", visit_id="help", resident_key="r03", finding="needs_help", note="no stove",
        happened_us=time.time_ns() // 1000)
    (task,) = api("Tasks/List", about="r03", kind="needs_help").tasks
    assert api("Tasks/Step", task_id=task.task_id, step="done", note="mended") == api("Tasks/Get", task_id=task.task_id)
    assert api("Tasks/GetQuestions", resident_key="r03").questions
    assert api("Tasks/Answer", resident_key="r03", answers={"vertigo": 1}).band
    assert api("Tasks/GetOverview").days and not api("Models/GetOutcomes", name=MODEL, version=VERSION).bands
    api("Tasks/SetRules", text=api("Tasks/GetRules").toml.replace("version = 1", "version = 2"))
    api.load(organisation=[{"org_id": "choir", "name": "合唱队"}])
    assert api("Tasks/GetOrganisation", org_id="choir").name
    assert api("Feeds/SetDevice", device_id="d03", room="hall") == api("Feeds/GetDevice", device_id="d03")
    assert api("Alerts/Drill", device_id="d03").kind == "drill"


def own_reports(api, _):
    assert api("Reports/Describe", report_id="evacuation").parameters
    assert api("Reports/SavePage", name="mine", content="[]") == api("Reports/ListPages")
    weekly = {"schedule_id": "weekly"}
    scheduled = api("Reports/SetSchedule", **weekly, report_id="elder-pyramid", schedule="mon 07:00")
    assert scheduled == api("Reports/ListSchedules") and not api("Reports/ListEditions", **weekly).left_out
    assert not api("Reports/RemoveSchedule", **weekly).schedules


def people_and_reports(api, _):
    assert len(api("People/Find", words="王").people) == 4
    assert api("People/GetPortrait", resident_key="r00").cases[0].kind == "sos"
    assert api("People/PrintPortraits", resident_keys=["r00"])[0].data.startswith(b"%PDF")
    for route in ("GET /v1/people?q=w00", "GET /v1/people/{key}", "GET /v1/portrait/{resident}"):
        assert "r00" in str(api.http(route, key="w00", resident="r00")[0])
    assert "evacuation" in [report["id"] for report in api.http("GET /v1/reports")[0]]
    assert "r00" in api.http("GET /v1/reports/{id}", id="evacuation")[0]
    assert b"r00" in api("Access/RenderReport", report_id="evacuation", format="csv", language="en")[1].data
    api("People/SetIdentity", key="li", phones=["199 0000 0001"])
    assert api("People/Reveal", key="li").people[0].phones == ["19900000001"]
    assert api.http("POST /v1/people/{key}/reveal", key="r00")[0]["people"] == []
    assert api("People/Forget", keys=["son03"], reason="asked for it").forgotten == 1
    assert [each.what for each in api("People/ListHappenings", resident_key="r00").happenings] == ["sos"]


def metrics(api, _):
    asked = {"measures": "residents", "region": EAST}
    assert api.http(f"GET /v1/metrics?{urlencode(asked)}")[0]["rows"][0]["residents"] > 0
    assert "residents" in api("Reports/Query", parameters=asked).columns
    assert api("Reports/ListMeasures", indicator="residents").measures[0].kind == "stock"
    assert "sex" in api.http("GET /v1/measures?indicator=residents")[0][0]["dimensions"]
    assert not api("Reports/FindDuplicates").groups and not api.http("GET /v1/report-duplicates")[0]
    assert api("Reports/Search", words="evacuation").reports
    family = """[family.head_count]
    title = { zh = "人数", en = "Head count" }
    domain = "population"
    measures = ["residents"]
    forms = ["places"]"""
    api("Reports/InstallPack", name="heads", files={"heads.toml": family})
    assert api.http(f"GET /v1/report-families/{{family}}?region={EAST}", family="head_count")[0].startswith("PK")
    api("Reports/InstallPack", name="empty", files={"empty.toml": ""})
    api("Reports/RemovePack", name="empty")
    assert [pack.name for pack in api("Reports/ListPacks").packs] == ["heads"]


def views(api, _):
    text = 'name = "calls"\nentity = "resident"\nversion = 1\nfeature = [{ name = "n", column = "%s" }]'
    api("Views/Push", text=text % "health_summary.drugs_n")
    assert api("Views/Get", name="calls").fingerprint == api("Views/List", name="calls").views[0].fingerprint
    assert api("ServingService/GetFeastServingInfo").version
    for service in ("ServingService", "GrpcFeatureServer"):
        entities = {"resident_key": {"val": [{"string_val": "r00"}]}}
        assert api(f"{service}/GetOnlineFeatures", feature_service="calls", entities=entities).results
    asked = {"feature_service": "calls", "entities": {"resident_key": ["r00"]}}
    assert api.http("POST /get-online-features", asked)[0]["results"][-1]["values"] == [3]
    assert api("Views/Activate", name="calls", version=1).state == "current"
    assert api("Views/Retire", name="calls", version=1).state == "retired"


def models_and_scores(api, colleague):
    api("Views/Push", text=(FOLDER / "view.toml").read_text("utf-8"))
    package = to_bytes({file.name: file.read_bytes() for file in FOLDER.iterdir()})
    api("Models/Push", chunk=package)
    until(lambda: (it := api("Models/List").models[0]).state == "validated" and not it.HasField("backfill"),
          "ready", 30)
    for action in ("approve", "activate"):
        colleague("Models/Change", name=MODEL, version=VERSION, action=action)
    colleague("Views/Activate", name=MODEL, version=3)
    assert api("Models/SetTags", name=MODEL, version=VERSION, tags={"run_id": "a1"}).tags["run_id"] == "a1"
    assert api("Models/SetAlias", name=MODEL, alias="champion", version=VERSION).aliases == ["champion"]
    assert api("Models/Backtest", name=MODEL, version=VERSION, days=1)[-1].result.versions[0].rows_scored
    scored = api("Scores/Score", model=MODEL, entity="r00", record=True, purpose="visit")
    assert api("Scores/ScoreMany", model=MODEL, entities=["r00"])[0].score == scored.score
    beat = {**sos("d00"), "kind": "heartbeat"}
    assert api("Scores/Decide", model=MODEL, entity="r00", events=[beat]).score == pytest.approx(scored.score)
    predicted = api("Scores/Predict", model=MODEL, columns=["resident_key"], rows=[{"cells": ["r00"]}])
    assert predicted.predictions[0].score == pytest.approx(scored.score)
    assert api("Scores/Watch", from_log_index=1)[0].model == MODEL
    assert api.http("GET /v1/scores/watch?from_log_index=1")[0]
    decision = {"decision_id": scored.decision_id}
    assert api("Scores/ReplayDecision", **decision).identical
    api("Scores/RecordReview", **decision, verdict="uphold", reason="visited")
    api("Scores/RecordOutcome", **decision, observed=1, source="clinic")
    assert api("Scores/RecordOutcomes", outcomes=[{**decision, "source": "family"}]).errors == [""]
    assert api("Scores/GetDecision", **decision).outcome == "upheld"
    assert sum(len(part.entries) for part in api("Scores/ReadLedger")) == api("Scores/GetLedgerHead").seq > 0
    assert api("Scores/GetWatch", model=MODEL).version == VERSION


def open_inference(api, _):
    def call(rpc, **request):
        return api(f"GRPCInferenceService/{rpc}", **request)

    assert call("ServerLive").live and call("ServerReady").ready and call("ModelReady", name=MODEL).ready
    assert call("ServerMetadata").name == api.http("GET /v2")[0]["name"]
    assert call("ModelMetadata", name=MODEL).name == call("ModelConfig", name=MODEL).config.name == MODEL
    tensor = {"name": "entity", "datatype": "BYTES", "shape": [1, 1]}
    request = {"model_name": MODEL, "inputs": [{**tensor, "contents": {"bytes_contents": [b"r00"]}}]}
    assert call("ModelInfer", **request).outputs and call("ModelStreamInfer", **request)[0].infer_response.outputs
    assert call("ModelStatistics").model_stats and api.http("GET /v2/models/stats")[0]["model_stats"]
    assert call("TraceSetting").settings and call("LogSettings").settings
    names = {"model": MODEL, "version": VERSION}
    for model in ("/v2/models/{model}", "/v2/models/{model}/versions/{version}"):
        for part in ("", "/ready", "/config", "/stats"):
            assert MODEL in str(api.http(f"GET {model}{part}", **names)[0])
        assert api.http(f"POST {model}/infer", {"inputs": [{**tensor, "data": ["r00"]}]}, **names)[0]["outputs"]
    for path in ("/v2/logging", "/v2/trace/setting", "/v2/models/{model}/trace/setting"):
        assert api.http(f"POST {path}", {}, **names)[0] == api.http(f"GET {path}", **names)[0]


def model_repository(api, _):
    for service in ("GRPCInferenceService", "ModelRepositoryService"):
        api(f"{service}/RepositoryModelUnload", model_name=MODEL)
        assert not api(f"{service}/RepositoryIndex", ready=True).models
        api(f"{service}/RepositoryModelLoad", model_name=MODEL)
    api.http("POST /v2/repository/models/{model}/unload", {}, model=MODEL)
    api.http("POST /v2/repository/models/{model}/load", {}, model=MODEL)
    assert api.http("POST /v2/repository/index", {})[0][0]["state"] == "READY"


def shared_memory(api, _):
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as file:
        file.truncate(64)
        region = {"key": f"/{Path(file.name).name}", "offset": 0, "byte_size": 64}
        api("GRPCInferenceService/SystemSharedMemoryRegister", name="a", **region)
        api.http("POST /v2/systemsharedmemory/region/{region}/register", region, region="b")
        assert api.http("GET /v2/systemsharedmemory/region/{region}/status", region="b")[0][0]["byte_size"] == 64
        for kind, count in (("System", 2), ("Cuda", 0)):
            path = f"/v2/{kind.lower()}sharedmemory"
            assert len(api(f"GRPCInferenceService/{kind}SharedMemoryStatus").regions) == count
            assert len(api.http(f"GET {path}/status")[0]) == count
            api(f"GRPCInferenceService/{kind}SharedMemoryUnregister", name="a")
            api.http(f"POST {path}/region/{{region}}/unregister", region="b")
            api.http(f"POST {path}/unregister")


def subsidies(api, colleague):
    month = datetime.now(timezone(timedelta(hours=8))).strftime("%Y-%m")
    digest = api("Subsidies/PushPolicy", text=POLICY).digest
    colleague("Subsidies/ChangePolicy", policy_id="old_age", digest=digest, action="approve")
    assert len(api("Subsidies/Match", policy_id="old_age").matches) == 4
    assert api("Subsidies/ListPolicies").policies[0].state == "in_force"
    assert api("Subsidies/TryPolicy", text=POLICY.replace("100元", "120元"), month=month)[-1].result
    api("Subsidies/StepClaim", claim_id="a1", action="open", resident="r00", policy_id="old_age")
    colleague("Subsidies/StepClaim", claim_id="a1", action="grant", reason="已核对")
    (claim,) = api("Subsidies/ListClaims", state="granted").claims
    assert "100元" in api("Subsidies/GetPaper", decision_id=claim.decision_id).text
    assert api("Subsidies/CheckDecision", decision_id=claim.decision_id).same
    assert api("Subsidies/PrintLetters", month=month)[0].data.startswith(b"%PDF")
    assert api("Subsidies/CountTakeUp").counts and api("Subsidies/ListExamples").examples
    api("Subsidies/StepPayout", action="draft", batch_id="b1", month=month)
    colleague("Subsidies/StepPayout", action="approve", batch_id="b1", over_budget="no budget yet")
    for action in ("seal", "send"):
        api("Subsidies/StepPayout", action=action, batch_id="b1")
    assert api("Subsidies/ListBatches").batches[0].fen == 10_000
    assert api("Subsidies/ReviewBatch", batch_id="b1")[1].lines[0].resident == "r00"
    assert b"r00" in api("Subsidies/ReadBatchFile", batch_id="b1")[0].data
    assert api("Subsidies/DecideMeal", meal_id="m1", canteen="c1", resident="r00", price_fen=1_500).pays_fen
    holidays = (REPOSITORY / "nodes/domain/subsidies/claims/src/holidays.toml").read_text("utf-8")
    assert api("Subsidies/ChangeSetting", holidays=holidays) == api("Subsidies/GetSettings")
    api("Subsidies/StepClaim", claim_id="a1", action="attach", document_name="card.jpg", document=b"scan")
    assert api("Subsidies/ReadDocument", claim_id="a1", name="card.jpg")[0].data == b"scan"
    assert api("Subsidies/GetClaim", claim_id="a1").months[0].due_fen == 10_000
    assert api("Subsidies/GrantMany", policy_id="old_age", reason="免申即享", dry_run=True).outcomes
    assert api.http("POST /v1/subsidies/{call}", "{}", call="ListPolicies")[0]["policies"]
    posted = api("Subsidies/PushPolicy", text='procedure.steps = ["公示"]' + POLICY.replace("old_age", "posted"))
    colleague("Subsidies/ChangePolicy", policy_id="posted", digest=posted.digest, action="approve")
    for action in ("open", "post"):
        api("Subsidies/StepClaim", claim_id="a2", action=action, resident="r01", policy_id="posted")
    assert "王*" in api("Subsidies/GetPosting").text


def accounts(api, _):
    assert api("Access/GetMyself").name == "owner"
    assert api("Access/SignIn", name="li", password=PASSWORD).token
    api("Access/StepAccount", action="set", name="gate", kind="program", grants=["gateway"])
    assert api("Access/IssueToken", name="gate", label="hall", rights=["send_events"], days=1).token
    assert "gate" in [account.name for account in api("Access/ListAccounts").accounts]
    assert api("Access/BreakGlass", resident_key="r01", reason="found unconscious in the street").emergency
    assert api("Access/ReadAccessLog", resident_key="r00").entries


def second_factor(api, _):
    holder = api.account("chen", "monitor")
    assert holder("Access/StepAccount", action="totp_enrol", name="chen").totp_uri.startswith("otpauth://")


def privacy(api, _):
    assert "resident" in [part.table for part in api("Privacy/Export", resident_key="r00")]
    request = {"resident_key": "r00", "reason": "asked for it", "dry_run": True}
    assert api("Privacy/Restrict", **request).consequences and api("Privacy/Erase", **request).lines
    assert not api("Privacy/ListErasures").people
    assert api("Privacy/SetRetention", kind="scores", days=90, actor="li").next_run_us
    [hold] = api("Privacy/PlaceHold", resident_key="r00", reason="order 7", actor="li").holds
    assert api("Privacy/GetRetention").holds == [hold]
    assert not api("Privacy/RunRetention", actor="li").expired
    assert not api("Privacy/ReleaseHold", id=hold.id, reason="order 8", actor="li").holds


def outside_a_city(api, _):
    for rpc, request in CITY.items():
        with pytest.raises(grpc.RpcError, match=r"no \[city|only the city"):
            api(f"City/{rpc}", **request)


def imports(api, _):
    first, _ = hold_matches(api, 2)
    matches = api("Imports/ListMatches").matches
    assert api("Imports/DecideMatch", id=matches[0].id, action="drop").kind == "decision"
    duplicate, survivor = (match.candidates[0].resident_key for match in matches)
    assert api("Imports/Merge", duplicate=duplicate, survivor=survivor).tables[0].removed == 1
    assert api("Imports/FinishLoad", id=api("Imports/BeginLoad", feed="health").id).state == "done"
    assert api("Imports/ListPlans").plans[0].name == first.lists[0].plan
    for each in api("Imports/List").imports:
        assert api("Imports/Undo", id=each.id, accept_uncovered=True).state == "undone"
    assert api.http("GET /v1/imports/templates/{list}", list="roster")[0].startswith("PK")


def gateway(api, _):
    assert api.http("GET /v1/openapi.json")[0]["paths"] and api.http("GET /v1/live")[0]
    assert api.http("POST /v1/sql", {"sql": "SELECT 1"})[0]["rows"]
    assert api.http("POST /v1/rpc/{service}/{call}", {}, service="Cluster", call="Status")[0]["members"]


def browser(api, _):
    api.http("GET /cockpit/ready", status=204)
    for route in ("/", "/cockpit/{file}", "/sign-in"):
        api.http(f"GET {route}", file="cockpit.css")
    signed_in = api.http("POST /sign-in", urlencode({"name": "li", "password": PASSWORD}), FORM, 303)[1]
    session = {"cookie": signed_in["set-cookie"].split(";")[0]}
    assert api.http("GET /sign-in/session", None, session)[0]["name"]
    api.http("GET /sign-in/totp", None, session)
    api.http("POST /sign-in/totp", "code=", FORM | session)
    api.http("POST /sign-in/standby", None, session)
    api.http("POST /sign-in/exhibition", None, session, 204)
    api.http("POST /sign-out", None, session, 303)
    begun = api.http("GET /sign-in/provider", status=303)[1]
    mock = urlsplit(begun["location"])
    with closing(http.client.HTTPConnection(mock.netloc, timeout=30)) as connection:
        connection.request("POST", f"{mock.path}?{mock.query}", "sub=7", FORM)
        back = urlsplit(connection.getresponse().headers["location"])
    cookie = {"cookie": begun["set-cookie"].split(";")[0]}
    assert api.http(f"GET /sign-in/back?{back.query}", None, cookie, 303)[1]["location"] == "/"


def flight(api, _):
    basic = "Basic " + base64.b64encode(f"li:{PASSWORD}".encode()).decode()
    assert api.raw(FLIGHT + "Handshake", b"", authorization=basic)
    assert api.raw(FLIGHT + "ListFlights", b"") and api.raw(FLIGHT + "ListActions", b"")
    assert api.raw(FLIGHT + "DoAction session", field(1, b"GetSessionOptions"))
    create = field(1, b"CREATE OR REPLACE VIEW own.v AS SELECT 'seven' AS x")
    api.raw(FLIGHT + "DoPut query", field(1, flight_command("CommandStatementUpdate", create)))
    query = flight_command("CommandStatementQuery", field(1, b"FROM own.v"))
    assert api.raw(FLIGHT + "GetSchema", query) and api.raw(FLIGHT + "PollFlightInfo", query)
    (endpoint,) = fields(api.raw(FLIGHT + "GetFlightInfo", query)[0], 3)
    assert b"seven" in b"".join(api.raw(FLIGHT + "DoGet query", fields(endpoint, 1)[0]))


def operations(api, _):
    for route in ("/livez", "/readyz", "/metrics", "/v1/status", "/v2/health/live", "/v2/health/ready"):
        assert api.http(f"GET {route}")[0]
    for rpc in ("Check", "Watch"):
        assert fields(api.raw(f"/grpc.health.v1.Health/{rpc}", b"")[0], 1) == [1], "SERVING"
    assert api.reflect(field(7, b"*"), 6, "v1alpha")
    leader = api("Cluster/Status").leader_id
    assert api("Cluster/TransferLeadership", to=leader).leader_id == leader
    assert not api("Cluster/FinishUpgrade").can_finish_upgrade
    assert api("Cluster/Snapshot").snapshot_index and api("Cluster/Backup")[0].head.files
    api("Events/Append", events=[{**sos("d03"), "event_time_us": 1_700_000_000_000_000}])
    assert api("Cluster/SealMonths") and {step.state for step in api("Cluster/VerifyLake")} <= {"whole", "waiting"}
    assert api("Cluster/GetNoticesHold").restored_us == 0
    api("Cluster/ReleaseNotices", actor="owner")
    until(lambda: api("Cluster/ListBackups").backups, "the backup is listed", 30)
    assert [(key.number, key.is_current) for key in api("Cluster/ListKeys").data_keys] == [(1, True)]
    assert not any(query.account for query in api("Cluster/ListQueries").queries)
    assert not api("Cluster/CancelQuery", id="1-0").queries
    assert api("Cluster/ListChannels").notices_go == "nowhere"
    assert "notices go nowhere" in [finding.summary for finding in api("Cluster/Diagnose").findings]
    with pytest.raises(grpc.RpcError, match="no channel"):
        api("Cluster/TestChannel", name="sms")
    api.http("POST /v1/channels/{name}?token=none", {"reference": "1-1-0000"}, status=401, name="sms")
    for method in ("GET", "POST"):
        api.http(f"{method} /check-in/{{token}}", "answer=well", status=404, token="1-1-0000-none")
    with pytest.raises(grpc.RpcError, match="is missing"):
        api("Cluster/SetChannel", name="duty", settings='{"robot": {"service": "wecom", "url_file": "url"}}')


def membership(api, _):
    secret = api("Access/IssueJoinLine").line.partition("@")[0].rpartition(".")[2]
    with ExitStack() as stack:
        # The new member's ports are held by this test, and nothing answers on them.
        ports = {name: stack.enter_context(socket.socket()) for name in ("grpc", "flight", "raft", "http")}
        for port in ports.values():
            port.bind(("127.0.0.1", 0))
        addresses = {name: f"127.0.0.1:{port.getsockname()[1]}" for name, port in ports.items()}
        joined = api("Access/Join", secret=secret, **addresses)
        assert len(api("Cluster/ChangeMembership", action="remove", member={"id": joined.id}).members) == 1


def unsupported(api, _):
    for route, status in UNSUPPORTED_ROUTES.items():
        assert "CUDA" in api.http(route, status=status, region="a")[0]["error"]
    for path in UNSUPPORTED_RPCS:
        with pytest.raises(grpc.RpcError) as refused:
            api.raw(path, b"")
        assert refused.value.code() == grpc.StatusCode.UNIMPLEMENTED


# In this order: later ones use what earlier ones made.
SCENARIOS = [events_and_feeds, alerts, desk, field_work, own_reports, people_and_reports, metrics, views,
             models_and_scores, open_inference, model_repository, shared_memory, subsidies, accounts, second_factor,
             tasks, privacy, gateway, browser, flight, operations, membership, imports, outside_a_city, unsupported]
DECLARED = {*RIGHTS["free"], *RIGHTS["flight"],
            *(call for right in RIGHTS["right"].values() for call in right["calls"])}


def without_action(call):
    """A word after an RPC names one of its actions."""
    return call.split()[0] if call[0] == "/" else call


def offered(api):
    return {*map(without_action, DECLARED), *api.methods}


def run_scenarios(api):
    """Returns the failures."""
    colleague = api.account("li", "model_officer", "policy_officer", "subsidy_officer", "cashier")
    load_district(api, 4, 0)
    failures = []
    for scenario in SCENARIOS:
        try:
            scenario(api, colleague)
        except (grpc.RpcError, AssertionError, LookupError, ValueError, pytest.fail.Exception):
            failures.append(traceback.format_exc())
    return failures
