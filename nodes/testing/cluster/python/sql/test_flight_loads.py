"""`adbc_ingest` of events, of declared tables, and of a register's history, with sign-in."""

from datetime import date

import pandas as pd
import pyarrow as pa
import pytest
from adbc_driver_flightsql.dbapi import Error, connect
from secure_cluster import TLS_ROOTS, secure_cluster
from small_models import view_text

NOW = pd.Timestamp.now("UTC").floor("s")
DAY = pd.Timedelta("1D")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("loads"), flags=("--bare",)) as secure:
        secure.done("site", "table", "lift", "--about", "nothing", "--key", "lift_id", "--class", "internal")
        for name, kind in (("wear", "number"), ("checked", "date"), ("note", "text")):
            secure.done("site", "column", f"lift.{name}", "--type", kind, "--class", "internal")
        secure.done("kind", "declare", "lift__jolt", "--unit", "1", "--min", "0", "--max", "99")
        yield secure


def loader(site, role, right):
    site.done("account", "set", role, "--program", "--role", role)
    token = site.done("account", "token", role, "--label", "load", "--right", right, "--days", "1").strip()
    address = f"grpc+tls://{site.cluster.flight[0]}"
    options = {"adbc.flight.sql.authorization_header": f"Bearer {token}", TLS_ROOTS: site.authority}

    def load(table, rows, mode="append"):
        with connect(address, db_kwargs=options, autocommit=True) as db, db.cursor() as cursor:
            return cursor.adbc_ingest(table, pa.table(rows), mode=mode)

    return load


def test_a_gateway_loads_events_once_and_a_live_alarm_among_them_opens_its_case(site):
    load = loader(site, "gateway", "send_events")
    long = {"device_id": ["d1"] * 3, "ts": [NOW - DAY] * 3, "kind": ["temperature"] * 3, "value": [20, 20, 21]}
    wide = {"device_id": [7, 8], "ts": [NOW] * 2, "lift__jolt": [3.5, None], "gas": [0, 60]}
    assert [load("sensor_event", it) for it in (long, wide, long, wide)] == [3, 2, 3, 2]
    assert load("sensor_event", pd.DataFrame(long).iloc[[2, 0, 1]]) == 3
    found = site.sql("SELECT kind, list(value ORDER BY value)::VARCHAR AS v FROM sensor_event GROUP BY ALL ORDER BY 1")
    assert [tuple(it.values()) for it in found] == [
        ("gas", "[0.0, 60.0]"), ("lift__jolt", "[3.5]"), ("temperature", "[20.0, 20.0, 21.0]")]
    load("sensor_event", {**wide, "device_id": [9, 10], "replay": [True, True]})
    assert site.sql("SELECT kind FROM alert") == [{"kind": "gas_leak"}]
    for rows, said in [({**wide, "lift__jolt": [1, 100]}, "row 2: value 100 .* after 2 rows, of which 1 had"),
                       ({**long, "ts": [NOW + DAY / 3] * 3}, "is in the future"),
                       ({**wide, "gaz": [1, 1]}, 'row 1: kind "gaz" is unknown'),
                       ({**long, "value": [1, None, 1]}, "row 2: temperature has no value"),
                       ({**long, "quality": ["good"] * 3}, "sets quality itself"),
                       ({**long, "gas": [1] * 3}, "cannot stand beside kind"),
                       ({"device_id": ["d1"], "gas": [1]}, "column ts is missing")]:
        with pytest.raises(Error, match=said):
            load("sensor_event", rows)
    with pytest.raises(Error, match="cannot be replaced"):
        load("sensor_event", long, "replace")
    with pytest.raises(Error, match="send_rows"):
        load("lift", {"lift_id": ["a"]})


def training_values(site, view, key, days):
    listed = ", ".join(f"('{key}', TIMESTAMPTZ '{NOW - it * DAY}')" for it in days)
    return [row["x"] for row in site.sql(f"FROM features_at('{view}', (VALUES {listed}), known_at := now())")]


def test_a_history_is_loaded_in_any_order_into_a_declared_table_and_a_register(site):
    load, days = loader(site, "feed_manager", "send_rows"), [20, 10, 30]
    for table, key, column, entity in (("lift", "lift_id", "wear", "site:lift"),
                                       ("health_summary", "resident_key", "drugs_n", "resident")):
        path = f"{'site:' * (table == 'lift')}{table}.{column}"
        (site.folder / "view.toml").write_text(view_text(table, entity, f"x: column = '{path}'"))
        site.done("view", "push", site.folder / "view.toml")
        assert load(table, {key: ["a"] * 3, column: days, "as_of": [NOW - it * DAY for it in days]}) == 3
        assert training_values(site, table, "a", [25, 15, 5]) == [30, 20, 10]
        assert site.sql(f"SELECT {column} AS x FROM {table}") == [{"x": 10}]
    load("lift", {"lift_id": ["a", "b"], "wear": [1, 2], "checked": [date(2026, 3, 1)] * 2, "note": ["无", None]})
    assert [training_values(site, "lift", it, [5]) for it in "ab"] == [[10], [2]]
    assert site.sql("SELECT wear, checked, note FROM lift WHERE lift_id = 'a'") == [
        {"wear": 1, "checked": "2026-03-01", "note": "无"}]
    for rows, said in [({"lift_id": ["c"], "waer": [1]}, "did you mean wear"), ({"wear": [1]}, "row 1: .*lift_id"),
                       ({"lift_id": ["c"], "wear": ["much"]}, "column lift.wear")]:
        with pytest.raises(Error, match=said):
            load("lift", rows)
    with pytest.raises(Error, match="send_events"):
        load("sensor_event", {"device_id": ["d1"], "ts": [NOW], "gas": [60]})
