"""Rows in the container and with the dtypes in which a user passes them to the model's library."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from .errors import load
from .table import Table, is_missing


def is_sparse(data: Any) -> bool:
    return hasattr(data, "tocsr")


def pandas() -> Any:
    return load("pandas", "pandas", "a model of named columns")


def select(data: Any, places: Any) -> Any:
    """Columns by position; a single position gives one dimension."""
    if data is None:
        return None
    return data.iloc[:, places] if hasattr(data, "iloc") else data[:, places]


def pandas_categories(data: Any) -> dict[int, list[Any]]:
    dtypes = data.dtypes if hasattr(data, "iloc") else []
    return {at: dtype.categories.tolist() for at, dtype in enumerate(dtypes) if dtype.name == "category"}


def precisions(data: Any) -> list[Any]:
    """The float type of each column."""
    dtypes = data.dtypes if hasattr(data, "columns") else [data.dtype] * int(np.prod(data.shape[1:]))
    return [np.float32 if str(dtype).lower() == "float32" else np.float64 for dtype in dtypes]


def text_gap(table: Table, name: str, categories: list[Any]) -> Any:
    """How this user writes a missing text. scikit-learn tells None, NaN and "" apart."""
    at = table.names.index(name)
    given = select(table.source, at) if len(table.source.shape) > 1 else table.source
    gaps = [*np.asarray(given, object)[table.missing(name)][:1],
            *(each for each in categories if is_missing(each) or each == "")]
    return gaps[0] if gaps else np.nan


def like(table: Table, columns: list[np.ndarray], gaps: dict[str, Any]) -> Table:
    """Other rows in the form of `table`. `gaps` has the `text_gap` of each text column."""
    given = table.source
    cells = [np.array([each or gaps.get(name, "") for each in column], object) if column.dtype == object else column
             for name, column in zip(table.names, columns)]
    if hasattr(given, "iloc"):
        source = pandas().DataFrame({name: _series(column, dtype)
                                     for (name, dtype), column in zip(given.dtypes.items(), cells)})
    elif hasattr(given, "columns"):
        source = type(given)([_polars_series(column, given[name]) for name, column in zip(given.columns, cells)])
    elif given.ndim == 1:
        source = cells[0]
    elif table.texts:
        source = np.stack([_objects(column) for column in cells], axis=1)
    else:
        source = np.stack(cells, axis=1)
        source = source.astype(given.dtype) if _holds(given.dtype, source) else source
        source = type(given)(source) if is_sparse(given) else source
    return replace(table, columns=columns, source=source)


def _series(values: np.ndarray, dtype: Any) -> Any:
    if dtype.name == "category":
        known = {str(each) if values.dtype == object else each: each for each in dtype.categories}
        cells = [None if is_missing(each) else known.setdefault(each, each) for each in _objects(values)]
        return pandas().Categorical(cells, list(known.values()), dtype.ordered)
    if isinstance(dtype, np.dtype) and dtype.kind == "f":
        return values.astype(dtype)
    if dtype.kind in "OU":
        return pandas().Series(_objects(values), dtype=dtype)
    return pandas().Series(values).astype(dtype if _holds(dtype, values) else np.float64)


def _polars_series(values: np.ndarray, given: Any) -> Any:
    series = type(given)(given.name, [None if is_missing(each) else each for each in values.tolist()])
    return series.cast(given.dtype) if values.dtype == object or _holds(given.to_numpy().dtype, values) else series


def _objects(values: np.ndarray) -> np.ndarray:
    return np.array([int(each) if isinstance(each, float) and each.is_integer() else each for each in values], object)


def _holds(dtype: Any, values: np.ndarray) -> bool:
    with np.errstate(invalid="ignore"):
        return dtype.kind == "f" or np.array_equal(values.astype(getattr(dtype, "numpy_dtype", dtype)), values)
