"""The dialect `hearth://NAME:PASSWORD@HOST:7401?ca=FILE` for SQLAlchemy 1.4 and 2.

It is a module of its own so that a BI server imports no model library. Without a name, the password is a token.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pyarrow as pa
from adbc_driver_flightsql import DatabaseOptions, dbapi
from sqlalchemy import exc, text, types
from sqlalchemy.dialects.postgresql.base import PGIdentifierPreparer
from sqlalchemy.engine.default import DefaultDialect
from sqlalchemy.sql import visitors
from sqlalchemy.sql.compiler import GenericTypeCompiler, SQLCompiler
from sqlalchemy.sql.elements import BindParameter

SCHEMA = "civil"
PORT = 7401
REMARKS = b"ARROW:FLIGHT:SQL:REMARKS"
SCALARS = (
    (pa.types.is_boolean, types.BOOLEAN), (pa.types.is_integer, types.BIGINT), (pa.types.is_floating, types.FLOAT),
    (pa.types.is_string, types.VARCHAR), (pa.types.is_date, types.DATE), (pa.types.is_time, types.TIME),
    (pa.types.is_binary, types.BLOB),
)
KEYS = """
SELECT k.table_name, k.constraint_name, k.column_name, p.table_name AS other_table, p.column_name AS other_column
FROM information_schema.key_column_usage k
LEFT JOIN information_schema.referential_constraints r USING (constraint_name)
LEFT JOIN information_schema.key_column_usage p ON p.constraint_name = r.unique_constraint_name
ORDER BY k.constraint_name, k.ordinal_position"""


class Native(types.UserDefinedType):  # type: ignore[misc]
    """A list, struct or interval, whose values the driver has already converted."""

    cache_ok = True

    def __init__(self, name: str) -> None:
        self.name = name

    def get_col_spec(self, **_: Any) -> str:
        return self.name


def column_type(kind: pa.DataType) -> Any:
    if pa.types.is_timestamp(kind):
        return types.TIMESTAMP(timezone=kind.tz is not None)
    if pa.types.is_decimal(kind):
        return types.DECIMAL(kind.precision, kind.scale)
    if pa.types.is_list(kind):
        return Native(f"{column_type(kind.value_type)}[]")
    other = "INTERVAL" if pa.types.is_temporal(kind) else str(kind).partition("<")[0].upper()
    return next((scalar() for matches, scalar in SCALARS if matches(kind)), Native(other))


class Compiler(SQLCompiler):  # type: ignore[misc]
    groups_by_values = False

    def visit_select(self, select: Any, **options: Any) -> Any:
        """DuckDB matches a selected expression with GROUP BY only if the values in both are written out."""
        parts = (part for clause in select._group_by_clauses for part in visitors.iterate(clause))
        self.groups_by_values |= any(isinstance(part, BindParameter) for part in parts)
        return super().visit_select(select, **options)

    def visit_bindparam(self, bindparam: Any, **options: Any) -> Any:
        if self.groups_by_values and bindparam.type.literal_processor(self.dialect):
            options["literal_execute"] = True
        return super().visit_bindparam(bindparam, **options)

    def limit_clause(self, select: Any, **options: Any) -> str:
        return str(super().limit_clause(select, **options)).replace("LIMIT -1", "LIMIT ALL")

    def visit_empty_set_expr(self, element_types: list[Any], **_: Any) -> str:
        return f"SELECT {', '.join('NULL' for _ in element_types) or 'NULL'} WHERE false"


class TypeCompiler(GenericTypeCompiler):  # type: ignore[misc]
    def visit_FLOAT(self, *_: Any, **__: Any) -> str:
        """DuckDB's FLOAT has only 32 bits."""
        return "DOUBLE"


class Preparer(PGIdentifierPreparer):  # type: ignore[misc]
    def _requires_quotes(self, _: str) -> bool:
        """DuckDB reserves more words than PostgreSQL, and quoting does not make its names case-sensitive."""
        return True


