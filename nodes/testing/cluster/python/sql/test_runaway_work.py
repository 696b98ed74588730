"""A statement ends at most the SQL process, and a node that dies says what it was running."""

import fcntl
import os
import re
import resource
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import onnx
import pyarrow as pa
import pytest
from api_client import Api, load_district, sos
from cities import Member
from flight_sql import rows
from launcher import time_limit, until
from node import Node
from secure_cluster import secure_cluster, token_of
from sensor_events import event, now_us, send

ENDLESS = "SELECT count(*) AS endless FROM range(1000000) a, range(1000000) b WHERE hash(a.range, b.range, '王芳') = 1"
HUNGRY = [
    "SELECT len(list(i)) FROM range(300000000) t(i)",
    "SELECT median(i) FROM range(2000000000) t(i)",
    "SELECT mode(i) FROM range(200000000) t(i)",
    "SELECT len(range(300000000))",
    "SELECT length(repeat('xy', 1e9::BIGINT))",
    "SELECT json_structure(repeat('[', 5000000) || repeat(']', 5000000))",
    "SELECT count(*) FROM (SELECT unnest(range(i, i + 500000)) FROM range(2000) t(i))",
    "SELECT repeat('x', 120000000 + i) FROM range(1) t(i)",
]
CRASHING = "SELECT (repeat('[', 600000) || repeat(']', 600000))::JSON::VARIANT::VARCHAR"
UNINTERRUPTIBLE = "SELECT levenshtein(repeat('a', 900000), repeat('b', 900000)) AS stuck"
# It lasts three seconds, however fast the machine is.
SLOW = "SELECT count(sleep_ms(30 + 0 * i)) AS n FROM range(100) t(i)"
# Its work is large only for the input 12345, so validation is quick.
SLOW_MODEL = f"""<ir_version: 8, opset_import: ["": 17]>
loop (float[N, 1] x) => (float[N, 1] y)
<float slow = {{12345}}, int64[2] large = {{2000, 2000}}, int64[2] small = {{1, 1}}> {{
    largest = ReduceMax <keepdims = 0> (x)
    is_slow = Equal(largest, slow)
    shape = Where(is_slow, large, small)
    m0 = ConstantOfShape(shape)
    {" ".join(f"m{n + 1} = MatMul(m{n}, m{n})" for n in range(100))}
    zero = ReduceMax(m100)
    y = Add(x, zero)
}}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("runaway"), flags=("--bare",)) as secure:
        load_district(Api(secure), 1, 0)
    config = secure.folder / "node1/node.toml"
    config.write_text(re.sub(r"warehouse_mib = \d+", "warehouse_mib = 128", config.read_text()))
    site = Member(secure.cluster, secure.folder, [Node(config)])
    try:
        site.start()
        yield site
    finally:
        site.stop()


def query(site, sql):
    return site.get("/v1/sql", token_of(site.owner), {"sql": sql})


def is_running(node, words):
    slots = re.findall(b".{1,1024}", node.config.with_name("in-flight").read_bytes(), re.S)
    running = b"".join(slot.partition(b"\0")[0] for slot in slots).decode()
    return all(it in running for it in words)


def start(pool, site, sql, words):
    """Returns once the statement runs. It is checked first, so that its check is not taken for its run."""
    with Api(site).connect() as connection, connection.cursor() as cursor:
        cursor.adbc_prepare(sql)
    answer = pool.submit(query, site, sql)
    until(lambda: is_running(site.nodes[0], [words]), "the statement runs", why=answer.result)
    return answer


@pytest.fixture
def capped(site):
    """The kernel does not enforce this kind of cap, which needs no privileges. So the node's peak is checked."""
    pid = site.nodes[0].process.pid

    def peak():
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) << 10

    before = peak()
    resource.prlimit(pid, resource.RLIMIT_RSS, (before + (600 << 20), resource.RLIM_INFINITY))
    yield site
    resource.prlimit(pid, resource.RLIMIT_RSS, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    assert peak() < before + (200 << 20)


def test_hungry_queries_end_alone_under_a_memory_cap(capped):
    for sql in HUNGRY:
        status, text = query(capped, sql)
        assert status == 429 and "too much memory" in text, (sql, text[:200])


def test_a_statement_that_crashes_is_told_so_and_named_by_doctor(site):
    before = site.sql_restarts()
    status, text = query(site, CRASHING)
    assert status == 400 and "crashed this node's SQL process" in text, text
    assert query(site, "SELECT 1")[0] == 200
    assert site.sql_restarts() == before + 1
    assert "it crashed while it ran: SELECT (repeat(?, ?)" in site.run("doctor").stdout


@pytest.mark.parametrize(("guilty", "cause"), [(HUNGRY[1], "too much memory"), (CRASHING, "crashed|too much memory")])
def test_of_several_suspects_only_the_guilty_one_fails(capped, guilty, cause):
    with ThreadPoolExecutor() as pool:
        slow = start(pool, capped, SLOW, "sleep_ms")
        assert re.search(cause, query(capped, guilty)[1])
        assert slow.result()[0] == 200


def test_endless_statements_end_in_time_and_keep_no_core(site):
    [node] = site.nodes
    usual = node.config.read_text()
    site.stop()
    node.config.write_text(re.sub(r"query_ms = \d+", "query_ms = 4000", usual))
    site.start()
    node.config.write_text(usual)
    child = node.sql_process()
    with ThreadPoolExecutor() as pool:
        endless = pool.submit(query, site, ENDLESS)
        assert Api(site)("Events/Append", events=[sos("d00")]).accepted == 1
        assert site.sql("SELECT kind FROM alert") == [{"kind": "sos"}]
        assert "may take 4 s" in endless.result()[1]
    assert node.sql_process() == child
    assert "may take 4 s" in query(site, UNINTERRUPTIBLE)[1]
    until(lambda: not Path(f"/proc/{child}").exists(), "the process was replaced")
    until(lambda: query(site, "SELECT 1")[0] == 200)
    site.stop()
    site.start()


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGSTOP])
def test_a_killed_or_frozen_sql_process_is_replaced_and_sessions_go_on(site, how):
    with ThreadPoolExecutor() as pool, Api(site).connect() as connection, connection.cursor() as prepared:
        prepared.adbc_ingest("mine", pa.table({"k": ["r0", "r1"]}), mode="replace", temporary=True)
        sql = "SELECT count(*) FROM mine, node_status, portrait('r00') WHERE k <> ?"
        prepared.execute(sql, ["r0"])
        assert prepared.fetchall() == [(1,)]
        child, innocent = site.nodes[0].sql_process(), start(pool, site, ENDLESS, "AS endless")
        assert Path(f"/proc/{child}/oom_score_adj").read_text() == "1000\n"
        began = time.monotonic()
        os.kill(child, how)
        status, text = innocent.result()
        assert status == 503 and "ask again" in text, text
        until(lambda: query(site, "SELECT count(*) FROM resident")[0] == 200)
        assert time.monotonic() - began < time_limit(5)
        prepared.execute(sql, ["none"])
        assert prepared.fetchall() == [(2,)]


