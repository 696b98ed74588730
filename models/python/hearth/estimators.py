"""Converts classifiers and regressors, and the pipelines, calibrators and committees around them."""

from __future__ import annotations

from typing import Any, Optional

import numpy as np
from onnx import TensorProto

from . import from_skl2onnx
from .ensemble import Ensemble, Prediction
from .errors import converting
from .fitted import THRESHOLDS, kind, members, reader, unwrapped
from .graph import Feature, Graph
from .preprocessing import apply_function, transform

# A score that equals its threshold, as the votes of a forest do, must still reach it in FP32.
ROUNDING = 1e-6


def classes_of(model: Any) -> Optional[list[Any]]:
    """None for a regressor."""
    if hasattr(reader(model), "class_count") and not hasattr(model, "fit"):
        return list(range(reader(model).class_count(model))) or None
    classes = getattr(model, "classes_", None)
    return None if classes is None else list(classes) or None


def write_outputs(graph: Graph, model: Any, features: list[Feature], data: Any) -> None:
    """`label` and `probabilities` of a classifier, or `variable` of a regressor."""
    labels = _labels(model)
    model, features, data = _last_step(graph, model, features, data, THRESHOLDS)
    values, label, name = _predict(graph, model, features, data)
    if labels is None:
        graph.output(values, name, TensorProto.FLOAT, [None, 1])
        return
    if kind(model) in THRESHOLDS:
        label = graph.add("Gather", labels, _chosen_class(graph, model, values, features, data))
    label = label or graph.add("Gather", labels, graph.add("ArgMax", values, axis=1, keepdims=0))
    graph.output(label, "label", TensorProto.STRING if isinstance(labels[0], str) else TensorProto.INT64, [None])
    graph.output(values, "probabilities", TensorProto.FLOAT, [None, len(labels)])


def _labels(model: Any) -> Optional[list[Any]]:
    classes = classes_of(model)
    return classes and [str(each) if isinstance(each, str) else int(each) for each in classes]


def _last_step(graph: Graph, model: Any, features: list[Feature], data: Any,
               until: tuple[str, ...] = ()) -> tuple[Any, list[Feature], Any]:
    model = unwrapped(model, until)
    if not hasattr(model, "steps"):
        return model, features, data
    for _, step in model.steps[:-1]:
        features, data = transform(graph, step, features, data)
    return _last_step(graph, model.steps[-1][1], features, data, until)


def _threshold(model: Any) -> tuple[Any, Any]:
    """The threshold of scikit-learn's classifier, and the class that it is about if it names one."""
    if kind(model) == "TunedThresholdClassifierCV":
        return model.best_threshold_, model._curve_scorer._get_pos_label()
    return model.threshold, model.pos_label


def named_positive(model: Any) -> Any:
    """The class that a model itself calls positive, or None."""
    model = unwrapped(model, THRESHOLDS)
    if isinstance(getattr(model, "steps", None), list):
        return named_positive(model.steps[-1][1])
    positive = _threshold(model)[1] if kind(model) in THRESHOLDS else None
    return positive if positive in (classes_of(model) or []) else None


def _chosen_class(graph: Graph, model: Any, probabilities: str, features: list[Feature], data: Any) -> str:
    """INT64 [rows]: the position of the class that a threshold of scikit-learn chooses."""
    is_margin = model.response_method == "decision_function"
    threshold, positive = _threshold(model)
    threshold = (0.0 if is_margin else 0.5) if isinstance(threshold, str) else float(threshold)
    is_second = positive is None or positive == model.classes_[1]
    if is_margin:
        margins = graph.matrix(_response(graph, unwrapped(model), "decision_function", features, data))
        scores = graph.add("Reshape", margins if is_second else graph.add("Neg", margins), [-1])
    else:
        scores = graph.add("Gather", probabilities, int(is_second), axis=1)
    is_positive = graph.add("GreaterOrEqual", scores, threshold - ROUNDING * abs(threshold))
    return graph.add("Where", is_positive, int(is_second), int(not is_second))


