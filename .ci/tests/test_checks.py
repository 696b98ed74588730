"""The checks fail when they should. Each runs on a small checkout of its own."""

import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
EXEMPT_PYTHON = tomllib.loads((ROOT / "ruff.toml").read_text("utf-8"))["extend-exclude"]
PASSING = ".DEFAULT: ; @true\n"
SHEBANG = "#!/usr/bin/env python3\n"
MISTYPED_PYTHON = 'count: int = "one"\n'
MISTYPED_JS = 'export const count = Math.abs("one");\n'


@pytest.fixture
def run(tmp_path):
    for name in ("ruff.toml", "mypy.ini"):
        shutil.copy(ROOT / name, tmp_path)
    (tmp_path / ".gitignore").write_text("target\nMakefile\n")
    commit = "git init -q && git add . && git -c user.name=a -c user.email=a@localhost commit -qm first"
    subprocess.run(commit, shell=True, cwd=tmp_path, check=True)

    def run(script, argument, files):
        for path, text in files.items():
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(text)
        command = [sys.executable, ROOT / ".ci" / script, *argument.split()]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    return run


@pytest.mark.parametrize(("language", "rule", "files"), [
    ("python", "F401", {"new.py": "import os\n", "tests/test_new.py": "import os\n", "run": SHEBANG + "import os\n"}),
    ("python", "[assignment]", {"new.py": MISTYPED_PYTHON, "run": SHEBANG + MISTYPED_PYTHON}),
    ("js", "no-debugger", dict.fromkeys(["a.js", "b.ts", "tests/c.js"], "debugger;\n")),
    ("js", "TS2345", dict.fromkeys(["a.js", "b.ts"], MISTYPED_JS)),
])
def test_a_new_bad_file_fails(run, language, rule, files):
    linted = run("lint.py", language, files)
    assert (linted.returncode, linted.stdout.count(rule)) == (1, len(files)), linted


@pytest.mark.parametrize(("language", "files"), [
    ("python", {EXEMPT_PYTHON[0]: "import os\n" + MISTYPED_PYTHON, "tests/test_new.py": MISTYPED_PYTHON}),
    ("js", {"tests/a.ts": MISTYPED_JS}),
])
def test_exempt_files_and_the_types_of_tests_are_not_checked(run, language, files):
    linted = run("lint.py", language, files)
    assert linted.returncode == 0, linted


def test_exempt_files_exist():
    assert [path for path in EXEMPT_PYTHON if not (ROOT / path).exists()] == []


def test_every_stage_runs_and_the_end_repeats_failures_and_skips(run, monkeypatch):
    monkeypatch.delenv("CI", raising=False)
    report = """<a><testcase name="sums" classname="a" time="9"><failure>2 is not 3</failure></testcase>
        <testcase name="real"><system-err>skipped: no data</system-err></testcase></a>"""
    makefile = (
        "lint-format: ; @echo badly formatted; false\n"
        "test: ; @cp report $(LOGS)/junit.xml; false\n"
        "test-always: ; @echo 7 passed in 1s\n"
        ".DEFAULT: ; @true\n"
    )
    source = '#[ignore = "a measurement"]\nfn speed() {}'
    ended = run("check.py", "target/logs", {"Makefile": makefile, "report": report, "a.rs": source})
    end = ended.stdout.partition("== skipped")[2]
    expected = ["badly formatted", "2 is not 3", "real: skipped: no data", "speed: ignored: a measurement", "7 passed"]
    assert [text for text in expected if text not in end] == []
    assert "== slowest tests\n   9 s  a sums" in ended.stdout
    assert ended.returncode == 1 and end.endswith(("failed: lint-format, test\n", "failed: test, lint-format\n"))
    assert run("check.py", "target/logs", {"Makefile": PASSING}).returncode == 0


@pytest.mark.parametrize(("reason", "data", "status"), [
    ("no browser here", ".", 1), ("`make drills` runs this", ".", 0),
    ("not in HEARTH_DATA", ".", 1), ("not in HEARTH_DATA", "absent", 0),
])
def test_an_unlisted_skip_fails_ci(run, monkeypatch, reason, data, status):
    monkeypatch.setenv("CI", "true")
    monkeypatch.setenv("HEARTH_DATA", data)
    assert run("check.py", "target/logs", {"Makefile": f".DEFAULT: ; @echo 'SKIPPED {reason}'\n"}).returncode == status


@pytest.mark.parametrize(("reason", "status"), [("it fails now and then", 1), ("a measurement", 0)])
def test_an_unlisted_ignored_rust_test_fails_ci(run, monkeypatch, reason, status):
    monkeypatch.setenv("CI", "true")
    files = {"Makefile": PASSING, "a.rs": f'#[ignore = "{reason}"]\nfn speed() {{}}'}
    assert run("check.py", "target/logs", files).returncode == status


def test_changes_run_first_and_what_is_cut_off_is_resumed(run):
    done, changed = "nodes/testing/cluster/python/backups/test_backups.py", "nodes/backups/src/a.rs"
    slow = {"Makefile": f"{PASSING}test-python: ; @echo finished: {done}; sleep 600", changed: ""}
    cut = run("check.py", "target/logs --minutes 0.2", slow)
    assert cut.returncode == 0 and "deferred: backups python: test_after_a_loss test_drills " in cut.stdout
    resumed = run("check.py", "target/logs --all", {"Makefile": ".DEFAULT: ; @echo ran $@ $(FILES)"}).stdout
    assert re.search("ran .*", resumed)[0].startswith(f"ran test-python {Path(done).with_name('test_after_a_loss.py')}")
    assert "ran upgrade" in resumed and "ran " not in run("check.py", "target/logs --all", {}).stdout


@pytest.mark.parametrize("rule", ["test: ; @sleep 99", r"test-python: ; @printf '\nfailed: %s' $(FILES); sleep 99"])
def test_the_time_limit_hides_no_failure(run, rule):
    ended = run("check.py", "target/logs --minutes 0.2", {"Makefile": PASSING + rule})
    assert ended.returncode == 1 and "did not finish in time" in ended.stdout
    assert run("check.py", "target/logs --minutes 0.2", {"Makefile": PASSING + rule.replace("failed", "")}).returncode
