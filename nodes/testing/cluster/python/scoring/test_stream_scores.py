"""Scores follow the stream: a data scientist deploys models and a service subscribes, with TLS and sign-in."""

import http.client
import itertools
import json
import os
import re
import signal
import socket
import ssl
import time
import uuid
from contextlib import closing

import pytest
from flight_sql import upsert
from launcher import until
from node import Node
from onnx import helper
from secure_cluster import secure_cluster, token_of
from stream_models import AT_ONCE, TEMPERATURE, alert, deploy

pytestmark = pytest.mark.quick

NORTH, SOUTH = "990101001001", "990101002001"
HOMES = 12


def keys(prefix):
    return [f"{prefix}{home}" for home in range(HOMES)]


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """Even homes are in the north, odd ones in the south. The resident of home 0 has died."""
    with secure_cluster(tmp_path_factory.mktemp("stream"), nodes=3, flags=("--bare",)) as secure:
        upsert(secure, "grid", grid_id=["north", "south"], community=[NORTH, SOUTH])
        upsert(secure, "building", building_id=["b0", "b1"], grid_id=["north", "south"])
        upsert(secure, "dwelling", dwelling_id=keys("w"), building_id=["b0", "b1"] * (HOMES // 2))
        upsert(secure, "household", household_id=keys("h"), dwelling_id=keys("w"))
        upsert(secure, "resident", resident_key=keys("r"), household_id=keys("h"), birth_ym=["1940-01"] * HOMES,
               status=["deceased"] + ["living"] * (HOMES - 1))
        upsert(secure, "device", device_id=keys("d"), dwelling_id=keys("w"))
        secure.scientist = secure.person("sam", "data_scientist")
        secure.token = service(secure, "app", "service")
        bands = '[[bands]]\nname = "hot"\nmin_score = 26'
        deploy(secure, "warmth", "dwelling", TEMPERATURE, f"{AT_ONCE}min_change = 0.5\n{bands}")
        yield secure


def service(secure, name, role):
    secure.done("account", "set", name, "--program", "--role", role)
    token = secure.done("account", "token", name, "--label", name, "--right", "score").strip()
    # A follower refuses a token that it has not applied yet.
    secure.wait_recorded()
    return token


def connection_to(secure, node):
    context = ssl.create_default_context(cadata=secure.authority)
    return http.client.HTTPSConnection(secure.cluster.http[node], context=context, timeout=30)


def send(secure, *readings, kind="temperature", age_s=0, node=0, **more):
    """Sends pairs of home and value in one request, and gives its log index."""
    now_us = int((time.time() - age_s) * 1e6) - len(readings)
    events = [{"event_id": uuid.uuid4().hex, "source": "gw", "device_id": f"d{home}", "kind": kind, "value": value,
               "event_time_us": now_us + at, **more} for at, (home, value) in enumerate(readings)]
    connection = connection_to(secure, node)
    headers = {"Authorization": f"Bearer {token_of(secure.owner)}", "Content-Type": "application/x-ndjson"}
    connection.request("POST", "/v1/events", "\n".join(map(json.dumps, events)), headers)
    answer = json.load(connection.getresponse())
    assert answer["accepted"] + answer["duplicates"] == len(events), answer
    return answer["log_index"]


def watch(secure, query, token=None, node=1, headers=None, buffer=None):
    """The `data:` objects of a subscription that is open when this returns."""
    connection = connection_to(secure, node)
    connection.connect()
    if buffer:
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, buffer)
    headers = {"Authorization": f"Bearer {token or secure.token}", **(headers or {})}
    connection.request("GET", f"/v1/scores/watch?{query}", headers=headers)
    answer = connection.getresponse()
    assert (answer.status, answer.headers["content-type"]) == (200, "text/event-stream"), answer.read()
    return (json.loads(line[5:]) for line in answer if line.startswith(b"data:"))


def leader_of(secure):
    return json.loads(secure.get("/v1/status", token_of(secure.owner))[1])["leader_id"] - 1


def reaching(scores, value):
    return next(score for score in scores if score["score"] >= value)


def cases(secure, kind):
    query = f"SELECT dwelling_id, region FROM alert WHERE kind = '{kind}' ORDER BY 1"
    return [tuple(case.values()) for case in until(lambda: secure.sql(query), f"a case of kind {kind}", 20)]


def test_a_residents_first_score_opens_a_grave_case(secure):
    send(secure, (2, 70), kind="heart_rate")
    only_measured = f'{AT_ONCE}[applies]\nx = {{ from = 1 }}\n{alert("racing", 150)}'
    deploy(secure, "racing", "resident", 'kind = "heart_rate", aggregate = "last"', only_measured)
    send(secure, (4, 170), kind="heart_rate")
    assert cases(secure, "racing") == [("w4", NORTH)]


def test_each_event_is_scored_and_small_changes_and_bursts_are_not_stored(secure):
    scores = watch(secure, "model=warmth&entity=w1")
    for value in (18, 19, 20):
        index = send(secure, (1, value), (2, value))
        score = reaching(scores, 1)
        assert (score["model"], score["entity"], score["region"], score["score"]) == ("warmth", "w1", SOUTH, value)
        assert index <= score["read_index"] < score["log_index"]
    send(secure, (1, 20.25))
    send(secure, (1, 5), age_s=600)
    send(secure, *[(1, 21 + step / 100) for step in range(100)], (1, 25.75))
    assert next(scores)["score"] == 25.75
    send(secure, (1, 26))
    assert next(scores)["band"] == "hot"
    send(secure, (1, 22), age_s=-1)
    assert next(scores)["score"] == 22, "a reading from a clock that runs ahead is scored when it counts"


def test_the_interval_delays_the_last_event_but_no_alert(secure):
    feature = 'kind = "humidity", aggregate = "last"'
    deploy(secure, "own_pace", "dwelling", feature, "[scoring]\nmin_interval_s = 2")
    deploy(secure, "usual_pace", "device", feature, alert("damp", 70))
    own, usual = watch(secure, "model=own_pace&entity=w3"), watch(secure, "model=usual_pace&entity=d3")
    send(secure, (3, 40), kind="humidity")
    first = reaching(own, 40)
    send(secure, (3, 50), kind="humidity")
    second = next(own)
    assert second["score"] == 50 and second["scored_us"] - first["scored_us"] >= 2e6
    send(secure, (3, 75), kind="humidity")
    assert [reaching(usual, 1)["score"], next(usual)["score"]] == [40, 75], "the rule set's 60 s hold 50 back"
    assert cases(secure, "damp") == [("w3", SOUTH)]


def test_stillness_opens_a_case_by_timer_but_not_after_a_replay_or_for_the_dead(secure):
    deploy(secure, "still", "dwelling", 'kind = "light", aggregate = "time_since_s"', AT_ONCE + alert("too_still", 2))
    scores = watch(secure, "model=still&entity=w4")
    send(secure, (5, 1), kind="light", attributes={"replay": "true"})
    send(secure, (6, 1), kind="light", age_s=7 * 3600)
    send(secure, (0, 1), (4, 1), kind="light")
    reaching(scores, 4)
    secure.done("model", "kill", "still", "--yes")
    assert cases(secure, "too_still") == [("w4", NORTH)]


def test_a_killed_model_scores_nobody_and_catches_up_when_it_is_revived(secure):
    feature = 'kind = "respiration", aggregate = "last"'
    deploy(secure, "stopped", "dwelling", feature, AT_ONCE)
    deploy(secure, "running", "dwelling", feature, AT_ONCE)
    stopped, running = (watch(secure, f"model={name}&entity=w10") for name in ("stopped", "running"))
    secure.done("model", "kill", "stopped")
    for value in (16, 18):
        send(secure, (10, value), kind="respiration")
        reaching(running, value)
    secure.done("model", "revive", "stopped")
    assert reaching(stopped, 1)["score"] == 18


def test_a_changed_row_is_scored_and_opens_a_case_at_its_place(secure):
    deploy(secure, "crowding", "grid", 'column = "grid.households"', alert("crowded", 500))
    scores = watch(secure, "model=crowding")
    upsert(secure, "grid", grid_id=["south"], community=[SOUTH], households=[800])
    assert reaching(scores, 800)["entity_kind"] == "grid"
    assert cases(secure, "crowded") == [("grid:south", SOUTH)]


def test_filters_and_rights_narrow_a_subscription_until_its_token_ends(secure):
    token = service(secure, "north-app", f"service@{NORTH}")
    north, hot = watch(secure, "model=warmth", token), watch(secure, "model=warmth&band=hot")
    street = watch(secure, "model=warmth&region=990101001000")
    send(secure, (7, 20), (8, 20), (9, 27))
    assert [next(each)["entity"] for each in (north, street, hot)] == ["w8", "w8", "w9"]
    secure.done("account", "end", token.split("_")[1])
    assert [each.get("code") for each in north] == ["Unauthenticated"]
    seen = "SELECT people FROM access_log WHERE who = 'north-app' AND action = 'watch_scores'"
    assert "r8" in str(until(lambda: secure.sql(seen), "the subscription is in the access log", 20))
    assert secure.get("/v1/scores/watch?entity=w8", service(secure, "no-names", "model_officer"))[0] == 403
    local = secure.person("nora", f"data_scientist@{NORTH}")
    assert secure.sql("SELECT DISTINCT region FROM score", local) == [{"region": NORTH}]
    assert secure.sql("SELECT * FROM score WHERE entity = 'r0'") == []


@pytest.mark.parametrize(("query", "status", "said"), [
    ("model=warmht", 404, "warmth"),
    ("model=warmth&band=Hot", 400, "hot"),
    ("model=warmth&region=north", 400, "division code"),
    ("model=warmth&since=4", 400, "from_log_index"),
    ("model=warmth&from_log_index=99999999", 400, "beyond the end"),
])
def test_a_mistyped_subscription_is_refused(secure, query, status, said):
    answer = secure.get(f"/v1/scores/watch?{query}", secure.token)
    assert answer[0] == status and said in answer[1], answer
    assert secure.get(f"/v1/scores/watch?{query}")[0] == 401


def test_a_slow_reader_is_cut_off_delays_nobody_and_can_resume(secure):
    count = 24_000
    upsert(secure, "cemetery", cem_id=["first"], graves_left=[0])
    deploy(secure, "graves", "cemetery", 'column = "cemetery.graves_left"')
    slow, quick = watch(secure, "model=graves", buffer=65536), watch(secure, "model=graves")
    upsert(secure, "cemetery", cem_id=[f"{at:0120}" for at in range(count)], graves_left=list(range(count)))
    everything = list(itertools.islice(quick, count))
    log = secure.folder / "node2" / "node.log"
    until(lambda: "too slow" in log.read_text(), "the slow reader is cut off", 60)
    *before, end = slow
    assert end["code"] == "ResourceExhausted" and "resume with from_log_index" in end["error"]
    after = watch(secure, "model=graves", node=2, headers={"Last-Event-ID": "{log_index}-{seq}".format(**before[-1])})
    assert before + list(itertools.islice(after, count - len(before))) == everything


def test_a_provisional_score_comes_before_the_stored_one_and_only_for_the_callers_region(secure):
    north, query = service(secure, "early", f"service@{NORTH}"), "model=warmth&entity=w8,w9&provisional=true"
    leader = leader_of(secure)
    status, said = secure.get(f"/v1/scores/watch?{query}", north, node=(leader + 1) % 3)[:2]
    assert status == 503 and "leader only" in said
    scores, early = watch(secure, query, north, node=leader), []
    # A score that is stored before the subscriber's turn comes only once.
    for value in [21.25, 23.25] * 10:
        index = send(secure, (9, value), (8, value))
        first = next(scores)
        stored = next(scores) if "provisional" in first else first
        assert (stored["entity"], stored["score"]) == ("w8", value)
        assert stored["log_index"] > stored["read_index"] >= index
        if first is not stored:
            assert first == {**stored, "provisional": True, "log_index": 0, "seq": 0}
            early.append(first)
    assert early


def late_models(secure, node):
    with closing(connection_to(secure, node)) as connection:
        connection.request("GET", "/v1/live", headers={"Authorization": f"Bearer {token_of(secure.owner)}"})
        events = (json.loads(line[5:]) for line in connection.getresponse() if line.startswith(b"data:"))
        return next(event for event in events if "node_id" in event).get("late_models")


def test_a_model_past_its_capacity_is_reported_and_delays_no_other(secure):
    # Each run multiplies two large matrices, whose product does not change the score.
    slow = [helper.make_node("Constant", [], ["shape"], value_ints=[1024, 1024]),
            *(helper.make_node(operator, inputs.split(), [output]) for operator, inputs, output in [
                ("ReduceMax", "x", "largest"), ("Sign", "largest", "sign"), ("Expand", "sign shape", "square"),
                ("MatMul", "square square", "product"), ("ReduceMax", "product", "cell"), ("Sub", "cell cell", "zero"),
                ("Add", "x zero", "y")])]
    deploy(secure, "slow", "device", 'kind = "humidity", aggregate = "last"', AT_ONCE, slow)
    try:
        for thousand in range(10):
            send(secure, *((f"-{thousand}-{at}", 50) for at in range(1_000)), kind="humidity")
        until(lambda: all(late_models(secure, node) == ["slow"] for node in range(3)), "every desk warns", 60)
        scores = watch(secure, "model=warmth&entity=w7")
        send(secure, (7, 24.75))
        assert next(scores)["score"] == 24.75
        assert "the scores of slow are" in secure.run("doctor").stdout
        metrics = secure.get("/metrics", token_of(secure.owner), node=leader_of(secure))[1]
        assert float(re.search(r'hearth_scorer_lag_seconds.*model="slow".* (.*)', metrics)[1]) >= 5
    finally:
        secure.done("model", "kill", "slow")
    until(lambda: not any(late_models(secure, node) for node in range(3)), "the warning ends", 60)


def test_a_subscription_resumes_without_gap_or_repeat_after_the_leader_died(secure):
    leader = leader_of(secure)
    other, query = (leader + 1) % 3, "model=warmth&entity=w10,w11"
    scores = watch(secure, query, node=leader)
    send(secure, (10, 17), (11, 17))
    seen = [next(scores)]
    secure.done("cluster", "snapshot", "--addr", secure.cluster.grpc[leader])
    send(secure, (10, 19), (11, 19))
    os.kill(secure.cluster.nodes[leader]["pid"], signal.SIGKILL)
    scores = watch(secure, query, node=other, headers={"Last-Event-ID": "{log_index}-{seq}".format(**seen[0])})
    seen += itertools.islice(scores, 3)
    send(secure, (10, 21), node=other)
    seen.append(next(scores))
    # The entities of one request may be scored in any order.
    assert [each["score"] for each in seen] == [17, 17, 19, 19, 21]
    assert [each["score"] for each in seen if each["entity"] == "w11"] == [17, 19]

    # After its restart the old leader has the first scores in its warehouse only.
    restarted = Node(secure.folder / f"node{leader + 1}" / "node.toml")
    restarted.start()
    try:
        until(lambda: secure.run("status", "--addr", restarted.grpc).returncode == 0, "the node is back", 60)
        again = secure.done("model", "watch", "warmth", "--entity", "w10", "--entity", "w11", "--count", 5, "--format",
                            "json", "--from-log-index", seen[0]["log_index"], "--addr", restarted.grpc)
    finally:
        restarted.stop()
    assert list(map(json.loads, again.splitlines())) == [{**each, "hidden": []} for each in seen]
