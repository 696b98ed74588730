"""`home_hazard` in recorded homes: false cases, and how soon it finds a recording that is cut off.

usage: homes.py HEARTH   prints tables; `make bench-homes` runs it
"""

import json
import os
import re
import subprocess
import sys
import tempfile
import time
import tomllib
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime
from itertools import pairwise
from pathlib import Path
from typing import Any

import duckdb
import numpy as np
from scipy.stats import chi2

from benches.flight import node_with

HOUR, DAY = 3_600, 86_400
# Recordings keep their time of day in the default time zone.
OFFSET_S = 8 * HOUR
PACKAGES = {"1": Path("models/zoo/home_hazard"), "2": Path("models/zoo/home_hazard_2")}
FILES = {"TIHM": "life/tihm", "flats": "life/flats"}
# All TIHM homes are silent then.
OUTAGES = [("2019-04-01 14:02", "2019-04-03 15:13"), ("2019-06-15 04:05", "2019-06-17 14:16")]
# No divisor in common with 24, so that the cuts fall on every hour of the day.
CUT_EVERY_H = 29
WITHIN_H = (6, 9, 12, 24)
WAITS_H = (6, 8, 10, 11, 11.75, 13, 14, 18)
GOAL = 0.01
BATCH = 1_000


@dataclass
class Home:
    group: str
    name: str
    # Time in Unix seconds, sensor, kind and value.
    events: list[tuple[int, str, str, int]]
    outages: list[tuple[int, int]]
    # The time of each cut, and the microsecond by which the node had received just the events before it.
    cuts: list[tuple[int, int]] = field(default_factory=list)
    # By detector: the silences with a case, and the hours within which each cut was found.
    false: dict[str, set[int]] = field(default_factory=dict)
    found: dict[str, dict[int, float]] = field(default_factory=dict)

    def days(self) -> float:
        first, last = self.events[0][0], self.events[-1][0]
        return (last - first - sum(max(min(end, last) - max(begin, first), 0) for begin, end in self.outages)) / DAY


