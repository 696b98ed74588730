"""Calls to models reach an OpenTelemetry collector as spans of their callers' traces."""

import os
import signal
from http.server import BaseHTTPRequestHandler
from types import SimpleNamespace

import numpy as np
import pandas as pd
import pytest
import tritonclient.grpc as triton
from api_client import Api
from launcher import until
from node import Node
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status
from otlp import spans
from plain_http import serving
from secure_cluster import authority_file, secure_cluster
from sklearn.linear_model import LinearRegression
from tensors import tensor
from tritonclient.utils import InferenceServerException

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
KEY = "secret-card"
INFER = "inference.GRPCInferenceService/ModelInfer"


class Collector(BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.exports.append(self.rfile.read(int(self.headers["content-length"])).decode())
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, now = tmp_path_factory.mktemp("spans"), pd.Timestamp.now("UTC")
    with secure_cluster(folder, flags=("--bare",)) as secure:
        api = Api(secure)
        officer = api.account("officer", "model_officer")
        h, approver = (hearth.connect(secure.cluster.grpc, token=it.token, ca=secure.authority)
                       for it in (api, officer))
        with h, approver:
            cards = h.entity("card", {"card_id": [KEY]}, key="card_id")
            paid = cards.events({"card_id": [KEY], "ts": [now - pd.Timedelta("2h")], "paid": [1]})
            view = cards.view(amount=hearth.request("amount"))
            X = view.at({"card_id": [KEY] * 20, "ts": [now] * 20, "amount": range(20)})
            h.push(LinearRegression().fit(X, X.amount), X, name="pay")
            approver.model("pay", 1).activate()
            events = paid.new_event(KEY, paid=2).messages()
    with serving(Collector, exports=[]) as collector:
        [node] = map(Node, folder.glob("node*/node.toml"))
        telemetry = f'\n[telemetry]\ntraces_url = "{collector.url}v1/traces"\ntraces_ratio = 0.0\n'
        node.config.write_text(node.config.read_text("utf-8") + telemetry)
        node.start()
        try:
            until(lambda: secure.run("score", "pay", KEY, "--request", "amount=1").returncode == 0, "the model answers")
            api, authority = Api(secure), str(authority_file(secure))
            with triton.InferenceServerClient(node.grpc, ssl=True, root_certificates=authority) as client:
                yield SimpleNamespace(api=api, exports=collector.exports, events=events, triton=client,
                                      token={"authorization": f"Bearer {api.token}"})
        finally:
            node.stop(signal.SIGKILL)


def traced(site, call, count, flags="01"):
    """Makes a call under a new span, and returns the span of the call and those below it."""
    caller = os.urandom(24)
    call({"traceparent": f"00-{caller[:16].hex()}-{caller[16:].hex()}-{flags}"})

    def own():
        return [span for span in spans(site.exports) if span.trace_id == caller[:16]]

    until(lambda: len(own()) >= count, "the spans arrive")
    top = [span for span in own() if span.parent_span_id == caller[16:]]
    return top, [span for span in own() if span not in top]


def infer(site, headers=()):
    inputs = [tensor("entity", np.array([[KEY.encode()]], object), "BYTES"),
              tensor("amount", np.array([[1]], np.float32), "FP32")]
    site.triton.infer("pay", inputs, request_id="secret-payment", headers={**site.token, **dict(headers)})


def rpc(site, method, status=200, **body):
    return lambda headers: site.api.http(f"POST /v1/rpc/Scores/{method}", {"model": "pay", **body},
                                         {"content-type": "application/json", **headers}, status)


@pytest.mark.parametrize("way", ["gRPC", "HTTP", "Score", "ScoreMany", "Predict", "Decide"])
def test_a_call_is_a_span_of_its_callers_trace(site, way):
    values = {"request": {"amount": 1}}
    sent = {"inputs": [{"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": [KEY]},
                       {"name": "amount", "datatype": "FP32", "shape": [1, 1], "data": [1]}]}
    call = {
        "gRPC": lambda headers: infer(site, headers),
        "HTTP": lambda headers: site.api.http("POST /v2/models/pay/infer", sent, headers),
        "Score": rpc(site, way, entity=KEY, **values),
        "ScoreMany": rpc(site, way, entities=[KEY], **values),
        "Predict": rpc(site, way, columns=["card_id", "amount"], rows=[{"cells": [KEY, "1"]}]),
        "Decide": rpc(site, way, events=site.events, **values),
    }[way]
    steps = ["features", *["ingest"] * (way == "Decide"), "model"]
    [own], below = traced(site, call, len(steps) + 1)
    assert own.name == (INFER if way in ("gRPC", "HTTP") else f"hearth.v1.Scores/{way}")
    assert own.kind == Span.SPAN_KIND_SERVER and own.status.code == Status.STATUS_CODE_UNSET
    assert sorted((it.name, it.parent_span_id) for it in below) == [(name, own.span_id) for name in steps]
    [model] = [it for it in below if it.name == "model"]
    assert own.start_time_unix_nano <= model.start_time_unix_nano <= model.end_time_unix_nano <= own.end_time_unix_nano
    assert {it.key: it.value.string_value or it.value.int_value for it in model.attributes} == {
        "hearth.model": "pay", "hearth.version": "1", "hearth.rows": 1}


def test_a_failure_shows_its_code_and_nothing_that_was_sent(site):
    traced(site, lambda headers: infer(site, headers), 3)
    [own], _ = traced(site, rpc(site, "Score", 404, model="secret-model", entity=KEY), 1)
    assert (own.status.code, own.status.message) == (Status.STATUS_CODE_ERROR, "NotFound")
    assert "secret" not in "".join(site.exports)


def test_only_sampled_calls_are_traced_and_tritons_settings_choose_more(site):
    before = len(spans(site.exports))
    traced(site, lambda headers: infer(site, headers), 0, flags="00")
    infer(site, {"traceparent": "00-nonsense"})
    traced(site, lambda headers: infer(site, headers), 3)
    assert len(spans(site.exports)) == before + 3
    wanted = {"trace_mode": "opentelemetry", "trace_level": ["TIMESTAMPS"], "trace_rate": "2"}
    with pytest.raises(InferenceServerException, match="TENSORS"):
        site.triton.update_trace_settings("pay", {**wanted, "trace_level": ["TENSORS"]}, headers=site.token)
    told = site.triton.update_trace_settings("pay", wanted, headers=site.token)
    assert told.settings["trace_mode"].value == ["opentelemetry"]
    for _ in range(4):
        infer(site)
    until(lambda: len(spans(site.exports)) == before + 9, "every second call is traced")
    assert [it.name for it in spans(site.exports) if not it.parent_span_id] == [INFER] * 2
