"""The client on frames as people bring them. Expected values are computed with pandas."""

import datetime
import decimal
from concurrent.futures import ThreadPoolExecutor

import adbc_driver_flightsql.dbapi as flightsql
import numpy as np
import onnx
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from conftest import HEARTH
from onnx import helper, numpy_helper
from sklearn.compose import make_column_transformer
from sklearn.linear_model import LinearRegression, LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder
from tokenizers import Tokenizer, models, pre_tokenizers

import hearth
from hearth import progress
from hearth.sql import Sql, TooLargeError

pytestmark = pytest.mark.filterwarnings("error::hearth.HearthWarning")

NOW = pd.Timestamp.now("UTC").floor("h")
HOUR, DAY = pd.Timedelta("1h"), pd.Timedelta("1D")
KINDS = {"pandas": lambda it: it, "polars": pl.from_pandas,
         "arrow": lambda it: pa.Table.from_pandas(it, preserve_index=False)}


@pytest.fixture(scope="module")
def h():
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HEARTH_BIN", str(HEARTH))
        with hearth.local(bare=True) as node:
            yield node


def now(entity, keys):
    return pd.DataFrame({entity: keys, "ts": pd.Timestamp.now("UTC")})


@pytest.mark.parametrize("kind", KINDS)
def test_a_training_set_equals_pandas(h, kind):
    rng, convert = np.random.default_rng(1), KINDS[kind]
    shops = pd.DataFrame({
        "Shop ID": np.arange(6, dtype="int32"), "面积": [10.5, np.nan, 30, 40, 50, 60],
        "type": pd.Categorical(["a", "b", None, "a", "b", "a"]), "staff": pd.array([1, None, 3, 4, 5, 6], "Int64"),
        "open": [True, False] * 3, "nothing": np.nan, "none": None, "founded": datetime.date(2000, 1, 1)})
    # Shop 6 has events and no row. Times are in nanoseconds of another zone, and keys are floats.
    sales = pd.DataFrame({
        "Shop ID": rng.integers(0, 7, 400).astype(float), "nothing": np.nan,
        "ts": (NOW - pd.to_timedelta(rng.integers(1, 48 * 3600 * 10**9, 400))).tz_convert("America/New_York"),
        "amount": np.where(rng.random(400) < 0.2, np.nan, rng.integers(1, 9000, 400) / 100),
        "paid": pd.Categorical(rng.choice(["cash", "card", None], 400))})
    sales = pd.concat([sales, sales.head(20)], ignore_index=True)
    labels = pd.DataFrame({"Shop ID": rng.integers(0, 7, 40), "ts": NOW - HOUR * pd.Series(rng.integers(0, 12, 40))})
    labels = labels.set_index(np.arange(40)[::-1] * 3)
    entity = h.entity(f"shop_{kind}", convert(shops), key="Shop ID")
    events = entity.events(convert(sales))
    spent = events.amount.sum("12h")
    view = entity.view(
        spent=spent, mean=events.amount.mean(2 * HOUR).default(np.nan), area=entity["面积"].default(-1),
        large=events.amount.where(at_least=50).count("1d"), cash=events.paid.where(equals="cash").count("1d"),
        ways=events.paid.distinct("1d"), per_head=spent / entity.staff.default(2) - 1, is_a=entity.type.equals("a"),
        open=entity.open, key=entity.nothing.is_missing(), idle=events.nothing.count("1d"), type=entity.type)

    # Local times without a zone are the same instants.
    local = labels.assign(ts=labels.ts.dt.tz_convert("Asia/Shanghai").dt.tz_localize(None))
    X = view.at(convert(local))

    def expected(key, time):
        def within(length):
            return sales[(sales["Shop ID"] == key) & sales.ts.between(time - length, time)]

        shop, total = shops.set_index("Shop ID").reindex([key]).iloc[0], within(12 * HOUR).amount.sum()
        return [total, within(2 * HOUR).amount.mean(), -1 if pd.isna(shop["面积"]) else shop["面积"],
                (within(DAY).amount >= 50).sum(), (within(DAY).paid == "cash").sum(), within(DAY).paid.nunique(),
                total / (2 if pd.isna(shop.staff) else shop.staff) - 1, shop.type == "a", key in (0, 2, 4), 1, 0]

    assert type(X) is type(convert(labels))
    if kind == "pandas":
        assert X.index.equals(labels.index)
    X = X if kind == "pandas" else X.to_pandas()
    assert list(X) == view.features
    wanted = [expected(*row) for row in labels.itertuples(index=False)]
    np.testing.assert_allclose(X.drop(columns="type").to_numpy(float), np.array(wanted, float), rtol=1e-6)
    assert X.type.tolist() == [["a", "b", "", "a", "b", "a", ""][key] for key in labels["Shop ID"]]
    assert repr(events.load(convert(sales))) == f"0 added, {sales[['amount', 'paid']].count().sum()} known, 0 rejected"
    assert h.push(LinearRegression().fit(X[["spent", "area"]], X.cash), convert(X[["spent", "area"]]), view=view,
                  name=f"shop_{kind}").state == "validated"


