"""Decides whether a model predicts better than chance."""

from __future__ import annotations

from typing import Optional

import numpy as np

from .measures import Area, area

# Scores that only order the rows.
ANOMALY, HAZARD = "anomaly", "hazard"


def concordance(hazards: np.ndarray, times: np.ndarray) -> float:
    """Harrell's: how often the one who failed first has the higher hazard. A negative time is a censored one."""
    wins = pairs = 0.0
    for at in np.flatnonzero(times > 0):
        later = hazards[np.abs(times) > times[at]]
        wins, pairs = wins + np.sum(later < hazards[at]) + np.sum(later == hazards[at]) / 2, pairs + len(later)
    return wins / pairs if pairs else np.nan


def lack_of_skill(scores: np.ndarray, truth: Optional[np.ndarray], held_out: Optional[Area], ranks: str = "") -> str:
    """The evidence that a model has no skill; empty if it has some, or if nothing was measured."""
    if held_out is not None:
        return _by_auc(held_out, "held-out rows")
    if truth is None:
        return ""
    known = np.isfinite(scores) & np.isfinite(truth)
    scores, truth = scores[known], truth[known]
    if ranks == HAZARD:
        found = concordance(scores, truth)
        return f"concordance {found:.3f} on the rows given is no better than chance" if found <= 0.5 else ""
    if set(truth) == {0.0, 1.0}:
        return _by_auc(area(scores, truth), "the rows given")
    if len(set(truth)) < 2 or ranks:
        return ""
    r2 = 1 - np.mean((scores - truth) ** 2) / truth.var()
    return "" if r2 > 0 else f"R2 {r2:.3f} on the rows given is no better than predicting the mean"


def _by_auc(auc: Area, rows: str) -> str:
    interval = "" if auc.low is None else f" (95 %: {auc.low:.3f} to {auc.high:.3f})"
    return "" if auc.has_skill else f"AUC {auc.value:.3f}{interval} on {rows} is no better than chance"
