"""The clock that `make test CLOCK=...` gives to the tests."""

import os
import subprocess
from pathlib import Path

import pytest

AT_TIME = Path(__file__).resolve().parents[1] / "at-time"


@pytest.mark.parametrize(("clock", "options", "seen"), [
    ("2020-12-31 23:55:05 +08", [], "2020-12-31 23:55"),
    ("2020-12-31 23:55:05 +08", ["--same-day"], "2020-12-31 22:30"),
    ("2020-12-31 23:55:05 +08", ["--same-day", AT_TIME], "2020-12-31 23:55"),
    ("2040-01-01 00:05:05 +08", ["--same-day"], "2040-01-01 00:05"),
])
def test_a_child_process_sees_the_chosen_time(clock, options, seen):
    environment = {"PATH": os.environ["PATH"], "TZ": "UTC-8", "CLOCK": clock}
    command = [AT_TIME, *options, "sh", "-c", "date '+%F %R'"]
    assert subprocess.check_output(command, env=environment, text=True).strip() == seen
