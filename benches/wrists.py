"""Streams real wrists that `fall_detect` has not learnt from through a node, and counts its cases.

usage: wrists.py HEARTH [--check-in fall_detect]   prints tables; `make bench-wrists` runs it
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from adbc_driver_flightsql import dbapi

from benches.flight import node_in
from benches.tables import DESK, desk, rate, share, table
from benches.wrist_data import (
    ARM,
    DATA,
    DAY_STEPS,
    LABORATORIES,
    RATE_HZ,
    TESTED,
    air_pressure,
    held_out_falls,
    held_out_life,
    impact,
    packets,
    with_aftermaths,
)

THRESHOLD, CURVE = 0.8, (0.5, 0.7, 0.8, 0.9, 0.95)
LOSS, LOSS_ROUNDS = 0.05, 4
SILENCE_S = 15
AIR, LOSSY = "the same, with air pressure where it was recorded", "the same, with 5 % of the packets lost"


class Site:
    """Each watch has a home of the same name."""

    def __init__(self, http: str, cursor: dbapi.Cursor) -> None:
        self.http, self.cursor, self.marks = http, cursor, 0

    def sql(self, query: str) -> list[Any]:
        self.cursor.execute(query)
        return list(self.cursor.fetchall())

    def register(self, names: list[str]) -> None:
        devices = pa.table({"device_id": names, "dwelling_id": names, "kind": ["wear"] * len(names)})
        self.cursor.adbc_ingest("dwelling", devices.select(["dwelling_id"]), mode="append")
        self.cursor.adbc_ingest("device", devices, mode="append")

    def send(self, events: list[dict[str, Any]]) -> None:
        for at in range(0, len(events), 200):
            part = events[at : at + 200]
            body = "\n".join(map(json.dumps, part)).encode()
            with urllib.request.urlopen(f"http://{self.http}/v1/events", body) as answer:
                if json.load(answer)["accepted"] != len(part):
                    sys.exit("the node has not accepted every packet")

    def wait_scored(self) -> None:
        """Watches are scored in the order of their packets."""
        self.marks += 1
        name, deadline = f"mark{self.marks}", time.time() + 240
        self.register([name])
        self.send(packets(name, np.ones((RATE_HZ, 3))))
        while not self.sql(f"FROM score WHERE entity = '{name}'"):
            if time.time() > deadline:
                sys.exit("fall_detect does not keep up")
            time.sleep(1)

    def stream(
        self, group: str, watches: list[np.ndarray], packet_s: int, loss: float = 0, rows: Sequence[dict[str, Any]] = ()
    ) -> list[str]:
        """A watch also sends the air pressure if its row has one."""
        names, rng = [f"{group}-{at}" for at in range(len(watches))], np.random.default_rng(1)
        self.register(names)
        waiting: list[dict[str, Any]] = []
        for at, (name, samples) in enumerate(zip(names, watches, strict=True)):
            sent = packets(name, samples, packet_s=packet_s)
            if rows and "air" in rows[at]:
                waiting += [
                    {"source": name, "device_id": name, "event_id": f"air{second}", "kind": "pressure", "unit": "Pa",
                     "value": value, "event_time_us": sent[0]["event_time_us"] + second * 10**6}
                    for second, value in enumerate(air_pressure(rows[at], len(samples) // RATE_HZ))
                ]
            waiting += [each for each in sent if rng.random() >= loss]
            if len(waiting) * packet_s > 7200 or name == names[-1]:
                self.send(waiting)
                self.wait_scored()
                waiting = []
        return names

    def stream_live(self, watches: list[np.ndarray]) -> dict[str, float]:
        """In real time. Gives the time of each watch's impact."""
        named = {f"live-{at}": samples for at, samples in enumerate(watches)}
        self.register(list(named))
        start = time.time() + 1
        streams = [packets(name, samples, start) for name, samples in named.items()]
        for second in range(max(map(len, streams))):
            time.sleep(max(0, start + second + 1 - time.time()))
            self.send([each[second] for each in streams if second < len(each)])
        return {name: start + impact(samples) / RATE_HZ for name, samples in named.items()}


