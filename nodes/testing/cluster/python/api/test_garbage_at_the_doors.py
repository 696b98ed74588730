"""Clients that send too much, too slowly, something else or nothing at all harm nobody but themselves.

They sit on every port of one node while others ask it and a node beside it in turn: what is measured is how much
longer the node with the garbage takes, at the same moment on the same machine."""

import json
import socket
import statistics
import time
import tomllib
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

import pytest
import tritonclient.grpc as triton
from conftest import Dev, connect
from launcher import TIME_LIMITS

# So many of each kind sit on each port.
CONNECTIONS = 12
ASKED = 25
# A median of so many times the other node's is still the machine.
SLOWER_MAX = 3
# docs/reference/api-conventions.md: whoever has said nothing that can be answered is cut off after so long; the rest is for a slow machine.
SILENT_S, LATE_S = 30, 15
DRIP_S = 1.0

PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
SETTINGS = b"\0\0\0\x04\0\0\0\0\0"
HELLO = bytes.fromhex("16030100c8010000c40303") + bytes(range(200))
HEAD = b"POST /v1/events HTTP/1.1\r\nhost: x\r\ncontent-type: application/x-ndjson\r\n"


@dataclass
class Garbage:
    """What one client sends at once, and what it adds byte by byte."""

    at_once: bytes = b""
    drip: bytes = b""
    ends: bool = False


# What is no request stays unfinished; a head or a message that is larger than any may be is refused.
EVERYWHERE = {
    "nothing": Garbage(),
    "plain text": Garbage(b"hello, is anybody there\r\n" * 40),
    "zero bytes": Garbage(bytes(5_000)),
    "a TLS client": Garbage(HELLO),
    "half a greeting, and its end": Garbage(PREFACE[:9], ends=True),
    "a slow greeting": Garbage(drip=PREFACE[:-2]),
    "a slow head": Garbage(b"GET /livez HTTP/1.1\r\n", drip=b"x-slow: " + b"a" * 400),
    "a head without end": Garbage(b"GET /livez HTTP/1.1\r\nx-long: " + b"a" * 2_000_000),
    "a frame larger than any": Garbage(PREFACE + SETTINGS + b"\xff\xff\xff\0\0\0\0\0\x01" + bytes(20_000)),
}
# Whole heads, whose bodies come too slowly or never.
OF_HTTP = {
    "a slow body": Garbage(HEAD + b"content-length: 400\r\n\r\n", drip=b"{" * 400),
    "a body that stops": Garbage(HEAD + b"content-length: 90000\r\n\r\n" + b"x" * 40_000),
    "a body without end": Garbage(HEAD + b"transfer-encoding: chunked\r\n\r\n" + b"ffff\r\n" + b"x" * 65_535 + b"\r\n"),
}


@dataclass
class Crowd:
    """Connections that are held open; `drip` sends the next byte of the slow ones."""

    held: list[tuple[str, socket.socket, bytes]] = field(default_factory=list)

    def join(self, address: str, kinds: dict[str, Garbage]) -> None:
        host, port = address.rsplit(":", 1)
        for name, garbage in kinds.items():
            for _ in range(CONNECTIONS):
                client = socket.create_connection((host, int(port)), timeout=5)
                client.setblocking(False)
                self.held.append((f"{address} {name}", client, garbage.drip))
                self.push(client, garbage.at_once)
                if garbage.ends:
                    client.shutdown(socket.SHUT_WR)

    @staticmethod
    def push(client: socket.socket, data: bytes) -> None:
        try:
            client.send(data)
        except OSError:
            # Full, or cut off already: both are answers.
            return

    def drip(self) -> None:
        for at, (name, client, rest) in enumerate(self.held):
            if rest:
                self.push(client, rest[:1])
                self.held[at] = (name, client, rest[1:])

    def open(self) -> set[str]:
        """Those that the node still listens to."""
        return {name for name, client, _ in self.held if not is_over(client)}

    def leave(self) -> None:
        for _, client, _ in self.held:
            client.close()


def is_over(client: socket.socket) -> bool:
    try:
        while client.recv(65_536):
            continue
    except BlockingIOError:
        return False
    except OSError:
        return True
    return True


@dataclass(frozen=True)
class Peer:
    grpc: str
    flight: str
    http: str
    raft: str


@pytest.fixture(scope="module")
def peers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Peer]]:
    folder: Path = tmp_path_factory.mktemp("garbage")
    dev = Dev(folder)
    try:
        dev.ready()
        listens = [tomllib.loads(file.read_text(encoding="utf-8"))["listen"] for file in sorted(folder.rglob("node.toml"))]
        yield [Peer(**{name: listen[name] for name in ("grpc", "flight", "http", "raft")}) for listen in listens]
    finally:
        ended = dev.stop()
    assert ended == 0, f"hearth dev ended with {ended}"


def over_http(peer: Peer) -> None:
    with urllib.request.urlopen(f"http://{peer.http}/v1/status", timeout=10) as answer:
        assert answer.status == 200


def an_event(peer: Peer) -> None:
    """Through the node's HTTP port, the log and the nodes' own ports."""
    event = {"event_id": str(time.monotonic_ns()), "device_id": "g", "kind": "motion", "value": 1, "source": "garbage",
             "event_time_us": 1767225600000000}
    request = urllib.request.Request(f"http://{peer.http}/v1/events", json.dumps(event).encode(),
                                     {"content-type": "application/x-ndjson"})
    with urllib.request.urlopen(request, timeout=10) as answer:
        assert json.load(answer)["accepted"] == 1


def over_grpc(peer: Peer) -> None:
    with closing(triton.InferenceServerClient(peer.grpc)) as client:
        assert client.is_server_live()


def over_flight(peer: Peer) -> None:
    with connect(peer.flight) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT 1")
        assert cursor.fetchone() == (1,)


def medians(ask: Callable[[Peer], None], peers: list[Peer], between: Callable[[], None]) -> list[float]:
    """How long each of the nodes takes, asked in turn."""
    took: list[list[float]] = [[] for _ in peers]
    for _ in range(ASKED):
        between()
        for peer, each in zip(peers, took, strict=True):
            begun = time.perf_counter()
            ask(peer)
            each.append(time.perf_counter() - begun)
    return [statistics.median(each) for each in took]


def test_garbage_harms_nobody_else_and_is_cut_off(peers: list[Peer]) -> None:
    bad, calm = peers[1], peers[2]
    crowd, begun = Crowd(), time.monotonic()
    dripped = begun

    def drip() -> None:
        nonlocal dripped
        if time.monotonic() - dripped >= DRIP_S:
            dripped = time.monotonic()
            crowd.drip()

    try:
        for address in (bad.grpc, bad.flight, bad.raft):
            crowd.join(address, EVERYWHERE)
        crowd.join(bad.http, EVERYWHERE | OF_HTTP)
        slower = {}
        for ask in (over_http, an_event, over_grpc, over_flight):
            with_garbage, without = medians(ask, [bad, calm], drip)
            slower[ask.__name__] = with_garbage / without
        if TIME_LIMITS:
            assert max(slower.values()) < SLOWER_MAX, slower
        while crowd.open() and time.monotonic() - begun < SILENT_S + LATE_S:
            drip()
            time.sleep(0.1)
        assert crowd.open() == set(), f"still listened to after {time.monotonic() - begun:.0f} s"
    finally:
        crowd.leave()
