"""Scores and reasons mean what they seem to, and Triton's clients get what they expect. With TLS and sign-in."""

import json
import ssl

import exports
import numpy as np
import pytest
import tritonclient.grpc as triton
import tritonclient.http as triton_http
from flight_sql import load
from onnx_files import one_node
from secure_cluster import authority_file, secure_cluster, token_of
from sklearn.linear_model import LogisticRegression
from sklearn.svm import OneClassSVM
from small_models import package
from tensors import tensor
from tritonclient.utils import InferenceServerException

import hearth

VIEW = """name = "frail"
entity = "resident"
version = 1
feature = [
    { name = "female", column = "resident.sex", transform = "equals:F" },
    { name = "alone", column = "resident.living", transform = "equals:alone" },
    { name = "grade", column = "resident.disab_level" },
    { name = "aid", column = "health_summary.gait_aid", transform = "is_true" },
    { name = "drugs", column = "health_summary.drugs_n" },
]
"""
REASONS = """[reasons]
female = { zh = "女性", en = "is female" }
alone = { zh = "独居", en = "lives alone" }
grade = { zh = "残疾等级", en = "disability" }
aid = { zh = "使用助行器", en = "walks with an aid" }
"""
BANDS = '[[bands]]\nname = "high"\nmin_score = 0.5\n'
FELL = np.where(exports.Y == 1, "fell", "well")


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("meaning"), flags=("--bare",)) as secure:
        secure.sam = secure.person("sam", "data_scientist")
        secure.headers = {"authorization": f"Bearer {token_of(secure.owner)}"}
        man = {"sex": "M", "living": "spouse", "disab_level": 2, "birth_ym": "1940-01"}
        load(secure, "resident", [{**man, "resident_key": it, "status": it} for it in ("living", "deceased", "moved")])
        model = LogisticRegression().fit(exports.X, exports.Y)
        model.coef_[:] = [-3, -2, 0.1, 1, 1]
        folder = with_file(secure.folder, exports.skl(model), 1, REASONS)
        (folder / "background.csv").write_text("female,alone,grade,aid,drugs\n0,0,0,0,0\n1,1,3,1,4\n")
        serve(secure, "frail", folder)
        yield secure


def with_file(parent, export, version, more=""):
    folder = package(parent, VIEW, [1] * 5, version, more)
    (folder / "model.onnx").write_bytes(export.model.SerializeToString())
    return folder


def serve(secure, name, *source):
    secure.done("model", "push", *source, login=secure.sam)
    secure.done("model", "approve", name, 1)
    secure.done("model", "activate", name, 1)


@pytest.fixture(scope="module")
def grpc_client(secure):
    with triton.InferenceServerClient(secure.cluster.grpc[0], ssl=True, root_certificates=authority_file(secure)) as it:
        yield it


@pytest.fixture(scope="module")
def http_client(secure):
    def context(**_):
        return ssl.create_default_context(cadata=secure.authority)

    with triton_http.InferenceServerClient(secure.cluster.http[0], ssl=True, ssl_context_factory=context) as it:
        yield it


def test_a_package_says_what_its_score_is(secure, tmp_path):
    words = exports.skl(LogisticRegression().fit(exports.X, FELL))
    for version, export, more, cause, cure in [
        (2, exports.isolation_forest(), "", "outlier score", '[output]\nscore = "scores"\n'),
        (4, words, BANDS, "`fell` or of `well`", '[output]\nclass = "fell"\n'),
    ]:
        refused = secure.run("model", "push", with_file(tmp_path, export, version, more), login=secure.sam)
        assert refused.returncode and cause in refused.stderr
        secure.done("model", "push", with_file(tmp_path, export, version + 1, more + cure), login=secure.sam)


def test_python_guesses_no_direction_either(secure, monkeypatch):
    monkeypatch.setenv("HEARTH_LOGIN", str(secure.sam))
    monkeypatch.delenv("HEARTH_ADDR", raising=False)
    for model in (OneClassSVM().fit(exports.X), exports.one_class_svm().model, exports.mixture().model):
        with pytest.raises(hearth.HearthError, match="neither a classifier nor a regressor"):
            hearth.push(model, exports.X, name="odd")
    words = LogisticRegression().fit(exports.X, FELL)
    for model in (words, exports.skl(words).model):
        with pytest.raises(hearth.HearthError, match=r"fell, well.*positive="):
            hearth.push(model, exports.X, FELL, name="odd", manifest=BANDS)


