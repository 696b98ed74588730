"""Views and models about service records, grids and claims, used by a data scientist who sees one community."""

import json
import time
from datetime import UTC, datetime, timedelta

import pandas as pd
import pytest
from launcher import until
from secure_cluster import secure_cluster, token_of
from sklearn.linear_model import LogisticRegression

import hearth

VIEWS = {
    ("served", "service_record"): """
        { name = "waited", column = "service_record.wait_minutes", default = 5 },
        { name = "usual", rows = "service_record", via = "service_record.org_id", of = "wait_minutes", \
          aggregate = "mean", window = "365d", default = 5 }""",
    ("provider", "organisation"): '{ name = "comments", rows = "service_record", of = "comment", aggregate = "count" }',
    ("area", "grid"): '{ name = "households", column = "grid.households" }',
    ("filed", "application"): """
        { name = "waits", column = "subsidy.state", transform = "equals:review" },
        { name = "fits", column = "subsidy.match", transform = "equals:full" },
        { name = "lacks", column = "subsidy.missing", transform = "length" },
        { name = "fen", column = "subsidy.amount_fen" }""",
    ("alarms", "dwelling"): """
        { name = "calls", rows = "alert", of = "raised_ts", aggregate = "count", where = { kind = "sos" } },
        { name = "closed", rows = "alert", of = "closed_ts", aggregate = "count", window = "28d" }""",
}


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("entities"), people=300) as secure:
        for (name, entity), features in VIEWS.items():
            file = secure.folder / f"{name}.toml"
            file.write_text(f'name = "{name}"\nentity = "{entity}"\nversion = 1\nfeature = [{features}]', "utf-8")
            secure.done("view", "push", file)
        yield secure


def load(secure, table, *lines):
    """Sends a CSV file through a feed, encoded as a Chinese office saves it."""
    feed, rows = secure.folder / "feed.toml", secure.folder / "rows.csv"
    feed.write_text(f'feed = "{table}"\nversion = 1\ndepartment = "care"\ntable = "{table}"', "utf-8")
    rows.write_text("\n".join(lines) + "\n", "gb18030")
    secure.done("feed", "push", feed)
    secure.done("feed", "load", table, rows, "--day", "2025-01-01")


@pytest.fixture(scope="module")
def people(secure):
    """Two old people of different communities."""
    near, far = secure.sql("""SELECT DISTINCT ON (building_id) building_id, resident_key, dwelling_id, grid_id,
        community FROM resident JOIN household USING (household_id) JOIN dwelling USING (dwelling_id)
        JOIN building USING (building_id) JOIN grid USING (grid_id)
        WHERE status = 'living' AND birth_ym < '1944' ORDER BY 1, 2 LIMIT 2""")
    load(secure, "grid", "grid_id,community,households", "far,990101009009,7")
    load(secure, "building", "building_id,grid_id", f"{far['building_id']},far")
    return near, {**far, "grid_id": "far"}


@pytest.fixture(scope="module")
def sam(secure, people):
    return secure.person("sam", f"data_scientist@{people[0]['community']}")


def values(secure, login, view, key):
    """The features by Feast's call, once `features_at` gives the same; None where both hide the entity."""
    entity = dict(VIEWS.keys())[view]
    status, text = secure.get("/get-online-features", token_of(login),
                              {"feature_service": view, "entities": {entity: [key]}, "hearth_defaults": True})
    assert status in (200, 403), text
    online = [column["values"][0] for column in json.loads(text)["results"][1:]] if status == 200 else None

    def offline():
        (row,) = secure.sql(f"FROM features_at('{view}', (SELECT '{key}' AS k, now() AS t))", login)
        return [value for value in list(row.values())[2:] if value is not None] or None

    until(lambda: offline() == online, f"features_at gives {online}", 10, offline)
    return online


