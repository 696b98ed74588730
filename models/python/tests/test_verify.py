"""The comparison finds wrong conversions that the user's rows hide, and the signature says what it found."""

from dataclasses import replace

import lightgbm
import numpy as np
import pandas
import pytest
import skl2onnx
import xgboost
from scipy import sparse
from sklearn.compose import make_column_transformer
from sklearn.ensemble import RandomForestClassifier
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder

from hearth import HearthError
from hearth.compare import Runner, compare
from hearth.export import export
from hearth.fitted import as_fitted
from hearth.score import Score
from hearth.table import Table
from hearth.verify import unverified_file, verify

DRAW = np.random.default_rng(2)
X = pandas.DataFrame({"age in years": DRAW.integers(60, 99, 600), "level": DRAW.integers(1, 6, 600)})
CATEGORICAL = X.astype({"level": "category"})
Y = (X["age in years"] > 80) ^ (X["level"] == 2)


def trees(rows):
    return lightgbm.LGBMClassifier(n_estimators=5, verbose=-1, n_jobs=1).fit(rows, Y)


def signature(model, rows, differs=None):
    """`differs` selects the rows for which the library is made to disagree with the conversion."""
    table = as_fitted(model, Table.of(rows))
    exported, score = export(model, table), Score([0, 1], 1)
    if differs:
        exported = replace(exported, answers=lambda rows: model.predict_proba(rows)[:, 1] + 0.2 * differs(rows))
    return verify(exported, table, score, compare(exported, table, score, None, 0.01), 0.01).signature(exported, table)


@pytest.mark.parametrize(("column", "value", "said"), [("level", 5, "category 5"), ("age in years", 0, "zero")])
def test_a_wrong_value_that_the_rows_lack_is_named(column, value, said):
    with pytest.raises(HearthError, match=f"{said}.* in column {column}"):
        signature(trees(CATEGORICAL), CATEGORICAL[X["level"] != 5], lambda rows: rows[column] == value)


def test_a_rare_value_that_is_always_wrong_is_not_averaged_away():
    rare = X.assign(level=[77] * 3 + X["level"].tolist()[3:])
    with pytest.raises(HearthError, match=r"every row with 77\.0 in column level"):
        signature(trees(X), rare, lambda rows: rows["level"] == 77)


def test_gaps_that_differ_are_refused_in_their_column_only():
    assert signature(trees(X), X, lambda rows: rows["level"].isna()).refused == {("missing", "level")}


def test_the_signature_has_names_inputs_and_categories():
    tomllib = pytest.importorskip("tomllib", reason="of Python 3.11")
    columns = make_column_transformer((OneHotEncoder(), ["level"]), remainder="passthrough")
    written = tomllib.loads(signature(make_pipeline(columns, LogisticRegression()).fit(X, Y), X).to_bytes().decode())
    assert written["compared"].startswith("largest difference")
    assert written["column"] == [
        {"name": "age in years", "input": "age_in_years", "type": "number", "missing": "refuse"},
        {"name": "level", "type": "number", "categories": [1, 2, 3, 4, 5], "missing": "refuse", "unseen": "refuse"}]


def test_columns_are_matched_by_name():
    assert list(signature(trees(X), X.iloc[:, ::-1]).types) == list(X)
    assert not signature(trees(X.to_numpy()), X.to_numpy()).is_named
    with pytest.raises(HearthError, match="X lacks level"):
        signature(trees(X), X.rename(columns={"level": "grade"}))


def test_categories_that_fp32_cannot_hold_are_refused():
    rows = X.assign(level=(X["level"] + 310_104_000).astype("category"))
    with pytest.raises(HearthError, match="column level have more digits"):
        signature(trees(rows), rows)


def test_xgboost_takes_the_zeros_of_a_sparse_matrix_as_missing():
    rows = sparse.csr_matrix(X.to_numpy(float) - 2)
    model, table = xgboost.XGBClassifier(n_estimators=5, n_jobs=1).fit(rows, Y), Table.of(rows)
    np.testing.assert_allclose(Runner(export(model, table).onnx).run(table), model.predict_proba(rows), atol=1e-6)


def test_own_trees_that_do_not_define_gaps_refuse_them():
    rows = X.to_numpy(np.float32)
    file = skl2onnx.to_onnx(RandomForestClassifier(2).fit(rows, Y), rows).SerializeToString()
    assert set(unverified_file(file, Table.of(X)).refused) == {("missing", name) for name in X}
