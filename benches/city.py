"""A city's districts are simulated in turn into one folder, and the city then answers on DuckDB and on Ballista.

usage: city.py HEARTH [DISTRICTS]   prints tables; `make bench-city` runs it

HEARTH_PEOPLE counts the older people of all districts. If HEARTH_KEEP names a folder, the districts that it has are
used again. HEARTH_BALLISTA_BIN names the folder of Ballista's programs.
"""

import json
import math
import os
import shutil
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import partial
from http.client import OK, HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

import duckdb

from benches.flight import node_in, peak_bytes, used_ms

PEOPLE = int(os.environ.get("HEARTH_PEOPLE", "5000000"))
BALLISTA = Path(os.environ.get("HEARTH_BALLISTA_BIN", ".native/ballista/bin"))
FIRST_DISTRICT = 990101
CORRECTED = 100
WAREHOUSE_MIB = 4096
QUERY_MS = 600_000
WITHIN_S = 1800
# A question that takes longer is not asked again.
REPEAT_MAX_S = 15
# Until then the executors keep the files between a query's stages, which are gigabytes for a report.
KEEP_FILES_S = 20
SETTLE_MAX_S = 600
QUIET_CPU_MS = 200
# The key and the date of each table of services.
SERVICES = {"service_record": ("rec_id", "ts"), "meal": ("meal_id", "ts"), "visit": ("visit_id", "done_ts")}
# Valid in both dialects. Each run has another {run}, so that no cache answers it.
STATEMENTS = {
    "residents by district": "SELECT district, count(*) AS n FROM resident WHERE {run} > 0 GROUP BY district",
    "one resident's meals": """SELECT count(*) AS n FROM meal
        WHERE resident_key = (SELECT min(resident_key) FROM meal) AND {run} > 0""",
    "distinct diners by district": """SELECT district, count(DISTINCT resident_key) AS n FROM meal
        WHERE {run} > 0 GROUP BY district""",
    "three registers joined": """SELECT w.tenure, count(*) AS n FROM resident r
        JOIN household h ON h.household_id = r.household_id JOIN dwelling w ON w.dwelling_id = h.dwelling_id
        WHERE r.status = 'living' AND {run} > 0 GROUP BY w.tenure""",
}
TABLES = ("resident", "meal", "household", "dwelling")
REPORTS: dict[str, dict[str, Any]] = {
    "three measures by district": {"parameters": {"measures": "elders,elders_alone,services", "level": "district"}},
    "meals by street": {"parameters": {"measures": "meals", "level": "street"}},
    "report `elder-pyramid`": {"report_id": "elder-pyramid", "parameters": {}},
    "report `service-use`": {"report_id": "service-use", "parameters": {}},
}
# Each is the whole city, so a report can be asked three times without meeting the result cache.
REGIONS = ("", "99", "9901")
Rows = list[tuple[Any, ...]]
# The median seconds and the rows of each question.
Answers = dict[str, tuple[float, Rows]]


class RefusedError(Exception):
    pass


def run(program: str, *words: object) -> str:
    return subprocess.run([program, *map(str, words)], stdout=subprocess.PIPE, text=True, check=True).stdout


def get(connection: HTTPConnection, path: str) -> bytes:
    connection.request("GET", path)
    answer = connection.getresponse()
    text = answer.read()
    if answer.status != OK:
        raise RefusedError(f"{path}: {text.decode()}")
    return text


def is_ready(connection: HTTPConnection) -> bool:
    try:
        get(connection, "/readyz")
    except (OSError, HTTPException, RefusedError):
        connection.close()
        return False
    return True


def settle(connection: HTTPConnection, pid: int) -> None:
    """Waits until the warehouse has everything that was loaded, and the first scoring and matching are over."""
    applied = json.loads(get(connection, "/v1/status"))["state_hash_index"]
    while json.loads(get(connection, "/v1/status"))["recorded_index"] < applied:
        time.sleep(0.2)
    for _ in range(SETTLE_MAX_S):
        before_ms = used_ms(pid)
        time.sleep(1)
        if used_ms(pid) - before_ms < QUIET_CPU_MS:
            break
    # The node may have dropped the idle connection. The next request opens another.
    connection.close()


@dataclass
class Node:
    grpc: str
    http: HTTPConnection
    pid: int

    def post(self, path: str, body: object) -> Any:
        # The node drops an idle connection.
        with closing(self.http):
            self.http.request("POST", path, json.dumps(body), {"content-type": "application/json"})
            answer = self.http.getresponse()
            text = answer.read().decode()
        if answer.status != OK:
            raise RefusedError(text)
        return json.loads(text)

    def peak_mb(self) -> float:
        return peak_bytes(self.pid) / 1e6


