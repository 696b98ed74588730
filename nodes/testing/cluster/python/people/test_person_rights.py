"""A privacy officer exports, restricts and erases people, and markers are searched for in all that is left."""

import json
import re
import shutil

import grpc
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from api_client import POLICY, Api, load_district, sos
from command_results import done
from lakes import BUCKET, SUM, loaded, store
from launcher import until
from personal_traces import files_with, reading, tables_with
from secure_cluster import secure_cluster

MARK = "标'记\"zqgone"
WITHIN_S = 60


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    """r00 to r03 live alone, r04 with r04b."""
    with secure_cluster(tmp_path_factory.mktemp("person")) as secure:
        api = secure.api = Api(secure)
        load_district(api, 3, 2)
        api.load(resident=[{"resident_key": "r04b", "household_id": "h04", "birth_ym": "1950-01"}])
        login = api.account("dpo", "privacy_officer").login
        secure.ask = lambda *words: secure.run("person", *words, login=login)
        secure.request = lambda *words: json.loads(done(secure.ask(*words, "--format", "json")))
        secure.clerk = api.account("clerk", "owner")
        digest = api("Subsidies/PushPolicy", text=POLICY).digest
        secure.clerk("Subsidies/ChangePolicy", action="approve", policy_id="old_age", digest=digest)
        yield secure


def call(office, device):
    office.api("Events/Append", events=[sos(device)])
    return office.sql("SELECT max(alert_id) AS id FROM alert WHERE kind = 'sos'")[0]["id"]


def test_an_erased_person_is_left_only_where_the_receipt_says(office, tmp_path):
    api = office.api
    rows = {
        "visit": [{"visit_id": "without a time", "resident_key": "r00", "finding": MARK}],
        "tag": [{"resident_key": "r00", "tag_code": MARK, "ver": 1}],
        "health_summary": [{"resident_key": "r00", "chronic_codes": [MARK], "falls_12m": 3}],
        "hardship": [{"household_id": "h00", "ym": "2026-01", "reasons": [MARK]}],
        "relation": [
            {"resident_key": "r01", "other_key": "r00", "kind": "neighbour", "consent": True, "phone_mask": MARK}
        ],
    }
    api.load(**rows)
    api.load(visit=[{"visit_id": "misfiled", "resident_key": "r00", "finding": MARK}])
    api.load(visit=[{"visit_id": "misfiled", "resident_key": "r01", "finding": "well"}])
    api(
        "Events/Append",
        events=[reading("d00", f"zqgone{days}", days) for days in (0, 40, 80)] + [reading("d01", "kept", 40)],
    )
    office.done("lake", "seal")
    own, neighbours = call(office, "d00"), call(office, "d01")
    office.done("alert", "act", own, "ack", "--note", MARK)
    office.done("alert", "act", neighbours, "ack", "--note", f"r00 {MARK}")
    office.done("alert", "silence", "dwelling", "w00", "--minutes", 5, "--reason", MARK)
    for key in ("r01", "r00", "r01"):
        office.done("score", "fall_risk", key, "--record")
    api("Subsidies/StepClaim", action="open", claim_id="c0", resident="r00", policy_id="old_age")
    office.clerk("Subsidies/StepClaim", action="grant", claim_id="c0", reason="of age")
    head = api("Scores/GetLedgerHead").hash.hex()
    office.done("cluster", "backup", "--open", "--out", tmp_path / "before")
    assert (
        "state" in files_with(tmp_path / "before", "zqgone")
        and len(files_with(office.folder / "node1/lake", "zqgone")) == 2
    )

    copy = office.request("export", "r00")["tables"]
    assert copy.keys() >= {*rows, "resident", "alert_history", "decision", "benefit_decision", "feature_window"}
    assert copy["visit"][0]["finding"] == MARK and len(copy["sensor_event"]) == 4
    assert "性别 sex: F 女" in done(office.ask("export", "r00"))
    unconfirmed = office.ask("erase", "r00")
    assert "--yes" in unconfirmed.stderr and all(word in unconfirmed.stdout for word in (own, "c0", "r01", "d00"))
    assert tables_with(office.sql, "zqgone") >= {*rows, "register_history", "alert_history", "silence"}

    receipt = office.request("erase", "r00", "--yes")
    api.load(**rows)
    kept = {line["table"]: line for line in receipt["lines"] if line["outcome"] == "kept"}
    assert kept["benefit_decision"]["until"] > "2055" and "NOT FINISHED" not in str(receipt)
    assert tables_with(office.sql, "zqgone") == set()
    assert {"benefit_claim", "benefit_decision"} <= tables_with(office.sql, r"\b(r|h|son)00\b") <= {*kept, "erasure"}
    office.done("cluster", "backup", "--open", "--out", tmp_path / "after")
    assert files_with(tmp_path / "after", "zqgone") == files_with(office.folder / "node1/lake", "zqgone") == set()
    assert office.run("portrait", "r00").returncode != 0 != office.run("score", "fall_risk", "r00").returncode

    assert office.sql("SELECT event_id FROM sensor_event WHERE kind = 'door'") == [{"event_id": "kept"}]
    assert office.sql("SELECT finding FROM visit AS OF TIMESTAMP '2100-01-01'") == [{"finding": "well"}]
    assert office.sql(f"SELECT state FROM alert WHERE alert_id = '{own}' AND resident_key IS NULL") == [
        {"state": "l1_ack"}
    ]
    assert office.sql("FROM feature_current WHERE entity_key = 'r00'") == []
    office.done("verify-parity")
    office.done("lake", "verify")
    office.done("audit", "export", "--out", tmp_path / "ledger.ndjson")
    for source in ([], [tmp_path / "ledger.ndjson"]):
        [verified] = json.loads(office.done("audit", "verify", *source, "--head", head, "--format", "json"))
        assert (verified["entries"], verified["left_out"]) == (4, 2), "a model's decision and the grant's reason"

    api("Events/Append", events=[reading("d00", "zqgone later", 0)])
    office.request("erase", "r00", "--yes")
    assert tables_with(office.sql, "zqgone") == set()
    api.account("clerk", "subsidy_officer")("Subsidies/GetPaper", decision_id="c0/1")
    assert api("Access/ReadAccessLog", name="clerk", resident_key="r00").entries


