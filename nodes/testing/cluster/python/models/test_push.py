"""The Python package `models/python`: a fitted model, pushed from where it was fitted, answers as its library does."""

import socket

import numpy as np
import onnx
import pandas
import pytest
from conftest import REPOSITORY
from conftest import hearth as run
from sklearn.ensemble import GradientBoostingClassifier, RandomForestClassifier
from tensors import CALL_WITHIN_S, entities, golden, outputs, tensor

import hearth

pytestmark = pytest.mark.quick

DRAW = np.random.default_rng(5)
WHOLE = DRAW.normal(size=(600, 4))
Y = np.where(WHOLE[:, 0] + WHOLE[:, 1] ** 2 > 0.5, "fell", "well")
ROWS = pandas.DataFrame(np.where(DRAW.random(WHOLE.shape) < 0.2, np.nan, WHOLE), columns=["age", "drugs", "speed", "doors"])


@pytest.fixture(scope="module")
def forest():
    return RandomForestClassifier(20, max_depth=5, random_state=1).fit(ROWS, Y)


def test_a_forest_with_gaps_answers_as_its_library(client, address, forest):
    pushed = hearth.push(forest, ROWS, Y, name="pushed", positive="fell", address=address, author="ada", activate=True)
    assert (pushed.version, pushed.state, pushed.notes) == ("1", "active", [])
    assert pushed.difference < 1e-5 and "the cluster beside RandomForestClassifier on 600 rows" in repr(pushed)
    asked = [tensor("features", ROWS.to_numpy(np.float32), "FP32")]
    answer = client.infer("pushed", asked, outputs=outputs("score"), client_timeout=CALL_WITHIN_S)
    np.testing.assert_allclose(answer.as_numpy("score")[:, 0], forest.predict_proba(ROWS)[:, 0], atol=1e-5)


def test_a_step_that_is_closed_is_told(address, forest):
    first = hearth.push(forest, ROWS, Y, name="gated", positive="fell", address=address, author="ada", activate=True)
    gates = "[gates]\nmin_shadow_rows = 10"
    next_one = hearth.push(forest, ROWS, Y, name="gated", positive="well", manifest=gates, address=address, activate=True)
    assert (first.state, next_one.version, next_one.state) == ("active", "2", "approved")
    assert any(note.startswith("no activate: ") and "min_shadow_rows" in note for note in next_one.notes), next_one
    waiting = hearth.push(forest, ROWS, name="gated", positive="fell", address=address)
    assert waiting.state == "validated" and "hearth model approve gated 3" in repr(waiting)


def test_a_model_of_a_view_is_asked_by_entity(client, address, residents, zoo):
    rows, scores = golden(zoo, "fall_risk_2")
    names = (zoo / "fall_risk_2/golden.csv").read_text(encoding="utf-8").split("\n", 1)[0].split(",")[:-1]
    frame = pandas.DataFrame(rows, columns=names)[sorted(names)]
    model = GradientBoostingClassifier(n_estimators=10, random_state=1).fit(frame, scores > np.median(scores))
    pushed = hearth.push(model, frame, name="by_view", view="fall_risk", address=address, activate=True)
    assert pushed.state == "active" and pushed.difference < 1e-5
    answer = client.infer("by_view", [entities(residents[:5])], client_timeout=CALL_WITHIN_S).as_numpy("score")
    assert np.isfinite(answer).all()
    with pytest.raises(hearth.HearthError, match="view fall_risk gives: it lacks age"):
        hearth.push(model.fit(frame.drop(columns="age"), scores > 0.2), frame.drop(columns="age"), name="by_view",
                    view="fall_risk", address=address)


def test_nobody_there_is_told(forest):
    with socket.socket() as own:
        own.bind(("127.0.0.1", 0))  # Taken, and nobody listens.
        silent = f"127.0.0.1:{own.getsockname()[1]}"
        with pytest.raises(hearth.HearthError, match=f"no node answered at {silent} "):
            hearth.push(forest, ROWS, Y, name="pushed", positive="fell", address=silent)


def test_a_transform_that_the_runtime_ignores_is_named(address, tmp_path):
    model = onnx.load(REPOSITORY / "models/tests/fixtures/regressor.onnx")
    [transform] = [it for node in model.graph.node for it in node.attribute if it.name == "post_transform"]
    for version, transform.s in enumerate([b"NONE", b"LOGISTIC"]):
        onnx.save(model, tmp_path / "m.onnx")
        ran = run("model", "push", tmp_path / "m.onnx", "--name", "raw_sum", "--version", version + 1, address=address)
        assert ran.returncode == 0 and ran.stderr.count("ignores post_transform LOGISTIC") == version
