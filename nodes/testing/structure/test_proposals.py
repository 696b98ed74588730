"""A call reaches the log only through `write_scope::commit`, which checks the caller's regions."""

import re

from workspace import CRATES

# The files that propose directly, and why they may.
DIRECT = {
    "authorization/src/write_scope/mod.rs": "is the check",
    "authorization/src/audit.rs": "the node's own record of calls",
    "inference/src/served.rs": "the node's own record of scores",
    "inference/src/scoring/recovery.rs": "has no caller",
    "accounts/src/uses.rs": "the node's own record of sessions",
    "ingest/src/dead_letters.rs": "the node's own record of rejected input",
    "ingest/src/events/mqtt.rs": "has no caller",
    "ingest/src/events/service.rs": "checks each event with covers_device",
    "ingest/src/senders/status.rs": "the node's own record of what its sources received",
}
PROPOSAL = re.compile(r"(?<!api)(?<!self\.0)(?<!self)\.propose\(|::propose\(|propose_(?:bytes|urgent)\(")


def test_no_handler_proposes_past_the_scope_check():
    files = {path: text for it in CRATES.values() if "nodes/api/" in it.folder for path, text in it.library.items()}
    direct = {path for path, text in files.items() if PROPOSAL.search(re.sub(r"//.*|\s", "", text))}
    assert direct == {f"nodes/api/{path}" for path in DIRECT}
