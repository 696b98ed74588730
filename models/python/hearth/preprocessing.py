"""Converts the transformers of a scikit-learn pipeline. `data` is always a sample of what the step receives."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from . import from_skl2onnx
from .errors import HearthError, converting
from .fitted import ENCODERS, branches, is_passthrough, kind, unwrapped
from .frames import is_sparse, precisions, select
from .graph import ML, UNSCALED, Feature, Graph, Scale
from .table import is_missing, unseen_value

FUNCTIONS = {np.log: "Log", np.exp: "Exp", np.sqrt: "Sqrt", np.abs: "Abs", np.tanh: "Tanh"}


def transform(graph: Graph, step: Any, features: list[Feature], data: Any) -> tuple[list[Feature], Any]:
    """The features and the sample after the step."""
    step = unwrapped(step)
    if is_passthrough(step):
        return features, data
    if hasattr(step, "steps"):
        for _, part in step.steps:
            features, data = transform(graph, part, features, data)
        return features, data
    with converting(step):
        result = step.transform(data.copy() if hasattr(data, "copy") else data)
        result = result.tocsr() if is_sparse(result) else result
        features = _convert(graph, step, features, data, result)
        if len(features) != len(precisions(result)):
            raise ValueError(f"it gives {len(precisions(result))} columns, and its conversion {len(features)}")
    return features, result


def apply_function(graph: Graph, function: Any, tensor: str) -> str:
    if function is np.log1p:
        return graph.add("Log", graph.add("Add", tensor, 1.0))
    if function is np.expm1:
        return graph.add("Sub", graph.add("Exp", tensor), 1.0)
    if function not in FUNCTIONS:
        raise ValueError(f"{getattr(function, '__name__', function)} is Python code; compute it outside the model")
    return graph.add(FUNCTIONS[function], tensor)


def _convert(graph: Graph, step: Any, features: list[Feature], data: Any, result: Any) -> list[Feature]:
    name = kind(step)
    if name in ("ColumnTransformer", "FeatureUnion"):
        return _side_by_side(graph, step, features, data)
    if name in ENCODERS:
        return [each for at, feature in enumerate(features) for each in _encode(graph, step, at, feature)]
    if name == "SimpleImputer":
        return _impute(graph, step, features if is_missing(step.missing_values) else graph.scaled(features))
    if name == "MissingIndicator":
        return _indicate(graph, step, features)
    if name in ("StandardScaler", "RobustScaler", "MinMaxScaler", "MaxAbsScaler") and not getattr(step, "clip", False):
        scaled = [replace(feature, scale=_scale(step, at), dtype=dtype)
                  for at, (feature, dtype) in enumerate(zip(graph.scaled(features), precisions(result)))]
        for each in scaled:
            graph.marks[each.column] += [each.scale.invert(value) for value in (-1.0, 0.0, 0.5, 1.0)]
        return scaled
    if name == "FunctionTransformer":
        return graph.features(apply_function(graph, step.func, graph.matrix(features)), len(features))
    if name and hasattr(step, "get_support"):
        return [features[at] for at in step.get_support(indices=True)]
    return from_skl2onnx.transform(graph, step, features, data, len(precisions(result)))


def _side_by_side(graph: Graph, model: Any, features: list[Feature], data: Any) -> list[Feature]:
    if kind(model) == "FeatureUnion":
        inputs = [(name, step, features, data) for name, step in model.transformer_list if step != "drop"]
    else:
        inputs = [(name, step, [features[at] for at in np.ravel(places)], select(data, places))
                  for name, step, places in branches(model, data)]
    joined = []
    for name, step, chosen, sample in inputs:
        made, _ = transform(graph, step, chosen, sample)
        weight = (model.transformer_weights or {}).get(name)
        if weight is not None:
            made = graph.features(graph.add("Mul", graph.matrix(made), float(weight)), len(made))
        joined += made
    return joined


def _scale(scaler: Any, at: int) -> Scale:
    factor = 1.0 if scaler.scale_ is None else float(scaler.scale_[at])
    if kind(scaler) == "MinMaxScaler":
        return Scale(multiply=factor, add=float(scaler.min_[at]))
    centres = scaler.mean_ if getattr(scaler, "with_mean", False) else getattr(scaler, "center_", None)
    return Scale(0.0 if centres is None else float(centres[at]), factor)


def _encode(graph: Graph, encoder: Any, at: int, feature: Feature) -> list[Feature]:
    """Tabulates the encoder's own answers, which covers dropped, infrequent, missing and unseen categories."""
    def encoded(values: list[Any]) -> np.ndarray:
        rows = np.array([[each[0] for each in encoder.categories_]] * len(values), object)
        rows[:, at] = values
        if all(each.dtype.kind in "biuf" for each in encoder.categories_):
            rows = rows.astype(np.result_type(*encoder.categories_, np.float32))
        result = encoder.transform(rows)
        widths = getattr(encoder, "_n_features_outs", [result.shape[1] // rows.shape[1]] * rows.shape[1])
        own = select(result, slice(sum(widths[:at]), sum(widths[:at + 1])))
        return np.asarray(own.astype(np.float32).toarray() if is_sparse(own) else own, np.float32)

    known = [each for each in encoder.categories_[at].tolist() if not is_missing(each)]
    gaps = [each for each in encoder.categories_[at] if is_missing(each)]
    if len(gaps) > 1:
        raise HearthError(f"{kind(encoder)} learnt None and NaN as two categories of column {feature.column}, but the "
                          "cluster has one missing value: use one of them, and fit again")
    parts = [encoded([*known, *gaps])[:len(known)]]
    gap = feature.gap if feature.is_text and is_missing(feature.gap) else [*gaps, np.nan][0]
    for value in (gap, unseen_value(known, feature.is_text)):
        try:
            parts.append(encoded([value]))
        except (ValueError, TypeError):  # The comparison meets the same error, and the signature refuses the value.
            parts.append(np.zeros((1, parts[0].shape[1]), np.float32))
    table, codes = np.concatenate(parts), graph.codes(feature, known)
    width = table.shape[1]
    if kind(encoder) != "OneHotEncoder":
        return graph.lookup(codes, table)
    if not width:
        return []
    hot = graph.add("Gather", np.where(table.any(axis=1), table.argmax(axis=1), -1)[:, None], codes)
    return graph.features(graph.floats(graph.add("Equal", hot, np.arange(width))), width)


def _impute(graph: Graph, imputer: Any, features: list[Feature]) -> list[Feature]:
    marker, fills = imputer.missing_values, imputer.statistics_.tolist()
    filled = {at: feature for at, feature in enumerate(features) if fills[at] is None or not is_missing(fills[at])}
    numbers = [at for at in filled if not features[at].is_text]
    if numbers:
        chosen, number = [features[at] for at in numbers], np.nan if is_missing(marker) else float(marker)
        tensor = graph.add("Imputer", graph.unscaled(chosen), domain=ML, replaced_value_float=number,
                           imputed_value_floats=[_unscaled_fill(features[at], fills[at]) for at in numbers])
        filled.update(zip(numbers, graph.moved(chosen, tensor)))
    for at, feature in filled.items():
        if feature.is_text and not is_missing(marker) and marker != "":
            raise ValueError(f"missing_values={marker!r} in text column {feature.column}; replace it with NaN")
        if not feature.is_text and not is_missing(marker):
            graph.marks[feature.column].append(float(marker))
        if feature.scale != UNSCALED:
            filled[at] = replace(feature, gap=_unscaled_fill(feature, fills[at]), scaled_gap=fills[at])
        elif not feature.is_text or _is_marker(feature.gap, marker):
            filled[at] = replace(feature, gap=fills[at])
    return [*filled.values(), *(_indicate(graph, imputer.indicator_, features) if imputer.add_indicator else [])]


def _unscaled_fill(feature: Feature, fill: float) -> float:
    """The mean of a centred column is almost zero, and LightGBM tells that from zero. If real inputs can equal the
    mean, the fill becomes the next FP32 value."""
    value = float(feature.scale.invert(float(fill)))
    if 0 < abs(fill) < 1e-12 and np.isclose(value, float(f"{value:.5g}"), rtol=1e-12, atol=0):
        return float(np.nextafter(np.float32(value), np.float32(np.sign(fill) * np.inf)))
    return value


def _indicate(graph: Graph, indicator: Any, features: list[Feature]) -> list[Feature]:
    marker, flags = indicator.missing_values, []
    for feature in (features[at] for at in indicator.features_):
        if feature.is_text:
            flags += graph.lookup(graph.codes(replace(feature, gap=None), []), [_is_marker(feature.gap, marker), False])
        else:
            values = graph.matrix([feature])
            flag = graph.add("IsNaN", values) if is_missing(marker) else graph.add("Equal", values, float(marker))
            flags += graph.features(graph.floats(flag))
    return flags


def _is_marker(gap: Any, marker: Any) -> bool:
    """pandas.NA matches every missing value; None, NaN and "" match only themselves."""
    return is_missing(gap) if type(marker).__name__ == "NAType" else str(gap) == str(marker)
