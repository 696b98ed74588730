"""The exported file beside the library, on the very rows, before anybody relies on it."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Any, Optional

import numpy as np
import onnxruntime

from .errors import HearthError, one_line
from .export import Exported
from .score import Score
from .signature import Column
from .table import Table
from .texts import with_portable_locale
from .tokenized import TokenizedSession, tokenizer_file, without_needless_padding

TYPES = {"float": np.float32, "double": np.float64, "int64": np.int64, "int32": np.int32, "bool": np.bool_}

# A scaler in FP32 moves a few values across a threshold. More rows than this are no rounding.
STRAY_SHARE = 0.01
# So many rows with one value, all of them wrong, are no rounding either.
GROUP_ROWS_MIN = 3
# Scores this near are the same, so their labels must be too, but for a few that lie on a threshold.
SAME_SCORE, STRAY_LABEL_SHARE = 1e-4, 0.001
# A text becomes a row as wide as the vocabulary.
ROWS_PER_RUN = 500


@dataclass(frozen=True)
class Compared:
    """`scores` are the library's, or the file's own where no library is at hand; `away` is how far the file's lie
    off, `fits` whether that is near enough."""

    scores: np.ndarray
    away: np.ndarray
    fits: np.ndarray
    notes: list[str] = field(default_factory=list)


class Runner:
    """A file in ONNX Runtime, fed as the cluster feeds it. `columns` names the inputs of renamed columns."""

    def __init__(self, onnx: bytes, columns: Optional[dict[str, Column]] = None, tokenizer: bytes = b"") -> None:
        self._session = TokenizedSession(_session(onnx), tokenizer) if tokenizer else _session(onnx)
        self._renamed = {column.input: name for name, column in (columns or {}).items()}

    @classmethod
    def of(cls, exported: Exported) -> Runner:
        return cls(exported.onnx, exported.columns, exported.tokenizer)

    def columns(self, table: Table) -> list[str]:
        """Those that the file reads, in its order."""
        return [name for _, names in self._sources(table) for name in names]

    def feed(self, table: Table) -> dict[str, np.ndarray]:
        columns, feed = dict(zip(table.names, table.columns)), {}
        for each, names in self._sources(table):
            first = columns[names[0]]
            values = first if first.ndim > 1 else np.stack([columns[name] for name in names], axis=1)
            feed[each.name] = _typed(each.type, _shaped(values, each.shape))
        return feed

    def run(self, table: Table) -> Any:
        return _run(self._session, self.feed(table), len(table))

    def each_row(self, table: Table, output: str) -> list[np.ndarray]:
        """An output for each row by itself, since the rows of a transformer differ in length."""
        feed, run = self.feed(table), getattr(self._session, "run_unpadded", self._session.run)
        try:
            return [run([output], {name: values[at:at + 1] for name, values in feed.items()})[0][0]
                    for at in range(len(table))]
        except Exception as error:  # Its errors have no common class.
            raise HearthError(f"the exported file does not take X: {one_line(error)}") from error

    def labels(self, table: Table) -> np.ndarray:
        return np.ravel(_run(self._session, self.feed(table), len(table), "label"))

    def _sources(self, table: Table) -> Iterator[tuple[Any, list[str]]]:
        inputs = self._session.get_inputs()
        wanted = [self._renamed.get(each.name, each.name) for each in inputs]
        named = set(wanted) & set(table.names)
        if len(inputs) == 1 and len(table.scalars) == len(table.names) > 1:
            named = set()
        texts, sequences, scalars = ([name for name in names if name not in named]
                                     for names in (table.texts, table.sequences, table.scalars))
        for each, name in zip(inputs, wanted):
            takes_sequence = sequences and (len(each.shape) > 2 or len(inputs) == 1)
            left = texts if "string" in each.type else sequences if takes_sequence else scalars
            names = [name] if name in named else left
            if not names:
                raise HearthError(f"the file's input {each.name} is no column of X, which has {', '.join(table.names)}")
            yield each, names.copy()
            names.clear()


def inputs_of(onnx: bytes, table: Table, columns: Optional[dict[str, Column]] = None,
              tokenizer: bytes = b"") -> dict[str, np.ndarray]:
    """What the file's own inputs take of the rows: the column of their name, else all others of their kind."""
    return Runner(onnx, columns, tokenizer).feed(table)


def with_tokenizer(exported: Exported, tokenizer: Any) -> Exported:
    file, session = tokenizer_file(tokenizer), _session(exported.onnx)
    classes = TokenizedSession(session, file).classes
    file = without_needless_padding(file, session)
    return replace(exported, tokenizer=file, classes=list(range(classes)) or exported.classes)


def distance(file: np.ndarray, scores: np.ndarray) -> np.ndarray:
    """Infinite where only one side is NaN."""
    return np.where(np.isnan(file) & np.isnan(scores), 0.0, np.nan_to_num(np.abs(file - scores), nan=np.inf))


def _shaped(values: np.ndarray, shape: list[Any]) -> np.ndarray:
    """In the input's own shape, where that holds the same values: flattened, or with the channels first."""
    def fits(sizes: tuple[int, ...]) -> bool:
        return all(not isinstance(want, int) or want == size for want, size in zip(shape[1:], sizes))

    if values.ndim == len(shape) == 3 and not fits(values.shape[1:]) and fits(values.shape[:0:-1]):
        return np.ascontiguousarray(values.transpose(0, 2, 1))
    is_fixed = shape and all(isinstance(size, int) for size in shape[1:])
    if values.ndim != len(shape) and is_fixed and np.prod(shape[1:]) == values[0].size:
        return values.reshape(len(values), *shape[1:])
    return values


