"""`hearth demo --city`."""

import os
import re
import socket
import subprocess

import pytest
from conftest import HEARTH, STOP_WITHIN_S, free_base_port, hearth
from engines import PROGRAMS

PORTS = 32


def listening(base):
    def is_listening(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    return [port for port in range(base, base + PORTS) if is_listening(port)]


def test_without_ballista_it_says_how_to_get_it_and_can_be_stopped_while_it_loads(tmp_path):
    base, printed = free_base_port(4), ""
    words = ["demo", "--city", "--dir", tmp_path / "demo", "--base-port", str(base), "--ballista", tmp_path]
    with subprocess.Popen([HEARTH, *words], stdout=subprocess.PIPE, text=True) as demo:
        try:
            while "is simulated" not in printed and (line := demo.stdout.readline()):
                printed += line
            assert len(listening(base)) == 16, printed
        finally:
            demo.terminate()
        assert demo.wait(4 * STOP_WITHIN_S) == 0
    assert "deploy/ballista/build" in printed and "city-ballista" not in printed
    assert listening(base) == []


@pytest.mark.skipif("HEARTH_BALLISTA" not in os.environ, reason="`make test-ballista` runs it")
def test_one_command_asks_both_engines_and_stops_all_that_it_started(tmp_path):
    base = free_base_port(4)
    ended = hearth("demo", "--city", "--once", "--dir", tmp_path / "demo", "--base-port", base, "--ballista", PROGRAMS,
                   within_s=600)
    assert ended.returncode == 0, ended.stdout + ended.stderr
    tours = [part for part in ended.stdout.split("\n== ") if part.startswith("SQL and a report")]
    assert [re.search(r"dialect (\w+)", tour)[1] for tour in tours] == ["duckdb", "datafusion"]
    embedded, engine = (re.findall(r"^[|\d].*\d.*", tour, re.M) for tour in tours)
    assert len(embedded) > 6 and engine == embedded
    assert listening(base) == []
