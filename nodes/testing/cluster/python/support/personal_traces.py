"""Searches tables, files and exports for what is left of a person."""

import contextlib
import re
import time

import pyarrow as pa
import pyarrow.parquet as pq
from api_client import sos

DAY_US = 86_400_000_000


def tables_with(sql, pattern):
    tables = [row["table_name"] for row in sql("SELECT table_name FROM duckdb_tables() WHERE schema_name = 'civil'")]
    assert len(tables) > 60
    each = [
        f"SELECT '{table}' AS name FROM {table} t WHERE regexp_matches(t::VARCHAR, '{pattern}')" for table in tables
    ]
    return {row["name"] for at in range(0, len(each), 20) for row in sql(" UNION ".join(each[at : at + 20]))}


def files_with(folder, text):
    def content(path):
        if path.suffix == ".parquet":
            return str(pq.ParquetFile(path).read().to_pydict()).encode()
        data = path.read_bytes()
        return unpacked(data) if path.name == "state" else data

    return {path.name for path in folder.rglob("*") if path.is_file() and text.encode() in content(path)}


def unpacked(state):
    """The text of the zstd frames in a snapshot file."""
    text = bytearray()
    for frame in re.finditer(re.escape(b"\x28\xb5\x2f\xfd"), state):
        stream = pa.CompressedInputStream(pa.BufferReader(state[frame.start() :]), "zstd")
        with contextlib.suppress(OSError):  # At the bytes behind the frame.
            while byte := stream.read(1):
                text += byte
    return bytes(text)


def reading(device, name, days_ago):
    return sos(device) | {"event_id": name, "kind": "door", "event_time_us": time.time_ns() // 1000 - days_ago * DAY_US}