def progress(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", file=sys.stderr, flush=True)


def wait(condition: Callable[[], object], process: "subprocess.Popen[bytes] | None" = None) -> None:
    deadline = time.monotonic() + WITHIN_S
    while not condition():
        assert time.monotonic() < deadline and (process is None or process.poll() is None), "it did not get ready"
        time.sleep(0.1)


def size_of(folder: Path) -> int:
    return sum(path.stat().st_size for path in folder.rglob("*") if path.is_file())


@contextmanager
def serving(program: str, folder: Path, city: str) -> Iterator[Node]:
    """A new node without models, with this text below `[city]`. Its folder is deleted afterwards."""
    with node_in(program, folder, ("--bare",)) as made:
        config = Path(made["config"])
    settings = config.read_text().replace("warehouse_mib = 512", f"warehouse_mib = {WAREHOUSE_MIB}")
    settings = settings.replace("query_ms = 30000", f"query_ms = {QUERY_MS}")
    config.write_text(f"{settings}\n[city]\n{city}\n")
    try:
        with (subprocess.Popen([program, "serve", "--config", config], stdout=sys.stderr) as process,
              closing(HTTPConnection(made["http"], timeout=WITHIN_S)) as connection):
            try:
                wait(lambda: is_ready(connection), process)
                yield Node(made["grpc"], connection, process.pid)
            finally:
                process.terminate()
    finally:
        shutil.rmtree(folder)


def files_of(bucket: Path, code: str) -> dict[str, dict[str, Any]]:
    """A district's published files by their paths, each with its table."""
    path = bucket / code / "manifest.json"
    tables = json.loads(path.read_text())["tables"] if path.exists() else {}
    return {str(bucket / code / "data" / file["name"]): file | {"table": name}
            for name, table in tables.items() for file in table["files"]}


def write_changes(district: Path, changes: Path) -> None:
    """One more day of services, a copy of the newest, and some corrected residents."""
    (changes / "tables").mkdir(parents=True)
    queries = {"resident": f"SELECT * REPLACE (NOT party AS party) FROM simulated LIMIT {CORRECTED}"}
    for table, (key, date) in SERVICES.items():
        queries[table] = f"""SELECT * REPLACE ({key} || '-new' AS {key}) FROM simulated
            WHERE {date} > (SELECT max({date}) FROM simulated) - INTERVAL 1 DAY"""
    for table, sql in queries.items():
        simulated = duckdb.read_parquet(str(district / f"tables/{table}.parquet"))
        simulated.query("simulated", sql).write_parquet(str(changes / f"tables/{table}.parquet"))


def publish_district(program: str, scratch: Path, bucket: Path, at: int, people: int) -> dict[str, Any]:
    """Returns its figures. Only the first district has readings, and publishes again after each kind of change."""
    code, district, readings = str(FIRST_DISTRICT + at), scratch / "district", scratch / "readings"
    run(program, "simulate", "--district", code, "--seed", at + 1, "--people", people, "--days", int(at == 0),
        "--out", district)
    shutil.rmtree(district / "past", ignore_errors=True)
    (readings / "tables").mkdir(parents=True)
    (district / "events").rename(readings / "events")
    steps: dict[str, Path | None] = {"first": district}
    if at == 0:
        write_changes(district, scratch / "changes")
        steps |= {"nothing has changed": None,
                  f"a day of services and {CORRECTED} corrected residents": scratch / "changes",
                  "a day of readings": readings}
    section = f'dir = "{bucket}"\n[city.publish]\ndistrict = "{code}"\nclass = "sensitive"\nevery_seconds = 86400'
    figures: dict[str, Any] = {"people": people, "steps": {}}
    with serving(program, scratch / "node", section) as node:
        for name, files in steps.items():
            if files:
                run(program, "load", files, "--addr", node.grpc)
                node.http.close()
                settle(node.http, node.pid)
            before, began = files_of(bucket, code), time.perf_counter()
            run(program, "city", "publish", "--addr", node.grpc)
            took_s = time.perf_counter() - began
            new = [file for path, file in files_of(bucket, code).items() if path not in before]
            figures["steps"][name] = [took_s, len(new), *(sum(file[it] for file in new) for it in ("rows", "bytes"))]
            progress(f"district {code}, {name}: published in {took_s:.1f} s")
            if name == "first":
                figures |= {"memory_mb": node.peak_mb(), "disk_mb": size_of(scratch / "node") / 1e6}
    return figures


def print_publications(districts: list[dict[str, Any]]) -> None:
    firsts = [district["steps"]["first"] for district in districts]
    steps = {"the first, median of the districts": [statistics.median(each) for each in zip(*firsts, strict=True)],
             "the first, all districts": [sum(each) for each in zip(*firsts, strict=True)]}
    steps |= {f"one district: {name}": it for name, it in districts[0]["steps"].items() if name != "first"}
    print("| publication | seconds | files written | their rows | MB | bytes for each older person |")
    print("|---|--:|--:|--:|--:|--:|")
    for name, (seconds, files, rows, size) in steps.items():
        people = districts[0]["people"] * (len(districts) if name.endswith("all districts") else 1)
        print(f"| {name} | {seconds:.1f} | {files:,.0f} | {rows:,.0f} | {size / 1e6:,.1f} | {size / people:,.0f} |")
    memory_mb, disk_mb = (max(district[it] for district in districts) for it in ("memory_mb", "disk_mb"))
    print(f"\nUp to its first publication a district's node took at most {memory_mb:,.0f} MB of memory "
          f"and {disk_mb:,.0f} MB of disk.\n", flush=True)


def free_ports(count: int) -> list[int]:
    with ExitStack() as held:
        return [held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


@contextmanager
def ballista(folder: Path, executors: int) -> Iterator[str]:
    """The address of a scheduler whose executors each run one task at a time."""
    scheduler, *ports = free_ports(1 + 3 * executors)
    folder.mkdir()
    with ExitStack() as running:
        def start(program: str, port: int, ready: str, *words: object) -> None:
            log, here = folder / f"{port}.log", ["--bind-host", "127.0.0.1", "--external-host", "127.0.0.1"]
            process = running.enter_context(subprocess.Popen(
                [BALLISTA / program, *here, "--bind-port", str(port), *map(str, words)], env={},
                stdout=running.enter_context(log.open("w")), stderr=subprocess.STDOUT))
            running.callback(process.kill)
            wait(lambda: ready in log.read_text(), process)

        start("ballista-scheduler", scheduler, "", "--flight-sql", "--task-distribution", "round-robin",
              "--finished-job-data-clean-up-interval-seconds", KEEP_FILES_S)
        for port, grpc, health in zip(*[iter(ports)] * 3, strict=True):
            start("ballista-executor", port, "registration succeed", "--bind-grpc-port", grpc,
                  "--bind-health-port", health, "--scheduler-host", "127.0.0.1", "--scheduler-port", scheduler,
                  "--scheduler-connect-timeout-seconds", 60, "--vcores", 1, "--work-dir", folder / str(port))
        yield f"127.0.0.1:{scheduler}"


def timed(name: str, ask: Callable[[int], Rows]) -> tuple[float, Rows]:
    """A question that fails takes for ever, so that it cannot improve a figure. The rows are the first answer."""
    times, answers = [], []
    for at in range(len(REGIONS)):
        began = time.perf_counter()
        try:
            answers.append(ask(at))
        except RefusedError as error:
            progress(f"{name}: {error}")
            return math.inf, []
        times.append(time.perf_counter() - began)
        if times[-1] > REPEAT_MAX_S:
            break
    progress(f"{name}: {', '.join(f'{it:.3f}' for it in times)} s")
    return statistics.median(times), answers[0]


def ask_floor(files: dict[str, dict[str, Any]]) -> Answers:
    with duckdb.connect() as database:
        for table in TABLES:
            database.read_parquet([path for path, file in files.items() if file["table"] == table]).create_view(table)

        def ask(sql: str, at: int) -> Rows:
            return database.sql(sql.format(run=at + 1)).fetchall()

        return {name: timed(name, partial(ask, sql)) for name, sql in STATEMENTS.items()}


def ask_city(node: Node, dialect: str) -> Answers:
    def ask(name: str, at: int) -> Rows:
        if name in STATEMENTS:
            answer = node.post("/v1/sql", {"sql": STATEMENTS[name].format(run=at + 1)})
        else:
            request = REPORTS[name]
            parameters = request["parameters"] | {"region": REGIONS[at]}
            answer = node.post("/v1/rpc/Reports/Query", request | {"parameters": parameters})
        assert answer["dialect"] == dialect, f"{name} was answered by {answer['dialect']}"
        return [tuple(next(iter(cell.values()), None) for cell in row["cells"]) for row in answer["rows"]]

    return {name: timed(name, partial(ask, name)) for name in (*STATEMENTS, *REPORTS)}


def measure_city(program: str, scratch: Path, bucket: Path, codes: list[str], executors: int) -> Answers:
    """Without executors it is DuckDB that answers."""
    section = f'dir = "{bucket}"\n[city.endpoint]\ndistricts = {json.dumps(codes)}\nstale_after_seconds = 31536000'
    with ExitStack() as running:
        if executors:
            section += f'\nengine = "{running.enter_context(ballista(scratch / f"ballista{executors}", executors))}"'
        node = running.enter_context(serving(program, scratch / "city", section))
        began, fresh = time.perf_counter(), {"sql": "SELECT district FROM district_status WHERE state = 'fresh'"}
        wait(lambda: len(node.post("/v1/sql", fresh)["rows"]) == len(codes))
        copied_s, copied_mb = time.perf_counter() - began, size_of(scratch / "city/node1/city/files") / 1e6
        settle(node.http, node.pid)
        idle_mb, answers = node.peak_mb(), ask_city(node, "datafusion" if executors else "duckdb")
        if not executors:
            print(f"A new city node copied and checked {copied_mb:,.0f} MB in {copied_s:.1f} s. It took at most "
                  f"{idle_mb:,.0f} MB of memory until then, and {node.peak_mb():,.0f} MB with the questions.\n")
    return answers


def comparable(rows: Rows) -> list[str]:
    """Engines add fractions in different orders."""
    return sorted(str([f"{it:.9g}" if isinstance(it, float) else it for it in row]) for row in rows)


def print_answers(engines: dict[str, Answers]) -> None:
    print(f"| question, median of {len(REGIONS)}, s | {' | '.join(engines)} | answers |")
    print(f"|---|{'--:|' * len(engines)}---|")
    wrong = []
    for name in (*STATEMENTS, *REPORTS):
        found = [answers.get(name) for answers in engines.values()]
        rows = [comparable(it[1]) for it in found if it]
        is_equal = bool(rows[0]) and all(each == rows[0] for each in rows)
        wrong += [] if is_equal else [(name, [sorted(set(each) ^ set(rows[0]))[:4] for each in rows])]
        times = " | ".join(f"{it[0]:.3f}" if it else "" for it in found)
        verdict = "NOT EQUAL" if not is_equal else "equal" if len(rows) > 1 else "not compared"
        verdict = "FAILED" if any(it and it[0] == math.inf for it in found) else verdict
        print(f"| {name} | {times} | {verdict} |", flush=True)
    assert not wrong, f"the engines failed or differ on {wrong}"


def main(program: str, districts: str = "13") -> None:
    codes, people = [str(FIRST_DISTRICT + at) for at in range(int(districts))], PEOPLE // int(districts)
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as temporary:
        scratch = Path(temporary).resolve()
        kept = Path(os.environ.get("HEARTH_KEEP", scratch)).resolve() / f"city-{people}"
        bucket = kept / "bucket"
        bucket.mkdir(parents=True, exist_ok=True)
        for at, code in enumerate(codes):
            if not (kept / f"{code}.json").exists():
                shutil.rmtree(bucket / code, ignore_errors=True)
                with tempfile.TemporaryDirectory(dir=scratch) as own:
                    figures = publish_district(program, Path(own), bucket, at, people)
                (kept / f"{code}.json").write_text(json.dumps(figures))
        files = {path: file for code in codes for path, file in files_of(bucket, code).items()}
        residents = sum(file["rows"] for file in files.values() if file["table"] == "resident")
        print(f"{len(codes)} districts with {people * len(codes):,} older people, {residents:,} residents in all.\n")
        print_publications([json.loads((kept / f"{code}.json").read_text()) for code in codes])
        engines = {"plain DuckDB": ask_floor(files)}
        engines["hearth on DuckDB"] = measure_city(program, scratch, bucket, codes, 0)
        if (BALLISTA / "ballista-executor").exists():
            if not (BALLISTA.parent / "optimised").exists():
                print("Ballista is not optimised, so its times say little: run `deploy/ballista/build --release`.\n")
            for executors, name in ((1, "Ballista, 1 executor"), (2, "2 executors")):
                engines[name] = measure_city(program, scratch, bucket, codes, executors)
        else:
            print(f"Ballista is left out: it is not in {BALLISTA}. `deploy/ballista/build --release` compiles it.\n")
        print_answers(engines)


if __name__ == "__main__":
    main(*sys.argv[1:])
