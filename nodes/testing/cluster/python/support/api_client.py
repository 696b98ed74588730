"""A gRPC and HTTP client for a secure test cluster that records which calls succeeded, and a small district."""

import copy
import http.client
import json
import runpy
import ssl
import time
import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import adbc_driver_flightsql.dbapi as flightsql
import grpc
import pyarrow as pa
from adbc_driver_flightsql import DatabaseOptions
from conftest import REPOSITORY
from flight_sql import in_utc
from google.protobuf import descriptor_pool, empty_pb2, message_factory, unknown_fields, wrappers_pb2
from secure_cluster import PASSWORD, TLS_ROOTS, Secure, token_of

EAST, WEST = "990201001001", "990201002001"
FLIGHT = "/arrow.flight.protocol.FlightService/"
NOT_LOCALIZED = "a message has arrived encoded: name its field in `//@ localized`"
RIGHTS = runpy.run_path(REPOSITORY / ".ci/rights.py")["RIGHTS"]
ROLES = tomllib.loads((REPOSITORY / "nodes/security/access/src/roles.toml").read_text("utf-8"))
POLICY = """
id = "old_age"
name = { zh = "高龄津贴", en = "Old-age allowance" }
for = "person"
engine = 1
life = { starts = "month_met", ends = "month_after_event", arrears_months = 0, pays = "month" }
case = [
  { on = "2026-06", given = { "出生" = 1946-06-30 }, gives = "100元" },
  { on = "2026-06", given = { "出生" = 1990-01-01 }, gives = "0元" },
]
[[version]]
from = 2020-01-01
known_from = 2020-01-01
basis = { document = "区民〔2019〕30号" }
need = [{ if = "年龄 >= 80", clause = "2", say = "年满80周岁" }]
amount = { give = "100元", clause = "3" }
"""


def field(number: int, data: bytes) -> bytes:
    """One length-delimited protobuf field."""
    tag, size = (wrappers_pb2.UInt64Value(value=each).SerializeToString()[1:] for each in (number << 3 | 2, len(data)))
    return tag + (size or b"\0") + data


def flight_sql(name: str, message: bytes) -> bytes:
    """A Flight SQL message packed as `Any`."""
    return field(1, f"type.googleapis.com/arrow.flight.protocol.sql.{name}".encode()) + field(2, message)


def flight_command(name: str, message: bytes) -> bytes:
    """The `FlightDescriptor` of a Flight SQL command."""
    return b"\x08\x02" + field(2, flight_sql(name, message))


def fields(message: bytes, number: int) -> list[Any]:
    """The values of one field of a message whose type is not at hand."""
    found = unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(message))
    return [each.data for each in found if each.field_number == number]


@dataclass(frozen=True)
class Sample:
    """A request that was sent. `call` is its name in `rights.toml`, and `body` holds the messages of an RPC."""

    call: str
    path: str
    body: tuple[bytes, ...]
    headers: tuple[tuple[str, str], ...] = ()


