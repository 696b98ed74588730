"""`hearth.local()` and `hearth.watch()`, as a notebook uses them."""

import socket
import subprocess
import sys
import tempfile
import time

import pytest
from conftest import HEARTH, REPOSITORY
from conftest import hearth as run
from launcher import until
from secure_cluster import secure_cluster

import hearth
from hearth.cluster import Cluster


@pytest.fixture(autouse=True)
def program(monkeypatch):
    monkeypatch.setenv("HEARTH_BIN", str(HEARTH))


def is_listening(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def test_two_nodes_run_side_by_side_and_leave_nothing_behind(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with hearth.local() as full, hearth.local(bare=True) as bare:
        monkeypatch.setenv("HEARTH_CA", "another-cluster.pem")
        with Cluster(full.grpc) as one, Cluster(bare.grpc) as other:
            assert one.versions("fall_risk") and not other.versions("fall_risk")
        bare.stop()
        assert is_listening(full.flight) and is_listening(full.http) and not is_listening(bare.grpc)
    assert not is_listening(full.grpc) and not list(tmp_path.iterdir())


def test_a_forgotten_certificate_is_named(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure, pytest.raises(hearth.HearthError, match="HEARTH_CA"):
        Cluster(secure.cluster.grpc[0])


def test_a_node_ends_with_its_interpreter():
    script = "import hearth; print(hearth.local(bare=True).grpc); 1 / 0"
    ended = subprocess.run([sys.executable, "-c", script], cwd=REPOSITORY / "models/python", capture_output=True,
                           text=True, check=False)
    assert "ZeroDivisionError" in ended.stderr and not is_listening(ended.stdout.strip())


def test_a_node_ends_with_a_killed_interpreter(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    script = "import hearth, os; print(hearth.local(bare=True).grpc, flush=True); os.kill(os.getpid(), 9)"
    ended = subprocess.run([sys.executable, "-c", script], cwd=REPOSITORY / "models/python", capture_output=True,
                           text=True, check=False)
    assert ended.returncode == -9
    until(lambda: not is_listening(ended.stdout.strip()) and not list(tmp_path.glob("hearth-*")), "the node is gone")


@pytest.mark.parametrize(("name", "cause"), [("no-such-program", "is not found"), ("false", "ended with status 1")])
def test_a_failed_start_names_its_cause(monkeypatch, name, cause):
    monkeypatch.setenv("HEARTH_BIN", name)
    with pytest.raises(hearth.HearthError, match=cause):
        hearth.local()


def test_a_subscription_begins_with_its_block_and_can_be_resumed(tmp_path):
    with hearth.local() as node, Cluster(node.grpc) as cluster:
        assert run("simulate", "--people", "50", "--days", "0", "--seed", "1", "--out", tmp_path / "d").returncode == 0
        assert run("load", tmp_path / "d", address=node.grpc).returncode == 0
        asked = {"address": node.grpc, "entities": ["w0000001"]}
        with hearth.watch("home_hazard", **asked) as updates:
            gas = {"event_id": "1", "source": "gw", "device_id": "d0000001-gas", "kind": "gas", "value": 9,
                   "unit": "%LEL", "event_time_us": time.time_ns() // 1000}
            written = cluster.call("hearth.v1.Events/Append", [{"events": [gas]}]).log_index
            first = next(each for each in updates if each.read_index >= written)
        with hearth.watch("home_hazard", from_log_index=first.log_index, from_seq=first.seq, **asked) as updates:
            assert next(updates).score == first.score
        for wrong, cause in [({"model": "nothing"}, "nothing"), ({"bands": "high"}, "list"), ({"band": []}, "band")]:
            with pytest.raises(hearth.HearthError, match=cause), hearth.watch(**wrong, **asked) as updates:
                next(updates)


def test_a_provisional_subscription_finds_the_leader_at_any_address(cluster, district):
    for first in range(len(cluster.grpc)):
        address = ",".join(cluster.grpc[first:] + cluster.grpc[:first])
        with hearth.watch(address=address, provisional=True, from_log_index=1) as updates:
            assert next(updates).log_index > 0
