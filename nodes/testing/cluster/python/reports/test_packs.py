"""The bureau's other lines of work: each pack is installed, filled from files and read by those who use it."""

import csv
import gzip
import json
import os
from collections import defaultdict
from datetime import UTC, datetime
from pathlib import Path

import pytest
from adbc_driver_manager import Error
from api_client import EAST, WEST, Api, load_district
from conftest import REPOSITORY
from secure_cluster import secure_cluster, token_of
from site_tables import VIEW, rows, written

PACKS = ("requests", "children", "charity", "community-accounts", "place-names", "service-items")
EVENTS = "event_id,request_id,step,happened,community,channel,label,deadline"


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """The households h00 to h02 are in the east, h03 and h04 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("packs"), flags=("--bare",)) as secure:
        api = secure.api = Api(secure)
        load_district(api, 3, 2, as_of="2024-12-01 00:00:00")
        for pack in PACKS:
            secure.done("pack", "install", REPOSITORY / "reports/packs" / pack)
        secure.manager = api.account("manager", "feed_manager")
        secure.analyst = api.account("analyst", "analyst").login
        secure.street = api.account("street", f"data_scientist@{EAST}").login
        yield secure


def load(office, table, *lines):
    office.manager("Feeds/Push", spec=f'feed = "{table}"\nversion = 1\ndepartment = "民政局"\ntable = "{table}"')
    file = written(office.folder, "rows.csv", "\ufeff" + "\r\n".join(lines))
    office.done("feed", "load", table, file, "--day", "2025-12-31", login=office.manager.login)


def figures(office, measures, by="", login=None, when="until := '2025-03'"):
    grouped = f"by := {by.split()}," if by else ""
    columns = ", ".join(f"{by} {measures}".split())
    query = f"SELECT {columns} FROM metrics(measures := {measures.split()}, {grouped} {when}) ORDER BY ALL"
    return rows(office, query, login or office.analyst)


def test_requests_are_followed_from_discovery_to_supervision(office):
    assert figures(office, "requests_opened") == [(None,)]
    steps = [
        "a,监督,04 08,,,", "a,发现,01 08,热线,噪声,2025-03-02", "a,派单,01 10,,,", "a,反馈,02 08,,,",
        "b,discover,01 08,camera,overflow,2025-03-02 08:00", "b,dispatch,01 12,,,", "b,feedback,05 08,,,",
        # Sent back, supervised too early, and mistyped.
        "c,discover,10 08,chat,,2025-03-12 08:00", "c,feedback,10 09,,,", "c,dispatch,11 08,,,",
        "d,discover,10 08,chat,,", "d,supervise,10 09,,,", "d,feedback,20 08,,,", "w,discovr,10 08,hotline,,",
    ]
    parts = enumerate(step.split(",", 3) for step in steps)
    load(office, "request_event", EVENTS,
         *(f"e{at},{key},{step},2025-03-{time}:00,{WEST if key == 'w' else EAST},{rest}"
           for at, (key, step, time, rest) in parts))
    assert figures(office, "requests_opened", "request_channel") == [("camera", 1), ("chat", 2), ("hotline", 2)]
    assert figures(office, "requests_answered request_on_time_rate requests_supervised requests_reworked "
                           "requests_pending requests_overdue") == [(3, 0.5, 1, 1, 2, 1)]
    assert figures(office, "request_hours_median request_dispatch_median request_handling_median "
                           "request_supervision_median") == [(60, 4, 57, 48)]
    faults = figures(office, "requests_faulty", "request_number request_fault")
    assert [row[:2] for row in faults if row[2]] == [("d", "checked_early"), ("w", "incomplete")]

    assert figures(office, "requests_opened", login=office.street) == [(4,)]
    assert rows(office, "SELECT DISTINCT community FROM request_event", office.street) == [(EAST,)]
    assert rows(office, "FROM site_value WHERE text = 'discovr'", office.street) == []
    picture = {"time": "2025-03-01T00:00:00Z", "row": {"event_id": "picture", "image": "/9j/4AAQ"}}
    assert "image" in str(office.manager("Feeds/AppendRows", feed="request_event", lines=[json.dumps(picture)]))
    assert rows(office, "FROM request_event WHERE event_id = 'picture'") == []


def test_a_real_case_log_gives_its_known_figures(office):
    log = Path(os.environ.get("HEARTH_DATA", REPOSITORY / "../shared/data")) / "oracles/receipt.csv.gz"
    if not log.exists():
        pytest.skip("HEARTH_DATA has no oracles/receipt.csv.gz")
    cases, lines = defaultdict(list), []
    with gzip.open(log, "rt") as file:
        for row in csv.DictReader(file):
            cases[row["case:concept:name"], row["case:deadline"]].append(datetime.fromisoformat(row["time:timestamp"]))
    for (case, deadline), times in cases.items():
        first, *later = sorted(times)
        steps = [("discover", first), *(("dispatch", time) for time in later[:-1]), ("feedback", max(times))]
        lines += [f"{case}-{at},{case},{step},{time},{EAST},{deadline}" for at, (step, time) in enumerate(steps)]
    load(office, "request_event", "event_id,request_id,step,happened,community,deadline", *lines)
    [(count, on_time, median, p90)] = figures(
        office, "requests_opened request_on_time_rate request_hours_median request_hours_p90",
        when="since := '2010-01-01', until := '2012-01-31'")
    assert (count, round(on_time * 100, 2), round(median, 2), round(p90, 1)) == (1434, 93.58, 0.80, 338.3)


@pytest.fixture(scope="module")
def officer(office):
    """k1 and k5 (in the west) are orphans. k2 was one, k3 has died and k4 has come of age."""
    born = {"k1": "2015-01", "k2": "2015-01", "k3": "2015-01", "k4": "2006-06", "k5": "2015-01"}
    office.api.load(resident=[
        {"resident_key": key, "birth_ym": month, "household_id": "h03" if key == "k5" else "h00",
         "status": "deceased" if key == "k3" else "living", "death_date": "2025-01-10" if key == "k3" else None}
        for key, month in born.items()])
    load(office, "child_welfare", "居民编号,认定日期,儿童类别,养育方式,月基本生活费",
         *(f"{key},2020-01-01,孤儿,zq散居,1500.5" for key in born), "k2,2024-06-01,事实无人抚养儿童,zq散居,1000")
    load(office, "child_event", "居民编号,记录编号,事项,发生日期,办结日期",
         "k1,1,探访,2025-03-01,", "k1,2,探访,2025-03-09,",
         "k2,3,强制报告,2025-02-01,2025-04-02", "k5,4,收养登记,2025-03-20,")
    office.done("account", "role", "child_welfare", "--class", "sensitive", "--free-sql", "--right", "look",
                "--right", "see_figures")
    return office.api.account("officer", f"child_welfare@{EAST}").login


def test_the_childrens_officer_reads_their_own_street(office, officer):
    measures = "orphans unsupported_children child_allowance_due children_visited child_reports_open adoptions"
    assert figures(office, measures, login=officer) == [(1, 1, 250050, 1, 1, 0)]
    assert figures(office, "orphans adoptions", login=office.owner) == [(2, 1)]
    assert "孤儿" in office.api.account("head", "child_welfare").http("GET /v1/reports/child-welfare-summary")[0]
    assert "head" in office.run("account", "drop-role", "child_welfare").stderr


def test_other_roles_see_no_child_even_with_sensitive_rights(office, officer):
    scientist, doctor = (office.api.account(role, role) for role in ("data_scientist", "doctor"))
    assert len(rows(office, "FROM child_welfare", officer)) == 5
    rows(office, "CREATE VIEW own.children AS FROM child_welfare", officer)
    wrong = {"time": "2025-03-01T00:00:00Z", "row": {"resident_key": "k1", "recognised": "zq"}}
    office.manager("Feeds/AppendRows", feed="child_welfare", lines=[json.dumps(wrong)])
    then = f"AS OF '{datetime.now(UTC).isoformat()}'"
    for source in ("civil.child_welfare", "own.children", "metrics(['orphans'])", f"child_event {then}",
                   "(SELECT SUM(orphans) FROM metrics.child_welfare)"):
        with pytest.raises(Error, match="role child_welfare"):
            rows(office, f"FROM {source}", scientist.login)
    for trace in (
        "resident_value", f"resident_value {then}", "register_history WHERE register = 'resident_value'",
        "row_provenance WHERE table_name = 'resident_value'", "dead_letter WHERE payload LIKE '%zq%'",
        "access_log WHERE 'k2' IN people",
        # Definitions of measures and reports are listed for everybody, and tables of rows are not.
        "information_schema.tables WHERE table_name = 'child_welfare' AND table_schema = 'civil'",
    ):
        assert rows(office, f"FROM {trace}") and not rows(office, f"FROM {trace}", scientist.login), trace
    assert "zq" not in str(rows(office, "FROM portrait('k1')", scientist.login))
    assert "zq" not in str(doctor.http("GET /v1/people/k1")[0])
    doctor.http("GET /v1/reports/child-welfare-summary", status=403)
    assert "child-welfare" not in office.done("report", "list", login=doctor.login)

    # The rest of their work goes on.
    assert rows(office, "FROM planning.civil_quarterly", office.analyst)
    view = VIEW.partition("feature =")[0]
    view += 'feature = [{ name = "size", column = "resident.household_id>household.size" }]'
    office.done("view", "push", written(office.folder, "view.toml", view))
    past = "SELECT size FROM features_at('own', (SELECT 'r00', now()::TIMESTAMP))"
    assert rows(office, past, scientist.login) == [(1,)]


def test_limits_that_would_not_hold_are_refused(office, officer):
    office.done("site", "table", "tips", "--about", "nothing", "--key", "tip", "--class", "internal")
    office.done("site", "limit", "tips", "--role", "auditor")
    for words, reason in {
        "limit tips": "only who reads", "drop tips": "protects its history", "limit child_welfare": "above your class",
        "limit resident --role doctor": "not a table of the site's own", "drop charity_entry.community": "region",
        "limit place_name --region lon": "text column lon",
    }.items():
        assert reason in office.run("site", *words.split(), login=office.manager.login).stderr, words


def test_a_funds_balance_is_in_less_out(office):
    load(office, "charity_entry", "凭证号,记账日期,所属区划,基金,收入,支出", f'1,2024-12-31,{EAST},助老,"1,000.10",',
         f"2,2025-03-02,{EAST},助老,,300.07", f"3,2025-03-03,{EAST},助老,,-100", f"4,2025-03-31,{WEST},助学,50,",
         f"5,2025-04-01,{WEST},助学,,50", f"6,,{WEST},助学,7,", f"7,2205-03-01,{WEST},助学,,2")
    assert figures(office, "charity_in charity_out charity_balance", "charity_fund") == [
        ("助学", 5000, 0, 5000), ("助老", 0, 20007, 80003)]
    assert figures(office, "charity_balance", login=office.street) == [(80003,)]
    assert figures(office, "charity_balance charity_misdated", when="until := '2025-12'") == [(80503, 2)]


def test_a_communitys_outliers_are_flagged_and_its_summary_names_nobody(office):
    paid = [*((day, 500 + 10 * day) for day in range(1, 11)), (11, 5600), (3, 530)]
    load(office, "community_entry", "凭证号,记账日期,所属区划,科目,对方单位,支出",
         f"lift,2025-03-05,{EAST},电梯,zq,90000",
         *(f"p{at},2025-03-{day:02},{EAST},保洁,zq,{yuan}" for at, (day, yuan) in enumerate(paid)))
    flagged = "SELECT entry_id, copies FROM planning.account_outliers(since := DATE '2025-01-01')"
    assert rows(office, flagged, office.analyst) == [("p10", 1), ("p11", 2), ("p2", 2)]
    planner = office.api.account("planner", "planner")
    page, _ = planner.http("GET /v1/reports/community-accounts-by-account-category?until=2025-03-31&format=csv")
    assert str(sum(yuan for _, yuan in paid)) in page and "zq" not in page
    planner.http("GET /v1/reports/account-outliers", status=403)


def test_a_place_is_found_by_its_former_name(office):
    load(office, "place_name", "地名代码,标准地名,曾用名,地名类别,所属区划,批准日期,注销日期",
         f"001,文一路,学院路,道路,{EAST},1990-01-01,", f"002,文一路,,道路,{WEST},2025-03-01,",
         f"003,文一路,,道路,{WEST},1980-01-01,2025-03-31")
    found = rows(office, "SELECT place_code, namesakes FROM planning.place_lookup(word := '学院')", office.street)
    assert found == [("001", 2)]
    assert figures(office, "place_names place_names_approved place_names_retired") == [(2, 1, 1)]


def test_service_items_have_their_owner_and_load(office):
    load(office, "service_item", "事项编码,事项名称,事项类别,办理平台,主管部门",
         *(f"i{at:03},事项{at},c{at % 27},p{at % 45},d{at % 2}" for at in range(357)))
    load(office, "service_item_load", "记录编号,事项编码,日期,所属区划,受理量", f"1,i001,2025-03-01,{EAST},7",
         f"2,i001,2025-03-02,{WEST},5", f"3,i01,2025-03-02,{EAST},3")
    assert figures(office, "service_items item_categories item_platforms") == [(357, 27, 45)]
    assert figures(office, "items_received", "item_owner") == [("d1", 12), (None, 3)]
    listed = "SELECT item_code, department, received FROM planning.item_catalogue(since := DATE '2025-01-01') LIMIT 3"
    assert rows(office, listed, office.street) == [("i001", "d1", 7), ("i01", None, 3), ("i000", "d0", None)]


def test_no_report_of_a_pack_repeats_another(office):
    assert rows(office, "FROM planning.duplicates") == []


def test_an_interrupted_installation_is_finished_through_a_follower(tmp_path):
    with secure_cluster(tmp_path, nodes=3, flags=("--bare",)) as secure:
        leader_id = json.loads(secure.get("/v1/status", token_of(secure.owner))[1])["leader_id"]
        follower = next(at for at, node in enumerate(secure.cluster.nodes) if node["id"] != leader_id)
        # What is left if the node stops after the first three of its changes.
        secure.done("site", "table", "child_welfare", "--about", "resident", "--key", "recognised",
                    "--class", "sensitive", "--title", "儿童保障")
        secure.done("site", "limit", "child_welfare", "--role", "child_welfare")
        secure.done("site", "column", "child_welfare.recognised", "--type", "date", "--class", "sensitive",
                    "--title", "认定日期")
        assert json.loads(secure.done("pack", "list", "--format", "json")) == []
        for _ in range(2):
            installed = secure.done("pack", "install", REPOSITORY / "reports/packs/children", "--format", "json",
                                    "--addr", secure.cluster.grpc[follower])
            assert json.loads(installed)[0]["version"] == 1
        secure.wait_recorded()
        for node in range(3):
            status, text = secure.get("/v1/metrics?measures=orphans,adoptions", token_of(secure.owner), node=node)
            assert status == 200 and json.loads(text)["rows"][0]["adoptions_status"] == "missing", text
        scientist = Api(secure).account("scientist", "data_scientist")
        for table in ("child_welfare", "child_event"):
            assert "role child_welfare" in secure.run("sql", f"FROM {table}", login=scientist.login).stderr
