"""A real Superset browses the tables and draws a chart for a street's analyst. `make test-superset` runs it."""

import os
import secrets
import subprocess
from json import dumps
from urllib.parse import quote

import pytest
from api_client import EAST, Api, load_district
from conftest import free_base_port, is_free
from launcher import until
from secure_cluster import PASSWORD, authority_file, secure_cluster

SUPERSET = os.environ.get("HEARTH_SUPERSET")
pytestmark = pytest.mark.skipif(not SUPERSET, reason="Superset is tested by `make test-superset`")
CALL = """fetch('/api/v1/' + arguments[0], {method: arguments[1] ? 'POST' : 'GET', body: arguments[1],
  headers: {'Content-Type': 'application/json', 'X-CSRFToken': document.querySelector('#csrf_token').value}})
  .then(async answer => [answer.ok, await answer.json()])"""


@pytest.fixture
def superset(tmp_path):
    environment = {**os.environ, "SUPERSET_HOME": str(tmp_path), "SUPERSET_SECRET_KEY": secrets.token_hex(32)}
    admin = "fab create-admin --username admin --password admin --firstname a --lastname b --email a@example.org"
    for words in ("db upgrade", admin, "init"):
        subprocess.run([SUPERSET, *words.split()], env=environment, check=True)
    port = free_base_port(1)
    with subprocess.Popen([SUPERSET, "run", "--host", "127.0.0.1", "--port", str(port)], env=environment) as server:
        try:
            until(lambda: not is_free(port), "Superset listens", 180)
            yield f"http://127.0.0.1:{port}"
        finally:
            server.terminate()


@pytest.mark.timeout(900)
def test_superset_browses_and_draws(superset, browser, tmp_path_factory):
    def call(path, **body):
        is_ok, answer = browser.script(CALL, path, dumps(body) if body else None)
        assert is_ok, answer
        return answer

    driver = browser.driver
    driver.get(f"{superset}/login/")
    browser.one("#username").send_keys("admin")
    browser.one("#password").send_keys("admin\n")
    until(lambda: "welcome" in driver.current_url, "signed in", 60)
    browser.one("#csrf_token")
    with secure_cluster(tmp_path_factory.mktemp("hearth")) as office:
        api = Api(office)
        load_district(api, 3, 2)
        api.load(meal=[{"meal_id": f"m{at}{month}", "resident_key": f"r0{at}", "ts": f"2025-0{month}-05T04:00:00"}
                       for month in (1, 2, 3) for at in range(month - 1, 5)])
        office.done("sql", "CREATE VIEW own.meals AS FROM meal", login=api.account("li", f"analyst@{EAST}").login)
        url = f"hearth://li:{quote(PASSWORD)}@{office.cluster.flight[0]}?ca={authority_file(office)}"
        database = call("database/", database_name="hearth", sqlalchemy_uri=url)["id"]
        assert sorted(call(f"database/{database}/schemas/")["result"]) == ["civil", "metrics", "own", "planning"]
        for schema, table, column in (("civil", "subsidy", "missing"), ("planning", "elder_pyramid", "women")):
            listed = call(f"database/{database}/tables/?q=(schema_name:{schema})")["result"]
            described = call(f"database/{database}/table_metadata/?schema={schema}&name={table}")
            assert table in [it["value"] for it in listed] and column in [it["name"] for it in described["columns"]]
        asked = call("sqllab/execute/", database_id=database, sql="SELECT residents FROM metrics(['residents'])")
        assert asked["data"] == [{"residents": 3}]

        preview = call(f"database/{database}/table_metadata/?schema=metrics&name=meals")["selectStar"]
        assert call("sqllab/execute/", database_id=database, sql=preview)["data"][0]["column_name"] == "period"
        measures = call("dataset/", database=database, schema="metrics", table_name="meals")["id"]
        ratio = {"expressionType": "SIMPLE", "aggregate": "SUM", "column": {"column_name": "meals_per_diner"}}
        query = {"columns": ["sex"], "metrics": [ratio | {"label": "each"}], "granularity": "period",
                 "time_range": "2025-01-01 : 2025-04-01", "filters": [{"col": "community", "op": "IN", "val": [EAST]}]}
        [result] = call("chart/data", datasource={"id": measures, "type": "table"}, queries=[query])["result"]
        same = "SELECT sex, meals_per_diner AS each FROM metrics('meals_per_diner', 'sex', since := '2025-01', " \
               f"until := '2025-03', region := '{EAST}')"
        assert result["data"] == call("sqllab/execute/", database_id=database, sql=same)["data"]

        dataset = call("dataset/", database=database, schema="own", table_name="meals")["id"]
        month = {"columnType": "BASE_AXIS", "sqlExpression": "ts", "label": "ts", "timeGrain": "P1M"}
        query = {"columns": [month], "metrics": ["count"], "granularity": "ts", "time_range": "2025-02-01 : 2026-01-01"}
        [result] = call("chart/data", datasource={"id": dataset, "type": "table"}, queries=[query])["result"]
        assert sorted(row["count"] for row in result["data"]) == [1, 2]
        form = {"viz_type": "echarts_timeseries_bar", "x_axis": "ts", "time_grain_sqla": "P1M", "metrics": ["count"]}
        chart = call("chart/", slice_name="Meals", datasource_id=dataset, datasource_type="table",
                     viz_type=form["viz_type"], params=dumps(form))["id"]
        driver.get(f"{superset}/explore/?slice_id={chart}")
        until(lambda: "3 rows" in browser.text(), "the chart has its rows", 120)
        browser.one(".chart-container canvas")
        driver.save_screenshot(office.folder / "chart.png")
