"""Scores as frames, and as a typed stream."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Optional, Union

from ..cluster import LINEARIZABLE
from ..errors import warn
from ..subscription import Subscription
from . import columns
from .columns import Frame, pa
from .session import WITHIN_S, Key, Session, batches

# One key, several, or a frame that has them in a column.
Entities = Union[str, int, Iterable[Any], Frame]
ENTITIES_PER_CALL = 1_000
# Nodes replicate their counts every second, and no call waits for that.
COUNTED_WITHIN_S = 2.5


@dataclass(frozen=True)
class Score:
    """A stored score. `reasons` has the contributions of the strongest features."""

    entity: Union[str, int]
    score: float
    band: str
    time: datetime
    model: str
    version: str
    coverage: Optional[float]
    reasons: dict[str, float]
    log_index: int
    seq: int


class Watch(Iterator[Score]):
    """A subscription. It ends with its timeout, `close()`, or the end of a `with` block."""

    def __init__(self, subscription: Subscription, key: Key, timeout: Optional[float], read_index: int) -> None:
        self._subscription, self._key = subscription, key
        self._updates = (each for each in subscription.updates(timeout) if each.read_index >= read_index)

    def __next__(self) -> Score:
        update = next(self._updates, None)
        if update is None:
            self.close()
            raise StopIteration("no further score came in time; one that stays the same is not sent again")
        return Score(
            entity=int(update.entity) if self._key.is_integer else update.entity,
            score=update.score, band=update.band, model=update.model, version=update.version,
            time=columns.EPOCH.replace(tzinfo=timezone.utc) + timedelta(microseconds=update.scored_us),
            coverage=optional(update, "coverage"), reasons={it.feature: it.contribution for it in update.reasons},
            log_index=update.log_index, seq=update.seq)

    def close(self) -> None:
        self._subscription.close()

    __del__ = close

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def optional(message: Any, name: str) -> Any:
    return getattr(message, name) if message.HasField(name) else None


def read_entities(entities: Entities, key: Key) -> dict[str, Any]:
    """The columns of a frame; keys by themselves are one column."""
    if columns.kind_of(entities) or isinstance(entities, Mapping):
        return columns.read(entities)
    listed = entities if isinstance(entities, Iterable) and not isinstance(entities, str) else [entities]
    return {key.names[0]: columns.array(listed, key.names[0])}


def by_key(session: Session, request: Mapping[str, Any], keys: Sequence[str]) -> list[Any]:
    """The responses of `Scores.ScoreMany`, which count for drift and are compared with a shadow."""
    cluster, answers = session.cluster, []
    for part in batches(keys, ENTITIES_PER_CALL, f"scoring with {request['model']}"):
        def attempt(part: Sequence[str] = part) -> list[Any]:
            asked = [{**request, "entities": part}]
            return list(cluster.answers("hearth.v1.Scores/ScoreMany", asked, WITHIN_S, [LINEARIZABLE]))

        answers += cluster.retry(attempt)
    session.counted_at = time.monotonic() + COUNTED_WITHIN_S
    return answers


def by_row(session: Session, model: str, given: Mapping[str, Any]) -> list[Any]:
    """The predictions of `Scores.Predict`, for rows that bring features or request values."""
    rows = list(zip(*(column.to_pylist() for column in given.values())))
    predictions = []
    for part in batches(rows, ENTITIES_PER_CALL, f"scoring with {model}"):
        cells = [{"cells": [_cell(value) for value in row]} for row in part]
        predictions += session.call("Scores/Predict", model=model, columns=list(given), rows=cells).predictions
    return predictions


def score_columns(answers: Sequence[Any]) -> dict[str, Any]:
    """Of the answers of either call."""
    failed = [each.error for each in answers if each.error]
    if failed:
        warn(f"{len(failed):,} of {len(answers):,} rows have no score; see the column error, as in: {failed[0]}")

    def defaulted(answer: Any) -> str:
        return str(answer.defaulted if hasattr(answer, "defaulted") else " ".join(answer.missing_features))

    return {
        "score": pa.array([None if each.error else each.score for each in answers], pa.float64()),
        "band": pa.array([each.band or None for each in answers], pa.string()),
        "coverage": pa.array([optional(each, "coverage") for each in answers], pa.float64()),
        "version": pa.array([each.version or None for each in answers], pa.string()),
        "defaulted": pa.array(map(defaulted, answers), pa.string()),
        "error": pa.array([each.error or None for each in answers], pa.string()),
    }


def _cell(value: Any) -> str:
    return "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