class HearthDialect(DefaultDialect):  # type: ignore[misc]
    name = "hearth"
    driver = "adbc"
    statement_compiler, type_compiler, preparer = Compiler, TypeCompiler, Preparer
    supports_statement_cache = supports_native_boolean = supports_native_decimal = supports_comments = True
    div_is_floordiv = False

    @classmethod
    def import_dbapi(cls) -> Any:
        return dbapi

    # Its name in SQLAlchemy 1.4.
    dbapi = import_dbapi

    def create_connect_args(self, url: Any) -> tuple[list[str], dict[str, Any]]:
        unknown = sorted(set(url.query) - {"ca", "purpose", "read"})
        if unknown or (url.database or "hearth") != "hearth":
            raise exc.ArgumentError(f"{', '.join(unknown) or url.database}: the URL takes only ca, purpose and read")
        options = {f"{DatabaseOptions.RPC_CALL_HEADER_PREFIX.value}hearth-{key}": value
                   for key, value in url.query.items() if key != "ca"}
        if url.username:
            options.update(username=url.username, password=url.password or "")
        elif url.password:
            options[DatabaseOptions.AUTHORIZATION_HEADER.value] = f"Bearer {url.password}"
        if "ca" in url.query:
            options[DatabaseOptions.TLS_ROOT_CERTS.value] = Path(url.query["ca"]).read_text("utf-8")
        elif url.password:
            raise exc.ArgumentError("a password is sent only over TLS: add ?ca=FILE with the cluster's CA certificate")
        if not url.host:
            raise exc.ArgumentError("the URL names no host")
        host = f"[{url.host}]" if ":" in url.host else url.host
        address = f"{'grpc+tls' if 'ca' in url.query else 'grpc'}://{host}:{url.port or PORT}"
        return [address], {"db_kwargs": options, "autocommit": True}

    def is_disconnect(self, error: Exception, *_: Any) -> bool:
        """The pool replaces a connection whose node is gone or whose sign-in has ended."""
        return getattr(getattr(error, "status_code", None), "name", "") in {"IO", "UNAUTHENTICATED"}

    def _get_default_schema_name(self, _: Any) -> str:
        return SCHEMA

    def get_schema_names(self, connection: Any, **_: Any) -> list[str]:
        return sorted(each["db_schema_name"] for each in schemas(connection, depth="db_schemas"))

    def get_table_names(self, connection: Any, schema: str | None = None, **_: Any) -> list[str]:
        return names(connection, schema, ["TABLE"])

    def get_view_names(self, connection: Any, schema: str | None = None, **_: Any) -> list[str]:
        return names(connection, schema, ["VIEW"])

    def has_table(self, connection: Any, table_name: str, schema: str | None = None, **_: Any) -> bool:
        return table_name in names(connection, schema, ["TABLE", "VIEW"])

    def get_columns(self, connection: Any, table_name: str, schema: str | None = None, **options: Any) -> list[Any]:
        return [{"name": field.name, "type": column_type(field.type), "nullable": True, "default": None,
                 "comment": remark(field)} for field in described(connection, table_name, schema, options)]

    def get_table_comment(self, connection: Any, table_name: str, schema: str | None = None, **options: Any) -> Any:
        return {"text": remark(described(connection, table_name, schema, options))}

    def get_pk_constraint(self, connection: Any, table_name: str, schema: str | None = None, **options: Any) -> Any:
        own = [key for key in keys(connection, table_name, schema, options) if not key.other_table]
        return {"name": own[0].constraint_name if own else None, "constrained_columns": [k.column_name for k in own]}

    def get_foreign_keys(self, connection: Any, table_name: str, schema: str | None = None, **options: Any) -> Any:
        return [{"name": key.constraint_name, "constrained_columns": [key.column_name], "referred_schema": schema,
                 "referred_table": key.other_table, "referred_columns": [key.other_column]}
                for key in keys(connection, table_name, schema, options) if key.other_table]

    def get_indexes(self, *_: Any, **__: Any) -> list[Any]:
        return []


def remark(holder: pa.Field | pa.Schema) -> str | None:
    return (holder.metadata or {}).get(REMARKS, b"").decode() or None


def schemas(connection: Any, **filters: Any) -> list[dict[str, Any]]:
    catalogs = connection.connection.adbc_get_objects(**filters).read_all().to_pylist()
    return [schema for catalog in catalogs for schema in catalog["catalog_db_schemas"] or []]


def names(connection: Any, schema: str | None, kinds: list[str]) -> list[str]:
    schema = schema or SCHEMA
    # The filter is a pattern, in which `_` matches any character.
    found = [it for it in schemas(connection, depth="tables", db_schema_filter=schema)
             if it["db_schema_name"] == schema]
    return [it["table_name"] for each in found for it in each["db_schema_tables"] or [] if it["table_type"] in kinds]


def cache(options: dict[str, Any]) -> dict[Any, Any]:
    """What an inspector remembers."""
    kept: dict[Any, Any] | None = options.get("info_cache")
    return {} if kept is None else kept


def described(connection: Any, table: str, schema: str | None, options: dict[str, Any]) -> pa.Schema:
    kept, key = cache(options), (schema or SCHEMA, table)
    if key not in kept:
        try:
            kept[key] = connection.connection.adbc_get_table_schema(table, db_schema_filter=key[0])
        except dbapi.Error as error:
            if error.status_code.name == "NOT_FOUND":
                raise exc.NoSuchTableError(table) from error
            raise
    return kept[key]


def keys(connection: Any, table: str, schema: str | None, options: dict[str, Any]) -> list[Any]:
    if (schema or SCHEMA) != SCHEMA:
        return []
    kept = cache(options)
    if KEYS not in kept:
        kept[KEYS] = connection.execute(text(KEYS)).fetchall()
    return [key for key in kept[KEYS] if key.table_name == table]
