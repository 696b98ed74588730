"""Each built-in role does its own job, holding no other role. Later jobs build on what earlier ones did."""

import json
import re
import traceback
from datetime import datetime, timedelta, timezone

import grpc
import pytest
from api_client import EAST, POLICY, ROLES, WEST, Api, load_district, sos
from api_scenarios import FOLDER, MODEL, VERSION
from launcher import until
from secure_cluster import secure_cluster

MONTH = datetime.now(timezone(timedelta(hours=8))).strftime("%Y-%m")
JOBS = {}


class Worker:
    def __init__(self, owner, name, grant, **settings):
        self.owner, self.grant, self.folder = owner, grant, owner.secure.folder
        self.api = owner.account(name, grant, **settings)

    def __call__(self, *words):
        return self.api.secure.done(*words, login=self.api.login)

    def colleague(self):
        """For steps that need a second person."""
        return Worker(self.owner, f"second-{self.api.login.stem}", self.grant)

    def file(self, name, text):
        (self.folder / name).write_text(text, "utf-8")
        return self.folder / name

    def report(self, name):
        self.api.secure.wait_recorded()
        self("report", "render", name, "--as", "csv", "--language", "en", "--out", self.folder / f"{name}.csv")
        return (self.folder / f"{name}.csv").read_text("utf-8-sig")


def job(area="all", **settings):
    return lambda work: JOBS.setdefault(work.__name__, (work, area, settings))


@job()
def owner(hearth):
    """r00 to r11 live in the east, r12 to r14 in the west."""
    load_district(hearth.api, 12, 3)
    assert len(hearth.api.secure.sql("FROM resident", hearth.api.login)) == 15


@job()
def security(hearth):
    hearth("account", "set", "till", "--program", "--role", "canteen")
    token = hearth("account", "token", "till", "--label", "hall", "--right", "serve_meals").strip()
    hearth("account", "lock", "till")
    assert "till" in hearth("account", "list") and hearth.api.secure.get("/v1/status", token)[0] == 401


@job()
def feed_manager(hearth):
    spec = 'feed = "health"\nversion = 1\ndepartment = "卫健局"\ntable = "health_summary"'
    hearth("feed", "push", hearth.file("feed.toml", spec))
    hearth.api("Feeds/AppendRows", feed="health", lines=["rubbish"])
    assert "health" in hearth("events", "dead-letters")


@job(EAST, program=True, feeds=["health"])
def department(hearth):
    hearth("feed", "load", "health", hearth.file("health.csv", f"resident_key,drugs_n,as_of\nr00,7,{MONTH}-01\n"))
    assert hearth.api("Feeds/List").feeds[0].applied == 1


@job(EAST, program=True)
def gateway(hearth):
    old = {**sos("d01"), "kind": "door", "event_time_us": 1_700_000_000_000_000}
    assert hearth.api("Events/Append", events=[sos("d00"), old]).accepted == 2


@job()
def duty_manager(hearth):
    roster = f'level = 2\nregion = "{EAST}"\nversion = 1\n[[shifts]]\nname = "a"\npeople = ["li"]'
    hearth("alert", "roster", "set", hearth.file("roster.toml", roster))
    rules = hearth.file("rules.toml", re.sub(r"version = \d+", "version = 77", hearth("rules", "show")))
    hearth.api.secure.wait_recorded()
    assert "sos" in hearth("rules", "try", rules, "--from", (datetime.now() - timedelta(days=2)).date())
    hearth("rules", "push", rules)
    assert hearth.api("Rules/Get").version == 77


@job(program=True)
def family_service(hearth):
    assert hearth.api("Alerts/FamilyFeed", relative_key="son00")[0].resident_key == "r00"


@job(EAST)
def duty_officer(hearth):
    case = next(case.alert_id for case in hearth.api("Alerts/List").alerts if case.kind == "sos")
    assert "son00" in hearth("portrait", "r00")
    for step in (["ack"], ["dispatch", "--to", "li"], ["feedback", "--outcome", "helped_up"], ["close"]):
        hearth("alert", "act", case, *step)
    assert "closed" in hearth("alert", "show", case)


@job()
def data_scientist(hearth):
    hearth("view", "push", FOLDER / "view.toml")
    assert hearth.api.secure.sql("SELECT drugs_n FROM health_summary", hearth.api.login) == [{"drugs_n": 7}]
    hearth("model", "push", FOLDER)
    until(lambda: (it := hearth.api("Models/List").models[0]).state == "validated" and not it.HasField("backfill"),
          "the model is validated", 60)


@job()
def model_officer(hearth):
    for step in ("approve", "activate"):
        hearth("model", step, MODEL, VERSION)
    assert hearth.api("Scores/GetWatch", model=MODEL).version == VERSION
    assert "active" in hearth("model", "show", MODEL)


@job(program=True)
def service(hearth):
    scored = hearth.api("Scores/Score", model=MODEL, entity="r00", record=True, purpose="visit")
    hearth("audit", "outcome", "--decision", scored.decision_id, "--observed", 1)
    assert hearth.api("Scores/GetDecision", decision_id=scored.decision_id).score.score == scored.score > 0


@job(EAST, program=True)
def health_service(hearth):
    asked = {"features": [f"{MODEL}:drugs_n"], "entities": {"resident_key": ["r00"]}}
    assert hearth.api.http("POST /get-online-features", asked)[0]["results"][-1]["values"] == [7]


