"""The rows that a model learnt from, whatever holds them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from .errors import HearthError

# The names of a feature that came without one.
TEXT, SEQUENCE = "text", "sequence"


@dataclass(frozen=True)
class Table:
    """`source` is what the library takes, `columns` the same by feature: float64, text, or an array a row."""

    names: list[str]
    columns: list[np.ndarray]
    source: Any
    is_frame: bool

    @classmethod
    def of(cls, rows: Any) -> Table:
        """Of pandas, polars, Arrow, or anything that numpy makes a table of. A plain column of texts, or an array of
        more than two dimensions, is one feature."""
        if isinstance(rows, Table):
            return rows
        if hasattr(rows, "tocsr"):  # It stays sparse, because XGBoost scores a dense copy differently.
            return replace(cls.of(rows.toarray()), source=rows.tocsr())
        if hasattr(rows, "column_names") and hasattr(rows, "to_pandas"):
            rows = rows.to_pandas()
        is_frame = hasattr(rows, "columns") and hasattr(rows, "to_numpy")
        if is_frame:
            names = [str(name) for name in rows.columns]
            columns = [_column(str(name), rows[name].to_numpy()) for name in rows.columns]
        else:
            rows = np.asarray(rows)
            if rows.ndim == 2:
                names = [f"x{at}" for at in range(rows.shape[1])]
                columns = [_column(name, rows[:, at]) for at, name in enumerate(names)]
            elif rows.ndim > 2:
                names, columns = [SEQUENCE], [rows.astype(np.float32, copy=False)]
            elif rows.ndim == 1 and any(isinstance(value, str) for value in rows):
                rows = _column(TEXT, rows)
                names, columns = [TEXT], [rows]
            else:
                raise HearthError(f"X has the shape {rows.shape}; it takes rows and columns, texts, or sequences")
        if not columns or not len(columns[0]):
            raise HearthError("X is empty; give the rows that the model learnt from")
        if len(set(names)) < len(names):
            raise HearthError("X has two columns of one name")
        return cls(names, columns, rows, is_frame)

    def __len__(self) -> int:
        return len(self.columns[0])

    @property
    def texts(self) -> list[str]:
        return [name for name, column in zip(self.names, self.columns) if column.dtype == object]

    @property
    def sequences(self) -> list[str]:
        return [name for name, column in zip(self.names, self.columns) if column.ndim > 1]

    @property
    def scalars(self) -> list[str]:
        others = {*self.texts, *self.sequences}
        return [name for name in self.names if name not in others]

    def take(self, places: np.ndarray) -> Table:
        source = self.source.iloc[places] if hasattr(self.source, "iloc") else self.source[places]
        return Table(self.names, [column[places] for column in self.columns], source, self.is_frame)

    def ordered(self, names: list[str]) -> Table:
        """With its columns in another order; `source` stays as the library takes it."""
        columns = dict(zip(self.names, self.columns))
        return Table(names, [columns[name] for name in names], self.source, self.is_frame)

    def matrix(self) -> np.ndarray:
        """FP32, as the cluster reads it. Only for rows without text; of rows with a sequence, that sequence."""
        if self.sequences:
            return self.columns[self.names.index(self.sequences[0])].astype(np.float32)
        return np.stack(self.columns, axis=1).astype(np.float32)

    def missing(self, name: str) -> np.ndarray:
        """By row: whether this number or text is missing."""
        column = self.columns[self.names.index(name)]
        return np.asarray(column == "" if column.dtype == object else np.isnan(column))

    def gaps(self) -> np.ndarray:
        """By row: whether a number is missing."""
        numbers = [np.isnan(column).any(axis=tuple(range(1, column.ndim)))
                   for column in self.columns if column.dtype != object]
        return np.any(numbers, axis=0) if numbers else np.zeros(len(self), dtype=bool)


def numbers(X: Any) -> np.ndarray:
    """Rows without text or gaps."""
    table = Table.of(X)
    if table.texts:
        raise HearthError(
            f"column {table.texts[0]} is text: make it columns of 0 and 1, as "
            "pandas.get_dummies(X, drop_first=True) does"
        )
    if table.sequences:
        raise HearthError(f"X has the shape {table.matrix().shape}; it takes rows and columns")
    if table.gaps().any():
        raise HearthError(
            f"X has gaps in {int(table.gaps().sum()):,} rows: fill them, or leave them out"
        )
    return np.stack(table.columns, axis=1)


def is_missing(value: Any) -> bool:
    """None, pandas' own word for it, which cannot be compared, or what is not even itself."""
    return value is None or type(value).__name__ == "NAType" or bool(value != value)


def unseen_value(categories: list[Any], is_text: bool) -> Any:
    """A value that is none of the categories."""
    if is_text:
        return max(map(str, categories), default="") + " unseen"
    return float(2 * int(max(map(abs, categories), default=0)) + 1)


def as_text(value: Any) -> str:
    """The same text for 1, 1.0 and True, which files and libraries write for one thing."""
    if is_missing(value):
        return ""
    if isinstance(value, (bool, int, float, np.number, np.bool_)):
        return f"{float(value):.15g}"
    return str(value)


def _column(name: str, values: np.ndarray) -> np.ndarray:
    if values.dtype.kind in "biuf":
        return values.astype(np.float64)
    if values.dtype.kind in "mM":
        raise HearthError(f"column {name} holds times; give the model a number, such as days since")
    if any(isinstance(value, (list, np.ndarray)) for value in values):
        try:
            return np.array([np.stack(value) for value in values], dtype=np.float32)
        except (TypeError, ValueError) as error:
            raise HearthError(f"column {name} needs a sequence of the same shape in every row: leave out the rows "
                              "that lack it") from error
    missing = np.array([is_missing(value) for value in values], dtype=bool)
    if all(isinstance(value, (bool, int, float, np.number, np.bool_)) for value in values[~missing]):
        numbers = np.full(len(values), np.nan)
        numbers[~missing] = values[~missing].astype(np.float64)
        return numbers
    return np.array(["" if gap else str(value) for gap, value in zip(missing, values)], dtype=object)
