"""The Open Inference Protocol over HTTP: by the standard library, as any program would, and by tritonclient."""

import base64
import json

import numpy as np
import pytest
import tritonclient.grpc as triton
import tritonclient.utils.shared_memory as shm
from conftest import hearth
from external_clients import ask
from plain_http import call
from tensors import CALL_WITHIN_S, features, golden
from tritonclient.utils import InferenceServerException

JSON_BYTES = "Inference-Header-Content-Length"


@pytest.fixture
def http(cluster, district):
    return cluster.http[1]


def infer(http, model, body, **headers):
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    status, told, answer = call(http, f"/v2/models/{model}/infer", json.dumps(body).encode(), named)
    assert told["content-type"] == "application/json", answer
    return status, json.loads(answer)


def by_entity(*keys, **parameters):
    return {"inputs": [{"name": "entity", "datatype": "BYTES", "shape": [len(keys), 1], "data": list(keys)}],
            "parameters": parameters}


def outputs(answer):
    return {each["name"]: each for each in answer["outputs"]}


def shown(http: str, path: str) -> tuple[int, dict]:
    status, _, body = call(http, path)
    return status, json.loads(body)


def test_what_is_there(http):
    assert shown(http, "/v2/health/live") == (200, {"live": True})
    assert shown(http, "/v2/health/ready") == (200, {"ready": True})
    status, server = shown(http, "/v2")
    assert status == 200 and server["name"] == "hearth" and "binary_tensor_data" in server["extensions"]
    assert shown(http, "/v2/models/fall_risk/ready") == (200, {"name": "fall_risk", "ready": True})
    assert shown(http, "/v2/models/fall_risk/versions/2/ready")[0] == 200
    for path in ("/v2/models/fall_risk", "/v2/models/fall_risk/versions/2"):
        status, model = shown(http, path)
        assert status == 200 and model["name"] == "fall_risk" and "2" in model["versions"]
        assert model["inputs"] == [{"name": "features", "datatype": "FP32", "shape": [-1, 16]},
                                   {"name": "entity", "datatype": "BYTES", "shape": [-1, 1]},
                                   {"name": "ability_level", "datatype": "FP32", "shape": [-1, 1]}]
        assert len(model["parameters"]["features"].split(",")) == 16
        assert model["parameters"]["entity_input"].startswith("entity BYTES")
    for path in ("/v2/models/nobodys", "/v2/models/nobodys/ready", "/v2/models/fall_risk/versions/99/ready"):
        status, wrong = shown(http, path)
        assert status == 404 and list(wrong) == ["error"] and "\n" not in wrong["error"]


def test_the_configuration_is_that_of_grpc(client, http: str) -> None:
    want = client.get_model_config("fall_risk", "4", as_json=True)["config"]
    for path in ("/v2/models/fall_risk/config", "/v2/models/fall_risk/versions/4/config"):
        status, config = shown(http, path)
        assert status == 200 and config["max_batch_size"] == want["max_batch_size"] > 0
        assert config["input"][0] == {"name": "features", "data_type": "TYPE_FP32", "dims": [16], "optional": True}
        for name in ("features", "model_sha256"):
            assert config["parameters"][name] == want["parameters"][name]
        assert config["version_policy"] == {"all": {}} and config["backend"] == "hearth"
        assert config["instance_group"] == want["instance_group"]
    for path in ("nobodys/config", "nobodys/stats", "fall_risk/versions/99/config"):
        status, wrong = shown(http, f"/v2/models/{path}")
        assert status == 404 and list(wrong) == ["error"], path


