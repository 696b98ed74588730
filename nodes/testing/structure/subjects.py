"""The subjects of subjects.toml: which one a file belongs to, and which tests each one has."""

import re
import shlex
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from workspace import CRATES, ROOT, read

END_TO_END = "nodes/testing/cluster"
SUBJECTS = tomllib.loads(read("nodes/testing/subjects.toml"))
PREFIXES = {prefix: name for name, subject in SUBJECTS.items()
            for prefix in [*subject["paths"], f"{END_TO_END}/python/{name}/", f"{END_TO_END}/rust/{name}/"]}
CRATE_FOLDERS = {Path(crate.folder): name for name, crate in CRATES.items()}
RUNS_EVERY_TIME = re.compile(r"^pytestmark = pytest.mark.(quick|always)$", re.M)


def subject_of(path: str) -> str | None:
    longest = max(filter(path.startswith, PREFIXES), key=len, default="")
    return "manual" if path.endswith(".md") else PREFIXES.get(longest)


@dataclass(frozen=True)
class Suite:
    """The tests of a crate, a folder of Rust end-to-end tests, a Python test file, or a make target."""

    subject: str
    kind: str
    name: str

    def make_arguments(self, names: list[str]) -> list[str]:
        """How make runs these suites of the same subject and kind together."""
        return {
            "crates": ["test-rust", f"CRATES={' '.join(names)}", "ARGS=--profile crates --no-tests=pass"],
            "rust": ["test-rust", "CRATES=cluster", f"ARGS=-E 'binary(cluster) & test(/^{self.subject}::/)'"],
            "python": ["test-python", f"FILES={' '.join(names)}"],
        }.get(self.kind, shlex.split(self.kind))


def all_suites(for_release: bool, only: list[str] | None = None) -> Iterator[Suite]:
    """Everything of the subjects in `only`, or else all that the fixed part of the gate does not run."""
    for subject in dict.fromkeys(only or SUBJECTS):
        table = SUBJECTS[subject]
        for name, crate in CRATES.items():
            has_tests = any(target["test"] and "required-features" not in target for target in crate.package["targets"])
            if has_tests and subject_of(f"{crate.folder}/Cargo.toml") == subject:
                yield Suite(subject, "crates", name)
        if (ROOT / END_TO_END / "rust" / subject).is_dir():
            yield Suite(subject, "rust", f"{END_TO_END}/rust/{subject}/")
        for path in sorted(ROOT.glob(f"{END_TO_END}/python/{subject}/test_*.py")):
            if only or not RUNS_EVERY_TIME.search(read(path)):
                yield Suite(subject, "python", str(path.relative_to(ROOT)))
        for target in [*table.get("make", []), *(table.get("release", []) if for_release else [])]:
            yield Suite(subject, target, f"make {target}")


def affected_by(path: str, suites: list[Suite]) -> list[Suite]:
    """An end-to-end test affects itself, and a support module also the tests that import it."""
    if own := [it for it in suites if it.kind in ("rust", "python") and path.startswith(it.name)]:
        return own
    subject, names = subject_of(path), []
    if path.startswith(f"{END_TO_END}/python/support/"):
        imported = re.compile(rf"^(from|import) {re.escape(Path(path).stem)}\b", re.M)
        names = [it.name for it in suites if it.kind == "python" and imported.search(read(it.name))]
    elif path.startswith(f"{END_TO_END}/rust/support/"):
        names = [it.name for it in suites if it.kind == "rust"]
    elif not path.endswith((".md", ".py")):
        names = [CRATE_FOLDERS[folder] for folder in Path(path).parents if folder in CRATE_FOLDERS][:1]
    return [it for it in suites if it.subject == subject or it.name in names]
