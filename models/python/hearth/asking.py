"""Scores of the cluster itself."""

from __future__ import annotations

import numpy as np

from .cluster import Cluster

ROWS_PER_CALL = 500
TYPES = {"float32": "FP32", "float64": "FP64", "int64": "INT64", "int32": "INT32", "bool": "BOOL", "object": "BYTES"}


def ask(cluster: Cluster, name: str, version: str, feed: dict[str, np.ndarray], output: str = "score") -> np.ndarray:
    """By the Open Inference Protocol, as services ask, but not counted for drift."""
    scores: list[np.ndarray] = []
    for at in range(0, len(next(iter(feed.values()))), ROWS_PER_CALL):
        part = {name: values[at:at + ROWS_PER_CALL] for name, values in feed.items()}
        answer = cluster.call("inference.GRPCInferenceService/ModelInfer", [{
            "model_name": name, "model_version": version, "outputs": [{"name": output}],
            "parameters": {"watch": {"bool_param": False}},
            "inputs": [{"name": name, "datatype": TYPES[values.dtype.name], "shape": values.shape}
                       for name, values in part.items()],
            "raw_input_contents": [_raw(values) for values in part.values()],
        }])
        scores.append(np.frombuffer(answer.raw_output_contents[0], dtype="<f4"))
    return np.concatenate(scores)


def _raw(values: np.ndarray) -> bytes:
    if values.dtype != object:
        return values.tobytes()
    texts = [str(value).encode() for value in values.reshape(-1)]
    return b"".join(len(each).to_bytes(4, "little") + each for each in texts)
