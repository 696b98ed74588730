"""Runs benchmarks and prints their results. Those that docs/figures.md shows also replace their sections of it."""

import argparse
import json
import os
import platform
import re
import shlex
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass, field
from itertools import groupby
from pathlib import Path

PAGE = Path("docs/figures.md")
# These change a workload, which its method would then not describe.
SIZE_VARIABLES = {f"HEARTH_{name}"
                  for name in ("PEOPLE", "HOMES", "WATCHES", "MINUTES", "KILLS", "FAULTS_ONLY", "OLDER")}
# Steal time is reported from this share on, if a benchmark has used so many ticks of 10 ms.
STEAL_SHARE_MIN = 0.05
TICKS_MIN = 1000
STEAL = "The hypervisor withheld"
# A section is recognised by this sentence.
RUN = "Run it with `make {}`."
HEADER = """<!-- Written by `make bench`. Edit the methods in benches/benchmarks.toml. -->
# Figures

Clients, nodes and peers share the machine, and the nodes ask for huge pages. A floor is a baseline that does the least
possible work. A ratio is hearth's figure divided by the other's, and varies less between runs than times do. Each
section has the method of its figures, and says where they were measured. Its command prints more than this page shows,
and [the other benchmarks](../benches/README.md) only print.
"""


@dataclass
class Benchmark:
    title: str
    method: str
    script: str = ""
    # A long run has a make target of its own.
    target: str = ""
    baselines: dict[str, list[str]] = field(default_factory=dict)
    # A regular expression for the beginning of the printed tables and paragraphs that the page shows. A benchmark
    # without one only prints, and `make bench` leaves it out.
    show: str = ""


def make_target(name: str, benchmark: Benchmark) -> str:
    return benchmark.target or f"bench-{name}"


def source_commit() -> str:
    """The last commit that changed more than the page; empty if there are uncommitted changes."""
    def git(*words: str) -> str:
        return subprocess.check_output(["git", *words, "--", ".", f":!{PAGE}"], text=True).strip()

    return "" if git("status", "--porcelain") else git("log", "-1", "--format=%H")[:10]


def machine() -> str:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.M)
    memory_gib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    return (f"{model[1] if model else platform.machine()}, {len(os.sched_getaffinity(0))} logical processors, "
            f"{memory_gib:.0f} GiB, {platform.freedesktop_os_release()['PRETTY_NAME']}")


def processor_ticks() -> tuple[int, int]:
    """The ticks in which this machine wanted a processor, and those of them that its hypervisor withheld."""
    user, nice, system, _, _, irq, softirq, steal = map(int, Path("/proc/stat").read_text().split()[1:9])
    return user + nice + system + irq + softirq + steal, steal


def steal_note(before: tuple[int, int], after: tuple[int, int]) -> str:
    wanted, withheld = after[0] - before[0], after[1] - before[1]
    if wanted < TICKS_MIN or withheld < STEAL_SHARE_MIN * wanted:
        return ""
    return f"\n\n{STEAL} {100 * withheld / wanted:.0f} % of the processor time during this benchmark."


def duration(ns: float) -> str:
    for unit, size in (("s", 1e9), ("ms", 1e6), ("us", 1e3)):
        if ns >= size:
            return f"{ns / size:.2f} {unit}"
    return f"{ns:.1f} ns"


def criterion_table(folder: Path, baselines: dict[str, list[str]]) -> str:
    medians = {}
    for path in sorted(folder.glob("**/new/estimates.json")):
        name = json.loads(path.with_name("benchmark.json").read_text())["full_id"]
        medians[name] = json.loads(path.read_text())["median"]["point_estimate"]
    rows = []
    for name, ns in medians.items():
        ratios = (f"{ns / medians[other]:.2f} times `{other}`" for other in baselines.get(name, []) if other in medians)
        rows.append(f"| `{name}` | {duration(ns)} | {', '.join(ratios)} |")
    return "\n".join(["| measurement | median | ratio |", "|---|--:|---|", *rows]) if rows else ""


def markdown(output: list[str]) -> str:
    """Keeps the rows of a table together and makes each other line a paragraph."""
    blocks = []
    for is_table, lines in groupby(map(str.strip, output), key=lambda line: line.startswith("|")):
        blocks.append(("\n" if is_table else "\n\n").join(filter(None, lines)))
    return "\n\n".join(filter(None, blocks))


def excerpt(benchmark: Benchmark, figures: str) -> str:
    """The part of a benchmark's figures that the page shows."""
    blocks = (block for block in figures.split("\n\n") if re.match(f"{benchmark.show}|{STEAL}", block))
    return "\n\n".join(blocks)


def measure(name: str, benchmark: Benchmark, command: list[str]) -> str:
    """Runs a benchmark and shows its output. Returns its figures, or nothing if it failed."""
    with tempfile.TemporaryDirectory() as folder:
        environment = os.environ | {"HEARTH_BENCH": name, "CRITERION_HOME": folder}
        output, before = [], processor_ticks()
        with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
            for line in process.stdout or ():
                print(line, end="", flush=True)
                output.append(line)
        if process.returncode:
            return ""
        if table := criterion_table(Path(folder), benchmark.baselines):
            print(table)
        figures, note = table or markdown(output), steal_note(before, processor_ticks())
        if note:
            print(note.strip())
        return figures and figures + note


