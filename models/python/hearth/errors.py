"""What is told instead of a push."""

from __future__ import annotations

import importlib
import sys
import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class HearthError(Exception):
    """One line: the cause and the way out. `code` and `retry` are for programs."""

    code = "client_error"
    retry = False


class HearthWarning(UserWarning):
    """A call succeeded, but not for all of its data."""


def warn(message: str) -> None:
    """Points at the first line outside this package."""
    level, frame = 1, sys._getframe()
    while frame.f_back and frame.f_globals.get("__name__", "").partition(".")[0] == __package__:
        level, frame = level + 1, frame.f_back
    warnings.warn(message, HearthWarning, stacklevel=level)


def one_line(error: Exception) -> str:
    return " ".join(str(error).split())[:300] or type(error).__name__


@contextmanager
def converting(step: Any) -> Iterator[None]:
    """Names the innermost step whose conversion fails."""
    try:
        yield
    except HearthError:
        raise
    except Exception as error:  # Each library and converter has its own errors.
        raise HearthError(f"{type(step).__name__} cannot be written as ONNX: {one_line(error)}") from error


def load(module: str, install: str, needed_for: str) -> Any:
    """A library that only some models need."""
    try:
        return importlib.import_module(module)
    except ImportError as error:
        library = module.partition(".")[0]
        raise HearthError(f"{needed_for} needs {library} ({error}): pip install {install}") from error


class Library:
    """A module that is imported when it is first used, so that the package works without it."""

    def __init__(self, module: str, install: str, needed_for: str) -> None:
        self._module = (module, install, needed_for)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        value = getattr(load(*self._module), name)
        setattr(self, name, value)
        return value
