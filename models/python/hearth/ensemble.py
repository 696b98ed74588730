"""Boosted trees of any library, written as one ONNX tree operator."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, Optional, Union

import numpy as np

from .errors import HearthError
from .graph import ML, Feature, Graph
from .thresholds import Rule, unscale, unscaled_value

TRANSFORMS = {"Sigmoid": "LOGISTIC", "Softmax": "SOFTMAX"}
REGRESSOR_OUTPUT = "variable"


class Split(NamedTuple):
    """`test` is a threshold, or the category codes that go left."""

    feature: int
    test: Union[float, frozenset[int]]
    missing_left: bool
    left: Tree
    right: Tree


# A leaf maps outputs to what it adds to them.
Tree = Union[Split, dict[int, float]]


class Prediction(NamedTuple):
    """`values` has a column for each class or target. `label` is set where an operator gives it anyway."""

    values: str
    label: Optional[str] = None
    name: str = REGRESSOR_OUTPUT


@dataclass
class Ensemble:
    features: list[Feature]
    trees: list[Tree]
    base: list[float]
    link: str  # The ONNX operator that follows the sum.
    rule: Rule
    # By feature: the values behind the codes that the trees test. An unseen value counts as missing.
    categories: dict[int, list[Any]] = field(default_factory=dict)
    # By feature: a number that counts as missing.
    missing: dict[int, float] = field(default_factory=dict)
    gain: float = 1.0  # Multiplies the leaves before the link.
    output: str = REGRESSOR_OUTPUT

    def margins(self, graph: Graph) -> str:
        return replace(self, link="Identity", gain=1.0).predict(graph, None).values

    def predict(self, graph: Graph, labels: Optional[list[Any]]) -> Prediction:
        if labels is None:
            sums = self._write(graph, "TreeEnsembleRegressor", "target", n_targets=len(self.base))
            return Prediction(sums if self.link == "Identity" else graph.add(self.link, sums), name=self.output)
        if self.link not in TRANSFORMS:
            raise HearthError("the classifier's objective gives no probabilities: fit it with a logistic one")
        if len(self.base) == 2:  # ONNX Runtime's classifier reads only one sum for two classes.
            return self.predict(graph, None)
        named = {"classlabels_strings" if isinstance(labels[0], str) else "classlabels_int64s": labels}
        label = self._write(graph, "TreeEnsembleClassifier", "class", post_transform=TRANSFORMS[self.link], **named)
        graph.proto.node[-1].output.append(f"{label}.probabilities")
        return Prediction(f"{label}.probabilities", label)

    def _write(self, graph: Graph, operator: str, leaf_prefix: str, **attributes: Any) -> str:
        nodes: list[tuple[Any, ...]] = []
        leaves: list[tuple[Any, ...]] = []
        # Each distinct test of categories becomes a further feature: 0 for left, 1 for right.
        tests: dict[tuple[Any, ...], int] = {}
        for tree, root in enumerate(self.trees):
            queue = [root]
            for at, node in enumerate(queue):
                if isinstance(node, dict):
                    nodes.append((tree, at, "LEAF", 0, 0.0, 0, 0, 0))
                    leaves += [(tree, at, output, float(value * self.gain)) for output, value in node.items()]
                    continue
                index, test = node.feature, node.test
                if isinstance(test, frozenset):
                    index, test = tests.setdefault(node[:3], len(self.features) + len(tests)), 0.5
                children = len(queue), len(queue) + 1
                nodes.append((tree, at, "BRANCH_LEQ", index, float(test), int(node.missing_left), *children))
                queue += [node.left, node.right]
        keys = "treeids nodeids modes featureids values missing_value_tracks_true truenodeids falsenodeids"
        attributes.update(zip((f"nodes_{key}" for key in keys.split()), zip(*nodes)))
        attributes.update(zip((f"{leaf_prefix}_{key}" for key in ("treeids", "nodeids", "ids", "weights")),
                              zip(*leaves)))
        by_index = self._inputs(graph, tests)
        places = {index: place for place, index in enumerate(by_index)}
        attributes["nodes_featureids"] = [places[index] for index in attributes["nodes_featureids"]]
        features = list(by_index.values())
        output = graph.add(operator, graph.unscaled(features), domain=ML, base_values=list(map(float, self.base)),
                           **attributes)
        unscale(graph, graph.proto.node[-1], attributes["nodes_values"], features, self.rule)
        return output

    def _inputs(self, graph: Graph, tests: dict[tuple[Any, ...], int]) -> dict[int, Feature]:
        """What the operator reads: the features with categories as codes, then the tests of categories."""
        features = list(self.features)
        for index, feature in enumerate(features):
            if index in self.categories:
                known = self.categories[index]
                [features[index]] = graph.lookup(graph.codes(feature, known), [*range(len(known)), np.nan, np.nan])
            elif feature.is_text:
                raise HearthError(f"column {feature.column} is text, but the trees have no categories for it")
        if self.missing:
            markers = [np.nan] * len(features)
            for index, value in self.missing.items():
                markers[index] = unscaled_value(value, features[index])
                graph.marks[features[index].column].append(markers[index])
            matrix = graph.unscaled(features)
            features = graph.moved(features, graph.add("Where", graph.add("Equal", matrix, markers), np.nan, matrix))
        by_feature = defaultdict(list)
        for test in tests:
            by_feature[test[0]].append(test)
        inputs = dict(enumerate(features))
        for index, own in by_feature.items():
            codes = sorted({code for _, left, _ in own for code in left})
            graph.marks[features[index].column] += codes
            [whole] = graph.features(graph.add("Floor", graph.matrix([features[index]])))
            lefts = np.array([[*(code in left for code in codes), missing, False] for _, left, missing in own], bool)
            inputs.update(zip((tests[test] for test in own), graph.lookup(graph.codes(whole, codes), ~lefts.T)))
        return inputs
