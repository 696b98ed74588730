"""The routes that the console is built on: gRPC calls as JSON, their OpenAPI description, SQL, and the live stream."""

import http.client
import json
import ssl
from contextlib import closing, contextmanager

import grpc
import pytest
from api_client import EAST, RIGHTS, WEST, Api, field, load_district
from browser import raise_alarms, rpc
from secure_cluster import PASSWORD, secure_cluster, token_of


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """r00 to r11 live in the east, r12 to r14 in the west, each with the device of the same number."""
    with secure_cluster(tmp_path_factory.mktemp("gateway"), flags=("--bare",)) as started:
        load_district(Api(started), 12, 3)
        started.wait_recorded()
        yield started


@contextmanager
def opened(secure, route, body=None, **headers):
    context = ssl.create_default_context(cadata=secure.authority)
    with closing(http.client.HTTPSConnection(secure.cluster.http[0], timeout=30, context=context)) as connection:
        sent = {"content-type": "application/json"} | {name.replace("_", "-"): it for name, it in headers.items()}
        connection.request(*route.split(), json.dumps(body) if isinstance(body, dict) else body, sent)
        yield connection.getresponse()


def send(secure, route, body=None, **headers):
    with opened(secure, route, body, **headers) as response:
        return response.status, response.read().decode(), response.headers


def bearer(login):
    return f"Bearer {token_of(login)}"


def next_event(response, name):
    fields = {}
    while line := response.readline().decode():
        key, _, value = line.rstrip("\n").partition(": ")
        if key:
            fields[key] = value
        elif fields.get("event") == name:
            return fields.get("id"), json.loads(fields["data"])
        else:
            fields = {}
    pytest.fail(f"the stream ended before an event {name}")


def test_the_description_has_every_call_and_route_and_matches_the_answers(secure):
    document = json.loads(send(secure, "GET /v1/openapi.json")[1])
    described = {f"{method.upper()} {path}": it
                 for path, each in document["paths"].items() for method, it in each.items()}
    declared = {*RIGHTS["free"], *(call for right in RIGHTS["right"].values() for call in right["calls"])}
    calls = {call.split()[0].replace("/hearth.v1.", "POST /v1/rpc/") for call in declared if "/hearth.v1." in call}
    assert set(described) == calls | {call for call in declared if call[0] != "/" and "/v1/rpc/" not in call}
    assert all(it["summary"] for it in described.values())
    assert described["POST /v1/rpc/Alerts/Act"]["x-rights"] == ["work_on_cases"]
    (person,) = rpc(secure, "People/Find", {"words": "r00"})["people"]
    schema = document["components"]["schemas"]["Person"]
    assert set(schema["required"]) <= set(person) <= set(schema["properties"])


def test_an_error_has_the_same_code_and_arguments_over_grpc_and_http(secure):
    request = {"alert_id": "无此预警", "action": "ack"}
    body = json.loads(send(secure, "POST /v1/rpc/Alerts/Act", request, authorization=bearer(secure.owner))[1])
    assert (body["error_code"], body["arguments"]) == ("alert_not_found", ["无此预警"])
    with pytest.raises(grpc.RpcError) as refused:
        Api(secure).raw("/hearth.v1.Alerts/Act", field(1, "无此预警".encode()) + field(2, b"ack"))
    metadata = dict(refused.value.trailing_metadata())
    assert body == {"error": refused.value.details(), "error_code": metadata["hearth-error-code"],
                    "arguments": json.loads(metadata["hearth-error-arguments-bin"]), "retry": False}
    assert metadata["hearth-retry"] == "false"
    assert json.loads(send(secure, "POST /v1/rpc/Alerts/Act", request)[1])["error_code"] == "unauthenticated"
    assert json.loads(send(secure, "GET /nothing")[1])["error_code"] == "not_found"
    _, text, headers = send(secure, "GET /v2")
    assert (list(json.loads(text)), headers["hearth-error-code"]) == (["error"], "unauthenticated")


def test_the_language_changes_an_errors_text_and_not_its_code(secure):
    planner, owner = bearer(secure.person("reads", "planner")), bearer(secure.owner)

    def refusal(call, request, **headers):
        return json.loads(send(secure, f"POST /v1/rpc/{call}", request, **headers)[1])

    for call, request, token, code, english, chinese in [
        ("People/Find", {"words": "r00"}, planner, "role_required", "reads may not", "您的角色不能办理此事"),
        ("Alerts/Act", {"alert_id": "a9", "action": "ack"}, owner, "alert_not_found", "no alert", "没有预警"),
    ]:
        plain = refusal(call, request, authorization=token)
        translated = refusal(call, request, authorization=token, hearth_language="zh")
        assert plain["error_code"] == code and plain["arguments"]
        assert plain["error"].startswith(english) and translated["error"].startswith(chinese)
        assert translated | {"error": ""} == plain | {"error": ""}


def test_a_call_has_the_rights_and_regions_of_its_grpc_call(secure):
    west, planner = secure.person("west", f"caseworker@{WEST}"), secure.person("plans", "planner")
    found = [len(rpc(secure, "People/Find", {"words": key}, west)["people"]) for key in ("r00", "r12")]
    assert found == [0, 1]
    assert send(secure, "POST /v1/rpc/People/Find", {"words": "r00"}, authorization=bearer(planner))[0] == 403
    assert send(secure, "POST /v1/rpc/People/Find", {"words": "r00"})[0] == 401
    assert rpc(secure, "Access/ReadAccessLog", {"name": "west", "resident_key": "r12", "exact": True})["entries"]


