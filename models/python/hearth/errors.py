"""What is told instead of a push."""

from __future__ import annotations

import importlib
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any


class HearthError(Exception):
    """One line: the cause and the way out."""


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
