"""What follows an impact decides about its case. The fall is a golden window, so this tests the path."""

import csv
import json
import os
import shutil
import signal
import time
import tomllib

import numpy as np
import pytest
from flight_sql import upsert
from launcher import until
from secure_cluster import secure_cluster, token_of
from sensor_events import SECOND, event, now_us, packet

HOUR, STEP_US = 3_600 * SECOND, 50_000
# A golden window has 32 seconds, and its impact at the twelfth.
IMPACT = 240


@pytest.fixture(scope="module")
def site(tmp_path_factory, zoo):
    with secure_cluster(tmp_path_factory.mktemp("falls"), nodes=3, flags=("--bare",)) as site:
        site.done("model", "push", zoo / "fall_detect_4", login=site.person("sam", "data_scientist"))
        for step in ("approve", "activate"):
            site.done("model", step, "fall_detect", 4)
        yield site


@pytest.fixture(scope="module")
def fall(zoo):
    rows = csv.DictReader((zoo / "fall_detect_4/golden.csv").read_text("utf-8").splitlines())
    return np.float64(max(rows, key=lambda row: float(row["score"]))["wrist"].split()).reshape(-1, 3)


def packets(samples, start_us):
    return [packet("", start_us + at * STEP_US, samples[at : at + 20], STEP_US) for at in range(0, len(samples), 20)]


def register(site, names):
    upsert(site, "dwelling", dwelling_id=list(names))
    upsert(site, "device", device_id=list(names), dwelling_id=list(names), kind=["wear"] * len(names))


def send(site, watches):
    lines = [json.dumps(each | {"device_id": name, "source": name}) for name in watches for each in watches[name]]
    answer = site.get("/v1/events", token_of(site.owner), posted="\n".join(lines).encode())[1]
    assert json.loads(answer)["accepted"] == len(lines), answer


def cases(site, node=0):
    listed = site.done("alert", "list", "--format", "json", "--addr", site.cluster.grpc[node])
    return {each["dwelling"]: each for each in json.loads(listed) if each["kind"] == "fall"}


def suspected(site):
    return {row["entity"] for row in site.sql("SELECT entity FROM score WHERE band = 'suspected'")}


def cancel(at_us):
    return event("", "fall", at_us, value=0)


def replayed(events):
    return [each | {"attributes": {"replay": "1"}} for each in events]


def test_a_backtest_finds_a_fall_in_the_kept_samples(tmp_path, zoo, fall):
    with secure_cluster(tmp_path, flags=("--bare",)) as site:
        site.done("model", "push", zoo / "fall_detect_4")
        assert "none are kept" in site.run("model", "backtest", "fall_detect", 4).stderr
        start, cut_off = now_us() - 600 * SECOND, fall[: IMPACT + 20]
        watches = {"falls": packets(fall, start), "silent": packets(cut_off, start),
                   "cancels": [*packets(cut_off, start), cancel(start + 15 * SECOND)]}
        register(site, watches)
        send(site, watches)
        result = json.loads(site.done("model", "backtest", "fall_detect", 4, "--format", "json"))
        assert [it["cases"] for it in result["thresholds"] if it["alert"]] == [2]
        assert any("too short: samples" in note for note in result["notes"]) and not cases(site)


def test_walking_on_a_cancel_and_history_open_no_case_and_faults_hide_no_fall(site, fall):
    start, rng = now_us() - 90 * SECOND, np.random.default_rng(1)
    whole, phase = packets(fall, start), np.arange(800) * 0.28
    walk = np.column_stack([9.8 + 2.5 * np.sin(2 * phase), 2 * np.sin(phase), 0 * phase])
    harmless = {
        "walks": packets(np.vstack([fall[: IMPACT + 60], walk]), start),
        "cancels": [*whole, cancel(start + 20 * SECOND)],
        "cancels-late": [cancel(start + 35 * SECOND), *whole],
        "replay": replayed(whole),
        "old-replay": replayed(packets(fall, start - 8 * HOUR)),
        "reconnects": [*packets(fall, start - 8 * HOUR), whole[-1]],
    }
    fallen = {
        "lost": whole[:14] + whole[15:22] + whole[30:],
        "jitter": [it | {"event_time_us": it["event_time_us"] + int(rng.normal(0, 30_000))} for it in whole[::-1]],
        "falls-again": [*packets(np.vstack([fall[:300], fall[140:]]), start), cancel(start + 15 * SECOND)],
        "status": [*(cancel(start + second * SECOND) for second in range(-40, 30, 10)), *whole],
        "behind": packets(fall, start - 8 * HOUR),
        "ahead": packets(fall, start + 8 * HOUR),
    }
    register(site, harmless | fallen)
    send(site, harmless | fallen)
    until(lambda: cases(site).keys() >= fallen.keys(), "the falls are cases", 30, lambda: list(cases(site)))
    assert suspected(site) >= harmless.keys()
    assert cases(site).keys() == fallen.keys()
    assert {name for name, case in cases(site).items() if "doubtful: " in str(case)} == {"behind", "ahead"}


