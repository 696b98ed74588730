"""What scheduled backups cost on a whole district, and what they do to the time from a gas reading to its case.

usage: backups.py HEARTH [PEOPLE]   prints tables; `make bench-backups` runs it
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException
from itertools import cycle
from pathlib import Path
from typing import Any

import duckdb

from benches.flight import node_in
from benches.reports import ELDERS, RefusedError, call, line, paced_p99_ms, settle

ALARM_EVERY_S = 0.05
IDLE_S = 30
BATCH = 2000
# Readings between two backups, as multiples of the number of devices.
CHANGES = (0, 0.1, 1, 4)


def run(program: str, *words: object) -> str:
    return subprocess.run([program, *map(str, words)], stdout=subprocess.PIPE, text=True, check=True).stdout


@contextmanager
def serving(program: str, config: Path, address: str) -> Iterator[HTTPConnection]:
    with (subprocess.Popen([program, "serve", "--config", config], stdout=sys.stderr) as node,
          closing(HTTPConnection(address, timeout=300)) as connection):
        try:
            while not is_ready(connection):
                assert node.poll() is None, "the node has ended"
                time.sleep(0.2)
            settle(connection, node.pid)
            yield connection
        finally:
            node.terminate()


def is_ready(connection: HTTPConnection) -> bool:
    try:
        call(connection, "/readyz")
    except (OSError, HTTPException, RefusedError):
        connection.close()
        return False
    return True


def send(connection: HTTPConnection, devices: list[str], kind: str, value: float) -> None:
    now_us = time.time_ns() // 1000
    events = [{"event_id": f"{now_us}-{at}", "device_id": device, "kind": kind, "event_time_us": now_us,
               "value": value, "source": "bench"} for at, device in enumerate(devices)]
    body = json.dumps({"events": events})
    connection.request("POST", "/v1/rpc/Events/Append", body, {"content-type": "application/json"})
    answer = json.load(connection.getresponse())
    assert answer.get("accepted") == len(devices), answer


def alarm_p99_ms(address: str, detectors: Iterator[str], work: Callable[[], object]) -> float:
    """A reading of 25 % LEL opens its case in the entry that the answer acknowledges."""
    with closing(HTTPConnection(address, timeout=60)) as connection:
        return paced_p99_ms(lambda: send(connection, [next(detectors)], "gas", 25), ALARM_EVERY_S, work)


def measure(program: str, folder: Path, address: str) -> None:
    config, destination = next(folder.glob("node/*/node.toml")), folder / "backups"
    devices = duckdb.read_parquet(str(folder / "district/tables/device.parquet"))
    all_devices = [key for (key,) in devices.select("device_id").fetchall()]
    detectors = cycle(key for (key,) in devices.filter("kind LIKE 'gas%'").select("device_id").fetchall())
    destination.mkdir()
    run(program, "keys", "create", "--cluster-id", "bench", "--out", config.with_name("cluster.pem"))
    with config.open("a") as file:
        file.write(f'\n[backup]\ndir = "{destination}"\nverify_every_seconds = 0\nlog_seconds = 5\n')

    def backup(command: str) -> Any:
        return json.loads(run(program, "backup", command, "--config", config, "--format", "json"))[-1]

    with serving(program, config, address) as connection:
        print(f"{json.loads(call(connection, '/v1/summary'))['residents']:,} residents.\n")
        while not any(destination.glob("*/backups/*")):
            time.sleep(1)
        full_bytes, slowest_ms = backup("list")["added_bytes"], 0.0
        idle_ms = alarm_p99_ms(address, detectors, lambda: time.sleep(IDLE_S))
        print("| new readings | added, MB | of the full backup | seconds | gas to case, p99, ms |")
        print("|--:|--:|--:|--:|--:|")
        for share in CHANGES:
            readings = (all_devices * int(share + 1))[: int(share * len(all_devices))]
            connection.close()
            for at in range(0, len(readings), BATCH):
                send(connection, readings[at : at + BATCH], "motion", 1)
            began = time.perf_counter()
            p99_ms = alarm_p99_ms(address, detectors, lambda: backup("now"))
            took_s, added = time.perf_counter() - began, backup("list")["added_bytes"]
            slowest_ms = max(slowest_ms, p99_ms)
            print(f"| {len(readings):,} | {added / 1e6:.1f} | {added / full_bytes:.1%} | {took_s:.0f} | {p99_ms:.1f} |",
                  flush=True)
    print("\n| | measured | goal |\n|---|--:|--:|")
    line("the full backup, MB", full_bytes / 1e6)
    line("gas reading to case, p99 without a backup, ms", idle_ms)
    line("the worst p99 during a backup, as a multiple of it", slowest_ms / idle_ms, 2)


def main(program: str, people: str = os.environ.get("HEARTH_PEOPLE", ELDERS)) -> None:
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as scratch:
        folder = Path(scratch)
        run(program, "simulate", "--people", people, "--days", 0, "--out", folder / "district")
        with node_in(program, folder / "node", ("--bare",)) as node:
            run(program, "load", folder / "district", "--addr", node["grpc"])
        measure(program, folder, node["http"])


if __name__ == "__main__":
    main(*sys.argv[1:])
