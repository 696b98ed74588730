"""A call reaches the log only through `write_scope::commit`, which checks the caller's regions."""

import re

from workspace import CRATES

# The files that propose directly, and why they may.
DIRECT = {
    "inference/src/write_scope/mod.rs": "is the check",
    "inference/src/audit.rs": "the node's own record of calls",
    "inference/src/served.rs": "the node's own record of scores",
    "server/src/access/uses.rs": "the node's own record of sessions",
    "server/src/dead_letters.rs": "the node's own record of rejected input",
    "server/src/events/mqtt.rs": "has no caller",
    "server/src/events/service.rs": "checks each event with covers_device",
}
PROPOSAL = re.compile(r"(?<!doors)(?<!self)\.propose\(|::propose\(|propose_(?:bytes|urgent)\(")


def test_no_handler_proposes_past_the_scope_check():
    files = CRATES["inference"].library | CRATES["server"].library
    direct = {path for path, text in files.items() if PROPOSAL.search(re.sub(r"//.*|\s", "", text))}
    assert direct == {f"nodes/api/{path}" for path in DIRECT}
