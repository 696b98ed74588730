"""A fitted model as ONNX, and what its own library answers."""

from __future__ import annotations

import warnings
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, Optional

import numpy as np
import onnx

from . import from_xgboost
from .errors import HearthError, converting, load
from .estimators import classes_of, write_outputs
from .fitted import consumers, is_fitted, kind, libraries, parts, reader
from .form import FEATURES
from .form import OPSET as OPSET
from .formula import Formula
from .frames import precisions, text_gap
from .from_skl2onnx import SKL2ONNX as SKL2ONNX
from .from_torch import Module, Shapes
from .graph import Feature, Graph
from .scorecard import Scorecard
from .signature import Column
from .skill import ANOMALY, HAZARD
from .table import Table
from .texts import fix_sublinear_tf

# These rows go through a pipeline to show what each step receives.
SAMPLE_ROWS = 50
MEANINGS = {ANOMALY: "`-score_samples`: from 0 to 1, higher for unusual rows, and no probability",
            HAZARD: "a hazard ratio: higher for those who fail sooner"}


@dataclass(frozen=True)
class Exported:
    """`answers` is what the library says of rows: a value each, or a column a class; None of a file.
    `about` is what the card tells of the model itself, `meaning` what its score is where that is no
    probability."""

    onnx: bytes
    title: str
    answers: Optional[Callable[[Any], np.ndarray]]
    classes: Optional[list[Any]] = None
    about: str = ""
    meaning: str = ""
    linfa: bytes = b""  # If set, the package holds this file instead of the ONNX one.
    is_unsupervised: bool = False  # It labels rows as outliers or clusters, so its numbers have no fixed direction.
    ranks: str = ""  # ANOMALY or HAZARD, if its score only orders the rows.
    columns: dict[str, Column] = field(default_factory=dict)
    tokenizer: bytes = b""  # If set, the file takes the tokens of a text.
    labels: Optional[Callable[[Any], Any]] = None  # The library's `predict`, if the file has the output `label`.
    suspects: str = ""  # Appended to the message if the comparison fails.


def export(model: Any, table: Table, shapes: Optional[Shapes] = None) -> Exported:
    if isinstance(model, (str, Path)):
        return _file(Path(model).read_bytes(), Path(model).name)
    if isinstance(model, onnx.ModelProto):
        return _file(model.SerializeToString(), "the ONNX file")
    if isinstance(model, Scorecard):
        return Exported(model.to_onnx(), "a points scorecard", model.predict_proba, model.classes_,
                        f"```text\n{model}\n```")
    if isinstance(model, Formula):
        return Exported(model.to_onnx(), model.title, model.predict_proba, model.classes_,
                        meaning=model.meaning)
    family = libraries(model)
    title = type(model).__name__
    if "torch" in family:
        return _torch(model, table, title, shapes or {})
    if "sklearn" in family or reader(model):
        return _tabular(model, table)
    raise HearthError(
        f"{title} of {type(model).__module__.partition('.')[0]} is no model that is exported here: give a fitted model "
        "of scikit-learn, LightGBM, XGBoost or CatBoost, a PyTorch module, or the path of an .onnx file"
    )


def _file(content: bytes, title: str) -> Exported:
    """Two columns are two classes where the output is named for probabilities, as the cluster sees it."""
    try:
        model = onnx.load_from_string(content)
    except Exception as error:  # Protobuf has no common class for them.
        raise HearthError(f"{title} is no ONNX file: export the model with torch.onnx.export or skl2onnx") from error
    outputs, nodes = model.graph.output, model.graph.node
    labels = _class_labels(model.graph)
    has_classes = any("probab" in each.name.lower() for each in outputs)
    is_mixture = not labels and any(node.op_type == "ReduceLogSumExp" for node in nodes)
    has_label = model.producer_name == "skl2onnx" and any("label" in each.name for each in outputs)
    return Exported(content, title, None, (labels or [0, 1]) if has_classes else None,
                    is_unsupervised=has_label and (is_mixture or not has_classes))


def _class_labels(graph: onnx.GraphProto) -> list[Any]:
    """The classes in the order of the probabilities; empty if the file does not name them."""
    for weight in graph.initializer:
        if weight.name == "classes":
            return list(onnx.numpy_helper.to_array(weight).ravel().tolist())
    for node in reversed(graph.node):
        for each in node.attribute:
            if each.name.startswith("classlabels_"):
                return [*each.ints, *(label.decode() for label in each.strings)]
    return []


