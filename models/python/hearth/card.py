"""`card.md`: what whoever approves a version reads."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Optional

import numpy as np

from .measures import area, brier, rank_correlation
from .skill import HAZARD, concordance
from .table import Table


def card(heading: str, intended_use: str, made_by: str, table: Table, scores: np.ndarray,
         truth: Optional[np.ndarray], ranks: str = "") -> bytes:
    gaps = int(table.gaps().sum())
    purpose = intended_use or "Nobody has said what this model is for."
    lines = [f"# {heading}", "", purpose, "", made_by, "", "## Rows", "",
             f"Looked at were {len(table):,} rows that came with the model; {gaps:,} of them have gaps."]
    if truth is not None:
        lines.append(f"On them {quality(scores, truth, ranks)}. If it learnt from these rows, it is worse on others.")
    lines += ["", "| feature | least | median | largest | missing |", "|---|---|---|---|---|"]
    for name, column in zip(table.names, table.columns):
        cells = ["text"] * 3 + [f"{np.mean(column == ''):.0%}"]
        if column.dtype != object:
            known = column[~np.isnan(column)]
            ends = [f"{np.quantile(known, part):.4g}" if len(known) else "" for part in (0, 0.5, 1)]
            cells = [*ends, f"{np.mean(np.isnan(column)):.0%}"]
        lines.append(f"| {' | '.join([name.replace('|', '/'), *cells])} |")
    return "\n".join([*lines, ""]).encode()


def constant_note(names: Sequence[str], columns: Sequence[np.ndarray]) -> list[str]:
    """A sentence that names the columns which have only one value, if there are any."""
    def is_constant(column: np.ndarray) -> bool:
        if len(column) < 2 or column.ndim > 1:
            return False
        return bool((column == column[0]).all() or (column.dtype != object and np.isnan(column).all()))

    constant = [name for name, column in zip(names, columns) if is_constant(column)]
    lead = "These features have one value in all training rows, so nothing was learnt about them"
    return [f"{lead}: {', '.join(constant)}."] if constant else []


def quality(scores: np.ndarray, truth: np.ndarray, ranks: str = "") -> str:
    """Of two classes the area under the curve and the Brier score, of numbers the mean error."""
    if ranks == HAZARD:
        return f"its concordance is {concordance(scores, truth):.3f}"
    if ranks and set(np.unique(truth)) == {0.0, 1.0}:
        return f"the area under its curve is {area(scores, truth).value:.3f}"
    if ranks:
        return f"its rank correlation with the labels is {rank_correlation(scores, truth):.3f}"
    if set(np.unique(truth)) != {0.0, 1.0}:
        return f"its mean error is {np.mean(np.abs(scores - truth)):.4g}"
    found, error = area(scores, truth).value, brier(scores, truth)
    return f"the area under its curve is {found:.3f}, its Brier score {error:.4f}"