def test_a_shuffled_history_and_its_late_rows_are_kept(h):
    months = pd.DataFrame({"day": [(NOW - 30 * DAY * n).date() for n in range(1, 13)]})
    balances = pd.DataFrame({"id": [f"a-{n}" for n in range(10)]}).merge(months, how="cross")
    balances = balances.assign(due=np.where(np.arange(120) % 7, np.arange(120) / 3, np.nan))
    balances = balances.sample(frac=1, random_state=1)
    debtors = h.entity("debtor", balances, key="id", time="day")
    view = debtors.view(due=debtors.due.default(-1), fresh=debtors.due.expires("10d").default(-2))
    asked = balances.assign(day=pd.to_datetime(balances.day) + 11 * DAY)
    X = view.at(asked)
    np.testing.assert_allclose(X.due, balances.due.fillna(-1), rtol=1e-6)
    assert set(X.fresh) == {-2}
    assert view.coverage(asked).set_index("feature").loc["fresh"].to_dict() == {
        "measured": 0, "defaulted": 18, "expired": 102, "unknown": 0, "constant": True}
    assert view.at(asked, as_known=True).due.isna().all()
    assert debtors.load(balances, time="day").added == 0
    late = pd.DataFrame({"id": "a-1", "day": [months.day[3], months.day[3] + DAY], "due": [1e6, 5]})
    assert debtors.load(late, time="day").earlier == 2
    assert list(view.at(late.assign(day=pd.to_datetime(late.day) + DAY / 2)).due) == [1e6, 5]


def test_a_changed_row_without_a_time_leaves_past_training_rows_as_they_were(h):
    kilns = h.entity("kiln", {"id": [1, 2], "size": [10.0, 20.0]}, key="id")
    view = kilns.view(size=kilns["size"])
    kilns.load({"id": [1, 2, 3], "size": [11.0, 20.0, 30.0]})
    assert list(view.at(pd.DataFrame({"id": [1, 2, 3], "ts": NOW - DAY}))["size"]) == [10, 20, 30]
    assert list(view.at(pd.DataFrame({"id": [1, 2, 3], "ts": pd.Timestamp.now("UTC")}))["size"]) == [11, 20, 30]


def test_local_times_follow_summer_time(h):
    times = ["2025-03-30 02:30", "2025-10-26 02:30", "2025-07-01 12:00"]
    with hearth.connect(h.grpc, zone="Europe/Berlin", frames="polars") as berlin:
        clocks = berlin.entity("clock", {"id": [1]}, key="id")
        clocks.events(pl.LazyFrame({"id": 1, "at": times}), time="at")
        stored = berlin.sql("SELECT ts FROM sensor_event WHERE kind = ? ORDER BY ts", "clock__event")
        assert [f"{it:%m-%d %H:%M %Z}" for it in stored["ts"]] == [
            "03-30 01:30 UTC", "07-01 10:00 UTC", "10-26 00:30 UTC"]
        # Times that were read from the cluster mean the same when they go back.
        seen = clocks.view(n=clocks.events().event.count()).at(stored.with_columns(id=1))
        assert seen["n"].to_list() == [1, 2, 3]


