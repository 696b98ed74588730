"""`python -m hearth.report people.csv --label fell --score score`."""

from __future__ import annotations

import argparse
import csv
import sys
from pathlib import Path
from typing import Optional

import numpy as np

from ..errors import HearthError
from ..table import Table
from . import Report, report

MISSING = ("", "NA", "NaN", "nan")


def main(arguments: Optional[list[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        "python -m hearth.report", description="How good a model is, on one page."
    )
    parser.add_argument("file", help="people as CSV with a heading; - reads standard input")
    parser.add_argument("--label", required=True, help="column of what came true")
    parser.add_argument("--positive", help="the label that is the case; else 1")
    parser.add_argument("--score", help="column of scores")
    parser.add_argument("--ranking", action="store_true", help="the scores are no probabilities")
    parser.add_argument("--things", action="store_true", help="what is scored is not a person")
    parser.add_argument(
        "--model", help="an .onnx file that scores the other columns, in their order"
    )
    parser.add_argument(
        "--group", action="append", default=[], help="column to compare by; may be repeated"
    )
    parser.add_argument(
        "--capacity", type=int, help="how many people can be visited; else a tenth of them"
    )
    parser.add_argument("--ceiling", type=float, help="the best AUC that is possible")
    parser.add_argument("--title", default="")
    parser.add_argument("--language", default="en", help="en or zh")
    parser.add_argument("--out", default="report.html", help="the page to write")
    asked = parser.parse_args(arguments)
    try:
        print(_report(asked))
    except (HearthError, OSError, UnicodeDecodeError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    print(asked.out)
    return 0


def _report(asked: argparse.Namespace) -> Report:
    cells = _read(asked.file)
    lacking = [
        name
        for name in (asked.label, asked.score, *asked.group)
        if name is not None and name not in cells
    ]
    if lacking:
        raise HearthError(f"{asked.file} has no column {lacking[0]}, only {', '.join(cells)}")
    if (asked.score is None) == (asked.model is None):
        raise HearthError("name the probabilities by --score, or a model by --model")
    aside = {asked.label, asked.score, *asked.group}
    names = [name for name in cells if name not in aside]
    rows = Table(names, [_typed(cells[name]) for name in names], None, False) if names else None
    scores = asked.model if asked.score is None else _numbers(asked.score, cells[asked.score])
    return report(
        scores,
        _typed(cells[asked.label]),
        rows=rows,
        groups={name: cells[name] for name in asked.group},
        capacity=asked.capacity,
        ceiling=asked.ceiling,
        positive=asked.positive,
        title=asked.title,
        language=asked.language,
        out=asked.out,
        ranking=asked.ranking,
        of_people=not asked.things,
    )


def _read(path: str) -> dict[str, list[str]]:
    """The cells as they stand, by column."""
    text = sys.stdin.read() if path == "-" else Path(path).read_text(encoding="utf-8-sig")
    heads, *rows = [row for row in csv.reader(text.splitlines()) if row] or [[]]
    if not rows:
        raise HearthError(f"{path} has no rows below a heading")
    for at, row in enumerate(rows, start=2):
        if len(row) != len(heads):
            raise HearthError(
                f"{path}: row {at} has {len(row)} cells, the heading has {len(heads)}"
            )
    return {name: list(column) for name, column in zip(heads, zip(*rows))}


def _typed(cells: list[str]) -> np.ndarray:
    """Numbers where each cell is one or missing."""
    try:
        return np.array([np.nan if cell in MISSING else float(cell) for cell in cells])
    except ValueError:
        return np.array(cells, dtype=object)


def _numbers(name: str, cells: list[str]) -> np.ndarray:
    numbers = _typed(cells)
    if numbers.dtype == object:
        raise HearthError(f"column {name} holds text, not probabilities")
    return numbers


if __name__ == "__main__":
    sys.exit(main())
