"""One LightGBM model in hearth, YDF, lleaves and ONNX Runtime, each on one thread.

usage: trees.py HEARTH [TREES [CALLS]]   prints a table; `make bench-trees` runs it and sets HEARTH_BENCHES
"""

import json
import os
import shlex
import statistics
import subprocess
import sys
import tempfile
import timeit
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

import grpc
import lightgbm
import numpy as np
import onnxruntime
from tritonclient.grpc import service_pb2, service_pb2_grpc

from benches.flight import node_in

sys.path.insert(0, "models/python")
import hearth

RIVALS = [".native/rivals/trees/bin/python", "benches/peers/tree_rivals.py"]
DEPTH, WIDTH, BATCH, TRAINING_ROWS = 6, 16, 4_096, 30_000
# The libraries add up the leaves in different orders and precisions.
TOLERANCE = 1e-5


@dataclass
class Result:
    name: str
    scores: list[float]
    seconds: list[float]

    @property
    def rate(self) -> float:
        return BATCH / statistics.median(self.seconds)


def timed(name: str, score: Callable[[], np.ndarray], calls: int) -> Result:
    return Result(name, score().tolist(), timeit.repeat(score, number=1, repeat=calls))


def draw(random: np.random.Generator, count: int) -> np.ndarray:
    """On a grid, so that a threshold splits the values alike in single and in double precision."""
    return (random.integers(1, 4_096, (count, WIDTH)) / 4_096).astype("<f4")


def prepare(folder: Path, trees: int, address: str) -> tuple[np.ndarray, np.ndarray]:
    """Pushes the model and writes it in each format. Returns the batch and LightGBM's scores of it."""
    random = np.random.default_rng(1)
    known, rows = draw(random, TRAINING_ROWS), draw(random, BATCH)
    signal = np.sin(6 * known + 3 * np.roll(known, 1, axis=1)).sum(axis=1)
    labels = (signal + random.normal(size=TRAINING_ROWS) > 0).astype(int)
    settings = {"objective": "binary", "max_depth": DEPTH, "num_leaves": 2**DEPTH, "min_data_in_leaf": 2,
                "num_threads": 1, "verbose": -1}
    model = lightgbm.train(settings, lightgbm.Dataset(known, labels), trees)
    model.save_model(folder / "model.txt")
    dump = model.dump_model()
    (folder / "model.json").write_text(json.dumps(dump))
    hearth.push(model, known[:2_000], labels[:2_000], name="trees", intended_use="A benchmark.",
                address=address, activate=True, out=folder / "package")
    (folder / "model.onnx").write_bytes((folder / "package/model.onnx").read_bytes())
    rows.tofile(folder / "rows.f32")
    leaves = statistics.mean(tree["num_leaves"] for tree in dump["tree_info"])
    print(f"{trees} trees with {leaves:.0f} leaves on average.")
    return rows, np.asarray(model.predict(rows, num_threads=1))


def in_subprocess(command: list[str], folder: Path, calls: int) -> Iterator[Result]:
    output = subprocess.check_output([*command, str(folder), str(calls)], text=True)
    return (Result(**json.loads(line)) for line in output.splitlines() if line.startswith("{"))


def in_onnx_runtime(folder: Path, rows: np.ndarray, calls: int) -> Result:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = options.inter_op_num_threads = 1
    session = onnxruntime.InferenceSession(folder / "model.onnx", options, providers=["CPUExecutionProvider"])
    inputs = {session.get_inputs()[0].name: rows}
    return timed("ONNX Runtime", lambda: session.run(["probabilities"], inputs)[0][:, 1], calls)


def through_grpc(address: str, rows: np.ndarray, calls: int) -> Result:
    with grpc.insecure_channel(address) as channel:
        stub = service_pb2_grpc.GRPCInferenceServiceStub(channel)
        name = stub.ModelMetadata(service_pb2.ModelMetadataRequest(name="trees")).inputs[0].name
        request = service_pb2.ModelInferRequest(
            model_name="trees", inputs=[{"name": name, "datatype": "FP32", "shape": rows.shape}],
            outputs=[{"name": "score"}], raw_input_contents=[rows.tobytes()])
        return timed("hearth, through gRPC",
                     lambda: np.frombuffer(stub.ModelInfer(request).raw_output_contents[0], "<f4"), calls)


def main(program: str, trees: int = 100, calls: int = 200) -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        with node_in(program, folder / "node", ("--bare",)) as node:
            rows, expected = prepare(folder, trees, node["grpc"])
            served = through_grpc(node["grpc"], rows, calls)
        rivals = [*in_subprocess(RIVALS, folder, calls), in_onnx_runtime(folder, rows, calls)]
        ours = [*in_subprocess(shlex.split(os.environ["HEARTH_BENCHES"]), folder, calls), served]
    for result in rivals + ours:
        if not np.allclose(result.scores, expected, rtol=0, atol=TOLERANCE):
            sys.exit(f"the scores of {result.name} differ from LightGBM's")
    if len({np.array(result.scores, "<f4").tobytes() for result in ours}) != 1:
        sys.exit("hearth's scores differ between its paths")
    fastest = max(result.rate for result in rivals)
    print("| scored by | million rows/s | in its fastest call | times the fastest peer |")
    print("|---|--:|--:|--:|")
    for result in rivals + ours:
        print(f"| {result.name} | {result.rate / 1e6:.2f} | {BATCH / min(result.seconds) / 1e6:.2f} "
              f"| {result.rate / fastest:.2f} |")


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
