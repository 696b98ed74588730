"""Data classes and audit entries of the calls beside SQL, on a cluster with TLS and sign-in."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from api_client import EAST, POLICY, Api, load_district, sos
from launcher import until
from secure_cluster import secure_cluster, token_of


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """r00 to r02 live in the east, r03 to r05 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("classes")) as secure:
        secure.api = api = Api(secure)
        load_district(api, 3, 3)
        api.load(health_summary=[{"resident_key": "r00", "cognition_score": 11}],
                 subsidy=[{"grant_id": "s1", "resident_key": "r00", "policy_id": "old_age", "amount_fen": 18000,
                           "period": time.strftime("%Y-%m"), "state": "paid"}])
        api("Subsidies/PushPolicy", text=POLICY)
        secure.done("policy", "approve", "old_age", login=secure.person("policies", "policy_officer"))
        secure.worker = secure.person("worker", f"caseworker@{EAST}")
        until(lambda: secure.run("score", "fall_risk", "r00").returncode == 0, "the model serves", 60)
        yield secure


def entries(secure, name, action, resident=""):
    found = secure.api("Access/ReadAccessLog", name=name, resident_key=resident, limit=1000).entries
    return [entry for entry in found if entry.action == action]


def test_a_hidden_amount_is_not_zero(secure):
    for words, amount in ((("portrait", "r00", "--as", "text", "--language", "en"), "180.00"),
                          (("policy", "match", "--resident", "r00"), "100.00")):
        assert amount in secure.done(*words)
        shown = secure.done(*words, login=secure.worker)
        assert "not shown" in shown and "0.00" not in shown, shown
    (benefit,) = json.loads(secure.get("/v1/portrait/r00", token_of(secure.worker))[1])["subsidies"]
    assert "amount_fen" in benefit["hidden"] and "amount_fen" not in benefit


def test_a_score_comes_without_the_health_data_behind_it(secure):
    api = Api(secure, secure.person("models", "model_officer"))
    asked = {"model": "fall_risk", "entity": "r00", "explain": True, "readings": True}
    whole, cut = secure.api("Scores/Score", **asked), api("Scores/Score", **asked)
    assert whole.contributions and whole.readings and not whole.hidden
    assert (cut.band, len(cut.contributions), len(cut.readings)) == (whole.band, 0, 0)
    assert {"contributions", "readings"} <= set(cut.hidden)
    body = {"inputs": [{"name": "entity", "datatype": "BYTES", "shape": [1, 1], "data": ["r00"]}]}
    api.http("POST /v2/models/fall_risk/infer", body)
    for wish in ({"parameters": {"explain": True}}, {"outputs": [{"name": "contributions"}]}):
        assert "score.reasons" in api.http("POST /v2/models/fall_risk/infer", body | wish, status=403)[0]["error"]


def test_an_online_feature_has_the_class_of_its_column(secure):
    model = next(it for it in secure.api("Models/List", name="fall_risk").models if it.state == "active")

    def read(token, feature):
        body = {"features": [f"{model.view.partition('@')[0]}:{feature}"], "entities": {"resident_key": ["r00"]}}
        return secure.get("/get-online-features", token, body)

    service = token_of(secure.person("crm", "service"))
    assert read(service, "age")[0] == 200
    status, text = read(service, "cognition_score")
    assert status == 403 and "health_summary.cognition_score" in text
    assert read(token_of(secure.person("clinic", "health_service")), "cognition_score")[0] == 200


def test_a_planner_gets_no_count_of_a_small_group(secure):
    until(lambda: len(secure.api("Subsidies/Match", policy_id="old_age").matches) == 6, "everybody is matched", 30)
    planner = secure.person("planner", "planner")
    for command in ("take-up", "list"):
        for login, expected in ((None, {6}), (planner, {"not shown"})):
            rows = json.loads(secure.done("policy", command, "--format", "json", login=login))
            assert {row["entitled"] for row in rows if row["policy"] == "old_age"} == expected


def test_a_polled_list_of_cases_is_audited_once(secure):
    secure.api("Events/Append", events=[sos("d01"), sos("d04")])
    for _ in range(10):
        assert len(json.loads(secure.get("/v1/alerts", token_of(secure.worker))[1])) >= 1
    # A commit that takes over half a second is queued again.
    assert 1 <= len(entries(secure, "worker", "cases", "r01")) <= 2
    assert not entries(secure, "worker", "cases", "r04")


def test_scores_share_entries_and_each_is_counted(secure):
    api = Api(secure, secure.person("doctor", "doctor"))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda at: api("Scores/Score", model="fall_risk", entity=f"r0{at % 5}"), range(200)))
    found = entries(secure, "doctor", "score")
    assert sum(entry.rows for entry in found) == 200 and len(found) < 100
    assert [bool(entries(secure, "doctor", "score", f"r0{at}")) for at in range(6)] == [True] * 5 + [False]
