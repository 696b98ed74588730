"""Tells Superset how hearth's SQL groups and compares times."""

from __future__ import annotations

from datetime import datetime
from typing import Any, ClassVar

from superset.db_engine_specs.base import BaseEngineSpec
from superset.sql.parse import SQLGLOT_DIALECTS

GRAINS = {"PT1M": "minute", "PT1H": "hour", "P1D": "day", "P1W": "week",
          "P1M": "month", "P3M": "quarter", "P1Y": "year"}
# Superset parses each statement before it sends it.
SQLGLOT_DIALECTS["hearth"] = SQLGLOT_DIALECTS["duckdb"]


class HearthEngineSpec(BaseEngineSpec):  # type: ignore[misc]
    engine = engine_name = "hearth"
    sqlalchemy_uri_placeholder = "hearth://NAME:PASSWORD@HOST:7401?ca=FILE"
    supports_file_upload = False
    # A table of measures takes no join, so a chart with a series limit asks for its series first.
    allows_joins = False
    _time_grain_expressions: ClassVar[dict[str | None, str]] = {
        None: "{col}", **{grain: f"date_trunc('{unit}', {{col}})" for grain, unit in GRAINS.items()}}

    @classmethod
    def select_star(cls, database: Any, table: Any, dialect: Any, *more: Any, **named: Any) -> Any:
        """A table of measures has rows only for groups, so its preview lists its columns."""
        if table.schema == "metrics":
            return f"DESCRIBE metrics.{dialect.identifier_preparer.quote(table.table)}"
        return super().select_star(database, table, dialect, *more, **named)

    @classmethod
    def convert_dttm(cls, _: str, moment: datetime, **__: Any) -> str:
        return f"TIMESTAMP '{moment.isoformat(sep=' ')}'"
