"""What all objects of one client share: its connection, its caller, and how it reads times and returns frames."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Optional, TypeVar, get_args

import numpy as np

from .. import toml_text
from ..cluster import LINEARIZABLE, Cluster
from ..errors import HearthError
from ..login import Login
from ..progress import Progress
from ..sql import Sql
from . import columns
from .columns import Frame, FrameKind, Time, pa

T = TypeVar("T")
# That of a cluster whose zone has not been set.
DEFAULT_ZONE = "+08:00"
WITHIN_S = 120


@dataclass(frozen=True)
class Key:
    """The key of an entity type. `names` are the plain names that its column may have in a frame."""

    names: tuple[str, ...]
    is_integer: bool = False

    def find(self, given: Mapping[str, Any], name: Optional[str]) -> Optional[str]:
        """The column that the caller names, or else the one that has the key's name."""
        if name is not None:
            columns.take(given, name)
            return name
        return next((each for wanted in self.names for each in given if columns.plain_name(each) == wanted), None)

    def require(self, given: Mapping[str, Any], name: Optional[str]) -> str:
        found = self.find(given, name)
        if found is None:
            raise HearthError(f"the frame has no column {self.names[0]}: name the column of keys with key=")
        return found


@dataclass
class Receipt:
    """What became of the rows or events of one call. `known` ones were in the cluster already.

    `earlier` rows are older than their key's newest. Training sets have them, but they change no present value."""

    added: int = 0
    known: int = 0
    earlier: int = 0
    # The reasons, by position in the frame.
    rejected: dict[int, str] = field(default_factory=dict)

    def __repr__(self) -> str:
        earlier = f"{self.earlier:,} earlier, " if self.earlier else ""
        return f"{self.added:,} added, {earlier}{self.known:,} known, {len(self.rejected):,} rejected"

    def reasons(self) -> str:
        return "; ".join(f"position {at}: {reason}" for at, reason in sorted(self.rejected.items())[:3])

    def checked(self, what: str) -> Receipt:
        if self.rejected:
            raise HearthError(f"{what}: {self!r} ({self.reasons()}); correct these rows and repeat the call")
        return self


class Session:
    def __init__(self, login: Login, frames: FrameKind, zone: Optional[str], flight: Optional[str]) -> None:
        if frames not in get_args(FrameKind):
            raise HearthError(f"frames={frames!r} is none of {', '.join(get_args(FrameKind))}")
        self.cluster, self.frames = Cluster(login=login), frames
        self.caller = self.call("Access/GetMyself")
        self.user: str = self.caller.name if login.token else os.environ.get("USER") or "operator"
        self.sql = Sql(self.cluster, self.user, flight)
        self.zone = columns.zone_of(zone or self.caller.time_zone or DEFAULT_ZONE)
        # The columns without a zone that need no further note. None if the caller has chosen the zone.
        self._noted: Optional[set[str]] = None if zone else set()
        # The first log entry of the last call that changed what models read. Subscriptions start there.
        self.changed_at = 0
        # When the nodes will have added up the scores that this client has asked for.
        self.counted_at = 0.0
        # By NAME@VERSION and feature: the distinct numbers in the training sets of each view.
        self.trained_on: dict[str, dict[str, np.ndarray]] = {}

    def call(self, method: str, /, **request: Any) -> Any:
        """A call of hearth.v1, which sees everything that was acknowledged before it."""
        return self.cluster.call(f"hearth.v1.{method}", [request], WITHIN_S, [LINEARIZABLE])

    def frame(self, values: Any, like: Any = None) -> Frame:
        return columns.write(values, self.frames, like)

    def site_table(self, name: str) -> Optional[dict[str, Any]]:
        """The declaration of a table of the site's own, or of the columns that it adds to a built-in one."""
        tables = map(toml_text.loads, self.call("Feeds/GetSite").tables)
        return next((each for each in tables if each["name"] == name), None)

    def key_of(self, entity: str) -> Key:
        """`entity` is written as in a view."""
        table = self.site_table(entity.removeprefix("site:")) if entity.startswith("site:") else None
        if table is None or not table["has_own_key"]:
            return Key((f"{entity}_key", f"{entity}_id", "entity") if entity else ("entity",))
        column = table["columns"][0]
        return Key((column["name"], "entity"), column["type"] == "integer" and table["about"] == "nothing")

    def time_column(self, given: Mapping[str, Any], time: Optional[Time]) -> Time:
        """What the caller names, or else the only column of times."""
        found = [name for name, column in given.items() if columns.is_time(column)]
        if time is None and len(found) != 1:
            raise HearthError(f"name the column of times with time=: the frame has {', '.join(given)}")
        return found[0] if time is None else time

    def times(self, given: Mapping[str, Any], time: Time) -> np.ndarray:
        """Each row's time in microseconds since 1970."""
        count = len(next(iter(given.values())))
        name, column = (time, columns.take(given, time)) if isinstance(time, str) else ("time", pa.array([time]))
        columns.require_values(column, name)
        return np.resize(self.instants(column, name).cast(pa.int64()).to_numpy(), count)

    def instants(self, column: Any, name: str) -> Any:
        """Timestamps in UTC. Every call of the client reads a time without a zone here, and so in the same way."""
        column = columns.as_timestamps(column, name)
        if column.type.tz is not None or column.null_count == len(column):
            return column.cast(pa.timestamp("us", "UTC"))
        if self._noted is not None and name not in self._noted:
            self._noted.add(name)
            note(f"{name} has no time zone and is read as {self.zone}; zone= of connect() and local() changes that")
        local_us = column.cast(pa.int64()).fill_null(0).to_numpy()
        is_empty = column.is_null().to_numpy(zero_copy_only=False)
        return columns.timestamps(pa.array(columns.to_utc(local_us, self.zone), mask=is_empty))


def note(message: str) -> None:
    print(message, file=sys.stderr)


def batches(items: Sequence[T], size: int, label: str) -> Iterator[Sequence[T]]:
    """Slices of `items`, with progress on stderr."""
    with Progress(label, len(items)) as progress:
        for at in range(0, len(items), size):
            progress.show(at)
            yield items[at:at + size]
