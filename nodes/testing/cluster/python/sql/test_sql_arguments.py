"""No argument of hearth's own SQL functions ends the node. The day chooses the reports; HEARTH_SEED repeats one."""

import json
import os
import random
import re
import time
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import adbc_driver_manager
import duckdb
import pyarrow as pa
import pytest
from conftest import REPOSITORY, connect
from flight_sql import rows

SOURCES = {path: path.read_text("utf-8") for path in (REPOSITORY / "flight/warehouse/src").rglob("*.rs")}
# Those that a statement may name, with arguments of the right types.
FUNCTIONS = {
    "FROM portrait": ["'nobody'"],
    "FROM hearth_list": ["'handle'"],
    "SELECT hearth_predict": ["'handle'", "['a']", "['1']"],
    "SELECT hearth_pack": ["1", "2"],
    "SELECT hearth_sweep": ["'0:std:1d'", "[unhex('02020a0a')]", "[unhex('0200020212020202')]",
                            "[unhex('02000202020000')]"],
    "SELECT hearth_local_us": ["1"],
    "SELECT hearth_utc_us": ["1"],
    "SELECT day_kind": ["DATE '2026-05-01'"],
    "SELECT forecast": ["range(60)", "2", "list_resize([''], 62)"],
    "SELECT best_sites": ["[1, 2]", "[1]", "1", "5"],
    "SELECT plan_sites": ["[1]"] * 5 + ["1", "1"],
    "SELECT project_population": ["[1.0]"] * 5 + ["[0, 0, 0]", "0", "1", "'living'"],
    "SELECT round_trip": ["[0, 1]", "[0, 1]"],
    # These are written out before DuckDB sees them.
    "FROM features_at": ["'fall_risk'", "(SELECT 'nobody', TIMESTAMP '2026-02-01 00:00:00Z')"],
    "FROM metrics": ["measures := 'residents'"],
    "SELECT predict": ["'fall_risk'", "'nobody'"],
}
# An argument, and the values that are bound.
BAD = [*((it, None) for it in ("NULL", "[NULL]", "[]", "'x'", "-1", "{'a': 1}", "?")),
       *(("?", [it]) for it in (None, "x", 7, b"\xff"))]
SEED = os.environ.get("HEARTH_SEED") or time.strftime("%Y%m%d")
# Reached only through views and macros.
INTERNAL = ("hearth_live_", "hearth_cached", "hearth_lake")


@pytest.fixture(scope="module")
def connection(cluster: Any, district: Any) -> Iterator[Any]:
    with connect(cluster.flight[0]) as connection:
        yield connection


def test_every_function_is_wrapped_and_listed_here() -> None:
    others = "".join(text for path, text in SOURCES.items() if path.name != "callback.rs")
    assert not re.findall(r"register_(?:table|scalar)_function|get_(?:named_)?parameter\(", others)
    names = re.findall(r'register_(?:table|scalar)::<.*>\(\s*connection,\s*"(\w+)"', others)
    listed = {call.split()[1] for call in FUNCTIONS}
    assert names and all(name in listed or name.startswith(INTERNAL) for name in names), names


def try_arguments(connection: Any, cluster: Any, template: str, arguments: list[Any]) -> None:
    """Each in the place of `@`: over Flight, prepared and direct, and over HTTP."""
    for argument, values in arguments:
        sql = template.replace("@", argument)
        for is_prepared in (True, False) if values is None else (True,):
            try:
                if is_prepared:
                    rows(connection, sql, values)
                else:
                    with adbc_driver_manager.AdbcStatement(connection.adbc_connection) as statement:
                        statement.set_sql_query(sql)
                        pa.table(statement.execute_query()[0])
            except (adbc_driver_manager.Error, pa.ArrowInvalid) as error:
                assert re.search("InvalidArgument|NotFound", str(error)), (SEED, sql, values)
                assert "panic" not in str(error), (SEED, sql, values)
        if values is None:
            with closing(HTTPConnection(cluster.http[0], timeout=60)) as http:
                http.request("POST", "/v1/sql", json.dumps({"sql": sql}), {"content-type": "application/json"})
                assert http.getresponse().status in (200, 400, 404), (SEED, sql)


def templates(call: str, good: list[str]) -> list[str]:
    return [f"{call}({', '.join([*good[:at], '@', *good[at + 1:]])}) LIMIT 1" for at in range(len(good))]


@pytest.mark.parametrize("call", FUNCTIONS)
def test_a_bad_argument_ends_at_most_its_statement(connection: Any, cluster: Any, call: str) -> None:
    for own, template in zip(FUNCTIONS[call], templates(call, FUNCTIONS[call]), strict=True):
        try_arguments(connection, cluster, template, [*BAD, (f"(SELECT {own} WHERE false)", None)])


def test_every_function_of_the_catalogue_and_some_reports(connection: Any, cluster: Any) -> None:
    draw, query = random.Random(SEED), "SELECT function_name, function_type, len(parameters) FROM duckdb_functions()"
    built_in = {name for name, *_ in duckdb.sql(query).fetchall()}
    found = sorted({tuple(it.values()) for it in rows(connection, query).to_pylist()
                    if it["function_name"] not in built_in})
    assert {"portrait", "day_kind"} <= {name for name, *_ in found}
    calls = [it for name, kind, count in found
             for it in templates(f"{'FROM' if 'table' in kind else 'SELECT'} {name}", ["'1'"] * count)]
    reports = rows(connection, "SELECT name, parameters FROM planning.catalogue ORDER BY name").to_pylist()
    calls += [f'FROM {report["name"]}("{it["name"]}" := @) LIMIT 1'
              for report in draw.sample(reports, 4) for it in report["parameters"]]
    for template in calls:
        try_arguments(connection, cluster, template, draw.sample(BAD, 3))


@pytest.mark.parametrize("name", ["day_kind", "hearth_utc_us", "forecast", "best_sites", "plan_sites", "round_trip"])
def test_a_null_in_one_row_leaves_the_others_alone(connection: Any, name: str) -> None:
    first, *rest = FUNCTIONS[f"SELECT {name}"]
    (expected,) = rows(connection, f"SELECT {name}({', '.join([first, *rest])})")[0].to_pylist()
    mixed = f"SELECT {name}({', '.join([f'if(n % 2, {first}, NULL)', *rest])}) FROM range(4) AS t(n) ORDER BY n"
    assert expected is not None and rows(connection, mixed)[0].to_pylist() == [None, expected] * 2


def test_a_bound_key_gives_the_row_of_a_literal_one(connection: Any, residents: list[str]) -> None:
    query = "SELECT resident_key, age, household FROM portrait({})"
    for key in residents[:2]:
        bound = rows(connection, query.format("?"), [key])
        assert bound.num_rows == 1 and bound.equals(rows(connection, query.format(f"'{key}'")))
    assert rows(connection, query.format("NULL")).num_rows == rows(connection, query.format("?"), [None]).num_rows == 0