def test_statistics_count_what_this_node_answers(http: str, zoo) -> None:
    def counted(path: str) -> list[dict]:
        status, answer = shown(http, f"/v2/models/{path}")
        assert status == 200
        return answer["model_stats"]

    (before,) = counted("fall_risk/versions/2/stats")
    row = golden(zoo, "fall_risk")[0][0].astype(float).tolist()
    given = {"name": "features", "datatype": "FP32", "shape": [1, 16], "data": row}
    assert infer(http, "fall_risk/versions/2", {"inputs": [given]})[0] == 200
    (after,) = counted("fall_risk/versions/2/stats")
    assert (after["name"], after["version"]) == ("fall_risk", "2")
    assert after["inference_count"] > before["inference_count"]
    assert after["last_inference"] >= before["last_inference"]
    spent = [each["inference_stats"]["success"]["ns"] for each in (before, after)]
    assert spent[1] > spent[0]
    assert {"batch_size", "compute_infer"} <= set(after["batch_stats"][0])
    assert {each["name"] for each in counted("fall_risk/stats")} == {"fall_risk"}
    assert "fall_risk" in {each["name"] for each in counted("stats")}


def test_a_model_is_loaded_and_unloaded(http: str, fixtures) -> None:
    def post(path: str, asked: object = None) -> tuple[int, object]:
        sent = b"" if asked is None else json.dumps(asked).encode()
        status, _, body = call(http, f"/v2/repository/{path}", sent)
        return status, json.loads(body or "null")

    def state(**asked: bool) -> str | None:
        status, listed = post("index", asked)
        assert status == 200
        return {each["name"]: each["state"] for each in listed}.get("by_http")

    content = base64.b64encode((fixtures / "scaler.onnx").read_bytes()).decode()
    file = {"parameters": {"file:1/model.onnx": content}}
    assert post("models/by_http/load", file) == (200, None)
    assert state() == state(ready=True) == "READY"
    dependents = {"parameters": {"unload_dependents": False}}
    assert post("models/by_http/unload", dependents) == (200, None)
    assert (state(), state(ready=True)) == ("UNAVAILABLE", None)
    assert post("models/by_http/load") == (200, None) and state() == "READY"
    assert post("models/by_http/unload") == (200, None)
    for path, asked, code, said in (
        ("models/never_pushed/load", None, 404, "never_pushed"),
        ("models/by_http/load", {"parameters": {"file:2/model.onnx": "?"}}, 400, "base64"),
        ("models/by_http/load", {"parameters": {"colour": "red"}}, 400, "colour"),
        ("index", {"ready": "yes"}, 400, "true or false"),
        ("index", [], 400, "JSON object"),
    ):
        status, wrong = post(path, asked)
        assert status == code and said in wrong["error"], path


def test_features_give_the_bits_that_grpc_gives(client, http, zoo):
    rows, _ = golden(zoo, "fall_risk")
    want = client.infer("fall_risk", [features(rows)], client_timeout=CALL_WITHIN_S).as_numpy("score")
    body = {"id": "seven", "inputs": [
        {"name": "features", "datatype": "FP32", "shape": list(rows.shape), "data": rows.astype(float).tolist()}]}
    status, answer = infer(http, "fall_risk", body)
    assert status == 200 and answer["id"] == "seven" and answer["model_version"] == "4", answer
    score = outputs(answer)["score"]
    assert score["shape"] == [len(rows), 1] and score["datatype"] == "FP32"
    assert np.array(score["data"], np.float32).tobytes() == want.tobytes()
    assert infer(http, "fall_risk/versions/3", body)[1]["outputs"] == answer["outputs"]


def test_bytes_behind_the_json(client, http, zoo):
    rows, _ = golden(zoo, "fall_risk")
    want = client.infer("fall_risk", [features(rows)], client_timeout=CALL_WITHIN_S).as_numpy("score")
    head = json.dumps({"parameters": {"binary_data_output": True}, "inputs": [
        {"name": "features", "datatype": "FP32", "shape": list(rows.shape), "parameters": {"binary_data_size": rows.nbytes}}]})
    body = head.encode() + rows.tobytes()
    status, headers, answer = call(http, "/v2/models/fall_risk/infer", body, {JSON_BYTES: str(len(head))})
    assert status == 200, answer
    size = int(headers[JSON_BYTES])
    told = outputs(json.loads(answer[:size]))
    assert told["score"]["parameters"]["binary_data_size"] == want.nbytes and "data" not in told["score"]
    assert answer[size:size + want.nbytes] == want.tobytes()
    short = call(http, "/v2/models/fall_risk/infer", body[:-1], {JSON_BYTES: str(len(head))})
    assert short[0] == 400 and "features" in json.loads(short[2])["error"]


