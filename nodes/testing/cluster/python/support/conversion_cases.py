"""The models of test_conversions.py. As a program, writes their table into the manual."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import catboost
import lightgbm
import numpy as np
import pandas as pd
import xgboost
from sklearn import compose, ensemble, impute, linear_model, model_selection, preprocessing, svm
from sklearn.calibration import CalibratedClassifierCV
from sklearn.decomposition import PCA
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.feature_selection import SelectKBest
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, OrdinalEncoder, StandardScaler

PAGE = Path(__file__).resolve().parents[5] / "docs/reference/model-conversion.md"
TABLE = re.compile(r"^\| Library \| Model .*\n(\|.*\n)*", re.M)
# How a model is pushed: with its rows, or as a folder with an example, with only a signature, or with neither.
FORMS = ("object", "example", "signature", "bare")
WHOLE = ["age", "用药", "gait speed", "alone"]
GAPS = [*WHOLE, "weight", "visits"]
CATEGORIES = [*GAPS, "level", "heating"]
TEXTS = ["街道", "floor type"]
MIXED = [*CATEGORIES, *TEXTS]


def people(seed, count, unusual=False):
    """A frame and its risk. `unusual` adds unseen categories, and gaps in columns that had none."""
    draw = np.random.default_rng(seed)

    def pick(values, gaps=0.0, unseen=None):
        column = draw.choice(np.array(values, object), count)
        column[draw.random(count) < gaps + 0.02 * unusual] = np.nan
        if unusual and unseen:
            column[draw.random(count) < 0.04] = unseen
        return column.tolist()

    X = pd.DataFrame({
        "age": pick(range(60, 98)), "用药": pick(range(7)), "gait speed": pick(np.arange(20, 160) / 100),
        "alone": draw.random(count) < 0.4, "weight": pick(draw.normal(62, 9, 5_000), 0.15),
        "visits": pd.array(pick(range(-1, 5), 0.1), "Int64"),
        "level": pd.Categorical(pd.array(pick([1, 2, 3, 5, 8], unseen=4), "Int64").astype(object)),
        "heating": pd.Categorical(pick(["coal", "gas", "heat pump", "none", "wood"], 0.1, "solar")),
        "街道": pick(["东湖", "南山", "西溪", "北塘", "中心"] * 8 + ["新港"], unseen="外地"),
        "floor type": pd.Series(pick(["tile", "wood", 'rug, "loose"'], 0.1, "cork"), dtype=object),
        "comment": [" ".join(draw.choice(["dizzy", "Fell", "fine", "头晕", "walks"], 3)) for _ in range(count)],
    })
    risk = ((X["age"] - 80) / 12 + 1.5 * (X["用药"] == 0) - 2 * X["gait speed"] + X["alone"] + X["weight"].isna()
            + 2 * X["level"].isin([2, 5]) - 1.5 * X["heating"].isin(["gas", "wood"]) + X["heating"].isna()
            + 1.5 * X["街道"].isin(["南山", "新港"]) - X["floor type"].isna() - (X["visits"].astype(float) == -1))
    return X, risk.to_numpy(float) + draw.normal(size=count)


TARGETS = {"binary": lambda risk: (risk > 0).astype(int), "classes": lambda risk: np.digitize(risk, [-1, 1]),
           "words": lambda risk: np.where(risk > 0, "yes", "no"), "amount": lambda risk: np.exp(risk / 4)}


@dataclass(frozen=True)
class Case:
    """`model` is an estimator or a function that fits one. The forms `refused_as` fail with the words `refusal`."""

    library: str
    title: str
    model: object
    columns: list
    target: str = "binary"
    prepare: Callable = lambda X: X
    refusal: str = ""
    refused_as: tuple = FORMS
    in_ci: tuple = ()

    def refusal_as(self, form):
        return self.refusal if form in self.refused_as else ""


def encoded(encoder, model, strategy="median", **options):
    numbers = make_pipeline(impute.SimpleImputer(strategy=strategy, add_indicator=True), StandardScaler())
    columns = compose.make_column_transformer((encoder, ["level", "heating", *TEXTS]), (numbers, GAPS), **options)
    return make_pipeline(columns, model)


def one_hot(**options):
    return OneHotEncoder(**{"handle_unknown": "ignore", **options})


def logistic():
    return linear_model.LogisticRegression(max_iter=500)


def forest():
    return ensemble.RandomForestClassifier(10, max_depth=6, random_state=0)


def lgbm(kind=lightgbm.LGBMClassifier, **options):
    return kind(**{"n_estimators": 20, "verbose": -1, "n_jobs": 1, "min_data_per_group": 10, **options})


def xgb(kind=xgboost.XGBClassifier, **options):
    return kind(n_estimators=20, max_depth=4, n_jobs=1, enable_categorical=True, **options)


CATBOOST = {"iterations": 30, "depth": 4, "verbose": 0, "thread_count": 1, "allow_writing_files": False}


def cat(kind=catboost.CatBoostClassifier, **options):
    return kind(**{**CATBOOST, **options})


def lgb_booster(categorical="auto", **options):
    settings = {"objective": "binary", "verbose": -1, "num_threads": 1, **options}
    return lambda X, y: lightgbm.train(settings, lightgbm.Dataset(X, y, categorical_feature=categorical), 20)


def xgb_booster(**options):
    def fit(X, y):
        train, held = (xgboost.DMatrix(X[at::2], y[at::2], enable_categorical=True) for at in (0, 1))
        return xgboost.train({"nthread": 1, **options}, train, 30, evals=[(held, "held")], early_stopping_rounds=3,
                             verbose_eval=False)
    return fit


def stopped(model, **options):
    return lambda X, y: model.fit(X[:400], y[:400], eval_set=[(X[400:], y[400:])], **options)


def street_as_category(X):
    return X.astype({"街道": "category"})


def with_none(X):
    return X.assign(**{name: X[name].astype(object).where(X[name].notna(), None) for name in TEXTS})


def array(X):
    return X.astype(float).to_numpy()


S, L, G, C = "scikit-learn", "LightGBM", "XGBoost", "CatBoost"
CASES = [
    Case(S, "Scaler, logistic regression, text labels", make_pipeline(StandardScaler(), logistic()), WHOLE, "words"),
    Case(S, "Random forest with gaps", forest(), GAPS, in_ci=("signature",)),
    Case(S, "Random forest on an array, three classes", forest(), GAPS, "classes", array),
    Case(S, "Min-max scaler, selector, gradient boosting", make_pipeline(
        preprocessing.MinMaxScaler(), SelectKBest(k=3), ensemble.GradientBoostingClassifier(n_estimators=20)), WHOLE),
    Case(S, "Robust scaler, PCA, neural network", make_pipeline(
        preprocessing.RobustScaler(), PCA(3), MLPClassifier(8, max_iter=30, random_state=0)), WHOLE),
    Case(S, "Sparse one-hot encoder, imputer", encoded(one_hot(), logistic(), sparse_threshold=1), MIXED,
         in_ci=("object", "bare")),
    Case(S, "Dense one-hot encoder that raises on unseen values",
         encoded(OneHotEncoder(drop="first", sparse_output=False), forest()), MIXED, in_ci=("example",)),
    Case(S, "Infrequent categories, ridge", encoded(one_hot(
        handle_unknown="infrequent_if_exist", min_frequency=40), linear_model.Ridge()), MIXED, "amount"),
    Case(S, "Ordinal encoder", encoded(OrdinalEncoder(handle_unknown="use_encoded_value", unknown_value=-1), forest()),
         MIXED),
    Case(S, "Target encoder", encoded(preprocessing.TargetEncoder(), logistic()), MIXED, "classes"),
    Case(S, "Most frequent value for gaps in text", encoded(make_pipeline(
        impute.SimpleImputer(strategy="most_frequent"), one_hot()), logistic()), MIXED),
    Case(S, "Constant for gaps in text", make_pipeline(
        impute.SimpleImputer(strategy="constant"), one_hot(), logistic()), TEXTS),
    Case(S, "`None` as a category", make_pipeline(one_hot(), logistic()), TEXTS, prepare=with_none),
    Case(S, "TF-IDF beside numbers", make_pipeline(compose.make_column_transformer(
        (TfidfVectorizer(sublinear_tf=True), "comment"), remainder="passthrough"), logistic()), [*WHOLE, "comment"]),
    Case(S, "Sigmoid calibration of a linear SVM", encoded(one_hot(), CalibratedClassifierCV(svm.LinearSVC())), MIXED),
    Case(S, "Isotonic calibration of a pipeline", CalibratedClassifierCV(
        encoded(one_hot(), forest()), method="isotonic", cv=2), MIXED, "classes", in_ci=("object",)),
    Case(S, "Temperature calibration", CalibratedClassifierCV(forest(), method="temperature", cv=2), GAPS),
    Case(S, "Grid search", model_selection.GridSearchCV(
        encoded(one_hot(), logistic()), {"logisticregression__C": [0.1, 1]}, cv=2), MIXED),
    Case(S, "Randomized search", model_selection.RandomizedSearchCV(forest(), {"max_depth": [3, 5]}, n_iter=2), GAPS),
    Case(S, "Histogram boosting with categories", ensemble.HistGradientBoostingClassifier(max_iter=20),
         [*CATEGORIES, "街道"], prepare=street_as_category, in_ci=("object",)),
    Case(S, "Histogram boosting, Poisson", ensemble.HistGradientBoostingRegressor("poisson", max_iter=20), CATEGORIES,
         "amount"),
    Case(S, "Soft voting", ensemble.VotingClassifier([("a", forest()), ("b", xgb())], voting="soft", weights=[1, 2]),
         GAPS),
    Case(S, "Stacking", encoded(one_hot(), ensemble.StackingClassifier([("a", svm.SVC()), ("b", lgbm())], cv=2)),
         MIXED),
    Case(S, "`log1p` of features and target", compose.TransformedTargetRegressor(make_pipeline(
        preprocessing.FunctionTransformer(np.log1p), linear_model.Ridge()), func=np.log1p, inverse_func=np.expm1),
        WHOLE[:3], "amount"),
    Case(S, "A Python function as a step", make_pipeline(preprocessing.FunctionTransformer(np.sinc), logistic()),
         WHOLE[:3], refusal="FunctionTransformer", in_ci=("object",)),
    Case(S, "Splines", make_pipeline(preprocessing.SplineTransformer(), logistic()), WHOLE,
         refusal="SplineTransformer"),
    Case(L, "Categories of numbers and text, gaps", lgbm(), [*CATEGORIES, "街道"], "words", street_as_category,
         in_ci=("object",)),
    Case(L, "Booster with categories of numbers", lgb_booster(), [*GAPS, "level"], in_ci=("example",)),
    Case(L, "Booster with `categorical_feature` on an array", lgb_booster([1, 6]), [*GAPS, "level"], prepare=array),
    Case(L, "`zero_as_missing`", lgb_booster(zero_as_missing=True), GAPS, prepare=array, in_ci=("bare",)),
    Case(L, "Ordered categories of numbers", lgbm(), CATEGORIES, refusal="which columns have the categories",
         prepare=lambda X: X.assign(level=X["level"].cat.as_ordered()), refused_as=FORMS[1:]),
    Case(L, "Early stopping, three classes", stopped(lgbm(early_stopping_round=2, learning_rate=0.5)), CATEGORIES,
         "classes"),
    Case(L, "One versus all", lgb_booster(objective="multiclassova", num_class=3, sigmoid=0.7), CATEGORIES, "classes"),
    Case(L, "Random forest mode", lgbm(boosting_type="rf", subsample=0.7, subsample_freq=1), CATEGORIES),
    *(Case(L, f"`{name}`", lgbm(lightgbm.LGBMRegressor, objective=name), CATEGORIES, "amount")
      for name in ("regression", "quantile", "tweedie")),
    Case(L, "After encoder and scaler", encoded(one_hot(), lgbm(), "mean"), MIXED),
    Case(L, "Calibrated", CalibratedClassifierCV(lgbm(), cv=2), CATEGORIES),
    Case(L, "Linear trees", lgbm(linear_tree=True), WHOLE, refusal="linear_tree"),
    Case(G, "Categories of numbers and text, gaps", xgb(), CATEGORIES, in_ci=("object",)),
    Case(G, "Chinese categories", xgb(), GAPS, refusal="categories of column alone", refused_as=FORMS[1:],
         prepare=lambda X: X.assign(alone=pd.Categorical(np.where(X["alone"], "独居", "同住")))),
    Case(G, "Chinese categories that XGBoost itself confuses", xgb(), [*GAPS, "街道"], prepare=street_as_category,
         refusal="categories of column 街道"),
    Case(G, "After scaler, then imputer", make_pipeline(StandardScaler(), impute.SimpleImputer(), xgb()), GAPS),
    Case(G, "After polynomial features", make_pipeline(preprocessing.PolynomialFeatures(), xgb()), WHOLE),
    Case(G, "Booster with categories, early stopping", xgb_booster(objective="binary:logistic"), CATEGORIES),
    Case(G, "Booster, three classes", xgb_booster(objective="multi:softprob", num_class=3), GAPS, "classes"),
    Case(G, "Early stopping, three classes", stopped(xgb(early_stopping_rounds=2, learning_rate=0.9), verbose=False),
         CATEGORIES, "classes"),
    Case(G, "`missing=-1`, in a pipeline", make_pipeline(xgb(missing=-1)), GAPS),
    Case(G, "DART", xgb(booster="dart", rate_drop=0.3), GAPS),
    *(Case(G, f"`{name}`", xgb(xgboost.XGBRegressor, objective=name), CATEGORIES, "amount")
      for name in ("reg:squarederror", "count:poisson", "reg:gamma")),
    Case(G, "After a sparse encoder and scaler", encoded(one_hot(), xgb(), "mean", sparse_threshold=1), MIXED,
         in_ci=("object",)),
    Case(G, "Linear booster", xgboost.XGBClassifier(booster="gblinear", n_jobs=1), WHOLE, refusal="gblinear"),
    Case(C, "Numbers with gaps", cat(nan_mode="Max"), GAPS[:5], "words", in_ci=("bare",)),
    Case(C, "Early stopping, depthwise, three classes", stopped(
        cat(grow_policy="Depthwise", learning_rate=0.8, early_stopping_rounds=2)), GAPS[:5], "classes"),
    Case(C, "Poisson", cat(catboost.CatBoostRegressor, loss_function="Poisson"), GAPS[:5], "amount"),
    Case(C, "`catboost.train`", lambda X, y: catboost.train(catboost.Pool(X, y), CATBOOST), GAPS[:5], "amount"),
    Case(C, "After encoder and scaler", encoded(one_hot(), cat()), MIXED),
    *(Case(C, title, cat(cat_features=["alone", "level", "街道"], iterations=200),
           [*GAPS[:5], "level", "街道"], target,
           refusal="categories of column", refused_as=FORMS[1:], in_ci=in_ci)
      for title, target, in_ci in [("Categories and their combinations", "binary", ("object", "example")),
                                   ("Categories, three classes", "classes", ())]),
]


def table():
    lines = ["| Library | Model | Object | Folder with example | With signature only | With neither |",
             "|---" * 6 + "|"]
    for case in CASES:
        results = ["**refused**" if case.refusal_as(form) else "equal" for form in FORMS]
        lines.append(f"| {' | '.join([case.library, case.title, *results])} |")
    return "\n".join([*lines, ""])


if __name__ == "__main__":
    PAGE.write_text(TABLE.sub(table(), PAGE.read_text("utf-8")), "utf-8")