def compare(exported: Exported, table: Table, score: Score, answers: Any, tolerance: float) -> Compared:
    """Refuses a file that answers otherwise than the library."""
    if answers is None and exported.answers is not None:
        answers = exported.answers(table.source)  # First, since a library says best what it misses in X.
    runner = Runner.of(exported)
    file = score.of(runner.run(table))
    if answers is None:
        return Compared(file, np.zeros(len(file)), np.ones(len(file), dtype=bool))
    scores = score.of(answers)
    away = distance(file, scores)
    limit = tolerance * max(1.0, float(np.nanmax(np.abs(scores))))
    wrong = away > limit
    compared = Compared(scores, away, ~wrong)
    if exported.labels is not None:
        _check_labels(exported, runner.labels(table), exported.labels(table.source), answers, away)
    if not wrong.any():
        return compared
    worst = int(np.argmax(away))
    said = (f"in {int(wrong.sum()):,} of {len(table):,} rows the exported file answers otherwise than "
            f"{exported.title}, at worst {file[worst]:.4g} for {scores[worst]:.4g}")
    # Rare gaps that all go wrong are no rounding either.
    gaps = table.gaps()
    strays = [not group.any() or wrong[group].mean() <= STRAY_SHARE for group in (~gaps, gaps)]
    if all(strays):
        _check_values(table, wrong, said)
        compared.notes.append(f"{said}: it reckons in FP32, and a value beside a threshold may fall to the other side")
        return compared
    if strays[0]:
        raise HearthError(
            f"{said}; nothing was pushed. {int(wrong[gaps].sum()):,} of these have gaps, which the export sends "
            "another way: fill them before the trees with SimpleImputer(strategy='median'), and fit again")
    raise HearthError(f"{said}{exported.suspects}; nothing was pushed. tolerance= says how far it may be")


def _check_labels(exported: Exported, served: np.ndarray, own: Any, probabilities: Any, away: np.ndarray) -> None:
    """Refuses a file whose label is not the library's `predict`. Rounding excuses ties, and rows whose score differs."""
    ordered = np.sort(np.reshape(probabilities, (len(served), -1)), axis=1)
    is_clear = (away <= SAME_SCORE) & (ordered.shape[1] > 1) & (np.ptp(ordered[:, -2:], axis=1) > SAME_SCORE)
    spelled = {str(each): str(each if isinstance(each, str) else int(each)) for each in exported.classes or []}
    wanted = np.array([spelled.get(str(each), str(each)) for each in np.ravel(own)])
    wrong = int((is_clear & (served.astype(str) != wanted)).sum())
    if wrong > max(1, STRAY_LABEL_SHARE * len(served)):
        raise HearthError(
            f"in {wrong:,} of {len(served):,} rows the exported label is not what {exported.title} predicts, since the "
            "model has a threshold or a rule of its own; nothing was pushed. Set the threshold with scikit-learn's "
            "FixedThresholdClassifier, or push the model without it and give it as bands=")


def _check_values(table: Table, wrong: np.ndarray, said: str) -> None:
    """Refuses a value that is always scored wrongly, however rare it is."""
    for name, column in zip(table.names, table.columns):
        for value in np.unique(column[wrong]).tolist() if column.ndim == 1 else []:
            rows = column == value if value == value else table.missing(name)
            if rows.sum() >= GROUP_ROWS_MIN and wrong[rows].all():
                raise HearthError(f"{said}, and in every row with {value!r:.60} in column {name}; nothing was pushed")


def _session(onnx: bytes) -> Any:
    options = onnxruntime.SessionOptions()
    options.log_severity_level = 4
    options.intra_op_num_threads = 1  # As on a node: the order of a sum depends on the threads.
    if sys.platform == "linux" and b"StringNormalizer" in onnx:
        onnx = with_portable_locale(onnx)
    try:
        return onnxruntime.InferenceSession(onnx, options, providers=["CPUExecutionProvider"])
    except Exception as error:  # Its errors have no common class.
        raise HearthError(f"ONNX Runtime does not take the file: {' '.join(str(error).split())[:300]}") from error


def _typed(kind: str, values: np.ndarray) -> np.ndarray:
    name = kind[len("tensor("):-1]
    if name == "string":
        return values.astype(object)
    if name not in TYPES or values.dtype == object:
        raise HearthError(f"the file takes {kind}, X does not have that")
    return values.astype(TYPES[name])


def _run(session: Any, feed: dict[str, np.ndarray], rows: int, output: str = "") -> Any:
    """By default what the cluster takes the score from: the output named for probabilities, else the only real one."""
    real = [each.name for each in session.get_outputs() if "float" in each.type or "double" in each.type]
    named = [name for name in real if "probab" in name.lower()] or real
    named = [each.name for each in session.get_outputs() if each.name.startswith(output)] if output else named
    if len(named) != 1:
        raise HearthError(f"the file has {len(named)} outputs that could be the score; export one, or give vector=")
    # Many files are exported for a batch of one.
    size = 1 if session.get_inputs()[0].shape[0] == 1 else ROWS_PER_RUN
    parts = [{name: values[at:at + size] for name, values in feed.items()} for at in range(0, rows, size)]
    try:
        answers = [session.run(named, part)[0] for part in parts]
    except Exception as error:  # Its errors have no common class.
        raise HearthError(f"the exported file does not take X: {' '.join(str(error).split())[:300]}") from error
    if isinstance(answers[0], list):  # A ZipMap gives a dictionary a row.
        return [list(row.values()) for part in answers for row in part]
    return np.concatenate(answers)
