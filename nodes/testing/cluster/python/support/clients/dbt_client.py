"""dbt with its adapter for DuckDB behind Flight SQL: a source is looked at and tested, and models are built on it.

usage: dbt_client.py ADDRESS   prints JSON
"""

import json
import sys
import tempfile
from pathlib import Path

from dbt.cli.main import dbtRunner

FILES = {
    "dbt_project.yml": """
name: bureau
version: "1.0"
profile: hearth
flags: {send_anonymous_usage_stats: false}
""",
    "profiles.yml": """
hearth:
  target: here
  outputs:
    here: {type: gizmosql, host: HOST, port: PORT, user: analyst, password: any, use_encryption: false, threads: 1,
           database: hearth, schema: marts}
""",
    "models/sources.yml": """
version: 2
sources:
  - name: civil
    database: hearth
    tables:
      - name: resident
        columns:
          - name: resident_key
            tests: [not_null, unique]
""",
    "models/women.sql": "select resident_key from {{ source('civil', 'resident') }} where sex = 'F'",
    "models/tally.sql": "select count(*) as n from {{ ref('women') }}",
    "tests/nobody_is_there.sql": "select resident_key from {{ source('civil', 'resident') }}",
}


def ask(address: str) -> dict[str, object]:
    host, port = address.split(":")
    with tempfile.TemporaryDirectory() as folder:
        for name, text in FILES.items():
            path = Path(folder, name)
            path.parent.mkdir(exist_ok=True)
            path.write_text(text.replace("HOST", host).replace("PORT", port), encoding="utf-8")
        where = ["--quiet", "--project-dir", folder, "--profiles-dir", folder]
        dbt = dbtRunner()
        connected = dbt.invoke(["debug", "--connection", *where])
        count = "select count(*) as n from {{ source('civil', 'resident') }}"
        shown = dbt.invoke(["show", "--inline", count, *where])
        tested = dbt.invoke(["test", *where])
        # The second run finds the views of the first.
        built = [dbt.invoke(["run", *where]) for _ in range(2)]
        return {
            "built": [str(run.exception or [each.message for each in run.result.results]) for run in built if not run.success],
            "connected": connected.success,
            "shown": int(shown.result.results[0].agate_table.rows[0]["n"]),
            "tested": {each.node.name: str(each.status) for each in tested.result.results},
        }


print(json.dumps(ask(sys.argv[1])))
