"""Shows on stderr how far a long call is."""

from __future__ import annotations

import sys
import time

QUIET_S = 2.0
EVERY_S = 0.5


class Progress:
    """One line that is rewritten. A call that ends within `QUIET_S` prints nothing."""

    def __init__(self, label: str, total: int = 100) -> None:
        self._label, self._total = label, max(total, 1)
        self._due, self._is_shown = time.monotonic() + QUIET_S, False

    def __enter__(self) -> Progress:
        return self

    def __exit__(self, error: object, *_: object) -> None:
        if self._is_shown:
            print("" if error else f"\r{self._label}: 100 %", file=sys.stderr)

    def show(self, done: int) -> None:
        if time.monotonic() >= self._due:
            self._due, self._is_shown = time.monotonic() + EVERY_S, True
            print(f"\r{self._label}: {100 * done // self._total} %", end="", file=sys.stderr, flush=True)
