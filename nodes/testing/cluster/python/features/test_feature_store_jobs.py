"""Jobs in the shape of Chronon's quickstart and of Feast's credit scoring, on generated data, against pandas."""

import numpy as np
import pandas as pd
import pytest
from sklearn.linear_model import LinearRegression

import hearth

pytestmark = pytest.mark.filterwarnings("error::hearth.HearthWarning")

NOW = pd.Timestamp.now("UTC").floor("h")
DAY = pd.Timedelta("1D")
HOPS = {3: "6h", 14: "1D", 30: "1D"}


@pytest.fixture(scope="module")
def h():
    with hearth.local(bare=True) as client:
        yield client


def times(dice, count, days):
    return NOW - pd.to_timedelta(dice.integers(3600, days * 86_400, count), "s")


def shopping_features(users, purchases, returns, user, at):
    row = users.set_index("user_id").loc[user, ["verified"]].astype(float).to_dict()
    for name, events in (("price", purchases), ("refund", returns)):
        own = events[(events.user_id == user) & (events.ts <= at)].sort_values("ts")
        for days, hop in HOPS.items():
            inside = own[name][own.ts >= (at - days * DAY).floor(hop)]
            row |= {f"{name}_sum_{days}d": inside.sum(), f"{name}_count_{days}d": len(inside),
                    f"{name}_mean_{days}d": inside.mean() if len(inside) else 0}
        if name == "price":
            row |= {f"last_{k}": own.price.iloc[-k] if len(own) >= k else 0 for k in range(1, 11)}
    return row


def test_purchases_and_returns_of_users_are_trained_on_and_served(h):
    dice = np.random.default_rng(1)
    users = pd.DataFrame({"user_id": range(30), "verified": dice.random(30) < 0.5})
    # User 0 is a busy key.
    purchases = pd.DataFrame({"user_id": [0] * 900 + list(dice.integers(0, 30, 600)), "ts": times(dice, 1500, 60),
                              "product_id": dice.integers(0, 30, 1500), "price": dice.integers(5, 500, 1500)})
    returns = pd.DataFrame({"user_id": dice.integers(0, 30, 200), "ts": times(dice, 200, 60),
                            "refund": dice.integers(5, 500, 200)})
    checkouts = pd.DataFrame({"user_id": [0] * 30 + list(dice.integers(0, 30, 70)), "ts": times(dice, 100, 60)})
    people = h.entity("shopper", users, key="user_id")
    bought, returned = people.events(purchases), people.events(returns, name="returns")
    features = {"verified": people.verified, **{f"last_{k}": bought.price.last("90d", nth=k) for k in range(1, 11)}}
    for name, field in (("price", bought.price), ("refund", returned.refund)):
        features |= {f"{name}_{it}_{days}d": field.aggregate(it, f"{days}d")
                     for it in ("sum", "count", "mean") for days in HOPS}
    rows = people.view(**features).at(checkouts)

    def expected(keys, moments):
        pairs = zip(keys, moments, strict=True)
        return pd.DataFrame([shopping_features(users, purchases, returns, *it) for it in pairs])

    np.testing.assert_allclose(rows, expected(checkouts.user_id, checkouts.ts)[rows.columns], rtol=1e-6)
    fitted = LinearRegression().fit(rows, rows.price_mean_30d + rows.last_3 + rows.refund_count_14d)
    model = h.push(fitted, rows, name="spend").activate()
    assert not any("Sigmoid" in note for note in model.pushed.notes)
    before, served, after = pd.Timestamp.now("UTC"), model.score(users.user_id).score, pd.Timestamp.now("UTC")
    # A window's start may have moved between the two.
    now = [fitted.predict(expected(users.user_id, [it] * 30)[rows.columns]) for it in (before, after)]
    assert any(np.allclose(served, each, atol=0.05) for each in now)

    products = h.entity("product", {"product_id": range(30)}, key="product_id")
    with pytest.raises(hearth.HearthError, match="keys of shopper, which are not those of product"):
        products.view(sold=bought.price.count("30d"))
    sold = products.events(purchases.drop(columns="user_id")).price.count()
    counts = products.view(sold=sold).at({"product_id": range(30), "ts": [NOW] * 30}).sold
    assert list(counts) == list(purchases.product_id.value_counts().sort_index())
    with pytest.warns(hearth.HearthWarning, match="product and shopper have keys in common"):
        products.view("busy", n=hearth.feature(kind="any", aggregate="count", window="1d"))


def test_a_loan_is_scored_by_its_key_with_its_postcode_and_its_applicants_history(h):
    dice = np.random.default_rng(2)
    states = pd.DataFrame({"state": ["NY", "TX"], "rate": [0.25, 0.5]})
    zips = pd.DataFrame({"zipcode": range(76100, 76110), "population": dice.integers(1, 90, 10),
                         "state": dice.choice(states.state, 10)})
    credit = pd.DataFrame({"ssn": np.repeat([f"s{n}" for n in range(12)], 6), "ts": times(dice, 72, 300),
                           "card_due": dice.integers(0, 900, 72)})
    loans = pd.DataFrame({"loan_id": range(80), "zipcode": dice.integers(76100, 76111, 80), "ts": times(dice, 80, 200),
                          "applicant": dice.choice(credit.ssn, 80), "amount": dice.integers(1, 50, 80)})
    state, zipcode = h.entity("state", states, key="state"), h.entity("zipcode", zips, key="zipcode")
    history, loan = h.entity("credit", credit, key="ssn", time="ts"), h.entity("loan", loans, key="loan_id", time="ts")
    due = history.card_due.via(loan.applicant)
    view = loan.view(population=zipcode.population.default(-1), rate=state.rate.via(zipcode.state),
                     due=due.expires("90d"), debt=due.fill(0) + loan.amount + hearth.request("extra", 0))

    def expected(asked):
        asked = asked.merge(zips.merge(states), how="left").sort_values("ts")
        found = pd.merge_asof(asked, credit.assign(since=credit.ts).sort_values("ts"), on="ts", left_by="applicant",
                              right_by="ssn").sort_values("loan_id")
        return np.column_stack([found.population.fillna(-1), found.rate.fillna(0),
                                found.card_due.where(found.ts - found.since <= 90 * DAY, 0),
                                found.card_due.fillna(0) + found.amount + found.extra])

    asked = loans.assign(extra=dice.integers(0, 9, 80))
    rows = view.at(asked)
    np.testing.assert_allclose(rows, expected(asked))
    fitted = LinearRegression().fit(rows, rows @ [1, 8, 0.5, 2])
    model = h.push(fitted, rows, name="default").activate()
    now = fitted.predict(pd.DataFrame(expected(asked.assign(ts=NOW)), columns=rows.columns))
    np.testing.assert_allclose(model.score(asked[["loan_id", "extra"]]).score, now, rtol=1e-4)

    # A change two tables away reaches the subscriber, also after the loan has moved to another postcode.
    here, there = (zips[zips.state == it].zipcode.iloc[0] for it in states.state)
    for postcode, name in ((here, "NY"), (there, "TX")):
        loan.load({"loan_id": [0], "zipcode": [postcode]}, time=pd.Timestamp.now("UTC"))
        before = model.score(0).score[0]
        state.load(states[states.state == name].assign(rate=lambda it: it.rate + 1), time=pd.Timestamp.now("UTC"))
        assert any(it.score == pytest.approx(before + 8, abs=0.01) for it in model.watch(0, timeout=30))
    with pytest.raises(hearth.HearthError, match=r"no column that holds the ssn of credit: name one with \.via"):
        loan.view("wrong", due=history.card_due)
