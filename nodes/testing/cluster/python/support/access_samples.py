"""Plants markers in two communities, and adds the requests that could reveal them to those of test_api_coverage.py.

Every request is aimed at EAST or at the whole district."""

import json
import re
import time
import tomllib
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import grpc
import pyarrow as pa
import pytest
from access_markers import TABLES, Marker, Markers
from api_client import EAST, FLIGHT, WEST, Sample, field, fields, flight_command, flight_sql, load_district, sos
from api_scenarios import DECLARED, MODEL
from conftest import REPOSITORY
from launcher import until

HOMES = {EAST: "00", WEST: "04"}
SCHEMA = (REPOSITORY / "features/schema/src/tables/civil.rs").read_text("utf-8")
REGISTERS = {name: dict(column.split() for column in columns.split(","))
             for name, columns in re.findall(r"Reference (\w+) \[\d\] \{(.*)\}", SCHEMA) if TABLES[name].get("of")}
VALUES = {"resident_value": "resident", "household_value": "household", "site_value": "dwelling"}
REPORTS = {file.stem: tomllib.loads(file.read_text("utf-8"))
           for file in (REPOSITORY / "reports/catalogue").glob("*.toml")}
VIEW = """name = "marked"
entity = "resident"
version = 1
feature = [{ name = "mind", column = "health_summary.cognition_score" }]"""


def plant_registers(api, markers, region, home):
    """Every text and number of every regional register, but for those that tie rows together or select them."""
    now = datetime.now(UTC).replace(tzinfo=None) - timedelta(hours=1)
    fixed = {
        "resident_key": f"r{home}", "payer_key": f"r{home}", "other_key": f"son{home}", "household_id": f"h{home}",
        "dwelling_id": f"w{home}", "device_id": f"d{home}", "building_id": f"b{region}", "grid_id": f"g{region}",
        "community": region, "hukou_code12": region, "txn_id": f"t{home}", "ym": f"{now:%Y-%m}", "sex": "F",
        "birth_ym": "1935-03", "living": "alone", "status": "living", "device.kind": "sos", "relation.kind": "child",
        "size": 1, "assist_class": "none", "subsidy.state": "paid", "lon": 120.1, "lat": 30.2, "asset_flag": False,
        "death_case.resident_key": f"r0{int(home) + 3}", "to": now.date() + timedelta(days=9),
    }
    makers = {
        "Text": markers.text, "Int": markers.number, "Real": lambda *it: float(markers.number(*it)),
        "Texts": lambda *it: [markers.text(*it)], "Ints": lambda *it: [markers.number(*it)],
        "Bool": lambda *_: True, "Time": lambda *_: now, "Date": lambda *_: now.date(),
    }

    def value(table, name, kind):
        known = fixed.get(f"{table}.{name}", fixed.get(name))
        return makers[kind](f"{table}.{name}", region) if known is None else known

    api.load(**{table: [{name: value(table, name, kind) for name, kind in columns.items()
                         if name not in ("src_dept", "as_of", "death_date")}]
                for table, columns in REGISTERS.items() if table not in VALUES})
    for table, about in VALUES.items():
        api.secure.done("site", "column", f"{about}.marked", "--type", "text", "--class", "sensitive")
        key, subject = (next(iter(REGISTERS[it])) for it in (table, about))
        api.load(**{table: [{key: fixed[subject], "about": about, "field": f"{about}.marked", "item": "",
                             "text": markers.text(f"{table}.text", region)}]})


