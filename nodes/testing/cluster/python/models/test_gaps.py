"""Missing values in trees: a file that says where they go answers as its library does, another one refuses them.

scikit-learn 1.9, XGBoost 3.2 and LightGBM 4.7 learn a way for each branch from rows with gaps. Of these skl2onnx
writes it for histogram gradient boosting only, onnxmltools for XGBoost and LightGBM."""

import lightgbm
import numpy as np
import onnxmltools
import pytest
import xgboost
from conftest import hearth
from exports import WIDTH, X, Y, ToolsFloat, skl
from sklearn.ensemble import GradientBoostingClassifier, HistGradientBoostingClassifier, RandomForestClassifier
from tensors import CALL_WITHIN_S, outputs, refused, tensor

LOAD_WITHIN_S = 60
HOLES = np.where(np.random.default_rng(7).random(X.shape) < 0.2, np.nan, X).astype(np.float32)


def tools(model, convert):
    return convert(model, initial_types=[("X", ToolsFloat([None, WIDTH]))], target_opset=15)


def hist():
    model = HistGradientBoostingClassifier(max_iter=20).fit(HOLES, Y)
    return model, skl(model, zipmap=False).model


def xgb():
    model = xgboost.XGBClassifier(n_estimators=10, max_depth=3).fit(HOLES, Y)
    return model, tools(model, onnxmltools.convert_xgboost)


def xgb_without_gaps():
    model = xgboost.XGBClassifier(n_estimators=10, max_depth=3).fit(X, Y)
    return model, tools(model, onnxmltools.convert_xgboost)


def lgbm():
    model = lightgbm.LGBMClassifier(n_estimators=10, verbose=-1).fit(HOLES, Y)
    return model, tools(model, onnxmltools.convert_lightgbm)


def forest():
    model = RandomForestClassifier(n_estimators=20, max_depth=5, random_state=1).fit(HOLES, Y)
    return model, skl(model, zipmap=False).model


def boosting():
    model = GradientBoostingClassifier(n_estimators=10, random_state=1).fit(X, Y)
    return model, skl(model, zipmap=False).model


def load(client, name, model):
    client.load_model(name, config=None, files={"file:1/model.onnx": model.SerializeToString()}, client_timeout=LOAD_WITHIN_S)


def score(client, name, rows):
    asked = [tensor("X", rows, "FP32")]
    return client.infer(name, asked, outputs=outputs("score"), client_timeout=CALL_WITHIN_S).as_numpy("score")[:, 0]


@pytest.mark.parametrize("make", [hist, xgb, xgb_without_gaps, lgbm], ids=lambda make: make.__name__)
def test_a_gap_goes_where_the_library_sends_it(client, make):
    model, made = make()
    load(client, f"gaps_{make.__name__}", made)
    np.testing.assert_allclose(score(client, f"gaps_{make.__name__}", HOLES), model.predict_proba(HOLES)[:, 1], atol=1e-5)
    rows = HOLES[:70]
    alone = [score(client, f"gaps_{make.__name__}", row[None])[0] for row in rows]
    assert score(client, f"gaps_{make.__name__}", rows).tolist() == alone


@pytest.mark.parametrize("make", [forest, boosting], ids=lambda make: make.__name__)
def test_a_gap_is_refused_where_the_file_is_silent(client, make):
    model, made = make()
    name = f"silent_{make.__name__}"
    load(client, name, made)
    np.testing.assert_allclose(score(client, name, X[:50]), model.predict_proba(X[:50])[:, 1], atol=1e-5)
    rows = X[:4].copy()
    rows[2, 3] = np.nan
    said = refused("INVALID_ARGUMENT", client.infer, name, [tensor("X", rows, "FP32")])
    assert "row 2, column 3 of input `X`" in said and "gaps = true" in said, said
    # Nor does it get into the ledger.
    refused("INVALID_ARGUMENT", client.infer, name, [tensor("X", rows, "FP32")], parameters={"record": True})


def test_the_manifest_may_let_gaps_in(client, address, tmp_path):
    _, made = forest()
    (tmp_path / "model.onnx").write_bytes(made.SerializeToString())
    text = 'name = "let_in"\nversion = "1"\nformat = "onnx"\n[input]\ngaps = true\n'
    (tmp_path / "manifest.toml").write_text(text, encoding="utf-8")
    for words in (["push", tmp_path], ["approve", "let_in", "1"], ["activate", "let_in", "1"]):
        ran = hearth("model", *words, address=address)
        assert ran.returncode == 0, ran.stderr
    assert np.isfinite(score(client, "let_in", HOLES[:20])).all()
