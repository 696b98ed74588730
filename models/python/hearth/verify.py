"""Compares a conversion with its library on made-up rows, and derives the signature from the result."""

from __future__ import annotations

import warnings
from dataclasses import dataclass, field
from typing import Optional

import numpy as np
import onnx

from .compare import STRAY_SHARE, Compared, Runner, distance
from .errors import HearthError
from .export import Exported
from .fitted import are_positions
from .probes import Probe, Probes
from .score import Score
from .signature import Signature
from .table import Table

# Made-up rows sit on thresholds on purpose, so more of them than of real ones round to the other side.
PROBE_STRAY_SHARE = 5 * STRAY_SHARE


@dataclass
class Verified:
    """Counts the user's rows too. `refused` gives the cause for "missing" or "unseen" and a column."""

    rows: int = 0
    difference: float = 0.0
    strays: int = 0
    refused: dict[tuple[str, str], str] = field(default_factory=dict)
    not_compared: str = ""

    @property
    def notes(self) -> list[str]:
        columns: dict[tuple[str, str], list[str]] = {}
        for (kind, name), cause in self.refused.items():
            columns.setdefault((kind, cause), []).append(name)
        notes = [f"{kind} values will be refused in {', '.join(names[:8])}{' and others' * (len(names) > 8)}: {cause}"
                 for (kind, cause), names in columns.items()]
        if self.strays:
            notes.append(f"{self.strays:,} made-up rows differ by more than the tolerance, up to {self.difference:.2g}")
        return notes

    def signature(self, exported: Exported, table: Table, has_view: bool = False) -> Signature:
        others = {**dict.fromkeys(table.texts, "text"), **dict.fromkeys(table.sequences, "sequence")}
        used = table.names if has_view or exported.answers else Runner.of(exported).columns(table)
        is_named = has_view or (hasattr(table.source, "columns") and not are_positions(table.names))
        compared = f"largest difference {self.difference:.2g} from {exported.title} on {self.rows:,} rows"
        return Signature({name: others.get(name, "number") for name in used}, is_named, exported.columns,
                         set(self.refused), compared if self.rows else "", self.not_compared)


def verify(exported: Exported, table: Table, score: Score, compared: Compared, tolerance: float) -> Verified:
    """Continues the comparison on the user's rows. Raises if a kind of row is wrong and cannot be refused."""
    verified = Verified(len(table), float(compared.away.max()))
    if not table.sequences:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            _Judge(exported, table, score, compared, tolerance, verified).run()
    return verified


def unverified_file(file: bytes, table: Table) -> Verified:
    """For the user's own ONNX file. Follows the rule of models/src/graph/gaps.rs, which a signature replaces."""
    def is_silent(node: onnx.NodeProto) -> bool:
        tracks = [way for each in node.attribute if each.name == "nodes_missing_value_tracks_true" for way in each.ints]
        modes = [mode for each in node.attribute if each.name == "nodes_modes" for mode in each.strings]
        return not any(tracks) and (not tracks or not modes or b"BRANCH_LEQ" in modes)

    nodes = onnx.load_from_string(file).graph.node
    takes_gaps = table.gaps().any() or any(node.op_type in ("Imputer", "IsNaN") for node in nodes)
    if takes_gaps or not any(node.op_type.startswith("TreeEnsemble") and is_silent(node) for node in nodes):
        return Verified()
    cause = "the file's trees do not say where they go"
    return Verified(refused={("missing", name): cause for name in table.scalars})


class _Judge:
    def __init__(self, exported: Exported, table: Table, score: Score, compared: Compared, tolerance: float,
                 verified: Verified) -> None:
        self._exported, self._score, self._tolerance, self._verified = exported, score, tolerance, verified
        self._runner, self._probes = Runner(exported.onnx, exported.columns), Probes(table, exported.columns)
        self._base = table.take(np.flatnonzero(compared.fits))
        self._magnitude = max(1.0, float(np.nanmax(np.abs(compared.scores))))

    def run(self) -> None:
        mixed = self._probes.mixed()
        found = self._compare(mixed)
        is_usable = found is not None and found.fits.mean() >= 1 - PROBE_STRAY_SHARE
        base = mixed.take(np.flatnonzero(found.fits)) if found and is_usable else self._base
        for probe in self._probes.by_column(base):
            self._judge(probe)
        if found:  # Last, because the other groups name a column.
            self._count(found, np.full(len(mixed), "the model's thresholds, categories and words"))

    def _judge(self, probe: Probe) -> None:
        found, title = self._compare(probe.table), self._exported.title
        may_refuse = probe.kind in ("missing", "unseen") and not self._probes.is_in_rows(probe.kind, probe.names[0])
        if may_refuse and (found is None or not found.fits.all()):
            cause = f"the conversion differs from {title} for them" if found else "the model gives no score for them"
            self._verified.refused.update({(probe.kind, name): cause for name in probe.names})
        elif found:
            self._count(found, probe.groups)

    def _count(self, found: Compared, groups: np.ndarray) -> None:
        for group in dict.fromkeys(groups[~found.fits]):
            rows = groups == group
            wrong = int((~found.fits[rows]).sum())
            if wrong > max(1, PROBE_STRAY_SHARE * rows.sum()):
                raise HearthError(f"the conversion differs from {self._exported.title} in {wrong} of {rows.sum()} rows "
                                  f"with {group}, by up to {found.away[rows].max():.2g}{self._exported.suspects}; "
                                  "nothing was pushed")
        self._verified.rows += len(groups)
        self._verified.strays += int((~found.fits).sum())
        self._verified.difference = max(self._verified.difference, float(found.away.max()))

    def _compare(self, table: Table) -> Optional[Compared]:
        """None if the library has no answer for these rows."""
        assert self._exported.answers
        try:
            scores = self._score.of(self._exported.answers(table.source))
        except Exception:  # Each library has its own errors.
            return None
        if not np.isfinite(scores).any():
            return None
        try:
            away = distance(self._score.of(self._runner.run(table)), scores)
        except HearthError:
            away = np.full(len(scores), np.inf)
        return Compared(scores, away, away <= self._tolerance * np.fmax(self._magnitude, np.abs(scores)))
