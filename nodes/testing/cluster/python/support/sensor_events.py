"""Makes readings and packets of samples, sends them, and waits for their scores."""

import json
import time
import uuid

import numpy as np
from launcher import until
from secure_cluster import token_of

SECOND = 1_000_000
HOUR, WITHIN_S = 3_600 * SECOND, 60


def now_us():
    return int(time.time()) * SECOND


def event(device, kind, at_us, **more):
    return {"event_id": uuid.uuid4().hex, "source": "gw", "device_id": device, "kind": kind, "event_time_us": at_us,
            **more}


def packet(device, at_us, values, interval_us=40_000, unit="m/s2"):
    return event(device, "acceleration", at_us, values=np.asarray(values).tolist(), interval_us=interval_us, unit=unit)


def post(site, body):
    return json.loads(site.get("/v1/events", token_of(site.owner), posted=body)[1])


def send(site, events):
    assert post(site, "\n".join(map(json.dumps, events)).encode())["accepted"] == len(events)


def wait_scored(site, model, key, condition="true"):
    query = f"FROM score WHERE model = '{model}' AND entity = '{key}' AND {condition}"
    until(lambda: site.sql(query), f"{model} has scored {key}", WITHIN_S)
