"""The impacts that the fall detector learns from: those of ordinary life, and variants of short recordings."""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from typing import NamedTuple

import numpy as np

from ..errors import HearthError
from . import wrist_variants as variants
from .wrist_network import AFTER, BEFORE, FRESH, RANGE_G, RATE_HZ, impacts, summarise, with_age
from .wrist_recordings import Recording
from .wrist_variants import Aftermaths

LIFE_LEAST_S = 60
FALL_VARIANTS, OTHER_VARIANTS, LIFE_VARIANTS = 80, 5, 8
# Many short recordings get fewer variants each, so that each class has about so many at most.
FALLS_MOST, OTHERS_MOST = 51_000, 2_800
OFFSETS = np.arange(-BEFORE, AFTER)


class Role(IntEnum):
    FALL = 0
    WALKS_ON = 1
    # As recorded in ordinary life.
    LIFE = 2
    # A variant of anything but a fall.
    OTHER = 3
    # Of a short recording as it is, with an aftermath. It is measured, and not learnt.
    TRIAL = 4


class Examples(NamedTuple):
    """A row an impact. `owner` is its recording, and `early` its summary when only `age` steps had followed."""

    owner: np.ndarray
    role: np.ndarray
    whole: np.ndarray
    early: np.ndarray
    age: np.ndarray


def is_life(recording: Recording) -> bool:
    return not recording.is_fall and bool(recording.seconds[-1] >= LIFE_LEAST_S)


def of(recordings: list[Recording], rng: np.random.Generator) -> Examples:
    aftermaths, parts = Aftermaths([each.even() for each in recordings if is_life(each)], rng), []
    short = [each.is_fall for each in recordings if not is_life(each)]
    counts = {
        is_fall: min(count, max(most // max(short.count(is_fall), 1), 2))
        for is_fall, count, most in ((True, FALL_VARIANTS, FALLS_MOST), (False, OTHER_VARIANTS, OTHERS_MOST))
    }
    for owner, recording in enumerate(recordings):
        if is_life(recording):
            found = list(_of_life(recording, aftermaths))
        else:
            found = list(_of_movement(recording, aftermaths, counts[recording.is_fall]))
        if not found:
            continue
        roles, excerpts = map(np.array, zip(*found))
        count = len(found)
        ages = np.where(rng.random(count) < 0.5, rng.integers(0, FRESH, count), rng.integers(FRESH, AFTER, count))
        cut_off = excerpts[np.arange(count)[:, None], BEFORE + np.minimum(OFFSETS, ages[:, None])]
        parts.append((np.full(count, owner), roles, summarise(excerpts), with_age(summarise(cut_off), ages), ages))
    if not any(Role.FALL in part[1] for part in parts):
        raise HearthError("no recording of a fall has an impact")
    return Examples(*map(np.concatenate, zip(*parts)))


def _excerpt(samples: np.ndarray, impact: int) -> np.ndarray:
    return np.asarray(samples.take(impact + OFFSETS, axis=0, mode="clip"), dtype=np.float32)


def _jerk(excerpt: np.ndarray, start: int, end: int) -> np.ndarray:
    part = excerpt[BEFORE + start : BEFORE + end + 1].clip(-RANGE_G, RANGE_G)
    return np.asarray(np.linalg.norm(np.diff(part, axis=0), axis=1))


def _of_life(recording: Recording, aftermaths: Aftermaths) -> Iterator[tuple[Role, np.ndarray]]:
    samples, rng = recording.even(), aftermaths.rng
    for impact in impacts(samples):
        if impact + AFTER > len(samples):
            break
        excerpt = _excerpt(samples, impact)
        yield Role.LIFE, excerpt
        # Few impacts of life are hard and end in a pause. Their variants get the aftermaths of falls too, so that
        # nothing synthetic tells a fall.
        if np.linalg.norm(excerpt[BEFORE]) > 1.8 and _jerk(excerpt, 15, 65).reshape(5, -1).mean(axis=1).min() < 0.08:
            for _ in range(LIFE_VARIANTS):
                # A watch of a wider range would have seen more where this one saturated.
                varied = np.where(np.abs(np.abs(excerpt) - RANGE_G) < 0.05, excerpt * rng.uniform(1, 2), excerpt)
                varied = variants.resample(varied, OFFSETS, OFFSETS * rng.uniform(0.85, 1.15))
                varied = variants.with_force(varied, rng.uniform(1, 1.35))
                if rng.random() < 0.4:
                    varied = aftermaths.lying(varied[: BEFORE + rng.integers(35, 160)])
                yield Role.OTHER, _excerpt(_by_another_watch(varied, rng), BEFORE)


def _by_another_watch(samples: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    limit = RANGE_G if rng.random() < 0.6 else 8
    return variants.with_loss(variants.with_errors(samples, rng).clip(-limit, limit), 0.07, rng)


def _of_movement(recording: Recording, aftermaths: Aftermaths, count: int) -> Iterator[tuple[Role, np.ndarray]]:
    rng, moment, lead = aftermaths.rng, recording.impact_s(), BEFORE + RATE_HZ
    whole = aftermaths.lying(recording.even())
    yield from ((Role.TRIAL, _excerpt(whole, at)) for at in impacts(whole[:-AFTER]))
    for number in range(count):
        role = Role.OTHER if not recording.is_fall else Role.FALL if number % 6 else Role.WALKS_ON
        steps = np.arange(-lead, rng.integers(35, 90)) + rng.random()
        is_plain = rng.random() < 0.2
        pace = rng.uniform(0.9, 1.1) if is_plain else rng.uniform(0.7, 1.15)
        samples = recording.at(moment + steps * pace / RATE_HZ)
        # Volunteers throw themselves down. A fall from a chair or onto a carpet is softer.
        force = 0.33 * 3.3 ** rng.random() if recording.is_fall and not is_plain else rng.uniform(0.7, 1.3)
        samples = variants.with_force(samples, force)
        if recording.is_fall and not is_plain and rng.random() < 0.85:
            samples = variants.with_rebound(samples, lead, rng)
        if rng.random() < 0.25:
            samples = aftermaths.led_in(samples[lead - rng.integers(20, 45) :])[-len(samples) :]
        if rng.random() < 0.4:
            samples = aftermaths.struggling(samples)
        samples = aftermaths.walking(samples) if role == Role.WALKS_ON else aftermaths.lying(samples)
        samples = _by_another_watch(variants.turned(samples, rng), rng)
        impact = min(impacts(samples), key=lambda at: abs(at - lead), default=0)
        excerpt = _excerpt(samples, impact)
        # A fall that was softened to a flick of the wrist is none any more.
        is_flick = recording.is_fall and force < 0.8 and np.sort(_jerk(excerpt, -20, 20))[-14] < 0.27
        if abs(impact - lead) <= RATE_HZ and not is_flick:
            yield role, excerpt
