"""Deploys small models that score the stream."""

import onnx
from onnx import TensorProto, helper

AT_ONCE = "[scoring]\nmin_interval_s = 0\n"
TEMPERATURE = 'kind = "temperature", aggregate = "last"'


def alert(kind, min_score):
    return f'[alert]\nkind = "{kind}"\nseverity = "major"\nmin_score = {min_score}\n'


def deploy(secure, name, entity, feature, more="", nodes=None):
    """Activates a model whose score is its one feature, and waits for its first scores."""
    folder = secure.folder / name
    folder.mkdir()
    x, y = (helper.make_tensor_value_info(each, TensorProto.FLOAT, [None, 1]) for each in "xy")
    graph = helper.make_graph(nodes or [helper.make_node("Abs", ["x"], ["y"])], name, [x], [y])
    model = helper.make_model(graph, ir_version=8, opset_imports=[helper.make_opsetid("", 17)])
    onnx.save(model, folder / "model.onnx")
    head = f'name = "{name}"\nentity = "{entity}"\n'
    (folder / "view.toml").write_text(f'{head}version = 1\nfeature = [{{ name = "x", {feature} }}]')
    (folder / "card.md").write_text("The score is the feature.")
    (folder / "manifest.toml").write_text(
        f'{head}version = "1"\nformat = "onnx"\nview = "{name}"\nfeatures = ["x"]\nintended_use = "tests"\n{more}')
    secure.done("model", "push", folder, login=secure.scientist)
    secure.done("model", "approve", name, 1)
    secure.done("model", "activate", name, 1)
    secure.done("model", "watch", name, "--from-log-index", 1, "--count", 1)
    # A follower that is behind would send these scores to a new subscriber.
    secure.wait_recorded()
