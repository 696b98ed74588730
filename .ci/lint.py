"""Lints the Python or JavaScript files of the checkout in the current folder, and checks the types of non-test files.

Usage: lint.py python|js. Exempt files are listed in ruff.toml and .ci/js/exempt.json.
"""

import json
import re
import subprocess
import sys
import tomllib
from pathlib import Path

JS = Path(__file__).resolve().parent / "js"
TEST = re.compile(r"^nodes/testing/|(^|/)tests/|\.(test|spec)\.\w+$")
TSC_OPTIONS = "--noEmit --strict --allowJs --checkJs --skipLibCheck --jsx preserve --target es2023 --module preserve"


def files_except(exempt: list[str]) -> list[str]:
    listed = subprocess.check_output(["git", "ls-files", "-zco", "--exclude-standard"], text=True).split("\0")
    return [path for path in listed if path not in exempt and Path(path).is_file()]


def is_python(path: str) -> bool:
    with open(path, "rb") as file:
        return path.endswith(".py") or re.match(rb"#!.*python", file.readline(100)) is not None


def passes(command: list[str], files: list[str]) -> bool:
    return not files or subprocess.call([*command, *files]) == 0


def lint_python() -> bool:
    exempt = tomllib.loads(Path("ruff.toml").read_text("utf-8"))["extend-exclude"]
    files = [path for path in files_except(exempt) if is_python(path)]
    source = [path for path in files if not TEST.search(path)]
    linted = passes([sys.executable, "-m", "ruff", "check", "--output-format=concise"], files)
    return passes([sys.executable, "-m", "mypy", "--scripts-are-modules"], source) and linted


def lint_js() -> bool:
    exempt = json.loads((JS / "exempt.json").read_text("utf-8"))
    files = [path for path in files_except(exempt) if re.search(r"\.[cm]?[jt]sx?$", path)]
    source = [path for path in files if not TEST.search(path)]
    print(f"files for eslint: {len(files)}, for tsc: {len(source)}, exempt: {len(exempt)}", flush=True)
    linted = passes([f"{JS}/node_modules/.bin/eslint", "--max-warnings=0", f"--config={JS}/eslint.config.mjs"], files)
    return (not source or types_pass(source, exempt)) and linted


def types_pass(source: list[str], exempt: list[str]) -> bool:
    """Runs tsc. It also reports on the exempt files that new ones import, so those messages are dropped."""
    command = [f"{JS}/node_modules/.bin/tsc", *TSC_OPTIONS.split(), *source]
    tsc = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
    messages = re.findall(r"^\S.*\n(?: .*\n)*", tsc.stdout, re.M)
    errors = [message for message in messages if message.partition("(")[0] not in exempt]
    print("".join(errors), end="")
    return not errors if messages else tsc.returncode == 0


if __name__ == "__main__":
    if sys.argv[1:] not in (["python"], ["js"]):
        sys.exit(__doc__)
    sys.exit(not (lint_python() if sys.argv[1] == "python" else lint_js()))
