"""Nodes made by `hearth new` and `hearth join`, each in a folder that stands for its machine."""

import json
import os
import re
import signal
import time
import tomllib
from pathlib import Path

import launcher
from conftest import HEARTH, Cluster, free_base_port
from launcher import spawn, stop
from secure_cluster import PASSWORD, Secure, token_of


def until(condition, within_s=60):
    """A port or a file of a machine that is starting may not be there yet."""
    return launcher.until(condition, within_s=within_s, ignoring=OSError)


def event(name, kind="motion"):
    return {"event_id": name, "device_id": f"d-{name}", "kind": kind, "value": 1, "source": "gw",
            "event_time_us": int(time.time() * 1e6)}


class Machines:
    """With `disk_mib`, each node has a file system of that size in a mount namespace of its own."""

    def __init__(self, folder, disk_mib=None):
        self.folder, self.disk_mib, self.base, self.running = folder, disk_mib, free_base_port(3), {}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill(*self.running)

    def dir(self, node):
        return self.folder / f"n{node}"

    def keys(self, node):
        """Where the node's configuration expects `cluster.pem`."""
        return Path(tomllib.loads((self.dir(node) / "node.toml").read_text())["security"]["cluster_file"])

    def port(self, node):
        return self.base + 10 * (node - 1)

    def at(self, node):
        ports = {"grpc": f"127.0.0.1:{self.port(node)}", "http": f"127.0.0.1:{self.port(node) + 3}"}
        return Secure(Cluster(0, [ports]), self.folder)

    def inside(self, node, name):
        return f"/proc/{self.running[node].pid}/root{self.dir(node)}/{name}"

    def start(self, node, *words):
        self.dir(node).mkdir(exist_ok=True)
        command = [HEARTH, *map(str, words or ("serve", "--config", "node.toml"))]
        if self.disk_mib:
            mount = f'mount -t tmpfs -o size={self.disk_mib}m tmpfs "$PWD" && exec "$@"'
            command = ["unshare", "-rm", "sh", "-c", mount, "sh", *command]
        self.spawn(node, command, cwd=self.dir(node))

    def spawn(self, node, args, **settings):
        self.running[node] = spawn(args, self.folder / f"n{node}.log", **settings)

    def kill(self, *nodes):
        for node in nodes:
            stop(self.running.pop(node), signal.SIGKILL)

    def ready(self, node):
        until(lambda: self.at(node).get("/readyz")[0] == 200)

    def found(self):
        self.start(1, "new", "127.0.0.1", "--dir", self.dir(1), "--port", self.port(1))
        self.line = until(lambda: re.search(r"hearth login (\S+)@", (self.folder / "n1.log").read_text()))[1]
        first = self.folder / "n1.keys/first-password"
        self.at(1).done("login", f"{self.line}@127.0.0.1:{self.port(1)}", "--name", "owner", "--password-file", first)
        (self.folder / "password").write_text(PASSWORD)
        self.at(1).done("account", "password", "--password-file", self.folder / "password")
        self.sign_in(1)

    def sign_in(self, node):
        line = f"{self.line}@127.0.0.1:{self.port(node)}"
        self.at(node).done("login", line, "--name", "owner", "--password-file", self.folder / "password")

    def join(self, *nodes):
        line = re.search(r"hearth1\S+", self.at(1).done("account", "invite"))[0]
        for node in nodes:
            self.start(node, "join", line, "127.0.0.1", "--dir", self.dir(node), "--port", self.port(node))
            self.ready(node)
        until(lambda: all("members" in self.status(node) for node in nodes))
        until(lambda: all(member["role"] != "learner" for member in self.status(nodes[-1])["members"]))

    def get(self, node, path, posted=None):
        return self.at(node).get(path, token_of(self.at(node).owner), posted)

    def status(self, node):
        return json.loads(self.get(node, "/v1/status")[1])

    def post(self, node, *events):
        return self.get(node, "/v1/events", "\n".join(map(json.dumps, events)).encode())[0]

    def leave_free(self, node, mib):
        with open(self.inside(node, "filler"), "ab") as filler:
            disk = os.fstatvfs(filler.fileno())
            size = max(1, filler.tell() + disk.f_bavail * disk.f_frsize - (mib << 20))
            filler.truncate(size)
            os.posix_fallocate(filler.fileno(), 0, size)
