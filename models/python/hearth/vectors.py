"""A model that gives a vector instead of a score: models/src/onnx/vector.rs has the same rules."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Optional, Union

import numpy as np
import onnx

from .compare import Runner
from .errors import HearthError
from .export import Exported
from .table import Table
from .toml_text import text

OUTPUT = "vector"
POOLINGS = {"mean": lambda it: it.mean(axis=0), "first": lambda it: it[0], "last": lambda it: it[-1]}


@dataclass(frozen=True)
class Vector:
    """Which output of the file is the vector, and what is done to it."""

    output: str
    pooling: Optional[str]
    normalize: bool

    @classmethod
    def choose(cls, file: bytes, named: Union[str, bool], pooling: Optional[str], normalize: bool) -> Vector:
        """Without a name, the file's only output of FP32."""
        outputs = onnx.load_from_string(file).graph.output
        names = [each.name for each in outputs if each.type.tensor_type.elem_type == onnx.TensorProto.FLOAT]
        chosen = [name for name in names if named in (True, name)]
        if len(chosen) != 1:
            raise HearthError(f"say with vector= which output it is: those of FP32 are {', '.join(names) or 'none'}")
        if pooling is not None and pooling not in POOLINGS:
            raise HearthError(f"pooling is one of {', '.join(POOLINGS)}")
        return cls(chosen[0], pooling, normalize)

    def manifest(self) -> list[str]:
        lines = [f"output.vector = {text(self.output)}"] + ["output.normalize = true"] * self.normalize
        return lines + ([f"output.pooling = {text(self.pooling)}"] if self.pooling else [])

    def compare(self, exported: Exported, table: Table, answers: Any,
                tolerance: float) -> tuple[np.ndarray, np.ndarray]:
        """The file's vectors, and those of `answers`, the library or else the file; an error if they differ."""
        vectors = np.array([self._pooled(each) for each in Runner.of(exported).each_row(table, self.output)])
        if answers is None and exported.answers is not None:
            answers = [self._pooled(each) for each in exported.answers(table.source)]
        if not np.isfinite(vectors).all():
            raise HearthError("the file gives numbers that are not finite for some rows of X; nothing was pushed")
        if answers is None:
            return vectors, vectors
        if np.shape(answers) != vectors.shape:
            raise HearthError(f"the file gives {vectors.shape[1]} numbers a row, answers has {np.shape(answers)[1:]}")
        away = float(np.abs(vectors - answers).max())
        if not away <= tolerance * max(1.0, float(np.abs(vectors).max())):
            raise HearthError(f"the vectors differ from those of {exported.title} by up to {away:.2g}: check pooling= "
                              "and normalize=; nothing was pushed")
        return vectors, np.asarray(answers)

    def _pooled(self, values: np.ndarray) -> np.ndarray:
        values = np.asarray(values, np.float64)
        if values.ndim not in (1, 2):
            raise HearthError(f"output {self.output} has the shape {values.shape} for a row, which is no vector")
        vector = POOLINGS[self.pooling or "mean"](values) if values.ndim == 2 else values
        return np.asarray(vector / (np.linalg.norm(vector) or 1) if self.normalize else vector)
