"""The fall detector as an ONNX graph: it finds the impacts in a window, summarises each, and scores the worst."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from typing import Any, Optional

import numpy as np
import onnx
import onnxruntime
from onnx import helper, numpy_helper

from .wrist_classifier import Classifier

INPUT, AIR = "wrist", "air"
GRAVITY = 9.80665
RATE_HZ, SECONDS = 20, 32
STEPS = RATE_HZ * SECONDS
# An excerpt has so many steps before and after its impact. The window is longer, so that a gap skips no impact.
BEFORE, AFTER = 3 * RATE_HZ, 17 * RATE_HZ
# Every watch is read as if it saturated here. Otherwise a peak's height would tell the data sets apart.
RANGE_G = 2.0
# The one exception: how far the peak lies in this span, which such a watch cannot reach.
PEAK_G = (3.5, 6.0)
# An impact reaches this magnitude, and is the most violent moment within a second either way.
IMPACT_G = 1.6
# Until its aftermath is known, an impact scores at most WAITING. From CONFIRMED on, the wearer is asked.
SUSPECTED, WAITING, CONFIRMED = 0.4, 0.45, 0.8
# For so many steps an impact is suspected more readily, as little is known of it yet.
FRESH = 7 * RATE_HZ // 2
# Air pressure comes once a second, and rises by about 12 Pa for a metre down.
AIR_STEPS = 40
# The seconds from an impact whose medians are compared.
AIR_BEFORE, AIR_AFTER = np.arange(-6, -1), np.arange(2, 7)
# The logarithm of how much likelier a rise is in a fall than in another hard movement, at two rises in Pa. It is
# linear between them and constant beyond. From the people of FallAllD and Erciyes who are not held out.
AIR_RISES, AIR_EVIDENCE = (-2.0, 6.75), (-2.0, 1.5)


class _Graph:
    """Builds an ONNX graph call by call. An operand is the name of a result, or a constant."""

    def __init__(self) -> None:
        self.nodes: list[onnx.NodeProto] = []
        self.constants: list[onnx.TensorProto] = []

    def __call__(self, operator: str, *operands: Any, **attributes: Any) -> str:
        names = [each if isinstance(each, str) else self._constant(np.asarray(each)) for each in operands]
        self.nodes.append(helper.make_node(operator, names, [f"n{len(self.nodes)}"], **attributes))
        return str(self.nodes[-1].output[0])

    def _constant(self, value: np.ndarray) -> str:
        typed = value.astype(np.float32 if value.dtype.kind == "f" else np.int64)
        self.constants.append(numpy_helper.from_array(typed, f"c{len(self.constants)}"))
        return self.constants[-1].name

    def model(self, output: str, width: int | None, steps: int | None = STEPS, has_air: bool = False) -> bytes:
        """The file whose output is the last result."""
        self.nodes[-1].output[0] = output
        shapes = {INPUT: [None, steps, 3]} | ({AIR: [None, AIR_STEPS, 1]} if has_air else {})
        given = [helper.make_tensor_value_info(name, onnx.TensorProto.FLOAT, shape) for name, shape in shapes.items()]
        result = helper.make_tensor_value_info(output, onnx.TensorProto.FLOAT, [None, width])
        graph = helper.make_graph(self.nodes, "wrist", given, [result], self.constants)
        opsets = [helper.make_opsetid("", 17), helper.make_opsetid("ai.onnx.ml", 3)]
        model = helper.make_model(graph, opset_imports=opsets, ir_version=8)
        return bytes(model.SerializeToString())

    def samples(self) -> str:
        """The input as [N, axis, time] in g."""
        return self("Div", self("Transpose", INPUT, perm=[0, 2, 1]), GRAVITY)

    def clipped(self, samples: str) -> str:
        return self("Clip", samples, -RANGE_G, RANGE_G)

    def dot(self, one: str, other: str) -> str:
        return self("ReduceSum", self("Mul", one, other), [1])

    def length(self, vectors: str) -> str:
        return self("Sqrt", self.dot(vectors, vectors))

    def part(self, series: str, start: int, end: int) -> str:
        return self("Slice", series, [start], [end], [2])

    def pooled(self, kind: str, series: str, width: int) -> str:
        return self(f"{kind}Pool", series, kernel_shape=[width], strides=[width])

    def moving(self, kind: str, series: str, reach: int) -> str:
        return self(f"{kind}Pool", series, kernel_shape=[2 * reach + 1], pads=[reach, reach])

    def distance(self, one: str, other: str) -> str:
        return self.length(self("Sub", one, other))

    def unit(self, vectors: str) -> str:
        return self("Div", vectors, self("Max", self.length(vectors), 0.1))

    def delayed(self, series: str) -> str:
        return self("Concat", self.part(series, 0, 1), self.part(series, 0, -1), axis=2)

    def soft(self, values: str, floor: float) -> str:
        """A logarithm. The floor hides a sensor's noise, so that perfect stillness is worth no more than rest."""
        return self("Log", self("Add", self("Max", values, floor), floor))

    def ranked(self, series: str, ranks: list[int]) -> str:
        """Rank 0 is the least value."""
        ordered = self("TopK", series, [max(ranks) + 1], largest=0)
        self.nodes[-1].output.append(f"{ordered}_at")
        return self("Gather", ordered, ranks, axis=2)

    def number(self, values: str) -> str:
        return self("Cast", values, to=onnx.TensorProto.FLOAT)


