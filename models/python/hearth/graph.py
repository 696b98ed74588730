"""Builds an ONNX graph feature by feature."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import count, groupby
from typing import Any, Optional

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

from .errors import HearthError
from .form import OPSET
from .table import is_missing

ML = "ai.onnx.ml"
IR_VERSION = 8


@dataclass(frozen=True)
class Scale:
    """A scaler's arithmetic, in scikit-learn's order so that it rounds alike."""

    subtract: float = 0.0
    divide: float = 1.0
    multiply: float = 1.0
    add: float = 0.0

    def apply(self, values: Any) -> Any:
        return (values - self.subtract) / self.divide * self.multiply + self.add

    def invert(self, values: Any) -> Any:
        return (values - self.add) / self.multiply * self.divide + self.subtract


UNSCALED = Scale()


@dataclass(frozen=True)
class Feature:
    """One column of a tensor [rows, columns]."""

    tensor: str
    index: int = 0
    column: Optional[str] = None  # The input column whose values the tensor still holds.
    is_text: bool = False
    dtype: Any = np.float64  # The precision that the library has for it.
    scale: Scale = UNSCALED  # Not applied yet: trees move their thresholds instead, which does not round.
    gap: Any = np.nan  # What the library sees for a missing input: NaN, None, "" or an imputed value.
    scaled_gap: Optional[float] = None  # The exact value, if it was imputed after the scale.


class Graph:
    """Also collects, by input column, the `categories` and the numbers (`marks`) that the model tells apart."""

    def __init__(self) -> None:
        self.proto = onnx.GraphProto(name="model")
        self.opsets = dict(OPSET)
        self.categories: dict[Optional[str], list[Any]] = defaultdict(list)
        self.marks: dict[Optional[str], list[float]] = defaultdict(list)
        self.delegated: list[str] = []  # The steps that skl2onnx converted.
        self._widths: dict[str, int] = {}
        self._serial = count()

    def input(self, name: str, width: int, is_text: bool = False) -> list[Feature]:
        name = self._public_name(name)
        kind = TensorProto.STRING if is_text else TensorProto.FLOAT
        self.proto.input.append(helper.make_tensor_value_info(name, kind, [None, width]))
        return self.features(name, width, is_text)

    def output(self, tensor: str, name: str, kind: int, shape: list[Optional[int]]) -> None:
        name = self._public_name(name)
        _rename(self.proto, {tensor: name})
        self.proto.output.append(helper.make_tensor_value_info(name, kind, shape))

    def add(self, operator: str, *inputs: Any, **attributes: Any) -> str:
        """Appends a node and returns its output. An input that is not a tensor's name becomes a constant."""
        names = [each if isinstance(each, str) else self._constant(each) for each in inputs]
        output = f"{operator}.{next(self._serial)}"
        self.proto.node.append(helper.make_node(operator, names, [output], **attributes))
        return output

    def inline(self, model: onnx.ModelProto, inputs: list[str]) -> list[str]:
        """Appends another model's nodes and returns its outputs."""
        part = model.graph
        names = {given.name: tensor for given, tensor in zip(part.input, inputs)}
        _rename(part, names, f"{next(self._serial)}.")
        self.proto.node.extend(part.node)
        self.proto.initializer.extend(part.initializer)
        self.opsets = {**{each.domain: each.version for each in model.opset_import}, **self.opsets}
        return [each.name for each in part.output]

    def features(self, tensor: str, width: int = 1, is_text: bool = False) -> list[Feature]:
        self._widths[tensor] = width
        return [Feature(tensor, index, is_text=is_text) for index in range(width)]

    def unscaled(self, features: Sequence[Feature]) -> str:
        """The features as one tensor, without their pending scales."""
        parts = []
        for tensor, run in groupby(features, lambda each: each.tensor):
            indices = [each.index for each in run]
            is_whole = indices == list(range(self._widths[tensor]))
            parts.append(tensor if is_whole else self.add("Gather", tensor, indices, axis=1))
        return parts[0] if len(parts) == 1 else self.add("Concat", *parts, axis=1)

    def matrix(self, features: Sequence[Feature]) -> str:
        """The features as one tensor."""
        tensor, scales = self.unscaled(features), [each.scale for each in features]
        if set(scales) == {UNSCALED}:
            return tensor
        return self.add("Scaler", tensor, domain=ML, offset=[each.invert(0.0) for each in scales],
                        scale=[each.multiply / each.divide for each in scales])

    def scaled(self, features: list[Feature]) -> list[Feature]:
        """The same features with no scale pending."""
        if all(each.scale == UNSCALED for each in features):
            return features
        return self.features(self.matrix(features), len(features))

    def moved(self, features: list[Feature], tensor: str) -> list[Feature]:
        """The same features as the columns of another tensor."""
        self._widths[tensor] = len(features)
        return [replace(each, tensor=tensor, index=index) for index, each in enumerate(features)]

    def codes(self, feature: Feature, categories: Sequence[Any]) -> str:
        """INT64 [rows]: the position among n categories, n for a missing value, n + 1 for an unseen one."""
        missing, unseen = len(categories), len(categories) + 1
        if not feature.is_text and any(isinstance(each, str) for each in categories):
            raise HearthError(f"column {feature.column} holds numbers, but its categories are text: pass it as text")
        keys: list[Any] = [str(each) if feature.is_text else float(each) for each in categories]
        if feature.scale == UNSCALED:
            self.categories[feature.column] += keys
        values = self.add("Reshape", self.matrix([feature]), [-1])
        if feature.is_text:
            codes = {key: code for code, key in enumerate(keys)}
            codes[""] = missing if is_missing(feature.gap) else codes.get(str(feature.gap), unseen)
            return self.add("LabelEncoder", values, domain=ML, keys_strings=list(codes),
                            values_int64s=list(codes.values()), default_int64=unseen)
        rounded = np.array(keys, np.float32).tolist()
        if len(set(rounded)) < len(keys) or any(key.is_integer() and key != near for key, near in zip(keys, rounded)):
            raise HearthError(f"the categories of column {feature.column} have more digits than FP32 holds: "
                              "make them text, and fit again")
        found = self.add("LabelEncoder", values, domain=ML, keys_floats=[*keys, np.inf],
                         values_int64s=[*range(missing), unseen], default_int64=unseen)
        return self.add("Where", self.add("IsNaN", values), missing, found)

    def lookup(self, codes: str, table: Any) -> list[Feature]:
        """The row of `table` for each code."""
        rows = np.asarray(table).reshape(len(table), -1)
        return self.features(self.floats(self.add("Gather", rows, codes)), rows.shape[1])

    def floats(self, tensor: str) -> str:
        return self.add("Cast", tensor, to=TensorProto.FLOAT)

    def to_bytes(self) -> bytes:
        opsets = [helper.make_opsetid(*each) for each in self.opsets.items()]
        model = helper.make_model(self.proto, opset_imports=opsets, ir_version=IR_VERSION, producer_name="hearth")
        return bytes(model.SerializeToString())

    def _constant(self, value: Any) -> str:
        array, name = np.asarray(value), f"constant.{next(self._serial)}"
        kinds: dict[str, Any] = {"f": np.float32, "i": np.int64, "U": object}
        array = array.astype(kinds.get(array.dtype.kind, array.dtype))
        self.proto.initializer.append(numpy_helper.from_array(array, name))
        return name

    def _public_name(self, wanted: str) -> str:
        """Spelled as skl2onnx would, because callers rely on these names."""
        stem = re.sub(r"[^\w+]|^(?=[0-9])", "_", wanted)
        taken = {each.name for each in self.proto.input}
        return next(name for name in (f"{stem}{number or ''}" for number in count()) if name not in taken)


def _rename(graph: onnx.GraphProto, names: dict[str, str], prefix: str = "") -> None:
    """Tensors that are not in `names` get the prefix."""
    def renamed(name: str) -> str:
        return name and names.get(name, prefix + name)

    for value in [*graph.input, *graph.output, *graph.initializer, *graph.value_info]:
        value.name = renamed(value.name)
    for node in graph.node:
        node.ClearField("name")
        node.input[:], node.output[:] = list(map(renamed, node.input)), list(map(renamed, node.output))
        for attribute in node.attribute:
            if attribute.HasField("g"):
                _rename(attribute.g, names, prefix)
