"""Fitted models score fresh rows through a cluster as their own `predict` does, or are refused with the cause.

HEARTH_CONVERSIONS=all runs every case in every form, HEARTH_SEED chooses other rows."""

import copy
import json
import os
import pickle
import re
import sys

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest
import tritonclient.grpc as triton
import xgboost
from conftest import Dev, connect
from conversion_cases import CASES, CATEGORIES, FORMS, PAGE, TABLE, TARGETS, WHOLE, logistic, people, table
from tensors import CALL_WITHIN_S, refused, tensor

import hearth

SEED = int(os.environ.get("HEARTH_SEED") or 1)
EVERYTHING = os.environ.get("HEARTH_CONVERSIONS") == "all"
CHOSEN = [pytest.param(case, form, id=re.sub(r"\W+", "_", f"{case.library} {case.title} {form}"))
          for case in CASES for form in (FORMS if EVERYTHING else case.in_ci)]
CLOSE = {"atol": 1e-4, "rtol": 1e-4}
pytestmark = pytest.mark.filterwarnings("ignore")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    dev = Dev(tmp_path_factory.mktemp("conversions"), "--bare", nodes=1)
    try:
        yield dev.ready()
    finally:
        dev.stop()


@pytest.fixture(scope="module")
def address(cluster):
    return cluster.grpc[0]


@pytest.fixture(scope="module")
def cursor(cluster):
    with connect(cluster.flight[0]) as connection, connection.cursor() as opened:
        yield opened


def fit(case):
    frame, risk = people(SEED, 600)
    X, y = case.prepare(frame[case.columns]), TARGETS[case.target](risk)
    np.random.seed(SEED)
    return (case.model(X, y) if callable(case.model) else copy.deepcopy(case.model).fit(X, y)), X


def is_text(column):
    return any(isinstance(value, str) for value in column)


def save_folder(path, model, X, form):
    """In MLflow's layout."""
    path.mkdir()
    library, kind = type(model).__module__.partition(".")[0], type(model).__name__
    flavour = {"xgboost": {"data": "model.ubj", "model_class": f"xgboost.{kind}"},
               "catboost": {"data": "model.cb", "model_type": kind, "save_format": "cbm"},
               "lightgbm": {"data": "model.lgb" if kind == "Booster" else "model.pkl"},
               "sklearn": {"pickled_model": "model.pkl"}}[library]
    if "model.pkl" in flavour.values():
        (path / "model.pkl").write_bytes(pickle.dumps(model))
    else:
        model.save_model(str(path / flavour["data"]))
    if isinstance(X, np.ndarray):
        inputs = [{"type": "tensor", "tensor-spec": {"dtype": "float64", "shape": [-1, X.shape[1]]}}]
        example = json.dumps(X[:5].tolist())
    else:
        inputs = [{"name": name, "type": "string" if is_text(X[name]) else "double"} for name in X]
        example = X[:5].to_json(orient="split", index=False)
    described = {"flavors": {library: flavour}}
    if form != "bare":
        described["signature"] = {"inputs": json.dumps(inputs)}
    if form == "example":
        (path / "input_example.json").write_text(example, "utf-8")
    (path / "MLmodel").write_text(json.dumps(described), "utf-8")
    return path


def own_scores(model, X):
    """NaN for each row on which the library raises."""
    try:
        rows = xgboost.DMatrix(X, enable_categorical=True) if isinstance(model, xgboost.Booster) else X
        return getattr(model, "predict_proba", model.predict)(rows).reshape(len(X), -1)[:, -1]
    except Exception:
        half = len(X) // 2
        return np.r_[own_scores(model, X[:half]), own_scores(model, X[half:])] if half else np.array([np.nan])


def fresh_rows(case, model):
    parts = [case.prepare(people(SEED + 1_000, count, unusual)[0][case.columns])
             for count, unusual in ((300, False), (80, True))]
    scores = [own_scores(model, part) for part in parts]
    if case.library == "XGBoost" and case.columns == CATEGORIES:
        # For an unseen category, XGBoost raises or takes the next one in sort order. The cluster refuses it.
        known = parts[1].astype(parts[0].dtypes[["level", "heating"]].to_dict())
        is_unseen = (known.isna() & parts[1].notna()).any(axis=1)
        scores[1] = np.where(is_unseen, np.nan, own_scores(model, known))
    assert np.isfinite(scores[0]).all() and np.ptp(scores[0]) > 0.05
    return pd.concat(map(pd.DataFrame, parts), ignore_index=True), np.concatenate(scores)


