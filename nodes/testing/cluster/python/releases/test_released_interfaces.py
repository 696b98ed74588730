"""The commands, options, columns, metrics, keys, routes, reports and protocol fields of 1.1 are still offered."""

import gzip
import json
import re
from http.client import HTTPConnection

import pytest
from conftest import REPOSITORY, Dev, hearth

pytestmark = pytest.mark.always

LISTED = REPOSITORY / "nodes/testing/released/0eb85b17/interfaces.txt.gz"
RELEASED = set(gzip.decompress(LISTED.read_bytes()).decode().splitlines())
# Each has its upgrade step in CHANGELOG.md.
REMOVED = ["command cluster take-shipped --check-in", "command rules show --suggested"]


def released(kind):
    return {line.removeprefix(f"{kind} ") for line in RELEASED if line.startswith(kind)}


def protocol(folder):
    """Each field with its type and number, and each call with its messages."""
    for file in folder.glob("h*.proto"):
        text = " ".join(re.sub("//.*", "", file.read_text("utf-8")).split())
        for name, body in re.findall(r"(?:message|service) (\w+) {(.*?)(?= (?:message|service) \w+ {|$)", text):
            items = re.findall(r"([^;{}]+);", body)
            yield from (f"protocol {name} {it.strip().removeprefix('optional ')}" for it in items)


def commands():
    for command in {it.partition(" --")[0] for it in released("command")}:
        text = hearth(*command.split(), "--help").stdout
        if f"hearth {command}" in text:
            yield f"command {command}"
            shown = re.findall(r"^ +(?:-\w, )?(--[a-z-]+)", text, re.M)
            yield from (f"command {command} {it}" for it in shown)


def keys(file):
    for section, body in re.findall(r"^\[+([\w.]+)(.*?)(?=^\[|\Z)", file.read_text("utf-8"), re.M | re.S):
        yield from (f"key {section}.{it}" for it in re.findall(r"^(\w+) =", body, re.M))


def served(cluster):
    def request(method, path):
        connection = HTTPConnection(cluster.http[0], timeout=60)
        connection.request(method, path, headers={"content-type": "application/x-www-form-urlencoded"})
        return connection.getresponse()

    query = ("SELECT format('column {}.{} {}', table_name, column_name, data_type) AS line "
             "FROM information_schema.columns WHERE table_schema = 'civil'")
    yield from (it["line"] for it in json.loads(hearth("sql", query, "--format=json", address=cluster.grpc[0]).stdout))
    for method, path, _ in map(str.split, released("route")):
        yield f"route {method} {path} {request(method, path).status}"
    yield from (f"metric {it}" for it in re.findall("# TYPE (.*)", request("GET", "/metrics").read().decode()))
    for report in json.load(request("GET", "/v1/reports")):
        yield f"report {report['id']}"
        yield from (f"report {report['id']} {it}" for it in report["parameters"])


def test_nothing_that_was_released_is_missing(tmp_path):
    dev = Dev(tmp_path, nodes=1)
    try:
        offered = set(served(dev.ready()))
    finally:
        dev.stop()
    offered.update(commands(), keys(tmp_path / "node1/node.toml"), protocol(REPOSITORY / "nodes/api/proto"))
    assert sorted(RELEASED - offered) == REMOVED
