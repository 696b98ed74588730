"""`home_hazard`: whether a home needs somebody now, from prior weights and from what was found on call-outs."""

from __future__ import annotations

import numpy as np

from ..errors import HearthError
from ..linfa import Linear
from ..logistic import sigmoid
from ..table import Table
from . import gates, priors, sensor_rows
from .candidate import Candidate, Feature, Options, manifest_text
from .measured import Measured
from .source import Rows, Source

PURPOSE = "Order homes by how likely they need somebody now. A low score is no all-clear."
# A little under the view's two levels of stillness, which are 0.5 and 3.
ASKS_FROM, RINGS_FROM = 0.4, 2.9
# By feature: the prior weight, the value at which somebody should look, what that value stands for, and the reason.
SIGNS = {
    "stillness": (2.85, 3.0, "a case is due", "长时间无人活动", "no sign of life for unusually long"),
    "gas": (1.8, 3.0, "10 %LEL", "燃气浓度偏高", "gas in the air"),
    "carbon_monoxide": (0.55, 9.5, "100 ppm", "一氧化碳浓度偏高", "carbon monoxide in the air"),
    "smoke": (4.5, 1.4, "two readings", "烟雾报警", "smoke"),
    "water_leak": (5.0, 1.0, "a leak", "漏水", "a water leak"),
    "heat": (1.1, 5.1, "54 °C", "室温过高", "a high room temperature"),
    "cold": (1.3, 3.3, "5 °C", "室温过低", "a low room temperature"),
    "damp": (1.5, 1.0, "100 %", "湿度过高", "very humid air"),
    "breathing": (2.5, 2.0, "6 or 27 a minute", "呼吸过慢或过快", "slow or fast breathing"),
    "pulse": (0.9, 5.5, "40 or 130 a minute", "心率过慢或过快", "a slow or fast pulse"),
    "sos": (8.0, 1.0, "one event", "按下紧急按钮", "the emergency button was pressed"),
    "help": (7.5, 1.0, "one event", "有人呼救", "a call for help"),
    "fall": (6.5, 1.0, "one event", "检测到跌倒", "a fall was reported"),
    "tamper": (2.0, 1.0, "one event", "设备被拆动", "a device was tampered with"),
}
UNCERTAINTY = 0.1
# The view scales stillness so that asking is `low` and ringing is `high`, which a fit must not change.
STILLNESS_DEVIATION = 0.001
# Call-outs are no sample of ordinary moments, so they hardly move the score of a quiet home.
INTERCEPT, INTERCEPT_DEVIATION = -5.0, 0.05
FOLDS, CALL_OUTS_LEAST = 4, 10

CALL_OUTS = "SELECT entity, ts, observed FROM v_outcome WHERE purpose = 'home_hazard'"

LIMITS = """## Limits

- The prior weights are this project's proposals, set by the thresholds of the safety rules. The score is not \
calibrated to how rare emergencies are: most long silences turn out to be harmless.
- It asks and rings only for stillness. Other hazards raise the score, and the rules open their cases.
- Somebody who is away for a day without a recorded absence gets a false case.
- Stillness is not measured during an absence or an outage, or while the home's heartbeats are missing. Without \
heartbeats, one home's broken connection looks like a collapse.
- Anybody's movement is a sign of life, so a partner or a pet hides a collapse. So does a sensor that keeps \
reporting 1, unless its mapping sets `only_changes`.
- Breathing is ignored while all sensors that report `bed` say that it is empty.
- The band is `unknown` instead of `low` while stillness is not measured, and the inactivity rules apply."""


def fit(source: Source, options: Options, _family: str) -> Candidate:
    source.use_view(sensor_rows.view("home_hazard"))
    rows = source.features("home_hazard", CALL_OUTS, options.people_most)
    if rows is None:
        raise HearthError(
            "the cluster knows no closed cases of hazards and no visits of tier `callout` in homes with sensors. "
            + sensor_rows.SIMULATED_PAST
        )
    if rows.table.names != list(SIGNS):
        raise HearthError(f"view home_hazard was changed: this recipe needs the features {', '.join(SIGNS)}")
    matrix, needed = rows.table.matrix(), int(rows.labels.sum())
    gates.enough(needed, len(rows) - needed, "call-outs on which help was needed", CALL_OUTS_LEAST)
    folds, scores = np.unique(rows.entities.astype(str), return_inverse=True)[1] % FOLDS, np.zeros(len(rows))
    for fold in range(FOLDS):
        scores[folds == fold] = _fit(rows.take(np.flatnonzero(folds != fold))).of(matrix[folds == fold])
    best = gates.best(options.ceiling, 1.0)
    measured = Measured.on(rows, scores, options.capacity, best, "call-outs")
    gates.refuse_too_good(measured.figures.area, best)
    model = _fit(rows)
    examples = np.diag([sign[1] for sign in SIGNS.values()])
    # Nearly all homes are quiet, so the examples make the package's rows show each weight.
    quiet = sensor_rows.reference(source, "home_hazard", "SELECT dwelling_id FROM dwelling").table.matrix()
    reference = np.concatenate([examples, quiet])
    table = Table(list(SIGNS), list(reference.T), reference, False)
    return Candidate(model, table, "home_hazard", PURPOSE, _manifest(model), _card(model, rows, measured), measured)


def _fit(rows: Rows) -> Linear:
    means = np.array([sign[0] for sign in SIGNS.values()])
    weights, intercept = priors.fit(
        rows.table.matrix(),
        rows.labels,
        np.append(means, INTERCEPT),
        np.array([STILLNESS_DEVIATION, *UNCERTAINTY * means[1:], INTERCEPT_DEVIATION]),
    )
    return Linear(
        weights, intercept, "A logistic regression", meaning="the probability that the home needs somebody now"
    )


def _manifest(model: Linear) -> str:
    """Asking and ringing begin at the same stillness whatever the weights are."""
    ask_score, min_score = sigmoid(model.intercept + model.weights[0] * np.array([ASKS_FROM, RINGS_FROM]))
    features = [Feature(name, "", zh, en, range=(0, 100)) for name, (*_, zh, en) in SIGNS.items()]
    return f"""priority = "safety"
missing = "flag"

[alert]
ask_score = {ask_score:.4f}
min_score = {min_score:.4f}
kind = "inactivity"
severity = "major"
applies.stillness = {{ from = {ASKS_FROM} }}
replaces_rules = true

[coverage]
all_of = ["stillness"]
keep_bands = ["medium", "high"]

{manifest_text(features, {"low": 0.0, "medium": 0.1, "high": 0.5}, min_change=0.002)}"""


def _card(model: Linear, rows: Rows, measured: Measured) -> str:
    lines = [
        "## Weights\n",
        f"Fitted on {len(rows):,} call-outs in {len(set(rows.entities)):,} homes; help was needed on "
        f"{rows.labels.mean():.0%}. Cross-validated by home, the AUC is {measured.figures.area.value:.3f}.\n",
        "| feature | prior | fitted | call-outs that show it | example | its score |\n|---|---|---|---|---|---|",
    ]
    for (name, (prior, value, example, *_)), weight, column in zip(SIGNS.items(), model.weights, rows.table.columns):
        score = sigmoid(model.intercept + weight * value)
        lines.append(f"| `{name}` | {prior} | {weight:.2f} | {np.count_nonzero(column)} | {example} | {score:.2f} |")
    return "\n".join([*lines, "", LIMITS])
