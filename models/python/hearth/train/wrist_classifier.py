"""Small networks and boosted trees over the summaries of impacts, averaged, and their place in an ONNX graph."""

from __future__ import annotations

import warnings
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np

from ..errors import load

HIDDEN = 32
NETWORK = {"alpha": 0.2, "batch_size": 512, "learning_rate_init": 0.004, "max_iter": 12}
TREES = {
    "objective": "binary", "num_leaves": 16, "max_bin": 31, "feature_fraction": 0.2, "lambda_l2": 10,
    "extra_trees": True, "num_threads": 1, "force_col_wise": True, "verbose": -1,
}


@dataclass(frozen=True)
class Classifier:
    """`hidden` and `output` are the weights and biases of two dense layers."""

    hidden: tuple[np.ndarray, np.ndarray]
    output: tuple[np.ndarray, np.ndarray]
    booster: Any

    def logits(self, rows: np.ndarray) -> np.ndarray:
        dense = (np.maximum(rows @ self.hidden[0] + self.hidden[1], 0) @ self.output[0] + self.output[1])[:, 0]
        return np.asarray((dense + self.booster.predict(rows, raw_score=True)) / 2 if self.booster else dense)

    def write(self, op: Callable[..., str], rows: str) -> str:
        """The same in a graph."""
        dense = op("Gemm", op("Relu", op("Gemm", rows, *self.hidden)), *self.output)
        if not self.booster:
            return dense
        trees = op("TreeEnsembleRegressor", rows, domain="ai.onnx.ml", n_targets=1, **_attributes(self.booster))
        return op("Mean", dense, trees)


def _attributes(booster: Any) -> dict[str, list[Any]]:
    lists = defaultdict(list)
    for number, tree in enumerate(booster.dump_model()["tree_info"]):
        nodes = [tree["tree_structure"]]
        for at, node in enumerate(nodes):
            is_leaf = "leaf_value" in node
            cells = {
                "nodes_treeids": number,
                "nodes_nodeids": at,
                "nodes_modes": "LEAF" if is_leaf else "BRANCH_LEQ",
                "nodes_featureids": node.get("split_feature", 0),
                "nodes_values": float(node.get("threshold", 0)),
                "nodes_truenodeids": 0 if is_leaf else len(nodes),
                "nodes_falsenodeids": 0 if is_leaf else len(nodes) + 1,
            }
            if is_leaf:
                weight = float(node["leaf_value"])
                cells.update(target_treeids=number, target_nodeids=at, target_ids=0, target_weights=weight)
            else:
                nodes += [node["left_child"], node["right_child"]]
            for name, cell in cells.items():
                lists[name].append(cell)
    return lists


def fit(rows: np.ndarray, labels: np.ndarray, members: int, trees: int = 0) -> Classifier:
    """The mean logit of networks of one hidden layer is again such a network."""
    library = load("sklearn.neural_network", "scikit-learn", "the fall detector")
    rows = rows.astype(np.float64)
    centre, scale = rows.mean(axis=0), np.maximum(rows.std(axis=0), 0.2)
    networks = [library.MLPClassifier((HIDDEN,), random_state=seed, **NETWORK) for seed in range(members)]
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "Stochastic Optimizer")  # The number of epochs is fixed on purpose.
        for network in networks:
            network.fit((rows - centre) / scale, labels)
    # Weight decay leaves subnormal numbers, which processors multiply slowly.
    first = (np.hstack([each.coefs_[0] for each in networks]) / scale[:, None]).round(7)
    second = (np.vstack([each.coefs_[1] for each in networks]) / members).round(7)
    bias = np.concatenate([each.intercepts_[0] for each in networks]) - centre @ first
    booster = None
    if trees:
        lightgbm = load("lightgbm", "lightgbm", "the fall detector")
        # Rounding keeps a split away from a summary's floor, where processors could round differently.
        booster = lightgbm.train(TREES, lightgbm.Dataset(rows.round(3) + 0.0001, labels), trees)
    return Classifier((first, bias), (second, np.mean([each.intercepts_[1] for each in networks], axis=0)), booster)
