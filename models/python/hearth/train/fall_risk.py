"""`fall_risk`: published odds ratios as priors, updated by who fell in the district."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Optional

import numpy as np

from ..errors import HearthError
from . import gates, priors, sensor_rows
from .additive import Additive, StepFunction, step_of
from .candidate import Candidate, Feature, Options, manifest_text
from .measured import Measured
from .people import HELD_SHARE, SEED
from .recipes import FALL_RISK, UNEXAMINED
from .source import Rows, Source

AGE_FROM = 60
BANDS = {"low": 0.0, "medium": 0.2, "high": 0.4}
# The standard deviation of a prior, as a share of its log odds ratio.
UNCERTAINTY = 0.3
INTERCEPT, INTERCEPT_DEVIATION = -2.0, 1.0
REVIEW = "Deandrea et al. 2010, a review of 74 cohorts (10.1097/EDE.0b013e3181e89905)"
GAIT_STUDY = "from an AUC of 0.69 in 217 older people (PMC4912425), assuming a spread of 0.27 m/s"


@dataclass(frozen=True)
class Effect:
    """The odds grow by `ratio` for each unit of `dose`. `values` are those that the model tells apart.

    Where the feature is not measured, it counts as the `typical` value."""

    ratio: float
    per: str
    values: np.ndarray
    typical: Optional[float] = None
    dose: Callable[[np.ndarray], np.ndarray] = np.asarray
    source: str = "assumed"

    def limits(self) -> tuple[float, float]:
        return 0, float(self.values[-1])

    def steps(self, unmeasured: float) -> tuple[np.ndarray, np.ndarray]:
        """The edges between the steps, and the dose of each."""
        edges = (self.values[1:] + self.values[:-1]) / 2
        if self.typical is None:
            return edges, self.dose(self.values)
        return np.append(unmeasured, edges), self.dose(np.append(self.typical, self.values))


YES_NO = np.arange(2)
EFFECTS = {
    "age": Effect(1.15, "ten years", np.arange(AGE_FROM, 106), dose=lambda years: (years - 70) / 10),
    "female": Effect(1.1, "woman", YES_NO),
    "falls_12m": Effect(2.8, "first fall; three count twice, seven three times", np.arange(25) / 2, 0.2,
                        lambda falls: np.log2(1 + falls), REVIEW),
    "gait_aid": Effect(2.2, "yes", YES_NO, 0.15, source="the same review"),
    "vertigo": Effect(1.8, "yes", YES_NO, 0.15, source="the same review"),
    "drugs_n": Effect(1.04, "medicine", np.arange(13), 2),
    "vision": Effect(1.1, "grade, 0 good to 3", np.arange(4), 0.3),
    "hearing": Effect(1.05, "grade, 0 good to 3", np.arange(4), 0.3),
    "cognition_score": Effect(1.1, "five points below 30", np.arange(0, 31, 2), 26, lambda points: (30 - points) / 5),
    "dep_score": Effect(1.15, "five points of 15", np.arange(16), 2, lambda points: points / 5),
    "assessed_ability": Effect(1.2, "level, 1 intact to 5", np.arange(1, 6), 1.3, lambda level: level - 1.3),
    "lives_alone": Effect(1.1, "yes", YES_NO),
    "gait_speed_mean_7d": Effect(1.3, "0.1 m/s slower", np.arange(5, 101) / 50, 1.0, lambda speed: 10 * (1 - speed),
                                 GAIT_STUDY),
}
DEFAULTS = {"age": 75, **dict.fromkeys(FALL_RISK.examined, UNEXAMINED)}
# What the view may give, where that differs from the values of the effect.
RANGES = {
    "age": (0, 120), "gait_speed_mean_7d": (0, 3),
    **dict.fromkeys(("door_n_1d", "motion_n_1d", "motion_n_7d"), (0, 1_000_000)),
}
MANIFEST = f"""priority = "safety"
missing = "flag"
max_age_s = 34560000

{FALL_RISK.applies}

[coverage]
min = 0.25
any_of = ["falls_12m", "gait_aid", "gait_speed_mean_7d"]
keep_bands = ["high"]

