"""The pages for look-up name all that the program offers, and their examples run."""

import os
import re
import subprocess

import pytest
from conftest import HEARTH, REPOSITORY, Dev, connect, hearth

# What a page says of a column of several tables, once for all of them.
SHARED = {"src_dept", "as_of", "log_index"}
PEOPLE = 60
EXAMPLES_WITHIN_S = 120


def page(name):
    return (REPOSITORY / "docs" / name).read_text(encoding="utf-8")


def columns_in(section):
    """Names and types in the first two cells of a section's rows; `STRUCT` stands for any structure."""
    rows = re.findall(r"^\| ((?:`\w+`(?:, )?)+) \|([^|]*)\|", section, re.MULTILINE)
    return {name: kind.strip() for names, kind in rows for name in re.findall(r"`(\w+)`", names)}


def differing(documented, offered):
    """What is missing, what is not offered, and whose type is another; views may leave types to their tables."""
    plain = {name: re.sub(r"STRUCT\(.*\)", "STRUCT", kind) for name, kind in offered.items()}
    missing = {name: kind for name, kind in plain.items() if name not in documented and name not in SHARED}
    return missing | {name: f"{kind}, not {plain.get(name)}" for name, kind in documented.items()
                      if name not in plain or kind not in ("", plain[name])}


@pytest.fixture(scope="module")
def sections():
    """The page of the tables: what stands before them, then each by its name."""
    parts = re.split(r"^### (\w+)$", page("tables.md"), flags=re.MULTILINE)
    return {"": parts[0]} | dict(zip(parts[1::2], parts[2::2]))


def test_every_table_and_column_stands_in_its_page(cluster, sections):
    offered = {}
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT table_name, column_name, data_type FROM information_schema.columns WHERE table_schema = 'civil'")
        for table, column, kind in cursor.fetchall():
            offered.setdefault(table, {})[column] = kind
    assert set(offered) == set(sections) - {""}
    wrong = {table: differing(columns_in(sections[table]), columns) for table, columns in offered.items()}
    assert not {table: found for table, found in wrong.items() if found}
    assert SHARED <= set(columns_in(sections[""]))


def chinese_in(section):
    """The Chinese titles of a section's columns; a view leaves those of other tables to them."""
    rows = re.findall(r"^\| ((?:`\w+`(?:, )?)+) \|[^|]*\| ([^|]+) \|", section, re.MULTILINE)
    titles = {}
    for names, words in rows:
        titles |= dict(zip(re.findall(r"`(\w+)`", names), words.split("、"), strict=True))
    return titles


def test_the_page_and_sql_call_tables_and_columns_the_same(cluster, sections):
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT table_name, column_name, comment FROM duckdb_columns() WHERE schema_name = 'civil'")
        columns = {(table, column): comment for table, column, comment in cursor.fetchall()}
        cursor.execute("SELECT table_name, comment FROM duckdb_tables() WHERE schema_name = 'civil'"
                       " UNION ALL SELECT view_name, comment FROM duckdb_views() WHERE schema_name = 'civil'")
        tables = dict(cursor.fetchall())
        declared = connection.adbc_get_table_schema("resident").field("sex").metadata
    assert not [place for place, comment in columns.items() if " · " not in (comment or "")]
    told = {(table, column): title for table in tables for column, title in chinese_in(sections[table]).items()}
    assert len(told) > 500
    assert {place: title for place, title in told.items() if columns[place].split(" · ")[0] != title} == {}
    assert [table for table, comment in tables.items() if f"**{comment.split(' · ')[0]}.** " not in sections[table]] == []
    assert declared[b"ARROW:FLIGHT:SQL:REMARKS"].decode() == columns["resident", "sex"]


def test_every_function_and_a_portrait_stand_in_the_page(cluster, sections):
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT function_name FROM duckdb_functions() WHERE schema_name = 'civil'")
        functions = {name for name, in cursor.fetchall()} | {"features_at"}
        cursor.execute("SELECT * FROM portrait('nobody')")
        portrait = {column[0] for column in cursor.description}
        cursor.execute("SELECT * FROM resident WHERE false")
        more = portrait - {column[0] for column in cursor.description}
    assert {name for name in functions if f"{name}(" not in sections[""]} == set()
    assert more and more <= set(columns_in(sections[""]))


def test_every_route_stands_in_the_page():
    sources = [path for path in (REPOSITORY / "nodes").rglob("*.rs") if "src" in path.parts]
    routes = {(method.upper(), route) for path in sources for route, method in
              re.findall(r'\.route\(\s*"(/[^"]*)",\s*(get|post)\(', path.read_text(encoding="utf-8"))}
    documented = set(re.findall(r"^\| `(GET|POST) ([^`?]+)", page("api.md"), re.MULTILINE))
    assert len(routes) > 10 and documented == routes


def anchors(text):
    """The places in a page that a link can name, as GitHub calls them."""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.+)$", text, re.MULTILINE)}


def test_every_link_between_pages_leads_somewhere():
    pages = [path for where in ("*.md", "docs/*.md", "*/README.md", "nodes/*/README.md", "models/*/README.md") for path in REPOSITORY.glob(where)]
    texts = {path: re.sub(r"^```.*?^```", "", path.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL) for path in pages}
    broken = []
    for path, text in texts.items():
        for file, anchor in re.findall(r"\]\(([^):#]*)#?([^):]*)\)", text):
            target = (path.parent / file).resolve() if file else path
            if not target.exists() or anchor and anchor not in anchors(texts.get(target, "")):
                broken.append(f"{path.name}: {file}#{anchor}")
    assert not broken


@pytest.fixture(scope="module")
def street(tmp_path_factory):
    """A node of its own: the examples raise alarms."""
    folder = tmp_path_factory.mktemp("documents")
    dev = Dev(folder / "dev", nodes=1)
    try:
        node = dev.ready().nodes[0]
        for words in (("simulate", "--people", PEOPLE, "--days", 1, "--seed", 1, "--out", folder / "district"),
                      ("load", folder / "district")):
            done = hearth(*words, address=node["grpc"])
            assert done.returncode == 0, done.stderr
        yield node
    finally:
        dev.stop()


def examples(name, language, node):
    blocks = re.findall(rf"^```{language}\n(.*?)^```", page(name), re.MULTILINE | re.DOTALL)
    text = "\n".join(block for block in blocks if "hearth_pb2" not in block)
    for port, place in ((7400, "grpc"), (7401, "flight"), (7403, "http")):
        text = text.replace(f"127.0.0.1:{port}", node[place])
    return text


@pytest.mark.parametrize("name", ["events.md", "feeds.md", "tables.md", "api.md"])
def test_the_examples_run(street, tmp_path, name):
    environment = {**os.environ, "HEARTH_ADDR": street["grpc"], "PATH": f"{HEARTH.parent}:{os.environ['PATH']}"}
    commands = 'set -e\ncurl() { command curl --silent --show-error --fail "$@"; }\n' + examples(name, "sh", street)
    ran = subprocess.run(["bash", "-c", commands], cwd=tmp_path, env=environment, stdin=subprocess.DEVNULL,
                         capture_output=True, text=True, timeout=EXAMPLES_WITHIN_S, check=False)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    exec(examples(name, "python", street), {})
