"""Inputs of three dimensions, sent as tensors or read from a view's sequence."""

import json
import time

import numpy as np
import onnx
import pytest
from plain_http import call
from secure_cluster import secure_cluster, token_of

import hearth

STEPS = 20
DRAW = np.random.default_rng(2)
WEIGHTS = DRAW.normal(size=(STEPS, 3)).astype(np.float32) / 10
WINDOWS = DRAW.normal(size=(250, STEPS, 3)).astype(np.float32).round(2)
SCORES = 1 / (1 + np.exp(-(WINDOWS * WEIGHTS).sum(axis=(1, 2))))
VIEW = """name = "wrists"
entity = "device"
version = 1
feature = [{ name = "wrist", kind = "acceleration", aggregate = "sequence", samples = 20, rate_hz = 20 }]"""


def net(weights, shape):
    """Every sample has a weight of its own, so any other order gives another score."""
    model = onnx.parser.parse_model(f"""<ir_version: 8, opset_import: ["": 17]>
        net (float[{shape}] x) => (float[N, 1] y) {{ flat = Flatten(x) sum = MatMul(flat, w) y = Sigmoid(sum) }}""")
    model.graph.initializer.append(onnx.numpy_helper.from_array(weights.reshape(-1, 1), "w"))
    return model


@pytest.mark.parametrize("shape", ["N, 20, 3", "N, T, 3", "1, 20, 3"])
def test_windows_are_sent_by_grpc_and_http(cluster, address, shape):
    pushed = hearth.push(net(WEIGHTS, shape), WINDOWS, answers=SCORES, name="windows", address=address, approve=True)
    assert pushed.difference < 1e-5 and pushed.compared.startswith("the cluster")
    asked = {"inputs": [{"name": "x", "datatype": "FP32", "shape": [2, STEPS, 3], "data": WINDOWS[:2].tolist()}]}
    path = f"/v2/models/windows/versions/{pushed.version}/infer"
    status, _, answer = call(cluster.http[0], path, json.dumps(asked).encode(), {"content-type": "application/json"})
    assert status == 200, answer
    assert json.loads(answer)["outputs"][0]["data"] == pytest.approx(SCORES[:2], abs=1e-5)


def test_a_data_scientist_serves_a_sequence_in_either_order(tmp_path, monkeypatch):
    with secure_cluster(tmp_path, flags=("--bare",)) as secure:
        sam = secure.person("sam", "data_scientist")
        monkeypatch.setenv("HEARTH_LOGIN", str(sam))
        (tmp_path / "view.toml").write_text(VIEW, "utf-8")
        secure.done("view", "push", tmp_path / "view.toml", login=sam)
        common = {"answers": SCORES, "name": "shaken", "view": "wrists"}
        hearth.push(net(WEIGHTS, "N, T, 3"), WINDOWS, **common)
        hearth.push(net(WEIGHTS.T, "N, 3, 20"), WINDOWS.transpose(0, 2, 1), out=tmp_path / "package", **common)
        with pytest.raises(hearth.HearthError, match="set channels_first"):
            hearth.push(net(WEIGHTS, "N, A, B"), WINDOWS, **common)
        hearth.push(net(WEIGHTS, "N, A, B"), WINDOWS, manifest="input.channels_first = false", **common)
        onnx.save(net(WEIGHTS[:10], "N, 10, 3"), tmp_path / "package/model.onnx")
        assert "20 steps and 3 channels" in secure.run("model", "push", tmp_path / "package", login=sam).stderr

        event = {"event_id": "1", "source": "watch", "device_id": "w1", "kind": "acceleration", "unit": "m/s2",
                 "event_time_us": int(time.time() - 2) * 10**6, "interval_us": 50_000, "values": WINDOWS[0].tolist()}
        status, answer = secure.get("/v1/events", token_of(secure.owner), event)
        assert status == 200 and json.loads(answer)["accepted"] == 1, answer
        for version in (1, 2, 3):
            secure.done("model", "approve", "shaken", version)
            words = ("score", "shaken", "w1", "--version", version, "--record", "--format", "json")
            scored = json.loads(secure.done(*words, login=sam))
            assert scored["score"] == pytest.approx(SCORES[0], abs=1e-3)
            assert json.loads(secure.done("audit", "replay", scored["decision_id"]))["identical"]
