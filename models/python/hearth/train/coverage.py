"""How much of a training set was measured, as a section of the model's card."""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np

CONSTANT = "These features have one value in all training rows, so nothing was learnt about them: "


def markdown(view: str, total: int, values: Mapping[str, np.ndarray], statuses: Mapping[str, np.ndarray]) -> list[str]:
    """Paragraphs. `total` outcomes exist, and `values` and `statuses` have a row for each that was read."""
    is_known = next(iter(statuses.values())) != "not_found"
    read, known = len(is_known), int(is_known.sum())
    dropped = {"beyond the limit of people": total - read, "of somebody unknown at that time": read - known}
    reasons = ", ".join(f"{count:,} {why}" for why, count in dropped.items() if count)
    table = ["| feature | measured | defaulted | expired |", "|---|--:|--:|--:|"]
    for name, status in statuses.items():
        counts = (f"{np.sum(status == it):,}" for it in ("present", "default", "stale"))
        table.append(f"| `{name}` | {' | '.join(counts)} |")
    constant = [name for name, column in values.items() if known > 1 and len(set(map(str, column[is_known]))) == 1]
    return [
        f"View `{view}` gave rows for {known:,} of {total:,} outcomes." + (f" Dropped: {reasons}." if reasons else ""),
        "\n".join(table),
        *([CONSTANT + ", ".join(constant) + "."] if constant else []),
    ]
