"""Three nodes with sign-in and the shipped models score the stream and raise a gas alarm, also without their leader."""

import json
import os
import signal

import pytest
from district_dates import month
from flight_sql import load
from launcher import until
from secure_cluster import secure_cluster, token_of
from sensor_events import SECOND, event, now_us

pytestmark = pytest.mark.quick

REGISTERS = {
    "grid": {"grid_id": "g", "community": "990101001001"},
    "building": {"building_id": "b", "grid_id": "g"},
    "dwelling": {"dwelling_id": "home", "building_id": "b"},
    "household": {"household_id": "h", "dwelling_id": "home"},
    "resident": {"resident_key": "elder", "household_id": "h", "birth_ym": "1940-01", "status": "living"},
    "device": {"device_id": "sensor", "dwelling_id": "home"},
    "organisation": {"org_id": "choir", "kind": "social", "status": "active"},
}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("main"), nodes=3) as site:
        for table, row in REGISTERS.items():
            load(site, table, [row])
        yield site


def rows(site, query, node=0):
    """Empty while the node cannot answer."""
    return json.loads(site.run("sql", query, "--format", "json", "--addr", site.cluster.grpc[node]).stdout or "[]")


def wait_for_score(site, model, entity, above=-1, node=0):
    query = f"SELECT score FROM score WHERE model = '{model}' AND entity = '{entity}' AND score > {above} ORDER BY 1"
    return until(lambda: rows(site, query, node), f"{model} scores {entity} above {above}")[-1]["score"]


def send(site, node, *events):
    body = "\n".join(map(json.dumps, events)).encode()
    until(lambda: site.get("/v1/events", token_of(site.owner), body, node)[0] == 200, "the events are acknowledged")


@pytest.mark.parametrize(("model", "entity", "table", "row", "change"), [
    ("fall_risk", "elder", "resident", REGISTERS["resident"], {"birth_ym": "1926-01"}),
    ("subsidy_approval", "claim", "subsidy",
     {"grant_id": "claim", "resident_key": "elder", "policy_id": "p", "match": "partial", "missing": ["bank_card"]},
     {"match": "full", "missing": []}),
    ("activity", "choir", "org_month", {"org_id": "choir", "ym": month(2), "events": 1}, {"events": 30, "people": 900}),
    ("satisfaction", "meal", "service_record",
     {"rec_id": "meal", "resident_key": "elder", "org_id": "choir", "comment": "很好吃"}, {"comment": "太慢了，难吃"}),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_changed_record_raises_its_score(site, model, entity, table, row, change):
    load(site, table, [row])
    first = wait_for_score(site, model, entity)
    load(site, table, [row | change])
    assert wait_for_score(site, model, entity, above=first + 0.001) <= 1


def test_gas_opens_one_case_though_the_leader_dies_between_its_readings(site):
    leader = json.loads(site.get("/v1/status", token_of(site.owner))[1])["leader_id"] - 1
    survivors = [node for node in range(3) if node != leader]
    readings = [event("sensor", "gas", now_us() - ago * SECOND, value=15) for ago in (3, 2, 1)]
    send(site, leader, *readings[:2])
    os.kill(site.cluster.nodes[leader]["pid"], signal.SIGKILL)
    send(site, survivors[0], *readings[1:])
    for node in survivors:
        wait_for_score(site, "home_hazard", "home", above=0.5, node=node)
        assert rows(site, "SELECT kind, dwelling_id FROM alert", node) == [{"kind": "gas_leak", "dwelling_id": "home"}]
        stored = rows(site, "SELECT event_id FROM sensor_event", node)
        assert sorted(row["event_id"] for row in stored) == sorted(it["event_id"] for it in readings)
