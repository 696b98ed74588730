"""Data past its period leaves every node, the lake, the bucket and the disk, except what is held or still needed."""

import json
import re
import secrets
import shutil
import urllib.request
from contextlib import contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace

import pyarrow as pa
import pyarrow.parquet as pq
from adbc_driver_manager import OperationalError
from api_client import EAST, POLICY, Api, load_district, sos
from command_results import done
from conftest import Dev, connect
from flight_sql import in_utc
from lakes import BUCKET, Nodes, store
from launcher import until
from node import Node
from payout_steps import NEXT, NOW
from personal_traces import reading
from plain_http import lines, post
from scheduled_backups import backup, listed
from secure_cluster import secure_cluster
from shim import shifted_clock

WITHIN_S = 90


def test_a_privacy_officer_sets_periods_and_holds_and_the_disk_is_freed(tmp_path):
    with secure_cluster(tmp_path) as secure:
        api = Api(secure)
        load_district(api, 2, 1)
        officer, auditor, operator = (
            api.account(role, role).login for role in ("privacy_officer", "auditor", "operator")
        )

        def retention(*words, login=officer):
            return secure.run("retention", *words, "--format", "json", login=login)

        def answer(*words, login=officer):
            return json.loads(done(retention(*words, login=login)))

        def allocated(files="hearth.duckdb*"):
            with suppress(FileNotFoundError):  # A checkpoint has just removed the log.
                return sum(file.stat().st_blocks * 512 for file in (tmp_path / "node1").glob(files))
            return allocated(files)

        for _ in range(5):
            api("Events/Append", events=[reading("d01", secrets.token_urlsafe(90), 500) for _ in range(8_000)])
        api("Events/Append", events=[reading("d00", "held", 500), reading("d01", "recent", 371)])
        assert {row["keep"] for row in answer("show", login=auditor)["periods"]} == {"forever"}
        assert answer("run", "--yes") == []

        for words, error in [
            (("set", "audit-log", "183d"), "at least 184d"),
            (("set", "payments", "30y"), "at least"),
            (("set", "reading", "2y"), "there are readings"),
            (("set", "scores", "0d"), "400d"),
            (("hold", "--person", "r0", "--reason", "order 1"), "nothing is kept"),
            (("hold", "--everything", "--reason", " "), "give a reason"),
            (("release", 9, "--reason", "closed"), "no hold 9"),
        ]:
            assert error in retention(*words).stderr
        for login in (auditor, operator):
            assert "person_rights" in retention("set", "readings", "2y", login=login).stderr

        answer("set", "readings", "372d")
        for scope in (["--everything"], ["--kind", "readings"]):
            [hold] = answer("hold", *scope, "--reason", "inspection")["holds"]
            assert answer("run", "--yes") == []
            assert "legal hold" in secure.run("person", "erase", "r02", "--yes", login=officer).stderr
            answer("release", hold["hold"], "--reason", "over")
        [hold] = answer("hold", "--person", "r00", "--reason", "order 7")["holds"]
        assert (hold["actor"], hold["erasure"]) == ("privacy_officer", "refused")
        assert "legal hold" in secure.run("person", "erase", "r00", "--yes", login=officer).stderr
        assert "legal hold" in secure.run("forget", "r00", "--reason", "asked", "--yes").stderr
        secure.done("person", "erase", "r02", "--yes", login=officer)

        due = answer("run", "--dry-run")
        assert [(row["table"], row["rows"]) for row in due] == [("sensor_event", 40_000)]
        assert "--yes" in retention("run").stderr
        assert secure.sql("SELECT count(*) AS n FROM sensor_event") == [{"n": 40_002}]
        # The erasure folds DuckDB's log into the file, which takes more room for every other table too.
        until(lambda: allocated("hearth.duckdb.wal") < 1_000_000, "the readings are in the file", WITHIN_S)
        before = allocated()
        assert answer("run", "--yes") == due
        assert [row["event_id"] for row in secure.sql("FROM sensor_event ORDER BY ts")] == ["held", "recent"]
        until(lambda: allocated() < before - 2_000_000, "the disk is freed", WITHIN_S, lambda: (before, allocated()))

        assert "retention has deleted readings" in secure.run("sql", "SELECT count(*) FROM sensor_event").stderr
        past = "FROM features_at('fall_risk', (SELECT 'r00', TIMESTAMP '2026-02-01'), zone := 'UTC')"
        local = api.account("local", f"data_scientist@{EAST}").login
        assert "retention has deleted readings" in secure.run("sql", past, login=local).stderr
        assert "retention" not in secure.run("sql", "SELECT count(*) FROM resident").stderr
        log = secure.sql(
            "FROM access_log WHERE who = 'privacy_officer' AND action IN ('place_hold', 'expire') ORDER BY seq"
        )
        assert [(row["object"], row["reason"], row["rows"]) for row in log[2:]] == [
            ("r00", "order 7", 0),
            ("readings", "", 40_000),
        ]


