"""What a fitted model says about its parts and about the columns that it takes."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Optional

import numpy as np

from . import from_catboost, from_histogram, from_isolation_forest, from_lightgbm, from_xgboost
from .errors import HearthError
from .frames import pandas, select
from .scorecard import Scorecard
from .table import Table, is_missing

READERS = {"lightgbm": from_lightgbm, "xgboost": from_xgboost, "catboost": from_catboost}
THRESHOLDS = ("TunedThresholdClassifierCV", "FixedThresholdClassifier")
ENCODERS = ("OneHotEncoder", "OrdinalEncoder", "TargetEncoder")


def libraries(model: Any) -> set[str]:
    return {each.__module__.partition(".")[0] for each in type(model).__mro__}


def kind(model: Any) -> str:
    """The name of a class of scikit-learn itself; empty for others, which may use the same names."""
    return type(model).__name__ if type(model).__module__.startswith("sklearn.") else ""


def reader(model: Any) -> Any:
    """The module that reads this model's trees, or None."""
    if kind(model).startswith("HistGradientBoosting"):
        return from_histogram
    if kind(model) == "IsolationForest":
        return from_isolation_forest
    return next((READERS[each] for each in libraries(model) if each in READERS), None)


def unwrapped(model: Any, until: tuple[str, ...] = ()) -> Any:
    """Without the wrappers that leave scores as they are, except the kinds in `until`. THRESHOLDS change the label."""
    if kind(model) in until:
        return model
    if kind(model) in ("FrozenEstimator", *THRESHOLDS):
        return unwrapped(vars(model).get("estimator_", model.estimator), until)
    if hasattr(model, "best_estimator_"):
        return unwrapped(model.best_estimator_, until)
    return model


def is_passthrough(step: Any) -> bool:
    """Samplers act only during training."""
    is_identity = kind(step) == "FunctionTransformer" and step.func is None
    return step is None or step == "passthrough" or is_identity or hasattr(step, "fit_resample")


def members(model: Any) -> list[Any]:
    """The fitted parts that each get the model's whole input."""
    if kind(model) == "CalibratedClassifierCV":
        return [each.estimator for each in model.calibrated_classifiers_]
    if kind(model) == "FeatureUnion":
        return [part for _, part in model.transformer_list]
    if kind(model) == "TransformedTargetRegressor":
        return [model.regressor_]
    return list(model.estimators_) if kind(model).startswith(("Voting", "Stacking")) else []


def parts(model: Any) -> Iterator[Any]:
    model = unwrapped(model)
    yield model
    named = [*getattr(model, "steps", []), *getattr(model, "transformers_", [])]
    for part in [*members(model), *(entry[1] for entry in named)]:
        yield from parts(part)


def branches(model: Any, data: Any) -> Iterator[tuple[str, Any, Any]]:
    """Of a ColumnTransformer: each name, step and the positions of its columns; one position for a plain column."""
    for name, step, selector in model.transformers_:
        places = list(model._transformer_to_input_indices[name])
        if step == "drop" or not places:
            continue
        if hasattr(data, "columns") and hasattr(model, "feature_names_in_"):
            wanted, given = model.feature_names_in_[places], list(data.columns)
            _require(list(wanted), given)
            places = [given.index(each) for each in wanted]
        yield name, step, places[0] if np.isscalar(selector) else places


def input_names(model: Any) -> list[str]:
    """Empty if the model was fitted without names."""
    first = _first(model)
    names = reader(first).names(first) if reader(first) else list(getattr(first, "feature_names_in_", []))
    return [] if are_positions(names) else names


def input_width(model: Any) -> int:
    first = _first(model)
    return len(reader(first).names(first)) if reader(first) else int(getattr(first, "n_features_in_", 0))


def are_positions(names: list[str]) -> bool:
    """Whether a library made the names up."""
    return all(re.fullmatch(f"(Column_|f|x)?{at}", name) for at, name in enumerate(names))


