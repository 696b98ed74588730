"""The aarch64 archive under qemu-user, beside this machine's program."""

import json
import os
import subprocess

import numpy
import pytest
import tritonclient.grpc as triton
from conftest import HEARTH, Dev, hearth
from launcher import until

ARCHIVE = os.environ.get("HEARTH_AARCH64")
pytestmark = pytest.mark.skipif(not ARCHIVE, reason="`make test-aarch64` runs this")


def answers(program, folder, district):
    """The trees' scores of a batch and of single rows, and the count of events."""
    dev = Dev(folder, nodes=1, program=program)
    try:
        address = dev.ready().grpc[0]

        def count(rows):
            done = hearth("sql", f"SELECT count(*) AS n FROM {rows}", "--format", "json", address=address)
            return json.loads(done.stdout)[0]["n"]

        loaded = hearth("load", district, address=address)
        assert loaded.returncode == 0, loaded.stderr
        until(lambda: count("score WHERE model = 'home_hazard'"), "the events are scored", 120)
        client = triton.InferenceServerClient(address)
        features = client.get_model_metadata("fall_risk").inputs[0]
        dice, scores = numpy.random.default_rng(1), []
        for size in (1_024, 33, 1, 1):
            shape = (size, features.shape[1])
            rows = (dice.random(shape) * dice.choice([1, 5, 100], shape)).astype("float32")
            tensor = triton.InferInput(features.name, shape, "FP32").set_data_from_numpy(rows)
            scores += client.infer("fall_risk", [tensor]).as_numpy("score").view("uint32").ravel().tolist()
        return scores, count("sensor_event")
    finally:
        dev.stop()


def test_events_scores_and_queries_are_the_same_bit_for_bit(tmp_path, monkeypatch):
    subprocess.run(["tar", "-xf", ARCHIVE, "-C", tmp_path, "--strip-components=1"], check=True)
    district = tmp_path / "district"
    hearth("simulate", "--people", 50, "--days", 1, "--out", district)
    scores, events = answers(HEARTH, tmp_path / "here", district)
    assert len(set(scores)) > 100 and events > 100
    monkeypatch.delenv("ORT_DYLIB_PATH", raising=False)
    assert answers(tmp_path / "usr/bin/hearth", tmp_path / "emulated", district) == (scores, events)
