"""The real wrists in HEARTH_DATA, split by person into those that `fall_detect` learns from and those held out.

usage: wrist_data.py FILE   writes the former for `hearth-train fall_detect --recordings FILE`
"""

import os
import sys
import time
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from pyarrow import csv, parquet

DATA = Path(os.environ.get("HEARTH_DATA", "../shared/data"))
GRAVITY, RATE_HZ = 9.80665, 20
# The first row of a recording, and its samples in m/s2.
Recording = tuple[dict[str, Any], np.ndarray]


def recordings(name: str) -> list[Recording]:
    table = parquet.read_table(DATA / f"life/{name}_wrist.parquet")
    samples = np.stack([table[axis].to_numpy() for axis in "xyz"], axis=1) / np.float32(10)
    starts = np.flatnonzero(np.diff(table["ms"].to_numpy()) < 0) + 1
    return list(zip(table.take([0, *starts]).to_pylist(), np.split(samples, starts), strict=True))


def life(name: str, held_out: bool) -> list[Recording]:
    """People whose number divides by three are held out. The first ten seconds are the start of the device."""
    return [(row, each[10 * RATE_HZ :]) for row, each in recordings(name) if (row["subject"] % 3 == 0) == held_out]


def resting(samples: np.ndarray, seconds: int) -> np.ndarray:
    """The samples, then synthetic rest in their last posture."""
    posture = samples[-3:].mean(axis=0)
    noise = np.random.default_rng(len(samples)).normal(0, 0.05, (seconds * RATE_HZ, 3))
    return np.vstack([samples, posture * GRAVITY / np.linalg.norm(posture) + noise])


def packets(device: str, samples: np.ndarray, start: float | None = None, packet_s: int = 1) -> list[dict[str, Any]]:
    """Events for /v1/events. Without a start in Unix seconds, the last one ends now."""
    start_us = int(1e6 * (start or time.time() - len(samples) / RATE_HZ))
    size, interval_us, values = packet_s * RATE_HZ, 10**6 // RATE_HZ, samples.astype(float).round(2).tolist()
    same = {"source": device, "device_id": device, "kind": "acceleration", "unit": "m/s2", "interval_us": interval_us}
    times = {at: start_us + at * interval_us for at in range(0, len(values), size)}
    return [{**same, "event_id": str(us), "event_time_us": us, "values": values[at : at + size]}
            for at, us in times.items()]


def write_training(path: str) -> None:
    types = dict.fromkeys(["recording", "subject"], pa.string()) | dict.fromkeys(["fall", "ms", *"xyz"], pa.float64())
    options = csv.ConvertOptions(include_columns=list(types), column_types=types)
    falls = csv.read_csv(DATA / "umafall/wrist.csv.gz", convert_options=options)
    with csv.CSVWriter(path, falls.schema) as file:
        file.write(falls)
        for name in ("nurses", "sleeppy", "wisdm"):
            for row, samples in life(name, held_out=False):
                labels = [pa.repeat(it, len(samples)) for it in (row["activity"], str(row["subject"]), 0.0)]
                times, axes = np.arange(len(samples)) * 1000 / RATE_HZ, (samples.T.astype(float) / GRAVITY).round(3)
                file.write(pa.table([*labels, times, *axes], schema=falls.schema))


if __name__ == "__main__":
    write_training(sys.argv[1])
