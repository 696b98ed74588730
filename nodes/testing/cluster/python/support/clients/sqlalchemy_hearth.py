"""Reflects and reads tables through hearth's own dialect.

usage: sqlalchemy_hearth.py URL   with {"package": FOLDER} on standard input; prints JSON
"""

import json
import sys

import pandas as pd
import sqlalchemy as sa

sys.path.append(json.load(sys.stdin)["package"])
sa.dialects.registry.register("hearth", "hearth_sqlalchemy", "HearthDialect")
engine, found = sa.create_engine(sys.argv[1], pool_pre_ping=True), sa.MetaData()
found.reflect(engine, views=True)
found.reflect(engine, "own", views=True)
found.reflect(engine, "planning", views=True, only=["elder_pyramid"])
resident, household = found.tables["resident"], found.tables["household"]
with engine.connect() as connection:
    joined = sa.select(household.c.dwelling_id).join_from(resident, household).where(resident.c.sex == "F")
    group = sa.case((resident.c.sex == "F", "it's: 100%"), else_="other")
    month = sa.func.date_trunc("month", resident.c.as_of)
    print(json.dumps({
        "groups": connection.scalars(sa.select(group).group_by(group).order_by(group)).all(),
        "months": sum(connection.scalars(sa.select(sa.func.count(), month).group_by(month))),
        "schemas": sa.inspect(connection).get_schema_names(),
        "tables": {name: {it.name: str(it.type) for it in table.c} for name, table in found.tables.items()},
        "key": found.tables["relation"].primary_key.columns.keys(),
        "joined": connection.scalars(joined.order_by(resident.c.resident_key).offset(1)).all(),
        "missing": pd.read_sql_table("subsidy", connection)["missing"].tolist(),
        "alone": len(pd.read_sql_table("alone", connection, schema="own")),
        "has_other": sa.inspect(connection).has_table("residen_"),
    }))
