"""The lake and the tables of views and models hold what a rebuild gives, also across an upgrade."""

import re
from datetime import datetime

import pyarrow.parquet as parquet
import pytest
from command_results import done
from conftest import HEARTH, REPOSITORY
from datafusion import SessionContext
from lakes import Nodes, late
from launcher import until
from secure_cluster import secure_cluster
from small_models import package
from upgrades import EARLY, SETTLED_WITHIN_S, founded, restart

VIEW = 'name = "v"\nentity = "dwelling"\nversion = %d\nfeature = [{ name = "n", kind = "gas", aggregate = "last" }]'
READ_AT = datetime.fromisoformat("2026-01-09T23:06:40")


@pytest.mark.parametrize("older", EARLY[:1])
def test_old_and_new_files_read_together_and_views_are_put_right(tmp_path, older, monkeypatch):
    def push(version):
        (tmp_path / "v.toml").write_text(VIEW % version)
        done(nodes.run("view", "push", tmp_path / "v.toml"))

    def current():
        return nodes.rows("SELECT version FROM feature_view WHERE view = 'v' AND state = 'current'")

    def seal(name):
        late(nodes, tmp_path, name)
        done(nodes.run("lake", "seal"))
        until(lambda: nodes.files(0) == nodes.files(1) == nodes.files(2), "all made the files", SETTLED_WITHIN_S)
        return {parquet.read_schema(nodes.lake() / file).field("ts").type.tz for file in nodes.files()}

    # The machine's zone must not matter.
    monkeypatch.setenv("TZ", "Asia/Shanghai")
    with founded(tmp_path / "nodes", older, lambda _: None, "--bare") as cluster:
        nodes = Nodes(cluster.nodes)
        until(lambda: nodes.run("cluster", "finish-upgrade").returncode == 0, "they agree on a level", SETTLED_WITHIN_S)
        push(1)
        push(2)
        restart(cluster.nodes[0], HEARTH)
        until(lambda: current() == [(2,)], "the table is repaired", SETTLED_WITHIN_S)
        push(3)
        assert current() == [(3,)]
        done(nodes.run("view", "retire", "v", 3))
        assert current() == [(2,)]
        assert seal("mixed") == {None}

        for node in cluster.nodes[1:]:
            restart(node, HEARTH)
        until(lambda: nodes.run("cluster", "finish-upgrade").returncode == 0, "it is finished", SETTLED_WITHIN_S)
        assert seal("upgraded") == {None, "UTC"}
        # A rebuilt warehouse has to make both kinds of file again.
        cluster.nodes[2].stop()
        for file in [*nodes.lake(2).parent.glob("hearth.duckdb*"), *nodes.lake(2).rglob("*.parquet")]:
            file.unlink()
        cluster.nodes[2].start(HEARTH)
        cluster.nodes[2].wait_ready()
        until(lambda: nodes.files(2) == nodes.files(0), "the files are made again", SETTLED_WITHIN_S)
        for at in range(3):
            assert nodes.rows("SELECT ts FROM sensor_event WHERE ts = '2026-01-10 07:06:40+08'", at) == [(READ_AT,)] * 2

        page = (REPOSITORY / "docs/how-to/use-the-lake.md").read_text("utf-8")
        [create] = re.findall(r"CREATE EXTERNAL TABLE[^`]+", page)
        engine = SessionContext()
        engine.sql(create.replace("'lake/", f"'{nodes.lake()}/"))
        assert engine.sql("SELECT ts FROM sensor_event").to_pylist() == [{"ts": READ_AT}] * 2


def test_a_shadow_that_compared_nothing_leaves_no_row(tmp_path):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        sam = secure.person("sam", "data_scientist")
        for version in (1, 2):
            secure.done("model", "push", package(tmp_path, VIEW % 1, [0.1 * version], version=version), login=sam)
            secure.done("model", "approve", "v", version)
        secure.done("model", "activate", "v", 1)
        secure.done("model", "shadow", "v", 2)
        until(lambda: secure.sql("FROM model_shadow"), "the shadow is listed", SETTLED_WITHIN_S)
        secure.done("model", "shadow", "v", 2, "--share", 0)
        until(lambda: not secure.sql("FROM model_shadow"), "its row is gone", SETTLED_WITHIN_S)
