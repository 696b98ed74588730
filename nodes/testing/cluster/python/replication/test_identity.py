"""A cluster is founded once, and positions from before a restore are refused."""

import json
import os
import re
import shutil
import ssl
import subprocess
import urllib.error
import urllib.request

import adbc_driver_flightsql.dbapi as flightsql
import pytest
from conftest import HEARTH, REPOSITORY
from machines import Machines, event, until
from secure_cluster import TLS_ROOTS, token_of

RELEASED = REPOSITORY / ".native/older/5e8836c/hearth"


def lose_disk(site, node):
    if node in site.running:
        site.kill(node)
    for path in site.dir(node).iterdir():
        if path.name != "node.toml":
            shutil.rmtree(path) if path.is_dir() else path.unlink()


def rebuild(site, node, voters):
    site.start(node, "serve", "--config", "node.toml", "--rebuild")

    def has_voters():
        members = site.status(node).get("members", [])
        return [each["id"] for each in members] == voters and all(each["role"] != "learner" for each in members)

    until(has_voters)
    assert not (site.dir(node) / "first-password").exists()


def events_at(site, node, index, history=0):
    options = {
        TLS_ROOTS: site.at(node).authority,
        "adbc.flight.sql.authorization_header": f"Bearer {token_of(site.at(node).owner)}",
        "adbc.flight.sql.rpc.call_header.hearth-min-log-index": str(index),
        "adbc.flight.sql.rpc.call_header.hearth-history": str(history),
    }
    with (flightsql.connect(f"grpc+tls://127.0.0.1:{site.port(node) + 1}", db_kwargs=options, autocommit=True) as link,
          link.cursor() as cursor):
        cursor.execute("SELECT event_id FROM sensor_event ORDER BY 1")
        return [name for name, in cursor.fetchall()]


def send(site, node, name, kind="motion"):
    code, answer = site.get(node, "/v1/events", event(name, kind))
    assert code == 200, answer
    return json.loads(answer)["log_index"]


def test_a_second_cluster_with_the_same_name_and_keys_is_refused(tmp_path):
    with Machines(tmp_path) as site:
        site.found()
        site.join(2, 3)
        site.sign_in(2)
        identity = site.status(2)["identity"]
        send(site, 2, "before")
        lose_disk(site, 1)
        (site.dir(1) / "founding").touch()
        site.start(1)
        until(lambda: site.status(2)["foreign_node_ids"] == [1])
        send(site, 2, "during")
        until(lambda: "another cluster" in site.at(1).get("/readyz")[1])
        verdict = site.at(2).done("status", "--addr", site.at(2).cluster.grpc[0]).splitlines()[0]
        assert "not all is well" in verdict and "DIFFERENT CLUSTERS" in verdict

        lose_disk(site, 1)
        rebuild(site, 1, [2, 3, 4])
        # The second time, no peer has node 3 in its configuration or among its members.
        for new in (5, 6):
            lose_disk(site, 3)
            rebuild(site, 3, [2, 4, new])
        index = send(site, 1, "last")
        for node in (1, 2, 3):
            assert events_at(site, node, index) == ["before", "during", "last"]
            assert site.status(node)["identity"] == identity != ""


@pytest.mark.skipif(not RELEASED.exists(), reason="`make upgrade` builds the released program")
def test_an_upgraded_cluster_gets_an_identity_and_its_founder_recovers(tmp_path, monkeypatch):
    with Machines(tmp_path) as site:
        with monkeypatch.context() as released:
            released.setattr("machines.HEARTH", RELEASED)
            site.found()
            site.join(2, 3)
        site.kill(3)
        site.start(3)
        until(lambda: "stop all nodes" in site.at(3).get("/readyz")[1])
        site.kill(1, 2, 3)
        for node in (1, 2, 3):
            site.start(node)
        for node in (1, 2, 3):
            site.ready(node)
        identity = until(lambda: site.status(2)["identity"])
        index = send(site, 2, "kept")

        # The founder is back before any peer, with the `bootstrap = true` that the released program wrote.
        site.kill(2, 3)
        lose_disk(site, 1)
        site.start(1, "serve", "--config", "node.toml", "--rebuild")
        assert until(lambda: site.post(1, event("refused"))) == 503
        site.start(2)
        site.start(3)
        until(lambda: site.status(1).get("identity") == identity)
        assert events_at(site, 1, index) == ["kept"]


def test_positions_from_a_lost_history_are_refused(tmp_path):
    with Machines(tmp_path) as site:
        site.found()
        cli, keys = site.at(1), site.keys(1)
        kept = send(site, 1, "kept")
        cli.done("cluster", "backup", "--out", tmp_path / "backup", "--keys", keys)
        lost = max(send(site, 1, f"lost-{number}") for number in range(100))
        lose_disk(site, 1)
        cli.done("cluster", "restore", tmp_path / "backup", "--config", site.dir(1) / "node.toml",
                 "--new-cluster-id", "second")
        site.start(1)
        site.ready(1)
        alarm = send(site, 1, "new", "sos")
        for command in ("alert watch --from-log-index", "score fall_risk r1 --min-log-index"):
            ended = cli.run(*command.split(), lost)
            assert ended.returncode == 3 and "another history" in ended.stderr, ended
        assert events_at(site, 1, alarm, site.status(1)["history"]) == events_at(site, 1, kept) == ["kept", "new"]

        assert alarm < lost < max(send(site, 1, f"later-{number}") for number in range(lost))
        with pytest.raises(flightsql.Error, match="another history"):
            events_at(site, 1, lost)
        assert "another history" in site.get(1, f"/v1/scores/watch?from_log_index={lost}&from_seq=1")[1]
        headers = {"Authorization": f"Bearer {token_of(cli.owner)}", "Last-Event-ID": str(lost)}
        browser = urllib.request.Request(f"https://{cli.cluster.http[0]}/v1/scores/watch", headers=headers)
        with pytest.raises(urllib.error.HTTPError, match="409"):
            urllib.request.urlopen(browser, timeout=20, context=ssl.create_default_context(cadata=cli.authority))
        with subprocess.Popen([HEARTH, "alert", "watch", "--from-log-index", str(lost)], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, env={**os.environ, "HEARTH_LOGIN": cli.owner}) as watch:
            try:
                assert b"was restored" in watch.stdout.readline()
                assert b"d-new" in watch.stdout.readline()
            finally:
                watch.kill()


def test_a_new_cluster_keeps_its_keys_from_the_data_and_its_first_password_from_any_work(tmp_path):
    with Machines(tmp_path) as site:
        earlier = tmp_path / "n1.keys/cluster.pem"
        earlier.parent.mkdir()
        earlier.write_text("the keys of old backups")
        site.start(1, "new", "127.0.0.1", "--dir", site.dir(1), "--port", site.port(1))
        line = until(lambda: re.search(r"hearth login (\S+)", (tmp_path / "n1.log").read_text()))[1]
        assert site.keys(1) == tmp_path / "n1.keys-2/cluster.pem" and not list(site.dir(1).rglob("*.pem"))
        assert earlier.read_text() == "the keys of old backups"
        cli, first = site.at(1), ("--password-file", site.keys(1).with_name("first-password"))
        assert "only allows choosing another" in cli.run("login", line, "--name", "owner", *first).stderr
        assert "first set one of your own" in cli.run("account", "list").stderr
        assert "must differ" in cli.run("account", "password", *first).stderr
