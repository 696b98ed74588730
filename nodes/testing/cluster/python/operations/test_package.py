"""The Debian package, the archive, the wheel and `cargo install`, with nothing set and far from the checkout."""

import gzip
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import HEARTH, REPOSITORY, Dev, free_base_port, hearth
from machines import event, until
from plain_http import call
from services import Services, blocks

PAGE = "docs/how-to/deploy-a-cluster.md"


def new_root(folder):
    """An empty machine whose user hearth is whoever runs the tests."""
    for name in ("etc", "var/lib/dpkg"):
        (folder / name).mkdir(parents=True)
    (folder / "etc/passwd").write_text(f"hearth:x:{os.getuid()}:{os.getgid()}::/var/lib/hearth:/usr/sbin/nologin\n")
    return folder


def dpkg(root, *words):
    """The maintainer scripts stay within the root by DPKG_ROOT."""
    subprocess.run(["dpkg", f"--root={root}", f"--log={root}/dpkg.log", "--force-script-chrootless", "--force-not-root",
                    "--force-depends", "--force-bad-path", "--force-unsafe-io", *words], check=True,
                   stdin=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def packages(tmp_path_factory):
    if not shutil.which("dpkg-deb"):
        pytest.skip("no dpkg-deb here: Debian packages are made on Debian")
    if "HEARTH_PACKAGES" in os.environ:
        return Path(os.environ["HEARTH_PACKAGES"])
    folder = tmp_path_factory.mktemp("packages")
    subprocess.run([REPOSITORY / "deploy/debian/build", "--draft", "--archive", "--wheel", "--program", HEARTH,
                    "--out", folder], check=True)
    return folder


@pytest.fixture(scope="module")
def installed(tmp_path_factory, packages):
    root = new_root(tmp_path_factory.mktemp("root"))
    dpkg(root, "--install", *packages.glob("*.deb"))
    return root


@pytest.fixture(params=["package", "git"])
def program(request):
    if request.param == "package":
        return request.getfixturevalue("installed") / "usr/bin/hearth"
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


def test_only_its_own_folder_is_searched_for_libraries(installed):
    said = subprocess.run(["readelf", "--dynamic", installed / "usr/lib/hearth/bin/hearth"],
                          capture_output=True, text=True, check=True).stdout
    assert [line.split()[-1] for line in said.splitlines() if "PATH)" in line] == ["[$ORIGIN/../lib]"]


def test_from_the_package_to_three_nodes_by_the_manual(installed, tmp_path):
    assert not list((installed / "etc/hearth").iterdir()), "no configuration without TLS waits to be started"
    with Services(tmp_path, installed / "usr") as site:
        site.found()
        site.join(2, 3)
        assert site.at(2).get("/v1/events", posted=event("stranger"))[0] == 401
        assert site.post(2, event("first")) == 200
        assert "validated" in site.shell(1, blocks(PAGE, "Create the cluster")[2])
        for node in (1, 2, 3):
            assert {"cluster.pem", "node.toml"} <= {file.name for file in site.etc(node).iterdir()}
            assert not [*site.dir(node).glob("*.pem"), *site.dir(node).glob("node.toml")]
            assert (site.dir(node) / "hearth.duckdb").stat().st_mode & 0o077 == 0
        site.follow(PAGE, "Allow other folders", 3)
        site.follow(PAGE, "Change the configuration", 3)
        site.ready(3)
        assert site.at(3).sql("SELECT event_id FROM sensor_event") == [{"event_id": "first"}]
        site.follow(PAGE, "Change the membership", 1)
        until(lambda: [member["id"] for member in site.status(1)["members"]] == [1, 2])


def test_systemd_accepts_the_unit_and_finds_it_hardened(installed, tmp_path):
    if not shutil.which("systemd-analyze"):
        pytest.skip("no systemd-analyze here")
    site = Services(tmp_path, installed / "usr")
    site.follow(PAGE, "Allow other folders", 1)
    unit = site.root(1) / "etc/systemd/system/hearth.service"
    unit.write_text(site.unit.read_text().replace("=/usr/bin/", f"={installed}/usr/bin/"))
    for words in (["verify", "--man=no"], ["security", "--offline=true", "--threshold=20"]):
        ran = subprocess.run(["systemd-analyze", *words, unit], capture_output=True, text=True, check=False)
        assert ran.returncode == 0 and "hearth" not in ran.stderr, ran.stdout + ran.stderr


def test_completion_and_man_pages_are_installed(installed):
    share = installed / "usr/share"
    script = f"""source {share}/bash-completion/completions/hearth
        COMP_WORDS=(hearth cluster reco) COMP_CWORD=2; _hearth hearth reco cluster; echo ${{COMPREPLY[*]}}"""
    assert subprocess.check_output(["bash", "-c", script], text=True) == "recover\n"
    assert (share / "zsh/vendor-completions/_hearth").read_text().startswith("#compdef hearth")
    assert b"rebuild" in gzip.decompress((share / "man/man1/hearth-serve.1.gz").read_bytes())


def test_an_upgrade_keeps_the_released_configuration_and_a_purge_the_keys(packages, tmp_path):
    """The released package had node.toml as a conffile."""
    tree, root = tmp_path / "released", new_root(tmp_path / "root")
    control = "Package: hearth\nVersion: 0.1.0\nArchitecture: all\nMaintainer: hearth\nDescription: released\n"
    for name, text in {"DEBIAN/control": control, "DEBIAN/conffiles": "/etc/hearth/node.toml\n",
                       "etc/hearth/node.toml": "as shipped"}.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)
    subprocess.run(["dpkg-deb", "--build", tree], check=True)
    dpkg(root, "--install", tmp_path / "released.deb")
    (root / "etc/hearth/cluster.pem").write_text("keys")
    dpkg(root, "--install", *packages.glob("*.deb"))
    assert (root / "etc/hearth/node.toml").read_text() == "as shipped" and (root / "usr/bin/hearth").exists()
    dpkg(root, "--purge", "hearth")
    assert [file.name for file in (root / "etc/hearth").iterdir()] == ["cluster.pem"]
    assert not (root / "var/lib/hearth").exists()


