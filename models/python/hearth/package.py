"""The files of one version, and the bytes in which they travel."""

from __future__ import annotations

from csv import QUOTE_ALL, QUOTE_MINIMAL, writer
from dataclasses import dataclass
from hashlib import sha256
from io import StringIO
from typing import Any, Optional

import numpy as np

from . import from_isolation_forest, tokenized, toml_text
from .card import card
from .compare import Compared
from .errors import HearthError
from .export import Exported
from .score import EXACT, Score
from .signature import text as text
from .skill import ANOMALY
from .table import Table
from .vectors import OUTPUT, Vector

GOLDEN_MOST = 200
BACKGROUND_MOST = 1_000
TEXT_CHARS_MAX = 4_096
# Golden rows have the first numbers of a vector, which another processor may round otherwise.
GOLDEN_NUMBERS, VECTOR_TOLERANCE = 16, 1e-4


@dataclass(frozen=True)
class Version:
    """What people say of it; `manifest` is more of manifest.toml, in its own words."""

    name: str
    version: str
    author: str
    intended_use: str
    manifest: str
    no_skill: str = ""


def write(version: Version, view: Any, exported: Exported, score: Score, table: Table, compared: Compared,
          truth: Optional[np.ndarray]) -> dict[str, bytes]:
    """By name. A model of texts or sequences has golden and reference rows only with a view."""
    heading = f"{version.name} {version.version}"
    meaning = exported.meaning or (f"the probability of {score.positive}" if score.positive is not None else "a number")
    made_by = "\n\n".join(filter(None, [f"{exported.title}. Its score is {meaning}.", exported.about]))
    if version.no_skill:
        made_by = f"**No skill**: {version.no_skill}.\n\n{made_by}"
    file_format = "linfa" if exported.linfa else "onnx"
    files = {
        f"model.{file_format}": exported.linfa or exported.onnx,
        "card.md": card(heading, version.intended_use, made_by, table, compared.scores, truth, exported.ranks),
    }
    if exported.tokenizer:
        files[tokenized.FILE] = exported.tokenizer
    tolerance = EXACT
    if view is not None or table.scalars == table.names:
        golden = spread(table, GOLDEN_MOST)
        golden = _with_whole_texts(table, golden[compared.fits[golden]])
        # Twice what was seen: another processor may round otherwise.
        tolerance = max(EXACT, float(f"{2 * compared.away[golden].max():.1e}"))
        rows = table.matrix() if table.scalars == table.names else _cells(table)
        files["golden.csv"] = csv(table.names, rows[golden], compared.scores[golden])
        files["background.csv"] = csv(table.names, rows[uniform(len(rows))])
    lines = [*_head(version, file_format), f"golden.tolerance = {tolerance}"]
    if version.no_skill:
        lines.append(f"no_skill = {text(version.no_skill)}")
    lines += _view_keys(view, table)
    if table.gaps().any():
        lines.append("input.gaps = true")  # The file was seen to answer them as the library does.
    if exported.ranks == ANOMALY and "output" not in toml_text.loads(version.manifest):
        lines.append(f"output.score = {text(from_isolation_forest.OUTPUT)}")
    if score.is_named:
        lines.append(f"output.class = {text(score.positive)}")
    files["manifest.toml"] = "\n".join([*lines, version.manifest, ""]).encode()
    return files


def write_vectors(version: Version, view: Any, exported: Exported, vector: Vector, table: Table,
                  vectors: np.ndarray) -> dict[str, bytes]:
    """The files of a model that gives a vector. It has no reference rows, since nothing is explained or watched."""
    made_by = "\n\n".join(filter(None, [f"{exported.title}. It gives a vector of {vectors.shape[1]} numbers.",
                                        exported.about]))
    files = {"model.onnx": exported.onnx,
             "card.md": card(f"{version.name} {version.version}", version.intended_use, made_by, table, vectors, None)}
    if exported.tokenizer:
        files[tokenized.FILE] = exported.tokenizer
    if view is not None or table.scalars == table.names:
        golden = _with_whole_texts(table, spread(table, GOLDEN_MOST))
        files["golden.csv"] = csv(table.names, _cells(table)[golden], vectors[golden, :GOLDEN_NUMBERS])
    tolerance = VECTOR_TOLERANCE * max(1.0, float(np.ceil(np.abs(vectors).max())))
    lines = [*_head(version, "onnx"), f"golden.tolerance = {tolerance}", *_view_keys(view, table), *vector.manifest()]
    return {**files, "manifest.toml": "\n".join([*lines, version.manifest, ""]).encode()}


