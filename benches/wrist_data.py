"""The real wrists in HEARTH_DATA, split by person into those that `fall_detect` learns from and those held out.

usage: wrist_data.py FILE   writes the former for `hearth-train fall_detect --recordings FILE`
"""

import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow as pa
from pyarrow import csv, parquet

DATA = Path(os.environ.get("HEARTH_DATA", "../shared/data"))
GRAVITY, RATE_HZ = 9.80665, 20
DAY_STEPS, AFTER_STEPS = 16 * 3600 * RATE_HZ, 32 * RATE_HZ
ARM = "an arm that keeps moving"
# The sets of acted falls that have held-out people. SmartFallMM has no licence, and is for tests only.
LABORATORIES = {"fallalld": "FallAllD", "erciyes": "Erciyes", "smartfallmm": "SmartFallMM"}
# The first row of a recording, and its samples in m/s2. With a barometer the row has `air`, a reading a second.
Recording = tuple[dict[str, Any], np.ndarray]


def recordings(name: str) -> list[Recording]:
    if name == "umafall":
        table = csv.read_csv(DATA / "umafall/wrist.csv.gz").to_pandas()
        groups = (rows.sort_values("ms") for _, rows in table.groupby(["subject", "recording"]))
        return [({**it.iloc[0], "activity": it["recording"].iloc[0]}, _evenly(it)) for it in groups]
    table = parquet.read_table(next(DATA.glob(f"life*/{name}_wrist.parquet")))
    samples = np.stack([table[axis].to_numpy() for axis in "xyz"], axis=1) / np.float32(10)
    starts = np.flatnonzero(np.diff(table["ms"].to_numpy()) < 0) + 1
    rows = table.take([0, *starts]).to_pylist()
    if "pa" in table.column_names:
        for row, air in zip(rows, np.split(table["pa"].to_numpy(), starts), strict=True):
            row["air"] = air[::RATE_HZ]
    return list(zip(rows, np.split(samples, starts), strict=True))


def _evenly(rows: Any) -> np.ndarray:
    times = np.arange(rows["ms"].min(), rows["ms"].max(), 1000 / RATE_HZ)
    return np.stack([GRAVITY * np.interp(times, rows["ms"], rows[axis]) for axis in "xyz"], axis=1)


def is_held_out(name: str, row: dict[str, Any]) -> bool:
    """People whose number divides by three, and all of SmartFallMM. All of UMAFall is learnt from."""
    return name == "smartfallmm" or (name != "umafall" and row["subject"] % 3 == 0)


def life(name: str, held_out: bool) -> list[Recording]:
    """The first ten seconds are the start of the device."""
    return [(row, each[10 * RATE_HZ :]) for row, each in recordings(name) if is_held_out(name, row) == held_out]


def held_out_falls(name: str) -> list[Recording]:
    """Without those in which the person gets up again."""
    return [it for it in recordings(name) if it[0]["fall"] and not it[0].get("recovers") and is_held_out(name, it[0])]


def held_out_life() -> dict[str, list[Recording]]:
    return {"nurses": life("nurses", True) + life("nurses_more", True), "wisdm": life("wisdm", True)}


def training() -> Iterator[tuple[str, Recording]]:
    """Each recording with the name of its set."""
    for name in ("fallalld", "erciyes"):
        yield from ((name, it) for it in recordings(name) if not is_held_out(name, it[0]) and not it[0]["recovers"])
    for name in ("nurses", "nurses_more", "sleeppy", "wisdm"):
        yield from ((name, it) for it in life(name, held_out=False))
    yield from (("umafall", it) for it in recordings("umafall"))


def resting(samples: np.ndarray, seconds: int) -> np.ndarray:
    """The samples, then synthetic rest in their last posture."""
    posture = samples[-3:].mean(axis=0)
    noise = np.random.default_rng(len(samples)).normal(0, 0.05, (seconds * RATE_HZ, 3))
    return np.vstack([samples, posture * GRAVITY / np.linalg.norm(posture) + noise])


def air_pressure(row: dict[str, Any], seconds: int) -> np.ndarray:
    """In Pa. After the recording's end its last five readings repeat."""
    return np.asarray([it + 101_300 for it in (*row["air"], *np.resize(row["air"][-5:], seconds))][:seconds], float)


def impact(samples: np.ndarray) -> int:
    return int(np.linalg.norm(samples, axis=1).argmax())


def with_aftermaths(falls: list[np.ndarray]) -> dict[str, list[np.ndarray]]:
    """These are not made by the code that made those of the training."""
    rng, scripted = np.random.default_rng(1), life("wisdm", held_out=True)

    def then(*activities: str) -> list[np.ndarray]:
        pool = [samples for row, samples in scripted if row["activity"] in activities]
        return [np.vstack([it, pool[rng.integers(len(pool))][rng.integers(2000) :][:AFTER_STEPS]]) for it in falls]

    def waving(fall: np.ndarray) -> np.ndarray:
        samples, seconds = resting(fall, AFTER_STEPS // RATE_HZ), np.arange(AFTER_STEPS)[:, None] / RATE_HZ
        samples[len(fall) :] += rng.uniform(0.5, 2, 3) * np.sin(2 * np.pi * rng.uniform(0.2, 1, 3) * seconds)
        return samples

    return {
        "rest with sensor noise": [resting(each, AFTER_STEPS // RATE_HZ) for each in falls],
        "another person's wrist, sitting or eating": then("sitting", "soup"),
        "silence, a second after the impact": [each[: impact(each) + RATE_HZ] for each in falls],
        "another person's walk, which should open no case": then("walking"),
        ARM: [waving(each) for each in falls],
    }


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
    schema = pa.schema(types)
    with csv.CSVWriter(path, schema) as file:
        for name, (row, samples) in training():
            labels = (f"{name} {row['activity']}", str(row["subject"]), float(row.get("fall", False)))
            times, axes = np.arange(len(samples)) * 1000 / RATE_HZ, (samples.T / GRAVITY).astype(float)
            file.write(pa.table([*(pa.repeat(it, len(samples)) for it in labels), times, *axes], schema=schema))


if __name__ == "__main__":
    write_training(sys.argv[1])
