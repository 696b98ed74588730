"""Streams real wrists that `fall_detect` has not learnt from through a node, and counts its cases.

usage: wrists.py HEARTH   prints tables; `make bench-wrists` runs it
"""

import json
import os
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
import urllib.request
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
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
    air_pressure,
    held_out_falls,
    held_out_life,
    impact,
    packets,
    with_aftermaths,
)

ALERT = tomllib.loads(Path("models/zoo/fall_detect_4/manifest.toml").read_text("utf-8"))["alert"]
ASK, RING = ALERT["ask_score"], ALERT["min_score"]
CURVE = (0.5, 0.7, 0.8, 0.9, 0.98)
POLICY = 'version = 9\n[check_in]\nconsent = "presumed"\nwebhook = true\nfall = { resident_s = 50, family_s = 30 }'
LOSS, LOSS_ROUNDS = 0.05, 4
SILENCE_S = 15
AIR, LOSSY = "the same, with air pressure where it was recorded", "the same, with 5 % of the packets lost"


@dataclass(frozen=True)
class Outcome:
    """By watch: its stored scores in order, and when its first case of a fall opened."""

    scores: dict[str, list[float]]
    opened: dict[str, float]

    def rises(self, names: Iterable[str], level: float) -> np.ndarray:
        """Each would be a case, had staff closed the one before."""
        reached = (np.array([0, *self.scores[it]]) >= level for it in names)
        return np.array([np.sum(np.diff(it, append=False)) // 2 for it in reached])

    def check(self, level: float) -> None:
        if list(self.rises(self.scores, level) > 0) != [name in self.opened for name in self.scores]:
            sys.exit(f"the cases are not those of the stored scores from {level} on")


class Site:
    """A watch, its home and its wearer have the same name."""

    def __init__(self, http: str, cursor: dbapi.Cursor) -> None:
        self.http, self.cursor, self.marks = http, cursor, 0

    def sql(self, query: str) -> list[Any]:
        self.cursor.execute(query)
        return list(self.cursor.fetchall())

    def register(self, names: list[str], with_wearers: bool = False) -> None:
        registers = {"dwelling": {"dwelling_id": names}}
        devices = {"device_id": names, "dwelling_id": names, "kind": ["wear"] * len(names)}
        if with_wearers:
            registers["household"] = {"household_id": names, "dwelling_id": names}
            registers["resident"] = {"resident_key": names, "household_id": names}
            devices["wearer_key"] = names
        for register, columns in (registers | {"device": devices}).items():
            self.cursor.adbc_ingest(register, pa.table(columns), mode="append")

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
        while not self.sql(f"FROM score WHERE model = 'fall_detect' AND entity = '{name}'"):
            if time.time() > deadline:
                sys.exit("fall_detect does not keep up")
            time.sleep(1)

    def stream(
        self, group: str, watches: list[np.ndarray], packet_s: int, loss: float = 0, rows: Sequence[dict[str, Any]] = ()
    ) -> list[str]:
        """A watch also sends the air pressure if its row has one."""
        names, rng = [f"{group}-{at}" for at in range(len(watches))], np.random.default_rng(1)
        self.register(names, with_wearers=True)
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
        self.register(list(named), with_wearers=True)
        start = time.time() + 1
        streams = [packets(name, samples, start) for name, samples in named.items()]
        for second in range(max(map(len, streams))):
            time.sleep(max(0, start + second + 1 - time.time()))
            self.send([each[second] for each in streams if second < len(each)])
        return {name: start + impact(samples) / RATE_HZ for name, samples in named.items()}

    def outcome(self) -> Outcome:
        """Waits until the last silence has counted."""
        time.sleep(SILENCE_S)
        self.wait_scored()
        scores = "SELECT entity, list(score ORDER BY log_index, seq) FROM score WHERE model = 'fall_detect' GROUP BY 1"
        opened = "SELECT dwelling_id, epoch(min(raised_ts)) FROM alert WHERE kind = 'fall' GROUP BY 1"
        return Outcome(scores=dict(self.sql(scores)), opened=dict(self.sql(opened)))


class Prompts(BaseHTTPRequestHandler):
    """Accepts every prompt, and answers none."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.send_response_only(204)
        self.end_headers()


@contextmanager
def site_of(program: str, can_ask: bool) -> Iterator[Site]:
    with tempfile.TemporaryDirectory() as name, ThreadingHTTPServer(("127.0.0.1", 0), Prompts) as receiver:
        folder, key, policy = Path(name, "node"), Path(name, "webhook.key"), Path(name, "policy.toml")
        key.write_text(os.urandom(16).hex())
        policy.write_text(POLICY)
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        webhook = ("--webhook", f"http://127.0.0.1:{receiver.server_port}/", "--webhook-secret", str(key))
        with (
            node_in(program, folder, webhook if can_ask else ()) as node,
            dbapi.connect(f"grpc://{node['flight']}", autocommit=True) as connection,
            connection.cursor() as cursor,
        ):
            if can_ask:
                words = [program, "alert", "linkage", "set", str(policy), "--addr", node["grpc"]]
                subprocess.run(words, stdout=sys.stderr, check=True)
            yield Site(node["http"], cursor)
        receiver.shutdown()


def main(program: str) -> None:
    if not (DATA / "life2").is_dir():
        sys.exit(f"{DATA}/life2 is missing; set HEARTH_DATA")
    sets, rows, falls = zip(*((name, *each) for name in LABORATORIES for each in held_out_falls(name)), strict=True)
    trials = with_aftermaths(list(falls))
    # HEARTH_WATCHES takes so many recordings of each set, evenly spread.
    most = int(os.environ.get("HEARTH_WATCHES", 1_000))
    life = [it for each in held_out_life().values() for it in each[:: max(len(each) // most, 1)]]
    with site_of(program, can_ask=True) as site:
        impacts = site.stream_live(trials[ARM][::4])
        asked = site.outcome()
    asked.check(ASK)
    with site_of(program, can_ask=False) as site:
        fallen = {title: site.stream(f"fall{at}", each, 5) for at, (title, each) in enumerate(trials.items())}
        fallen[AIR] = site.stream("air", trials[ARM], 5, rows=rows)
        fallen[LOSSY] = site.stream("lossy", trials[ARM] * LOSS_ROUNDS, 1, LOSS)
        worn = site.stream("life", [samples for _, samples in life], 10)
        outcome = site.outcome()
        [(others,)] = site.sql("SELECT count(*) FROM alert WHERE kind <> 'fall' AND starts_with(dwelling_id, 'life')")
    outcome.check(RING)
    # Silence stores the threshold itself. In ordinary life that happens only where a recording was cut off.
    cut_off = [name for name in worn if abs(outcome.scores[name][-1] - RING) < 1e-6]
    for name in cut_off:
        outcome.scores[name].pop()

    groups = {title: np.array(sets) == name for name, title in LABORATORIES.items()}
    heads = [f"{name}: {it.sum()}" for name, it in groups.items()]
    days, keys = sum(len(samples) for _, samples in life) / DAY_STEPS, {ASK: ", `ask_score`", RING: ", `min_score`"}

    def found(title: str, level: float) -> list[np.ndarray]:
        """By laboratory, [round, fall]."""
        is_found = outcome.rises(fallen[title], level).reshape(-1, len(falls)) > 0
        return [is_found[:, it] for it in groups.values()]

    table(
        ["threshold", *heads, "mean", "false alarms", "a wearer and day", *DESK],
        (
            [f"{level}{keys.get(level, '')}", *map(share, shares), f"{np.mean([it.mean() for it in shares]):.3f}",
             count, rate(count, days), *desk(count / days)]
            for level in sorted({*CURVE, *keys})
            for shares, count in [(found(ARM, level), outcome.rises(worn, level).sum())]
        ),
    )
    print(
        f"The false alarms are from {16 * days:.0f} hours of {len({row['subject'] for row, _ in life})} people, for "
        f"whom the rules and the other models opened {others} cases. The ends of the {len(worn)} recordings are "
        f"silences, and opened {len(cut_off)} more.\n"
    )
    table(
        ["falls found at `ask_score` / `min_score`, by synthetic aftermath", *heads],
        (
            [title, *(f"{one.mean():.2f} / {other.mean():.2f}" for one, other in pairs)]
            for title in fallen
            for pairs in [zip(found(title, ASK), found(title, RING), strict=True)]
        ),
    )
    delays = [asked.opened[name] - at for name, at in impacts.items() if name in asked.opened]
    print(
        f"Of {len(impacts)} falls streamed in real time, {len(delays)} began a check-in, {np.median(delays):.0f} s "
        f"after the highest peak at the median and {max(delays):.0f} s at most."
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
