"""An operator watches three nodes with TLS and sign-in: by the doctor, Prometheus, traces, logs and a support bundle.

The tests share one cluster and run in order, because the last ones damage it."""

import base64
import copy
import datetime
import json
import os
import queue
import re
import resource
import shutil
import signal
import socket
import struct
import subprocess
import time
import urllib.parse
import urllib.request
import zipfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler
from types import SimpleNamespace
from unittest import mock

import grpc
import pytest
from access_markers import Markers, text_of_file
from api_client import EAST, Api, load_district, sos
from conftest import REPOSITORY, Cluster
from connected import WITHIN_S, certificate, free_port, logs
from cryptography import x509
from launcher import until
from node import Node
from otlp import spans
from plain_http import serving
from prometheus_rules import SIGNS, expressions, prometheus_program
from secure_cluster import Secure, authority_file, secure_cluster
from shim import LIBRARY, OFFSET_S
from stream_models import AT_ONCE, TEMPERATURE, alert, deploy

MARKERS = Markers()
# Words of the control file of disk_shim.c.
HANG, CLOCK_US, WORDS = 0, 3, 13
DAY_S = 86_400


def marker(what):
    return MARKERS.text(what, None)


class Receiver(BaseHTTPRequestHandler):
    """The webhook and the collector of traces."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        if self.path == "/v1/traces":
            assert self.headers["content-type"] == "application/json"
            assert self.headers["authorization"] == "Bearer dummy"
            if body not in self.server.refused:
                # Every export arrives only by its retry.
                self.server.refused.add(body)
                return self.send_error(503)
            self.server.exports.append(body.decode())
        else:
            self.server.notices.put(json.loads(body))
        self.send_response(200 if self.path == "/v1/traces" else self.server.status)
        self.end_headers()
        return self.wfile.write(b'{"partialSuccess": {"rejectedSpans": "1"}}')

    def log_message(self, *_):
        pass


def settings(folder, port):
    (folder / "secret").write_text("whsec_" + base64.b64encode(bytes(range(32))).decode())
    (folder / "backups").mkdir()
    (folder / "headers").write_text("Authorization: Bearer dummy\r\n")
    outbox = f'webhook = "http://127.0.0.1:{port}/?key={marker("webhook")}"\nsecret_file = "{folder}/secret"'
    return outbox, (f'[backup]\ndir = "{folder}/backups"\nlog_seconds = 1\n[telemetry]\njson_logs = true\n'
                    f'traces_headers_file = "{folder}/headers"\n'
                    f'traces_url = "http://127.0.0.1:{port}/v1/traces"\ntraces_ratio = 1.0\n')


def start(node, ahead_us=0):
    """With a disk and a clock that `turn` controls."""
    control = node.config.with_name("control")
    control.write_bytes(bytes(8 * WORDS))
    turn(node, CLOCK_US, ahead_us)
    shim = {"LD_PRELOAD": str(LIBRARY), "HEARTH_SHIM_CONTROL": str(control),
            "HEARTH_SHIM_PREFIX": str(node.config.parent)}
    with mock.patch.dict(os.environ, shim):
        node.start()


def turn(node, word, value):
    with node.config.with_name("control").open("r+b") as control:
        control.seek(8 * word)
        control.write(struct.pack("q", value))


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("doctor")
    with secure_cluster(folder, nodes=3, flags=("--bare",)) as secure:
        site = SimpleNamespace(secure=secure, folder=folder, api=Api(secure))
        secure.done("account", "set", "prometheus", "--program", "--role", "monitor")
        site.token = secure.done("account", "token", "prometheus", "--label", "scrape", "--right", "look").strip()
        load_district(site.api, 3, 0)
        site.unconfigured = monitor(site, "doctor"), monitor(site, "status")
    with (serving(Receiver, exports=[], notices=queue.Queue(), status=200, refused=set()) as receiver,
          ExitStack() as stack):
        site.receiver, site.nodes = receiver, [Node(file) for file in sorted(folder.glob("node*/node.toml"))]
        outbox, tables = settings(folder, receiver.server_port)
        for node in site.nodes:
            text = node.config.read_text("utf-8").replace("[outbox]\n", f"[outbox]\n{outbox}\n")
            node.config.write_text(text + tables)
            node.config.with_suffix(".log").unlink()
            start(node)
            stack.callback(node.stop, signal.SIGKILL)
        until(lambda: not findings(site), "all is well", WITHIN_S, lambda: findings(site))
        site.api = Api(secure)
        yield site


def monitor(site, *words):
    """Runs a command with the least role, knowing only the first node."""
    where = ("--addr", site.secure.cluster.grpc[0], "--ca", authority_file(site.secure), "--token", site.token)
    return site.secure.run(*words, *where)


def findings(site):
    ran = monitor(site, "doctor", "--format", "json")
    report = json.loads(ran.stdout)
    assert report["well"] == (ran.returncode == 0) == (not report["findings"])
    assert all(finding["advice"] for finding in report["findings"])
    return report["findings"]


def finds(site, check, pattern):
    def found():
        return [each for each in findings(site) if each["check"] == check and re.search(pattern, each["summary"])]

    return until(found, f"{check}: {pattern}", WITHIN_S, lambda: findings(site))


def metric(site, series, nodes=(0, 1, 2)):
    """The sum over the nodes."""
    texts = [site.secure.get("/metrics", site.token, node=node)[1] for node in nodes]
    name, _, labels = series.partition("{")
    lines = [line for text in texts for line in text.splitlines() if line.startswith(name + "{") and labels in line]
    return sum(float(line.rpartition(" ")[2]) for line in lines)


def leader(site):
    return json.loads(monitor(site, "status", "--format", "json").stdout)["leader_id"]


def test_a_cluster_without_backups_or_a_channel_is_not_well(site):
    doctor, status = site.unconfigured
    assert doctor.returncode == 1 and "All is well" not in doctor.stdout
    for words in ("no backups are configured", "Set backup.dir", "notices go nowhere", "Set outbox.webhook"):
        assert doctor.stdout.count(words) == 3
    assert status.returncode == 0 and "all is well" not in status.stdout
    assert "but notices go nowhere" in status.stdout.splitlines()[0]


def test_all_is_well_once_every_check_has_passed(site):
    assert monitor(site, "doctor").stdout.startswith("All is well.\n")
    assert "need an encrypted disk" in monitor(site, "doctor").stdout
    assert monitor(site, "status").stdout.startswith("all is well: 3 of 3 nodes are up")
    passed = json.loads(monitor(site, "doctor", "--format", "json").stdout)["passed"]
    for check in ("clock", "disk", "flush", "memory", "descriptors", "certificates", "notices"):
        assert [each["node"] for each in passed if each["check"] == check] == [1, 2, 3], check
    assert {"nodes", "versions", "backups", "tokens", "feeds"} <= {each["check"] for each in passed}
    assert all("unknown" in each["summary"] for each in passed if each["check"] == "disk")
    assert metric(site, "hearth_disk_full_timestamp_seconds") == 0
    refused = site.secure.run("doctor", "--addr", site.nodes[0].grpc, "--ca", authority_file(site.secure),
                              "--token", "wrong")
    assert refused.returncode == 3 and "cannot be asked" in refused.stdout


def test_a_trace_follows_an_event_to_its_score_and_notice(site):
    site.secure.scientist = site.api.account("sam", "data_scientist").login
    deploy(site.secure, "warmth", "dwelling", TEMPERATURE, AT_ONCE + alert("overheated", 40))
    caller, follower = os.urandom(24), leader(site) % 3
    hot = {**sos("d01"), "event_id": marker("event_id"), "kind": "temperature", "value": 45}
    on_follower = Api(Secure(Cluster(0, [site.secure.cluster.nodes[follower]]), site.folder))
    headers = {"traceparent": f"00-{caller[:16].hex()}-{caller[16:].hex()}-01", "content-type": "application/x-ndjson"}
    index = on_follower.http("POST /v1/events", hot, headers)[0]["log_index"]

    def trace():
        own = [span for span in spans(site.receiver.exports) if span.attributes[-1].value.int_value == index]
        return len(own) >= 5 and {span.name for span in own} == {"ingest", "event", "score", "notice"} and own

    own = until(trace, "the trace is complete", WITHIN_S, lambda: site.receiver.exports)
    [root] = [span for span in own if span.name == "event"]
    [joined] = [span for span in own if span.trace_id == caller[:16]]
    assert joined.parent_span_id == caller[16:] and joined.links[0].trace_id == root.trace_id
    assert not root.parent_span_id and len(root.trace_id) == 16 and len(root.span_id) == 8
    children = {span.name: span for span in own if span not in (root, joined)}
    assert {(span.trace_id, span.parent_span_id) for span in children.values()} == {(root.trace_id, root.span_id)}
    assert children["ingest"].start_time_unix_nano <= root.start_time_unix_nano <= children["score"].end_time_unix_nano
    assert root.end_time_unix_nano <= children["notice"].end_time_unix_nano <= time.time_ns()
    assert children["score"].attributes[0].value.string_value == "warmth"
    assert not MARKERS.find("".join(site.receiver.exports))
    assert not re.search(r'"[drw]01"', "".join(site.receiver.exports))
    until(lambda: any("rejects them" in str(log_lines(it)) for it in site.nodes), "rejected spans are logged", WITHIN_S)
    assert metric(site, "hearth_event_to_score_seconds_count") == 1
    assert 0 < metric(site, "hearth_event_to_notice_seconds_sum") < WITHIN_S


def test_every_call_is_counted_by_its_status_under_a_known_name(site):
    site.secure.done("sql", "SELECT 1")
    for path in ("/hearth.v1.Cluster/Invented", "/invented.Service/Call"):
        with pytest.raises(grpc.RpcError):
            site.api.raw(path, b"")
    with pytest.raises(grpc.RpcError, match="no channel"):
        site.api("Cluster/TestChannel", name="none")
    site.api("Cluster/ListBackups")
    site.api.http("POST /v1/rpc/Cluster/ListBackups", "{}")
    assert site.secure.get("/invented")[0] == 404 and site.secure.get("/v1/people/invented")[0] == 401
    for labels in ('port="grpc",call="/hearth.v1.Cluster/TestChannel",status="NotFound"',
                   'port="grpc",call="/hearth.v1.Cluster/ListBackups",status="Ok"',
                   'port="http",call="/hearth.v1.Cluster/ListBackups",status="200"',
                   'port="http",call="GET /v1/people/{key}",status="401"', 'port="http",call="unknown",status="404"'):
        assert metric(site, "hearth_calls_total{" + labels) == 1, labels
    assert metric(site, 'hearth_call_seconds_count{port="grpc",call="unknown"') == 2
    flight = 'port="flight",call="/arrow.flight.protocol.FlightService/DoGet",status="Ok"'
    assert metric(site, "hearth_calls_total{" + flight)
    assert "nvented" not in site.secure.get("/metrics", site.token)[1]


def test_prometheus_scrapes_by_the_shipped_file_and_answers_every_query_of_the_dashboard(site, tmp_path):
    shutil.copytree(REPOSITORY / "deploy/prometheus", tmp_path, dirs_exist_ok=True)
    config = (tmp_path / "prometheus.yml").read_text("utf-8").replace("15s", "1s")
    for number, node in enumerate(site.nodes, 1):
        config = config.replace(f"10.0.0.{number}:7403", node.http)
    assert "10.0.0." not in config
    (tmp_path / "prometheus.yml").write_text(config)
    (tmp_path / "ca.pem").write_text(site.secure.authority)
    (tmp_path / "hearth.token").write_text(site.token + "\n")
    address = f"127.0.0.1:{free_port()}"

    def get(path, **query):
        try:
            with urllib.request.urlopen(f"http://{address}/api/v1/{path}?{urllib.parse.urlencode(query)}") as answer:
                return json.load(answer)["data"]
        except OSError:
            return {"result": []}

    words = [f"--config.file={tmp_path}/prometheus.yml", f"--storage.tsdb.path={tmp_path}/data",
             f"--web.listen-address={address}", "--log.level=warn"]
    with subprocess.Popen([prometheus_program("prometheus"), *words]) as prometheus:
        try:
            until(lambda: len(get("query", query="sum_over_time(up[1m]) >= 2")["result"]) == 3, "all are scraped twice",
                  WITHIN_S, lambda: get("targets"))
            assert not [title for title, query in expressions().items() if not get("query", query=query)["result"]]
            query = expressions()["Age of the last backup, log archive and trial restore A"]
            ages = get("query", query=query)["result"]
            assert {each["metric"]["task"] for each in ages} == {"backup", "archive", "verify"}
            # Prometheus keeps the real clock.
            assert all(float(each["value"][1]) + OFFSET_S < 600 for each in ages)
            rules = [rule for group in get("rules")["groups"] for rule in group["rules"]]
            assert {rule["name"] for rule in rules} == set(SIGNS)
            assert not [rule for rule in rules if rule["health"] == "err" or rule["state"] == "firing"]
        finally:
            prometheus.kill()


def test_a_token_that_expires_soon_is_named_until_it_is_revoked(site):
    site.secure.done("account", "token", "prometheus", "--label", marker("label"), "--right", "look", "--days", 3)
    [finding] = finds(site, "tokens", "expires on")
    token = finding["summary"].split()[1]
    assert abs(metric(site, f'hearth_token_expiry_timestamp_seconds{{token="{token}"', [leader(site) - 1])
               - time.time() - 3 * DAY_S) < 600
    site.secure.done("account", "end", token)
    assert not [each for each in findings(site) if each["check"] == "tokens"]


def test_a_wrong_clock_and_a_hanging_disk_are_found(site):
    at = leader(site) % 3
    turn(site.nodes[at], CLOCK_US, -30_500_000)
    assert [each["node"] for each in finds(site, "clock", "30 s behind the cluster's time")] == [at + 1]
    turn(site.nodes[at], CLOCK_US, 0)
    turn(site.nodes[at], HANG, 1)
    assert [each["node"] for each in finds(site, "flush", "hangs")] == [at + 1]
    turn(site.nodes[at], HANG, 0)
    until(lambda: metric(site, "hearth_log_flush_seconds_count", [at])
          > metric(site, 'hearth_log_flush_seconds_bucket{le="1"', [at]), "the flush is counted as slow", WITHIN_S)


def test_a_failing_backup_is_found(site):
    backups = site.folder / "backups"
    backups.rename(site.folder / "away")
    try:
        [finding] = finds(site, "backups", "the log archive fails")
        assert [each["node"] for each in finds(site, "backups", "missing or empty")] == [1, 2, 3]
        assert finding["detail"] and metric(site, 'hearth_backup_failing{task="archive"') == 1
    finally:
        (site.folder / "away").rename(backups)


def plant_markers(site):
    """Puts personal data where a node would log or report it."""
    secure, resident, device = site.secure, marker("resident_key"), marker("device_id")
    site.api.load(resident=[{"resident_key": resident, "name_mask": marker("name"), "household_id": "h02"}],
                  device=[{"device_id": device, "dwelling_id": "w02", "kind": "sos"}],
                  grid=[{"grid_id": f"g{EAST}", "leader_key": marker("worker")}],
                  relation=[{"resident_key": "r02", "other_key": marker("relative"), "kind": "child", "consent": True}])
    secure.done("person", "set", resident, "--name", marker("full name"), "--email", f"{marker('email')}@example.org")
    site.receiver.status = 500
    site.api("Events/Append", events=[sos(device), {**sos(marker("device")), "kind": marker("kind")}])
    [case] = [each for each in json.loads(secure.done("alert", "list", "--format", "json")) if each["kind"] == "sos"]
    finds(site, "notices", "channel webhook fails")
    secure.done("alert", "act", case["alert_id"], "ack", "--note", marker("note"))
    (site.folder / "feed.toml").write_text(
        'feed = "homes"\nversion = 1\ndepartment = "care"\ntable = "organisation"\nstale_after_h = 1')
    secure.done("feed", "push", site.folder / "feed.toml")
    (site.folder / "rows.csv").write_text(f"org_id,capacity\no1,7\n{marker('row')},{marker('cell')}\n")
    assert MARKERS.find(str(secure.run("feed", "load", "homes", site.folder / "rows.csv", "--day", "2026-01-05")))
    assert secure.run("sql", f"SELECT {marker('column')} FROM resident WHERE sex = '{marker('literal')}'").returncode
    assert secure.get(f"/v1/people/{marker('path')}?words={marker('query')}", marker("token"))[0] == 401


def bundle(site, name, *words):
    ran = monitor(site, "support-bundle", "--out", site.folder / name, *words)
    assert ran.returncode == 0, ran.stderr
    text = text_of_file((site.folder / name).read_bytes())
    assert not {MARKERS[found].column for found in MARKERS.find(text)}
    assert site.token not in text and "PRIVATE KEY" not in text and "whsec_" not in text
    with zipfile.ZipFile(site.folder / name) as archive:
        return {name: archive.read(name).decode() for name in archive.namelist()}


def test_a_support_bundle_has_every_node_and_no_personal_data(site):
    plant_markers(site)
    assert MARKERS.find(logs(site.nodes)), "the ordinary log has personal data, or this proves little"
    files = bundle(site, "all.zip")
    names = ("status.json", "metrics.txt", "node.toml", "log.ndjson")
    own = {f"node-{id}/{name}" for id in (1, 2, 3) for name in names}
    assert set(files) == {"findings.json", "versions.json", *own}
    assert "channel webhook fails" in files["findings.json"] and "hearth_build_info{" in files["node-2/metrics.txt"]
    assert 'webhook = "(hidden)"' in files["node-3/node.toml"] and site.nodes[2].grpc in files["node-3/node.toml"]
    lines = [json.loads(line) for id in (1, 2, 3) for line in files[f"node-{id}/log.ndjson"].splitlines()]
    failed = next(line for line in lines if line["message"] == "a notice was not delivered")
    assert failed["fields"]["notice_id"] == "…" and failed["fields"]["attempt"] == 1
    again = monitor(site, "support-bundle", "--out", site.folder / "all.zip")
    assert again.returncode == 3 and "exists" in again.stderr


def log_lines(node):
    return [json.loads(line) for line in node.config.with_suffix(".log").read_text("utf-8").splitlines()]


def test_a_dead_peer_costs_one_line_and_its_disk_forecast_survives_the_restart(site):
    site.receiver.status = 200
    # The notice of a minor fault may wait for the morning.
    until(lambda: all(it["check"] != "notices" for it in findings(site)), "the notices are delivered", WITHIN_S)
    at = 2 if leader(site) != 3 else 1
    dead, others = site.nodes[at], [node for node in site.nodes if node is not site.nodes[at]]
    before = [len(log_lines(node)) for node in others]
    dead.stop(signal.SIGKILL)
    assert finds(site, "nodes", "does not answer")[0]["severity"] == "unknown"
    finds(site, "nodes", f"node {at + 1} is down")
    # Idle nodes add two entries a second, and the leader tries the peer ten times a second.
    index = metric(site, "hearth_applied_index", [0])
    until(lambda: metric(site, "hearth_applied_index", [0]) >= index + 6, "three seconds pass", WITHIN_S)
    for node, count in zip(others, before, strict=True):
        lines = [(line["message"], line["fields"].get("node")) for line in log_lines(node)[count:]]
        # A handshake that the death cut short is reported once, too.
        assert lines.count(("a peer does not answer", at + 1)) == 1 and len(lines) <= 2, lines

    # Two days in which the disk lost a tenth of its free space a day, and one sample during an import.
    history = dead.config.with_name("disk-usage.csv")
    assert history.read_text().count("\n") >= 1
    free, now = shutil.disk_usage(history).free, int(time.time())
    used = [free // 240 * hour + (free if hour == 40 else 0) for hour in range(48)]
    history.write_text("".join(f"{now - 3_600 * (48 - hour)},{each}\n" for hour, each in enumerate(used)))
    start(dead)
    [finding] = finds(site, "disk", "full on")
    day = datetime.date.fromisoformat(re.search(r"full on (\S+)", finding["summary"])[1])
    assert finding["node"] == at + 1 and 8 <= (day - datetime.datetime.now(datetime.UTC).date()).days <= 11
    assert 8.5 < (metric(site, "hearth_disk_full_timestamp_seconds", [at]) - now) / DAY_S < 11


def test_a_certificate_of_the_site_that_expires_within_a_month_is_found(site):
    node, (public, key) = site.nodes[2], certificate(site.folder)
    node.stop(signal.SIGKILL)
    with node.config.open("a") as config:
        config.write(f'[security.site]\ncert_file = "{public}"\nkey_file = "{key}"\n')
    start(node)
    # Days are those of the district, which is at UTC+8 by default.
    not_after = x509.load_pem_x509_certificate(public.read_bytes()).not_valid_after_utc
    ends = (not_after + datetime.timedelta(hours=8)).date()
    assert [each["node"] for each in finds(site, "certificates", f"the site certificate expires on {ends}")] == [3]


def test_a_receiver_that_does_not_listen_and_half_a_rotation_of_keys_are_found(site):
    node, keys = site.nodes[2], site.folder / "rotated.pem"
    node.stop(signal.SIGKILL)
    shutil.copy(site.folder / "cluster.pem", keys)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        text = node.config.read_text("utf-8").replace(str(site.folder / "cluster.pem"), str(keys))
        node.config.write_text(text.replace(f":{site.receiver.server_port}/?", f":{closed.getsockname()[1]}/?"))
        site.secure.done("keys", "rotate", "--config", node.config, "--only", "data-key")
        start(node)
        assert [each["node"] for each in finds(site, "notices", "channel webhook is unreachable")] == [3]
    finds(site, "keys", "nodes 1 and 3 hold different keys")
    keys.chmod(0o600)
    for text in ((site.folder / "cluster.pem").read_text(), "no keys"):
        keys.write_text(text)
        assert [each["node"] for each in finds(site, "keys", "could not start from its key file")] == [3]


@pytest.mark.parametrize(("code", "cause"), [
    (grpc.StatusCode.UNIMPLEMENTED, "it is older"), (grpc.StatusCode.PERMISSION_DENIED, "this account may not ask")])
def test_a_node_that_gives_no_diagnosis_is_not_well(site, code, cause):
    """The stand-in is a sole member that answers `Status` only."""
    status = site.api("Cluster/Status")
    status.node_id = status.leader_id = 1
    del status.members[1:]
    status.members[0].behind, status.members[0].state = 0, "up"
    answer = grpc.unary_unary_rpc_method_handler(lambda *_: status.SerializeToString())
    refusal = grpc.unary_unary_rpc_method_handler(lambda _, call: call.abort(code, ""))
    handler = grpc.method_handlers_generic_handler("hearth.v1.Cluster", {"Status": answer, "Diagnose": refusal})
    server = grpc.server(ThreadPoolExecutor(1), [handler])
    address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.start()
    try:
        doctor = site.secure.run("doctor", "--addr", address)
        assert doctor.returncode != 0 and cause in doctor.stdout + doctor.stderr, doctor
        assert "all is well" not in site.secure.run("status", "--addr", address).stdout
    finally:
        server.stop(0)


def test_different_programs_are_named(site):
    """Stand-ins repeat a node's answer, each with a commit of its own."""
    def serve(node):
        def answer(*_):
            own = copy.deepcopy(diagnosis)
            own.status.node_id, own.commit = node, str(node) * 8
            return own.SerializeToString()

        handlers = {"Diagnose": grpc.unary_unary_rpc_method_handler(answer)}
        service = grpc.method_handlers_generic_handler("hearth.v1.Cluster", handlers)
        server = grpc.server(ThreadPoolExecutor(1), [service])
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        stack.callback(server.stop, 0)
        return address

    diagnosis = site.api("Cluster/Diagnose")
    with ExitStack() as stack:
        for member in diagnosis.status.members:
            member.grpc = serve(member.id)
        doctor = site.secure.run("doctor", "--addr", member.grpc)
    assert doctor.returncode == 1 and re.search("programs differ: .*1111.*2222.*3333", doctor.stdout), doctor


