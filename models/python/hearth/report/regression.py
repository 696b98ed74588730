"""The report of a model whose outcomes are numbers."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from ..measures import Z, rank_correlation
from .charts import Chart
from .figures import large_groups
from .layout import Page
from .page import left_out
from .words import Words

POINTS_MAX = 1_000


@dataclass(frozen=True)
class Regression:
    """Errors are the score minus the outcome."""

    scores: np.ndarray
    truth: np.ndarray
    groups: dict[str, list[str]]

    @property
    def bias(self) -> float:
        return float(np.mean(self.scores - self.truth))

    @property
    def mean_absolute_error(self) -> float:
        return float(np.mean(np.abs(self.scores - self.truth)))

    @property
    def root_mean_square_error(self) -> float:
        return float(np.sqrt(np.mean((self.scores - self.truth) ** 2)))

    @property
    def r2(self) -> float:
        return float(1 - self.root_mean_square_error**2 / self.truth.var()) if self.truth.var() else np.nan

    @property
    def rank_correlation(self) -> float:
        return rank_correlation(self.scores, self.truth)

    def page(self, words: Words) -> Page:
        truth = self.truth
        figures = [
            ("absolute", _plain(self.mean_absolute_error), np.mean(np.abs(truth - np.median(truth)))),
            ("squared", _plain(self.root_mean_square_error), truth.std()),
            ("bias", _plain(self.bias), 0), ("r2", f"{self.r2:.3f}", 0), ("rank", f"{self.rank_correlation:.3f}", 0),
        ]
        members, small = large_groups(self.groups)
        heads = tuple(map(words, ("outcome_count", "mean_outcome", "score", "bias", "absolute")))
        groups = [[(name or words("group"), *heads),
                   *((value or words("unknown"), *self._cells(inside)) for value, inside in large.items())]
                  for name, large in members.items()]
        return Page(words("outcomes", count=len(truth), least=_plain(truth.min()), most=_plain(truth.max())),
                    [(words(key), value, words(f"{key}_means", base=_plain(base))) for key, value, base in figures],
                    self._verdict(words), [(words("reliability"), self._scatter(words), words("scatter_note"))],
                    groups, [], left_out(small, words))

    def _verdict(self, words: Words) -> list[str]:
        if not self.r2 <= 0:
            return []
        is_ordered = abs(self.rank_correlation) * np.sqrt(len(self.truth) - 1) > Z
        return [*map(words, ("other scale", "other_scale_why") if is_ordered else ("no skill", "no_fit_why"))]

    def _cells(self, inside: np.ndarray) -> list[str]:
        group = Regression(self.scores[inside], self.truth[inside], {})
        means = (group.truth.mean(), group.scores.mean(), group.bias, group.mean_absolute_error)
        return [f"{len(group.truth):,}", *map(_plain, means)]

    def _scatter(self, words: Words) -> Chart:
        both = np.concatenate([self.scores, self.truth])
        chart = Chart(words("predicted"), words("observed"), both.max(), both.min())
        chart.diagonal()
        for at in np.random.default_rng(0).permutation(len(self.truth))[:POINTS_MAX]:
            chart.point(self.scores[at], self.truth[at], "r='2' fill-opacity='.5'")
        return chart


def _plain(value: float) -> str:
    return f"{value:,.0f}" if abs(value) >= 1_000 else f"{value:.4g}"