def columns_of(frame):
    """A missing value is None."""
    return {str(name): [None if pd.isna(value) else value for value in frame[name].tolist()] for name in frame}


def by_sql(cursor, name, columns, count):
    cursor.adbc_ingest("asked", pa.table({"id": range(count), **columns}), mode="replace", temporary=True)
    cursor.execute(f"SELECT score FROM predict('{name}', asked) ORDER BY id")
    return np.array([row[0] for row in cursor.fetchall()], float)


def inputs_of(columns, is_named, rows):
    if not is_named:
        return [tensor("features", np.array(list(columns.values()), np.float32).T[rows], "FP32")]
    return [tensor(name, np.array([(value or "").encode() for value in values], object)[rows, None], "BYTES")
            if is_text(values) else tensor(name, np.array(values, np.float32)[rows, None], "FP32")
            for name, values in columns.items()]


@pytest.mark.parametrize(("case", "form"), CHOSEN)
def test_equal_or_refused(cursor, address, tmp_path, case, form):
    model, X = fit(case)
    name, is_named = f"case_{CASES.index(case)}_{form}", isinstance(X, pd.DataFrame)
    given = [model, X.iloc[:, ::-1] if is_named else X] if form == "object" else [
        save_folder(tmp_path / name, model, X, form)]
    options = {"name": name, "address": address, "activate": True, "positive": 2 if case.target == "classes" else None}
    if case.refusal_as(form):
        with pytest.raises(hearth.HearthError, match=rf"\A.*{case.refusal}.*\Z"):
            hearth.push(*given, **options)
        return
    pushed = hearth.push(*given, **options)
    assert pushed.state == "active", pushed
    frame, own = fresh_rows(case, model)
    columns = columns_of(frame.sample(frac=1, axis=1, random_state=SEED) if is_named else frame)
    np.testing.assert_allclose(by_sql(cursor, name, columns, len(own)), own, **CLOSE)
    if case.library == "LightGBM" and form == "bare" and not hasattr(model, "steps"):
        # LightGBM stores spaces as underscores, and the protocol takes exact names.
        columns = {key.replace(" ", "_"): values for key, values in columns.items()}
    scored = np.isfinite(own)
    with triton.InferenceServerClient(address) as client:
        answer = client.infer(name, inputs_of(columns, is_named, scored), client_timeout=CALL_WITHIN_S)
        np.testing.assert_allclose(answer.as_numpy("score").ravel(), own[scored], **CLOSE)
        for row in np.flatnonzero(~scored):
            refused("INVALID_ARGUMENT", client.infer, name, inputs_of(columns, is_named, [row]))


def test_the_command_line_keeps_names_and_categories(cursor, run, tmp_path):
    case = next(each for each in CASES if each.title == "Booster with categories of numbers")
    model, X = fit(case)
    folder = save_folder(tmp_path / "by_command", model, X, "example")
    for words in (("push", folder, "--python", sys.executable), ("approve", folder.name, 1)):
        done = run("model", *words)
        assert done.returncode == 0, done.stderr
    frame, own = fresh_rows(case, model)
    np.testing.assert_allclose(by_sql(cursor, "by_command@1", columns_of(frame.iloc[:, ::-1]), len(own)), own, **CLOSE)


def test_a_model_that_was_not_compared_needs_an_acknowledgement(address, tmp_path):
    frame, risk = people(SEED, 200)
    model = logistic().fit(frame[WHOLE], risk > 0)
    folder = save_folder(tmp_path / "uncompared", model, frame[WHOLE].assign(age=np.nan), "example")
    pushed = hearth.push(folder, address=address, approve=True)
    assert pushed.state == "validated" and "not compared: LogisticRegression fails" in repr(pushed)
    assert hearth.push(folder, address=address, approve=True, accept_not_compared=True).state == "approved"


def test_the_manual_lists_these_cases():
    assert TABLE.search(PAGE.read_text("utf-8"))[0] == table(), "run make test-conversions"
