"""Single nodes, each by its own configuration and with a program of its own."""

import json
import signal
import subprocess
import time
import tomllib
import urllib.request
from pathlib import Path

from conftest import HEARTH, READY_WITHIN_S, STOP_WITHIN_S

PAUSE_S = 0.05


class Node:
    """A process of `hearth serve`; ended by its own process id. What it says goes into `node.log` beside its data."""

    def __init__(self, config: Path):
        self.config = config
        listen = tomllib.loads(config.read_text(encoding="utf-8"))["listen"]
        self.grpc, self.flight, self.http = listen["grpc"], listen["flight"], listen["http"]
        self.process = None

    def start(self, program=HEARTH):
        with self.config.with_suffix(".log").open("ab") as log:
            self.process = subprocess.Popen([program, "serve", "--config", self.config],
                                            stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self, how=signal.SIGTERM):
        if self.process is None or self.process.poll() is not None:
            return
        self.process.send_signal(how)
        try:
            self.process.wait(STOP_WITHIN_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait(STOP_WITHIN_S)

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


def until(true, what, within_s, why=lambda: ""):
    """Waits for something that comes by itself; gives what it gave."""
    begun = time.monotonic()
    deadline = begun + within_s
    while not (found := true()):
        assert time.monotonic() < deadline, f"not within {within_s} s: {what} {why()}"
        # Many conditions start a process, which competes with what is waited for.
        time.sleep(min(PAUSE_S + (time.monotonic() - begun) / 10, 0.4))
    return found
