"""Generates the reference pages from the built program and from the declarations in the source.

Usage: reference.py PROGRAM FOLDER [BASE_PORT]. `make docs` runs it, and test_documents.py checks for stale pages.
"""

import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import-untyped,unused-ignore]
from rights import RIGHTS

ROOT = Path(__file__).resolve().parents[1]
DICTIONARY = "features/schema/src/dictionary"
ACCESS = "nodes/security/access/src"
# The files with the structs of node.toml; the first has the root.
CONFIGURATION = (
    "nodes/config/src/lib.rs",
    "nodes/config/src/cluster.rs",
    "nodes/config/src/lake.rs",
    "nodes/config/src/backup.rs",
    "nodes/config/src/city.rs",
    "nodes/config/src/telemetry.rs",
    "nodes/config/src/server.rs",
    "nodes/config/src/mqtt.rs",
    "nodes/config/src/outbox.rs",
    "nodes/config/src/report_delivery.rs",
    "nodes/config/src/sources.rs",
    "nodes/security/tls/src/site.rs",
    "nodes/config/src/models.rs",
    "models/registry/src/gates.rs",
)
Page = Iterator[str]
Record = dict[str, Any]


def read(path: str | Path) -> str:
    return (ROOT / path).read_text("utf-8")


def toml(path: str | Path) -> Record:
    return tomllib.loads(read(path))


def first(pattern: str, text: str) -> str:
    found = re.search(pattern, text, re.M | re.S)
    return found[1] if found else ""


def code(*names: object) -> str:
    return ", ".join(f"`{name}`" for name in names)


def table(header: str, rows: Iterable[Iterable[object]]) -> str:
    titles = header.split(", ")
    lines = [titles, ["---"] * len(titles), *([str(cell).replace("|", "\\|") for cell in row] for row in rows)]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines) if len(lines) > 2 else ""


def contents(names: Iterable[str], prefix: str = "") -> str:
    return " · ".join(f"[{name}](#{prefix}{name.lower().replace('.', '')})" for name in names)


def literal(value: Any) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f"{key} = {literal(each)}" for key, each in value.items()) + " }"
    if isinstance(value, list):
        return "[" + ", ".join(map(literal, value)) + "]"
    return json.dumps(value, ensure_ascii=False)


def hearth(*words: str) -> str:
    # The help shows the values of variables, so the program gets only those that find its libraries.
    environment = {name: value for name, value in os.environ.items() if name.endswith("LIBRARY_PATH")}
    environment["XDG_CONFIG_HOME"] = environment["HOME"] = "/nonexistent"
    return subprocess.check_output(["hearth", *words], executable=sys.argv[1], env=environment, encoding="utf-8")


def help_texts(*words: str) -> Iterator[tuple[tuple[str, ...], str]]:
    text = hearth(*words, "-h")
    yield words, text
    listed = first(r"^Commands:\n(.*?)\n\n", text) if words else text.partition("\nOptions:")[0]
    for name in re.findall(r"^  (?!help )([\w-]+)", listed, re.M):
        yield from help_texts(*words, name)


def options(text: str) -> list[tuple[str, str]]:
    found = re.findall(r"^ {2,6}([-<\[].*?)(?:  +(.*))?$", re.sub(r"\n {10}", "  ", text), re.M)
    return [(code(name), about.replace(' [default: ""]', "").replace("=]", "]").replace("<", "&lt;"))
            for name, about in found if "--help" not in name and (about or name.startswith("-"))]


def cli() -> Page:
    """Command line"""
    (_, root), *commands = help_texts()
    uses = Counter(option for _, text in commands for option in options(text))
    common = [option for option, count in uses.items() if count > len(commands) / 2]
    yield contents((words[0] for words, _ in commands if len(words) == 1), "hearth-")
    yield "## Common options\n\nCommands that call a cluster take these options. `--version` comes before any command."
    yield table("Option, Description", dict.fromkeys(common + options(root)))
    yield "## Exit statuses\n\nAn error is one line on standard error."
    statuses = re.findall(r"/// (.*)\npub const \w+: i32 = (\d+)", read("nodes/cli/src/exit.rs"))
    yield table("Status, Meaning", map(reversed, statuses))
    for words, text in commands:
        yield f"{'#' * (len(words) + 1)} hearth {' '.join(words)}"
        about, _, usage = text.partition("Usage: ")
        yield about.strip() + "."
        if "\nCommands:" not in text:
            yield f"```text\n{usage.splitlines()[0]}\n```"
            yield table("Argument, Description", (option for option in options(text) if option not in common))


