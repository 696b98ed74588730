"""Columns are matched by name however a model is called, and a tokenizer turns texts into a transformer's inputs."""

import json
import shutil

import numpy as np
import onnx
import onnxruntime
import pytest
from api_client import Api, load_district
from huggingface_hub import hf_hub_download
from launcher import until
from onnx import helper, numpy_helper
from secure_cluster import secure_cluster, token_of
from small_models import activate, event, package, refusal, send, view_text, weighted_sum
from tokenizers import Tokenizer

SIGNATURE = """column = [
    { name = "年龄", missing = "refuse" },
    { name = "care level", categories = [1, 2], unseen = "refuse" },
]"""
COMMENTS = ["The meal was cold and late.", "服务很好，谢谢！", "Café naïve 😀 [SEP]", "very " * 700]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("signature"), flags=("--bare",)) as secure:
        load_district(Api(secure), 3, 1)
        yield secure


@pytest.fixture(scope="module")
def sam(site):
    return site.person("sam", "data_scientist")


def bare(folder, name, signature):
    weighted_sum(folder / "model.onnx", [1, 1000])
    (folder / "manifest.toml").write_text(f'name = "{name}"\nversion = "1"\nformat = "onnx"')
    (folder / "signature.toml").write_text(signature, "utf-8")
    return folder


def infer(site, model, columns, output="score", **parameters):
    types = {str: "BYTES", int: "INT64", float: "FP64"}
    inputs = [{"name": name, "datatype": types[type(values[0])], "shape": [len(values), 1], "data": values}
              for name, values in columns.items()]
    body = {"inputs": inputs, "outputs": [{"name": output}], "parameters": parameters}
    answer = json.loads(site.get(f"/v2/models/{model}/infer", token_of(site.owner), body)[1])
    return answer.get("error") or answer["outputs"][0]["data"]


def test_every_way_of_calling_matches_by_name(site, sam, tmp_path):
    activate(site, bare(tmp_path, "named", SIGNATURE), sam)
    for record in (False, True):
        assert infer(site, "named", {"care level": [2, 1], "年龄": [80.0, 70.5]}, record=record) == [2080, 1070.5]
    assert "`年龄` must be given" in infer(site, "named", {"care level": [2]})
    assert "row 1, column `care level`" in infer(site, "named", {"care level": [2, 3], "年龄": [1, 1]})
    rows = site.sql("""FROM predict('named', (FROM (VALUES ('a', 2, 80), ('b', 7, 80), ('c', 1, NULL))
                                              t(note, care_level, "年龄")))""")
    assert [row.get("score") for row in rows] == [2080, None, None]
    assert "categories" in rows[1]["error"] and "no value" in rows[2]["error"]
    assert site.sql("FROM predict('named', (VALUES (80, 2)))")[0]["score"] == 2080
    assert "needs a column 年龄" in refusal(site, "sql", "FROM predict('named', (SELECT 80 AS age, 2 AS level))")
    (tmp_path / "rows.csv").write_text("care level,年龄\n2,80\n", "gb18030")
    assert "2080" in site.done("score", "named", "--file", tmp_path / "rows.csv", "--out", "-")


def test_a_column_may_have_the_name_of_the_files_input(site, sam, tmp_path):
    name = onnx.load(bare(tmp_path, "alike", "") / "model.onnx").graph.input[0].name
    activate(site, bare(tmp_path, "alike", f"column = [{{ name = 'a' }}, {{ name = '{name}' }}]"), sam)
    assert site.sql(f"FROM predict('alike', (SELECT 2 AS {name}, 80 AS a))")[0]["score"] == 2080


def test_a_package_without_a_signature_is_read_by_position_unless_a_name_contradicts(site, sam, tmp_path):
    (bare(tmp_path, "older", "") / "signature.toml").unlink()
    (tmp_path / "golden.csv").write_text("age,level,score\n1,1,1001\n")
    activate(site, tmp_path, sam)
    for columns in ("2 AS level, 80 AS age", "80 AS years, 2 AS grade"):
        assert site.sql(f"FROM predict('older', (SELECT {columns}))")[0]["score"] == 2080
    assert "needs a column level" in refusal(site, "sql", "FROM predict('older', (SELECT 2 AS grade, 80 AS age))")


def test_a_view_in_another_order_than_the_file_is_matched_by_name(site, sam, tmp_path):
    view = view_text("turned", "resident", "b: expression = '2'", "a: expression = '80'")
    folder = package(tmp_path, view, [1, 1000])
    (folder / "signature.toml").write_text("column = [{ name = 'a' }, { name = 'c' }]")
    assert "`c` is not a feature" in refusal(site, "model", "push", folder, login=sam)
    (folder / "signature.toml").write_text("column = [{ name = 'a' }, { name = 'b' }]")
    (folder / "background.csv").write_text("b,a\n0,0\n2,100\n")
    model = onnx.load(folder / "model.onnx")
    model.opset_import.append(helper.make_opsetid("ai.onnx.ml", 1))
    del model.graph.node[:], model.graph.initializer[:]
    model.graph.node.append(helper.make_node("LinearRegressor", [model.graph.input[0].name],
                                             [model.graph.output[0].name], domain="ai.onnx.ml",
                                             coefficients=[1.0, 1000.0], intercepts=[0.0]))
    onnx.save(model, folder / "model.onnx")
    activate(site, folder, sam)
    explained = Api(site)("Scores/Score", model="turned", entity="r00", explain=True)
    assert {it.feature: it.contribution for it in explained.contributions} == {"a": 30, "b": 1000}
    assert until(lambda: site.sql("FROM score WHERE model = 'turned'"), "it has scored", 60)[0]["reasons"]
    assert infer(site, "turned", {"entity": ["r00"]}) == infer(site, "turned", {"a": [80], "b": [2]}) == [2080]


