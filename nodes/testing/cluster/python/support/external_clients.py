"""Runs a script of `clients/` in the Python environment of third-party clients."""

import json
import subprocess
from pathlib import Path

import pytest
from conftest import REPOSITORY

CLIENTS = Path(__file__).parent / "clients"
PYTHON = REPOSITORY / ".native/venv-clients/bin/python"
WITHIN_S = 120


def ask(program, address, rows, resident, **more):
    if not PYTHON.exists():
        pytest.skip(f"{PYTHON} is not there: run `make venv-all`")
    asked = json.dumps({"rows": rows.astype(float).tolist(), "resident": resident, **more})
    ran = subprocess.run([PYTHON, "-W", "ignore", CLIENTS / program, address], input=asked, capture_output=True,
                         text=True, timeout=WITHIN_S, check=False)
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout.splitlines()[-1])
