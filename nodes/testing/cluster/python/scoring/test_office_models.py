"""subsidy_approval, activity and satisfaction, used and trained on a cluster with TLS and sign-in."""

import csv
import io
import json
import os
from datetime import timedelta
from pathlib import Path

import numpy as np
import pandas
import pytest
from conftest import REPOSITORY
from district_dates import NOW, TODAY, month
from flight_sql import load
from launcher import until
from secure_cluster import secure_cluster

import hearth
from hearth.measures import area
from hearth.train import train

WITHIN_S = 90
COMMENTS = Path(os.environ.get("HEARTH_DATA", REPOSITORY / "../shared/data")) / "comments/meal_delivery.csv.gz"


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("office"), people=3_000) as secure:
        yield secure


@pytest.fixture(scope="module")
def scientist(office):
    login = office.person("sam", "data_scientist")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_LOGIN", str(login))
        patch.delenv("HEARTH_ADDR", raising=False)
        yield login


def scores(office, model, prefix, count):
    """The newest rows of table `score` by entity, once that many entities have one."""
    query = f"""SELECT DISTINCT ON (entity) entity, score, band, reasons[1]::VARCHAR AS reason FROM score
                WHERE model = '{model}' AND starts_with(entity, '{prefix}') ORDER BY log_index DESC"""
    until(lambda: len(office.sql(query)) >= count, f"{count} scores of {model}", WITHIN_S)
    return {row["entity"]: row for row in office.sql(query)}


def report(office, name, login=None):
    text = office.done("report", "render", name, "--as", "csv", "--language", "en", "--out", "-", login=login)
    return {row["Organisation"]: row for row in csv.DictReader(io.StringIO(text.lstrip("\ufeff")))}


@pytest.mark.parametrize("model", ["subsidy_approval", "activity", "satisfaction", "subsidy_triage"])
def test_a_recipe_has_skill_on_a_small_district(scientist, model, tmp_path):
    (trained,) = train(model, out=tmp_path)
    assert trained.pushed.state == "validated" and trained.measured.figures.area.has_skill, trained
    (package,) = tmp_path.iterdir()
    assert (package / "model.linfa").exists() == (model in ("subsidy_approval", "activity"))
    if model == "subsidy_triage":
        assert "has learnt this rule" in repr(trained)
    else:
        assert trained.measured.figures.area.value < 0.98


def test_the_zoo_has_the_views_of_the_recipes(zoo):
    for model, recipe in [("subsidy_approval", hearth.train.subsidy_approval),
                          ("activity", hearth.train.activity_index),
                          ("satisfaction", hearth.train.service_satisfaction)]:
        assert (zoo / model / "view.toml").read_text("utf-8") == recipe.VIEW_TEXT


@pytest.mark.parametrize(("model", "family"), [("activity", "topsis"), ("satisfaction", "ordinal")])
def test_the_other_families_are_still_made(scientist, model, family):
    assert train(model, families=[family])[0].pushed.state == "validated"


@pytest.mark.parametrize("tool", ["python", "command"])
def test_a_first_version_without_skill_needs_force(office, scientist, tool, tmp_path):
    name = f"noise_{tool}"
    if tool == "python":
        rows, labels = np.arange(400.0)[:, None], np.arange(400) % 2
        said = repr(hearth.push(hearth.linfa.fit_logistic(rows, labels), rows, labels, name=name, intended_use="Test."))
        assert "model approve" not in said
    else:
        said = office.done("train", "SELECT range AS x, range % 2 AS y FROM range(400)", "--label", "y", "--name", name,
                           "--intended-use", "Test.", "--out", tmp_path / name, login=scientist)
        office.done("model", "push", tmp_path / name, login=scientist)
    assert "no skill: AUC" in said
    office.done("model", "approve", name, 1)
    refused = office.run("model", "activate", name, 1)
    assert refused.returncode and "has no skill" in refused.stderr and "--force" in refused.stderr
    assert "active" in office.done("model", "activate", name, 1, "--force", "--reason", "a baseline")


def test_an_application_is_scored_by_what_was_filed_and_not_by_its_decision(office):
    load(office, "resident", [{"resident_key": status, "status": status} for status in ("living", "deceased", "moved")])
    load(office, "resident", [{"resident_key": "cremated", "status": "living", "death_date": NOW.date()}])
    filed = {"resident_key": "living", "policy_id": "p18", "state": "review", "match": "full", "missing": []}
    changes = {
        "complete": {},
        "paid": {"state": "paid", "paid_ts": NOW, "reviewer": "li", "amount_fen": 5000},
        "lacking": {"match": "partial", "missing": ["bank_card", "identity_copy"]},
        "dead": {"resident_key": "deceased"},
        "moved": {"resident_key": "moved"},
        "cremated": {"resident_key": "cremated"},
        "unknown": {"resident_key": "mistyped"},
    }
    load(office, "subsidy", [{**filed, **change, "grant_id": f"x-{name}"} for name, change in changes.items()])
    found = scores(office, "subsidy_approval", "x-", len(changes))
    assert {key for key, row in found.items() if row["band"] == "fast_track"} == {"x-complete", "x-paid"}
    assert found["x-complete"]["score"] == found["x-paid"]["score"]
    assert "papers_missing" in found["x-lacking"]["reason"] and "applicant_living" in found["x-dead"]["reason"]


