"""Makes the ONNX export of scikit-learn's text vectorizers answer as scikit-learn does, on any machine."""

from __future__ import annotations

from typing import Any

import numpy as np
import onnx

from .errors import HearthError
from .fitted import parts

# scikit-learn's default, and the same for RE2, where \w is ASCII only. skl2onnx would drop all other letters.
DEFAULT_TOKENS = r"(?u)\b\w\w+\b"
UNICODE_TOKENS = {DEFAULT_TOKENS: r"[\pL\pN_]{2,}", r"(?u)\b\w+\b": r"[\pL\pN_]+"}
# The rule of models/src/graph/locale.rs, for the comparison that runs here.
KEPT_LOCALES = (b"C", b"POSIX", b"tr", b"az")


def vectorizer_options(model: Any) -> dict[int, dict[str, Any]]:
    """Options for skl2onnx, by the id of each fitted vectorizer."""
    options = {}
    for part in parts(model):
        if getattr(part, "analyzer", None) == "word" and part.stop_words and part.ngram_range[1] > 1:
            raise HearthError("the ONNX export cannot skip stop words in n-grams: leave out stop_words or ngram_range")
        if getattr(part, "analyzer", None) == "word" and part.token_pattern in UNICODE_TOKENS:
            options[id(part)] = {"tokenexp": UNICODE_TOKENS[part.token_pattern]}
        elif getattr(part, "analyzer", None) == "char":
            options[id(part)] = {"tokenexp": "(?s)."}
    return options


def begins_with_vectorizer(model: Any) -> bool:
    return not hasattr(model, "n_features_in_") and any(hasattr(part, "analyzer") for part in parts(model))


def fix_sublinear_tf(graph: onnx.GraphProto, model: Any) -> None:
    """skl2onnx writes log(1 + count), where scikit-learn takes 1 + log(count) of every count above 0."""
    if not any(getattr(part, "sublinear_tf", False) for part in parts(model)):
        return
    makers = {node.output[0]: node for node in graph.node}
    for log in [node for node in graph.node if node.op_type == "Log"]:
        add = makers.get(log.input[0])
        if add is None or add.op_type != "Add" or not _is_counts(add.input[0], makers):
            continue
        # log(max(e * count, 1)) is that function.
        counts, e, scaled = add.input[0], f"{log.output[0]}_e", f"{log.output[0]}_scaled"
        graph.initializer.append(onnx.numpy_helper.from_array(np.array(np.e, np.float32), e))
        add.op_type, add.input[0] = "Max", scaled
        graph.node.insert(list(graph.node).index(add), onnx.helper.make_node("Mul", [counts, e], [scaled]))


def with_portable_locale(file: bytes) -> bytes:
    """ONNX Runtime changes case by en_US.UTF-8, which servers and containers often lack. C.UTF-8 does the same."""
    model = onnx.load_from_string(file)
    graphs = [model.graph]
    while graphs:
        for node in graphs.pop().node:
            graphs += [each.g for each in node.attribute if each.HasField("g")]
            stated = next((each for each in node.attribute if each.name == "locale"), None)
            if node.op_type == "StringNormalizer" and stated is None:
                node.attribute.append(onnx.helper.make_attribute("locale", "C.UTF-8"))
            elif stated is not None and not stated.s.startswith(KEPT_LOCALES):
                stated.s = b"C.UTF-8"
    return bytes(model.SerializeToString())


def _is_counts(name: str, makers: dict[str, onnx.NodeProto]) -> bool:
    while name in makers and makers[name].op_type in ("Identity", "Cast"):
        name = makers[name].input[0]
    return name in makers and makers[name].op_type == "TfIdfVectorizer"
