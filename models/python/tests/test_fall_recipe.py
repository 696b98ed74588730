"""The parts of the recipe of `fall_detect` that need no cluster."""

import numpy as np

from hearth.train.wrist_network import RATE_HZ
from hearth.train.wrist_recordings import Recording


def test_a_fall_while_jogging_is_not_placed_at_a_harder_stride() -> None:
    seconds = np.arange(20 * RATE_HZ) / RATE_HZ
    size = np.where(seconds < 10, 1.5 + 1.5 * np.sin(2 * np.pi * 2 * seconds), 1.0)
    size[10 * RATE_HZ : 10 * RATE_HZ + 3] = 3
    jog = Recording(subject="a", is_fall=True, seconds=seconds, samples=np.outer(size, [0, 0, 1]))
    assert abs(jog.impact_s() - 10) < 1