def test_the_fast_track_takes_nobody_back_in_the_queue(office, scientist):
    clerk = office.person("li", "subsidy_officer")
    office.done("policy", "push", office.folder / "district/policies/p18.toml", "--author", "owner")
    office.done("policy", "approve", "p18", "--actor", "wang", login=office.person("wang", "policy_officer"))
    modest = """SELECT resident_key FROM entitlement JOIN resident USING (resident_key)
                JOIN household USING (household_id) WHERE match = 'full' AND NOT asset_flag ORDER BY income_pc"""
    entitled = until(lambda: office.sql(modest), "people are matched", WITHIN_S)[0]
    young = office.sql("SELECT resident_key FROM resident WHERE status = 'living' ORDER BY birth_ym DESC LIMIT 1")[0]
    for claim, person in (("a-young", young), ("a-entitled", entitled)):
        office.done("claim", "open", claim, "--resident", person["resident_key"], "--policy", "p18", "--by", "li",
                    login=clerk)
        scores(office, "subsidy_triage", person["resident_key"], 1)

    def listed(state):
        rows = json.loads(office.done("claim", "list", "--state", state, "--format", "json", login=clerk))
        return {row["claim"]: row for row in rows}

    queue = listed("waiting")
    assert list(listed("fast_track")) == ["a-entitled"] and "条件" in queue["a-young"]["check"]
    assert queue["a-entitled"]["approval_band"] == "fast_track" and float(queue["a-young"]["need_coverage"]) > 0.5
    assert scores(office, "subsidy_approval", "a-", 2)["a-young"]["score"] < 0.2
    office.done("model", "kill", "subsidy_approval", "--reason", "test")
    assert list(listed("waiting")) == list(queue) and not listed("fast_track")
    office.done("model", "revive", "subsidy_approval")

    office.done("claim", "do", "grant", "a-entitled", "--by", "li", "--reason", "已核对", login=clerk)
    office.done("claim", "do", "refuse", "a-young", "--by", "li", "--reason", "年龄不符", login=clerk)
    decided = f"""SELECT label, conditions_met FROM features_at('subsidy_approval',
                  (FROM ({hearth.train.subsidy_approval.DECIDED}) WHERE entity LIKE 'a-%')) ORDER BY entity"""
    until(lambda: len(office.sql(decided, scientist)) == 2, "decisions are recorded", WITHIN_S)
    assert [(row["label"], row["conditions_met"]) for row in office.sql(decided)] == [(True, 1), (False, 0)]


def test_model_table_and_report_have_one_index_of_activity(office):
    empty = "FROM org_month WHERE activity_idx IS NULL OR rank IS NULL OR dormant_p IS NULL"
    until(lambda: not office.sql(empty), "every month is filled", WITHIN_S)
    newest = f"""SELECT org_id, activity_idx, rank FROM org_month JOIN organisation USING (org_id)
                 WHERE ym = '{month(1)}' AND status <> 'closed'"""
    rows = office.sql(newest)
    found, listed = scores(office, "activity", "o", len(rows)), report(office, "organisation-activity")
    formula = (REPOSITORY / "reports/catalogue/shared/activity.sql").read_text("utf-8")
    by_sql = office.sql(f"""WITH activity_window AS (SELECT org_id, DATE '{TODAY}' AS until,
        time_bucket(INTERVAL 7 DAY, until - 365, DATE '1970-01-01') AS since FROM organisation), {formula}
        FROM activity_index""")
    assert len(by_sql) >= len(rows) >= 8
    for row in by_sql:
        assert row["idx"] == pytest.approx(found[row["org_id"]]["score"], abs=1e-5)
    for row in rows:
        assert row["activity_idx"] == found[row["org_id"]]["score"]
        assert float(listed[row["org_id"]]["Activity, 0 to 100"]) == pytest.approx(100 * row["activity_idx"], abs=0.06)
    assert sorted(rows, key=lambda row: row["rank"]) == sorted(rows, key=lambda row: -row["activity_idx"])
    assert report(office, "organisation-activity", office.person("ann", "analyst")).keys() == listed.keys()


