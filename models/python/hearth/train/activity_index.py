"""The recipe of `activity`: a fixed index of what an organisation reports, tested on the cluster's own history.

reports/catalogue/shared/activity.sql evaluates the same formula for past days.
"""

from __future__ import annotations

from typing import Optional

import numpy as np

from ..errors import HearthError
from ..linfa import Linear
from ..table import Table
from . import gates
from .candidate import Candidate, Feature, Options, manifest_text, measure, view_text
from .measured import Measured
from .organisations import PURPOSE
from .source import Rows, Source

VIEW = "activity_index"
# Column of org_month: the monthly value that earns half of its points, and its name in reasons.
INDICATORS = {
    "events": (1.5, "活动次数", "events"),
    "people": (40, "参加人次", "attendance"),
    "reports": (1, "报送次数", "reports"),
    "funds_fen": (400_000, "资金", "funds"),
    "vol_hours": (20, "志愿服务时长", "volunteer hours"),
}
WINDOWS = {365: ("近一年", "the last year"), 90: ("近90天", "the last 90 days")}
HELPERS = {
    f"{column}_mean_{days}d": f'rows = "org_month", of = "{column}", aggregate = "mean", window = "{days}d"'
    for column in INDICATORS
    for days in WINDOWS
}
PARTS = [
    Feature(f"{column}_{days}d", f'expression = "1 - {half} / ({half} + max({column}_mean_{days}d, 0))"',
            when_zh + zh, f"{en} in {when_en}")
    for column, (half, zh, en) in INDICATORS.items()
    for days, (when_zh, when_en) in WINDOWS.items()
]
FEATURES = [
    *PARTS,
    Feature("months_reported", 'rows = "org_month", of = "ym", aggregate = "count"', "已有月报数", "months reported",
            range=(0, 1200)),
]
VIEW_TEXT = view_text(VIEW, "organisation", FEATURES, HELPERS)
BANDS = {"dormant": 0.0, "weak": 0.13, "active": 0.3, "very_active": 0.6}
COVERAGE = """

[coverage]
all_of = ["events_365d"]
keep_bands = ["active", "very_active"]
"""
MODEL = Linear(
    np.append(np.full(len(PARTS), 1 / len(PARTS)), 0), 0.0,
    title="a fixed index", logistic=False, meaning="how active the organisation is, from 0 to 1",
)
QUARTERS_MIN = 20
FORMULA = f"""## The formula

Each indicator's mean per reported month, x, earns x / (x + h), once over 365 days and once over 90. The index is the \
mean of these ten parts. h is {", ".join(f"{half:,} for `{name}`" for name, (half, _, _) in INDICATORS.items())}. \
These values are assumptions, and nothing is fitted. Below {BANDS["weak"]} an organisation counts as dormant."""
LIMITS = """## Limits

It sees only what is reported. A small organisation ranks low without doing badly, and one whose reports are two \
months late loses up to half of its index. An organisation that never reported gets no score."""


def fit(source: Source, options: Options, _family: str) -> Candidate:
    source.use_view(VIEW_TEXT)
    everybody = "SELECT DISTINCT org_id AS entity, now()::TIMESTAMP AS row_at, org_id AS person, 0 AS label"
    rows = source.labelled(VIEW, f"{everybody} FROM org_month", options.people_most)
    if not len(rows):
        raise HearthError("the cluster knows no month of an organisation: load the tables organisation and org_month")
    measured = _backtest(source, options)
    quality = "The cluster has too few months to test what the index foretells."
    if measured is not None:
        auc = measured.figures.area
        quality = (
            f"In {measured.figures.people:,} past quarters, the index told with an AUC of {auc.value:.3f} whether the "
            "organisation's next quarter was more active than the median. Quarters of one organisation are not "
            "independent, so this is less certain than their number suggests."
        )
    manifest = "applies.months_reported.from = 1\n\n" + manifest_text(FEATURES, BANDS, min_change=0) + COVERAGE
    card = f"{FORMULA}\n\n## How good it is\n\n{quality}\n\n{LIMITS}"
    return Candidate(MODEL, rows.table, VIEW, PURPOSE, manifest, card, measured)


def _backtest(source: Source, options: Options) -> Optional[Measured]:
    """Reads org_month itself: `features_at` knows no organisation before the day of its register."""

    def part(column: str, window: str) -> str:
        half = INDICATORS[column][0]
        return f"1 - {half} / ({half} + greatest(avg({column}) OVER {window}, 0))"

    # The windows as they stand on the 28th of each month.
    past = {days: f"(own RANGE {days - 27} PRECEDING)" for days in WINDOWS}
    parts = ", ".join(f"{part(column, past[days])} AS {column}_{days}d" for column in INDICATORS for days in WINDOWS)
    coming = " + ".join(part(column, "coming") for column in INDICATORS)
    cells = source.ask(f"""
        SELECT org_id, {parts}, count(*) OVER own AS months_reported, {coming} AS next_quarter
        FROM (SELECT *, try_strptime(ym, '%Y-%m')::DATE - DATE '1970-01-01' AS first_day FROM org_month)
        WHERE first_day IS NOT NULL
        WINDOW own AS (PARTITION BY org_id ORDER BY first_day),
               coming AS (PARTITION BY org_id ORDER BY first_day RANGE BETWEEN 1 FOLLOWING AND 92 FOLLOWING)
        QUALIFY months_reported % 3 = 0 AND count(*) OVER coming = 3""")
    later = cells["next_quarter"]
    if len(later) < QUARTERS_MIN or not (later > np.median(later)).any():
        return None
    matrix = np.nan_to_num(np.column_stack([cells[each.name] for each in FEATURES]))
    rows = Rows(cells["org_id"], Table.of(matrix), (later > np.median(later)).astype(np.float64))
    return measure(rows, MODEL.of(matrix), options.capacity, gates.best(options.ceiling, 1.0), "quarters")
