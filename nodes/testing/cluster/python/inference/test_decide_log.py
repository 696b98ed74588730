"""The log of served scores has every answer of `Decide`, and a complete one those of `Score`, when nodes die."""

import json
import signal
from contextlib import ExitStack
from types import SimpleNamespace

import grpc
import numpy as np
import pandas as pd
import pytest
from api_client import Api
from cities import Member
from launcher import until
from node import Node
from pytest import approx
from secure_cluster import secure_cluster
from sklearn.linear_model import LinearRegression

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
NOW = pd.Timestamp.now("UTC")
MANIFESTS = {
    "complete": {"log": {"share": 1}},
    # The ids that these tests use are all in the sample.
    "sampled": {"log": {"share": 0.999_999}},
    "urgent": {"log": {"share": 1}, "priority": "safety"},
}


def connect(api, nodes=slice(None)):
    return hearth.connect(api.secure.cluster.grpc[nodes], token=api.token, ca=api.secure.authority)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Each model scores the number of a card's claims plus the request's `extra`."""
    with secure_cluster(tmp_path_factory.mktemp("decide_log"), nodes=3, flags=("--bare",)) as secure:
        owner, draw = Api(secure), np.random.default_rng(0)
        with connect(owner) as h, connect(owner.account("officer", "model_officer")) as officer:
            past = pd.DataFrame({"card_id": draw.integers(0, 20, 100), "yuan": draw.integers(1, 99, 100),
                                 "ts": NOW - pd.to_timedelta(draw.uniform(1, 100, 100), "h")})
            cards = h.entity("card", {"card_id": range(20)}, key="card_id")
            view = cards.view(claims=cards.events(past).yuan.count("7d"), extra=hearth.request("extra"))
            X = view.at(past.assign(extra=draw.uniform(0, 9, 100)))
            for name, manifest in MANIFESTS.items():
                h.push(LinearRegression().fit(X, X.sum(axis=1)), X, name=name, manifest=manifest)
                officer.model(name, 1).activate()
    cluster = Member(secure.cluster, secure.folder, [Node(it) for it in sorted(secure.folder.glob("node*/node.toml"))])
    with ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start()
        yield SimpleNamespace(cluster=cluster, owner=Api(cluster))


def logged(site, card):
    rows = site.cluster.sql(f"SELECT request_id, score, features FROM served_score WHERE entity = '{card}'")
    return {(it["request_id"], round(it["score"], 3), *json.loads(it["features"]).values()) for it in rows}


@pytest.mark.parametrize(("victims", "card"), [("leader", 500), ("all", 501)])
def test_every_answer_is_logged_although_its_node_dies(site, victims, card):
    leader = until(lambda: site.owner("Cluster/Status").leader_id, "a node leads", ignoring=grpc.RpcError) - 1
    answers = set()
    with connect(site.owner, slice(leader, leader + 1)) as h:
        claims, models = h.entity("card").events(), [h.model(name) for name in MANIFESTS]
        for count, model in enumerate(models * 3, 1):
            answer = model.decide(claims.new_event(card, yuan=count), extra=0.5, request_id=f"{card}-{count}")
            assert answer.score == approx(count + 0.5, abs=1e-4)
            answers.add((answer.request_id, count + 0.5, count, 0.5))
        # The last rows still wait on the leader.
        dying = [site.cluster.nodes[leader]] + [it for at, it in enumerate(site.cluster.nodes) if at != leader]
        dying = dying if victims == "all" else dying[:1]
        for node in dying:
            node.process.kill()
    for node in dying:
        node.stop(signal.SIGKILL)
        node.start()
    until(lambda: all(site.cluster.is_ready(at) for at in range(3)), "all nodes are back")
    until(lambda: logged(site, card) == answers, "every answer is logged", why=lambda: logged(site, card))


def test_a_complete_log_has_every_score_that_was_answered_before_all_nodes_died(site):
    with connect(site.owner, slice(1)) as h:
        h.entity("card").events().send({"card_id": [503], "yuan": [1]}, time=NOW)
        model = h.model("complete")
        answers = {(model.score_one(503, extra=extra).request_id, extra + 1, 1, extra) for extra in range(5)}
        for node in site.cluster.nodes:
            node.process.kill()
    for node in site.cluster.nodes:
        node.stop(signal.SIGKILL)
        node.start()
    until(lambda: all(site.cluster.is_ready(at) for at in range(3)), "all nodes are back")
    until(lambda: logged(site, 503) == answers, "every answer is logged", why=lambda: logged(site, 503))


def test_a_call_that_failed_is_not_logged_and_holds_no_snapshot_back(site):
    with connect(site.owner) as h:
        event = h.entity("card").events().new_event(502, yuan=1)
        with pytest.raises(hearth.HearthError, match="the event is stored"):
            h.model("complete").decide(event, "nobody", extra=0)
    site.cluster.done("cluster", "snapshot")
    assert not logged(site, "nobody")