def plant_casework(api, markers, region, home):
    def text(column):
        return markers.text(column, region)

    def act(action, **request):
        api("Alerts/Act", alert_id=case.alert_id, action=action, **request)

    neighbour = f"0{int(home) + 2}"
    reading = {**sos(f"d{home}"), "kind": "meter", "value": markers.number("sensor_event.value", region)}
    assert api("Events/Append", events=[sos(f"d{home}"), sos(f"d{neighbour}"), reading]).accepted == 3
    case = next(case for case in api("Alerts/List").alerts if case.dwelling_id == f"w{neighbour}")
    if "ack" in case.possible:
        act("ack", revision=case.revision)
    act("dispatch", assignee=text("alert.assignee"))
    act("arrive", note=text("alert_history.reason"))
    act("feedback", outcome=text("alert.outcome"), reference=text("alert.reference"))
    act("close")
    assert api("Alerts/List", alert_id=case.alert_id).alerts[0].closed_us
    silence = api("Alerts/BeginSilence", scope="dwelling", key=f"w{neighbour}", mode="maintenance", for_s=3_000,
                  reason=text("silence.reason"))
    # Not sent, so that the matrix has a silence to end.
    end = "/hearth.v1.Alerts/EndSilence"
    api.samples.append(Sample(end, end, (field(1, silence.silence_id.encode()) + field(3, b"done"),)))
    claim = {"claim_id": f"claim{home}", "resident": f"r{neighbour}", "policy_id": "old_age"}
    api("Subsidies/StepClaim", action="open", papers=[text("benefit_claim.papers")], **claim)
    officer = api.account(f"officer{home}", "subsidy_officer", program=True)
    officer("Subsidies/StepClaim", action="refuse", reason=text("benefit_claim.reason"), **claim)
    refused = api("Subsidies/StepClaim", action="confirm", **claim)
    api("Subsidies/GetClaim", claim_id=refused.claim_id)
    api("Subsidies/GetPaper", decision_id=refused.decision_id)
    scored = api("Scores/Score", model=MODEL, entity=f"r{home}", record=True, purpose="visit")
    api("Scores/RecordReview", decision_id=scored.decision_id, verdict="uphold", reason=text("decision_review.reason"))
    for rpc in ("GetDecision", "ReplayDecision"):
        api(f"Scores/{rpc}", decision_id=scored.decision_id)


def plant(api):
    markers, recorded = Markers(), api.samples
    load_district(api, 4, 4)
    for at in range(8):
        for prefix, column in (("r", "resident.resident_key"), ("w", "dwelling.dwelling_id"),
                               ("h", "household.household_id"), ("son", "relation.other_key")):
            markers[f"{prefix}0{at}"] = Marker(column, EAST if at < 4 else WEST)
    api("Kinds/Declare", name="meter", unit="l", min=0, max=1e9)
    for region, home in HOMES.items():
        api.samples = recorded if region == EAST else []
        plant_registers(api, markers, region, home)
        plant_casework(api, markers, region, home)
    row = {"resident_key": "r00", "chronic_codes": [markers.text("dead_letter.payload", None)], "no_column": 1}
    assert api("Feeds/AppendRows", feed="health", lines=[json.dumps({"row": row})]).rejected
    api("Views/Push", text=VIEW)
    scores = "SELECT 1 FROM risk_score WHERE resident_key = 'r04'"
    until(lambda: api.secure.sql(scores), "the marked residents are scored", 60)
    api.samples = recorded
    return markers


def query(api, sql, action="query"):
    return api.raw(f"{FLIGHT}DoGet {action}", field(1, flight_sql("TicketStatementQuery", field(1, sql.encode()))))


def put(api, action, descriptor, **columns):
    rows = pa.record_batch(columns)
    schema, batch = (pa.ipc.read_message(each.serialize()) for each in (rows.schema, rows))
    api.raw(f"{FLIGHT}DoPut {action}", field(1, descriptor) + field(2, schema.metadata.to_pybytes()),
            field(2, batch.metadata.to_pybytes()) + field(1000, batch.body.to_pybytes()))