[alert]
min_score = 0.6
kind = "fall_risk"
severity = "minor"
"""
OLDER_PEOPLE = f"""SELECT resident_key FROM resident
WHERE resident_key IN (SELECT resident_key FROM v_population WHERE lives_here)
AND birth_ym < strftime(now()::TIMESTAMP - INTERVAL {AGE_FROM} YEAR, '%Y-%m')"""
LIMITS = """- The effect of walking speed comes from a study of past falls that adjusts for nothing. \
A prospective study that adjusts for health found only 1.07 per 0.1 m/s (PMC2709543), \
so a slow walker with a poor examination may be scored \
too high. Fast walkers fall more often outdoors (PubMed 21649615), which a monotone model cannot show.
- A fall counts for the wearer, from a `fall` event or a `fall` case. In a shared home it counts for nobody if the \
wearer is unknown, and for everybody if it was recorded before hearth knew wearers.
- Alarms up to 15 minutes apart are one fall, as are all that a model adds to one open case. A fall stops counting \
when its case is closed as a false alarm, a test or a duplicate, unless its event has a wrong time.
- The band is `unknown` unless four inputs are measured, among them earlier falls, a walking aid or walking speed. \
`high` is always shown.
- The counts of doors and movements are the whole home's and have no effect, so neither a housemate nor an absence \
changes the score. They are inputs so that the tensor of version 2 still fits."""


def fit(source: Source, options: Options, _family: str) -> Candidate:
    source.use_view(sensor_rows.view("fall_risk"))
    rows = source.features("fall_risk", FALL_RISK.rows, options.people_most)
    if rows is None:
        raise HearthError(
            f"the cluster knows no {FALL_RISK.cases} of whom it also knows what was known before: it needs two "
            f"examinations a year apart. {sensor_rows.SIMULATED_PAST}"
        )
    is_old = rows.table.matrix()[:, rows.table.names.index("age")] >= AGE_FROM
    if not is_old.all():
        source.remarks.note(f"Dropped: {np.sum(~is_old):,} rows of people under {AGE_FROM}.")
    rows = rows.take(np.flatnonzero(is_old))
    fallers, best = int(rows.labels.sum()), gates.best(options.ceiling, FALL_RISK.ceiling)
    gates.enough(fallers, len(rows) - fallers, FALL_RISK.cases)
    gates.refuse_leaks(rows.table, rows.labels, FALL_RISK.single)
    learnt, held = rows.apart(HELD_SHARE, SEED)
    model, effects = _fit(learnt)
    measured = Measured.on(held, model.of(held.table.matrix()), options.capacity, best)
    gates.refuse_too_good(measured.figures.area, best)
    reference = sensor_rows.reference(source, "fall_risk", OLDER_PEOPLE, hours=7 * 24).table
    features = [
        Feature(name, "", *words, default=DEFAULTS.get(name, 0), range=RANGES.get(name) or EFFECTS[name].limits())
        for name, words in FALL_RISK.reasons.items()
    ]
    manifest = f"{MANIFEST}\n{manifest_text(features, BANDS, min_change=0.002)}"
    scores = model.of(reference.matrix())
    bands = (
        f"| band | share of people |\n|---|---|\n| medium or higher | {np.mean(scores >= BANDS['medium']):.1%} |\n"
        f"| high | {np.mean(scores >= BANDS['high']):.1%} |"
    )
    card = "\n\n".join([effects, measured.markdown(len(learnt)), bands, f"## Limits\n\n- {FALL_RISK.limits}\n{LIMITS}"])
    return Candidate(model, reference, "fall_risk", FALL_RISK.purpose, manifest, card, measured)


def _fit(rows: Rows) -> tuple[Additive, str]:
    """The model, and the card's table of its effects."""
    names, matrix = rows.table.names, rows.table.matrix()
    steps = {name: effect.steps(DEFAULTS.get(name, 0)) for name, effect in EFFECTS.items()}
    taken = {name: step_of(edges, matrix[:, names.index(name)]) for name, (edges, _) in steps.items()}
    design = np.column_stack([doses[taken[name]] for name, (_, doses) in steps.items()])
    means = np.log([effect.ratio for effect in EFFECTS.values()])
    weights, intercept = priors.fit(
        design, rows.labels, np.append(means, INTERCEPT), np.append(UNCERTAINTY * means, INTERCEPT_DEVIATION)
    )
    functions = []
    lines = ["## Odds ratios\n", "Each effect is monotone. What is not measured counts as a typical value.\n",
             "| feature | per | prior | fitted | source of the prior |", "|---|---|---|---|---|"]
    for (name, effect), weight, column in zip(EFFECTS.items(), weights, design.T):
        edges, doses = steps[name]
        covers = 1 + np.bincount(taken[name], minlength=len(doses))
        functions.append(StepFunction(names.index(name), edges, weight * doses, covers))
        fitted = f"{np.exp(weight):.2f}" if np.ptp(column) else "the prior: no rows"
        lines.append(f"| `{name}` | {effect.per} | {effect.ratio} | {fitted} | {effect.source} |")
    meaning = "the probability of a fall within twelve months"
    return Additive(functions, intercept, len(names), meaning=meaning), "\n".join(lines)
