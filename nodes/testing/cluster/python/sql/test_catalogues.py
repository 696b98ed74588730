"""What a street's analyst finds when a database tool browses the catalogues."""

from collections import defaultdict

import numpy as np
import pyarrow.flight as fl
import pytest
from api_client import EAST, Api, field, flight_sql, load_district
from conftest import REPOSITORY
from external_clients import ask
from secure_cluster import authority_file, secure_cluster, token_of
from site_tables import connect, rows

VIEWS = {
    "alone": "SELECT resident_key, NULL AS called_on, [birth_ym] AS \"it's\" FROM resident WHERE living = 'alone'",
    "born": "SELECT sex FROM resident WHERE birth_ym = $month",
    "listing": "SELECT column_name FROM information_schema.columns",
    "gone": "SELECT 1 AS one",
    "broken": "FROM own.gone",
}


@pytest.fixture(scope="module")
def office(tmp_path_factory):
    with secure_cluster(tmp_path_factory.mktemp("catalogues")) as secure:
        api = Api(secure)
        load_district(api, 3, 2)
        api.load(subsidy=[{"grant_id": "g", "resident_key": "r00", "missing": ["income"]}])
        secure.done("site", "table", "gifts", "--key", "festival", "--class", "personal")
        secure.analyst = api.account("analyst", f"data_scientist@{EAST}").login
        for name, query in VIEWS.items():
            rows(secure, f"CREATE VIEW own.{name} AS {query}", secure.analyst)
        rows(secure, "DROP VIEW own.gone", secure.analyst)
        rows(secure, "CREATE PRIVATE VIEW mine.notes AS SELECT 1 AS one")
        yield secure


def test_both_catalogues_have_every_table_with_its_columns(office):
    with connect(office, office.analyst) as sql:
        [catalog] = sql.adbc_get_objects().read_all().to_pylist()
    by_flight = {f"{schema['db_schema_name']}.{table['table_name']}":
                 [it["column_name"] for it in table["table_columns"]]
                 for schema in catalog["catalog_db_schemas"] for table in schema["db_schema_tables"]}
    by_sql, name = defaultdict(dict), "table_schema || '.' || table_name"
    query = f"SELECT {name}, column_name, data_type FROM information_schema.columns ORDER BY ordinal_position"
    for table, column, kind in rows(office, query, office.analyst):
        by_sql[table][column] = kind
    tables = rows(office, f"SELECT {name} FROM information_schema.tables", office.analyst)
    assert by_flight == {table: list(by_sql[table]) for (table,) in tables}
    assert [table for table, columns in by_flight.items() if not columns] == ["own.broken"]
    assert by_flight["own.alone"] == ["resident_key", "called_on", "it's"] and "mine.notes" not in by_flight
    reports = sorted(name for (name,) in rows(office, "SELECT name FROM planning.catalogue"))
    assert len(reports) >= 500 and {*reports, "planning.measures"} <= set(by_flight)
    for table in [*reports[::67], "planning.measures", "planning.elder_pyramid", "metrics.meals"]:
        assert list(by_sql[table].items()) == [row[:2] for row in rows(office, f"DESCRIBE {table}")], table
    schemas = rows(office, "SELECT DISTINCT table_schema FROM information_schema.tables ORDER BY 1")
    assert schemas == [("civil",), ("metrics",), ("mine",), ("own",), ("planning",)]


def test_flight_declares_keys(office):
    options = fl.FlightCallOptions(headers=[(b"authorization", f"Bearer {token_of(office.analyst)}".encode())])
    with fl.connect(f"grpc+tls://{office.cluster.flight[0]}", tls_root_certs=office.authority) as client:
        def keys(command, column, table, more=b""):
            ticket = fl.Ticket(flight_sql(f"CommandGet{command}", field(3, table) + more))
            return client.do_get(ticket, options).read_all()[column].to_pylist()

        assert keys("PrimaryKeys", "column_name", b"gifts") == ["resident_key", "festival"]
        assert keys("ImportedKeys", "pk_table_name", b"meal") == ["organisation", "resident"]
        assert {"gifts", "visit"} <= set(keys("ExportedKeys", "fk_table_name", b"resident"))
        assert keys("CrossReference", "fk_column_name", b"region", field(6, b"grid")) == ["community"]
        assert keys("ImportedKeys", "pk_table_name", b"meal", field(2, b"own")) == []


def test_sqlalchemy_reflects_every_table(office):
    url = f"hearth://:{token_of(office.analyst)}@{office.cluster.flight[0]}?ca={authority_file(office)}"
    said = ask("sqlalchemy_hearth.py", url, np.empty(0), "", package=str(REPOSITORY / "models/python"))
    civil = rows(office, "SELECT table_name FROM information_schema.tables WHERE table_schema = 'civil'")
    assert all(said["tables"][table] for (table,) in civil)
    assert said["schemas"] == ["civil", "metrics", "own", "planning"]
    assert said["tables"]["subsidy"]["missing"] == "VARCHAR[]" and said["missing"] == [["income"]]
    assert said["tables"]["planning.elder_pyramid"]["men"] == "BIGINT" and not said["has_other"]
    assert said["key"] == ["resident_key", "other_key", "kind"]
    assert said["joined"] == ["w01", "w02"] and said["alone"] == 3
    assert said["groups"][0] == "it's: 100%" and said["months"] == 3
