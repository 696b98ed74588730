"""Backups in buckets that protect them from deletion, on MinIO."""

import json
import shutil
import signal
import time
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

from command_results import done
from conftest import Dev, hearth
from lakes import BUCKET
from machines import event, until
from minio_server import SECRET, USER, minio, write_once
from node import Node
from scheduled_backups import archived, backup, listed
from services import blocks

PREFIX = "民政 a&b"


@contextmanager
def backed_up(folder, endpoint, schedule):
    dev = Dev(folder / "nodes", "--bare", nodes=1)
    try:
        config = Path(dev.ready().nodes[0]["config"])
    finally:
        dev.stop()
    (folder / "key").write_text(f"{USER}\n{SECRET}\n")
    with config.open("a", encoding="utf-8") as text:
        text.write(f'\n[backup]\nunencrypted = true\nlog_seconds = 1\n{schedule}\n[backup.bucket]\n'
                   f'endpoint = "{endpoint}"\nname = "{BUCKET}"\nprefix = "{PREFIX}"\nregion = "us-east-1"\n'
                   f'key_file = "{folder / "key"}"\n')
    node = Node(config)
    node.start()
    try:
        node.wait_ready()
        until(lambda: listed(config))
        yield node
    finally:
        node.stop()


def send(node, name):
    file = node.config.parent.parent / "event.ndjson"
    file.write_text(json.dumps(event(name)) + "\n")
    done(hearth("replay", file, address=node.grpc))
    archived(node.config)


def keys(client, folder=""):
    pages = client.get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
    return [each["Key"] for page in pages for each in page.get("Contents", []) if f"/{folder}" in each["Key"]]


def restored(node, *words):
    """The events after a restore onto an empty machine, and what the restore said."""
    config = node.config.read_bytes()
    shutil.rmtree(node.config.parent)
    node.config.parent.mkdir()
    node.config.write_bytes(config)
    ran = backup("restore", "--new-cluster-id", "again", *words, config=node.config)
    done(ran)
    node.start()
    node.wait_ready()
    rows = json.loads(done(hearth("sql", "SELECT event_id FROM sensor_event", "--format", "json", address=node.grpc)))
    return {row["event_id"] for row in rows}, ran.stderr


def failing(node):
    return [line for line in hearth("doctor", address=node.grpc).stdout.splitlines() if "the bucket" in line]


def test_object_lock_keeps_the_newest_backup_whole(tmp_path, monkeypatch):
    with minio(tmp_path, monkeypatch, ObjectLockEnabledForBucket=True) as client:
        def lock_for(days):
            rule = {"DefaultRetention": {"Mode": "COMPLIANCE", "Days": days}}
            client.put_object_lock_configuration(
                Bucket=BUCKET, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled", "Rule": rule})

        def locked_until(key):
            return client.get_object_retention(Bucket=BUCKET, Key=key)["Retention"]["RetainUntilDate"]

        def back_up():
            """With keep_days = 0, pruning leaves only what the new backup needs."""
            before = set(keys(client, "backups/") + keys(client, "log/"))
            done(backup("now", config=node.config))
            until(lambda: not before & set(keys(client)))

        lock_for(1)
        rules, = blocks("docs/how-to/back-up-and-restore.md", "Object Lock", "json")
        client.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration=json.loads(rules))
        with backed_up(tmp_path, client.meta.endpoint_url, "keep_days = 0\nverify_every_seconds = 0") as node:
            send(node, "first")
            back_up()
            older = set(keys(client, "data/"))
            # A longer period stands for the days that pass between backups.
            lock_for(15)
            back_up()
            manifest, = keys(client, "backups/")
            wanted = locked_until(manifest)
            assert older & set(keys(client, "data/")) and wanted > datetime.now(UTC) + timedelta(days=14)
            until(lambda: all(locked_until(key) >= wanted for key in keys(client, "data/") + keys(client, "clusters/")))
            # A lock cannot be shortened, which is no failure.
            lock_for(2)
            back_up()
            send(node, "second")
            assert not failing(node)
            node.stop(signal.SIGKILL)

            intact = listed(node.config)
            assert "deleted" not in backup("verify", config=node.config).stderr
            everything = keys(client)
            for key in keys(client, "log/")[-2:]:
                client.delete_object(Bucket=BUCKET, Key=key)
            assert listed(node.config) == intact
            # The first page of the archive's versions has only these.
            filler = next(key for key in everything if "/log/" in key).rpartition("/")[0] + "/"
            for number in range(1001):
                client.put_object(Bucket=BUCKET, Key=f"{filler}{intact[0]['index'] + 1:020}+{number}", Body=b"")
            for key in everything:
                client.delete_object(Bucket=BUCKET, Key=key)
            assert listed(node.config) == intact

            saved, deleted = node.config.read_bytes(), datetime.fromtimestamp(time.time(), UTC).isoformat()
            events, said = restored(node)
            assert events == {"first", "second"} and "were deleted from the bucket" in said
            node.stop()
            node.config.write_bytes(saved)
            for key in everything:
                client.put_object(Bucket=BUCKET, Key=key, Body=b"ransom")
            assert backup("verify", config=node.config).returncode == 5
            assert restored(node, "--bucket-as-of", deleted)[0] == {"first", "second"}


def test_a_write_once_bucket_takes_every_backup(tmp_path, monkeypatch):
    schedule = "keep_days = 0\nverify_every_seconds = 2"
    with (minio(tmp_path, monkeypatch) as client, write_once(client) as bucket,
          backed_up(tmp_path, bucket.endpoint, schedule) as node):
        def now(*words):
            return json.loads(done(backup("now", *words, "--format", "json", config=node.config)))[-1]["kind"]

        def restart_with(old, new):
            node.stop()
            node.config.write_bytes(node.config.read_bytes().replace(old, new))
            node.start()
            node.wait_ready()

        send(node, "first")
        assert [now(), now()] == ["incremental"] * 2
        until(lambda: len(keys(client, "verified/")) > 1)
        send(node, "second")
        assert len(listed(node.config)) == 3 and not failing(node)

        # The objects' periods end before those of the manifests, whose backups stay whole.
        data = set(keys(client, "data/"))
        bucket.retained -= data
        now()
        assert now() == "incremental" and data <= set(keys(client))
        bucket.retained |= data

        # A trial restore that found the damage would take its own backup, and suspend pruning.
        restart_with(b"verify_every_seconds = 2", b"verify_every_seconds = 0")
        # Damaged objects cannot be replaced, so they get copies.
        for key in keys(client, "data/"):
            client.put_object(Bucket=BUCKET, Key=key, Body=b"damaged")
        assert now("--full") == "full"
        done(backup("verify", config=node.config))

        # When the periods have ended, pruning catches up.
        ended = set(keys(client, "backups/") + keys(client, "requests/")) | data
        bucket.retained.clear()
        # Only one, since the next request takes a name that pruning has freed.
        now()
        until(lambda: not ended & set(keys(client)))

        # After full_every_days, a backup needs only objects whose periods begin anew.
        restart_with(b"[backup]", b"[backup]\nfull_every_days = 0")
        older = set(keys(client))
        bucket.retained |= older
        assert now() == "full"
        send(node, "third")
        node.stop(signal.SIGKILL)
        for key in older & set(keys(client, "data/")):
            client.delete_object(Bucket=BUCKET, Key=key)
        assert restored(node)[0] == {"first", "second", "third"}
