"""Makes up rows that reach what the user's rows may not: thresholds, categories, zero, missing and unseen values."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import numpy as np

from .frames import like
from .signature import Column
from .table import Table, unseen_value

MIXED_ROWS = 400
ROWS_PER_KIND = 64
ROWS_PER_VALUE = 8
CATEGORIES_MAX = 250
THRESHOLDS_MAX = 24
# The numbers of a wider model are varied several columns at a time.
BUNDLES_MAX = 48


@dataclass(frozen=True)
class Probe:
    """Rows whose columns `names` hold one kind of value. Rows with the same entry in `groups` are judged together."""

    kind: str
    names: list[str]
    table: Table
    groups: np.ndarray


class Probes:
    """The same rows for the same model and table."""

    def __init__(self, table: Table, columns: dict[str, Column]) -> None:
        self._table = table
        self._columns = {name: columns.get(name, Column()) for name in table.names}
        self._draw = np.random.default_rng(0)
        self._values = {name: self._telling(column) for name, column in self._columns.items()}

    def mixed(self) -> Table:
        """The user's rows, with half of their cells replaced."""
        rows, columns = self._draw.integers(len(self._table), size=MIXED_ROWS), []
        for name, column in zip(self._table.names, self._table.columns):
            others = self._draw.choice(np.array(self._values[name] or column, column.dtype), MIXED_ROWS)
            columns.append(np.where(self._draw.random(MIXED_ROWS) < 0.5, others, column[rows]))
        return self._like(columns)

    def by_column(self, base: Table) -> Iterator[Probe]:
        """Variations of rows that are known to be converted correctly."""
        texts = set(base.texts)
        for names in self._bundles():
            first, categories = names[0], self._columns[names[0]].categories
            yield self._vary(base, "missing", names, ["" if first in texts else np.nan])
            if categories:
                yield self._vary(base, "unseen", names, [unseen_value(categories, first in texts)])
                yield self._vary(base, "category", names, self._some(categories, CATEGORIES_MAX))
            elif first not in texts:
                yield self._vary(base, "zero", names, [0.0])
                if self._values[first]:
                    yield self._vary(base, "threshold", [first], self._some(self._values[first], THRESHOLDS_MAX))

    def is_in_rows(self, kind: str, name: str) -> bool:
        """Whether the user's rows have a missing or an unseen value in the column."""
        missing = self._table.missing(name)
        if kind == "missing":
            return bool(missing.any())
        return not set(self._table.columns[self._table.names.index(name)][~missing]) <= set(self._values[name])

    def _bundles(self) -> list[list[str]]:
        plain = [name for name in self._table.scalars if not self._columns[name].categories]
        bundles = [[name] for name in self._table.names if name not in plain]
        for has_gaps in (False, True):
            alike = [name for name in plain if self.is_in_rows("missing", name) == has_gaps]
            bundles += [alike[at::BUNDLES_MAX] for at in range(min(len(alike), BUNDLES_MAX))]
        return bundles

    def _telling(self, column: Column) -> list[Any]:
        """Values that the model tells apart. Numbers have few digits, so that FP32 keeps them apart too."""
        if column.words:
            return [" ".join(" ".join(self._some(column.words, 6)).split()) for _ in range(ROWS_PER_KIND)]
        marks = [mark if abs(mark) > 1e-9 else 0.0 for mark in self._some(column.marks, MIXED_ROWS)]
        beside = {float(f"{mark * factor:.5g}") for mark in marks for factor in (0.9999, 1.0001)}
        beside |= {float(round(mark) if abs(mark) > 100 else f"{mark:.3g}") for mark in marks if abs(mark) < 2**23}
        return column.categories or sorted(beside)

    def _some(self, values: list[Any], most: int) -> list[Any]:
        return [values[at] for at in self._draw.permutation(len(values))[:most]]

    def _vary(self, base: Table, kind: str, names: list[str], values: list[Any]) -> Probe:
        cells = np.repeat(np.array(values, object), max(ROWS_PER_VALUE, ROWS_PER_KIND // len(values)))
        rows = np.resize(self._draw.permutation(len(base)), len(cells))
        columns = [cells.astype(column.dtype) if name in names else column[rows]
                   for name, column in zip(base.names, base.columns)]
        what = {"category": "the category {!r}", "zero": "zero", "threshold": "values beside thresholds"}
        groups = [f"{what.get(kind, kind + ' values').format(cell)} in column {', '.join(names[:5])}" for cell in cells]
        return Probe(kind, names, self._like(columns), np.array(groups))

    def _like(self, columns: list[np.ndarray]) -> Table:
        return like(self._table, columns, {name: column.gap for name, column in self._columns.items()})
