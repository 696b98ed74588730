"""The default rules and `home_hazard` in homes that neither was tuned on: cases, prompts, tasks and delays.

usage: homes.py HEARTH   prints tables; `make bench-homes` runs it
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import tomllib
import urllib.request
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import duckdb
import numpy as np

from benches.flight import node_with
from benches.tables import table

HOUR, DAY = 3_600, 86_400
# Recordings keep their time of day in the default time zone.
OFFSET_S = 8 * HOUR
DATA = Path(os.environ.get("HEARTH_DATA", "../shared/data"))
PACKAGE = Path("models/zoo/home_hazard_4")
FILES = ("life/tihm", "life/flats", "life2/elder", "life2/aras")
# All TIHM homes are silent then.
OUTAGES = [("2019-04-01 14:02", "2019-04-03 15:13"), ("2019-06-15 04:05", "2019-06-17 14:16")]
# The cuts fall on every other hour of the day.
CUT_EVERY_H = 58
PATIENCES = {"ask": (0.6, 0.8, 1, 1.25, 1.5, 2), "ring": (0.6, 0.75, 0.9, 1, 1.25, 1.5, 2, 9)}
# The default of `check_in.again_s`.
AGAIN_S = 12 * HOUR
# Assumed: nobody has measured either.
UNANSWERED, TASK_OPEN_S = 0.1, DAY
# For so long after a task, the same reason makes no other.
TASK_REST_S = 14 * DAY
# An irregular home has mostly missed this many of its active hours at a stretch in the four weeks before.
IRREGULAR_H = 6
BATCH = 1_000
MAPPING = """format = "delimited"
source = "home"
[[event]]
event_time = { column = 1, format = "unix_s" }
device_id = { column = 2 }
kind = { column = 3 }
value = { column = 4 }
"""


class Event(NamedTuple):
    at: int
    sensor: str
    kind: str
    value: int


class Finding(NamedTuple):
    at: float
    kind: str
    opens: str


@dataclass
class Home:
    name: str
    events: list[Event]
    outages: list[tuple[int, int]]
    # Set on a copy of a home that has lost sensors. Copies are not pooled.
    variant: str = ""
    # By the time of a cut, the microsecond by which the node had received just the events before it.
    cuts: dict[int, int] = field(default_factory=dict)
    # The rows of `moments`, with the model's inputs and whether each detector is due.
    scored: list[dict[str, Any]] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)

    def days(self) -> float:
        first, last = self.events[0].at, self.events[-1].at
        return (last - first - sum(max(min(end, last) - max(begin, first), 0) for begin, end in self.outages)) / DAY

    def is_recorded(self, at: float) -> bool:
        return at < self.events[-1].at and not any(begin <= at <= end for begin, end in self.outages)

    def only(self, variant: str, kinds: set[str]) -> "Home":
        events = [it for it in self.events if it.kind in kinds]
        return replace(self, name=f"{self.name}-{min(kinds)}", events=events, variant=variant, cuts={})

    def group(self) -> str:
        if self.variant:
            return self.variant
        if self.name.startswith("aras"):
            return "couples"
        if all(it.kind != "door" for it in self.events):
            return "no door sensor"
        longest = [row["longest"] for row in self.scored if row["hours"] == 0 and row.get("longest")]
        return "irregular" if longest and np.median(longest) >= IRREGULAR_H else "regular"

    def due(self, detector: str) -> Counter[int]:
        """By the start of a recorded silence: how often it is found, if it is found again every `AGAIN_S`."""
        return Counter(row["start"] for row in self.scored if row["hours"] < 0 and row[detector])

    def delays(self, detector: str) -> list[float]:
        """In hours: the middle between two scorings. A cut in a silence that was found already is left out."""
        found = dict.fromkeys(self.cuts, np.inf)
        for row in self.scored:
            if row["hours"] >= 0 and row[detector]:
                found[row["start"]] = min(found[row["start"]], row["hours"])
        return [hours - 0.5 for hours in found.values() if hours]

    def cases(self, detector: str = "ring") -> int:
        """Where nobody can be asked."""
        return len(self.due(detector)) + sum(it.opens == "case" for it in self.findings)

    def prompts(self, detector: str = "ask") -> int:
        """A rule's finding that rings was asked about before, and is asked about again."""
        opened = Counter(it.opens for it in self.findings)
        return self.due(detector).total() + opened["check_in"] + 2 * opened["case"]

    def tasks(self) -> int:
        """Where nobody can be asked, which makes `wandering` a reason too."""
        count, done, rests = 0, 0.0, dict[str, float]()
        for it in self.findings:
            if (it.opens == "task" or it.kind == "wandering") and it.at >= rests.get(it.kind, 0):
                if it.at >= done:
                    count, done = count + 1, it.at + TASK_OPEN_S
                rests[it.kind] = done + TASK_REST_S
        return count


