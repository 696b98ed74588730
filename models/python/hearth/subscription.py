"""Subscribes to the scores that a cluster computes."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any, Optional

from .cluster import LINEARIZABLE, START_HEADER, WITHIN_S, Cluster, Headers, Refused, Stream, UnavailableError
from .errors import HearthError
from .login import Login

HISTORY_HEADER = "hearth-history"


class Subscription:
    """Keeps the position of the next score, and moves to another node when its own fails."""

    def __init__(self, login: Login, request: dict[str, Any]) -> None:
        for name in ("entities", "bands"):
            # Protobuf would take each letter for an item.
            if isinstance(request.get(name), str):
                raise HearthError(f"{name} is a list: write {name}=[{request[name]!r}]")
        self._request, self._cluster = request, Cluster(login=login)
        self._has_ended = False
        try:
            self._stream = self._connect((), 0)
        except BaseException:
            self._cluster.close()
            raise

    def close(self) -> None:
        self._end()
        self._cluster.close()

    def updates(self, timeout: Optional[float] = None) -> Iterator[Any]:
        """Ends `timeout` seconds after the first update is asked for."""
        deadline = time.monotonic() + (float("inf") if timeout is None else timeout)
        timer = threading.Timer(timeout or 0, self._end)
        timer.daemon = True
        if timeout is not None:
            timer.start()
        try:
            while not self._has_ended:
                cause = "the node has ended it"
                try:
                    for update in self._stream:
                        if not update.provisional:
                            self._request.update(from_log_index=update.log_index, from_seq=update.seq + 1)
                        yield update
                except Refused as error:
                    if not self._has_ended and not isinstance(error, UnavailableError):
                        raise
                    cause = str(error)
                if not self._has_ended:
                    self._resume(cause, min(WITHIN_S, deadline - time.monotonic()))
        finally:
            timer.cancel()

    def _end(self) -> None:
        self._has_ended = True
        self._stream.cancel()

    def _resume(self, cause: str, patience_s: float) -> None:
        logging.getLogger("hearth").warning("the subscription at %s is interrupted: %s", self._cluster.address, cause)
        history = [each for each in self._stream.headers.items() if each[0] == HISTORY_HEADER]
        self._cluster.leave()
        # A node that has lost the leader refuses a linearizable read.
        self._stream = self._connect([LINEARIZABLE, *history], patience_s)

    def _connect(self, headers: Headers, patience_s: float) -> Stream:
        """Only the leader takes a provisional subscription."""
        cluster = self._cluster
        stream = cluster.retry(lambda: cluster.subscribe("hearth.v1.Scores/Watch", self._request, headers), patience_s)
        if START_HEADER in stream.headers:
            self._request["from_log_index"] = int(stream.headers[START_HEADER])
        return stream


@contextmanager
def watch(model: str = "", *, address: Optional[str] = None, timeout: Optional[float] = None,
          **request: Any) -> Iterator[Iterator[Any]]:
    """Gives the updates of the gRPC call `Scores.Watch`, from the start of the `with` block on, for `timeout` seconds.

    `request` has the call's other fields, such as `entities`, `bands` or `from_log_index`. If the node fails or
    freezes, the stream goes on at another address without a gap or a repeat. If no node takes it, `HearthError` is
    raised; to resume later, pass the last update's `log_index` as `from_log_index` and its `seq` + 1 as `from_seq`.
    """
    with closing(Subscription(Login.find(address), {"model": model, **request})) as subscription:
        yield subscription.updates(timeout)