def test_half_numbers(client, http, zoo):
    rows = golden(zoo, "fall_risk")[0][:3].astype(np.float16)
    want = client.infer("fall_risk", [features(rows.astype(np.float32))], client_timeout=CALL_WITHIN_S).as_numpy("score")
    given = triton.InferInput("features", list(rows.shape), "FP16")
    given.set_data_from_numpy(rows)
    assert client.infer("fall_risk", [given], client_timeout=CALL_WITHIN_S).as_numpy("score").tobytes() == want.tobytes()


def test_explain_and_record_by_entity(http, address, residents):
    keys = residents[:3]
    status, answer = infer(http, "fall_risk", by_entity(*keys, explain=True, record=True, purpose="a try"), hearth_caller="py")
    assert status == 200, answer
    told = outputs(answer)
    assert told["contributions"]["shape"] == [3, 16] and answer["parameters"]["log_index"] > 0
    ids = told["decision_id"]["data"]
    shown = hearth("audit", "show", ids[0], "--format", "json", address=address)
    assert shown.returncode == 0 and keys[0] in shown.stdout and "py@127.0.0.1" in shown.stdout, shown.stderr


def test_nobody_has_null(http, residents):
    _, answer = infer(http, "fall_risk", by_entity(residents[0], "nobody"))
    score = outputs(answer)["score"]["data"]
    assert 0 < score[0] < 1 and score[1] is None and answer["parameters"]["unknown_rows"] == "1"


@pytest.mark.parametrize("code,model,body,said", [
    (404, "nobodys", by_entity("x"), "nobodys"),
    (404, "fall_risk", by_entity("nobody"), "nobody"),
    (400, "fall_risk", {"instances": [[1]]}, "inputs"),
    (400, "fall_risk", {"inputs": []}, "at least one"),
    (400, "fall_risk", {"inputs": [{"name": "features", "datatype": "FP32", "shape": [1, 16], "data": [1, 2]}]}, "16"),
    (400, "fall_risk", {"inputs": [{"name": "features", "datatype": "FP32", "shape": [1, 1], "data": ["a"]}]}, "FP32"),
    (400, "fall_risk", {"inputs": [{"name": "features", "datatype": "FP32", "shape": [1, 3], "data": [1, 2, 3]}]}, "features"),
], ids=["model", "entity", "v1", "empty", "short", "text", "narrow"])
def test_errors_are_one_line(http, code, model, body, said):
    status, answer = infer(http, model, body)
    assert status == code and list(answer) == ["error"]
    assert said in answer["error"] and "\n" not in answer["error"] and len(answer["error"]) < 400


