"""Starts a node on this machine, for a notebook or a test."""

from __future__ import annotations

import atexit
import json
import os
import random
import shutil
import socket
import subprocess
import sysconfig
import tempfile
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

from .errors import HearthError
from .login import LOCAL_ADDRESSES

PORTS_PER_NODE = 4
# Below the range from which Linux takes the ports of outgoing connections.
BASE_PORTS = range(10_000, 20_000, 10)


@dataclass(frozen=True)
class LocalNode:
    """A running node. Its addresses are `host:port`."""

    grpc: str
    flight: str
    http: str
    _resources: ExitStack = field(repr=False)

    def stop(self) -> None:
        """Stops the node and deletes its data."""
        self._resources.close()

    def __enter__(self) -> LocalNode:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()


def local(*, bare: bool = False) -> LocalNode:
    """Starts one empty node on free loopback ports, without sign-in, and waits until it is ready.

    It runs until `stop()`, the end of a `with` block or the interpreter's exit. `bare` leaves out the shipped models.
    """
    program = _find_program()
    with ExitStack() as resources:
        folder = Path(resources.enter_context(tempfile.TemporaryDirectory(prefix="hearth-")))
        log = resources.enter_context((folder / "log").open("w+", encoding="utf-8"))
        command = [program, "dev", "--nodes", "1", "--dir", str(folder / "data"), "--base-port", str(_free_base_port())]
        # In a session of its own, the node survives the interruption of a notebook's cell.
        process = resources.enter_context(subprocess.Popen(
            command + ["--bare"] * bare, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log,
            start_new_session=True))
        resources.callback(process.terminate)
        ready = process.stdout.readline() if process.stdout else b""
        if not ready:
            status = process.wait()
            log.seek(0)
            raise HearthError(f"the node ended with status {status}: {log.read()[-1000:].strip()}")
        addresses = json.loads(ready)["nodes"][0]
        LOCAL_ADDRESSES.add(addresses["grpc"])
        resources.callback(LOCAL_ADDRESSES.discard, addresses["grpc"])
        node = LocalNode(addresses["grpc"], addresses["flight"], addresses["http"], resources.pop_all())
    atexit.register(node.stop)
    return node


def _find_program() -> str:
    name = os.environ.get("HEARTH_BIN") or "hearth"
    # A notebook's kernel often lacks its environment's scripts in PATH.
    found = shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name)
    if not found:
        raise HearthError(f"the program {name} is not found: put it in PATH, or set HEARTH_BIN")
    return found


def _free_base_port() -> int:
    for base in random.SystemRandom().sample(BASE_PORTS, len(BASE_PORTS)):
        try:
            for port in range(base, base + PORTS_PER_NODE):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
        except OSError:
            continue
        return base
    raise HearthError(f"no ports are free between {BASE_PORTS.start} and {BASE_PORTS.stop}")
