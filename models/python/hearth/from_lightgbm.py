"""Reads the trees of LightGBM."""

from __future__ import annotations

import re
from typing import Any

from .ensemble import Ensemble, Split, Tree
from .errors import HearthError
from .frames import pandas_categories
from .graph import Feature, Graph
from .table import Table
from .thresholds import Rule

LINKS = {"binary": "Sigmoid", "multiclass": "Softmax", "multiclassova": "Sigmoid", "cross_entropy": "Sigmoid",
         "cross_entropy_lambda": "Softplus", "poisson": "Exp", "gamma": "Exp", "tweedie": "Exp"}


def names(model: Any) -> list[str]:
    return list(_booster(model).feature_name())


def class_count(booster: Any) -> int:
    dump = booster.dump_model(num_iteration=1)
    return max(2, int(dump["num_class"])) if dump.get("objective", "").startswith(("binary", "multiclass")) else 0


def has_categories(model: Any) -> bool:
    return bool(_booster(model).pandas_categorical)


def categories(model: Any, data: Any) -> dict[int, list[Any]]:
    """LightGBM stores the categories of a frame, but not which columns they belong to."""
    booster = _booster(model)
    stored = booster.pandas_categorical
    if not stored or not (data is None or hasattr(data, "columns")):
        return {}
    places = set(pandas_categories(data))
    if len(places) != len(stored):
        stated = re.findall(r"^\[categorical_feature: ([\d,]+)\]", booster.model_to_string(num_iteration=1), re.M)
        places = {int(place) for line in stated for place in line.split(",")}
        if data is not None:
            table = Table.of(data)
            places.update(map(table.names.index, table.texts))
    if len(places) != len(stored):
        raise HearthError(f"LightGBM does not record which columns have the categories {str(stored)[:100]}: "
                          "call hearth.push(model, X) with the category dtypes of training")
    return dict(zip(sorted(places), stored))


def read(_: Graph, model: Any, features: list[Feature], data: Any) -> Ensemble:
    dump = _booster(model).dump_model()  # Up to the best iteration, like `predict`.
    objective, *words = dump.get("objective", "custom").split()
    options = dict(word.partition(":")[::2] for word in words)
    if "sqrt" in options:
        raise HearthError("LightGBM's reg_sqrt cannot be converted: fit without it")
    outputs, missing = dump["num_tree_per_iteration"], {}

    def tree(node: dict[str, Any], output: int) -> Tree:
        if node.get("leaf_features"):
            raise HearthError("LightGBM's linear_tree cannot be converted: fit without it")
        if "leaf_value" in node:
            return {output: node["leaf_value"]}
        index, test, missing_left = node["split_feature"], node["threshold"], node["default_left"]
        if node["decision_type"] == "==":
            test, missing_left = frozenset(map(int, str(test).split("||"))), False
        elif node["missing_type"] == "None":  # NaN is read as zero.
            missing_left = test >= 0
        elif node["missing_type"] == "Zero":
            missing[index] = 0.0
        return Split(index, test, missing_left, tree(node["left_child"], output), tree(node["right_child"], output))

    trees = [tree(each["tree_structure"], at % outputs) for at, each in enumerate(dump["tree_info"])]
    gain = float(options.get("sigmoid", 1)) * (outputs / len(trees) if dump["average_output"] else 1)
    return Ensemble(features, trees, [0.0] * outputs, LINKS.get(objective, "Identity"), Rule.AT_MOST_FP64,
                    categories(model, data), missing, gain)


def _booster(model: Any) -> Any:
    return getattr(model, "booster_", model)
