"""The writer of docs/figures.md, in a scratch repository whose benchmarks print fixed text."""

import os
import re
import runpy
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

BENCHES = Path(__file__).resolve().parents[1]
PAGE = Path("docs/figures.md")
FILES = {
    ".gitignore": "__pycache__",
    PAGE: "old",
    "benches/benchmarks.toml": """
        plain = { title = "Plain", method = "First method.", show = "." }
        timed = { title = "Timed", method = "Second method.", show = ".", baselines = { "g/1500" = ["g/500"] } }
        python = { title = "Python", method = "Third method.", show = ".", script = "script.py" }
        long = { title = "Long", method = "Fourth method.", target = "overnight" }
    """,
    "benches/script.py": "import sys; print('measured', sys.argv[1])",
    "rust.sh": r"""
        printf 'before\n| a |\n|---|\n| 1 |\nafter\n'
        [ $HEARTH_BENCH = timed ] && for ns in 1500 500; do
            mkdir -p $CRITERION_HOME/g/$ns/new && cd $CRITERION_HOME/g/$ns/new
            echo '{"full_id": "g/'$ns'"}' > benchmark.json
            echo '{"median": {"point_estimate": '$ns'}}' > estimates.json
        done
        [ $HEARTH_BENCH = "$EDITS" ] && touch edited
        [ $HEARTH_BENCH != "$FAILS" ]
    """,
}


def commit():
    subprocess.run("git add -A && git -c user.name=t -c user.email=t@example.org commit -qm t", shell=True, check=True)


def head():
    return subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:10]


def bench(*words, **variables):
    command = [sys.executable, BENCHES / "figures.py", "--rust=sh rust.sh", *words]
    environment = {"PATH": os.environ["PATH"], "HEARTH_BIN": "program"} | variables
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    subprocess.run(["git", "init", "-q"], check=True)
    commit()


def test_the_page_has_the_commit_and_each_method_beside_its_figures():
    assert bench().returncode == 0
    _, plain, timed, python = PAGE.read_text().split("\n## ")
    assert all(head() in section and "logical processors" in section for section in (plain, timed, python))
    assert "First method." in plain and "before\n\n| a |\n|---|\n| 1 |\n\nafter" in plain
    assert "Second method." in timed and "| `g/1500` | 1.50 us | 3.00 times `g/500` |" in timed
    assert "measured program" in python


def test_a_failure_keeps_the_other_results_and_can_be_run_again_alone():
    failed = bench(FAILS="plain")
    assert failed.returncode == 1 and "make bench-plain" in failed.stderr
    _, plain, *others = PAGE.read_text().split("\n## ")
    assert "failed" in plain and "| 1 |" not in plain and "1.50 us" in others[0]
    commit()
    assert bench("plain", FAILS="timed").returncode == 0
    _, plain, *kept = PAGE.read_text().split("\n## ")
    assert "| 1 |" in plain and kept == others


def test_a_run_replaces_only_its_own_section():
    bench("python", "timed")
    first, (_, timed, python) = head(), PAGE.read_text().split("\n## ")
    listed = Path("benches/benchmarks.toml")
    listed.write_text(listed.read_text().replace("method.", "way.").replace("Python", "Script"))
    commit()
    assert bench("plain", "python").returncode == 0
    _, plain, kept, again = PAGE.read_text().split("\n## ")
    assert kept == timed and first in kept and "Second method." in kept
    assert head() in plain and "First way." in plain
    assert again == python.replace(first, head()).replace("method.", "way.").replace("Python", "Script")


def test_a_benchmark_that_the_page_does_not_show_runs_only_by_name_and_prints_its_method():
    assert "`make overnight`" in bench("long", FAILS="long").stderr
    printed = bench("long").stdout
    assert "Fourth method." in printed and "| 1 |" in printed
    assert PAGE.read_text() == "old"
    assert bench(FAILS="long").returncode == 0


def test_the_page_takes_only_what_it_is_told_to_show_and_the_rest_is_printed() -> None:
    listed = Path("benches/benchmarks.toml")
    text = listed.read_text()
    listed.write_text(text.replace('show = "." }', "show = 'before|. a' }"))
    commit()
    assert "| 1 |\nafter" in bench("plain").stdout
    assert "before\n\n| a |\n|---|\n| 1 |\n\nMeasured with" in PAGE.read_text()
    listed.write_text(text.replace('show = "." }', "show = 'renamed' }"))
    commit()
    assert bench("plain").returncode == 1 and "failed" in PAGE.read_text()


def test_a_changed_workload_or_checkout_stores_nothing():
    assert "not be stored" in bench("--args=--quick").stdout
    assert "not be stored" in bench(HEARTH_PEOPLE="10").stdout
    assert "checkout changed" in bench(EDITS="plain").stderr
    assert "not be stored" in bench().stdout
    assert "choose from plain" in bench("plane").stderr
    assert PAGE.read_text() == "old"


def test_every_benchmark_has_a_method():
    listed = tomllib.loads((BENCHES / "benchmarks.toml").read_text("utf-8"))
    rust = re.findall(r'"(\w+)" =>', (BENCHES / "main.rs").read_text("utf-8"))
    helpers = ("figures.py", "tables.py", "wrist_data.py")
    scripts = [path.name for path in BENCHES.glob("*.py") if path.name not in helpers]
    scripts += [path.parent.name for path in BENCHES.glob("*/__main__.py")]
    # A script may measure some of its rows in the Rust module of its own name.
    rust = [name for name in rust if "script" not in listed.get(name, {})]
    described = {keys.get("script", name) for name, keys in listed.items() if keys["method"]}
    assert described == {*rust, *scripts, "faults"}


def test_steal_time_is_reported_where_it_matters():
    steal_note = runpy.run_path(str(BENCHES / "figures.py"))["steal_note"]
    assert "withheld 25 %" in steal_note((1000, 900), (5000, 1900))
    assert steal_note((0, 0), (4000, 100)) == steal_note((0, 0), (100, 50)) == ""


def test_the_page_has_the_shown_benchmarks_with_their_methods() -> None:
    listed = tomllib.loads((BENCHES / "benchmarks.toml").read_text("utf-8"))
    shown = [keys for keys in listed.values() if "show" in keys]
    _, *sections = (BENCHES.parent / PAGE).read_text("utf-8").split("\n## ")
    for keys, section in zip(shown, sections, strict=True):
        assert section.startswith(f"{keys['title']}\n\n{keys['method']}")


def test_the_page_opens_with_every_row_of_the_summary_and_has_no_goals():
    top, _, details = (BENCHES.parent / PAGE).read_text("utf-8").partition("\n## ")
    rows = tomllib.loads((BENCHES / "summary.toml").read_text("utf-8"))["rows"]
    assert re.findall(r"^\| \[(.*?)\]", top, re.M) == [row["job"] for row in rows]
    without_goals = runpy.run_path(BENCHES / "figures.py")["without_goals"]
    printed = "It took 3 s; the goal is 2. Goal: 0.5 ms. Then more.\n\n| a | goal |\n|---|--:|\n| 1 | 2 |\n"
    assert without_goals(printed) == "It took 3 s. Then more.\n\n| a |\n|---|\n| 1 |\n"
    assert without_goals(details) == details
