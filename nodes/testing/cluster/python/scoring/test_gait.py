"""The three-week factor of the zoo, from readings of gait to a score."""

import json
import time
import urllib.request

import pyarrow
import pytest
from command_results import REFUSED, done, fails
from conftest import Dev, connect, hearth

DAY_US = 86_400_000_000
# Metres a second in the three weeks before and in the last week, and on how many days it was measured.
WALKERS = {"steady": (0.9, 0.9, 26), "slower": (0.9, 0.8873, 26), "slow": (0.9, 0.7, 26), "new": (0.9, 0.9, 6)}


def test_who_walks_slower_has_the_published_odds(tmp_path, zoo):
    dev = Dev(tmp_path, "--bare", nodes=1)
    try:
        cluster = dev.ready()
        address, keys = cluster.grpc[0], list(WALKERS)
        done(hearth("model", "push", zoo / "gait_factor", "--author", "ada", address=address))
        for step in ("approve", "activate"):
            done(hearth("model", step, "gait_factor", "1", "--actor", "li", address=address))
        with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
            for table, columns in [("dwelling", ["dwelling_id"]), ("household", ["household_id", "dwelling_id"]),
                                   ("resident", ["resident_key", "household_id"]), ("device", ["device_id", "dwelling_id"])]:
                cursor.adbc_ingest(table, pyarrow.table(dict.fromkeys(columns, keys)), mode="append")
        now_us = int(time.time() - 60) * 1_000_000
        # None near the end of a window, which ends with a whole tile.
        events = [{"event_id": f"{key}-{day}", "device_id": key, "kind": "gait_speed", "unit": "m/s", "source": "test",
                   "event_time_us": now_us - day * DAY_US, "value": week if day < 7 else before}
                  for key, (before, week, days) in WALKERS.items() for day in range(days) if day not in (6, 7, 8)]
        sent = urllib.request.Request(f"http://{cluster.http[0]}/v1/events", "\n".join(map(json.dumps, events)).encode(),
                                      {"Content-Type": "application/x-ndjson"})
        urllib.request.urlopen(sent, timeout=20).close()
        for key, factor in [("steady", 1), ("slower", 4.22 ** 0.5), ("slow", 4.22)]:
            scored = json.loads(done(hearth("score", "gait_factor", key, "--format", "json", address=address)))
            assert scored["score"] == pytest.approx(factor, abs=0.02), key
        assert "walks_before" in fails(hearth("score", "gait_factor", "new", address=address), REFUSED)
    finally:
        dev.stop()
