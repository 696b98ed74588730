"""Every episode of danger is in exactly one case, and no other message opens one.

Model devices go through random states, and report by HTTP, MQTT and Kafka, with and without a clock. Their messages are
repeated, batched and retained, while leaders are killed and the cluster is restarted. After each round an officer
closes all cases, so that a lost episode and a false one both show in the next. HEARTH_SEED replays another order.
"""

import itertools
import json
import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from api_client import Api, load_district
from confluent_kafka import Producer
from connected import WITHIN_S, restarted
from launcher import until
from mosquitto import mosquitto
from secure_cluster import secure_cluster

CASES = {"smoke": "smoke", "gas": "gas_leak", "co": "carbon_monoxide", "fall": "fall", "sos": "sos"}
# `retained` is MQTT with QoS 0, so that only the last message survives an outage.
TRANSPORTS = ["http", "mqtt", "retained", "kafka"]
FAULTS = ["none", "election", "restart"] * 3
MAPPING = """
format = "message"
message_id.pointer = "/id"
properties = { smoke = "smoke", gas = "gas", co = "co", fall = "fall", t = "test", sos.kind = "sos", sos.state = true }
defaults = { each = "/reports", device_id.pointer = "/device", only_changes = true }
[[event]]
property.pointer = "/reports/*/$property"
event_time = [{ pointer = "/reports/*/at", format = "unix_us" }, "received"]
[[event]]
kind = "light"
value.pointer = "/reports/*/round"
event_time = "received"
only_changes = false
"""


@dataclass
class Device:
    name: str
    kind: str
    transport: str
    has_clock: bool
    is_on: bool = False
    has_new_episode: bool = False
    has_reported: bool = False
    is_testing: bool = False

    def step(self, luck):
        """One report: a change, a cached repeat, an empty field, or a self-test."""
        what = luck.choice(["change", "change", "repeat"] + ["empty", "test"] * (self.transport != "retained"))
        self.is_on ^= what == "change"
        self.has_new_episode |= what == "change" and self.is_on
        report = {self.kind: self.is_on}
        if what == "empty":
            report = luck.choice([{self.kind: None}, {self.kind: ""}, {}])
        elif what == "test" and not self.is_on and self.has_reported:
            report = {self.kind: True, "t": True}
        self.is_testing = "t" in report or (self.is_testing and what == "empty")
        self.has_reported |= what != "empty"
        return report | ({"at": next(MICROSECONDS)} if self.has_clock else {})

    def messages(self, luck, is_outage):
        self.has_new_episode, sent = False, []
        is_lossy = is_outage and self.transport == "retained"
        for _ in range(luck.randint(0, 1 if is_lossy else 4)):
            count = 1 if self.transport == "retained" else luck.randint(1, 3)
            message = {"device": self.name, "reports": [self.step(luck) for _ in range(count)]}
            if self.transport == "http":
                message["id"] = luck.getrandbits(64)
            # Without an id or a clock, a batch of changes that is sent twice is two batches.
            can_repeat = count == 1 or self.has_clock or "id" in message
            sent += [json.dumps(message)] * (luck.randint(1, 2) if can_repeat else 1)
        # A self-test that does not end would open a case after five minutes.
        if self.is_testing:
            self.is_testing, end = False, {self.kind: False} | ({"at": next(MICROSECONDS)} if self.has_clock else {})
            own_id = {"id": luck.getrandbits(64)} if self.transport == "http" else {}
            sent.append(json.dumps({"device": self.name, "reports": [end]} | own_id))
        return sent


