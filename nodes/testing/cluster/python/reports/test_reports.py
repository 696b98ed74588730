"""Reports of a running cluster on what has just happened, in a street of their own."""

import csv
import datetime
import io
import json
import time

import pyarrow as pa
import pytest
from command_results import REFUSED, done, fails
from conftest import connect
from plain_http import call, post

STREET, COMMUNITY = "990177001000", "990177001001"
KNOWN_WITHIN_S = 15


@pytest.fixture(scope="module")
def home(cluster):
    """Somebody of 90 who lives alone, with a device of which the register knows no contact, heard a minute ago."""
    tables = {
        "region": [{"code12": STREET, "name": "柳桥街道"}, {"code12": COMMUNITY, "name": "Report Yard"}],
        "grid": [{"grid_id": "rep-g", "community": COMMUNITY}],
        "building": [{"building_id": "rep-b", "grid_id": "rep-g"}],
        "dwelling": [{"dwelling_id": "rep-d", "building_id": "rep-b", "room_no": "502"}],
        "household": [{"household_id": "rep-h", "dwelling_id": "rep-d", "type": "alone"}],
        "resident": [{"resident_key": "rep-r", "household_id": "rep-h", "living": "alone",
                      "birth_ym": f"{datetime.date.today().year - 90}-01"}],
        "device": [{"device_id": "rep-sos", "dwelling_id": "rep-d", "kind": "sos"}],
    }
    with connect(cluster.flight[0]) as connection, connection.cursor() as cursor:
        for table, rows in tables.items():
            cursor.adbc_ingest(table, pa.Table.from_pylist(rows), mode="append")
    event = {"event_id": "rep-1", "device_id": "rep-sos", "kind": "sos", "value": 1, "source": "test_reports",
             "event_time_us": int((time.time() - 60) * 1e6)}
    status, answer = post(cluster.http[0], json.dumps(event), "application/x-ndjson")
    assert status == 200 and answer["accepted"] == 1, answer


@pytest.fixture
def render(run, home):
    def render(name, **given):
        params = [word for key, value in {"region": COMMUNITY, **given}.items() for word in ("--param", f"{key}={value}")]
        text = done(run("report", "render", name, *params, "--as", "csv", "--language", "en", "--out", "-"))
        return list(csv.DictReader(io.StringIO(text.lstrip("\ufeff"))))
    return render


def soon(ask, is_there):
    """The warehouse is a moment behind the log."""
    until = time.monotonic() + KNOWN_WITHIN_S
    while not is_there(found := ask()) and time.monotonic() < until:
        time.sleep(0.1)
    return found


def test_a_device_that_spoke_a_minute_ago_is_live(render):
    (person,) = soon(lambda: render("alone-unguarded"), lambda rows: rows and rows[0]["Live devices"] == "1")
    assert (person["Live devices"], person["Gap"], person["Room"]) == ("1", "no visit", "502")


def test_an_alert_of_a_minute_is_neither_overdue_nor_late(render):
    (alerts,) = soon(lambda: render("alert-response"), lambda rows: rows)
    assert (alerts["Raised"], alerts["Open and overdue"], alerts["In time, share"]) == ("1", "0", ""), alerts


def test_who_has_no_score_is_counted(render):
    (group,) = render("fall-risk", on_day="today-3")
    assert (group["Band"], group["People"]) == ("no score", "1")


def test_a_region_goes_by_its_name(render):
    assert render("elder-pyramid", region="report yard") == render("elder-pyramid", region="柳桥街道") != []


@pytest.mark.parametrize(("name", "given", "word"), [
    ("elder-pyramid", "region=Report", "Report Yard"), ("elder-pyramid", "region=999", "no region"),
    ("subsidy-match", "period=2025-13", "YYYY-MM"), ("alert-response", "until=2026-01-01", "since")])
def test_what_would_leave_a_report_empty_is_refused(run, cluster, home, name, given, word):
    assert word in fails(run("report", "render", name, "--param", given, "--out", "-"), REFUSED)
    status, _, body = call(cluster.http[1], f"/v1/reports/{name}?{given}")
    assert status == 400 and word in json.loads(body)["error"]


def test_the_page_says_of_whom_it_speaks(cluster, home):
    status, _, page = call(cluster.http[0], f"/v1/reports/fall-risk?language=en&region={COMMUNITY}")
    assert status == 200 and "<dt>People of this age</dt><dd>1</dd>" in page.decode()
