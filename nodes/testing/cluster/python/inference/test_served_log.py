"""What was served is found again by its request, gets an outcome and trains the next version. With sign-in."""

import json
import re
from types import SimpleNamespace

import grpc
import numpy as np
import pandas as pd
import pytest
from api_client import EAST, Api, load_district
from launcher import until
from pytest import approx
from secure_cluster import secure_cluster
from sklearn.linear_model import LinearRegression

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
NOW = pd.Timestamp.now("UTC")
CARDS = 20


def connect(api):
    return hearth.connect(api.secure.cluster.grpc[0], token=api.token, ca=api.secure.authority)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """Card n has paid n."""
    with secure_cluster(tmp_path_factory.mktemp("served"), nodes=3) as secure:
        owner, draw = Api(secure), np.random.default_rng(0)
        load_district(owner, 3, 0)
        owner.load(resident=[{"resident_key": "7", "household_id": "h01", "hukou_code12": EAST, "status": "living"}],
                   visit=[{"visit_id": f"v{n}", "resident_key": f"r0{n}"} for n in (1, 2)])
        with (connect(owner) as h, connect(owner.account("sam", "data_scientist")) as scientist,
              connect(owner.account("officer", "model_officer")) as officer):
            cards = h.entity("card", {"card_id": range(CARDS)}, key="card_id")
            paid = cards.events({"card_id": range(CARDS), "ts": [NOW - pd.Timedelta("2h")] * CARDS,
                                 "paid": range(CARDS)})
            view = cards.view(last=paid.paid.last(), amount=hearth.request("amount"))
            X = view.at({"card_id": draw.integers(0, CARDS, 60), "ts": [NOW] * 60, "amount": draw.uniform(0, 99, 60)})
            yield SimpleNamespace(owner=owner, h=h, scientist=scientist, officer=officer, X=X, paid=paid)


def deploy(site, name, share, X=None):
    """A model whose score is the sum of its features."""
    X = site.X if X is None else X
    site.h.push(LinearRegression().fit(X, X.sum(axis=1)), X, name=name,
                manifest={"log": {"share": share}} if share else {})
    site.officer.model(name, 1).activate()
    return site.h.model(name)


def logged(site, model, count):
    def rows():
        return site.h.sql("FROM served_score WHERE model = ? AND request_id IS NOT NULL ORDER BY ALL", model)

    until(lambda: len(rows()) >= count, "the rows are written")
    return rows()


def infer(site, model, inputs, **body):
    return site.owner.http(f"POST /v2/models/{model}/infer", {"inputs": inputs, **body})[0]


def written(site):
    """The rows of the first node that the cluster has stored."""
    text = site.owner.secure.get("/metrics", site.owner.token)[1]
    return int(re.search(r'hearth_served_scores_total\{.*"written".*\} (\d+)', text)[1])


def test_every_call_is_logged_under_the_id_that_its_caller_gets(site):
    model, api = deploy(site, "all", 1), site.owner
    asked = {"model": "all", "request": {"amount": 0.5}}
    by_key = [{"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": ["3"]},
              {"name": "amount", "datatype": "FP32", "shape": [1, 1], "data": [0.5]}]
    ways = [
        lambda own: infer(site, "all", by_key, id=own)["id"],
        lambda own: infer(site, "all", by_key, id=own, parameters={"record": True})["id"],
        lambda own: api("Scores/Score", entity="3", request_id=own, **asked).request_id,
        lambda own: api("Scores/ScoreMany", entities=["3"], request_id=own, **asked)[0].request_id,
        lambda own: api("Scores/Predict", model="all", columns=["card_id", "amount"], rows=[{"cells": ["3", "0.5"]}],
                        request_id=own).request_id,
        lambda own: model.score_one(3, amount=0.5, request_id=own).request_id,
    ]
    own, made = [], [ask("") for ask in ways]
    for n, ask in enumerate(ways):
        before = written(site)
        own.append(ask(f"pay-{n}"))
        assert written(site) == before + 1, "a complete log has the row before the caller has the answer"
    # The row of `Decide` follows its answer.
    ways.append(lambda own: model.decide(site.paid.new_event(3, paid=3), amount=0.5, request_id=own).request_id)
    own.append(ways[-1](f"pay-{len(own)}"))
    made.append(ways[-1](""))
    assert own == [f"pay-{n}" for n in range(len(ways))] and all(made)
    infer(site, "all", by_key, parameters={"watch": False})
    model.score({"card_id": [3], "amount": [1], "last": [9]})
    rows = logged(site, "all", 2 * len(ways))
    assert sorted(rows.request_id) == sorted({*own, *made})
    assert set(zip(rows.entity, rows.version, rows.row_index, strict=True)) == {("3", "1", 0)}
    assert [json.loads(it) for it in set(rows.features)] == [{"last": 3, "amount": 0.5}]
    assert [json.loads(it) for it in set(rows.request_values)] == [{"amount": 0.5}]
    with pytest.raises(grpc.RpcError, match="128 bytes"):
        api("Scores/Score", entity="3", request_id="x" * 129, **asked)


