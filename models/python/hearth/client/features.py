"""Features as Python values, and the view definition that they make."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from hashlib import sha256
from numbers import Real
from typing import Any, Optional, Union

import numpy as np

from .. import toml_text
from ..errors import HearthError

# Such as "10m", "24h", "30d" or "2w".
Duration = Union[str, timedelta]
Operand = Union["Feature", float]
UNITS_S = {"w": 604_800, "d": 86_400, "h": 3_600, "m": 60, "s": 1}
# Events carry numbers up to this one.
VALUE_MAX = 10**9
NTH_MAX = 32


@dataclass(frozen=True, eq=False)
class Feature:
    """One column of a view. Arithmetic and comparisons make new features; a missing operand makes a missing result."""

    # As in a view's file. An expression has a {} for each operand.
    keys: Mapping[str, Any]
    operands: tuple[Feature, ...] = ()
    # The value that it takes from the request.
    request: Optional[Mapping[str, Any]] = None

    def default(self, value: float) -> Feature:
        """What the model gets if the value is missing or has expired. Without this it is 0; NaN suits trees."""
        return self._with(default=float(value))

    def expires(self, after: Duration) -> Feature:
        return self._with(ttl_us=seconds(after) * 1_000_000)

    def equals(self, value: Union[str, float]) -> Feature:
        return self._transformed(f"equals:{value}") if isinstance(value, str) else _expression("{} == {}", self, value)

    def any_of(self, *codes: str) -> Feature:
        """1 if a text is one of these. A code may end in `*`."""
        if any("|" in code for code in codes):
            raise HearthError("a code cannot contain |")
        return self._transformed(f"any_of:{'|'.join(codes)}")

    def years_since(self) -> Feature:
        return self._transformed("years_since")

    def via(self, link: Feature) -> Feature:
        """This column of the row whose key `link` holds, as in `zips.income.via(loans.home_zip)`."""
        if "column" not in self.keys or "column" not in link.keys:
            raise HearthError("via leads from a column of one table to a column of another")
        return self._with(column=f"{link.keys['column']}>{self.keys['column']}")

    def fill(self, other: Operand) -> Feature:
        """`other` where this one is missing."""
        return _expression("coalesce({}, {})", self, other)

    def is_missing(self) -> Feature:
        return _expression("is_missing({})", self)

    def clip(self, low: Operand, high: Operand) -> Feature:
        return _expression("min(max({}, {}), {})", self, low, high)

    def sqrt(self) -> Feature:
        return _expression("sqrt({})", self)

    def log(self) -> Feature:
        """The natural logarithm; missing for 0 and below."""
        return _expression("ln({})", self)

    def __abs__(self) -> Feature:
        return _expression("abs({})", self)

    def __neg__(self) -> Feature:
        return 0 - self

    def __add__(self, other: Operand) -> Feature:
        return _expression("{} + {}", self, other)

    def __radd__(self, other: float) -> Feature:
        return _expression("{} + {}", other, self)

    def __sub__(self, other: Operand) -> Feature:
        return _expression("{} - {}", self, other)

    def __rsub__(self, other: float) -> Feature:
        return _expression("{} - {}", other, self)

    def __mul__(self, other: Operand) -> Feature:
        return _expression("{} * {}", self, other)

    def __rmul__(self, other: float) -> Feature:
        return _expression("{} * {}", other, self)

    def __truediv__(self, other: Operand) -> Feature:
        return _expression("{} / {}", self, other)

    def __rtruediv__(self, other: float) -> Feature:
        return _expression("{} / {}", other, self)

    def __lt__(self, other: Operand) -> Feature:
        return _expression("{} < {}", self, other)

    def __le__(self, other: Operand) -> Feature:
        return _expression("{} <= {}", self, other)

    def __gt__(self, other: Operand) -> Feature:
        return _expression("{} > {}", self, other)

    def __ge__(self, other: Operand) -> Feature:
        return _expression("{} >= {}", self, other)

    def __bool__(self) -> bool:
        raise HearthError("a feature has no truth value: multiply two conditions instead of joining them with `and`")

    def _with(self, **keys: Any) -> Feature:
        return replace(self, keys={**self.keys, **keys})

    def _transformed(self, transform: str) -> Feature:
        if "column" not in self.keys:
            raise HearthError(f"{transform} applies to a column of a table")
        return self._with(transform=transform)


def feature(**keys: Any) -> Feature:
    """Any feature, by the keys of a view's file: `feature(rows="meal", of="ts", aggregate="count", window="30d")`."""
    if "expression" in keys:
        keys["expression"] = keys["expression"].replace("{", "{{").replace("}", "}}")
    return Feature(keys)


def request(name: str, default: Optional[float] = None) -> Feature:
    """A number that the caller sends with each request."""
    declared = {"name": name} if default is None else {"name": name, "default": float(default)}
    return Feature({"expression": f"request.{name}"}, request=declared)


