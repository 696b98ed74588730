"""A version is loaded when it serves or is asked for."""

import json
import re

import numpy as np
import pytest
import tritonclient.grpc as triton
from command_results import done
from conftest import Dev, hearth
from launcher import until
from node import Node
from tensors import features, golden


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node with the shipped models, after a restart."""
    folder = tmp_path_factory.mktemp("loading")
    dev = Dev(folder, nodes=1)
    try:
        done(hearth("cluster", "snapshot", address=dev.ready().grpc[0]))
    finally:
        dev.stop()
    node = Node(folder / "node1/node.toml")
    node.config.with_suffix(".log").unlink(missing_ok=True)
    node.start()
    try:
        node.wait_ready()
        until(lambda: all(it["ready"] for it in versions(node)), "every version is ready")
        yield node
    finally:
        node.stop()


def versions(node):
    return json.loads(done(hearth("model", "list", "--format", "json", address=node.grpc)))


def loaded(node):
    return re.findall(r' loaded model="(\w+)" version="(\w+)"', node.config.with_suffix(".log").read_text("utf-8"))


def scores_as_trained(node, zoo, folder, model, version=""):
    rows, expected = golden(zoo, folder)
    with triton.InferenceServerClient(node.grpc) as client:
        scores = client.infer(model, [features(rows)], model_version=version).as_numpy("score")
    return np.allclose(scores[:, 0], expected, atol=1e-5)


def test_listing_and_describing_load_no_superseded_version(node):
    done(hearth("model", "show", "fall_risk", address=node.grpc))
    active = [(it["model"], it["version"]) for it in versions(node) if it["state"] == "active"]
    assert sorted(loaded(node)) == sorted(active) and len(active) < len(versions(node))


def test_a_superseded_version_answers_its_first_call_and_is_loaded_once(node, zoo):
    for _ in range(2):
        assert scores_as_trained(node, zoo, "fall_risk_2", "fall_risk", "2")
    assert loaded(node).count(("fall_risk", "2")) == 1


def test_a_file_that_was_damaged_before_its_load_fails_no_call(node, zoo):
    [file] = node.config.parent.rglob("models/subsidy_triage/2/model.onnx")
    file.write_bytes(b"damaged")
    assert scores_as_trained(node, zoo, "subsidy_triage", "subsidy_triage", "2")


def test_a_rollback_is_loaded_unasked_or_answers_at_once(node, zoo):
    done(hearth("model", "rollback", "fall_risk", "--actor", "wang", address=node.grpc))
    until(lambda: ("fall_risk", "3") in loaded(node), "the version that serves is loaded")
    done(hearth("model", "rollback", "subsidy_triage", "--actor", "wang", address=node.grpc))
    assert scores_as_trained(node, zoo, "subsidy_triage", "subsidy_triage")
