"""The built-in reports count the same people on any day, and say what they do not know."""

import datetime as dt

import pytest
from api_client import EAST, POLICY, WEST, Api, sos
from conftest import REPOSITORY
from launcher import until
from secure_cluster import secure_cluster

NOW = dt.datetime.now(dt.UTC).replace(tzinfo=None, microsecond=0)


def ago(days):
    return NOW - dt.timedelta(days)


def resident(key, household, living, days=300, **more):
    return {"resident_key": key, "household_id": household, "living": living, "birth_ym": "1935-03", "sex": "F",
            "status": "living", "death_date": None, "as_of": ago(days), **more}


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    """Homes 1 to 5 are in the east, 6 and 7 in the west. Everything changed 50 days ago."""
    with secure_cluster(tmp_path_factory.mktemp("definitions")) as secure:
        api = Api(secure)
        api.load(
            region=[{"code12": EAST, "name": "东"}, {"code12": WEST, "name": "西"}],
            building=[{"building_id": "east", "grid_id": EAST}, {"building_id": "west", "grid_id": WEST}],
            dwelling=[{"dwelling_id": f"w{n}", "building_id": "east" if n < 6 else "west"} for n in range(1, 8)],
            household=[{"household_id": f"h{n}", "dwelling_id": f"w{n}", "as_of": ago(300)} for n in range(1, 7)],
            device=[{"device_id": "d", "dwelling_id": "w1", "kind": "sos", "last_seen": ago(1)}],
            resident=[
                resident("widow", "h1", "alone", 10),
                resident("dead", "h1", "couple", 10, status="deceased", death_date=ago(50).date()),
                resident("stays", "h2", "couple"), resident("leaves", "h2", "couple"),
                resident("moves", "h3", "alone"), resident("joins", "h4", "alone"),
                resident("long_gone", "h5", "alone", status="moved"),
                resident("baby", "h6", "with_family", 10, birth_ym=f"{ago(40):%Y-%m}"),
            ],
            visit=[{"visit_id": f"v{days}", "resident_key": "widow", "done_ts": ago(days), "finding": finding}
                   for days, finding in ((60, "well"), (9, "not_at_home"), (2, "not_at_home"))],
        )
        secure.wait_recorded()
        api.before_changes = dt.datetime.now(dt.UTC).isoformat()
        api.analyst = api.account("ann", "analyst")
        api.load(household=[{"household_id": "h3", "dwelling_id": "w7", "as_of": ago(50)}],
                 resident=[resident("leaves", "h2", "couple", 50, status="moved"),
                           resident("joins", "h6", "with_family", 50), resident("stays", "h2", "couple", 5)])
        yield api


def ask(api, sql):
    return api.secure.sql(sql, api.analyst.login)


def warnings(api, report, more=""):
    rows = api.secure.sql(f"FROM planning.warnings(report := '{report}'{more})")
    return {row["input"]: row["state"] for row in rows}


def page(api, report, query="", status=200):
    return str(api.http(f"GET /v1/reports/{report}?format=md&language=en{query}", status=status)[0])


def test_a_day_has_the_households_and_homes_of_that_day(api):
    then = {"widow": ("w1", False), "dead": ("w1", False), "stays": ("w2", False), "leaves": ("w2", False),
            "moves": ("w3", True), "joins": ("w4", True)}
    now = {"widow": ("w1", True), "stays": ("w2", True), "moves": ("w7", True), "joins": ("w6", False),
           "baby": ("w6", False)}
    for days, people, east in ((100, then, (6, 2)), (20, now, (2, 2)), (0, now, (2, 2))):
        day = f"local_day() - {days}"
        rows = ask(api, f"""SELECT *, coalesce(alone_since <= {day}, false) AS alone FROM v_residence
                            WHERE since <= {day} AND {day} < until""")
        found = [(row["resident_key"], (row["dwelling_id"], row["alone"])) for row in rows]
        assert sorted(found) == sorted(people.items())
        (band,) = ask(api, f"FROM planning.elder_pyramid(on_day := 'today-{days}', region := '东')")
        assert (band["people"], band["alone"]) == east
    assert {row["resident_key"] for row in api.secure.sql("FROM planning.evacuation")} == now.keys()
    assert api.http("GET /v1/summary")[0]["residents"] == len(now)
    (known,) = ask(api, f"""FROM planning.elder_pyramid(on_day := 'today-20', region := '东')
                            AS OF TIMESTAMPTZ '{api.before_changes}'""")
    assert (known["people"], known["alone"]) == (5, 3), "the late news had not come"
    local = api.account("eve", f"analyst@{EAST}")
    assert api.secure.sql("SELECT DISTINCT resident_key AS who FROM v_home_history", local.login) == [{"who": "leaves"}]