@dataclass(frozen=True)
class Field:
    """One column of an entity's events. Its methods aggregate it over a window that ends at the time of scoring."""

    kind: str
    is_category: bool = False
    condition: str = ""

    def where(self, *, equals: Union[str, float, None] = None, above: Optional[float] = None,
              at_least: Optional[float] = None, below: Optional[float] = None,
              at_most: Optional[float] = None) -> Field:
        """Only the events whose value meets all of these conditions."""
        bounds = {">": above, ">=": at_least, "<": below, "<=": at_most}
        if self.is_category and any(each is not None for each in bounds.values()):
            raise HearthError(f"{self.kind} holds categories, which have no order: use equals=")
        bounds["=="] = category_code(str(equals)) if self.is_category and equals is not None else _number(equals)
        terms = [f"value {sign} {_literal(bound)}" for sign, bound in bounds.items() if bound is not None]
        return replace(self, condition=" and ".join(filter(None, [self.condition, *terms])))

    def aggregate(self, name: str, window: Optional[Duration] = None, **keys: Any) -> Feature:
        """Any aggregate of a feature view, by its name."""
        if self.is_category and name not in ("count", "distinct", "time_since_s", "rate_per_h", "gap_max_s") \
                and not name.startswith("hour_"):
            raise HearthError(f"{self.kind} holds categories, which have no {name}: count them, or use where(equals=)")
        span = {} if window is None else {"window": _window(window)}
        condition = {"where": self.condition} if self.condition else {}
        return Feature({"kind": self.kind, "aggregate": name, **span, **condition, **keys})

    def count(self, window: Optional[Duration] = None) -> Feature:
        return self.aggregate("count", window)

    def last(self, window: Optional[Duration] = None, *, nth: int = 1) -> Feature:
        """The newest value, or with `nth=2` the one before it, up to 32. Those need a window."""
        if nth not in range(1, NTH_MAX + 1) or (nth > 1 and window is None):
            raise HearthError(f'nth goes from 1 to {NTH_MAX}, and from 2 on needs a window, as in last("90d", nth=2)')
        return self.aggregate("last" if nth == 1 else f"last{nth}", window)

    def seconds_since(self, window: Optional[Duration] = None) -> Feature:
        return self.aggregate("time_since_s", window)

    def first(self, window: Duration) -> Feature:
        return self.aggregate("first", window)

    def sum(self, window: Duration) -> Feature:
        return self.aggregate("sum", window)

    def mean(self, window: Duration) -> Feature:
        return self.aggregate("mean", window)

    def min(self, window: Duration) -> Feature:
        return self.aggregate("min", window)

    def max(self, window: Duration) -> Feature:
        return self.aggregate("max", window)

    def std(self, window: Duration) -> Feature:
        return self.aggregate("std", window)

    def median(self, window: Duration) -> Feature:
        return self.aggregate("median", window)

    def percentile(self, percent: int, window: Duration) -> Feature:
        return self.aggregate(f"p{percent}", window)

    def distinct(self, window: Duration) -> Feature:
        return self.aggregate("distinct", window)

    def trend_per_day(self, window: Duration) -> Feature:
        return self.aggregate("trend_per_day", window)


def definition(features: Mapping[str, Feature], reach: Callable[[str], str]) -> dict[str, Any]:
    """The features, helpers and request values of a view. What an expression reads becomes a helper.

    `reach` completes the path to a column."""
    helpers: dict[str, dict[str, Any]] = {}
    requests: dict[str, Mapping[str, Any]] = {}

    def keys_of(each: Feature) -> dict[str, Any]:
        if each.request is not None and requests.setdefault(each.request["name"], each.request) != each.request:
            raise HearthError(f"the request value {each.request['name']} has two defaults")
        if "column" in each.keys:
            return {**each.keys, "column": reach(each.keys["column"])}
        if "expression" not in each.keys:
            return dict(each.keys)
        return {**each.keys, "expression": each.keys["expression"].format(*map(term, each.operands))}

    def term(each: Feature) -> str:
        keys = keys_of(each)
        default = keys.pop("default", math.nan)
        if set(keys) == {"expression"}:
            written = f"({keys['expression']})"
        else:
            written = f"h_{sha256(toml_text.dumps(keys).encode()).hexdigest()[:8]}"
            helpers[written] = {"name": written, **keys}
        return written if math.isnan(default) else f"coalesce({written}, {_literal(default)})"

    for name, each in features.items():
        if not isinstance(each, Feature):
            advice = 'aggregate it, as in .mean("1h")' if isinstance(each, Field) else "see hearth.Feature"
            raise HearthError(f"{name} is a {type(each).__name__}, not a feature: {advice}")
    listed = [{"name": name, **keys_of(each)} for name, each in features.items()]
    parts = {"request": list(requests.values()), "helper": list(helpers.values()), "feature": listed}
    return {key: value for key, value in parts.items() if value}


def category_code(value: str) -> int:
    """The number that stands for a text in an event. Every client computes the same."""
    return int.from_bytes(sha256(value.encode()).digest()[:8], "big") % VALUE_MAX


def seconds(duration: Duration) -> int:
    if isinstance(duration, timedelta):
        return round(duration.total_seconds())
    if not isinstance(duration, str) or not duration[:-1].isdecimal() or duration[-1] not in UNITS_S:
        raise HearthError(f'{duration!r} is not a duration: write it as "10m", "24h", "30d" or "2w"')
    return int(duration[:-1]) * UNITS_S[duration[-1]]


def _window(window: Duration) -> str:
    length = seconds(window)
    return window if isinstance(window, str) else next(
        f"{length // size}{unit}" for unit, size in UNITS_S.items() if length % size == 0)


def _number(value: Any) -> Optional[float]:
    if value is not None and not (isinstance(value, (Real, np.bool_)) and math.isfinite(value)):
        raise HearthError(f"{value!r} is not a feature or a finite number")
    return None if value is None else float(value)


def _literal(value: float) -> str:
    return np.format_float_positional(float(value), trim="-")


def _expression(template: str, *operands: Operand) -> Feature:
    terms = ["{}" if isinstance(each, Feature) else f"({_literal(_number(each) or 0)})" for each in operands]
    return Feature({"expression": template.format(*terms)}, tuple(it for it in operands if isinstance(it, Feature)))
