"""The models that come with the program, in a local cluster that an older program has left."""

import json
import shutil

import conftest
import pytest
from conftest import REPOSITORY, Dev, hearth

RELEASED = REPOSITORY / "models/tests/fixtures/released"


@pytest.fixture
def start(tmp_path, monkeypatch):
    """Starts one and the same local cluster again and again."""
    running, base_port = [], conftest.free_base_port(1)
    monkeypatch.setattr(conftest, "free_base_port", lambda nodes: base_port)

    def again(*words):
        for dev in running:
            dev.stop()
        running[:] = [Dev(tmp_path / "node", *words, nodes=1)]
        return running[0].ready().grpc[0]

    yield again
    for dev in running:
        dev.stop()


def model(address, *words):
    ran = hearth("model", *words, "--format", "json", address=address)
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout)


def states(address):
    return {each["version"]: each["state"] for each in model(address, "list") if each["model"] == "fall_risk"}


def test_a_newer_version_takes_over_unless_somebody_has_decided(start):
    address = start("--bare")
    model(address, "push", RELEASED / "fall_risk", "--author", "hearth")
    for action in ("approve", "activate"):
        model(address, action, "fall_risk", "1", "--actor", "hearth")
    address = start()
    assert states(address) == {"1": "approved", "2": "approved", "3": "approved", "4": "active"}
    model(address, "activate", "fall_risk", "1", "--actor", "wang")
    assert states(start()) == {"1": "active", "2": "approved", "3": "approved", "4": "approved"}


def test_a_version_whose_card_was_corrected_is_still_the_shipped_one(start, tmp_path):
    package = shutil.copytree(REPOSITORY / "models/zoo/activity_2", tmp_path / "activity")
    (package / "card.md").write_text("# activity 2\n\nA wrong figure.\n", encoding="utf-8")
    address = start("--bare")
    model(address, "push", package, "--author", "hearth")
    model(address, "approve", "activity", "2", "--actor", "hearth")
    listed = model(start(), "list")
    assert [(each["version"], each["state"]) for each in listed if each["model"] == "activity"] == [("2", "active")]
