"""The Python client on a cluster with TLS and sign-in, as a data scientist and as an analyst."""

from types import SimpleNamespace

import matplotlib
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from launcher import PATIENCE_S, until
from manual_pages import PAGES
from secure_cluster import PASSWORD, authority_file, secure_cluster, token_of
from sklearn.linear_model import LinearRegression, LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import hearth

matplotlib.use("agg")
NOW, HOUR = pd.Timestamp.now("UTC").floor("h"), pd.Timedelta("1h")
FLEET = pd.DataFrame({"engine_id": range(12), "age": np.arange(12) % 5})
# Engines 0 to 2 run hot in the six hours before they fail. Engine 3 fails without a sign.
FAILURES = pd.DataFrame({"engine_id": [0, 1, 2, 3], "ts": NOW - HOUR * pd.Series([8, 12, 16, 20])})
STORED = ("register_history", "sensor_event", "model_history", "decision_outcome")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("client"), people=120) as site:
        yield site


def signed_in(site, name, *roles, **options):
    login = site.person(name, *roles)
    return hearth.connect(site.cluster.grpc, token=token_of(login), ca=authority_file(site), **options)


@pytest.fixture(scope="module")
def scientist(site):
    site.person("dana", "data_scientist", "feed_manager", "gateway")
    with hearth.connect(site.cluster.grpc[0], user="dana", password=PASSWORD, ca=site.authority) as client:
        yield client


@pytest.fixture(scope="module")
def officer(site):
    with signed_in(site, "olga", "model_officer") as client:
        yield client


@pytest.fixture(scope="module")
def analyst(site):
    with signed_in(site, "anna", "analyst") as client:
        yield client


def notebook(h):
    hours = pd.DataFrame({"ts": pd.date_range(end=NOW, periods=36, freq="h")})
    readings = FLEET[["engine_id"]].merge(hours, how="cross")
    left = readings.engine_id.map(FAILURES.set_index("engine_id").ts[:3]) - readings.ts
    broke = left.between(HOUR, 6 * HOUR)
    readings["heat"] = 500 + 100 * broke + np.random.default_rng(0).normal(0, 1, len(readings))
    engines = h.entity("engine", FLEET, key="engine_id")
    sensors = engines.events(readings, time="ts")
    view = engines.view(heat=sensors.heat.last(), age=engines.age, usual=sensors.heat.mean("1d"))
    X = view.at(readings)
    fitted = make_pipeline(StandardScaler(), LogisticRegression()).fit(X[["age", "heat"]], broke)
    model = h.push(fitted, X[["age", "heat"]], broke, name="wear", alert=0.5, bands={"low": 0, "high": 0.5})
    return SimpleNamespace(sensors=sensors, view=view, X=X, broke=broke, fitted=fitted, model=model)


@pytest.fixture(scope="module")
def job(scientist):
    return notebook(scientist)


@pytest.fixture
def active(job, officer):
    officer.model("wear", 1).activate()
    return job.model


def test_a_backtest_finds_the_failures_before_the_version_is_approved(job, officer):
    assert job.model.state == "validated"
    with pytest.raises(hearth.HearthError, match=r"serve_models|service"):
        job.model.activate()
    tried = job.model.backtest(FAILURES, days=2, thresholds=[0.999999])
    assert tried.table.set_index("threshold")[["is_alert", "cases", "found", "missed"]].T.to_dict("list") == {
        0.5: [True, 3, 3, 1], 0.999999: [False, 0, 0, 4]}
    assert tried.table.median_lead_h[0] == 6 and (tried.outcomes.score > 0.5).tolist() == [True] * 3 + [False]
    ax = tried.plot()
    assert ax.lines[0].get_ydata().tolist() == tried.table.cases_per_day.tolist()
    assert ax.figure.axes[1].lines[0].get_ydata().tolist() == [75, 0]
    # Once the version is approved the cluster computes the scores, and they are the same.
    officer.model("wear").approve()
    again = job.model.backtest(FAILURES, days=1, thresholds=[0.5])
    np.testing.assert_allclose(again.outcomes.score, tried.outcomes.score, atol=1e-5)


def test_scores_by_key_equal_the_library(job, active):
    served = job.view.at(FLEET, time=pd.Timestamp.now("UTC"))[["age", "heat"]]
    np.testing.assert_allclose(active.score(FLEET.engine_id).score, job.fitted.predict_proba(served)[:, 1], atol=1e-5)
    assert active.score({"engine_id": [5], "heat": [600]}).band.tolist() == ["high"]
    assert active.explain(5).set_index("feature").value.to_dict() == pytest.approx(served.loc[5].to_dict())
    with pytest.warns(hearth.HearthWarning, match="1 of 2 rows have no score"):
        assert active.score([99, 5]).score.isna().tolist() == [True, False]


