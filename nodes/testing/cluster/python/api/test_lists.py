"""Every list with a limit counts what it left out of what the caller may see, and its pages add up to the whole."""

import json
import re
from datetime import datetime, timedelta
from operator import attrgetter

import grpc
import pytest
from api_client import EAST, POLICY, WEST, Api, load_district, sos
from launcher import until
from office_lists import hold_matches
from secure_cluster import secure_cluster

IN_EAST, IN_WEST, MEALS, VISITS = 18, 7, 70, 15
DAY = datetime(2026, 1, 1, 4)
# The request, the response's list, and what tells its items apart.
LISTS = {
    "Alerts/List": ({}, "alerts", "alert_id"),
    "Alerts/ListNotices": ({}, "notices", "notice_id"),
    "Feeds/DeadLetters": ({"door": "grpc"}, "letters", "payload"),
    "Subsidies/Match": ({"policy_id": "old_age"}, "matches", "resident"),
    "Subsidies/ListClaims": ({"state": "waiting"}, "claims", "claim_id"),
    "Access/ReadAccessLog": ({"name": "li"}, "entries", "seq"),
    "People/Find": ({"words": "王"}, "people", "resident_key"),
    "People/ListHappenings": ({"resident_key": "r24"}, "happenings", "id"),
    "Imports/List": ({}, "imports", "id"),
    "Imports/ListMatches": ({}, "matches", "id"),
    "Privacy/ListErasures": ({}, "people", "resident_key"),
    "Alerts/ListHandovers": ({}, "handovers", "handover_id"),
    "Feeds/ListDevices": ({}, "devices", "device_id"),
    "People/ListPlaces": ({"kind": "grid", "code": f"g{EAST}"}, "places", "code"),
    "People/ListResidents": ({"kind": "community", "code": EAST}, "people", "resident_key"),
    "FieldWork/ListVisits": ({}, "visits", "person.resident_key"),
    "Tasks/List": ({"list": "open"}, "tasks", "task_id"),
    "FieldWork/ListAbsences": ({}, "absences", "absence_id"),
    "FieldWork/GetRoll": ({"evacuation_id": "flood"}, "entries", "resident_key"),
}


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("lists"), flags=("--bare",)) as secure:
        api, officer = Api(secure), Api(secure, secure.person("li", "policy_officer"))
        load_district(api, IN_EAST, IN_WEST)
        api.load(
            meal=[{"meal_id": f"m{at}", "resident_key": "r24", "ts": DAY - timedelta(at)} for at in range(MEALS)],
            # All at one moment, so that a cursor of the time alone would lose some.
            visit=[{"visit_id": f"v {at}", "resident_key": "r24", "done_ts": DAY} for at in range(VISITS)],
            subsidy=[{"grant_id": "g1", "resident_key": "r24", "policy_id": "old", "paid_ts": DAY}])
        for at in range(3):
            api.load(resident=[{"resident_key": f"gone{at}"}])
            api("Privacy/Erase", resident_key=f"gone{at}", reason="request")
            api.load(building=[{"building_id": f"empty{at}", "grid_id": f"g{EAST}"}])
            api("FieldWork/RecordAbsence", resident_key=f"r1{at}")
            api("FieldWork/RecordVisit", visit_id=f"help{at}", resident_key="r17", finding="needs_help",
                happened_us=sos("")["event_time_us"])
            api("Alerts/HandOver", handover_id=f"shift{at}", note="quiet")
        api("FieldWork/StartEvacuation", evacuation_id="flood", title="flood", building_ids=[f"b{EAST}"])
        for count in (1, 3):
            hold_matches(api, count)
        digest = api("Subsidies/PushPolicy", text=POLICY).digest
        officer("Subsidies/ChangePolicy", policy_id="old_age", digest=digest, action="approve")
        for at in range(IN_EAST + IN_WEST):
            api("Subsidies/StepClaim", claim_id=f"a{at}", action="open", resident=f"r{at:02}", policy_id="old_age")
        api("Events/Append", events=[sos(f"d{at:02}") for at in range(IN_EAST + IN_WEST)])
        api("Events/Append", events=[{**sos(f"x{at}"), "kind": "moton"} for at in range(7)])
        for at in range(5):
            api("Alerts/BeginSilence", scope="dwelling", key=f"w0{at}", kinds=["tamper"], mode="test", for_s=900,
                reason="fitting")
        # A case that nobody takes would escalate, and add notices while they are counted.
        for alert in api("Alerts/List").alerts:
            api("Alerts/Act", alert_id=alert.alert_id, action="ack")
            api("Alerts/Act", alert_id=alert.alert_id, action="dispatch", assignee="ma")
        until(lambda: len(api("Feeds/DeadLetters").letters) == 7, "the mistyped events are kept", 30)
        secure.wait_recorded()
        yield api


