"""Folders of backups and data must be local. test_drills.py runs the procedures of recovery."""

import re

import pytest
from conftest import REPOSITORY, hearth


@pytest.mark.parametrize("command", [
    "cluster backup --out", "cluster verify", "simulate --people 50 --days 1 --out", "audit export --out",
    "report render events-daily --out", "dev --dir", "new 127.0.0.1 --dir",
])
def test_a_url_is_not_made_a_folder(tmp_path, command):
    ran = hearth(*command.split(), "s3://bureau/nightly", cwd=tmp_path, address="127.0.0.1:1")
    assert ran.returncode == 2 and "s3://bureau/nightly is a URL" in ran.stderr
    assert not list(tmp_path.iterdir())


def test_a_url_is_no_data_folder(tmp_path):
    example = (REPOSITORY / "deploy/config/node.toml").read_text("utf-8")
    (tmp_path / "node.toml").write_text(re.sub(r"(?m)^dir = .*", 'dir = "oss://bureau/node"', example, count=1))
    ran = hearth("cluster", "verify", "--config", "node.toml", cwd=tmp_path)
    assert ran.returncode == 2 and "node.dir: oss://bureau/node is a URL" in ran.stderr