def test_a_subscriber_gets_the_score_of_what_was_just_sent(job, active):
    def send(seconds, heat):
        job.sensors.send(pl.DataFrame({"engine_id": [7], "ts": [NOW + pd.Timedelta(seconds=seconds)], "heat": [heat]}))

    send(0.1, 600)
    # The cluster's usual interval between two scores is longer than this.
    with active.watch(7, timeout=45) as scores:
        first = next(scores)
        assert (first.entity, first.band, first.version) == (7, "high", "1") and first.reasons["heat"] > 0
        assert abs(first.time - pd.Timestamp.now("UTC")) < HOUR
        send(0.2, 610)
        second = next(scores)
        assert second.score > first.score
    assert next(active.watch([7], after=first, timeout=PATIENCE_S)) == second
    assert list(active.watch([7], after=second, timeout=0.3)) == []


def test_outcomes_and_drift(job, active):
    scores = active.score(FLEET.engine_id)
    observed = pd.DataFrame({"engine_id": [0, 1, 2, 99], "broke": [1, 0, np.nan, 1]})
    with pytest.warns(hearth.HearthWarning, match="1 of 3 outcomes were not recorded"):
        assert active.outcomes(observed).recorded.tolist() == [True, True, False, False]
    with pytest.raises(hearth.HearthError, match="say what was observed"):
        active.outcomes(observed.assign(broke=3))
    drift = active.drift()
    assert drift.outcomes == 2 and drift.brier == pytest.approx(np.mean((scores.score[:2] - [1, 0]) ** 2), abs=1e-3)
    assert drift.scores >= len(FLEET) and drift.table.feature.tolist() == ["score", "heat", "age"]
    assert [bar.get_width() for bar in drift.plot().patches] == drift.table.psi.tolist()


def test_running_everything_again_changes_nothing(site, scientist, officer, job, active):
    def everything(h):
        again = notebook(h)
        officer.model("wear").approve().activate()
        again.sensors.send({"engine_id": [4], "ts": [NOW + pd.Timedelta(seconds=0.3)], "heat": [501]})
        again.model.score(4)
        again.model.outcomes({"engine_id": [4]})
        counts = [site.sql(f"SELECT count(*) FROM {table}") for table in STORED]
        return counts, str(again.view), again.model.version, site.done("view", "list"), len(h.models())

    before = everything(scientist)
    with hearth.connect(site.cluster.grpc[0], user="dana", password=PASSWORD, ca=site.authority) as restarted:
        assert everything(restarted) == before


def test_a_second_version_runs_in_shadow_and_takes_over(scientist, officer, job, active):
    fitted = make_pipeline(StandardScaler(), LogisticRegression(C=0.01)).fit(job.X, job.broke)
    second = scientist.push(fitted, job.X, name="wear")
    assert second.version == "2" and officer.model("wear", 2).shadow().shadow().state == "shadow"
    old = active.score(FLEET.engine_id).score
    until(lambda: second.comparison()["rows"] >= len(FLEET), "the shadow has scored")
    differences = (second.score(FLEET.engine_id).score - old).abs()
    assert second.comparison()["max_difference"] == pytest.approx(differences.max(), 1e-3)
    assert second.backtest(FAILURES, days=1, thresholds=[0.5]).table.version.tolist() == ["2", "1"]
    assert officer.model("wear", 2).canary(50).state == "canary"
    assert set(active.score(FLEET.engine_id).version) == {"1"}
    officer.model("wear", 2).activate()
    assert (scientist.model("wear").version, active.state) == ("2", "approved")


def test_a_data_scientist_works_on_the_districts_own_data(site, scientist, officer):
    with signed_in(site, "dirk", "data_scientist") as h:
        with pytest.raises(hearth.HearthError, match=r"run_feeds|feeds"):
            h.entity("mine", FLEET, key="engine_id")
        people = h.sql("SELECT resident_key, now() AS ts, birth_ym FROM resident WHERE status = 'living'")
        residents = h.entity("resident")
        own = residents.view("own", age=residents.birth_ym.years_since(), moves=residents.events().motion.count("1d"),
                             meals=hearth.feature(rows="meal", of="ts", aggregate="count", window="30d"))
        np.testing.assert_allclose(own.at(people).age, NOW.year - people.birth_ym.str[:4].astype(int), atol=1.01)
        X = h.view("fall_risk").at(people)[["age", "falls_12m", "assessed_ability"]]
        fitted = LinearRegression().fit(X, X.sum(axis=1))
        model = h.push(fitted, X, name="few")
        officer.model("few").approve()
        np.testing.assert_allclose(model.score(people).score, fitted.predict(X), rtol=1e-4)
        # A colleague loads an examination into a built-in table.
        examination = people[["resident_key"]].head(1).assign(falls_12m=9)
        scientist.entity("health_summary", examination, time=pd.Timestamp.now("UTC"))
        assert h.view("fall_risk").at(examination, time=pd.Timestamp.now("UTC")).falls_12m.tolist() == [9]


