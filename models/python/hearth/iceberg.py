"""`hearth-iceberg s3://city/care`: registers what districts publish as Apache Iceberg tables, without copying a file.

Each run makes the tables follow the districts' manifests. It writes and deletes only Iceberg's own metadata.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any, Optional

from .errors import HearthError, load

MANIFEST_FORMAT = 1
MANIFEST_BYTES_MAX = 64 << 20
NAME = re.compile(r"[A-Za-z][\w.-]{0,127}", re.ASCII)
DISTRICT_FOLDER = re.compile(r"\d{6}(\d{3})?", re.ASCII)
# The Arrow type of each plain column type in a manifest.
KINDS = {"Bool": "bool", "Int": "int64", "Real": "double", "Text": "string", "Time": "timestamp[us]", "Date": "date32"}
DISTRICT = "district"
# Its files have keyed hashes, from which only a city makes findings.
NOT_REGISTERED = {"double_payment"}
# On the namespace, how fresh each district is. On a table, its columns' types, its gaps and a hash of its sources.
DISTRICTS, TYPES, GAPS, SOURCES = "hearth.districts", "hearth.types", "hearth.gaps", "hearth.sources"
TABLE_PROPERTIES = {
    # The files belong to the districts, so no engine's maintenance may delete them.
    "gc.enabled": "false",
    "commit.retry.num-retries": "0",
    "write.metadata.delete-after-commit.enabled": "true",
    "write.metadata.previous-versions-max": "3",
}
# Iceberg keeps the ids above this for itself.
FIELD_ID_MAX = 2_147_483_447


@dataclass
class Registered:
    """The outcome of a run."""

    # By district code: its state, and its log index and time or why it is missing.
    districts: dict[str, dict[str, Any]]
    changed: list[str] = field(default_factory=list)
    unchanged: list[str] = field(default_factory=list)
    dropped: list[str] = field(default_factory=list)
    # By table: why it was not brought up to date.
    failed: dict[str, str] = field(default_factory=dict)
    # By table: what it lacks, apart from missing districts.
    gaps: dict[str, list[str]] = field(default_factory=dict)


def _need(module: str) -> Any:
    return load(module, "pyarrow 'pyiceberg[sql-sqlite]'", "Registering Iceberg tables")


class Bucket:
    """The folder or bucket that the districts publish to."""

    def __init__(self, location: str, properties: dict[str, str]) -> None:
        self.root = location.rstrip("/") if "://" in location else f"file://{os.path.abspath(location)}"
        io = _need("pyiceberg.io.pyarrow").PyArrowFileIO(properties)
        scheme, host, self.path = io.parse_location(self.root)
        self.files = io.fs_by_scheme(scheme, host)

    def districts(self) -> set[str]:
        listed = self.files.get_file_info(_need("pyarrow.fs").FileSelector(self.path))
        return {entry.base_name for entry in listed if DISTRICT_FOLDER.fullmatch(entry.base_name)}

    def manifest(self, code: str) -> dict[str, Any]:
        """Raises ValueError, with the reason, if the district has no usable manifest."""
        try:
            with self.files.open_input_stream(f"{self.path}/{code}/manifest.json") as stream:
                content = stream.read(MANIFEST_BYTES_MAX)
        except FileNotFoundError:
            raise ValueError("it has not published") from None
        try:
            manifest: dict[str, Any] = json.loads(content)
            if manifest["format"] > MANIFEST_FORMAT:
                raise HearthError(f"the manifest of {code} has format {manifest['format']}: use a newer package")
            parts = [part for table in manifest["tables"].values() for part in table["files"] + table["columns"]]
            names = [*manifest["tables"], *(part["name"] for part in parts)]
            is_valid = manifest["district"] == code.ljust(12, "0") and all(map(NAME.fullmatch, names))
        except (ValueError, KeyError, TypeError, AttributeError):
            is_valid = False
        if not is_valid:
            raise ValueError("its manifest is damaged, or is another district's")
        return manifest

    def url(self, code: str, file: dict[str, Any]) -> str:
        return f"{self.root}/{code}/data/{file['name']}"

    def footer(self, code: str, file: dict[str, Any]) -> Any:
        with self.files.open_input_file(f"{self.path}/{code}/data/{file['name']}") as opened:
            return _need("pyarrow.parquet").read_metadata(opened)


class Source:
    """One table, as all districts publish it."""

    def __init__(self, bucket: Bucket, name: str, manifests: dict[str, Any], missing: list[str]) -> None:
        self.bucket, self.missing = bucket, missing
        self.parts = {code: it["tables"][name] for code, it in manifests.items() if name in it["tables"]}
        self.absent = [code for code in manifests if code not in self.parts]
        files = [(code, file) for code, part in self.parts.items() for file in part["files"]]
        self.files = {bucket.url(*each): each for each in files}
        columns = {code: part["columns"] for code, part in self.parts.items()}
        self.hash = hashlib.sha256(json.dumps([sorted(self.files), columns, self.absent, missing]).encode()).hexdigest()

    def columns(self) -> tuple[dict[str, Any], list[str]]:
        """The Arrow type of each column, and the columns on whose type the districts' files disagree."""
        types: dict[str, Any] = {}
        clashes = set()
        for code, part in self.parts.items():
            # All files of a district's table have the same columns.
            for column in self.bucket.footer(code, part["files"][0]).schema.to_arrow_schema() if part["files"] else []:
                if types.setdefault(column.name, column.type) != column.type:
                    clashes.add(column.name)
        for column in (column for part in self.parts.values() for column in part["columns"]):
            if column["kind"] in KINDS:
                types.setdefault(column["name"], _need("pyarrow").type_for_alias(KINDS[column["kind"]]))
        return {name: kind for name, kind in types.items() if name not in clashes}, sorted(clashes)

    def gaps(self, columns: list[str], clashes: list[str]) -> Iterator[str]:
        yield from (f"district {code} does not publish it" for code in self.absent)
        for code, part in self.parts.items():
            published = {column["name"] for column in part["columns"]}
            if lacking := [name for name in columns if name not in published]:
                yield f"district {code} does not publish {', '.join(lacking)}"
        yield from (f"{name} is left out, because the districts give it different types" for name in clashes)

    def data_file(self, url: str, metadata: Any) -> Any:
        """Only `district` gets bounds. Other columns' bounds would keep people's values beyond their erasure."""
        code, file = self.files[url]
        footer, iceberg = self.bucket.footer(code, file), _need("pyiceberg.manifest")
        at = [footer.schema.column(at).path for at in range(footer.num_columns)].index(DISTRICT)
        groups = [footer.row_group(group).column(at).statistics for group in range(footer.num_row_groups)]
        bounds = {}
        if groups and all(group is not None and group.has_min_max for group in groups):
            column = metadata.schema().find_field(DISTRICT).field_id
            bounds = {"lower_bounds": {column: min(group.min for group in groups).encode()},
                      "upper_bounds": {column: max(group.max for group in groups).encode()}}
        return iceberg.DataFile.from_args(
            content=iceberg.DataFileContent.DATA, file_path=url, file_format=iceberg.FileFormat.PARQUET,
            partition=_need("pyiceberg.typedef").Record(), record_count=footer.num_rows,
            file_size_in_bytes=file["bytes"], **bounds)


