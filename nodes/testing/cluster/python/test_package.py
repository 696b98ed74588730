"""The Debian package: the main job by the program in it, with nothing set and far from the checkout."""

import json
import shutil
import subprocess
import tomllib

import pytest
from conftest import HEARTH, REPOSITORY, Dev

PACKAGE = REPOSITORY / "deploy/debian"


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory):
    if not shutil.which("dpkg-deb"):
        pytest.skip("no dpkg-deb here: Debian packages are made on Debian")
    folder = tmp_path_factory.mktemp("package")
    made = subprocess.run([PACKAGE / "build", "--draft", "--program", HEARTH, "--out", folder],
                          capture_output=True, text=True, check=False)
    assert made.returncode == 0, made.stderr
    package = made.stdout.strip()
    subprocess.run(["dpkg-deb", "--extract", package, folder / "root"], check=True)
    subprocess.run(["dpkg-deb", "--control", package, folder / "control"], check=True)
    return folder


def test_the_installed_program_does_the_main_job(unpacked, tmp_path):
    program = unpacked / "root/usr/bin/hearth"
    dev = Dev("nodes", nodes=1, program=program, env={}, cwd=tmp_path)
    try:
        address = dev.ready().grpc[0]

        def run(*words):
            done = subprocess.run([program, *words], env={"HEARTH_ADDR": address}, cwd=tmp_path,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stderr
            return done.stdout

        run("simulate", "--people", "50", "--days", "1", "--out", "district")
        run("load", "district")
        rows = run("sql", "SELECT resident_key FROM resident ORDER BY birth_ym LIMIT 1", "--format", "json")
        resident = json.loads(rows)[0]["resident_key"]
        assert "fall_risk" in run("score", "fall_risk", resident)
    finally:
        dev.stop()


def test_only_its_own_folder_is_searched_for_libraries(unpacked):
    said = subprocess.run(["readelf", "--dynamic", unpacked / "root/usr/lib/hearth/bin/hearth"],
                          capture_output=True, text=True, check=True).stdout
    assert [line.split()[-1] for line in said.splitlines() if "PATH)" in line] == ["[$ORIGIN/../lib]"]


def test_a_fresh_install_is_one_node_on_loopback(unpacked):
    settings = tomllib.loads((unpacked / "root/etc/hearth/node.toml").read_text(encoding="utf-8"))
    assert len(settings["cluster"]["members"]) == 1 and "insecure" not in settings["node"]
    assert all(address.startswith("127.0.0.1:") for address in settings["listen"].values())
    assert settings["node"]["dir"] == "/var/lib/hearth"
    # What is named here survives an upgrade as its operator left it.
    assert (unpacked / "control/conffiles").read_text().split() == ["/etc/hearth/node.toml"]
