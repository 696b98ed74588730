"""A city's tables and reports are those of its districts. HEARTH_CITY_REPORTS=all asks every report, not a sample."""

import json
import math
import os
import re
import tomllib
from collections import Counter

import grpc
import pytest
from api_client import Api
from cities import CODES, full
from conftest import REPOSITORY

# The generated reports of a family differ only in how they group.
SAMPLE_EVERY = 1 if os.environ.get("HEARTH_CITY_REPORTS") == "all" else 40


@pytest.fixture(scope="module")
def apis(city):
    city.publish()
    return Api(city.endpoint), {code: Api(district) for code, district in city.districts.items()}


def value(cell):
    kind = cell.WhichOneof("value")
    found = getattr(cell, kind) if kind else None
    if isinstance(found, float):
        return float(f"{found:.9g}")
    return found if found is None or isinstance(found, int) else re.sub(r"\b99010\d:", "", str(found))


def rows(api, report="", **parameters):
    figures = api("Reports/Query", report_id=report, parameters=parameters)
    return [dict(zip(figures.columns, map(value, row.cells), strict=True)) for row in figures.rows]


def test_the_city_has_every_row_of_each_published_table(city, apis):
    # The city lists regions and policies once, and compares payments.
    tables = [name for name in city.manifest(CODES[0])["tables"] if not re.search("region|v_policy$|double_", name)]
    # Scores and their cases go on while the test runs.
    steady = [name for name in tables if not re.search("score|alert|notice|outbox|hazard|indicators|model", name)]
    assert len(steady) > 50
    for code, district in city.districts.items():
        def counts(rows):
            return " UNION ALL ".join(f"SELECT '{name}' AS name, count(*) AS n FROM {name} {rows}" for name in steady)

        own = district.sql(f"{counts('')} ORDER BY name")
        assert city.endpoint.sql(counts(f"WHERE district = '{full(code)}'") + " ORDER BY name") == own
        assert sum(row["n"] > 0 for row in own) > 30


def test_a_report_of_a_district_is_the_same_at_the_city(city, apis):
    (at_city, districts), code = apis, CODES[1]
    listed = json.loads(city.endpoint.done("report", "list", "--format", "json"))
    regional = [it for it in listed if "region" in it["parameters"].split() and it["report"] != "paid-twice"]
    asked = [it for it in regional if not it["family"]] + [it for it in regional if it["family"]][::SAMPLE_EVERY]

    def answer(api, report):
        try:
            return Counter(json.dumps(row, ensure_ascii=False) for row in rows(api, report, region=code))
        except grpc.RpcError as refused:
            return Counter([refused.details()])

    differing = {}
    for report in (it["report"] for it in asked):
        own, theirs = answer(districts[code], report), answer(at_city, report)
        if own != theirs:
            differing[report] = (list(own - theirs)[:1], list(theirs - own)[:1])
    assert len(asked) > 40
    assert "false-cases" not in {it["report"] for it in listed}
    assert not differing, json.dumps(differing, ensure_ascii=False, indent=1)


def test_the_citys_counts_and_sums_add_up_to_the_districts_own(apis):
    at_city, districts = apis
    files = [tomllib.loads(path.read_text("utf-8")) for path in sorted(REPOSITORY.glob("reports/definitions/*.toml"))]
    measures = {name: measure for file in files for name, measure in file.get("measure", {}).items()}
    additive = [name for name, it in measures.items() if it["is"] in ("count", "sum")][:: min(SAMPLE_EVERY, 8)]
    differing, known = {}, 0
    for measure in additive:
        [total] = rows(at_city, measures=measure)
        parts = [rows(api, measures=measure)[0][measure] for api in districts.values()]
        if total[measure] is None and all(part is None for part in parts):
            continue
        known += 1
        if total[measure] is None or not math.isclose(total[measure], sum(filter(None, parts)), rel_tol=1e-6):
            differing[measure] = (total[measure], parts)
    assert known > len(additive) / 2
    assert not differing
