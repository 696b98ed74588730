"""Parameters and uploaded columns keep their values."""

from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal

import pandas as pd
import pyarrow as pa
import pytest
from adbc_driver_flightsql.dbapi import Error
from api_client import Api, load_district
from flight_sql import connect, rows
from secure_cluster import secure_cluster

BEIJING = timezone(timedelta(hours=8))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("bound"), flags=("--bare",)) as secure:
        load_district(Api(secure), 6, 0)
        secure.wait_recorded()
        yield secure


@pytest.fixture(scope="module")
def analyst(site):
    return site.person("ann", "analyst")


def test_every_bound_key_gets_its_portrait_and_uploaded_decimals_stay_exact(site):
    keys = ["r00", "nobody", "r02", "r01"]
    with connect(site) as connection, connection.cursor() as cursor:
        cursor.execute("SELECT * FROM portrait(?)", pa.record_batch({"key": keys}))
        assert cursor.fetch_arrow_table()["resident_key"].to_pylist() == ["r00", "r02", "r01"]
        cursor.adbc_ingest("rates", pa.table({"rate": [Decimal("1.14")]}), temporary=True)
        cursor.execute("SELECT floor(2500 * rate) FROM rates")
        assert cursor.fetchone() == (2850,)


@pytest.mark.parametrize(("sql", "values", "expected"), [
    ("SELECT floor(2500::BIGINT * ?)", [Decimal("1.14")], 2850),
    ("SELECT round(?, 2)", [Decimal("-1.005")], Decimal("-1.01")),
    ("SELECT max(DATE '2026-03-31' - ?) FROM resident", [30], date(2026, 3, 1)),
    ("SELECT ? * ?", [100_000, 100_000], 10**10),
    ("SELECT count(*) FROM resident WHERE resident_key = ANY(?)", [["r00", "r02", "o'clock"]], 2),
    ("SELECT count(*) FROM resident WHERE resident_key IN ? AND resident_key <> ?", [["r00", "r02"], "r00"], 1),
    ("SELECT sum(it) FROM unnest(?) t(it)", [[Decimal("0.1"), None, Decimal("0.2")]], Decimal("0.3")),
    ("SELECT hour(?)", [datetime(2026, 12, 1, tzinfo=BEIJING)], 16),
    ("SELECT max(period) FROM metrics('residents', until := ?)", [datetime(2026, 12, 1, tzinfo=BEIJING)], "2026-12"),
    ("SELECT max(period) FROM metrics('residents', until := ?)", [datetime(2026, 11, 30, 16, tzinfo=UTC)], "2026-12"),
])
def test_a_parameter_keeps_its_value(site, analyst, sql, values, expected):
    for login in (None, analyst):
        with connect(site, login) as connection, connection.cursor() as cursor:
            cursor.execute(sql, values)
            assert cursor.fetchall() == [(expected,)]


NOON = datetime(2026, 3, 1, 12, 0, 0)
WHOLE = [(kind(), [-2 ** (bits - 1), 2 ** (bits - 1) - 1]) for bits, kind in
         [(8, pa.int8), (16, pa.int16), (32, pa.int32), (64, pa.int64)]]
UNSIGNED = [(kind(), [2 ** (bits - 1), 2 ** bits - 1]) for bits, kind in
            [(8, pa.uint8), (16, pa.uint16), (32, pa.uint32), (64, pa.uint64)]]
KEPT = [pa.array([*values, None], kind) for kind, values in [
    *WHOLE, *UNSIGNED, (pa.null(), []), (pa.bool_(), [True, False]),
    (pa.float16(), [0.5]), (pa.float32(), [0.1]), (pa.float64(), [5e-324, 0.1, float("inf")]),
    (pa.decimal32(9, 2), [Decimal("-1234567.89")]), (pa.decimal64(18, 0), [Decimal(10**18 - 1)]),
    (pa.decimal128(38, 0), [Decimal(10**38 - 1)]), (pa.decimal128(38, 30), [Decimal("1e-30")]),
    (pa.decimal128(3, -2), [Decimal(12300)]), (pa.decimal256(60, 2), [Decimal("123456789012345678901.23")]),
    *((kind, ["", "王 o'clock"]) for kind in (pa.string(), pa.large_string(), pa.string_view())),
    *((kind, [b"\x00\xff"]) for kind in (pa.binary(), pa.large_binary(), pa.binary_view(), pa.binary(2))),
    (pa.date32(), [date(1, 1, 1)]), (pa.date64(), [date(1969, 12, 31)]),
    *((pa.timestamp(unit, zone), [NOON]) for unit in ("s", "ms", "us", "ns") for zone in (None, "Asia/Shanghai")),
    (pa.time32("s"), [time(1, 2, 3)]), (pa.time32("ms"), [time(1, 2, 3, 4000)]),
    *((pa.time64(unit), [time(1, 2, 3, 4)]) for unit in ("us", "ns")),
    *((pa.duration(unit), [timedelta(-400, 3)]) for unit in ("s", "ms", "us", "ns")),
]]
ENCODED = [pa.array([2**64 - 1, None], pa.uint64()).dictionary_encode(),
           pa.RunEndEncodedArray.from_arrays([2], ["a"])]
REFUSED = [pa.array(pd.period_range("2026-03", periods=1, freq="M")), pa.array([1], pa.duration("ns")),
           pa.array([1], pa.time64("ns")), pa.array([2**62], pa.timestamp("s")), pa.array([2**62], pa.duration("s")),
           pa.array([Decimal(10**38)], pa.decimal256(60, 0)), pa.array([Decimal("1e-40")], pa.decimal256(60, 40)),
           pa.array([{"a": 1}]), pa.array([[("a", 1)]], pa.map_(pa.string(), pa.int8()))]


