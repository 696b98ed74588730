"""Writes model.onnx, golden.csv and background.csv beside this file. Nothing is learnt: see card.md."""

import math
from pathlib import Path

import onnx
from onnx import TensorProto, helper

HERE = Path(__file__).parent
FEATURES = ("walks_7d", "walks_28d", "speed_7d", "speed_28d", "walks_before", "loss_cm_s")
ODDS_RATIO, LOSS_CM_S = 4.22, 2.54


def model() -> onnx.ModelProto:
    def number(name: str, value: float) -> onnx.TensorProto:
        return helper.make_tensor(name, TensorProto.FLOAT, [], [value])

    constants = [
        helper.make_tensor("at", TensorProto.INT64, [1], [FEATURES.index("loss_cm_s")]),
        number("none", 0), number("most", LOSS_CM_S), number("slope", math.log(ODDS_RATIO) / LOSS_CM_S),
    ]
    nodes = [
        helper.make_node("Gather", ["features", "at"], ["loss"], axis=1),
        helper.make_node("Clip", ["loss", "none", "most"], ["counted"]),
        helper.make_node("Mul", ["counted", "slope"], ["log_odds"]),
        helper.make_node("Exp", ["log_odds"], ["factor"]),
    ]
    takes = helper.make_tensor_value_info("features", TensorProto.FLOAT, ["rows", len(FEATURES)])
    gives = helper.make_tensor_value_info("factor", TensorProto.FLOAT, ["rows", 1])
    graph = helper.make_graph(nodes, "gait_factor", [takes], [gives], constants)
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)


def row(loss: float) -> str:
    """Of somebody who walked at 0.9 m/s once a day."""
    week = 0.9 - loss / 100
    return f"7,28,{week:.4f},{(21 * 0.9 + 7 * week) / 28:.4f},21,{loss}"


def main() -> None:
    onnx.save(model(), HERE / "model.onnx")
    golden = [f"{row(loss)},{ODDS_RATIO ** (min(max(loss, 0), LOSS_CM_S) / LOSS_CM_S):.6f}" for loss in (-3, 0, 0.5, 1.27, 2.54, 9)]
    head = ",".join(FEATURES)
    (HERE / "golden.csv").write_text("\n".join([f"{head},score", *golden, ""]), encoding="utf-8")
    (HERE / "background.csv").write_text("\n".join([head, *map(row, (-1, -0.5, 0, 0.5, 1)), ""]), encoding="utf-8")


if __name__ == "__main__":
    main()
