"""`service_record` has two columns that older programs do not know."""

import pyarrow as pa
import pytest
from command_results import done
from conftest import HEARTH, connect, hearth
from launcher import until
from plain_http import call, lines
from upgrades import EARLY, SETTLED_WITHIN_S, founded, restart


def ingest(node, **row):
    with connect(node.flight) as connection, connection.cursor() as cursor:
        cursor.adbc_ingest("service_record", pa.Table.from_pylist([row]), mode="append")


def stored(node, column):
    with connect(node.flight, {"hearth-read": "linearizable"}) as connection, connection.cursor() as cursor:
        cursor.execute(f"SELECT rec_id, {column} FROM service_record")
        return dict(cursor.fetchall())


def send(node, deleted=False, **row):
    line = {"time": "2025-01-02" if deleted else "2025-01-01", "deleted": deleted, "row": row}
    return call(node.http, "/v1/feeds/care", lines(line).encode(), {"content-type": "application/x-ndjson"})


@pytest.mark.parametrize("older", EARLY[:1])
def test_service_records_pass_through_an_upgrade_and_back(tmp_path, older):
    def declare(version, more=""):
        file = tmp_path / "feed.toml"
        file.write_text(f'feed = "care"\nversion = {version}\ndepartment = "d"\ntable = "service_record"\n{more}')
        done(hearth("feed", "push", file, address=new.grpc))

    with founded(tmp_path / "nodes", older, lambda _: None, "--bare") as cluster:
        new, old, _ = cluster.nodes
        ingest(old, rec_id="before", minutes=1)
        restart(new, HEARTH)
        declare(1)
        ingest(new, rec_id="loaded", minutes=2)
        send(new, rec_id="fed", minutes=3, comment=None)
        send(old, rec_id="withdrawn", minutes=4)
        send(new, deleted=True, rec_id="withdrawn")
        assert "being upgraded" in str(send(new, rec_id="early", comment="好"))
        declare(2, 'columns = ["minutes"]')
        cluster.agree()
        restart(new, older)
        ingest(new, rec_id="back", minutes=5)
        assert stored(new, "minutes") == {"before": 1, "loaded": 2, "fed": 3, "back": 5}

        for node in cluster.nodes:
            restart(node, HEARTH)
        until(lambda: hearth("cluster", "finish-upgrade", address=new.grpc).returncode == 0,
              "the upgrade is finished", SETTLED_WITHIN_S)
        declare(3)
        send(new, rec_id="fed", comment="好")
        ingest(new, rec_id="loaded", comment="慢")
        assert stored(old, "comment") == {"before": None, "loaded": "慢", "fed": "好", "back": None}
        cluster.agree()