def _impacts(op: _Graph, samples: str) -> str:
    """[N, time]: 1 at an impact."""
    size = op.length(op.clipped(samples))
    force = op("Add", op.moving("Average", size, 2), op("Mul", size, 0.3))
    force = op("Mul", force, op.number(op("Greater", size, IMPACT_G)))
    # Of equal values only the first counts.
    previous = op.delayed(force)
    is_peak = op("And", op("Equal", force, op.moving("Max", force, RATE_HZ)), op("Greater", force, previous))
    return op("Flatten", op.number(is_peak))


def _blow(op: _Graph, samples: str) -> list[str]:
    """Of the three seconds on each side of the impact: how hard and long it was, and how the arm turned."""

    def near(series: str, start: int, end: int) -> str:
        return op.part(series, BEFORE + start, BEFORE + end)

    def means(series: str, *edges: int) -> str:
        steps = np.arange(-BEFORE, BEFORE)[:, None]
        return op("MatMul", series, ((steps >= edges[:-1]) & (steps < edges[1:])) / np.diff(edges))

    size, halves, phases = op.length(samples), range(-45, 56, 10), (-20, -8, -2, 3, 10, 20)
    jerk, load = op.distance(samples, op.delayed(samples)), op("Abs", op("Sub", size, 1.0))
    before, after = op.unit(means(samples, -55, -25)), op.unit(means(samples, 15, 40))
    vertical = op.dot(samples, after)
    horizontal = op.distance(samples, op("Mul", vertical, after))
    postures, quarters = op.unit(means(samples, *halves)), op.unit(means(samples, *range(-25, 26, 5)))
    turns, turn = op.distance(postures, op.delayed(postures)), op.distance(before, after)
    path = op("ReduceSum", op.distance(quarters, op.delayed(quarters)), [2])
    jerks, loads = (op.soft(means(each, *phases), 0.03) for each in (jerk, load))
    others = (op("Abs", op("Sub", vertical, 1.0)), horizontal, op("Abs", op("Sub", size, op.delayed(size))))
    # The course of the blow itself, in moments that are shorter the nearer they are to the impact.
    moments = (-20, -14, -9, -5, -2, 0, 1, 3, 6, 10, 16)
    forces = means(samples, *moments)
    directions = op.unit(forces)
    return [
        *(op.dot(forces, each) for each in (before, after)),
        op.length(forces),
        op.dot(op.part(directions, 0, -1), op.part(directions, 1, len(moments))),
        op("Log", op("Add", means(jerk, *moments), 0.1)),
        *(op.soft(means(each, *phases), 0.03) for each in others),
        *(op.soft(op.ranked(near(each, -20, 20), [20, 26, 32, 37]), 0.04) for each in (jerk, load)),
        *(op.pooled("Max", near(each, -45, 55), 10) for each in (size, op("Neg", size))),
        *(op.distance(postures, each) for each in (before, after)),
        *(turn, turns, path, op("Div", turn, op("Add", path, 0.5))),
        op("Sub", loads, jerks),
        means(size, *range(-22, 19, 5)),
        means(size, -3, 12),
        op.soft(means(load, -15, -5, 5, 15, 25, 45), 0.04),
        op.soft(means(jerk, -60, *halves), 0.06),
        op.soft(op.ranked(means(jerk, 15, 25, 35, 45, 55), [0]), 0.02),
        op.soft(op.ranked(op.part(turns, 7, 10), [0]), 0.02),
    ]


