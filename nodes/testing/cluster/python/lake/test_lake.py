"""Closed months leave the warehouses for Parquet files, and nobody who asks can tell."""

import hashlib
import json
import re
import shutil
import signal
import urllib.request
from collections.abc import Iterator

import pytest
from command_results import DAMAGED, REFUSED, done, fails
from lakes import BUCKET, MONTHS, SUM, Nodes, late, loaded, store
from launcher import until

ABSENT = 6
WITHIN_S = 90
OPEN = "SELECT count(*) FROM sensor_event_open"
QUESTIONS = [
    SUM,
    "SELECT kind, count(*) FROM hearth.civil.sensor_event WHERE ts >= '2026-01-31 12:00' GROUP BY 1 ORDER BY 1",
    "SELECT count(*) FROM sensor_event AS OF TIMESTAMP '2100-01-01'",
    "FROM planning.events_daily(since := '2026-01-29', until := '2026-02-02')",
    "FROM features_at('fall_risk', (SELECT resident_key, TIMESTAMP '2026-02-01 03:00:00Z' FROM resident)) ORDER BY 1",
    "SELECT column_name, data_type, comment FROM duckdb_columns() WHERE table_name = 'sensor_event' ORDER BY 1",
]


def has_moved(cluster: Nodes, node: int) -> bool:
    tables = cluster.rows("SELECT 1 FROM duckdb_tables() WHERE table_name = 'sensor_event_open'", node)
    return bool(tables) and cluster.rows(OPEN, node) == [(0,)]


def states(cluster: Nodes) -> tuple[int, list[tuple[int, str]]]:
    verified = cluster.run("lake", "verify", "--format", "json")
    return verified.returncode, [(row["node"], row["state"]) for row in json.loads(verified.stdout) if row["files"]]


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Nodes, list[list[tuple]]]]:
    """Sealed while one node was dead; with what was answered before."""
    with loaded(tmp_path_factory.mktemp("lake"), 3) as cluster:
        before = [cluster.rows(question) for question in QUESTIONS]
        cluster.each[2].stop(signal.SIGKILL)
        sealed = cluster.table("lake", "seal")
        assert [row["month"] for row in sealed] == MONTHS
        assert sum(int(row["readings"]) for row in sealed) == before[0][0][0] > 2_000
        cluster.each[2].start()
        cluster.each[2].wait_ready()
        for node in range(3):
            until(lambda node=node: has_moved(cluster, node), f"node {node} reads the files", WITHIN_S)
        yield cluster, before


def test_every_node_has_the_same_files_and_answers_as_before(three):
    cluster, before = three
    hashes = dict(cluster.rows("SELECT path, sha256 FROM lake_file"))
    for node in range(3):
        assert cluster.files(node) == sorted(hashes)
        assert {path: hashlib.sha256((cluster.lake(node) / path).read_bytes()).hexdigest() for path in hashes} == hashes
        assert [cluster.rows(question, node) for question in QUESTIONS] == before
    assert all(before) and "0 differ" in done(cluster.run("verify-parity"))
    assert [row["month"] for row in cluster.table("lake", "list")] == MONTHS
    assert cluster.table("lake", "seal") == []
    assert "not over yet" in fails(cluster.run("lake", "seal", "--month", "2999-01"), REFUSED)
    assert "YYYY-MM" in fails(cluster.run("lake", "seal", "--month", "March"), REFUSED)


def test_a_damaged_file_is_named_and_mended_by_another_nodes_copy(three):
    cluster, before = three
    path = cluster.files()[0]
    bytes_ = bytearray((cluster.lake(1) / path).read_bytes())
    bytes_[100] ^= 1
    (cluster.lake(1) / path).write_bytes(bytes_)
    assert states(cluster) == (DAMAGED, [(1, "whole"), (2, "whole"), (2, "damaged"), (3, "whole")])
    with urllib.request.urlopen(f"http://{cluster.each[1].http}/metrics", timeout=5) as answer:
        assert 'hearth_lake_troubles{group="main"} 1' in answer.read().decode()
    with pytest.raises(Exception, match="copy it from another node"):
        cluster.rows(SUM, 1)
    (cluster.lake(1) / path).unlink()
    assert path in cluster.run("lake", "verify").stdout
    shutil.copy(cluster.lake(0) / path, cluster.lake(1) / path)
    assert states(cluster) == (0, [(1, "whole"), (2, "whole"), (3, "whole")])
    assert cluster.rows(SUM, 1) == before[0]


def test_a_node_that_lost_its_warehouse_and_its_lake_comes_to_the_same_files(three):
    cluster, before = three
    node = cluster.each[2]
    done(cluster.run("cluster", "snapshot", node=2))
    node.stop()
    shutil.rmtree(cluster.lake(2))
    for file in node.config.parent.glob("hearth.duckdb*"):
        file.unlink()
    node.start()
    node.wait_ready()
    until(lambda: has_moved(cluster, 2), "the node reads the files", WITHIN_S)
    assert cluster.files(2) == cluster.files(0) and cluster.rows(SUM, 2) == before[0]


def test_a_backup_has_the_sealed_readings_and_its_cluster_seals_them_alike(three, tmp_path):
    cluster, before = three
    done(cluster.run("cluster", "backup", "--out", tmp_path / "backup"))
    with loaded(tmp_path, 1) as other:
        other.stop()
        config = other.each[0].config
        for left in config.parent.iterdir():
            if left != config:
                shutil.rmtree(left) if left.is_dir() else left.unlink()
        config.write_text(config.read_text().replace('cluster_id = "', 'cluster_id = "other-'))
        done(other.run("cluster", "restore", tmp_path / "backup", "--config", config))
        other.start()
        until(lambda: has_moved(other, 0), "the restored node reads the files", WITHIN_S)
        assert other.files() == cluster.files() and other.rows(SUM) == before[0]


