"""Scores the rows of `trees.py` with YDF and lleaves on one thread, and prints a line of JSON for each.

usage: tree_rivals.py FOLDER CALLS
"""

import json
import sys
import timeit
from collections.abc import Callable
from pathlib import Path
from typing import Any

import lleaves
import numpy as np
import ydf


def report(name: str, score: Callable[[], np.ndarray], calls: int) -> None:
    scores = score().tolist()
    print(json.dumps({"name": name, "scores": scores, "seconds": timeit.repeat(score, number=1, repeat=calls)}))


def ydf_node(node: dict[str, Any], attributes: list[int]) -> Any:
    """LightGBM goes left if `value <= threshold`. YDF's positive child takes `value >= threshold`."""
    if "leaf_value" in node:
        return ydf.tree.Leaf(value=ydf.tree.RegressionValue(num_examples=1, value=node["leaf_value"]))
    above = float(np.nextafter(np.float32(node["threshold"]), np.float32(np.inf)))
    condition = ydf.tree.NumericalHigherThanCondition(
        missing=False, score=0, attribute=attributes[node["split_feature"]], threshold=above)
    return ydf.tree.NonLeaf(condition=condition, pos_child=ydf_node(node["right_child"], attributes),
                            neg_child=ydf_node(node["left_child"], attributes))


def ydf_model(dump: dict[str, Any], columns: dict[str, np.ndarray]) -> Any:
    """YDF cannot import a model, so it fits one of a single tree, which LightGBM's trees then replace."""
    labels = np.arange(len(next(iter(columns.values())))) % 2
    learner = ydf.GradientBoostedTreesLearner(label="label", num_trees=1, validation_ratio=0.0, num_threads=1)
    model = learner.train(columns | {"label": labels})
    model.remove_tree(0)
    model.set_initial_predictions([0.0])
    names = [column.name for column in model.data_spec().columns]
    for tree in dump["tree_info"]:
        model.add_tree(ydf.tree.Tree(root=ydf_node(tree["tree_structure"], [names.index(name) for name in columns])))
    return model


def main(folder: Path, calls: int) -> None:
    ydf.verbose(0)
    dump = json.loads((folder / "model.json").read_text())
    rows = np.fromfile(folder / "rows.f32", "<f4").reshape(-1, len(dump["feature_names"]))
    columns = dict(zip(dump["feature_names"], rows.T.copy(), strict=True))
    forest = ydf_model(dump, columns)
    report(f"YDF, {forest.list_compatible_engines()[0]}", lambda: forest.predict(columns, num_threads=1), calls)
    compiled = lleaves.Model(model_file=str(folder / "model.txt"))
    compiled.compile(use_fp64=False)
    report("lleaves", lambda: compiled.predict(rows, n_jobs=1), calls)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
