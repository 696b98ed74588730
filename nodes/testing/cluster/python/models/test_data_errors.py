"""What a model's runtime finds only in the data is told as the sender's mistake, with its place."""

import numpy as np
import pytest
from exports import OPSET, X, Y
from onnx import TensorProto, helper
from onnx_files import load
from skl2onnx import convert_sklearn
from skl2onnx.common.data_types import StringTensorType
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from tensors import CALL_WITHIN_S, refused, tensor

HEATING = ["gas", "coal", "electric"]


def words(name, *rows):
    return tensor(name, np.array([[each.encode()] for each in rows], dtype=np.object_), "BYTES")


@pytest.fixture(scope="module")
def encoder(client):
    rows = np.array([[HEATING[at % 3]] for at in range(len(X))], object)
    model = make_pipeline(OneHotEncoder(), LogisticRegression()).fit(rows, Y)
    made = convert_sklearn(model, initial_types=[("heating", StringTensorType([None, 1]))],
                           options={id(model): {"zipmap": False}}, target_opset=OPSET)
    load(client, "strict_words", made)
    return "strict_words"


def test_a_word_that_the_training_had_not(client, encoder):
    known = client.infer(encoder, [words("heating", "gas", "coal")], client_timeout=CALL_WITHIN_S)
    assert known.as_numpy("probabilities").shape == (2, 2)
    said = refused("INVALID_ARGUMENT", client.infer, encoder, [words("heating", "gas", "coal", "heat pump", "gas")])
    assert "input `heating`, row 2" in said and '"heat pump"' in said, said
    alone = refused("INVALID_ARGUMENT", client.infer, encoder, [words("heating", "热泵")])
    assert "`heating`, row 0" in alone and "热泵" in alone, alone


def test_a_number_that_no_table_has(client):
    place = helper.make_tensor_value_info("place", TensorProto.INT64, [None, 1])
    weight = helper.make_tensor_value_info("weight", TensorProto.FLOAT, [None, 1])
    table = helper.make_tensor("table", TensorProto.FLOAT, [3], [0.1, 0.2, 0.3])
    graph = helper.make_graph(
        [helper.make_node("Gather", ["table", "place"], ["weight"])], "g", [place], [weight], [table])
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    load(client, "small_table", model)
    rows = tensor("place", np.array([[0], [2], [7]], dtype=np.int64), "INT64")
    said = refused("INVALID_ARGUMENT", client.infer, "small_table", [rows])
    assert "input `place`, row 2" in said, said
