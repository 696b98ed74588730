"""The recipe of `satisfaction`: how likely one service is to get a mark of three stars or fewer."""

from __future__ import annotations

from . import gates, text_logistic
from .candidate import Candidate, Feature, Options, manifest_text, measure, split, view_text
from .people import POOR
from .source import Source, outcomes

VIEW = "service_satisfaction"
HELPERS = {
    "price_fen": 'column = "service_record.price_fen"',
    "subsidy_fen": 'column = "service_record.subsidy_fen"',
    "wait_minutes": 'column = "service_record.wait_minutes"',
    **{
        f"{owner}_{aggregate}": f'rows = "service_record", via = "service_record.{key}", of = "score1_5", '
        f'aggregate = "{aggregate}", window = "365d"'
        for owner, key in (("provider", "org_id"), ("client", "resident_key"))
        for aggregate in ("sum", "count")
    },
}
# Mean marks start from a few marks of four stars, so that a single mark does not decide. The comment comes last.
FEATURES = [
    Feature("provider_stars", 'expression = "(provider_sum + 20) / (provider_count + 5)"',
            "该机构其他服务的评分", "the provider's marks for other services", default=4, sign=-1, range=(1, 5)),
    Feature("client_stars", 'expression = "(client_sum + 8) / (client_count + 2)"',
            "本人对其他服务的评分", "this person's marks for other services", default=4, sign=-1, range=(1, 5)),
    Feature("price_yuan", 'expression = "min(max(price_fen - coalesce(subsidy_fen, 0), 0) / 100, 200)"',
            "自付价格", "the price after subsidy", default=30, sign=1, range=(0, 200)),
    Feature("waited", 'expression = "min(max(wait_minutes, 0), 180)"',
            "等候时间", "the time spent waiting", default=15, sign=1, range=(0, 180)),
    Feature("comment", 'column = "service_record.comment", transform = "text"', "评价内容", "the comment", None),
]
VIEW_TEXT = view_text(VIEW, "service_record", FEATURES, HELPERS)
BANDS = {"good": 0.0, "uncertain": 0.3, "poor": 0.5}
COVERAGE = """

[coverage]
any_of = ["waited", "comment"]
keep_bands = ["uncertain", "poor"]
"""
CEILING = 0.99
PURPOSE = (
    "Find services that probably disappointed, above all those without a mark, so that somebody asks and the provider "
    "is looked at. No judgement of a person or a worker, and no ground for a sanction."
)
MARKED = outcomes("satisfaction")
LIMITS = """## Limits

It learns from services that got a mark. Where dissatisfied people answer less, its scores are too low. It counts \
runs of up to three characters that its training comments had, and understands neither other words nor irony."""


def fit(source: Source, options: Options, _family: str) -> Candidate:
    source.use_view(VIEW_TEXT)
    rows = source.labelled(VIEW, MARKED, options.people_most)
    learnt, held = split(rows, "services with a mark of three stars or fewer")
    signs = [each.sign for each in FEATURES[:-1]]
    trial = text_logistic.fit(learnt.table, learnt.labels, signs)
    ceiling = gates.best(options.ceiling, CEILING)
    measured = measure(held, trial.predict(held.table), options.capacity, ceiling, "services")
    model = text_logistic.fit(rows.table, rows.labels, signs)
    commented = int((rows.table.columns[-1] != "").sum())
    card = (
        f"The score is the probability of a mark of {POOR} stars or fewer: **high is bad**. It is a logistic "
        f"regression over four numbers and {len(model.grams):,} runs of characters from {commented:,} comments. "
        f"A service's own mark is never read. After the test below it was fitted again on all {len(rows):,} services."
        f"\n\n{measured.markdown(len(learnt))}\n\n{LIMITS}"
    )
    manifest = manifest_text(FEATURES, BANDS, min_change=0.01) + COVERAGE
    answers = model.predict(rows.table)
    return Candidate(model.to_onnx(), rows.table, VIEW, PURPOSE, manifest, card, measured, answers)
