"""Models of texts: pushed bare, and reading a column of a register on a cluster with TLS and sign-in."""

import json

import numpy as np
import pandas
import pytest
from launcher import until
from secure_cluster import secure_cluster, token_of
from skl2onnx import convert_sklearn
from skl2onnx.common.data_types import StringTensorType
from sklearn.compose import make_column_transformer
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from tensors import CALL_WITHIN_S, tensor

import hearth

TEXTS = ['COLD, cold; "late"', "饭菜 太凉", "ÜBEL\nspät", "Warm and kind", "饭菜 很好", ""] * 40
IS_BAD = [1, 1, 1, 0, 0, 0] * 40
ROWS = pandas.DataFrame({"comment": TEXTS, "minutes": np.arange(len(TEXTS)) % 61.0})
COMMENT = '{ name = "comment", column = "service_record.comment", transform = "text" }'
MINUTES = '{ name = "minutes", column = "service_record.minutes" }'


@pytest.mark.parametrize("settings", [{}, {"analyzer": "char", "ngram_range": (1, 2), "sublinear_tf": True}])
def test_a_plain_column_of_texts_is_pushed(address, settings):
    model = make_pipeline(TfidfVectorizer(**settings), LogisticRegression()).fit(TEXTS, IS_BAD)
    pushed = hearth.push(model, TEXTS, IS_BAD, name="plain_texts", address=address, approve=True)
    assert pushed.difference < 1e-5 and pushed.compared.startswith("the cluster")


def test_stop_words_in_ngrams_are_refused_by_name(address):
    vectorizer = TfidfVectorizer(stop_words="english", ngram_range=(1, 2))
    model = make_pipeline(vectorizer, LogisticRegression()).fit(TEXTS, IS_BAD)
    with pytest.raises(hearth.HearthError, match="leave out stop_words"):
        hearth.push(model, TEXTS, IS_BAD, name="stop_words", address=address)


@pytest.mark.parametrize("options", [{}, {"locale": "xx_XX.UTF-8"}, {"keep_empty_string": True}], ids=str)
def test_a_bare_file_needs_no_locale_and_has_golden_texts(client, run, tmp_path, options):
    model = make_pipeline(TfidfVectorizer(), LogisticRegression()).fit(["fell down", "asks for meals"], [1, 0])
    made = convert_sklearn(model, "notes", [("note", StringTensorType([None, 1]))], options={TfidfVectorizer: options})
    name, want = f"notes_{''.join(options)}", model.predict_proba(["FELL"])[0, 1]
    (tmp_path / "model.onnx").write_bytes(made.SerializeToString())
    (tmp_path / "manifest.toml").write_text(f'name = "{name}"\nversion = "1"\nformat = "onnx"', "utf-8")
    (tmp_path / "golden.csv").write_text(f"note,score\nFELL,{want}\nmeals,{want}\n", "utf-8")
    assert "golden row 2 gives" in run("model", "push", tmp_path).stderr
    client.load_model(name, files={"file:1/model.onnx": made.SerializeToString()})
    answer = client.infer(name, [tensor("note", np.array([["FELL"]], object), "BYTES")], client_timeout=CALL_WITHIN_S)
    assert answer.as_numpy("score")[0, 0] == pytest.approx(want, abs=1e-6)


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("texts")) as secure:
        feed = secure.folder / "feed.toml"
        feed.write_text('feed = "services"\nversion = 1\ndepartment = "care"\ntable = "service_record"', "utf-8")
        secure.done("feed", "push", feed)
        for name, features in (("comments", f"{MINUTES}, {COMMENT}"), ("words", COMMENT)):
            assert push_view(secure, name, features).returncode == 0
        send(secure, v1="饭菜 太凉", v2=None, v3="ÜBEL " + "长" * 5000)
        yield secure


def push_view(secure, name, features):
    file = secure.folder / f"{name}.view.toml"
    file.write_text(f'name = "{name}"\nentity = "service_record"\nversion = 1\nfeature = [{features}]', "utf-8")
    return secure.run("view", "push", file)


def send(secure, **comments):
    file = secure.folder / "rows.ndjson"
    now = pandas.Timestamp.now("UTC").isoformat()
    rows = ({"time": now, "row": {"rec_id": key, "minutes": 30, "comment": text}} for key, text in comments.items())
    file.write_text("\n".join(map(json.dumps, rows)), "utf-8")
    secure.done("feed", "load", "services", file)


