"""Events from frames. Each column of values is an event kind, and each filled cell an event."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256
from math import isnan
from struct import pack
from time import time as now_s
from typing import Any, Optional, Union
from uuid import uuid4

import numpy as np

from ..errors import HearthError
from . import columns
from .columns import Frame, Time, pa
from .features import VALUE_MAX, Field, category_code
from .session import Key, Receipt, Session, batches

# As `adbc_ingest` has it, with the same ids: flight/src/ingest/events.rs.
SOURCE = "frame"
AHEAD_MAX_S = 300
KIND_BYTES_MAX = 32
KINDS_MAX = 64
EVENTS_PER_CALL = 5_000
NUMBER_UNIT, CATEGORY_UNIT = "1", "category"
# The field of a frame that has only keys and times.
OCCURRENCE = "event"
RECORDED = ("SELECT event_id FROM {sent} SEMI JOIN (SELECT event_id FROM sensor_event WHERE source = ? "
            "AND ts BETWEEN make_timestamp(?::BIGINT) AND make_timestamp(?::BIGINT)) AS recorded USING (event_id)")
CHECKED_AT_ONCE = 100_000


@dataclass(frozen=True)
class Event:
    """One occurrence, for `Model.decide`. Its id and time are fixed, so deciding on it again is a retry."""

    id: str
    key: str
    time_us: int
    values: dict[str, float]

    def messages(self) -> list[dict[str, Any]]:
        """One for each kind."""
        return [{"source": SOURCE, "event_id": f"{self.id}:{kind}", "device_id": self.key, "kind": kind,
                 "event_time_us": self.time_us, "value": value} for kind, value in self.values.items()]


class Events:
    """The events of an entity type. `events.heat` or `events["heat"]` is a column, to be aggregated in a view."""

    def __init__(self, session: Session, prefix: str, key: Key, add_keys: Callable[[Sequence[str]], None],
                 defaults: tuple[Optional[str], Optional[Time]]) -> None:
        self._session, self._prefix, self._key, self._add_keys = session, prefix, key, add_keys
        # The columns of keys and times in the first frame.
        self._key_column, self._time_column = defaults
        # The columns that `event` has looked up.
        self._known_fields: dict[str, Field] = {}

    def __repr__(self) -> str:
        return f"Events({', '.join(self._fields())})"

    def __dir__(self) -> list[str]:
        return [*super().__dir__(), *self._fields()]

    def __getitem__(self, column: str) -> Field:
        kind = self._kinds().get(self._kind_name(column))
        if kind is None:
            raise HearthError(f"no events have the column {column}: there are {', '.join(self._fields()) or 'none'}")
        return Field(kind.name, kind.unit == CATEGORY_UNIT)

    def __getattr__(self, column: str) -> Field:
        return by_attribute(self, column)  # type: ignore[no-any-return]

    def load(self, frame: Frame, *, time: Optional[Time] = None, key: Optional[str] = None) -> Receipt:
        """Adds past events. They count in features, and open no cases."""
        return self._append(frame, time, key, is_history=True)

    def send(self, frame: Frame, *, time: Optional[Time] = None, key: Optional[str] = None) -> Receipt:
        """Adds live events. Active models score them, and may open cases."""
        return self._append(frame, time, key, is_history=False)

    def new_event(self, key: Union[str, int], /, *, id: Union[str, int, None] = None,
                  time: Optional[datetime] = None, **fields: Union[float, str, None]) -> Event:
        """An event of now, or of `time`, with values for some of the columns. It is sent by `Model.decide`.

        To retry from another process, give the same `id` and `time`."""
        values = {}
        for name, value in (fields or {OCCURRENCE: 1}).items():
            field = self._known_fields.get(name) or self._known_fields.setdefault(name, self[name])
            if value is None or (isinstance(value, float) and isnan(value)):
                continue
            if isinstance(value, str) != field.is_category:
                raise HearthError(f"{name} takes {'texts' if field.is_category else 'numbers'}, not {value!r}")
            values[field.kind] = float(category_code(value) if isinstance(value, str) else value)
        time_us = int(now_s() * columns.SECOND_US if time is None else self._session.times({"": [key]}, time)[0])
        return Event(str(uuid4() if id is None else id), columns.keys(pa.array([key]), "key")[0], time_us, values)

    def _kind_name(self, column: str) -> str:
        if self._prefix:
            return columns.plain_name(self._prefix + columns.plain_name(column), KIND_BYTES_MAX)
        return column if column in self._kinds() else columns.plain_name(column, KIND_BYTES_MAX)

    def _kinds(self) -> dict[str, Any]:
        return {each.name: each for each in self._session.call("Kinds/List").kinds}

    def _fields(self) -> list[str]:
        return [name.removeprefix(self._prefix) for name in self._kinds() if name.startswith(self._prefix)]

    def _append(self, frame: Frame, time: Optional[Time], key: Optional[str], is_history: bool) -> Receipt:
        session, given = self._session, columns.read(frame)
        key = self._key.require(given, key or (self._key_column if self._key_column in given else None))
        time = session.time_column(given, time or (self._time_column if self._time_column in given else None))
        keys, times_us = columns.keys(given[key], key), session.times(given, time)
        ahead = np.flatnonzero(times_us > (now_s() + AHEAD_MAX_S) * columns.SECOND_US)
        if len(ahead):
            raise HearthError(f"{len(ahead):,} events lie in the future, first at position {ahead[0]}: check the zone")
        fields = {name: column for name, column in given.items() if name not in (key, time)}
        columns.plain_names(fields)
        values = self._values(fields or {OCCURRENCE: pa.array(np.ones(len(keys)))})
        self._add_keys(keys)
        # The filled cells, oldest first.
        order = np.argsort(times_us, kind="stable")
        matrix, kinds = np.stack(list(values.values()), axis=1)[order], list(values)
        rows, places = np.nonzero(~np.isnan(matrix))
        receipt, first_index = Receipt(), 0
        # Equal events count separately within a frame, and are the same when the frame is sent again.
        repeats: dict[bytes, int] = {}
        newest_us = None
        for part in batches(range(len(rows)), CHECKED_AT_ONCE if is_history else EVENTS_PER_CALL, "sending events"):
            cut, events = slice(part[0], part[-1] + 1), []
            positions = order[rows[cut]]
            for at, time_us, place, value in zip(positions.tolist(), times_us[positions].tolist(),
                                                 places[cut].tolist(), matrix[rows[cut], places[cut]].tolist()):
                if time_us != newest_us:
                    repeats, newest_us = {}, time_us
                content = pack("<qd", time_us, value) + f"{kinds[place]} {keys[at]}".encode()
                repeats[content] = repeats.get(content, 0) + 1
                event_id = f"{sha256(content).hexdigest()[:16]}-0-{repeats[content]}"
                events.append((at, {"source": SOURCE, "event_id": event_id, "device_id": keys[at],
                                    "kind": kinds[place], "event_time_us": time_us, "value": value}))
            index = self._send(self._unrecorded(events, receipt) if is_history else events, is_history, receipt)
            first_index = first_index or index
        session.changed_at = first_index or session.changed_at
        return receipt.checked("events")

    def _values(self, fields: Mapping[str, Any]) -> dict[str, np.ndarray]:
        """The numbers by kind, with NaN for no event. Declares the kinds that are new."""
        known, values, new = self._kinds(), {}, {}
        for name, column in fields.items():
            kind, is_text = self._kind_name(name), pa.types.is_string(column.type)
            if not is_text and not columns.is_number(column):
                raise HearthError(f"column {name} is of the type {column.type}: events take numbers, booleans and "
                                  "categories; leave it out")
            if kind not in known:
                new[kind] = CATEGORY_UNIT if is_text else NUMBER_UNIT
            elif is_text != (known[kind].unit == CATEGORY_UNIT) and column.null_count < len(column):
                raise HearthError(f"column {name} has {'texts' if is_text else 'numbers'}, unlike earlier events")
            if is_text:
                coded = column.dictionary_encode()
                column = pa.array(map(category_code, coded.dictionary.to_pylist()), pa.int64()).take(coded.indices)
            values[kind] = column.cast(pa.float64(), safe=False).to_numpy(zero_copy_only=False)
            beyond = np.flatnonzero(np.abs(values[kind]) > VALUE_MAX)
            if len(beyond):
                raise HearthError(f"column {name} has {values[kind][beyond[0]]:g} at position {beyond[0]}: an event's "
                                  "value lies within ±1e9; scale it, or make it a text if it is an id")
        free = KINDS_MAX - sum(bool(each.declared_by) for each in known.values())
        if len(new) > free:
            raise HearthError(f"{len(new)} columns are new, and the cluster has room for {free} more kinds of events")
        for kind, unit in new.items():
            self._session.call("Kinds/Declare", name=kind, unit=unit, min=-VALUE_MAX, max=VALUE_MAX,
                               actor=self._session.user)
        return values

    def _unrecorded(self, events: list[tuple[int, Any]], receipt: Receipt) -> list[tuple[int, Any]]:
        """The cluster recognises only the newest events as duplicates, so older ones are looked up."""
        if not self._session.caller.free_sql:
            return events
        ids = pa.table({"event_id": [event["event_id"] for _, event in events]})
        period = [events[at][1]["event_time_us"] for at in (0, -1)]
        found = self._session.query_in_parts(RECORDED, ids, "looking for known events", [SOURCE, *period])
        recorded = {each for part in found for each in part["event_id"].to_pylist()}
        receipt.known += len(recorded)
        return [each for each in events if each[1]["event_id"] not in recorded]

    def _send(self, events: list[tuple[int, Any]], is_history: bool, receipt: Receipt) -> int:
        """Gives the first log index that has a new event, or 0."""
        first_index, marks = 0, {"attributes": {"replay": "1"}} if is_history else {}
        for at in range(0, len(events), EVENTS_PER_CALL):
            part = events[at:at + EVENTS_PER_CALL]
            answer = self._session.call("Events/Append", events=[{**event, **marks} for _, event in part])
            receipt.added += answer.accepted
            receipt.known += answer.duplicates
            receipt.rejected.update((part[each.position][0], each.reason) for each in answer.rejected)
            first_index = first_index or (answer.log_index if answer.accepted else 0)
        return first_index


class UnknownColumnError(HearthError, AttributeError):
    """Notebooks look for attributes that do not exist, and expect an AttributeError."""


def by_attribute(owner: Any, column: str) -> Any:
    if column.startswith("_"):
        raise AttributeError(column)
    try:
        return owner[column]
    except HearthError as error:
        raise UnknownColumnError(str(error)) from None
