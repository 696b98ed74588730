"""Files and SQL for tests of a site's own columns and tables."""

import adbc_driver_flightsql.dbapi as flightsql
from secure_cluster import TLS_ROOTS, token_of

VIEW = """name = "own"
entity = "resident"
version = 1
feature = [
  { name = "veteran", column = "site:resident.veteran", transform = "is_true", default = -1 },
  { name = "pension", column = "site:resident.pension_yuan" },
  { name = "listed", column = "site:veterans" },
  { name = "years", column = "site:veterans.enlisted", transform = "years_since" },
  { name = "coal", column = "resident.household_id>site:household.stove", transform = "equals:煤炉" },
]"""


def written(folder, name, text):
    (folder / name).write_text(text + "\n", "utf-8")
    return folder / name


def connect(office, login=None):
    options = {TLS_ROOTS: office.authority, "adbc.flight.sql.rpc.call_header.hearth-read": "linearizable",
               "adbc.flight.sql.authorization_header": f"Bearer {token_of(login or office.owner)}"}
    return flightsql.connect(f"grpc+tls://{office.cluster.flight[0]}", db_kwargs=options, autocommit=True)


def rows(office, query, login=None):
    with connect(office, login) as sql, sql.cursor() as cursor:
        cursor.execute(query)
        return cursor.fetchall()
