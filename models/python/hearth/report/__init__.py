"""`report`: how good a model is, on one page."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any, Optional, Union

import numpy as np
import onnx

from ..compare import compare
from ..errors import HearthError
from ..export import export
from ..score import EXACT, Score, outcomes
from ..skill import ANOMALY
from ..table import Table
from .figures import Figures, figures, named_groups
from .layout import Page
from .page import page
from .regression import Regression
from .words import Words


@dataclass(frozen=True)
class Report:
    """Its text is what `print` shows; `figures` has the numbers."""

    figures: Union[Figures, Regression]
    title: str
    language: str
    of_people: bool = True

    def __repr__(self) -> str:
        return self._page().text(self.title)

    def html(self) -> str:
        return self._page().html(self.title, Words(self.language))

    def _page(self) -> Page:
        words = Words(self.language, self.of_people)
        return self.figures.page(words) if isinstance(self.figures, Regression) else page(self.figures, words)


def report(
    model_or_scores: Any,
    labels: Any,
    *,
    rows: Any = None,
    groups: Any = None,
    capacity: Optional[int] = None,
    ceiling: Optional[float] = None,
    positive: Any = None,
    title: str = "",
    language: str = "en",
    out: Optional[Union[str, Path]] = "report.html",
    ranking: bool = False,
    of_people: bool = True,
) -> Report:
    """Holds scores beside what came true, and writes a page.

    Take people from whom the model has not learnt: on others it looks better than it is.

    model_or_scores  a score for each one; or a fitted model or .onnx file, with `rows`
    labels           what came true: 0 and 1, the label `positive` and others, or numbers for a regression
    rows             what the model reads; where it leaks, the columns that tell the label are named
    groups           whom to compare: a column, or several as a table or by name
    capacity         how many people can be visited; else a tenth of them
    ceiling          the best AUC that is possible; a better model is told as leaking
    language         "en" or "zh"
    out              the file to write; None writes none
    ranking          the scores are no probabilities, although they lie from 0 to 1
    of_people        False speaks of outcomes and checks instead of people and visits
    """
    words = Words(language)
    table = None if rows is None else Table.of(rows)
    scores, positive, ranks = _scores(model_or_scores, table, positive)
    numbers = np.asarray(labels).reshape(-1)
    is_numeric = positive is None and numbers.dtype.kind in "fiu"
    if is_numeric and ranks == ANOMALY and set(numbers) == {-1, 1}:
        positive = -1  # As scikit-learn labels outliers.
    is_regression = is_numeric and np.isfinite(numbers).all() and len(np.unique(numbers)) > 2
    truth = numbers.astype(np.float64) if is_regression else outcomes(labels, positive)
    for what, count in (("labels", len(truth)), ("rows", len(scores if table is None else table))):
        if count != len(scores):
            raise HearthError(f"there are {len(scores):,} scores, and {count:,} {what}")
    if is_regression and (capacity, ceiling) != (None, None):
        raise HearthError("the outcomes are numbers, and a capacity or a ceiling needs cases: leave it out")
    named = named_groups(groups, len(scores))
    are_probabilities = not (ranking or ranks) and np.min(scores) >= 0 and np.max(scores) <= 1
    found = Regression(scores, truth, named) if is_regression else figures(
        scores, truth, named, capacity, ceiling, table, bool(are_probabilities))
    made = Report(found, title or words("title"), language, of_people)
    if out is not None:
        Path(out).write_text(made.html(), encoding="utf-8")
    return made


def _scores(given: Any, table: Optional[Table], positive: Any) -> tuple[np.ndarray, Any, str]:
    """The scores, the label that they are of, and `Exported.ranks`."""
    ranks = ""
    is_file = isinstance(given, (str, Path, onnx.ModelProto))
    if not (is_file or hasattr(given, "predict") or callable(given)):
        scores = np.asarray(given, dtype=np.float64).reshape(-1)
    elif table is None:
        raise HearthError("a model needs rows= to score; or give its scores")
    elif hasattr(given, "predict_proba"):
        score = Score.among(list(given.classes_), positive)
        scores = score.of(given.predict_proba(table.source))
        positive = given.classes_[score.place]
    else:
        exported = export(given, table)
        score, ranks = Score.among(exported.classes, None), exported.ranks
        scores = compare(exported, table, score, None, EXACT).scores
    if not len(scores) or not np.isfinite(scores).all():
        raise HearthError("the scores must be numbers without gaps")
    return scores, positive, ranks
