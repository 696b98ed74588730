"""The time to a gas alarm's case while users make their worst mistakes, on three nodes with a memory cap.

usage: careless.py HEARTH   prints a table; `make bench-careless` runs it
"""

import itertools
import json
import os
import resource
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import onnx

from benches.backups import run
from benches.flight import nodes_in, peak_bytes, processes
from benches.reports import call

PEOPLE, PHASE_S, SPARE_BYTES, ROSTER_LINES = 5_000, 20, 700 << 20, 300_000
STATEMENTS = {
    "a statement that fills the memory":
        "SELECT count(*) FROM (SELECT unnest(range(i, i + 500000)) FROM range(2000) t(i))",
    "a statement that crashes DuckDB": "SELECT (repeat('[', 600000) || repeat(']', 600000))::JSON::VARIANT::VARCHAR",
}
WIDE_MODEL = """<ir_version: 8, opset_import: ["": 17]> m (float[N, 16] x) => (float[N, 1] y)
<int64[2] times = {1, 500000}> { wide = Tile(x, times) y = ReduceMean <axes = [1]> (wide) }"""

Node = dict[str, Any]


def leaks(nodes: list[Node], numbers: Iterator[int], stop: threading.Event) -> list[float]:
    """Milliseconds from when each leak was due at one node until the next node lists its case."""
    due, took = time.perf_counter(), []
    while not stop.wait(max(0, due - time.perf_counter())):
        number = next(numbers)
        device, now_us = f"leak{number}", time.time_ns() // 1000
        gas = {"event_id": device, "source": "bench", "device_id": device, "kind": "gas", "value": 40,
               "event_time_us": now_us}
        sender, desk = (HTTPConnection(nodes[(number + at) % len(nodes)]["http"], timeout=60) for at in (0, 1))
        with closing(sender), closing(desk):
            call(sender, "/v1/events", gas)
            while f'"{device}"'.encode() not in call(desk, "/v1/alerts?limit=20"):
                assert time.perf_counter() < due + 60, f"{device} has no case"
                time.sleep(0.002)
        took.append(1e3 * (time.perf_counter() - due))
        due += 1
    return took


def mistakes(program: str, nodes: list[Node], folder: Path) -> dict[str, Callable[[], None]]:
    def refused(*words: object) -> None:
        """At all nodes at once."""
        commands = [[program, *map(str, words), "--addr", node["grpc"]] for node in nodes]
        for process in [subprocess.Popen(it, stdout=subprocess.DEVNULL) for it in commands]:
            assert process.wait() != 0, words

    def signal_sql_processes(how: signal.Signals) -> None:
        for child in (it for node in nodes for it in processes(node["pid"])[1:]):
            os.kill(int(child.name), how)
        time.sleep(5)

    onnx.save(onnx.parser.parse_model(WIDE_MODEL), folder / "wide.onnx")
    lines = (f"王桂兰,99010119400101{at:04},199{at:08},柳岸苑{at}室\n" for at in range(ROSTER_LINES))
    (folder / "roster.csv").write_text("姓名,身份证号,联系电话,住址\n" + "".join(lines), "utf-8")
    return {
        "none": partial(time.sleep, 1),
        **{name: partial(refused, "sql", sql) for name, sql in STATEMENTS.items()},
        "a model with a wrong shape": partial(refused, "model", "push", folder / "wide.onnx", "--name", "wide"),
        f"a roster of {ROSTER_LINES:,} lines": partial(refused, "import", folder / "roster.csv", "--check"),
        "every SQL process killed": partial(signal_sql_processes, signal.SIGKILL),
        "every SQL process frozen": partial(signal_sql_processes, signal.SIGSTOP),
    }


def terms(nodes: list[Node]) -> list[int]:
    return [json.loads(call(HTTPConnection(node["http"]), "/v1/status"))["term"] for node in nodes]


def measure(program: str, nodes: list[Node], folder: Path) -> None:
    for node in nodes:
        cap = peak_bytes(node["pid"]) + SPARE_BYTES
        resource.prlimit(node["pid"], resource.RLIMIT_RSS, (cap, resource.RLIM_INFINITY))
    before, numbers, floor_ms = terms(nodes), itertools.count(), 0.0
    print("| mistake | times | leaks | p50 | slowest | p50 by that of none | goal |\n|---|--:|--:|--:|--:|--:|---|")
    for name, mistake in mistakes(program, nodes, folder).items():
        stop, end, times = threading.Event(), time.monotonic() + PHASE_S, 0
        with ThreadPoolExecutor(1) as pool:
            timed = pool.submit(leaks, nodes, numbers, stop)
            try:
                while time.monotonic() < end:
                    mistake()
                    times += 1
            finally:
                stop.set()
        took = timed.result()
        median_ms = statistics.median(took)
        floor_ms = floor_ms or median_ms
        print(f"| {name} | {times} | {len(took)} | {median_ms:.0f} ms | {max(took):.0f} ms "
              f"| {median_ms / floor_ms:.1f} | 1,000 ms |", flush=True)
    assert terms(nodes) == before, "there was an election"
    assert all(Path(f"/proc/{node['pid']}/exe").exists() for node in nodes), "a node has ended"
    print("\nNo node ended, no election happened, and every leak had its case.")


def main(program: str) -> None:
    with tempfile.TemporaryDirectory() as tmp, nodes_in(program, Path(tmp) / "nodes", ("--nodes", "3")) as nodes:
        district = Path(tmp) / "district"
        run(program, "simulate", "--people", PEOPLE, "--days", 0, "--out", district)
        run(program, "load", district, "--addr", nodes[0]["grpc"])
        measure(program, nodes, Path(tmp))


if __name__ == "__main__":
    main(*sys.argv[1:])
