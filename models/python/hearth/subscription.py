"""Subscribes to the scores that a cluster computes."""

from __future__ import annotations

import logging
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import Any, Optional

from .cluster import START_HEADER, WITHIN_S, Cluster, Headers, Stream, UnavailableError
from .errors import HearthError
from .login import Login

HISTORY_HEADER = "hearth-history"
RETRY_AFTER_S = 0.25
# How long a subscription waits if no node accepts a connection, as during a restart.
RESTART_WITHIN_S = 4


class _Subscription:
    """Keeps the position of the next score, and moves to another node when its own fails."""

    def __init__(self, login: Login, request: dict[str, Any], connection: ExitStack) -> None:
        self._login, self._request, self._connection = login, request, connection
        # The node in use is the last, so it is asked last when it has failed.
        self._nodes = login.addresses.split(",")
        self._stream = self._connect((), 0)

    def updates(self) -> Iterator[Any]:
        while True:
            cause = "the node has ended it"
            try:
                for update in self._stream:
                    # Older nodes have no such field.
                    if not getattr(update, "provisional", False):
                        self._request.update(from_log_index=update.log_index, from_seq=update.seq + 1)
                    yield update
            except UnavailableError as error:
                cause = str(error)
            logging.getLogger("hearth").warning("the subscription at %s is interrupted: %s", self._nodes[-1], cause)
            history = [each for each in self._stream.headers.items() if each[0] == HISTORY_HEADER]
            # A node that has lost the leader refuses a linearizable read.
            self._stream = self._connect([("hearth-read", "linearizable"), *history], WITHIN_S)

    def _connect(self, headers: Headers, patience_s: float) -> Stream:
        """Asks every node once, and again for `patience_s`. Only the leader takes a provisional subscription."""
        begun, limit_s = time.monotonic(), min(patience_s, RESTART_WITHIN_S)
        refusals: dict[str, str] = {}
        while len(refusals) < len(set(self._nodes)) or time.monotonic() - begun < limit_s:
            node = self._nodes.pop(0)
            self._nodes.append(node)
            self._connection.close()
            if node in refusals:
                time.sleep(RETRY_AFTER_S)
            try:
                cluster = self._connection.enter_context(Cluster(login=replace(self._login, addresses=node)))
                limit_s = patience_s
                stream = cluster.subscribe("hearth.v1.Scores/Watch", self._request, headers)
            except UnavailableError as error:
                refusals[node] = str(error)
                continue
            if START_HEADER in stream.headers:
                self._request["from_log_index"] = int(stream.headers[START_HEADER])
            return stream
        raise HearthError("; ".join(dict.fromkeys(refusals.values())))


@contextmanager
def watch(model: str = "", *, address: Optional[str] = None, **request: Any) -> Iterator[Iterator[Any]]:
    """Gives the updates of the gRPC call `Scores.Watch`, from the start of the `with` block on.

    `request` has the call's other fields, such as `entities`, `bands` or `from_log_index`. If the node fails or
    freezes, the stream goes on at another address without a gap or a repeat. If no node takes it, `HearthError` is
    raised; to resume later, pass the last update's `log_index` as `from_log_index` and its `seq` + 1 as `from_seq`.
    """
    for name in ("entities", "bands"):
        # Protobuf would take each letter for an item.
        if isinstance(request.get(name), str):
            raise HearthError(f"{name} is a list: write {name}=[{request[name]!r}]")
    with ExitStack() as connection:
        yield _Subscription(Login.find(address), {"model": model, **request}, connection).updates()