def test_tables_with_the_same_keys_and_columns_stay_apart(h):
    only_index = pd.DataFrame(index=pd.Index([94], name="id"))
    user, product = (h.entity(name, only_index, key="id") for name in ("buyer", "item"))
    rows = {"id": [94], "ts": [NOW]}
    bought = user.events({**rows, "amount": [decimal.Decimal("0.30")]})
    returned, sold = user.events({**rows, "amount": [2]}, name="returns"), product.events({**rows, "amount": [7]})
    X = user.view(bought=bought.amount.sum("1d"), returned=returned.amount.sum("1d")).at(rows)
    assert X.iloc[0].tolist() == pytest.approx([0.3, 2])
    assert product.view(sold=sold.amount.sum("1d")).at(rows).sold.tolist() == [7]


def test_values_keep_their_types_and_an_empty_column_gets_one_later(h):
    keys = [13812345678, -4, 0]
    parts = h.entity("part", {"id": keys, "note": [None] * 3, "wear": [1, 2, 3], "serial": [2**60 + 1, 1, 2]}, key="id")
    parts.load({"id": keys[:2], "note": ["坏了", None], "wear": [0.5, None], "seen": [NOW, None]})
    stored = h.sql("SELECT id, note, wear, serial, seen FROM part").set_index("id").loc[keys]
    assert stored.iloc[0].tolist() == ["坏了", 0.5, str(2**60 + 1), NOW]
    assert stored.wear.isna().tolist() == [False, True, False]
    assert parts.view(wear=parts.wear).at(now("id", keys)).wear.tolist() == [0.5, 0, 3]


def test_empty_frames_give_empty_results(h):
    rows = pd.DataFrame({"id": ["x"], "ts": NOW, "level": 1.0})
    tanks = h.entity("tank", rows[["id"]], key="id")
    assert tanks.load(rows[["id"]].head(0)).added == 0
    view = tanks.view(level=tanks.events(rows.head(0)).level.last())
    assert view.at(rows.head(0)).shape == (0, 1)


def test_more_training_sets_than_a_node_has_temporary_tables(h):
    pipes = h.entity("pipe", {"id": [1], "length": [3]}, key="id")
    view = pipes.view(length=pipes.length)
    assert [view.at({"id": [1]}, time=NOW).length[0] for _ in range(66)] == [3] * 66


@pytest.mark.parametrize(("call", "cause"), [
    (lambda it: it.load({"id": [1, None], "size": [1, 2]}), "id is empty in 1 rows, first at position 1"),
    (lambda it: it.load({"id": [1.5]}), "a key is an integer or a text"),
    (lambda it: it.load({"id": [" 1"]}), "remove the spaces"),
    (lambda it: it.load({"id": [1, 1], "size": [1, 2]}), "positions 0 and 1: name the column of their times"),
    (lambda it: it.load({"id": [1], "size": [np.inf]}), "infinite"),
    (lambda it: it.load({"id": [1], "size": ["big"]}), "1 rejected .position 0: .*write a number"),
    (lambda it: it.load(pd.DataFrame({"id": [1, 2], "mixed": [1, "a"]})), "mixed needs values of one type"),
    (lambda it: it.load({"id": [1], "a b": [1], "A-B": [2]}), "would get the same name"),
    (lambda it: it.load({"id": [1], "tags": [["a"]]}), "a table takes numbers"),
    (lambda it: it.load({"other": [1]}), "no column id"),
    (lambda it: it.load([1, 2]), "not a frame"),
    (lambda it: it.events({"id": [1], "ts": [17], "x": [1]}, time="ts"), "does not hold times"),
    (lambda it: it.events({"id": [1], "a": [NOW], "b": [NOW]}), "name the column of times"),
    (lambda it: it.events({"id": [1], "ts": [NOW], "x": [2e9]}), "within ±1e9"),
    (lambda it: it.events({"id": [1], "ts": [NOW - 20_000 * DAY], "x": [1]}), "1 rejected"),
    (lambda it: it.events({"id": [1], "ts": [NOW], **{f"x{n}": [1] for n in range(4_200)}}), "1 to 4096 kinds"),
    (lambda it: it.events({"id": [1], "ts": [NOW], "colour": ["red"]}).colour.mean("1h"), "holds categories"),
    (lambda it: it.events().heat, "no events have the column heat"),
    (lambda it: it.weight, "has no column weight"),
    (lambda it: it.view(size=3), "not a feature"),
    (lambda it: it.view(total=it.size + hearth.request("more")).at({"id": [1], "ts": [NOW], "more": ["x"]}),
     "more is a request value, and needs numbers"),
])
def test_a_wrong_frame_is_refused_with_its_cause(h, call, cause):
    with pytest.raises(hearth.HearthError, match=cause):
        call(h.entity("box", {"id": [1], "size": [1]}, key="id"))


