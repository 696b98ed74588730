"""`fall_detect`: whether a watch's last seconds show a fall, from recordings or from the cluster's samples."""

from __future__ import annotations

import sys

import numpy as np
import onnx

from ..errors import HearthError
from ..table import Table
from . import gates, sensor_rows, wrist_answers, wrist_classifier, wrist_examples, wrist_network, wrist_recordings
from .candidate import Candidate, Feature, Options, manifest_text
from .measured import Measured
from .source import Rows, Source
from .wrist_examples import Role
from .wrist_network import AIR_STEPS, CONFIRMED, GRAVITY, IMPACT_G, RATE_HZ, SECONDS, STEPS, SUSPECTED
from .wrist_recordings import Recording

PURPOSE = "Have somebody check on a person whose watch may have sensed a fall. No medical device: it misses some falls."
DAY_S = 16 * 3600
# How often ordinary life may reach `ask_score` and `min_score`. A wearer bears more prompts than a desk bears cases.
PROMPTS_A_DAY, CASES_A_DAY = 0.6, 0.15
# The bounds of `min_score`. The lower one is taken if there is too little life to tell the thresholds apart.
MIN_SCORE_LEAST, MIN_SCORE_MOST = 0.85, 0.99
FRESH_SUSPICIONS_A_DAY, LASTING_SUSPICIONS_A_DAY = 50, 3
# Ordinary life is repeated, up to four times, until it weighs as much as so many days.
LIFE_DAYS = 45
CURVE = (0.5, 0.7, 0.9, 0.95)
FOLDS, TAIL, SEED = 4, 12, 1
RECORDINGS_LEAST, RECORDINGS_MOST = 20, 1_000
# Falls are the minority, because reasons are measured from the window with the median score.
GOLDEN_FALLS, GOLDEN_OTHERS = 4, 8
FEATURES = [
    Feature("wrist", "", "手腕最近半分钟的运动", "the wrist's movement in the last half minute", default=None),
    Feature("wearable", "", "可穿戴设备", "the device is worn", range=(0, 1)),
    Feature("air", "", "手腕处气压的变化", "the change of air pressure at the wrist", default=None),
]

# A `fall` event of a watch marks a confirmed fall. Samples far from any, and from check-ins, are daily life.
WINDOWS = f"""
WITH falls AS (SELECT device_id, ts FROM sensor_event WHERE kind = 'fall' AND value > 0),
sent AS (SELECT device_id, ts FROM sample_packet
    WHERE device_id IN (SELECT device_id FROM device WHERE kind = 'wear'))
(SELECT device_id, ts + INTERVAL 3 SECOND AS ends, true AS fell FROM falls SEMI JOIN sent USING (device_id)
 ORDER BY ts DESC, device_id LIMIT {RECORDINGS_MOST})
UNION ALL
(SELECT s.device_id, s.ts + INTERVAL {SECONDS} SECOND, false FROM sent s
 ANTI JOIN falls f ON f.device_id = s.device_id AND abs(epoch(f.ts) - epoch(s.ts)) < 600
 ANTI JOIN check_in_sample c ON c.device_id = s.device_id AND abs(epoch(c.ts) - epoch(s.ts)) < 600
 ORDER BY s.ts::DATE DESC, hash(s.device_id, s.ts) LIMIT {RECORDINGS_MOST})"""

LIMITS = """## Limits

- It needs acceleration with gravity, sent at least every 10 seconds.
- Sliding slowly to the floor has no impact and is missed. So may be a fall whose impact lies in a lost packet.
- An arm that shakes as in walking, 12 to 17 seconds after the impact, is taken for walking on.
- Dropping onto a bed, or putting the watch down hard, looks like a fall.
- Air pressure counts by a fixed curve, which was read from acted falls and scripted movements. No ordinary life with \
a barometer was at hand, so the false cases of such watches are not measured."""


def fit(source: Source, options: Options, family: str) -> Candidate:
    recordings = wrist_recordings.read(options.recordings) if options.recordings else None
    source.use_view(sensor_rows.view("fall_detect"))
    answered = wrist_answers.read(source)
    recordings = (recordings or _recorded(source)) + answered
    if not any(each.is_fall for each in recordings):
        raise HearthError(
            "the cluster holds no samples around a `fall` event of a watch, or of a check-in; by default samples "
            f"expire after a day. Give a file with --recordings. {sensor_rows.SIMULATED_PAST}"
        )
    return fit_recordings(recordings, options, len(answered))


