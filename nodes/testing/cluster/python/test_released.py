"""What a released program stored opens in this one, as nodes and as a backup, and gives the same answers.

The data and what they answered then are in `nodes/testing/released`, a folder for each commit."""

import hashlib
import itertools
import json
import re
import tarfile
import time
import tomllib
from datetime import UTC, datetime

import pyarrow
import pytest
from conftest import REPOSITORY, connect, free_base_port, hearth
from node import Node
from shim import DAY_S, shifted_clock
from test_http import lines, post

RELEASED = sorted(path.parent for path in (REPOSITORY / "nodes/testing/released").glob("*/answers.json"))
# Shortly after a release's answers were recorded. Models read ages, so scores change with the month.
START = dict.fromkeys(["a796ad9", "5e8836c", "4d47a23b"], datetime(2026, 12, 31, 6, tzinfo=UTC))
START["e0ef926e"] = datetime(2027, 1, 2, 8, tzinfo=UTC)


def unpacked(archive, folder):
    with pyarrow.input_stream(archive, compression="zstd") as stream, tarfile.open(fileobj=stream, mode="r|") as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(folder)


def moved(text, folder, base_port):
    """A stored configuration on other ports, and which of the old addresses is where."""
    text = text.replace("@DIR@", str(folder))
    text = re.sub("^onnxruntime = .*\n", "", text, flags=re.MULTILINE)
    members = tomllib.loads(text)["cluster"]["members"]
    addresses = [member[port] for member in members for port in ("grpc", "flight", "raft", "http")]
    lowest = min(int(address.rpartition(":")[2]) for address in addresses)
    return text, {old: f"127.0.0.1:{base_port + int(old.rpartition(':')[2]) - lowest}" for old in addresses}


def with_addresses(text, moves):
    return re.sub(r"127\.0\.0\.1:\d+", lambda old: moves[old[0]], text)


def stored_nodes(kit, folder):
    """The nodes as they were left. Their log holds the old addresses of all members: those of the raft ports
    are dialled elsewhere, the others are reached by nobody, so each node has to be asked by itself."""
    base_port = free_base_port(3)
    for config in sorted(folder.glob("node*/node.toml")):
        text, moves = moved(config.read_text(encoding="utf-8"), folder, base_port)
        own, members = text.split("[cluster]")
        dial = "".join(f'"{old}" = "{new}"\n' for old, new in moves.items())
        config.write_text(f"{with_addresses(own, moves)}[cluster]{members}\n[raft.dial]\n{dial}", encoding="utf-8")
        yield Node(config)


def restored_nodes(kit, folder):
    """A new cluster on new ports, each node from the same backup."""
    unpacked(kit / "backup.tar.zst", folder)
    base_port = free_base_port(3)
    for stored in sorted(folder.glob("node*/node.toml")):
        home = folder / f"new-{stored.parent.name}"
        text, moves = moved(stored.read_text(encoding="utf-8"), folder, base_port)
        text = with_addresses(text, moves).replace(str(stored.parent), str(home))
        text = re.sub("^cluster_id = .*", 'cluster_id = "restored"', text, flags=re.MULTILINE)
        config = folder / f"{home.name}.toml"
        config.write_text(text, encoding="utf-8")
        done = hearth("cluster", "restore", folder / "backup", "--config", config)
        assert done.returncode == 0, done.stderr
        yield Node(config)


@pytest.fixture(scope="module", params=itertools.product(RELEASED, (stored_nodes, restored_nodes)),
                ids=lambda each: f"{each[0].name}-{each[1].__name__}")
def opened(request, tmp_path_factory):
    kit, way = request.param
    folder = tmp_path_factory.mktemp("released")
    unpacked(kit / "nodes.tar.zst", folder)
    nodes, start_s = [], START[kit.name].timestamp()
    try:
        with pytest.MonkeyPatch.context() as patch:
            shifted_clock(folder, patch)((start_s - time.time()) / DAY_S)
            nodes = list(way(kit, folder))
            for node in nodes:
                node.start()
        for node in nodes:
            node.wait_ready()
        yield nodes, json.loads((kit / "answers.json").read_text(encoding="utf-8")) | {"start_s": start_s}
    finally:
        for node in nodes:
            node.stop()


def text_of(cell):
    """A cell as `hearth sql --format json` has it, read by Python's parser."""
    if hasattr(cell, "isoformat"):
        return cell.isoformat().removesuffix("000")
    if isinstance(cell, list):
        return json.dumps(cell, ensure_ascii=False)
    return str(cell)


