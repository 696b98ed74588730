"""A cluster by gRPC. The messages are those that the answering node describes by server reflection."""

from __future__ import annotations

import socket
import sys
import time
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any, Optional

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

from .errors import HearthError
from .login import Login

# What is needed of grpc.reflection.v1 to ask for everything else.
REFLECTION = """
name: "reflection" package: "grpc.reflection.v1" syntax: "proto3"
message_type { name: "ServerReflectionRequest"
  field { name: "file_containing_symbol" number: 4 type: TYPE_STRING label: LABEL_OPTIONAL } }
message_type { name: "Files"
  field { name: "file_descriptor_proto" number: 1 type: TYPE_BYTES label: LABEL_REPEATED } }
message_type { name: "ServerReflectionResponse"
  field { name: "file_descriptor_response" number: 4 type: TYPE_MESSAGE type_name: ".grpc.reflection.v1.Files"
          label: LABEL_OPTIONAL } }
service { name: "ServerReflection" method { name: "ServerReflectionInfo"
  input_type: ".grpc.reflection.v1.ServerReflectionRequest" client_streaming: true
  output_type: ".grpc.reflection.v1.ServerReflectionResponse" server_streaming: true } }
"""
WITHIN_S = 30
PROBE_WITHIN_S = 2
PUSHED_WITHIN_S = 120
BACKFILL_POLL_S = 0.25
CHUNK_BYTES = 1 << 20
START_HEADER = "hearth-from-log-index"
# A frozen or unplugged node closes no connection. During a call it is pinged after this much silence.
PING_AFTER_S = 4
PING_TIMEOUT_S = 8
CHANNEL = [
    # A node is called in the network of the cluster, which proxies do not reach; answers may be long.
    ("grpc.enable_http_proxy", 0), ("grpc.max_receive_message_length", 64 << 20),
    ("grpc.keepalive_time_ms", PING_AFTER_S * 1000), ("grpc.http2.max_pings_without_data", 0),
    # Which of these two counts depends on the version of grpcio.
    ("grpc.keepalive_timeout_ms", PING_TIMEOUT_S * 1000), ("grpc.http2.ping_timeout_ms", PING_TIMEOUT_S * 1000),
]

Headers = Iterable[tuple[str, str]]


class Refused(HearthError):
    """A node said no; `is_unknown` where it does not know what was asked for."""

    def __init__(self, said: str, is_unknown: bool) -> None:
        super().__init__(said)
        self.is_unknown = is_unknown


class UnavailableError(Refused):
    """Another node may take the call."""


def _answers(call: Iterable[Any]) -> Iterator[Any]:
    try:
        yield from call
    except grpc.RpcError as error:
        said = " ".join((error.details() or str(error.code())).split())
        kind = UnavailableError if error.code() is grpc.StatusCode.UNAVAILABLE else Refused
        raise kind(said, error.code() is grpc.StatusCode.NOT_FOUND) from error


class Stream(Iterator[Any]):
    """The answers of a call, and the headers that came before them."""

    def __init__(self, call: Any) -> None:
        self.headers: dict[str, str] = dict(call.initial_metadata() or ())
        self._answers = _answers(call)

    def __next__(self) -> Any:
        return next(self._answers)


def _requires_tls(address: str) -> bool:
    """Asks the port itself, because gRPC reconnects until its deadline and hides the node's reason."""
    host, _, port = address.rpartition(":")
    try:
        with socket.create_connection((host.strip("[]"), int(port)), PROBE_WITHIN_S) as probe:
            probe.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            return b"TLS only" in probe.recv(1024)
    except (OSError, ValueError, OverflowError):
        return False


def sign_in(name: str, password: str, code: str = "", address: Optional[str] = None) -> None:
    """Signs in and saves the session, as `hearth login` does. `code` is the one-time code of an authenticator."""
    login = replace(Login.find(address), token="")
    if not login.authority:
        raise HearthError("a password is sent only over TLS: set HEARTH_CA to the cluster's CA certificate")
    with Cluster(login=login) as cluster:
        # Older nodes have no field for a code.
        request = {"name": name, "password": password, **({"code": code} if code else {})}
        replace(login, token=cluster.call("hearth.v1.Access/SignIn", [request]).token).save(name)