@pytest.fixture(scope="module")
def clerk(owner):
    """A caseworker of the community that comes last in every list."""
    return Api(owner.secure, owner.secure.person("zhao", f"caseworker@{WEST}"))


def walk(api, rpc, limit, **changed):
    request, items, key = LISTS[rpc]
    sent, received = ("page", "next_page") if rpc == "Alerts/List" else ("behind", "behind")
    found, totals, cursor = [], set(), ""
    while True:
        page = api(rpc, limit=limit, **{**request, **changed, sent: cursor})
        assert 0 < len(getattr(page, items)) <= limit
        found += [attrgetter(key)(item) for item in getattr(page, items)]
        totals.add(len(found) + page.left_out)
        if not (cursor := getattr(page, received)):
            assert totals == {len(found)} == {len(set(found))}
            return found


def test_every_rpc_with_a_limit_is_tested_here(owner):
    limited = {path for path, method in owner.methods.items() if "limit" in method.input_type.fields_by_name}
    # The pages of PrintLetters are files, which test_letters.py counts. A schedule makes one edition a day.
    # Handovers take two districts, so test_across.py pages through them.
    others = ("Subsidies/PrintLetters", "Reports/ListEditions", "City/ListTransfers")
    assert limited == {f"/hearth.v1.{rpc}" for rpc in (*LISTS, *others)}


@pytest.mark.parametrize("rpc", LISTS)
def test_pages_add_up_to_the_list(owner, rpc):
    whole = walk(owner, rpc, 1_000)
    assert len(whole) > 2 and walk(owner, rpc, 2) == whole == walk(owner, rpc, len(whole))


def test_what_is_hidden_is_not_counted(owner, clerk):
    for rpc in ("Alerts/List", "Subsidies/Match", "Subsidies/ListClaims", "People/Find"):
        assert len(walk(clerk, rpc, 3)) == IN_WEST, rpc
    assert len(walk(clerk, "Subsidies/ListClaims", 3, state="")) == IN_WEST
    theirs = tuple(f"{alert}." for alert in walk(clerk, "Alerts/List", 9))
    assert all(notice.startswith(theirs) for notice in walk(clerk, "Alerts/ListNotices", 3))
    assert set(walk(owner, "People/ListHappenings", 9)) - set(walk(clerk, "People/ListHappenings", 9)) == {"g1"}


@pytest.mark.parametrize("rpc", ["Alerts/ListNotices", "Feeds/DeadLetters", "People/Find", "People/ListHappenings"])
def test_a_mistyped_cursor_is_refused(owner, rpc):
    with pytest.raises(grpc.RpcError, match="no position in this list"):
        owner(rpc, **LISTS[rpc][0], behind="page two")


def test_http_links_to_the_next_page(owner, clerk):
    for api, path, key, total in [(clerk, "/v1/alerts?limit=3", "alert_id", IN_WEST),
                                  (clerk, "/v1/people?q=%E7%8E%8B&limit=3", "resident_key", IN_WEST),
                                  (owner, "/v1/silences?limit=2", "silence_id", 5)]:
        found, links = [], [path]
        while links:
            body, headers = api.http(f"GET {links[0]}")
            found += [item[key] for item in (body["people"] if isinstance(body, dict) else body)]
            assert len(found) + int(headers["hearth-left-out"]) == total
            links = re.findall('<(.+)>; rel="next"', headers.get("link", ""))
        assert len(set(found)) == total


@pytest.mark.parametrize("command", ["alert list", "alert notices", "events dead-letters", "claim list",
                                     "audit who-saw --by li", "portrait 王"])
def test_a_command_says_how_many_more_there_are(owner, command):
    one, whole = (owner.secure.run(*command.split(), "--limit", limit, "--format", "json") for limit in (1, 0))
    assert len(json.loads(one.stdout)) == 1 and "--limit" not in whole.stderr
    assert re.search(rf"\b{len(json.loads(whole.stdout)) - 1} more", one.stderr)


