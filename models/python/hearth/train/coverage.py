"""How much of a training set was measured, as a section of the model's card."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

import numpy as np

from ..card import constant_note


@dataclass
class Remarks:
    """`paragraphs` go on the card. `notes` are those of them that the push also prints."""

    paragraphs: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def note(self, *texts: str) -> None:
        self.paragraphs += texts
        self.notes += texts

    def add(self, view: str, total: int, values: Mapping[str, np.ndarray], statuses: Mapping[str, np.ndarray]) -> None:
        """`total` outcomes exist, and `values` and `statuses` have a row for each that was read."""
        is_known = next(iter(statuses.values())) != "not_found"
        read, known = len(is_known), int(is_known.sum())
        dropped = {"beyond the limit of people": total - read, "of somebody unknown at that time": read - known}
        reasons = ", ".join(f"{count:,} {why}" for why, count in dropped.items() if count)
        gave = f"View `{view}` gave rows for {known:,} of {total:,} outcomes."
        if reasons:
            self.note(f"{gave} Dropped: {reasons}.")
        else:
            self.paragraphs.append(gave)
        table = ["| feature | measured | defaulted | expired |", "|---|--:|--:|--:|"]
        for name, status in statuses.items():
            counts = (f"{np.sum(status == it):,}" for it in ("present", "default", "stale"))
            table.append(f"| `{name}` | {' | '.join(counts)} |")
        self.paragraphs.append("\n".join(table))
        texts = [np.array(list(map(str, column[is_known])), object) for column in values.values()]
        self.note(*constant_note(list(values), texts))
