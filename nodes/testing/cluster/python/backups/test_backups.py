"""Scheduled backups and the log archive, in a folder and in a bucket, on clusters with TLS and sign-in."""

import json
import re
import shlex
import shutil
import subprocess
import time
import tomllib
from itertools import pairwise

from api_client import Api, load_district
from command_results import done
from conftest import HEARTH, REPOSITORY
from lakes import BUCKET, SUM, store
from machines import Machines, event, until
from scheduled_backups import archived, backup, configuration_and_keys, configure, empty_machine, listed, seconds
from services import blocks

PHONE = "19900005555"
ZSTD_HEADER = b"\x28\xb5\x2f\xfd\x04"


def next_backup(config):
    now = time.time()
    return until(lambda: [row for row in listed(config) if seconds(row["time"]) > now])[0]


def sign_in_anew(site, node):
    """With whatever authority the node has now."""
    cli, authority = site.at(node), site.folder / "ca.pem"
    authority.write_text(cli.done("keys", "ca", "--config", site.dir(node) / "node.toml"))
    words = ("login", cli.cluster.grpc[0], "--ca", authority, "--name", "owner", "--password-file")
    until(lambda: cli.run(*words, site.folder / "password").returncode == 0)
    site.ready(node)
    return cli


def events(cli):
    return {row["event_id"] for row in cli.sql("SELECT event_id FROM sensor_event")}


def test_a_standby_and_any_moment_outlive_all_machines(tmp_path):
    folder, every_s = tmp_path / "backups", 5
    folder.mkdir()
    with Machines(tmp_path) as site:
        site.found()
        site.join(2, 3)
        for node in (3, 2, 1):
            configure(site, node, f'[backup]\ndir = "{folder}"\nevery_seconds = {every_s}\nlog_seconds = 1')
            site.ready(node)
        site.sign_in(1)
        key = tmp_path / "backup.key"
        site.at(1).done("keys", "backup-key", "--config", site.dir(1) / "node.toml", "--out", key)
        saved = {"node.toml": (site.dir(1) / "node.toml").read_bytes(), "backup.key": key.read_bytes()}
        live = site.dir(1) / "node.toml"
        until(lambda: site.post(1, event("before")) == 200)
        site.at(1).done("person", "set", "li.wang", "--phone", PHONE)
        moment = archived(live)
        until(lambda: site.post(1, event("mistake")) == 200)

        # The second site has a fourth machine, and only the backup key.
        elsewhere = saved["node.toml"].replace(str(site.dir(1)).encode(), str(site.dir(4)).encode())
        empty_machine(site, 4, saved | {"node.toml": elsewhere})
        follow, promote = (code.splitlines() for code in blocks("docs/how-to/back-up-and-restore.md", "Keep a standby"))
        site.start(4, *shlex.split(follow[0])[1:])
        until(lambda: "the standby is at" in (tmp_path / "n4.log").read_text())

        leader = site.status(1)["leader_id"]
        survivor = leader % 3 + 1
        next_backup(live)
        site.kill(leader)
        until(lambda: site.post(survivor, event("after-failover")) == 200)
        next_backup(live)
        times = [seconds(row["time"]) for row in listed(live)]
        assert min(later - earlier for earlier, later in pairwise(times)) >= every_s
        assert [row["kind"] for row in listed(live)[:2]] == ["full", "incremental"]
        site.sign_in(survivor)
        site.at(survivor).done("model", "push", REPOSITORY / "models/zoo/fall_risk")
        archived(live)
        site.kill(*{1, 2, 3} - {leader})

        everything = b"".join(path.read_bytes() for path in folder.rglob("*") if path.is_file())
        assert not any(word in everything for word in (b"li.wang", b"mistake", b"sensor_event", ZSTD_HEADER))

        # The destination is lost too, and the standby has been restarted.
        segment = max(folder.glob("*/log/*")).relative_to(folder)
        until((site.dir(4) / "backup-copy" / segment).exists)
        site.kill(4)
        folder.rename(tmp_path / "away")
        site.start(4, *shlex.split(follow[0])[1:])
        until(lambda: re.search("standby is at.*is not there", (tmp_path / "n4.log").read_text()))
        promoted = subprocess.run([HEARTH, *shlex.split(promote[0])[1:]], cwd=site.dir(4), capture_output=True,
                                  text=True, timeout=120, check=False)
        assert "only member of cluster site-b" in done(promoted) and site.running.pop(4).wait(60) == 0
        (tmp_path / "away").rename(folder)
        # It has the first machine's address.
        shutil.rmtree(site.dir(1))
        site.dir(1).symlink_to(site.dir(4))
        site.start(1, *shlex.split(promote[1])[1:])
        cli = sign_in_anew(site, 1)
        assert events(cli) == {"before", "mistake", "after-failover"}
        assert PHONE in cli.done("person", "reveal", "li.wang") and "fall_risk" in cli.done("model", "list")
        until(lambda: [row["cluster"] for row in listed(live)][:1] == ["site-b"])
        site.kill(1)
        site.dir(1).unlink()

        empty_machine(site, 1, saved)
        restore = ("restore", "--keys", key, "--new-cluster-id")
        assert "site-b has newer backups" in backup(*restore, "earlier", config=live).stderr
        assert "unused name" in backup(*restore, "site-b", "--cluster", "hearth", config=live).stderr
        restore = (*restore, "earlier", "--cluster", "hearth", "--at")
        for wrong, status, why in [("2020-01-01T00:00:00Z", 3, "the earliest is"), ("03:15", 2, "write it as"),
                                   ("2999-01-01T00:00:00Z", 3, "the nearest moment before it")]:
            refused = backup(*restore, wrong, config=live)
            assert refused.returncode == status and why in refused.stderr
            assert {path.name for path in site.dir(1).iterdir()} == set(saved)
        assert "there are no keys" in backup("list", config=live).stderr
        assert "another key" in backup("verify", "--keys", site.keys(4), config=live).stderr
        done(backup(*restore, moment, config=live))
        site.start(1)
        assert events(sign_in_anew(site, 1)) == {"before"}


