"""SQL reaches a node behind another address, and a node with a part of its data does not answer."""

from conftest import Dev, free_base_port, hearth
from launcher import until
from node import Node


def addresses(host, base):
    return "".join(f'{name} = "{host}:{base + n}"\n' for n, name in enumerate(("grpc", "flight", "raft", "http")))


def test_sql_uses_the_given_address_where_the_advertised_one_is_closed(tmp_path):
    base, config = free_base_port(1), tmp_path / "node.toml"
    config.write_text(f'[node]\nid = 1\ncluster_id = "c"\ndir = "{tmp_path}/data"\n[listen]\n'
                      f'{addresses("127.0.0.1", base)}[[cluster.members]]\nid = 1\n{addresses("127.0.0.2", base)}')
    node = Node(config)
    try:
        node.start()
        node.wait_ready()
        asked = hearth("sql", "SELECT 7 AS n", "--format", "csv", address=node.grpc)
        assert asked.stdout.split() == ["n", "7"], asked.stderr
    finally:
        node.stop()


def test_a_node_that_was_stopped_while_filling_refuses_sql_until_it_is_full(tmp_path):
    dev = Dev(tmp_path, "--bare")
    dev.ready()
    dev.stop()
    first, second = (Node(tmp_path / f"node{n}/node.toml") for n in (1, 2))
    marker = tmp_path / "node1/filling"
    marker.touch()

    def count():
        return hearth("sql", "SELECT count(*) FROM resident", "--read", "local", address=first.grpc)

    try:
        first.start()
        until(first.status, "it listens", 60)
        assert "still filling" in count().stderr
        second.start()
        until(lambda: not marker.exists() and count().returncode == 0, "it is full", 60)
    finally:
        first.stop()
        second.stop()