def default_of(source: str, struct: str, name: str, kind: str, attributes: str) -> str:
    """Reads a key's default as serde finds it: from a named function, from `impl Default`, or from its type."""
    if function := first(r'default = "(\w+)"', attributes):
        value = first(rf"fn {function}\(\).*?{{\s*(.*?)\s*}}", source)
    else:
        value = first(rf"\b{name}: ([^,}}]+)", first(rf"^impl Default for {struct} {{(.*?)^}}", source)).strip()
    if re.fullmatch(r"[\d_ *<]+", value):
        return f"{eval(value):,}"  # only digits, products and shifts, which Python writes as Rust does
    if constant := first(r'^(true|false|".*")', value):
        return code(constant)
    if value not in ("", "None") and not value.endswith("::new()"):
        sys.exit(f"cannot read the default of {struct}.{name}: end its comment with `Default: VALUE.`")
    if "default" in attributes or kind.startswith("Option<"):
        return {"bool": "`false`", "u64": "0"}.get(kind, "none")
    return "required"


def config_section(struct: str, files: Iterable[str], prefix: str) -> Page:
    source = next(text for text in map(read, files) if f"pub struct {struct} {{" in text)
    shared = first(rf"^(#[^\n]*)\npub struct {struct} {{", source)
    fields = re.findall(r"((?: +[/#].*\n)*) +pub (\w+): (.*),", first(rf"^pub struct {struct} {{(.*?)^}}", source))
    rows, sections = [], []
    for before, name, kind in (it for it in fields if "serde(skip)" not in it[0]):
        about, _, stated = " ".join(re.findall(r"/// (.*)", before)).partition(" Default: ")
        if not about:
            sys.exit(f"the key {prefix}{name} needs a doc comment")
        inner = first(r"(\w+)>?$", kind)
        if any(f"pub struct {inner} {{" in read(file) for file in CONFIGURATION):
            title = f"[[{prefix}{name}]]" if kind.startswith("Vec<") else f"[{prefix}{name}]"
            sections += [f"## `{title}`", about, *config_section(inner, CONFIGURATION[1:], f"{prefix}{name}.")]
        else:
            attributes = shared + "".join(re.findall(r"#\[.*", before))
            rows.append((code(name), stated.rstrip(".") or default_of(source, struct, name, kind, attributes), about))
    yield table("Key, Default, Description", rows)
    yield from sections


def configuration() -> Page:
    """Configuration"""
    yield ("These are the keys of the TOML file for `hearth serve --config`. An unknown key is refused, and a change "
           "takes effect at the next start. [The example](../../deploy/config/node.toml) starts one node on loopback.")
    yield from config_section("Config", CONFIGURATION, "")


def are_free(ports: range) -> bool:
    with contextlib.suppress(OSError):
        for port in ports:
            socket.create_server(("127.0.0.1", port)).close()
        return True
    return False


@contextlib.contextmanager
def empty_node() -> Iterator[Record]:
    port = sys.argv[3:] or [next(str(base) for base in range(19_000, 20_000, 4) if are_free(range(base, base + 4)))]
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.argv[1], "dev", "--bare", "--nodes", "1", "--dir", folder, "--base-port", *port]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as node:
            try:
                assert node.stdout
                yield json.loads(node.stdout.readline())["nodes"][0]
            finally:
                node.terminate()


def ask_empty_node(*queries: str) -> list[list[Record]]:
    with empty_node() as node:
        return [json.loads(hearth("sql", query, "--format", "json", "--addr", node["grpc"])) for query in queries]


def openapi() -> str:
    """The node's own description, from which the console's types are made. A path or message has one line."""
    with empty_node() as node, contextlib.closing(HTTPConnection(node["http"], timeout=60)) as connection:
        connection.request("GET", "/v1/openapi.json")
        text = json.dumps(json.load(connection.getresponse()), ensure_ascii=False, sort_keys=True)
    return re.sub(r' ?("(?:/[^"]*|[A-Z]\w+)": {)', r"\n\1", text) + "\n"