def test_a_bucket_gets_each_month_once_and_is_pruned_and_mended(tmp_path):
    with store(tmp_path) as bucket, Machines(tmp_path) as site:
        site.found()
        cli, config = site.at(1), site.dir(1) / "node.toml"
        cli.done("simulate", "--people", 60, "--days", 3, "--seed", 5, "--until", "2026-02-02", "--out", tmp_path / "d")
        cli.done("load", tmp_path / "d")
        configure(site, 1, f"[lake]\nnear_months = 0\n{bucket.section}")
        site.ready(1)
        cli.done("lake", "seal")
        until(lambda: not list(site.dir(1).glob("lake/*/*/*.parquet")))
        total = cli.sql(SUM)

        def objects(folder):
            return {key for key in set(bucket.keys()) if key.startswith("backups/") and f"/{folder}/" in key}

        # The lake's bucket has lost its files for a while.
        months = {key: bucket.client.get_object(Bucket=BUCKET, Key=key)["Body"].read() for key in set(bucket.keys())}
        for key in months:
            bucket.client.delete_object(Bucket=BUCKET, Key=key)
        section = bucket.section.replace("lake.bucket", "backup.bucket").replace("/care/", "backups")
        schedule = "every_seconds = 2\nlog_seconds = 1\nkeep_days = 0\nverify_every_seconds = 0"
        configure(site, 1, f"[backup]\n{schedule}\n{section}")
        first = until(lambda: listed(config))[0]
        assert first["lake_files_missing"] == len(months) > 0
        for key, content in months.items():
            bucket.client.put_object(Bucket=BUCKET, Key=key, Body=content)
        until(lambda: [row for row in listed(config) if row["lake_files_missing"] == 0])
        later = next_backup(config)
        assert later["kind"] == "incremental" and later["history_rows"] >= int(total[0]["count_star()"])

        # With keep_days = 0 the older backups go, and so do the objects and segments that only they needed.
        old = objects("backups") | objects("log")
        until(lambda: not old & set(bucket.keys()))
        site.kill(1)
        done(backup("verify", config=config))

        # A damaged month is found by the command, and written again after the leader's own trial.
        sizes = {each["Key"]: each["Size"] for each in bucket.client.list_objects_v2(Bucket=BUCKET)["Contents"]}
        for key in objects("data"):
            bucket.client.put_object(Bucket=BUCKET, Key=key, Body=b"\x02" + bytes(sizes[key]))
        damaged = backup("verify", config=config)
        assert damaged.returncode == 5 and "/data/" in damaged.stderr
        text = config.read_text().replace("verify_every_seconds = 0", "verify_every_seconds = 3")
        config.write_text(text.replace("every_seconds = 2", "every_seconds = 86400"))
        site.start(1)
        until(lambda: objects("verified"))
        assert site.post(1, event("last")) == 200
        total, moment = cli.sql(SUM), archived(config)
        site.kill(1)

        # The lake's bucket is lost too.
        for key in months:
            bucket.client.delete_object(Bucket=BUCKET, Key=key)
        name = tomllib.loads(text)["node"]["cluster_id"]
        saved = {"node.toml": text.replace(f'cluster_id = "{name}"', 'cluster_id = "again"').encode(),
                 "cluster.pem": site.keys(1).read_bytes()}
        empty_machine(site, 1, saved)
        done(backup("restore", "--at", moment, config=config))
        site.start(1)
        assert sign_in_anew(site, 1).sql(SUM) == total
        until(lambda: set(months) <= set(bucket.keys()))


