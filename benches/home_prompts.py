"""`home_hazard` 3 in homes that it was not tuned on: its prompts, how soon it asks, and what the rules add.

usage: home_prompts.py HEARTH   prints tables; `make bench-home_prompts` runs it
"""

import json
import subprocess
import sys
import tempfile
import time
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime
from itertools import pairwise
from pathlib import Path

import numpy as np

from benches.flight import node_with
from benches.homes import FILES, HOUR, Home, read, record, run, write_registers
from benches.tables import DESK, desk, table
from benches.wrist_data import DATA

PACKAGE = Path("models/zoo/home_hazard_3")
PATIENCES = (0.6, 0.8, 1, 1.25, 1.5, 2, 3)
# The hours after a cut at which it is scored.
HOURS = (0, 2, 3, 4, 5, 6, 8, 12, 16, 24)
# The default of `check_in.again_s`.
AGAIN_S = 12 * HOUR
SHIPPED = "shipped"
DOOR_ONLY, DOOR_ONLY_HOMES = "TIHM, only the front door", 4
MAPPING = """format = "delimited"
source = "home"
[[event]]
event_time = { column = 1, format = "unix_s" }
device_id = { column = 2 }
kind = { column = 3 }
value = { column = 4 }
"""


@dataclass
class Result:
    """Of one detector in one home: the prompts of each silence, and the hours after each cut at which one was due."""

    prompts: Counter[int] = field(default_factory=Counter)
    due: dict[int, list[int]] = field(default_factory=lambda: defaultdict(list))


def held_out() -> list[Home]:
    """Version 3 was tuned on every other home of TIHM, from the first, and on van Kasteren's houses."""
    homes = list(read(DATA, FILES | {"older person, no door sensor": "life2/elder", "ARAS, couples": "life2/aras"}))
    tihm = [it for it in homes if it.group == "TIHM"][1::2]
    doors = [
        replace(it, group=DOOR_ONLY, name=f"{it.name}-door", events=events, cuts=[])
        for it in tihm
        if len(events := [event for event in it.events if event[2] == "door"]) > 100
    ]
    others = [it for it in homes if it.group != "TIHM" and not it.name.startswith("house")]
    return tihm + others + doors[:DOOR_ONLY_HOMES]


def moments(home: Home) -> Iterator[tuple[int, int, int, int]]:
    """The time to score, what is known by then, the start of the silence or cut, and the hours since a cut, or -1."""
    now_us = time.time_ns() // 1000
    for begin, following in pairwise(at for at, *_ in home.events):
        end = min([following - 1, *(start for start, stop in home.outages if begin < stop)])
        # A prompt stays due until somebody moves, and is repeated.
        yield from ((at, now_us, begin, -1) for at in range(end, begin + int(3 * HOUR * min(PATIENCES)), -AGAIN_S))
    yield from ((cut + hours * HOUR, known_us, cut, hours) for cut, known_us in home.cuts for hours in HOURS)


def view_with_patiences() -> str:
    """Version 3's view, with a copy of its helper `due` for each patience."""
    text = (PACKAGE / "view.toml").read_text("utf-8")
    due = next(it["expression"] for it in tomllib.loads(text)["helper"] if it["name"] == "due")
    copies = "".join(
        f'{{ name = "due_{at}", expression = "{due.replace("patience", str(it))}" }},\n'
        for at, it in enumerate(PATIENCES)
    )
    return text.replace('"home_hazard"', '"patiences"').rstrip().removesuffix("]") + copies + "]\n"


def score(program: str, address: str, home: Home) -> dict[str, Result]:
    rows = f"""SELECT '{home.name}' AS home, make_timestamp(s::BIGINT * 1000000) AS t, make_timestamp(us) AS known,
               start, hours FROM (VALUES {", ".join(map(str, moments(home)))}) AS listed(s, us, start, hours)"""
    results: dict[str, Result] = defaultdict(Result)
    alert = tomllib.loads((PACKAGE / "manifest.toml").read_text("utf-8"))["alert"]
    query = f"FROM predict('home_hazard@3', (FROM features_at('patiences', ({rows}), known_at := known)))"
    for row in json.loads(run(program, address, "sql", query)):
        fires = {name: value for name, value in row.items() if name.startswith("due_")}
        for detector, is_due in (fires | {SHIPPED: row["score"] >= alert["min_score"]}).items():
            result = results[detector]
            if is_due and row["hours"] >= 0:
                result.due[row["start"]].append(row["hours"])
            elif is_due:
                result.prompts[row["start"]] += 1
    return results


