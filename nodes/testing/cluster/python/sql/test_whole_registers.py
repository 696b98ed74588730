"""A large register is read from the node's memory. An analyst gets the rows that the warehouse has, and no others."""

from datetime import date, datetime

import pytest
from api_client import EAST, Api, load_district
from secure_cluster import secure_cluster

# Against the order of the keys, which shows whether memory or DuckDB has answered.
KEYS = [f"r{number:02}" for number in reversed(range(10_050))]


def health(number, key):
    return {"resident_key": key, "chronic_codes": [None, [], ["I10", "糖尿病"], [key]][number % 4],
            "drugs_n": -number if number % 3 else None, "bmi": number / 7 if number % 2 else 21.5,
            "gait_aid": [True, False, None][number % 3], "updated": datetime(2026, 1, 1, microsecond=number % 2)}


def tag(number, key):
    return {"resident_key": key, "tag_code": "独居", "ver": 1, "reason": [None, "", "长" * (number % 90)][number % 3],
            "from": date(1960, 1, 1 + number % 28)}


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("whole"), flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 3, 3)
        api.load(health_summary=[health(*it) for it in enumerate(KEYS)], tag=[tag(*it) for it in enumerate(KEYS)])
        yield api


def fetch(api, sql):
    api.secure.wait_recorded()
    with api.connect() as connection, connection.cursor() as cursor:
        cursor.execute(sql)
        return cursor.fetch_arrow_table()


def keys(api, sql):
    return fetch(api, sql)["resident_key"].to_pylist()


def test_a_whole_register_is_the_warehouses_and_respects_rights(owner):
    analyst = owner.account("dana", "data_scientist")
    for table in ("health_summary", "tag"):
        whole, stored = (fetch(analyst, f"SELECT * FROM {table}{more}") for more in ("", " WHERE true"))
        assert stored["resident_key"].to_pylist() == KEYS != whole["resident_key"].to_pylist()
        assert whole.sort_by("resident_key").equals(stored.sort_by("resident_key"))
        assert b"hearth.log_index" in whole.schema.metadata
    fetch(owner.account("ida", "data_scientist"), "FROM tag")
    seen = "SELECT unnest(people) AS resident_key FROM access_log WHERE who = 'ida'"
    assert set(keys(owner, seen)) == set(KEYS)

    assert sorted(keys(owner.account("eve", f"data_scientist@{EAST}"), "FROM health_summary")) == ["r00", "r01", "r02"]
    owner.secure.done("person", "restrict", "r01", "--yes")
    assert set(KEYS) - set(keys(analyst, "FROM health_summary")) == {"r01"}
