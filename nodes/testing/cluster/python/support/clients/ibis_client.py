"""ibis with its backend for DuckDB behind Flight SQL.

usage: ibis_client.py ADDRESS   with {"resident": ".."} on standard input; prints JSON
"""

import json
import sys

import ibis
import pyarrow as pa


def ask(address: str, resident: str) -> dict[str, object]:
    said: dict[str, object] = {}
    host, port = address.split(":")
    connection = ibis.gizmosql.connect(host=host, port=int(port), user="analyst", password="any", use_encryption=False)
    said["tables"] = connection.list_tables(database="civil")

    people = connection.table("resident", database="civil")
    said["found"] = people.filter(people.resident_key == resident).resident_key.execute().tolist()
    by_sex = people.group_by("sex").aggregate(n=people.count(), rooms=people.count().cast("float64") / 2)
    told = by_sex.order_by("sex").execute()
    said["types"] = {name: str(kind) for name, kind in told.dtypes.items()}
    said["counted"], said["all"] = int(told["n"].sum()), int(people.count().execute())

    # A list of one's own is a temporary table, which the connection's cursor loads.
    with connection.con.cursor() as cursor:
        cursor.adbc_ingest("my_list", pa.table({"key": [resident, "nobody"]}), mode="create", temporary=True)
    mine = connection.sql("SELECT key FROM my_list")
    joined = mine.join(people, mine.key == people.resident_key).count().execute()
    said["joined"] = int(joined)
    return said


print(json.dumps(ask(sys.argv[1], json.load(sys.stdin)["resident"])))