def test_an_outcome_names_one_row_and_the_rows_train_the_next_version(site):
    deploy(site, "late", 1)
    model = site.scientist.model("late")
    payments = pd.DataFrame({"card_id": [999, *np.arange(299) % CARDS], "amount": np.arange(300) / 4})
    served = model.score(payments, request_ids=True).assign(loss=payments.amount * 2)
    assert "request_id" not in model.score({"card_id": [999], "amount": [1]})
    for _ in range(2):
        assert model.outcomes(served, observed="loss", by_request=True).recorded.tolist() == [False] + [True] * 299
    judged = site.h.sql("SELECT score, observed FROM decision_outcome WHERE model = 'late' ORDER BY row_index")
    np.testing.assert_allclose(judged, served[["score", "loss"]][1:])
    X, y = model.training_set()
    np.testing.assert_allclose(np.c_[X[["last", "amount"]], y], np.c_[payments, served.loss][1:])
    assert site.scientist.push(LinearRegression().fit(X, y), X, y, name="late").version == "2"
    with pytest.raises(hearth.HearthError, match="no logged request"):
        model.training_set(since=NOW + pd.Timedelta("1D"))
    site.owner.secure.done("audit", "verify")


def test_an_outcome_says_which_row_or_is_refused(site):
    deploy(site, "many", 1)
    keys = ["1"] * 69 + ["2"]
    site.owner("Scores/ScoreMany", model="many", entities=keys, request={"amount": 0}, request_id="batch")

    def record(**named):
        return site.owner("Scores/RecordOutcome", **{"model": "many", "request_id": "batch", "observed": 1, **named})

    assert (record(row_index=69).entity, record(entity="2").row_index, record(row_index=0).entity) == ("2", 69, "1")
    for named, why in [({}, "several rows"), ({"row_index": 70}, "no such score"),
                       ({"request_id": "x"}, "no such score"), ({"row_index": 0, "entity": "2"}, "no such score"),
                       ({"model": ""}, "request_id and model")]:
        with pytest.raises(grpc.RpcError, match=why):
            record(**named)


def test_values_without_a_key_are_logged_and_get_outcomes(site):
    model = deploy(site, "sent", 1)
    infer(site, "sent", [{"name": "features", "datatype": "FP32", "shape": [2, 2], "data": [1, 2, 3, 4]}], id="sent")
    labels = {"request_id": ["sent"] * 2, "row_index": [1, 0], "fraud": [1, 0]}
    assert model.outcomes(labels, by_request=True).recorded.all()
    X, y = model.training_set()
    assert (X.values.tolist(), y.tolist()) == ([[1, 2], [3, 4]], [0, 1])


