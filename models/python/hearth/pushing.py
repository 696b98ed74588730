"""`push`: from a fitted model to a version in the cluster."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import Any, Optional, Union

import numpy as np
import onnx

from . import signature, toml_text, view_store
from .asking import ask
from .card import constant_note
from .cluster import Cluster, Refused
from .compare import Runner, compare, inputs_of, with_tokenizer
from .errors import HearthError
from .estimators import named_positive
from .export import Exported, export, no_direction
from .fitted import READERS, as_fitted, libraries
from .form import FEATURES
from .linfa import Linear
from .login import ADDRESS as ADDRESS
from .measures import Area
from .mlflow_folder import MlflowFolder
from .package import Version, spread, to_bytes, write, write_vectors, write_without_rows
from .score import EXACT, Score
from .skill import ANOMALY, lack_of_skill
from .table import Table
from .vectors import OUTPUT, Vector
from .verify import Verified, unverified_file, verify
from .view import as_view_gives, flat_shapes, in_order

COMPARED_MOST = 4_000
# A transformer takes one text at a time.
TEXTS_COMPARED_MOST = 200
ANSWERING = ("approved", "shadow", "canary", "active")


@dataclass
class Pushed:
    """A version in the cluster. `difference` is the largest distance of a score from the library's own answer."""

    name: str
    version: str
    state: str
    difference: float
    compared: str
    notes: list[str] = field(default_factory=list)
    # Scores rows with the pushed file, in this process.
    run: Optional[Callable[[Table], np.ndarray]] = field(default=None, compare=False)
    # For a backtest of scores that do not lie from 0 to 1: some percentiles of those of X.
    thresholds: list[float] = field(default_factory=list)

    def __repr__(self) -> str:
        difference = f"largest difference {self.difference:.2g}, {self.compared}"
        difference = self.compared if np.isnan(self.difference) else difference
        return "\n  ".join([f"{self.name} {self.version}: {self.state}", difference, *self.notes])


