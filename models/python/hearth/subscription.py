"""Subscribes to the scores that a cluster computes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import Any, Optional

from .cluster import Cluster, UnavailableError
from .errors import HearthError
from .login import Login


@contextmanager
def watch(model: str = "", *, address: Optional[str] = None, **request: Any) -> Iterator[Iterator[Any]]:
    """Gives the updates of the gRPC call `Scores.Watch`, from the start of the `with` block on.

    `request` has the call's other fields, such as `entities`, `bands` or `from_log_index`. A broken stream raises
    `HearthError`; to resume, pass the last update's `log_index` as `from_log_index` and its `seq` + 1 as `from_seq`.
    """
    for name in ("entities", "bands"):
        # Protobuf would take each letter for an item.
        if isinstance(request.get(name), str):
            raise HearthError(f"{name} is a list: write {name}=[{request[name]!r}]")
    login, refusals = Login.find(address), []
    # Only the leader takes a provisional subscription.
    for node in login.addresses.split(","):
        with ExitStack() as stack:
            try:
                cluster = stack.enter_context(Cluster(login=replace(login, addresses=node)))
                updates = cluster.subscribe("hearth.v1.Scores/Watch", {"model": model, **request})
            except UnavailableError as error:
                refusals.append(str(error))
                continue
            yield updates
            return
    raise HearthError("; ".join(dict.fromkeys(refusals)))