def test_a_sample_has_its_share_and_outcomes_by_entity_find_the_others(site):
    model = deploy(site, "some", 0.25)
    for n in range(200):
        last = model.score_one(5, amount=n, request_id=str(n))
    assert model.outcomes({"card_id": [5]}).recorded.all()
    assert list(site.h.sql("SELECT score FROM decision_outcome WHERE model = 'some'").score) == [approx(last.score)]
    assert 30 <= len(logged(site, "some", 30)) <= 70
    plain = deploy(site, "none", None)
    labels = {"request_id": [plain.score_one(5, amount=1).request_id]}
    assert "[log]" in plain.outcomes(labels, by_request=True).error[0]
    with pytest.raises(hearth.HearthError, match=r"log\.share"):
        deploy(site, "wrong", 2)


def training_rows(view, key, keys):
    return view.at({key: keys * 10, "ts": [pd.Timestamp.now("UTC")] * 10 * len(keys), "amount": range(10 * len(keys))})


def score_and_judge(model, key, keys):
    served = model.score({key: keys, "amount": range(len(keys))}, request_ids=True)
    assert model.outcomes(served, observed=1, by_request=True).recorded.all()


@pytest.mark.parametrize(("entity", "key", "keys", "person", "column"), [
    ("resident", "resident_key", ["r00", "r01"], "r00", "resident.household_id>household.size"),
    ("visit", "visit_id", ["v2", "v1"], "r02", "visit.resident_key>resident.household_id>household.size"),
])
def test_a_persons_rows_are_hidden_and_erased_with_them(site, entity, key, keys, person, column):
    view = site.h.entity(entity).view(f"of_{entity}", amount=hearth.request("amount"),
                                      size=hearth.feature(column=column))
    model = deploy(site, entity, 1, training_rows(view, key, keys))
    score_and_judge(model, key, keys)
    for call, more in [("Restrict", {}), ("Restrict", {"lift": True}), ("Erase", {})]:
        site.owner(f"Privacy/{call}", resident_key=person, reason="request", **more)
        site.owner.secure.wait_recorded()
        assert model.training_set()[0].amount.tolist() == ([0, 1] if more else [1])
        assert len(logged(site, entity, 1)) == (2 if more else 1)
    site.owner.secure.done("audit", "verify")


def test_a_card_and_an_amount_are_not_the_person_with_that_key(site):
    model = deploy(site, "seven", 1)
    model.score_one(1, amount=7)

    def decide_and_judge():
        score_and_judge(model, "card_id", [7])
        made = site.owner("Scores/Score", model="seven", entity="7", request={"amount": 1}, record=True).decision_id
        site.owner("Scores/RecordReview", decision_id=made, verdict="uphold", reason="right")
        site.owner("Scores/RecordOutcome", decision_id=made, observed=1)
        site.owner.secure.wait_recorded()

    def counts(h):
        tables = ["served_score", "decision", "decision_review", "decision_outcome"]
        return [h.sql(f"SELECT count(*) AS n FROM {table} WHERE entity = '7' AND log_index > ?", since).n[0]
                for table in tables]

    since = site.owner("Scores/Score", model="seven", entity="2", request={"amount": 1}).log_index
    decide_and_judge()
    with connect(site.owner.account("street", f"analyst@{EAST}")) as street:
        assert counts(street) == [0, 0, 0, 0]
    for times, call in enumerate(["Restrict", "Erase"], 2):
        site.owner(f"Privacy/{call}", resident_key="7", reason="request")
        decide_and_judge()
        served, *in_ledger = counts(site.h)
        assert served >= times and in_ledger == [times, times, 2 * times]


def test_the_access_log_names_no_resident_for_a_card_with_their_key(site):
    site.owner.load(resident=[{"resident_key": "8", "household_id": "h01", "status": "living"}])
    deploy(site, "eight", 1).score_one(8, amount=1)
    logged(site, "eight", 1)
    for who, columns, named in [("kind", "model, entity", []), ("no_kind", "entity", ["8"]),
                                ("false_kind", "'eight' AS model, entity", ["8"])]:
        with connect(site.owner.account(who, "data_scientist")) as h:
            assert h.sql(f"SELECT {columns} FROM served_score AS s WHERE s.model = 'eight'").entity.tolist() == ["8"]
        entries = site.owner.secure.sql(f"SELECT people FROM access_log WHERE who = '{who}' AND action = 'query'")
        assert entries and sorted({key for it in entries for key in it["people"]}) == named


