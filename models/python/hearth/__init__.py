"""Takes a fitted model into a hearth cluster: `hearth.push(model, X, y, name="falls")`.

`hearth.report` says how good a model is. The other modules fit models that the people of a bureau
know: ordinal, satisfaction, scorecard, activity and survival.
"""

import os

# Unless this is set when it is imported, ONNX Runtime collects usage data for its maker.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")

from . import activity, linfa, ordinal, satisfaction, scorecard, survival
from .cluster import sign_in
from .errors import HearthError
from .local_node import LocalNode, local
from .pushing import Pushed, push
from .report import report
from .subscription import watch

__all__ = ["HearthError", "LocalNode", "Pushed", "activity", "linfa", "local", "ordinal", "push", "report",
           "satisfaction", "scorecard", "sign_in", "survival", "watch"]
