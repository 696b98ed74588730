"""Rebuilds packages of the zoo by running their `hearth-train` recipes on a simulated district.

python models/zoo/make.py subsidy_approval activity satisfaction
"""

import argparse
import os
import sys
import tempfile
from pathlib import Path

ZOO = Path(__file__).resolve().parent
TESTS = ZOO.parents[1] / "nodes/testing/cluster/python"
sys.path[:0] = [str(ZOO.parent / "python"), str(TESTS), str(TESTS / "support")]

from conftest import Dev, hearth  # noqa: E402

from hearth.train import FAMILIES, MODELS, train  # noqa: E402

TIMEOUT_S = 1800


def run(*words: object) -> None:
    result = hearth(*words, within_s=TIMEOUT_S)
    if result.returncode:
        sys.exit(result.stderr)


def build(model: str, args: argparse.Namespace, simulate: str, address: str, scratch: Path) -> None:
    """Trains one family of the model and copies the package, with its version and its data's origin stated."""
    family, version, recordings = args.family or FAMILIES[model][0], args.version, args.recordings
    (trained,) = train(model, address=address, author="hearth zoo", families=[family], out=scratch,
                       recordings=recordings)
    print(trained)
    target = ZOO / f"{model}_{version}"
    if not target.exists():
        target = ZOO / model
    target.mkdir(exist_ok=True)
    for file in (scratch / f"{model}_{family}").iterdir():
        (target / file.name).write_bytes(file.read_bytes())
    manifest, card = target / "manifest.toml", target / "card.md"
    old, new = f'version = "{trained.pushed.version}"', f'version = "{version}"\nlicence = "Apache-2.0"'
    manifest.write_text(manifest.read_text("utf-8").replace(old, new, 1), "utf-8")
    origin = (target / "origin.in").read_text("utf-8").strip()
    made = f"Made by `hearth-train {model}` on `hearth {simulate}`."
    if recordings:
        made = f"Made by `hearth-train {model} --family {family} --recordings {recordings.name}`."
    body = card.read_text("utf-8").partition("\n")[2]
    card.write_text(f"# {model} {version}\n\n{origin} {made}\n{body}", "utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("models", nargs="+", choices=MODELS)
    parser.add_argument("--version", default="1", help="a released version never changes: give the next one")
    parser.add_argument("--family", help="by default the first")
    parser.add_argument("--people", type=int, default=10_000)
    parser.add_argument("--days", type=int, default=0)
    parser.add_argument("--recordings", type=Path, help="for fall_detect")
    args = parser.parse_args()
    simulate = f"simulate --people {args.people} --days {args.days} --seed 7"
    with tempfile.TemporaryDirectory() as folder:
        scratch = Path(folder)
        os.environ["HEARTH_LOGIN"] = str(scratch / "no-login.toml")
        node = Dev(scratch / "node", "--bare", nodes=1)
        try:
            address = node.ready().grpc[0]
            run(*simulate.split(), "--out", scratch / "district")
            run("load", scratch / "district", "--addr", address)
            for model in args.models:
                build(model, args, simulate, address, scratch)
        finally:
            node.stop()


if __name__ == "__main__":
    main()