def _with_whole_texts(table: Table, places: np.ndarray) -> np.ndarray:
    for column in table.ordered(table.texts).columns:
        places = places[[len(each) <= TEXT_CHARS_MAX for each in column[places]]]
    if not len(places):
        raise HearthError(f"a view gives the first {TEXT_CHARS_MAX:,} characters of a text: train on those")
    return places


def _view_keys(view: Any, table: Table) -> list[str]:
    if view is None:
        return []
    return [f"entity = {text(view.entity)}", f"view = {text(view.name)}",
            f"features = [{', '.join(map(text, table.names))}]"]


def write_without_rows(version: Version, exported: Exported, positive: Any) -> dict[str, bytes]:
    """The files of a model whose training rows are not at hand."""
    lines = _head(version, "onnx") + [f"output.class = {text(positive)}"] * (positive is not None)
    about = [f"# {version.name} {version.version}", version.intended_use, f"{exported.title}.", exported.about]
    return {"model.onnx": exported.onnx, "card.md": "\n\n".join(filter(None, about)).encode(),
            "manifest.toml": "\n".join([*lines, version.manifest, ""]).encode()}


def _head(version: Version, file_format: str) -> list[str]:
    return [f"name = {text(version.name)}", f"version = {text(version.version)}", f"format = {text(file_format)}",
            f"author = {text(version.author)}", f"intended_use = {text(version.intended_use)}"]


def _cells(table: Table) -> np.ndarray:
    """A sequence is its numbers separated by spaces."""
    def cell(value: Any) -> str:
        return value if isinstance(value, str) else " ".join(map(str, np.ravel(value).astype(np.float32)))

    return np.array([[cell(value) for value in row] for row in zip(*table.columns)], dtype=object)


def uniform(count: int) -> np.ndarray:
    """Which rows stand for all, with gaps as frequent as they are."""
    return np.sort(np.random.default_rng(1).permutation(count)[:BACKGROUND_MOST])


def spread(table: Table, most: int) -> np.ndarray:
    """At most so many rows, the same ones each time; up to half of them have gaps, however rare those are."""
    order = np.random.default_rng(0).permutation(len(table))
    has_gaps = table.gaps()[order]
    gaps, whole = order[has_gaps], order[~has_gaps]
    taken = min(len(gaps), max(most // 2, most - len(whole)))
    return np.sort(np.concatenate([gaps[:taken], whole[: most - taken]]))


def csv(names: list[str], rows: np.ndarray, scores: Optional[np.ndarray] = None) -> bytes:
    """Numbers in plain digits. A heading keeps nothing that has a meaning of its own in these files."""
    heads = ["".join("_" if letter in ',"[]\r\n' else letter for letter in name) for name in names]
    if scores is not None:
        heads = [f"{name}_" if name == "score" else name for name in heads]
        heads += ["score"] if np.ndim(scores) == 1 else [f"{OUTPUT}[{at}]" for at in range(scores.shape[1])]
    out = StringIO()
    # Quotes around every text preserve its spaces, and distinguish an empty one from a blank line.
    lines = writer(out, lineterminator="\n", quoting=QUOTE_ALL if rows.dtype == object else QUOTE_MINIMAL)
    lines.writerow(heads)
    for at, row in enumerate(rows):
        cells = [str(value) for value in row]
        lines.writerow(cells if scores is None else [*cells, *(repr(float(it)) for it in np.ravel(scores[at]))])
    return out.getvalue().encode()


def to_bytes(files: dict[str, bytes]) -> bytes:
    """The form in which a node takes a package: models/src/package.rs describes it."""
    parts = [b"HPKG\x01", bytes([len(files)])]
    for name, content in sorted(files.items()):
        parts += [bytes([len(name)]), name.encode(), len(content).to_bytes(8, "little")]
        parts += [sha256(content).digest(), content]
    whole = b"".join(parts)
    return whole + sha256(whole).digest()