def without_goals(section: str) -> str:
    """Goals are for whoever runs a benchmark, so the page leaves out their sentences and columns."""
    section = re.sub(r"; the goal is \d+| ?\b(The goal|Goal)\b.*?\.(?=\s|$)", "", section)
    lines = []
    for is_table, block in groupby(section.split("\n"), key=lambda line: line.startswith("|")):
        rows = [line.split("|") for line in block]
        goals = {at for at, heading in enumerate(rows[0]) if is_table and heading.startswith(" goal")}
        lines += ["|".join(cell for at, cell in enumerate(row) if at not in goals).strip() for row in rows]
    return re.sub(r"\n{3,}", "\n\n", "\n".join(lines))


def summary(sections: dict[str, str]) -> str:
    """A row whose figures its section lacks is left out."""
    lines = ["", "| Job | hearth | Peer or floor | Ratio |", "|---|--:|---|--:|"]
    for row in tomllib.loads(Path(__file__).with_name("summary.toml").read_text("utf-8"))["rows"]:
        title, _, text = sections.get(row["benchmark"], "").partition("\n")
        text = text.partition(row.get("after", "\n"))[2]
        ours, theirs = (re.search(row[key].replace("#", r"(\d[\d.]*)"), text) for key in ("ours", "theirs"))
        if ours and theirs:
            anchor = re.sub(r"[^\w ]", "", title.lower()).replace(" ", "-")
            # The figures are rounded, so a third digit would differ from the ratio in the section.
            ratio = float(f"{float(ours[1]) / float(theirs[1]):.2g}")
            lines.append(f"| [{row['job']}](#{anchor}) | {ours[1]} {row['unit']} | {row['peer']}: {theirs[1]} "
                         f"| {ratio:g} |")
    return "\n".join([*lines, ""])


def write_section(benchmarks: dict[str, Benchmark], name: str, commit: str, figures: str) -> None:
    """The other sections stay as they are, with the method by which they were measured."""
    _, *old = PAGE.read_text("utf-8").split("\n## ")
    runs = {each: RUN.format(make_target(each, benchmark)) for each, benchmark in benchmarks.items() if benchmark.show}
    sections = {other: text for text in old for other, run in runs.items() if run in text}
    sections[name] = "\n\n".join([
        benchmarks[name].title,
        f"{benchmarks[name].method} {runs[name]}",
        excerpt(benchmarks[name], figures) or "**This benchmark failed**, so it has no figures.",
        f"Measured with a release build of commit {commit} on {machine()}.\n",
    ])
    ordered = (without_goals(sections[each]) for each in benchmarks if each in sections)
    PAGE.write_text("\n## ".join([HEADER + summary(sections), *ordered]), "utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="the benchmarks to run; by default those of the page")
    parser.add_argument("--rust", type=shlex.split, required=True, help="the command for benchmarks without a script")
    parser.add_argument("--args", type=shlex.split, default=[], help="arguments for the benchmark")
    options = parser.parse_args()
    listed = tomllib.loads(Path("benches/benchmarks.toml").read_text("utf-8"))
    benchmarks = {name: Benchmark(**keys) for name, keys in listed.items()}
    if unknown := [name for name in options.names if name not in benchmarks]:
        sys.exit(f"there is no benchmark {unknown[0]}: choose from {', '.join(benchmarks)}")
    commit = source_commit()
    is_trial = not commit or options.args or SIZE_VARIABLES & os.environ.keys()
    if is_trial:
        print("Results will not be stored: there are uncommitted changes, arguments or a changed workload size.")
    # For a script that measures one of its rows in main.rs.
    os.environ["HEARTH_BENCHES"] = shlex.join(options.rust)
    failed = []
    for name in options.names or [name for name, each in benchmarks.items() if each.show]:
        benchmark = benchmarks[name]
        print(f"\n== {name}: {benchmark.title}\n\n{benchmark.method}\n", flush=True)
        command = options.rust
        if benchmark.script:
            command = [sys.executable, "-m", f"benches.{Path(benchmark.script).stem}", os.environ["HEARTH_BIN"]]
        figures = measure(name, benchmark, command + options.args)
        if not figures or (benchmark.show and not excerpt(benchmark, figures)):
            failed.append(name)
        if benchmark.show and not is_trial:
            if source_commit() != commit:
                sys.exit(f"the checkout changed while {name} ran, so its result is not stored")
            write_section(benchmarks, name, commit, figures)
            print(f"wrote its section of {PAGE}")
    if failed:
        target = make_target(failed[0], benchmarks[failed[0]])
        sys.exit(f"failed: {', '.join(failed)}; run one again with `make {target}`")


if __name__ == "__main__":
    main()