@pytest.mark.parametrize(("route", "body", "kind", "status", "words"), [
    ("People/Find", '{"word": "r00"}', "application/json", 400, "word"),
    ("People/Find", '{"words": "r00"}', "text/plain", 400, "content-type"),
    ("People/Lose", "{}", "application/json", 404, "openapi.json"),
    ("Imports/Import", '{"file": "a.csv"}', "application/json", 400, "x-ndjson"),
    ("Imports/Import", '{"file": "a.csv"}\n{"data": 7}', "application/x-ndjson", 400, "invalid type"),
])
def test_a_bad_request_is_refused_with_its_cause(secure, route, body, kind, status, words):
    answer = send(secure, f"POST /v1/rpc/{route}", body, content_type=kind, authorization=bearer(secure.owner))
    assert answer[0] == status and words in json.loads(answer[1])["error"], answer


def test_sql_has_the_limits_of_flight(secure):
    analyst = bearer(secure.person("east", f"analyst@{EAST}"))

    def ask(statement, login=analyst):
        status, text, _ = send(secure, "POST /v1/sql", {"sql": statement}, authorization=login)
        return json.loads(text) | {"status": status}

    cells = ask("SELECT count(*), 1.5, NULL, 9007199254740993, DATE '2026-01-02' FROM resident")["rows"][0]["cells"]
    assert cells == [{"integer": 12}, {"number": 1.5}, {}, {"text": "9007199254740993"}, {"text": "2026-01-02"}]
    cut = ask("FROM range(10001)")
    assert (len(cut["rows"]), cut["more"], ask("FROM range(10000)")["more"]) == (10_000, True, False)
    hidden = ask("SELECT drugs_n FROM health_summary")
    assert hidden["columns"] == ["drugs_n"] and "drugs_n" in hidden["warnings"][0]
    assert "moved to another region" in str(ask("SELECT count(*) FROM v_residence")["warnings"])
    assert ask("FROM nothing_here")["status"] in (400, 404)
    assert ask("FROM resident", bearer(secure.person("figures", "planner")))["status"] == 403


def test_the_live_stream_resumes_by_log_index_within_the_callers_regions(secure):
    officer = bearer(secure.person("night", f"duty_officer@{EAST}"))
    raise_alarms(secure, "sos", "d00", "d12")
    with opened(secure, "GET /v1/live", authorization=officer) as stream:
        last_id, first = next_event(stream, "cases")
        assert first["reset"] and [it["resident_key"] for it in first["alerts"]] == ["r00"]
        status = next_event(stream, "status")[1]
        assert (status["open_cases"], status["not_ready"]) == (1, "")
    raise_alarms(secure, "sos", "d01", "d13")
    with opened(secure, "GET /v1/live", authorization=officer, last_event_id=last_id) as stream:
        missed = next_event(stream, "cases")[1]
        assert not missed["reset"] and "r01" in str(missed) and "r13" not in str(missed)
        secure.done("account", "lock", "night")
        assert next_event(stream, "error")[1]["code"] in ("Unauthenticated", "PermissionDenied")
    with opened(secure, "GET /v1/live", authorization=bearer(secure.owner), last_event_id=f"{last_id}9") as stream:
        assert next_event(stream, "cases")[1]["reset"], "an id of another history starts afresh"
    with opened(secure, "GET /v1/live", authorization=bearer(secure.person("watch", "planner"))) as stream:
        assert stream.readline() == b"event: status\n" and b'"sees_cases":false' in stream.readline()


def test_an_exhibition_reaches_no_person_and_cannot_be_left_without_signing_in(secure):
    secure.person("director", "owner")
    form = {"content_type": "application/x-www-form-urlencoded"}
    session = send(secure, "POST /sign-in", f"name=director&password={PASSWORD.replace(' ', '+')}", **form)[2]
    session = session["set-cookie"].split(";")[0]
    assert send(secure, "POST /v1/rpc/People/Find", {"words": "r00"}, cookie=session)[0] == 200
    shown = send(secure, "POST /sign-in/exhibition", cookie=session)[2]["set-cookie"].split(";")[0]
    assert session.partition("=")[2] not in shown
    for route, body in (("POST /v1/rpc/People/Find", {"words": "r00"}), ("GET /v1/alerts", None),
                        ("POST /v1/sql", {"sql": "FROM resident"}), ("POST /v1/rpc/Access/IssueToken", {"label": "x"}),
                        ("POST /v1/rpc/Access/StepAccount", {"action": "set", "name": "guest"})):
        assert send(secure, route, body, cookie=shown)[0] == 403, route
    assert "secret" not in send(secure, "POST /sign-in/totp", "code=", cookie=shown, **form)[1]
    figures = send(secure, "POST /v1/rpc/Reports/Query", {"parameters": {"measures": "residents"}}, cookie=shown)
    assert json.loads(figures[1])["protected"]
    assert send(secure, "POST /sign-out", cookie=shown)[0] == 303
    assert send(secure, "GET /v1/status", cookie=session)[0] == 401


def test_a_session_lists_the_rights_of_each_purpose(secure):
    secure.person("both", "cashier", f"duty_officer@{EAST}")
    session = f"hearth_sign_in={token_of(secure.folder / 'both.toml')}"
    described = json.loads(send(secure, "GET /sign-in/session", cookie=session)[1])
    purposes = {it["name"]: it for it in described["purposes"]}
    assert (sorted(purposes["payments"]["rights"]), purposes["emergencies"]["area"]) == (["look", "pay"], EAST)
    with opened(secure, "GET /v1/live", cookie=session, hearth_purpose="emergencies") as stream:
        assert next_event(stream, "status")[1]["sees_cases"]
