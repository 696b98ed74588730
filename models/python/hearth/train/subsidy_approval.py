"""The recipe of `subsidy_approval`: how likely an application is to be granted as it was filed."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from ..linfa import fit_logistic
from . import gates
from .candidate import Candidate, Feature, Options, manifest_text, measure, split, view_text
from .source import Source, outcomes

VIEW = "subsidy_approval"
RESIDENT = "subsidy.resident_key>resident"
HOUSEHOLD = f"{RESIDENT}.household_id>household"
HELPERS = {
    "income_pc": f'column = "{HOUSEHOLD}.income_pc"',
    # Of the next three it only counts whether they are missing.
    "application_row": 'column = "subsidy.grant_id", transform = "equals:-"',
    "resident_row": f'column = "{RESIDENT}.resident_key", transform = "equals:-"',
    "death_day": f'column = "{RESIDENT}.death_date"',
    "status_living": f'column = "{RESIDENT}.status", transform = "equals:living"',
}
# Somebody whom the register does not have is not registered here. Without an application nothing is known: 1 / 0.
LIVING = ("if(is_missing(application_row), 1 / 0, "
          "if(is_missing(resident_row), 0, coalesce(status_living, 1) * is_missing(death_day)))")
# State, reviewer, payment, amount and class of assistance follow from the decision, so none of them is a feature.
FEATURES = [
    Feature("conditions_met", 'column = "subsidy.match", transform = "equals:full"',
            "核对：政策条件是否均已证实", "check that every condition of the policy is proven", sign=1),
    Feature("condition_failed", 'column = "subsidy.match", transform = "equals:none"',
            "核对：是否有条件与登记信息不符", "check for a condition that the registers contradict", sign=-1),
    Feature("papers_missing", 'column = "subsidy.missing", transform = "length"',
            "核对：材料是否齐全", "check for missing papers and facts", sign=-1, range=(0, 64)),
    Feature("asset_flag", f'column = "{HOUSEHOLD}.asset_flag", transform = "is_true"',
            "核对：家庭财产", "check the household's assets", sign=-1),
    Feature("income", 'expression = "min(max(income_pc, 0), 12000)"',
            "核对：家庭人均收入", "check the income per head", default=4000, sign=-1, range=(0, 12000)),
    Feature("applicant_living", f'expression = "{LIVING}"',
            "核对：申请人是否健在、在册", "check that the applicant is alive and registered here", default=1),
]
VIEW_TEXT = view_text(VIEW, "application", FEATURES, HELPERS)
BANDS = {"in_turn": 0.0, "fast_track": 0.9}
COVERAGE = """

[coverage]
all_of = ["conditions_met", "condition_failed", "papers_missing"]
"""
# Not learnt: in a loaded register, those who have died since were alive when they applied.
LIVING_LOGIT = 6.0
CEILING = 0.99
PURPOSE = (
    "Find applications that can be granted quickly, and say what to check in the others. A person decides each one; "
    "a low score never refuses, cuts or delays anything."
)
DECIDED = outcomes("subsidy_approval")
LIMITS = f"""## Limits

It repeats what reviewers decided, with their errors, and it does not detect fraud. Each application is read as the \
cluster first saw it. If a department updated `match` or `missing` before it sent the row, the AUC is too high. \
The weight of `applicant_living` is set to {LIVING_LOGIT:g}, not learnt. Age and sex are not read."""


def fit(source: Source, options: Options, _family: str) -> Candidate:
    source.use_view(VIEW_TEXT)
    rows = source.labelled(VIEW, DECIDED, options.people_most, known_at="row_at")
    rows = rows.take(np.flatnonzero(rows.table.columns[-1] == 1))
    learnt, held = split(rows, "applications that were granted as filed")
    model = fit_logistic(learnt.table.matrix(), learnt.labels, [each.sign for each in FEATURES])
    model = replace(
        model,
        weights=np.append(model.weights[:-1], LIVING_LOGIT),
        intercept=model.intercept - LIVING_LOGIT,
        meaning="the probability that the application is granted as filed",
    )
    ceiling = gates.best(options.ceiling, CEILING)
    measured = measure(held, model.of(held.table.matrix()), options.capacity, ceiling, "applications")
    manifest = 'effect = "benefit"\n\n' + manifest_text(FEATURES, BANDS, min_change=0.001) + COVERAGE
    card = f"{measured.markdown(len(learnt))}\n\n{LIMITS}"
    return Candidate(model, learnt.table, VIEW, PURPOSE, manifest, card, measured)