MICROSECONDS = itertools.count(time.time_ns() // 1000, 1000)


class Site:
    def __init__(self, api, nodes, broker):
        self.api, self.nodes, self.broker, self.pushed = api, nodes, broker, []
        self.start_all()
        self.kafka = Producer({"test.mock.num.brokers": 1})
        [found] = self.kafka.list_topics("reports", WITHIN_S).brokers.values()
        brokers = {"mqtt": (broker.port, "reports/#"), "kafka": (found.port, "reports")}
        for name, (port, topic) in brokers.items():
            self.call("Sources/Set", name=name, settings={
                "mapping": MAPPING, "transport": name, "address": f"127.0.0.1:{port}", "topics": [topic]})
        self.secret = self.call("Sources/Set", name="http", settings={"mapping": MAPPING})["secret"]
        until(lambda: [it["state"] for it in self.call("Sources/List")["sources"]].count("ok") == 2)

    def post(self, path, token, body):
        alive = next(at for at, node in enumerate(self.nodes) if node.process.poll() is None)
        return self.api.secure.get(path, token, body, alive)

    def call(self, rpc, **request):
        status, text = self.post(f"/v1/rpc/{rpc}", self.api.token, request)
        assert status == 200, text
        return json.loads(text)

    def send(self, transport, name, messages, partition=0):
        if transport in ("mqtt", "retained") and messages:
            self.broker.publish(f"reports/{name}", messages, int(transport == "mqtt"), transport == "retained")
        for message in messages if transport == "kafka" else ():
            self.kafka.produce("reports", message, partition=partition)
        for message in messages if transport == "http" else ():
            # The platform does not send a failed push again.
            status, text = self.post("/v1/sources/http", self.secret, message.encode())
            assert status == 200, text
            self.pushed.append(message)

    def drain(self, number):
        """Markers follow the round's messages. The second on MQTT also follows those that were retained."""
        ways = [("mqtt", 0), ("mqtt", 1), ("kafka", 0), ("kafka", 1)]
        for count, (transport, partition) in enumerate(ways, 1):
            marker = {"device": f"{transport}{partition}", "reports": [{"round": number}]}
            self.send(transport, "marker", [json.dumps(marker)], partition)
            sql = {"sql": f"SELECT DISTINCT device_id FROM sensor_event WHERE kind = 'light' AND value = {number}"}
            until(lambda sql=sql, count=count: count == len(
                json.loads(self.post("/v1/sql", self.api.token, sql)[1]).get("rows", ())), marker, WITHIN_S)

    def start_all(self):
        for at, node in enumerate(self.nodes):
            if node.process.poll() is not None:
                node.start()
            until(lambda at=at: self.api.secure.get("/livez", node=at), ignoring=OSError)


def play(site, devices, luck, fault):
    plans = [(it.transport, it.name, it.messages(luck, fault != "none"), at % 2) for at, it in enumerate(devices)]
    # A platform's retry can come long after newer messages.
    plans.append(("http", "", luck.sample(site.pushed, min(len(site.pushed), 10))))
    leader = site.nodes[site.call("Cluster/Status")["leader_id"] - 1]
    with ThreadPoolExecutor(8) as pool:
        sent = [pool.submit(site.send, *plan) for plan in luck.sample(plans, len(plans)) if plan[0] != "http"]
        luck.choice(sent).result()
        for node in {"none": [], "election": [leader], "restart": site.nodes}[fault]:
            node.stop(signal.SIGKILL)
        if fault == "restart":
            site.start_all()
        for each in sent + [pool.submit(site.send, *plan) for plan in plans if plan[0] == "http"]:
            each.result()


def test_every_episode_is_in_exactly_one_case(tmp_path):
    luck = random.Random(int(os.environ.get("HEARTH_SEED", "1")))
    combinations = itertools.product(CASES, TRANSPORTS, [False, True])
    devices = [Device(f"d{at:02}", *each) for at, each in enumerate(combinations)]
    with secure_cluster(tmp_path, nodes=3, flags=("--bare",)) as secure:
        load_district(api := Api(secure), len(devices), 0)
    with mosquitto(tmp_path) as broker, restarted(secure, "") as nodes:
        site, episodes = Site(api, nodes, broker), 0
        for number, fault in enumerate(FAULTS):
            play(site, devices, luck, fault)
            site.drain(number)
            cases = site.call("Alerts/List", categories=["danger"], limit=500)["alerts"]
            cases = [it for it in cases if it["work"] != "closed"]
            for device in devices:
                found = [(it["kind"], it["condition"]) for it in cases if it["devices"] == [device.name]]
                expected = (CASES[device.kind], "firing" if device.is_on else "cleared")
                assert found == [expected] * device.has_new_episode, f"round {number} with {fault}: {device}"
            assert len(cases) == sum(it.has_new_episode for it in devices)
            for case, step in itertools.product(cases, ["ack", "feedback", "close"]):
                outcome = {"outcome": "false_alarm"} if step == "feedback" else {}
                site.call("Alerts/Act", alert_id=case["alert_id"], action=step, **outcome)
            episodes += len(cases)
            site.start_all()
        assert episodes > len(devices) * 2
