"""`make check` and `make test-all`: runs the fixed part, then the other suites by urgency. See CONTRIBUTING.md."""

import argparse
import itertools
import json
import math
import re
import subprocess
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import Any

from stages import Runner, forbidden

sys.path.append(str(Path(__file__).parents[1] / "nodes/testing/structure"))
from subjects import SUBJECTS, Suite, affected_by, all_suites

# A run is cold if compiling and installing take longer than COLD_AFTER_S. The limits leave time to stop the tests.
WARM_S, COLD_S, COLD_AFTER_S = 29.5 * 60, 74.5 * 60, 10 * 60
LINTERS = ["lint-format", "lint-python", "lint-js", "lint-deps", "test-console-bundle", "test-structure"]
UNTRACKED = "git ls-files -o --exclude-standard"
FINGERPRINT = f"(echo $CLOCK; git rev-parse HEAD; git diff HEAD; {UNTRACKED} -z | xargs -0r cat) | sha256sum"


def by_urgency(suites: list[Suite], record: dict[str, Any], base: str, tree: str) -> list[Suite]:
    """Failed suites, those of the newest changes (pages last), then the longest unrun. Marks changed ones as due."""
    commits = ["--max-count=30"] if not base else [f"{base}..HEAD"]
    log = subprocess.check_output(["git", "log", "--name-only", "--no-renames", "--format=%x00", *commits], text=True)
    changes = (subprocess.getoutput(f"git diff --name-only --no-renames HEAD; {UNTRACKED}") + log).split("\0")
    paths = [((path.endswith(".md"), age), path) for age, text in enumerate(changes) for path in text.split()]
    rank = {suite: age for age, path in sorted(paths, reverse=True) for suite in affected_by(path, suites)}
    rank = {suite: age for suite, age in rank.items() if record[suite.name].get("tree") != tree}
    for suite in (it for it in rank if record[it.name].get("changed_in") != tree):
        record[suite.name].update(changed_in=tree, passed_at=-1, cut_after_s=0)
    # Machines without a record start at another subject for each commit.
    first = int(subprocess.getoutput("git rev-list --count HEAD"))
    return sorted(suites, key=lambda it: (
        not record[it.name].get("failed"), rank.get(it, (True, math.inf)), record[it.name].get("passed_at", 0),
        (list(SUBJECTS).index(it.subject) - first) % len(SUBJECTS)))


def main(options: argparse.Namespace) -> bool:
    runner, file = Runner(options.logs, grace_s=20), options.logs.with_name("test-record.json")
    record: dict[str, Any] = defaultdict(dict, json.loads((file.exists() and file.read_text()) or "{}"))
    tree, head = subprocess.getoutput(FINGERPRINT), subprocess.getoutput("git rev-parse HEAD")
    green = record["last run"].get("green", "")
    base = subprocess.getoutput(f"git rev-parse --quiet --verify '{options.base or green}^{{commit}}'")
    if (options.base and not base) or options.minutes < 0:
        sys.exit("BASE must name a commit, and MINUTES must be positive")
    suites = by_urgency(list(all_suites(options.all, options.subjects)), record, base, tree)
    suites = [it for it in suites if not options.all or record[it.name].get("tree") != tree]
    runner.start -= options.spent
    runner.limit_s = math.inf if options.all else options.minutes * 60 or COLD_S
    if not options.subjects and not (options.all and record["last run"].get("tree") == tree):
        if not runner.side_by_side(["program"], ["venv"]):
            return runner.summarize("no test ran")
        compiled = runner.side_by_side(["compile-core", "lint-rust"], ["venv-all"])
        if runner.limit_s == COLD_S and runner.elapsed() < COLD_AFTER_S:
            runner.limit_s = WARM_S
        record["last run"]["tree"] = runner.side_by_side(["test", "test-always"], LINTERS) and compiled and tree
    deferred, unproven = [], []
    for (subject, kind), group in itertools.groupby(suites, lambda it: (it.subject, it.kind)):
        names = [suite.name for suite in group]
        # A shard that was cut off gives way once if even less time is left, so that it cannot block all others.
        if runner.left_s() > 0 and runner.left_s() > min(record[it].pop("cut_after_s", 0) for it in names) * 1.2:
            stage = runner.run(f"{subject} {kind}", Suite(subject, kind, "").make_arguments(names), may_defer=True)
            outcomes, now = {name: stage.outcome_of(name) for name in names}, time.time()
            for name, outcome in outcomes.items():
                record[name] = {"ok": {"passed_at": now, "tree": tree}, "FAILED": {"failed": True}}.get(
                    outcome, record[name] | {"cut_after_s": 0 if "ok" in outcomes.values() else stage.seconds})
            names = [name for name in names if outcomes[name] == "deferred"]
            save(record, file)
        unproven += [name for name in names if record[name].get("failed")]
        deferred += [f"deferred: {subject} {kind}: {' '.join(Path(it).stem for it in names)}"] if names else []
    # nextest does not print why a test is ignored.
    source = subprocess.getoutput(r"git grep --untracked -hA3 '#\[ignore' -- '*.rs'")
    ignored = [f"{it[1]}: ignored: {it[0]}" for it in re.findall(r'#\[ignore = "(.*?)"\].*?fn (\w+)', source, re.S)]
    runner.fail("ignored tests", forbidden(ignored))
    runner.fail("failed before, and not run to the end since", unproven)
    passed = runner.summarize(*ignored, *deferred, f"{len(deferred)} shards deferred; {file} has what passed before")
    record["last run"]["green"] = head if passed and not options.subjects else green
    save(record, file)
    return passed


def save(record: dict[str, Any], file: Path) -> None:
    file.with_suffix(".new").write_text(json.dumps(record, indent=1))
    file.with_suffix(".new").replace(file)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", type=Path)
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--subjects", nargs="*", choices=SUBJECTS, metavar="SUBJECT")
    parser.add_argument("--base")
    parser.add_argument("--minutes", type=float, default=0)
    parser.add_argument("--spent", type=int, default=0, help="seconds that the caller has used already")
    sys.exit(not main(parser.parse_args()))
