"""Single nodes, each by its own configuration and with a program of its own."""

import json
import signal
import tomllib
import urllib.request
from pathlib import Path

from conftest import HEARTH, READY_WITHIN_S
from launcher import spawn, stop, until


class Node:
    """A process of `hearth serve`; ended by its own process id. What it says goes into `node.log` beside its data."""

    def __init__(self, config: Path):
        self.config = config
        listen = tomllib.loads(config.read_text(encoding="utf-8"))["listen"]
        self.grpc, self.flight, self.http = listen["grpc"], listen["flight"], listen["http"]
        self.process = None

    def start(self, program=HEARTH):
        self.process = spawn([program, "serve", "--config", self.config], self.config.with_suffix(".log"))

    def stop(self, how=signal.SIGTERM):
        if self.process:
            stop(self.process, how)

    def children(self):
        tasks = Path(f"/proc/{self.process.pid}/task").glob("*/children")
        return [int(pid) for it in tasks for pid in it.read_text().split()]

    def sql_process(self):
        """The id of the child that runs DuckDB, once it has the warehouse open."""
        def find():
            files = ((pid, it.readlink().name) for pid in self.children() for it in Path(f"/proc/{pid}/fd").iterdir())
            return next((pid for pid, name in files if name == "hearth.duckdb"), None)

        return until(find, "the SQL process runs", ignoring=OSError)

    def status(self):
        """What the node says of itself and the others; nothing while it is away."""
        try:
            with urllib.request.urlopen(f"http://{self.http}/v1/status", timeout=5) as answer:
                return json.load(answer)
        except OSError:
            return {}

    def is_ready(self):
        try:
            with urllib.request.urlopen(f"http://{self.http}/readyz", timeout=5) as answer:
                return answer.status == 200
        except OSError:
            return False

    def wait_ready(self):
        def ready():
            assert self.process.poll() is None, f"{self.config} ended: {self.last_word()}"
            return self.is_ready()

        until(ready, f"{self.config} is ready", READY_WITHIN_S, self.last_word)

    def last_word(self):
        lines = self.config.with_suffix(".log").read_text(encoding="utf-8").splitlines()
        return lines[-1] if lines else "nothing in its log"
