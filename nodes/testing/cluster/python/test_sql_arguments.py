"""No argument of one of hearth's own SQL functions ends the node."""

import re
from collections.abc import Iterator
from typing import Any

import adbc_driver_manager
import pytest
from conftest import REPOSITORY, connect
from test_adbc import rows

SOURCES = {path: path.read_text("utf-8") for path in (REPOSITORY / "flight/warehouse/src").rglob("*.rs")}
# Those that a statement may name, with arguments of the right types.
FUNCTIONS = {
    "FROM portrait": ["'nobody'"],
    "FROM hearth_list": ["'handle'"],
    "SELECT hearth_predict": ["'handle'", "['a']", "['1']"],
    "SELECT hearth_local_us": ["1"],
    "SELECT hearth_utc_us": ["1"],
    "SELECT day_kind": ["DATE '2026-05-01'"],
    "SELECT forecast": ["range(60)", "2", "list_resize([''], 62)"],
    "SELECT best_sites": ["[1, 2]", "[1]", "1", "5"],
    "SELECT plan_sites": ["[1]"] * 5 + ["1", "1"],
    "SELECT project_population": ["[1.0]"] * 5 + ["[0, 0, 0]", "0", "1", "'living'"],
    "SELECT round_trip": ["[0, 1]", "[0, 1]"],
}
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


@pytest.mark.parametrize("call", FUNCTIONS)
def test_a_bad_argument_ends_at_most_its_statement(connection: Any, call: str) -> None:
    good = FUNCTIONS[call]
    for at, own in enumerate(good):
        literals = ["NULL", "[NULL]", "[]", "'x'", "-1", "{'a': 1}", f"(SELECT {own} WHERE false)", "?"]
        for bad, values in [*((it, None) for it in literals), *(("?", [it]) for it in (None, "x", 7, b"\xff"))]:
            sql = f"{call}({', '.join([*good[:at], bad, *good[at + 1:]])}) LIMIT 1"
            try:
                rows(connection, sql, values)
            except adbc_driver_manager.Error as error:
                assert re.match("INVALID_ARGUMENT", str(error)) and "panic" not in str(error), (sql, values)
    assert rows(connection, "SELECT 1").num_rows == 1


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
