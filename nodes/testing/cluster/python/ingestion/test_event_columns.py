"""`Events.AppendColumns`, by which the Python client sends frames."""

import time
from math import nan

import grpc
import pytest
from api_client import EAST, Api, load_district
from secure_cluster import secure_cluster

PAST_US = 1_700_000_000_000_000


@pytest.fixture(scope="module")
def owner(tmp_path_factory):
    """d00 is in the east, d01 in the west."""
    with secure_cluster(tmp_path_factory.mktemp("columns"), nodes=1, flags=("--bare",)) as secure:
        api = Api(secure)
        load_district(api, 1, 1)
        yield api


def motions(devices, first_us):
    return {"times_us": range(first_us, first_us + len(devices)), "kinds": ["motion"] * len(devices),
            "device_ids": devices, "values": [1] * len(devices), "is_history": True}


def totals(answer):
    return (sum(part.accepted for part in answer.parts), sum(part.duplicates for part in answer.parts),
            [each.position for part in answer.parts for each in part.rejected])


def test_a_rejection_names_its_position_in_the_request_also_among_known_events(owner):
    frame = motions(["d00"] * 5_002 + ["", "d00"], PAST_US)
    assert totals(owner("Events/AppendColumns", **frame)) == (5_003, 0, [5_002])
    assert totals(owner("Events/AppendColumns", **frame)) == (0, 5_003, [5_002])


def test_a_text_or_an_empty_cell_is_no_reading_of_a_kind_of_numbers(owner):
    owner("Kinds/Declare", name="litres", unit="l", min=0, max=1e9, actor="owner")
    frame = {**motions(["d00"] * 3, PAST_US), "kinds": ["litres"] * 3, "values": [nan, nan, 2], "texts": ["a", "", ""]}
    assert totals(owner("Events/AppendColumns", **frame)) == (1, 0, [0, 1])


def test_a_gateway_does_not_learn_whether_another_region_has_an_event(owner):
    frame = motions(["d00", "d01"], PAST_US + 1_000_000)
    assert totals(owner("Events/AppendColumns", **frame)) == (2, 0, [])
    gateway = owner.account("hall", f"gateway@{EAST}", program=True)
    assert totals(gateway("Events/AppendColumns", **frame)) == (0, 1, [1])


@pytest.mark.parametrize(("wrong", "said"), [
    ({"values": [1]}, "a column has 1 cells"),
    ({"texts": ["", "open"]}, "event 1 has a value and a text"),
    ({"fields": [{"name": "yuan", "cells": ["1", "2"]}]}, "a record has only fields"),
    ({"device_ids": [], "values": [], "fields": [{"name": "replay", "cells": ["1", "2"]}]}, "a name of its own")])
def test_columns_that_do_not_fit_together_are_refused(owner, wrong, said):
    with pytest.raises(grpc.RpcError, match=said):
        owner("Events/AppendColumns", **{**motions(["d00", "d00"], PAST_US), **wrong})


def test_of_too_many_events_the_alarm_is_taken(owner):
    frame = motions(["d01"] * 50_001, time.time_ns() // 1000 - 50_001)
    frame["kinds"][-1], frame["is_history"] = "sos", False
    with pytest.raises(grpc.RpcError, match="only its alarms were taken"):
        owner("Events/AppendColumns", **frame)
    assert "w01" in [case.dwelling_id for case in owner("Alerts/List").alerts]