def moved(group: str, name: str, events: list[Any]) -> Home:
    """Moves a recording in local time by whole days, so that it ended a few days ago."""
    by = ((int(time.time()) - max(events)[0]) // DAY - 3) * DAY - OFFSET_S
    spans = [[int(datetime.fromisoformat(f"{at}Z").timestamp()) + by for at in span] for span in OUTAGES]
    return Home(group, name, [(it[0] + by, *it[1:]) for it in sorted(events)], [(begin, end) for begin, end in spans])


def read(data: Path, files: dict[str, str]) -> Iterator[Home]:
    duckdb.execute("SET enable_progress_bar = false")
    query = """SELECT home, list((floor(epoch(time))::BIGINT, sensor, kind, value))
               FROM read_parquet(?) GROUP BY home ORDER BY home"""
    for group, file in files.items():
        for name, events in duckdb.execute(query, [str(data / f"{file}_homes.parquet")]).fetchall():
            yield moved(group, name, events)
    for name, offset_s in (("houseA", HOUR), ("houseB", 2 * HOUR)):
        mapping = Path(f"nodes/connectors/formats/mappings/kasteren-{name}.toml").read_text("utf-8")
        kinds = tomllib.loads(mapping)["event"][0]["kind"]
        lines = map(str.split, (data / f"kasteren/{name}.sensors").read_text().splitlines())
        events = [(int(at) + offset_s, it, kinds["map"].get(it, kinds["otherwise"]), 1) for at, _, it in lines]
        yield moved("flats", name, events)


def write_registers(homes: list[Home], folder: Path) -> None:
    """Each home has one gateway, with the home's name."""
    folder.mkdir()
    names = duckdb.sql("SELECT unnest(?) AS dwelling_id", params=[[home.name for home in homes]])
    names.write_parquet(str(folder / "dwelling.parquet"))
    names.select("dwelling_id AS device_id, dwelling_id, 'gateway' AS kind").write_parquet(f"{folder}/device.parquet")


def stream(address: str, home: Home) -> None:
    times, sent = np.array([event[0] for event in home.events]), 0
    for cut in range(times[0] + DAY, times[-1] + CUT_EVERY_H * HOUR, CUT_EVERY_H * HOUR):
        until = int(np.searchsorted(times, cut, "right"))
        lines = [
            json.dumps({"event_id": str(number), "source": home.name, "device_id": home.name, "kind": kind,
                        "value": value, "event_time_us": at * 10**6, "attributes": {"replay": "1"}})
            for number, (at, _, kind, value) in enumerate(home.events[sent:until], sent)
        ]
        for batch in (lines[at : at + BATCH] for at in range(0, len(lines), BATCH)):
            with urllib.request.urlopen(f"http://{address}/v1/events", "\n".join(batch).encode(), 120) as response:
                answer = json.load(response)
            assert answer["accepted"] == len(batch), answer
        is_recording = cut < times[-1] and not any(begin <= cut <= end for begin, end in home.outages)
        if is_recording and cut - times[until - 1] < 12 * HOUR:
            home.cuts.append((cut, time.time_ns() // 1000))
        sent = until


def moments(home: Home) -> Iterator[tuple[int, int, int, int]]:
    """The time to score, what is known by then, the start of the silence or cut, and the hours since a cut."""
    times, now_us = [at for at, _, kind, _ in home.events if kind != "door"], time.time_ns() // 1000
    for begin, following in pairwise(times):
        end = min([following - 1, *(start for start, stop in home.outages if begin < stop)])
        # Neither version opens a case within four hours.
        for at in range(end, begin + 4 * HOUR, -2 * HOUR):
            yield at, now_us, begin, 0
    for cut, known_us in home.cuts:
        for hours in WITHIN_H:
            yield cut + hours * HOUR, known_us, cut, hours


def view_with_waits() -> str:
    """Version 2's view, with a copy of its helper `overdue` for each waiting time."""
    text = (PACKAGES["2"] / "view.toml").read_text("utf-8")
    helpers = {it["name"]: it.get("expression") for it in tomllib.loads(text)["helper"]}
    overdue = re.sub(r"\bwait_h", helpers["wait_h"], helpers["overdue"])
    copies = "".join(
        f'{{ name = "wait_{at}", expression = "{overdue.replace("usual_wait_h", str(hours))} >= 1" }},\n'
        for at, hours in enumerate(WAITS_H)
    )
    return text.replace('"home_hazard"', '"waits"').rstrip().removesuffix("]") + copies + "]\n"


def run(program: str, address: str, *words: object) -> Any:
    return subprocess.check_output([program, *map(str, words), "--addr", address, "--format", "json"])


def record(program: str, node: dict[str, Any], home: Home) -> None:
    """Streams a home, and waits until SQL sees its events."""
    stream(node["http"], home)
    count = f"SELECT count(*) AS n FROM sensor_event WHERE dwelling_id = '{home.name}'"
    deadline = time.monotonic() + 120
    while json.loads(run(program, node["grpc"], "sql", count))[0]["n"] < len(home.events):
        assert time.monotonic() < deadline, f"the events of {home.name} were not recorded"
        time.sleep(0.5)


def score(program: str, address: str, home: Home) -> None:
    rows = f"""SELECT '{home.name}' AS home, make_timestamp(s::BIGINT * 1000000) AS t, make_timestamp(us) AS known,
               start, hours FROM (VALUES {", ".join(map(str, moments(home)))}) AS listed(s, us, start, hours)"""
    for version, view in (("1", "home_hazard@1"), ("2", "waits")):
        alert = tomllib.loads((PACKAGES[version] / "manifest.toml").read_text("utf-8"))["alert"]
        query = f"FROM predict('home_hazard@{version}', (FROM features_at('{view}', ({rows}), known_at := known)))"
        for row in json.loads(run(program, address, "sql", query)):
            fires = {name: value for name, value in row.items() if name.startswith("wait_")}
            for detector, is_case in (fires | {version: row["score"] >= alert["min_score"]}).items():
                false, found = home.false.setdefault(detector, set()), home.found.setdefault(detector, {})
                if is_case and row["hours"]:
                    found[row["start"]] = min(found.get(row["start"], np.inf), row["hours"])
                elif is_case:
                    false.add(row["start"])


def line(title: str, homes: list[Home], detectors: list[str]) -> str:
    """Each home is judged by its own detector. The interval covers Poisson's and a bootstrap over homes."""
    pairs = list(zip(homes, detectors, strict=True))
    false, days = np.array([len(home.false[it]) for home, it in pairs]), np.array([home.days() for home in homes])
    draws = np.random.default_rng(0).integers(len(homes), size=(4_000, len(homes)))
    ends = [*np.quantile(false[draws].sum(1) / days[draws].sum(1), [0.025, 0.975]),
            *np.nan_to_num(chi2.ppf([0.025, 0.975], 2 * false.sum() + np.array([0, 2]))) / 2 / days.sum()]
    delays = np.array([home.found[it].get(cut, np.inf) for home, it in pairs for cut, _ in home.cuts])
    found = " | ".join(f"{np.mean(delays <= hours):.1%}" for hours in WITHIN_H)
    rate = false.sum() / days.sum()
    return f"| {title} | {false.sum()} | {rate:.4f} ({min(ends):.4f} to {max(ends):.4f}) | {found} |"


def shortest_wait(homes: list[Home]) -> str:
    allowed, names = GOAL * sum(home.days() for home in homes), [f"wait_{at}" for at in range(len(WAITS_H))]
    return next((it for it in names if sum(len(home.false[it]) for home in homes) <= allowed), names[-1])


def report(homes: list[Home]) -> None:
    groups = {name: [home for home in homes if home.group == name] for name in ("TIHM", "flats")}
    for name, group in groups.items():
        print(f"{name}: {len(group)} homes, {sum(home.days() for home in group):,.0f} days, "
              f"{sum(len(home.cuts) for home in group):,} cuts.\n")
    within = " | ".join(f"{hours} h" for hours in WITHIN_H)
    head = f"false cases | a home and day (95 %) | found in {within} |\n|---|" + "--:|" * (2 + len(WITHIN_H))
    print(f"| homes and version | {head}")
    for name, group in (groups | {"all": homes}).items():
        for version in PACKAGES:
            print(line(f"{name}, {version}", group, [version] * len(group)))
    chosen = [shortest_wait([other for other in groups["TIHM"] if other is not home]) for home in homes]
    print(line("all, 2 with the wait chosen on other homes", homes, chosen))
    print(f"\n| wait of version 2, all homes | {head}")
    for at, hours in enumerate(WAITS_H):
        print(line(f"{hours} h", homes, [f"wait_{at}"] * len(homes)))


def main(program: str) -> None:
    data = Path(os.environ.get("HEARTH_DATA", "../shared/data"))
    if not (data / "life").is_dir():
        sys.exit(f"{data / 'life'} is missing; set HEARTH_DATA")
    homes = list(read(data, FILES))
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        write_registers(homes, folder / "tables")
        (folder / "waits.toml").write_text(view_with_waits(), "utf-8")
        with node_with(program, folder) as node:
            address = node["grpc"]
            for version, package in PACKAGES.items():
                run(program, address, "view", "push", package / "view.toml")
                run(program, address, "model", "push", package)
                run(program, address, "model", "approve", "home_hazard", version)
            run(program, address, "view", "push", folder / "waits.toml")
            for home in homes:
                record(program, node, home)
                score(program, address, home)
                print(home.name, {it: len(home.false[it]) for it in PACKAGES}, file=sys.stderr)
    report(homes)


if __name__ == "__main__":
    main(*sys.argv[1:])
