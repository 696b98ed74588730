"""What the recipes of the sensor models share: their views, and the rows that drift is measured against."""

from __future__ import annotations

from importlib.resources import files

from ..errors import HearthError
from ..package import BACKGROUND_MOST
from .coverage import Remarks
from .source import Rows, Source

SIMULATED_PAST = "`hearth simulate` writes such a past from 1,000 people on"


def view(name: str) -> str:
    return files("hearth.train").joinpath(f"views/{name}.toml").read_text("utf-8")


def reference(source: Source, view_name: str, keys: str, hours: int = 1) -> Rows:
    """A sample of those whom the model will score, each at one of the last `hours`. `keys` is a query."""
    query = f"SELECT key, now()::TIMESTAMP - to_hours((hash(key) % {hours})::INT), 0 FROM ({keys}) AS scored(key)"
    # These are no training rows, so what they lack is not for the card.
    remarks, source.remarks = source.remarks, Remarks()
    rows = source.features(view_name, query, BACKGROUND_MOST)
    source.remarks = remarks
    if rows is None:
        raise HearthError(f"the registers hold nobody whom {view_name} would score")
    return rows
