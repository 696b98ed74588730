"""The fault suite's library, which gives a process a failing disk or another wall clock."""

import mmap
import os
import struct

from conftest import REPOSITORY

DAY_S = 86_400
# How far .ci/at-time has shifted the clock of the whole run.
OFFSET_S = int(os.environ.get("CLOCK_OFFSET_S", "0"))
LIBRARY = REPOSITORY / ".native/shim.so"


def shifted_clock(folder, monkeypatch):
    """Processes that start from now on have a wall clock that the returned function sets ahead by days."""
    control = folder / "control"
    control.write_bytes(bytes(4096))
    with control.open("r+b") as file:
        words = mmap.mmap(file.fileno(), 0)
    for name, value in {"LD_PRELOAD": LIBRARY, "HEARTH_SHIM_CONTROL": control, "HEARTH_SHIM_PREFIX": folder}.items():
        monkeypatch.setenv(name, str(value))
    return lambda days: struct.pack_into("q", words, 3 * 8, round(days * DAY_S * 1e6))