def test_a_service_is_scored_by_its_providers_past(secure, people, sam, monkeypatch):
    near, far = (person["resident_key"] for person in people)
    first = datetime.now(UTC) - timedelta(days=200)
    # Newest first: most rows arrive late.
    lines = [f"x{n},{far if n % 2 else near},new,{(first + timedelta(days=n)).isoformat()},{n},等了{n}分钟"
             for n in reversed(range(101))]
    load(secure, "service_record", "rec_id,resident_key,org_id,ts,等待时长,评价内容", *lines)
    assert values(secure, sam, "served", "x4") == [4, 1.5]
    assert values(secure, sam, "served", "x100") == [100, sum(range(100)) / 100]
    assert values(secure, sam, "served", "x5") is None
    assert secure.sql("SELECT comment FROM service_record WHERE rec_id = 'x4'") == [{"comment": "等了4分钟"}]

    past = "(SELECT rec_id, now() FROM service_record)"
    table = pd.DataFrame(secure.sql(f"SELECT waited, usual FROM features_at('served', {past})", sam))
    model = LogisticRegression(C=0.001).fit(table, table["waited"] > 30)
    monkeypatch.setenv("HEARTH_LOGIN", str(secure.owner))
    hearth.push(model, table, name="annoyed", view="served", address=secure.cluster.grpc[0])
    secure.done("model", "approve", "annoyed", "1", login=secure.person("ada", "model_officer"))
    secure.done("model", "activate", "annoyed", "1")
    scored = json.loads(secure.done("score", "annoyed", "x4", "--format", "json", login=sam))
    wanted = model.predict_proba(pd.DataFrame({"waited": [4], "usual": [1.5]}))[0, 1]
    assert scored["score"] == pytest.approx(wanted, abs=1e-5)
    assert "about nobody who lives in" in secure.run("score", "annoyed", "x5", login=sam).stderr
    seen = "SELECT people FROM access_log WHERE who = 'sam' AND action = 'score'"
    assert near in str(until(lambda: secure.sql(seen), "the access is logged", 10))


def test_a_grid_is_seen_in_its_own_community(secure, people, sam):
    near, far = (person["grid_id"] for person in people)
    (row,) = secure.sql(f"SELECT households FROM grid WHERE grid_id = '{near}'")
    assert values(secure, sam, "area", near) == [row["households"]]
    assert values(secure, sam, "area", far) is None


def test_a_claim_reads_like_a_row_of_subsidy(secure, people, sam):
    secure.done("policy", "push", secure.folder / "district/policies/p18.toml")
    polly = secure.person("polly", "policy_officer", "caseworker")
    secure.done("policy", "approve", "p18", "--actor", "polly", login=polly)
    for claim, person in zip(("near", "far"), people, strict=True):
        secure.done("claim", "open", claim, "--resident", person["resident_key"], "--policy", "p18", login=polly)
    *filed, fen = values(secure, sam, "filed", "near")
    assert filed == [1, 1, 0] and fen > 0
    assert values(secure, sam, "filed", "far") is None
    secure.done("claim", "do", "grant", "near", "--by", "owner", "--reason", "checked")
    assert values(secure, sam, "filed", "near") == [0, 1, 0, fen]
    listed = "SELECT DISTINCT entity_key FROM feature_current WHERE entity_key IN ('near', 'far')"
    assert secure.sql(listed, sam) == [{"entity_key": "near"}]


def test_a_closed_case_still_counts_and_all_values_pass_verify_parity(secure, people, sam):
    home = people[0]["dwelling_id"]
    load(secure, "device", "device_id,dwelling_id", f"button,{home}")
    event = {"event_id": "e", "source": "test", "device_id": "button", "kind": "sos", "value": 1,
             "event_time_us": time.time_ns() // 1000}
    assert secure.get("/v1/events", token_of(secure.owner), event)[0] == 200
    assert values(secure, sam, "alarms", home) == [1, 0]
    (case,) = secure.sql("SELECT alert_id FROM alert WHERE kind = 'sos'")
    for step in (["ack"], ["dispatch", "--to", "li"], ["arrive"], ["feedback", "--outcome", "helped"], ["close"]):
        secure.done("alert", "act", case["alert_id"], *step)
    assert values(secure, sam, "alarms", home) == [1, 1]
    assert " 0 differ" in secure.done("verify-parity")
