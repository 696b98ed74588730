"""Clients of a node that is stopped by SIGSTOP, and so keeps its connections open and says nothing."""

import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
from command_results import done
from conftest import HEARTH, Dev, hearth
from launcher import spawn, stop, time_limit, until
from node import Node
from services import blocks

import hearth as package
from hearth.cluster import Cluster

NOTICED_WITHIN_S = time_limit(30)
# They have gas detectors.
HOMES = ["w0000001", "w0000011", "w0000028"]
RELATIVE = f"""SELECT other_key FROM relation JOIN resident USING (resident_key) JOIN household USING (household_id)
               WHERE consent AND dwelling_id = '{HOMES[0]}' LIMIT 1"""


@pytest.fixture
def nodes(tmp_path):
    """Three nodes with a small district, the leader first."""
    dev = Dev(tmp_path / "nodes")
    try:
        each = [Node(Path(node["config"])) for node in dev.ready().nodes]
    finally:
        dev.stop()
    with ExitStack() as running:
        for node in each:
            node.start()
            running.callback(node.stop, signal.SIGKILL)
        for node in each:
            node.wait_ready()
        done(hearth("simulate", "--people", 50, "--days", 0, "--seed", 1, "--out", tmp_path / "d"))
        done(hearth("load", tmp_path / "d", address=each[0].grpc))
        leader = until(lambda: each[0].status().get("leader_id")) - 1
        yield each[leader:] + each[:leader]


def test_clients_leave_a_frozen_node(nodes, tmp_path):
    frozen, other = nodes[:2]
    everyone = ",".join(node.grpc for node in nodes)
    scores, subscribed = [], []

    def leak(home, **other_event):
        gas = {"event_id": home, "source": "gw", "device_id": f"d{home[1:]}-gas", "kind": "gas", "value": 40,
               "unit": "%LEL", "event_time_us": time.time_ns() // 1000, **other_event}
        with Cluster(other.grpc) as cluster:
            until(lambda: cluster.call("hearth.v1.Events/Append", [{"events": [gas]}]), ignoring=package.HearthError)

    def subscribe(address, into, **request):
        with package.watch("home_hazard", address=address, entities=HOMES, **request) as updates:
            subscribed.append(address)
            for update in updates:
                into.append(update)
                if update.entity == HOMES[-1] and update.band == "high":
                    return

    def printed(name):
        lines = (tmp_path / name).read_text("utf-8").splitlines(keepends=True)
        return [json.loads(line) for line in lines if line.startswith("{") and line.endswith("\n")]

    def have_seen(home):
        return (any((each.entity, each.band) == (home, "high") for each in scores)
                and any((each["entity"], each["band"]) == (home, "high") for each in printed("scores"))
                and any(each["dwelling_id"] == home for each in printed("cases")))

    with ThreadPoolExecutor(10) as pool, ExitStack() as running:
        # This ends the subscriptions of a failed test.
        for node in nodes:
            running.callback(node.stop, signal.SIGKILL)

        def command(name, *words):
            process = spawn([HEARTH, *words], tmp_path / name)
            running.callback(stop, process)
            return process

        entities = [word for home in HOMES for word in ("--entity", home)]
        command("scores", "model", "watch", "home_hazard", *entities, "--from-log-index", "1", "--format", "json",
                "--addr", everyone)
        command("cases", "alert", "watch", "--addr", everyone)
        relative = json.loads(done(hearth("sql", RELATIVE, "--format", "json", address=everyone)))[0]["other_key"]
        command("family", "alert", "family", relative, "--addr", everyone)
        lonely = command("lonely", "alert", "watch", "--addr", frozen.grpc)
        resuming = pool.submit(subscribe, everyone, scores, from_log_index=1)
        failing = pool.submit(subscribe, frozen.grpc, [])
        example = {}
        code = blocks("docs/how-to/call-a-model.md", "Fail over between nodes", "python")[0]
        exec(code.replace('["127.0.0.1:7400"]', repr(everyone.split(","))), example)
        sql_example = {}
        code = blocks("docs/how-to/connect-sql-clients.md", "Fail over between nodes", "python")[0]
        flights = [it["flight"] for node in nodes for it in node.status()["members"] if it["grpc"] == node.grpc]
        exec(code.replace('["127.0.0.1:7401"]', repr(flights)), sql_example)
        until(lambda: len(subscribed) == 2)
        leak(HOMES[0])
        until(lambda: have_seen(HOMES[0]) and printed("lonely") and printed("family"))
        leak(HOMES[0], event_id="call", kind="sos", value=1, unit="")
        [closed] = until(lambda: {it["alert_id"] for it in printed("family") if it["kind"] == "sos"})
        for step in (["ack"], ["dispatch", "--to", "li"], ["feedback", "--outcome", "aired"]):
            done(hearth("alert", "act", closed, *step, address=everyone))

        notebook = running.enter_context(package.connect(everyone))
        notebook.sql("SELECT 1")
        frozen.process.send_signal(signal.SIGSTOP)
        deadline = time.monotonic() + NOTICED_WITHIN_S
        status = pool.submit(hearth, "alert", "list", address=everyone)
        query = pool.submit(hearth, "sql", "SELECT 'answered'", address=everyone)
        # The other node still names the frozen one as the leader, whose Flight port is asked first.
        early = pool.submit(hearth, "sql", "SELECT 1", address=other.grpc)
        inferred = pool.submit(lambda: [example["client"].infer("home_hazard", [example["entity"]]) for _ in range(6)])
        by_driver = pool.submit(sql_example["query"], "SELECT 1 AS one")
        by_client = pool.submit(notebook.sql, "SELECT 1 AS one")
        # The relative's node is frozen when this case is closed.
        until(lambda: hearth("alert", "act", closed, "close", "--outcome", "aired", address=other.grpc).returncode == 0)
        leak(HOMES[1])
        until(lambda: have_seen(HOMES[1]), within_s=deadline - time.monotonic())
        until(lambda: "alert_id" in (tmp_path / "family").read_text().partition("interrupted")[2],
              within_s=deadline - time.monotonic())
        until(lambda: (closed, "closed") in [(it["alert_id"], it["state"]) for it in printed("family")],
              within_s=deadline - time.monotonic())
        assert by_driver.result(deadline - time.monotonic()).to_pylist() == [{"one": 1}]
        assert list(by_client.result(deadline - time.monotonic()).one) == [1]
        assert HOMES[0] in done(status.result(deadline - time.monotonic()))
        assert "answered" in done(query.result(deadline - time.monotonic()))
        assert early.result(deadline - time.monotonic()).returncode in (0, 4)
        assert len(inferred.result(deadline - time.monotonic())) == 6
        # Who knows no other node gets an error.
        assert lonely.wait(deadline - time.monotonic()) == 4
        assert isinstance(failing.exception(deadline - time.monotonic()), package.HearthError)
        assert "interrupted" in (tmp_path / "cases").read_text() and "no answer" in (tmp_path / "lonely").read_text()

        leak(HOMES[2])
        until(lambda: have_seen(HOMES[2]))
        resuming.result()
        stored = []
        subscribe(other.grpc, stored, from_log_index=1)
        positions = [(each.log_index, each.seq) for each in stored]
        assert [(each.log_index, each.seq) for each in scores] == positions
        assert [(each["log_index"], each["seq"]) for each in printed("scores")][:len(positions)] == positions
        changes = [(each["alert_id"], each["log_index"]) for each in printed("cases")]
        assert len(changes) == len(set(changes))
