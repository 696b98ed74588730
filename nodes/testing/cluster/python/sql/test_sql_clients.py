"""Analysts' own tools on the Flight SQL port, unmodified, and what the ODBC and JDBC drivers ask of it."""

import datetime
from collections.abc import Iterator

import adbc_driver_manager
import numpy as np
import pandas
import polars
import pyarrow as pa
import pyarrow.flight as fl
import pytest
from adbc_driver_manager import dbapi
from conftest import connect
from external_clients import ask
from flight_sql import rows
from google.protobuf.any_pb2 import Any

MESSAGE = "type.googleapis.com/arrow.flight.protocol.sql."
DAY = datetime.timedelta(days=1)


@pytest.fixture(scope="module")
def connection(cluster, district) -> Iterator[dbapi.Connection]:
    with connect(cluster.flight[0]) as connection:
        yield connection


def test_sqlalchemy(cluster, residents) -> None:
    said = ask("sqlalchemy_client.py", cluster.flight[0], np.empty(0), residents[0])
    assert said["found"] == [[residents[0]]] and said["alive"] is True
    assert said["types"]["n"] == said["types"]["total"] == "int64"
    assert "civil" in said["schemas"] and {"resident", "dwelling"} <= set(said["tables"])
    assert said["high"] > 0 and said["cursor"] == [["n"], [[7]]]


def test_ibis(cluster, residents) -> None:
    said = ask("ibis_client.py", cluster.flight[0], np.empty(0), residents[0])
    assert said["found"] == [residents[0]] and {"resident", "dwelling"} <= set(said["tables"])
    assert said["types"]["n"] == "int64" and said["types"]["rooms"] == "float64"
    assert said["counted"] == said["all"] > 0 and said["joined"] == 1


