"""A cluster that has lost every disk is not founded anew, and once it is restored it notifies of new alarms at once."""

import json
import shutil
import time
import urllib.request
from queue import Queue

import pytest
from command_results import done
from conftest import free_base_port, hearth
from launcher import until
from node import Node
from notice_receivers import webhook_receiver
from scheduled_backups import archived, backup

CONFIG = """
[node]
id = 1
cluster_id = "first"
dir = "{folder}/data"
[listen]
{listen}
[cluster]
members = [{{ id = 1, {member} }}]
[security]
cluster_file = "{folder}/keys.pem"
[outbox]
webhook = "http://127.0.0.1:{hook}/"
secret_file = "{folder}/hook.key"
[backup]
dir = "{folder}/backups"
log_seconds = 1
verify_every_seconds = 0
"""


@pytest.fixture
def receiver():
    with webhook_receiver(500) as server:
        yield server


@pytest.fixture
def node(tmp_path, receiver):
    """Written by hand, with the defaults and without TLS."""
    base = free_base_port(1)
    ports = [f'{name} = "127.0.0.1:{base + at}"' for at, name in enumerate(("grpc", "flight", "raft", "http"))]
    (tmp_path / "backups").mkdir()
    (tmp_path / "hook.key").write_text("whsec_" + "a" * 32)
    done(hearth("keys", "create", "--cluster-id", "first", "--out", tmp_path / "keys.pem"))
    text = CONFIG.format(folder=tmp_path, listen="\n".join(ports), member=", ".join(ports), hook=receiver.server_port)
    (tmp_path / "node.toml").write_text(text)
    node = Node(tmp_path / "node.toml")
    node.start()
    try:
        node.wait_ready()
        yield node
    finally:
        node.stop()


def post(node, device, kind, **fields):
    at_us = time.time_ns() // 1000
    event = {"event_id": f"{device}-{at_us}", "source": "gw", "device_id": device, "kind": kind, "event_time_us": at_us}
    request = urllib.request.Request(f"http://{node.http}/v1/events", json.dumps(event | fields).encode(),
                                     {"content-type": "application/json"})
    with urllib.request.urlopen(request, timeout=30) as answer:
        assert json.load(answer)["accepted"] == 1


def listed(node, *words):
    return json.loads(done(hearth(*words, "--format", "json", address=node.grpc)))


def notified(receiver):
    """The devices whose alarms the receiver has been told of."""
    return {device for notice in list(receiver.notices.queue) for device in notice.get("devices", [])}


def test_a_new_cluster_has_the_safety_models_and_unread_samples_are_a_fault(node):
    def faults():
        return [it["condition"] for it in listed(node, "alert", "list") if it["kind"] == "device_fault"]

    def falls():
        return [it["state"] for it in listed(node, "protection", "list") if it["danger"] == "fall"]

    active = {it["model"] for it in listed(node, "model", "list") if it["state"] == "active"}
    assert active == {"fall_detect", "home_hazard"} and falls() == ["covered"]
    post(node, "unregistered", "acceleration", interval_us=50_000, values=[[0, 0, 9.8 + at / 99] for at in range(40)])
    assert faults() == ["firing"]
    done(hearth("model", "kill", "fall_detect", "--yes", address=node.grpc))
    node.stop()
    node.start()
    node.wait_ready()
    assert falls() == ["uncovered"], "the site's decision stands"


def test_it_is_restored_and_not_founded_and_only_the_restored_notices_are_held(node, receiver, tmp_path):
    # No deadline passes during this test.
    steps = "\n".join(f"{it}_s = [3600, 3600, 3600]" for it in ("ack", "dispatch", "arrive", "feedback", "verify"))
    (tmp_path / "linkage.toml").write_text(f"version = 9\n[[policies]]\n[policies.deadlines]\n{steps}")
    done(hearth("alert", "linkage", "set", tmp_path / "linkage.toml", address=node.grpc))
    for device in ("old", "again"):
        post(node, device, "sos", value=1)
    archived(node.config)
    node.stop()
    shutil.rmtree(tmp_path / "data")
    refused = hearth("serve", "--config", node.config)
    assert refused.returncode == 3 and "has backups of the cluster first" in refused.stderr

    done(backup("restore", "--new-cluster-id", "second", config=node.config))
    receiver.notices, receiver.status = Queue(), 200
    node.start()
    node.wait_ready()
    post(node, "new", "sos", value=1)
    until(lambda: notified(receiver) == {"new"}, "the new alarm is notified", 60)
    post(node, "again", "sos", value=1)
    until(lambda: notified(receiver) == {"new", "again"}, "the repeated alarm is notified", 60)
    assert node.status()["notices_go"] == "held"
    done(hearth("cluster", "release-notices", address=node.grpc))
    until(lambda: "old" in notified(receiver), "the restored notice is sent", 60)
    assert node.status()["notices_go"] == "out"
