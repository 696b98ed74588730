"""The report of a model whose outcomes are cases or not."""

from __future__ import annotations

import numpy as np

from .charts import DOTTED, THIN, Chart
from .figures import LEAST_PEOPLE, Figures, Group
from .layout import Page
from .words import Words

# A longer curve would look the same.
CURVE_POINTS = 201
DASH = "-"


def lines(figures: Figures, words: Words) -> list[tuple[str, str, str]]:
    """Each figure's name, its value, and what it means."""
    area, rate = figures.area, figures.rate
    bounds = (
        words("no_interval")
        if area.low is None
        else words("interval", low=area.low, high=area.high)
    )
    calibration = figures.calibration
    return [
        (words("area"), f"{area.value:.3f}", f"{bounds}; {words('area_means')}"),
        (words("brier"), f"{figures.brier:.3f}", words("brier_means", base=rate * (1 - rate))),
        (words("slope"), f"{calibration.slope:.2f}" if calibration else DASH, words("slope_means")),
        (
            words("intercept"),
            f"{calibration.intercept:+.2f}" if calibration else DASH,
            words("intercept_means"),
        ),
        (
            words("reached", capacity=figures.capacity),
            words("reached_share", reached=figures.reached),
            words("reached_means", random=figures.capacity / figures.people),
        ),
    ]


def verdict(figures: Figures, words: Words) -> list[str]:
    """The word for it, and why; nothing where nothing is wrong."""
    if figures.is_leaking:
        columns = ", ".join(f"{name} ({area:.3f})" for name, area in figures.suspects)
        why = words("leaking_why", area=figures.area.value, ceiling=figures.ceiling)
        return [
            words("leaking"),
            why,
            words("suspects", columns=columns) if columns else words("no_rows"),
        ]
    return [] if figures.area.has_skill else [words("no skill"), words("no_skill_why")]


def page(figures: Figures, words: Words) -> Page:
    summary = words("people", people=figures.people, cases=figures.cases, rate=figures.rate)
    charts, shown = {"gain": _gain(figures, words)}, lines(figures, words)
    if figures.are_probabilities:
        charts = {"reliability": _reliability(figures, words), **charts}
    else:
        summary, shown = f"{summary}. {words('ranking')}", [shown[0], shown[-1]]
    groups = [[_heads(name, words, figures), *(_cells(group, words, figures) for group in groups)]
              for name, groups in figures.groups.items()]
    return Page(summary, shown, verdict(figures, words),
                [(words(key), chart, words(f"{key}_note")) for key, chart in charts.items()], groups,
                [words("groups_note", capacity=figures.capacity)], left_out(figures.left_out, words))


def _heads(name: str, words: Words, figures: Figures) -> tuple[str, ...]:
    return (
        name or words("group"),
        *map(words, ("count", "rate", "score" if figures.are_probabilities else "mean_score")),
        "AUC",
        words("vain"),
        words("missed"),
    )


def _cells(group: Group, words: Words, figures: Figures) -> tuple[str, ...]:
    area = DASH if group.area is None else f"{group.area:.3f}"
    errors = [DASH if share is None else f"{share:.1%}" for share in (group.vain, group.missed)]
    return (
        group.name or words("unknown"),
        f"{group.people:,}",
        f"{group.rate:.1%}",
        f"{group.score:.1%}" if figures.are_probabilities else f"{group.score:.4g}",
        area,
        *errors,
    )


def left_out(groups: int, words: Words) -> list[str]:
    return [words("left_out", groups=groups, least=LEAST_PEOPLE)] if groups else []


def _reliability(figures: Figures, words: Words) -> Chart:
    bins = figures.reliability
    chart = Chart(
        words("score_axis"), words("rate_axis"), max(max(each.high, each.score) for each in bins)
    )
    chart.diagonal()
    for each in bins:
        chart.line([(each.score, each.low), (each.score, each.high)], THIN)
        chart.point(each.score, each.rate)
    chart.line([(each.score, each.rate) for each in bins])
    return chart


def _gain(figures: Figures, words: Words) -> Chart:
    chart = Chart(words("visited_axis"), words("cases_axis"))
    chart.diagonal()
    chart.line([(0, 0), (figures.rate, 1), (1, 1)], DOTTED)
    people = np.union1d(np.linspace(0, 1, CURVE_POINTS), figures.capacity / figures.people)
    chart.line(list(zip(people, np.interp(people, *figures.gain))))
    share = figures.capacity / figures.people
    chart.line([(share, 0), (share, figures.reached)], THIN)
    chart.point(share, figures.reached)
    chart.note(share, f"{figures.capacity:,} → {figures.reached:.0%}")
    return chart
