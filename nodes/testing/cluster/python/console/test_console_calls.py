"""The jobs of the console's screens, each by its role and through /v1/rpc, on a cluster with sign-in."""

import json
import time

import grpc
import pytest
from api_client import EAST, WEST, Api, field, load_district, sos
from conftest import REPOSITORY
from launcher import until
from notice_receivers import webhook_receiver
from secure_cluster import secure_cluster

DISTRICT, EAST_STREET = EAST[:6] + "000000", EAST[:9] + "000"
DEAD, MOVED, RESTRICTED = "r09", "r10", "r11"
SQUARE = {"type": "Polygon", "coordinates": [[[120, 30], [120.1, 30], [120.1, 30.1], [120, 30.1], [120, 30]]]}


@pytest.fixture(scope="module")
def receiver():
    with webhook_receiver() as server:
        yield server


@pytest.fixture(scope="module")
def api(tmp_path_factory, receiver):
    """r00 to r23 are in the east and r24 to r26 in the west, each with the home and device of that number."""
    folder, secret = tmp_path_factory.mktemp("console"), tmp_path_factory.mktemp("key") / "secret"
    secret.write_text("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "utf-8")
    flags = ("--bare", "--webhook", receiver.url, "--webhook-secret", secret)
    with secure_cluster(folder, flags=flags) as secure:
        owner = Api(secure)
        assert owner("People/ListPlaces").is_empty
        load_district(owner, 24, 3)
        owner.load(
            region=[{"code12": EAST_STREET, "name": "东门街道"}, {"code12": "330106001000", "name": "别处"}],
            region_outline=[{"code12": EAST_STREET, "geojson": json.dumps(SQUARE)}],
            death_case=[{"case_id": "dc", "resident_key": DEAD}],
            resident=[{"resident_key": MOVED, "household_id": "h10", "status": "moved"}],
            health_summary=[{"resident_key": "r01", "gait_aid": True}, {"resident_key": "r02", "gait_aid": False}],
            address=[{"dwelling_id": "w00", "text": "桂语苑7幢3单元101室"}],
        )
        owner("Privacy/Restrict", resident_key=RESTRICTED, reason="asked for it")
        yield owner


class Staff:
    """`staff("People/Find", words="王")`. A response that is not 200 fails, unless `refused` expects it."""

    def __init__(self, api, grant, name=""):
        self.secure, self.name = api.secure, name or grant.replace("@", "-")
        known = vars(api).setdefault("staff", {})
        if self.name not in known:
            known[self.name] = api.account(self.name, grant, program=True).token
        self.token = known[self.name]

    def __call__(self, call, /, **request):
        status, text = self.secure.get(f"/v1/rpc/{call}", self.token, request)
        assert status == 200, text
        return json.loads(text)

    def refused(self, why, call, /, **request):
        status, text = self.secure.get(f"/v1/rpc/{call}", self.token, request)
        assert 400 <= status < 500 and why in text, text


def now_us():
    return time.time_ns() // 1000


def open_case(api, home):
    api("Events/Append", events=[sos(f"d{home}")])
    return next(case.alert_id for case in api("Alerts/List").alerts if case.dwelling_id == f"w{home}")


def test_the_overview_drills_from_the_district_to_a_person(api):
    officer, planner, east = (Staff(api, it) for it in ("duty_officer", "planner", f"caseworker@{EAST[:9]}"))
    place, seen = {}, []
    while places := officer("People/ListPlaces", **place, outlines=True)["places"]:
        seen.append(places)
        place = {"kind": places[0]["kind"], "code": places[0]["code"]}
    assert [[it["code"] for it in places] for places in seen] == [
        [DISTRICT], [EAST_STREET, WEST[:9] + "000"], [EAST], [f"g{EAST}"], [f"b{EAST}"]]
    assert seen[1][0]["name"] == "东门街道"
    assert json.loads(seen[1][0]["outline"])["coordinates"] == [SQUARE["coordinates"]]
    first = officer("People/ListResidents", **place, limit=20)
    rest = officer("People/ListResidents", **place, behind=first["behind"])
    keys = [it["resident_key"] for it in first["people"] + rest["people"]]
    assert len(set(keys)) == int(seen[3][0]["residents"]) == 21 and not {DEAD, MOVED, RESTRICTED} & set(keys)

    assert [it["code"] for it in east("People/ListPlaces")["places"]] == [EAST_STREET]
    east.refused("not known to lie", "People/ListPlaces", kind="district", code=DISTRICT)
    east.refused("not known to lie", "People/ListResidents", kind="building", code=f"b{WEST}")
    assert "residents" not in planner("People/ListPlaces", kind="community", code=EAST)["places"][0]
    planner.refused("may not", "People/ListResidents", **place)
    assert officer("People/Find", words=DEAD)["people"][0]["status"] == "deceased"


def test_a_duty_officer_sees_readings_while_the_case_is_open_and_logs_calls(api):
    officer, west, doctor = (Staff(api, it) for it in ("duty_officer", f"duty_officer@{WEST}", "doctor"))
    api("Events/Append", events=[{**sos("d03"), "kind": "heart_rate", "value": value} for value in (70, 90)])
    case = {"alert_id": open_case(api, "03")}

    def pulse(curves):
        points = next(it for it in curves["readings"] if it["kind"] == "heart_rate")["points"]
        return sum(int(it["count"]) for it in points), max(it.get("max", 0) for it in points)

    assert pulse(officer("Alerts/GetCurves", **case)) == (2, 90)
    assert pulse(doctor("People/GetCurves", resident_key="r03")) == (2, 90)
    own = officer("People/GetCurves", resident_key="r03")
    assert pulse(own) == (2, 0) and {"readings.points.max", "risks"} <= set(own["hidden"])
    recent = json.loads(api.secure.get("/v1/summary", officer.token)[1])["events_recent"]
    assert recent and not any(event.get("value") for event in recent), "only the case's curves disclose values"
    west.refused("no alert", "Alerts/GetCurves", **case)
    officer.refused("1 to 72", "Alerts/GetCurves", **case, hours=73)

    call = {**case, "whom": "son03", "result": "no_answer", "note": "<b>try</b> 13800138000", "action_id": "c1"}
    (logged,) = [officer("Alerts/LogCall", **call) for _ in range(2)][-1]["calls"]
    assert (logged["actor"], logged["whom"], logged["result"]) == ("duty_officer", "son03", "no_answer")
    assert logged["note"].startswith("<b>try</b>") and "13800138000" not in logged["note"]
    assert len(api.secure.sql("FROM alert_history WHERE reason LIKE 'call: %'")) == 1
    west.refused("no alert", "Alerts/LogCall", **call)
    officer.refused("no_answer", "Alerts/LogCall", **call | {"result": "maybe"})

    for action in ("ack", "feedback", "close"):
        closed = officer("Alerts/Act", **case, action=action, outcome="false_alarm")
    assert closed["home"]["street"] == "东门街道" and closed["calls"] == [logged]
    assert pulse(officer("Alerts/GetCurves", **case)) == (2, 0)


def test_a_shift_is_handed_over(api):
    night, day = (Staff(api, f"duty_officer@{EAST}", name) for name in ("night", "day"))
    west, case = Staff(api, f"duty_officer@{WEST}"), open_case(api, "04")
    night("Alerts/Act", alert_id=case, action="ack")
    offer = {"handover_id": "h1", "to": "day", "note": "r04 does not answer", "alert_ids": [case]}
    night.refused("no account", "Alerts/HandOver", **offer | {"to": "dya"})
    west.refused("no alert", "Alerts/HandOver", **offer)
    assert night("Alerts/HandOver", **offer) == night("Alerts/HandOver", **offer)
    assert not west("Alerts/ListHandovers")["handovers"]
    night.refused("somebody else", "Alerts/AcceptHandover", handover_id="h1")
    day("Alerts/AcceptHandover", handover_id="h1")
    (handover,) = night("Alerts/ListHandovers")["handovers"]
    assert (handover["accepted_by"], handover["still_open"]) == ("day", 1)
    assert day("Alerts/List", alert_id=case)["alerts"][0]["assignee"] == "day"


def test_a_caseworker_finds_somebody_and_corrects_their_record(api):
    worker, other = Staff(api, f"caseworker@{EAST[:9]}"), Staff(api, "duty_officer")
    api("People/SetIdentity", key="r00", name="王秀英", document="11010519491231002X")
    worker("People/SetIdentity", key="r00", phones=["199 0000 0007"])
    worker.refused("only telephone numbers", "People/SetIdentity", key="r00", name="王五")
    worker.refused("run_feeds", "People/SetIdentity", key="r00", bank_account="6222020200119999999")
    for words in ("王秀英", "11010519491231002X", "19900000007", "桂语苑7-3-101"):
        assert [it["resident_key"] for it in worker("People/Find", words=words)["people"]] == ["r00"], words

    def values():
        return {it["field"]: it["value"] for it in worker("People/GetRecord", resident_key="r00")["fields"]}

    before, new = values(), {"resident.living": "couple", "dwelling.floor": "6", "address.text": ""}
    request = {"resident_key": "r00", "values": new, "reason": "seen on a visit"}
    for why, wrong in [("sensitive", {"resident.disab_level": "1"}), ("no field", {"resident.household_id": "h01"}),
                       ("whole number", {"dwelling.floor": "top"}), ("future", {"resident.birth_ym": "2099-01"})]:
        worker.refused(why, "People/Correct", **request | {"values": new | wrong})
    worker.refused("reason", "People/Correct", **request | {"reason": " "})
    worker.refused("nobody who lives in", "People/Correct", **request | {"resident_key": "r24"})
    assert values() == before
    correction = worker("People/Correct", **request)["correction_id"]
    assert values() == before | new and int(worker("People/Correct", **request)["correction_id"]) == 0
    (receipt,) = Staff(api, "feed_manager")("Imports/List")["imports"]
    assert (receipt["kind"], receipt["actor"], receipt["lists"][0]["source"]) == (
        "correction", worker.name, "seen on a visit")
    other.refused("no import", "People/UndoCorrection", correction_id=correction)
    worker("People/UndoCorrection", correction_id=correction)
    assert values() == before


def test_visits_and_assessments_count_once(api):
    worker = Staff(api, f"caseworker@{EAST[:9]}")

    def due():
        return [it["person"]["resident_key"] for it in worker("FieldWork/ListVisits", grid_id=f"g{EAST}")["visits"]]

    listed = due()
    report = api("Reports/Query", report_id="visits-due", parameters={"region": EAST})
    assert listed == [row.cells[list(report.columns).index("resident_key")].text for row in report.rows]
    met, absent = listed[:2]
    visit = {"visit_id": "v1", "resident_key": met, "happened_us": now_us() - 1_000_000, "finding": "well"}
    assert [worker("FieldWork/RecordVisit", **visit)["is_repeat"] for _ in range(2)] == [False, True]
    worker.refused("another visit", "FieldWork/RecordVisit", **visit | {"resident_key": absent})
    worker("FieldWork/RecordVisit", **visit | {"visit_id": "v2", "resident_key": absent, "finding": "不在家"})
    assert met not in due() and absent in due()
    for why, wrong in [("check the clock", {"happened_us": 0}), ("nobody who lives in", {"resident_key": "r24"}),
                       ("only be stored", {"resident_key": RESTRICTED})]:
        worker.refused(why, "FieldWork/RecordVisit", **visit | {"visit_id": "v3"} | wrong)
    assert api.secure.sql("SELECT worker, finding FROM visit ORDER BY visit_id") == [
        {"worker": worker.name, "finding": finding} for finding in ("well", "not_at_home")]

    for scale in worker("FieldWork/ListScales")["scales"]:
        answers = {it["id"]: str(max(it["values"], default="no"))
                   for group in scale["groups"] for it in group["questions"]}
        sheet = {"assessment_id": scale["id"], "resident_key": "r05", "scale": scale["id"],
                 "happened_us": visit["happened_us"]}
        worker.refused("still needed", "FieldWork/RecordAssessment", **sheet)
        first, again = (worker("FieldWork/RecordAssessment", **sheet, answers=answers) for _ in range(2))
        assert first["band"]["least"] <= first["total"] <= first["band"]["most"] and again["is_repeat"]
    assert len(api("People/GetPortrait", resident_key="r05").abilities) == 8


def test_everybody_sees_the_count_of_an_evacuation(api):
    officer, west, doctor = (Staff(api, it) for it in ("duty_officer", f"duty_officer@{WEST}", "doctor"))
    flood = {"evacuation_id": "flood"}
    start = {**flood, "title": "台风", "building_ids": [f"b{EAST}", f"b{WEST}"]}
    west.refused("not known to lie", "FieldWork/StartEvacuation", **start)
    officer.refused("not known to lie", "FieldWork/StartEvacuation", **start | {"building_ids": ["b9"]})
    assert officer("FieldWork/StartEvacuation", **start) == officer("FieldWork/StartEvacuation", **start)
    roll = officer("FieldWork/GetRoll", **flood)
    people = {it["resident_key"]: it for it in roll["entries"]}
    assert len(people) == roll["evacuation"]["waiting"] == 25 and {DEAD, MOVED, RESTRICTED} & {*people} == {RESTRICTED}
    assert [people[key].get("may_need_help") for key in ("r00", "r01", "r02")] == [None, True, False]
    assert roll["hidden"] == ["entries.help"]
    assert doctor("FieldWork/GetRoll", **flood)["entries"][1]["help"] == ["walking_aid"]

    audited = "FROM access_log WHERE object = 'evacuation' AND who = 'duty_officer'"
    # The version also changes with the minute.
    polls = [officer("FieldWork/GetRoll", **flood, known_version=officer("FieldWork/GetRoll", **flood)["version"])
             for _ in range(3)]
    assert sum(it["unchanged"] and not it["entries"] for it in polls) >= 2 and len(api.secure.sql(audited)) == 1

    def mark(staff, key, state, action_id, **more):
        return staff("FieldWork/MarkPerson", **flood, resident_key=key, state=state, action_id=action_id, **more)

    mark(west, "r24", "safe", "a")
    mark(officer, "r06", "safe", "b")
    mark(officer, "r06", "waiting", "c")
    assert mark(officer, "r06", "safe", "b")["entries"][0]["state"] == "waiting"
    assert mark(officer, "r24", "away", "d", happened_us=now_us() - 60_000_000)["entries"][0]["marked_by"] == west.name
    mark(officer, "r07", "needs_help", "e")
    west.refused("nobody who lives", "FieldWork/MarkPerson", **flood, resident_key="r00", state="safe", action_id="f")
    officer.refused("not on the roll", "FieldWork/MarkPerson", **flood, resident_key=DEAD, state="safe", action_id="g")
    theirs = west("FieldWork/GetRoll", **flood, known_version=roll["version"])
    counts = [theirs["evacuation"][it] for it in ("people", "safe", "needs_help", "waiting")]
    assert counts == [25, 1, 1, 23] and len(theirs["entries"]) == 3

    west.refused("not known to lie", "FieldWork/EndEvacuation", **flood)
    officer("FieldWork/EndEvacuation", **flood)
    assert not officer("FieldWork/ListEvacuations")["evacuations"]
    officer("Alerts/HandOver", handover_id="h2", note="r07 needs a stretcher")
    exported = {part.table: part.rows for part in api("Privacy/Export", resident_key="r07")}
    assert "needs_help" in exported["evacuation_roll"][0] and "stretcher" in exported["handover"][0]
    assert {"evacuation_roll", "handover"} <= {
        line.table for line in api("Privacy/Erase", resident_key="r07", reason="asked for it").lines}
    assert "r07" not in str([officer("FieldWork/GetRoll", **flood), officer("Alerts/ListHandovers", limit=1)])
    assert officer("FieldWork/ListEvacuations", ended=True)["evacuations"][0]["people"] == 24


def test_figures_have_titles_and_say_what_is_hidden(api):
    planner, worker = Staff(api, "planner"), Staff(api, "duty_officer")
    api.secure.wait_recorded()
    asked = {"measures": "residents", "level": "street", "by": "sex", "filter": "sex=F"}
    exact = worker("Reports/Query", parameters=asked)
    headings = {it["name"]: it for it in exact["headings"]}
    assert headings["sex"]["labels"] == {"F": "女"} and headings["residents"]["unit"] == "人"
    assert "东门街道" in headings["region"]["labels"].values() and not any(row["hidden_cells"] for row in exact["rows"])
    protected = planner("Reports/Query", parameters={"measures": "residents", "level": "street", "language": "en"})
    at = protected["columns"].index("residents")
    assert protected["headings"][at]["title"].isascii() and any(at in row["hidden_cells"] for row in protected["rows"])
    due = worker("Reports/Query", report_id="visits-due")
    assert [due["columns"][at] for at in due["rows"][0]["hidden_cells"]] == ["reasons"]
    assert due["charts"][0]["kind"] == "stack" and due["facts"][0]["is_headline"]
    assert "sex" in [it["name"] for it in planner("Reports/ListMeasures", indicator="residents")["dimensions"]]

    forms = [staff("Reports/Describe", report_id="elder-pyramid") for staff in (worker, planner)]
    assert [(form["protected"], any(it["step"] for it in form["parameters"])) for form in forms] == [
        (False, False), (True, True)]
    defaults = {it["name"]: it["default"] for it in forms[1]["parameters"]}
    assert planner("Reports/Query", report_id="elder-pyramid", parameters=defaults)["protected"]
    planner.refused("visits-due", "Reports/Describe", report_id="visits-due")


def test_pages_and_schedules_are_each_accounts_own(api):
    planner, worker = Staff(api, "planner"), Staff(api, "duty_officer")
    assert planner("Reports/SavePage", name="我的", content="[1]")["pages"][0]["version"] == 1
    planner.refused("changed meanwhile", "Reports/SavePage", name="我的", content="[2]")
    planner.refused("JSON", "Reports/SavePage", name="b", content="{")
    planner.refused("at most", "Reports/SavePage", name="b", content=json.dumps("x" * 40_000))
    assert not worker("Reports/ListPages")["pages"] and not planner("Reports/SavePage", name="我的", version=1)["pages"]

    wanted = {"schedule_id": "s", "report_id": "elder-pyramid", "parameters": {"region": DISTRICT},
              "schedule": "mon 07:00"}

    def is_due_soon(staff):
        """If the call takes longer than the lead, the next edition is tomorrow's."""
        soon = time.strftime("daily %H:%M:%S", time.gmtime(time.time() + 8 * 3600 + 3))
        (schedule,) = staff("Reports/SetSchedule", **wanted | {"schedule": soon})["schedules"]
        return schedule["title_zh"] and int(schedule["next_us"]) < now_us() + 60_000_000

    for staff in (planner, worker):
        until(lambda it=staff: is_due_soon(it), "an edition is due soon", 60)
    planner.refused("no schedule", "Reports/SetSchedule", **wanted | {"schedule": "often"})
    worker.refused("colour", "Reports/SetSchedule", **wanted | {"parameters": {"colour": "red"}})
    for staff in (planner, worker):
        (edition,) = until(lambda it=staff: it("Reports/ListEditions", schedule_id="s")["editions"], "an edition", 30)
        assert ("known_at" in edition["parameters"]) == (staff is worker)
        assert staff("Reports/Query", report_id=edition["report_id"], parameters=edition["parameters"])["columns"]
    assert not planner("Reports/RemoveSchedule", schedule_id="s")["schedules"]
    assert len(worker("Reports/ListSchedules")["schedules"]) == 1
    assert not api.secure.sql("FROM planning.reports WHERE report LIKE 'schedule%'")


def test_a_feed_manager_sees_devices_and_a_department_its_freshness(api):
    manager = Staff(api, f"feed_manager@{WEST}")
    api("Events/Append", events=[{**sos("d24"), "kind": "battery", "value": 15}, {**sos("d25"), "kind": "heartbeat"}])
    first = manager("Feeds/ListDevices", limit=2)
    devices = first["devices"] + manager("Feeds/ListDevices", behind=first["behind"])["devices"]
    assert [(it["state"], it.get("battery")) for it in devices] == [
        ("low_battery", 15), ("ok", None), ("never_seen", None)]
    low = manager("Feeds/ListDevices", state="low_battery")
    assert len(low["devices"]) == 1 and sum(map(int, low["states"].values())) == 3
    api("Feeds/Push", spec='feed = "health"\nversion = 1\ndepartment = "卫健局"\ntable = "health_summary"')
    department = Staff(api, "department")
    assert department("Feeds/List", feed="health")["feeds"][0]["stale"] is False
    codes = department("Feeds/ListCodes", columns=["resident.sex", "visit", "terms", "resident.colour"])
    assert codes["columns"][0]["title_zh"] == "性别" and codes["unknown"] == ["resident.colour"]


def test_the_example_policies_are_accepted_and_have_their_terms(api):
    officer = Staff(api, "policy_officer")
    examples = [it for it in officer("Subsidies/ListExamples")["examples"] if it["kind"] == "policy"]
    ids = [officer("Subsidies/PushPolicy", text=it["text"])["policy_id"] for it in examples]
    old_age, _, disability = (officer("Subsidies/ListPolicies", policy_id=it)["policies"][0]["terms"] for it in ids)
    assert ("异地已领", "yes_no") in [(it["name"], it["type"]) for it in old_age["facts"]]
    assert disability["steps"] == ["accept", "check", "visit"] and disability["clauses"][0]["from_month"] == "2026-01"


def test_a_duty_manager_tries_rules_and_edits_rosters_as_json(api):
    manager = Staff(api, "duty_manager")
    open_case(api, "08")
    rules = json.loads(manager("Rules/Get")["text"])
    rules["alerts"] = [rule for rule in rules["alerts"] if rule["kind"] != "sos"]
    trial = manager("Rules/Try", text=json.dumps(rules), hours=1)
    assert {"change": "missing", "kind": "sos", "place": "w08", "hidden": ["reason"]}.items() <= next(
        it for it in trial["changes"] if it["place"] == "w08").items()
    manager.refused("", "Rules/Try", text="{")
    roster = {"level": 2, "region": EAST, "version": 1, "shifts": [{"name": "day", "people": ["li"]}]}
    stored = json.loads(manager("Alerts/SetRoster", toml=json.dumps(roster))["json"])
    assert manager("Alerts/SetRoster", toml=json.dumps(stored | {"version": 2}))["on_duty"] == ["li"]
    manager("Alerts/SetLinkage", toml=json.dumps(json.loads(manager("Alerts/GetLinkage")["json"]) | {"version": 5}))
    assert [(it["version"], it["actor"]) for it in manager("Alerts/GetLinkage", history=True)["changes"]] == [
        (5, "duty_manager")]


def test_a_model_is_pushed_file_by_file(api):
    folder = REPOSITORY / "models/zoo/fall_risk"
    api("Views/Push", text=(folder / "view.toml").read_text("utf-8"))
    parts = [field(3, file.name.encode()) + field(2, file.read_bytes()) for file in folder.iterdir()]
    with pytest.raises(grpc.RpcError, match="twice"):
        api.raw("/hearth.v1.Models/Push", *parts, parts[0])
    api.raw("/hearth.v1.Models/Push", *parts)
    (model,) = Staff(api, "model_officer")("Models/List", name="fall_risk", detail=True)["models"]
    assert model["feature_titles_zh"] and set(model["feature_titles_zh"]) <= set(model["features"])


def test_an_operator_tests_a_channel_and_sees_the_backups(api, receiver):
    operator = Staff(api, "operator")
    assert operator("Cluster/TestChannel", name="webhook") == {"delivered": True, "error": ""}
    assert "test" in [notice["what"] for notice in receiver.notices.queue]
    receiver.status = 500
    assert "500" in operator("Cluster/TestChannel", name="webhook")["error"]
    operator.refused("leave `to` empty", "Cluster/TestChannel", name="webhook", to="19900000001")
    Staff(api, "planner").refused("may not", "Cluster/TestChannel", name="webhook")
    listed = operator("Cluster/ListChannels")
    assert int(listed["channels"][0]["failed"]) >= 1 and str(receiver.server_port) not in str(listed)

    head, *parts = api("Cluster/Backup")
    (backup,) = until(lambda: operator("Cluster/ListBackups")["backups"], "the backup is listed", 30)
    assert (backup["actor"], int(backup["log_index"]), int(backup["bytes"])) == (
        "owner", head.head.log_index, sum(len(part.piece) for part in parts))
