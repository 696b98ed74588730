"""The disk that watches fill in a year, scaled from a stream in real time.

usage: watch_disk.py HEARTH   prints a table; `make bench-watch_disk` runs it
"""

import os
import sys
import tempfile
import time
from pathlib import Path

import duckdb
import numpy as np
import pyarrow.parquet as pq
from adbc_driver_flightsql import dbapi

from benches.flight import node_in
from benches.tables import table
from benches.wrist_data import DATA, RATE_HZ
from benches.wrists import Site

WATCHES, MINUTES = int(os.environ.get("HEARTH_WATCHES", 2_000)), int(os.environ.get("HEARTH_MINUTES", 60))
# A new device is recorded in full for ten minutes after its first packet.
NEW_DEVICE_S = 610
SCALED_TO, HOURS_WORN = 10_000, (16, 24)
# Each table with its column of time, and the days for which a new cluster keeps it at most in a year.
TABLES = {"sensor_event": ("recv_ts", 365), "score": ("ts", 365), "sample_packet": ("recv_ts", 1)}


def stream(site: Site, names: list[str], seconds: int) -> None:
    """Each watch replays the recording from a place of its own. One gateway numbers the packets."""
    columns = pq.read_table(DATA / "life/sleeppy_wrist.parquet", columns=["x", "y", "z"]).columns
    samples = np.column_stack([column.to_numpy() for column in columns]) / 10
    recording = samples[: len(samples) // RATE_HZ * RATE_HZ].reshape(-1, RATE_HZ, 3)
    start, noise = time.time(), np.random.default_rng(1)
    for second in range(seconds):
        time.sleep(max(0, start + second + 1 - time.time()))
        # The recording has one decimal, which would compress better than a watch's own numbers.
        values = recording[(np.arange(WATCHES) * len(recording) // WATCHES + second) % len(recording)]
        values = (values + noise.uniform(-0.05, 0.05, values.shape)).round(3).tolist()
        site.send([{"source": "gateway", "device_id": name, "kind": "acceleration",
                    "event_id": str(int(start + second) * WATCHES + at),
                    "event_time_us": int((start + second + at / WATCHES - 1) * 1e6), "interval_us": 10**6 // RATE_HZ,
                    "values": values[at]} for at, name in enumerate(names)])
        if second % 60 == 0:
            print(f"watch_disk: minute {second // 60} of {seconds // 60}", file=sys.stderr)
    if time.time() > start + seconds + 10:
        sys.exit("the stream has fallen behind: set HEARTH_WATCHES lower")


def size_of(warehouse: Path, name: str, since: float) -> tuple[int, int]:
    """The rows since a time, and the bytes of a database that has only those."""
    copy = warehouse.with_name(f"{name}.duckdb")
    with duckdb.connect() as database:
        # Small blocks waste less at the file's end, but DuckDB does not bit-pack columns in much smaller ones.
        database.execute(f"ATTACH '{warehouse}' AS node (READ_ONLY); ATTACH '{copy}' AS copy (BLOCK_SIZE 65536)")
        rows = f"FROM node.civil.{name} WHERE epoch({TABLES[name][0]}) >= {since}"
        [(count,)] = database.execute(f"CREATE TABLE copy.part AS {rows}").fetchall()
    return count, copy.stat().st_size


def main(program: str) -> None:
    with tempfile.TemporaryDirectory(dir=Path(program).parent) as folder:
        with (
            node_in(program, Path(folder), ()) as node,
            dbapi.connect(f"grpc://{node['flight']}", autocommit=True) as connection,
            connection.cursor() as cursor,
        ):
            site, names = Site(node["http"], cursor), [f"watch-{at}" for at in range(WATCHES)]
            site.register(names)
            stream(site, names, 1)
            print("watch_disk: waiting ten minutes, until the watches are no longer new", file=sys.stderr)
            time.sleep(NEW_DEVICE_S)
            since = time.time()
            stream(site, names, 60 * MINUTES)
            site.wait_scored()
        sizes = {name: size_of(Path(folder, "node1/hearth.duckdb"), name, since) for name in TABLES}
    a_day = 24 * 60 / MINUTES / WATCHES
    year_gb = {name: size * a_day * TABLES[name][1] * SCALED_TO / 1e9 for name, (_, size) in sizes.items()}

    def worn(gb: float) -> list[int]:
        return [round(gb * hours / 24) for hours in HOURS_WORN]

    print(f"A year of {SCALED_TO:,} watches, scaled from {MINUTES} minutes of {WATCHES:,}:\n")
    table(
        ["table", "rows a watch in 24 hours", "bytes a row", *(f"GB at {hours} hours a day" for hours in HOURS_WORN)],
        [*([f"`{name}`", round(rows * a_day), round(size / max(rows, 1)), *worn(year_gb[name])]
           for name, (rows, size) in sizes.items()), ["all", "", "", *worn(sum(year_gb.values()))]],
    )


if __name__ == "__main__":
    main(*sys.argv[1:])