def test_a_subquery_in_replace_has_its_readers_rights(api):
    local = api.account("wes", f"analyst@{WEST}")
    sql = "SELECT * REPLACE ((SELECT count(*) FROM resident) AS n) FROM (SELECT 0 AS n)"
    assert api.secure.sql(sql, local.login) == [{"n": 3}]


def test_cached_populations_follow_every_change(api):
    def lives_here():
        views = ("v_person WHERE lives_here", "v_residence WHERE local_day() < until")
        return {len(ask(api, f"FROM {view} AND resident_key = 'guest'")) for view in views}

    assert lives_here() == {0}
    api.load(resident=[resident("guest", None, "other", birth_ym=f"{ago(0):%Y-%m-%d}")])
    assert lives_here() == {1}
    assert "HEARTH_CACHED" in api.secure.done("sql", "EXPLAIN FROM v_residence").upper()
    for key, seen in (("baby", 1), ("guest", 0)):
        api.secure.done("person", "restrict", key, "--yes")
        assert lives_here() == {seen}
    for key in ("guest", "baby"):
        api.secure.done("person", "restrict", key, "--lift", "--yes")
        assert lives_here() == {1}
    api.load(death_case=[{"case_id": "c", "resident_key": "guest", "died": ago(0).date()}])
    assert lives_here() == {0}


def test_a_past_that_is_known_only_in_part_is_warned_of(api):
    assert warnings(api, "elder-pyramid", ", on_day := '1990-12-31'") == {"resident": "incomplete"}
    text = (REPOSITORY / "reports/catalogue/elder-pyramid.toml").read_text("utf-8")
    (api.secure.folder / "ages.toml").write_text(text.replace("elder-pyramid", "ages"), "utf-8")
    api.secure.done("report", "push", api.secure.folder / "ages.toml")
    local = api.account("eli", f"analyst@{EAST}")
    assert ["another region" in page(local, "own.ages", f"&on_day=today-{days}") for days in (0, 100)] == [False, True]


def test_sql_warns_a_regions_reader_of_the_people_who_left(api):
    (api.secure.folder / "own.toml").write_text(
        'measure.own_women = { title = { zh = "女", en = "Women" }, fact = "person", is = "count" }', "utf-8")
    api.secure.done("pack", "install", api.secure.folder / "own.toml")
    local, then = api.account("ela", f"analyst@{EAST}"), ago(100).date()
    for sql, lacks_past in {
        f"SELECT count(*) FROM v_residence WHERE since <= '{then}' AND '{then}' < until": True,
        f"SELECT own_women FROM metrics('own_women', until := '{then}')": True,
        f"SELECT residents FROM metrics('residents', until := '{then}')": False,
        "SELECT count(*) FROM v_person": False,
    }.items():
        own, whole = (api.secure.run("sql", sql, login=reader.login) for reader in (local, api.analyst))
        assert (own.returncode, "another region" in own.stderr, whole.stderr) == (0, lacks_past, ""), sql


def test_figures_before_the_first_entry_are_unknown(api):
    sql = "SELECT residents AS n, residents_status AS status FROM metrics('residents', until := '{}')"
    assert api.secure.sql(sql.format(ago(340).date())) == [{"status": "no_history"}]
    assert api.secure.sql(sql.format(ago(300).date())) == [{"n": 6, "status": "ok"}]


def test_a_cached_figure_follows_its_tables_and_its_readers_limits(api):
    def count(reader, report):
        api.secure.wait_recorded()
        first, again = (reader.http(f"GET /v1/{report}&format=json")[0] for _ in range(2))
        assert first["rows"] == again["rows"] and first["log_index"] <= again["log_index"]
        return [row.get("people", row.get("visits")) for row in first["rows"]]

    visits, people = f"metrics?measures=visits&since={ago(90).date()}", "reports/elder-pyramid?min_age=80"
    east, planner = api.account("eda", f"analyst@{EAST}"), api.account("pam", "planner")
    api.load(visit=[{"visit_id": "west", "resident_key": "moves", "done_ts": ago(1), "finding": "well"}])
    assert [count(reader, visits) for reader in (api, east, api.analyst)] == [[2], [1], [2]]
    assert count(planner, people) != count(api, people) == [4]
    api.load(visit=[{"visit_id": "west", "resident_key": "moves", "done_ts": ago(1), "finding": "not_at_home"}])
    assert count(api, visits) == [1]
    api.load(building=[{"building_id": "east", "grid_id": WEST}])
    assert count(east, visits) == [0]
    api.load(building=[{"building_id": "east", "grid_id": EAST}])
    assert count(east, visits) == [1]
    for flags, seen in (((), 0), (("--lift",), 1)):
        api.secure.done("person", "restrict", "widow", "--yes", *flags)
        assert count(api, visits) == [seen]


