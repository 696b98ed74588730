"""Markdown tables of shares and rates with their 95 % intervals, for the benchmarks of the safety models."""

from collections.abc import Iterable, Sequence

import numpy as np
from scipy import stats

# Assumed shares of the prompts that are answered. Nobody has measured them.
ANSWERED = (0.0, 0.7, 0.9)
DESK = [f"desk, {it:.0%} answered" for it in ANSWERED]


def desk(prompts_a_day: float) -> list[str]:
    """The cases a day that 10,000 people's unanswered prompts leave, under the headings `DESK`."""
    return [f"{round(1e4 * prompts_a_day * (1 - it), -1):,.0f}" for it in ANSWERED]


def share(found: np.ndarray) -> str:
    """Of [round, fall]. More rounds of the same falls do not narrow the interval."""
    low, high = stats.binomtest(round(found.sum() / len(found)), found.shape[1]).proportion_ci(method="wilson")
    return f"{found.mean():.3f} ({low:.2f} to {high:.2f})"


def rate(count: int, days: float) -> str:
    low, high = stats.gamma.ppf(0.025, count) if count else 0, stats.gamma.ppf(0.975, count + 1)
    return f"{count / days:.2f} ({low / days:.2f} to {high / days:.2f})"


def table(head: list[str], rows: Iterable[Sequence[object]]) -> None:
    print("|", " | ".join(head), "|\n|---|" + "--:|" * (len(head) - 1))
    for row in rows:
        print("|", " | ".join(map(str, row)), "|")
    print()