def measure(site: Site) -> None:
    sets, rows, falls = zip(*((name, *each) for name in TESTED for each in held_out_falls(name)), strict=True)
    trials = with_aftermaths(list(falls))
    impacts = site.stream_live(trials[ARM][::4])
    fallen = {title: site.stream(f"fall{at}", each, 5) for at, (title, each) in enumerate(trials.items())}
    fallen[AIR] = site.stream("air", trials[ARM], 5, rows=rows)
    fallen[LOSSY] = site.stream("lossy", trials[ARM] * LOSS_ROUNDS, 1, LOSS)
    # HEARTH_WATCHES takes so many recordings of each set, evenly spread.
    most = int(os.environ.get("HEARTH_WATCHES", 1_000))
    lives = {name: each[:: max(len(each) // most, 1)] for name, each in held_out_life().items()}
    worn = {name: site.stream(name, [samples for _, samples in each], 10) for name, each in lives.items()}
    lives["both"], worn["both"] = lives["nurses"] + lives["wisdm"], worn["nurses"] + worn["wisdm"]
    days = {name: sum(len(samples) for _, samples in each) / DAY_STEPS for name, each in lives.items()}
    time.sleep(SILENCE_S)
    site.wait_scored()
    opened = dict(site.sql("SELECT dwelling_id, epoch(min(raised_ts)) FROM alert WHERE kind = 'fall' GROUP BY 1"))
    query = "SELECT entity, list(score ORDER BY log_index, seq) FROM score WHERE model = 'fall_detect' GROUP BY 1"
    scores = dict(site.sql(query))

    def rises(names: Iterable[str], level: float) -> np.ndarray:
        """Each would be a case, had staff closed the one before."""
        return np.array([np.sum(np.diff(np.array([0, *scores[it]]) >= level, append=False)) // 2 for it in names])

    if list(rises(scores, THRESHOLD) > 0) != [name in opened for name in scores]:
        sys.exit("the cases are not those of the stored scores")
    # Silence stores the threshold itself. In ordinary life that happens only where a recording was cut off.
    cut_off = {name for name in worn["both"] if abs(scores[name][-1] - THRESHOLD) < 1e-6}
    for name in cut_off:
        scores[name].pop()
    groups = {LABORATORIES[name]: np.array(sets) == name for name in TESTED}
    found = {title: np.isin(names, list(opened)).reshape(-1, len(falls)) for title, names in fallen.items()}
    table(
        ["falls that open a case, by synthetic aftermath", *(f"{name}: {it.sum()}" for name, it in groups.items())],
        ([title, *(share(each[:, it]) for it in groups.values())] for title, each in found.items()),
    )
    delays = [opened[name] - at for name, at in impacts.items() if name in opened]
    print(
        f"Of {len(impacts)} falls streamed in real time, {len(delays)} opened a case, {np.median(delays):.1f} s after "
        f"the highest peak at the median and {max(delays):.1f} s at most.\n"
    )
    false = {name: rises(names, THRESHOLD).sum() for name, names in worn.items()}
    people = {name: len({row["subject"] for row, _ in each}) for name, each in lives.items()}
    table(
        ["ordinary life", "people", "hours", "false cases", "a wearer and day", "suspected a wearer and day"],
        (
            [it, people[it], round(16 * span), false[it], rate(false[it], span), round(suspected / span)]
            for it, span in days.items()
            for suspected in [rises(worn[it], 0.4).sum()]
        ),
    )
    print(f"The ends of the {len(worn['both'])} recordings are silences, and opened {len(cut_off)} more cases.\n")
    table(
        ["`alert.min_score`", *(f"{name}, arm moving" for name in groups), "false a wearer and day", *DESK],
        (
            [it, *(f"{np.mean(rises(fallen[ARM], it)[group] > 0):.3f}" for group in groups.values()),
             rate(count, days["both"]), *desk(count / days["both"])]
            for it in CURVE
            for count in [rises(worn["both"], it).sum()]
        ),
    )


def main(program: str, *flags: str) -> None:
    if not (DATA / "life2").is_dir():
        sys.exit(f"{DATA}/life2 is missing; set HEARTH_DATA")
    with (
        tempfile.TemporaryDirectory() as folder,
        node_in(program, Path(folder), ()) as node,
        dbapi.connect(f"grpc://{node['flight']}", autocommit=True) as connection,
        connection.cursor() as cursor,
    ):
        if flags:
            words = [program, "cluster", "take-shipped", *flags, "--yes", "--addr", node["grpc"]]
            subprocess.run(words, stdout=sys.stderr, check=True)
        measure(Site(node["http"], cursor))


if __name__ == "__main__":
    main(*sys.argv[1:])