def test_readings_of_a_shared_home_go_with_its_last_resident(office):
    office.api("Events/Append", events=[sos("d04") | {"kind": "tamper"}])
    case = office.sql("FROM alert WHERE dwelling_id = 'w04'")[0]["alert_id"]
    readings = "SELECT count(*) AS n FROM sensor_event WHERE dwelling_id = 'w04'"
    lines = office.request("erase", "r04", "--yes")["lines"]
    assert {line["outcome"] for line in lines if line["table"] in ("household", "sensor_event")} == {"kept"}
    assert office.sql(readings) == [{"n": 1}]
    assert office.sql(f"SELECT resident_key FROM alert WHERE alert_id = '{case}'") == [{"resident_key": "r04b"}]
    office.request("erase", "r04b", "--yes")
    assert office.sql(readings) == [{"n": 0}]
    office.request("erase", "son03", "--yes")
    assert tables_with(office.sql, "son03") == {"erasure", "access_log"}
    assert "nothing is kept" in office.ask("erase", "r0'4", "--yes").stderr


def test_an_erasure_spares_the_next_tenant_and_a_merged_case(office):
    api = office.api
    api.load(
        resident=[{"resident_key": key, "household_id": key} for key in ("mover", "other")],
        household=[{"household_id": "mover", "dwelling_id": "old"}, {"household_id": "other", "dwelling_id": "next"}],
        device=[{"device_id": home, "dwelling_id": home} for home in ("old", "new", "next")],
    )
    api("Events/Append", events=[reading("old", "theirs", 0)])
    api.load(household=[{"household_id": "mover", "dwelling_id": "new"}])
    api(
        "Events/Append",
        events=[reading("old", "of the tenant", 0), *(sos(home) | {"kind": "tamper"} for home in ("new", "next"))],
    )
    own, other = (
        row["alert_id"] for row in office.sql("FROM alert WHERE dwelling_id IN ('new', 'next') ORDER BY dwelling_id")
    )
    office.done("alert", "act", other, "merge", "--into", own)
    office.request("erase", "mover", "--yes")
    assert office.sql("SELECT event_id FROM sensor_event WHERE dwelling_id IN ('old', 'new')") == [
        {"event_id": "of the tenant"}
    ]
    assert office.sql(f"SELECT alert_id FROM alert WHERE alert_id IN ('{own}', '{other}') AND state <> 'closed'") == [
        {"alert_id": other}
    ]


