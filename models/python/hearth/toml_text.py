"""Reads and writes the TOML of views, feeds and manifests."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator, Mapping
from numbers import Integral, Real
from typing import Any

from .errors import HearthError

if sys.version_info >= (3, 11):
    import tomllib
else:
    import tomli as tomllib


def loads(document: str) -> dict[str, Any]:
    try:
        return dict(tomllib.loads(document))
    except tomllib.TOMLDecodeError as error:
        raise HearthError(f"invalid TOML: {error}") from error


def dumps(table: Mapping[str, Any]) -> str:
    """Uses dotted keys and no headers, so that more keys can follow."""
    return "".join(_lines(table, ""))


def text(value: object) -> str:
    """As a string of TOML."""
    return json.dumps(str(value), ensure_ascii=False).replace("\x7f", "\\u007f")


def _lines(table: Mapping[str, Any], prefix: str) -> Iterator[str]:
    for key, value in table.items():
        if isinstance(value, Mapping):
            yield from _lines(value, f"{prefix}{_key(key)}.")
        elif isinstance(value, list) and value and isinstance(value[0], Mapping):
            items = "".join(f"    {_value(each)},\n" for each in value)
            yield f"{prefix}{_key(key)} = [\n{items}]\n"
        else:
            yield f"{prefix}{_key(key)} = {_value(value)}\n"


def _key(key: str) -> str:
    return key if re.fullmatch(r"[A-Za-z0-9_-]+", key) else text(key)


def _value(value: Any) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, Real):
        return str(int(value)) if isinstance(value, Integral) else repr(float(value))
    if isinstance(value, str):
        return text(value)
    if isinstance(value, Mapping):
        return f"{{ {', '.join(f'{_key(key)} = {_value(each)}' for key, each in value.items())} }}"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(_value, value))}]"
    raise HearthError(f"{value!r} is not a number, a text, a list or a dict")