def test_a_late_report_moves_the_index_and_loaded_values_stay(office):
    load(office, "organisation", [{"org_id": "choir", "kind": "social", "status": "active"}])
    quiet = [{"org_id": "choir", "ym": month(ago), "events": 0} for ago in (1, 2, 3)]
    load(office, "org_month", [*quiet[:2], {**quiet[2], "activity_idx": 77.0}, {**quiet[0], "ym": "2999-01"}])

    def wait(ago, condition):
        query = f"FROM org_month WHERE org_id = 'choir' AND ym = '{month(ago)}' AND {condition}"
        until(lambda: office.sql(query), condition, WITHIN_S)

    wait(1, "activity_idx = 0 AND dormant_p > 0.9 AND rank > 5")
    assert scores(office, "activity", "choir", 1)["choir"]["band"] == "dormant"
    busy = {"events": 90, "people": 4000, "reports": 60, "funds_fen": 10**8, "vol_hours": 2000.0}
    load(office, "org_month", [{**quiet[0], **busy}])
    wait(1, "activity_idx > 0.9 AND dormant_p < 0.01 AND rank = 1")
    load(office, "org_month", [{**quiet[0], **busy, "src_dept": "again"}])
    wait(1, "src_dept = 'again' AND rank = 1")
    wait(3, "activity_idx = 77 AND dormant_p > 0.9")


def test_an_organisation_that_woke_up_this_month_is_not_dormant(office):
    load(office, "organisation", [{"org_id": "band", "kind": "social", "status": "active"}])
    # A month's row counts from its first day in UTC.
    load(office, "org_month", [{"org_id": "band", "ym": month(ago, NOW), "events": events, "people": 30 * events}
                               for ago, events in ((1, 0), (0, 30))])
    until(lambda: office.sql("FROM score WHERE entity = 'band' AND score > 0.13"), "its score", WITHIN_S)
    assert report(office, "organisation-activity")["band"]["State"] == "steady"


def test_poor_forecasts_reach_the_lists_of_providers(office):
    load(office, "organisation", [{"org_id": "rude", "kind": "institution", "status": "active"}])
    usual = {"org_id": "rude", "ts": NOW - timedelta(hours=1), "price_fen": 3000, "wait_minutes": 10}
    changes = {"plain": {}, "dear": {"price_fen": 6000}, "slow": {"wait_minutes": 6000},
               "glad": {"comment": "很满意，谢谢"}, **{at: {"comment": "态度很差，很失望😡"} for at in range(5)}}
    load(office, "service_record", [{**usual, **change, "rec_id": f"y-{name}"} for name, change in changes.items()])
    found = scores(office, "satisfaction", "y-", len(changes))
    assert found["y-glad"]["score"] < found["y-plain"]["score"] < found["y-dear"]["score"] < found["y-slow"]["score"]
    predicted = office.sql("SELECT score FROM predict('satisfaction', (FROM service_record WHERE rec_id = 'y-slow'))")
    assert predicted[0]["score"] == pytest.approx(found["y-slow"]["score"], abs=0.01)
    assert "waited" in found["y-slow"]["reason"] and "comment" in found["y-0"]["reason"]
    assert report(office, "provider-quality")["rude"]["Without a mark, forecast as poor"] == "6"
    assert "forecast as poor" in report(office, "inspection-list")["rude"]["Reasons"]


@pytest.mark.skipif(not COMMENTS.exists(), reason="the real comments are not in HEARTH_DATA")
def test_the_recipe_learns_real_comments_and_scores_them_on_the_stream(tmp_path, monkeypatch):
    reviews = pandas.read_csv(COMMENTS).drop_duplicates("review").sample(frac=1, random_state=0)
    past, new = reviews[1_200:], reviews[:1_200]

    def record(prefix, row):
        return {"rec_id": f"{prefix}{row.Index}", "resident_key": f"r{row.Index}", "org_id": f"o{row.Index % 20}",
                "ts": NOW - timedelta(days=prefix == "past"), "comment": row.review}

    with secure_cluster(tmp_path) as office:
        marked = [{**record("past", row), "score1_5": 5 if row.label else 2} for row in past.itertuples()]
        load(office, "service_record", marked)
        until(lambda: office.sql(f"FROM service_record OFFSET {len(past) - 1}"), "rows are recorded", WITHIN_S)
        monkeypatch.setenv("HEARTH_LOGIN", str(office.person("sam", "data_scientist")))
        (trained,) = train("satisfaction", address=office.cluster.grpc[0], name="meals")
        for step in ("approve", "activate"):
            office.done("model", step, "meals", trained.pushed.version)
        load(office, "service_record", [record("new", row) for row in new.itertuples()])
        found = {model: scores(office, model, "new", len(new)) for model in ("meals", "satisfaction")}
    auc = {model: area(np.array([rows[f"new{at}"]["score"] for at in new.index]), 1 - new.label.to_numpy()).value
           for model, rows in found.items()}
    print(f"AUC on {len(new)} new comments: {auc}")
    assert auc["meals"] >= 0.94
