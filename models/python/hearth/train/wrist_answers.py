"""Recordings that check-ins have labelled: what a watch sent before it asked, and what came of the case."""

from __future__ import annotations

import numpy as np

from .source import Source
from .wrist_network import GRAVITY, SECONDS
from .wrist_recordings import Recording

CASES_MOST = 1_000
MICRO = 1e6
# What staff found on the spot outranks the answer. A check-in that nobody has answered or closed says nothing.
# The samples that were kept first end when the case opened.
SAMPLES = f"""
WITH asked AS (SELECT alert_id, bool_or(result = 'help') AS wants_help, bool_or(result = 'well') AS is_well
               FROM check_in WHERE kind = 'fall' GROUP BY alert_id),
labelled AS (SELECT * FROM (
    SELECT alert_id, raised_ts, CASE WHEN closed_as IN ('test', 'duplicate') THEN NULL
        WHEN closed_as = 'handled' THEN true WHEN closed_as = 'false_alarm' AND outcome <> 'well' THEN false
        WHEN wants_help THEN true WHEN is_well THEN false END AS fell
    FROM asked JOIN alert USING (alert_id))
    WHERE fell IS NOT NULL ORDER BY raised_ts DESC LIMIT {CASES_MOST})
SELECT alert_id, device_id, fell, epoch_us(s.ts) AS first_us, offsets_us, x, y, z
FROM check_in_sample s JOIN labelled USING (alert_id)
QUALIFY s.log_index = min(s.log_index) OVER (PARTITION BY alert_id) ORDER BY alert_id, first_us"""


def read(source: Source) -> list[Recording]:
    """Each has the window that the model judged. It is too short to count as ordinary life."""
    found, recordings = source.ask(SAMPLES), []
    for case in dict.fromkeys(found["alert_id"]):
        rows = np.flatnonzero(found["alert_id"] == case)
        times_us = np.concatenate([found["first_us"][row] + found["offsets_us"][row] for row in rows])
        samples = np.stack([np.concatenate(found[axis][rows]) for axis in "xyz"], axis=1) / MICRO / GRAVITY
        is_judged = times_us >= times_us[-1] - SECONDS * MICRO
        seconds = (times_us[is_judged] - times_us[is_judged][0]) / MICRO
        if seconds[-1] >= 1:
            device, fell = found["device_id"][rows[0]], bool(found["fell"][rows[0]])
            recordings.append(Recording(device, fell, seconds, samples[is_judged]))
    return recordings