def column_row(column: Record, declared: Record, classes: Record, note: str) -> tuple[str, ...]:
    name = column["column_name"]
    chinese, _, english = column["comment"].partition(" · ")
    english = re.sub(r"(?<=[;,] )([^\s,]+)(?= \w*[一-鿿])", r"`\1`", english).replace("; `", ": `")
    if (target := declared.get("refers")) and target != column["table_name"]:
        english += f" → {contents([target])}"
    if limits := declared.get("range") or declared.get("levels"):
        english += f" ({limits[0]} to {limits[1]})"
    return code(name), column["data_type"], classes.get(name, ""), chinese, f"{english}. {note}" if note else english


def tables() -> Page:
    """Tables"""
    columns, portrait = ask_empty_node(
        "SELECT table_name, column_name, data_type, comment FROM duckdb_columns() WHERE schema_name = 'civil'"
        " ORDER BY column_index", "DESCRIBE SELECT * FROM portrait('nobody')")
    files = re.findall(r'"(.*?)"', first(r"^const TABLES.*?= \[(.*?)\]", read(f"{DICTIONARY}/lines.rs")))
    titles = {name: entry for file in files for name, entry in toml(f"{DICTIONARY}/{file}").items()}
    shared, classes, topics = (toml(f"{DICTIONARY}/{name}.toml") for name in ("shared", "classes", "table_notes"))
    of_portrait = topics.pop("Table functions")["portrait"]
    keys = dict(re.findall(r"^    \w+ (\w+) \[(\d)\]", read("features/schema/src/tables/civil.rs"), re.M))
    if odd := {name for topic in topics.values() for name in topic} ^ {column["table_name"] for column in columns}:
        sys.exit(f"table_notes.toml and the schema differ in {odd}")
    yield ("[SQL](sql.md) explains what applies to all tables. A column's [class](../concepts/security.md) decides who "
           "sees it. An arrow points to the table that a key refers to. Live views are read from the node's memory. "
           "Other views show what the caller may see of their tables.")
    yield table("Topic, Tables", ((topic, contents(names)) for topic, names in topics.items()))
    for topic, described in topics.items():
        yield f"## {topic}"
        for name, notes in described.items():
            own = {column["column_name"]: column for column in columns if column["table_name"] == name}
            if odd := set(notes) - {"about", *own}:
                sys.exit(f"table_notes.toml describes {odd}, which {name} does not have")
            key = f" Key: {code(*list(own)[:int(keys[name])])}." if int(keys.get(name, 0)) else ""
            yield f"### {name}\n\n**{titles[name]['zh']}.** {notes['about']}{key}"
            declared = shared | titles[name].get("columns", {})
            classed = {column: level for entry in (classes["every"], classes.get(name, {}))
                       for level in ("open", "internal", "personal", "sensitive")
                       for column in entry.get(level, "").split()}
            yield table("Column, Type, Class, 中文, Description",
                        (column_row(own[each], declared.get(each, {}), classed, notes.get(each, "")) for each in own))
    yield f"## portrait\n\n{of_portrait['about']}"
    inherited = {column["column_name"] for column in columns if column["table_name"] == "resident"}
    yield table("Column, Description, Type", (
        (code(name), of_portrait[name], it["column_type"])
        for it in portrait if (name := it["column_name"]) not in inherited))


def metrics() -> Page:
    """Metrics"""
    yield "Every node serves these at `/metrics`, each with the label `group`. See [monitoring](../how-to/monitor.md)."
    for section, entries in toml("nodes/metrics/src/metrics.toml").items():
        yield f"## {section}"
        yield table("Metric, Type, Labels, Description",
                    ((code(name), it["type"], code(*it.get("labels", [])), it["help"]) for name, it in entries.items()))
    yield "## Alerting rules\n\nThese are the rules of [alerts.yml](../../deploy/prometheus/alerts.yml)."
    yield table("Alert, Severity, Condition, For, What to do", (
        (it["alert"], it["labels"]["severity"], code(" ".join(it["expr"].split())), it.get("for", ""),
         re.sub("{{.*?}}", "NAME", it["annotations"]["description"]))
        for group in yaml.safe_load(read("deploy/prometheus/alerts.yml"))["groups"] for it in group["rules"]))


