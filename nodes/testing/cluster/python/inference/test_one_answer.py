"""Every way to ask a model gives one answer and leaves the same traces, and no value is invented."""

import csv
import json
import random
import time
import urllib.request
from types import SimpleNamespace

import conftest
import numpy as np
import onnx
import pandas as pd
import pytest
import tritonclient.grpc as triton
from launcher import until
from onnx import TensorProto, helper, numpy_helper
from pytest import approx
from skl2onnx import update_registered_converter
from skl2onnx.common.shape_calculator import calculate_linear_classifier_output_shapes as shapes
from skl2onnx.operator_converters.linear_classifier import convert_sklearn_linear_classifier as convert
from sklearn.ensemble import RandomForestClassifier
from sklearn.linear_model import LinearRegression, LogisticRegression
from sklearn.model_selection import FixedThresholdClassifier, TunedThresholdClassifierCV
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler
from tensors import tensor

import hearth
from hearth.cluster import Cluster

NOW = pd.Timestamp.now("UTC")
CARDS = 40


@pytest.fixture(scope="module")
def h():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_BIN", str(conftest.HEARTH))
        with hearth.local(bare=True) as node:
            yield node


@pytest.fixture(scope="module")
def cards(h):
    """Card n has paid n. Card 0 has no years."""
    table = h.entity("card", {"card_id": range(CARDS), "years": [None, *range(1, CARDS)]}, key="card_id")
    events = table.events({"card_id": range(CARDS), "ts": [NOW - pd.Timedelta("2h")] * CARDS, "paid": range(CARDS)})
    return SimpleNamespace(table=table, paid=events.paid, send=events.send)


@pytest.fixture(scope="module")
def rpc(h):
    with Cluster(h.grpc) as cluster:
        yield cluster


def push_sum(h, view, name, weights, **options):
    """A model whose score is the weighted sum of the view's features."""
    draw = np.random.default_rng(0)
    X = view.at({"card_id": draw.integers(0, CARDS, 60), "ts": [NOW] * 60, "amount": draw.uniform(0, 100, 60)})
    return h.push(LinearRegression().fit(X, X @ weights), X, name=name, **options)


def post(h, path, body):
    headers = {"content-type": "application/json"} if path.startswith("/v1/rpc/") else {}
    request = urllib.request.Request(f"http://{h.http}{path}", json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=30) as answer:
        return json.load(answer)


def command(h, *words):
    ended = conftest.hearth(*words, address=h.grpc)
    assert ended.returncode == 0, ended.stderr
    return ended.stdout


