"""A block of the warehouse's file rots, and no query reads it."""

import re
import urllib.request
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import duckdb
import pyarrow as pa
from conftest import Dev, connect, hearth
from flight_sql import rows
from launcher import until
from node import Node

EVENTS = 3_000
WITHIN_S = 90


@contextmanager
def with_damage(folder, count):
    """Nodes that were started again, the first with sixteen wrong bytes among its events."""
    dev = Dev(folder, "--bare", nodes=count)
    try:
        nodes = [Node(Path(it["config"])) for it in dev.ready().nodes]
        times = [datetime.now(UTC) - timedelta(seconds=at) for at in range(EVENTS)]
        with connect(nodes[0].flight) as connection, connection.cursor() as cursor:
            events = pa.table({"device_id": ["hall"] * EVENTS, "ts": times, "temperature": [20] * EVENTS})
            cursor.adbc_ingest("sensor_event", events, mode="append")
    finally:
        dev.stop()
    file = nodes[0].config.parent / "hearth.duckdb"
    with duckdb.connect(str(file)) as database:
        database.sql("CHECKPOINT")
        (block,) = database.sql("SELECT max(block_id) FROM pragma_storage_info('civil.sensor_event') "
                                "WHERE column_name = 'event_id'").fetchone()
    with file.open("r+b") as opened:
        opened.seek(3 * 4096 + block * (256 << 10) + 5000)
        opened.write(b"\xa5" * 16)
    with ExitStack() as running:
        for node in nodes:
            node.start()
            running.callback(node.stop)
        yield nodes


def get(node, path):
    with urllib.request.urlopen(f"http://{node.http}{path}", timeout=10) as answer:
        return answer.read().decode()


def reports(node, metric, finding):
    is_one = re.compile(rf"^{metric}\b\S* 1$", re.MULTILINE)
    until(lambda: is_one.search(get(node, "/metrics")), f"{metric} is 1", WITHIN_S, ignoring=OSError)
    until(lambda: finding in hearth("doctor", address=node.grpc).stdout, "the doctor names it", WITHIN_S)
    assert "the warehouse's file is damaged" in node.config.with_suffix(".log").read_text("utf-8")


def test_a_node_with_peers_rebuilds_its_warehouse(tmp_path):
    with with_damage(tmp_path, 3) as (node, *_):
        reports(node, "hearth_warehouse_damaged_copies", "was damaged and has been replaced")

        def events():
            with connect(node.flight, {"hearth-read": "linearizable"}) as connection:
                return rows(connection, "SELECT count(DISTINCT event_id) AS n FROM sensor_event").to_pylist()

        assert until(events, "the history is back", WITHIN_S, ignoring=Exception) == [{"n": EVENTS}]
        assert node.is_ready()


def test_a_single_node_keeps_its_only_copy_and_takes_alarms(tmp_path):
    with with_damage(tmp_path, 1) as (node,):
        reports(node, "hearth_warehouse_damaged", "the warehouse's file is damaged")
        until(lambda: "ready" in get(node, "/readyz?for=hazards"), "it takes alarms", WITHIN_S, ignoring=OSError)
        assert not node.is_ready() and not list(node.config.parent.glob("*.damaged-*"))