def test_an_analyst_gets_sql_as_frames(site, analyst):
    counted = analyst.sql("SELECT count(*) AS n FROM resident WHERE sex = ? AND as_of < ?", "F", NOW + 48 * HOUR)
    assert counted.n[0] == site.sql("SELECT count(*) AS n FROM resident WHERE sex = 'F'")[0]["n"] > 0
    cohort = analyst.sql("SELECT resident_key, sex FROM resident ORDER BY 1 LIMIT 5")
    joined = analyst.sql("SELECT resident_key, sex FROM mine JOIN resident USING (resident_key) ORDER BY 1",
                         mine=pl.from_pandas(cohort[["resident_key"]]))
    pd.testing.assert_frame_equal(joined, cohort)
    with pytest.warns(hearth.HearthWarning, match=r"above your class.*drugs_n"):
        assert analyst.sql("SELECT drugs_n FROM health_summary").drugs_n.isna().all()
    with pytest.raises(hearth.HearthError, match="nowhere"):
        analyst.sql("FROM nowhere")


@pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
def test_an_analyst_gets_reports_and_portraits_as_frames(site, analyst):
    assert "elder-pyramid" in set(analyst.reports("pyramid").id)
    pyramid = analyst.report("elder-pyramid", min_age=70)
    pd.testing.assert_frame_equal(pyramid, analyst.sql("FROM planning.elder_pyramid(min_age := 70)"), check_dtype=False)
    assert pyramid.people.sum() > 0
    by_sex = analyst.metrics("residents", by=["sex"], period="day")
    assert by_sex.residents.sum() == analyst.metrics("residents", period="day").residents.sum() > 100
    cohort = analyst.sql("SELECT resident_key, birth_ym FROM resident ORDER BY birth_ym DESC, 1 LIMIT 60")
    with pytest.warns(hearth.HearthWarning, match="1 of 61 residents are unknown"):
        portraits = analyst.portraits([*cohort.resident_key, "nobody"])
    pd.testing.assert_frame_equal(portraits[list(cohort)], cohort)
    assert all(health is None or health["drugs_n"] is None for health in portraits.health)
    assert analyst.portraits(pa.table(cohort.head(2))).num_rows == 2 and "age" in analyst.portraits([])


@pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
def test_a_report_is_read_page_by_page(site, monkeypatch):
    with hearth.connect(site.cluster.grpc, token=token_of(site.owner), ca=site.authority) as owner:
        places = owner.sql("SELECT building_id FROM building").building_id
        whole = owner.report("evacuation", places=places, rows=1_000)
        assert len(owner.report("evacuation", places=places, rows=5)) == 5 < 100 < len(whole)
        # This district fits one page, so the node is asked for smaller ones.
        monkeypatch.setattr("hearth.client.analysis.ROWS_MAX", 50)
        pd.testing.assert_frame_equal(owner.report("evacuation", places=places), whole)


@pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
def test_a_planner_gets_reports_and_no_sql(site):
    with signed_in(site, "paul", "planner", frames="polars") as planner:
        assert isinstance(planner.report("elder-pyramid"), pl.DataFrame)
        with pytest.raises(hearth.HearthError):
            planner.sql("FROM resident")


def test_credentials_come_from_the_login_and_wrong_ones_are_named(site, monkeypatch, tmp_path):
    monkeypatch.setenv("HEARTH_LOGIN", str(site.owner))
    with hearth.connect(site.cluster.grpc[0]) as owner:
        assert "as owner" in repr(owner) and token_of(site.owner) not in repr(owner)
    monkeypatch.setenv("HEARTH_LOGIN", str(tmp_path / "login.toml"))
    for wrong, cause in [({}, "requires TLS"), ({"ca": site.authority, "token": "x"}, "token|sign"),
                         ({"user": "dana", "password": PASSWORD}, "only over TLS"), ({"user": "dana"}, "password")]:
        with pytest.raises(hearth.HearthError, match=cause):
            hearth.connect(site.cluster.grpc[0], **wrong)
    assert not (tmp_path / "login.toml").exists()


def test_the_tutorial_has_at_most_15_lines():
    _, blocks = PAGES["docs/tutorials/from-frames-to-a-subscriber.md"]
    lines = [line for block in blocks for line in block.code.splitlines() if line]
    assert {block.language for block in blocks} == {"python"} and len(lines) <= 15 and ";" not in "".join(lines)
