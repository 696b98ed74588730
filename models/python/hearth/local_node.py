"""Starts a node on this machine, for a notebook or a test."""

from __future__ import annotations

import atexit
import json
import os
import random
import shutil
import socket
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Mapping
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Optional, Union

from . import toml_text
from .client import Client
from .client.columns import FrameKind
from .errors import HearthError
from .login import LOCAL_ADDRESSES, Login

PORTS_PER_NODE = 4
# Below the range from which Linux takes the ports of outgoing connections.
BASE_PORTS = range(10_000, 20_000, 10)
# Runs a command until its own input has a byte or ends, and then deletes a folder. So a node ends with a Python that is
# killed, as when a notebook's kernel is restarted.
SUPERVISOR = """
import os, shutil, subprocess, sys, threading
node = subprocess.Popen(sys.argv[2:], stdin=subprocess.DEVNULL)
threading.Thread(target=lambda: (os.read(0, 1), node.terminate()), daemon=True).start()
status = node.wait()
shutil.rmtree(sys.argv[1], ignore_errors=True)
sys.exit(status if status >= 0 else 128 - status)
"""
# By data folder: a running node's addresses, and what stops it.
_RUNNING: dict[Path, tuple[Mapping[str, str], ExitStack]] = {}


class LocalNode(Client):
    """A running node and its client. Its addresses are `host:port`."""

    def __init__(self, addresses: Mapping[str, str], resources: ExitStack, frames: FrameKind,
                 zone: Optional[str]) -> None:
        super().__init__(Login(addresses["grpc"]), frames, zone, addresses["flight"])
        self.grpc, self.flight, self.http = addresses["grpc"], addresses["flight"], addresses["http"]
        self._resources = resources

    def stop(self) -> None:
        """Stops the node, and deletes its data unless it was given a folder."""
        super().close()
        self._resources.close()

    def close(self) -> None:
        self.stop()


def local(folder: Union[str, Path, None] = None, *, bare: bool = False, frames: FrameKind = "pandas",
          zone: Optional[str] = None) -> LocalNode:
    """Starts one empty node on free loopback ports, without sign-in, and waits until it is ready.

    It runs until `stop()`, the end of a `with` block or the interpreter's exit. `bare` leaves out the shipped models.
    With a `folder` the data stays there, and a second call gives a client of the node that runs on it.
    `frames` and `zone` are as for `connect`.
    """
    data = None if folder is None else Path(folder).resolve()
    if data is not None and data in _RUNNING:
        return LocalNode(*_RUNNING[data], frames, zone)
    program, owned = _find_program(), ExitStack()
    with ExitStack() as resources:
        scratch = Path(resources.enter_context(tempfile.TemporaryDirectory(prefix="hearth-")))
        log = resources.enter_context((scratch / "log").open("w+", encoding="utf-8"))
        data = data or scratch / "data"
        command = [program, "dev", "--nodes", "1", "--dir", str(data), "--base-port", str(_base_port(data))]
        # In a session of its own, the node survives the interruption of a notebook's cell.
        process = resources.enter_context(subprocess.Popen(
            [sys.executable, "-IS", "-c", SUPERVISOR, str(scratch), *command, *["--bare"] * bare],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, start_new_session=True))
        resources.callback(_ask_to_stop, process)
        ready = process.stdout.readline() if process.stdout else b""
        if not ready:
            status = process.wait()
            log.seek(0)
            raise HearthError(f"the node ended with status {status}: {log.read()[-1000:].strip()}")
        addresses = json.loads(ready)["nodes"][0]
        LOCAL_ADDRESSES.add(addresses["grpc"])
        resources.callback(LOCAL_ADDRESSES.discard, addresses["grpc"])
        _RUNNING[data] = (addresses, owned)
        resources.callback(_RUNNING.pop, data)
        node = LocalNode(addresses, owned, frames, zone)
        owned.push(resources.pop_all())
    atexit.register(node.stop)
    return node


def _ask_to_stop(supervisor: subprocess.Popen[bytes]) -> None:
    """Closing its input is not enough, since a forked child may hold that open."""
    if supervisor.stdin:
        with suppress(BrokenPipeError):
            os.write(supervisor.stdin.fileno(), b"\n")


def _find_program() -> str:
    name = os.environ.get("HEARTH_BIN") or "hearth"
    # A notebook's kernel often lacks its environment's scripts in PATH.
    found = shutil.which(name, path=sysconfig.get_path("scripts")) or shutil.which(name)
    if not found:
        raise HearthError(f"the program {name} is not found: put it in PATH, or set HEARTH_BIN")
    return found


def _base_port(data: Path) -> int:
    """Free ports, unless the node has run before: its log has its addresses."""
    config = data / "node1/node.toml"
    if config.is_file():
        return int(toml_text.loads(config.read_text("utf-8"))["listen"]["grpc"].rpartition(":")[2])
    for base in random.SystemRandom().sample(BASE_PORTS, len(BASE_PORTS)):
        try:
            for port in range(base, base + PORTS_PER_NODE):
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", port))
        except OSError:
            continue
        return base
    raise HearthError(f"no ports are free between {BASE_PORTS.start} and {BASE_PORTS.stop}")
