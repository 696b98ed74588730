"""Models whose score is no probability: regressions, hazards and anomalies, from the push to the report."""

import os
import subprocess
import sys
from itertools import islice

import numpy as np
import pandas as pd
import pytest
import xgboost
from conftest import HEARTH, REPOSITORY
from sklearn.ensemble import IsolationForest
from sklearn.linear_model import LinearRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import hearth

DICE = np.random.default_rng(0)
FLEET = pd.DataFrame({"engine_id": range(60), "heat": DICE.normal(70, 3, 60), "fan": DICE.normal(9, 1, 60), "make": 1})
FLEET.loc[:9, "heat"] += 25
BROKE = (FLEET.engine_id < 10).astype(int)


@pytest.fixture(scope="module")
def h():
    with hearth.local(bare=True) as client:
        yield client


@pytest.fixture(scope="module")
def rows(h):
    engines = h.entity("engine", FLEET, key="engine_id")
    view = engines.view(heat=engines.heat, fan=engines.fan, make=engines.make)
    return view.at(FLEET, time=pd.Timestamp.now("UTC"))


def reports(h, model, observed, folder):
    """The text of the client's report, and that of the command's."""
    scored = {it.entity for it in islice(model.activate().watch(timeout=60), 60)}
    assert len(scored) == 60 and model.outcomes(FLEET[["engine_id"]].assign(y=observed), observed="y").recorded.all()
    own = repr(model.report())
    words = ["model", "report", model.name, "--python", sys.executable, "--out", folder / "page.html", "--addr", h.grpc]
    printed = subprocess.run([HEARTH, *words], env={**os.environ, "PYTHONPATH": str(REPOSITORY / "models/python")},
                             capture_output=True, text=True, check=True).stdout
    assert printed.splitlines()[1:-1] == own.splitlines()[1:]
    assert not any(word in own for word in ("people", "80 on", "Brier")), own
    return own


def test_a_regression_is_reported_by_its_errors_and_a_constant_feature_is_named(h, rows, tmp_path):
    life = 300 - 2 * rows.heat + DICE.normal(0, 3, 60)
    fitted = LinearRegression().fit(rows, life)
    model = h.push(fitted, rows, life, name="life")
    assert "learnt about them: make." in repr(model) and "learnt about them: make." in model.card
    error = np.abs(fitted.predict(rows) - life).mean()
    assert f"Mean absolute error      {error:.3f}" in reports(h, model, life, tmp_path)


@pytest.mark.parametrize("steps", [[], [StandardScaler()]])
def test_an_isolation_forest_scores_unusual_engines_highest(h, rows, steps, tmp_path):
    forest = make_pipeline(*steps, IsolationForest(max_features=2 if steps else 1.0, random_state=0)).fit(rows[10:])
    model = h.push(forest if steps else forest[-1], rows, 1 - 2 * BROKE, name=f"odd{len(steps)}", alert=0.9)
    assert "no probability" in model.card and "no skill" not in repr(model)
    text = reports(h, model, BROKE, tmp_path)
    scores = model.score(FLEET.engine_id).score
    np.testing.assert_allclose(scores, -forest.score_samples(rows), atol=1e-5)
    assert scores[:10].mean() > scores[10:].mean() and "are no probabilities" in text


def test_a_cox_model_is_judged_by_its_concordance(h, rows):
    days = np.where(FLEET.engine_id % 4, 1, -1) * (400 - 3 * rows.heat)
    fitted = xgboost.XGBRegressor(objective="survival:cox", n_estimators=10).fit(rows, days)
    model = h.push(fitted, rows, days, name="hazard")
    assert "its concordance is 0.9" in model.card and model.activate().state == "active"
