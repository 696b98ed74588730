"""Lints the Python or JavaScript files of the checkout in the current folder, and checks the types of non-test files.

Usage: lint.py python|js. Exempt Python files are listed in ruff.toml.
"""

import re
import subprocess
import sys
import tomllib
from pathlib import Path

JS = Path(__file__).resolve().parent / "js"
CONSOLE = "nodes/console"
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
    files = [path for path in files_except([]) if re.search(r"\.[cm]?[jt]sx?$", path)]
    source = [path for path in files if not TEST.search(path)]
    print(f"files for eslint: {len(files)}, for tsc: {len(source)}", flush=True)
    tsc = f"{JS}/node_modules/.bin/tsc"
    linted = passes([f"{JS}/node_modules/.bin/eslint", "--max-warnings=0", f"--config={JS}/eslint.config.mjs"], files)
    # The console has its own tsconfig.json.
    loose = [path for path in source if not path.startswith(f"{CONSOLE}/")]
    typed = passes([tsc, "--project"], [CONSOLE] if loose != source else [])
    return passes([tsc, *TSC_OPTIONS.split()], loose) and typed and linted


if __name__ == "__main__":
    if sys.argv[1:] not in (["python"], ["js"]):
        sys.exit(__doc__)
    sys.exit(not (lint_python() if sys.argv[1] == "python" else lint_js()))