def test_a_model_of_categories_and_a_request_value_is_served_by_key(h):
    rng = np.random.default_rng(2)
    loans = pd.DataFrame({"id": range(60), "use": pd.Categorical(rng.choice(["car", "home"], 60)),
                          "debt": rng.random(60)})
    entity = h.entity("loan", loans, key="id")
    view = entity.view(use=entity.use, debt=entity.debt, amount=hearth.request("amount", 0))
    asked = now("id", range(60)).assign(amount=rng.random(60))
    X = view.at(asked)
    np.testing.assert_allclose(X.amount, asked.amount, rtol=1e-6)
    encoder = make_column_transformer((OneHotEncoder(handle_unknown="ignore"), ["use"]), remainder="passthrough")
    fitted = make_pipeline(encoder, LogisticRegression()).fit(X, X.debt + X.amount + (X.use == "car") > 1.5)
    model = h.push(fitted, X, name="loan", activate=True)
    np.testing.assert_allclose(model.score(asked).score, fitted.predict_proba(X)[:, 1], atol=1e-5)
    np.testing.assert_allclose(model.score(X).score, fitted.predict_proba(X)[:, 1], atol=1e-5)
    assert h.push(fitted, X, name="loan").version == "1"


def test_a_model_keeps_the_version_and_the_features_that_it_was_trained_on(h):
    pumps = h.entity("pump", {"id": range(30), "a": np.arange(30.0), "b": np.arange(30.0) % 7 + 100}, key="id")
    rows = pl.from_pandas(now("id", range(30)))
    first = pumps.view(x=pumps.a, y=pumps.b, z=hearth.feature(expression="2 * max(x, y)"))
    X = first.at(rows)
    second = pumps.view(x=pumps.b, y=pumps.a, z=pumps.a)
    assert (str(first), str(second)) == ("pump@1", "pump@2")
    for name, part in {"pump_all": X, "pump_some": X["z", "x"]}.items():
        fitted = LinearRegression().fit(part, part["z"] + 3 * part["x"])
        model = h.push(fitted, part, name=name).activate()
        np.testing.assert_allclose(model.score(rows)["score"], fitted.predict(part), rtol=1e-4)
        assert h.push(fitted, part, name=name).version == "1"
    # The cluster still checks columns that were changed after they were read.
    with pytest.raises(hearth.HearthError, match="the model was made with"):
        h.push(fitted.fit(part / 1000, X["x"]), part / 1000, name="pump_scaled")
    second.at(rows)
    with pytest.raises(hearth.HearthError, match="pump@1 or pump@2"):
        h.push(fitted, part, name="pump_some")


@pytest.mark.parametrize("length", ["tokens", 6])
def test_a_transformer_is_pushed_with_its_tokenizer(h, length):
    words, weights = ["[PAD]", "[UNK]", "slow", "good", "cold"], np.float32([[0, 0], [0, 0], [0, 1], [2, 0], [0, 0.5]])
    tokenizer = Tokenizer(models.WordLevel({word: at for at, word in enumerate(words)}, unk_token="[UNK]"))
    tokenizer.pre_tokenizer = pre_tokenizers.Whitespace()
    graph = helper.make_graph(
        [helper.make_node("Gather", ["weights", "input_ids"], ["each"]),
         helper.make_node("ReduceSum", ["each", "axis"], ["logits"], keepdims=0)], "words",
        [helper.make_tensor_value_info("input_ids", onnx.TensorProto.INT64, ["rows", length])],
        [helper.make_tensor_value_info("logits", onnx.TensorProto.FLOAT, ["rows", 2])],
        [numpy_helper.from_array(weights, "weights"), numpy_helper.from_array(np.int64([1]), "axis")])
    file = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    texts = ["slow and cold", "good", "good " * 5 + "slow " * 12]
    margins = np.array([1.5, -2, 2 if length == "tokens" else -9])
    reviews = h.entity("review", {"id": [1, 2, 3], "comment": texts}, key="id")
    X = reviews.view(comment=reviews.comment).at(now("id", [1, 2, 3]))
    by_key = h.push(file, X, name=f"mood_{length}", tokenizer=tokenizer, activate=True)
    by_text = h.push(file, texts, name=f"text_{length}", tokenizer=tokenizer, activate=True)
    for model, asked in ((by_key, [1, 2, 3]), (by_text, {"text": texts})):
        assert model.pushed.compared.startswith("the cluster") and model.pushed.difference < 1e-6
        np.testing.assert_allclose(model.score(asked).score, 1 / (1 + np.exp(-margins)), atol=1e-6)


