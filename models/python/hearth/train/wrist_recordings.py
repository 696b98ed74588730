"""Labelled recordings of wrist acceleration."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from ..errors import HearthError, load
from .wrist_network import GRAVITY, RATE_HZ, STEPS
from .wrist_variants import resample, smooth

COLUMNS = ("recording", "subject", "fall", "ms", "x", "y", "z")
RECORDING_MAX_S = 86_400


@dataclass(frozen=True)
class Recording:
    """`seconds` rise from 0; `samples` are [time, 3] in g."""

    subject: str
    is_fall: bool
    seconds: np.ndarray
    samples: np.ndarray

    def at(self, seconds: np.ndarray) -> np.ndarray:
        return resample(self.samples, self.seconds, seconds)

    def even(self) -> np.ndarray:
        """The samples at the model's rate."""
        return self.at(np.arange(0, self.seconds[-1] + 1e-9, 1 / RATE_HZ)).astype(np.float32)

    def windows(self, ends: np.ndarray) -> np.ndarray:
        """In m/s2, interpolated and padded as the cluster does."""
        return np.asarray(GRAVITY * self.at(ends[:, None] + np.arange(1 - STEPS, 1) / RATE_HZ), dtype=np.float32)

    def impact_s(self) -> float:
        """The most violent quarter of a second after which the wrist calms down, as it does not after a stride."""
        size = np.minimum(np.linalg.norm(self.even(), axis=1, keepdims=True), 4)
        unrest = smooth(np.abs(size - 1), 2 * RATE_HZ)
        later = unrest.take(np.arange(len(size)) + 2 * RATE_HZ, axis=0, mode="clip")
        return float((smooth(size, 5) - 2 * later).argmax() / RATE_HZ)


def read(path: Path) -> list[Recording]:
    """A CSV file, which may be compressed, with a row a sample."""
    csv = load("pyarrow.csv", "pyarrow", "reading recordings")
    try:
        table = csv.read_csv(path, convert_options=csv.ConvertOptions(include_columns=COLUMNS))
        numbers = np.stack([table[name].to_numpy().astype(float) for name in COLUMNS[2:]], axis=1)
    except (KeyError, ValueError) as error:
        raise HearthError(f"{path}: expected the columns {', '.join(COLUMNS)}: {str(error).splitlines()[0]}") from error
    if not len(numbers) or not np.isfinite(numbers).all():
        raise HearthError(f"{path}: it has no rows, or a cell of {', '.join(COLUMNS[2:])} is empty")
    usual = np.median(np.linalg.norm(numbers[:, 2:], axis=1))
    if not 0.5 < usual < 2:
        raise HearthError(f"{path}: x, y and z must be in g and include gravity; their median length is {usual:.2f}")
    names, subjects = (table[name].combine_chunks().dictionary_encode("encode") for name in COLUMNS[:2])
    keys = subjects.indices.to_numpy().astype(np.int64) * len(names.dictionary) + names.indices.to_numpy()
    # The recordings keep the order of the file.
    _, firsts, which = np.unique(keys, return_index=True, return_inverse=True)
    keys = firsts[which]
    order = np.lexsort((numbers[:, 1], keys))
    recordings = []
    for rows in np.split(order, np.unique(keys[order], return_index=True)[1][1:]):
        seconds = (numbers[rows, 1] - numbers[rows[0], 1]) / 1000
        if not 1 <= seconds[-1] <= RECORDING_MAX_S:
            raise HearthError(f"{path}: recording {names[rows[0]]} lasts {seconds[-1]:g} s, not 1 to {RECORDING_MAX_S}")
        recordings.append(Recording(str(subjects[rows[0]]), bool(numbers[rows, 0].any()), seconds, numbers[rows, 2:]))
    return recordings


def another_watch(recording: Recording, rng: np.random.Generator) -> Recording:
    """Other axes, calibration, noise, range and rate."""
    seconds = np.arange(0, recording.seconds[-1], 1 / rng.choice([12.5, 20, 25, 50, 50]))
    turned = recording.at(seconds) @ np.linalg.qr(rng.normal(size=(3, 3)))[0]
    noise = rng.normal(0, 0.025, 3) + rng.normal(0, rng.uniform(0, 0.02), turned.shape)
    limit = rng.choice([2, 4, 4, 8])
    return replace(recording, seconds=seconds, samples=np.clip(turned * rng.uniform(0.95, 1.03) + noise, -limit, limit))
