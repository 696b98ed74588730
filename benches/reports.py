"""Every report of the catalogue on a district with a year of services, while scores are timed.

usage: reports.py HEARTH [PEOPLE [GROWTH_PEOPLE]]   prints tables; `make bench-reports` runs it

Both sizes count older people. If HEARTH_KEEP names a folder, the district is loaded there once and used again.
"""

import json
import math
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import OK, HTTPConnection
from itertools import cycle
from pathlib import Path

import duckdb

from benches.flight import node_in, used_ms

# The key, the dates, and the days that the simulator covers.
SERVICES = {
    "service_record": ("rec_id", ["ts"], 91),
    "meal": ("meal_id", ["ts"], 91),
    "visit": ("visit_id", ["done_ts", "due", "next_due"], 28),
}
YEAR_DAYS = 364
GROWTH = 10
FIGURES = ("elders", "elders_80_alone", "dibao_people", "services", "meals", "visits", "benefits_paid", "care_beds")
STREET = "990101001"
# Each is the whole simulated district, so one question can be asked three times without meeting the result cache.
DISTRICT = ("99", "9901", "990101")
# With their younger relatives, these are about 416,000 and 20,000 residents.
ELDERS, FEW_ELDERS = os.environ.get("HEARTH_PEOPLE", "260000"), "12500"
SCORE_EVERY_S = 0.01
IDLE_S = 15
SETTLE_MAX_S = 600
QUIET_CPU_MS = 200


class RefusedError(Exception):
    pass


def call(connection: HTTPConnection, path: str, body: object = None) -> bytes:
    connection.request("POST" if body else "GET", path, json.dumps(body).encode() if body else None)
    answer = connection.getresponse()
    text = answer.read()
    if answer.status != OK:
        raise RefusedError(f"{path}: {text.decode()}")
    return text


def seconds(connection: HTTPConnection, path: str) -> float:
    """A request that fails takes for ever, so that it cannot improve a figure."""
    began = time.perf_counter()
    try:
        call(connection, path)
    except RefusedError as error:
        print(error, file=sys.stderr)
        return math.inf
    took = time.perf_counter() - began
    print(f"{took:.3f} s {path}", file=sys.stderr)
    return took


def percentile(values: Iterable[float], share: float) -> float:
    ordered = sorted(values)
    return ordered[math.ceil(share * len(ordered)) - 1]


def lengthen(district: Path, days: int) -> None:
    """Repeats the simulated services backwards, in whole weeks."""
    for table, (key, dates, span) in SERVICES.items():
        file, longer = district / f"tables/{table}.parquet", district / "longer.parquet"
        earlier = ", ".join(f"cast_to_type({date} - to_days(back), {date}) AS {date}" for date in dates)
        rows = f"""SELECT t.* REPLACE ({key} || '-' || back AS {key}, {earlier})
            FROM simulated t, range(0, {days}, {span}) r(back) WHERE back = 0 OR t.{dates[0]} IS NOT NULL
            ORDER BY back DESC"""
        duckdb.read_parquet(str(file)).query("simulated", rows).write_parquet(str(longer))
        longer.replace(file)


def settle(connection: HTTPConnection, pid: int) -> None:
    """Waits until the warehouse has everything that was loaded, and the first scoring and matching are over."""
    applied = json.loads(call(connection, "/v1/status"))["state_hash_index"]
    while json.loads(call(connection, "/v1/status"))["recorded_index"] < applied:
        time.sleep(0.2)
    for _ in range(SETTLE_MAX_S):
        before_ms = used_ms(pid)
        time.sleep(1)
        if used_ms(pid) - before_ms < QUIET_CPU_MS:
            break
    # The node may have dropped the idle connection. The next request opens another.
    connection.close()


def simulate(program: str, district: Path, people: int, days: int, *, live: bool) -> None:
    words = ["simulate", "--people", str(people), "--days", str(int(live)), "--out", str(district)]
    subprocess.run([program, *words], stdout=sys.stderr, check=True)
    shutil.rmtree(district / "past", ignore_errors=True)
    lengthen(district, days)


def load(program: str, district: Path, address: str, *, live: bool) -> None:
    files = sorted(district.glob("policies/*.toml"))
    policies = [["policy", "push", *map(str, files), "--author", "li"],
                ["policy", "approve", *(file.stem for file in files), "--actor", "wang"]]
    for step in [["load", str(district)], *(policies if live else [])]:
        subprocess.run([program, *step, "--addr", address], stdout=sys.stderr, check=True)


@contextmanager
def district_node(program: str, people: int, days: int, *, live: bool) -> Iterator[tuple[HTTPConnection, list[str]]]:
    """A connection and some older people's keys. A live district has models, policies and a day of events."""
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as scratch:
        folder = Path(os.environ.get("HEARTH_KEEP", scratch) if live else scratch)
        district, loaded = folder / "district", folder / "loaded"
        if not loaded.exists():
            simulate(program, district, people, days, live=live)
        elders = duckdb.read_parquet(str(district / "truth/resident_true.parquet")).filter("died IS NULL AND age > 60")
        keys = [key for (key,) in elders.select("resident_key").limit(10_000).fetchall()]
        with node_in(program, folder / "node", () if live else ("--bare",)) as node:
            if not loaded.exists():
                load(program, district, node["grpc"], live=live)
                loaded.touch()
            with closing(HTTPConnection(node["http"], timeout=300)) as connection:
                settle(connection, node["pid"])
                yield connection, keys