def rows_until(log_index, name, columns):
    """What the table held at an entry of the log, which has gone on since: timers raise cases and close them."""
    if name == "alert":
        known = f"SELECT alert_id FROM alert_history WHERE log_index <= {log_index}"
        return f"SELECT alert_id FROM alert WHERE alert_id IN ({known})"
    if name == "model_version":
        return "SELECT model || version FROM model_version"
    listed = ", ".join(f'"{column}"' for column in columns)
    return f"SELECT {listed} FROM {name}" + (f" WHERE log_index <= {log_index}" if "log_index" in columns else "")


def digest_of(cursor, query):
    """The number of rows and their digest."""
    cursor.execute(query)
    rows = zip(*(column.to_pylist() for column in cursor.fetch_arrow_table().columns))
    found = sorted("|".join(text_of(cell) for cell in row if cell is not None) for row in rows)
    return len(found), hashlib.sha256("\n".join(found).encode()).hexdigest()


def check_tables(cursor, answers):
    tables = answers["tables"].items()
    found = {name: digest_of(cursor, rows_until(answers["log_index"], name, was["columns"])) for name, was in tables}
    assert found == {name: (was["rows"], was["sha256"]) for name, was in tables}


def test_every_table_has_its_rows(opened):
    nodes, answers = opened
    for node in nodes:
        with connect(node.flight, {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
            check_tables(cursor, answers)


def test_decisions_can_be_run_again(opened):
    nodes, answers = opened
    for node in nodes:
        said = [hearth("audit", "verify", "--only", address=node.grpc)]
        said += [hearth("audit", "replay", decision, address=node.grpc) for decision in answers["decisions"]]
        assert [each.returncode for each in said] == [0] * len(said), said
        assert all(json.loads(each.stdout)["identical"] for each in said[1:])


def test_scores_are_as_they_were(opened):
    nodes, answers = opened
    for node in nodes:
        for resident, was in answers["scores"].items():
            said = hearth("score", "subsidy_triage", resident, "--version", answers.get("version", "1"),
                          "--format", "json", address=node.grpc)
            found = json.loads(said.stdout)
            assert {name: found[name] for name in was} == was, said


def test_a_backup_is_taken_before_the_upgrade_is_finished(opened, tmp_path):
    nodes, _ = opened
    if not nodes[0].config.name.startswith("new-"):
        pytest.skip("stored nodes announce their old Flight addresses")
    taken = hearth("cluster", "backup", "--out", tmp_path / "backup", "--open", address=nodes[0].grpc)
    assert taken.returncode == 0, taken.stderr


def test_the_log_goes_on(opened):
    nodes, answers = opened
    event = {"event_id": "1", "device_id": "later-1", "kind": "motion", "value": 1, "source": "later",
             "event_time_us": int(answers["start_s"] * 1e6)}
    status, answer = post(nodes[0].http, lines(event), "application/x-ndjson")
    assert (status, answer["accepted"]) == (200, 1), answer
    for node in nodes:
        with connect(node.flight, {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
            cursor.execute("SELECT count(*) FROM sensor_event WHERE source = 'later'")
            assert cursor.fetchone() == (1,)


def test_a_batch_that_was_sent_keeps_its_file_and_is_not_paid_again(opened, tmp_path):
    nodes, answers = opened
    addresses = ",".join(node.grpc for node in nodes)

    def done(*words):
        said = hearth(*words, "--format", "json", address=addresses)
        assert said.returncode == 0, said.stderr
        return said.stdout

    batches = json.loads(done("payout", "list"))
    assert len(batches) == ("payout_batch" in answers["tables"])
    for batch in batches:
        done("cluster", "finish-upgrade")
        if nodes[0].config.name.startswith("new-"):
            done("payout", "confirm-restore", "--why", "asked the bank", "--by", "li")
        name, answer = batch["batch"], tmp_path / "answer.csv"
        titles, *rows = sent = done("payout", "file", name).splitlines()
        assert hashlib.sha256("\r\n".join([*sent, ""]).encode()).hexdigest() == batch["sha256"]
        answer.write_text("\n".join([f"{titles},状态,原因", *(f"{row},成功," for row in rows)]), "utf-8")
        done("payout", "answer", name, answer)
        done("payout", "reconcile", name, "--release", answer, "--statement", answer, "--by", "li")
        done("payout", "do", "close", name, "--by", "li")
        assert done("payout", "file", name).splitlines() == sent
        again = hearth("payout", "draft", "again", "--month", batch["month"], "--by", "li", address=addresses)
        assert "nothing is due" in again.stderr