def _set_columns(change: Any, types: dict[str, Any], clashes: list[str]) -> None:
    """The files have no field ids, so readers find the columns by a name mapping."""
    wanted = {name: str(kind) for name, kind in types.items()}
    before = json.loads(change.table_metadata.properties.get(TYPES, json.dumps(wanted)))
    if before != wanted:
        with change.update_schema() as update:
            for name in (name for name in before if before[name] != wanted.get(name)):
                update.delete_column((name,))
        with change.update_schema() as update:
            update.union_by_name(_need("pyarrow").schema(types))
    mapping = json.loads(change.table_metadata.schema().name_mapping.model_dump_json())
    # An id that the schema lacks makes readers skip the column.
    mapping += [{"field-id": FIELD_ID_MAX - at, "names": [name]} for at, name in enumerate(clashes)]
    change.set_properties({TYPES: json.dumps(wanted), "schema.name-mapping.default": json.dumps(mapping)})


def _metadata_files(table: Any) -> set[str]:
    """The manifest lists and manifests of an Iceberg table's snapshots."""
    return {path for snapshot in table.snapshots()
            for path in (snapshot.manifest_list, *(it.manifest_path for it in snapshot.manifests(table.io)))}


def _follow(catalog: Any, identifier: tuple[str, ...], table: Any, source: Source) -> list[str]:
    """Creates the table if it is None, or updates it, in one commit. Returns its gaps."""
    types, clashes = source.columns()
    if table is None:
        schema = _need("pyarrow").schema(types)
        change = catalog.create_table_transaction(identifier, schema, properties=TABLE_PROPERTIES)
        registered, before = {}, set()
    else:
        change, before = table.transaction(), _metadata_files(table)
        registered = {task.file.file_path: task.file for task in table.scan().plan_files()}
    _set_columns(change, types, clashes)
    if registered.keys() != source.files.keys():
        snapshot = change.update_snapshot()
        with snapshot.overwrite() if registered.keys() - source.files.keys() else snapshot.fast_append() as files:
            for url in registered.keys() - source.files.keys():
                files.delete_data_file(registered[url])
            for url in sorted(source.files.keys() - registered.keys()):
                files.append_data_file(source.data_file(url, change.table_metadata))
    # A district soon deletes the files that it has replaced, so no earlier snapshot stays readable.
    heads = {ref.snapshot_id for ref in change.table_metadata.refs.values()}
    if earlier := [it.snapshot_id for it in change.table_metadata.snapshots if it.snapshot_id not in heads]:
        _need("pyiceberg.table.update.snapshot").ExpireSnapshots(change).by_ids(earlier).commit()
    gaps = list(source.gaps(list(types), clashes))
    all_gaps = [f"district {code} is missing" for code in source.missing] + gaps
    change.set_properties({SOURCES: source.hash, GAPS: json.dumps(all_gaps)})
    table = change.commit_transaction()
    for path in before and before - _metadata_files(table):
        table.io.delete(path)
    return gaps