class Cluster:
    """`addresses` are `host:port`, several with commas between; the first node that answers is asked."""

    def __init__(self, addresses: Optional[str] = None, login: Optional[Login] = None) -> None:
        self.login = login or Login.find(addresses)
        addresses = self.login.addresses
        self._pool = descriptor_pool.DescriptorPool()
        self._pool.Add(text_format.Parse(REFLECTION, descriptor_pb2.FileDescriptorProto()))
        said = "no address was given"
        for address in filter(None, map(str.strip, addresses.split(","))):
            if self.login.authority:
                trust = grpc.ssl_channel_credentials(self.login.authority.encode())
                self._channel = grpc.secure_channel(address, trust, options=CHANNEL)
            elif _requires_tls(address):
                raise HearthError(f"{address} requires TLS: run `hearth login`, or set HEARTH_CA and HEARTH_TOKEN")
            else:
                self._channel = grpc.insecure_channel(address, options=CHANNEL)
            try:
                for symbol in ("hearth.v1.Models", "inference.GRPCInferenceService"):
                    self._learn(symbol)
                return
            except grpc.RpcError as error:
                said = f"{address}: {error.details()}"
                self._channel.close()
        advice = "start one, or name others with address="
        raise UnavailableError(f"no node answered at {addresses} ({said}); {advice}", False)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self._channel.close()

    def push(self, package: bytes, author: str) -> Any:
        parts = [package[at:at + CHUNK_BYTES] for at in range(0, len(package), CHUNK_BYTES)]
        requests = ({"author": author, "chunk": part} for part in parts)
        return self.call("hearth.v1.Models/Push", requests, PUSHED_WITHIN_S)

    def change(self, name: str, version: str, action: str, actor: str, accept_not_compared: bool = False) -> Any:
        step: dict[str, Any] = {"name": name, "version": version, "action": action, "actor": actor}
        if accept_not_compared:  # Older nodes have no such field.
            step["accept_not_compared"] = True
        if action == "activate":
            self.wait_for_backfill(name, version)
        return self.call("hearth.v1.Models/Change", [step])

    def wait_for_backfill(self, name: str, version: str) -> None:
        """Shows progress on stderr until the model's view has its history, or the backfill fails."""
        shown = None
        while True:
            model = self.call("hearth.v1.Models/List", [{"name": name, "version": version}]).models[0]
            # Older nodes have no such field.
            if not hasattr(model, "backfill") or not model.HasField("backfill") or model.backfill.error:
                return
            if shown != model.backfill.percent:
                shown = model.backfill.percent
                print(f"backfilling view {model.view} from recorded events: {shown} %", file=sys.stderr)
            time.sleep(BACKFILL_POLL_S)

    def versions(self, name: str) -> list[str]:
        try:
            return [each.version for each in self.call("hearth.v1.Models/List", [{"name": name}]).models]
        except Refused as refused:
            if refused.is_unknown:
                return []
            raise

    def call(self, path: str, requests: Iterable[dict[str, Any]], within_s: float = WITHIN_S) -> Any:
        return next(_answers(self._call(path, requests, within_s)))

    def subscribe(self, path: str, request: dict[str, Any], headers: Headers = ()) -> Stream:
        """Returns once the node has taken the request. The stream has no deadline."""
        stream = Stream(self._call(path, [request], None, headers))
        if START_HEADER not in stream.headers:
            next(stream, None)  # Raises the refusal.
        return stream

    def _call(self, path: str, requests: Iterable[dict[str, Any]], within_s: Optional[float],
              headers: Headers = ()) -> Any:
        service, name = path.split("/")
        method = self._pool.FindServiceByName(service).methods_by_name[name]
        asked = message_factory.GetMessageClass(method.input_type)
        answer = message_factory.GetMessageClass(method.output_type)
        # On the wire a single message is a stream of one.
        call = self._channel.stream_stream(f"/{path}", asked.SerializeToString, answer.FromString)
        metadata = [("authorization", f"Bearer {self.login.token}")] if self.login.token else []
        try:
            messages = [asked(**request) for request in requests]
        except (TypeError, ValueError) as error:
            raise Refused(f"{name}: {error}", False) from error
        return call(iter(messages), timeout=within_s, metadata=[*metadata, *headers])

    def _learn(self, symbol: str) -> None:
        path = "grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
        for answer in self._call(path, [{"file_containing_symbol": symbol}], PING_AFTER_S + PING_TIMEOUT_S):
            for file in answer.file_descriptor_response.file_descriptor_proto:
                self._pool.AddSerializedFile(file)
