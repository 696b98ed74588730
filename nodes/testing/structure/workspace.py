"""The workspace's crates as `cargo metadata` describes them. Nothing is compiled."""

import json
import os
import re
import subprocess
from functools import cached_property
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def output(*command):
    return subprocess.check_output(command, cwd=ROOT, text=True)


def read(path):
    return (ROOT / path).read_text("utf-8")


def modules(path, is_root=True):
    """A Rust file and all files that its `mod` items pull in."""
    yield path
    file = Path(path)
    folder = file.parent if is_root or file.name == "mod.rs" else file.with_suffix("")
    for given, name in re.findall(r'^(?:#\[path = "(.*)"\]\n(?:#.*\n)*)?(?:pub\S* )?mod (\w+);', read(path), re.M):
        choices = [file.parent / given] if given else [folder / f"{name}.rs", folder / name / "mod.rs"]
        found = [choice for choice in choices if (ROOT / choice).is_file()]
        assert found, f"{path}: module {name} has no file"
        yield from modules(os.path.normpath(found[0]), bool(given))


def names(text, library):
    """Whether code, not a comment, has a path that begins with the library."""
    name = library.replace("rustls-webpki", "webpki").replace("-", "_")
    lines = (line for line in text.splitlines() if name in line and not line.lstrip().startswith("//"))
    return any(re.search(rf"(?<!\w)(?<!\w::){name}::|use {name}\b", line) for line in lines)


class Crate:
    def __init__(self, package):
        self.package = package
        self.name = package["name"]
        self.folder = os.path.relpath(Path(package["manifest_path"]).parent, ROOT)

    def dependencies(self, kinds=(None,)):
        return {each["rename"] or each["name"] for each in self.package["dependencies"] if each["kind"] in kinds}

    def sources(self, *kinds):
        roots = [target["src_path"] for target in self.package["targets"] if target["kind"][0] in kinds]
        return {path: read(path) for root in roots for path in modules(os.path.relpath(root, ROOT))}

    @cached_property
    def library(self):
        return self.sources("lib", "bin", "proc-macro")

    @cached_property
    def files(self):
        return self.library | self.sources("test", "bench", "example", "custom-build")


METADATA = json.loads(output("cargo", "metadata", "--no-deps", "--format-version", "1"))
CRATES = {package["name"]: Crate(package) for package in METADATA["packages"]}