def _tabular(model: Any, table: Table) -> Exported:
    """A model of scikit-learn, LightGBM, XGBoost or CatBoost."""
    last = model.steps[-1][1] if hasattr(model, "steps") else model
    title = type(last).__name__
    if title == "Booster":
        title = "LightGBM" if "lightgbm" in libraries(last) else "XGBoost"
    if not is_fitted(model):
        raise HearthError(f"{title} has learnt nothing yet: call its fit(X, y) first")
    classes = classes_of(model)
    if classes is not None and not hasattr(model, "predict_proba") and not reader(model):
        raise HearthError(
            f"{title} gives no probabilities: fit sklearn.calibration.CalibratedClassifierCV({title}()) and push that"
        )
    ranks = ANOMALY if title == "IsolationForest" else HAZARD if reader(last) is from_xgboost \
        and from_xgboost.objective(last) == "survival:cox" else ""
    if classes is None and not ranks and (hasattr(last, "fit_predict") or not hasattr(last, "predict")):
        raise no_direction(title)
    if table.sequences:
        raise HearthError(f"{title} takes rows and columns, X has sequences: give a PyTorch module or an .onnx file")
    # CatBoost's categories are known only from the rows.
    needs_all = any("catboost" in libraries(part) for part in parts(model))
    sample = table if needs_all else table.take(np.arange(min(len(table), SAMPLE_ROWS)))
    graph = Graph()
    with warnings.catch_warnings(), converting(last):
        warnings.simplefilter("ignore")
        features, columns = _inputs(graph, model, table)
        write_outputs(graph, model, features, sample.source)
    fix_sublinear_tf(graph.proto, model)
    columns = {name: replace(column, categories=sorted(set(graph.categories[name]) - {""}),
                             marks=sorted(set(filter(np.isfinite, graph.marks[name]))))
               for name, column in columns.items()}
    steps = ", ".join(dict.fromkeys(graph.delegated))
    cause = steps and f" (the likely cause is skl2onnx's FP32 conversion of {steps})"
    answers = partial(_anomaly_scores, model) if ranks == ANOMALY else partial(_predict, model, classes is not None)
    labels = partial(_predict, model, False) if classes is not None and hasattr(model, "predict_proba") else None
    return Exported(graph.to_bytes(), title, answers, classes, meaning=MEANINGS.get(ranks, ""), ranks=ranks,
                    columns=columns, labels=labels, suspects=cause)


def _inputs(graph: Graph, model: Any, table: Table) -> tuple[list[Feature], dict[str, Column]]:
    """One matrix, or an input for each column if there are texts or the model picks columns of a frame."""
    texts = set(table.texts)
    inner = [*parts(model), *(model.get_params(deep=True).values() if kind(model) else [])]
    is_split = bool(texts) or (table.is_frame and any(kind(part) == "ColumnTransformer" for part in inner))
    features = [] if is_split else graph.input(FEATURES, len(table.names))
    used = {at: (step, known) for at, step, known in consumers(model, list(range(len(table.names))), table.source)}
    columns = {}
    for at, (name, dtype) in enumerate(zip(table.names, precisions(table.source))):
        features += graph.input(name, 1, name in texts) if is_split else []
        step, known = used.get(at, (None, []))
        words = known if hasattr(step, "analyzer") else []
        gap = "" if words else text_gap(table, name, known) if name in texts else np.nan
        features[at] = replace(features[at], column=name, dtype=dtype, gap=gap)
        columns[name] = Column(features[at].tensor if is_split else None, words=words, gap=gap)
    return features, columns


def _predict(model: Any, is_classifier: bool, rows: Any) -> np.ndarray:
    """Calls the model as its user does."""
    rows = rows.source if isinstance(rows, Table) else rows
    rows = rows.copy() if hasattr(rows, "copy") else rows  # A step with copy=False overwrites its input.
    if is_classifier and hasattr(model, "predict_proba"):
        return np.asarray(model.predict_proba(rows))
    if is_classifier and "catboost" in libraries(model):
        return np.asarray(model.predict(rows, prediction_type="Probability"))
    if "xgboost" in libraries(model) and not hasattr(model, "fit"):
        matrix = load("xgboost", "xgboost", "XGBoost").DMatrix(rows, enable_categorical=True)
        given = np.asarray(model.predict(matrix, validate_features=False))
    else:
        given = np.asarray(model.predict(rows))
    return np.stack([1 - given, given], axis=1) if is_classifier and given.ndim == 1 else given


def _anomaly_scores(model: Any, rows: Any) -> np.ndarray:
    return -np.asarray(model.score_samples(rows.source if isinstance(rows, Table) else rows))


def no_direction(title: str) -> HearthError:
    return HearthError(
        f"{title} is neither a classifier nor a regressor, so nothing says which of its numbers rises with the risk: "
        "export it as ONNX, and name the output in [output] score of the manifest. An outlier detector scores normal "
        "rows highest, so end its graph in a Neg, or push a fitted IsolationForest")


def _torch(model: Any, table: Table, title: str, shapes: Shapes) -> Exported:
    if table.texts:
        raise HearthError(f"{title} takes numbers, X has text in {', '.join(table.texts)}")
    example = table.take(np.arange(min(2, len(table))))
    module = Module.taking(model, example, shapes)
    # A module has no labels: its columns are classes by their numbers.
    wide = module.answers(example).shape[1:]
    classes = list(range(wide[0])) if wide and wide[0] > 1 else None
    return Exported(module.to_onnx(example, "probabilities" if classes else "score"), title, module.answers, classes)
