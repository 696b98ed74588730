"""Reads the trees of scikit-learn's histogram gradient boosting."""

from __future__ import annotations

from typing import Any

import numpy as np

from .ensemble import Ensemble, Split, Tree
from .graph import Feature, Graph
from .table import is_missing
from .thresholds import Rule

LINKS = {"IdentityLink": "Identity", "LogLink": "Exp", "LogitLink": "Sigmoid", "MultinomialLogit": "Softmax"}


def names(model: Any) -> list[str]:
    return list(getattr(model, "feature_names_in_", (f"x{at}" for at in range(model.n_features_in_))))


def categories(model: Any, _: Any) -> dict[int, list[Any]]:
    if getattr(model, "_preprocessor", None) is None:
        return {}
    stored = model._preprocessor.named_transformers_["encoder"].categories_
    return {int(at): [each for each in known if not is_missing(each)]
            for at, known in zip(np.flatnonzero(model.is_categorical_), stored)}


def read(_: Graph, model: Any, features: list[Feature], data: Any) -> Ensemble:
    known = categories(model, data)
    # The model's preprocessor moves the categorical columns to the front.
    order = [*known, *(at for at in range(len(features)) if at not in known)]

    def tree(predictor: Any, output: int, at: int = 0) -> Tree:
        node = predictor.nodes[at]
        if node["is_leaf"]:
            return {output: node["value"]}
        test = node["num_threshold"]
        if node["is_categorical"]:
            bits = np.unpackbits(predictor.raw_left_cat_bitsets[node["bitset_idx"]].view(np.uint8), bitorder="little")
            test = frozenset(np.flatnonzero(bits).tolist())
        return Split(order[node["feature_idx"]], test, bool(node["missing_go_to_left"]),
                     tree(predictor, output, node["left"]), tree(predictor, output, node["right"]))

    trees = [tree(each, output) for iteration in model._predictors for output, each in enumerate(iteration)]
    return Ensemble(features, trees, np.ravel(model._baseline_prediction).tolist(),
                    LINKS[type(model._loss.link).__name__], Rule.AT_MOST_FP64, known)