def test_a_join_names_no_resident_for_a_card_with_their_key(site):
    site.owner.load(resident=[{"resident_key": "9", "household_id": "h01", "status": "living"}])
    model = deploy(site, "nine", 1)
    score_and_judge(model, "card_id", [9])
    logged(site, "nine", 1)
    site.owner.secure.wait_recorded()
    own = "(FROM served_score WHERE model = 'nine')"
    outcomes = "JOIN decision_outcome o USING (model, version, request_id, row_index, entity)"
    for at, (sql, named) in enumerate([
        (f"SELECT model, entity, o.observed FROM {own} s {outcomes}", []),
        (f"SELECT s.*, o.observed FROM {own} s {outcomes}", []),
        (f"WITH s AS {own} SELECT s.entity AS card, s.model FROM s JOIN model_version v ON v.model = s.model", []),
        (f"SELECT s.model, s.entity, r.resident_key FROM {own} s, resident r WHERE r.resident_key = 'r01'", ["r01"]),
        # It shows the resident's row.
        (f"SELECT s.model, s.entity, r.status FROM {own} s JOIN resident r ON r.resident_key = s.entity", ["9"]),
        # The model is that of another row.
        (f"SELECT b.model, a.entity FROM {own} a, {own} b", ["9"]),
        (f"WITH s AS {own} SELECT b.model, a.entity FROM s a, s b", ["9"]),
        (f"SELECT model, entity FROM {own} UNION ALL SELECT 'nine', entity FROM {own}", ["9"]),
    ]):
        with connect(site.owner.account(f"joins{at}", "data_scientist")) as h:
            assert len(h.sql(sql)), sql
        entries = site.owner.secure.sql(f"SELECT people FROM access_log WHERE who = 'joins{at}' AND action = 'query'")
        assert entries and sorted({key for it in entries for key in it["people"]}) == named, sql


def test_a_street_reviews_a_decision_about_its_device_whoever_has_that_key(site):
    site.owner.load(device=[{"device_id": "d9", "dwelling_id": "w01", "kind": "sos"}],
                    resident=[{"resident_key": "d9", "status": "living"}])
    view = site.h.entity("device").view("plain", amount=hearth.request("amount"))
    deploy(site, "plain", None, training_rows(view, "device_id", ["d9"]))
    made = site.owner("Scores/Score", model="plain", entity="d9", request={"amount": 1}, record=True).decision_id
    officer = site.owner.account("reviewer", f"subsidy_officer@{EAST}")
    assert officer("Scores/RecordReview", decision_id=made, verdict="uphold", reason="right").outcome == "upheld"


def test_a_log_of_devices_cannot_have_their_wearers_features(site):
    size = hearth.feature(column="device.wearer_key>resident.household_id>household.size")
    view = site.h.entity("device").view("worn", amount=hearth.request("amount"), size=size)
    with pytest.raises(hearth.HearthError, match="feature size reads a device's wearer"):
        deploy(site, "worn", 1, training_rows(view, "device_id", ["d01"]))


def test_the_keys_of_other_entities_are_logged(site):
    shops = site.h.entity("shop", {"shop_id": ["a", "b"], "seats": [5, 9]}, key="shop_id")
    view = site.h.entity("card").view("at_shop", amount=hearth.request("amount"), seats=shops.seats.via("shop_id"))
    X = view.at({"card_id": [1] * 20, "shop_id": ["a", "b"] * 10, "ts": [NOW] * 20, "amount": range(20)})
    model = deploy(site, "shops", 1, X)
    model.score_one(1, amount=2, keys={"shop_id": "b"})
    model.score({"card_id": [1], "amount": [2], "shop_id": ["b"]})
    rows = logged(site, "shops", 2)
    assert [json.loads(it) for it in rows.request_values] == [{"amount": 2, "shop_id": "b"}] * 2
    assert [json.loads(it) for it in rows.features] == [{"amount": 2, "seats": 9}] * 2
