"""The figures of a report."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Optional

import numpy as np

from .. import measures
from ..errors import HearthError
from ..measures import Area, Bin, Calibration
from ..table import Table, as_text

# A share of fewer people says little of the model, and may tell who they are.
LEAST_PEOPLE = 10
SUSPECTS_MOST = 5
# By how much chance alone may lift an AUC above the best possible one.
ABOVE_CEILING = 0.01


@dataclass(frozen=True)
class Group:
    """`vain` is the share that is visited of those who are no case, `missed` the share of cases that
    is not visited. What needs cases, or others, is None where the group has none."""

    name: str
    people: int
    rate: float
    score: float
    area: Optional[float]
    vain: Optional[float]
    missed: Optional[float]


@dataclass(frozen=True)
class Figures:
    """Of all people, and by column of groups. `reached` is the share of cases in `capacity` visits."""

    people: int
    cases: int
    area: Area
    brier: float
    calibration: Optional[Calibration]
    reliability: list[Bin]
    gain: tuple[np.ndarray, np.ndarray]
    capacity: int
    reached: float
    groups: dict[str, list[Group]]
    left_out: int
    ceiling: Optional[float]
    suspects: list[tuple[str, float]]
    # Otherwise the scores only order the cases, and `brier` is NaN.
    are_probabilities: bool = True

    @property
    def rate(self) -> float:
        return self.cases / self.people

    @property
    def is_leaking(self) -> bool:
        return exceeds(self.area, self.ceiling)


def exceeds(area: Area, ceiling: Optional[float]) -> bool:
    return ceiling is not None and area.value > ceiling + ABOVE_CEILING


def figures(
    scores: np.ndarray,
    truth: np.ndarray,
    groups: dict[str, list[str]],
    capacity: Optional[int],
    ceiling: Optional[float],
    rows: Optional[Table],
    are_probabilities: bool = True,
) -> Figures:
    """Without a capacity, a tenth of the people is visited."""
    people = len(scores)
    capacity = max(1, people // 10) if capacity is None else capacity
    if not 1 <= capacity <= people:
        raise HearthError(f"capacity={capacity} is no number of visits to {people:,} people")
    visits = measures.visits(scores, capacity)
    members, left_out = large_groups(groups)
    tables = {name: [_group(value, scores[inside], truth[inside], visits[inside]) for value, inside in large.items()]
              for name, large in members.items()}
    area = measures.area(scores, truth)
    return Figures(
        people,
        int(truth.sum()),
        area,
        measures.brier(scores, truth) if are_probabilities else np.nan,
        measures.calibration(scores, truth) if are_probabilities else None,
        measures.reliability(scores, truth) if are_probabilities else [],
        measures.gain(scores, truth),
        capacity,
        float(visits @ truth / truth.sum()),
        tables,
        left_out,
        ceiling,
        _suspects(rows, truth) if rows is not None and exceeds(area, ceiling) else [],
        are_probabilities,
    )


def large_groups(groups: dict[str, list[str]]) -> tuple[dict[str, dict[str, np.ndarray]], int]:
    """By column and value, who is in each group that may be shown; and how many groups are too small."""
    members, left_out = {}, 0
    for name, values in groups.items():
        where = np.array(values, dtype=object)
        found = {value: where == value for value in sorted(set(values), key=_by_number)}
        members[name] = {value: inside for value, inside in found.items() if inside.sum() >= LEAST_PEOPLE}
        left_out += len(found) - len(members[name])
    return members, left_out


def named_groups(groups: Any, people: int) -> dict[str, list[str]]:
    """By column: each one's group as text, empty where nobody knows it."""
    if groups is None:
        return {}
    if isinstance(groups, Mapping):
        columns = {str(name): values for name, values in groups.items()}
    elif hasattr(groups, "columns"):
        columns = {str(name): groups[name] for name in groups.columns}
    else:
        columns = {str(getattr(groups, "name", None) or ""): groups}
    told = {
        name: [as_text(value) for value in np.asarray(values, dtype=object)]
        for name, values in columns.items()
    }
    for name, values in told.items():
        if len(values) != people:
            raise HearthError(
                f"there are {people:,} scores, and {len(values):,} values of group {name}".rstrip()
            )
    return told


def _by_number(text: str) -> tuple[float, str]:
    """Numbers first, in their own order."""
    try:
        return float(text), text
    except ValueError:
        return np.inf, text


def _group(name: str, scores: np.ndarray, truth: np.ndarray, visits: np.ndarray) -> Group:
    has_cases, has_others = bool(truth.any()), not truth.all()
    return Group(
        name,
        len(truth),
        float(truth.mean()),
        float(scores.mean()),
        measures.area(scores, truth).value if has_cases and has_others else None,
        float(visits[truth == 0].mean()) if has_others else None,
        float(1 - visits[truth == 1].mean()) if has_cases else None,
    )


def _suspects(rows: Table, truth: np.ndarray) -> list[tuple[str, float]]:
    areas = [
        (name, measures.alone(column, truth)) for name, column in zip(rows.names, rows.columns)
    ]
    return sorted(areas, key=lambda each: -each[1])[:SUSPECTS_MOST]
