"""Which number of a model is its score."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Optional

import numpy as np

from .errors import HearthError
from .table import as_text

# How far a number may lie off by the way it is computed alone.
EXACT = 1e-5
# Labels that name the positive class by convention, as the cluster knows them.
POSITIVE = ("1", "1.0", "true", "yes", "y", "positive", "pos", "是")


@dataclass(frozen=True)
class Score:
    """The probability of `positive`, which has its place among the classes; without classes the only number."""

    classes: Optional[list[Any]]
    place: int = 0

    @classmethod
    def among(cls, classes: Optional[list[Any]], positive: Any) -> Score:
        """The second of two classes, as the cluster takes it, where no other one is named."""
        if classes is None:
            return cls(None)
        names = [str(each) for each in classes]
        if positive is None and len(names) != 2:
            raise HearthError(
                f"the classes are {', '.join(names)}: say whose probability is the score, as positive={names[-1]!r}")
        if positive is not None and str(positive) not in names:
            raise HearthError(f"positive={positive!r} is none of the classes {', '.join(names)}")
        return cls(classes, 1 if positive is None else names.index(str(positive)))

    @property
    def positive(self) -> Optional[str]:
        return None if self.classes is None else str(self.classes[self.place])

    @property
    def is_named(self) -> bool:
        """Whether the manifest has to name the class."""
        return self.classes is not None and (len(self.classes), self.place) != (2, 1)

    @property
    def is_conventional(self) -> bool:
        """Whether the direction is clear although nobody names a class."""
        return self.positive is None or self.positive.lower() in POSITIVE

    def of(self, answers: Any) -> np.ndarray:
        """The score of each row, of a list of numbers or a column a class."""
        values = np.asarray(answers, dtype=np.float64)
        values = values.reshape(len(values), -1)
        wide = values.shape[1]
        if wide == 1:
            return values[:, 0]
        if wide != len(self.classes or []):
            raise HearthError(f"the model gives {wide} numbers a row, and one is the score: let it give that one "
                              "alone, or push it with vector=True")
        return np.asarray(values[:, self.place])

    def truth(self, labels: Any) -> np.ndarray:
        """What was to be learnt, as numbers: 1 where a label is the class of the score."""
        labels = np.asarray(labels).reshape(-1)
        if self.classes is None:
            return np.asarray(labels, dtype=np.float64)
        names = [str(label) for label in labels]
        found = sorted(set(names))
        # A file has no labels, and True is learnt as 1: then the order of the labels is that of the classes.
        is_known = not set(found).isdisjoint(map(str, self.classes))
        wanted = self.positive if is_known else found[min(self.place, len(found) - 1)]
        return np.array([name == wanted for name in names], dtype=np.float64)

    def check(self, scores: np.ndarray, truth: Optional[np.ndarray], title: str) -> None:
        """Refuses raw sums where a probability is meant."""
        is_probability = self.classes is not None or (truth is not None and len(np.unique(truth)) == 2)
        least, largest = float(np.nanmin(scores)), float(np.nanmax(scores))
        if is_probability and not (least >= -EXACT and largest <= 1 + EXACT):
            raise HearthError(
                f"{title} gives {least:.3g} to {largest:.3g}, which is no probability: end it in a Sigmoid (one "
                "output) or a Softmax (two); where the score is meant so, leave y out")


def outcomes(labels: Any, positive: Any = None) -> np.ndarray:
    """1 for each label that is `positive`, else 0; without one, labels are 0 and 1 themselves."""
    texts = [as_text(label) for label in np.asarray(labels, dtype=object).reshape(-1)]
    found, wanted = sorted(set(texts)), "1" if positive is None else as_text(positive)
    if "" in found:
        raise HearthError(
            f"{texts.count(''):,} labels are missing: leave out whoever has no outcome yet"
        )
    if len(found) < 2:
        raise HearthError("the labels are all alike: give people of both kinds")
    if wanted not in found or (positive is None and found != ["0", "1"]):
        raise HearthError(
            f"the labels are {', '.join(found[:5])}: "
            f"say which one is the case, as positive={found[-1]!r}"
        )
    return np.array([each == wanted for each in texts], dtype=np.float64)