def test_no_reason_calls_a_man_female(secure):
    answer = json.loads(secure.done("score", "frail", "living", "--explain", "--format", "json", login=secure.sam))
    assert [part["reason"] for part in answer["contributions"][:4]] == [
        "性别：男 / sex: male", "独居：否 / lives alone: no", "残疾等级：二级 / disability: severe",
        "未测量：使用助行器 / not measured: walks with an aid"]
    assert "mainly sex: male;" in secure.done("model", "watch", "frail", "--from-log-index", 1, "--count", 1)
    warned = secure.run("model", "watch", "frail", "--entity", "living", "--entity", "lving", "--count", 0).stderr
    assert warned == 'warning: there is no entity "lving" yet that you may see: check the key\n'
    assert "sex: male, lives alone: no," in secure.done("portrait", "living", "--as", "text", "--language", "en")
    assert "性别：男，独居：否，" in secure.done("portrait", "living", "--as", "text", "--language", "zh")


def test_a_score_of_somebody_who_is_gone_is_marked(secure, grpc_client):
    keys = ["living", "deceased", "moved"]
    assert ["or moved away" in secure.done("score", "frail", key) for key in keys] == [False, True, True]
    rows = secure.sql("SELECT resident_key FROM predict('frail', resident) WHERE departed ORDER BY 1", secure.sam)
    assert [row["resident_key"] for row in rows] == keys[1:]
    entity = tensor("entity", np.array([[key.encode()] for key in keys], dtype=object), "BYTES")
    for parameters in ({}, {"record": True}):
        answer = grpc_client.infer("frail", [entity], headers=secure.headers, parameters=parameters)
        assert answer.get_response().parameters["departed_rows"].string_param == "1,2"


def test_a_passed_deadline_is_called_so(secure, grpc_client):
    inputs = [tensor("features", np.zeros((1, 5), np.float32), "FP32")]
    for _ in range(20):
        with pytest.raises(InferenceServerException, match="DEADLINE_EXCEEDED"):
            grpc_client.infer("frail", inputs, headers=secure.headers, parameters={"min_log_index": 100_000},
                              client_timeout=0.01)


def test_numbers_that_json_lacks_go_there_and_back(secure, http_client, tmp_path):
    (tmp_path / "echo.onnx").write_bytes(one_node("Identity").SerializeToString())
    serve(secure, "echo", tmp_path / "echo.onnx", "--name", "echo")
    values = np.array([[np.nan, np.inf], [-np.inf, 0.1]], np.float32)
    sent = triton_http.InferInput("x", [2, 2], "FP32").set_data_from_numpy(values, binary_data=False)
    for way in (None, "gzip", "deflate"):
        answer = http_client.infer(
            "echo", [sent], outputs=[triton_http.InferRequestedOutput("y", binary_data=False)],
            headers=dict(secure.headers), request_compression_algorithm=way, response_compression_algorithm=way)
        np.testing.assert_array_equal(answer.as_numpy("y"), values)


def test_traces_and_logs_are_set_over_http(secure, http_client, grpc_client):
    headers = secure.headers
    usual = http_client.get_trace_settings(headers=headers)
    assert usual["trace_level"] == ["OFF"]
    assert http_client.update_trace_settings("frail", {"trace_rate": "7"}, headers=headers)["trace_rate"] == "7"
    assert grpc_client.get_trace_settings("frail", headers=headers).settings["trace_rate"].value == ["7"]
    assert http_client.update_trace_settings("frail", {"trace_rate": None}, headers=headers) == usual
    http_client.update_log_settings({"log_info": False}, headers=headers)
    assert http_client.get_log_settings(headers=headers)["log_info"] is False
    assert secure.get("/v2/logging", token_of(secure.sam), {"log_info": True})[0] == 403
