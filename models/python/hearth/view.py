"""A file that takes its columns in the order of a view."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np
import onnx

from .errors import HearthError
from .table import SEQUENCE, TEXT, Table


def as_view_gives(table: Table, view: Any) -> Table:
    """Names a plain column of texts, sequences or vectors as the view does, and puts sequences as [time, channel]."""
    if not table.is_frame and table.names in ([TEXT], [SEQUENCE]) and len(view.features) == 1:
        table = replace(table, names=[view.features[0].name])
    if not table.is_frame and table.scalars == table.names \
            and [list(getattr(each, "shape", ())) for each in view.features] == [[len(table.names)]]:
        table = replace(table, names=[view.features[0].name], columns=[table.matrix()])
    columns = dict(zip(table.names, table.columns))
    for feature in (each for each in view.features if each.name in table.sequences):
        column, shape = columns[feature.name], tuple(getattr(feature, "shape", ()))
        if column.shape[1:] in (shape, (np.prod(shape),)):
            columns[feature.name] = column.reshape(len(column), *shape)
        elif column.shape[:0:-1] == shape:
            columns[feature.name] = column.transpose(0, 2, 1)
        else:
            raise HearthError(f"{feature.name} has the shape {column.shape[1:]} in X, and {shape} in view {view.name}")
    return replace(table, columns=list(columns.values()))


def flat_shapes(table: Table, view: Any) -> dict[str, tuple[int, ...]]:
    """The steps and channels of the view's sequences that the table has as flat lists."""
    sizes = {name: column.shape[1:] for name, column in zip(table.names, table.columns)}
    return {each.name: tuple(each.shape) for each in view.features
            if len(each.shape) == 2 and sizes.get(each.name) == (np.prod(each.shape),)}


def in_order(file: bytes, table: Table, view: str, features: Sequence[str]) -> bytes:
    """Columns that are inputs of their own are found by name; a matrix is put back into the order of the training."""
    lacking = [name for name in features if name not in table.names]
    strange = [name for name in table.names if name not in features]
    if lacking or strange:
        said = [f"lacks {', '.join(lacking)}"] * bool(lacking) + [f"has {', '.join(strange)} beside"] * bool(strange)
        raise HearthError(f"X is not what view {view} gives: it {' and '.join(said)}; train with {', '.join(features)}")
    model = onnx.load_from_string(file)
    scalars = table.scalars
    in_view = [name for name in features if name in scalars]
    matrices = [each.name for each in model.graph.input if _columns(each) in (0, len(scalars))]
    if len(matrices) != 1 or in_view == scalars:
        return file
    given, ordered = matrices[0], "features_as_trained"
    places = np.array([in_view.index(name) for name in scalars], dtype=np.int64)
    chain = _columnwise_chain(model.graph, given)
    if chain:
        # Without a Gather, a node still recognises the model and explains it exactly.
        for each in (each for node in chain for each in node.attribute):
            if each.name == "nodes_featureids":
                each.ints[:] = places[list(each.ints)].tolist()
            elif each.name in ("coefficients", "offset", "scale", "imputed_value_floats") and len(each.floats) > 1:
                each.floats[:] = np.reshape(list(each.floats), (-1, len(places)))[:, places.argsort()].ravel().tolist()
        return bytes(model.SerializeToString())
    for node in model.graph.node:
        node.input[:] = [ordered if name == given else name for name in node.input]
    model.graph.initializer.append(onnx.numpy_helper.from_array(places, "places_in_view"))
    model.graph.node.insert(0, onnx.helper.make_node("Gather", [given, "places_in_view"], [ordered], axis=1))
    return bytes(model.SerializeToString())


def _columnwise_chain(graph: onnx.GraphProto, tensor: str) -> list[onnx.NodeProto]:
    """Scalers and imputers, then trees or a linear model; empty if anything else reads the columns."""
    readers = [node for node in graph.node if tensor in node.input]
    if len(readers) != 1 or any(each.name == tensor for each in graph.output):
        return []
    if readers[0].op_type in ("Scaler", "Imputer"):
        rest = _columnwise_chain(graph, readers[0].output[0])
        return rest and readers + rest
    return readers if readers[0].op_type.startswith(("TreeEnsemble", "Linear")) else []


def _columns(given: onnx.ValueInfoProto) -> int:
    """The width of a matrix of numbers, 0 where it is free; -1 for any other input."""
    tensor = given.type.tensor_type
    is_matrix = tensor.elem_type != onnx.TensorProto.STRING and len(tensor.shape.dim) == 2
    return int(tensor.shape.dim[1].dim_value) if is_matrix else -1
