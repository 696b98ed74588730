"""Arrow Flight SQL beside its floors, in one run: a bare Flight call, a pyarrow server over DuckDB, DuckDB in process.

usage: flight.py HEARTH [PEOPLE]   prints a table; `make bench-flight` runs it
"""

import json
import multiprocessing
import os
import random
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from multiprocessing.queues import Queue
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import pyarrow
from pyarrow import flight

TABLES = ("region", "grid", "building", "dwelling", "household", "resident", "relation", "health_summary")
WHOLE = "SELECT * FROM resident"
BY_KEY = "SELECT * FROM resident WHERE resident_key = "
COUNTS = """SELECT community, sex, left(birth_ym, 3) AS decade, count(*), avg(income_pc) FROM resident
    JOIN household USING (household_id) JOIN dwelling USING (dwelling_id) JOIN building USING (building_id)
    JOIN grid USING (grid_id) GROUP BY ALL"""
ROUNDS = 9
ONE = pyarrow.table({"n": [1]})

Call = Callable[[], object]


class Peer(flight.FlightServerBase):
    """A ticket is SQL. Without DuckDB: an empty one is answered by one number, `kept` by the table that was put."""

    def __init__(self, file: Path) -> None:
        super().__init__("grpc://127.0.0.1:0")
        self.database = duckdb.connect(str(file), read_only=True)
        self.tables = {b"": ONE}

    def do_put(self, _context: flight.ServerCallContext, _descriptor: flight.FlightDescriptor,
               reader: flight.MetadataRecordBatchReader, _writer: flight.FlightMetadataWriter) -> None:
        self.tables[b"kept"] = reader.read_all()

    def do_get(self, _context: flight.ServerCallContext, ticket: flight.Ticket) -> flight.RecordBatchStream:
        if ticket.ticket in self.tables:
            return flight.RecordBatchStream(self.tables[ticket.ticket])
        return flight.RecordBatchStream(self.database.cursor().execute(ticket.ticket.decode()).to_arrow_reader(65_536))


def serve(file: Path, ports: "Queue[int]") -> None:
    peer = Peer(file)
    ports.put(peer.port)
    peer.serve()


@contextmanager
def peer_of(file: Path) -> Iterator[flight.FlightClient]:
    context = multiprocessing.get_context("spawn")
    ports: Queue[int] = context.Queue()
    process = context.Process(target=serve, args=(file, ports))
    process.start()
    try:
        yield flight.connect(f"grpc://127.0.0.1:{ports.get(timeout=60)}")
    finally:
        process.kill()


@contextmanager
def node_in(program: str, folder: Path, flags: tuple[str, ...]) -> Iterator[dict]:
    """Gives its addresses and its process."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    words = ["dev", "--nodes", "1", *flags, "--dir", str(folder), "--base-port", str(port)]
    with subprocess.Popen([program, *words], stdout=subprocess.PIPE) as dev:
        try:
            assert dev.stdout
            yield json.loads(dev.stdout.readline())["nodes"][0]
        finally:
            dev.terminate()


@contextmanager
def node_with(program: str, district: Path) -> Iterator[dict]:
    """A node without models that has loaded the district."""
    with node_in(program, district / "node", ("--bare",)) as node:
        subprocess.run([program, "load", district, "--addr", node["grpc"]], stdout=sys.stderr, check=True)
        yield node


def field(number: int, data: bytes) -> bytes:
    size = bytes([len(data)] if len(data) < 128 else [len(data) & 127 | 128, len(data) >> 7])
    return bytes([number << 3 | 2]) + size + data


def statement(sql: str) -> flight.Ticket:
    """Flight SQL's TicketStatementQuery in a protobuf Any, so that one client asks both servers by one call."""
    kind = b"type.googleapis.com/arrow.flight.protocol.sql.TicketStatementQuery"
    return flight.Ticket(field(1, kind) + field(2, field(1, sql.encode())))


def processes(pid: int) -> list[Path]:
    """The folders in /proc of a node, and then of its children."""
    children = []
    for file in Path(f"/proc/{pid}/task").glob("*/children"):
        with suppress(OSError):  # the thread has ended
            children += file.read_text().split()
    return [Path(f"/proc/{it}") for it in (pid, *children)]


def used_ms(pid: int) -> float:
    """User and system time of a node and its children, also those that have ended."""
    ticks = 0
    for process in processes(pid):
        with suppress(OSError):
            ticks += sum(map(int, (process / "stat").read_text().rpartition(")")[2].split()[11:15]))
    return 1e3 * ticks / os.sysconf("SC_CLK_TCK")


