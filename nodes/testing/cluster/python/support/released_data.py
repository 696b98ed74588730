"""Unpacks what a release stored, moves it to free ports, and compares its tables."""

import hashlib
import json
import re
import tarfile
import tomllib
from datetime import UTC, datetime

import pyarrow
from conftest import free_base_port
from node import Node

# Shortly after a release's answers were recorded. Models read ages, so scores change with the month.
START = dict.fromkeys(["a796ad9", "5e8836c"], datetime(2026, 12, 31, 6, tzinfo=UTC))
# On the same local day: a new leader scores again, and org_month shows the live score of activity.
START["4d47a23b"] = datetime(2026, 12, 30, 15, tzinfo=UTC)
START["e0ef926e"] = datetime(2027, 1, 2, 8, tzinfo=UTC)
START["0eb85b17"] = datetime(2027, 1, 5, 13, tzinfo=UTC)


def unpacked(archive, folder):
    with pyarrow.input_stream(archive, compression="zstd") as stream, tarfile.open(fileobj=stream, mode="r|") as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(folder)


def moved(text, folder, base_port):
    """A stored configuration on other ports, and which of the old addresses is where."""
    text = text.replace("@DIR@", str(folder))
    text = re.sub("^onnxruntime = .*\n", "", text, flags=re.MULTILINE)
    members = tomllib.loads(text)["cluster"]["members"]
    addresses = [member[port] for member in members for port in ("grpc", "flight", "raft", "http")]
    lowest = min(int(address.rpartition(":")[2]) for address in addresses)
    return text, {old: f"127.0.0.1:{base_port + int(old.rpartition(':')[2]) - lowest}" for old in addresses}


def with_addresses(text, moves):
    return re.sub(r"127\.0\.0\.1:\d+", lambda old: moves[old[0]], text)


def stored_nodes(kit, folder):
    """The nodes as they were left. Their log holds the old addresses of all members: those of the raft ports
    are dialled elsewhere, the others are reached by nobody, so each node has to be asked by itself."""
    base_port = free_base_port(3)
    for config in sorted(folder.glob("node*/node.toml")):
        text, moves = moved(config.read_text(encoding="utf-8"), folder, base_port)
        own, members = text.split("[cluster]")
        dial = "".join(f'"{old}" = "{new}"\n' for old, new in moves.items())
        config.write_text(f"{with_addresses(own, moves)}[cluster]{members}\n[raft.dial]\n{dial}", encoding="utf-8")
        yield Node(config)


def text_of(cell):
    """A cell as `hearth sql --format json` has it, read by Python's parser."""
    if hasattr(cell, "isoformat"):
        return cell.isoformat().removesuffix("000")
    if isinstance(cell, list):
        return json.dumps(cell, ensure_ascii=False)
    return str(cell)


def rows_until(log_index, name, columns):
    """What the table held at an entry of the log, which has gone on since: timers raise cases and close them."""
    if name == "alert":
        known = f"SELECT alert_id FROM alert_history WHERE log_index <= {log_index}"
        return f"SELECT alert_id FROM alert WHERE alert_id IN ({known})"
    if name == "model_version":
        return "SELECT model || version FROM model_version"
    listed = ", ".join(f'"{column}"' for column in columns)
    return f"SELECT {listed} FROM {name}" + (f" WHERE log_index <= {log_index}" if "log_index" in columns else "")


def digest_of(cursor, query):
    """The number of rows and their digest."""
    cursor.execute(query)
    rows = zip(*(column.to_pylist() for column in cursor.fetch_arrow_table().columns), strict=True)
    found = sorted("|".join(text_of(cell) for cell in row if cell is not None) for row in rows)
    return len(found), hashlib.sha256("\n".join(found).encode()).hexdigest()


def check_tables(cursor, answers):
    tables = answers["tables"].items()
    found = {name: digest_of(cursor, rows_until(was.get("log_index", answers["log_index"]), name, was["columns"]))
             for name, was in tables}
    assert found == {name: (was["rows"], was["sha256"]) for name, was in tables}
