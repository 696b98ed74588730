"""The cluster goes on scoring under load while all nodes are upgraded, taken back and upgraded again."""

import re

import onnx
import pytest
from command_results import done
from conftest import HEARTH, hearth
from launcher import until
from upgrades import NONE_HERE, OLDER, SETTLED_WITHIN_S, Caller, Readings, founded, sql

# A model whose score changes with every event: one that stays the same is not stored again.
HEAD = 'name = "moves"\nentity = "resident"\n'
VIEW = HEAD + 'version = 1\nfeature = [{ name = "n", kind = "motion", aggregate = "count", window = "1d" }]'
MANIFEST = HEAD + 'version = "1"\nformat = "onnx"\nview = "moves"\nfeatures = ["n"]'
MODEL = '<ir_version: 8, opset_import: ["": 17]> moves (float[N, 1] x) => (float[N, 1] y) { y = Relu(x) }'


def prepare(run, folder):
    (folder / "moves").mkdir()
    (folder / "moves/manifest.toml").write_text(MANIFEST, encoding="utf-8")
    onnx.save(onnx.parser.parse_model(MODEL), folder / "moves/model.onnx")
    (folder / "moves.toml").write_text(VIEW, encoding="utf-8")
    run("view", "push", folder / "moves.toml")
    run("model", "push", folder / "moves")
    for step in ("approve", "activate"):
        run("model", step, "moves", 1)
    run("simulate", "--people", 50, "--days", 1, "--seed", 7, "--out", folder / "district")
    run("load", folder / "district")
    rules = re.sub(r"score_interval_s = \d+", "score_interval_s = 1", run("rules", "show"))
    (folder / "rules.toml").write_text(re.sub(r"(?m)^version = \d+", "version = 99", rules), encoding="utf-8")
    run("rules", "push", folder / "rules.toml")


def replace(nodes, program):
    for node in nodes:
        node.stop()
        node.start(program)
        node.wait_ready()


def check_scoring(cluster, table="risk_score"):
    """Every node records new scores, and all hold the same state."""
    newer = f"SELECT 1 FROM {table} WHERE model = 'moves' AND log_index > {cluster.newest()} LIMIT 1"
    until(lambda: all(sql(node, newer, "local") for node in cluster.nodes), f"{table} grows", SETTLED_WITHIN_S)
    cluster.agree()


@pytest.mark.parametrize("older", OLDER or [NONE_HERE], ids=["1.1"])
def test_scores_go_on_through_an_upgrade_and_back(tmp_path, older):
    with founded(tmp_path / "nodes", older, lambda run: prepare(run, tmp_path), "--bare") as cluster:
        first = cluster.leader()
        others = [node for node in cluster.nodes if node is not first]
        readings = Readings([row[0] for row in sql(first, "SELECT device_id FROM device")])
        load = Caller(cluster, readings.send)
        load.start()

        replace(others, HEARTH)
        check_scoring(cluster)
        assert hearth("cluster", "finish-upgrade", address=others[0].grpc).returncode != 0
        # The older leader hands over, and follows a newer one.
        replace([first], older)
        assert cluster.leader() is not first
        done(hearth("load", tmp_path / "district", address=others[0].grpc))
        done(hearth("cluster", "backup", "--out", tmp_path / "backup", address=first.grpc))
        check_scoring(cluster)

        replace([first], HEARTH)
        for node in cluster.nodes:
            done(hearth("cluster", "snapshot", address=node.grpc))
        replace(cluster.nodes, older)
        check_scoring(cluster)

        replace(cluster.nodes, HEARTH)
        until(lambda: hearth("cluster", "finish-upgrade", address=first.grpc).returncode == 0,
              "the upgrade is finished", SETTLED_WITHIN_S)
        check_scoring(cluster, "score")
        check_scoring(cluster)
        load.end()
        for node in cluster.nodes:
            stored = [row[0] for row in sql(node, "SELECT event_id FROM sensor_event WHERE source = 'upgrade'")]
            assert sorted(stored) == sorted(readings.acknowledged)
