"""usage: python -m benches.interfaces HEARTH [PEOPLE [GROUP ...]]   prints a table; `make bench-interfaces` runs it"""

import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path

from benches.interfaces import analysis, loading, modelling, operations, scoring
from benches.interfaces.district import District, district_of
from benches.interfaces.timing import Timing, rows_by_ratio
from benches.tables import table

PEOPLE = 4_000
GROWTH = 10
# Those that only read come first, so that they see the district as it was loaded.
GROUPS: dict[str, Sequence[Callable[[District], None]]] = {
    "analysis": analysis.JOBS,
    "scoring": scoring.JOBS,
    "modelling": modelling.JOBS,
    "loading": loading.JOBS,
    "operations": operations.JOBS,
}


def measure(program: str, people: int, groups: Sequence[str]) -> list[Timing]:
    with tempfile.TemporaryDirectory() as folder, district_of(program, Path(folder), people) as district:
        for group in groups:
            for job in GROUPS[group]:
                job(district)
        print(f"With {people:,} older people the node's processes peaked at {district.peak_bytes() >> 20:,} MiB.\n")
        return district.timings


def main(program: str, people: str = str(PEOPLE), *groups: str) -> None:
    if unknown := set(groups) - GROUPS.keys():
        sys.exit(f"there is no group {min(unknown)}: choose from {', '.join(GROUPS)}")
    sizes = int(people), GROWTH * int(people)
    small, large = (measure(program, size, groups or list(GROUPS)) for size in sizes)
    table(
        [
            "job",
            "interface",
            *(f"{size:,} people" for size in sizes),
            "growth",
            "times the fastest interface",
            "floor",
            "times the floor",
        ],
        rows_by_ratio(small, large),
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
