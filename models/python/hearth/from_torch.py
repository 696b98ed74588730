"""A PyTorch module as ONNX, and how the columns of a table become the arguments of its `forward`."""

from __future__ import annotations

import inspect
import io
import warnings
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Optional

import numpy as np

from .errors import HearthError, load, one_line
from .form import FEATURES
from .table import Table

# The steps and channels of the sequences that a view gives as flat lists, by name.
Shapes = Mapping[str, tuple[int, ...]]
TIME_FIRST, CHANNELS_FIRST = (0, 1, 2), (0, 2, 1)


@dataclass(frozen=True)
class Module:
    """`axes` is the order in which it takes the sequences of `shapes`; None leaves them flat."""

    model: Any
    shapes: Shapes
    axes: Optional[tuple[int, ...]] = None

    @classmethod
    def taking(cls, model: Any, example: Table, shapes: Shapes) -> Module:
        """With the first order of axes for which it gives an answer for each row, or else for each step."""
        tried = [cls(model, shapes, axes) for axes in (TIME_FIRST, CHANNELS_FIRST) if shapes]
        errors, stepwise = [], []
        for module in [*tried, cls(model, {})]:
            try:
                answers = module.answers(example)
            except Exception as error:  # The module's own code may raise anything.
                errors.append(error)
                continue
            if not module.shapes or (answers.ndim <= 2 and answers.shape[:1] == (len(example),)):
                return module
            stepwise.append(module)
        if stepwise:
            return stepwise[0]
        given = cls(model, shapes, TIME_FIRST).arguments(example).values()
        raise HearthError(f"{type(model).__name__} does not turn {' and '.join(str(list(it.shape)) for it in given)} "
                          f"into one tensor: {one_line(errors[0])}") from errors[0]

    @property
    def _is_program(self) -> bool:
        return type(self.model).__name__ == "ExportedProgram"

    def arguments(self, table: Table) -> dict[str, np.ndarray]:
        """Each sequence or vector, then one matrix of the numbers. A `forward` that takes fewer gets the first."""
        columns = dict(zip(table.names, table.columns))
        found = {name: columns[name] for name in table.sequences}
        for name, shape in self.shapes.items():
            found[name] = found[name].reshape(len(table), *shape).transpose(self.axes)
        if table.scalars:
            found[FEATURES] = table.ordered(table.scalars).matrix()
        arrays = [np.ascontiguousarray(each, np.float32) for each in found.values()]
        return dict(zip(found, arrays)) if len(arrays) > 1 and self._takes(arrays) else {FEATURES: arrays[0]}

    def answers(self, rows: Any) -> np.ndarray:
        """As in service: without dropout, whatever state the module is in."""
        torch = load("torch", "torch", "a PyTorch module")
        arguments = map(torch.from_numpy, self.arguments(Table.of(rows)).values())
        if self._is_program:
            return np.asarray(self.model.module()(*arguments).detach().numpy())
        was_training = self.model.training
        self.model.eval()
        try:
            with torch.no_grad():
                return np.asarray(self.model(*arguments).cpu().numpy())
        finally:
            self.model.train(was_training)

    def to_onnx(self, example: Table, output: str) -> bytes:
        torch, arguments = load("torch", "torch", "a PyTorch module"), self.arguments(example)
        names = {"input_names": list(arguments), "output_names": [output]}
        if self._is_program:
            load("onnxscript", "onnxscript", "a model of torch.export")
            made = torch.onnx.export(self.model, dynamo=True, verbose=False, **names)
            return bytes(made.model_proto.SerializeToString())
        older = {"dynamo": False} if "dynamo" in inspect.signature(torch.onnx.export).parameters else {}
        file = io.BytesIO()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            torch.onnx.export(self.model, tuple(map(torch.from_numpy, arguments.values())), file,
                              dynamic_axes={name: {0: "rows"} for name in (*arguments, output)}, **names, **older)
        return file.getvalue()

    def _takes(self, arrays: list[np.ndarray]) -> bool:
        try:
            inspect.signature((self.model.module() if self._is_program else self.model).forward).bind(*arrays)
        except TypeError:
            return False
        return True
