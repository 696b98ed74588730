"""Reads the trees of CatBoost.

CatBoost turns categories, and combinations of them with other splits, into target statistics (CTRs) that it looks up
by hash. It stores no category itself, so they come from the user's rows, which must explain every stored hash."""

from __future__ import annotations

import json
import math
import tempfile
from itertools import groupby
from pathlib import Path
from typing import Any

import numpy as np
from onnx import TensorProto

from .ensemble import Ensemble, Split, Tree
from .errors import HearthError, load
from .frames import select
from .graph import ML, Feature, Graph
from .thresholds import Rule

LINKS = {"Logloss": "Sigmoid", "CrossEntropy": "Sigmoid", "Focal": "Sigmoid", "MultiClass": "Softmax",
         "MultiClassOneVsAll": "Sigmoid", "Poisson": "Exp", "Tweedie": "Exp"}
HASH_FACTOR = np.uint64(0x4906BA494954CB65)
EMPTY_BUCKET = 2**64 - 1
COMBINATIONS_MAX = 5_000_000


def names(model: Any) -> list[str]:
    return list(model.feature_names_)


def categories(model: Any, _: Any) -> dict[int, list[Any]]:
    return {at: [] for at in model.get_cat_feature_indices()}


def read(graph: Graph, model: Any, features: list[Feature], data: Any) -> Ensemble:
    if model.get_text_feature_indices() or model.get_embedding_feature_indices():
        raise HearthError("CatBoost's text_features and embedding_features cannot be converted: fit without them")
    categorical = model.get_cat_feature_indices()
    pool = load("catboost", "catboost", "CatBoost").Pool(data, cat_features=categorical) if categorical else None
    with tempfile.TemporaryDirectory() as folder:
        model.save_model(f"{folder}/model.json", "json", pool=pool)
        dump = json.loads(Path(folder, "model.json").read_bytes())
    splits = _Splits(graph, dump, features, data)
    scale, base = dump["scale_and_bias"]

    def leaf(values: Any) -> Tree:
        return dict(enumerate(np.ravel(values) * scale))

    def nested(node: dict[str, Any]) -> Tree:
        if "value" in node:
            return leaf(node["value"])
        return splits.branch(node["split"], nested(node["left"]), nested(node["right"]))

    def symmetric(tree: dict[str, Any]) -> Tree:
        level = [leaf(values) for values in np.reshape(tree["leaf_values"], (-1, len(base)))]
        for split in tree["splits"] or []:
            level = [splits.branch(split, *pair) for pair in zip(level[::2], level[1::2])]
        return level[0]

    trees = [*map(symmetric, dump.get("oblivious_trees", [])), *map(nested, dump.get("trees", []))]
    loss = model.get_all_params().get("loss_function", "").partition(":")[0]
    link = LINKS.get(loss, "Identity")
    if link == "Exp" and type(model).__name__ == "CatBoost":  # Only CatBoostRegressor's `predict` applies it.
        link = "Identity"
    return Ensemble(splits.features, trees, base, link, Rule.AT_MOST_FP32)


