"""Times calls, and turns the timings of two sizes into the rows of the table."""

import statistics
import time
from collections.abc import Callable, Sequence, Sized
from dataclasses import dataclass

Call = Callable[[], object]
RUNS_MAX = 25
REPEAT_FOR_S = 1.0
SINGLE_RUN_FROM_S = 10.0


@dataclass(frozen=True)
class Floor:
    """The least work that gives the same answer, or else the cheapest call of its kind."""

    name: str
    call: Call


@dataclass(frozen=True)
class Timing:
    job: str
    interface: str
    seconds: float
    floor: str
    floor_seconds: float


@dataclass(frozen=True)
class Run:
    seconds: float
    # None if the result is no collection of rows.
    rows: int | None


def run_once(call: Call) -> Run:
    began = time.perf_counter()
    result = call()
    seconds = time.perf_counter() - began
    return Run(
        seconds, len(result) if isinstance(result, Sized) and not isinstance(result, str | bytes | dict) else None
    )


def run_repeatedly(call: Call) -> Run:
    """The median run. The first warms up, unless it is so long that it stays the only one."""
    first = run_once(call)
    if first.seconds > SINGLE_RUN_FROM_S:
        return first
    seconds: list[float] = []
    while len(seconds) < RUNS_MAX and sum(seconds) < REPEAT_FOR_S:
        seconds.append(run_once(call).seconds)
    return Run(statistics.median(seconds), first.rows)


def milliseconds(seconds: float) -> str:
    return f"{1e3 * seconds:,.{2 if seconds < 0.01 else 0}f} ms"


def rows_by_ratio(small: Sequence[Timing], large: Sequence[Timing]) -> list[list[str]]:
    """The ratios are those of the larger size, and the furthest from its floor comes first."""
    before = {(each.job, each.interface): each.seconds for each in small}
    rows = []
    for each in sorted(large, key=lambda each: each.seconds / each.floor_seconds, reverse=True):
        earlier = before[each.job, each.interface]
        fastest = min(other.seconds for other in large if other.job == each.job)
        rows.append(
            [
                each.job,
                each.interface,
                milliseconds(earlier),
                milliseconds(each.seconds),
                f"{each.seconds / earlier:.1f}",
                f"{each.seconds / fastest:.1f}",
                f"{each.floor}: {milliseconds(each.floor_seconds)}",
                f"{each.seconds / each.floor_seconds:,.1f}",
            ]
        )
    return rows
