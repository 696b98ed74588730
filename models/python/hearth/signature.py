"""`signature.toml`: the columns that a model takes, and whether its conversion was compared."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Optional

import numpy as np

from .toml_text import text as text

FILE = "signature.toml"


@dataclass(frozen=True)
class Column:
    """What the conversion found out about an input column."""

    input: Optional[str] = None  # Its own input in the file, if it has one.
    categories: list[Any] = field(default_factory=list)
    marks: list[float] = field(default_factory=list)  # Thresholds and other numbers that matter to the model.
    words: list[str] = field(default_factory=list)  # The vocabulary of a free text.
    gap: Any = ""  # What the library gets for a missing text.


@dataclass(frozen=True)
class Signature:
    """`types` has every column, in the file's order. `refused` has pairs of "missing" or "unseen" and a column."""

    types: dict[str, str]
    is_named: bool
    columns: dict[str, Column]
    refused: set[tuple[str, str]]
    compared: str = ""
    not_compared: str = ""

    def to_bytes(self) -> bytes:
        verdicts = {"compared": self.compared, "not_compared": self.not_compared}
        lines = [f"{key} = {text(value)}" for key, value in verdicts.items() if value]
        for name, kind in self.types.items():
            column = self.columns.get(name, Column())
            lines += ["", "[[column]]"]
            if self.is_named:
                lines.append(f"name = {text(name)}")
                if column.input not in (None, name):
                    lines.append(f"input = {text(column.input)}")
            lines.append(f"type = {text(kind)}")
            if column.categories:
                lines.append(f"categories = [{', '.join(map(text if kind == 'text' else _number, column.categories))}]")
            lines += [f'{key} = "refuse"' for key in ("missing", "unseen") if (key, name) in self.refused]
        return "\n".join([*lines, ""]).lstrip().encode()


def _number(value: float) -> str:
    return np.format_float_positional(value, trim="-")