def _predict(graph: Graph, model: Any, features: list[Feature], data: Any) -> Prediction:
    model, features, data = _last_step(graph, model, features, data)
    name = kind(model)
    with converting(model):
        if reader(model):
            trees: Ensemble = reader(model).read(graph, model, features, data)
            return trees.predict(graph, _labels(model))
        if name == "CalibratedClassifierCV":
            folds = [_calibrated(graph, each, features, data) for each in model.calibrated_classifiers_]
            return Prediction(graph.add("Mean", *folds))
        if name.startswith("Voting"):
            votes = [_predict(graph, each, features, data).values for each in members(model)]
            weights = model._weights_not_none or [1] * len(votes)
            weighted = [graph.add("Mul", vote, weight / sum(weights)) for vote, weight in zip(votes, weights)]
            return Prediction(graph.add("Sum", *weighted))
        if name.startswith("Stacking"):
            stacked = [feature for each, method in zip(members(model), model.stack_method_)
                       for feature in _response(graph, each, method, features, data)]
            stacked += features if model.passthrough else []
            return Prediction(_predict(graph, model.final_estimator_, stacked, model.transform(data)).values)
        if name == "TransformedTargetRegressor" and model.inverse_func:
            values = _predict(graph, model.regressor_, features, data).values
            return Prediction(apply_function(graph, model.inverse_func, values))
        return from_skl2onnx.predict(graph, model, features, data)


def _response(graph: Graph, model: Any, method: str, features: list[Feature], data: Any) -> list[Feature]:
    """What a calibrator or a stack reads of a model: of two classes, only the second one's column."""
    classes = len(classes_of(model) or [None])
    width = 1 if classes == 2 else classes
    if method != "decision_function":
        values = _predict(graph, model, features, data).values
        if method == "predict" and classes > 1:
            return graph.features(graph.floats(graph.add("ArgMax", values, axis=1)))
        return graph.features(values, classes)[-width:]
    model, features, data = _last_step(graph, model, features, data)
    with converting(model):
        if reader(model):
            return graph.features(reader(model).read(graph, model, features, data).margins(graph), width)
        if any(each.__name__ == "LinearClassifierMixin" for each in type(model).__mro__):
            products = graph.add("MatMul", graph.matrix(features), np.atleast_2d(model.coef_).T)
            return graph.features(graph.add("Add", products, model.intercept_), width)
        margins = from_skl2onnx.predict(graph, model, features, data, raw=True).values
        return graph.features(margins, classes)[-width:]


def _calibrated(graph: Graph, fold: Any, features: list[Feature], data: Any) -> str:
    method = "decision_function" if hasattr(fold.estimator, "decision_function") else "predict_proba"
    response = _response(graph, fold.estimator, method, features, data)
    if fold.method == "temperature":
        logits = graph.matrix(response)
        if len(response) == 1:
            logits = graph.add("Concat", graph.add("Sub", float(method == "predict_proba"), logits), logits, axis=1)
        if method == "predict_proba":
            logits = graph.add("Log", graph.add("Add", graph.add("Relu", logits), 1e-12))
        return graph.add("Softmax", graph.add("Mul", logits, float(fold.calibrators[0].beta_)))
    columns = [_curve(graph, each, graph.matrix([feature])) for each, feature in zip(fold.calibrators, response)]
    if len(columns) == 1:
        return graph.add("Concat", graph.add("Sub", 1.0, columns[0]), columns[0], axis=1)
    # The summand makes a row of zeros uniform.
    shares = graph.add("Add", graph.add("Concat", *columns, axis=1), 1e-30)
    return graph.add("Div", shares, graph.add("ReduceSum", shares, [1]))


def _curve(graph: Graph, calibrator: Any, values: str) -> str:
    if hasattr(calibrator, "a_"):
        return graph.add("Sigmoid", graph.add("Sub", graph.add("Mul", values, -calibrator.a_), calibrator.b_))
    # Isotonic: each segment adds its rise in proportion to how much of it lies below the value.
    x, y = calibrator.X_thresholds_, calibrator.y_thresholds_
    passed = graph.add("Clip", graph.add("Div", graph.add("Sub", values, x), np.append(np.diff(x), 1.0)), 0.0, 1.0)
    rises = graph.add("ReduceSum", graph.add("Mul", passed, np.append(np.diff(y), 0.0)), [1])
    return graph.add("Min", graph.add("Add", rises, y[0]), 1.0)
