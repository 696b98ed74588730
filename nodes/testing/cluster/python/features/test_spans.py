"""Lifetime and decayed sums, windows of seconds and the local day, against pandas, with sign-in."""

import numpy as np
import pandas as pd
import pytest
from api_client import Api
from launcher import until
from secure_cluster import secure_cluster

import hearth

pytestmark = pytest.mark.filterwarnings("ignore::hearth.HearthWarning")
DAY = pd.Timedelta("1D")


def expected(claims, card, time):
    own = claims[(claims.card_id == card) & (claims.ts <= time)]
    weights = 0.5 ** ((time - own.ts) / DAY)
    midnight = time.tz_convert("Asia/Shanghai").normalize()
    return {
        "total": own.yuan.sum(), "usual": own.yuan.mean(), "dearest": own.yuan.max(),
        "decayed": (weights * own.yuan).sum(), "decayed_n": weights.sum(),
        "decayed_mean": (weights * own.yuan).sum() / weights.sum(),
        "today": own.yuan[own.ts >= midnight].sum(),
        "burst": (own.ts >= (time - pd.Timedelta("150s")).floor("s")).sum(),
    }


def test_training_sets_and_the_backfilled_store_equal_pandas(tmp_path):
    with secure_cluster(tmp_path, nodes=1) as secure, \
            hearth.connect(secure.cluster.grpc, token=Api(secure).token, ca=secure.authority) as h:
        now, draw = pd.Timestamp.now("UTC").floor("s"), np.random.default_rng(0)
        ages_s = np.concatenate([[20 * 86_400] * 2, draw.integers(1, 10 * 86_400, 200), draw.integers(1, 600, 98)])
        claims = pd.DataFrame({"card_id": np.arange(300) % 2, "yuan": draw.integers(1, 99, 300),
                               "ts": now - pd.to_timedelta(ages_s, "s")})
        cards = h.entity("card", {"card_id": [0, 1]}, key="card_id")
        yuan = cards.events(claims).yuan
        view = cards.view(
            total=yuan.sum(), usual=yuan.mean(), dearest=yuan.max(), decayed=yuan.decayed_sum("24h"),
            decayed_n=yuan.decayed_count("1d"), decayed_mean=yuan.decayed_mean("1d"), today=yuan.sum("today"),
            burst=yuan.count("150s"))

        rows = claims[["card_id", "ts"]]
        want = pd.DataFrame([expected(claims, *row) for row in rows.itertuples(index=False)])
        np.testing.assert_allclose(view.at(rows)[want.columns], want, rtol=1e-6)

        def serves_the_present():
            before = expected(claims, 1, pd.Timestamp.now("UTC"))
            served = view.online([1]).iloc[0]
            after = expected(claims, 1, pd.Timestamp.now("UTC"))
            bounds = {name: sorted([before[name], after[name]]) for name in before}
            return all(low * (1 - 1e-5) <= served[name] <= high * (1 + 1e-5) for name, (low, high) in bounds.items())

        until(serves_the_present, "the online store serves what pandas computes")

        with pytest.raises(hearth.HearthError, match="half-life"):
            cards.view(wrong=yuan.decayed_sum("2d"))


def test_today_begins_at_midnight_in_each_zone_that_the_cluster_is_given(tmp_path):
    with secure_cluster(tmp_path, nodes=1, flags=("--bare",)) as secure, \
            hearth.connect(secure.cluster.grpc, token=Api(secure).token, ca=secure.authority) as h:
        claims = pd.DataFrame({"card_id": 0, "yuan": 1,
                               "ts": pd.date_range(end=pd.Timestamp.now("UTC").floor("s"), periods=400, freq="7min")})
        cards = h.entity("card", {"card_id": [0]}, key="card_id")
        yuan = cards.events(claims).yuan
        view = cards.view(today=yuan.sum("today"))

        def check_in(zone):
            secure.done("settings", "time-zone", zone)
            days = claims.ts.dt.tz_convert(zone).dt.date
            want = list(claims.groupby(days).yuan.cumsum())
            until(lambda: list(view.at(claims[["card_id", "ts"]]).today) == want, f"training sets follow {zone}")
            until(lambda: view.online([0]).today.iloc[0] == (days == pd.Timestamp.now(zone).date()).sum(),
                  f"the online store follows {zone}")

        for zone in ("Asia/Kolkata", "Asia/Kathmandu", "America/St_Johns"):
            check_in(zone)

        with pytest.raises(hearth.HearthError, match="today are for count"):
            cards.view(wrong=yuan.std("today"))
