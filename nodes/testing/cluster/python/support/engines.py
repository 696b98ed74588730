"""Engines for a test: Ballista, which `make test-ballista` builds, and a stand-in with DataFusion in this process."""

import os
import re
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import pyarrow as pa
import pytest
from api_client import fields
from conftest import REPOSITORY, free_base_port, is_free
from datafusion import SessionConfig, SessionContext
from launcher import until
from pyarrow import flight

PROGRAMS = REPOSITORY / ".native/ballista/bin"
WITHIN_S = 60
# As Ballista sets them.
SETTINGS = {
    "datafusion.execution.parquet.schema_force_view_types": "false",
    "datafusion.sql_parser.map_string_types_to_utf8view": "false",
    "datafusion.optimizer.enable_dynamic_filter_pushdown": "false",
}
# Its executors lack these.
OF_LISTS = re.compile(r"\b(array_(?!agg)\w+|make_array|string_to_array)\(")


@dataclass
class Ballista:
    address: str
    executors: list[subprocess.Popen]
    logs: list[Path]
    scheduler: subprocess.Popen

    def shutdown(self) -> None:
        self.scheduler.kill()
        self.scheduler.wait()


@contextmanager
def ballista_cluster(folder: Path, environment: dict[str, str] | None = None, flags: tuple = ()) -> Iterator[Ballista]:
    """A scheduler with these flags, and two executors. With one core each, every partition is a task of its own, as
    in a large query."""
    if not (PROGRAMS / "ballista-executor").exists():
        pytest.skip("Ballista is not built: `make test-ballista` does that")
    base, here = free_base_port(3), ["--bind-host", "127.0.0.1", "--external-host", "127.0.0.1"]
    with ExitStack() as running:
        def start(program: str, port: int, *words: object) -> tuple[subprocess.Popen, Path]:
            log = folder / f"{port}.log"
            process = subprocess.Popen([PROGRAMS / program, *here, "--bind-port", str(port), *map(str, words)],
                                       env={"PATH": os.environ["PATH"], **(environment or {})},
                                       stdout=running.enter_context(log.open("w")), stderr=subprocess.STDOUT)
            running.callback(process.wait)
            running.callback(process.kill)
            until(lambda: not is_free(port), f"{program} listens", WITHIN_S, log.read_text)
            return process, log

        scheduler, _ = start("ballista-scheduler", base, "--flight-sql", "--task-distribution", "round-robin", *flags)
        started = [start("ballista-executor", port, "--bind-grpc-port", port + 1, "--bind-health-port", port + 2,
                         "--scheduler-host", "127.0.0.1", "--scheduler-port", base, "--vcores", 1,
                         "--executor-heartbeat-interval-seconds", 1, "--work-dir", folder / str(port))
                   for port in (base + 10, base + 20)]
        executors, logs = map(list, zip(*started, strict=True))
        until(lambda: all("registration succeed" in log.read_text() for log in logs), "both are known", WITHIN_S)
        yield Ballista(f"127.0.0.1:{base}", executors, logs, scheduler)


class Session(flight.ServerMiddleware):
    def __init__(self, token: str, context: SessionContext):
        self.token, self.context = token, context

    def sending_headers(self) -> dict[str, str]:
        return {"authorization": self.token}


class Sessions(flight.ServerMiddlewareFactory):
    """A handshake begins a session. Only the newest few are kept."""

    def __init__(self):
        self.contexts: dict[str, SessionContext] = {}
        self.credentials: set[str] = set()

    def start_call(self, info, headers) -> Session:
        [token] = headers["authorization"]
        if token not in self.contexts:
            self.credentials.add(token)
            token = f"Bearer {uuid.uuid4()}"
            self.contexts = dict(list(self.contexts.items())[-8:]) | {token: SessionContext(SessionConfig(SETTINGS))}
        return Session(token, self.contexts[token])


class Anybody(flight.ServerAuthHandler):
    def authenticate(self, outgoing, incoming) -> None:
        pass

    def is_valid(self, token) -> str:
        return ""


class StandIn(flight.FlightServerBase):
    """Flight SQL as Ballista speaks it: a statement has ended before its parts are fetched."""

    def __init__(self):
        self.sessions, self.parts, self.statements = Sessions(), {}, []
        super().__init__("grpc://127.0.0.1:0", auth_handler=Anybody(), middleware={"session": self.sessions})
        self.address = f"127.0.0.1:{self.port}"

    def get_flight_info(self, context, descriptor):
        sql = fields(fields(descriptor.command, 2)[0], 1)[0].decode()
        self.statements.append(sql)
        if OF_LISTS.search(sql):
            raise flight.FlightInternalError("task could not be prepared or was rejected by executor")
        try:
            if sql.startswith("SET ballista."):
                schema, batches = pa.schema([]), []
            else:
                frame = context.get_middleware("session").context.sql(sql)
                batches = frame.collect()
                schema = batches[0].schema if batches else frame.schema()
        except Exception as error:
            raise flight.FlightInternalError(str(error)[:1000]) from None
        parts = {uuid.uuid4().bytes: pa.Table.from_batches(part, schema) for part in (batches[:1], batches[1:])}
        self.parts |= parts
        return flight.FlightInfo(schema, descriptor, [flight.FlightEndpoint(ticket, []) for ticket in parts])

    def do_get(self, context, ticket):
        return flight.RecordBatchStream(self.parts.pop(ticket.ticket))
