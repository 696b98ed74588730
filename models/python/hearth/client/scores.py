"""Scores as frames, and as a typed stream."""

from __future__ import annotations

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timedelta, timezone
from typing import Any, Optional, Union

from ..errors import warn
from ..subscription import Subscription
from . import columns
from .columns import Frame, pa
from .session import Key, Session, batches

# One key, several, or a frame that has them in a column.
Entities = Union[str, int, Iterable[Any], Frame]
ENTITIES_PER_CALL = 1_000
# An explanation may run the model a thousand times, and has a message for each feature.
EXPLAINED_PER_CALL = 100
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


@dataclass(frozen=True)
class Prediction:
    """The answer to one call. `missing` are the features for which a default stood in."""

    score: float
    band: str
    coverage: Optional[float]
    version: str
    missing: list[str]
    request_id: str = field(default="", compare=False)
    # Of a model that gives a vector; the score is then NaN.
    vector: Optional[list[float]] = None


class Predictions(list[Any]):
    """One for each row of a frame, with the request that brought it and its row there."""

    def __init__(self) -> None:
        super().__init__()
        self.request_ids: list[str] = []
        self.row_indexes: list[int] = []
        self.gives_vector = False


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


def predict(session: Session, model: str, given: Mapping[str, Sequence[Any]], *, live: bool,
            explain: bool = False) -> Predictions:
    """The predictions for rows of keys, request values and features. `model` is NAME or NAME@VERSION."""
    rows = list(zip(*given.values()))
    predictions = Predictions()
    parts = batches(rows, EXPLAINED_PER_CALL if explain else ENTITIES_PER_CALL, f"scoring with {model}")
    # Even without rows, only the answer says whether the model gives scores or vectors.
    for part in parts if rows else [rows]:
        cells = [{"cells": [_cell(value) for value in row]} for row in part]
        answer = session.call("Scores/Predict", model=model, columns=list(given), rows=cells, live=live,
                              explain=explain)
        predictions.extend(answer.predictions)
        predictions.gives_vector = answer.gives_vector
        predictions.request_ids += [answer.request_id] * len(part)
        predictions.row_indexes += range(len(part))
    if live:
        session.counted_at = time.monotonic() + COUNTED_WITHIN_S
    return predictions


def prediction(session: Session, answer: Any) -> Prediction:
    """The answer to a live call for one score."""
    session.counted_at = time.monotonic() + COUNTED_WITHIN_S
    return Prediction(answer.score, answer.band, optional(answer, "coverage"), answer.version,
                      list(answer.missing_features), answer.request_id, vector=list(answer.vector) or None)


def warn_of_errors(predictions: Sequence[Any], lacking: str) -> None:
    failed = [each.error for each in predictions if each.error]
    if failed:
        warn(f"{len(failed):,} of {len(predictions):,} rows have no {lacking}; see the column error, "
             f"as in: {failed[0]}")


def score_columns(predictions: Predictions) -> dict[str, Any]:
    warn_of_errors(predictions, "vector" if predictions.gives_vector else "score")
    given = {
        "vector": pa.array([list(each.vector) or None for each in predictions], pa.list_(pa.float32())),
    } if predictions.gives_vector else {
        "score": pa.array([optional(each, "score") for each in predictions], pa.float64()),
        "band": pa.array([each.band or None for each in predictions], pa.string()),
        "coverage": pa.array([optional(each, "coverage") for each in predictions], pa.float64()),
    }
    return {
        **given,
        "version": pa.array([each.version or None for each in predictions], pa.string()),
        "defaulted": pa.array([each.defaulted for each in predictions], pa.string()),
        "error": pa.array([each.error or None for each in predictions], pa.string()),
    }


def explanation_columns(predictions: Sequence[Any]) -> tuple[Any, dict[str, Any]]:
    """A row for each feature of each prediction, or one for its error; and the position of each row's prediction."""
    warn_of_errors(predictions, "explanation")
    parts = [(at, part) for at, each in enumerate(predictions) for part in each.contributions or [None]]
    types = {"feature": pa.string(), "value": pa.float64(), "contribution": pa.float64(), "status": pa.string()}
    return pa.array([at for at, _ in parts], pa.int64()), {
        **{name: pa.array([getattr(part, name, None) for _, part in parts], kind) for name, kind in types.items()},
        "error": pa.array([predictions[at].error or None for at, _ in parts], pa.string())}


def _cell(value: Any) -> str:
    return "" if value is None else str(value).lower() if isinstance(value, bool) else str(value)
