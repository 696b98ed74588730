"""Runs make targets within a time limit, and sums up their tests. As a program it is `make test`: stages.py LOGS"""

import contextlib
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

CLOSING_LINE = re.compile(r"^(?:test result: | +Summary \[|\d+ (?:passed|failed|skipped|error).* in \d).*", re.M)
SKIP_LINE = re.compile(r"^(?:skipped:|left out:|SKIPPED) .*", re.M)
FAILURE_LINE = re.compile(r"^(?:failed: | +(?:FAIL|SIG\w+|TIMEOUT) \[|test .* FAILED$|[.s]*F[.sF]*(?: +\[|$))", re.M)
FAILURES_CHARS_MAX, SLOWEST_SHOWN = 12_000, 10
IS_CI = os.environ.get("CI") == "true"


@dataclass
class Stage:
    name: str
    outcome: str
    seconds: float
    log: str
    cases: list[ElementTree.Element]

    def outcome_of(self, file: str) -> str:
        """A Python file has its own outcome, unless the stage failed for a reason that names no file."""
        if self.outcome != "deferred" and "\nfailed: " not in self.log:
            return self.outcome
        return "FAILED" if f"failed: {file}" in self.log else "ok" if f"finished: {file}\n" in self.log else "deferred"

    def skips(self) -> list[str]:
        return SKIP_LINE.findall(self.log) + [f"{case.get('name')}: {line}" for case in self.cases
                                              for line in SKIP_LINE.findall(case.findtext("system-err", ""))]

    def failures(self) -> list[tuple[str, str]]:
        """Each failed test with its message, or the stage's log where no test report explains the failure."""
        tests = [(f"{case.get('classname')} {case.get('name')}", problem.text or " ".join(problem.attrib.values()))
                 for case in self.cases for problem in case if problem.tag in ("failure", "error")]
        first_error = re.search(r"^error|^thread .* panicked", self.log, re.M)
        return tests or [(self.name, CLOSING_LINE.sub("", self.log[first_error.start() if first_error else 0 :]))]


def forbidden(skips: list[str]) -> list[str]:
    allowed = re.findall(r"^[^#\n].*", Path(__file__).with_name("allowed-skips").read_text(), re.M)
    # The public data sets cannot be fetched, so their tests are required only where the data is.
    allowed += [] if Path(os.environ.get("HEARTH_DATA", "../shared/data")).is_dir() else ["HEARTH_DATA"]
    return [f"not allowed in CI: {it}" for it in skips if IS_CI and not re.search("|".join(allowed), it)]


class Runner:
    def __init__(self, logs: Path, grace_s: int) -> None:
        self.logs, self.grace_s, self.start, self.limit_s = logs, grace_s, time.monotonic(), math.inf
        self.stages: list[Stage] = []
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, lambda *_: setattr(self, "limit_s", 0))

    def elapsed(self) -> float:
        return time.monotonic() - self.start

    def left_s(self) -> float:
        return self.limit_s - self.elapsed()

    def run(self, name: str, arguments: list[str], background: bool = False, may_defer: bool = False) -> Stage:
        folder, start = self.logs / re.sub(r"\W", "-", name), self.elapsed()
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        command = ["nice", "-n", "10" if background else "0", "make", "-s", f"LOGS={folder}", *arguments]
        print(f"\n== {time.strftime('%T')}  {name}", flush=True)
        # A file, not a pipe: a process that a failed test leaves behind would keep a pipe open.
        with (folder / "log").open("w") as writer, (folder / "log").open(errors="replace") as reader:
            make = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=writer, stderr=writer, process_group=0)
            while (status := make.poll()) is None and self.left_s() > 0:
                time.sleep(0.05)
                print("" if background else CLOSING_LINE.sub("", reader.read()), end="", flush=True)
        # Read before the signals, so that the tests which they interrupt do not count as failures.
        log, outcome = (folder / "log").read_text(errors="replace"), "ok" if status == 0 else "FAILED"
        if status is None:
            outcome = "deferred" if may_defer and not FAILURE_LINE.search(log) else "FAILED"
            log += "\ndid not finish in time" if self.limit_s else "\nwas interrupted"
        for number in (signal.SIGINT, signal.SIGKILL):
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(make.pid, number)
                make.wait(self.grace_s)
        self.stages.append(stage := Stage(name, outcome, self.elapsed() - start, log, []))
        with contextlib.suppress(ElementTree.ParseError):
            stage.cases += [case for it in folder.rglob("*.xml") for case in ElementTree.parse(it).iter("testcase")]
        if problems := forbidden(stage.skips()):
            stage.outcome, stage.log = "FAILED", "\n".join([log, *problems])
        return stage

    def side_by_side(self, foreground: list[str], background: list[str]) -> bool:
        """The background targets get the processor time that the others leave. All run, also after a failure."""
        with ThreadPoolExecutor(1) as pool:
            others = pool.map(lambda name: self.run(name, [name], background=True), background)
            return {it.outcome for it in [*(self.run(name, [name]) for name in foreground), *others]} == {"ok"}

    def fail(self, name: str, problems: list[str]) -> None:
        self.stages += [Stage(name, "FAILED", 0, "\n".join(problems), [])] if problems else []

    def summarize(self, *notes: str) -> bool:
        timed = sorted(((float(it.get("time", 0)), f"{it.get('classname')} {it.get('name')}")
                        for stage in self.stages for it in stage.cases), reverse=True)
        print("\n== slowest tests", *(f"{seconds:4.0f} s  {name}" for seconds, name in timed[:SLOWEST_SHOWN]), sep="\n")
        print("\n== skipped", *(skips := sorted({it for stage in self.stages for it in stage.skips()})), "", sep="\n")
        failures = [failure for stage in self.stages if stage.outcome == "FAILED" for failure in stage.failures()]
        for name, text in failures:
            half = max(100, FAILURES_CHARS_MAX // max(len(failures), 4) // 2)
            print(f"== failed: {name}\n", text if len(text) <= 2 * half else f"{text[:half]}\n[...]\n{text[-half:]}")
        for it in self.stages:
            print(f"== {it.name}: {it.outcome}, {it.seconds:.0f} s", *CLOSING_LINE.findall(it.log), sep="\n")
        closing = " ".join(line for stage in self.stages for line in CLOSING_LINE.findall(stage.log))
        passed = sum(map(int, re.findall(r"(\d+) passed", closing)))
        failed = [it.name for it in self.stages if it.outcome == "FAILED"] + ([] if self.limit_s else ["interrupted"])
        print(*notes, f"{passed} passed, {len(failures)} failed, {len(skips)} skipped", sep="\n")
        print(f"== {self.elapsed() / 60:.1f} minutes;", f"failed: {', '.join(failed)}" if failed else "no stage failed")
        return not failed


if __name__ == "__main__":
    runner = Runner(Path(sys.argv[1]), grace_s=10)
    if runner.side_by_side(["build", "compile-core"], ["venv"]):
        runner.side_by_side(["test-core", "test-quick"], [])
    sys.exit(not runner.summarize("These were the core and the main job. `make test-all` runs every test."))
