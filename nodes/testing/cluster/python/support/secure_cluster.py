"""Starts a cluster with TLS and sign-in for a test, and makes accounts on it."""

import json
import os
import re
import ssl
import subprocess
import tomllib
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import adbc_driver_flightsql
from conftest import COMMAND_WITHIN_S, HEARTH, Cluster, Dev
from launcher import until

PASSWORD = "seven grey herons stand still"
TLS_ROOTS = adbc_driver_flightsql.DatabaseOptions.TLS_ROOT_CERTS.value


@dataclass
class Secure:
    cluster: Cluster
    folder: Path

    @property
    def owner(self) -> Path:
        return self.folder / "login.toml"

    @property
    def authority(self) -> str:
        return tomllib.loads(self.owner.read_text("utf-8"))["authority"]

    def run(self, *words: object, login: Path | None = None, typed: str = "") -> subprocess.CompletedProcess[str]:
        """`hearth` as somebody who has signed in; the owner where nobody is named."""
        environment = {**os.environ, "HEARTH_LOGIN": str(login or self.owner)}
        return subprocess.run(
            [HEARTH, *map(str, words)],
            env=environment,
            input=typed,
            capture_output=True,
            text=True,
            timeout=COMMAND_WITHIN_S,
            check=False,
        )

    def done(self, *words: object, login: Path | None = None) -> str:
        ended = self.run(*words, login=login)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout

    def person(self, name: str, *roles: str) -> Path:
        """Somebody new with these roles, signed in with a password of their own."""
        first, own = self.folder / f"{name}.first", self.folder / f"{name}.own"
        first.write_text("three old men play chess", "utf-8")
        own.write_text(PASSWORD, "utf-8")
        self.done("account", "set", name, *(word for role in roles for word in ("--role", role)))
        self.done("account", "password", name, "--password-file", first)
        login, ca = self.folder / f"{name}.toml", self.folder / "authority.pem"
        ca.write_text(self.authority, "utf-8")
        sign_in = ("login", self.cluster.grpc[0], "--ca", ca, "--name", name, "--password-file")
        self.done(*sign_in, first, login=login)
        # A password that somebody else knows is good for choosing another.
        self.done("account", "password", "--password-file", own, login=login)
        self.done(*sign_in, own, login=login)
        return login

    def sql(self, query: str, login: Path | None = None) -> list[dict[str, object]]:
        """Sees every acknowledged write, which `hearth sql` alone does not promise."""
        self.wait_recorded()
        return json.loads(self.done("sql", query, "--format", "json", login=login))

    def wait_recorded(self) -> None:
        """Waits until every warehouse has what any node has applied by now. All nodes must be running."""
        def statuses() -> list[dict[str, int]]:
            answers = [self.get("/v1/status", token_of(self.owner), node=at) for at in range(len(self.cluster.nodes))]
            return [json.loads(text) for _, text in answers] if all(code == 200 for code, _ in answers) else []

        def indexes(name: str) -> list[int]:
            return [status[name] for status in until(statuses, "every node knows the owner's token", 30)]

        applied = max(indexes("state_hash_index"))
        until(lambda: min(indexes("recorded_index")) >= applied, f"index {applied} is recorded", COMMAND_WITHIN_S)

    def get(self, path: str, token: str | None = None, posted: object = None, node: int = 0) -> tuple[int, str]:
        body = posted if posted is None or isinstance(posted, bytes) else json.dumps(posted).encode()
        request = urllib.request.Request(
            f"https://{self.cluster.http[node]}{path}", body, {"content-type": "application/json"}
        )
        if token:
            request.add_header("Authorization", f"Bearer {token}")
        context = ssl.create_default_context(cadata=self.authority)
        try:
            with urllib.request.urlopen(request, timeout=20, context=context) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as refused:
            return refused.code, refused.read().decode()

    def sql_restarts(self) -> int:
        """Of all nodes together."""
        pages = [self.get("/metrics", token_of(self.owner), node=at)[1] for at in range(len(self.cluster.http))]
        return sum(int(re.findall(r"^hearth_sql_restarts_total\S* (\d+)", it, re.M)[0]) for it in pages)


def token_of(login: Path) -> str:
    return str(tomllib.loads(login.read_text("utf-8"))["token"])


def authority_file(secure: Secure) -> Path:
    file = secure.folder / "authority.pem"
    file.write_text(secure.authority, "utf-8")
    return file


@contextmanager
def secure_cluster(
    folder: Path, people: int = 0, days: int = 0, nodes: int = 1, flags: tuple[str, ...] = ()
) -> Iterator[Secure]:
    """A running cluster. With `people`, a district is simulated into `folder/district` and loaded."""
    dev = Dev(folder, "--secure", *flags, nodes=nodes)
    try:
        secure = Secure(dev.ready(), folder)
        if people:
            secure.done("simulate", "--people", people, "--days", days, "--out", folder / "district")
            secure.done("load", folder / "district")
        yield secure
    finally:
        dev.stop()
