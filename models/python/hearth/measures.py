"""How good scores are, beside what came true. `truth` is 1 for a case, else 0."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Optional

import numpy as np

from . import logistic
from .errors import HearthError

# Of the normal distribution: 95 % lie within.
Z = 1.959964
# Scores of 0 and 1 have no logit; these ends stand for them.
LOGIT_ENDS = (1e-6, 1 - 1e-6)
BINS = 10
FOLDS = 5


@dataclass(frozen=True)
class Area:
    """Under the ROC curve. It has no bounds where cases and others are apart, or there is only one."""

    value: float
    low: Optional[float]
    high: Optional[float]

    @property
    def has_skill(self) -> bool:
        """Whether the interval lies above chance."""
        return self.value > 0.5 if self.low is None else self.low > 0.5


@dataclass(frozen=True)
class Calibration:
    """Of the logits. Perfect are a slope of 1 and an intercept of 0 (taken at a slope of 1), as in
    Van Calster et al., BMC Medicine 2019, 17:230."""

    slope: float
    intercept: float


@dataclass(frozen=True)
class Bin:
    """People of like scores: their mean score, and the share that came true with its interval."""

    people: int
    score: float
    rate: float
    low: float
    high: float


def midranks(values: np.ndarray) -> np.ndarray:
    """From 1 on; equal values share the mean of their ranks."""
    _, where, counts = np.unique(values, return_inverse=True, return_counts=True)
    return np.asarray((np.cumsum(counts) - (counts - 1) / 2)[where])


def rank_correlation(scores: np.ndarray, truth: np.ndarray) -> float:
    """Spearman's; 0 where either side has only one value."""
    return float(np.corrcoef(midranks(scores), midranks(truth))[0, 1]) if np.ptp(scores) and np.ptp(truth) else 0.0


def area(scores: np.ndarray, truth: np.ndarray) -> Area:
    """With the 95 % interval of DeLong et al., Biometrics 1988, 44:837."""
    cases, others = scores[truth == 1], scores[truth == 0]
    ranks = midranks(scores)
    # For each case the share of the others below it, and the other way round.
    below = (ranks[truth == 1] - midranks(cases)) / len(others)
    above = 1 - (ranks[truth == 0] - midranks(others)) / len(cases)
    value = float(below.mean())
    if min(len(cases), len(others)) < 2 or value in (0.0, 1.0):
        return Area(value, None, None)
    off = Z * float(np.sqrt(below.var(ddof=1) / len(cases) + above.var(ddof=1) / len(others)))
    return Area(value, max(0.0, value - off), min(1.0, value + off))


def brier(scores: np.ndarray, truth: np.ndarray) -> float:
    return float(np.mean((scores - truth) ** 2))


def calibration(scores: np.ndarray, truth: np.ndarray) -> Optional[Calibration]:
    """None where no slope is best: all scores are equal, or they tell the cases without error."""
    ends = np.clip(scores, *LOGIT_ENDS)
    logits = np.log(ends / (1 - ends))
    ones = np.ones((len(logits), 1))
    try:
        slope = logistic.fit(np.column_stack([ones, logits]), truth).coefficients[1]
        return Calibration(float(slope), float(logistic.fit(ones, truth, logits).coefficients[0]))
    except HearthError:
        return None


def wilson(hits: float, count: float) -> tuple[float, float]:
    """The 95 % interval of a share, also of a few people."""
    middle = (hits + Z**2 / 2) / (count + Z**2)
    off = Z / (count + Z**2) * np.sqrt(hits * (count - hits) / count + Z**2 / 4)
    return max(0.0, float(middle - off)), min(1.0, float(middle + off))


def reliability(scores: np.ndarray, truth: np.ndarray) -> list[Bin]:
    """By tenths of the people, from the lowest scores on. Equal scores stay together."""
    edges = np.quantile(scores, np.linspace(0, 1, BINS + 1)[1:-1])
    places = np.searchsorted(edges, scores)
    bins = []
    for place in np.unique(places):
        inside = places == place
        count, hits = int(inside.sum()), float(truth[inside].sum())
        bins.append(Bin(count, float(scores[inside].mean()), hits / count, *wilson(hits, count)))
    return bins


def visits(scores: np.ndarray, capacity: int) -> np.ndarray:
    """Each one's chance to be among so many highest scores. Equal ones at the edge are drawn."""
    edge = np.sort(scores)[-capacity]
    above, level = scores > edge, scores == edge
    return np.asarray(above + level * (capacity - above.sum()) / level.sum())


def gain(scores: np.ndarray, truth: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Shares of all people, from the highest score on, and of all cases that are among them."""
    _, where, counts = np.unique(-scores, return_inverse=True, return_counts=True)
    hits = np.bincount(where, weights=truth)
    people, cases = np.cumsum(counts) / len(truth), np.cumsum(hits) / truth.sum()
    return np.concatenate([[0.0], people]), np.concatenate([[0.0], cases])


def folds(truth: np.ndarray, seed: int = 0) -> np.ndarray:
    """Which of five parts each belongs to, with cases spread evenly."""
    order = np.random.default_rng(seed).permutation(len(truth))
    order = order[np.argsort(truth[order], kind="stable")]
    parts = np.empty(len(truth), dtype=int)
    parts[order] = np.arange(len(truth)) % FOLDS
    return parts


def alone(column: np.ndarray, truth: np.ndarray) -> float:
    """The area that a single column reaches, in its better direction. A gap may tell something too.

    A text stands for the rate of other rows that have it, so a name that is there once is no help."""
    if column.dtype == object:
        return area(_rates(column, truth), truth).value
    ends = [np.where(np.isnan(column), end, column) for end in (-np.inf, np.inf)]
    areas = [area(values, truth).value for values in ends]
    return max(*areas, 1 - min(areas))


def _rates(column: np.ndarray, truth: np.ndarray) -> np.ndarray:
    """By text: the rate of its rows in the four other parts, the overall one where there are none."""
    _, where = np.unique(column.astype(str), return_inverse=True)
    parts, rates = folds(truth), np.empty(len(truth))
    for part in range(FOLDS):
        others = parts != part
        counts = np.bincount(where[others], minlength=where.max() + 1)
        hits = np.bincount(where[others], weights=truth[others], minlength=where.max() + 1)
        known = np.where(counts > 0, hits / np.maximum(counts, 1), truth.mean())
        rates[~others] = known[where[~others]]
    return rates