def read(file: str) -> Iterator[Home]:
    """Moves each recording, which is in local time, by whole days, so that it ended a few days ago."""
    query = """SELECT home, list((floor(epoch(time))::BIGINT, sensor, kind, value))
               FROM read_parquet(?) GROUP BY home ORDER BY home"""
    for name, events in duckdb.execute(query, [str(DATA / f"{file}_homes.parquet")]).fetchall():
        by = ((int(time.time()) - max(events)[0]) // DAY - 3) * DAY - OFFSET_S
        spans = [[int(datetime.fromisoformat(f"{at}Z").timestamp()) + by for at in span] for span in OUTAGES]
        outages = [(begin, end) for begin, end in spans if name.startswith("tihm")]
        yield Home(name, [Event(at + by, *rest) for at, *rest in sorted(events)], outages)


def held_out() -> list[Home]:
    """The defaults were tuned on every other home of TIHM, from the first, and on van Kasteren's houses."""
    duckdb.execute("SET enable_progress_bar = false")
    tihm, *others = (list(read(file)) for file in FILES)
    copied = tihm[1::2][:4]
    return [
        *tihm[1::2],
        *(home for homes in others for home in homes),
        *(it.only("copies without their door sensor", {"motion", "contact"}) for it in copied),
        *(it.only("copies with nothing else", {"door"}) for it in copied),
    ]


def write_registers(homes: list[Home], folder: Path) -> None:
    """Each home has one gateway, with the home's name."""
    folder.mkdir()
    names = duckdb.sql("SELECT unnest(?) AS dwelling_id", params=[[home.name for home in homes]])
    names.write_parquet(str(folder / "dwelling.parquet"))
    names.select("dwelling_id AS device_id, dwelling_id, 'gateway' AS kind").write_parquet(f"{folder}/device.parquet")


def run(program: str, *words: object) -> bytes:
    return subprocess.check_output([program, *map(str, words)])


def sql(program: str, node: dict[str, Any], query: str) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = json.loads(run(program, "sql", query, "--addr", node["grpc"], "--format", "json"))
    return rows


def record(program: str, node: dict[str, Any], home: Home) -> None:
    """Sends a home as history, from cut to cut, and waits until SQL sees its events."""
    times, sent = [it.at for it in home.events], 0
    for cut in range(times[0] + DAY, times[-1] + CUT_EVERY_H * HOUR, CUT_EVERY_H * HOUR):
        until = int(np.searchsorted(times, cut, "right"))
        lines = [
            json.dumps({"event_id": str(number), "source": home.name, "device_id": home.name, "kind": it.kind,
                        "value": it.value, "event_time_us": it.at * 10**6, "attributes": {"replay": "1"}})
            for number, it in enumerate(home.events[sent:until], sent)
        ]
        for batch in (lines[at : at + BATCH] for at in range(0, len(lines), BATCH)):
            with urllib.request.urlopen(f"http://{node['http']}/v1/events", "\n".join(batch).encode(), 120) as response:
                answer = json.load(response)
            assert answer["accepted"] == len(batch), answer
        if home.is_recorded(cut) and cut - times[until - 1] < 12 * HOUR:
            home.cuts[cut] = time.time_ns() // 1000
        sent = until
    count = f"SELECT count(*) AS n FROM sensor_event WHERE dwelling_id = '{home.name}'"
    deadline = time.monotonic() + 120
    while sql(program, node, count)[0]["n"] < len(times):
        assert time.monotonic() < deadline, f"the events of {home.name} were not recorded"
        time.sleep(0.5)


def moments(home: Home) -> Iterator[tuple[int, int, int, int]]:
    """The time to score, what is known by then, the start of the silence or cut, and the hours since a cut, or -1."""
    now_us, soonest_s = time.time_ns() // 1000, int(3 * HOUR * min(PATIENCES["ask"]))
    for begin, following in pairwise(it.at for it in home.events):
        end = min([following - 1, *(start for start, stop in home.outages if begin < stop)])
        # A finding stays due until somebody moves.
        yield from ((at, now_us, begin, -1) for at in range(end, begin + soonest_s, -AGAIN_S))
    yield from ((cut + hours * HOUR, known, cut, hours) for cut, known in home.cuts.items() for hours in range(25))


def view_with_curves() -> str:
    """The package's view, with a copy of the helpers `asks` and `rings` for each patience."""
    text = (PACKAGE / "view.toml").read_text("utf-8")
    helpers = {it["name"]: it.get("expression") for it in tomllib.loads(text)["helper"]}
    added = {"longest": "longest_h"} | {
        f"{verb}_{at}": helpers[f"{verb}s"].replace(f"{verb}_patience", str(patience))
        for verb, patiences in PATIENCES.items()
        for at, patience in enumerate(patiences)
    }
    lines = "".join(f'{{ name = "{name}", expression = "{it}" }},\n' for name, it in added.items())
    return text.replace('"home_hazard"', '"curves"').rstrip().removesuffix("]") + lines + "]\n"


def score(program: str, node: dict[str, Any], home: Home) -> list[dict[str, Any]]:
    listed = f"""SELECT '{home.name}' AS home, make_timestamp(s::BIGINT * 1000000) AS t, make_timestamp(us) AS known,
                 start, hours FROM (VALUES {", ".join(map(str, moments(home)))}) AS listed(s, us, start, hours)"""
    manifest = tomllib.loads((PACKAGE / "manifest.toml").read_text("utf-8"))
    alert = manifest["alert"]
    return sql(program, node, f"""
        SELECT *, score >= {alert["ask_score"]} AS ask, score >= {alert["min_score"]} AS ring
        FROM predict('home_hazard@{manifest["version"]}',
                     (FROM features_at('curves', ({listed}), known_at := known)))""")


def try_rules(program: str, home: Home, folder: Path) -> list[Finding]:
    """Without `inactivity`, which the model replaces, and the outages, which a cluster would have recognised."""
    (folder / "events.csv").write_text("".join(",".join(map(str, it)) + "\n" for it in home.events), "utf-8")
    rows = json.loads(run(program, "rules", "try", "--replay", folder / "events.csv",
                          "--mapping", folder / "mapping.toml", "--format", "json"))
    findings = (Finding(datetime.fromisoformat(it["raised"]).timestamp(), it["kind"], it["opens"]) for it in rows)
    return sorted(it for it in findings if it.kind != "inactivity" and home.is_recorded(it.at))


def load(homes: list[Home], counts: list[float], *, with_interval: bool = False) -> str:
    """A day for 10,000 homes. The interval is a bootstrap over homes."""
    found, days = np.array(counts), np.array([it.days() for it in homes])
    text = f"{round(1e4 * found.sum() / days.sum(), -1):,.0f}"
    if not with_interval:
        return text
    draws = np.random.default_rng(0).integers(len(homes), size=(4_000, len(homes)))
    low, high = np.quantile(1e4 * found[draws].sum(1) / days[draws].sum(1), [0.025, 0.975]).round(-1)
    return f"{text} ({low:,.0f} to {high:,.0f})"


def speed(homes: list[Home], detector: str) -> list[str]:
    delays = np.array([hours for it in homes for hours in it.delays(detector)])
    return [f"{delays.clip(max=24).mean():.1f} h", *(f"{np.mean(delays < hours):.0%}" for hours in (6, 12, 24))]


def unasked(homes: list[Home], detector: str = "ring", *, with_interval: bool = False) -> list[str]:
    return [load(homes, [it.cases(detector) for it in homes], with_interval=with_interval), *speed(homes, detector)]


def asked(homes: list[Home], detector: str = "ask", *, with_interval: bool = False) -> list[str]:
    cases = load(homes, [UNANSWERED * it.prompts(detector) for it in homes], with_interval=with_interval)
    return [load(homes, [it.prompts(detector) for it in homes]), cases, *speed(homes, detector)]


def report(homes: list[Home]) -> None:
    whole = [it for it in homes if not it.variant]
    names = dict.fromkeys(it.group() for it in homes)
    groups = {"**all**": whole} | {name: [it for it in homes if it.group() == name] for name in names}
    within = ["within 6 h", "12 h", "24 h"]
    rung, prompted = ["cases", "rings after", *within], ["prompts", "cases", "asks after", *within]
    print(f"{len(whole)} homes, {sum(map(Home.days, whole)):,.0f} days, {sum(len(it.cuts) for it in whole)} collapses. "
          "Cases, prompts and tasks are a day for 10,000 homes, with 95 % intervals.\n")
    table(
        ["nobody can be asked", "homes", "days", "tasks", *rung],
        ([name, len(group), f"{sum(map(Home.days, group)):,.0f}", load(group, [it.tasks() for it in group]),
          *unasked(group, with_interval=group is whole)] for name, group in groups.items()),
    )
    table(
        [f"with a check-in, {1 - UNANSWERED:.0%} answered", *prompted],
        ([name, *asked(group, with_interval=group is whole)] for name, group in groups.items()),
    )
    table(["`ring_patience`", *rung], ([it, *unasked(whole, f"ring_{at}")] for at, it in enumerate(PATIENCES["ring"])))
    table(["`ask_patience`", *prompted], ([it, *asked(whole, f"ask_{at}")] for at, it in enumerate(PATIENCES["ask"])))
    causes = {
        "`home_hazard` asks": [it.due("ask").total() for it in whole],
        "`home_hazard` rings": [len(it.due("ring")) for it in whole],
        "it rings again a day later, unless an absence is recorded":
            [sum((count - 1) // 2 for count in it.due("ring").values()) for it in whole],
    }
    for kind, opens in sorted({(found.kind, found.opens) for it in whole for found in it.findings}):
        causes[f"`{kind}`, {opens}"] = [sum((f.kind, f.opens) == (kind, opens) for f in it.findings) for it in whole]
    table(["findings", "number", "a day"], ([name, sum(it), load(whole, [*it])] for name, it in causes.items()))


def main(program: str) -> None:
    if not (DATA / "life2").is_dir():
        sys.exit(f"{DATA}/life2 is missing; set HEARTH_DATA")
    homes = held_out()
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        write_registers(homes, folder / "tables")
        (folder / "curves.toml").write_text(view_with_curves(), "utf-8")
        (folder / "mapping.toml").write_text(MAPPING, "utf-8")
        with node_with(program, folder) as node:
            at_node = ("--addr", node["grpc"])
            run(program, "model", "push", PACKAGE, *at_node)
            run(program, "model", "approve", "home_hazard", PACKAGE.name.rpartition("_")[2], *at_node)
            run(program, "view", "push", folder / "curves.toml", *at_node)
            for home in homes:
                print(home.name, file=sys.stderr)
                record(program, node, home)
                home.scored, home.findings = score(program, node, home), try_rules(program, home, folder)
    report(homes)


if __name__ == "__main__":
    main(*sys.argv[1:])