def _recorded(source: Source) -> list[Recording]:
    found = source.ask(
        f"SELECT device_id, fell, wrist FROM features_at('{source.named('fall_detect')}', ({WINDOWS}), "
        "known_at := now(), provenance := true) WHERE wrist IS NOT NULL "
        "AND (NOT fell OR wrist_event_time > ends - INTERVAL 1 SECOND) ORDER BY device_id, ends"
    )
    return [
        Recording(device, bool(fell), np.arange(STEPS) / RATE_HZ, np.reshape(samples, (STEPS, 3)) / GRAVITY)
        for device, fell, samples in zip(*found.values())
    ]


def fit_recordings(recordings: list[Recording], options: Options, answered: int = 0) -> Candidate:
    """Cross-validates by person, then fits on everybody. `answered` of the recordings come from check-ins."""
    fell, subjects = np.array([each.is_fall for each in recordings]), np.array([each.subject for each in recordings])
    gates.enough(int(fell.sum()), int((~fell).sum()), "recordings of falls", RECORDINGS_LEAST)
    if len(set(subjects[fell])) < FOLDS:
        raise HearthError(f"falls of at least {FOLDS} people are needed, to measure on people whom the model never saw")
    examples = wrist_examples.of(recordings, np.random.default_rng(SEED))
    days, is_learnt, is_life = days_of_life(recordings), examples.role != Role.TRIAL, examples.role == Role.LIFE
    folds, logits, highest = cross_validate(recordings, examples)
    rows, best = Rows(subjects, Table.of(folds[:, None]), fell.astype(float)), gates.best(options.ceiling, 1.0)
    measured = Measured.on(rows, 1 / (1 + np.exp(-highest)), options.capacity, best, "recordings")
    gates.refuse_too_good(measured.figures.area, best)
    # Somebody who walks on is suspected until the walk shows.
    is_early = is_learnt & ((examples.role != Role.WALKS_ON) | (examples.age > 12 * RATE_HZ))
    suspecting = wrist_classifier.fit(examples.early[is_early], examples.role[is_early] == Role.FALL, members=3)
    early, is_fresh = suspecting.logits(examples.early[is_life]), examples.age[is_life] < wrist_network.FRESH
    # Half of the examples are cut off while they are fresh.
    cuts = wrist_network.Cuts(
        confirmed=cut_at(logits[is_life], days, PROMPTS_A_DAY),
        fresh=cut_at(early[is_fresh], days / 2, FRESH_SUSPICIONS_A_DAY),
        lasting=cut_at(early[~is_fresh], days / 2, LASTING_SUSPICIONS_A_DAY),
    )
    ringing = _score(np.array(cut_at(logits[is_life], days, CASES_A_DAY)), cuts)
    min_score = round(float(np.clip(ringing, MIN_SCORE_LEAST, MIN_SCORE_MOST)), 3)
    model = onnx.load_from_string(wrist_network.assemble(confirming(examples, is_learnt, days), suspecting, cuts).onnx)
    origin = options.recordings.name if options.recordings else "the cluster's samples"
    origin = f"{len(fell):,} recordings of {len(set(subjects))} people from {origin}"
    origin += f", {answered:,} of them labelled by check-ins" if answered else ""
    card = _card(origin, _score(highest[fell], cuts), _score(logits[is_life], cuts), days, min_score)
    return Candidate(model, _golden(recordings, fell), "fall_detect", PURPOSE, _manifest(min_score), card, measured)


def _score(logits: np.ndarray, cuts: wrist_network.Cuts) -> np.ndarray:
    """What the graph makes of the confirming classifier's logits."""
    return np.asarray(1 / (1 + np.exp(cuts.confirmed - logits) * (1 - CONFIRMED) / CONFIRMED))


def _manifest(min_score: float) -> str:
    return f"""priority = "safety"
missing = "refuse"
stale = "flag"

[applies]
wearable = {{ only = [1] }}

[alert]
ask_score = {CONFIRMED}
min_score = {min_score}
kind = "fall"
severity = "major"

[confirm]
suspected_score = {SUSPECTED}
silent_s = 12
min_peak = {int(10 * IMPACT_G * GRAVITY) / 10}

{manifest_text(FEATURES, {"low": 0.0, "suspected": SUSPECTED, "high": CONFIRMED}, min_change=0.05)}
air = {{ missing = "default", stale = "default" }}"""


