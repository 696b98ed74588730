"""`train`: one of the bureau's models, from what the cluster itself has recorded."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Optional, Union

from .. import view_store
from ..cluster import Cluster
from ..errors import HearthError
from ..pushing import Pushed, connected, push
from . import (
    activity_index, fall_detect, fall_risk, home_hazard, organisations, residents, service_satisfaction,
    subsidy_approval,
)
from .candidate import Candidate, Options
from .coverage import Remarks
from .measured import Measured
from .recipes import FALL_RISK, SATISFACTION, SUBSIDY_TRIAGE
from .recipes import Recipe as Recipe
from .source import Source

RECIPES = {"fall_risk": FALL_RISK, "subsidy_triage": SUBSIDY_TRIAGE, "satisfaction": SATISFACTION}
# By model and family. The first family is the one in the zoo.
TRAINERS: dict[str, dict[str, Callable[[Source, Options, str], Candidate]]] = {
    "fall_risk": {"trees": fall_risk.fit, "scorecard": partial(residents.fit, FALL_RISK)},
    "fall_detect": {"network": fall_detect.fit},
    "home_hazard": {"logistic": home_hazard.fit},
    "subsidy_triage": {"trees": partial(residents.fit, SUBSIDY_TRIAGE)},
    "subsidy_approval": {"logistic": subsidy_approval.fit},
    "satisfaction": {"logistic": service_satisfaction.fit, "ordinal": partial(residents.fit, SATISFACTION)},
    "activity": {"index": activity_index.fit, "topsis": organisations.candidate},
}
MODELS = tuple(TRAINERS)
FAMILIES = {model: tuple(families) for model, families in TRAINERS.items()}
# Where no family is asked for, these models are made in all of theirs, the others in their first.
IN_ALL_FAMILIES = ("fall_risk",)
# What is read at once; a district's other people are left for the next training.
PEOPLE_MOST = 50_000


@dataclass(frozen=True)
class Trained:
    """A version in the cluster; `measured` is None where nothing comes true."""

    pushed: Pushed
    family: str
    measured: Optional[Measured]

    def __repr__(self) -> str:
        return "\n  ".join([repr(self.pushed), *self.summary()])

    def summary(self) -> list[str]:
        """The family, how it did on held-out people, and for whom it did worse."""
        lines = [self.family]
        if self.measured is not None:
            area = self.measured.figures.area
            bounds = "" if area.low is None else f", 95 %: {area.low:.3f} to {area.high:.3f}"
            lines[0] += f": AUC {area.value:.3f}{bounds}, on {self.measured.figures.people:,} {self.measured.unit} it never saw"
            lines += [f"worse for {each}" for each in self.measured.worse]
        return lines


def train(
    model: str,
    *,
    address: Union[str, Cluster, None] = None,
    author: Optional[str] = None,
    name: Optional[str] = None,
    families: Sequence[str] = (),
    capacity: Optional[int] = None,
    ceiling: Optional[float] = None,
    people_most: int = PEOPLE_MOST,
    out: Optional[Union[str, Path]] = None,
    recordings: Optional[Union[str, Path]] = None,
    reuse: bool = False,
) -> list[Trained]:
    """Reads what was known and what came true, fits, measures on people it never saw, and pushes a version.

    model       one of MODELS
    name        of the model in the cluster; else the same
    families    some of FAMILIES[model], a version each
    capacity    how many people can be visited; else a tenth of them
    ceiling     the best AUC that is possible; a better model is refused as leaking
    people_most of how many people is read
    out         a folder for the packages
    recordings  for fall_detect: a CSV file of labelled recordings, in place of the cluster's samples
    reuse       if a version has this content already, return it instead of pushing another
    """
    if model not in MODELS:
        raise HearthError(f"{model} is none of {', '.join(MODELS)}")
    wanted = tuple(families) or FAMILIES[model][: None if model in IN_ALL_FAMILIES else 1]
    strange = [each for each in wanted if each not in FAMILIES[model]]
    if strange:
        raise HearthError(f"{model} is not made as {strange[0]}, but as {' or '.join(FAMILIES[model])}")
    name, author = name or model, author or os.environ.get("USER") or "operator"
    if recordings and model != "fall_detect":
        raise HearthError(f"recordings are for fall_detect, not for {model}")
    options = Options(capacity, ceiling, people_most, Path(recordings) if recordings else None)
    with connected(address) as cluster, Source(cluster, author) as source:
        candidates, remarks = _fit_each(source, model, wanted, options)
        views = [view_store.find(cluster, source.named(each.view)) for each in candidates.values()]
    trained = []
    for (family, each), view in zip(candidates.items(), views):
        folder = None if out is None else Path(out) / f"{name}_{family}"
        pushed = push(
            each.model, each.rows, name=name, view=f"{view.name}@{view.version}", intended_use=each.purpose,
            manifest=each.manifest,
            card=_with_rows(each.card, remarks[family]), address=address, author=author, out=folder, answers=each.answers,
            held_out=None if each.measured is None else each.measured.figures.area, is_reference=True, reuse=reuse,
        )
        pushed.notes += remarks[family].notes
        if each.caveat:
            pushed.notes.append(each.caveat)
        if folder is not None:
            (folder / "view.toml").write_text(view.text, "utf-8")
        trained.append(Trained(pushed, family, each.measured))
    return trained


def _fit_each(
    source: Source, model: str, families: Sequence[str], options: Options
) -> tuple[dict[str, Candidate], dict[str, Remarks]]:
    """By family, the candidate and the remarks on its rows. Of several families, those that the data allow."""
    candidates, remarks, errors = {}, {}, {}
    for family in families:
        source.remarks = remarks[family] = Remarks()
        try:
            candidates[family] = TRAINERS[model][family](source, options, family)
        except HearthError as error:
            errors[family] = error
    if not candidates:
        raise errors[families[0]]
    for family, failure in errors.items():
        print(f"{model} as {family} is left out: {failure}", file=sys.stderr)
    return candidates, remarks


def _with_rows(card: str, remarks: Remarks) -> str:
    return "\n\n".join([card, "## Training rows", *remarks.paragraphs]) if remarks.paragraphs else card
