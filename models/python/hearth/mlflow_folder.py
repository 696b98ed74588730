"""Reads a model folder that MLflow wrote. MLflow itself is not needed, only the model's own library.

`hearth model push FOLDER` runs this module as a program: FOLDER OUT.onnx. It writes signature.toml beside OUT."""

from __future__ import annotations

import json
import pickle
import sys
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Optional

import numpy as np
import onnx

from . import signature
from .compare import Runner, compare
from .errors import HearthError, load, one_line
from .export import Exported, export
from .fitted import as_fitted, consumers, input_names, input_width, reads_category_dtypes
from .frames import pandas
from .score import Score
from .table import Table, is_missing
from .texts import begins_with_vectorizer
from .verify import Verified, unverified_file, verify

FLAVOURS = ("onnx", "sklearn", "lightgbm", "xgboost", "catboost", "pytorch")
MADE_UP_ROWS = 200


@dataclass(frozen=True)
class Conversion:
    """`difference` is NaN if nothing could be compared. `files` go into the package beside the model."""

    exported: Exported
    difference: float
    how: str
    files: dict[str, bytes] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)


class MlflowFolder:
    """`model` is the fitted model. Loading it runs the folder's code, as `mlflow.pyfunc.load_model` does."""

    def __init__(self, path: Path) -> None:
        self.path = path
        if not (path / "MLmodel").is_file():
            raise HearthError(f"{path} has no file MLmodel; a package is pushed with `hearth model push {path}`")
        yaml = load("yaml", "pyyaml", "an MLflow folder")
        try:
            self._described = yaml.safe_load((path / "MLmodel").read_bytes())
            flavours = self._described["flavors"]
            flavour = next((each for each in FLAVOURS if each in flavours), None)
            if flavour is None:
                raise HearthError(f"{path} has the flavours {', '.join(flavours)}; supported are {', '.join(FLAVOURS)}")
            self.model = self._load(flavour, flavours[flavour])
        except HearthError:
            raise
        except Exception as error:  # Unpickling can raise anything.
            raise HearthError(f"{path} cannot be loaded: {_one_line(error)}; see its requirements.txt") from error

    def tags(self) -> dict[str, str]:
        """The run that logged the model. A folder that was only saved has none."""
        return {"run_id": str(self._described["run_id"])} if self._described.get("run_id") else {}

    def example(self) -> Optional[Table]:
        """The input example that was saved with the model."""
        info = self._described.get("saved_input_example_info") or {}
        file = self.path / info.get("artifact_path", "input_example.json")
        if not file.is_file():
            return None
        saved = json.loads(file.read_bytes())
        if info.get("type", "").startswith("sparse"):
            matrix = getattr(load("scipy.sparse", "scipy", str(file)), f"{info['type'][-3:]}_matrix")
            return Table.of(matrix((np.array(saved["data"], float), saved["indices"], saved["indptr"]), saved["shape"]))
        if isinstance(saved, dict) and "columns" in saved:
            return self._table(dict(zip(saved["columns"], map(list, zip(*saved["data"])))))
        if isinstance(saved, dict):
            saved = saved.get("inputs", saved.get("data"))
        if not isinstance(saved, list):
            return None
        if begins_with_vectorizer(self.model):
            return Table.of(np.ravel(saved))
        table = Table.of(np.atleast_2d(np.array(saved, object)))
        if info.get("type") == "dataframe" and reads_category_dtypes(self.model):
            return self._table(dict(zip(table.names, table.source.T)))
        return table if table.texts else Table.of(table.source.astype(float))

    def convert(self, tolerance: float = 0.01) -> tuple[Exported, float, str]:
        """The model as ONNX without its training rows, the largest difference from the library, and on what."""
        made = self.conversion(tolerance)
        return made.exported, made.difference, made.how

    def conversion(self, tolerance: float = 0.01) -> Conversion:
        """The same with the signature and its notes."""
        if isinstance(self.model, onnx.ModelProto):
            return self._own_file()
        example = self.example()
        table = as_fitted(self.model, self._made_up() if example is None else example)
        exported = export(self.model, table)
        rows = "made-up rows" if example is None else "rows made from the input example"
        assert exported.answers
        try:
            answers = exported.answers(table.source)
            if not np.isfinite(answers).any():
                raise ValueError("it gives no finite score")
        except Exception as error:  # Each library has its own errors.
            cause = f"{exported.title} fails on {rows}: {one_line(error)}"
            verified = Verified(refused={("missing", name): "they were not compared" for name in table.scalars},
                                not_compared=cause)
            difference, how = np.nan, f"not compared: {cause}"
        else:
            score = Score(exported.classes, len(exported.classes or [None]) - 1)
            verified = verify(exported, table, score, compare(exported, table, score, answers, tolerance), tolerance)
            difference, how = verified.difference, f"ONNX Runtime beside {exported.title} on {verified.rows:,} {rows}"
        files = {signature.FILE: verified.signature(exported, table).to_bytes()}
        return Conversion(exported, difference, how, files, verified.notes)

    def _own_file(self) -> Conversion:
        """It has a signature if the folder describes columns that the file takes."""
        exported, files = Exported(self.model.SerializeToString(), "the ONNX file", None), {}
        with suppress(HearthError):
            table = self.example() or self._made_up()
            Runner(exported.onnx).run(table)
            files[signature.FILE] = unverified_file(exported.onnx, table).signature(exported, table).to_bytes()
        return Conversion(exported, 0.0, "the file is the model", files)

    def _load(self, flavour: str, config: dict[str, Any]) -> Any:
        if config.get("code"):
            sys.path.append(str(self.path / config["code"]))
        file = self.path / (config.get("pickled_model") or config.get("model_data") or config["data"])
        if flavour == "onnx":
            return onnx.load(str(file))
        if flavour == "pytorch":
            torch = load("torch", "torch", str(file))
            if (file / "model.pt2").is_file():
                return torch.export.load(file / "model.pt2")
            return torch.load(file / "model.pth", map_location="cpu", weights_only=False)
        if flavour == "xgboost":
            kind = config.get("model_class", "Booster").rpartition(".")[2]
            model = getattr(load("xgboost", "xgboost", str(file)), kind)()
            model.load_model(file)
            return model
        if flavour == "catboost":
            model = getattr(load("catboost", "catboost", str(file)), config.get("model_type", "CatBoost"))()
            return model.load_model(str(file), config.get("save_format", "cbm"))
        if file.suffix == ".lgb":
            return load("lightgbm", "lightgbm", str(file)).Booster(model_file=file)
        if file.suffix == ".skops":
            return load("skops.io", "skops", str(file)).load(file, trusted=config.get("skops_trusted_types"))
        return pickle.loads(file.read_bytes())

    def _inputs(self) -> list[dict[str, Any]]:
        return list(json.loads((self._described.get("signature") or {}).get("inputs") or "[]"))

    def _types(self) -> dict[str, str]:
        """Of the columns that the folder's signature names."""
        return {each["name"]: each["type"] for each in self._inputs() if "name" in each and each["type"] != "tensor"}

    def _made_up(self) -> Table:
        """Random rows of the shape that the signature, or else the model, states, with the model's categories."""
        draw = np.random.default_rng(0)
        if begins_with_vectorizer(self.model):
            return Table.of(["text"])
        inputs, types = self._inputs(), self._types()
        shape = [len(inputs)]
        if inputs and inputs[0]["type"] == "tensor":
            shape = inputs[0]["tensor-spec"]["shape"][1:] if len(inputs) == 1 else []
        if len(shape) > 1 and min(shape) > 0:
            return Table.of(draw.normal(size=(MADE_UP_ROWS, *shape)).astype(np.float32))
        names = list(types) or input_names(self.model)
        width = len(names) or (shape[0] if len(shape) == 1 and shape[0] > 0 else _width(self.model))
        if not width:
            raise HearthError(f"{self.path} does not say what its model takes: save it with input_example=, or call "
                              "hearth.push(folder, X)")
        # Positive, for the steps that take logarithms.
        columns: dict[Any, Any] = {
            name: ["text"] * MADE_UP_ROWS if types.get(name) == "string" else draw.lognormal(size=MADE_UP_ROWS).round(3)
            for name in names or map(str, range(width))}
        sample = as_fitted(self.model, self._table(columns)).source if types else None
        order = list(columns if sample is None else sample.columns)
        for at, _, known in consumers(self.model, list(range(len(order))), sample):
            values = [each for each in known if not is_missing(each)] or ["text"]
            columns[order[at]] = [values[place] for place in draw.integers(len(values), size=MADE_UP_ROWS)]
        if names or reads_category_dtypes(self.model):
            return self._table(columns)
        has_text = any(isinstance(column[0], str) for column in columns.values())
        return Table.of(np.array(list(columns.values()), object if has_text else float).T)

    def _table(self, columns: dict[str, Any]) -> Table:
        frame = pandas().DataFrame({name: [np.nan if each is None else each for each in column]
                                    for name, column in columns.items()})
        frame = frame.astype({name: np.float32 for name, kind in self._types().items() if kind == "float"})
        return Table.of(frame.iloc[:, 0] if begins_with_vectorizer(self.model) else frame)


def _width(model: Any) -> int:
    """How many columns a model of scikit-learn, a booster, or a net that begins with a linear layer takes."""
    layers = [layer for layer in getattr(model, "modules", list)() if list(layer.parameters(recurse=False))]
    return int(getattr(layers[0], "in_features", 0) if layers else input_width(model))


def _one_line(error: Exception) -> str:
    return f"{type(error).__name__}: {one_line(error)}"


def main(folder: str, out: str) -> None:
    try:
        made = MlflowFolder(Path(folder)).conversion()
    except Exception as error:  # The caller shows one line.
        sys.exit(str(error) if isinstance(error, HearthError) else _one_line(error))
    Path(out).write_bytes(made.exported.onnx)
    for name, content in made.files.items():
        Path(out).with_name(name).write_bytes(content)
    result = made.how if np.isnan(made.difference) else f"largest difference {made.difference:.2g}, {made.how}"
    print("; ".join([result, *made.notes]))


if __name__ == "__main__":
    main(*sys.argv[1:])