def test_a_node_near_its_limit_of_descriptors_is_found(site):
    pid = site.nodes[0].process.pid
    usual = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    with ExitStack() as stack:
        for _ in range(400):
            stack.enter_context(socket.create_connection(("127.0.0.1", int(site.nodes[0].http.rpartition(":")[2]))))
        until(lambda: metric(site, "hearth_descriptors_open", [0]) > 400, "the connections are accepted", WITHIN_S)
        limit = int(metric(site, "hearth_descriptors_open", [0])) + 30
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (limit, usual[1]))
        stack.callback(resource.prlimit, pid, resource.RLIMIT_NOFILE, usual)
        assert [each["node"] for each in finds(site, "descriptors", "in use")] == [1]


def test_a_silent_feed_is_stale_and_clocks_that_agree_can_all_be_wrong(site):
    for node in site.nodes:
        turn(node, CLOCK_US, 2 * 3_600 * 10**6)
    assert len(finds(site, "clock", r"7\d\d\d s ahead of the cluster's time")) == 3
    # A node that is started again believes its clock, and two are a majority.
    for node in site.nodes[:2]:
        node.stop()
        start(node, 2 * 3_600 * 10**6)
    until(lambda: all(site.secure.get("/readyz", node=at)[0] == 200 for at in (0, 1)), "both are ready", WITHIN_S,
          ignoring=OSError)
    finds(site, "feeds", "feed homes is stale")
    assert len(finds(site, "clock", r"differs by 7\d\d\d s from that of this machine")) == 3


