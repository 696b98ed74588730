"""Fits `fall_detect` 3 again, and measures it without a node: its whole curve, kinds of fall, a laboratory left out,
and what air pressure adds.

usage: wrist_sets.py   prints tables; `make bench-wrist_sets` runs it
"""

import sys
from pathlib import Path

import numpy as np

from benches import wrist_data
from benches.tables import DESK, desk, rate, share, table
from benches.wrist_data import ARM, DAY_STEPS, GRAVITY, LABORATORIES, RATE_HZ, TESTED

sys.path.insert(0, "models/python")
from hearth.train import fall_detect, wrist_examples, wrist_network
from hearth.train.wrist_examples import OFFSETS, Role
from hearth.train.wrist_network import AIR_STEPS, CONFIRMED, STEPS
from hearth.train.wrist_recordings import Recording

MODEL = Path("models/zoo/fall_detect_3/model.onnx")
CURVE = (0.5, 0.6, 0.7, CONFIRMED, 0.9, 0.95, 0.98)
PROMPTS_A_DAY = (1, 3)
# By the first and last number of the makers' codes.
KINDS = {
    "FallAllD: trip or slip": (101, 110), "FallAllD: fainting while walking": (111, 114),
    "FallAllD: missing a seat": (115, 120), "FallAllD: while jogging": (121, 126), "FallAllD: from bed": (127, 128),
    "FallAllD: from a chair": (129, 131), "FallAllD: fainting while standing": (132, 135),
    "Erciyes: onto the knees": (903, 903), "Erciyes: forward, to lying": (901, 902),
    "Erciyes: knees, then lying": (904, 904), "Erciyes: forward, onto a side": (907, 908),
    "Erciyes: backward, to sitting": (909, 909), "Erciyes: backward, to lying": (910, 910),
}


def summaries(watches: list[np.ndarray]) -> tuple[np.ndarray, np.ndarray]:
    """Of every impact whose aftermath is recorded: the position of its watch, and its summary."""
    owners, rows = [], []
    for owner, samples in enumerate(each / GRAVITY for each in watches):
        steps = wrist_network.impacts(samples)
        steps = steps[steps + wrist_network.AFTER <= len(samples)]
        if len(steps):
            owners += [owner] * len(steps)
            rows.append(wrist_network.summarise(samples.take(steps[:, None] + OFFSETS, axis=0, mode="clip")))
    return np.array(owners), np.concatenate(rows)


def logit(score: float) -> float:
    return float(np.log(score / (1 - score)))


def by_kind(named: list[tuple[str, wrist_data.Recording]], found: np.ndarray) -> None:
    sets = np.array([name if row.get("fall") else "" for name, (row, _) in named])
    codes = np.array([
        int(row["activity"].lstrip("A")[:3]) if name in TESTED else 0
        for name, (_, (row, _)) in zip(sets, named, strict=True)
    ])
    groups = {title: sets == name for name, title in LABORATORIES.items() if name in sets}
    groups |= {title: (codes >= first) & (codes <= last) for title, (first, last) in KINDS.items()}
    table(
        ["cross-validated by person", "falls", "found"],
        ([title, it.sum(), share(found[None, it])] for title, it in groups.items()),
    )


def by_air() -> None:
    """The shipped file judges the most violent moment of each recording, which is followed by rest."""
    network, lines = wrist_network.Network(MODEL.read_bytes()), []
    others = [it for it in wrist_data.recordings("fallalld") if wrist_data.is_held_out("fallalld", it[0])]
    groups = {f"{LABORATORIES[name]}: falls": wrist_data.held_out_falls(name) for name in TESTED[:2]}
    for title, group in (groups | {"FallAllD: other movements": [it for it in others if not it[0]["fall"]]}).items():
        windows, air = [], []
        for row, samples in group:
            end_s = wrist_data.impact(samples) // RATE_HZ + 20
            steps = end_s * RATE_HZ + np.arange(1 - STEPS, 1)
            windows.append(wrist_data.resting(samples, 21).take(steps, axis=0, mode="clip"))
            air.append(wrist_data.air_pressure(row, end_s + 1).take(end_s + np.arange(1 - AIR_STEPS, 1), mode="clip"))
        scores = (network.scores(np.array(windows), it) for it in (None, np.array(air)[..., None]))
        lines.append([title, len(group), *(np.sum(it >= CONFIRMED) for it in scores)])
    table(["held-out people", "recordings", "prompts without air pressure", "with it"], lines)


def main() -> None:
    named = list(wrist_data.training())
    recordings = [
        Recording(str(row["subject"]), bool(row.get("fall")), np.arange(len(samples)) / RATE_HZ, samples / GRAVITY)
        for _, (row, samples) in named
    ]
    examples = wrist_examples.of(recordings, np.random.default_rng(fall_detect.SEED))
    learnt_days = fall_detect.days_of_life(recordings)
    _, logits, highest = fall_detect.cross_validate(recordings, examples)
    cut = fall_detect.cut_at(logits[examples.role == Role.LIFE], learnt_days, fall_detect.FALSE_A_DAY["check_in"])
    by_kind(named, highest >= cut)
    by_air()

    worn = [samples for each in wrist_data.held_out_life().values() for _, samples in each]
    days, (_, life) = sum(map(len, worn)) / DAY_STEPS, summaries(worn)
    falls = [wrist_data.with_aftermaths([it for _, it in wrist_data.held_out_falls(name)])[ARM] for name in TESTED]
    trials = [(len(each), *summaries(each)) for each in falls]
    heads = [f"{LABORATORIES[it]}: {len(each)}" for it, each in zip(TESTED, falls, strict=True)]
    sets = np.array([name for name, _ in named])[examples.owner]

    def fitted(left_out: str) -> tuple[np.ndarray, np.ndarray]:
        """The logits of held-out life, the highest first, and by laboratory the highest logit of each fall."""
        classifier = fall_detect.confirming(examples, (examples.role != Role.TRIAL) & (sets != left_out), learnt_days)
        of_falls = np.full((len(trials), max(map(len, falls))), -np.inf)
        for own, (_, owners, rows) in zip(of_falls, trials, strict=True):
            np.maximum.at(own, owners, classifier.logits(rows))
        return np.sort(classifier.logits(life))[::-1], of_falls

    def found(of_falls: np.ndarray, least: float) -> list[str]:
        return [f"{it:.3f}" for it in np.sum(of_falls > least, axis=1) / list(map(len, falls))]

    of_life, of_falls = fitted("")
    print(f"Falls of held-out people with a moving arm, and {16 * days:.0f} hours of held-out life.\n")
    table(
        ["`alert.min_score`", *heads, "prompts a wearer and day", *DESK],
        (
            [score, *found(of_falls, least), rate(count, days), *desk(count / days)]
            for score in CURVE
            for least in [cut + logit(score) - logit(CONFIRMED)]
            for count in [int(np.sum(of_life > least))]
        ),
    )
    print("Falls found where those hours give exactly 1 / 3 prompts a day.\n")
    lines = []
    for left_out in ("", "umafall", *TESTED[:2]):
        of_life, of_falls = fitted(left_out) if left_out else (of_life, of_falls)
        shares = (found(of_falls, of_life[int(it * days)]) for it in PROMPTS_A_DAY)
        lines.append([LABORATORIES.get(left_out, "none"), *map(" / ".join, zip(*shares, strict=True))])
    table(["laboratory left out", *heads], lines)


if __name__ == "__main__":
    main()