def push(
    model: Any,
    X: Any = None,
    y: Any = None,
    *,
    name: Optional[str] = None,
    version: Optional[str] = None,
    view: Optional[str] = None,
    positive: Any = None,
    intended_use: str = "",
    manifest: Union[str, Mapping[str, Any]] = "",
    answers: Any = None,
    tolerance: float = 0.01,
    address: Union[str, Cluster, None] = None,
    author: Optional[str] = None,
    approve: bool = False,
    activate: bool = False,
    card: str = "",
    out: Optional[Union[str, Path]] = None,
    held_out: Optional[Area] = None,
    accept_not_compared: bool = False,
    alert: Optional[float] = None,
    bands: Optional[Mapping[str, float]] = None,
    tokenizer: Any = None,
    tags: Optional[Mapping[str, Any]] = None,
    reuse: bool = False,
    is_reference: bool = False,
    vector: Union[str, bool] = False,
    pooling: Optional[str] = None,
    normalize: bool = False,
) -> Pushed:
    """Compares a fitted model, written as ONNX, with itself on the rows of X, and pushes it as a package.

    model      a fitted model, or the path of an .onnx file or of an MLflow model folder
    X          the rows that it learnt from, as its `predict` takes them: pandas, polars, numpy, a column of texts,
               an array [rows, time, channel]; optional for an MLflow folder
    name       for an MLflow folder, the folder's name where left out
    y          what it learnt: for the card, and to tell probabilities from other numbers
    version    where left out, the next whole number
    view       the feature view that the model reads, as NAME or NAME@VERSION, so that it can be asked by entity
    positive   the class whose probability is the score; else the model's `pos_label`, or the second of two
    manifest   more of manifest.toml, as a dict or in its own words: reasons, demands, gates
    answers    for an .onnx file: what its own library answers for X
    tolerance  how far the file may lie from the library, in parts of the largest answer where that is above 1; one
               row in a hundred may lie further, which is told
    approve, activate  the next steps, where the cluster lets `author` take them
    card       more of what the card says, in Markdown
    out        a folder for the same package
    held_out   `measures.area` on rows that it did not learn from; skill is then judged by this instead of X and y
    accept_not_compared  approve a conversion even if it could not be compared with its library
    alert      the score from which a minor case opens; its kind is the model's name
    bands      the least score of each band, by name
    tokenizer  for a transformer's .onnx file: the path of tokenizer.json, or a tokenizer; X is then a column of texts
    tags       of the version; `run_id` and `run_link` name the training run, and an MLflow folder gives the first
    reuse      if a version has this content already, return it instead of pushing another
    is_reference  X is a sample of those whom it will score, and not what it learnt from
    vector     the model gives a vector instead of a score: True, or the name of that output; X is then some examples
    pooling    of a vector that the model has for each token: "mean" (the default), "first" or "last"
    normalize  scale the vector to a length of 1
    """
    author = author or os.environ.get("USER") or "operator"
    steps = ["approve"] * (approve or activate) + ["activate"] * activate
    if (pooling or normalize) and not vector:
        raise HearthError("pooling= and normalize= go with vector=")
    if vector and any(each is not None for each in (y, positive, held_out)):
        raise HearthError("a model that gives a vector has no score: leave out y, positive= and held_out=")
    if isinstance(model, (str, Path)) and Path(model).is_dir():
        folder = MlflowFolder(Path(model))
        model, name, tags = folder.model, name or folder.path.resolve().name, {**folder.tags(), **(tags or {})}
        if all(each is None for each in (X, view, y, answers, held_out, tokenizer)) and not vector:
            made = folder.conversion(tolerance)

            def converted_files(about: Version, _: Any) -> dict[str, bytes]:
                return {**write_without_rows(about, replace(made.exported, about=card), positive), **made.files}

            with connected(address) as cluster:
                about = Version(name, version or "", author, intended_use, _manifest(manifest, name, alert, bands))
                told = _send(cluster, converted_files, about, None, out, reuse, tags)
                pushed = Pushed(name, told.version, told.state, made.difference, made.how, [*made.notes, *told.notes])
                _take(cluster, pushed, steps, author, accept_not_compared)
            return pushed
        X = folder.example() if X is None else X
    if X is None or not name:
        raise HearthError("give the rows that the model learnt from, and a name: push(model, X, y, name=...)")
    manifest = _manifest(manifest, name, alert, bands)
    rows, shapes = Table.of(X), {}
    if view and rows.sequences and "torch" in libraries(model):
        with connected(address) as cluster:
            shapes = flat_shapes(rows, view_store.find(cluster, view))
    elif [each.ndim for each in rows.columns] == [2] and libraries(model) & {"sklearn", *READERS}:
        rows = Table.of(rows.matrix())  # It was fitted on the numbers of its only feature, a vector.
    rows = as_fitted(model, rows)
    chosen = spread(rows, COMPARED_MOST if tokenizer is None and not vector else TEXTS_COMPARED_MOST)
    table = rows.take(chosen)
    if tokenizer is not None and not isinstance(model, (str, Path, onnx.ModelProto)):
        raise HearthError("a tokenizer goes with an ONNX file: export the transformer, and give the file's path")
    exported = export(model, rows, shapes)
    exported = exported if tokenizer is None else with_tokenizer(exported, tokenizer)
    constant = [] if is_reference else constant_note(rows.names, rows.columns)
    exported = replace(exported, about="\n\n".join(filter(None, [exported.about, card, *constant])))
    if vector:
        if answers is not None and len(answers) != len(rows):
            raise HearthError(f"X has {len(rows):,} rows, answers has {len(answers):,}")
        served = Vector.choose(exported.onnx, vector, pooling, normalize)
        with connected(address) as cluster:
            known = view_store.find(cluster, view) if view else None
            exported, table = _in_view(exported, table, known)
            own = None if answers is None else np.asarray(answers)[chosen]
            vectors, reference = served.compare(exported, table, own, tolerance)
            columns = Verified().signature(exported, table, known is not None).to_bytes()

            def vector_files(about: Version, view: Any) -> dict[str, bytes]:
                return {**write_vectors(about, view, exported, served, table, vectors), signature.FILE: columns}

            told = _send(cluster, vector_files, Version(name, version or "", author, intended_use, manifest), known,
                         out, reuse, tags)
            whose = exported.title if answers is not None or exported.answers else "ONNX Runtime here"
            pushed = Pushed(name, told.version, told.state, float(np.abs(vectors - reference).max()),
                            f"ONNX Runtime beside {whose} on {len(table):,} rows", list(told.notes))
            if _take(cluster, pushed, steps, author):
                _compare_cluster(cluster, pushed, _feed(exported, table, known), reference, whose)
        return pushed
    positive = named_positive(model) if positive is None else positive
    score = Score.among(exported.classes, positive)
    if exported.is_unsupervised and answers is None and positive is None and not _has_key(manifest, "output"):
        raise no_direction(exported.title)
    if positive is None and not score.is_conventional and _has_key(manifest, "bands|alert") \
            and not _has_key(manifest, "output"):
        raise HearthError(f"the classes are {', '.join(map(str, score.classes or []))}: bands and alerts need to know "
                          "whose probability is the score; name it with positive=")
    truth = None if y is None else score.truth(y)
    if exported.ranks == ANOMALY and truth is not None and set(truth) == {-1, 1}:
        truth = (truth < 0).astype(np.float64)  # As scikit-learn labels outliers.
    for what, values in (("y", truth), ("answers", answers)):
        if values is not None and len(values) != len(rows):
            raise HearthError(f"X has {len(rows):,} rows, {what} has {len(values):,}")
    truth = None if truth is None else truth[chosen]
    answers = None if answers is None else np.asarray(answers)[chosen]
    with connected(address) as cluster:
        known = view_store.find(cluster, view) if view else None
        converted, as_trained = exported, table
        exported, table = _in_view(exported, table, known)
        compared = compare(exported, table, score, answers, tolerance)
        score.check(compared.scores, None if exported.ranks else truth, exported.title)
        if exported.answers is not None:
            verified = verify(converted, as_trained, score, compared, tolerance)
        else:
            takes_gaps = re.search(r"\bgaps\s*=\s*true", manifest)
            verified = Verified() if takes_gaps else unverified_file(exported.onnx, table)
        no_skill = lack_of_skill(compared.scores, truth, held_out, exported.ranks)
        about = Version(name, version or "", author, intended_use, manifest, no_skill)
        if isinstance(model, Linear) and not table.sequences:
            ordered = replace(model, weights=model.weights[[rows.names.index(each) for each in table.names]])
            exported = replace(exported, linfa=ordered.to_linfa(table.names, table.matrix()))
        columns = verified.signature(exported, table, known is not None).to_bytes()

        def files(about: Version, view: Any) -> dict[str, bytes]:
            return {**write(about, view, exported, score, table, compared, truth), signature.FILE: columns}

        told = _send(cluster, files, about, known, out, reuse, tags)
        version = told.version
        whose = exported.title if answers is not None or exported.answers else "ONNX Runtime here"
        pushed = Pushed(name, version, told.state, float(compared.away.max()),
                        f"ONNX Runtime beside {whose} on {len(table):,} rows",
                        [*constant, *compared.notes, *([] if is_reference else verified.notes), *told.notes],
                        partial(_run, exported, score), _thresholds(compared.scores))
        if no_skill:
            pushed.notes.insert(0, f"no skill: {no_skill}; the cluster will not activate it without --force")
        if _take(cluster, pushed, steps, author):
            _compare_cluster(cluster, pushed, _feed(exported, table, known), compared.scores, whose)
    if pushed.state == "validated" and not no_skill:
        pushed.notes.append(f"for whoever has read its card: hearth model approve {pushed.name} {pushed.version}")
    return pushed