def cross_validate(recordings: list[Recording], examples: wrist_examples.Examples) -> tuple[np.ndarray, ...]:
    """Each recording's fold, each example's logit by the other folds, and each recording's highest logit."""
    fell, subjects = np.array([each.is_fall for each in recordings]), np.array([each.subject for each in recordings])
    # Those who fell come first, then the longest recordings, so that every fold has some of each.
    longest = np.argsort([-each.seconds[-1] for each in recordings], kind="stable")
    people = list(dict.fromkeys([*subjects[fell], *subjects[longest]]))
    folds = np.array([people.index(each) % FOLDS for each in subjects])
    logits, is_learnt, days = np.zeros(len(examples.owner)), examples.role != Role.TRIAL, days_of_life(recordings)
    for fold in range(FOLDS):
        print(f"fall_detect: fold {fold + 1} of {FOLDS}", file=sys.stderr)
        is_held = folds[examples.owner] == fold
        logits[is_held] = confirming(examples, is_learnt & ~is_held, days).logits(examples.whole[is_held])
    highest, is_recorded = np.full(len(recordings), -30.0), (examples.role == Role.LIFE) | ~is_learnt
    np.maximum.at(highest, examples.owner[is_recorded], logits[is_recorded])
    return folds, logits, highest


def days_of_life(recordings: list[Recording]) -> float:
    return float(sum(each.seconds[-1] for each in recordings if wrist_examples.is_life(each)) / DAY_S)


def confirming(examples: wrist_examples.Examples, rows: np.ndarray, days: float) -> wrist_classifier.Classifier:
    """False cases come from recorded life, so where there is some, it outweighs the synthetic variants."""
    copies, is_life = rows.astype(int), examples.role == Role.LIFE
    if (rows & is_life).any():
        copies[is_life] *= int(np.clip(round(LIFE_DAYS / days), 1, 4))
        copies[(examples.role == Role.OTHER) & (np.arange(len(rows)) % 3 > 0)] = 0
    taken = np.repeat(np.arange(len(rows)), copies)
    return wrist_classifier.fit(examples.whole[taken], examples.role[taken] == Role.FALL, members=4, trees=300)


def cut_at(logits: np.ndarray, days: float, per_day: float) -> float:
    """The logit that so many impacts of ordinary life reach a day; even odds if there is too little life to tell."""
    ordered, allowed = np.sort(logits)[::-1], per_day * days
    if days < 1 or len(ordered) <= max(allowed, TAIL):
        return 0.0
    if allowed >= TAIL:
        return float(ordered[int(allowed)])
    # The one or two highest are luck, so an exponential tail is fitted to more.
    return float(ordered[TAIL] + (ordered[:TAIL].mean() - ordered[TAIL]) * np.log(TAIL / allowed))


def _golden(recordings: list[Recording], fell: np.ndarray) -> Table:
    """Falls, then other short movements. Each rests in its last posture until it can be judged."""
    rng = np.random.default_rng(SEED)
    is_short = ~fell & [not wrist_examples.is_life(each) for each in recordings]
    parts = ((fell, GOLDEN_FALLS), (is_short if is_short.any() else ~fell, GOLDEN_OTHERS))
    chosen = [recordings[at] for part, count in parts for at in rng.permutation(np.flatnonzero(part))[:count]]
    windows = np.concatenate([each.windows(np.array([each.impact_s() + 20])) for each in chosen]).round(2)
    # Every other window has a synthetic barometer, which rises by 8 Pa at the impact.
    steps, has_air = np.arange(1 - AIR_STEPS, 1)[:, None], np.arange(len(windows))[:, None, None] % 2
    air = has_air * (101_300 + 8 * (steps > -20) + rng.normal(0, 1, (len(windows), AIR_STEPS, 1))).round(1)
    columns = [windows, np.ones(len(windows)), air.astype(np.float32)]
    return Table([each.name for each in FEATURES], columns, windows, False)


def _card(origin: str, falls: np.ndarray, life: np.ndarray, days: float, min_score: float) -> str:
    """`falls` and `life` are cross-validated scores."""
    lines = [
        "Small networks and boosted trees judge each impact by the 3 seconds before it and the 17 after it. They also "
        "learnt from synthetic variants: softer, slower and bouncing falls, brisker life, and lost packets. "
        "**What follows a recorded fall is synthetic:** a struggle, then rest, a moving arm or a quiet stretch of "
        "somebody's life; or a walk, which counts as no case.\n",
        "## Cross-validation\n",
        f"{origin}: {len(falls):,} falls, and {days:.1f} days of 16 hours of ordinary life, in {FOLDS} folds by "
        f"person. Given a day of life or more, these folds place `ask_score` at about {PROMPTS_A_DAY:g} false alarms "
        f"a day, and `min_score` at about {CASES_A_DAY:g}.\n",
        "| threshold | falls found | false alarms a wearer and day |\n|---|---|---|",
    ]
    keys = {CONFIRMED: ", `ask_score`", min_score: ", `min_score`"}
    for score in sorted({*CURVE, *keys}):
        false = f"{np.sum(life >= score) / days:.2f}" if days else "not measured"
        lines.append(f"| {score}{keys.get(score, '')} | {np.mean(falls >= score):.3f} | {false} |")
    return "\n".join([*lines, "", LIMITS])