def test_a_text_is_the_same_online_and_in_training_sets(secure):
    want = ["饭菜 太凉", "", "ÜBEL " + "长" * 4091]
    until(lambda: secure.sql("FROM service_record"), "the warehouse has the rows", 20)
    past = secure.sql("FROM features_at('comments', (SELECT 'v' || n, now() FROM range(1, 5) AS t(n)))")
    assert [row.get("comment") for row in past] == [*want, None]
    now = secure.sql("FROM feature_current WHERE view = 'words' AND entity_key < 'v4' ORDER BY entity_key")
    assert [(row.get("text") or "", row["value"]) for row in now] == [(text, len(text)) for text in want]
    secure.done("verify-parity")


def test_a_text_is_shown_only_to_whoever_may_read_its_column(secure):
    asked = {"features": ["words:comment"], "entities": {"rec_id": ["v1"]}}
    portal = token_of(secure.person("portal", "service"))
    status, answer = secure.get("/get-online-features", portal, asked)
    assert status == 200 and json.loads(answer)["results"][1]["values"] == ["饭菜 太凉"], answer
    push_view(secure, "kinds", COMMENT.replace("comment", "kind"))
    status, answer = secure.get("/get-online-features", portal, {**asked, "features": ["kinds:kind"]})
    assert status == 403 and "needs service_record.kind" in answer, answer
    analyst = secure.person("ann", "analyst")
    assert {row.get("text") for row in secure.sql("SELECT text FROM feature_current", analyst)} == {None}
    name = COMMENT.replace("service_record.comment", "service_record.resident_key>resident.name_mask")
    assert "identifies a person" in push_view(secure, "names", name).stderr


def test_a_data_scientist_serves_a_model_of_comments(secure, monkeypatch):
    sam = secure.person("sam", "data_scientist")
    monkeypatch.setenv("HEARTH_LOGIN", str(sam))
    columns = make_column_transformer((TfidfVectorizer(), "comment"), remainder="passthrough")
    model = make_pipeline(columns, LogisticRegression()).fit(ROWS, IS_BAD)
    hearth.push(model, ROWS, IS_BAD, name="complaint", view="comments")
    words = make_pipeline(TfidfVectorizer(), LogisticRegression()).fit(TEXTS, IS_BAD)
    hearth.push(words, TEXTS, IS_BAD, name="complaint", view="words")
    for step, version in (("approve", 1), ("activate", 1), ("approve", 2), ("shadow", 2)):
        secure.done("model", step, "complaint", version)

    def want(*texts):
        return pytest.approx(model.predict_proba(pandas.DataFrame({"comment": texts, "minutes": 30}))[:, 1], abs=1e-5)

    def infer(inputs, **parameters):
        tensors = [{"name": name, "datatype": "BYTES" if isinstance(data[0], str) else "FP32",
                    "shape": [len(data), 1], "data": data} for name, data in inputs.items()]
        asked = {"inputs": tensors, "parameters": parameters}
        status, answer = secure.get("/v2/models/complaint/infer", token_of(sam), asked)
        return {each["name"]: each["data"] for each in json.loads(answer)["outputs"]} if status == 200 else answer

    assert infer({"entity": ["v1", "v2", "v3"]})["score"] == want("饭菜 太凉", "", "übel")
    assert "cannot hold texts" in infer({"features": [1.0]})
    send(secure, v9="饭菜 太凉")
    decided = infer({"entity": ["v9"]}, record=True, explain=True)
    minutes, comment = decided["contributions"]
    assert comment > 10 * abs(minutes) and [decided["base"][0] + minutes + comment] == want("饭菜 太凉")
    given = infer({"comment": ["ÜBEL\nspät"], "minutes": [30]}, record=True)
    assert given["score"] == want("übel spät")

    # A correction of the same length: only the text itself tells the rows apart.
    send(secure, v9="饭菜 很好")
    scored = json.loads(secure.done("score", "complaint", "v9", "--format", "json", login=sam))
    assert [scored["score"]] == want("饭菜 很好")
    for decision in decided["decision_id"] + given["decision_id"]:
        assert json.loads(secure.done("audit", "replay", decision))["identical"]
    secure.done("audit", "verify")
    compared = "FROM model_shadow WHERE model = 'complaint' AND (rows > 0 OR errors > 0)"
    (shadow,) = until(lambda: secure.sql(compared), "the shadow has run", 20)
    assert shadow["rows"] > 0 and shadow["errors"] == 0 and shadow["max_difference"] < 0.05
