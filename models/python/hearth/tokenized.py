"""Runs a transformer on texts as a node does: models/src/onnx/tokenizer.rs has the same rules."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np

from .errors import HearthError, load, one_line
from .table import TEXT

FILE = "tokenizer.json"
MASK = "attention_mask"
TOKEN_INPUTS = {"input_ids": "ids", MASK: MASK, "token_type_ids": "type_ids"}
LOGITS, PROBABILITIES = "logits", "probabilities"
TOKENS_DEFAULT, TOKENS_MAX = 512, 8_192


@dataclass(frozen=True)
class Port:
    """An input or output, as ONNX Runtime describes it."""

    name: str
    type: str
    shape: list[Any]


def tokenizer_file(tokenizer: Any) -> bytes:
    """From the path of tokenizer.json or of its folder, or from a tokenizer of `tokenizers` or `transformers`."""
    if isinstance(tokenizer, (str, Path)):
        path = Path(tokenizer) / FILE if Path(tokenizer).is_dir() else Path(tokenizer)
        if not path.is_file():
            raise HearthError(f"there is no file {path}: give the path of {FILE}, or a tokenizer")
        return path.read_bytes()
    tokenizer = getattr(tokenizer, "backend_tokenizer", tokenizer)
    if not hasattr(tokenizer, "to_str"):
        raise HearthError(f"{type(tokenizer).__name__} cannot be saved as {FILE}: give the path of that file")
    return str(tokenizer.to_str()).encode()


def without_needless_padding(file: bytes, session: Any) -> bytes:
    """Padding only costs time if the model takes any number of tokens and a mask."""
    is_free = {each.name: not isinstance(each.shape[-1], int) for each in session.get_inputs() if each.shape}
    tokenizer = json.loads(file)
    if not (is_free.get("input_ids") and is_free.get(MASK) and tokenizer.get("padding")):
        return file
    return json.dumps({**tokenizer, "padding": None}, ensure_ascii=False).encode()


class TokenizedSession:
    """A session of ONNX Runtime with the input `text` in place of its tokens. It takes one row at a time."""

    def __init__(self, session: Any, file: bytes) -> None:
        self._session = session
        self._tokens = [each for each in session.get_inputs() if each.name in TOKEN_INPUTS]
        ids = next((each for each in self._tokens if each.name == "input_ids" and len(each.shape) == 2), None)
        if ids is None:
            raise HearthError("a model with a tokenizer needs an input input_ids [batch, tokens]")
        tokenizers = load("tokenizers", "tokenizers", "a model with a tokenizer")
        try:
            tokenizer = tokenizers.Tokenizer.from_str(json.dumps(_with_length(json.loads(file), ids.shape[1])))
            # Before tokenizers 1.0 there is no such step.
            self._tokenizer = tokenizer.compile() if hasattr(tokenizer, "compile") else tokenizer
        except Exception as error:  # The library raises Exception itself.
            raise HearthError(f"{FILE} cannot be read: {one_line(error)}") from error
        shapes = {each.name: each.shape for each in session.get_outputs()}
        width = shapes[LOGITS][1] if len(shapes.get(LOGITS, ())) == 2 and PROBABILITIES not in shapes else 0
        # How many classes the logits have; 0 if the file has other outputs.
        self.classes = width if isinstance(width, int) and width > 1 else 0

    def get_inputs(self) -> list[Any]:
        others = [each for each in self._session.get_inputs() if each.name not in TOKEN_INPUTS]
        return [Port(TEXT, "tensor(string)", [1, 1]), *others]

    def get_outputs(self) -> list[Any]:
        added = [Port(PROBABILITIES, "tensor(float)", [1, self.classes])] if self.classes else []
        return [*self._session.get_outputs(), *added]

    def _encode(self, feed: dict[str, np.ndarray]) -> dict[str, np.ndarray]:
        encoded = self._tokenizer.encode(feed[TEXT].item())
        inputs = {name: values for name, values in feed.items() if name != TEXT}
        for each in self._tokens:
            kind = each.type[len("tensor("):-1].replace("float", "float32")
            inputs[each.name] = np.array([getattr(encoded, TOKEN_INPUTS[each.name])], kind)
        return inputs

    def run_unpadded(self, outputs: list[str], feed: dict[str, np.ndarray]) -> list[np.ndarray]:
        """Outputs of the file itself. One with a row for each token loses those of the padding."""
        inputs = self._encode(feed)
        mask = inputs.get(MASK)
        return [each[:, mask[0] != 0] if mask is not None and each.shape[:-1] == mask.shape else each
                for each in self._session.run(outputs, inputs)]

    def run(self, outputs: list[str], feed: dict[str, np.ndarray]) -> list[np.ndarray]:
        inputs = self._encode(feed)
        if not self.classes:
            return list(self._session.run(outputs, inputs))
        logits = self._session.run([LOGITS], inputs)[0].astype(np.float64)
        odds = np.exp(logits - logits.max())
        return [odds / odds.sum()]


def _with_length(tokenizer: dict[str, Any], length: Any) -> dict[str, Any]:
    """Truncates long texts, and pads short ones if the model takes a fixed number of tokens."""
    truncation = tokenizer.get("truncation") or {
        "direction": "Right", "max_length": TOKENS_DEFAULT, "strategy": "LongestFirst", "stride": 0}
    truncation["max_length"] = min(truncation["max_length"], TOKENS_MAX)
    if isinstance(length, int):
        truncation["max_length"] = min(truncation["max_length"], length)
        padding = tokenizer.get("padding") or {
            "direction": "Right", "pad_to_multiple_of": None, "pad_id": 0, "pad_type_id": 0, "pad_token": "[PAD]"}
        tokenizer["padding"] = {**padding, "strategy": {"Fixed": length}}
    return {**tokenizer, "truncation": truncation}
