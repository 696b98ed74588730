"""A cluster founded by version 1.1, and callers that go on during its upgrade."""

import itertools
import json
import os
import random
import re
import threading
import time
from contextlib import contextmanager
from pathlib import Path

import pytest
from command_results import done
from conftest import REPOSITORY, Dev, connect, hearth
from launcher import until
from node import Node
from plain_http import call, lines, post

OLDER = [Path(os.environ["HEARTH_OLDER"])] if "HEARTH_OLDER" in os.environ else list(
    REPOSITORY.glob(".native/older/0eb85b17/hearth"))
NONE_HERE = pytest.param(None, marks=pytest.mark.skip(
    reason="no older program to upgrade from: `make older` builds one, HEARTH_OLDER names another"))
EVENTS_AT_ONCE = 10
PAUSE_S = 0.05
CALL_WITHIN_S = 60
SETTLED_WITHIN_S = 60
# How often the replicas compare their states; the minute of the default is too long to wait for here.
CHECK_S = 1


class Cluster:
    """Nodes by their own configurations, for clients that ask the next node where one refuses."""

    def __init__(self, nodes):
        self.nodes = nodes

    def insist(self, ask):
        """The first answer of any node."""
        begun = time.monotonic()
        for node in itertools.cycle(self.nodes):
            try:
                return ask(node)
            except Exception as refused:  # each client library has its own
                if time.monotonic() > begun + CALL_WITHIN_S:
                    raise TimeoutError(f"refused for {CALL_WITHIN_S} s") from refused
                time.sleep(PAUSE_S)

    def newest(self):
        return max(node.status().get("applied_index", 0) for node in self.nodes)

    def catch_up(self):
        """Waits until every node has applied what any of them has."""
        newest = self.newest()
        until(lambda: all(node.status().get("applied_index", 0) >= newest for node in self.nodes),
              "all nodes have caught up", SETTLED_WITHIN_S)

    def agree(self):
        """Waits until the nodes have compared their whole states, as they are by now, and found no difference."""
        newest = self.newest()

        def compared():
            said = [node.status() for node in self.nodes]
            apart = [each for each in said if each.get("diverged") or each.get("quarantined")]
            assert not apart, f"the nodes hold different states: {apart[0]['diverged']} {apart[0]['quarantined']}"
            return all(each.get("checked_index", 0) > newest for each in said)

        until(compared, "all nodes have compared their states", SETTLED_WITHIN_S)

    def leader(self):
        def led():
            leaders = {node.status().get("leader_id") for node in self.nodes}
            return leaders.pop() if len(leaders) == 1 else None

        return self.nodes[until(led, "all nodes know one leader", SETTLED_WITHIN_S) - 1]

    def cases(self):
        """The cases by device, once every node lists the same."""
        def listed():
            said = [json.loads(call(node.http, "/v1/alerts?limit=1000")[2]) for node in self.nodes]
            kept = [[(case["alert_id"], case["work"]) for case in cases] for cases in said]
            return said[0] if kept[0] == kept[1] == kept[2] else None

        found = {}
        for case in until(listed, "all nodes list the same cases", SETTLED_WITHIN_S):
            for device in case["devices"]:
                found.setdefault(device, []).append(case)
        return found


class Caller(threading.Thread):
    """Calls again and again; keeps how long it took each time until some node had answered."""

    def __init__(self, cluster, ask):
        super().__init__(daemon=True)
        self.cluster, self.ask = cluster, ask
        self.took, self.failure, self.ended = [], None, threading.Event()

    def run(self):
        while not self.ended.is_set():
            begun = time.monotonic()
            try:
                self.cluster.insist(self.ask)
            except TimeoutError as failure:
                self.failure = failure
                return
            self.took.append((time.monotonic(), time.monotonic() - begun))
            time.sleep(PAUSE_S)

    def end(self):
        self.ended.set()
        self.join()
        assert self.failure is None, self.failure

    def longest(self, since, until=float("inf")):
        return max(took for ended, took in self.took if since <= ended and ended - took <= until)


class Readings:
    """A stream with ids of its own. A batch is sent until it is acknowledged."""

    def __init__(self, devices):
        self.devices, self.numbers, self.batch, self.acknowledged = devices, itertools.count(), [], []

    def send(self, node):
        if not self.batch:
            numbers = itertools.islice(self.numbers, EVENTS_AT_ONCE)
            self.batch = [reading(f"e{number}", random.choice(self.devices), "motion") for number in numbers]
        post_all(node, self.batch)
        self.acknowledged += [event["event_id"] for event in self.batch]
        self.batch = []


def reading(event_id, device, kind):
    return {"event_id": event_id, "device_id": device, "kind": kind, "value": 1, "source": "upgrade",
            "event_time_us": time.time_ns() // 1000}


def post_all(node, events):
    status, answer = post(node.http, lines(*events), "application/x-ndjson")
    assert status == 200 and answer["accepted"] + answer["duplicates"] == len(events), answer


def sql(node, statement, read="linearizable"):
    with connect(node.flight, {"hearth-read": read}) as connection, connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchall()


@contextmanager
def founded(folder, program, prepare, *words):
    """Three nodes of a program, founded by its `hearth dev` and started again one by one."""
    dev = Dev(folder, *words, program=program)
    try:
        ready = dev.ready()
        prepare(lambda *words: done(hearth(*words, address=",".join(ready.grpc), program=program)))
    finally:
        dev.stop()
    nodes = []
    for told in ready.nodes:
        config = Path(told["config"])
        text = config.read_text(encoding="utf-8")
        config.write_text(re.sub("check_seconds = .*", f"check_seconds = {CHECK_S}", text), encoding="utf-8")
        nodes.append(Node(config))
    try:
        for node in nodes:
            node.start(program)
        for node in nodes:
            node.wait_ready()
        yield Cluster(nodes)
    finally:
        for node in nodes:
            node.stop()
