"""A fitted model as ONNX, and what its own library answers."""

from __future__ import annotations

import inspect
import io
import warnings
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Optional

import numpy as np
import onnx

from .errors import HearthError, load
from .form import FEATURES, OPSET
from .formula import Formula
from .scorecard import Scorecard
from .table import Table
from .texts import fix_sublinear_tf, vectorizer_options

# skl2onnx 1.20 imports what scikit-learn 1.10 does not have.
SKL2ONNX = "skl2onnx 'scikit-learn<1.10'"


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


def export(model: Any, table: Table) -> Exported:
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
    family = {each.__module__.partition(".")[0] for each in type(model).__mro__}
    title = type(model).__name__
    if "torch" in family:
        return _torch(model, table, title)
    if "sklearn" in family:
        return _sklearn(model, table, title)
    if title == "Booster" and family & {"lightgbm", "xgboost"}:
        return _booster(model, table, "lightgbm" in family)
    raise HearthError(
        f"{title} of {type(model).__module__.partition('.')[0]} is no model that is exported here: give a fitted model "
        "with scikit-learn's interface (XGBClassifier, LGBMClassifier), a PyTorch module, or the path of an .onnx file"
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


def _sklearn(model: Any, table: Table, title: str) -> Exported:
    last = model.steps[-1][1] if hasattr(model, "steps") else model
    title = type(last).__name__
    try:
        load("sklearn.utils.validation", "scikit-learn", title).check_is_fitted(model)
    except load("sklearn.exceptions", "scikit-learn", title).NotFittedError as error:
        raise HearthError(f"{title} has learnt nothing yet: call its fit(X, y) first") from error
    skl2onnx = load("skl2onnx", SKL2ONNX, title)
    types = load("skl2onnx.common.data_types", "skl2onnx", title)
    classes = getattr(model, "classes_", None)
    if classes is not None and not hasattr(model, "predict_proba"):
        raise HearthError(
            f"{title} gives no probabilities: fit sklearn.calibration.CalibratedClassifierCV({title}()) and push that"
        )
    if classes is None and (hasattr(last, "fit_predict") or not hasattr(last, "predict")):
        raise no_direction(title)
    if table.sequences:
        raise HearthError(f"{title} takes rows and columns, X has sequences: give a PyTorch module or an .onnx file")
    parts = [model, *model.get_params(deep=True).values()]
    for part in parts:
        _register(skl2onnx, part)
    if table.texts or (table.is_frame and any(type(part).__name__ == "ColumnTransformer" for part in parts)):
        kinds = [types.StringTensorType if name in table.texts else types.FloatTensorType for name in table.names]
        inputs = [(name, kind([None, 1])) for name, kind in zip(table.names, kinds)]
    else:
        inputs = [(FEATURES, types.FloatTensorType([None, len(table.names)]))]
    options = vectorizer_options(model)
    if classes is not None:
        options[id(model)] = {"zipmap": False}
    names = _forget_names(last)
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            made = skl2onnx.convert_sklearn(model, title, inputs, target_opset=OPSET, options=options or None)
    except Exception as error:  # Each converter has its own errors.
        raise _not_exportable(title, error) from error
    finally:
        if names is not None:
            last.get_booster().feature_names = names
    _keep_gaps(made.graph, model)
    fix_sublinear_tf(made.graph, model)
    answers = model.predict if classes is None else model.predict_proba
    return Exported(made.SerializeToString(), title, answers, None if classes is None else list(classes))


def _booster(model: Any, table: Table, is_lightgbm: bool) -> Exported:
    """What `lightgbm.train` or `xgboost.train` gives."""
    title = "LightGBM" if is_lightgbm else "XGBoost"
    if table.scalars != table.names:
        raise HearthError(f"{title} is exported for columns of numbers only: encode the others, and train again")
    tools = load("onnxmltools", "onnxmltools", title)
    types = load("onnxmltools.convert.common.data_types", "onnxmltools", title)
    inputs = [(FEATURES, types.FloatTensorType([None, len(table.names)]))]
    try:
        if is_lightgbm:
            made = tools.convert_lightgbm(model, initial_types=inputs, zipmap=False)
        else:
            model = model.copy()
            model.feature_names = None
            made = tools.convert_xgboost(model, initial_types=inputs)
    except Exception as error:  # Each converter has its own errors.
        raise _not_exportable(title, error) from error
    is_classifier = len(made.graph.output) > 1

    def answers(rows: Any) -> np.ndarray:
        given = np.asarray((model.predict if is_lightgbm else model.inplace_predict)(Table.of(rows).matrix()))
        return np.stack([1 - given, given], axis=1) if is_classifier and given.ndim == 1 else given

    classes = list(range(answers(table).shape[1])) if is_classifier else None
    return Exported(made.SerializeToString(), title, answers, classes)


def no_direction(title: str) -> HearthError:
    return HearthError(
        f"{title} is neither a classifier nor a regressor, so nothing says which of its numbers rises with the risk: "
        "export it as ONNX, and name the output in [output] score of the manifest")


def _not_exportable(title: str, error: Exception) -> HearthError:
    return HearthError(f"{title} cannot be written as ONNX: {' '.join(str(error).split())[:300]}")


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


def _forget_names(model: Any) -> Any:
    """XGBoost's converter wants features without names; gives them back to whoever puts them back."""
    if type(model).__module__.partition(".")[0] != "xgboost":
        return None
    booster = model.get_booster()
    names, booster.feature_names = booster.feature_names, None
    return names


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


def _torch(model: Any, table: Table, title: str) -> Exported:
    torch = load("torch", "torch", title)
    if table.texts:
        raise HearthError(f"{title} takes numbers, X has text in {', '.join(table.texts)}")
    is_program = title == "ExportedProgram"

    def answers(rows: Any) -> np.ndarray:
        """As in service: without dropout, whatever state the module is in."""
        if is_program:
            return np.asarray(model.module()(torch.from_numpy(Table.of(rows).matrix())).detach().numpy())
        was_training = model.training
        model.eval()
        try:
            with torch.no_grad():
                return np.asarray(model(torch.from_numpy(Table.of(rows).matrix())).cpu().numpy())
        finally:
            model.train(was_training)

    example = table.take(np.arange(min(2, len(table))))
    # A module has no labels: its columns are classes by their numbers.
    wide = answers(example.source).shape[1:]
    classes = list(range(wide[0])) if wide and wide[0] > 1 else None
    output = "probabilities" if classes else "score"
    if is_program:
        load("onnxscript", "onnxscript", "a model of torch.export")
        made = torch.onnx.export(model, input_names=[FEATURES], output_names=[output], dynamo=True, verbose=False)
        return Exported(made.model_proto.SerializeToString(), title, answers, classes)
    older = {"dynamo": False} if "dynamo" in inspect.signature(torch.onnx.export).parameters else {}
    file = io.BytesIO()
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        torch.onnx.export(model, (torch.from_numpy(example.matrix()),), file, input_names=[FEATURES],
                          output_names=[output], dynamic_axes={FEATURES: {0: "rows"}, output: {0: "rows"}}, **older)
    return Exported(file.getvalue(), title, answers, classes)