def test_refused_lines_are_counted_and_can_all_be_seen(owner, tmp_path):
    owner("Feeds/Push", spec='feed = "health"\nversion = 1\ndepartment = "卫健局"\ntable = "health_summary"')
    file = tmp_path / "health.csv"
    rows = "".join(f"r{at:02},{'many' if at else 1},2026-01-01\n" for at in range(24))
    file.write_text("resident_key,drugs_n,as_of\n" + rows, "utf-8")
    some = owner.secure.run("feed", "load", "health", file, "--check").stderr
    assert "3 more were refused" in some and "line 25" not in some
    assert "line 25" in owner.secure.run("feed", "load", "health", file, "--check", "--show-refused", 0).stderr


def test_a_portrait_counts_its_older_rows(owner):
    counts = {"meals": MEALS - 12, "visits": VISITS - 12}
    assert owner.http("GET /v1/portrait/r24")[0]["left_out"] == counts
    assert dict(owner("People/GetPortrait", resident_key="r24").left_out) == {**counts, "timeline": VISITS - 12}
    rows = owner.secure.sql("SELECT unnest(left_out, recursive := true) FROM portrait('r24')")
    assert {row["section"]: row["count"] for row in rows} == counts
    assert f"and {MEALS + VISITS - 6} more" in owner.http("GET /v1/portrait/r24?format=text&language=en")[0]
    assert walk(owner, "People/ListHappenings", 30, kind="meal") == [f"m{at}" for at in range(MEALS)]


def test_a_report_pages_in_every_form(owner, clerk):
    whole, rows = clerk.http("GET /v1/reports/evacuation?format=csv")[0].splitlines()[1:], []
    for offset in (0, 3, 6, 9):
        text, headers = clerk.http(f"GET /v1/reports/evacuation?format=csv&rows=3&offset={offset}")
        rows += text.splitlines()[1:]
        assert len(rows) + int(headers["hearth-left-out"]) == IN_WEST
    assert rows == whole
    for form in ("html", "md"):
        page = clerk.http(f"GET /v1/reports/evacuation?format={form}&rows=2&offset=1&language=en")[0]
        assert "4 more rows are left out; next page: offset=3" in page
    # Not the whole region: its imported buildings have pseudonymous keys, which sort differently in every cluster.
    table = f"SELECT resident_key FROM planning.evacuation(places := ['b{EAST}'], rows := 1, offset := 2)"
    assert owner.secure.sql(table) == [{"resident_key": "r02"}]


def test_an_analysts_own_report_pages_and_its_chart_counts(owner, tmp_path):
    words = "{ zh = '餐', en = 'Meals' }"
    (tmp_path / "meals.toml").write_text(f"""
        id = "meals"\ntitle = {words}\nquestion = {words}\ndomain = "care"
        sql = "SELECT meal_id, 1 AS n FROM meal ORDER BY ts LIMIT $rows"
        parameters = [{{ name = "rows", type = "int", default = "45", help = {words} }}]
        columns = [{{ name = "meal_id", title = {words} }}, {{ name = "n", title = {words} }}]
        charts = [{{ kind = "bar", title = {words}, x = "meal_id", y = ["n"] }}]""", "utf-8")
    owner.secure.done("report", "push", tmp_path / "meals.toml")
    rendered = owner.secure.run("report", "render", "own.meals", "--language", "en", "--out", "-")
    assert "25 more rows are left out" in rendered.stderr and "5 more are only in the table" in rendered.stdout


def test_the_console_loads_the_rest_of_a_search(owner, browser):
    browser.sign_in(owner.secure, "desk", "duty_officer", at="/desk")
    browser.see("25\n未办结", css=".desk-counts")
    browser.click("检修静默")
    browser.until(lambda: browser.text("tbody").count("fitting") == 5, "all silences are listed")
    browser.go("/people?q=王")
    browser.click("显示更多（还有 5 条）")
    browser.until(lambda: browser.text("tbody").count("王**") == 25, "everybody is listed")
    browser.gone("显示更多")
    browser.one("tbody tr:last-child a").click()
    browser.see("r24", css=".people-basics")
