"""What a released program stored opens in this one, as nodes and as a backup, and gives the same answers.

The data and what they answered then are in `nodes/testing/released`, a folder for each commit."""

import hashlib
import itertools
import json
import re
import time

import pytest
from conftest import REPOSITORY, connect, free_base_port, hearth
from datafusion import SessionContext
from lakes import Nodes, late
from launcher import until
from node import Node
from plain_http import lines, post
from pyarrow import input_stream, ipc, parquet
from released_data import START, check_tables, moved, stored_nodes, unpacked, with_addresses
from shim import DAY_S, shifted_clock

pytestmark = pytest.mark.always

RELEASED = sorted(path.parent for path in (REPOSITORY / "nodes/testing/released").glob("*/answers.json"))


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


def answers_of(kit, way):
    answers = json.loads((kit / "answers.json").read_text(encoding="utf-8"))
    # A timer raised its third case after the backup was taken, and before the answers were recorded.
    if kit.name == "0eb85b17" and way is stored_nodes:
        answers["tables"]["alert"]["log_index"] = 485
    elif kit.name == "0eb85b17":
        digest = hashlib.sha256(b"a000000000331-1\na000000000336-2").hexdigest()
        answers["tables"]["alert"] |= {"rows": 2, "sha256": digest}
    return answers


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
        yield nodes, answers_of(kit, way) | {"start_s": start_s}
    finally:
        for node in nodes:
            node.stop()


def test_every_table_has_its_rows(opened):
    nodes, answers = opened
    for node in nodes:
        with connect(node.flight, {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
            check_tables(cursor, answers)


def test_an_upgrade_uncovers_no_danger(opened):
    nodes, _ = opened
    listed = json.loads(hearth("protection", "list", "--format", "json", address=nodes[0].grpc).stdout)
    assert {it["state"] for it in listed} == {"covered"}, listed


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


def test_nodes_that_start_together_take_what_version_1_1_takes(opened):
    nodes, answers = opened
    alarm = {"event_id": "1", "device_id": "together-1", "kind": "gas.alarm", "value": 0, "source": "together",
             "event_time_us": int(answers["start_s"] * 1e6)}
    status, answer = post(nodes[1].http, lines(alarm), "application/x-ndjson")
    assert (status, answer["accepted"]) == (200, 1), answer
    until(lambda: nodes[1].status()["can_finish_upgrade"], "the rest of the upgrade waits for the operator", 30)


def test_a_backup_is_taken_before_the_upgrade_is_finished(opened, tmp_path):
    nodes, _ = opened
    if not nodes[0].config.name.startswith("new-"):
        pytest.skip("stored nodes announce their old Flight addresses")
    taken = hearth("cluster", "backup", "--out", tmp_path / "backup", "--open", address=nodes[0].grpc)
    assert taken.returncode == 0, taken.stderr
    files = json.loads((tmp_path / "backup/backup.json").read_text("utf-8"))["files"]
    rows = {file["name"]: file["rows"] for file in files if "table" in file}
    assert "history/sensor_event-00001.arrows.zst" in rows
    for name, count in rows.items():
        assert ipc.open_stream(input_stream(tmp_path / "backup" / name)).read_all().num_rows == count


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
            done("payout", "confirm-restore", "--reason", "asked the bank", "--by", "li")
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


@pytest.mark.parametrize("opened", [(REPOSITORY / "nodes/testing/released/5e8836c", stored_nodes)], indirect=True)
def test_lake_files_with_and_without_a_time_zone_read_together(opened, tmp_path):
    cluster = Nodes(opened[0])
    late(cluster, tmp_path, "late")
    assert cluster.run("lake", "seal").returncode == 0
    until(lambda: cluster.files(0) == cluster.files(1) == cluster.files(2), "all made the files", 60)
    files = [cluster.lake() / file for file in cluster.files()]
    assert {parquet.read_schema(file).field("ts").type.tz for file in files} == {None, "UTC"}
    page = (REPOSITORY / "docs/how-to/use-the-lake.md").read_text("utf-8")
    [create] = re.findall(r"CREATE EXTERNAL TABLE[^`]+", page)
    engine = SessionContext()
    engine.sql(create.replace("'lake/", f"'{cluster.lake()}/"))
    times = sorted(row["ts"] for row in engine.sql("SELECT ts FROM sensor_event").to_pylist())
    assert len(times) == sum(parquet.read_metadata(file).num_rows for file in files)
    assert [(it,) for it in times] == cluster.rows(f"SELECT ts FROM sensor_event WHERE ts <= '{times[-1]}' ORDER BY 1")
