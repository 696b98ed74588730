"""The client of a hearth cluster: `hearth.connect()`, or `hearth.local()` for a node on this machine.

`hearth.push(model, X, y, name="falls")` takes a fitted model into a cluster without one.
`hearth.report` says how good a model is. The other modules fit models that the people of a bureau
know: ordinal, satisfaction, scorecard, activity and survival.
"""

import os

# Unless this is set when it is imported, ONNX Runtime collects usage data for its maker.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")

from . import activity, linfa, ordinal, refusals, satisfaction, scorecard, survival
from .client import Client, connect
from .client.entities import Entity
from .client.events import Events
from .client.features import Feature, Field, feature, request, sequence
from .client.models import Model
from .client.monitoring import Backtest, Drift
from .client.scores import Score, Watch
from .client.session import Receipt
from .client.views import View
from .cluster import sign_in
from .errors import HearthError, HearthWarning
from .local_node import LocalNode, local
from .pushing import Pushed, push
from .report import report
from .subscription import watch

__all__ = ["Backtest", "Client", "Drift", "Entity", "Events", "Feature", "Field", "HearthError", "HearthWarning",
           "LocalNode", "Model", "Pushed", "Receipt", "Score", "View", "Watch", "activity", "connect", "feature",
           "linfa", "local", "ordinal", "push", "refusals", "report", "request", "satisfaction", "scorecard",
           "sequence", "sign_in", "survival", "watch"]
