"""`hearth-iceberg` registers the districts' files, and PyIceberg reads them back."""

import json
import shutil

import pyarrow as pa
import pytest
from api_client import Api
from cities import CODES, WITHIN_S, full, members, publishing
from lakes import BUCKET, store
from launcher import until
from pyiceberg.catalog import load_catalog

from hearth.iceberg import main

EAST, WEST, SILENT = "990201", "990202", "990203"


class Lakehouse:
    """A SQL catalogue, and the command that fills it."""

    def __init__(self, folder, location, capsys, **more):
        self.properties = {"uri": f"sqlite:///{folder}/catalog.db", "warehouse": f"file://{folder}/iceberg"} | more
        self.location, self.capsys, self.catalog = str(location), capsys, load_catalog("test", **self.properties)

    def register(self, *words, status=0):
        settings = [f"--property={key}={value}" for key, value in self.properties.items()]
        ended = main([self.location, "--catalog", "test", *settings, *words])
        printed = self.capsys.readouterr()
        assert ended == status, printed.err
        return printed.out + printed.err

    def table(self, name):
        return self.catalog.load_table(f"city.{name}")

    def column(self, table, name, where="true"):
        rows = self.table(table).scan(where).to_arrow().sort_by("resident_key")
        return dict(zip(rows["resident_key"].to_pylist(), rows[name].to_pylist(), strict=True))


def test_every_table_of_a_folder_reads_as_the_city_answers(city, tmp_path, capsys):
    city.wait_shown()
    lakehouse = Lakehouse(tmp_path, city.bucket, capsys)
    lakehouse.register()
    manifests = [city.manifest(code)["tables"] for code in CODES]
    assert {name for _, name in lakehouse.catalog.list_tables("city")} == set().union(*manifests) - {"double_payment"}
    for name in manifests[0].keys() - {"double_payment"}:
        published = sum(file["rows"] for tables in manifests for file in tables.get(name, {}).get("files", []))
        assert lakehouse.table(name).scan().to_arrow().num_rows == published, name
    answered = city.endpoint.sql("SELECT resident_key, district FROM resident")
    assert lakehouse.column("resident", "district") == {row["resident_key"]: row["district"] for row in answered}
    [task] = lakehouse.table("resident").scan(f"district = '{full(CODES[1])}'").plan_files()
    assert task.file.file_path.startswith(f"file://{city.bucket}/{CODES[1]}/data/")
    assert not list(tmp_path.rglob("*.parquet"))


def test_a_damaged_district_is_named_and_other_programs_tables_stay(city, tmp_path, capsys):
    copy = shutil.copytree(city.bucket, tmp_path / "市 bucket")
    lakehouse = Lakehouse(tmp_path, copy, capsys)
    lakehouse.catalog.create_namespace("city")
    lakehouse.catalog.create_table("city.meal", pa.schema({"own": pa.int64()}))
    assert "meal: another program made this table" in lakehouse.register("--tables", "meal,resident", status=1)
    assert lakehouse.table("meal").schema().column_names == ["own"]
    (copy / CODES[0] / "manifest.json").write_text("{")
    assert f"district {CODES[0]} is missing" in lakehouse.register("--tables", "resident")
    assert set(lakehouse.column("resident", "district").values()) == set(map(full, CODES[1:]))
    assert "no district publishes residents" in lakehouse.register("--tables", "residents", status=1)
    assert "no district's division code" in lakehouse.register("--districts", "../x", status=1)
    assert "nothing was changed" in lakehouse.register("--districts", SILENT, status=1)


@pytest.fixture
def bureau(tmp_path, monkeypatch):
    """Two districts on one bucket. The west publishes a lower class, and gives a site column another type."""
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    with store(tmp_path) as bucket:
        section = bucket.section.replace("lake.bucket", "city.bucket")
        sections = {EAST: publishing(section, EAST), WEST: publishing(section, WEST, "personal")}
        with members(tmp_path, sections) as districts:
            for code, kind in ((EAST, "boolean"), (WEST, "text")):
                districts[code].done("site", "column", "resident.badge", "--title", "徽章", "--type", kind,
                                     "--class", "personal")
                people = [{"resident_key": f"r{at}", "birth_ym": "1935-03", "disab_level": 2} for at in range(2)]
                Api(districts[code]).load(resident=people)
                districts[code].done("city", "publish")
            yield bucket, districts


def test_a_buckets_tables_follow_new_columns_and_an_erasure(bureau, tmp_path, capsys):
    bucket, districts = bureau
    keys = {"s3.endpoint": bucket.endpoint, "s3.region": "us-east-1", "s3.access-key-id": "id",
            "s3.secret-access-key": "secret", "warehouse": f"s3://{BUCKET}/iceberg"}
    lakehouse = Lakehouse(tmp_path, f"s3://{BUCKET}/care", capsys, **keys)
    only = ("--tables", "resident,meal")
    assert f"district {SILENT} is missing" in lakehouse.register(*only, "--districts", f"{EAST},{WEST},{full(SILENT)}")
    assert lakehouse.column("resident", "disab_level") == {
        f"{EAST}:r0": 2, f"{EAST}:r1": 2, f"{WEST}:r0": None, f"{WEST}:r1": None}
    missing, lacking, clash = json.loads(lakehouse.table("resident").properties["hearth.gaps"])
    assert SILENT in missing and WEST in lacking and "disab_level" in lacking and clash.startswith("badge is left out")
    again = lakehouse.register(*only)
    assert "0 tables changed, 2 unchanged" in again and f"district {SILENT} is missing" in again

    def stored(folder):
        return {key for key in bucket.keys() if key.startswith(folder)}  # noqa: SIM118

    before, east = lakehouse.table("resident"), districts[EAST]
    [erased] = stored(f"care/{EAST}/data/resident-")
    east.done("site", "column", "resident.veteran", "--title", "退役军人", "--type", "boolean", "--class", "personal")
    east.done("person", "erase", "r1", "--yes")
    east.done("city", "publish")
    until(lambda: not stored(erased), "the district deletes the replaced file", WITHIN_S)
    published = stored(f"care/{WEST}/data/resident-") | stored(f"care/{EAST}/data/resident-")
    lakehouse.register(*only)
    after = lakehouse.table("resident")
    assert lakehouse.column("resident", "veteran") == {f"{EAST}:r0": None, f"{WEST}:r0": None, f"{WEST}:r1": None}
    assert after.metadata.metadata_log[-1].metadata_file == before.metadata_location, "one commit"
    assert after.snapshots() == [after.current_snapshot()]
    assert not stored(before.current_snapshot().manifest_list.removeprefix(f"s3://{BUCKET}/"))
    assert {task.file.file_path for task in after.scan().plan_files()} == {
        f"s3://{BUCKET}/{key}" for key in published & stored("care/")}