def _in_view(exported: Exported, table: Table, view: Any) -> tuple[Exported, Table]:
    """The file and the rows with their columns as the view gives them."""
    if view is None:
        return exported, table
    table, features = as_view_gives(table, view), [feature.name for feature in view.features]
    return replace(exported, onnx=in_order(exported.onnx, table, view.name, features)), table.ordered(features)


def _feed(exported: Exported, table: Table, view: Any) -> dict[str, np.ndarray]:
    if view is not None and table.scalars == table.names:
        return {FEATURES: table.matrix()}
    return inputs_of(exported.onnx, table, exported.columns, exported.tokenizer)


def _compare_cluster(cluster: Cluster, pushed: Pushed, feed: dict[str, np.ndarray], own: np.ndarray,
                     whose: str) -> None:
    """`own` has a score or a vector for each row."""
    try:
        answers = ask(cluster, pushed.name, pushed.version, feed, "score" if own.ndim == 1 else OUTPUT)
        pushed.difference = float(np.nanmax(np.abs(answers - own.ravel())))
        pushed.compared = f"the cluster beside {whose} on {len(own):,} rows"
    except Refused as refused:
        pushed.notes.append(f"the cluster was not compared: {refused}")


def _thresholds(scores: np.ndarray) -> list[float]:
    if np.nanmin(scores) >= -EXACT and np.nanmax(scores) <= 1 + EXACT:
        return []
    return sorted({float(f"{it:.3g}") for it in np.nanpercentile(scores, (10, 25, 50, 75, 90, 95, 99))})