def test_metrics_count_the_same_people_now_and_as_known_before(api):
    sql = "SELECT residents FROM metrics(measures := ['residents'])"
    assert api.secure.sql(sql) == [{"residents": 5}]
    assert api.secure.sql(f"{sql} AS OF TIMESTAMPTZ '{api.before_changes}'") == [{"residents": 6}]


def test_a_future_day_is_no_forecast(api):
    soon = ago(-30).date()
    assert warnings(api, "elder-pyramid") == {}
    assert warnings(api, "elder-pyramid", f", on_day := '{soon}'") == {"on_day": "future"}
    assert "no forecast" in page(api.analyst, "elder-pyramid", f"&on_day={soon}")
    assert "population-projection" in page(api.analyst, "elder-pyramid", f"&on_day={ago(-3000).date()}", 400)


def test_finding_nobody_at_home_is_no_visit(api):
    (row,) = ask(api, "FROM planning.alone_unguarded WHERE resident_key = 'widow'")
    assert (row["gap"], row["days_unseen"] >= 60) == ("no_visit", True)
    (row,) = api.secure.sql("FROM v_indicators WHERE name = 'days_since_visit'")
    assert row["value"] >= 60


def test_the_portrait_knows_a_devices_last_event(api):
    event = sos("d")
    api("Events/Append", events=[event])
    assert api("People/GetPortrait", resident_key="widow").devices[0].seen_us == event["event_time_us"]


def test_falls_are_those_of_older_people(api):
    until(lambda: api.secure.sql("SELECT sum(scored) AS n FROM planning.fall_risk") == [{"n": 4}], "scores", 60)
    assert api.secure.sql("SELECT max(people) AS n FROM planning.fall_reach") == [{"n": 4}]
    assert api.secure.sql("SELECT sum(people) AS n FROM planning.fall_risk(min_age := 0)") == [{"n": 5}]


@pytest.mark.parametrize(("call", "name"), [
    ("evacuation(places := ['east', 'waest'])", "waest"), ("evacuation(places := ['west'], region := '东')", "west"),
    ("evacuation(counted := ['widow', 'window'])", "window"), ("take_up(policy := 'p99')", "p99"),
    ("subsidy_budget(yearly := ['p98'])", "p98"), ("fall_risk(model := 'fell')", "fell"),
    ("inspection_list(kind := 'cantine')", "cantine"), ("case_league(by := 'town')", "town"),
    ("elder_pyramid(region := '440106001001')", "440106001001"),
])
def test_a_parameter_that_names_nothing_is_refused_by_name(api, call, name):
    api.secure.wait_recorded()
    assert f"`{name}`" in api.secure.run("sql", f"FROM planning.{call}").stderr


def test_an_officer_cannot_lose_a_building_to_a_typing_error(api):
    officer = api.account("officer", f"duty_officer@{EAST}")
    assert "stays" in page(officer, "evacuation", "&places=east&counted=widow")
    assert "`eats`" in page(officer, "evacuation", "&places=east,eats", 400)


