"""The time at which the tests started, and the months before it."""

from datetime import UTC, datetime, timedelta

import pandas

NOW = datetime.now(UTC).replace(tzinfo=None)
TODAY = (NOW + timedelta(hours=8)).date()


def month(ago, day=TODAY):
    return str(pandas.Period(day, "M") - ago)
