"""Programs from conda-forge, which are fetched when a test first needs them."""

import functools
import subprocess

import pytest
from conftest import REPOSITORY


@functools.cache
def fetched(program, package):
    found = subprocess.run([REPOSITORY / "deploy/peers/fetch-conda", program, package], capture_output=True, text=True,
                           check=False)
    if found.returncode == 3:
        pytest.skip(found.stderr.strip())
    assert found.returncode == 0, found.stderr
    return found.stdout.strip()