def test_a_restricted_person_is_stored_and_can_call_for_help(office):
    def processed():
        commands = [("score", "fall_risk", "r02"), ("policy", "match", "--resident", "r02")]
        return [
            *(office.run(*words).returncode == 0 for words in commands),
            bool(office.api("People/Find", words="r02").people),
            bool(office.sql("FROM resident WHERE resident_key = 'r02'")),
        ]

    asked = office.ask("restrict", "r02")
    assert "Alarms" in asked.stdout and "Payments" in asked.stdout and all(processed())
    assert "This is 王**" in asked.stdout
    index = office.request("restrict", "r02", "--yes")["log_index"]
    assert not any(processed())
    office.api.load(health_summary=[{"resident_key": key, "falls_12m": 5} for key in ("r02", "r03")])
    office.api("Events/Append", events=[sos("d02")])
    until(
        lambda: office.sql(f"FROM score WHERE entity = 'r03' AND log_index > {index}"),
        "the neighbour is scored",
        WITHIN_S,
    )
    copy = office.request("export", "r02")["tables"]
    assert copy["health_summary"][0]["falls_12m"] == 5 and "son02" in {row["person"] for row in copy["notice"]}
    assert all(row["log_index"] <= index for row in copy.get("score", []))
    office.request("restrict", "r02", "--lift")
    assert all(processed())
    with pytest.raises(grpc.RpcError, match="person_rights"):
        office.api.account("worker", "caseworker")("Privacy/Erase", resident_key="r02", reason="none")


def test_neither_a_node_that_was_down_nor_an_older_backup_brings_anybody_back(tmp_path):
    with store(tmp_path) as bucket, loaded(tmp_path, 3, f"near_months = 0\n{bucket.section}") as cluster:

        def left(node):
            rows = f"""SELECT count(*) FROM (SELECT 1 FROM resident WHERE resident_key = '{key}'
                       UNION ALL SELECT 1 FROM register_history WHERE key = '{key}'
                       UNION ALL SELECT 1 FROM risk_score WHERE resident_key = '{key}')"""
            return cluster.rows(rows, node) + cluster.rows(SUM, node)

        def settle(node):
            until(
                lambda: cluster.rows("SELECT path FROM lake_file ORDER BY 1", node) == paths,
                "the files are known",
                WITHIN_S,
            )
            done(cluster.run("lake", "verify", node=node))
            assert left(node) == expected
            until(lambda: bucket.keys() == [f"care/{path}" for (path,) in paths], "old objects are deleted", WITHIN_S)

        [(key, home)] = (
            cluster.rows("""SELECT min(resident_key), dwelling_id FROM resident JOIN household USING (household_id)
            WHERE dwelling_id IN (SELECT dwelling_id FROM sensor_event)
            GROUP BY 2 HAVING count(*) = 1 ORDER BY 1 LIMIT 1""")
        )
        expected = [(0,), *cluster.rows(f"{SUM} WHERE dwelling_id IS DISTINCT FROM '{home}'")]
        done(cluster.run("lake", "seal"))
        done(cluster.run("lake", "verify"))
        done(cluster.run("cluster", "backup", "--out", tmp_path / "backup"))
        cluster.stop()
        for node in cluster.each:
            node.config.write_text(re.sub(r"keep_entries = \d+", "keep_entries = 0", node.config.read_text()))
        cluster.start()
        cluster.each[2].stop()

        assert "NOT FINISHED" not in done(cluster.run("person", "erase", key, "--yes"))
        paths = cluster.rows("SELECT path FROM lake_file ORDER BY 1")
        keys = bucket.keys()
        objects = [bucket.client.get_object(Bucket=BUCKET, Key=each)["Body"].read() for each in keys]
        homes = [each for data in objects for each in pq.read_table(pa.BufferReader(data))["dwelling_id"].to_pylist()]
        assert len(homes) == expected[1][0] and home not in homes
        for node in (0, 1):
            done(cluster.run("cluster", "snapshot", node=node))
        cluster.each[2].start()
        cluster.each[2].wait_ready()
        settle(2)

        rebuilt = cluster.each[1]
        rebuilt.stop()
        for file in rebuilt.config.parent.glob("hearth.duckdb*"):
            file.unlink()
        rebuilt.start()
        rebuilt.wait_ready()
        settle(1)
        assert cluster.table("cluster", "backup", "--out", tmp_path / "later")[0]["agreed"] == "true"

        done(cluster.run("person", "erasures", "--out", tmp_path / "erasures.json"))
        cluster.stop()
        config = cluster.each[0].config
        for old in set(config.parent.iterdir()) - {config}:
            shutil.rmtree(old) if old.is_dir() else old.unlink()
        restore = (
            "cluster",
            "restore",
            tmp_path / "backup",
            "--config",
            config,
            "--new-cluster-id",
            "anew",
            "--erasures",
        )
        assert "is no list" in cluster.run(*restore, config).stderr
        done(cluster.run(*restore, tmp_path / "erasures.json"))
        cluster.each[0].start()
        cluster.each[0].wait_ready()
        assert left(0) == expected
        settle(0)
