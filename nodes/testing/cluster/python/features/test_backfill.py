"""A new view's windows are filled from the recorded events before its model is activated."""

import json
import random
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pyarrow.parquet as parquet
import pytest
from launcher import until
from node import Node
from secure_cluster import TLS_ROOTS, secure_cluster, token_of
from small_models import event, package, send

DAY_S = 86_400
AGGREGATES = ["count", "mean", "max", "std", "first", "distinct", "gap_max_s", "trend_per_day"]
GAS = """name = "gas"
entity = "dwelling"
version = 1
feature = [{ name = "peak", kind = "gas", aggregate = "max", window = "365d" },
           { name = "recent", kind = "gas", aggregate = "last", ttl_us = 60_000_000 },
           { name = "twice", expression = "2 * recent" }]"""


def view_file(folder, entity):
    features = [f'{{ name = "{kind}_{it}", kind = "{kind}", aggregate = "{it}", window = "{window}" }}'
                for kind, window in [("temperature", "90d"), ("any", "7d")] for it in AGGREGATES]
    features.append('{ name = "ever", kind = "temperature", aggregate = "count" }')
    features.append('{ name = "highest", kind = "battery", aggregate = "last_max" }')
    features += [f'{{ name = "{it}", kind = "{kind}", aggregate = "{it}", window = "90d" }}'
                 for kind, it in [("battery", "last_min"), ("motion", "episodes")]]
    file = folder / f"{entity}.toml"
    file.write_text(f'name = "of_{entity}"\nentity = "{entity}"\nversion = 1\nfeature = [{", ".join(features)}]')
    return file


def reads_files(secure, flight):
    options = {TLS_ROOTS: secure.authority, "adbc.flight.sql.authorization_header": f"Bearer {token_of(secure.owner)}"}
    with flightsql.connect(f"grpc+tls://{flight}", db_kwargs=options, autocommit=True) as link, link.cursor() as cursor:
        cursor.execute("SELECT count(*) FROM duckdb_tables() WHERE table_name = 'sensor_event_open'")
        return cursor.fetchone()[0]


def test_a_new_view_has_its_history_on_every_node_although_events_arrive_and_the_leader_dies(tmp_path):
    dice = random.Random(1)

    def readings(count):
        ages = [0, -2, -200, -900, 600, 3 * DAY_S, 80 * DAY_S, 200 * DAY_S]
        return [event(dice.choice(devices), "temperature", dice.randint(150, 280) / 10, dice.choice(ages))
                for _ in range(count)]

    with secure_cluster(tmp_path, people=100, nodes=3, flags=("--bare",)) as secure:
        sam = secure.person("sam", "data_scientist")
        homes = secure.sql("""SELECT dwelling_id, min(device_id) AS device, min(household_id) AS household,
            min(resident_key) AS resident FROM device JOIN household USING (dwelling_id)
            JOIN resident USING (household_id) GROUP BY 1 ORDER BY 1 LIMIT 3""")
        devices = [home["device"] for home in homes] + ["never-registered"]
        send(secure, [*readings(500), event(devices[0], "gas", 15, 200 * DAY_S)])
        # One resident moves, another one dies.
        (tmp_path / "later/tables").mkdir(parents=True)
        changed = {"resident_key": [homes[0]["resident"], homes[1]["resident"]],
                   "household_id": [homes[1]["household"]] * 2, "status": ["living", "deceased"]}
        parquet.write_table(pa.table(changed), tmp_path / "later/tables/resident.parquet")
        secure.done("load", tmp_path / "later")
        send(secure, readings(500))
        secure.done("lake", "seal")
        until(lambda: all(reads_files(secure, it) for it in secure.cluster.flight), "months are files", 60)

        pushed = secure.run("model", "push", package(tmp_path, GAS, [0.05, 0, 0]), login=sam)
        assert "the default replaces a measured value of recent, twice" in pushed.stderr
        secure.done("model", "approve", "gas", 1)
        secure.done("model", "activate", "gas", 1)
        scored = json.loads(secure.done("score", "gas", homes[0]["dwelling_id"], "--format", "json", login=sam))
        assert scored["score"] == pytest.approx(0.75)

        pushing = threading.Event()

        def stream():
            while not pushing.wait(0.01):
                send(secure, readings(5))

        with ThreadPoolExecutor() as pool:
            streaming = pool.submit(stream)
            try:
                for entity in ("resident", "dwelling"):
                    secure.done("view", "push", view_file(tmp_path, entity), login=sam)
            finally:
                pushing.set()
            streaming.result()

    def backfill():
        return json.loads(secure.done("view", "show", "of_device", "--format", "json", login=sam))["backfill"]

    nodes = [Node(Path(node["config"])) for node in secure.cluster.nodes]
    try:
        for node in nodes:
            node.start()
        until(lambda: all(secure.run("view", "list", "--addr", it.grpc).returncode == 0 for it in nodes), "up", 60)
        (row,) = secure.sql("SELECT grpc FROM node_status WHERE role = 'leader'")
        (leader,) = [node for node in nodes if node.grpc == row["grpc"]]
        # The leader has lost its sealed months, so its backfill cannot end.
        for file in leader.config.parent.rglob("*.parquet"):
            file.unlink()
        model = package(tmp_path, view_file(tmp_path, "device").read_text(), [0] * 20)
        assert "until they are backfilled" in secure.run("model", "push", model, login=sam).stderr
        secure.done("model", "approve", "of_device", 1)
        assert "are not backfilled" in secure.run("model", "activate", "of_device", 1).stderr
        assert "missing or damaged" in backfill()["error"]
        send(secure, readings(100))
        leader.stop(signal.SIGKILL)
        until(lambda: backfill() is None, "the next leader completes the backfill", 60)
        secure.done("model", "activate", "of_device", 1)
        for node in set(nodes) - {leader}:
            for entity in ("resident", "dwelling", "device"):
                assert " 0 differ, 0 partial" in secure.done("verify-parity", "--view", f"of_{entity}",
                                                             "--addr", node.grpc)
    finally:
        for node in nodes:
            node.stop()