def roles() -> Page:
    """Roles and rights"""
    yield "A role grants rights for one purpose, and shows columns up to a [data class](../concepts/security.md)."
    yield table("Role, 中文, For, Purpose, Class, Free SQL, Rights", (
        (code(name), it["zh"], it["en"], it["purpose"], it["class"], "yes" if it.get("free_sql") else "no",
         code(*it["rights"])) for name, it in toml(f"{ACCESS}/roles.toml").items()))
    yield "## Rights\n\nThe [gRPC](grpc-api.md) and [HTTP](http-api.md) pages name the right that each call needs."
    yield table("Right, 中文, Its holder may, Its calls show whatever the class", (
        (code(name), it["zh"], it["en"], code(*it.get("discloses", [])))
        for name, it in RIGHTS["right"].items()))


def rights_for(call: str) -> str:
    rights = RIGHTS["right"]
    names = [name for name in rights if any(f"{it} ".startswith(f"{call} ") for it in rights[name]["calls"])]
    is_district_wide = any(part == "*" or part in call for name in names for part in rights[name]["district"])
    return code(*names) + " for the whole district" * is_district_wide


def http_api() -> Page:
    """HTTP API"""
    yield ("The HTTP port is 7403 by default. See the [conventions](api-conventions.md) for headers and errors, and "
           "the [inference protocol](inference-protocol.md) for `/v2`. A route without a [right](roles.md) is public. "
           "[openapi.json](openapi.json) describes them all.")
    # A route may be listed under several rights.
    routes = dict.fromkeys(re.findall(r'"(GET|POST) (.*?)"(?:, # (.*))?', read(f"{ACCESS}/rights.toml")))
    if bare := [path for _, path, about in routes if not about]:
        sys.exit(f"rights.toml needs a comment after {bare}")
    yield table("Route, Right, Description", ((code(f"{method} {path}"), rights_for(f"{method} {path}"), about)
                                              for method, path, about in sorted(routes, key=lambda route: route[1])))


def grpc_api() -> Page:
    """gRPC API"""
    yield ("The gRPC port is 7400 by default. It also serves `grpc.health.v1.Health` and reflection (v1 and v1alpha). "
           "See the [conventions](api-conventions.md) for headers and errors. A call without a [right](roles.md) is "
           "public, or authorizes each action itself.")
    for path in sorted(ROOT.glob("nodes/api/proto/**/*.proto"), key=lambda path: path.name):
        text = read(path)
        for comment, name, body in re.findall(r"((?:^// (?!--)[^\n]*\n)*)^service (\w+) {(.*?)^}", text, re.M | re.S):
            service = f"{first(r'^package (.*?);', text)}.{name}".lstrip(".")
            yield f"## {service}"
            yield f"{comment.replace('// ', '')}The messages are in [{path.name}](../../{path.relative_to(ROOT)})."
            calls = re.findall(r"rpc (\w+)\((.*?)\) returns \((.*?)\);[ /]*(.*)", body)
            yield table("Call, Request, Response, Right, Description", (
                (code(call), code(request), code(response), rights_for(f"/{service}/{call}"), about)
                for call, request, response, about in calls))
    messages = re.sub(r"^service .*?^}\n|^//@.*?\n", "", read("nodes/api/proto/hearth.proto"), flags=re.M | re.S)
    found = re.findall(r"(?:^// (?!--).*\n)*^message (?:.*}.*|(?:.*\n)+?})", messages, re.M)
    yield "## Messages of hearth.v1\n\n```protobuf\n" + "\n".join(found) + "\n```"


def event_kinds() -> Page:
    """Event kinds"""
    yield "These kinds of [events](events.md) are built in. Values in another accepted unit are converted."
    notes = toml(f"{DICTIONARY}/kind_notes.toml")
    lines = subprocess.check_output([Path(sys.argv[1]).parent / "examples/event_kinds"], encoding="utf-8").splitlines()
    yield table("Kind, About, Unit, Also accepted, Range, Without a value, Meaning",
                ((code(kind), *rest, notes[kind]) for kind, *rest in (line.split("\t") for line in lines)))


