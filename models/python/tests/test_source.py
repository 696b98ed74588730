"""Training rows are read in parts where one query is too large for a node."""

from unittest.mock import patch

import duckdb
import numpy as np
import pytest

from hearth.sql import Sql, TooLargeError
from hearth.train.source import Source

ROWS = "SELECT 'e' || range AS entity, DATE '2026-01-01' AS row_at, NULL AS person, range % 2 AS label FROM range(5000)"


class SmallNode(Sql):
    """Stands for a warehouse whose `features_at` takes only so many rows, and gives the key's number as a feature."""

    def __init__(self, rows_max):
        self.rows_max = rows_max

    def query(self, statement, parameters=(), tables=None):
        if "features_at" not in statement:
            return duckdb.sql(statement).to_arrow_table()
        [rows] = tables.values()
        found = duckdb.from_arrow(rows).select(
            "*, entity[2:]::DOUBLE AS n, row_at AS n_event_time, 'present' AS n_status, "
            "'v' AS view, row_at AS known_at, 1 AS log_index").to_arrow_table()
        if len(found) > self.rows_max:
            raise TooLargeError("the query needs too much memory", False)
        return found


def read(rows_max):
    with patch("hearth.train.source.Sql", return_value=SmallNode(rows_max)):
        return Source(None, "sam").labelled("v", ROWS, 4000)


def test_parts_give_the_rows_of_one_query_in_the_same_order():
    whole, in_parts = read(4000), read(1000)
    assert len(whole) == 4000
    assert list(in_parts.entities) == list(whole.entities)
    assert np.array_equal(in_parts.labels, whole.labels)


def test_a_node_that_takes_no_part_is_an_error():
    with pytest.raises(TooLargeError):
        read(0)
