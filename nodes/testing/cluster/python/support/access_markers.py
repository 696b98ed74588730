"""Marker values for each column and community, and the search for them in a response."""

import io
import re
import tomllib
import zipfile
import zlib
from dataclasses import dataclass

from conftest import REPOSITORY

CLASSES = ["open", "internal", "personal", "sensitive"]
TABLES = tomllib.loads((REPOSITORY / "features/schema/src/dictionary/classes.toml").read_text("utf-8"))
WORD = re.compile(r"zq\d{4}qz|(?<![\w+/-])(?:[rwh]|son)0\d(?![\w+/])", re.ASCII)
NUMBER = re.compile(r"(?<![\w.])(?:777,?\d{3},?\d{3}(?!\w)|7,?77\d,?\d{3}\.0+(?!\w)|7\.77\d*[eE]\+?0?8)", re.ASCII)


def class_of(column):
    table, name = column.split(".")
    return next(at for at, label in enumerate(CLASSES) if name in TABLES[table].get(label, "").split())


@dataclass(frozen=True)
class Marker:
    column: str
    # None for what only the whole district may see.
    region: str | None


class Markers(dict):
    """Markers by their values."""

    def text(self, column, region):
        value = f"zq{len(self):04}qz"
        self[value] = Marker(column, region)
        return value

    def number(self, column, region):
        """Exact as a float32 and in yuan, and no size of pages."""
        value = 777_000_000 + 3_200 * sum(isinstance(each, int) for each in self)
        self[value] = Marker(column, region)
        return value

    def find(self, text):
        numbers = [float(each.replace(",", "")) for each in NUMBER.findall(text)] if "77" in text else []
        return self.keys() & {*WORD.findall(text), *map(round, numbers), *(round(100 * each) for each in numbers)}


def text_of_file(data):
    """The text in a workbook, in gzip or in plain bytes. A portrait's PDF is not compressed."""
    if data.startswith(b"PK\3\4"):
        with zipfile.ZipFile(io.BytesIO(data)) as book:
            return " ".join(text_of_file(book.read(name)) for name in book.namelist())
    if data.startswith(b"\x1f\x8b\x08"):
        return text_of_file(zlib.decompress(data, 31))
    try:
        return data.decode()
    except UnicodeDecodeError:
        # A short key occurs in random bytes by chance.
        return b" ".join(re.findall(rb"[ -~]{8,}", data)).decode()