def test_without_a_sql_process_the_desk_goes_on_and_no_row_is_lost_or_doubled(site):
    api, node = Api(site), site.nodes[0]
    with ThreadPoolExecutor() as pool, node.config.with_name("hearth.duckdb").open("r+b") as file:
        # Once the test has DuckDB's lock, no new process can open the file.
        locked = pool.submit(fcntl.lockf, file, fcntl.LOCK_EX)
        send(site, [event(f"kitchen{at}", "battery", now_us(), value=90) for at in range(500)])
        os.kill(node.sql_process(), signal.SIGKILL)
        locked.result()
        send(site, [event("kitchen0", "gas", now_us(), value=40)])
        [case] = [it for it in api("Alerts/List").alerts if it.kind == "gas_leak"]
        assert api("Alerts/List", alert_id=case.alert_id, by_urgency=True).alerts
        api("Alerts/Act", alert_id=case.alert_id, action="ack")
        assert query(site, "SELECT count(*) FROM alert")[0] == 503
    sql = "SELECT count(*) n, count(DISTINCT event_id) ids FROM sensor_event WHERE device_id LIKE 'kitchen%'"
    assert site.sql(sql) == [{"n": 501, "ids": 501}]


def test_long_values_arrive_whole(site):
    with Api(site).connect() as connection:
        table = rows(connection, "SELECT i, repeat('x', 20000 + i) AS text FROM range(1000) t(i)")
    assert [len(it) for it in table["text"].to_pylist()] == list(range(20000, 21000))


def test_a_result_that_arrow_cannot_read_is_refused(site):
    status, text = query(site, "SELECT " + "[" * 80 + "1" + "]" * 80)
    assert status == 400 and "nested too deep" in text, text


def test_the_sql_process_ends_with_its_node(site):
    node, child = site.nodes[0], site.nodes[0].sql_process()
    os.kill(child, signal.SIGSTOP)
    node.stop(signal.SIGKILL)
    until(lambda: not Path(f"/proc/{child}/exe").exists(), "the child has ended")
    site.start()
    child = node.sql_process()
    site.stop()
    assert not Path(f"/proc/{child}").exists()
    site.start()


def is_frozen_with(node, words):
    """A statement is named while it is checked and while it runs, so the node is halted to look."""
    node.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
    if is_running(node, words):
        return True
    node.process.send_signal(signal.SIGCONT)
    return False


def test_a_node_names_the_statement_and_the_model_that_it_died_in(site, tmp_path):
    onnx.save(onnx.parser.parse_model(SLOW_MODEL), tmp_path / "loop.onnx")
    site.done("model", "push", tmp_path / "loop.onnx", "--name", "loop", "--version", "1")
    officer, [node] = Api(site).account("officer", "model_officer"), site.nodes
    for action in ("approve", "activate"):
        officer("Models/Change", name="loop", version="1", action=action)
    assert query(site, "SELECT 1 AS finished")[0] == 200
    words = "AS endless", "the model loop 1"
    tensor = {"name": "x", "datatype": "FP32", "shape": [1, 1], "data": [12345]}
    with ThreadPoolExecutor() as pool:
        run = pool.submit(site.get, "/v2/models/loop/infer", token_of(site.owner), {"inputs": [tensor]})
        pool.submit(query, site, ENDLESS)
        until(lambda: is_frozen_with(node, words), "both run", 30, run.result)
        node.stop(signal.SIGKILL)
    site.start()
    for text in (site.run("doctor").stdout, node.config.with_suffix(".log").read_text()):
        assert all(it in text for it in words) and "王芳" not in text and "AS finished" not in text, text
    site.stop()
    site.start()
    assert "died" not in site.run("doctor").stdout