def current_views() -> list[Path]:
    """The newest version of each view: those of `features/views`, then those of the zoo."""
    paths = [*ROOT.glob("features/views/*.toml"), *ROOT.glob("models/zoo/*/view.toml")]
    newest = {toml(it)["name"]: it for it in sorted(paths, key=lambda it: (toml(it)["version"], it))}
    return sorted(newest.values())


def built_in_features() -> Page:
    """Built-in features"""
    yield ("This page has the newest version of each [feature view](feature-views.md). Every cluster has the views of "
           "[features/views](../../features/views). The others come with a [shipped model](shipped-models.md), and "
           "supersede a view of the same name. A package's `view.toml` has the view of any other version.")
    for path in current_views():
        view, file = toml(path), path.relative_to(ROOT)
        yield f"## {view['name']}, version {view['version']}"
        yield f"The entity is `{view['entity']}`. The source is [{file}](../../{file})."
        for part in ("feature", "helper", "request"):
            yield table(f"{part.title()}, Definition",
                        ((code(it.pop("name")), code(literal(it))) for it in view.get(part, [])))


def report_catalogue() -> Page:
    """Report catalogue"""
    reports = [toml(path) for path in sorted(ROOT.glob("reports/catalogue/*.toml"))]
    yield "These [reports](reports.md) come with the program."
    yield table("Report, Domain, Question",
                ((contents([it["id"]]), it["domain"], it["question"]["en"]) for it in reports))
    for report in reports:
        yield f"## {report['id']}\n\n**{report['title']['en']} · {report['title']['zh']}** {report['question']['zh']}"
        yield table("Parameter, Type, Default, Description", (
            (code(it["name"]), it["type"] + (f", {it['min']} to {it['max']}" if "min" in it else ""), it["default"],
             it["help"]["en"]) for it in report.get("parameters", [])))
        yield "Columns: " + ", ".join(f"`{it['name']}` ({it['title']['en']})" for it in report["columns"]) + "."


def care_scales() -> Page:
    """Care scales"""
    yield "`hearth scale show` prints these sheets, with the items, levels and sources of each scale."
    for scale in json.loads(hearth("scale", "list", "--format", "json")):
        yield f"## {scale['scale']}\n\n```text\n{hearth('scale', 'show', scale['scale'], '--lang', 'en')}```"


def default_rules() -> Page:
    """Default alert rules"""
    yield ("A new cluster starts with the built-in set. [rules.toml](../../deploy/examples/rules.toml) explains the"
           " keys, and [Alert rules](alert-rules.md) how rules behave.")
    rules = tomllib.loads(hearth("rules", "show", "--built-in"))
    lists = {key: it for key, it in rules.items() if it and isinstance(it, list) and isinstance(it[0], dict)}
    yield table("Key, Value", ((code(key), code(literal(it))) for key, it in rules.items() if key not in lists))
    for name, entries in lists.items():
        keys = dict.fromkeys(key for entry in entries for key in entry)
        yield f"## `[[{name}]]`"
        yield table(code(*keys), ((code(literal(it[key])) if key in it else "" for key in keys) for it in entries))


def policy_facts() -> Page:
    """Policy facts"""
    yield "A [policy](policy-files.md) can use these facts without declaring them."
    yield table("Fact, Type or values, Supplied by", (
        (code(name), it.get("type") or code(*it["words"]), code(*it["ask"]))
        for name, it in toml("nodes/domain/subsidies/policies/src/facts.toml")["facts"].items()))


PAGES = (cli, configuration, tables, metrics, roles, http_api, grpc_api, event_kinds, built_in_features,
         report_catalogue, care_scales, default_rules, policy_facts)

if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    for page in PAGES:
        parts = ["<!-- Generated by `make docs` (.ci/reference.py). Do not edit. -->", f"# {page.__doc__}", *page()]
        target = Path(sys.argv[2], page.__name__.replace("_", "-") + ".md")
        target.write_text("\n\n".join(filter(None, parts)) + "\n", "utf-8")
    Path(sys.argv[2], "openapi.json").write_text(openapi(), "utf-8")