def consumers(model: Any, places: list[int], data: Any) -> Iterator[tuple[int, Any, list[Any]]]:
    """The input columns that reach a step as categories or free text: the position, the step, and what it knows."""
    model = unwrapped(model)
    if hasattr(model, "steps"):
        for _, step in model.steps:
            yield from consumers(step, places, data)
            if not (is_passthrough(step) or kind(step) == "SimpleImputer"):
                break
    elif kind(model) == "ColumnTransformer":
        for _, step, chosen in branches(model, data):
            yield from consumers(step, [places[at] for at in np.ravel(chosen)], select(data, chosen))
    elif kind(model) in ENCODERS:
        yield from ((at, model, known.tolist()) for at, known in zip(places, model.categories_))
    elif hasattr(model, "analyzer"):
        yield places[0], model, list(getattr(model, "vocabulary_", ["text"]))
    elif reader(model):
        yield from ((places[at], model, known) for at, known in reader(model).categories(model, data).items())
    for member in members(model):
        yield from consumers(member, places, data)


def reads_category_dtypes(model: Any) -> bool:
    """Such a model takes values in a frame, but their codes in an array."""
    first = _first(model)
    return reader(first) in (from_lightgbm, from_xgboost) and reader(first).has_categories(first)


def as_fitted(model: Any, table: Table) -> Table:
    """The rows with the order of columns and the category dtypes that the model was fitted with."""
    if isinstance(model, Scorecard) and table.is_frame:
        wanted = list(model.reads or (item.name for item in model.items))
        if wanted != table.names and set(wanted) == set(table.names):
            return Table.of(select(table.source, _order(wanted, table.names)))
    if not libraries(model) & {"sklearn", *READERS} or table.sequences or not is_fitted(model):
        return table
    names, source = input_names(model), table.source
    if names and table.is_frame and not (kind(_first(model)) == "ColumnTransformer" and _is_pipeline(model)):
        order = _order(names, table.names)
        source = source if order in (None, list(range(len(table.names)))) else select(source, order)
    elif not table.is_frame and input_width(model) not in (0, len(table.names)):
        raise HearthError(f"the model was fitted with {input_width(model)} columns, X has {len(table.names)}")
    elif names and isinstance(source, np.ndarray) and not reads_category_dtypes(model):
        source = pandas().DataFrame(source, columns=names).infer_objects()
    if not hasattr(source, "iloc"):
        return table if source is table.source else Table.of(source)
    source, texts = source.copy(deep=False), set()
    for at, step, known in consumers(model, list(range(source.shape[1])), source):
        name = source.columns[at]
        if source[name].isna().all() and any(isinstance(each, str) for each in known):
            source[name] = source[name].astype(object)
            texts.add(at)
        if any(each is None for each in known) and not any(map(pandas().isna, set(known) - {None})):
            source[name] = source[name].astype(object).where(source[name].notna(), None)  # JSON has only null.
        if reader(step) in (from_lightgbm, from_xgboost):
            values = source[name].astype(object)
            every = list(dict.fromkeys([*known, *(each for each in values.unique() if not is_missing(each))]))
            source[name] = pandas().Categorical(values, every)
    fitted = Table.of(source)
    columns = [np.full(len(each), "", object) if at in texts else each for at, each in enumerate(fitted.columns)]
    return replace(fitted, columns=columns, is_frame=table.is_frame)


def is_fitted(model: Any) -> bool:
    last = model.steps[-1][1] if hasattr(model, "steps") else model
    for method in ("is_fitted", "__sklearn_is_fitted__"):
        if callable(getattr(last, method, None)):
            return bool(getattr(last, method)())
    return not hasattr(last, "fit") or any(name.endswith("_") for name in vars(last))


def _is_pipeline(model: Any) -> bool:
    return hasattr(unwrapped(model), "steps")


def _first(model: Any) -> Any:
    model = unwrapped(model)
    inner = [step for _, step in getattr(model, "steps", [])] or members(model)
    inner = [each for each in inner if not is_passthrough(each) and each != "drop"]
    return _first(inner[0]) if inner else model


def _order(names: list[str], given: list[str]) -> Optional[list[int]]:
    """None where X has no names. LightGBM stores spaces as underscores."""
    if are_positions(given) and set(names).isdisjoint(given):
        return None
    given = [name if name in names else name.replace(" ", "_") for name in given]
    _require(names, given)
    return [given.index(name) for name in names]


def _require(names: list[str], given: list[str]) -> None:
    lacking = [name for name in names if name not in given]
    if lacking:
        raise HearthError(f"X lacks {', '.join(lacking[:10])}, which the model was fitted with")