def test_the_archive_installs_the_same_files_unless_it_is_damaged(packages, installed, tmp_path):
    def install(root):
        return subprocess.run([folder / "install"], env={"DESTDIR": str(root), "PATH": os.environ["PATH"]},
                              capture_output=True, text=True, check=False)

    def files(root):
        return {file.relative_to(root): file.stat().st_size for file in (root / "usr").rglob("*") if file.is_file()}

    subprocess.run(["tar", "-xf", *packages.glob("*.tar*"), "-C", tmp_path], check=True)
    (folder,) = tmp_path.iterdir()
    root = new_root(tmp_path / "root")
    assert "upgrade with apt" in install(installed).stderr
    assert "installed hearth" in install(root).stdout
    assert files(root) == files(installed) and (root / "var/lib/hearth").is_dir()
    subprocess.run([root / "usr/bin/hearth", "--version"], env={}, check=True)
    (folder / "usr/lib/hearth/lib/libduckdb.so").write_text("cut short")
    assert "damaged" in install(root).stderr and files(root) == files(installed)


def test_the_wheel_runs_the_demo_on_one_screen_without_a_compiler(packages, tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "venv"], check=True)
    subprocess.run([sys.executable, "-m", "pip", "--python", tmp_path / "venv/bin/python", "install", "--quiet",
                    "--no-deps", "--no-index", *packages.glob("*.whl")], check=True)
    assert (tmp_path / "venv/share/hearth/deploy/examples/mapping.toml").exists()
    (info,) = tmp_path.glob("venv/lib/*/site-packages/hearth_cluster-*.dist-info")
    assert info.stem == f"hearth_cluster-{hearth('--version').stdout.split()[1]}"
    assert "Apache License" in (info / "LICENSE").read_text()
    notices = (info / "NOTICES").read_text("utf-8")
    assert [it for it in ("UMAFall", "librdkafka", "openssl/LICENSE", "arrow (NOTICE", "imbl (LICENCE", "DuckDB Foundation",
                          "third_party/re2/LICENSE", "icu/LICENSE", "ThirdPartyNotices") if it not in notices] == []
    words = [tmp_path / "venv/bin/hearth", "demo", "--once", "--base-port", str(free_base_port(3))]
    printed = subprocess.check_output(words, env={"HEARTH_KEEP_PRIORITY": "true"}, cwd=tmp_path, text=True)
    lines = printed.splitlines()
    assert printed.replace("°", "").isascii() and len(lines) <= 24 and max(map(len, lines)) <= 80, printed
    assert [line.split()[0] for line in lines[3:8]] == [
        "fall_risk", "home_hazard", "subsidy_approval", "activity", "satisfaction"]
    assert "幢" in (tmp_path / ".data/demo/portrait.html").read_text("utf-8")


def test_the_demo_deletes_no_folder_but_its_own(tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    (tmp_path / "cluster/node1").mkdir(parents=True)
    assert "name another --dir" in hearth("demo", "--once", "--dir", tmp_path).stderr
    assert (tmp_path / "notes.txt").exists()


def test_no_package_is_made_of_files_that_need_a_newer_glibc(packages, tmp_path):
    words = [REPOSITORY / "deploy/debian/build", "--draft", "--glibc", "2.27", "--program", HEARTH, "--out", tmp_path]
    needed = re.search(r"need glibc 2\.(\d+)", subprocess.run(words, capture_output=True, text=True).stderr)
    assert int(needed[1]) >= 28 and not list(tmp_path.iterdir())
