"""Models whose scores a test can work out by hand, and events to feed them."""

import json
import time
import tomllib
import uuid

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper
from secure_cluster import token_of


def weighted_sum(path, weights):
    graph = helper.make_graph(
        [helper.make_node("MatMul", ["x", "w"], ["y"])], "sum",
        [helper.make_tensor_value_info("x", TensorProto.FLOAT, [None, len(weights)])],
        [helper.make_tensor_value_info("y", TensorProto.FLOAT, [None, 1])],
        [numpy_helper.from_array(np.array(weights, np.float32).reshape(-1, 1), "w")])
    onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8), path)
    return path


def package(parent, view, weights, version=1, more=""):
    """A weighted sum of the view's features, named like the view."""
    parsed = tomllib.loads(view)
    name, features = parsed["name"], [feature["name"] for feature in parsed["feature"]]
    folder = parent / f"{name}-{version}"
    folder.mkdir()
    weighted_sum(folder / "model.onnx", weights)
    (folder / "view.toml").write_text(view)
    (folder / "manifest.toml").write_text(
        f'name = "{name}"\nversion = "{version}"\nformat = "onnx"\nentity = "{parsed["entity"]}"\n'
        f'view = "{name}"\nfeatures = {json.dumps(features)}\n{more}')
    return folder


def activate(secure, folder, author):
    """Pushes a package as its author, and activates it as the owner."""
    manifest = tomllib.loads((folder / "manifest.toml").read_text("utf-8"))
    secure.done("model", "push", folder, login=author)
    for step in ("approve", "activate"):
        secure.done("model", step, manifest["name"], manifest["version"])


def view_text(name, entity, *features, version=1):
    """Each feature is `NAME: KEYS`."""
    tables = ["{{ name = '{}',{} }}".format(*feature.split(":", 1)) for feature in features]
    return f"name = '{name}'\nentity = '{entity}'\nversion = {version}\nfeature = [{', '.join(tables)}]\n"


def refusal(secure, *words, login=None):
    ended = secure.run(*words, login=login)
    assert ended.returncode != 0, ended.stdout
    return ended.stderr


def event(device, kind, value, ago_s=0):
    return {"event_id": uuid.uuid4().hex, "source": "gw", "device_id": device, "kind": kind, "value": value,
            "event_time_us": int((time.time() - ago_s) * 1e6)}


def send(secure, events):
    lines = "".join(f"{json.dumps(it)}\n" for it in events)
    status, answer = secure.get("/v1/events", token_of(secure.owner), lines.encode())
    assert status == 200 and json.loads(answer)["accepted"] == len(events), answer


def stillness_model(parent, name):
    """Scores a home with a hundredth of its last humidity. It asks about stillness from 0.3, and rings from 0.8."""
    view = view_text(name, "dwelling", "humidity: kind = 'humidity', aggregate = 'last', window = '1h', default = 0")
    return package(parent, view, [0.01], more="""scoring = { min_interval_s = 0, min_change = 0.001 }
alert = { ask_score = 0.3, min_score = 0.8, kind = 'inactivity', severity = 'major' }""")
