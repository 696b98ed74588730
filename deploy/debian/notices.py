"""Generates the notices for everything that a package contains, from the parts' own licence files."""

import gzip
import json
import re
import subprocess
import sys
import tarfile
import tempfile
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[2]
LICENCE_FILE = re.compile(r"(licen[cs]es?|copying|copyright|notices?|unlicense|thirdpartynotices)\b(?!.*\.(rs|py)$)",
                          re.I)
RULE = "=" * 100

# What a notice is about, and its text.
Notice = tuple[str, str]


def linked_crates(machine: str) -> list[dict[str, Any]]:
    """Other people's crates that the program depends on, without those for tests and build scripts."""
    command = ["cargo", "metadata", "--locked", "--format-version=1", f"--filter-platform={machine}-unknown-linux-gnu"]
    metadata = json.loads(subprocess.check_output(command, cwd=REPOSITORY))
    packages = {each["id"]: each for each in metadata["packages"]}
    dependencies = {each["id"]: each["deps"] for each in metadata["resolve"]["nodes"]}
    found: set[str] = set()
    pending = [each for each in metadata["workspace_members"] if packages[each]["name"] == "hearth"]
    while pending:
        if (crate := pending.pop()) not in found:
            found.add(crate)
            pending += [each["pkg"] for each in dependencies[crate]
                        if any(use["kind"] is None for use in each["dep_kinds"])]
    # The C sources that a -sys crate compiles in, such as OpenSSL's, can be a crate of their own.
    found |= {each["pkg"] for crate in found for each in dependencies[crate]
              if packages[each["pkg"]]["name"].endswith("-src")}
    return sorted((packages[each] for each in found if packages[each]["source"]), key=lambda each: each["name"])


def of_crates(machine: str) -> Iterator[Notice]:
    crates = linked_crates(machine)
    yield "Rust crates, their licences and where their source is", "\n".join(
        f"{each['name']} {each['version']}: {each['license'] or 'see below'}; {each['repository'] or ''}"
        for each in crates)
    for crate in crates:
        folder = Path(crate["manifest_path"]).parent
        # Crates that bring C sources have those licences one folder down.
        for file in sorted([*folder.glob("*"), *folder.glob("*/*")]):
            if file.is_file() and LICENCE_FILE.match(file.name):
                yield f"{crate['name']} ({file.relative_to(folder)})", file.read_text("utf-8", "replace")


@contextmanager
def downloaded(*arguments: str) -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="hearth-notices-") as folder:
        subprocess.run([sys.executable, "-m", "pip", "download", "--quiet", "--disable-pip-version-check", "--no-deps",
                        *arguments], cwd=folder, check=True)
        yield next(Path(folder).iterdir())


def of_onnxruntime(version: str) -> Iterator[Notice]:
    """Its wheel has its own licence, and those of the libraries inside it."""
    with (downloaded("--only-binary=:all:", "--python-version", "3.11", f"onnxruntime=={version}") as file,
          zipfile.ZipFile(file) as wheel):
        for path in wheel.namelist():
            if LICENCE_FILE.match(path.rpartition("/")[2]):
                yield f"onnxruntime {version} ({path})", wheel.read(path).decode("utf-8", "replace")


def of_duckdb(version: str) -> Iterator[Notice]:
    """Only its source distribution has the licences of the libraries inside it."""
    with downloaded("--no-binary=duckdb", f"duckdb=={version}") as file, tarfile.open(file) as source:
        for member in source:
            path = member.name.partition("/external/duckdb/")[2]
            is_linked = path == "LICENSE" or path.startswith(("src/", "third_party/", "extension/icu/"))
            if is_linked and LICENCE_FILE.match(path.rpartition("/")[2]) and (text := source.extractfile(member)):
                yield f"duckdb {version} ({path})", text.read().decode("utf-8", "replace")


def of_libraries() -> Iterator[Notice]:
    script = (REPOSITORY / "deploy/native/fetch").read_text(encoding="utf-8")
    pinned = dict(re.findall(r'^(\w+) = "(.*)"', script, re.M))
    yield from of_duckdb(pinned["DUCKDB"])
    yield from of_onnxruntime(pinned["ONNXRUNTIME"])


def of_models() -> Iterator[Notice]:
    """A card credits the data that its model has learnt from, or has excerpts of."""
    for card in sorted(REPOSITORY.glob("models/zoo/*/card.md")):
        paragraphs = card.read_text(encoding="utf-8").split("\n\n")
        if credit := [each for each in paragraphs if re.search(r"CC[ -]BY|CC0|ODbL", each)]:
            terms = "The data keeps its own terms, also in the excerpts in golden.csv and background.csv."
            yield f"the data of the model {card.parent.name}", "\n\n".join([terms, *credit])


def generate(machine: str) -> str:
    """`machine` is x86_64 or aarch64. A text that several parts share is printed once."""
    console = gzip.decompress((REPOSITORY / "nodes/console/dist/licenses.txt.gz").read_bytes()).decode()
    parts: dict[str, list[str]] = {}
    for subject, text in [*of_models(), *of_libraries(), ("the web console's libraries", console), *of_crates(machine)]:
        parts.setdefault(text.strip(), []).append(subject)
    sections = ("\n".join([RULE, *subjects, RULE, "", text, ""]) for text, subjects in parts.items())
    opening = "hearth is under the Apache License 2.0; see LICENSE. It contains these works of others.\n"
    return "\n".join([opening, *sections])
