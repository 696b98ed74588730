"""Rotates keys by docs/how-to/rotate-keys.md under load, and shows a site's certificate to clients."""

import http.client
import json
import shutil
import socket
import ssl
import subprocess

import pytest
from certificates import CLIENT, SERVER, authority_of, issue
from conftest import HEARTH, REPOSITORY
from cryptography import x509
from drills import Gateway
from key_rotation import PAGE, add_keys, copy_keys, retire_keys, take_new_authority
from machines import until
from services import Services, blocks

PHONE = "19900000417"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with Services(tmp_path_factory.mktemp("keys")) as site:
        site.found()
        site.join(2, 3)
        yield site


def keys(site, *words, node=1):
    return site.at(node).run("keys", *words, "--config", site.etc(node) / "node.toml")


def as_node(site, stem):
    """An HTTP connection to node 1 that shows a certificate, whatever the node shows."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(stem.with_suffix(".crt"), stem.with_suffix(".key"))
    return http.client.HTTPSConnection("127.0.0.1", site.port(1) + 3, context=context, timeout=10)


def status_over(connection):
    try:
        connection.request("GET", "/v1/status")
        answer = connection.getresponse()
        answer.read()
    except (OSError, http.client.HTTPException):
        return "closed"
    return answer.status


def test_clients_get_the_certificate_of_the_site_and_nodes_keep_their_own(site):
    folder, cli = site.folder, site.at(1)
    root = issue(folder / "root", "Bureau Root")
    issuing = issue(folder / "issuing", "Bureau Servers", root)

    def renew(days=90):
        certificate, _ = issue(folder / "leaf", "localhost", issuing, SERVER, days)
        shutil.copyfile(folder / "leaf.key", folder / "site.key")
        (folder / "site.crt").write_text((folder / "leaf.crt").read_text() + (folder / "issuing.crt").read_text())
        return certificate

    def shown(port):
        context = ssl.create_default_context(cafile=folder / "root.crt")
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port)), server_hostname="localhost") as tls:
            return x509.load_der_x509_certificate(tls.getpeercert(binary_form=True))

    first, config = renew(), site.etc(1) / "node.toml"
    section = f'\n[security.site]\ncert_file = "{folder}/site.crt"\nkey_file = "{folder}/site.key"\n'
    config.write_text(config.read_text() + section + f'ca_file = "{folder}/root.crt"\n')
    assert "no mistake" in cli.done("config", "check", "--config", config)
    site.shell(1, "systemctl restart hearth\n")
    site.ready(1)
    ports = [site.port(1) + offset for offset in (0, 1, 3)]
    assert [shown(port) for port in ports] == [first] * 3

    login = folder / "by-site.toml"
    cli.done("login", f"localhost:{site.port(1)}", "--ca", folder / "root.crt", "--name", "owner",
             "--password-file", folder / "password", login=login)
    assert "42" in cli.done("sql", "SELECT 42", "--ca", folder / "root.crt", login=login)
    # The sign-in line, and another node, call the same name and get the cluster's certificate.
    cli.done("login", f"{site.line}@localhost:{site.port(1)}", "--name", "owner",
             "--password-file", folder / "password", login=folder / "by-line.toml")
    assert {row["node"] for row in json.loads(keys(site, "list", "--format", "json", node=2).stdout)} == {1, 2, 3}
    issue(folder / "impostor", "node-2.hearth.hearth", root, CLIENT)
    assert status_over(as_node(site, folder / "impostor")) == 401

    renew(days=-1)
    until(lambda: "expired" in (folder / "n1.log").read_text())
    assert shown(ports[0]) == first
    assert "expired" in cli.run("config", "check", "--config", config).stdout
    second = renew()
    until(lambda: [shown(port) for port in ports] == [second] * 3)


def test_after_a_theft_the_stolen_keys_open_no_connection_and_no_new_data(site):
    folder, cli = site.folder, site.at(1)
    remove, review = blocks(PAGE, "After a machine is stolen")
    cli.done("person", "set", "li.wang", "--phone", PHONE)
    cli.done("model", "push", REPOSITORY / "models/zoo/fall_risk")
    stolen = shutil.copyfile(site.etc(3) / "cluster.pem", folder / "stolen.pem")
    issue(folder / "thief", "node-2.hearth.hearth", authority_of(stolen), CLIENT)
    site.kill(3)
    with Gateway(site) as gateway:
        gateway.goes_on()
        site.shell(1, remove)
        assert keys(site, "backup-key", "--out", folder / "old.key").returncode == 0
        line = add_keys(site)
        assert "backups of data key 2" in keys(site, "retire", "--backup-key", folder / "old.key").stderr
        assert "node 2 does not use the newest keys" in keys(site, "retire", "--wait", 0).stderr
        until(lambda: "data key 2" in keys(site, "list").stdout)
        assert "rotate on one machine only" in keys(site, "rotate", node=2).stderr

        # A package that is still being received cannot be rewritten.
        package = until(lambda: next((site.dir(2) / "raft/blobs").glob("?" * 64), None))
        unfinished = shutil.copyfile(package, package.with_suffix(".part"))
        copy_keys(site)
        until(lambda: "node 2 still needs data key 1" in keys(site, "retire", "--wait", 0).stderr)
        assert cli.run("config", "check", "--config", site.etc(2) / "node.toml").returncode == 0
        unfinished.unlink()

        assert site.get(1, "/v1/status")[0] == 200, "clients that trust the old authority go on"
        thief = as_node(site, folder / "thief")
        assert status_over(thief) == 200
        invitation = cli.done("account", "invite").split("hearth1")[1].split("@")[0]
        take_new_authority(site, line)
        assert cli.authority == (site.root(1) / "ca.pem").read_text(), "the stolen one is not trusted"
        gateway.goes_on()
        assert "backup key that you saved" in retire_keys(site)
        until(lambda: status_over(thief) == "closed")
        assert status_over(as_node(site, folder / "thief")) == "closed"
        until(lambda: [(row["node"], row["state"]) for row in json.loads(keys(site, "list", "--format", "json").stdout)]
              == [(1, "current")] * 2 + [(2, "current")] * 2)
        joined = cli.run("join", f"hearth1{invitation}@127.0.0.1:{site.port(1)}", "127.0.0.1", "--port", site.port(3),
                         "--dir", folder / "unwanted", "--no-start")
        assert joined.returncode == 3, joined.stderr
        site.shell(1, review)
        figures = gateway.count()
    print(figures)
    assert figures["missing"] == 0

    site.stop(2)
    config = site.etc(2) / "node.toml"
    cli.done("cluster", "verify", "--config", config)
    backup_key, with_other_keys = site.root(1) / "backup.key", folder / "other.toml"
    assert backup_key.stat().st_mode & 0o777 == 0o600
    for file, refusal in ((stolen, "sealed with key 2"), (backup_key, "it is a backup key")):
        with_other_keys.write_text(config.read_text().replace(str(site.etc(2) / "cluster.pem"), str(file)))
        assert refusal in cli.run("config", "check", "--config", with_other_keys).stdout
        started = cli.run("serve", "--config", with_other_keys)
        assert started.returncode != 0 and refusal in started.stderr.splitlines()[-1], started.stderr
    site.start(2)
    site.ready(2)
    assert PHONE in cli.done("person", "reveal", "li.wang", "--addr", f"127.0.0.1:{site.port(2)}")

    cli.done("cluster", "backup", "--out", folder / "after", "--keys", backup_key)
    cli.done("cluster", "verify", folder / "after", "--keys", site.etc(1) / "cluster.pem")
    assert cli.run("cluster", "verify", folder / "after", "--keys", stolen).returncode == 3


def test_config_check_lists_every_mistake_beside_a_running_node(site):
    cli, good, draft = site.at(2), (site.etc(2) / "node.toml").read_text(), site.folder / "draft.toml"

    def check(text):
        draft.write_text(text)
        return cli.run("config", "check", "--config", draft)

    assert check(good).returncode == 0
    typo = check(good.replace("heartbeat_ms", "hartbeat_ms"))
    line = 1 + good[:good.index("heartbeat_ms")].count("\n")
    assert typo.returncode == 2 and f"did you mean `heartbeat_ms`? (line {line})" in typo.stderr
    wrong = check(
        good.replace('cluster_id = "hearth"', 'cluster_id = "other"')
        .replace("heartbeat_ms = 100", "heartbeat_ms = 900")
        .replace(f'http = "127.0.0.1:{site.port(2) + 3}"', f'http = "127.0.0.1:{site.port(2)}"', 1)
        + f'\n[lake]\ndir = "{draft}/lake"\n[security.oidc]\nissuer = "https://127.0.0.1:{site.port(2)}"\n'
        + f'client_id = "c"\nsecret_file = "{site.folder}/absent"\n')
    assert wrong.returncode == 2 and "has 5 mistakes" in wrong.stderr, wrong.stdout
    for words in ("cluster other", "3 heartbeats", "is the port of listen.grpc", "lake.dir", "absent"):
        assert words in wrong.stdout
    elsewhere = check(good.replace(str(site.dir(2)), str(site.folder / "not-yet")))
    assert elsewhere.returncode == 0 and "warning: node.dir" in elsewhere.stdout
    assert not (site.folder / "not-yet").exists()


def test_keys_are_never_overwritten(site):
    cli, file, own = site.at(1), site.folder / "made.pem", (site.etc(1) / "cluster.pem").read_text()
    cli.done("keys", "create", "--cluster-id", "elsewhere", "--out", file)
    made = file.read_text()
    assert "PRIVATE" not in cli.done("keys", "ca", "--keys", file)
    for words in (("keys", "create", "--cluster-id", "again", "--out", file),
                  ("keys", "backup-key", "--keys", file, "--out", file),
                  ("keys", "rotate", "--config", site.etc(1) / "node.toml", "--out", file),
                  ("new", "127.0.0.1", "--port", site.port(3), "--dir", site.folder / "second", "--no-start",
                   "--config", site.etc(1) / "second.toml")):
        assert cli.run(*words).returncode == 3, words
    assert keys(site, "rotate", "--only", "data-key", "--out", "-").stdout.count("BEGIN HEARTH DATA KEY") == 2
    assert (file.read_text(), (site.etc(1) / "cluster.pem").read_text()) == (made, own)


def test_a_shell_completes_commands_and_each_has_a_man_page(tmp_path):
    script = f"""source <({HEARTH} completions bash)
        COMP_WORDS=(hearth keys r) COMP_CWORD=2; _hearth hearth r keys; echo "${{COMPREPLY[@]}}"
        {HEARTH} man --out {tmp_path}/man"""
    completed = subprocess.run(["bash", "-ec", script], capture_output=True, text=True, check=True)
    assert completed.stdout.split() == ["rotate", "retire"]
    assert r"\-\-wait" in (tmp_path / "man/hearth-keys-retire.1").read_text()
    assert (tmp_path / "man/hearth.1").exists()
