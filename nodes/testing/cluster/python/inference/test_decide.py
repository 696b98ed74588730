"""`Decide` stores an event and answers with that event's own score, on three nodes with sign-in."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import grpc
import numpy as np
import pandas as pd
import pytest
from api_client import Api, load_district, sos
from launcher import until
from pytest import approx
from secure_cluster import secure_cluster
from sklearn.linear_model import LinearRegression

import hearth
from hearth.refusals import InvalidInputError, ScoreNotKeptError

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
NOW = pd.Timestamp.now("UTC")


def connect(api, nodes=slice(None)):
    return hearth.connect(api.secure.cluster.grpc[nodes], token=api.token, ca=api.secure.authority)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Version 1 scores the number of a card's claims, plus a thousandth of the last one, plus the request's `extra`."""
    with secure_cluster(tmp_path_factory.mktemp("decide"), nodes=3) as secure:
        owner = Api(secure)
        load_district(owner, 2, 0)
        officer, draw = owner.account("officer", "model_officer"), np.random.default_rng(0)
        with connect(owner) as h, connect(officer) as approver:
            past = pd.DataFrame({"card_id": draw.integers(0, 20, 200), "yuan": draw.integers(1, 99, 200),
                                 "dish": draw.choice(["rice", "soup"], 200),
                                 "ts": NOW - pd.to_timedelta(draw.uniform(1, 100, 200), "h")})
            cards = h.entity("card", {"card_id": range(20)}, key="card_id")
            claims = cards.events(past)
            view = cards.view(claims=claims.yuan.count("7d"), last=claims.yuan.last(), extra=hearth.request("extra"))
            X = view.at(past.assign(extra=draw.uniform(0, 9, 200)))
            for weights in ([1, 0.001, 1], [-1, 0, 0]):
                h.push(LinearRegression().fit(X, X @ weights), X, name="claim")
            approver.model("claim", 1).activate()
            approver.model("claim", 2).approve()
            rights = [f"--right={right}" for right in ("look", "score", "send_events")]
            secure.done("account", "role", "till", *rights, "--class", "personal")
            till = owner.account("till", "till")
            yield SimpleNamespace(owner=owner, till=till, h=h, approver=approver, claims=claims)


def stored(site, key):
    return site.h.sql("SELECT count(*) AS n FROM sensor_event WHERE device_id = ?", str(key)).n[0]


def test_each_of_several_senders_on_a_new_key_gets_its_own_score(site):
    def send(sender):
        with connect(site.till, slice(sender % 3, sender % 3 + 1)) as h:
            model, claims = h.model("claim"), h.entity("card").events()
            amounts = range(sender * 25, sender * 25 + 25)
            return [(yuan, model.decide(claims.new_event(500, yuan=yuan, dish="soup"), extra=0).score)
                    for yuan in amounts]

    with ThreadPoolExecutor(4) as pool:
        answers = [answer for own in pool.map(send, range(4)) for answer in own]
    assert sorted(score - yuan / 1000 for yuan, score in answers) == approx(list(range(1, 101)), abs=2e-4)
    assert stored(site, 500) == 200


def test_an_event_counts_although_its_senders_clock_is_ahead(site):
    event = site.claims.new_event(501, yuan=7, time=pd.Timestamp.now("UTC") + pd.Timedelta("2min"))
    assert site.h.model("claim").decide(event, extra=0).score == approx(1.007, abs=1e-4)


def test_a_retry_gets_the_first_answer_from_every_node_and_after_an_activation(site):
    model, event = site.h.model("claim"), site.claims.new_event(502, yuan=10)
    first = model.decide(event, extra=2)
    assert (first.score, first.version) == (approx(3.01, abs=1e-4), "1")
    site.approver.model("claim", 2).activate(force=True, reason="a test")
    try:
        until(lambda: model.score_one(502, extra=0).version == "2", "version 2 answers")
        assert model.decide(site.claims.new_event(502, yuan=20), extra=2).score == approx(-2, abs=1e-4)
        for node in range(3):
            with connect(site.till, slice(node, node + 1)) as h:
                assert h.model("claim").decide(event, extra=2) == first
    finally:
        site.approver.model("claim").rollback()
    with pytest.raises(ScoreNotKeptError, match="the event is stored"):
        model.decide(event, extra=3)
    assert stored(site, 502) == 2


def test_over_http_with_an_explanation_and_an_outcome(site):
    event = {"source": "till", "event_id": "a", "device_id": "503", "kind": "card__yuan", "value": 40,
             "event_time_us": time.time_ns() // 1000}
    body = {"model": "claim", "events": [event], "request": {"extra": 1}, "explain": True}
    answer, _ = site.owner.http("POST /v1/rpc/Scores/Decide", body)
    assert answer["score"] == approx(2.04, abs=1e-4)
    assert [part["value"] for part in answer["contributions"]] == [1, 40, 1]
    until(lambda: site.h.model("claim").outcomes({"card_id": [503]}).recorded.all(), "the outcome finds the score")
    assert list(site.h.sql("SELECT score FROM decision_outcome WHERE entity = '503'").score) == [answer["score"]]


def test_a_refused_request_stores_only_its_alarms(site):
    event = site.claims.new_event(504, yuan=1)
    with pytest.raises(InvalidInputError, match="needs request value `extra`"):
        site.h.model("claim").decide(event)
    with pytest.raises(grpc.RpcError, match="event 1: "):
        site.till("Scores/Decide", model="claim", request={"extra": 0},
                  events=[*event.messages(), {**event.messages()[0], "event_id": "b", "kind": "no_such"}])
    with pytest.raises(grpc.RpcError, match="only its alarms were taken"):
        site.till("Scores/Decide", model="mistyped", events=[*event.messages(), sos("d00")])
    flawed = {"model": "claim", "request": {"extra": "much"}, "events": [sos("d01")]}
    site.till.http("POST /v1/rpc/Scores/Decide", flawed, status=400)
    assert stored(site, 504) == 0
    assert sorted(it.resident_key for it in site.owner("Alerts/List").alerts if it.kind == "sos") == ["r00", "r01"]
    assert site.h.model("claim").decide(event, extra=0).score == approx(1.001, abs=1e-4)


@pytest.mark.parametrize("role", ["service", "gateway"])
def test_it_takes_the_rights_to_send_and_to_score(site, role):
    with pytest.raises(grpc.RpcError, match="PERMISSION_DENIED"):
        site.owner.account(f"only-{role}", role, program=True)(
            "Scores/Decide", model="claim", request={"extra": 0},
            events=site.claims.new_event(505, yuan=1).messages())
    assert stored(site, 505) == 0


def test_a_retry_outlives_the_leader(site):
    cluster, event = site.owner.secure.cluster, site.claims.new_event(506, yuan=30)
    leader = site.owner("Cluster/Status").leader_id - 1
    with connect(site.till, slice(leader, leader + 1)) as h:
        first = h.model("claim").decide(event, extra=0)
    os.kill(cluster.nodes[leader]["pid"], signal.SIGKILL)
    with connect(site.till) as h:
        assert h.model("claim").decide(site.claims.new_event(506, yuan=5), extra=0).score == approx(2.005, abs=1e-4)
        assert h.model("claim").decide(event, extra=0) == first
