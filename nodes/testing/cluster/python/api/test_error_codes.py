"""The likeliest mistakes of services, data scientists and analysts: each gets its code, its class and some advice."""

import re
import subprocess

import numpy as np
import pandas as pd
import pytest
from conftest import HEARTH, REPOSITORY
from sklearn.linear_model import LogisticRegression

import hearth
from hearth import refusals
from hearth.cluster import Cluster

NOW = pd.Timestamp.now("UTC")
VIEW = 'name = "v"\nversion = 1\nentity = "{}"\n[[feature]]\nname = "f"\n{}\n'
INFER, SCORE = "inference.GRPCInferenceService/ModelInfer", "hearth.v1.Scores/Score"
CHANGE, WATCH = "hearth.v1.Models/Change", "hearth.v1.Scores/Watch"
PUSH_VIEW = "hearth.v1.Views/Push"


@pytest.fixture(scope="module")
def h():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_BIN", str(HEARTH))
        with hearth.local(bare=True) as node:
            pumps = node.entity("pump", pd.DataFrame({"pump_id": range(40), "power": range(40)}), key="pump_id")
            rows = pumps.view(power=pumps.power).at(pd.DataFrame({"pump_id": range(40), "ts": NOW}))
            labels = np.arange(40) > 20
            for name in ("wear", "off", "pushed"):
                model = node.push(LogisticRegression().fit(rows, labels), rows, labels, name=name)
                if name != "pushed":
                    model.activate()
            node.calls = Cluster(node.grpc)
            node.calls.change("off", "", "kill", "li", reason="wrong for men")
            yield node


def infer(model="wear", name="power", shape=(1, 1), values=(1.0,), **more):
    tensor = {"name": name, "datatype": "FP32", "shape": shape, "contents": {"fp32_contents": values}}
    return INFER, {"model_name": model, "inputs": [tensor | more.pop("tensor", {})], **more}


def change(name, version, action, **more):
    return CHANGE, {"name": name, "version": version, "action": action, "actor": "li", **more}


def view(entity, feature):
    return PUSH_VIEW, {"text": VIEW.format(entity, feature), "author": "li"}


CALLS = [
    (infer("waer"), "model_not_found", "model list"),
    (infer(model_version="7"), "version_not_found", "it has 1"),
    (infer("off"), "model_not_serving", "model revive"),
    (infer("pushed"), "model_not_serving", "model activate"),
    (infer("pushed", model_version="1"), "model_not_serving", "approved"),
    (infer(name="pwoer"), "invalid_input", "send `features`"),
    (infer(shape=(1, 2), values=(1, 2)), "invalid_input", "[1, 1], got"),
    (infer(shape=(2, 1)), "invalid_input", "2"),
    (infer(shape=(-1, 1)), "invalid_input", "-1"),
    (infer(tensor={"datatype": "float"}), "invalid_input", "FP32"),
    (infer(tensor={"datatype": "INT64"}), "invalid_input", "another field"),
    (infer(raw_input_contents=[b"1234"]), "invalid_input", "send one of them"),
    (infer(tensor={"contents": None}, raw_input_contents=[b"123"]), "invalid_input", "bytes"),
    (infer(outputs=[{"name": "prob"}]), "invalid_input", "score"),
    ((INFER, {"model_name": "wear"}), "invalid_input", "`features` FP32"),
    (("inference.GRPCInferenceService/ModelMetadata", {"name": "waer"}), "model_not_found", "model list"),
    (("inference.GRPCInferenceService/ModelStatistics", {"name": "waer"}), "model_not_found", "model list"),
    ((SCORE, {"model": "waer", "entity": "1"}), "model_not_found", "model list"),
    ((SCORE, {"model": "wear", "entity": "99"}), "entity_not_found", "check the key"),
    ((SCORE, {"model": "wear", "version": "v1", "entity": "1"}), "version_not_found", "it has 1"),
    ((SCORE, {"model": "off", "entity": "1"}), "model_not_serving", "wrong for men"),
    ((SCORE, {"model": "wear", "entity": "1", "request": {"amount": 1}}), "invalid_input", "amount"),
    ((WATCH, {"model": "waer"}), "model_not_found", "wear"),
    ((WATCH, {"from_seq": 3}), "invalid_subscription", "from_log_index"),
    ((WATCH, {"from_log_index": 10**9}), "invalid_subscription", "without a position"),
    ((WATCH, {"entities": [""]}), "invalid_subscription", "empty"),
    ((WATCH, {"region": "east"}), "invalid_subscription", "digits"),
    (change("waer", "1", "approve"), "model_not_found", "model list"),
    (change("wear", "2", "activate"), "version_not_found", "it has 1"),
    (change("pushed", "1", "activate"), "model_step_refused", "approve it first"),
    (change("wear", "", "rollback"), "model_step_refused", "wear"),
    (("hearth.v1.Models/List", {"name": "waer"}), "model_not_found", "model list"),
    (("hearth.v1.Models/Push", {"author": "li", "chunk": b"a pickle"}), "invalid_model", ".onnx"),
    (("hearth.v1.Views/Get", {"name": "pupm"}), "view_not_found", "view list"),
    (("hearth.v1.Views/Get", {"name": "pump", "version": 9}), "view_not_found", "view list"),
    ((PUSH_VIEW, {"text": "name: v", "author": "li"}), "invalid_view", "TOML"),
    (view("resident", 'column = "resident.nothing"'), "invalid_view", "nothing"),
    (view("Resident Table", 'column = "resident.sex"'), "invalid_view", "resident"),
    (view("resident", 'kind = "pulse"\naggregate = "mean"\nwindow = "1h"'), "invalid_view", "pulse"),
    (view("resident", 'kind = "heart_rate"\naggregate = "avg"\nwindow = "1h"'), "invalid_view", "mean"),
    (view("resident", 'kind = "heart_rate"\naggregate = "mean"\nwindow = "1 week"'), "invalid_view", "window"),
    (("hearth.v1.Events/Append", {"events": [{"event_id": "1"}] * 100_001}), "request_too_large", "in parts"),
]
STATEMENTS = [
    ("SELEC 1", "SELEC"), ("SELECT * FROM residnet", "resident"), ("SELECT pwoer FROM pump", "power"),
    ("SELECT power, count(*) FROM pump", "GROUP BY"), ("SELECT 'x'::INT", "convert"), ("SELECT avrg(1)", "avg"),
    ("SELECT * FROM pump WHERE", "syntax"),
]