def test_a_wrong_clock_may_be_corrected_and_a_cancel_may_have_the_right_one(site, fall):
    watches = dict.fromkeys(["c-cancels", "c-corrects"], packets(fall[: IMPACT + 20], now_us() - 8 * HOUR))
    register(site, watches)
    send(site, watches)
    until(lambda: suspected(site) >= watches.keys(), "the impacts are scores", 10)
    send(site, {"c-cancels": [cancel(now_us())], "c-corrects": packets(fall[-20:], now_us() - SECOND)})
    until(lambda: "c-corrects" in cases(site), "the impact is a case", 40)
    assert "c-cancels" not in cases(site)


def test_a_fall_below_min_score_opens_no_case_where_nobody_can_be_asked(site, zoo, fall):
    alert = tomllib.loads((zoo / "fall_detect_4/manifest.toml").read_text("utf-8"))["alert"]
    rows = csv.DictReader((zoo / "fall_detect_4/golden.csv").read_text("utf-8").splitlines())
    row = next(it for it in rows if alert["ask_score"] < float(it["score"]) < alert["min_score"])
    doubtful, start = np.float64(row["wrist"].split()).reshape(-1, 3), now_us() - 40 * SECOND
    watches = {"d-doubtful": packets(doubtful, start), "d-sure": packets(fall, start)}
    register(site, watches)
    send(site, watches)
    until(lambda: site.sql("FROM score WHERE entity = 'd-doubtful' AND band = 'high'"), "the fall is a score", 30)
    until(lambda: "d-sure" in cases(site), "the sure fall is a case", 30)
    assert "d-doubtful" not in cases(site)


@pytest.mark.parametrize(("peak", "status", "cause"), [("156", 3, "would skip golden row"), ("1.6", 0, "gravity")])
def test_a_mistyped_trigger_is_noticed(site, zoo, tmp_path, peak, status, cause):
    manifest = shutil.copytree(zoo / "fall_detect_4", tmp_path / "package") / "manifest.toml"
    text = manifest.read_text("utf-8").replace('version = "4"', f'version = "{peak}"')
    manifest.write_text(text.replace("min_peak = 15.6", f"min_peak = {peak}"), "utf-8")
    pushed = site.run("model", "push", manifest.parent)
    assert pushed.returncode == status and cause in pushed.stderr, pushed


def test_silence_opens_a_case_after_a_wait_that_outlives_the_leader(site, fall):
    start = now_us() - 14 * SECOND
    cut_off = packets(fall[: IMPACT + 20], start)
    watches = {"s-cancels": cut_off, "s-replay": replayed(cut_off), "s-silent": cut_off}
    register(site, watches)
    sent = time.monotonic()
    send(site, watches)
    until(lambda: suspected(site) >= watches.keys(), "the impacts are scores", 10)
    send(site, {"s-cancels": [cancel(now_us())]})
    leader = json.loads(site.get("/v1/status", token_of(site.owner))[1])["leader_id"] - 1
    os.kill(site.cluster.nodes[leader]["pid"], signal.SIGKILL)
    other = (leader + 1) % 3
    until(lambda: "s-silent" in cases(site, other), "the silence is a case", 40)
    assert time.monotonic() - sent > 12
    assert cases(site, other).keys() & watches.keys() == {"s-silent"}
