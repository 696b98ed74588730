"""An encrypted node of a release keeps its identity vault, documents and bank file, also through a scheduled backup."""

import hashlib
import json
import os
import subprocess
import time

import pytest
from conftest import HEARTH, READY_WITHIN_S, REPOSITORY, Cluster, free_base_port, hearth
from launcher import until
from node import Node
from released_data import START, moved, unpacked, with_addresses
from released_site import Site
from secure_cluster import token_of
from shim import DAY_S, shifted_clock

pytestmark = pytest.mark.always

RELEASED = sorted(REPOSITORY.glob("nodes/testing/released/*/secure"))
IDENTITY_FIELDS = ("name", "document", "birth", "phones", "bank_account", "bank")


def start_s(kit):
    return START[kit.parent.name].timestamp()


def sign_in(site, name):
    """The login file, or None if the node refuses."""
    login = site.owner if name == "owner" else site.folder / f"{name}.toml"
    done = site.run("login", site.cluster.grpc[0], "--ca", site.folder / "ca.pem", "--name", name,
                    "--password-file", site.folder / "etc/password", login=login)
    return login if done.returncode == 0 else None


@pytest.fixture(scope="module", params=RELEASED, ids=lambda it: it.parent.name)
def kit(request, tmp_path_factory):
    """The release's files, on its own day. A day later its homes have been still for long, and get tasks."""
    with pytest.MonkeyPatch.context() as patch:
        shifted_clock(tmp_path_factory.mktemp("clock"), patch)((start_s(request.param) - time.time()) / DAY_S)
        yield request.param


@pytest.fixture
def answers(kit):
    return json.loads((kit / "answers.json").read_text("utf-8"))


@pytest.fixture(scope="module", params=["folder", "backup"])
def site(request, tmp_path_factory, kit):
    folder = tmp_path_factory.mktemp("vault")
    for name in ("etc", "backups"):
        unpacked(kit / f"{name}.tar.zst", folder)
    config = folder / "etc/node.toml"
    text, moves = moved(config.read_text("utf-8"), folder, free_base_port(1))
    if request.param == "folder":
        unpacked(kit / "node.tar.zst", folder)
        # The log holds the member's old addresses, so only the listeners move.
        own, members = text.split("[cluster]")
        config.write_text(f"{with_addresses(own, moves)}[cluster]{members}", "utf-8")
    else:
        config.write_text(with_addresses(text, moves), "utf-8")
        (folder / "etc/cluster.pem").unlink()
        restored = hearth("backup", "restore", "--config", config, "--keys", folder / "etc/backup.key",
                          "--new-cluster-id", "restored")
        assert restored.returncode == 0, restored.stderr
    (folder / "ca.pem").write_text(hearth("keys", "ca", "--config", config).stdout, "utf-8")
    node = Node(config)
    site = Site(Cluster(1, [{"grpc": node.grpc, "flight": node.flight, "http": node.http}]), folder)
    node.start()
    try:
        until(lambda: sign_in(site, "owner"), "the owner signs in", READY_WITHIN_S, node.last_word)
        site.wait_recorded()
        yield site
    finally:
        node.stop()


def sql(site, query):
    return json.loads(site.done("sql", query, "--format", "json"))


def people(site, call, login=None, **request):
    status, text = site.get(f"/v1/rpc/People/{call}", token_of(login or site.owner), request)
    return json.loads(text).get("people", []) if status == 200 else []


def reveal(site, key, login=None):
    found = people(site, "Reveal", login, key=key)
    return [{name: person[name] for name in IDENTITY_FIELDS if person.get(name)} for person in found]


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def test_every_table_has_its_rows(site, answers):
    for name, expected in answers["tables"].items():
        columns = expected["columns"]
        listed = ", ".join(f'"{column}"' for column in columns)
        where = f"WHERE log_index <= {answers['log_index']}" if "log_index" in columns else ""
        rows = sorted(json.dumps([row.get(column) for column in columns], ensure_ascii=False)
                      for row in sql(site, f"SELECT {listed} FROM {name} {where}"))
        assert (len(rows), sha256("\n".join(rows).encode())) == (expected["rows"], expected["sha256"]), name


def test_accounts_and_the_gateway_token_are_kept(site, kit, answers):
    assert {name: bool(sign_in(site, name)) for name in answers["signs_in"]} == answers["signs_in"]
    event = {"event_id": "t", "source": "kit", "device_id": "none", "kind": "heartbeat",
             "event_time_us": int(start_s(kit) * 1e6)}
    status, text = site.get("/v1/events", (site.folder / "etc/gateway.token").read_text().strip(), event)
    assert status == 200, text


def test_the_vault_reveals_and_finds_the_same_people(site, answers):
    assert {key: reveal(site, key) for key in answers["keys"]} == answers["revealed"]
    sample = [row["resident_key"] for row in sql(site, "SELECT resident_key FROM resident ORDER BY 1")][::20]
    assert sha256(json.dumps([reveal(site, key) for key in sample], sort_keys=True).encode()) == answers["vault_sample"]
    street = sign_in(site, "street")
    assert [key for key in sample if reveal(site, key, street)] == answers["street_reveals"]
    for words, keys in answers["found_by"].items():
        assert sorted(person["resident_key"] for person in people(site, "Find", words=words)) == keys


def test_the_bank_file_and_the_documents_are_unchanged(site, answers, tmp_path):
    # The bank's file is not in UTF-8.
    command = [HEARTH, "payout", "file", "b-1", "--addr", site.cluster.grpc[0]]
    written = subprocess.check_output(command, env=os.environ | {"HEARTH_LOGIN": str(site.owner)})
    assert sha256(written) == answers["bank_file"]
    for name, digest in answers["documents"].items():
        site.done("claim", "document", "a-1", name, "--out", tmp_path / name)
        assert sha256((tmp_path / name).read_bytes()) == digest


def test_decisions_replay_and_both_chains_continue(site, answers):
    for decision in answers["decisions"]:
        assert json.loads(site.done("audit", "replay", decision))["identical"]
    site.done("audit", "verify", "--only", "--head", answers["ledger_head"])
    assert sql(site, "SELECT seq FROM access_log QUALIFY previous_hash <> lag(hash) OVER (ORDER BY seq)") == []