class _Splits:
    """`tests` has the feature, threshold and way of NaN of each split, in CatBoost's numbering."""

    def __init__(self, graph: Graph, dump: dict[str, Any], inputs: list[Feature], data: Any) -> None:
        info = dump["features_info"]
        self.features: list[Feature] = []
        self.tests: list[tuple[int, float, bool]] = []
        self._graph = graph
        self._numbers = [(inputs[each["flat_feature_index"]], each["nan_value_treatment"] != "AsTrue")
                         for each in info.get("float_features", [])]
        for each, (feature, missing_left) in zip(info.get("float_features", []), self._numbers):
            self._add(feature, each["borders"] or [], missing_left)
        # By categorical feature: its name, the tensor of its codes, and the hash of each code.
        self._columns: list[tuple[str, str, np.ndarray]] = []
        hash_of = {each["value"]: each["hash"] for each in info.get("cat_features_hash", [])}
        for each in info.get("categorical_features", []):
            at = each["flat_feature_index"]
            known = list(dict.fromkeys(np.asarray(select(data, at), object)))
            unsigned = [hash_of[value if isinstance(value, str) else str(int(value))] for value in known]
            hashes = np.array([*unsigned, 0, 0], np.uint32).view(np.int32)
            name, codes = inputs[at].column or str(at), graph.codes(inputs[at], known)
            self._columns.append((name, codes, hashes))
            for value in each.get("values") or []:
                if value not in hashes:
                    raise _incomplete(name)
                self._add(graph.lookup(codes, hashes == value)[0], [0.5])
        for identifier, group in groupby(info.get("ctrs", []), lambda each: each["identifier"]):
            ctrs, stored = list(group), dump["ctr_data"][identifier]
            rows = np.array(list(map(int, stored["hash_map"])), np.uint64).reshape(-1, stored["hash_stride"])
            rows = rows[rows[:, 0] != np.uint64(EMPTY_BUCKET)]
            table = np.column_stack([_statistic(ctr, rows[:, 1:], stored["counter_denominator"]) for ctr in ctrs])
            for ctr, feature in zip(ctrs, graph.lookup(self._bucket(ctrs[0]["elements"], rows[:, 0]), table)):
                self._add(feature, ctr["borders"])

    def branch(self, split: dict[str, Any], left: Tree, right: Tree) -> Tree:
        feature, border, missing_left = self.tests[split["split_index"]]
        return Split(feature, border, missing_left, left, right)

    def _add(self, feature: Feature, borders: list[float], missing_left: bool = True) -> None:
        self.tests += [(len(self.features), border, missing_left) for border in borders]
        self.features.append(feature)

    def _bucket(self, elements: list[dict[str, Any]], stored: np.ndarray) -> str:
        """The position of a row's combination among the stored hashes; one past them if it is unseen."""
        graph, parts = self._graph, list(map(self._element, elements))
        columns = " or ".join(name for name, _, _ in parts if name)
        if math.prod(len(values) for _, _, values in parts) > COMBINATIONS_MAX:
            raise HearthError(f"CatBoost combines too many categories of {columns}: fit with max_ctr_complexity=1")
        key, hashes = "", np.zeros(1, np.uint64)
        for _, codes, values in parts:
            key = graph.add("Add", graph.add("Mul", key, len(values)), codes) if key else codes
            hashes = (HASH_FACTOR * (hashes[:, None] + HASH_FACTOR * values.astype(np.uint64))).ravel()
        _, keys, buckets = np.intersect1d(hashes, stored, return_indices=True)
        if len(keys) < len(stored):
            raise _incomplete(columns)
        return graph.add("LabelEncoder", key, domain=ML, keys_int64s=keys.tolist(), values_int64s=buckets.tolist(),
                         default_int64=len(stored))

    def _element(self, element: dict[str, Any]) -> tuple[str, str, np.ndarray]:
        """One part of a combination, in the form of `_columns`."""
        graph = self._graph
        if element["combination_element"] == "float_feature":
            feature, missing_left = self._numbers[element["float_feature_index"]]
            stump = Split(0, element["border"], missing_left, {0: 0.0}, {0: 1.0})
            above = Ensemble([feature], [stump], [0.0], "Identity", Rule.AT_MOST_FP32).margins(graph)
            return "", graph.add("Cast", graph.add("Reshape", above, [-1]), to=TensorProto.INT64), np.arange(2)
        name, codes, hashes = self._columns[element["cat_feature_index"]]
        if "value" in element:
            return "", graph.add("Gather", (hashes == element["value"]).astype(int), codes), np.arange(2)
        return name, codes, hashes


def _statistic(ctr: dict[str, Any], counts: np.ndarray, denominator: int) -> Any:
    """For each bucket, and last for an unseen combination."""
    kind, border = ctr["ctr_type"], ctr["target_border_idx"]
    if kind in ("Counter", "FeatureFreq"):
        hits, totals = counts[:, 0], np.full(len(counts), denominator)
    elif kind in ("Borders", "Buckets"):
        hits, totals = counts[:, border + 1:].sum(1) if kind == "Borders" else counts[:, border], counts.sum(1)
    else:
        raise HearthError(f"CatBoost's CTR type {kind} cannot be converted: fit with the default ones")
    hits, totals = (np.append(each, 0).astype(np.float32) for each in (hits, totals))
    return ((hits + ctr["prior_numerator"]) / (totals + ctr["prior_denomerator"]) + ctr["shift"]) * ctr["scale"]


def _incomplete(column: str) -> HearthError:
    return HearthError(f"CatBoost stores only hashes of the categories of column {column}, and the given rows lack "
                       "some of them: call hearth.push(model, X) with the training rows")
