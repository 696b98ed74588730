"""Each emergency, handled by the manual's lines on three packaged machines while a gateway keeps sending.

`make drills` runs all of them with the default settings. `make check` runs a selection with a quicker log archive.
"""

import json
import os
import re
import shutil
import subprocess
import time
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

import pytest
from certificates import SERVER, issue
from conftest import HEARTH
from drills import BATCH, Gateway, end_authority, table
from key_rotation import add_keys, copy_keys, retire_keys, take_new_authority
from machines import event, until
from services import Services, blocks, wait_for_voters

BACKUPS = "docs/how-to/back-up-and-restore.md"
UPGRADE = "docs/how-to/upgrade.md"
NODES = (1, 2, 3)
PHONE = "19900005555"
ALL = os.environ.get("HEARTH_DRILLS") == "all"
LOSS_MAX_S = 60 if ALL else 6
long = pytest.mark.skipif(not ALL, reason="`make drills` runs this")


@pytest.fixture(scope="module")
def report(request):
    rows = {}
    yield rows
    if rows:
        with request.config.pluginmanager.getplugin("capturemanager").global_and_fixture_disabled():
            print(f"\n{table(rows)}")


@contextmanager
def loaded_cluster(folder, disk_mib=None):
    with Services(folder, disk_mib=disk_mib) as site:
        site.found()
        site.join(2, 3)
        with Gateway(site) as gateway:
            gateway.goes_on()
            yield site, gateway


def wait_until_down(site, witness):
    site.sign_in(witness)
    until(lambda: re.search(r"(?m)^\d.* down ", site.at(witness).run("status").stdout))


