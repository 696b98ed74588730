"""Reads the trees of XGBoost."""

from __future__ import annotations

import json
from typing import Any, Optional

import numpy as np

from .ensemble import Ensemble, Split, Tree
from .errors import HearthError
from .frames import is_sparse, pandas_categories
from .graph import Feature, Graph
from .table import is_missing
from .thresholds import Rule

LINKS = {"binary:logistic": "Sigmoid", "reg:logistic": "Sigmoid", "multi:softprob": "Softmax",
         "multi:softmax": "Softmax", "count:poisson": "Exp", "reg:gamma": "Exp", "reg:tweedie": "Exp",
         "survival:cox": "Exp", "survival:aft": "Exp"}


def names(model: Any) -> list[str]:
    booster = _booster(model)
    return list(booster.feature_names or (f"f{at}" for at in range(booster.num_features())))


def objective(model: Any) -> str:
    return str(json.loads(_booster(model).save_config())["learner"]["objective"]["name"])


def class_count(booster: Any) -> int:
    learner = json.loads(booster.save_config())["learner"]
    is_classifier = learner["objective"]["name"] in ("binary:logistic", "multi:softprob")
    return max(2, int(learner["learner_model_param"]["num_class"])) if is_classifier else 0


def has_categories(model: Any) -> bool:
    return "c" in (_booster(model).feature_types or []) and bool(_booster(model).feature_names)


def categories(model: Any, data: Any) -> dict[int, list[Any]]:
    """Those that the model stores, or else those of the frame."""
    places = [at for at, kind in enumerate(_booster(model).feature_types or []) if kind == "c"]
    if not places or not (data is None or hasattr(data, "columns")):
        return {}
    boosted = _learner(model)["gradient_booster"]
    stored = boosted.get("gbtree", boosted)["model"].get("cats", {}).get("enc")
    given, found = pandas_categories(data), {}
    for at in places:
        known = (stored and _decode(stored[at], names(model)[at])) or given.get(at)
        if known:
            found[at] = known
        elif stored or _booster(model).feature_names:
            raise HearthError(f"XGBoost did not store the categories of column {names(model)[at]} in full: "
                              "call hearth.push(model, X) with the category dtypes of training")
    return found


def read(_: Graph, model: Any, features: list[Feature], data: Any) -> Ensemble:
    learner, is_estimator = _learner(model), hasattr(model, "get_booster")
    objective, boosted = learner["objective"]["name"], learner["gradient_booster"]
    if boosted["name"] == "gblinear":
        raise HearthError("XGBoost's gblinear cannot be converted: fit trees, or a linear model of scikit-learn")
    if objective == "binary:hinge" or (objective == "multi:softmax" and not is_estimator):
        raise HearthError(f"XGBoost's {objective} gives no probabilities: fit with binary:logistic or multi:softprob")
    forest = boosted.get("gbtree", boosted)["model"]
    weights = boosted.get("weight_drop") or forest.get("weight_drop") or [1.0] * len(forest["trees"])
    trees = [_tree(*each) for each in zip(forest["trees"], forest["tree_info"], weights)]
    # After early stopping, an estimator predicts with the best iteration and a Booster with all.
    if is_estimator and hasattr(model, "best_iteration"):
        trees = trees[:len(trees) // _booster(model).num_boosted_rounds() * (model.best_iteration + 1)]
    link, sizes = LINKS.get(objective, "Identity"), learner["learner_model_param"]
    base = np.resize(json.loads(sizes["base_score"]), max(int(sizes["num_class"]), int(sizes.get("num_target", 1))))
    base = np.log(base / (1 - base)) if link == "Sigmoid" else np.log(base) if link == "Exp" else base
    # What a sparse matrix leaves out is missing, not zero.
    marker = 0.0 if is_sparse(data) else getattr(model, "missing", np.nan)
    missing = {} if is_missing(marker) else dict.fromkeys(range(len(features)), float(marker))
    return Ensemble(features, trees, base.tolist(), link, Rule.BELOW_FP32, categories(model, data), missing)


def _tree(tree: dict[str, Any], output: int, weight: float) -> Tree:
    if int(tree["tree_param"]["size_leaf_vector"]) > 1:
        raise HearthError("XGBoost's multi_output_tree cannot be converted: fit with the default multi_strategy")
    segments = zip(tree["categories_nodes"], tree["categories_segments"], tree["categories_sizes"])
    go_right = {at: frozenset(tree["categories"][start:start + size]) for at, start, size in segments}

    def node(at: int) -> Tree:
        if tree["left_children"][at] < 0:
            return {output: tree["split_conditions"][at] * weight}
        left, right = node(tree["left_children"][at]), node(tree["right_children"][at])
        index, missing_left = tree["split_indices"][at], bool(tree["default_left"][at])
        if at in go_right:
            return Split(index, go_right[at], not missing_left, right, left)
        return Split(index, tree["split_conditions"][at], missing_left, left, right)

    return node(0)


def _decode(stored: dict[str, Any], name: str) -> Optional[list[Any]]:
    values, offsets = stored["values"], stored.get("offsets")
    if offsets is None:
        return list(values)
    # XGBoost 3.2 takes a count of characters for one of bytes, which cuts off text that is not ASCII.
    keys = [bytes(byte % 256 for byte in values[start:end]) for start, end in zip(offsets, offsets[1:])]
    if len(set(keys)) < len(keys):
        raise HearthError(f"XGBoost cut off the categories of column {name}, which are not ASCII, and its own predict "
                          "confuses them: use numbers or an OrdinalEncoder, and fit again")
    return [key.decode() for key in keys] if all(key.isascii() for key in keys) else None


def _learner(model: Any) -> Any:
    return json.loads(_booster(model).save_raw("json"))["learner"]


def _booster(model: Any) -> Any:
    return model.get_booster() if hasattr(model, "get_booster") else model