def rule_alerts(program: str, home: Home, folder: Path) -> Counter[str]:
    """Of the suggested set, by kind. An outage of all homes would have been recognised in a cluster."""
    (folder / "events.csv").write_text("".join(",".join(map(str, it)) + "\n" for it in home.events), "utf-8")
    words = ["rules", "try", "rules.toml", "--replay", "events.csv", "--mapping", "mapping.toml", "--format", "json"]
    alerts = json.loads(subprocess.check_output([Path(program).resolve(), *words], cwd=folder))
    raised = ((datetime.fromisoformat(it["raised"]).timestamp(), it["kind"]) for it in alerts)
    spans = [*home.outages, (home.events[-1][0], np.inf)]
    return Counter(kind for at, kind in raised if not any(begin <= at <= end for begin, end in spans))


def cells(pairs: list[tuple[Home, Result]]) -> list[str]:
    """A cut that is found between two scorings counts as their middle. One that had been asked about is left out."""
    counts, days = np.array([(sum(it.prompts.values()), home.days()) for home, it in pairs]).T
    draws = np.random.default_rng(0).integers(len(pairs), size=(4_000, len(pairs)))
    low, high = np.quantile(counts[draws].sum(1) / days[draws].sum(1), [0.025, 0.975])
    found = np.array([min(it.due[cut], default=np.inf) for home, it in pairs for cut, _ in home.cuts])
    found, rate = found[found > 0], counts.sum() / days.sum()
    middles = {late: (early + late) / 2 for early, late in pairwise(HOURS)}
    return [
        f"{rate:.3f}" + (f" ({low:.2f} to {high:.2f})" if len(pairs) > 10 else ""),
        f"{np.mean([middles.get(it, 24) for it in found]):.1f} h",
        *(f"{np.mean(found <= hours):.0%}" for hours in (3, 6, 12)),
        f"{np.mean(found <= 24):.1%}",
        *desk(rate),
    ]


def report(homes: list[Home], results: dict[str, dict[str, Result]], alerts: dict[str, Counter[str]]) -> None:
    whole = [it for it in homes if it.group != DOOR_ONLY]
    groups = {"all whole homes": whole} | {it.group: [h for h in homes if h.group == it.group] for it in homes}
    head = ["prompts a home and day (95 %)", "mean delay", "within 3 h", "6 h", "12 h", "24 h", *DESK]

    def of(group: list[Home], detector: str) -> list[str]:
        return cells([(it, results[it.name][detector]) for it in group])

    table(
        ["homes", "number", "days", "cuts", *head[: -len(DESK)]],
        (
            [name, len(group), round(sum(map(Home.days, group))), sum(len(it.cuts) for it in group),
             *of(group, SHIPPED)[: -len(DESK)]]
            for name, group in groups.items()
        ),
    )
    table(["`patience`, whole homes", *head], ([it, *of(whole, f"due_{at}")] for at, it in enumerate(PATIENCES)))
    days, total = sum(map(Home.days, whole)), sum((alerts[it.name] for it in whole), Counter[str]())
    table(
        ["alerts of the suggested rules, whole homes", "number", "a home and day"],
        ([f"`{kind}`", count, f"{count / days:.3f}"] for kind, count in total.most_common()),
    )


def main(program: str) -> None:
    if not (DATA / "life2").is_dir():
        sys.exit(f"{DATA}/life2 is missing; set HEARTH_DATA")
    homes, results, alerts = held_out(), {}, {}
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        write_registers(homes, folder / "tables")
        (folder / "patiences.toml").write_text(view_with_patiences(), "utf-8")
        (folder / "mapping.toml").write_text(MAPPING, "utf-8")
        (folder / "rules.toml").write_bytes(subprocess.check_output([program, "rules", "show", "--suggested"]))
        with node_with(program, folder) as node:
            address = node["grpc"]
            run(program, address, "model", "push", PACKAGE)
            run(program, address, "model", "approve", "home_hazard", 3)
            run(program, address, "view", "push", folder / "patiences.toml")
            for home in homes:
                print(home.name, file=sys.stderr)
                alerts[home.name] = rule_alerts(program, home, folder)
                record(program, node, home)
                home.cuts = home.cuts[::2]
                results[home.name] = score(program, address, home)
    report(homes, results, alerts)


if __name__ == "__main__":
    main(*sys.argv[1:])
