"""Reads and writes rows over Flight SQL."""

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


def ingest(secure, table, data):
    with connect(secure) as connection, connection.cursor() as cursor:
        cursor.adbc_ingest(table, data, mode="append")


def load(secure, table, rows):
    ingest(secure, table, pa.Table.from_struct_array(pa.array(rows)))


def upsert(secure, table, **columns):
    ingest(secure, table, pa.table(columns))
