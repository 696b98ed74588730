"""All clocks step ahead and come back, or the warehouse's disk hangs. Alarms go on, and `doctor` says what happened."""

import json
import re
from contextlib import ExitStack, contextmanager

import pytest
from api_client import Api
from cities import Member
from launcher import until
from node import Node
from notice_receivers import webhook_receiver
from secure_cluster import PASSWORD, authority_file, secure_cluster, token_of
from sensor_events import SECOND, WITHIN_S, event, now_us, send, wait_scored
from shim import DAY_S, shifted_clock
from stream_models import TEMPERATURE, deploy

LINKAGE = """version = 5
[[policies]]
severities = ["critical"]
tell_at_once = [1]
deadlines.ack_s = [3, 3, 3]
deadlines.dispatch_s = [180, 180, 180]
deadlines.arrive_s = [900, 900, 900]
deadlines.feedback_s = [3600, 3600, 3600]
deadlines.verify_s = [86400, 86400, 86400]
"""
# Words of the control file of disk_shim.c, and the scope of everything but Raft's files.
HANG, SCOPE, OTHERS_ONLY = 0, 4, 2


@contextmanager
def running(folder, nodes):
    """A cluster with a webhook, deadlines of three seconds and a model, whose nodes can be restarted."""
    (folder / "webhook.key").write_text("a key that no receiver checks, of 32 bytes")
    (folder / "linkage.toml").write_text(LINKAGE)
    with webhook_receiver() as receiver, ExitStack() as stack:
        webhook = "--webhook", f"http://127.0.0.1:{receiver.server_port}/", "--webhook-secret", folder / "webhook.key"
        with secure_cluster(folder / "nodes", nodes=nodes, flags=("--bare", *webhook)) as secure:
            secure.done("alert", "linkage", "set", folder / "linkage.toml")
            secure.scientist = secure.person("scientist", "data_scientist")
            send(secure, [event("room", "temperature", now_us(), value=20)])
            deploy(secure, "warmth", "device", TEMPERATURE, "[scoring]\nmin_interval_s = 1\n")
        files = sorted(secure.folder.glob("node*/node.toml"))
        site = Member(secure.cluster, secure.folder, [Node(it) for it in files])
        site.notices = receiver.notices
        stack.callback(site.stop)
        site.start()
        yield site


def findings(site, check):
    report = json.loads(site.run("doctor", "--format", "json").stdout)
    return " ".join(it["summary"] for it in report["findings"] if it["check"] == check)


def metric(site, name):
    return float(re.search(rf"^{name}\S* (\S+)", site.get("/metrics", token_of(site.owner))[1], re.M)[1])


def case_of(site, device):
    return next((it for it in Api(site)("Alerts/List", limit=100).alerts if device in it.devices), None)


def all_goes_on(site, degrees):
    """A rule fires, its notice goes out, its deadline passes, and a score is stored, all at the true time."""
    device = f"smoke-{degrees}"
    send(site, [event(device, "smoke", now_us() - ago * SECOND, value=1) for ago in (40, 20, 0)])
    case = until(lambda: case_of(site, device), "a case", WITHIN_S)
    assert abs(case.raised_us - now_us()) < WITHIN_S * SECOND and not case.doubt
    until(lambda: site.notices.get(timeout=WITHIN_S)["alert_id"] == case.alert_id, "its notice", WITHIN_S)
    until(lambda: case_of(site, device).escalations, "it escalates", WITHIN_S)
    send(site, [event("room", "temperature", now_us(), value=degrees)])
    wait_scored(site, "warmth", "room", f"score = {degrees}")


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_step_is_doubted_and_a_log_that_followed_one_is_set_back(tmp_path, monkeypatch, nodes):
    set_ahead = shifted_clock(tmp_path, monkeypatch)
    with running(tmp_path, nodes) as site:
        set_ahead(365)
        until(lambda: metric(site, "hearth_clock_off_microseconds") > DAY_S * SECOND, "the step is seen", WITHIN_S)
        set_ahead(0)
        all_goes_on(site, 21)
        assert not findings(site, "clock")

        (tmp_path / "own").write_text(PASSWORD)
        own = "--password-file", tmp_path / "own"
        site.done("account", "password", *own)

        # After a start, a step cannot be told from a long stop.
        site.stop()
        set_ahead(365)
        site.start()
        site.done("login", site.cluster.grpc[0], "--ca", authority_file(site), "--name", "owner", *own)
        ahead_us = now_us() + 365 * DAY_S * SECOND
        send(site, [event("button", "sos", ahead_us, value=1), event("room", "temperature", ahead_us, value=30)])
        wait_scored(site, "warmth", "room", "score = 30")
        set_ahead(0)
        until(lambda: metric(site, "hearth_log_set_back_timestamp_seconds"), "the log is set back", WITHIN_S)
        assert re.search(r"was 3153\d{4} s ahead of the clocks", findings(site, "clock"))
        assert metric(site, "hearth_log_ahead_seconds") == 0
        earlier = case_of(site, "button")
        assert earlier.raised_us <= now_us() + SECOND and earlier.due_us < now_us() + 3_600 * SECOND
        all_goes_on(site, 22)

        site.stop()
        site.start()
        all_goes_on(site, 23)


def test_a_stuck_warehouse_is_a_problem_with_the_time_that_is_left(tmp_path, monkeypatch):
    shifted_clock(tmp_path, monkeypatch)
    monkeypatch.setenv("HEARTH_SHIM_PREFIX", str(tmp_path / "nodes/node1"))

    def turn(word, value):
        with (tmp_path / "control").open("r+b") as control:
            control.seek(8 * word)
            control.write(value.to_bytes(8, "little"))

    with running(tmp_path, 1) as site:
        turn(SCOPE, OTHERS_ONLY)
        turn(HANG, 1)
        try:
            send(site, [event("button", "sos", now_us(), value=1)])
            until(lambda: metric(site, "hearth_warehouse_stuck_seconds"), "it counts as stuck", 2 * WITHIN_S)
            assert re.search(r"is stuck: .* \d+ (minutes|hours|days) are left", findings(site, "warehouse"))
            assert metric(site, "hearth_warehouse_left_seconds") > 0
        finally:
            turn(HANG, 0)
        until(lambda: not metric(site, "hearth_warehouse_stuck_seconds"), "it has caught up", WITHIN_S)
        assert not findings(site, "warehouse")