def _aftermath(op: _Graph, samples: str) -> list[str]:
    """Of an excerpt's last nine seconds. Ranks of the seconds let an arm move in some of them."""
    size = op.length(samples)
    # Steps shake the magnitude about twice a second. An arm that turns or reaches hardly does.
    shake = op("Abs", op("Sub", op.moving("Average", size, 1), op.moving("Average", size, 6)))
    roughness = op.distance(samples, op.moving("Average", samples, 1))
    shake, roughness = (op.pooled("Average", each, RATE_HZ) for each in (shake, roughness))
    postures = op.unit(op.pooled("Average", samples, RATE_HZ // 2))
    return [
        op.soft(op.ranked(shake, [1, 4, 7]), 0.008),
        op.soft(op.ranked(roughness, [1, 4, 7, 8]), 0.012),
        op.soft(op.ranked(op.distance(postures, op.delayed(postures)), [9]), 0.015),
        op.soft(op.ranked(op.part(shake, 4, 9), [1]), 0.03),
    ]


def _summary(op: _Graph, samples: str) -> str:
    """Of excerpts [N, axis, time]. It uses only lengths and angles, so the axes may lie in any way."""
    blow, aftermath = op.part(samples, 0, 2 * BEFORE), op.part(samples, -9 * RATE_HZ, BEFORE + AFTER)
    peak = op("Clip", op("GlobalMaxPool", op.length(op.part(blow, BEFORE - 10, BEFORE + 10))), *PEAK_G)
    parts = [peak, *_blow(op, op.clipped(blow)), *_aftermath(op, op.clipped(aftermath))]
    return op("Flatten", op("Concat", *parts, axis=2))


def _air_evidence(op: _Graph, places: str, ages: str) -> str:
    """[impact, 1]: what air pressure adds to a logit. It is 0 unless the pressure varies on both sides of the impact.

    A watch without a barometer has a window of zeros, and one whose readings have stopped repeats the last.
    """
    ends = op("Add", op("Mul", op("Div", places, STEPS), AIR_STEPS), AIR_STEPS - 1)
    seconds_ago = op("Div", op("Add", ages, RATE_HZ // 2), RATE_HZ)
    steps = op("Add", ends, op("Min", op("Sub", np.concatenate([AIR_BEFORE, AIR_AFTER]), seconds_ago), 0))
    sides = op("Reshape", op("Gather", op("Reshape", AIR, [-1]), steps), [-1, 2, len(AIR_BEFORE)])
    ranks = op.ranked(sides, [0, len(AIR_BEFORE) // 2, len(AIR_BEFORE) - 1])
    least, median, most = (op("Flatten", op.part(ranks, at, at + 1)) for at in range(3))
    varies = op("ReduceMin", op.number(op("Greater", most, least)), axes=[1])
    rise = op("Sub", op("Gather", median, [1], axis=1), op("Gather", median, [0], axis=1))
    slope = np.diff(AIR_EVIDENCE) / np.diff(AIR_RISES)
    evidence = op("Add", op("Mul", op("Sub", op("Clip", rise, *AIR_RISES), AIR_RISES[0]), slope), AIR_EVIDENCE[0])
    return op("Mul", evidence, varies)


@lru_cache(maxsize=4)
def _session(model: bytes) -> onnxruntime.InferenceSession:
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(model, options)


def _run(model: bytes, windows: np.ndarray, air: Optional[np.ndarray] = None) -> np.ndarray:
    session = _session(model)
    given = {INPUT: windows, AIR: np.zeros((len(windows), AIR_STEPS, 1)) if air is None else air}
    inputs = {each.name: np.asarray(given[each.name], dtype=np.float32) for each in session.get_inputs()}
    parts = np.array_split(np.arange(len(windows)), 1 + len(windows) // 256)
    return np.concatenate([session.run(None, {name: it[part] for name, it in inputs.items()})[0] for part in parts])


@lru_cache
def _stage(build: Any) -> bytes:
    op = _Graph()
    build(op, op.samples())
    return op.model("result", None, None)


def impacts(samples: np.ndarray) -> np.ndarray:
    """The steps at which samples [time, 3] in g have an impact."""
    return np.flatnonzero(_run(_stage(_impacts), GRAVITY * samples[None])[0])


def summarise(excerpts: np.ndarray) -> np.ndarray:
    """What the classifiers read of excerpts [N, BEFORE + AFTER, 3] in g."""
    return _run(_stage(_summary), GRAVITY * excerpts)


def with_age(summaries: np.ndarray, ages: np.ndarray) -> np.ndarray:
    """Adds how many steps have followed each impact."""
    return np.column_stack([summaries, np.log(ages + 10.0)])


@dataclass(frozen=True)
class Network:
    onnx: bytes

    def scores(self, windows: np.ndarray, air: Optional[np.ndarray] = None) -> np.ndarray:
        return _run(self.onnx, windows, air)[:, 0]


@dataclass(frozen=True)
class Cuts:
    """The logits from which an impact is confirmed, suspected while it is fresh, and suspected later."""

    confirmed: float
    fresh: float
    lasting: float


def assemble(confirming: Classifier, suspecting: Classifier, cuts: Cuts) -> Network:
    op, steps = _Graph(), np.arange(STEPS)
    samples = op.samples()
    found = op("Mul", _impacts(op, samples), (steps >= BEFORE) * 1.0)
    # The first step of the batch always takes part, and counts for nothing: no tensor is ever empty.
    flags = op("Concat", [1.0], op("Slice", op("Reshape", found, [-1]), [1], [2**62]), axis=0)
    places = op("Reshape", op("NonZero", flags), [-1, 1])
    ages = op("Sub", STEPS - 1, op("Mod", places, STEPS))
    # What has not happened yet repeats the last sample.
    wanted = op("Add", places, op("Min", np.arange(-BEFORE, AFTER), ages))
    rows = op("Reshape", op("Transpose", samples, perm=[0, 2, 1]), [-1, 3])
    summary = _summary(op, op("Transpose", op("Gather", rows, wanted), perm=[0, 2, 1]))

    def scaled(logits: str, cut: Any, slope: float, score: float) -> str:
        return op("Sigmoid", op("Add", op("Mul", op("Sub", logits, cut), slope), np.log(score / (1 - score))))

    aged = op("Concat", summary, op("Log", op("Add", op.number(ages), 10.0)), axis=1)
    early_cut = op("Where", op("Less", ages, FRESH), cuts.fresh, cuts.lasting)
    early = scaled(suspecting.write(op, aged), early_cut, 3.0, SUSPECTED)
    evidence = op("Add", confirming.write(op, summary), _air_evidence(op, places, ages))
    final = scaled(evidence, cuts.confirmed, 1.0, CONFIRMED)
    scores = op("Where", op("Less", ages, AFTER), op("Min", early, WAITING), final)
    spread = op("Reshape", op("ScatterND", flags, places, op("Reshape", scores, [-1])), [-1, STEPS])
    op("ReduceMax", op("Mul", spread, found), axes=[1])
    return Network(op.model("score", 1, has_air=True))
