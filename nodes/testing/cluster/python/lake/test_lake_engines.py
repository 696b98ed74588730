"""Other engines read the lake's files, and answer each analysis as the cluster did before there were files.

DataFusion plans for Ballista and is asked in every run; Ballista itself where `make test-ballista` has built it."""

import shutil
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from command_results import REFUSED, USAGE, done, fails
from conftest import REPOSITORY, hearth
from datafusion import SessionContext
from engines import ballista_cluster
from lakes import BUCKET, MONTHS, Nodes, Store, late, loaded, store

NAMES = sorted(path.stem for path in (REPOSITORY / "reports/lake").glob("*.sql"))
PERIOD = ("--from", MONTHS[0], "--to", MONTHS[-1])
HAZARDS = [("gas", 12.3456), ("gas", 0.0005), ("smoke", 1), ("co", 55.5), ("sos", 1)]
Answers = dict[str, tuple[str, list[tuple], str]]


@pytest.fixture(scope="module")
def sealed(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Nodes, Store, Answers]]:
    """With each analysis's text, its rows and its CSV."""
    folder = tmp_path_factory.mktemp("engines")
    with store(folder) as bucket, loaded(folder, 1, f"near_months = 1200\n{bucket.section}") as cluster:
        [(device,)] = cluster.rows("SELECT min(device_id) FROM device")
        (folder / "hazards.ndjson").write_text("".join(
            f'{{"event_id":"{at}","source":"test","device_id":"{device}","kind":"{kind}","value":{value},'
            f'"event_time_us":{1_769_875_199_999_999 + at},"attributes":{{"replay":"1"}}}}\n'
            for at, (kind, value) in enumerate(HAZARDS)))
        done(cluster.run("replay", folder / "hazards.ndjson"))
        texts = {name: done(cluster.run("lake", "ask", name, *PERIOD, "--print")) for name in NAMES}
        answers = {name: (text, cluster.rows(text), done(cluster.run("lake", "ask", name, *PERIOD, "--format", "csv")))
                   for name, text in texts.items()}
        done(cluster.run("lake", "seal"))
        yield cluster, bucket, answers


def test_the_analyses_are_listed(sealed):
    cluster, *_ = sealed
    assert sorted(row["name"] for row in cluster.table("lake", "ask")) == NAMES
    assert "events-by-day" in fails(cluster.run("lake", "ask", "events"), USAGE)


@pytest.mark.parametrize("name", NAMES)
def test_datafusion_answers_alike(sealed, name):
    cluster, _, answers = sealed
    text, rows, printed = answers[name]
    context = SessionContext()
    context.sql(f"CREATE EXTERNAL TABLE sensor_event STORED AS PARQUET LOCATION '{cluster.lake()}/sensor_event/'")
    in_utc = [tuple(cell.replace(tzinfo=UTC) if isinstance(cell, datetime) else cell for cell in row) for row in rows]
    assert [tuple(row.values()) for row in context.sql(text).to_pylist()] == in_utc != []
    assert done(cluster.run("lake", "ask", name, "--format", "csv")) == printed


@pytest.fixture(scope="module")
def ballista(sealed, tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, list[Path]]]:
    """A scheduler's address, and the logs of its two executors."""
    with ballista_cluster(tmp_path_factory.mktemp("ballista"), sealed[1].environment()) as started:
        yield started.address, started.logs


@pytest.mark.parametrize("where", ["folder", "bucket"])
def test_ballista_answers_alike(sealed, ballista, where):
    (cluster, _, answers), (engine, logs) = sealed, ballista
    location = cluster.lake() if where == "folder" else f"s3://{BUCKET}/care"
    for name, (_, _, printed) in answers.items():
        assert done(cluster.run("lake", "ask", name, "--engine", engine, "--location", location, "--format", "csv")) == printed
    assert all("Execute task" in log.read_text() for log in logs)


def test_an_engine_is_not_believed_where_it_has_other_readings(sealed, ballista, tmp_path):
    (cluster, *_), (engine, _) = sealed, ballista
    shutil.copytree(cluster.lake(), tmp_path / "part")
    (tmp_path / "part" / cluster.files()[0]).unlink()
    ask = ("lake", "ask", NAMES[0], "--engine", engine, "--location")
    assert "files are missing there" in fails(cluster.run(*ask, tmp_path / "part"), REFUSED)
    late(cluster, tmp_path, "one")
    assert "1 readings of 2026-01 are not sealed" in fails(cluster.run(*ask, cluster.lake()), REFUSED)


def test_an_engine_needs_a_location():
    assert hearth("lake", "ask", NAMES[0], "--engine", "127.0.0.1:1").returncode == USAGE
