"""Makes a wheel of the Python package that also carries the program and its libraries."""

import base64
import hashlib
import shutil
import subprocess
import sys
import tempfile
import zipfile
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
PACKAGE = REPOSITORY / "models/python"
# What the manual's examples read from a checkout.
EXAMPLES = ("models/zoo", "deploy/examples", "deploy/notify", "nodes/api/proto")
# The installer replaces the first line. Importing the package itself would take a second.
LAUNCHER = """#!python
import importlib.util
import os
import sys

program = os.path.join(os.path.dirname(importlib.util.find_spec("hearth").origin), "native", "bin", "hearth")
os.execv(program, [program, *sys.argv[1:]])
"""


def unpack_client(folder: Path) -> Path:
    """Builds the pure wheel from a copy, since setuptools leaves files beside the sources."""
    leftovers = shutil.ignore_patterns("build", "*.egg-info", "__pycache__")
    source = shutil.copytree(PACKAGE, folder / "source", ignore=leftovers)
    subprocess.run([sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", source], cwd=folder, check=True)
    shutil.unpack_archive(next(folder.glob("*.whl")), folder / "tree", "zip")
    return folder / "tree"


def record_line(tree: Path, file: Path) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(file.read_bytes()).digest()).rstrip(b"=").decode()
    return f"{file.relative_to(tree)},sha256={digest},{file.stat().st_size}\n"


def build(native: Path, documents: Path, platform: str, out: Path, *, compress: bool) -> Path:
    """`native` has bin and lib, `documents` the licences, and `platform` is a tag such as manylinux_2_28_x86_64."""
    with tempfile.TemporaryDirectory(prefix="hearth-wheel-") as folder:
        tree = unpack_client(Path(folder))
        shutil.copytree(native, tree / "hearth/native")
        info, tag = next(tree.glob("*.dist-info")), f"py3-none-{platform}"
        for name in ("LICENSE", "NOTICES"):
            shutil.copyfile(documents / name, info / name)
        sources = shutil.ignore_patterns("src", "tests", "*.rs", "Cargo.toml", "__pycache__")
        for path in EXAMPLES:
            shutil.copytree(REPOSITORY / path, info.with_suffix(".data") / "data/share/hearth" / path, ignore=sources)
        launcher = info.with_suffix(".data") / "scripts/hearth"
        launcher.parent.mkdir(parents=True)
        launcher.write_text(LAUNCHER)
        launcher.chmod(0o755)
        (info / "WHEEL").write_text(f"Wheel-Version: 1.0\nGenerator: hearth\nRoot-Is-Purelib: false\nTag: {tag}\n")
        record = info / "RECORD"
        files = sorted(file for file in tree.rglob("*") if file.is_file() and file != record)
        record.write_text("".join(record_line(tree, file) for file in files) + f"{record.relative_to(tree)},,\n")
        wheel = out / f"{info.stem}-{tag}.whl"
        with zipfile.ZipFile(wheel, "w", zipfile.ZIP_DEFLATED if compress else zipfile.ZIP_STORED) as archive:
            for file in [*files, record]:
                archive.write(file, file.relative_to(tree))
    return wheel