def plain(column):
    """SQL's timestamps are in UTC and have no label."""
    is_time = pa.types.is_timestamp(column.type)
    return (column.cast(pa.timestamp(column.type.unit)) if is_time else column).to_pylist()


def uploaded(connection, column, sql="FROM sent"):
    with connection.cursor() as cursor:
        cursor.adbc_ingest("sent", pa.table({"it": column}), mode="replace", temporary=True)
    return rows(connection, sql).column(0)


def test_every_arrow_type_comes_back_as_it_was_sent_or_is_refused(site):
    with connect(site) as connection:
        for column in KEPT + ENCODED:
            assert plain(uploaded(connection, column)) == plain(column), column.type
            for at, value in enumerate(plain(column)):
                bound = rows(connection, "SELECT ?", pa.record_batch({"it": column.slice(at, 1)}))
                assert plain(bound.column(0)) == [value], column.type
        for column in REFUSED:
            with pytest.raises(Error, match="column it of a temporary table"):
                uploaded(connection, column)
            with pytest.raises(Error, match="parameter 1 cannot be read"):
                rows(connection, "SELECT ?", pa.record_batch({"it": column}))
        fine = pa.array([10**18 + 1], pa.timestamp("ns"))
        assert uploaded(connection, fine, "SELECT epoch_ns(it) FROM sent").to_pylist() == [10**18 + 1]
        with pytest.raises(Error, match="below a microsecond"):
            rows(connection, "SELECT ?", pa.record_batch({"it": fine}))
        months = pa.array([(14, 3, 5000)], pa.month_day_nano_interval())
        assert uploaded(connection, months, "SELECT it::VARCHAR FROM sent").to_pylist() == [
            "1 year 2 months 3 days 00:00:00.000005"]


def test_a_list_holds_the_same_values_as_a_parameter_by_itself(site):
    with connect(site) as connection:
        for column in (it for it in KEPT if len(it) > 1 and "binary" not in str(it.type)):
            listed = pa.record_batch({"it": pa.ListArray.from_arrays([0, len(column)], column)})
            assert plain(rows(connection, "SELECT unnest(?)", listed).column(0)) == plain(column), column.type


def test_milliseconds_in_the_declared_type_are_the_time_that_jdbc_means(site):
    with connect(site) as connection, connection.cursor() as cursor:
        sql = "SELECT TIMESTAMP '2026-03-01 11:00:00' >= ?"
        declared = cursor.adbc_prepare(sql)
        milliseconds = pa.array([int(NOON.replace(tzinfo=UTC).timestamp() * 1000)]).cast(declared.types[0])
        cursor.execute(sql, pa.record_batch([milliseconds], schema=declared))
        assert cursor.fetchall() == [(False,)]


def test_a_load_takes_a_time_only_with_its_zone(site):
    def load(table, data):
        with connect(site) as connection, connection.cursor() as cursor:
            cursor.adbc_ingest(table, pa.table(data), mode="append")

    for naive in (NOON, NOON.date(), "2026-03-01 12:00:00"):
        with pytest.raises(Error, match=r"meal\.ts: a time without a zone"):
            load("meal", {"meal_id": ["m"], "ts": [naive]})
        with pytest.raises(Error, match=r"sensor_event\.ts: a time without a zone"):
            load("sensor_event", {"device_id": ["d00"], "ts": [naive], "temperature": [20]})
    with pytest.raises(Error, match=r"pandas\.period"):
        load("meal", {"meal_id": REFUSED[0]})
    load("meal", {"meal_id": ["m"], "ts": [NOON.replace(tzinfo=BEIJING)]})
    with connect(site) as connection:
        load("meal", rows(connection, "SELECT 'copy' AS meal_id, ts FROM meal WHERE meal_id = 'm'"))
        with pytest.raises(Error, match="without a zone"):
            load("meal", rows(connection, "SELECT meal_id, local_time(ts) AS ts FROM meal"))
        stored = rows(connection, "SELECT hour(ts) FROM meal WHERE meal_id IN ('m', 'copy')")
        assert stored.column(0).to_pylist() == [4, 4]


def test_a_hidden_column_is_selected_as_null_and_nothing_is_computed_from_it(site, analyst):
    with connect(site, analyst) as connection:
        for sql in ["SELECT count(*) FROM household WHERE assist_class = 'dibao'",
                    "SELECT count(assist_class) FROM household",
                    "SELECT coalesce(assist_class, 'none') FROM household",
                    "SELECT assist_class, count(*) FROM household GROUP BY 1",
                    "SELECT DISTINCT assist_class FROM household",
                    "SELECT household_id FROM household ORDER BY assist_class LIMIT 1",
                    "SELECT rank() OVER (ORDER BY assist_class) FROM household",
                    "SELECT count(*) FROM household a JOIN household b USING (assist_class)",
                    "SELECT count(*) FROM household JOIN (VALUES ('dibao')) v(c) ON c = assist_class",
                    "SELECT 1 FROM resident WHERE household_id IN (SELECT household_id FROM household "
                    "WHERE assist_class IS NULL)",
                    "WITH h AS (SELECT assist_class AS c FROM household) SELECT count(*) FROM h WHERE c <> 'none'",
                    "SELECT assist_class FROM household EXCEPT SELECT 'none'",
                    "PIVOT household ON assist_class USING count(*) GROUP BY size"]:
            with pytest.raises(Error, match=r"household\.assist_class, above your class"):
                rows(connection, sql)
        selected = rows(connection, "SELECT * FROM household WHERE household_id <> '' ORDER BY household_id")
        assert selected["assist_class"].null_count == len(selected) > 0
        assert rows(connection, "SELECT count(*) AS n FROM (FROM household)")["n"].to_pylist() == [len(selected)]
