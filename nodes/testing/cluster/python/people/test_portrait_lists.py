"""The portrait agrees with every list that knows of its person, by gRPC, HTTP, SQL and Flight, and on paper."""

import json
from collections import defaultdict

import pyarrow.flight
import pytest
from api_client import POLICY, Api
from launcher import until
from secure_cluster import secure_cluster


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("portraits"), people=250, days=1) as secure:
        owner = Api(secure)
        digest = owner("Subsidies/PushPolicy", text=POLICY).digest
        officer = owner.account("zhao", "policy_officer")
        officer("Subsidies/ChangePolicy", policy_id="old_age", digest=digest, action="approve")
        entitled = until(lambda: owner("Subsidies/Match", policy_id="old_age").matches[3:], "people are entitled", 60)
        month = secure.sql("SELECT strftime(local_day(), '%Y-%m') AS month")[0]["month"]
        for at, steps in enumerate([(), ("grant",), ("grant", "stop")]):
            claim = {"claim_id": f"a{at}"}
            owner("Subsidies/StepClaim", action="open", resident=entitled[at].resident, policy_id="old_age", **claim)
            for step in steps:
                owner("Subsidies/StepClaim", action=step, reason="checked", month=month * (step == "stop"), **claim)
        until(lambda: owner("Tasks/List", kind="fall_prevention").tasks, "scores have made tasks", 60)
        yield owner


def every(api, rpc, items, **request):
    page = api(rpc, limit=500, **request)
    rest = every(api, rpc, items, **request | {"behind": page.behind}) if page.behind else []
    return [*getattr(page, items), *rest]


def differences(api):
    listed, shown = defaultdict(set), defaultdict(set)
    homes = {row["resident_key"]: row["dwelling_id"] for row in api.secure.sql("FROM v_population WHERE lives_here")}
    devices = {it.device_id: it.state for it in every(api, "Feeds/ListDevices", "devices")}
    listed["tasks"] = {(it.resident_key, it.task_id) for it in every(api, "Tasks/List", "tasks", list="open")
                       if it.resident_key}
    listed["claims"] = {(it.resident, it.state.replace("waiting", "review"), it.amount_fen * (it.state == "granted"))
                        for it in every(api, "Subsidies/ListClaims", "claims")}
    scores = api.secure.sql("""SELECT resident_key, model, arg_max(band, (log_index, seq)) AS band FROM score
        JOIN v_population ON entity IN (resident_key, dwelling_id) WHERE lives_here GROUP BY ALL""")
    listed["scores"] = {tuple(row.values()) for row in scores}
    report = api("Reports/Query", report_id="visits-due", parameters={"a_day": "50"})
    rows = [dict(zip(report.columns, (cell.text for cell in row.cells), strict=True)) for row in report.rows]
    # A task also puts somebody on this list, and is compared above.
    tasked = {row["resident_key"] for row in rows if "open_task" in row["reasons"]}
    listed["visits"] = {row["resident_key"] for row in rows} - tasked
    for key in homes:
        portrait = api("People/GetPortrait", resident_key=key)
        shown["tasks"] |= {(key, it.id) for it in portrait.actions if it.action == "task"}
        shown["claims"] |= {(key, it.state, it.amount_fen) for it in portrait.benefits if it.policy_id == "old_age"}
        shown["scores"] |= {(key, it.model, it.band) for it in portrait.risks}
        shown["devices"] |= {(it.device_id, it.state) for it in portrait.devices}
        listed["devices"] |= {(it.device_id, devices[it.device_id]) for it in portrait.devices}
        shown["visits"] |= {key for it in portrait.actions
                            if it.action == "visit" and it.due_us <= portrait.known_at_us} - tasked
    assert all(listed.values()) and "home_hazard" in str(shown["scores"])
    return {name: found for name in listed if (found := listed[name] ^ shown[name])}


def test_the_portrait_has_what_each_list_has(api):
    # Scores move while the lists are read.
    until(lambda: not differences(api), "they agree", 60, lambda: str(differences(api)))


def test_flight_sql_http_and_paper_agree(api):
    flight = pyarrow.flight.connect(f"grpc+tls://{api.secure.cluster.flight[0]}", tls_root_certs=api.secure.authority)
    options = pyarrow.flight.FlightCallOptions(headers=[(b"authorization", f"Bearer {api.token}".encode())])
    claims = {it.state: it.resident for it in api("Subsidies/ListClaims").claims}
    at_risk = api("Tasks/List", kind="fall_prevention").tasks[0].resident_key
    parts = {"actions": "id", "subsidies": "state", "past_subsidies": "state", "device_states": "state"}
    for key, words in [(claims["granted"], "100.00 yuan, granted"), (claims["waiting"], "under review"),
                       (at_risk, "Fall prevention visit")]:
        (by_flight,) = flight.do_get(pyarrow.flight.Ticket(f"portrait:{key}"), options).read_all().to_pylist()
        (by_sql,) = api.secure.sql(f"SELECT to_json(p)::VARCHAR AS json FROM portrait('{key}') p")
        ways = [by_flight, json.loads(by_sql["json"]), api.http(f"GET /v1/portrait/{key}")[0]]
        assert len({str([[it[field] for it in way[part]] for part, field in parts.items()]) for way in ways}) == 1
        assert words in api.secure.done("portrait", key, "--as", "text", "--language", "en")