def test_a_node_that_catches_up_seals_forgets_and_corrects_as_the_others_did(three, tmp_path):
    cluster, _ = three
    [(key, name)] = cluster.rows("SELECT resident_key, name_mask FROM resident ORDER BY 1 LIMIT 1")
    named = f"SELECT count(*) FROM register_history WHERE key = '{key}' AND contains(cells, '{name}')"
    assert cluster.rows(named, 2) != [(0,)]
    cluster.stop()
    for node in cluster.each:
        node.config.write_text(re.sub(r"keep_entries = \d+", "keep_entries = 0", node.config.read_text()))
    cluster.start()
    cluster.each[2].stop()
    done(cluster.run("forget", key, "--reason", "asked", "--yes"))
    wrong = cluster.rows("SELECT source, event_id FROM sensor_event WHERE kind = 'door' ORDER BY ts, 1, 2 LIMIT 2")
    done(cluster.run("events", "withdraw", *wrong[0], "--reason", "a test"))
    done(cluster.run("events", "correct", *wrong[1], "--time", "2026-02-01T12:00:00Z", "--reason", "its clock"))
    late(cluster, tmp_path, "missed")
    done(cluster.run("lake", "seal"))
    for node in (0, 1):
        done(cluster.run("cluster", "snapshot", node=node))
    cluster.each[2].start()
    cluster.each[2].wait_ready()
    until(lambda: cluster.files(2) == cluster.files(0), "the node has the late file", WITHIN_S)
    assert cluster.rows(named, 2) == [(0,)] and cluster.rows(SUM, 2) == cluster.rows(SUM)
    versions = "SELECT event_id, month(e.ts) FROM sensor_event e SEMI JOIN event_correction USING (source, event_id)"
    assert cluster.rows(versions, 2) == [(wrong[1][1], 2)]


def test_the_leader_seals_by_itself_and_what_comes_late_gets_a_file_of_its_own(tmp_path):
    with loaded(tmp_path, 1, "seal_after_days = 30\nseal_every_seconds = 1") as cluster:
        until(lambda: has_moved(cluster, 0), "both months are sealed", WITHIN_S)
        files, [(readings, _)] = cluster.files(), cluster.rows(SUM)
        late(cluster, tmp_path, "one")
        assert cluster.rows(SUM)[0][0] == readings + 1
        until(lambda: has_moved(cluster, 0), "the late reading is sealed", WITHIN_S)
        assert len(cluster.files()) == len(files) + 1 and cluster.rows(SUM)[0][0] == readings + 1


def test_old_months_lie_in_the_bucket_alone(tmp_path):
    with store(tmp_path) as bucket, loaded(tmp_path, 1, f"near_months = 0\n{bucket.section}") as cluster:
        before = [cluster.rows(question) for question in QUESTIONS]
        done(cluster.run("lake", "seal"))
        paths = sorted(path for (path,) in cluster.rows("SELECT path FROM lake_file"))
        assert bucket.keys() == [f"care/{path}" for path in paths] and cluster.files() == [] and has_moved(cluster, 0)
        assert [cluster.rows(question) for question in QUESTIONS] == before

        # More months are to be near: they come back, and from then on each copy mends the other.
        cluster.stop()
        config = cluster.each[0].config
        config.write_text(config.read_text().replace("near_months = 0", "near_months = 1200"))
        cluster.start()
        until(lambda: cluster.files() == paths, "the files are fetched", WITHIN_S)
        bucket.client.put_object(Bucket=BUCKET, Key=f"care/{paths[0]}", Body=b"something else")
        (cluster.lake() / paths[1]).write_bytes(bytes((cluster.lake() / paths[1]).stat().st_size))
        assert states(cluster) == (0, [(1, "whole"), (1, "mended"), (1, "mended")])
        assert states(cluster) == (0, [(1, "whole")]) and cluster.rows(SUM) == before[0]


def test_nothing_leaves_the_folder_while_the_bucket_is_away(tmp_path):
    with store(tmp_path) as bucket:
        section = bucket.section.replace(f'name = "{BUCKET}"', 'name = "nobodys"')
        with loaded(tmp_path, 1, f"near_months = 0\n{section}") as cluster:
            before = cluster.rows(SUM)
            sealed = cluster.run("lake", "seal")
            assert sealed.returncode == ABSENT and "NoSuchBucket" in sealed.stderr
            assert has_moved(cluster, 0) and cluster.files() and cluster.rows(SUM) == before
            verified = cluster.run("lake", "verify")
            assert verified.returncode == ABSENT and "NoSuchBucket" in verified.stdout
            assert "Signature" not in verified.stdout + cluster.each[0].config.with_suffix(".log").read_text()


def test_reports_of_today_fetch_no_old_month(tmp_path):
    with store(tmp_path) as bucket, loaded(tmp_path, 1, f"near_months = 0\n{bucket.section}") as cluster:
        done(cluster.run("lake", "seal"))
        for key in bucket.keys():
            bucket.client.delete_object(Bucket=BUCKET, Key=key)
        with pytest.raises(Exception, match="NoSuchKey"):
            cluster.rows(SUM)
        for report in ("events-daily", "device-health", "alone-unguarded"):
            done(cluster.run("report", "render", report, "--out", tmp_path / "report.html"))
