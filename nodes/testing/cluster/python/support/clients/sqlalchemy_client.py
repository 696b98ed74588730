"""SQLAlchemy with a dialect for DuckDB behind Flight SQL, as pandas and Superset use it.

usage: sqlalchemy_client.py ADDRESS   with {"resident": ".."} on standard input; prints JSON
"""

import json
import sys

import pandas as pd
import sqlalchemy as sa


def ask(address: str, resident: str) -> dict[str, object]:
    said: dict[str, object] = {}
    engine = sa.create_engine(f"gizmosql://analyst:any@{address}/?useEncryption=False")
    with engine.connect() as connection:
        found = connection.execute(sa.text("SELECT resident_key FROM resident WHERE resident_key = :key"), {"key": resident})
        said["found"] = [list(row) for row in found]
        connection.commit()
        frame = pd.read_sql(sa.text("SELECT kind, count(*) AS n, sum(log_index) AS total FROM sensor_event GROUP BY kind"), connection)
        said["types"] = {name: str(kind) for name, kind in frame.dtypes.items()}
        connection.rollback()

    inspector = sa.inspect(engine)
    said["schemas"], said["tables"] = inspector.get_schema_names(), inspector.get_table_names(schema="civil")
    dwelling = sa.Table("dwelling", sa.MetaData(), schema="civil", autoload_with=engine)
    with engine.begin() as connection:
        said["high"] = connection.execute(sa.select(sa.func.count()).where(dwelling.c.floor >= 3)).scalar()

    # What a dashboard does: the driver's own cursor, and a look whether the connection still lives.
    raw = engine.raw_connection()
    said["alive"] = engine.dialect.do_ping(raw.driver_connection)
    cursor = raw.cursor()
    cursor.execute("SELECT 7 AS n")
    said["cursor"] = [[column[0] for column in cursor.description], [list(row) for row in cursor.fetchall()]]
    raw.close()
    return said


print(json.dumps(ask(sys.argv[1], json.load(sys.stdin)["resident"])))
