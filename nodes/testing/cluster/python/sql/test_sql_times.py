"""An analyst at UTC+8 writes times with their offset, and reads local days."""

from datetime import date, datetime

import adbc_driver_flightsql.dbapi as flightsql
import pyarrow as pa
import pytest
from secure_cluster import PASSWORD, TLS_ROOTS, secure_cluster, token_of

COMMUNITY = "330109002009"
MIDNIGHT = "2025-12-01T00:00:00+08:00"
IN_UTC = datetime.fromisoformat("2025-11-30T16:00:00")


def link(secure, options):
    options = {TLS_ROOTS: secure.authority, "adbc.flight.sql.rpc.call_header.hearth-read": "linearizable", **options}
    return flightsql.connect(f"grpc+tls://{secure.cluster.flight[0]}", db_kwargs=options, autocommit=True)


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("times"), flags=("--bare",)) as secure:
        owner = {"adbc.flight.sql.authorization_header": f"Bearer {token_of(secure.owner)}"}
        with link(secure, owner) as connection, connection.cursor() as cursor:
            for table, columns in {
                "grid": {"grid_id": ["g1"], "community": [COMMUNITY], "as_of": [MIDNIGHT]},
                "building": {"building_id": ["b1"], "grid_id": ["g1"], "as_of": [MIDNIGHT]},
                "dwelling": {"dwelling_id": ["d1"], "building_id": ["b1"], "as_of": [MIDNIGHT]},
                "household": {"household_id": ["h1"], "dwelling_id": ["d1"], "as_of": [MIDNIGHT]},
                "resident": {"resident_key": ["r1"], "household_id": ["h1"], "as_of": [MIDNIGHT]},
                "visit": {"visit_id": ["v1"], "due": [MIDNIGHT]},
                "meal": {"meal_id": ["right", "dropped"], "resident_key": ["r1"] * 2, "canteen_id": [MIDNIGHT] * 2,
                         "ts": [MIDNIGHT, "2025-12-01T00:00:00Z"]},
            }.items():
                cursor.adbc_ingest(table, pa.table(columns), mode="append")
        yield secure


@pytest.fixture(scope="module", params=[f"analyst@{COMMUNITY}", "data_scientist"])
def cursor(secure, request):
    """An analyst's statements read copies, a data scientist's the tables."""
    name = request.param[:3]
    secure.person(name, request.param)
    with link(secure, {"username": name, "password": PASSWORD}) as connection, connection.cursor() as cursor:
        yield cursor


def rows(cursor, sql, *values):
    cursor.execute(sql.replace("@", f"'{MIDNIGHT}'"), values or None)
    return cursor.fetchall()


@pytest.mark.parametrize("test", [
    "ts = @", "ts BETWEEN @ AND @", "ts IN (@, '2020-01-01')", "ts = coalesce(@, ts)", "ts = @ AND canteen_id = @",
    "ts = TIMESTAMP @", "ts = timestamp(3) without time zone @", "ts = TIMESTAMP WITH TIME ZONE @",
    "ts = @::DATETIME", "ts = CAST(@ AS TIMESTAMP_S)", "ts = TRY_CAST(@ AS TIMESTAMP)", "ts = @::TIMESTAMP_NS",
    "ts = '2025-12-01 00:00:00+08'", "ts = ' 2025/11/30 10:30:00.0-0530 '", "'名' <> '' AND\u3000ts = @",
    f"ts = $t${MIDNIGHT}$t$", r"ts = E'2025-12-01 00:00:00\x2b08'", "ts = '2025-12-01 00:00:00' -- x\n'+08:00'",
    "ts = ('2025-12-01 00:00:00' || '+08:00')::TIMESTAMP", "ts IN (SELECT unnest([@]::TIMESTAMP[]))",
    "ts IN (SELECT t::TIMESTAMP FROM (VALUES (@)) v(t))", "local_time(ts) = local_time(@)",
    "ts IN (FROM generate_series(TIMESTAMP @, TIMESTAMP @, INTERVAL 1 DAY))", "date_diff('hour', ts, @) = 0",
    "ts = @ AS OF '2100-01-01'", "(ts, meal_id) = (TIMESTAMPTZ @, 'right')",
])
def test_an_offset_in_a_literal_is_honoured(cursor, test):
    assert rows(cursor, f"SELECT meal_id FROM meal WHERE {test}") == [("right",)]


@pytest.mark.parametrize(("test", "values"), [
    ("ts = ?", [MIDNIGHT]), ("ts = ?::TIMESTAMP", [MIDNIGHT]), ("ts = $1 AND canteen_id = $1", [MIDNIGHT]),
    ("(? IS NULL OR ts BETWEEN ? AND ?) LIMIT ?", [1.5, IN_UTC, MIDNIGHT, 5]),
    ("ts IN ($2) AND ts > $1", [date(2020, 1, 1), MIDNIGHT]),
])
def test_an_offset_in_a_parameter_is_honoured(cursor, test, values):
    assert rows(cursor, f"SELECT meal_id FROM meal WHERE {test}", *values) == [("right",)]


@pytest.mark.parametrize("test", [
    "ts = (SELECT @)", "ts::TIME = '00:00:00+08'", "ts = '2025-12-01 00:00+08:00'",
    "ts = '2025-12-01 00:00:00 Asia/Shanghai'", "ts >= '2025-12-01 00:00:00 +08:00'",
    "(ts, meal_id) = (@, 'right')", "(ts, meal_id) IN ((@, 'right'))", "[ts] = [@]",
    """ts = from_json(json_object('a', @), '{"a": "TIMESTAMP"}').a""",
])
def test_what_cannot_be_honoured_is_refused(cursor, test):
    with pytest.raises(flightsql.Error, match=r"TIMESTAMPTZ|Conversion"):
        rows(cursor, f"SELECT meal_id FROM meal WHERE {test}")


def test_text_and_column_names_stay(cursor):
    assert rows(cursor, "SELECT TIMESTAMP @, @, ? AS timestamp", MIDNIGHT) == [(IN_UTC, MIDNIGHT, MIDNIGHT)]
    assert cursor.description[0][0] == f"CAST('{MIDNIGHT}' AS TIMESTAMP)"
    assert rows(cursor, "SELECT ts < @, count(*) FROM meal GROUP BY ts < @") == [(False, 2)]


def test_a_temporary_table_keeps_its_offsets(cursor):
    cursor.adbc_ingest("mine", pa.table({"t": [MIDNIGHT]}), temporary=True)
    assert rows(cursor, "SELECT t::TIMESTAMP, t FROM mine") == [(IN_UTC, MIDNIGHT)]


def test_saved_views_features_and_plans(secure):
    secure.done("sql", "CREATE VIEW own.eaten AS SELECT meal_id FROM meal WHERE ts = $moment")
    for kind in ("", "TIMESTAMP", "TIMESTAMPTZ"):
        moment = f"{kind} '{MIDNIGHT}'"
        assert secure.sql(f"FROM own.eaten(moment := {moment})") == [{"meal_id": "right"}]
        features = f"features_at('subsidy', (SELECT 'r1' AS k, {moment} AS t))"
        assert secure.sql(f"SELECT hour(t::TIMESTAMPTZ) AS h FROM {features}") == [{"h": 16}]
    assert "16:00:00" in str(secure.sql(f"EXPLAIN (FORMAT json) FROM meal WHERE ts = '{MIDNIGHT}'"))


def test_days_are_local(secure):
    assert secure.sql("SELECT due::VARCHAR AS due FROM visit") == [{"due": "2025-12-01"}]
    assert "2025-12-01" in secure.done("portrait", "r1", "--as", "text").splitlines()[-1]
