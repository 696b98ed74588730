"""Times Feast's local offline store on the newest value of each kind, and saves what it gave.

usage: feast_offline.py FOLDER KIND...   FOLDER has KIND.parquet for each kind, and rows.parquet
"""

import sys
import time
from datetime import timedelta
from pathlib import Path

import pandas as pd
from feast import Entity, FeatureStore, FeatureView, Field, FileSource, RepoConfig, ValueType
from feast.types import Float64


def main(folder: Path, kinds: list[str]) -> None:
    store = FeatureStore(config=RepoConfig(project="bench", provider="local", registry=str(folder / "registry.db"),
                                           offline_store="file", online_store=None, entity_key_serialization_version=3))
    user = Entity(name="user", join_keys=["user_id"], value_type=ValueType.STRING)
    views = [FeatureView(name=kind, entities=[user], ttl=timedelta(0), schema=[Field(name=kind, dtype=Float64)],
                         online=False, source=FileSource(path=str(folder / f"{kind}.parquet"), timestamp_field="ts"))
             for kind in kinds]
    store.apply([user, *views])
    rows = pd.read_parquet(folder / "rows.parquet").rename(columns={"ts": "event_timestamp"})
    began = time.perf_counter()
    found = store.get_historical_features(rows, [f"{kind}:{kind}" for kind in kinds]).to_df()
    print(time.perf_counter() - began)
    found.to_parquet(folder / "found.parquet")


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