def ways(h, rpc, name, folder):
    """By their names, functions from a card and an amount to a version and a score."""
    service = h.model(name)

    def grpc(key, amount, **parameters):
        inputs = [tensor("entity", np.array([[str(key).encode()]], object), "BYTES"),
                  tensor("amount", np.array([[amount]], np.float32), "FP32")]
        with triton.InferenceServerClient(h.grpc) as client:
            answer = client.infer(name, inputs, parameters=parameters)
        return answer.get_response().model_version, answer.as_numpy("score").item()

    def http(key, amount):
        answer = post(h, f"/v2/models/{name}/infer", {"inputs": [
            {"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": [str(key)]},
            {"name": "amount", "datatype": "FP32", "shape": [1, 1], "data": [amount]}]})
        return answer["model_version"], answer["outputs"][0]["data"][0]

    def own(method, **request):
        answer = rpc.call(f"hearth.v1.Scores/{method}", [{"model": name, **request}])
        answer = answer.predictions[0] if method == "Predict" else answer
        return answer.version, answer.score

    def file(key, amount):
        (folder / "in.csv").write_text(f"card_id,amount\n{key},{amount}\n")
        return first(csv.DictReader(command(h, "score", name, "--file", folder / "in.csv", "--out", "-").splitlines()))

    def first(rows):
        row = next(iter(rows))
        return row["version"], float(row["score"])

    return {
        "ModelInfer": grpc, "HTTP": http, "file": file,
        "Score": lambda key, amount: own("Score", entity=str(key), request={"amount": amount}),
        "ScoreMany": lambda key, amount: own("ScoreMany", entities=[str(key)], request={"amount": amount}),
        "Decide": lambda key, amount: own("Decide", request={"amount": amount}, events=[
            {"source": "till", "event_id": str(time.time_ns()), "device_id": str(key), "kind": "heartbeat",
             "event_time_us": time.time_ns() // 1000}]),
        "Predict": lambda key, amount: own("Predict", columns=["card_id", "amount"],
                                           rows=[{"cells": [str(key), str(amount)]}]),
        "SQL": lambda key, amount: first(h.sql(
            f"FROM predict('{name}', (SELECT {key} AS card_id, {amount} AS amount))").to_dict("records")),
        "command": lambda key, amount: first(
            [json.loads(command(h, "score", name, key, "--request", f"amount={amount}", "--format", "json"))]),
        "Python": lambda key, amount: first(service.score({"card_id": [key], "amount": [amount]}).to_dict("records")),
        "score_one": lambda key, amount: first([vars(service.score_one(key, amount=amount))]),
        "recorded": lambda key, amount: grpc(key, amount, record=True, purpose="a test"),
    }


def test_every_way_to_ask_gives_one_answer(h, rpc, cards, tmp_path):
    view = cards.table.view("fraud", usual=cards.paid.mean("7d"), amount=hearth.request("amount", default=50))
    weights = {"1": [1, 2], "2": [3, -1]}
    first, second = (push_sum(h, view, "fraud", own).approve() for own in weights.values())
    first.activate()
    asked, draw = ways(h, rpc, "fraud", tmp_path), random.Random(1)
    service = h.model("fraud")
    for step, versions in [(first.activate, {"1"}), (lambda: second.canary(50), {"1", "2"}), (service.rollback, {"1"}),
                           (second.activate, {"2"}), (service.rollback, {"1"})]:
        step()
        routed = service.score(range(CARDS)).version
        assert set(routed) == versions
        for version in versions:
            key, amount = draw.choice(routed.index[routed == version]), draw.randrange(100)
            wanted = (version, approx(np.dot(weights[version], [key, amount]), abs=1e-3))
            assert {way: ask(key, amount) for way, ask in asked.items()} == dict.fromkeys(asked, wanted)
    with pytest.raises(hearth.HearthError, match="no earlier version"):
        service.rollback()


def test_live_calls_leave_the_same_traces_and_others_none(h, rpc, cards, tmp_path):
    view = cards.table.view("traced", usual=cards.paid.mean("7d"), amount=hearth.request("amount"))
    active = push_sum(h, view, "traced", [0.001, 0.001]).activate()
    shadow = push_sum(h, view, "traced", [0.002, 0.001]).shadow()
    asked = ways(h, rpc, "traced", tmp_path)
    scores = [ask(key, 10 + key)[1] for key, ask in enumerate(asked.values())]
    h.sql("FROM predict('traced', (SELECT 0 AS card_id, 99 AS amount), live := false)")
    asked["ModelInfer"](1, 99, watch=False)
    active.score({"card_id": [2], "amount": [99], "usual": [5]})
    active.explain({"card_id": [3], "amount": [99]})
    scores.append(active.score({"card_id": [len(scores)], "amount": [7]}).score[0])
    until(lambda: shadow.comparison()["rows"] >= len(scores), "the shadow has compared")
    assert (shadow.comparison()["rows"], shadow.comparison()["errors"]) == (len(scores), 0)
    assert active.outcomes({"card_id": range(len(scores))}).recorded.all()
    judged = h.sql("SELECT score FROM decision_outcome WHERE model = 'traced' ORDER BY entity::INT").score
    assert list(judged) == approx(scores)


def test_every_way_to_ask_takes_a_category_as_text(h, rpc, cards, tmp_path):
    trips = h.records("trip", {"card_id": [1], "carrier": ["AA"], "ts": [NOW]}, keys=[cards.table])
    view = cards.table.view("flown", usual=cards.paid.mean("7d"),
                            united=hearth.request("carrier", category=True).equals("UA"))
    rows = pd.DataFrame({"card_id": range(4), "ts": NOW, "carrier": ["UA", "AA", "7", "UA"]})
    X = view.at(rows)
    assert list(X.united) == list(view.online(rows).united) == [1, 0, 0, 1]
    for carriers, united, defaulted in ((["UA", None, "AA", "UA"], [1, 0, 0, 1], 1), (None, [0] * 4, 4)):
        gaps = rows.assign(carrier=carriers)
        assert list(view.at(gaps).united) == list(view.online(gaps).united) == united
        assert view.coverage(gaps).defaulted[1] == defaulted
    model = h.push(LinearRegression().fit(X, X @ [1, 10]), X, name="flown").activate()
    for carrier, score in (("UA", 13), ("7", 3)):
        (tmp_path / "in.csv").write_text(f"card_id,carrier\n3,{carrier}\n")
        inputs = [{"name": name, "datatype": "BYTES", "shape": [1, 1], "data": [text]}
                  for name, text in (("entity", "3"), ("carrier", carrier))]
        many = {"model": "flown", "entities": ["3"], "keys": {"carrier": carrier}}
        event = {"source": "desk", "event_id": carrier, "kind": "trip", "event_time_us": NOW.value // 1000,
                 "attributes": {"card_id": "3", "carrier": carrier}}
        [of_file] = csv.DictReader(
            command(h, "score", "flown", "--file", tmp_path / "in.csv", "--out", "-").splitlines())
        assert [
            post(h, "/v2/models/flown/infer", {"inputs": inputs})["outputs"][0]["data"][0],
            rpc.call("hearth.v1.Scores/ScoreMany", [many]).score,
            h.sql(f"FROM predict('flown', (SELECT 3 AS card_id, '{carrier}' AS carrier))").score[0],
            json.loads(command(h, "score", "flown", 3, "--key", f"carrier={carrier}", "--format", "json"))["score"],
            float(of_file["score"]),
            model.score({"card_id": [3], "carrier": [carrier]}).score[0],
            model.score_one(3, carrier=carrier).score,
            model.decide(trips.new_event(card_id=3, carrier=carrier), amount=None).score,
            post(h, "/v1/rpc/Scores/Score", {"model": "flown", "entity": "3", "keys": {"carrier": carrier}})["score"],
            post(h, "/v1/rpc/Scores/Decide", {"model": "flown", "events": [event]})["score"],
        ] == approx([score] * 10, abs=1e-3)
    for unsent in ({}, {"carrier": None}, {"keys": {"carrier": None}}):
        with pytest.raises(hearth.HearthError, match="category `carrier`"):
            model.score_one(3, **unsent)


def test_an_outcome_and_an_explanation_are_of_the_score_that_the_caller_got(h, cards):
    view = cards.table.view("paying", last=cards.paid.last(), amount=hearth.request("amount", default=50))
    model = push_sum(h, view, "paying", [0.001, 0.001]).activate()
    payments = pd.DataFrame({"card_id": [39, 999], "amount": [900, 1]})
    with pytest.warns(hearth.HearthWarning, match="1 of 2 rows"):
        served, parts = model.score(payments).score[0], model.explain(payments)
    assert list(parts.card_id) == [39, 39, 999] and list(parts.value[:2]) == [39, 900]
    assert parts.error.isna().tolist() == [True, True, False] and parts.contribution[1] > 0
    cards.send({"card_id": [39], "paid": [400]}, time=pd.Timestamp.now("UTC"))
    assert next(model.watch(39, timeout=30)).score == approx(0.45, abs=1e-4)
    model.outcomes({"card_id": [39]})
    assert list(h.sql("SELECT score FROM decision_outcome WHERE model = 'paying'").score) == [approx(served)]


def test_a_model_that_needs_a_request_value_answers_only_calls(h, cards):
    view = cards.table.view("needy", last=cards.paid.last(), amount=hearth.request("amount"))
    with pytest.raises(hearth.HearthError, match=r"never open a case.*`amount`"):
        push_sum(h, view, "needy", [0.001, 0.001], alert=0.5)
    model = push_sum(h, view, "needy", [0.001, 0.001]).activate()
    for refused in (model.backtest, lambda: next(model.watch(timeout=5)), lambda: model.explain(1)):
        with pytest.raises(hearth.HearthError, match="needs request value `amount`"):
            refused()
    plain = push_sum(h, cards.table.view("plain", last=cards.paid.last()), "plain", [0.001]).activate()
    cards.send({"card_id": [38], "paid": [300]}, time=pd.Timestamp.now("UTC"))
    assert next(plain.watch(38, timeout=30)).score == approx(0.3, abs=1e-4)
    assert h.sql("FROM score WHERE model = 'needy'").empty
    with triton.InferenceServerClient(h.grpc) as client:
        assert [each.name for each in client.get_model_metadata("needy").inputs] == ["features", "entity", "amount"]


def test_a_new_key_is_scored_from_its_first_event(h, rpc, cards):
    view = cards.table.view("fresh", last=cards.paid.last(), years=cards.table.years)
    model = push_sum(h, view, "fresh", [1, 1]).activate()
    event = {"event_id": "1", "source": "shop", "device_id": "777", "kind": "card__paid", "value": 80,
             "event_time_us": int(time.time() * 1e6)}
    assert post(h, "/v1/events", event)["accepted"] == 1
    assert model.score(777)[["score", "defaulted"]].values.tolist() == [[approx(80, abs=1e-3), "years"]]
    # The events of a deleted row do not bring it back.
    cards.send({"card_id": [778], "paid": [1]}, time=pd.Timestamp.now("UTC"))
    deletion = {"time_us": int(time.time() * 1e6), "row": {"card_id": 778}, "deleted": True}
    assert rpc.call("hearth.v1.Feeds/AppendRows", [{"feed": "python.card", "lines": [json.dumps(deletion)]}]).applied
    keys = pd.DataFrame({"card_id": [777, 5, 778]})
    online = view.online(keys)[view.features]
    np.testing.assert_equal(online.to_numpy(), [[80, 0], [5, 5], [np.nan, np.nan]])
    np.testing.assert_equal(view.at(keys, time=pd.Timestamp.now("UTC")).to_numpy(), online.to_numpy())


def test_nothing_measured_is_unknown(h, cards):
    view = cards.table.view("aged", years=cards.table.years)
    model = push_sum(h, view, "aged", [0.01], bands={"low": -1, "high": 0.3}).activate()
    assert model.score([0, 1])[["band", "coverage"]].values.tolist() == [["unknown", 0], ["low", 1]]


class Cautious(LogisticRegression):
    def predict(self, X):
        return self.classes_[(self.predict_proba(X)[:, 1] > 0.1).astype(int)]


@pytest.mark.parametrize("model", [
    TunedThresholdClassifierCV(LogisticRegression(), cv=2),
    make_pipeline(StandardScaler(), FixedThresholdClassifier(LogisticRegression(), threshold=0.9, pos_label="no")),
    FixedThresholdClassifier(make_pipeline(StandardScaler(), LogisticRegression()), threshold=-2.0,
                             response_method="decision_function"),
    FixedThresholdClassifier(RandomForestClassifier(10, random_state=0), threshold=0.1),
], ids=["tuned", "first_class", "margin", "votes"])
def test_a_label_is_the_models_own(h, model, request):
    draw, name = np.random.default_rng(0), f"label_{request.node.callspec.id}"
    X = draw.normal(size=(400, 3)).astype(np.float32)
    y = np.where(X[:, 0] + draw.normal(size=400) > 1.8, "yes", "no")
    own = model.fit(X, y).predict(X)
    assert (own != model.classes_[model.predict_proba(X).argmax(axis=1)]).sum() > 10
    h.push(model, X, y, name=name, activate=True)
    with triton.InferenceServerClient(h.grpc) as client:
        assert client.infer(name, [tensor("features", X, "FP32")]).as_numpy("label").astype(str).tolist() == list(own)


def test_the_score_is_of_the_class_that_the_model_calls_positive(h):
    X = np.random.default_rng(0).normal(size=(200, 2)).astype(np.float32)
    y = np.where(X[:, 0] > 1, "fall", "none")
    model = FixedThresholdClassifier(LogisticRegression(), threshold=0.2, pos_label="fall").fit(X, y)
    h.push(model, X, y, name="first_positive", activate=True)
    with triton.InferenceServerClient(h.grpc) as client:
        scores = client.infer("first_positive", [tensor("features", X, "FP32")]).as_numpy("score")
    assert scores.ravel() == pytest.approx(model.predict_proba(X)[:, 0], abs=1e-5)


def test_a_label_that_cannot_be_exported_is_refused(h):
    options = {"zipmap": [True, False], "nocl": [True, False], "raw_scores": [True, False]}
    update_registered_converter(Cautious, "Cautious", shapes, convert, options=options)
    X = np.random.default_rng(0).normal(size=(200, 2))
    with pytest.raises(hearth.HearthError, match="label is not what Cautious predicts"):
        h.push(Cautious().fit(X, X[:, 0] > 1), X, name="cautious")


@pytest.mark.parametrize("share", [[1, 1], [0, 1]], ids=["all", "partly"])
def test_a_model_that_normalises_by_its_batch_is_refused(h, tmp_path, share):
    nodes = [helper.make_node("ReduceMean", ["x"], ["mean"], axes=[0]),
             helper.make_node("Mul", ["mean", "share"], ["m"]),
             helper.make_node("Sub", ["x", "m"], ["centred"]), helper.make_node("MatMul", ["centred", "w"], ["logit"]),
             helper.make_node("Sigmoid", ["logit"], ["p"])]
    constants = {"w": [[0.01], [0.02]], "share": share}
    graph = helper.make_graph(
        nodes, "net", [helper.make_tensor_value_info("x", TensorProto.FLOAT, [None, 2])],
        [helper.make_tensor_value_info("p", TensorProto.FLOAT, [None, 1])],
        [numpy_helper.from_array(np.array(value, np.float32), name) for name, value in constants.items()])
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    onnx.save(model, tmp_path / "net.onnx")
    ended = conftest.hearth("model", "push", tmp_path / "net.onnx", "--name", "net", address=h.grpc)
    assert ended.returncode != 0 and "depends on the other rows of its batch" in ended.stderr