def test_the_approver_acknowledges_what_was_not_compared(site, sam, tmp_path):
    site.done("model", "push", bare(tmp_path, "blind", "not_compared = 'no example'"), login=sam)
    assert "not compared: no example" in site.done("model", "list")
    assert "--accept-not-compared" in refusal(site, "model", "approve", "blind", 1)
    site.done("model", "approve", "blind", 1, "--accept-not-compared")
    assert "Accepted without a comparison" in site.done("model", "show", "blind")
    assert "no example" in site.get("/v2/models/blind/versions/1/config", token_of(site.owner))[1]


@pytest.fixture(scope="module")
def encoder():
    """The files of all-MiniLM-L6-v2, by Sentence Transformers, in Xenova's export."""
    names = ("onnx/model_quantized.onnx", "tokenizer.json")
    try:
        return [hf_hub_download("Xenova/all-MiniLM-L6-v2", name) for name in names]
    except OSError as error:
        pytest.skip(f"Hugging Face cannot be reached: {error}")


def with_classifier(file):
    """Two logits from the first token, as an export for text classification has them."""
    model = onnx.load(file)
    weights = np.random.default_rng(0).normal(0, 0.2, (384, 2)).astype(np.float32)
    model.graph.initializer.extend([numpy_helper.from_array(weights, "w"), numpy_helper.from_array(np.int64(0), "at")])
    model.graph.node.extend([helper.make_node("Gather", [model.graph.output.pop().name, "at"], ["first"], axis=1),
                             helper.make_node("MatMul", ["first", "w"], ["logits"])])
    model.graph.output.append(helper.make_tensor_value_info("logits", onnx.TensorProto.FLOAT, [None, 2]))
    return model.SerializeToString()


def in_python(model, tokenizer):
    session, tokenizer = onnxruntime.InferenceSession(model), Tokenizer.from_file(tokenizer).compile()
    return np.concatenate([session.run(None, {
        "input_ids": np.int64([it.ids]), "attention_mask": np.int64([it.attention_mask]),
        "token_type_ids": np.int64([it.type_ids])})[0] for it in map(tokenizer.encode, COMMENTS)])


def test_a_transformer_scores_comments_as_they_arrive_and_a_safety_model_overtakes_it(site, sam, encoder, tmp_path):
    api, model = Api(site), with_classifier(encoder[0])
    view = view_text("mood", "service_record", "comment: column = 'service_record.comment', transform = 'text'")
    folder = package(tmp_path, view, [1])
    (folder / "model.onnx").write_bytes(model)
    (folder / "tokenizer.json").write_text("{}")
    assert "tokenizer.json" in refusal(site, "model", "push", folder, login=sam)
    shutil.copy(encoder[1], folder / "tokenizer.json")
    activate(site, folder, sam)
    api.load(service_record=[{"rec_id": f"a{at}", "comment": text} for at, text in enumerate(COMMENTS)])
    logits = in_python(model, encoder[1])
    wanted = pytest.approx(1 / (1 + np.exp(logits[:, 0] - logits[:, 1])), abs=1e-5)
    assert infer(site, "mood", {"comment": COMMENTS}) == wanted
    stored = "SELECT score FROM score WHERE model = 'mood' ORDER BY entity"
    until(lambda: len(site.sql(stored)) == len(COMMENTS), "all are scored", 60)
    assert [row["score"] for row in site.sql(stored)] == wanted

    leak = view_text("leak", "device", "gas: kind = 'gas', aggregate = 'last'")
    activate(site, package(tmp_path, leak, [1], more="priority = 'safety'"), sam)
    api.load(service_record=[{"rec_id": f"b{at}", "comment": f"late {at}"} for at in range(5_000)])
    until(lambda: len(site.sql(stored)) > len(COMMENTS), "the transformer is busy", 60)
    send(site, [event("d00", "gas", 3)])
    until(lambda: site.sql("FROM score WHERE model = 'leak' AND score = 3"), "the leak is scored", 60)
    assert len(site.sql(stored)) < 2_500
    site.done("model", "kill", "mood")


def test_an_encoder_without_a_score_serves_its_own_outputs(site, sam, encoder, tmp_path):
    (bare(tmp_path, "embed", "") / "signature.toml").unlink()
    for file, name in zip(encoder, ("model.onnx", "tokenizer.json"), strict=True):
        shutil.copy(file, tmp_path / name)
    activate(site, tmp_path, sam)
    served = infer(site, "embed", {"text": COMMENTS}, "last_hidden_state")
    np.testing.assert_allclose(served, in_python(*encoder).ravel(), atol=1e-5)
    tokens = {"input_ids": [101], "attention_mask": [1], "token_type_ids": [0]}
    assert len(infer(site, "embed", tokens, "last_hidden_state")) == 384
