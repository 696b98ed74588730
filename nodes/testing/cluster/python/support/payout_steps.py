"""The months, the bank layout and the steps of a payout batch."""

from datetime import datetime, timedelta, timezone

import grpc
import pytest
from conftest import REPOSITORY

TODAY = datetime.now(timezone(timedelta(hours=8)))
NOW, NEXT = f"{TODAY:%Y-%m}", f"{TODAY.replace(day=1) + timedelta(days=32):%Y-%m}"
LAYOUT = (REPOSITORY / "deploy/examples/bank-transfer.toml").read_text(encoding="utf-8")


def step(who, action, batch="", **more):
    return who("Subsidies/StepPayout", action=action, batch_id=batch, reason="已核对", **more)


def refused(cause, call, *args, **more):
    with pytest.raises(grpc.RpcError) as error:
        call(*args, **more)
    assert cause in error.value.details()


def file(who, batch):
    return b"".join(part.data for part in who("Subsidies/ReadBatchFile", batch_id=batch))
