"""Synthetic variants of wrist recordings: other people, watches and aftermaths. Samples are [time, 3] in g."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from .wrist_network import AFTER, RATE_HZ

# Mean deviations of the magnitude in a second, in g: most seconds of a quiet stretch are below the first, and all
# of a walk are above the second.
QUIET_G, WALK_G = 0.05, 0.07


def smooth(samples: np.ndarray, width: int) -> np.ndarray:
    places = np.arange(len(samples))[:, None] + np.arange(width) - width // 2
    return np.asarray(samples[np.clip(places, 0, len(samples) - 1)].mean(axis=1))


def resample(samples: np.ndarray, times: np.ndarray, wanted: np.ndarray) -> np.ndarray:
    return np.stack([np.interp(wanted, times, axis) for axis in samples.T], axis=-1)


def _unit(vectors: np.ndarray) -> np.ndarray:
    return np.asarray(vectors / np.maximum(np.linalg.norm(vectors, axis=-1, keepdims=True), 1e-6))


def with_force(samples: np.ndarray, force: float) -> np.ndarray:
    """The same postures, with softer or brisker movement between them."""
    posture = _unit(smooth(samples, 15))
    return np.asarray(posture + force * (samples - posture))


def with_rebound(samples: np.ndarray, impact: int, rng: np.random.Generator) -> np.ndarray:
    """The body lands in stages, or bounces: weaker copies of the impact follow it."""
    steps = np.arange(len(samples))[:, None]
    blow = (samples - _unit(smooth(samples, 9))).clip(-2, 2) * np.exp(-(((steps - impact) / 4) ** 2))
    delay, decay = rng.integers(4, 10), rng.uniform(0.4, 0.8)
    return np.asarray(samples + sum(np.roll(blow, count * delay, axis=0) * decay**count for count in (1, 2, 3)))


def with_loss(samples: np.ndarray, share: float, rng: np.random.Generator) -> np.ndarray:
    """Packets of a second are lost, and bridged as the cluster does."""
    steps = np.arange(len(samples))
    is_kept = (rng.random(len(samples) // RATE_HZ + 2) >= share)[(steps + rng.integers(RATE_HZ)) // RATE_HZ]
    is_kept[0] = True
    return resample(samples[is_kept], steps[is_kept], steps)


def turned(samples: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    return np.asarray(samples @ np.linalg.qr(rng.normal(size=(3, 3)))[0])


def with_errors(samples: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """Another calibration and noise."""
    noise = rng.normal(0, 0.02, 3) + rng.normal(0, rng.uniform(0, 0.015), samples.shape)
    return np.asarray(samples * rng.uniform(0.96, 1.04) + noise)


class Aftermaths:
    """What may follow an impact. Recordings of falls end too early to show it."""

    def __init__(self, life: Sequence[np.ndarray], rng: np.random.Generator) -> None:
        self.rng, self.steps = rng, AFTER + RATE_HZ
        whole = [each[: len(each) // self.steps * self.steps].reshape(-1, self.steps, 3) for each in life]
        stretches = np.concatenate([np.empty((0, self.steps, 3), np.float32), *whole])
        size = np.linalg.norm(stretches, axis=2).reshape(-1, self.steps // RATE_HZ, RATE_HZ)
        shake = np.abs(size - size.mean(axis=2, keepdims=True)).mean(axis=2)
        usual = np.median(shake, axis=1)
        self.quiet = stretches[(usual < QUIET_G) & (usual > QUIET_G / 8)]
        self.busy = stretches[usual > QUIET_G]
        self.walks = stretches[shake.min(axis=1) > WALK_G]

    def struggling(self, samples: np.ndarray) -> np.ndarray:
        """The samples, then some seconds of brisk movement, as in trying to get up."""
        if not len(self.busy):
            return samples
        stretch = self.busy[self.rng.integers(len(self.busy))][: self.rng.integers(2 * RATE_HZ, 7 * RATE_HZ)]
        return self._joined(samples, with_force(stretch, self.rng.uniform(1, 1.6)))

    def lying(self, samples: np.ndarray) -> np.ndarray:
        """The samples, then a quiet stretch of life, a moving arm or rest."""
        rng, posture = self.rng, _unit(samples[-5:].mean(axis=0))
        choice = rng.random()
        if choice < 0.2 and len(self.quiet):
            return self._joined(samples, self.quiet[rng.integers(len(self.quiet))])
        after = posture + rng.normal(0, 0.005, (self.steps, 3))
        if choice < 0.7:
            seconds = np.arange(self.steps)[:, None] / RATE_HZ
            turn, reach, effort = (
                np.sin(2 * np.pi * (rng.uniform(*hz, count) * seconds + rng.random(count)))
                for hz, count in (((0.05, 0.5), 3), ((0.3, 1.3), 3), ((0.1, 0.3), 1))
            )
            effort = np.clip(2 * effort + rng.uniform(-1, 4), 0, 1) * np.minimum(seconds, 1)
            after = _unit(after + effort * turn * 0.8 * rng.random() ** 2) + effort * reach * rng.uniform(0, 0.35)
        return np.concatenate([samples, after])

    def led_in(self, samples: np.ndarray) -> np.ndarray:
        """A stretch of life, then the samples. Volunteers stand still before they fall, and others do not."""
        pool = self.busy if self.rng.random() < 0.6 else self.quiet
        if not len(pool):
            return np.concatenate([samples[[0] * self.steps], samples])
        return self._joined(samples[::-1], pool[self.rng.integers(len(pool)), ::-1])[::-1]

    def walking(self, samples: np.ndarray) -> np.ndarray:
        """The samples, then a walk: a real one, or a sketch."""
        rng = self.rng
        if len(self.walks) and rng.random() < 0.85:
            return self._joined(samples, self.walks[rng.integers(len(self.walks))])
        phase = np.pi * rng.uniform(1.5, 2.2) * np.arange(self.steps) / RATE_HZ
        swing = rng.uniform(0.15, 0.4) * np.stack([np.sin(phase), 0 * phase, np.sin(2 * phase)], axis=1)
        return self._joined(samples, swing + np.array([0, 0, 1]))

    def _joined(self, samples: np.ndarray, after: np.ndarray) -> np.ndarray:
        """Mostly, the stretch is mirrored so that it begins in the last posture."""
        if self.rng.random() < 0.7:
            normal = _unit(_unit(after[:10].mean(axis=0)) - _unit(samples[-5:].mean(axis=0)))
            after = after - 2 * np.outer(after @ normal, normal)
        return np.concatenate([samples, after])