def _has_key(manifest: str, pattern: str) -> bool:
    return re.search(rf"^[\s\[]*({pattern})\s*[\].=]", manifest, re.MULTILINE) is not None


def connected(address: Union[str, Cluster, None]) -> AbstractContextManager[Cluster]:
    return nullcontext(address) if isinstance(address, Cluster) else Cluster(address)


def _run(exported: Exported, score: Score, table: Table) -> np.ndarray:
    return score.of(Runner.of(exported).run(table))


def _manifest(given: Union[str, Mapping[str, Any]], name: str, alert: Optional[float],
              bands: Optional[Mapping[str, float]]) -> str:
    keys = {} if isinstance(given, str) else dict(given)
    if alert is not None:
        keys["alert"] = {"min_score": float(alert), "kind": name, "severity": "minor", **keys.get("alert", {})}
    if bands is not None:
        named = [{"name": band, "min_score": float(least)} for band, least in bands.items()]
        keys["bands"] = [*keys.get("bands", []), *named]
    return toml_text.dumps(keys) + (given if isinstance(given, str) else "")


def _send(cluster: Cluster, write_files: Callable[[Version, Any], dict[str, bytes]], about: Version, view: Any,
          out: Optional[Union[str, Path]], reuse: bool, tags: Optional[Mapping[str, Any]]) -> Any:
    """Gives the cluster's record of the version. Without a number in `about`, it gets the next one."""
    if re.match(r"[\w+.@-]{2,}:/", str(out)):
        raise HearthError(f"out={str(out)!r} is a URL or remote address: give a local folder")
    versions, same = cluster.models(about.name, detail=reuse), None
    if reuse:
        content = to_bytes(write_files(replace(about, version=""), view)) + getattr(view, "fingerprint", "").encode()
        mark = f"# content {sha256(content).hexdigest()}\n"
        about = replace(about, manifest=mark + about.manifest)
        same = next((each for each in versions if mark in each.manifest_text and about.version in ("", each.version)
                     and each.state not in ("retired", "refused")), None)
    if same is not None and view is not None:
        view = view if same.view == view.name else view_store.find(cluster, same.view)
    elif view is not None and view.state not in ("current", "waiting"):
        # The cluster would bind the model to the current version if it has these names, whatever it computes.
        view = view_store.copy(cluster, view, [each.name for each in view.features], about.author)
    version = same.version if same else about.version or _next([each.version for each in versions])
    files = write_files(replace(about, version=version), view)
    # The model is bound to the version in its package, so the file of an earlier run must not stay in `out`.
    if view is not None and (view.state == "waiting" or (out is not None and Path(out, "view.toml").exists())):
        files["view.toml"] = view.text.encode()
    if out is not None:
        Path(out).mkdir(parents=True, exist_ok=True)
        for name, content in files.items():
            (Path(out) / name).write_bytes(content)
    if same is None:
        return cluster.push(to_bytes(files), about.author, tags)
    cluster.set_tags(about.name, version, tags or {}, about.author)
    return same


def _take(cluster: Cluster, pushed: Pushed, steps: list[str], author: str, accept_not_compared: bool = False) -> bool:
    """Goes as far as the cluster allows. Gives whether the version answers."""
    for step in steps:
        if pushed.state == "active" or (step == "approve" and pushed.state in ANSWERING):
            continue
        try:
            accepts = accept_not_compared and step == "approve"
            pushed.state = cluster.change(pushed.name, pushed.version, step, author, accepts).state
        except Refused as refused:
            pushed.notes.append(f"no {step}: {refused}")
            break
    return pushed.state in ANSWERING


def _next(versions: list[str]) -> str:
    return str(1 + max((int(each) for each in versions if each.isdecimal()), default=0))
