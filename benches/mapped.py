"""A node's processor time for a mapped message, beside the same event in hearth's JSON by the same transport.

usage: mapped.py HEARTH   prints a table; `make bench-mapped` runs it
"""

import base64
import hashlib
import http.client
import importlib
import json
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any

from benches.flight import node_in, used_ms

DEVICES, ROUNDS, CONNECTIONS, SECRET = 10_000, 5, 16, "dummy-secret"
MESSAGES = {"MQTT": 100_000, "HTTP": 8_000}
# The first of each transport is its baseline.
SENDERS = {"MQTT": ["json", "zigbee2mqtt", "home-assistant", "chirpstack"], "HTTP": ["json", "ctwing", "onenet"]}


def message(sender: str, number: int) -> tuple[str, bytes]:
    """The topic and the payload of one battery report."""
    device, value, ms = f"d{number % DEVICES}", 60 + number // DEVICES % 37, time.time_ns() // 10**6
    topic, body = f"{sender}/{device}", dict[str, Any]()
    match sender:
        case "home-assistant":
            return f"{sender}/sensor/{device}_battery/state", str(value).encode()
        case "zigbee2mqtt":
            body = {"battery": value, "linkquality": 87, "voltage": 3000}
        case "chirpstack":
            body = {"deduplicationId": f"{number:036}", "time": time.strftime("%FT%TZ", time.gmtime()), "fCnt": number,
                    "deviceInfo": {"devEui": device}, "fPort": 85, "data": "AXVk", "object": {"battery": value}}
        case "ctwing":
            body = {"timestamp": ms, "productId": "170", "deviceId": device, "messageType": "dataReport",
                    "payload": {"battery": value}}
        case "onenet":
            msg = json.dumps({"productId": "Pq7x", "deviceName": device, "messageType": "notify",
                              "data": {"params": {"battery": {"time": ms, "value": value}}}})
            signature = base64.b64encode(hashlib.md5(f"{SECRET}abcdefgh{msg}".encode()).digest()).decode()
            body = {"msg": msg, "nonce": "abcdefgh", "signature": signature, "time": ms, "id": str(number)}
        case _:
            body = {"event_id": f"{number:024}", "source": "bench", "device_id": device, "kind": "battery",
                    "value": value, "event_time_us": ms * 1000}
    return topic, json.dumps(body).encode()


def publish(port: int, messages: list[tuple[str, bytes]]) -> None:
    """MQTT 3.1.1 with QoS 0, the default of these senders. A ping shows that the broker has read all."""
    def packet(topic: str, payload: bytes) -> bytes:
        size = 2 + len(topic) + len(payload)
        head = [0x30, size] if size < 128 else [0x30, size & 127 | 128, size >> 7]
        return bytes([*head, 0, len(topic)]) + topic.encode() + payload

    with socket.create_connection(("127.0.0.1", port)) as broker:
        broker.sendall(b"\x10\x0d\0\4MQTT\4\2\0\0\0\1b" + b"".join(packet(*it) for it in messages) + b"\xc0\0")
        broker.recv(6, socket.MSG_WAITALL)


def post(address: str, path: str, messages: list[tuple[str, bytes]]) -> None:
    def send(first: int) -> None:
        with closing(http.client.HTTPConnection(address)) as connection:
            for _, body in messages[first::CONNECTIONS]:
                connection.request("POST", path, body)
                connection.getresponse().read()

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(send, range(CONNECTIONS)))


def run(program: str, node: dict[str, Any], *words: str) -> Any:
    return json.loads(subprocess.check_output([program, *words, "--addr", node["grpc"], "--format", "json"]))


def measure(program: str, node: dict[str, Any], port: int) -> dict[tuple[str, str], list[float]]:
    """Microseconds for each message, until SQL has its event. The first round only warms up."""
    times: dict[tuple[str, str], list[float]] = {(by, it): [] for by, senders in SENDERS.items() for it in senders}
    sent = 0
    for transport, sender in list(times) * (1 + ROUNDS):
        messages = [message(sender, sent + number) for number in range(MESSAGES[transport])]
        sent, before, deadline = sent + len(messages), used_ms(node["pid"]), time.monotonic() + 120
        if transport == "MQTT":
            publish(port, messages)
        else:
            post(node["http"], "/v1/events" if sender == "json" else f"/v1/sources/{sender}?token={SECRET}", messages)
        while run(program, node, "sql", "SELECT count(*) AS n FROM sensor_event")[0]["n"] != sent:
            assert time.monotonic() < deadline, run(program, node, "source", "list")
            time.sleep(0.5)
        times[transport, sender].append(1e3 * (used_ms(node["pid"]) - before) / len(messages))
    return {key: each[1:] for key, each in times.items()}


def main(program: str) -> None:
    sys.path[:0] = ["nodes/testing/cluster/python", "nodes/testing/cluster/python/support"]
    mosquitto = importlib.import_module("mosquitto").mosquitto
    with tempfile.TemporaryDirectory() as tmp, mosquitto(Path(tmp)) as broker, node_in(program, Path(tmp), ()) as node:
        port = broker.port
        for sender in SENDERS["MQTT"]:
            profile = [] if sender == "json" else ["--profile", sender]
            run(program, node, "source", "add", sender, *profile, f"--mqtt=127.0.0.1:{port}", f"--topic={sender}/#")
        for sender in SENDERS["HTTP"][1:]:
            properties = [f"--property={it}={it}" for it in ("battery", "smoke", "gas", "door", "respiration")]
            run(program, node, "source", "add", sender, "--profile", sender, *properties, "--secret", SECRET,
                "--option", "rate_per_s=100000")
        times = measure(program, node, port)
    print("| transport | message | processor time | range | times hearth's JSON |\n|---|---|--:|--:|--:|")
    for (transport, sender), each in times.items():
        own, baseline = statistics.median(each), statistics.median(times[transport, "json"])
        print(f"| {transport} | {sender} | {own:.1f} us | {min(each):.1f} to {max(each):.1f} | {own / baseline:.2f} |")


if __name__ == "__main__":
    main(*sys.argv[1:])
