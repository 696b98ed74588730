"""Where and until when rights hold, and what the auditor sees, on a cluster with TLS and sign-in."""

import json
import queue
import time
from datetime import UTC, datetime, timedelta

import grpc
import pytest
from api_client import EAST, WEST, Api, field, load_district, sos
from google.protobuf import message_factory
from launcher import time_limit, until
from secure_cluster import PASSWORD, authority_file, secure_cluster, token_of
from sign_in_methods import Browser

from hearth.login import Login

ROSTER = 'level = 2\nregion = "{}"\nversion = 1\n[[shifts]]\nname = "a"\npeople = ["li"]'
# The promise is one second; the rest is for a loaded machine.
REVOKED_WITHIN_S = time_limit(3)


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """r00 to r02 live in the east, r03 to r05 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("limits"), flags=("--bare",)) as secure:
        secure.api = Api(secure)
        load_district(secure.api, 3, 3)
        yield secure


def refusal(secure, login, *words):
    ended = secure.run(*words, login=login)
    assert ended.returncode != 0, words
    return ended.stderr


def audited(secure, *words, login=None):
    return json.loads(secure.done("audit", "who-saw", *words, "--format", "json", login=login))


def day(ahead):
    return (datetime.now(UTC) + timedelta(days=ahead, hours=8)).date()


def stream(api, path, requests, channel=None):
    metadata = [("authorization", f"Bearer {api.token}")]
    return (channel or api.grpc).stream_stream(path)(requests, timeout=60, metadata=metadata)


def end_of(call):
    """Reads a stream that must fail soon, and returns its status code."""
    begun = time.monotonic()
    with pytest.raises(grpc.RpcError) as ended:
        list(call)
    assert time.monotonic() - begun < REVOKED_WITHIN_S
    return ended.value.code()


def test_a_temporary_password_is_refused_as_the_new_one(secure):
    login, given = secure.person("forgetful", "analyst"), secure.folder / "forgetful.first"
    secure.done("account", "password", "forgetful", "--password-file", given)
    secure.done("login", secure.cluster.grpc[0], "--ca", secure.folder / "authority.pem", "--name", "forgetful",
                "--password-file", given, login=login)
    assert "must differ" in secure.run("account", "password", "--password-file", given, login=login).stderr


def test_a_temporary_role_ends_with_its_day(secure):
    token = token_of(secure.person("temp", f"caseworker@{EAST} until {day(1)}"))
    assert secure.get("/v1/portrait/r00", token)[0] == 200
    secure.done("account", "set", "temp", "--role", f"caseworker@{EAST} until {day(-1)}")
    assert secure.get("/v1/portrait/r00", token)[0] == 403


@pytest.mark.parametrize(("name", "change", "code"), [
    ("gone", ["remove"], grpc.StatusCode.UNAUTHENTICATED),
    ("barred", ["lock"], grpc.StatusCode.UNAUTHENTICATED),
    ("moved", ["set", "--role", f"duty_officer@{WEST}"], grpc.StatusCode.UNAVAILABLE),
])
def test_a_watch_ends_with_its_rights(secure, name, change, code):
    officer = Api(secure, secure.person(name, "duty_officer"))
    watch = stream(officer, "/hearth.v1.Alerts/Watch", iter([b""]))
    secure.api("Events/Append", events=[sos("d00")])
    assert next(watch)
    secure.done("account", *change, name)
    assert end_of(watch) == code


def test_a_listed_token_is_revoked_and_its_stream_ends(secure):
    secure.done("account", "set", "hall", "--program", "--role", "gateway")
    gateway, path, requests = Api(secure), "/hearth.v1.Events/Stream", queue.Queue()
    gateway.token = secure.done("account", "token", "hall", "--label", "lobby", "--right", "send_events").strip()
    answers = stream(gateway, path, iter(requests.get, None))
    message = message_factory.GetMessageClass(gateway.methods[path].input_type)
    requests.put(message(events=[sos("d00")]).SerializeToString())
    assert next(answers)
    (listed,) = json.loads(secure.done("account", "tokens", "hall", "--format", "json"))
    secure.done("account", "end", listed["id"])
    assert (listed["label"], end_of(answers)) == ("lobby", grpc.StatusCode.UNAUTHENTICATED)
    requests.put(None)


def test_a_running_query_ends_with_its_account(secure):
    analyst = Api(secure, secure.person("runner", "data_scientist"))
    kind = b"type.googleapis.com/arrow.flight.protocol.sql.TicketStatementQuery"
    ticket = field(1, field(1, kind) + field(2, field(1, b"FROM range(100000000000)")))
    rows = stream(analyst, "/arrow.flight.protocol.FlightService/DoGet", iter([ticket]), analyst.flight)
    assert next(rows)
    secure.done("account", "lock", "runner")
    assert end_of(rows) == grpc.StatusCode.UNAUTHENTICATED


def test_a_duty_manager_changes_nothing_in_another_community(secure):
    owner, east = secure.api, Api(secure, secure.person("east", f"duty_manager@{EAST}"))
    silence = {"mode": "maintenance", "for_s": 600, "reason": "in hospital"}
    theirs = owner("Alerts/BeginSilence", scope="dwelling", key="w05", **silence)
    places = [("dwelling", "w03"), ("dwelling", "typo"), ("device", "d03"), ("building", f"b{WEST}"),
              ("gateway", "hall"), ("gateway", "d03")]
    calls = [*(("Alerts/BeginSilence", {"scope": scope, "key": key, **silence}) for scope, key in places),
             ("Alerts/EndSilence", {"silence_id": theirs.silence_id, "reason": "back"}),
             *(("Alerts/SetRoster", {"toml": ROSTER.format(region)}) for region in (WEST, "990201", "")),
             ("Alerts/SetLinkage", {}), ("Rules/Push", {})]
    for rpc, request in calls:
        with pytest.raises(grpc.RpcError, match="PERMISSION_DENIED"):
            east(rpc, **request)
    east("Alerts/SetRoster", toml=ROSTER.format(EAST))
    own = east("Alerts/BeginSilence", scope="device", key="d02", **silence)
    assert [each["key"] for each in east.http("GET /v1/silences")[0]] == ["d02"]
    east("Alerts/EndSilence", silence_id=own.silence_id, reason="back")
    owner("Events/Append", events=[sos("d01"), sos("d03")])
    cases = {case.dwelling_id: case for case in owner("Alerts/List").alerts}
    assert not cases["w03"].suppressed_by
    with pytest.raises(grpc.RpcError, match="NOT_FOUND"):
        east("Alerts/Act", alert_id=cases["w01"].alert_id, action="merge", into=cases["w03"].alert_id)
    refused = "SELECT sum(rows)::INT AS n FROM access_log WHERE who = 'east' AND action = 'refused'"
    until(lambda: secure.sql(refused) == [{"n": len(calls) + 1}], "every denied call and the merge are audited", 20,
          lambda: audited(secure, "--by", "east"))


def test_an_administrator_stays_within_their_region_and_time(secure):
    here = f"@{EAST} until {day(9)}"
    admin, password = secure.person("admin", f"security{here}"), secure.folder / "admin.own"
    secure.done("account", "set", "nurse", "--role", f"caseworker{here}", login=admin)
    secure.done("account", "password", "nurse", "--password-file", password, login=admin)
    secure.done("account", "set", "city", "--program", "--role", "service")
    for said, *words in [
        ("whole district", "set", "x", "--role", "owner"),
        ("allows more", "set", "x", "--role", f"owner{here}"),
        ("allows more", "set", "admin", "--role", f"security{here}", "--role", f"doctor{here}"),
        ("allows more", "set", "nurse", "--role", f"security{here}", "--role", f"caseworker{here}"),
        ("allows more", "set", "x", "--role", f"doctor{here}"),
        (WEST, "set", "x", "--role", f"caseworker@{EAST},{WEST} until {day(1)}"),
        ("outlast", "set", "x", "--role", f"caseworker@{EAST}"),
        ("whole district", "set", "city", "--program"),
        ("whole district", "totp", "reset", "owner"),
        ("whole district", "lock", "city"),
        ("whole district", "password", "owner", "--password-file", password),
        ("whole district", "token", "city", "--label", "a", "--right", "score"),
        ("whole district", "settings", "nist"),
    ]:
        assert said in refusal(secure, admin, "account", *words), words
    listed = {row["name"] for row in json.loads(secure.done("account", "list", "--format", "json", login=admin))}
    assert {"admin", "nurse"} <= listed and not {"owner", "city"} & listed
    assert "no region code" in refusal(secure, None, "account", "set", "x", "--role", "caseworker@123456789")


def test_an_administrator_cannot_reach_health_data_through_another_account(secure):
    admin = secure.person("chief", "security")
    secure.done("account", "set", "clinic", "--program", "--role", "health_service")
    secure.done("account", "set", "doc", "--role", "doctor")
    for words in [("set", "x", "--program", "--role", "privacy_officer"),
                  ("token", "clinic", "--label", "a", "--right", "score"),
                  ("password", "doc", "--password-file", secure.folder / "chief.own")]:
        assert "allows more" in refusal(secure, admin, "account", *words), words


def test_the_auditor_sees_searches_and_wide_queries(secure):
    clerk, auditor = secure.person("clerk", f"caseworker@{EAST}"), secure.person("audrey", f"auditor@{WEST}")
    assert "nobody" in refusal(secure, clerk, "portrait", "r04")
    secure.done("account", "break-glass", "r04", "she fell in the street", login=clerk)
    assert "r04" in secure.done("portrait", "r04", login=clerk)
    for name, area in (("wide", "all"), ("both", f"{EAST},{WEST}"), ("narrow", EAST)):
        secure.sql("SELECT birth_ym FROM resident", secure.person(name, f"analyst@{area}"))
    seen = {(row["who"], row["action"], row["match"]) for row in audited(secure, "r04", login=auditor)}
    assert {("clerk", "search", "exact"), ("wide", "query", "possibly"), ("both", "query", "possibly")} <= seen
    assert "narrow" not in {who for who, *_ in seen}
    assert audited(secure, "--since", day(-2), "--until", day(2))
    assert audited(secure, "--since", day(2)) == audited(secure, "--until", day(-2)) == []
    assert "who lives there" in refusal(secure, auditor, "audit", "who-saw", "r00")
    with pytest.raises(grpc.RpcError, match="whole district"):
        Api(secure, auditor)("Scores/ReadLedger")


def test_an_emergency_is_reviewed_where_the_resident_lives(secure):
    number = secure.api("Access/BreakGlass", resident_key="r05", reason="倒在路边").emergency
    east, west = secure.person("aud.east", "planner", f"auditor@{EAST}"), secure.person("aud.west", f"auditor@{WEST}")
    lists = [secure.done("account", "list", login=login) for login in (east, secure.person("sec", "security"), west)]
    assert ["倒在路边" in listed for listed in lists] == [False, False, True]
    assert f"waits in {EAST}" in refusal(secure, east, "account", "review", number, "属实")
    secure.done("account", "review", number, "属实", login=west)


def test_the_feeds_of_a_department_stay_until_others_are_named(secure):
    for words, feeds in [(["--feed", "a", "--feed", "b"], ["a", "b"]), ([], ["a", "b"]), (["--feed", ""], [])]:
        secure.done("account", "set", "police", "--program", "--role", "department", *words)
        assert secure.api("Access/ListAccounts", name="police").accounts[0].feeds == feeds
    assert "department" in refusal(secure, None, "account", "set", "police", "--program", "--feed", "a")


def test_the_role_backup_takes_a_backup(secure):
    nightly, out, keys = secure.person("nightly", "backup"), secure.folder / "backup", secure.folder / "cluster.pem"
    secure.done("cluster", "backup", "--out", out, "--keys", keys, login=nightly)
    secure.done("cluster", "verify", out, "--keys", keys)
    assert "the right see_figures" in refusal(secure, nightly, "sql", "FROM resident")


def test_a_session_in_use_outlives_a_dashboards_connections(secure):
    notebook = token_of(secure.person("dash", "analyst"))
    unused = secure.api("Access/SignIn", name="dash", password=PASSWORD).token
    for _ in range(33):
        secure.api("Access/SignIn", name="dash", password=PASSWORD)
        assert secure.get("/v1/status", notebook)[0] == 200
    assert secure.get("/v1/status", unused)[0] == 401


def test_a_new_officer_chooses_a_password_in_the_browser(secure):
    first, browser = {"name": "new", "password": "three old men play chess"}, Browser(secure)
    secure.done("account", "set", "new", "--role", "duty_officer")
    secure.api("Access/StepAccount", action="password", **first)
    assert "<details open>" in browser.open("/sign-in", **first)[2]
    for new, repeated, said in ((PASSWORD, "a typo", "entries differ"), ("short", "short", "15")):
        assert said in browser.open("/sign-in", **first, new_password=new, repeated=repeated)[2]
    assert browser.open("/v1/alerts")[0] == 403
    browser.open("/sign-in", **first, new_password=PASSWORD, repeated=PASSWORD)
    assert browser.open("/v1/alerts")[0] == 200 and browser.open("/sign-in", **first)[0] == 401


def test_a_sign_in_holds_with_hearth_ca_set(secure, monkeypatch):
    monkeypatch.setenv("HEARTH_CA", str(authority_file(secure)))
    assert "owner" in secure.done("account", "list", "--addr", secure.cluster.grpc[0])
    monkeypatch.setenv("HEARTH_LOGIN", str(secure.owner))
    assert Login.find(secure.cluster.grpc[0]).token == token_of(secure.owner)