def test_a_body_over_the_limit_is_refused(http):
    rows = 9 << 20
    status, _, answer = call(http, "/v2/models/fall_risk/infer", b"[" + b"1," * (rows // 2))
    assert status == 413 and "8388608" in json.loads(answer)["error"]


def test_tritonclient(cluster, district, zoo, residents):
    try:
        import tritonclient.http as triton_http
    except (ImportError, RuntimeError) as missing:
        pytest.skip(f"tritonclient[http] is not there: {missing}")
    rows, expected = golden(zoo, "fall_risk")
    with triton_http.InferenceServerClient(cluster.http[0]) as client:
        assert client.is_server_live() and client.is_server_ready()
        assert client.is_model_ready("fall_risk") and not client.is_model_ready("nobodys")
        assert client.get_server_metadata()["name"] == "hearth"
        assert client.get_model_metadata("fall_risk", "2")["inputs"][0]["shape"] == [-1, 16]
        assert client.get_model_config("fall_risk")["input"][0]["dims"] == [16]
        assert client.get_inference_statistics("fall_risk", "2")["model_stats"][0]["version"] == "2"
        assert "fall_risk" in {each["name"] for each in client.get_model_repository_index()}
        for binary in (True, False):
            given = triton_http.InferInput("features", list(rows.shape), "FP32")
            given.set_data_from_numpy(rows, binary_data=binary)
            for wanted in (None, [triton_http.InferRequestedOutput("score", binary_data=binary)]):
                answer = client.infer("fall_risk", [given], outputs=wanted, request_compression_algorithm="gzip")
                np.testing.assert_allclose(answer.as_numpy("score")[:, 0], expected, rtol=0, atol=1e-6)
        key = triton_http.InferInput("entity", [1, 1], "BYTES")
        key.set_data_from_numpy(np.array([[residents[0].encode()]], dtype=np.object_))
        answer = client.infer("fall_risk", [key], parameters={"explain": True})
        assert answer.as_numpy("contributions").shape == (1, 16) and answer.as_numpy("band")[0, 0]


def test_shared_memory(cluster, client, zoo) -> None:
    """As over gRPC, by the same regions."""
    triton_http = pytest.importorskip("tritonclient.http")
    rows, expected = golden(zoo, "fall_risk")
    rows, name, score_at = rows[:8], "hearth-http", 8_192
    handle = shm.create_shared_memory_region(name, f"/{name}", 65_536, create_only=True)
    with triton_http.InferenceServerClient(cluster.http[0]) as http:
        try:
            http.unregister_cuda_shared_memory()
            assert http.get_cuda_shared_memory_status() == []
            http.register_system_shared_memory(name, f"/{name}", 65_536)
            region = {"name": name, "key": f"/{name}", "offset": 0, "byte_size": 65_536}
            assert http.get_system_shared_memory_status(name) == [region]
            assert region in http.get_system_shared_memory_status()
            assert name in client.get_system_shared_memory_status().regions

            shm.set_shared_memory_region(handle, [rows], 128)
            given = triton_http.InferInput("features", list(rows.shape), "FP32").set_shared_memory(name, rows.nbytes, 128)
            wanted = [triton_http.InferRequestedOutput("score"), triton_http.InferRequestedOutput("band")]
            wanted[0].set_shared_memory(name, 32, score_at)
            answer = http.infer("fall_risk", [given], outputs=wanted)
            told = answer.get_output("score")
            assert "data" not in told and told["parameters"] == {
                "shared_memory_region": name, "shared_memory_byte_size": 32, "shared_memory_offset": score_at}
            read = shm.get_contents_as_numpy(handle, np.float32, [8, 1], score_at)
            np.testing.assert_allclose(read[:, 0], expected[:8], rtol=0, atol=1e-6)
            assert answer.as_numpy("band").shape == (8, 1)

            for code, wrong in (
                ("404", lambda: http.get_system_shared_memory_status("nobodys")),
                ("409", lambda: http.register_system_shared_memory(name, f"/{name}", 65_536)),
                ("400", lambda: http.register_system_shared_memory("other", f"/{name}", 65_537)),
                ("400", lambda: http.register_system_shared_memory("other", "/no-such-region", 16)),
                ("501", lambda: http.register_cuda_shared_memory("card", "", 0, 16)),
            ):
                with pytest.raises(InferenceServerException) as caught:
                    wrong()
                assert caught.value.status() == code and "\n" not in caught.value.message()
            http.unregister_system_shared_memory(name)
            assert region not in http.get_system_shared_memory_status()
        finally:
            http.unregister_system_shared_memory(name)
            shm.destroy_shared_memory_region(handle)


def test_kserve(cluster, zoo, residents):
    rows, expected = golden(zoo, "fall_risk")
    said = ask("kserve_rest.py", f"http://{cluster.http[0]}", rows[:9], residents[0])
    assert said["live"] and said["ready"] and said["model_ready"] == [True, False]
    for form in ("binary", "json"):
        np.testing.assert_allclose(said[form], expected[:9], rtol=0, atol=1e-6)
    assert 0 < said["entity"][0] < 1 and "404" in said["unknown"]