def test_a_code_without_headers_says_whether_to_retry_as_the_manual_does():
    page = (REPOSITORY / "docs/reference/errors.md").read_text()
    rows = re.findall(r"^\| `(\w+)` \| [A-Z_]+ \| (yes|no) \|", page, re.M)
    errors = [(refusals.Refused.from_headers("", False, {refusals.CODE_HEADER: code}), retry) for code, retry in rows]
    typed = {it.code: it.retry == (retry == "yes") for it, retry in errors if type(it) is not refusals.Refused}
    assert "overloaded" in typed and all(typed.values()), typed


def check(error, code, advice):
    print(code, "|", error)
    assert (error.code, error.retry) == (code, False), str(error)
    assert type(error) is getattr(refusals, code.title().replace("_", "") + "Error")
    assert advice in str(error) and len(str(error)) < 400


@pytest.mark.parametrize(("call", "code", "advice"), CALLS, ids=[f"{it[1]}-{at}" for at, it in enumerate(CALLS)])
def test_a_call(h, call, code, advice):
    with pytest.raises(refusals.Refused) as raised:
        h.calls.call(call[0], [call[1]])
    check(raised.value, code, advice)


@pytest.mark.parametrize(("statement", "advice"), STATEMENTS)
def test_a_statement(h, statement, advice):
    with pytest.raises(refusals.Refused) as raised:
        h.sql(statement)
    check(raised.value, "invalid_sql", advice)


@pytest.mark.parametrize(("mistake", "code", "advice"), [
    (lambda h: h.model("waer"), "model_not_found", "models()"),
    (lambda h: h.model("wear", 9), "version_not_found", "models()"),
    (lambda h: h.model("wear").explain(["99"]), "entity_not_found", "check the key"),
    (lambda h: h.sql("FROM features_at('pupm', pump)"), "view_not_found", "pump"),
])
def test_a_method_of_the_client(h, mistake, code, advice):
    with pytest.raises(refusals.Refused) as raised:
        mistake(h)
    check(raised.value, code, advice)


def test_a_mistake_that_the_client_finds_has_a_code_too(h):
    with pytest.raises(hearth.HearthError) as raised:
        h.entity("nothing")
    assert (raised.value.code, raised.value.retry) == ("client_error", False)


def test_a_message_over_the_limit_is_not_to_be_retried(h):
    with pytest.raises(refusals.Refused, match="too large") as raised:
        h.calls.call(SCORE, [{"model": "wear", "entity": "1" * (70 << 20)}])
    assert not raised.value.retry


def test_the_command_line_names_a_wrong_port_and_the_shipped_models(h):
    def stderr(*words):
        return subprocess.run([HEARTH, "model", *words], capture_output=True, text=True).stderr

    assert "is an HTTP port" in stderr("list", "--addr", h.http)
    assert "the shipped models are fall_risk, " in stderr("push", "fallrisk", "--addr", h.grpc)


def test_python_has_a_class_for_each_code_of_the_manual():
    manual = (REPOSITORY / "docs/reference/errors.md").read_text()
    codes = re.findall(r"^\| `(\w+)` \| [A-Z_]+ \| (?:yes|no) \|", manual, re.M)
    classes = {it.code for it in vars(refusals).values() if isinstance(it, type) and issubclass(it, refusals.Refused)}
    assert classes == {*codes, "refused", "unavailable"}