def people(api):
    api("People/Find", words="r00")
    api("People/Find", words="zq")
    for kind in ("html", "pdf", "text"):
        api.http(f"GET /v1/portrait/{{resident}}?format={kind}", resident="r00")
    for kind in ("visit", "service", "meal"):
        api("People/ListHappenings", resident_key="r00", kind=kind)
    api("People/ListPlaces", kind="community", code=EAST)
    api("Subsidies/Match", resident="r00")
    api("Subsidies/ListClaims")
    api("Access/ReadAccessLog")
    for call in sorted(call for call in DECLARED if "/StepClaim " in call):
        action = call.split()[1]
        month = "" if action in ("resume", "annul", "recalculate") else "2026-01"
        # The claim was refused, so most steps fail, but only after the rights and the region were checked.
        with suppress(grpc.RpcError):
            api("Subsidies/StepClaim", action=action, claim_id="claim00", month=month, day="2026-01-01")


def models(api):
    api("Scores/Score", model=MODEL, entity="r00", explain=True, readings=True)
    api("Scores/ScoreMany", model=MODEL, entities=["r00"], explain=True)
    api("Scores/Watch", from_log_index=1, explain=True)
    api.http("GET /v1/scores/watch?from_log_index=1&explain=true")
    tensor = {"name": "entity", "datatype": "BYTES", "shape": [1, 1]}
    for output in api("GRPCInferenceService/ModelMetadata", name=MODEL).outputs:
        outputs = [{"name": output.name}]
        inputs = [{**tensor, "contents": {"bytes_contents": [b"r00"]}}]
        api("GRPCInferenceService/ModelInfer", model_name=MODEL, inputs=inputs, outputs=outputs)
    entities = {"resident_key": {"val": [{"string_val": "r00"}]}}
    for service in ("ServingService", "GrpcFeatureServer"):
        api(f"{service}/GetOnlineFeatures", feature_service="marked", entities=entities)
    api.http("POST /get-online-features", {"feature_service": "marked", "entities": {"resident_key": ["r00"]}})


def reports(api):
    for report in sorted(REPORTS):
        api("Access/RenderReport", report_id=report, format="csv", language="en")
    api("Access/RenderReport", report_id="evacuation", format="xlsx", language="zh", parameters={"region": EAST})


def flight(api):
    tables = "SELECT table_name FROM information_schema.tables WHERE table_schema = 'civil' ORDER BY 1"
    for row in api.secure.sql(tables):
        query(api, f'FROM "{row["table_name"]}"', "lake" if row["table_name"] == "lake_file" else "query")
    query(api, "FROM portrait('r00')", "statement")
    with pytest.raises(grpc.RpcError, match="zq"):
        query(api, "SELECT finding::INT FROM visit WHERE resident_key = 'r00'")
    prepare = flight_sql("ActionCreatePreparedStatementRequest", field(1, b"FROM resident WHERE resident_key = ?"))
    (handle,) = api.raw(FLIGHT + "DoAction statement", field(1, b"CreatePreparedStatement") + field(2, prepare))
    for number in (1, 2, 1):
        (handle,) = fields(handle, number)
    put(api, "statement", flight_command("CommandPreparedStatementQuery", field(1, handle)), key=["r00"])
    # The owner's handle, with the owner's parameter.
    api.raw(FLIGHT + "DoGet statement", field(1, flight_sql("CommandPreparedStatementQuery", field(1, handle))))
    recorded, now_us = api("Cluster/Status").recorded_index, time.time_ns() // 1000
    trial = json.dumps({"from_us": now_us - 3_600_000_000, "to_us": now_us, "handled_s": 60})
    for ticket in ("portrait:r00", "online:marked", f"history:decision:0:{recorded}", f"rules_trial:{trial}"):
        api.raw(f"{FLIGHT}DoGet {ticket.partition(':')[0]}", field(1, ticket.encode()))
    api.raw(FLIGHT + "DoGet catalog", field(1, flight_sql("CommandGetTables", b"")))
    ingest = flight_command("CommandStatementIngest", field(2, b"health_summary"))
    put(api, "ingest", ingest, resident_key=["r01"], drugs_n=[4])
    events = flight_command("CommandStatementIngest", field(2, b"sensor_event"))
    put(api, "events", events, device_id=["d01"], ts=pa.array([now_us], pa.timestamp("us", "UTC")), temperature=[20])


READINGS = [people, models, reports, flight]
