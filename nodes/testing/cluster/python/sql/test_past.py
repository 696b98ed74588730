"""What was known at a moment, in SQL and on reports, while the registers go on changing."""

import csv
import io
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pyarrow
import pytest
from command_results import REFUSED, done, fails
from conftest import Cluster, Dev, connect, hearth
from flight_sql import in_utc
from launcher import until

PEOPLE = 200


@pytest.fixture(scope="module")
def office(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    folder: Path = tmp_path_factory.mktemp("past")
    dev = Dev(folder / "nodes", "--bare", nodes=1)
    try:
        cluster = dev.ready()
        done(hearth("simulate", "--people", PEOPLE, "--days", 0, "--out", folder / "district"))
        done(hearth("load", folder / "district", address=cluster.grpc[0]))
        yield cluster
    finally:
        dev.stop()


def ask(office: Cluster, sql: str) -> list[tuple]:
    with closing(connect(office.flight[0])) as connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def load(office: Cluster, table: str, rows: list[dict]) -> None:
    with closing(connect(office.flight[0])) as connection, connection.cursor() as cursor:
        cursor.adbc_ingest(table, in_utc(pyarrow.Table.from_pylist(rows)), mode="append")


def pyramid(office: Cluster, *words: str) -> int:
    """How many older people the report counts."""
    text = done(hearth("report", "render", "elder-pyramid", *words, "--as", "csv", "--language", "en", "--out", "-",
                       address=office.grpc[0]))
    return sum(int(row["People"]) for row in csv.DictReader(io.StringIO(text.lstrip("\ufeff"))) if row["Age"] != "Total")


def test_a_correction_leaves_the_past_as_it_was(office: Cluster) -> None:
    key, = ask(office, "SELECT resident_key FROM resident WHERE status = 'living' AND birth_ym < '1950' ORDER BY 1 LIMIT 1")[0]
    columns = "SELECT * FROM resident WHERE resident_key = '{}'"
    before = ask(office, columns.format(key))
    counted = pyramid(office)
    second = "date_trunc('second', now()::TIMESTAMP) + INTERVAL 1 SECOND"
    (moment, local), = ask(office, f"SELECT ({second})::VARCHAR, strftime(local_time({second}), '%Y-%m-%d %H:%M:%S')")
    until(lambda: ask(office, f"SELECT now()::TIMESTAMP > TIMESTAMP '{moment}'") == [(True,)], "the second is over", 5)
    with closing(connect(office.flight[0])) as connection, connection.cursor() as cursor:
        cursor.execute(columns.format(key))
        row = cursor.fetch_arrow_table().to_pylist()[0]
    load(office, "resident", [row | {"status": "deceased", "sex": "M" if row["sex"] == "F" else "F"}])
    assert ask(office, columns.format(key)) != before
    assert ask(office, f"{columns.format(key)} AS OF TIMESTAMP '{moment}'") == before
    assert pyramid(office) == counted - 1
    assert pyramid(office, "--param", f"known_at={local}") == counted
    assert ask(office, f"SELECT count(*) FROM resident AS OF TIMESTAMP '{moment}'") == ask(office, "SELECT count(*) FROM resident")


def test_what_has_no_past_says_so(office: Cluster) -> None:
    for table in ("node_status", "feature_current"):
        said = fails(hearth("sql", f"SELECT * FROM {table} AS OF TIMESTAMP '2026-12-01'", address=office.grpc[0]), REFUSED)
        assert "kept as it is now" in said
