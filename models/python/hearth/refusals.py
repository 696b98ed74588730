"""A class for each error code of a node. `docs/reference/errors.md` says what they mean."""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar, Optional

from .errors import HearthError

CODE_HEADER = "hearth-error-code"
RETRY_HEADER = "hearth-retry"


class Refused(HearthError):
    """A node refused a call. `retry` says whether it can succeed later; `is_unknown` is true for NOT_FOUND."""

    code = "refused"
    _by_code: ClassVar[dict[str, type[Refused]]] = {}

    def __init__(self, said: str, is_unknown: bool) -> None:
        super().__init__(said)
        self.is_unknown = is_unknown

    def __init_subclass__(cls, code: Optional[str] = None) -> None:
        if code:
            cls.code, cls._by_code[code] = code, cls

    def __reduce__(self) -> tuple[object, ...]:
        return type(self), (str(self), self.is_unknown), self.__dict__

    @classmethod
    def from_headers(cls, message: str, is_unknown: bool, headers: Mapping[str, str]) -> Refused:
        """The class of the headers' code. Without one, it is this class."""
        code = headers.get(CODE_HEADER, cls.code)
        error = cls._by_code.get(code, cls)(message, is_unknown)
        error.code = code
        if RETRY_HEADER in headers:
            error.retry = headers[RETRY_HEADER] == "true"
        return error


class UnavailableError(Refused):
    """Another node may take the call, so the client tries them all before it raises this."""

    code = "unavailable"
    retry = True


class ModelNotFoundError(Refused, code="model_not_found"):
    """No model has this name."""


class VersionNotFoundError(Refused, code="version_not_found"):
    """The model has no such version."""


class EntityNotFoundError(Refused, code="entity_not_found"):
    """Neither the registers nor the events know this resident, home or other key."""


class ViewNotFoundError(Refused, code="view_not_found"):
    """No feature view has this name and version."""


class FeatureNotFoundError(Refused, code="feature_not_found"):
    """The view has no such feature."""


class DecisionNotFoundError(Refused, code="decision_not_found"):
    """No recorded decision has this id."""


class ModelNotServingError(Refused, code="model_not_serving"):
    """The model is switched off, has no active version, or this version is not approved."""


class ModelNotReadyError(UnavailableError, code="model_not_ready"):
    """This node has not loaded the version."""


class ModelValidatingError(UnavailableError, code="model_validating"):
    """An approval has waited, and the nodes are still checking the pushed version."""


class ModelStepRefusedError(Refused, code="model_step_refused"):
    """The version's state, a gate or the four-eyes rule forbids this step."""


class WouldUncoverError(Refused, code="would_uncover"):
    """The change would leave a danger uncovered. `accept_uncovered=True` makes it all the same."""


class ModelNotApplicableError(Refused, code="model_not_applicable"):
    """By its manifest, the model is not meant for this entity."""


class ModelFailedError(Refused, code="model_failed"):
    """The model failed on input of the right shape."""


class FeaturesMissingError(Refused, code="features_missing"):
    """A feature that the manifest requires is missing or too old."""


class ScoreNotKeptError(Refused, code="score_not_kept"):
    """The event of a decision was stored before, by another request or too long ago."""


class InvalidInputError(Refused, code="invalid_input"):
    """The tensors or request values do not fit the model."""


class InvalidModelError(Refused, code="invalid_model"):
    """The pushed file or package cannot be served."""


class InvalidViewError(Refused, code="invalid_view"):
    """The view's definition is wrong."""


class InvalidEventError(Refused, code="invalid_event"):
    """The events cannot be read."""


class InvalidSubscriptionError(Refused, code="invalid_subscription"):
    """A filter or the position to resume from is wrong."""


class InvalidSqlError(Refused, code="invalid_sql"):
    """The statement is wrong."""


class ViewBackfillingError(UnavailableError, code="view_backfilling"):
    """The model's view is still being filled from recorded events."""


class ViewOverBudgetError(Refused, code="view_over_budget"):
    """The view would take more memory than the budget allows."""


class RequestTooLargeError(Refused, code="request_too_large"):
    """The request must be sent in parts."""


class SubscriberTooSlowError(Refused, code="subscriber_too_slow"):
    """The node ended the subscription."""

    retry = True


class OverloadedError(Refused, code="overloaded"):
    """A queue of this node is full."""

    retry = True


class StorageFullError(Refused, code="storage_full"):
    """The disk or the space for model packages is full until an operator acts."""