def test_a_long_call_shows_its_progress(h, monkeypatch, capsys):
    monkeypatch.setattr(progress, "QUIET_S", 0)
    monkeypatch.setattr(progress, "EVERY_S", 0)
    h.entity("bolt", {"id": range(4_000)}, key="id")
    assert capsys.readouterr().err == "\rloading bolt: 0 %\rloading bolt: 50 %\rloading bolt: 100 %\n"


def test_sql_goes_to_the_address_that_is_given(h):
    with hearth.connect(h.grpc, flight=h.flight.replace("127.0.0.1", "localhost")) as forwarded:
        assert forwarded.sql("SELECT 7 AS n").n[0] == 7
    with hearth.connect(h.grpc, flight=h.grpc) as wrong, pytest.raises(hearth.HearthError):
        wrong.sql("SELECT 7")


def test_a_node_with_a_folder_is_started_once_and_keeps_its_data(h, tmp_path):
    with hearth.local(tmp_path / "node", bare=True) as first:
        first.entity("valve", {"id": [1]}, key="id")
        assert hearth.local(tmp_path / "node").grpc == first.grpc
    with hearth.local(tmp_path / "node", bare=True) as again:
        assert again.sql("SELECT id FROM valve").id.tolist() == [1]


def test_frames_leave_no_temporary_table_and_a_part_that_is_too_large_is_halved(h, monkeypatch):
    for number in range(70):
        assert h.sql("FROM given", given={"n": [number]}).n.tolist() == [number]
    things = h.entity("halved", {"id": range(3), "size": [5, 6, 7]}, key="id")
    view, query, sizes = things.view(size=things.size), Sql.query, []

    def limited(sql, statement, parameters, tables):
        sizes.extend(map(len, tables.values()))
        if sizes[-1] > 1_500:
            raise TooLargeError("a query may take 30 s", False)
        return query(sql, statement, parameters, tables)

    monkeypatch.setattr(Sql, "query", limited)
    assert view.at(now("id", [2, 0, 1] * 1_000))["size"].tolist() == [7, 5, 6] * 1_000
    assert sizes == [3_000, 1_500, 1_500]


def test_the_client_and_adbc_give_the_same_events_the_same_ids(h):
    sales = pd.DataFrame({"id": [1, 1, 2], "ts": NOW - DAY, "paid": [2.5, 2.5, 7]})
    events = h.entity("till", {"id": [1, 2]}, key="id").events(sales)
    with flightsql.connect(f"grpc://{h.flight}", autocommit=True) as connection, connection.cursor() as cursor:
        cursor.adbc_ingest("sensor_event", pa.table(sales).rename_columns(["device_id", "ts", "till__paid"]), "append")
    assert h.sql("SELECT count(*) AS n FROM sensor_event WHERE kind = 'till__paid'").n[0] == 3
    with pytest.raises(hearth.HearthError, match="3 events lie in the future"):
        events.load(sales.assign(ts=NOW + DAY))


def test_equal_events_all_count_once_however_a_frame_is_cut_into_calls(h, monkeypatch):
    frame = pd.DataFrame({"id": 1, "ts": NOW - DAY, "litres": [3.0] * 5, "grade": ["a", "a", "", None, "b"]})
    with monkeypatch.context() as patch:
        patch.setattr("hearth.client.event_columns.EVENTS_PER_CALL", 2)
        events = h.entity("tap", {"id": [1]}, key="id").events(frame)
    assert repr(events.load(frame)) == "0 added, 9 known, 0 rejected"
    assert repr(events.load(pd.concat([frame, frame[:1]]))) == "2 added, 9 known, 0 rejected"
    assert h.sql("SELECT sum(value) AS litres FROM sensor_event WHERE kind = 'tap__litres'").litres[0] == 18


