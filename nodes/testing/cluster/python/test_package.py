"""The Debian package and `cargo install`: the main job, with nothing set and far from the checkout."""

import json
import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest
from conftest import HEARTH, REPOSITORY, Dev
from test_http import call

PACKAGE = REPOSITORY / "deploy/debian"


@pytest.fixture(scope="module")
def unpacked(tmp_path_factory):
    if not shutil.which("dpkg-deb"):
        pytest.skip("no dpkg-deb here: Debian packages are made on Debian")
    folder = tmp_path_factory.mktemp("package")
    package = os.environ.get("HEARTH_PACKAGE") or subprocess.check_output(
        [PACKAGE / "build", "--draft", "--program", HEARTH, "--out", folder], text=True).strip()
    subprocess.run(["dpkg-deb", "--extract", package, folder / "root"], check=True)
    subprocess.run(["dpkg-deb", "--control", package, folder / "control"], check=True)
    return folder


@pytest.fixture(params=["package", "git"])
def program(request):
    if request.param == "package":
        return request.getfixturevalue("unpacked") / "root/usr/bin/hearth"
    if "HEARTH_INSTALLED" not in os.environ:
        pytest.skip("an install from git compiles the program again: `make test-install` runs this")
    return Path(os.environ["HEARTH_INSTALLED"])


def test_the_version_names_the_commit(program):
    if not (REPOSITORY / ".git").exists():
        pytest.skip("these sources are not a git checkout")
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=REPOSITORY, text=True)
    version = subprocess.check_output([program, "--version"], env={}, text=True)
    assert re.fullmatch(rf"hearth \d+\.\d+\.\d+ \({commit[:7]}\)\n", version)


def test_the_installed_program_does_the_main_job(program, tmp_path):
    libraries = subprocess.check_output(["ldd", program], env={}, text=True)
    assert "libduckdb" in libraries and f"{REPOSITORY}/" not in libraries and "/git/checkouts/" not in libraries
    dev = Dev("nodes", nodes=1, program=program, env={}, cwd=tmp_path)
    try:
        cluster = dev.ready()
        address = cluster.grpc[0]
        script = re.search(r'src="(/cockpit/.*?)"', call(cluster.http[0], "/")[2].decode())[1]
        assert call(cluster.http[0], script)[0] == 200, "the console is in the program"

        def run(*words):
            done = subprocess.run([program, *words], env={"HEARTH_ADDR": address}, cwd=tmp_path,
                                  stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            assert done.returncode == 0, done.stderr
            return done.stdout

        run("simulate", "--people", "50", "--days", "1", "--out", "district")
        run("load", "district")
        assert json.loads(run("sql", "SELECT count(*) AS n FROM sensor_event", "--format", "json"))[0]["n"] > 0
        rows = run("sql", "SELECT resident_key FROM resident ORDER BY birth_ym LIMIT 1", "--format", "json")
        resident = json.loads(rows)[0]["resident_key"]
        assert 0 < json.loads(run("score", "fall_risk", resident, "--format", "json"))["score"] < 1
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