def loader(cluster):
    def load(**tables):
        with connect(cluster.each[0].flight) as connection, connection.cursor() as cursor:
            for table, rows in tables.items():
                cursor.adbc_ingest(table, in_utc(pa.Table.from_pylist(rows)), mode="append")

    return load


@contextmanager
def three_nodes(folder, settings):
    """A snapshot drops their whole log, so a node that was down copies history from the others."""
    dev = Dev(folder / "nodes", nodes=3)
    try:
        cluster = Nodes([Node(Path(node["config"])) for node in dev.ready().nodes])
    finally:
        dev.stop()
    for node in cluster.each:
        node.config.write_text(
            re.sub(r"keep_entries = \d+", "keep_entries = 0", node.config.read_text()) + f"\n{settings}\n"
        )
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()


def let_years_pass(nodes, set_ahead):
    """A node believes so long a step only at its start, and deletes nothing on its first day. So that day is put
    two days back, from where a clock may return at once."""
    nodes.stop()
    set_ahead(32 * 366)
    nodes.start()
    set_ahead(32 * 366 - 2)
    logs = [node.config.with_suffix(".log") for node in nodes.each]
    until(lambda: all("time is set back" in it.read_text() for it in logs), "the log is set back", WITHIN_S)
    set_ahead(32 * 366)