@job(EAST)
def doctor(hearth):
    assert "drugs_n" in hearth("score", MODEL, "r00", "--explain", "--readings")
    hearth("account", "break-glass", "r12", "she fell in the street")
    assert "r12" in hearth("portrait", "r12")


@job()
def policy_officer(hearth):
    policy = hearth.file("old_age.toml", POLICY)
    assert "15" in hearth("policy", "try", policy, "--month", MONTH)
    hearth("policy", "push", policy)
    hearth.colleague()("policy", "approve", "old_age")
    assert hearth.api("Subsidies/ListPolicies").policies[0].state == "in_force"


@job(EAST)
def caseworker(hearth):
    assert "old_age" in hearth("policy", "match", "--resident", "r00")
    hearth("claim", "open", "a-1", "--resident", "r00", "--policy", "old_age")
    assert "a-1" in hearth("claim", "list") and "r00" in hearth.report("visits-due")


@job(EAST)
def subsidy_officer(hearth):
    hearth("claim", "do", "grant", "a-1", "--reason", "已核对")
    assert "100元" in hearth("claim", "letter", "a-1/1")


@job()
def cashier(hearth):
    hearth("payout", "fund", "old_age", "--year", MONTH[:4], "--to", 5_000, "--reason", "annual budget")
    hearth("payout", "draft", "b-1", "--month", MONTH)
    hearth.colleague()("payout", "do", "approve", "b-1")
    for step in ("seal", "send"):
        hearth("payout", "do", step, "b-1")
    assert "r00" in hearth("payout", "file", "b-1")


@job(EAST, program=True)
def canteen(hearth):
    meal = hearth.api("Subsidies/DecideMeal", meal_id="m1", canteen="c1", resident="r00", price_fen=1_500)
    assert meal.pays_fen + meal.subsidy_fen == 1_500


@job(WEST)
def analyst(hearth):
    hearth("sql", "CREATE VIEW own.alone AS SELECT count(*)::INT AS n FROM resident WHERE living = 'alone'")
    assert json.loads(hearth("sql", "FROM own.alone", "--format", "json")) == [{"n": 3}]
    assert re.search(r",3\b", hearth.report("elder-pyramid"))


@job()
def planner(hearth):
    for name in ("site-choice", "demand-forecast", "subsidy-budget", "region-rollup", "cemetery-runway"):
        assert name in hearth("report", "list") and hearth.report(name)
    west = Worker(hearth.owner, "west-planner", f"planner@{WEST}")
    # Fifteen women are rounded, and three are hidden.
    assert ",10," in hearth.report("elder-pyramid")
    assert "fewer than 10" in (small := west.report("elder-pyramid")) and not re.search(r",3\b", small)


@job()
def auditor(hearth):
    ledger = hearth.folder / "ledger.ndjson"
    hearth("audit", "export", "--out", ledger)
    hearth("audit", "verify", ledger)
    assert "a-1" in ledger.read_text("utf-8") and hearth.report("subsidy-match")
    assert "100.00" in hearth("claim", "list", "--state", "granted") and "b-1" in hearth("payout", "list")
    hearth("claim", "again", "a-1/1")
    assert "cashier" in hearth("audit", "who-saw", "r00")


@job(program=True)
def monitor(hearth):
    assert "hearth_feed_rows_total" in hearth.api.http("GET /metrics")[0] and "leader" in hearth("status")


@job()
def operator(hearth):
    for command in ("cluster snapshot", "lake seal", "lake verify"):
        hearth(*command.split())
    hearth.api.secure.wait_recorded()
    assert "2023-11" in hearth("lake", "list")


@job(program=True)
def backup(hearth):
    keys = ("--keys", hearth.folder / "cluster.pem")
    hearth("cluster", "backup", "--out", hearth.folder / "backup", *keys)
    hearth("cluster", "verify", hearth.folder / "backup", *keys)


@job()
def privacy_officer(hearth):
    assert "1935-03" in hearth("person", "export", "r05")
    for step in ("restrict", "erase"):
        hearth("person", step, "r05", "--yes")
    assert not hearth.api.secure.sql("FROM resident WHERE resident_key = 'r05'")
    assert "r05" in hearth("person", "erasures")


@job(EAST)
def technician(hearth):
    assert "kitchen" in str(hearth.api("Feeds/SetDevice", device_id="d07", room="kitchen"))
    assert hearth.api("Alerts/Drill", device_id="d07").kind == "drill"


@job()
def supervisor(hearth):
    hearth.owner.load(organisation=[{"org_id": "choir", "name": "合唱队"}])
    assert hearth.api("Tasks/GetOrganisation", org_id="choir").name == "合唱队"


@job()
def director(hearth):
    hearth.api.secure.wait_recorded()
    assert hearth.api("Tasks/GetOverview").alarms == 1, "the duty officer's case, and not the drill"


def test_every_role_has_a_job():
    assert JOBS.keys() == ROLES.keys()


def test_every_role_does_its_job(tmp_path):
    failures = []
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        api = Api(secure)
        for role, (work, area, settings) in JOBS.items():
            try:
                work(Worker(api, f"the-{role}", f"{role}@{area}", **settings))
            except (grpc.RpcError, AssertionError, LookupError):
                failures.append(traceback.format_exc())
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
