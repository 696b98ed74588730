"""Reads and writes rows over Flight SQL."""

import re

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
from secure_cluster import TLS_ROOTS, token_of


def rows(connection, sql, parameters=None):
    with connection.cursor() as cursor:
        cursor.execute(sql, parameters)
        return cursor.fetch_arrow_table()


def connect(secure, login=None):
    token = token_of(login or secure.owner)
    bearer = {"adbc.flight.sql.authorization_header": f"Bearer {token}", TLS_ROOTS: secure.authority}
    return flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}", db_kwargs=bearer, autocommit=True)


def in_utc(data):
    """Tests write UTC without saying so, and a load takes only times with a zone."""
    for at, (name, column) in enumerate(zip(data.column_names, data.columns, strict=True)):
        is_time = name in ("as_of", "ts") or name.endswith("_ts")
        if is_time and pa.types.is_string(column.type):
            texts = [it and re.sub(r"^(\S{10})$", r"\1 00:00:00", it) for it in column.to_pylist()]
            column = pa.array([it and re.sub(r"^(.{11}[\d:.]+)$", r"\1Z", it) for it in texts], pa.string())
        elif (is_time and pa.types.is_date(column.type)) or getattr(column.type, "tz", "") is None:
            column = column.cast(pa.timestamp("us", "UTC"))
        data = data.set_column(at, name, column)
    return data


def ingest(secure, table, data):
    with connect(secure) as connection, connection.cursor() as cursor:
        cursor.adbc_ingest(table, in_utc(data), mode="append")


def load(secure, table, rows):
    ingest(secure, table, pa.Table.from_struct_array(pa.array(rows)))


def upsert(secure, table, **columns):
    ingest(secure, table, pa.table(columns))