def test_without_a_policys_text_nobody_is_a_suspect(api):
    api.load(subsidy=[{"grant_id": policy, "resident_key": "widow", "policy_id": policy, "amount_fen": 10_000,
                       "period": f"{ago(1):%Y-%m}", "state": "paid"} for policy in ("old_age", "heating")])
    total = "SELECT sum(entitled) AS entitled, sum(to_check) AS to_check FROM planning.take_up"
    cost = "SELECT policy_id, as_today_fen FROM planning.subsidy_budget ORDER BY 1"
    assert api.secure.sql(total) == [{}]
    assert api.secure.sql(cost) == [{"policy_id": "heating"}, {"policy_id": "old_age"}]
    assert "hearth policy push" in page(api, "take-up").partition("|")[0]
    digest = api("Subsidies/PushPolicy", text=POLICY).digest
    api.account("clerk", "owner")("Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=digest)
    until(lambda: api.secure.sql(total) == [{"entitled": 4, "to_check": 0}], "entitlements", 60)
    assert api.secure.sql(cost) == [{"policy_id": "heating"}, {"policy_id": "old_age", "as_today_fen": 120_000}]
    assert warnings(api, "take-up") == {"policy_text": "incomplete"}
    assert warnings(api, "take-up", ", on_day := 'today-40'")["v_grant"] == "incomplete"
    assert api.secure.sql("FROM planning.take_up(on_day := 'today-40')") == [], "nobody had a grant then"
    _, headers = api.http("GET /v1/reports/take-up?format=csv&on_day=today-40")
    sent = headers.get_all("hearth-warning")
    assert ["heating" in sent[0], "do not reach back" in sent[1]] == [True, True]
    printed = api.secure.run("report", "render", "take-up", "--param", "on_day=today-40", "--as", "csv", "-o", "-")
    assert printed.stderr.splitlines() == [f"warning: {text}" for text in sent]
    assert "heating" in page(api, "take-up").partition("|")[0]
    assert api.secure.sql("SELECT sum(paid_fen) AS fen FROM planning.subsidy_match") == [{"fen": 20_000}]


def test_an_input_is_missing_then_stale_then_fresh(api):
    gap = "SELECT sum(gap) AS gap FROM planning.service_gap"
    assert (api.secure.sql(gap), warnings(api, "service-gap")["service_record"]) == ([{}], "missing")
    assert "unknown, not zero" in page(api.account("planner", "planner"), "service-gap").partition("|")[0]
    for days, missing, state in ((70, 8, "stale"), (2, 7, None)):
        api.load(service_record=[{"rec_id": f"s{days}", "resident_key": "widow", "ts": ago(days)}])
        assert (api.secure.sql(gap), warnings(api, "service-gap").get("service_record")) == ([{"gap": missing}], state)
    assert warnings(api, "elder-pyramid", f", known_at := '{ago(3).date()}'") == {"resident": "missing"}


def test_a_code_that_names_no_region_makes_no_street(api):
    codes = {"here": EAST, "new_community": f"{EAST[:9]}099", "typo": "990210001001", "short": "12345"}
    api.load(organisation=[{"org_id": key, "kind": "canteen", "street": code} for key, code in codes.items()])
    rows = api.secure.sql("SELECT region, canteens FROM metrics('canteens', level := 'street') WHERE canteens > 0")
    assert rows == [{"region": f"{EAST[:9]}000", "canteens": 2}, {"canteens": 2}]


def test_a_day_for_the_whole_file_yields_to_a_rows_own(api):
    manager, file = api.account("feeder", "feed_manager"), api.secure.folder / "graves.csv"
    manager("Feeds/Push", spec='feed = "graves"\nversion = 1\ndepartment = "民政局"\ntable = "cemetery"')
    file.write_text("cem_id,sold_12m,as_of\nc1,3,2025-01-05\nc2,3,", "utf-8")
    ended = api.secure.run("feed", "load", "graves", file, "--day", "2025-03-01", login=manager.login)
    assert ended.returncode == 0, ended.stderr
    days = api.secure.sql("SELECT local_day(as_of)::VARCHAR AS day FROM cemetery ORDER BY cem_id")
    assert days == [{"day": "2025-01-05"}, {"day": "2025-03-01"}]


def test_a_screening_says_nothing_about_dependency(api):
    def dependent(**assessed):
        api.load(assessment=[{"resident_key": "widow", "date": ago(1).date(), **assessed}])
        return api.secure.sql("SELECT dependent_elders AS n, dependent_elders_status AS status"
                              " FROM metrics('dependent_elders')")

    assert dependent(assess_id="screening", scale="frail") == [{"status": "missing"}]
    assert dependent(assess_id="full", scale="ability", level1_5=4)[0]["n"] == 1


def test_a_report_by_place_is_found_by_the_word_street(api):
    assert [it for it in api.http("GET /v1/reports?q=dependent+street")[0] if it["id"] == "dependency-places"]


def test_a_warning_names_no_policy_of_another_region(api):
    api.load(subsidy=[{"grant_id": "far", "resident_key": "joins", "policy_id": "only_west", "state": "paid"}])
    api.secure.wait_recorded()
    east = api.account("eastern", f"analyst@{EAST}")
    assert "only_west" in page(api, "subsidy-budget") and "only_west" not in page(east, "subsidy-budget")