def test_doctor_and_bundle_work_without_a_majority_and_with_no_node_at_all(site):
    for node in site.nodes[1:]:
        node.stop(signal.SIGKILL)
    finds(site, "majority", "NO MAJORITY")
    files = bundle(site, "one.zip")
    assert "NO MAJORITY" in files["findings.json"] and "a peer does not answer" in files["node-1/log.ndjson"]
    site.nodes[0].stop(signal.SIGKILL)
    assert monitor(site, "doctor").returncode == 4
    assert monitor(site, "support-bundle", "--out", site.folder / "none.zip").returncode == 4

    config = site.folder / "more.toml"
    config.write_text(site.nodes[1].config.read_text("utf-8") + f'''
        [[outbox.channels]]
        name = "sms"
        sms.url = "http://127.0.0.1:1/{marker("url")}"
        sms.body = '{{"to": "{{phone}}", "text": "{{text}}", "key": "{marker("body")}"}}'
        sms.success = ["0"]
        sms.code = "/code"
        sms.headers = {{ {marker("header")} = "{marker("key")}" }}
        [[sources.database]]
        name = "roster"
        engine = "postgresql"
        address = "127.0.0.1:1"
        database = "office"
        feed = "homes"
        credentials = "{marker("file")}"
        query = "SELECT * FROM people WHERE name = '{marker("query")}'"
    ''')
    files = bundle(site, "local.zip", "--config", config)
    assert '"message":"serving"' in files["local/log.ndjson"] and 'name = "roster"' in files["local/node.toml"]
