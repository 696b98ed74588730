"""Nodes with readings of two closed months, and a server that speaks S3."""

import csv
import io
import json
import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import boto3
from botocore.config import Config
from command_results import done
from conftest import Dev, connect, hearth
from moto.server import ThreadedMotoServer
from node import Node

MONTHS = ["2026-01", "2026-02"]
BUCKET = "district"
# Of every cell of every row.
SUM = "SELECT count(*), sum(hash(e))::VARCHAR FROM sensor_event e"


@dataclass(frozen=True)
class Nodes:
    each: list[Node]

    def run(self, *words: object, node: int = 0):
        return hearth(*words, address=self.each[node].grpc, within_s=120)

    def table(self, *words: object) -> list[dict[str, str]]:
        return list(csv.DictReader(io.StringIO(done(self.run(*words, "--format", "csv")))))

    def rows(self, query: str, node: int = 0) -> list[tuple]:
        with connect(self.each[node].flight, {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
            cursor.execute(query)
            return cursor.fetchall()

    def lake(self, node: int = 0) -> Path:
        return self.each[node].config.parent / "lake"

    def files(self, node: int = 0) -> list[str]:
        return sorted(str(path.relative_to(self.lake(node))) for path in self.lake(node).glob("*/*/*.parquet"))

    def start(self) -> None:
        for node in self.each:
            node.start()
        for node in self.each:
            node.wait_ready()

    def stop(self) -> None:
        for node in self.each:
            node.stop()


@contextmanager
def loaded(folder: Path, nodes: int, settings: str = "") -> Iterator[Nodes]:
    """The last two days of January and the first of February, in files of at most 1,000 readings."""
    dev = Dev(folder / "nodes", nodes=nodes)
    try:
        cluster = Nodes([Node(Path(node["config"])) for node in dev.ready().nodes])
    finally:
        ended = dev.stop()
    assert ended == 0, "hearth dev has not waited for its nodes"
    for node in cluster.each:
        with node.config.open("a", encoding="utf-8") as config:
            config.write(f"\n[lake]\nfile_rows = 1000\n{settings}\n")
    done(hearth("simulate", "--people", 60, "--days", 3, "--seed", 5, "--until", "2026-02-02", "--out", folder / "d"))
    try:
        cluster.start()
        done(cluster.run("load", folder / "d"))
        yield cluster
    finally:
        cluster.stop()


@dataclass(frozen=True)
class Store:
    client: object
    endpoint: str
    section: str

    def keys(self) -> list[str]:
        return sorted(each["Key"] for each in self.client.list_objects_v2(Bucket=BUCKET).get("Contents", []))

    def environment(self) -> dict[str, str]:
        """For an engine. With keys and an endpoint of its own it asks nobody else for any."""
        return {"AWS_ENDPOINT": self.endpoint, "AWS_ALLOW_HTTP": "true", "AWS_ACCESS_KEY_ID": "id",
                "AWS_SECRET_ACCESS_KEY": "secret", "AWS_REGION": "us-east-1"}


@contextmanager
def store(folder: Path) -> Iterator[Store]:
    logging.getLogger("werkzeug").setLevel(logging.ERROR)
    server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
    server.start()
    endpoint = f"http://127.0.0.1:{server.get_host_and_port()[1]}"
    client = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1", aws_access_key_id="id",
                          aws_secret_access_key="secret", config=Config(proxies={}))
    try:
        client.create_bucket(Bucket=BUCKET)
        (folder / "key").write_text("id\nsecret\n")
        made = Store(client, endpoint, f'[lake.bucket]\nendpoint = "{endpoint}"\nname = "{BUCKET}"\nprefix = "/care/"\n'
                                       f'region = "us-east-1"\nkey_file = "{folder / "key"}"')
        yield made
        for key in made.keys():
            client.delete_object(Bucket=BUCKET, Key=key)
    finally:
        server.stop()


def late(cluster: Nodes, folder: Path, name: str) -> None:
    event = {"event_id": name, "source": "late", "device_id": "d", "kind": "door", "event_time_us": 1_768_000_000_000_000}
    (folder / "late.ndjson").write_text(json.dumps(event) + "\n")
    done(cluster.run("replay", folder / "late.ndjson"))
