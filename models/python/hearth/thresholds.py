"""Turns the thresholds of trees into FP32 thresholds on the unscaled input.

The library sees a scaled FP64 value, the cluster an unscaled FP32 one. Only the FP32 value that contains a threshold
is ambiguous. It goes where the FP64 value that it most likely stands for would go."""

from __future__ import annotations

from collections import defaultdict
from enum import Enum
from typing import Any

import numpy as np
import onnx

from .graph import UNSCALED, Feature, Graph

LARGEST = 1e37
BISECTIONS = 48
# The relative error of a feature that earlier steps computed in FP32, and a bound that keeps whole numbers apart.
ROUNDING, ROUNDING_MAX = 4e-7, 0.01


class Rule(Enum):
    """When a library goes left."""

    AT_MOST_FP64 = "LightGBM, histogram gradient boosting"
    AT_MOST_FP32 = "CatBoost, scikit-learn's other trees"
    BELOW_FP32 = "XGBoost"


def unscale(graph: Graph, node: onnx.NodeProto, thresholds: Any, features: list[Feature], rule: Rule) -> None:
    """Sets the thresholds of a tree operator whose branches test `<=` on `graph.unscaled(features)`."""
    lists = {each.name: each for each in node.attribute}
    branches = defaultdict(list)
    for at, (index, mode) in enumerate(zip(lists["nodes_featureids"].ints, lists["nodes_modes"].strings)):
        if mode != b"LEAF":
            branches[index].append(at)
    values = np.clip(np.array(thresholds, np.float64), -LARGEST, LARGEST)
    for index, places in branches.items():
        distinct, back = np.unique(values[places], return_inverse=True)
        moved = _last_left(distinct, features[index], rule)
        if features[index].column is None and rule is not Rule.AT_MOST_FP32:
            # Keeps the training value on a threshold on its side.
            moved = moved + np.minimum(ROUNDING * np.abs(moved), ROUNDING_MAX) * (-1 if rule is Rule.BELOW_FP32 else 1)
        graph.marks[features[index].column] += moved[np.abs(distinct) < LARGEST].tolist()
        values[places] = moved[back]
    lists["nodes_values"].floats[:] = values.tolist()


def unscaled_value(value: float, feature: Feature) -> float:
    """The input that is scaled to exactly `value`; NaN if there is none."""
    meant = _meant(np.array([feature.scale.invert(value)], np.float32), feature)
    return float(meant[0]) if np.float32(_scaled(meant, feature)[0]) == np.float32(value) else np.nan


def _last_left(thresholds: np.ndarray, feature: Feature, rule: Rule) -> np.ndarray:
    """The largest FP32 input that goes left."""
    if rule is not Rule.AT_MOST_FP64:
        thresholds = thresholds.astype(np.float32)
        thresholds = _previous(thresholds) if rule is Rule.BELOW_FP32 else thresholds
        if feature.scale == UNSCALED:
            return thresholds

    def goes_left(values: np.ndarray) -> Any:
        return _scaled(values, feature).astype(thresholds.dtype) <= thresholds

    guess = np.clip(feature.scale.invert(thresholds.astype(np.float64)), -LARGEST, LARGEST)
    reach = 1e-5 * (np.abs(guess) + abs(feature.scale.invert(0.0))) + 1e-37
    low, high = guess - reach, guess + reach
    for _ in range(BISECTIONS):
        middle = (low + high) / 2
        left = goes_left(middle)
        low, high = np.where(left, middle, low), np.where(left, high, middle)
    edge = low.astype(np.float32)
    meant = _meant(edge, feature)
    left = goes_left(meant)
    # These libraries put thresholds on training values, which are then likelier than the shortest decimal.
    if rule is Rule.BELOW_FP32:
        left &= high.astype(np.float32) != edge
    elif rule is Rule.AT_MOST_FP64:
        left |= ~np.isclose(meant, low, rtol=1e-12, atol=0)
    return np.asarray(np.where(left, edge, _previous(edge)))


def _meant(values: np.ndarray, feature: Feature) -> Any:
    """The FP64 values behind FP32 ones: the imputed value, or else the shortest decimal."""
    return np.where(values == np.float32(feature.gap), feature.gap, values.astype(str).astype(np.float64))


def _scaled(values: np.ndarray, feature: Feature) -> Any:
    scaled = feature.scale.apply(values.astype(feature.dtype))
    return scaled if feature.scaled_gap is None else np.where(values == feature.gap, feature.scaled_gap, scaled)


def _previous(values: np.ndarray) -> Any:
    return np.nextafter(values, np.float32(-np.inf))