def test_dbt(cluster, residents) -> None:
    said = ask("dbt_client.py", cluster.flight[0], np.empty(0), residents[0])
    assert said["connected"] is True and said["shown"] >= len(residents)
    assert said["tested"] == {
        "nobody_is_there": "fail", "source_not_null_civil_resident_resident_key": "pass",
        "source_unique_civil_resident_resident_key": "pass"}
    assert said["built"] == []
    with connect(cluster.flight[0]) as connection:
        kept = rows(connection, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'marts' ORDER BY 1")
        assert kept["table_name"].to_pylist() == ["tally", "women"]
        assert rows(connection, "FROM marts.tally") == rows(connection, "SELECT count(*) AS n FROM resident WHERE sex = 'F'")


@pytest.mark.parametrize("sql", [
    "begin", "BEGIN TRANSACTION READ ONLY;", "START TRANSACTION", "commit", "/* a tool */ ROLLBACK",
    "SET timezone = 'UTC'", "SET TimeZone TO 'Etc/UTC';"])
def test_what_tools_say_on_connecting_is_done(connection, sql) -> None:
    assert rows(connection, sql).num_rows == 0
    assert rows(connection, "SELECT 1").num_rows == 1


def test_a_zone_that_would_not_hold_is_refused(connection) -> None:
    with pytest.raises(adbc_driver_manager.Error, match=r"local_time\(ts\)"):
        rows(connection, "SET TimeZone = 'Asia/Shanghai'")
    told = rows(connection, "SELECT local_time(ts) AS there, local_day(ts) AS day FROM (SELECT TIMESTAMP '2026-01-01 17:00' AS ts)")
    assert told.to_pylist() == [{"there": datetime.datetime(2026, 1, 2, 1), "day": datetime.date(2026, 1, 2)}]


@pytest.mark.parametrize("read", [pandas.read_sql, polars.read_database])
def test_sums_and_ages_are_numbers_and_durations(connection, read) -> None:
    told = read("SELECT sum(range) AS total, now() - (now() - INTERVAL 36 HOUR) AS age FROM range(4)", connection)
    assert (told["total"] / told["total"].sum() * 1.5).to_list() == [1.5]
    assert told["age"].to_list() == [1.5 * DAY]


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number % 128 + 128]) + varint(number // 128)


def command(name: str, first: bytes) -> bytes:
    """A message of Flight SQL whose first field is all that it has."""
    return Any(type_url=MESSAGE + name, value=b"\x0a" + varint(len(first)) + first).SerializeToString()


def fields(message: bytes) -> dict[int, bytes]:
    """The fields of a message that has only bytes and texts."""
    found, at = {}, 0
    while at < len(message):
        number, length, shift, at = message[at] >> 3, 0, 0, at + 1
        while True:
            byte, at = message[at], at + 1
            length, shift = length | (byte & 127) << shift, shift + 7
            if byte < 128:
                break
        found[number], at = message[at:at + length], at + length
    return found


def test_the_odbc_driver_learns_the_columns_from_the_info(cluster, district) -> None:
    client = fl.connect(f"grpc://{cluster.flight[0]}")
    for sql in ("SELECT 1", "SELECT sum(floor) AS a, 2 AS a, 3 AS a_1, now() - now() AS t FROM dwelling", "SHOW TABLES", "begin"):
        info = client.get_flight_info(fl.FlightDescriptor.for_command(command("CommandStatementQuery", sql.encode())))
        told = client.do_get(info.endpoints[0].ticket).read_all()
        assert len(info.schema) > 0 and info.schema.equals(told.schema), sql
        assert info.schema.metadata is None, "which index is read is known only when the query runs"


def test_the_jdbc_driver_binds_numbers_and_dates(cluster, district) -> None:
    client = fl.connect(f"grpc://{cluster.flight[0]}")
    sql = b"SELECT count(*) AS n FROM dwelling, visit WHERE floor >= ? AND due > ?"
    action = fl.Action("CreatePreparedStatement", command("ActionCreatePreparedStatementRequest", sql))
    made = Any.FromString(next(iter(client.do_action(action))).body.to_pybytes())
    prepared = fields(made.value)
    parameters = pa.ipc.read_schema(pa.py_buffer(prepared[3]))
    assert parameters.types == [pa.int64(), pa.date32()]
    assert pa.ipc.read_schema(pa.py_buffer(prepared[2])).names == ["n"]
    descriptor = fl.FlightDescriptor.for_command(command("CommandPreparedStatementQuery", prepared[1]))
    bound = pa.record_batch([[1], [datetime.date(2000, 1, 1)]], schema=parameters)
    writer, reader = client.do_put(descriptor, parameters)
    writer.write_batch(bound)
    writer.done_writing()
    reader.read()
    writer.close()
    info = client.get_flight_info(descriptor)
    assert client.do_get(info.endpoints[0].ticket).read_all()["n"][0].as_py() > 0


def test_a_parameter_may_stand_where_a_function_wants_a_value(connection, district) -> None:
    sql = "SELECT quantile_cont(range, {}) AS q FROM range(11)"
    assert rows(connection, sql.format("?"), [0.5]) == rows(connection, sql.format("0.5"))


def test_a_partition_keeps_its_parameters(connection) -> None:
    with connection.cursor() as cursor:
        taken = [cursor.adbc_execute_partitions("SELECT ? AS a", [each])[0] for each in (1, 2)]
        for partitions, expected in zip(taken, (1, 2), strict=True):
            cursor.adbc_read_partition(partitions[0])
            assert cursor.fetchall() == [(expected,)]


def test_a_day_is_that_of_the_times_own_zone(connection, district) -> None:
    late = pandas.to_datetime(["2026-02-01 17:00"], utc=True)
    for zone, day in (("UTC", 1), ("Asia/Shanghai", 2)):
        frame = pandas.DataFrame({"visit_id": f"zone-{day}", "due": late.tz_convert(zone)})
        with connection.cursor() as cursor:
            cursor.adbc_ingest("visit", pa.Table.from_pandas(frame, preserve_index=False), mode="append")
        told = rows(connection, "SELECT due FROM visit WHERE visit_id = ?", [f"zone-{day}"])
        assert told["due"].to_pylist() == [datetime.date(2026, 2, day)]


def test_who_makes_a_table_is_told_how(connection) -> None:
    with connection.cursor() as cursor, pytest.raises(adbc_driver_manager.Error, match="temporary=True") as caught:
        cursor.adbc_ingest("list2", pa.table({"a": [1]}), mode="create")
    assert "did you mean" not in str(caught.value)
