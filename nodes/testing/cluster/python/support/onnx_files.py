"""Makes ONNX files, and loads them through Triton's repository API."""

from onnx import TensorProto, helper

LOAD_WITHIN_S = 60


def load(client, name, model, version="1"):
    content = model if isinstance(model, bytes) else model.SerializeToString()
    client.load_model(name, config=None, files={f"file:{version}/model.onnx": content}, client_timeout=LOAD_WITHIN_S)


def one_node(op, kind=TensorProto.FLOAT, shape=(None, 2), domain="", opset=17, ir_version=8, **attributes):
    value = [helper.make_tensor_value_info(name, kind, shape) for name in ("x", "y")]
    graph = helper.make_graph(
        [helper.make_node(op, ["x"], ["y"], domain=domain, **attributes)], "g", value[:1], value[1:]
    )
    imports = [helper.make_opsetid("", opset), helper.make_opsetid("ai.onnx.ml", 3)]
    if domain not in ("", "ai.onnx.ml"):
        imports.append(helper.make_opsetid(domain, 1))
    return helper.make_model(graph, opset_imports=imports, ir_version=ir_version)
