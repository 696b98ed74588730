"""Each documented job through each interface that offers it, at two sizes, beside a floor of the same run."""

import sys

sys.path.insert(0, "models/python")
