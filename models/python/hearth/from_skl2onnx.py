"""Has skl2onnx convert a single step, for all that have no converter here."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np
import onnx

from .ensemble import Prediction
from .errors import load
from .form import FEATURES, OPSET
from .graph import Feature, Graph
from .texts import vectorizer_options
from .thresholds import Rule, unscale

# skl2onnx 1.20 imports what scikit-learn 1.10 does not have.
SKL2ONNX = "skl2onnx 'scikit-learn<1.10'"


def transform(graph: Graph, step: Any, features: list[Feature], data: Any, width: int) -> list[Feature]:
    made, inputs = _convert(step, features, data, vectorizer_options(step))
    graph.delegated.append(type(step).__name__)
    # A clustering gives its label first.
    output = graph.inline(made, list(map(graph.matrix, inputs)))[-1]
    is_text = made.graph.output[-1].type.tensor_type.elem_type == onnx.TensorProto.STRING
    return graph.features(output if is_text else graph.floats(output), width, is_text)


def predict(graph: Graph, model: Any, features: list[Feature], data: Any, raw: bool = False) -> Prediction:
    """`raw` asks for a classifier's decision function."""
    is_classifier = hasattr(model, "classes_")
    options = {"zipmap": False, "raw_scores": True} if raw else {"zipmap": False}
    made, inputs = _convert(model, features, data, {id(model): options} if is_classifier else {})
    graph.delegated.append(type(model).__name__)
    _keep_gaps(made.graph, model)
    readers = [node for node in made.graph.node if FEATURES in node.input]
    only_trees = bool(readers) and all(map(_is_plain_forest, readers))
    for node in readers if only_trees else []:
        [thresholds] = [list(each.floats) for each in node.attribute if each.name == "nodes_values"]
        unscale(graph, node, thresholds, features, Rule.AT_MOST_FP32)
    name, rank = made.graph.output[0].name, len(made.graph.output[0].type.tensor_type.shape.dim)
    outputs = graph.inline(made, list(map(graph.unscaled if only_trees else graph.matrix, inputs)))
    if is_classifier:
        return Prediction(outputs[1], outputs[0] if rank == 1 else None)
    return Prediction(outputs[0], name=name)


def _is_plain_forest(node: onnx.NodeProto) -> bool:
    modes = {mode for each in node.attribute if each.name == "nodes_modes" for mode in each.strings}
    return bool(modes) and modes <= {b"LEAF", b"BRANCH_LEQ"}


def _convert(step: Any, features: list[Feature], data: Any, options: Any) -> tuple[Any, list[list[Feature]]]:
    """The step as a model, and the features that each of its inputs takes."""
    title = type(step).__name__
    skl2onnx = load("skl2onnx", SKL2ONNX, title)
    types = load("skl2onnx.common.data_types", "skl2onnx", title)
    parts = [step, *step.get_params(deep=True).values()]
    for part in parts:
        _register(skl2onnx, part)
    inputs = {FEATURES: features}
    selects = hasattr(data, "columns") and any(type(part).__name__ == "ColumnTransformer" for part in parts)
    if selects or any(each.is_text for each in features):
        inputs = {str(name): [each] for name, each in zip(getattr(data, "columns", range(len(features))), features)}
    typed = [(name, (types.StringTensorType if own[0].is_text else types.FloatTensorType)([None, len(own)]))
             for name, own in inputs.items()]
    try:
        made = skl2onnx.convert_sklearn(step, title, typed, target_opset=OPSET, options=options or None)
    except skl2onnx.common.exceptions.MissingShapeCalculator as error:
        raise ValueError("skl2onnx has no converter for it or a part of it; replace it, or register one") from error
    return made, list(inputs.values())


def _register(skl2onnx: Any, part: Any) -> None:
    """Tells skl2onnx how models of other libraries are written."""
    library, name = type(part).__module__.partition(".")[0], type(part).__name__
    known = {
        "xgboost": ("xgboost.operator_converters.XGBoost", "convert_xgboost", "XGBoost"),
        "lightgbm": ("lightgbm.operator_converters.LightGbm", "convert_lightgbm", "LightGbm"),
    }
    if library not in known or not hasattr(part, "get_params"):
        return
    module, function, prefix = known[library]
    convert = getattr(load(f"onnxmltools.convert.{module}", "onnxmltools", name), function)
    shapes = load("skl2onnx.common.shape_calculator", "skl2onnx", name)
    is_classifier = hasattr(part, "predict_proba")
    shape = shapes.calculate_linear_classifier_output_shapes if is_classifier else (
        shapes.calculate_linear_regressor_output_shapes)
    options = {"zipmap": [True, False, "columns"], "nocl": [True, False]} if is_classifier else {"split": None}
    skl2onnx.update_registered_converter(type(part), prefix + name, shape, convert, options=options)


def _keep_gaps(graph: onnx.GraphProto, model: Any) -> None:
    """A tree learns which way a missing value goes at each branch; skl2onnx leaves it out."""
    ways = {}
    for trees in _forests(model):
        features = np.concatenate([np.maximum(tree.feature, 0) for tree in trees])
        ways[tuple(features.tolist())] = np.concatenate([tree.missing_go_to_left for tree in trees])
    for node in graph.node:
        lists = {each.name: each.ints for each in node.attribute}
        known = ways.get(tuple(lists.get("nodes_featureids", [])))
        if known is not None and "nodes_missing_value_tracks_true" in lists:
            lists["nodes_missing_value_tracks_true"][:] = known.astype(int).tolist()


def _forests(model: Any) -> Iterator[list[Any]]:
    """The trees of each forest within a model; only those of scikit-learn from 1.3 on know their ways."""
    # A forest is a sequence itself, so that numpy would take a list of forests apart.
    parts = getattr(model, "estimators_", [])
    inner = [*(parts.ravel() if isinstance(parts, np.ndarray) else parts)]
    inner += getattr(model, "calibrated_classifiers_", [])
    trees = [each.tree_ for each in [model, *inner] if hasattr(getattr(each, "tree_", None), "missing_go_to_left")]
    if trees:
        yield trees
        return
    inner += [step for _, step in getattr(model, "steps", [])]
    for each in [*inner, getattr(model, "estimator", None)]:
        if each is not None:
            yield from _forests(each)