def _read_manifests(bucket: Bucket, codes: set[str]) -> tuple[dict[str, Any], dict[str, dict[str, Any]]]:
    """The usable manifests, and the state of every district."""
    manifests, states = {}, {}
    for code in sorted(codes):
        try:
            found = manifests[code] = bucket.manifest(code)
        except ValueError as why:
            states[code] = {"state": "missing", "why": str(why)}
            continue
        at = datetime.fromtimestamp(found["published_us"] // 1_000_000, timezone.utc).isoformat()
        states[code] = {"state": "published", "log_index": found["log_index"], "published": at, "class": found["class"]}
    if not manifests:
        raise HearthError(f"no district has published to {bucket.root}, so nothing was changed")
    return manifests, states


def _folder_of(code: str) -> str:
    folder = re.sub(r"(?<=^\d{6})(000){1,2}$|(?<=^\d{9})000$", "", code)
    if not DISTRICT_FOLDER.fullmatch(folder):
        raise HearthError(f"{code!r} is no district's division code, such as 320102")
    return folder


def register(location: str, catalog: Any, namespace: str = "city", districts: Optional[list[str]] = None,
             tables: Optional[list[str]] = None) -> Registered:
    """Makes a namespace of a PyIceberg catalogue follow the publications in a folder or at `s3://BUCKET/PREFIX`.

    Without `districts`, they are those that have a folder there and those of the last run. With `tables`, all other
    tables stay as they are.
    """
    bucket = Bucket(location, catalog.properties)
    exists = catalog.namespace_exists(namespace)
    known = json.loads(catalog.load_namespace_properties(namespace).get(DISTRICTS, "{}")) if exists else {}
    codes = {_folder_of(code) for code in districts} if districts else bucket.districts() | known.keys()
    manifests, states = _read_manifests(bucket, codes)
    outcome, missing = Registered(states), [code for code in states if code not in manifests]
    published = {name for manifest in manifests.values() for name in manifest["tables"]} - NOT_REGISTERED
    present = {identifier[-1] for identifier in catalog.list_tables(namespace)} if exists else set()
    if unknown := set(tables or []) - published - present:
        raise HearthError(f"no district publishes {', '.join(sorted(unknown))}, so nothing was changed")
    if not exists:
        catalog.create_namespace(namespace)
    for name in sorted(set(tables or published | present)):
        identifier = (*namespace.split("."), name)
        try:
            table = catalog.load_table(identifier) if name in present else None
            source = Source(bucket, name, manifests, missing)
            if table is not None and SOURCES not in table.properties:
                if name in published:
                    outcome.failed[name] = "another program made this table: choose another --namespace"
            elif name not in published:
                # An empty table would read as zeros. Dropping deletes no file.
                catalog.drop_table(identifier)
                outcome.dropped.append(name)
            elif table is not None and table.properties[SOURCES] == source.hash:
                outcome.unchanged.append(name)
            else:
                if gaps := _follow(catalog, identifier, table, source):
                    outcome.gaps[name] = gaps
                outcome.changed.append(name)
        except Exception as error:  # One table must not keep an erasure from the others.
            outcome.failed[name] = _one_line(error)
    if not outcome.failed:
        catalog.update_namespace_properties(namespace, updates={DISTRICTS: json.dumps(states)})
    return outcome


def _one_line(error: Exception) -> str:
    return str(error).partition("\n")[0] or type(error).__name__


def _property(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not (key and equals):
        raise argparse.ArgumentTypeError("write it as KEY=VALUE")
    return key, value


def _print(outcome: Registered) -> None:
    for code, it in outcome.districts.items():
        if it["state"] == "missing":
            print(f"warning: district {code} is missing, and no table has its rows: {it['why']}", file=sys.stderr)
        else:
            print(f"district {code}: published at {it['published']}, log index {it['log_index']}, class {it['class']}")
    if outcome.gaps:
        print(f"warning: {len(outcome.gaps)} changed tables lack a district's rows or columns, "
              f"which their property {GAPS} names: {', '.join(outcome.gaps)}", file=sys.stderr)
    for name, why in outcome.failed.items():
        print(f"error: {name}: {why}", file=sys.stderr)
    print(f"{len(outcome.changed)} tables changed, {len(outcome.unchanged)} unchanged, {len(outcome.dropped)} dropped, "
          f"{len(outcome.failed)} failed")


def main(arguments: Optional[list[str]] = None) -> int:
    parser = argparse.ArgumentParser(
        "hearth-iceberg", description="Registers the districts' published files as Iceberg tables, or updates them.")
    parser.add_argument("location", help="the city's folder, or s3://BUCKET/PREFIX")
    parser.add_argument("--catalog", help="a catalogue in PyIceberg's configuration; else its default")
    parser.add_argument("--property", action="append", default=[], type=_property, metavar="KEY=VALUE",
                        help="a setting of the catalogue, such as uri, warehouse or s3.endpoint; may be repeated")
    parser.add_argument("--namespace", default="city", help="where the tables are made (city)")
    parser.add_argument("--districts", type=lambda text: text.split(","), metavar="CODE,CODE",
                        help="all of the city's districts; else those with a folder and those of the last run")
    parser.add_argument("--tables", type=lambda text: text.split(","), metavar="NAME,NAME", help="only these; else all")
    asked = parser.parse_args(arguments)
    try:
        catalog = _need("pyiceberg.catalog").load_catalog(asked.catalog, **dict(asked.property))
        outcome = register(asked.location, catalog, asked.namespace, asked.districts, asked.tables)
    except Exception as error:  # Each kind of catalogue has its own errors.
        print(f"error: {_one_line(error)}", file=sys.stderr)
        return 1
    _print(outcome)
    return 1 if outcome.failed else 0


if __name__ == "__main__":
    sys.exit(main())
