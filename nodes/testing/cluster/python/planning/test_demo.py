"""What `hearth demo` leaves for a visitor of its console."""

import json
import subprocess

from conftest import HEARTH, STOP_WITHIN_S, free_base_port, hearth
from launcher import until


def test_the_demo_has_check_ins_outcomes_and_open_tasks(tmp_path):
    base, printed = free_base_port(3), ""

    def column(query):
        ended = hearth("sql", query, "--format", "json", "--read", "linearizable", "--addr", f"127.0.0.1:{base}")
        return {value for row in json.loads(ended.stdout) for value in row.values()}

    words = ["demo", "--dir", tmp_path / "demo", "--base-port", str(base)]
    with subprocess.Popen([HEARTH, *words], stdout=subprocess.PIPE, text=True) as demo:
        try:
            while "Ctrl-C" not in printed and (line := demo.stdout.readline()):
                printed += line
            assert "I am well" in printed and "nobody answers" in printed and "Ctrl-C" in printed, printed
            wanted = {"home_signs", "home_hazard", "fall_prevention"}
            until(lambda: wanted <= column("SELECT kind FROM task WHERE state = 'open'"), "the open tasks")
            assert column("SELECT count(*) FROM v_score_outcome WHERE model = 'fall_risk'") == {12}
        finally:
            demo.terminate()
        assert demo.wait(4 * STOP_WITHIN_S) == 0
