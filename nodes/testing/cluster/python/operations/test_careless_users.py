"""No user's file or statement ends a node. Three nodes have a memory cap, and a gas leak comes every second."""

import gzip
import json
import os
import re
import resource
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path

import grpc
import onnx
import pytest
from api_client import Api, load_district
from cities import Member
from command_results import REFUSED
from google.protobuf import message_factory
from launcher import until
from node import Node
from office_lists import name, number
from secure_cluster import secure_cluster, token_of
from sensor_events import SECOND, event, now_us, send

SPARE_BYTES = 500 << 20
MODEL = '<ir_version: 8, opset_import: ["": 17]> m (float[N, 16] x) => (float[N, 1] y) '


def memory(pid, label):
    return int(re.search(rf"{label}:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) << 10


def children(node):
    """The jobs that have limited themselves."""
    return [it for it in node.children() if re.search(r"Max file size +0 ", Path(f"/proc/{it}/limits").read_text())]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("careless"), nodes=3, flags=("--bare",)) as secure:
        load_district(Api(secure), 3, 0)
    site = Member(secure.cluster, secure.folder, [Node(secure.folder / f"node{at}/node.toml") for at in (1, 2, 3)])
    try:
        site.start()
        yield site
    finally:
        site.stop()


@pytest.fixture
def capped(site):
    """The kernel does not enforce this kind of cap, which needs no privileges. So the peak is compared with it."""
    pids, leaks, ended = [it.process.pid for it in site.nodes], [], threading.Event()
    caps = [memory(pid, "VmRSS") + SPARE_BYTES for pid in pids]
    for pid, cap in zip(pids, caps, strict=True):
        resource.prlimit(pid, resource.RLIMIT_RSS, (cap, resource.RLIM_INFINITY))

    def leak():
        while not leaks or not ended.wait(1):
            leaks.append(f"gas{time.time_ns()}")
            send(site, [event(leaks[-1], "gas", now_us(), value=40)])

    term = Api(site)("Cluster/Status").term
    with ThreadPoolExecutor() as pool:
        leaking = pool.submit(leak)
        yield site
        ended.set()
        leaking.result()
    assert all(memory(pid, "VmHWM") < cap for pid, cap in zip(pids, caps, strict=True))
    assert Api(site)("Cluster/Status").term == term
    cases = Api(site)("Alerts/List", limit=500).alerts
    assert set(leaks) <= {device for it in cases if it.kind == "gas_leak" for device in it.devices}


def refused(site, *words):
    ran = site.run(*words)
    assert ran.returncode == REFUSED, ran
    return ran.stderr


def model_file(folder, body):
    onnx.save(onnx.parser.parse_model(MODEL + body), folder / "model.onnx")
    return folder / "model.onnx"


def widened(times):
    """It takes 64 bytes a row, so many times."""
    return f"<int64[2] times = {{1, {times}}}> {{ wide = Tile(x, times) y = ReduceMean <axes = [1]> (wide) }}"


def activate(site, file, model):
    site.done("model", "push", file, "--name", model, "--version", "1")
    officer = Api(site).account(f"officer_{model}", "model_officer")
    for action in ("approve", "activate"):
        officer("Models/Change", name=model, version="1", action=action)


def infer(site, model, rows):
    tensor = {"name": "x", "datatype": "FP32", "shape": [rows, 16], "data": [1] * (16 * rows)}
    return site.get(f"/v2/models/{model}/infer", token_of(site.owner), {"inputs": [tensor]})


def roster(folder, count):
    lines = (f"{name(at)},{number(at)},199{at:08},柳岸苑{at}室\n" for at in range(count))
    (folder / "roster.csv").write_text("姓名,身份证号,联系电话,住址\n" + "".join(lines), "utf-8")
    return folder / "roster.csv"


@pytest.mark.parametrize("times", [20_000, 500_000, 20_000_000])
def test_a_model_with_a_wrong_shape_is_refused(capped, tmp_path, times):
    assert "memory" in refused(capped, "model", "push", model_file(tmp_path, widened(times)), "--name", "wide")


def test_a_model_whose_shape_grows_with_the_difference_of_two_columns_is_refused(capped, tmp_path):
    body = """<int64[1] one = {1}, int64[1] flat = {-1}> {
        most = ReduceMax(x) least = ReduceMin(x) spread = Sub(most, least) whole = Cast <to = 7> (spread)
        listed = Reshape(whole, flat) more = Add(listed, one) times = Concat <axis = 0> (one, more)
        wide = Tile(x, times) y = ReduceMean <axes = [1]> (wide) }"""
    assert "memory" in refused(capped, "model", "push", model_file(tmp_path, body), "--name", "spread")


def test_a_model_is_measured_and_a_call_that_the_node_has_no_memory_for_is_refused(capped, tmp_path):
    activate(capped, model_file(tmp_path, widened(500)), "broad")
    measured = re.search(r"measured: .* a batch of 4096 takes (\d+) MiB", capped.done("model", "show", "broad"))
    assert 110 <= int(measured[1]) <= 160
    for node in range(3):
        _, text = capped.get("/v1/rpc/Models/List", token_of(capped.owner), {"name": "broad", "detail": True}, node)
        [version] = json.loads(text)["models"]
        assert [(it["peak_bytes"] >> 20 >= 110, it["batch_rows"]) for it in version["nodes"]] == [(True, 4096)] * 3
    assert infer(capped, "broad", 4096)[0] == 200
    pid = capped.nodes[0].process.pid
    resource.prlimit(pid, resource.RLIMIT_RSS, (memory(pid, "VmRSS"), resource.RLIM_INFINITY))
    status, text = infer(capped, "broad", 4096)
    assert status == 400 and "send at most" in text, text
    assert infer(capped, "broad", 1000)[0] == 200


def test_a_package_whose_copies_or_table_would_fill_the_memory_is_refused(capped, tmp_path):
    model = onnx.load(model_file(tmp_path, widened(1)))
    model.doc_string = "x" * (120 << 20)
    onnx.save(model, tmp_path / "heavy.onnx")
    assert "upload is too large" in refused(capped, "model", "push", tmp_path / "heavy.onnx", "--name", "heavy")

    table = ",".join([*(f"f{at}" for at in range(1000)), "score"]) + "\n" + ("1," * 1000 + "1\n") * 10_000
    files = {"model.onnx": (tmp_path / "model.onnx").read_bytes(), "golden.csv": gzip.compress(table.encode()),
             "background.csv": gzip.compress(table.replace(",score", ",last").encode()),
             "manifest.toml": b'name = "table"\nversion = "1"\nformat = "onnx"'}
    api = Api(capped)
    push = message_factory.GetMessageClass(api.methods["/hearth.v1.Models/Push"].input_type)
    with pytest.raises(grpc.RpcError, match="its validation needs more memory"):
        api.raw("/hearth.v1.Models/Push",
                *(push(author="li", file=name, chunk=data).SerializeToString() for name, data in files.items()))


def test_a_list_of_recipients_that_would_fill_the_memory_is_refused(capped):
    with pytest.raises(grpc.RpcError, match="upload is too large"):
        Api(capped)("Subsidies/GrantMany", policy_id="old_age", table=bytes(195 << 20))


def test_a_pilots_view_is_estimated_for_the_whole_district(capped, tmp_path):
    Api(capped).load(dwelling=[{"dwelling_id": f"far{at}"} for at in range(2997)])
    now = now_us()
    send(capped, [event("d00", "respiration", now - minute * 60 * SECOND, value=16) for minute in range(61)])
    capped.wait_recorded()
    feature = 'name = "all", aggregate = "sequence", kind = "respiration", rate_hz = 0.01, seconds = 86400'
    (tmp_path / "breath.toml").write_text(f'name = "b"\nentity = "device"\nversion = 1\nfeature = [{{{feature}}}]')
    refusal = refused(capped, "view", "push", tmp_path / "breath.toml")
    assert 2000 <= int(re.search(r"adds about (\d+) MiB .* once 3000 homes", refusal)[1]) <= 2500

    # Each of these views fits, but not all of them.
    kinds, pushed = ("respiration", "temperature", "humidity"), []
    send(capped, [event("d00", it, now - minute * 60 * SECOND, value=16) for it in kinds[1:] for minute in range(61)])
    capped.wait_recorded()
    for kind, entity in product(kinds, ("device", "dwelling")):
        text = f'name = "{kind}_{entity}"\nentity = "{entity}"\nversion = 1\nfeature = [{{{feature}}}]'
        (tmp_path / "short.toml").write_text(text.replace("86400", "3600").replace('"respiration"', f'"{kind}"'))
        if (ended := capped.run("view", "push", tmp_path / "short.toml")).returncode:
            break
        pushed.append(f"{kind}_{entity}")
    for view in pushed:
        capped.done("view", "retire", view, "1")
    assert pushed and "other views leave spare" in ended.stderr, ended.stderr


def test_a_workbook_that_would_fill_the_memory_is_refused(capped, tmp_path):
    assert "this import needs about" in refused(capped, "import", roster(tmp_path, 160_000), "--check")


def test_a_view_is_estimated_by_recorded_events_and_refused_past_the_budget(capped, tmp_path):
    def view(seconds):
        feature = f'name = "all", aggregate = "sequence", kind = "heart_rate", rate_hz = 0.01, seconds = {seconds}'
        (tmp_path / "pulse.toml").write_text(f'name = "p"\nentity = "device"\nversion = 1\nfeature = [{{{feature}}}]')
        return tmp_path / "pulse.toml"

    now = now_us()
    for minutes in range(0, 60, 10):
        send(capped, [event(f"watch{watch}", "heart_rate", now - minute * 60 * SECOND, value=70 + minute % 9)
                      for watch in range(1000) for minute in range(minutes, minutes + 10)])
    capped.wait_recorded()
    estimate = re.search(r"adds about (\d+) MiB .* the last day's events", refused(capped, "view", "push", view(86400)))
    # A day's sequence keeps two days of readings, at 268 bytes each.
    assert 650 <= int(estimate[1]) <= 820
    assert "adds about" in capped.run("view", "push", view(5400)).stderr
    passed = json.loads(capped.run("doctor", "--format", "json").stdout)["passed"]
    assert any(re.search(r"registers \d+, feature windows \d+, sequences [1-9]", it["summary"]) for it in passed)


@pytest.mark.parametrize(("how", "cause"), [(signal.SIGKILL, "was killed"), (signal.SIGSTOP, "made no progress")])
def test_a_killed_or_frozen_child_fails_only_its_request(capped, tmp_path, how, cause):
    with ThreadPoolExecutor() as pool:
        ran = pool.submit(capped.run, "import", roster(tmp_path, 160_000), "--check")
        [child] = until(lambda: [it for node in capped.nodes for it in children(node)], ignoring=OSError)
        os.kill(child, how)
        assert cause in ran.result().stderr
    assert not Path(f"/proc/{child}").exists()
    assert "reading the file" not in capped.run("import", roster(tmp_path, 3), "--check").stderr


@pytest.mark.parametrize(("sql", "cause"), [
    ("SELECT count(*) FROM (SELECT unnest(range(i, i + 500000)) FROM range(2000) t(i))", "too much memory"),
    ("SELECT (repeat('[', 600000) || repeat(']', 600000))::JSON::VARIANT::VARCHAR", "crashed|too much memory"),
])
def test_a_guilty_statement_gets_its_cause_and_is_not_carried_to_the_next_node(capped, sql, cause):
    before = capped.sql_restarts()
    for _ in range(2):
        assert re.search(cause, capped.run("sql", sql).stderr)
    until(lambda: capped.sql_restarts() >= before + 2)
    assert capped.sql("SELECT 1 AS n") == [{"n": 1}]
    assert capped.sql_restarts() == before + 2


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_all_sql_processes_are_killed_or_frozen_while_rows_are_recorded(capped, how):
    for turn in range(3):
        send(capped, [event(f"cell{how}-{turn}-{at}", "battery", now_us(), value=90) for at in range(2000)])
        for node in capped.nodes:
            os.kill(node.sql_process(), how)
    capped.wait_recorded()
    sql = f"SELECT count(*) n, count(DISTINCT event_id) ids FROM sensor_event WHERE device_id LIKE 'cell{how}-%'"
    for at in range(3):
        _, text = capped.get("/v1/sql", token_of(capped.owner), {"sql": sql}, at)
        assert json.loads(text)["rows"][0]["cells"] == [{"integer": 6000}] * 2


def test_a_child_is_expendable_and_ends_with_its_node(site, tmp_path):
    with ThreadPoolExecutor() as pool:
        pool.submit(site.run, "import", roster(tmp_path, 160_000), "--check")
        [(node, child)] = until(lambda: [(node, it) for node in site.nodes for it in children(node)], ignoring=OSError)
        os.kill(child, signal.SIGSTOP)
        assert Path(f"/proc/{child}/oom_score_adj").read_text() == "1000\n"
        node.stop(signal.SIGKILL)
        until(lambda: not Path(f"/proc/{child}/exe").exists(), "the child has ended")
    site.stop()
    site.start()


def test_a_version_in_whose_load_a_node_died_waits_until_it_is_revived(site, tmp_path):
    table = "<int64[1] size = {30000000}> { all = ConstantOfShape(size) most = ReduceMax <axes = [1]> (x)"
    activate(site, model_file(tmp_path, table + " at = Cast <to = 7> (most) y = Gather(all, at) }"), "large")
    node = site.nodes[0]

    def dies_while_loading():
        node.stop()
        node.start()
        record, deadline = node.config.with_name("in-flight"), time.monotonic() + 20
        while time.monotonic() < deadline:
            if record.exists() and b"the load of the model large 1" in record.read_bytes():
                node.stop(signal.SIGKILL)
                return b"the load of the model large 1" in record.read_bytes()
        return False

    until(dies_while_loading)
    for _ in range(2):
        node.stop()
        node.start()
        until(lambda: "hearth model revive large" in infer(site, "large", 1)[1], ignoring=OSError)
    send(site, [event("d00", "sos", now_us())])
    site.done("model", "revive", "large")
    until(lambda: infer(site, "large", 1)[0] == 200)


def test_a_long_sequence_is_refused_with_the_length_that_fits_unless_it_costs_little(capped, tmp_path):
    head = '<ir_version: 8, opset_import: ["": 17]> m (float[N, T, 3] x) => (float[N, 3] y) '
    mean = "y = ReduceMean <axes = [1], keepdims = 0>"
    attention = "t = Transpose <perm = [0, 2, 1]> (x) s = MatMul(x, t) w = Softmax(s) v = MatMul(w, x)"
    for model, body in (("attention", f"{attention} {mean} (v)"), ("average", f"{mean} (x)")):
        onnx.save(onnx.parser.parse_model(f"{head} {{ {body} }}"), tmp_path / "model.onnx")
        activate(capped, tmp_path / "model.onnx", model)

    def run(model, rows, length):
        tensor = {"name": "x", "datatype": "FP32", "shape": [rows, length, 3], "data": [1] * (rows * length * 3)}
        return capped.get(f"/v2/models/{model}/infer", token_of(capped.owner), {"inputs": [tensor]})

    until(lambda: run("attention", 1, 2_000)[0] == run("average", 1, 100_000)[0] == 200, "both answer")
    status, said = run("attention", 1, 18_000)
    assert status == 400 and 2_000 < int(re.search(r"the longest that fits is (\d+)", said)[1]) < 10_000
    status, said = run("attention", 100, 2_000)
    assert status == 400 and "send at most" in said


def test_a_call_of_countless_small_values_is_refused_before_it_is_parsed(capped):
    body = b'{"events": [' + b"{}," * 2_000_000 + b"{}]}"
    assert "send it in parts" in capped.get("/v1/rpc/Events/Append", token_of(capped.owner), body)[1]
