"""Runs every stage of `make test`, also after a failure, and ends with skips, times, failures and test counts.

A stage is a target of the Makefile. Usage: stages.py LOG_FOLDER
"""

import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

COMPILING = ["lint-format", "compile"]
BESIDE_COMPILING = ["venv", "test-console-bundle", "lint-deps", "test-structure", "test-ci", "test-python-package"]
TESTING = ["faults", "test-rust", "test-doc", "test-python"]
# These run at low priority, on the processor time that tests leave while they wait. The simulation has its own clock.
BESIDE_TESTING = ["sim", "lint-python", "lint-js"]

NEXTEST_REPORT = Path("target/nextest/default/junit.xml")
CLOSING_LINE = re.compile(r"^(?:test result: | +Summary \[|\d+ (?:passed|failed|skipped|error).* in \d).*", re.M)
SKIP_LINE = re.compile(r"^(?:skipped:|left out:|SKIPPED) .*", re.M)
FAILURES_CHARS_MAX = 12_000
SLOWEST_SHOWN = 20


@dataclass
class Stage:
    name: str
    passed: bool
    seconds: float
    log: str
    cases: list[ElementTree.Element]

    def skips(self) -> Iterator[str]:
        yield from SKIP_LINE.findall(self.log)
        for case in self.cases:
            yield from (f"{case.get('name')}: {line}" for line in SKIP_LINE.findall(case.findtext("system-err", "")))

    def failures(self) -> list[tuple[str, str]]:
        """Each failed test with its message, or the stage's log where no test report explains the failure."""
        tests = [
            (f"{case.get('classname')} {case.get('name')}", problem.text or " ".join(problem.attrib.values()))
            for case in self.cases
            for problem in case
            if problem.tag in ("failure", "error")
        ]
        first_error = re.search(r"^error|^thread .* panicked", self.log, re.M)
        log = CLOSING_LINE.sub("", self.log[first_error.start() if first_error else 0 :])
        return [] if self.passed else tests or [(self.name, log)]


def run(name: str, logs: Path, niceness: int = 0, live: bool = True) -> Stage:
    log, report = logs / f"{name}.log", NEXTEST_REPORT if name == "test-rust" else logs / f"{name}.xml"
    report.unlink(missing_ok=True)
    start = time.monotonic()
    command = ["nice", "-n", str(niceness), "make", "--no-print-directory", name]
    # A file, not a pipe: a process that a failed test leaves behind would keep a pipe open.
    with log.open("w") as writer, log.open(errors="replace") as reader:
        make = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer)
        while make.poll() is None:
            if live:
                print(CLOSING_LINE.sub("", reader.read()), end="", flush=True)
            time.sleep(0.05)
        print(CLOSING_LINE.sub("", reader.read()), end="", flush=True)
    try:
        cases = list(ElementTree.parse(report).iter("testcase"))
    except (FileNotFoundError, ElementTree.ParseError):
        cases = []
    return Stage(name, make.returncode == 0, time.monotonic() - start, log.read_text(errors="replace"), cases)


def side_by_side(foreground: list[str], background: list[str], logs: Path, niceness: int) -> list[Stage]:
    with ThreadPoolExecutor(1) as pool:
        others = pool.map(lambda name: run(name, logs, niceness, live=False), background)
        try:
            return [*(run(name, logs) for name in foreground), *others]
        finally:
            pool.shutdown(cancel_futures=True)


def ignored_tests() -> list[tuple[str, str]]:
    """The reason and name of each ignored Rust test, from the source: nextest does not print reasons."""
    command = ["git", "grep", "--untracked", "-hA3", r"#\[ignore", "--", "*.rs"]
    found = subprocess.run(command, capture_output=True, text=True, check=False)
    return re.findall(r'#\[ignore = "(.*?)"\].*?fn (\w+)', found.stdout, re.S)


def all_skips(stages: list[Stage]) -> Iterator[str]:
    for reason, name in ignored_tests():
        if not any(f"test {name} ..." in stage.log for stage in stages):
            yield f"{name}: ignored: {reason}"
    yield from dict.fromkeys(line for stage in stages for line in stage.skips())


def check_skips(stages: list[Stage]) -> Stage:
    """Fails for a skip that `allowed-skips` does not list."""
    allowed = re.findall(r"^[^#\n].*", Path(__file__).with_name("allowed-skips").read_text(), re.M)
    # The public data sets cannot be fetched, so their tests are required only where the data is.
    if not Path(os.environ.get("HEARTH_DATA", "../shared/data")).is_dir():
        allowed.append("HEARTH_DATA")
    others = [line for line in all_skips(stages) if not re.search("|".join(allowed), line)]
    return Stage("allowed-skips", not others, 0, "".join(f"not allowed in CI: {line}\n" for line in others), [])


def summarize(stages: list[Stage]) -> None:
    print("\n== slowest tests")
    timed = [(float(it.get("time", 0)), f"{it.get('classname')} {it.get('name')}")
             for stage in stages for it in stage.cases]
    for seconds, name in sorted(timed, reverse=True)[:SLOWEST_SHOWN]:
        print(f"{seconds:4.0f} s  {name}")
    print("\n== skipped", *all_skips(stages), sep="\n")
    failures = [failure for stage in stages for failure in stage.failures()]
    for name, message in failures:
        half = max(100, FAILURES_CHARS_MAX // max(len(failures), 4) // 2)
        print(f"\n== failed: {name}")
        print(message if len(message) <= 2 * half else f"{message[:half]}\n[...]\n{message[-half:]}")
    print()
    for stage in stages:
        outcome = "ok" if stage.passed else "FAILED"
        print(f"== {stage.name}: {outcome}, {stage.seconds:.0f} s", *CLOSING_LINE.findall(stage.log), sep="\n")


def main(logs: Path) -> bool:
    logs.mkdir(parents=True, exist_ok=True)
    start = time.monotonic()
    stages = side_by_side(COMPILING, BESIDE_COMPILING, logs, 0) + side_by_side(TESTING, BESIDE_TESTING, logs, 15)
    if os.environ.get("CI") == "true":
        stages.append(check_skips(stages))
    summarize(stages)
    failed = ", ".join(stage.name for stage in stages if not stage.passed)
    print(f"== {(time.monotonic() - start) / 60:.1f} minutes;", f"failed: {failed}" if failed else "every stage passed")
    return not failed


if __name__ == "__main__":
    sys.exit(not main(Path(sys.argv[1])))