def test_each_machine_replaced(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        for node in NODES if ALL else (1,):
            witness = node % 3 + 1
            site.replace(node)
            gateway.goes_on()
            wait_until_down(site, witness)
            site.join(node, through=witness)
        report["each machine replaced" if ALL else "first machine replaced"] = gateway.count()


@long
def test_each_data_disk_replaced(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        for node in NODES:
            site.kill(node)
            shutil.rmtree(site.dir(node))
            (site.dir(node) / "lost+found").mkdir(parents=True)
            gateway.goes_on()
            site.start(node)
            site.ready(node)
            wait_for_voters(site, 3)
        report["each data disk replaced"] = gateway.count()


def copy_off_site(site, node):
    return {name: (site.etc(node) / name).read_bytes() for name in ("node.toml", "backup.key")}


def restore(site, saved, heading):
    """On a new third machine, which has only what the manual says to keep."""
    for name, content in saved.items():
        (site.etc(3) / name).write_bytes(content)
        (site.etc(3) / name).chmod(0o600)
    site.follow(BACKUPS, heading, 3)
    site.sign_in_by_ca(3)


def test_two_lost(tmp_path, report):
    """Afterwards the last machine is lost too, and whole backups are restored."""
    with loaded_cluster(tmp_path) as (site, gateway):
        cli, config = site.at(3), site.etc(3) / "node.toml"
        cli.done("person", "set", "li.wang", "--phone", PHONE)
        before_backup = set(gateway.acknowledged)
        site.follow(BACKUPS, "Take a backup", 3)
        saved = copy_off_site(site, 3)

        recover = ("cluster", "recover", "--config", config, "--new-cluster-id", "other")
        assert "stop the node first" in cli.run(*recover).stderr
        site.kill(3)
        assert "still answers" in cli.run(*recover).stderr
        assert config.read_bytes() == saved["node.toml"]
        site.start(3)
        site.ready(3)
        site.sign_in(3)
        cli.done("cluster", "snapshot")

        # Without node 2, whatever is acknowledged is on node 3, which may not hear of the last commit.
        site.replace(2)
        gateway.goes_on()
        site.replace(1)
        before_loss = set(gateway.acknowledged)
        code, refusal = site.get(3, "/v1/events", event("unanswered"))
        assert code == 504 and re.search("no majority.*hearth cluster recover", refusal)
        site.stop(3)
        cli.done("keys", "rotate", "--only", "data-key", "--config", config)
        assert "may be missing" in site.follow(BACKUPS, "Recover from one node", 3)
        site.ready(3)
        site.join(1, 2, through=3)
        report["two lost"] = gateway.count()
        assert PHONE in cli.done("person", "reveal", "li.wang")
        site.kill(3)
        until(lambda: site.post(2, event("without-the-survivor")) == 200)

        keys = shutil.copy(site.etc(1) / "cluster.pem", tmp_path)
        site.replace(*NODES)
        restore(site, saved, "Restore a backup")
        assert before_backup <= gateway.stored_on(3).keys() < before_loss
        assert PHONE in cli.done("person", "reveal", "li.wang")
        site.replace(3)
        config.write_bytes(saved["node.toml"])
        cli.done("cluster", "restore", tmp_path / "backups/survivor", "--config", config, "--keys", keys,
                 "--new-cluster-id", "third")
        site.start(3)
        site.sign_in_by_ca(3)
        assert before_loss <= gateway.stored_on(3).keys()
        assert "TLS" in cli.run("status", "--addr", cli.cluster.grpc[0], login=tmp_path / "nobody.toml").stderr


def archive_reaches(site):
    listed = site.at(3).run("backup", "list", "--config", site.etc(3) / "node.toml", "--format", "json")
    return max((datetime.fromisoformat(row["reaches"]).timestamp() for row in json.loads(listed.stdout or "[]")),
               default=0)


def schedule_backups(site):
    enable, check = blocks(BACKUPS, "Schedule backups")
    for node in NODES:
        site.shell(node, enable if ALL else enable.replace("[backup]", r"[backup]\nlog_seconds = 1"))
        site.ready(node)
    until(lambda: archive_reaches(site))
    site.shell(3, check)
    return copy_off_site(site, 3)


def test_all_lost(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        saved = schedule_backups(site)
        # The backup alone must be too old, so that only the log archive can keep the promise.
        too_old = time.time() + LOSS_MAX_S
        until(lambda: max(gateway.acknowledged.values()) > too_old, within_s=LOSS_MAX_S + 60)
        lost = time.time()
        site.replace(*NODES)
        window = (lost - LOSS_MAX_S, time.time())
        restore(site, saved, "Restore the newest state")
        if ALL:
            site.join(1, 2, through=3)
        report["all lost"] = gateway.count(may_lose=window)


@long
def test_restore_to_a_moment(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        saved = schedule_backups(site)
        gateway.goes_on()
        moment = time.time()
        site.variables["MOMENT"] = datetime.fromtimestamp(moment, UTC).astimezone().isoformat()
        until(lambda: archive_reaches(site) > moment + 2)
        site.replace(*NODES)
        window = (moment, time.time())
        restore(site, saved, "Restore to a moment")
        site.join(1, 2, through=3)
        row = report["restore to a moment"] = gateway.count(may_lose=window)
        # One batch may have been committed before the moment and acknowledged after it.
        assert row["missing"] >= sum(window[0] < at <= window[1] for at in gateway.acknowledged.values()) - BATCH > 0


def test_disk_full(tmp_path, report):
    if subprocess.run(["unshare", "-rm", "mount", "-t", "tmpfs", "tmpfs", tmp_path], check=False).returncode:
        pytest.skip("no mount namespace here")
    with loaded_cluster(tmp_path, disk_mib=420) as (site, gateway):
        cli = site.at(1)

        def metrics(node):
            return dict(re.findall(r"^hearth_(\w+)\{.*\} (\d+)$", site.get(node, "/metrics")[1], re.MULTILINE))

        def leave(free_mib, states, writes):
            """Fills the disks, checks what every node says and does, and gives the first line of the status."""
            for node, mib in zip(NODES, free_mib, strict=True):
                site.leave_free(node, mib)

            def knows(node):
                status = site.status(node)
                return ([member["disk"] for member in status["members"]], status["writes"]) == (states.split(), writes)

            until(lambda: all(map(knows, NODES)))
            # A node may have measured its disk while the filler was still growing.
            until(lambda: all(0 < int(metrics(n)["disk_free_bytes"]) <= (free_mib[n - 1] + 5) << 20 for n in NODES))
            takes_all, takes_hazards = writes == "all", writes != "none"
            for node in NODES:
                name = "-".join(map(str, (node, *free_mib)))
                assert site.post(node, event(name)) == (200 if takes_all else 429)
                assert site.post(node, event(f"m{name}"), event(f"s{name}", "sos")) == (200 if takes_hazards else 429)
                assert site.get(node, "/readyz")[0] == (200 if takes_all else 503)
                assert site.get(node, "/readyz?for=hazards")[0] == (200 if takes_hazards else 503)
                gauges = metrics(node)
                assert (int(gauges["takes_writes"]), int(gauges["takes_hazards"])) == (takes_all, takes_hazards)
            status = cli.run("status")
            assert status.returncode == (0 if takes_all else 4)
            return status.stdout.splitlines()[0]

        first = leave((200, 300, 420), "reserve low ok", "all")
        assert "not all is well" in first and "node 2 is low on disk space" in first
        assert site.status(1)["leader_id"] != 1 and "warning" in site.get(2, "/readyz")[1]
        assert leave((200, 200, 420), "reserve reserve ok", "hazards").startswith("ONLY HAZARDS COME IN: disk full")
        leave((200, 200, 200), "reserve reserve reserve", "hazards")

        officer = cli.person("wang", "duty_officer")
        cases = json.loads(cli.done("alert", "list", "--format", "json", login=officer))
        assert len(cases) == 9
        cli.done("alert", "act", cases[0]["alert_id"], "ack", login=officer)
        cli.done("cluster", "backup", "--out", tmp_path / "backup", "--keys", site.etc(1) / "cluster.pem")

        assert leave((10, 10, 200), "full full reserve", "none").startswith("NO ALERT CAN COME IN: disk full")
        assert leave((420, 420, 420), "ok ok ok", "all").startswith("3 of 3 nodes are up")
        report["disk full"] = gateway.count()


def rotate_keys(site, gateway):
    line = add_keys(site)
    copy_keys(site)
    gateway.trust(site.root(1) / "ca.pem")
    take_new_authority(site, line)
    retire_keys(site)
    site.sign_in(1)


@long
def test_key_rotated(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        rotate_keys(site, gateway)
        gateway.goes_on()
        assert (site.etc(2) / "cluster.pem").read_text().count("BEGIN HEARTH DATA KEY") == 1
        for node in NODES:
            site.kill(node)
            site.start(node)
            site.ready(node)
        report["key rotated"] = gateway.count()


@long
def test_the_authority_ended(tmp_path, report):
    with loaded_cluster(tmp_path) as (site, gateway):
        end_authority([site.etc(node) / "cluster.pem" for node in NODES] + [site.at(1).owner])
        until(lambda: "certificate has expired" in gateway.last_error)
        rotate_keys(site, gateway)
        report["CA certificate ended"] = gateway.count()


@long
def test_the_sites_certificate_ended(tmp_path, report):
    page = "docs/how-to/rotate-keys.md"
    authority = issue(tmp_path / "bureau", "bureau")

    def renew(node, seconds):
        issue(site.etc(node) / "site", "localhost", authority, SERVER, days=seconds / 86_400)

    with loaded_cluster(tmp_path) as (site, gateway):
        for node in NODES:
            renew(node, seconds=3600)
            (section,) = blocks(page, "Use the site's certificate", "toml")
            with (site.etc(node) / "node.toml").open("a") as config:
                config.write(site.localise(f"\n{section}", node))
            site.shell(node, "sudo systemctl restart hearth\n")
            site.ready(node)
        gateway.trust(tmp_path / "bureau.crt", "localhost")
        gateway.goes_on()
        for node in NODES:
            renew(node, seconds=5)
        until(lambda: "certificate has expired" in gateway.last_error)
        assert site.post(1, event("by-the-clusters-certificate")) == 200
        for node in NODES:
            renew(node, seconds=3600)
        report["site certificate ended"] = gateway.count()


@long
def test_upgrade_and_back(tmp_path, report):
    older = Path(os.environ.get("HEARTH_OLDER", ""))
    if not older.is_file():
        pytest.skip("no released program to upgrade from: `make older` builds one")
    wait, finish = blocks(UPGRADE, "Upgrade a cluster")[1:]
    with Services(tmp_path) as site:
        for node in NODES:
            site.install(node, older)
        site.found()
        site.join(2, 3)
        (site.root(1) / "ca.pem").write_text(site.at(1).authority)
        with Gateway(site) as gateway:
            for program in (HEARTH, older, HEARTH):
                for node in NODES:
                    gateway.goes_on()
                    site.install(node, program)
                    site.shell(node, "sudo systemctl restart hearth\n")
                    site.shell(1, wait.replace("10.0.0.1", f"10.0.0.{node}"))
            until(lambda: site.at(1).run(*finish.split()[1:]).returncode == 0)
            report["upgrade and back"] = gateway.count()
