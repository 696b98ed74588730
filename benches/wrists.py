"""Streams real wrists that `fall_detect` has not learnt from through a node, and counts its cases.

usage: wrists.py HEARTH   prints tables; `make bench-wrists` runs it
"""

import json
import sys
import tempfile
import time
import urllib.request
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from adbc_driver_flightsql import dbapi
from scipy import stats

from benches.flight import node_in
from benches.wrist_data import DATA, RATE_HZ, life, packets, recordings, resting

DAY_STEPS = 16 * 3600 * RATE_HZ
AFTER_STEPS = 32 * RATE_HZ
THRESHOLD, CURVE = 0.8, (0.5, 0.7, 0.8, 0.9, 0.95)
LOSS, LOSS_ROUNDS = 0.05, 4
SILENCE_S = 15
ARM, LOSSY = "an arm that keeps moving", "the same, with 5 % of the packets lost"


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

    def stream(self, group: str, watches: list[np.ndarray], packet_s: int, loss: float = 0) -> list[str]:
        names, rng = [f"{group}-{at}" for at in range(len(watches))], np.random.default_rng(1)
        self.register(names)
        waiting: list[dict[str, Any]] = []
        for name, samples in zip(names, watches, strict=True):
            waiting += [each for each in packets(name, samples, packet_s=packet_s) if rng.random() >= loss]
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


def impact(samples: np.ndarray) -> int:
    return int(np.linalg.norm(samples, axis=1).argmax())


def with_aftermaths(falls: list[np.ndarray]) -> dict[str, list[np.ndarray]]:
    """These are not made by the code that made those of the training."""
    rng, scripted = np.random.default_rng(1), life("wisdm", held_out=True)

    def then(*activities: str) -> list[np.ndarray]:
        pool = [samples for row, samples in scripted if row["activity"] in activities]
        return [np.vstack([it, pool[rng.integers(len(pool))][rng.integers(2000) :][:AFTER_STEPS]]) for it in falls]

    def waving(fall: np.ndarray) -> np.ndarray:
        samples, seconds = resting(fall, AFTER_STEPS // RATE_HZ), np.arange(AFTER_STEPS)[:, None] / RATE_HZ
        samples[len(fall) :] += rng.uniform(0.5, 2, 3) * np.sin(2 * np.pi * rng.uniform(0.2, 1, 3) * seconds)
        return samples

    return {
        "rest with sensor noise": [resting(each, AFTER_STEPS // RATE_HZ) for each in falls],
        "another person's wrist, sitting or eating": then("sitting", "soup"),
        "silence, a second after the impact": [each[: impact(each) + RATE_HZ] for each in falls],
        "another person's walk, which should open no case": then("walking"),
        ARM: [waving(each) for each in falls],
    }


def share(found: np.ndarray) -> str:
    """Of [round, fall]. More rounds of the same falls do not narrow the interval."""
    low, high = stats.binomtest(round(found.sum() / len(found)), found.shape[1]).proportion_ci(method="wilson")
    return f"{found.mean():.3f} ({low:.2f} to {high:.2f})"


def rate(count: int, days: float) -> str:
    low, high = stats.gamma.ppf(0.025, count) if count else 0, stats.gamma.ppf(0.975, count + 1)
    return f"{count / days:.2f} ({low / days:.2f} to {high / days:.2f})"


def table(head: list[str], rows: Iterable[list[object]]) -> None:
    print("|", " | ".join(head), "|\n|---|" + "--:|" * (len(head) - 1))
    for row in rows:
        print("|", " | ".join(map(str, row)), "|")
    print()


def measure(site: Site) -> None:
    rows, falls = zip(*(each for each in recordings("smartfallmm") if each[0]["fall"]), strict=True)
    trials = with_aftermaths(list(falls))
    impacts = site.stream_live(trials[ARM][::4])
    fallen = {title: site.stream(f"fall{at}", each, 5) for at, (title, each) in enumerate(trials.items())}
    fallen[LOSSY] = site.stream("lossy", trials[ARM] * LOSS_ROUNDS, 1, LOSS)
    lives = {name: life(name, held_out=True) for name in ("nurses", "wisdm")}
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
    clips = np.array([row["device"] == "band" for row in rows])
    groups = {"all": clips | True, "clipped at 2 g": clips, "wider range": ~clips}
    groups["people unseen in development"] = np.array([row["subject"] % 2 == 1 for row in rows])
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
    curve = [(it, np.mean(rises(fallen[ARM], it) > 0), rises(worn["both"], it).sum()) for it in CURVE]
    span = days["both"]
    table(
        ["`alert.min_score`", "falls found, arm moving", "false cases a wearer and day", "a day for 10,000 wearers"],
        ([it, f"{hit:.3f}", rate(count, span), f"{round(1e4 * count / span, -2):,.0f}"] for it, hit, count in curve),
    )


def main(program: str) -> None:
    if not (DATA / "life").is_dir():
        sys.exit(f"{DATA}/life is missing; set HEARTH_DATA")
    with (
        tempfile.TemporaryDirectory() as folder,
        node_in(program, Path(folder), ()) as node,
        dbapi.connect(f"grpc://{node['flight']}", autocommit=True) as connection,
        connection.cursor() as cursor,
    ):
        measure(Site(node["http"], cursor))


if __name__ == "__main__":
    main(sys.argv[1])
