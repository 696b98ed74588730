"""Districts and a city on one shared folder or bucket, each a cluster with TLS and sign-in."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from conftest import Dev
from launcher import until
from node import Node
from secure_cluster import Secure

CODES = ["990101", "990102", "990103"]
WITHIN_S = 120


def full(code: str) -> str:
    return code.ljust(12, "0")


@dataclass
class Member(Secure):
    """A cluster whose nodes the test starts and stops."""

    nodes: list[Node]

    def start(self) -> None:
        for node in self.nodes:
            node.start()
        for at, node in enumerate(self.nodes):
            until(partial(self.is_ready, at), f"{node.config} is ready", WITHIN_S, node.last_word)

    def is_ready(self, at: int) -> bool:
        assert self.nodes[at].process.poll() is None, self.nodes[at].last_word()
        try:
            return self.get("/readyz", node=at)[0] == 200
        except OSError:
            return False

    def stop(self) -> None:
        for node in self.nodes:
            node.stop()

    def configure(self, section: str) -> None:
        """Replaces `[city]` and all after it. It applies from the next start."""
        for node in self.nodes:
            before = node.config.read_text("utf-8").split("\n[city]\n")[0]
            node.config.write_text(f"{before}\n[city]\n{section}\n", "utf-8")


@contextmanager
def members(
    folder: Path, sections: dict[str, str], nodes: int = 1, flags: tuple[str, ...] = ()
) -> Iterator[dict[str, Member]]:
    """A running cluster for each name, with this text below `[city]`."""
    def found(name: str) -> Member:
        dev = Dev(folder / name, "--secure", *flags, nodes=nodes)
        try:
            cluster = dev.ready()
        finally:
            dev.stop()
        return Member(cluster, folder / name, [Node(Path(node["config"])) for node in cluster.nodes])

    with ExitStack() as running:
        made = {}
        for name, section in sections.items():
            made[name] = found(name)
            made[name].configure(section)
            running.callback(made[name].stop)
            # It has to hold its ports before the next cluster looks for free ones.
            made[name].start()
        yield made


def publishing(
    store: str, code: str, published_class: str = "sensitive", every_seconds: int = 3600, more: str = ""
) -> str:
    """`store` is `dir = ...` or a `[city.bucket]`."""
    return (f'keep_seconds = 2\n{store}\n[city.publish]\ndistrict = "{code}"\nclass = "{published_class}"\n'
            f"every_seconds = {every_seconds}\n{more}")


def following(store: str, codes: list[str], more: str = "") -> str:
    return f"keep_seconds = 2\n{store}\n[city.endpoint]\ndistricts = {json.dumps(codes)}\npoll_seconds = 1\n{more}"


@dataclass
class City:
    bucket: Path
    districts: dict[str, Member]
    endpoint: Member

    def manifest(self, code: str) -> dict:
        return json.loads((self.bucket / code / "manifest.json").read_text("utf-8"))

    def publish(self, *codes: str) -> None:
        """Returns once the city shows all that these districts, or all, have acknowledged."""
        for code in codes or self.districts:
            self.districts[code].done("city", "publish")
        self.wait_shown(*codes)

    def wait_shown(self, *codes: str) -> None:
        wanted = {full(code): self.manifest(code)["log_index"] for code in codes or self.districts}

        def is_shown() -> bool:
            shown = {row["district"]: row.get("log_index") or 0 for row in self.endpoint.sql("FROM district_status")}
            return all(shown[code] >= index for code, index in wanted.items())

        until(is_shown, f"the city shows {wanted}", WITHIN_S)


@contextmanager
def simulated_city(folder: Path, people: int = 120) -> Iterator[City]:
    """Three districts, each loaded from `FOLDER/CODE/district` and published. They publish again only when asked."""
    bucket = folder / "bucket"
    bucket.mkdir(parents=True)
    store = f'dir = "{bucket}"'
    sections = {code: publishing(store, code) for code in CODES} | {"city": following(store, CODES)}
    with members(folder, sections) as clusters:
        city = City(bucket, {code: clusters[code] for code in CODES}, clusters["city"])

        def load(code: str) -> None:
            district, seed = city.districts[code], CODES.index(code) + 1
            files = district.folder / "district"
            district.done("simulate", "--people", people + 10 * seed, "--days", 1, "--seed", seed, "--district", code,
                          "--out", files)
            district.done("load", files)

        with ThreadPoolExecutor(2) as pool:
            list(pool.map(load, CODES))
        city.publish()
        yield city