def paced_p99_ms(request: Callable[[], object], every_s: float, work: Callable[[], object]) -> float:
    """Times each request from when it was due, for as long as `work` runs."""
    stop = threading.Event()

    def repeat() -> list[float]:
        due, took = time.perf_counter(), []
        while not stop.wait(max(0, due - time.perf_counter())):
            request()
            took.append(1e3 * (time.perf_counter() - due))
            due += every_s
        return took

    with ThreadPoolExecutor(1) as pool:
        timed = pool.submit(repeat)
        try:
            work()
        finally:
            stop.set()
    return percentile(timed.result(), 0.99)


def score_p99_ms(connection: HTTPConnection, keys: list[str], work: Callable[[], object]) -> float:
    scoring, people = HTTPConnection(connection.host, connection.port, timeout=60), cycle(keys)

    def score() -> None:
        entity = {"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": [next(people)]}
        call(scoring, "/v2/models/fall_risk/infer", {"inputs": [entity]})

    with closing(scoring):
        return paced_p99_ms(score, SCORE_EVERY_S, work)


def line(what: str, value: float, goal: float | None = None) -> None:
    verdict = "" if goal is None else f"{goal:g}, {'met' if value <= goal else 'missed'}"
    print(f"| {what} | {value:,.2f} | {verdict} |", flush=True)


def catalogue(connection: HTTPConnection, keys: list[str]) -> None:
    reports = json.loads(call(connection, "/v1/reports"))
    counting = "/v1/metrics?measures=residents,elders"
    first_s = seconds(connection, counting)
    (size,) = json.loads(call(connection, counting))["rows"]
    print(f"{len(reports)} reports on {size['residents']:,} residents, of whom {size['elders']:,} are 60 or over.\n")
    print("| | measured | goal |\n|---|--:|--:|")
    line("the first figure after residents changed, which computes their view, s", first_s)
    took: dict[str, float] = {}
    busy_ms = score_p99_ms(connection, keys, lambda: took.update(
        (each["id"], seconds(connection, f"/v1/reports/{each['id']}?format=html")) for each in reports))
    line("a report, median, s", percentile(took.values(), 0.5))
    line("a report, p95, s", percentile(took.values(), 0.95), 1)
    for name in sorted(took, key=took.__getitem__)[-3:]:
        line(f"among the slowest: `{name}`, s", took[name], 1)
    line("the whole catalogue, s", sum(took.values()), 180)
    steps = ("level=street", f"level=community&region={STREET}")
    paths = [f"/v1/metrics?measures={figure}&total=true&{step}" for figure in FIGURES for step in steps]
    drills, again = ([1e3 * seconds(connection, path) for path in paths] for _ in range(2))
    line("a figure with its drill-down, median, ms", percentile(drills, 0.5), 200)
    line("a figure with its drill-down, slowest, ms", max(drills), 200)
    line("the same asked again, from the cache, slowest, ms", max(again))
    # Afterwards, so that the work that follows a load does not raise the baseline.
    idle_ms = score_p99_ms(connection, keys, lambda: time.sleep(IDLE_S))
    line("a score without reports, p99, ms", idle_ms)
    line("a score during the catalogue, p99, ms", busy_ms, round(2 * idle_ms, 2))


def history_s(program: str, people: int, days: int) -> list[float]:
    """Monthly series over the whole history, and the hand-written reports that read services."""
    paths = [f"/v1/metrics?measures={measures}&level=street&periods={days // 30}"
             for measures in ("services,service_users", "meals,diners", "visits,people_visited")]
    paths += [f"/v1/reports/{name}?format=html" for name in (
        "service-use", "service-gap", "provider-quality", "canteen-use", "visits-due", "demand-forecast")]
    with district_node(program, people, days, live=False) as (connection, _):
        return [percentile((seconds(connection, f"{path}&region={code}") for code in DISTRICT), 0.5) for path in paths]


def main(program: str, people: str = ELDERS, growth_people: str = FEW_ELDERS) -> None:
    with district_node(program, int(people), YEAR_DAYS, live=True) as (connection, keys):
        catalogue(connection, keys)
    few = min(int(people), int(growth_people))
    short, long = (history_s(program, few, days) for days in (YEAR_DAYS // 2, GROWTH * YEAR_DAYS // 2))
    worst = max(after / before if math.isfinite(before) else math.inf
                for before, after in zip(short, long, strict=True))
    line(f"ten times the history of {few:,} older people, worst ratio of times", worst, GROWTH)


if __name__ == "__main__":
    main(*sys.argv[1:])
