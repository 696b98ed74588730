"""SQL, reports and portraits as Arrow tables."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..errors import warn
from . import columns
from .columns import Frame, pa
from .session import Session, batches

HIDDEN_COLUMNS = b"hearth.hidden_columns"
PORTRAITS_PER_CONNECTION = 50


def query(session: Session, statement: str, parameters: Sequence[Any], frames: Mapping[str, Frame]) -> Any:
    """Times go to the cluster and come back as the instants that they are."""
    def stored(column: Any, name: str) -> Any:
        return session.instants(column, name).cast(pa.timestamp("us")) if pa.types.is_timestamp(column.type) else column

    tables = {table: pa.table({name: stored(column, name) for name, column in columns.read(frame).items()})
              for table, frame in frames.items()}
    values = [stored(pa.array([each]), "a parameter")[0].as_py() for each in parameters]
    return _with_zones(session.sql.query(statement, values, tables))


def portraits(session: Session, keys: Sequence[str]) -> Any:
    found = []
    # An empty cohort still gets the columns.
    for part in batches(keys or [""], PORTRAITS_PER_CONNECTION, "reading portraits"):
        def read(cursor: Any, part: Sequence[str] = part) -> list[Any]:
            tables = []
            for key in part:
                cursor.execute("SELECT * FROM portrait(?)", (key,))
                tables.append(cursor.fetch_arrow_table())
            return tables

        found += session.sql.run(read)
    unknown = [key for key, table in zip(keys, found) if not len(table)]
    if unknown:
        warn(f"{len(unknown):,} of {len(keys):,} residents are unknown or not yours to see, such as {unknown[0]}")
    return _with_zones(pa.concat_tables(found))


def figures(session: Session, report: str, parameters: Mapping[str, Any]) -> Any:
    """The rows of a report, or of a query of measures if `report` is empty. Without `rows`, all pages are read."""
    asked = {name: _parameter(value) for name, value in parameters.items() if value is not None}
    pages = [session.call("Reports/Query", report_id=report, parameters=asked)]
    while pages[-1].left_out and pages[-1].rows and "rows" not in asked:
        offset = int(asked.get("offset", 0)) + sum(len(page.rows) for page in pages)
        pages.append(session.call("Reports/Query", report_id=report, parameters={**asked, "offset": str(offset)}))
    rows = [row for page in pages for row in page.rows]
    withheld = sum(len(row.hidden_cells) for row in rows)
    for warning in [*pages[0].warnings, *[f"{withheld:,} cells are withheld from you, and are empty"] * bool(withheld)]:
        warn(f"{report or 'metrics'}: {warning}")
    return pa.table({heading.name: _figure_column([row.cells[at] for row in rows], heading.type)
                     for at, heading in enumerate(pages[0].headings)})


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
    """The cluster's timestamps are UTC. Without that label, the client would read them back as local times."""
    hidden = (table.schema.metadata or {}).get(HIDDEN_COLUMNS)
    if hidden:
        warn(f"these columns are above your class, and read as empty: {hidden.decode()}")
    for at, column in enumerate(table.schema):
        if pa.types.is_timestamp(column.type) and column.type.tz is None:
            table = table.set_column(at, column.name, table.column(at).cast(pa.timestamp(column.type.unit, "UTC")))
    return table