def test_the_leader_deletes_daily_and_absent_or_restored_nodes_end_with_the_same_rows(tmp_path, monkeypatch):
    set_ahead = shifted_clock(tmp_path, monkeypatch)
    backups = f'[backup]\ndir = "{tmp_path / "backups"}"\nunencrypted = true\nevery_seconds = 3\nlog_seconds = 1'
    (tmp_path / "backups").mkdir()
    with (
        store(tmp_path) as bucket,
        three_nodes(tmp_path, f"[lake]\nnear_months = 1000\n{bucket.section}\n{backups}") as cluster,
    ):

        load = loader(cluster)

        def run(*words):
            return done(cluster.run(*words))

        def column(query, node=0):
            def answered():
                # A linearizable read times out while a busy node frees its disk.
                with suppress(OperationalError):
                    return [cluster.rows(query, node)]

            return {value for (value,) in until(answered, query, WITHIN_S)[0]}

        def send(*events):
            body = "\n".join(map(json.dumps, events)).encode()
            with urllib.request.urlopen(f"http://{cluster.each[0].http}/v1/events", body, timeout=30) as answer:
                assert json.load(answer)["accepted"] == len(events)

        def periods():
            return json.loads(run("retention", "show", "--format", "json"))["periods"]

        def in_bucket():
            objects = (bucket.client.get_object(Bucket=BUCKET, Key=key)["Body"].read() for key in set(bucket.keys()))
            return [
                home for data in objects for home in pq.read_table(pa.BufferReader(data))["dwelling_id"].to_pylist()
            ]

        def files_are(paths, nodes):
            return bucket.keys() == [f"care/{it}" for it in paths] and all(cluster.files(at) == paths for at in nodes)

        held, late, waiting, refused, held_home, late_device, calling, helped = [
            "r00",
            "r01",
            "r02",
            "r03",
            "w00",
            "d01",
            "d02",
            "d03",
        ]
        load_district(SimpleNamespace(load=load), 3, 1)
        send(
            *(reading(f"d0{at}", f"{at}-{days}", days) for at in range(4) for days in (40, 80)),
            reading("d01", "alone", 120),
        )
        run("lake", "seal")
        send(sos(calling) | {"event_id": "evidence"}, sos(helped))
        case_of = dict(
            cluster.rows("SELECT resident_key, alert_id FROM alert WHERE kind = 'sos' AND state <> 'closed'")
        )
        for step in ("ack", "dispatch --to li", "feedback --outcome helped_up", "close"):
            run("alert", "act", case_of[refused], *step.split())
        (tmp_path / "policy.toml").write_text(POLICY)
        run("policy", "push", tmp_path / "policy.toml", "--author", "li")
        run("policy", "approve", "old_age", "--actor", "wang")
        for key in (held, late, waiting, refused):
            run("score", "fall_risk", key, "--record")
            run("claim", "open", f"c-{key}", "--resident", key, "--policy", "old_age", "--by", "li")
            if key != waiting:
                run("claim", "do", "refuse", f"c-{key}", "--by", "wang", "--reason", "moved away")
        for finding in ("first", "second"):
            load(visit=[{"visit_id": "v", "resident_key": refused, "finding": finding}])
        head = cluster.table("audit", "head")[0]["head"]
        run("retention", "hold", "--person", held, "--reason", "order 7", "--actor", "li")
        for period in periods():
            run("retention", "set", period["kind"], period["minimum"], "--actor", "li")
        cluster.each[2].stop()

        let_years_pass(Nodes(cluster.each[:2]), set_ahead)
        until(lambda: any(period["deleted_before"] for period in periods()), "the leader has run", WITHIN_S)
        until(lambda: column("SELECT count(*) FROM sensor_event") == {3}, "files are read", WITHIN_S)
        paths = sorted(column("SELECT path FROM lake_file WHERE bytes > 0"))
        until(lambda: files_are(paths, (0, 1)), "the old files are gone", WITHIN_S)
        assert in_bucket() == [held_home] * 2
        assert column(f"SELECT event_id FROM sensor_event WHERE dwelling_id <> '{held_home}'") == {"evidence"}
        for table in ("alert", "alert_history", "notice"):
            assert column(f"SELECT alert_id FROM {table}") & set(case_of.values()) == {case_of[waiting]}
        assert cluster.run("alert", "show", case_of[refused]).returncode != 0
        assert column("SELECT resident_key FROM benefit_claim") == {held, waiting}
        assert column("SELECT entity FROM decision") == column("SELECT entity FROM benefit_decision") == {held}
        assert column("SELECT cells->>'finding' FROM register_history WHERE register = 'visit' AND key = 'v'") == {
            "second"
        }
        assert column("SELECT count(*) FROM access_log WHERE action = 'set_retention'") == {0}
        run("report", "render", "alert-response", "--language", "en", "--out", tmp_path / "report.md")
        assert "retention has deleted cases" in (tmp_path / "report.md").read_text()
        past = "FROM features_at('fall_risk', (SELECT 'r00', TIMESTAMP '2026-02-01'), zone := 'UTC')"
        assert "retention has deleted readings" in cluster.run("sql", past).stderr
        assert "register-history" in cluster.run("sql", "FROM visit AS OF TIMESTAMP '2100-01-01'").stderr

        # A later hold must not bring back on the absent node what the others have deleted.
        run("retention", "hold", "--person", late, "--reason", "order 8", "--actor", "li")
        run("retention", "release", 1, "--reason", "closed", "--actor", "li")
        send(reading(late_device, "arrived late", 0))
        assert "NOT FINISHED" not in cluster.run("retention", "run", "--yes", "--actor", "li").stderr
        assert column("SELECT event_id FROM sensor_event") == {"evidence", "arrived late"}
        until(lambda: files_are([], (0, 1)), "no file is left", WITHIN_S)
        assert cluster.table("lake", "list") == []

        for node in (0, 1):
            done(cluster.run("cluster", "snapshot", node=node))
        cluster.each[2].start()
        cluster.each[2].wait_ready()
        tables = {table for period in periods() for table in period["tables"].split()} - {"query_log"}
        sums = " UNION ALL ".join(
            f"SELECT '{table}', count(*), sum(hash(t))::VARCHAR FROM {table} t"
            for table in sorted(tables | {"erased_entry", "lake_file"})
        )

        def differences():
            return set(cluster.rows(sums, 0)) ^ set(cluster.rows(sums, 2))

        until(lambda: files_are([], [2]) and not differences(), "the node has the same rows", WITHIN_S, differences)
        assert [row["left_out"] for row in cluster.table("audit", "verify", "--head", head)] == ["7"] * 3
        run("lake", "verify")

        # The backups have copied the rows of the second deletion before it.
        config, index = cluster.each[0].config, max(column("SELECT log_index FROM access_log WHERE action = 'expire'"))
        until(lambda: any(row["index"] >= index for row in listed(config)), "a backup follows", WITHIN_S)
        kept = "SELECT event_id FROM sensor_event UNION SELECT hash FROM erased_entry UNION SELECT hash FROM decision"
        expected = column(kept)
        cluster.stop()
        for old in set(config.parent.iterdir()) - {config}:
            shutil.rmtree(old) if old.is_dir() else old.unlink()
        done(backup("restore", "--new-cluster-id", "again", config=config))
        cluster.each[0].start()
        cluster.each[0].wait_ready()
        assert column(kept) == expected
        run("lake", "verify")


