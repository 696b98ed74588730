"""SQL, reports and portraits as Arrow tables."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from ..cluster import LINEARIZABLE
from ..errors import warn
from . import columns
from .columns import Frame, pa, pc
from .session import WITHIN_S, Session, batches

HIDDEN_COLUMNS = b"hearth.hidden_columns"
LOCAL_TIMES = b"hearth.local_times"
# As many sets of parameters as a statement takes.
PORTRAITS_PER_CALL = 1024
# What one run of a report may give.
ROWS_MAX = 100_000


def query(session: Session, statement: str, parameters: Sequence[Any], frames: Mapping[str, Frame]) -> Any:
    """Times go to the cluster and come back as the instants that they are."""
    tables = {table: pa.table({name: _with_instants(session, column, name)
                               for name, column in columns.read(frame, keeps_decimals=True).items()})
              for table, frame in frames.items()}
    values = {str(at): _bound(session, each) for at, each in enumerate(parameters)}
    return _with_zones(session.sql.query(statement, pa.record_batch(values) if values else (), tables))


def _bound(session: Session, value: Any) -> Any:
    """A parameter as a column of one row. A collection is a list, whose items are read like a frame's column."""
    if isinstance(value, (pa.Scalar, np.ndarray)) and not getattr(value, "ndim", 0):
        value = value[()] if isinstance(value, np.ndarray) else value.as_py()
    is_list = isinstance(value, Iterable) and not isinstance(value, (str, bytes, bytearray, Mapping, pa.MonthDayNano))
    items = columns.array(value if is_list else [value], "a parameter", keeps_decimals=True)
    items = _with_instants(session, items, "a parameter")
    return pa.ListArray.from_arrays([0, len(items)], items) if is_list else items


def _with_instants(session: Session, column: Any, name: str) -> Any:
    if not pa.types.is_timestamp(column.type) or column.type.tz is not None:
        return column
    instants = session.instants(column, name)
    if column.type.unit != "ns":
        return instants
    below_a_microsecond = pc.subtract(column, columns.as_timestamps(column, name).cast(column.type))
    return pc.add(instants.cast(pa.timestamp("ns", "UTC")), below_a_microsecond)


def portraits(session: Session, keys: Sequence[str]) -> Any:
    found = []
    # An empty cohort still gets the columns.
    for part in batches(keys or [""], PORTRAITS_PER_CALL, "reading portraits"):
        def read(cursor: Any, part: Sequence[str] = part) -> Any:
            cursor.execute("SELECT * FROM portrait(?)", pa.record_batch({"key": pa.array(part, pa.string())}))
            return cursor.fetch_arrow_table()

        found.append(session.sql.run(read))
    known = {key for table in found for key in table["resident_key"].to_pylist()}
    unknown = [key for key in keys if key not in known]
    if unknown:
        warn(f"{len(unknown):,} of {len(keys):,} residents are unknown or not yours to see, such as {unknown[0]}")
    return _with_zones(pa.concat_tables(found))


def portrait_sheets(session: Session, keys: Sequence[str], language: str) -> bytes:
    cluster, request = session.cluster, {"resident_keys": list(keys), "language": language}
    parts = cluster.retry(
        lambda: list(cluster.answers("hearth.v1.People/PrintPortraits", [request], WITHIN_S, [LINEARIZABLE])))
    if parts[0].left_out:
        warn(f"{parts[0].left_out:,} of {len(set(keys)):,} residents are unknown or not yours to see, and have no page")
    return b"".join(part.data for part in parts)


def figures(session: Session, report: str, parameters: Mapping[str, Any]) -> Any:
    """The rows of a report, or of a query of measures if `report` is empty. Without `rows`, it has all of them."""
    asked = {name: _parameter(value) for name, value in parameters.items() if value is not None}
    wants_all = "rows" not in asked
    if report and wants_all:
        asked.update(_largest_page(session, report))
    pages = [session.call("Reports/Query", report_id=report, parameters=asked)]
    while pages[-1].left_out and pages[-1].rows and wants_all:
        offset = int(asked.get("offset", 0)) + sum(len(page.rows) for page in pages)
        pages.append(session.call("Reports/Query", report_id=report, parameters={**asked, "offset": str(offset)}))
    rows = [row for page in pages for row in page.rows]
    withheld = sum(len(row.hidden_cells) for row in rows)
    for warning in [*pages[0].warnings, *[f"{withheld:,} cells are withheld from you, and are empty"] * bool(withheld)]:
        warn(f"{report or 'metrics'}: {warning}")
    return pa.table({heading.name: _figure_column([row.cells[at] for row in rows], heading.type)
                     for at, heading in enumerate(pages[0].headings)})


def _largest_page(session: Session, report: str) -> dict[str, str]:
    """Each page is a run of the report, so there should be only one."""
    form = session.call("Reports/Describe", report_id=report)
    known = {each.name: each for each in form.parameters}
    if form.protected or not {"rows", "offset"} <= known.keys() or known["rows"].type != "int":
        return {}
    return {"rows": str(min(known["rows"].max or ROWS_MAX, ROWS_MAX))}


def _figure_column(cells: Sequence[Any], kind: str) -> Any:
    values = [getattr(cell, which) if (which := cell.WhichOneof("value")) else None for cell in cells]
    types = {"integer": pa.int64(), "number": pa.float64(), "flag": pa.bool_(), "date": pa.date32(),
             "time": pa.timestamp("us", "UTC")}
    column = pa.array(values)
    if kind == "time":
        column = columns.as_timestamps(column, kind)
    return column.cast(types.get(kind, pa.string()))


def _parameter(value: Any) -> str:
    if isinstance(value, Iterable) and not isinstance(value, str):
        return ",".join(map(_parameter, value))
    return str(value).lower() if isinstance(value, bool) else str(value)


def _with_zones(table: Any) -> Any:
    """The cluster's timestamps are UTC, and are labelled so. A local time has no label, and is read back as local."""
    metadata = table.schema.metadata or {}
    hidden, local = metadata.get(HIDDEN_COLUMNS), metadata.get(LOCAL_TIMES, b"").decode().split(",")
    if hidden:
        warn(f"these columns are above your class, and read as empty: {hidden.decode()}")
    for at, column in enumerate(table.schema):
        if pa.types.is_timestamp(column.type) and column.type.tz is None and str(at) not in local:
            table = table.set_column(at, column.name, table.column(at).cast(pa.timestamp(column.type.unit, "UTC")))
    return table
