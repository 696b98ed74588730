"""Configures, takes and lists scheduled backups."""

import json
import shutil
import time
from datetime import UTC, datetime

from conftest import hearth
from machines import until


def configure(site, node, text):
    site.kill(node)
    with (site.dir(node) / "node.toml").open("a") as config:
        config.write(f"\n{text}\n")
    site.start(node)


def backup(*words, config):
    return hearth("backup", *words, "--config", config, address="127.0.0.1:1", within_s=120)


def listed(config, *words):
    ran = backup("list", "--format", "json", *words, config=config)
    return json.loads(ran.stdout) if ran.returncode == 0 else []


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def archived(config):
    """Waits until the archive has everything that was acknowledged before, and gives that moment."""
    now = time.time()
    until(lambda: any(seconds(row["reaches"]) > now for row in listed(config)[-1:]))
    return datetime.fromtimestamp(now, UTC).isoformat()


def empty_machine(site, node, files):
    """A machine with nothing but these files. `node.toml` comes first, and says where `cluster.pem` goes."""
    for folder in (site.dir(node), site.dir(node).with_suffix(".keys")):
        shutil.rmtree(folder, ignore_errors=True)
    for name, content in files.items():
        file = site.keys(node) if name == "cluster.pem" else site.dir(node) / name
        file.parent.mkdir(exist_ok=True)
        file.write_bytes(content)
        file.chmod(0o600)


def configuration_and_keys(site, node):
    return {"node.toml": (site.dir(node) / "node.toml").read_bytes(), "cluster.pem": site.keys(node).read_bytes()}