class Api:
    """Message types come from server reflection. `succeeded` names calls as `rights.toml` does, and `samples` keeps
    every request."""

    def __init__(self, secure: Secure, login: Path | None = None):
        self.secure, self.login, self.token = secure, login, token_of(login or secure.owner)
        self.succeeded: set[str] = set()
        self.samples: list[Sample] = []
        trust, options = grpc.ssl_channel_credentials(secure.authority.encode()), [("grpc.enable_http_proxy", 0)]
        self.grpc = grpc.secure_channel(secure.cluster.grpc[0], trust, options)
        self.flight = grpc.secure_channel(secure.cluster.flight[0], trust, options)
        pool = descriptor_pool.DescriptorPool()
        names = [fields(each, 1)[0] for each in self.reflect(field(7, b"*"), 6)]
        for name in names:
            self.learn(pool, field(4, name))
        services = [pool.FindServiceByName(name.decode()) for name in names]
        self.methods = {f"/{each.full_name}/{method.name}": method for each in services for method in each.methods}

    def account(self, name: str, *grants: str, program: bool = False, **settings: Any) -> "Api":
        """Creates an account. Its client shares this one's connections and records."""
        other, kind = copy.copy(self), "program" if program else "person"
        other.samples, other.login = [], self.secure.folder / f"{name}.toml"
        other("Access/StepAccount", action="set", name=name, kind=kind, grants=grants, **settings)
        if program:
            rights = {right for grant in grants for right in ROLES[grant.partition("@")[0]]["rights"]}
            other.token = other("Access/IssueToken", name=name, label="test", rights=rights, days=1).token
        else:
            for password in ("three old men play chess", PASSWORD):
                other("Access/StepAccount", action="password", name=name, password=password)
                other.token = self.token
                other.token = other("Access/SignIn", name=name, password=password).token
        signed_in = self.secure.owner.read_text("utf-8").replace(token_of(self.secure.owner), other.token)
        other.login.touch(0o600)
        other.login.write_text(signed_in.replace('name = "owner"', f'name = "{name}"'), "utf-8")
        other.samples = self.samples
        return other

    def reflect(self, request: bytes, response_field: int, version: str = "v1") -> list[bytes]:
        (answer,) = self.raw(f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo", request)
        return fields(fields(answer, response_field)[0], 1)

    def learn(self, pool: descriptor_pool.DescriptorPool, request: bytes) -> None:
        for file in self.reflect(request, 4):
            for imported in fields(file, 3):
                self.learn(pool, field(3, imported))
            try:
                pool.FindFileByName(fields(file, 1)[0].decode())
            except KeyError:
                pool.AddSerializedFile(file)

    def raw(self, name: str, *requests: bytes, authorization: str = "") -> list[bytes]:
        """All responses; of a subscription, which never ends, the first. An action may follow the RPC's path."""
        path = name.split()[0]
        self.samples.append(Sample(name, path, requests))
        channel = self.flight if path.startswith("/arrow.") else self.grpc
        metadata = [("authorization", authorization or f"Bearer {self.token}")]
        call = channel.stream_stream(path)(iter(requests), timeout=30, metadata=metadata)
        answers = [next(call)] if path.endswith(("/Watch", "/FamilyFeed")) else list(call)
        call.cancel()
        self.succeeded.add(path)
        return answers

    def __call__(self, rpc: str, /, **request: Any) -> Any:
        """`api("People/Find", words="王")`. A response stream comes as a list."""
        path = next((path for path in self.methods if path.endswith((f".{rpc}", f"/{rpc}"))), None)
        assert path, f"the node has no {rpc}"
        method = self.methods[path]
        asked, answer = map(message_factory.GetMessageClass, (method.input_type, method.output_type))
        name = f"{path} {request['action']}" if "action" in request else path
        encoded = self.raw(name, asked(**request).SerializeToString())
        answers = [answer.FromString(each) for each in encoded]
        # On the wire the marker is also the length of a text of 30 bytes.
        assert not (b'\x1e["' in b"".join(encoded) and r'\036[\"' in str(answers)), f"{name}: {NOT_LOCALIZED}"
        return answers if method.server_streaming else answers[0]

    def http(self, route: str, body: Any = None, headers: Any = None, status: int = 200, **values: str) -> Any:
        """`api.http("GET /v1/people/{key}", key="r1")`: the body, parsed if it is JSON, and the headers."""
        method, path = route.format(**values).split(" ")
        context = ssl.create_default_context(cadata=self.secure.authority)
        connection = http.client.HTTPSConnection(self.secure.cluster.http[0], timeout=30, context=context)
        sent = {"authorization": f"Bearer {self.token}", "content-type": "application/json", **(headers or {})}
        body = json.dumps(body) if isinstance(body, dict) else body or ""
        body = body.encode() if isinstance(body, str) else body
        self.samples.append(Sample(route.partition("?")[0], path, (body,), tuple((headers or {}).items())))
        try:
            connection.request(method, path, body or None, sent)
            answer = connection.getresponse()
            kind = answer.headers.get_content_type()
            text = (answer.readline() if kind == "text/event-stream" else answer.read()).decode("utf-8-sig", "replace")
        finally:
            connection.close()
        assert answer.status == status, f"{route}: {answer.status} {text}"
        assert r'\u001e[\"' not in text, f"{route}: {NOT_LOCALIZED}"
        if status < 400:
            self.succeeded.add(route.partition("?")[0])
        return json.loads(text) if kind == "application/json" else text, answer.headers

    def connect(self) -> flightsql.Connection:
        options = {TLS_ROOTS: self.secure.authority, DatabaseOptions.AUTHORIZATION_HEADER.value: f"Bearer {self.token}"}
        return flightsql.connect(f"grpc+tls://{self.secure.cluster.flight[0]}", db_kwargs=options, autocommit=True)

    def load(self, **tables: list[dict[str, Any]]) -> None:
        with self.connect() as sql, sql.cursor() as cursor:
            for table, rows in tables.items():
                cursor.adbc_ingest(table, in_utc(pa.Table.from_pylist(rows)), mode="append")


def load_district(api: Api, east: int, west: int, **resident_columns: object) -> None:
    """Very old residents r00, r01, ... who live alone in w00, ... with a button d00, ...; those of EAST first."""
    homes = {f"{at:02}": EAST if at < east else WEST for at in range(east + west)}
    api.load(
        region=[{"code12": code, "level1_5": 5, "name": code, "type": "community"} for code in (EAST, WEST)],
        grid=[{"grid_id": f"g{code}", "community": code, "leader_key": f"worker{code}"} for code in (EAST, WEST)],
        building=[{"building_id": f"b{code}", "grid_id": f"g{code}"} for code in (EAST, WEST)],
        dwelling=[{"dwelling_id": f"w{at}", "building_id": f"b{code}"} for at, code in homes.items()],
        household=[{"household_id": f"h{at}", "dwelling_id": f"w{at}", "size": 1} for at in homes],
        resident=[{"resident_key": f"r{at}", "name_mask": "王**", "sex": "F", "birth_ym": "1935-03", "living": "alone",
                   "household_id": f"h{at}", "hukou_code12": code, "status": "living", **resident_columns}
                  for at, code in homes.items()],
        device=[{"device_id": f"d{at}", "dwelling_id": f"w{at}", "kind": "sos"} for at in homes],
        relation=[{"resident_key": f"r{at}", "other_key": f"son{at}", "kind": "child", "consent": True}
                  for at in homes],
    )


def sos(device: str) -> dict[str, Any]:
    now_ns = time.time_ns()
    return {"event_id": f"{device}-{now_ns}", "device_id": device, "kind": "sos", "value": 1, "source": "hall",
            "event_time_us": now_ns // 1000}
