"""A real Mosquitto on a free port."""

import getpass
import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pytest
from conftest import REPOSITORY, free_base_port
from launcher import until

PEERS = REPOSITORY / ".native/peers"


def with_mosquitto() -> dict[str, str]:
    """The variables with which its programs are found."""
    if subprocess.call([REPOSITORY / "deploy/peers/fetch-mosquitto"]):
        pytest.skip("no Mosquitto; deploy/peers/fetch-mosquitto says why")
    return {"PATH": f"{os.environ['PATH']}:/usr/sbin:{PEERS}/usr/sbin:{PEERS}/usr/bin",
            "LD_LIBRARY_PATH": ":".join(map(str, PEERS.glob("usr/lib/*-linux-gnu")))}


@dataclass
class Mosquitto:
    port: int
    environment: dict[str, str]

    def publish(self, topic: str, messages: list[str], qos: int = 1, retain: bool = False) -> None:
        command = f"mosquitto_pub -h 127.0.0.1 -p {self.port} -q {qos} -t {topic} -l {'-r' * retain}"
        subprocess.run(command.split(), input="\n".join(messages) + "\n", text=True, env=self.environment, check=True)


@contextmanager
def mosquitto(folder: Path) -> Iterator[Mosquitto]:
    broker, file = Mosquitto(free_base_port(1), with_mosquitto()), folder / "mosquitto.conf"
    file.write_text(f"listener {broker.port} 127.0.0.1\nallow_anonymous true\nlog_dest none\n"
                    f"max_queued_messages 0\nuser {getpass.getuser()}")
    with subprocess.Popen(["mosquitto", "-c", file], env=broker.environment) as process:
        try:
            until(lambda: socket.create_connection(("127.0.0.1", broker.port)), ignoring=OSError).close()
            yield broker
        finally:
            process.kill()
