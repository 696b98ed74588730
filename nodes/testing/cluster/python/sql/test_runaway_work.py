"""A query that wants too much ends alone, and a node that dies says what it was running."""

import os
import re
import resource
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import onnx
import pytest
from api_client import Api, load_district, sos
from cities import Member
from launcher import until
from node import Node
from secure_cluster import secure_cluster, token_of

ENDLESS = "SELECT count(*) AS endless FROM range(1000000) a, range(1000000) b WHERE hash(a.range, b.range, '王芳') = 1"
HUNGRY = [
    "SELECT len(list(i)) FROM range(300000000) t(i)",
    "SELECT median(i) FROM range(2000000000) t(i)",
    "SELECT mode(i) FROM range(200000000) t(i)",
    "SELECT len(range(300000000))",
    "SELECT length(repeat('xy', 1e9::BIGINT))",
    "SELECT json_structure(repeat('[', 5000000) || repeat(']', 5000000))",
    "SELECT levenshtein(repeat('a', 300000), repeat('b', 300000))",
]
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
    text = re.sub(r"warehouse_mib = \d+", "warehouse_mib = 128", config.read_text())
    config.write_text(re.sub(r"query_ms = \d+", "query_ms = 8000", text))
    site = Member(secure.cluster, secure.folder, [Node(config)])
    try:
        site.start()
        yield site
    finally:
        site.stop()


def query(site, sql):
    return site.get("/v1/sql", token_of(site.owner), {"sql": sql})


def test_hungry_and_endless_queries_end_alone_under_a_memory_cap(site):
    """The kernel does not enforce this kind of cap, which needs no privileges. So the peak is compared with it."""
    pid = site.nodes[0].process.pid

    def peak():
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) << 10

    cap = peak() + (600 << 20)
    resource.prlimit(pid, resource.RLIMIT_RSS, (cap, cap))
    for sql in HUNGRY:
        assert "too much memory" in query(site, sql)[1], sql
        assert peak() < cap, sql
    with ThreadPoolExecutor() as pool:
        endless = pool.submit(query, site, ENDLESS)
        assert Api(site)("Events/Append", events=[sos("d00")]).accepted == 1
        assert site.sql("SELECT kind FROM alert") == [{"kind": "sos"}]
        assert "may take 8 s" in endless.result()[1]


def is_frozen_with(node, words):
    """A statement is named while it is checked and while it runs, so the node is halted to look."""
    node.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
    slots = re.findall(b".{1,1024}", node.config.with_name("in-flight").read_bytes(), re.S)
    running = b"".join(slot.partition(b"\0")[0] for slot in slots).decode()
    if all(it in running for it in words):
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
