"""A secure cluster with more in its configuration, and the databases that it reads."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from conftest import REPOSITORY
from launcher import until
from node import Node
from secure_cluster import Secure

WITHIN_S = 60
DATABASE_PASSWORD = "dummy:pass word"
Database = tuple[int, Callable[[str], None]]


@contextmanager
def restarted(secure: Secure, configuration: str, outbox: str = "") -> Iterator[list[Node]]:
    """Starts the nodes of a stopped cluster with more tables, and more keys in `[outbox]`."""
    nodes = [Node(file) for file in sorted(secure.folder.glob("node*/node.toml"))]
    with ExitStack() as stack:
        for node in nodes:
            text = node.config.read_text("utf-8").replace("[outbox]\n", f"[outbox]\n{outbox}\n")
            node.config.write_text(f"{text}\n{configuration}", "utf-8")
            node.start()
            stack.callback(node.stop, signal.SIGKILL)
        until(lambda: secure.run("alert", "list").returncode == 0, "the cluster runs", WITHIN_S, lambda: logs(nodes))
        yield nodes


def logs(nodes: list[Node]) -> str:
    return "".join(node.config.with_suffix(".log").read_text("utf-8") for node in nodes)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


def certificate(folder: Path, name: str = "server") -> tuple[Path, Path]:
    """A self-signed certificate for 127.0.0.1, and its key."""
    public, key = folder / f"{name}.crt", folder / f"{name}.key"
    request = (f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name}"
               " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE")
    subprocess.run([*request.split(), "-out", public, "-keyout", key], check=True, capture_output=True)
    return public, key


class Databases(ExitStack):
    """Each server has a database `office`, and a user `reader` who must use TLS."""

    def __init__(self) -> None:
        super().__init__()
        unpacked = REPOSITORY / ".native/databases"
        if subprocess.call([REPOSITORY / "deploy/peers/fetch-databases", unpacked]):
            pytest.skip("the database servers come from Debian's packages, which apt could not fetch")
        # PostgreSQL refuses to run as root, and another user may be unable to enter the repository.
        self.user = "nobody" if os.geteuid() == 0 else None
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        shutil.copytree(unpacked, self.folder, symlinks=True, dirs_exist_ok=True)
        self.ca, self.key = certificate(self.folder)
        if self.user:
            shutil.chown(self.folder, self.user)
            shutil.chown(self.key, self.user)
        libraries = ":".join(map(str, self.folder.glob("**/lib/*-linux-gnu")))
        self.env = {"LD_LIBRARY_PATH": libraries, "LC_ALL": "C.UTF-8"}

    def run(self, command: str, text: str = "", check: bool = True) -> bool:
        ended = subprocess.run(command.split(), input=text, user=self.user, env=self.env, cwd=self.folder,
                               capture_output=True, encoding="utf-8", timeout=WITHIN_S, check=False)
        assert not (check and ended.returncode), ended.stderr
        return ended.returncode == 0

    def serve(self, server: str, client: str, stop: signal.Signals) -> Callable[[str], None]:
        process = self.enter_context(subprocess.Popen(server.split(), user=self.user, env=self.env, cwd=self.folder))
        self.callback(process.send_signal, stop)
        until(lambda: self.run(client, "SELECT 1", check=False), server, WITHIN_S)

        def execute(sql: str) -> None:
            self.run(f"{client} office", sql)

        self.run(client, "CREATE DATABASE office")
        return execute

    def postgresql(self) -> Database:
        programs, port = next(self.folder.glob("usr/lib/postgresql/*/bin")), free_port()
        self.run(f"{programs}/initdb --no-sync -U postgres -E UTF8 pg")
        (self.folder / "pg/pg_hba.conf").write_text("local all all trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n")
        execute = self.serve(
            f"{programs}/postgres -D pg -F -h 127.0.0.1 -p {port} -k {self.folder} --ssl=on --ssl_cert_file={self.ca}"
            f" --ssl_key_file={self.key} --timezone=Asia/Shanghai",
            f"{programs}/psql -X -v ON_ERROR_STOP=1 -h {self.folder} -p {port} -U postgres", signal.SIGQUIT)
        execute(f"CREATE USER reader PASSWORD '{DATABASE_PASSWORD}' IN ROLE pg_read_all_data")
        return port, execute

    def mysql(self) -> Database:
        self.run("mkdir my")
        port, local = free_port(), f"--no-defaults --socket={self.folder}/my.sock"
        server = (f"usr/sbin/mariadbd {local} --basedir={self.folder}/usr --datadir={self.folder}/my"
                  " --character-set-server=gbk --innodb-log-file-size=4M")
        tables = next(self.folder.glob("usr/share/*/*_system_tables.sql")).read_text("utf-8")
        self.run(f"{server} --bootstrap", f"CREATE DATABASE mysql;\nUSE mysql;\n{tables}")
        (self.folder / "users.sql").write_text(
            "CREATE USER admin@localhost;\nGRANT ALL ON *.* TO admin@localhost;\n"
            f"GRANT SELECT ON office.* TO reader@'127.0.0.1' IDENTIFIED BY '{DATABASE_PASSWORD}' REQUIRE SSL;\n")
        return port, self.serve(
            f"{server} --bind-address=127.0.0.1 --port={port} --skip-name-resolve --ssl-cert={self.ca}"
            f" --ssl-key={self.key} --init-file={self.folder}/users.sql",
            f"usr/bin/mariadb {local} --user=admin --default-character-set=utf8mb4", signal.SIGKILL)
