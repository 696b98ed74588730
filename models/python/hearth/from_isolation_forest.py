"""Reads scikit-learn's IsolationForest as its anomaly score, which is `-score_samples(X)`.

Liu, Ting and Zhou, ICDM 2008: the score is 2 to the power of minus the mean depth of a row, in units of the depth that
is usual for the number of rows in a tree."""

from __future__ import annotations

from typing import Any

import numpy as np

from . import from_histogram
from .ensemble import Ensemble, Split, Tree
from .graph import Feature, Graph
from .thresholds import Rule

OUTPUT = "anomaly_score"
names = from_histogram.names


def categories(*_: Any) -> dict[int, list[Any]]:
    return {}


def read(_: Graph, model: Any, features: list[Feature], __: Any) -> Ensemble:
    def tree(nodes: Any, columns: Any, at: int = 0, depth: int = 0) -> Tree:
        left, right = nodes.children_left[at], nodes.children_right[at]
        if left < 0:
            return {0: depth + _usual_depth(nodes.n_node_samples[at])}
        missing_left = hasattr(nodes, "missing_go_to_left") and bool(nodes.missing_go_to_left[at])
        return Split(int(columns[nodes.feature[at]]), float(nodes.threshold[at]), missing_left,
                     tree(nodes, columns, left, depth + 1), tree(nodes, columns, right, depth + 1))

    # A tree that may use all features reads them in their own order.
    trees = [tree(each.tree_, range(len(features)) if len(own) == len(features) else own)
             for each, own in zip(model.estimators_, model.estimators_features_)]
    gain = -np.log(2) / (len(trees) * (_usual_depth(model.max_samples_) or 1))
    return Ensemble(features, trees, [0.0], "Exp", Rule.AT_MOST_FP32, gain=gain, output=OUTPUT)


def _usual_depth(rows: int) -> float:
    """The mean length of an unsuccessful search in a binary tree of so many rows."""
    return float(rows - 1 if rows <= 2 else 2 * (np.log(rows - 1) + np.euler_gamma) - 2 * (rows - 1) / rows)
