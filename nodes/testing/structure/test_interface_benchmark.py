"""`make bench-interfaces` times every public Python method, SQL function and data command."""

import ast
import re
from collections import Counter

from workspace import ROOT, read

JOBS = "\n".join(path.read_text("utf-8") for path in (ROOT / "benches/interfaces").glob("*.py"))
CLASSES = {"Client", "Entity", "Events", "Records", "View", "Model"}
# These only build a definition or close a connection, or are parts of another method.
LOCAL_METHODS = {"Client.close", "Records.where", "Records.by", "Records.count", "Records.seconds_since",
                 "Records.new_event", "View.training_frame", "View.demands", "View.read"}
# Their work does not grow with a district's data, or has a benchmark of its own.
OTHER_COMMANDS = {"demo", "dev", "login", "logout", "scale", "settings", "city", "forget", "new", "join", "serve",
                  "doctor", "backup", "keys", "config", "support-bundle", "completions", "man"}


def test_every_public_python_method_has_a_row():
    trees = [ast.parse(path.read_text("utf-8")) for path in (ROOT / "models/python/hearth/client").glob("*.py")]
    classes = [node for tree in trees for node in tree.body if isinstance(node, ast.ClassDef) and node.name in CLASSES]
    assert {each.name for each in classes} == CLASSES
    methods = {f"{each.name}.{method.name}" for each in classes for method in each.body
               if isinstance(method, ast.FunctionDef) and not method.name.startswith("_") and not method.decorator_list}
    assert methods >= LOCAL_METHODS
    # A name that several classes have must be used once for each.
    wanted = Counter(method.partition(".")[2] for method in methods - LOCAL_METHODS)
    assert not wanted - Counter(re.findall(r"\.(\w+)", JOBS))


def test_every_sql_function_has_a_row():
    section = read("docs/reference/sql.md").partition("\n## Functions\n")[2].partition("\n## ")[0]
    cells = " ".join(re.findall(r"^\| (`.*?) \|", section, re.M))
    functions = set(re.findall(r"(?:^|[ ])`(\w+)", cells))
    assert {"portrait", "date_bin", "planning"} <= functions
    assert {name for name in functions if not re.search(rf"\b{name}[(.]", JOBS)} == set()


def test_every_data_command_has_a_row():
    commands = set(re.findall(r"^## hearth (\S+)", read("docs/reference/cli.md"), re.M))
    timed = set(re.findall(r'\.cli[(,]\s*"([\w-]+)"', JOBS))
    listed = set(re.findall(r'"([\w-]+) ', JOBS.partition("LISTS = (")[2].partition(")")[0]))
    assert commands - timed - listed == OTHER_COMMANDS