def peak_bytes(pid: int) -> int:
    """The sum of the peaks of a node and its children."""
    return sum(int((it / "status").read_text().split("VmHWM:")[1].split()[0]) << 10 for it in processes(pid))


def line_of(pid: int, what: str, ours: Call, floor: str, theirs: Call, calls: int, goal: str) -> None:
    """Both in turns; of each the middle call of the middle round."""
    def took_ms(call: Call) -> float:
        began = time.perf_counter()
        call()
        return 1e3 * (time.perf_counter() - began)
    before_ms = used_ms(pid)
    rounds = [[statistics.median(took_ms(call) for _ in range(calls)) for call in (ours, theirs)] for _ in range(ROUNDS)]
    one, other = (statistics.median(each) for each in zip(*rounds, strict=True))
    node_ms = (used_ms(pid) - before_ms) / (ROUNDS * calls)
    print(f"| {what} | {one:.2f} ms | {node_ms:.2f} ms | {floor}: {other:.2f} ms | {one / other:.2f} | {goal} |", flush=True)


def measure(address: str, pid: int, peer: flight.FlightClient, here: duckdb.DuckDBPyConnection) -> None:
    line = partial(line_of, pid)
    keys = [key for (key,) in here.execute("SELECT resident_key FROM resident").fetchall()]
    dice, ours = random.Random(1), flight.connect(f"grpc://{address}")

    def get(client: flight.FlightClient, ticket: flight.Ticket) -> pyarrow.Table:
        table = client.do_get(ticket).read_all()
        assert len(table)
        return table

    def bare() -> pyarrow.Table:
        return get(peer, flight.Ticket(b""))

    assert len(get(ours, statement(WHOLE))) == len(keys)
    print(f"| what, of {len(keys):,} people | p50 | processor time of the node | floor or peer | ratio | goal |")
    print("|---|--:|--:|---|--:|---|")
    line("the whole table `resident`", lambda: get(ours, statement(WHOLE)), "pyarrow's server over DuckDB",
         lambda: get(peer, flight.Ticket(WHOLE)), 3, "0.5")
    line("counts over five tables", lambda: get(ours, statement(COUNTS)), "DuckDB in process",
         lambda: here.execute(COUNTS).to_arrow_table(), 5, "1.2")
    line("one row by key", lambda: get(ours, statement(f"{BY_KEY}'{dice.choice(keys)}'")), "a bare Flight call", bare, 200, "2")

    def portrait() -> pyarrow.Table:
        return get(ours, flight.Ticket(f"portrait:{dice.choice(keys)}"))

    one = portrait()
    with peer.do_put(flight.FlightDescriptor.for_path("kept"), one.schema)[0] as writer:
        writer.write_table(one)
    line("a portrait", portrait, "a bare Flight call", bare, 200, "2")
    line("the same", portrait, "pyarrow's server, of one that is ready", lambda: get(peer, flight.Ticket(b"kept")), 200, "")
    with flightsql.connect(f"grpc://{address}", autocommit=True) as connection, connection.cursor() as cursor:
        def by_adbc(sql: str, *parameters: str) -> pyarrow.Table:
            cursor.execute(sql, parameters or None)
            return cursor.fetch_arrow_table()

        for what, call, goal in [
            ("`SELECT 1`", lambda: by_adbc("SELECT 1"), ""),
            ("one row by key", lambda: by_adbc(f"{BY_KEY}?", dice.choice(keys)), "1.5 ms"),
            ("a portrait", lambda: by_adbc("SELECT * FROM portrait(?)", dice.choice(keys)), "1 ms"),
        ]:
            line(f"{what} through ADBC", call, "a bare Flight call", bare, 200, goal)


def main(program: str, people: str = os.environ.get("HEARTH_PEOPLE", "416000")) -> None:
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as folder:
        district, file = Path(folder, "district"), Path(folder, "peer.duckdb")
        words = ["simulate", "--people", people, "--days", "0", "--out", str(district)]
        subprocess.run([program, *words], stdout=sys.stderr, check=True)
        with duckdb.connect(str(file)) as database:
            for table in sorted(district.glob("tables/*.parquet")):
                if table.stem in TABLES:
                    database.execute(f"CREATE TABLE {table.stem} AS FROM read_parquet(?)", [str(table)])
                else:
                    table.unlink()
        with node_with(program, district) as node, peer_of(file) as peer, duckdb.connect(str(file), read_only=True) as here:
            measure(node["flight"], node["pid"], peer, here)


if __name__ == "__main__":
    main(*sys.argv[1:])
