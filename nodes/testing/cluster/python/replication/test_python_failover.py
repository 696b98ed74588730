"""The Python client goes on when the node that it uses, the leader, is killed."""

import signal
from contextlib import ExitStack
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from conftest import Dev
from launcher import PATIENCE_S, until
from node import Node
from sklearn.linear_model import LinearRegression

import hearth


def test_calls_sql_and_a_subscription_move_to_another_node(tmp_path):
    dev = Dev(tmp_path / "nodes", "--bare")
    try:
        nodes = [Node(Path(node["config"])) for node in dev.ready().nodes]
    finally:
        dev.stop()
    with ExitStack() as running:
        for node in nodes:
            node.start()
            running.callback(node.stop, signal.SIGKILL)
        for node in nodes:
            node.wait_ready()
        leader = until(lambda: nodes[0].status().get("leader_id")) - 1
        h = running.enter_context(hearth.connect([node.grpc for node in nodes[leader:] + nodes[:leader]]))
        rows = pd.DataFrame({"id": range(20), "ts": pd.Timestamp.now("UTC"), "flow": np.arange(20.0)})
        pumps = h.entity("pump", rows[["id"]], key="id")
        events = pumps.events(rows)
        view = pumps.view(flow=events.flow.sum("1d"))
        X = view.at(rows)
        model = h.push(LinearRegression().fit(X, X.flow), X, name="flow").activate()
        scores = running.enter_context(model.watch(3, timeout=3 * PATIENCE_S))
        assert next(scores).score == pytest.approx(3, abs=1e-3)

        nodes[leader].stop(signal.SIGKILL)
        assert view.at(rows).equals(X)
        events.send(rows.assign(flow=100))
        assert next(scores).score == pytest.approx(103, abs=1e-3)
        np.testing.assert_allclose(model.score(rows.id).score, rows.flow + 100, atol=1e-3)

        for node in nodes:
            node.stop(signal.SIGKILL)
        with pytest.raises(hearth.HearthError, match="no node answered"):
            h.sql("SELECT 1")
