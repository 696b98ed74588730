"""A training set from loaded events, beside hand-written DuckDB SQL and Feast's local offline store.

usage: training.py HEARTH [EVENTS [USERS]]   prints a table; `make bench-training` runs it
"""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import adbc_driver_flightsql.dbapi as flightsql
import duckdb
import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

sys.path.insert(0, "models/python")
import hearth

KINDS = ("price", "refund", "rating", "minutes")
HOUR_US = 3_600_000_000
DAY_US = 24 * HOUR_US
HISTORY_US = 180 * DAY_US
EVENTS_PER_ROW = 10
EVENTS_PER_USER = 100
# The length and the hop of each window.
WINDOWS = {"1d": (DAY_US, HOUR_US), "7d": (7 * DAY_US, 6 * HOUR_US), "30d": (30 * DAY_US, DAY_US)}
# hearth's aggregate, its window, and the same in SQL.
FEATURES = (("count", "7d", "count(*)"), ("sum", "30d", "sum(value)"), ("mean", "1d", "avg(value)"),
            ("max", "30d", "max(value)"), ("last", "30d", "arg_max(value, ts)"))


def invent(events: int, users: int) -> tuple[pa.Table, pa.Table]:
    """Events in the order of their times, and the rows to label in no order."""
    dice, keys = np.random.default_rng(1), pa.array([f"u{n}" for n in range(users)])
    start_us = int(time.time() * 1e6) - HISTORY_US - DAY_US

    def rows(count: int, order: Callable[[np.ndarray], np.ndarray]) -> dict[str, pa.Array]:
        times = pa.array(order(start_us + dice.integers(0, HISTORY_US, count)), pa.timestamp("us", "UTC"))
        return {"user_id": keys.take(dice.integers(0, users, count)), "ts": times}

    kinds = pa.array([f"shopper__{it}" for it in KINDS]).take(dice.integers(0, len(KINDS), events))
    values = dice.integers(1, 100_000, events) / 100
    return pa.table({**rows(events, np.sort), "kind": kinds, "value": values}), \
        pa.table(rows(events // EVENTS_PER_ROW, np.asarray))


def start_of(window: str) -> str:
    length, hop = WINDOWS[window]
    return f"make_timestamp((epoch_us(r.ts) - {length}) // {hop} * {hop})"


def hand_written(kinds: tuple[str, ...]) -> str:
    """One range join for these kinds."""
    columns = [f"{sql.replace('ts)', 'e.ts)')} FILTER (kind = 'shopper__{kind}' AND e.ts >= {start_of(window)}) "
               f"AS {kind}_{name}" for kind in kinds for name, window, sql in FEATURES]
    only = f" AND kind = 'shopper__{kinds[0]}'" if len(kinds) == 1 else ""
    return (f"(SELECT n, {', '.join(columns)} FROM rows AS r JOIN events AS e ON e.user_id = r.user_id "
            f"AND e.ts BETWEEN {start_of('30d')} AND r.ts{only} GROUP BY n)")


def timed(work: Callable[[], pa.Table]) -> tuple[float, pa.Table]:
    began = time.perf_counter()
    found = work()
    return time.perf_counter() - began, found


def by_hand(folder: Path, events: pa.Table, rows: pa.Table) -> tuple[float, pa.Table]:
    """The faster of one join for all kinds and a join for each, with the memory limit of a local node's warehouse."""
    with duckdb.connect(str(folder / "peer.duckdb"), config={"memory_limit": "512MiB"}) as database:
        database.execute("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
        database.register("given_events", events)
        database.register("given_rows", rows.append_column("n", pa.array(np.arange(len(rows)))))
        for name in ("events", "rows"):
            database.execute(f"CREATE TABLE {name} AS SELECT * REPLACE (ts::TIMESTAMP AS ts) FROM given_{name}")
        database.execute("CHECKPOINT")
        runs = []
        for joins in ([hand_written(KINDS)], [hand_written((it,)) for it in KINDS]):
            sql = ("SELECT coalesce(COLUMNS(* EXCLUDE (n, user_id, ts)), 0)::FLOAT FROM rows "
                   f"{' '.join(f'LEFT JOIN {it} USING (n)' for it in joins)} ORDER BY n")
            runs.append(timed(lambda sql=sql: database.execute(sql).to_arrow_table()))  # type: ignore[misc]
        return min(runs, key=lambda run: run[0])


def by_feast(folder: Path, events: pa.Table, rows: pa.Table, ours: pa.Table) -> float | None:
    """None if it is not installed. Its values must be ours."""
    python = Path(os.environ.get("HEARTH_RIVALS", ""), "python/bin/python")
    if not python.is_file():
        return None
    pq.write_table(rows.append_column("n", pa.array(np.arange(len(rows)))), folder / "rows.parquet")
    for kind in KINDS:
        own = events.filter(pc.equal(events["kind"], f"shopper__{kind}")).drop_columns("kind")
        pq.write_table(own.rename_columns({"value": kind}), folder / f"{kind}.parquet")
    command = [*map(str, (python, Path(__file__).parent / "peers/feast_offline.py", folder)), *KINDS]
    seconds = float(subprocess.check_output(command, text=True).split()[-1])
    found = pq.read_table(folder / "found.parquet")
    # It leaves out a row that has no earlier event of some kind.
    check(ours.take(found["n"]), pa.table({kind: found[kind].fill_null(0) for kind in KINDS}))
    return seconds


def check(ours: pa.Table, theirs: pa.Table) -> None:
    assert len(theirs)
    for name, one, other in zip(ours.column_names, ours.columns, theirs.columns, strict=True):
        np.testing.assert_allclose(one.to_numpy(), other.to_numpy(), rtol=1e-5, err_msg=name)


def measure(folder: Path, count: int, users: int, with_feast: bool) -> None:
    events, rows = invent(count, users)
    with hearth.local(folder / "node", bare=True, frames="arrow") as h:
        shoppers = h.entity("shopper", {"user_id": events["user_id"].unique()}, key="user_id")
        fields = shoppers.events({"user_id": ["u0"], "ts": rows["ts"][:1], **{it: [None] for it in KINDS}})
        view = shoppers.view(**{f"{kind}_{name}": fields[kind].aggregate(name, window)
                                for kind in KINDS for name, window, _ in FEATURES})
        newest = shoppers.view("newest", **{kind: fields[kind].last() for kind in KINDS})
        with flightsql.connect(f"grpc://{h.flight}", autocommit=True) as connection, connection.cursor() as cursor:
            loaded_s, _ = timed(lambda: cursor.adbc_ingest(
                "sensor_event", events.rename_columns({"user_id": "device_id"}).to_reader(50_000), mode="append"))
        assert h.sql("SELECT count(*) AS n FROM sensor_event")["n"][0].as_py() == count
        ours_s, ours = timed(lambda: view.at(rows))
        newest_s, newest_values = timed(lambda: newest.at(rows))
    hand_s, expected = by_hand(folder, events, rows)
    check(ours, expected)
    size = f"{len(rows):,} rows from {count:,} events"
    print(f"| {size}, {ours.num_columns} features | {ours_s:.1f} s | hand-written SQL: {hand_s:.1f} s "
          f"| {ours_s / hand_s:.2f} | 2 |")
    feast_s = by_feast(folder, events, rows, newest_values) if with_feast else None
    peer = f"Feast: {feast_s:.1f} s | {newest_s / feast_s:.2f} | 1" if feast_s else " | |"
    print(f"| the same, {len(KINDS)} newest values | {newest_s:.1f} s | {peer} |")
    print(f"| loading these events by `adbc_ingest` | {loaded_s:.1f} s | | | |", flush=True)


def main(program: str, events: str = "10000000", users: str = "") -> None:
    os.environ["HEARTH_BIN"] = program
    print("| what | hearth | peer | ratio | goal |\n|---|--:|---|--:|---|")
    for share in (10, 1):
        count = int(events) // share
        with tempfile.TemporaryDirectory(dir=Path(program).parent) as folder:
            measure(Path(folder), count, int(users) // share if users else count // EVENTS_PER_USER, share > 1)


if __name__ == "__main__":
    main(*sys.argv[1:])
