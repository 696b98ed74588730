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
    shutil.rmtree(site.dir(node), ignore_errors=True)
    site.dir(node).mkdir()
    for name, content in files.items():
        (site.dir(node) / name).write_bytes(content)
        (site.dir(node) / name).chmod(0o600)
