"""Subscribes to the scores that a cluster computes."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Optional

from .cluster import Cluster
from .errors import HearthError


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
    with Cluster(address) as cluster:
        yield cluster.subscribe("hearth.v1.Scores/Watch", {"model": model, **request})
