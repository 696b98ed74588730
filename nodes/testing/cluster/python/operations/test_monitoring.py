"""The alert rules and the dashboard: every metric in them exists, and they say what they mean."""

import json
import re
import subprocess
import urllib.request

import pytest
from conftest import REPOSITORY, Cluster
from prometheus_rules import SIGNS, expressions, prometheus_program

ALERTS = REPOSITORY / "deploy/prometheus/alerts.yml"
MINUTES = 90


@pytest.fixture(scope="module")
def promtool() -> str:
    return prometheus_program("promtool")


def tried(promtool: str, folder, tests: list[dict]) -> None:
    """JSON is YAML, too."""
    file = folder / "tests.yml"
    file.write_text(json.dumps({"rule_files": [str(ALERTS)], "evaluation_interval": "1m", "tests": tests}))
    ran = subprocess.run([promtool, "test", "rules", file], capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr


def test_every_metric_that_is_asked_for_exists(cluster: Cluster) -> None:
    with urllib.request.urlopen(f"http://{cluster.http[0]}/metrics") as answer:
        told = set(re.findall(r"^# TYPE (\w+)", answer.read().decode(), re.MULTILINE))
    asked = "\n".join([ALERTS.read_text(encoding="utf-8"), *expressions().values()])
    names = set(re.findall(r"\bhearth_\w+", asked))
    assert len(names) > 20
    assert not {name.removesuffix("_bucket") for name in names} - told


def test_every_alert_says_what_to_do_first() -> None:
    alerts = re.split(r"^ +- alert: (\w+)$", ALERTS.read_text(encoding="utf-8"), flags=re.MULTILINE)[1:]
    for name, rule in zip(alerts[::2], alerts[1::2], strict=True):
        assert re.search(r'^ +summary: "\{\{ \$labels\.group \}\}: ', rule, re.MULTILINE), name
        assert re.search(r'^ +description: "First ', rule, re.MULTILINE), name
        assert re.search(r"severity: (page|look) ", rule), name


def test_every_alert_fires_when_it_should_and_not_before(promtool: str, tmp_path) -> None:
    known = set(re.findall(r"- alert: (\w+)", ALERTS.read_text(encoding="utf-8")))
    assert known == set(SIGNS)
    # Each alert has a district of its own, so that one run of the rules tests them all.
    tried(promtool, tmp_path, [{
        "interval": "1m",
        "input_series": [{"series": each[0].replace('group="a"', f'group="{alert}"'), "values": each[way]}
                         for alert, series in SIGNS.items() for each in series],
        "promql_expr_test": [{
            "expr": f'count by (alertname) (ALERTS{{alertstate="firing",alertname="{alert}",group="{alert}"}})',
            "eval_time": f"{MINUTES}m",
            "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1}] if fires else [],
        } for alert in SIGNS],
    } for way, fires in ((1, True), (2, False))])


def test_the_dashboard_keeps_two_districts_apart(promtool: str, tmp_path) -> None:
    asked = expressions()
    # Two nodes of a large district and one of a small one: applied index, residents, events a second.
    nodes = [("a", 1, 9_000_000, 300, 4), ("a", 2, 8_999_990, 300, 4), ("b", 1, 50, 7, 2)]
    series = []
    for group, instance, applied, residents, rate in nodes:
        labels = f'{{group="{group}",instance="{instance}"}}'
        committed = max(each[2] for each in nodes if each[0] == group)
        series += [(f"hearth_committed_index{labels}", f"{committed}x90"),
                   (f"hearth_applied_index{labels}", f"{applied}x90"),
                   (f"hearth_residents{labels}", f"{residents}x90"),
                   (f"hearth_events_total{labels}", f"0+{60 * rate}x90")]
    behind = [("a", 1, 0), ("a", 2, 10), ("b", 1, 0)]
    expected = {
        "Residents A": [("{}", 307)],
        "Entries behind the last committed one A":
            [(f'{{group="{g}",instance="{i}"}}', value) for g, i, value in behind],
        "Events a second A": [('{group="a"}', 4), ('{group="b"}', 2)],
    }
    tried(promtool, tmp_path, [{
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series],
        "promql_expr_test": [{
            "expr": asked[title], "eval_time": "60m",
            "exp_samples": [{"labels": labels, "value": value} for labels, value in samples],
        } for title, samples in expected.items()] + [
            # The others have no series here; promtool reads them all the same.
            {"expr": expr, "eval_time": "60m", "exp_samples": []}
            for title, expr in asked.items() if title not in expected
        ],
    }])
