"""Sensor files that people bring: copies, and files that do not fit their mapping."""

from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

Command = Callable[..., CompletedProcess[str]]

TAKEN, REFUSED = 0, 3

MAPPING = """
format = "delimited"
delimiter = "|"
header = true
source = "SOURCE"

[[event]]
when = { column = "state", is = "ON" }
device_id = { column = "sensor" }
kind = "motion"
event_time = { column = "time", format = "%d/%m/%Y %H:%M", offset = "+08:00" }
"""
ROWS = "time|sensor|state\n11/12/2025 08:00|hall|ON\n11/12/2025 08:05|hall|ON\n11/12/2025 08:06|hall|OFF\n"


@pytest.fixture
def replay(run: Command, tmp_path: Path) -> Command:
    """Replays a text as a file of some name, with a source and a device of the test's own."""
    mapping = tmp_path / "mapping.toml"
    mapping.write_text(MAPPING.replace("SOURCE", tmp_path.name), encoding="utf-8")

    def replay(name: str, text: str, *words: str) -> CompletedProcess[str]:
        file = tmp_path / name
        file.write_bytes(text.replace("hall", tmp_path.name).encode())
        return run("replay", file, "--mapping", mapping, *words)

    return replay


def test_a_copy_counts_nothing_twice(replay: Command) -> None:
    first = replay("export.csv", ROWS)
    assert first.returncode == TAKEN, first.stderr
    assert first.stdout.startswith("2 accepted, 0 duplicates, 0 rejected, 0 bad lines, 1 rows without an event;")
    for copy in ("export (1).csv", "export - Copy.csv", "export - 副本.csv", "renamed.csv"):
        assert replay(copy, ROWS).stdout.startswith("0 accepted, 2 duplicates"), copy
    assert replay("november.csv", ROWS, "--name", "export.csv").stdout.startswith("0 accepted, 2 duplicates")
    grown = replay("export.csv", ROWS + "11/12/2025 08:07|hall|ON\n")
    assert grown.stdout.startswith("1 accepted, 2 duplicates"), grown.stdout


@pytest.mark.parametrize(("text", "cause"), [
    (ROWS.replace("|", "\t"), 'write delimiter = "\\t"'),
    (ROWS.replace("ON", "OFF"), "3 rows: 0 events; no [[event]] took any"),
    (ROWS + "11/13/2025 08:00|hall|ON\n", "line 5: day and month look swapped")])
def test_a_file_that_does_not_fit_is_refused_whole(replay: Command, text: str, cause: str) -> None:
    finished = replay("export.csv", text)
    assert finished.returncode == REFUSED and finished.stdout == "", finished.stdout
    assert cause in finished.stderr and "\n" not in finished.stderr.strip(), finished.stderr
    # Nothing of it was taken: put right, the same lines are no duplicates.
    assert replay("export.csv", ROWS).stdout.startswith("2 accepted, 0 duplicates")
