"""Parameters and uploaded columns keep their values."""

from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal

import pyarrow
import pytest
from api_client import Api, load_district
from flight_sql import connect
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
        cursor.execute("SELECT * FROM portrait(?)", pyarrow.record_batch({"key": keys}))
        assert cursor.fetch_arrow_table()["resident_key"].to_pylist() == ["r00", "r02", "r01"]
        cursor.adbc_ingest("rates", pyarrow.table({"rate": [Decimal("1.14")]}), temporary=True)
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