def test_a_wrong_key_of_a_record_is_named_by_its_position_in_the_frame(h):
    frame = pd.DataFrame({"id": ["1", None, "1", "x"], "ts": NOW - DAY})
    with pytest.raises(hearth.HearthError, match='position 3: id "x"'):
        h.records("flush", frame, keys=[h.entity("drain", {"id": [1]}, key="id")])


def test_sql_gets_frames_and_parameters_as_they_are(h):
    frame = pd.DataFrame({
        "id": [decimal.Decimal(123456789012345600 + at) for at in range(2)], "hash": np.uint64([2**63, 2**64 - 1]),
        "month": pd.PeriodIndex(["2026-03", None], freq="M"), "wait": pd.to_timedelta(["36h", None]),
        "ts": pd.to_datetime(["2026-03-01 12:00:00.000000001", None])})
    back = h.sql("FROM sent", sent=frame)
    assert (list(back.id), list(back.hash)) == (list(frame.id), list(frame.hash))
    assert list(back.iloc[0, 2:]) == ["2026-03", frame.wait[0], frame.ts[0].tz_localize("+08:00")]
    assert back.iloc[1, 2:].isna().all()
    assert h.sql("SELECT count(*) AS n FROM sent", sent=frame[:0]).n[0] == 0
    wide = pd.DataFrame(np.ones((100_000, 50), "float32")).add_prefix("f")
    assert h.sql("SELECT sum(f49) AS n FROM wide", wide=wide).n[0] == 100_000
    noon = datetime.datetime(2026, 3, 1, 12)
    for one, many in [(noon, [noon]), (2**64 - 1, frame.hash), ("a", pd.Series(["a"]).unique()),
                      (frame.id[1], frame.id), (frame.month[0], ["2026-03"])]:
        assert h.sql("SELECT ? = ANY(?) AS found", one, many).found[0], one
    assert h.sql("SELECT ? IS NULL AS empty", pd.NA)["empty"][0]


def test_a_frame_belongs_to_its_call(h):
    def own(number):
        return h.sql("SELECT max(n) AS n FROM cohort", cohort={"n": [number]}).n[0]

    with ThreadPoolExecutor(8) as pool:
        assert list(pool.map(own, range(24))) == list(range(24))


def test_a_local_time_is_not_labelled_as_utc(h):
    found = h.sql("""
        WITH t AS (SELECT ts, local_time(ts) AS wall FROM sent)
        SELECT max(ts) FILTER (hour(wall) = 12) AS a, utc_time(max(wall)) AS b, date_trunc('hour', max(wall)) AS c,
               local_time(max(ts)) FROM t""", sent={"ts": [pd.Timestamp("2026-03-01 04:00Z")]})
    assert [str(it) for it in found.iloc[0]] == ["2026-03-01 04:00:00+00:00"] * 2 + ["2026-03-01 12:00:00"] * 2


def test_readings_that_features_would_round_to_zero_are_refused(h):
    beams = h.entity("beam", {"beam_id": [1]}, key="beam_id")
    with pytest.raises(hearth.HearthError, match="4e-7 is too fine"):
        beams.events({"beam_id": [1], "ts": [NOW], "strain": [4e-7]})
    strain = beams.events({"beam_id": [1] * 2, "ts": [NOW] * 2, "strain": [4e-7, 2.5]}).strain
    assert beams.view(n=strain.count("1d")).at(now("beam_id", [1])).n[0] == 2


def test_a_backtest_counts_the_readings_of_all_time_for_a_feature_without_a_window(h):
    presses = h.entity("press", {"press_id": [1]}, key="press_id")
    times = [NOW - DAY * it for it in [*range(41, 101), 0.5, 0.4, 0.3, 0.2, 0.1]]
    starts = presses.events({"press_id": [1] * len(times), "ts": times, "start": [1] * len(times)}).start
    view, counts = presses.view(n=starts.count()), pd.DataFrame({"n": np.arange(100.0)})
    model = h.push(LinearRegression().fit(counts, counts.n), counts, name="press_wear", view=view)
    cases = model.backtest(days=1, thresholds=[30, 62.5, 66]).table.set_index("threshold").cases
    assert (cases[62.5], cases[66]) == (1, 0)