def test_old_scores_and_dead_letters_go_and_an_open_recovery_keeps_its_file(tmp_path, monkeypatch):
    set_ahead = shifted_clock(tmp_path, monkeypatch)
    dev, cluster = Dev(tmp_path / "nodes", nodes=1), Nodes([])
    try:
        cluster = Nodes([Node(Path(node["config"])) for node in dev.ready().nodes])

        def run(command, *more):
            return done(cluster.run(*command.split(), *more))

        load = loader(cluster)

        load_district(SimpleNamespace(load=load), 2, 0)
        scores = "SELECT log_index FROM score WHERE entity = 'r00' AND model = 'fall_risk' ORDER BY 1"
        until(lambda: cluster.rows(scores), "a first score", WITHIN_S)
        load(health_summary=[{"resident_key": "r00", "drugs_n": 9, "gait_aid": True}])
        first, *_ = until(lambda: cluster.rows(scores)[:-1], "a second score", WITHIN_S)
        body = lines(reading("d00", "good", 0), reading("d00", "bad", 0) | {"kind": "unheard_of"})
        assert post(cluster.each[0].http, body, "application/x-ndjson")[1]["accepted"] == 1
        until(lambda: cluster.rows("FROM dead_letter"), "a dead letter", WITHIN_S)
        (tmp_path / "policy.toml").write_text(POLICY)
        run("policy push --author li", tmp_path / "policy.toml")
        run("policy approve old_age --actor wang")
        for key in ("r00", "r01"):
            run(f"claim open {key} --resident {key} --policy old_age --by li")
            run(f"claim do grant {key} --by wang --reason checked")
        for step in (f"draft b --month {NOW} --by li", "do approve b --over-budget none --by wang", "do seal b",
                     "do send b", "vouch b paid --by li", "vouch b paid --by wang",
                     f"recover propose x --resident r00 --policy old_age --month {NOW} --to-month {NOW} --by li"):
            run(f"payout {step} --reason checked")
        for key in ("r00", "r01"):
            run(f"claim do stop {key} --month {NEXT} --by wang --reason waived")
        for period in ("payments 31y", "scores 1d", "dead-letters 1d"):
            run(f"retention set {period} --actor li")

        dev.stop()
        let_years_pass(cluster, set_ahead)
        until(lambda: not cluster.rows("FROM dead_letter"), "the leader ran", WITHIN_S)
        for table in ("payout", "benefit_claim", "recovery"):
            assert cluster.rows(f"SELECT DISTINCT resident_key FROM {table}") == [("r00",)]
        assert cluster.rows(scores)[0] > first
    finally:
        dev.stop()
        cluster.stop()


def test_who_saw_says_when_retention_has_deleted_entries(tmp_path, monkeypatch):
    set_ahead = shifted_clock(tmp_path, monkeypatch)
    with secure_cluster(tmp_path / "nodes", flags=("--bare",)) as secure:
        secure.done("retention", "set", "audit-log", "184d")
        assert secure.run("audit", "who-saw", "r00").stderr == ""
    set_ahead(200)
    with secure_cluster(tmp_path / "nodes", flags=("--bare",)) as secure:
        secure.done("retention", "run", "--yes")
        assert "deleted entries" in secure.run("audit", "who-saw", "r00").stderr