def test_an_unmounted_share_an_erasure_and_a_new_key_are_followed(tmp_path):
    folder, key = tmp_path / "backups", tmp_path / "backup.key"
    folder.mkdir()
    with Machines(tmp_path) as site:
        site.found()
        cli, config = site.at(1), site.dir(1) / "node.toml"
        configure(site, 1, f'[backup]\ndir = "{folder}"\nlog_seconds = 1\nverify_every_seconds = 0')
        site.ready(1)
        cli.cluster.nodes[0]["flight"] = f"127.0.0.1:{site.port(1) + 1}"
        load_district(Api(cli), 2, 1)
        cli.done("keys", "backup-key", "--config", config, "--out", key)

        def now(*words):
            return json.loads(done(backup("now", *words, "--format", "json", config=config)))[-1]

        until(lambda: listed(config))
        assert now()["kind"] == "incremental"
        assert now("--full")["kind"] == "full"
        cli.done("person", "erase", "r00", "--yes")
        assert now()["kind"] == "full"

        folder.rename(tmp_path / "share")
        folder.mkdir()
        until(lambda: "mount the share" in cli.run("doctor").stdout)
        assert site.post(1, event("meanwhile")) == 200 and not list(folder.glob("*/backups/*"))
        shutil.rmtree(folder)
        (tmp_path / "share").rename(folder)
        archived(config)

        def inner_segment():
            archived(config)
            segment = max(folder.glob("*/log/[0-9]*[0-9]"))
            archived(config)
            return segment

        before = listed(config)[-1]["time"]
        inner_segment().unlink()
        until(lambda: listed(config)[-1]["time"] != before)

        elsewhere = config.read_bytes().replace(str(site.dir(1)).encode(), str(site.dir(2)).encode())
        empty_machine(site, 2, {"node.toml": elsewhere, "backup.key": key.read_bytes()})
        site.start(2, "backup", "standby", "--config", "node.toml", "--keys", "backup.key", "--new-cluster-id", "b")

        def standby_says(pattern):
            return until(lambda: re.search(pattern, (tmp_path / "n2.log").read_text()))

        standby_says("the standby is at")
        cli.done("keys", "rotate", "--config", config, "--only", "data-key")
        until(lambda: listed(config)[-1]["key"] == 2)
        standby_says("need key 2")
        rotated = seconds(listed(config)[-1]["time"])
        cli.done("keys", "backup-key", "--config", config, "--out", tmp_path / "new.key")
        (tmp_path / "new.key").replace(site.dir(2) / "backup.key")
        assert seconds(standby_says(r"need key 2.*\nthe standby is at (\S+)\n")[1]) >= rotated
        site.kill(2)
        segment = inner_segment()
        site.kill(1)
        assert "needs key 2" in backup("verify", "--keys", key, config=config).stderr
        empty_machine(site, 1, configuration_and_keys(site, 1))
        segment.unlink()
        refused = backup("restore", "--new-cluster-id", "again", config=config)
        assert refused.returncode and "has a gap" in refused.stderr
        done(backup("restore", "--new-cluster-id", "again", "--at", refused.stderr.split()[-1], config=config))
        site.start(1)
        assert "meanwhile" in events(sign_in_anew(site, 1))
        rows = cli.sql("SELECT DISTINCT key FROM register_history WHERE register = 'resident'")
        assert {row["key"] for row in rows} & {"r00", "r01"} == {"r01"}
