"""A cluster by gRPC. The messages are those that the answering node describes by server reflection."""

from __future__ import annotations

import socket
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Optional, TypeVar

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

from .errors import HearthError
from .login import Login
from .progress import Progress
from .refusals import Refused as Refused
from .refusals import UnavailableError as UnavailableError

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
# One from each file that is needed, after the files that it imports.
SYMBOLS = ("hearth.v1.Models", "inference.GRPCInferenceService", "google.protobuf.Timestamp", "feast.types.Value",
           "feast.serving.ServingService")
WITHIN_S = 30
PROBE_WITHIN_S = 2
PUSHED_WITHIN_S = 120
BACKFILL_POLL_S = 0.25
RETRY_AFTER_S = 0.25
# How long a call waits if no node accepts a connection, as during a restart.
RESTART_WITHIN_S = 4
CHUNK_BYTES = 1 << 20
START_HEADER = "hearth-from-log-index"
LINEARIZABLE = ("hearth-read", "linearizable")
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
T = TypeVar("T")


def _refusal(error: Any) -> Exception:
    said = " ".join((error.details() or str(error.code())).split())
    headers = dict(error.trailing_metadata() or ())
    is_away = error.code() is grpc.StatusCode.UNAVAILABLE and "hearth-final" not in headers
    kind = UnavailableError if is_away else Refused
    return kind.from_headers(said, error.code() is grpc.StatusCode.NOT_FOUND, headers)


def _answers(call: Iterable[Any]) -> Iterator[Any]:
    try:
        yield from call
    except grpc.RpcError as error:
        raise _refusal(error) from error


class Stream(Iterator[Any]):
    """The answers of a call, and the headers that came before them."""

    def __init__(self, call: Any) -> None:
        self.headers: dict[str, str] = dict(call.initial_metadata() or ())
        self.cancel: Callable[[], object] = call.cancel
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
    signed_in(Login.find(address), name, password, code).save(name)


def signed_in(login: Login, name: str, password: str, code: str) -> Login:
    """Exchanges a password for a token."""
    if not login.authority:
        raise HearthError("a password is sent only over TLS: set HEARTH_CA to the cluster's CA certificate")
    with Cluster(login=replace(login, token="")) as cluster:
        request = {"name": name, "password": password, "code": code}
        return replace(login, token=cluster.call("hearth.v1.Access/SignIn", [request]).token)


class Cluster:
    """`addresses` are `host:port`, several with commas between. Calls go to one node, and to the next if it fails."""

    def __init__(self, addresses: Optional[str] = None, login: Optional[Login] = None) -> None:
        self.login = login or Login.find(addresses)
        # The node in use is the first.
        self._nodes = self.login.addresses.split(",")
        self._channel: Any = None
        self.retry(lambda: None, 0)

    def __enter__(self) -> Cluster:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def address(self) -> str:
        return self._nodes[0]

    def close(self) -> None:
        if self._channel is not None:
            self._channel.close()
        self._channel = None

    def leave(self) -> None:
        """The next call goes to the next node, and this one is asked last."""
        self.close()
        self._nodes.append(self._nodes.pop(0))

    def retry(self, attempt: Callable[[], T], patience_s: float = WITHIN_S) -> T:
        """Tries every node once, and again for `patience_s`. It must be safe to repeat `attempt`."""
        begun, limit_s = time.monotonic(), min(patience_s, RESTART_WITHIN_S)
        refusals: dict[str, str] = {}
        was_reached: dict[str, bool] = {}
        kind = UnavailableError
        while len(refusals) < len(set(self._nodes)) or time.monotonic() - begun < limit_s:
            if self.address in refusals:
                time.sleep(RETRY_AFTER_S)
            try:
                was_reached[self.address] = False
                if self._channel is None:
                    self._open()
                    limit_s = patience_s
                was_reached[self.address] = True
                return attempt()
            except UnavailableError as error:
                refusals[self.address] = f"{self.address}: {error}"
                kind = type(error) if was_reached[self.address] else kind
                self.leave()
        said = "; ".join(refusals.values())
        if not any(was_reached.values()):
            said = f"no node answered at {self.login.addresses} ({said}); start one, or name others with address="
        raise kind(said, False)

    def _open(self) -> None:
        if self.login.authority:
            trust = grpc.ssl_channel_credentials(self.login.authority.encode())
            self._channel = grpc.secure_channel(self.address, trust, options=CHANNEL)
        elif _requires_tls(self.address):
            raise HearthError(f"{self.address} requires TLS: run `hearth login`, or set HEARTH_CA and HEARTH_TOKEN")
        else:
            self._channel = grpc.insecure_channel(self.address, options=CHANNEL)
        # During an upgrade, nodes describe different messages.
        self._pool = descriptor_pool.DescriptorPool()
        self._methods: dict[tuple[str, bool], tuple[Any, Any]] = {}
        self._pool.Add(text_format.Parse(REFLECTION, descriptor_pb2.FileDescriptorProto()))
        try:
            for symbol in SYMBOLS:
                self._learn(symbol)
        except grpc.RpcError as error:
            raise UnavailableError(error.details(), False) from error

    def push(self, package: bytes, author: str, tags: Optional[Mapping[str, Any]] = None) -> Any:
        head: dict[str, Any] = {"author": author, **({"tags": _tag_texts(tags)} if tags else {})}
        parts = [package[at:at + CHUNK_BYTES] for at in range(0, len(package), CHUNK_BYTES)]
        requests = ({**head, "chunk": part} for part in parts)
        return self.call("hearth.v1.Models/Push", requests, PUSHED_WITHIN_S)

    def change(self, name: str, version: str, action: str, actor: str, accept_not_compared: bool = False,
               **more: Any) -> Any:
        step: dict[str, Any] = {"name": name, "version": version, "action": action, "actor": actor}
        # A node refuses a field that it does not know, so defaults are left out.
        step |= {key: it for key, it in (more | {"accept_not_compared": accept_not_compared}).items() if it}
        if action in ("activate", "canary", "shadow"):
            self.wait_for_backfill(name, version)
        return self.call("hearth.v1.Models/Change", [step])

    def set_tags(self, name: str, version: str, tags: Mapping[str, Any], actor: str) -> None:
        if tags:
            self.call("hearth.v1.Models/SetTags",
                      [{"name": name, "version": version, "tags": _tag_texts(tags), "actor": actor}])

    def wait_for_backfill(self, name: str, version: str) -> None:
        """Shows progress on stderr until the model's view has its history, or the backfill fails."""
        with Progress(f"backfilling the view of {name} from recorded events") as progress:
            while True:
                model = self.call("hearth.v1.Models/List", [{"name": name, "version": version}]).models[0]
                if not model.HasField("backfill") or model.backfill.error:
                    return
                progress.show(model.backfill.percent)
                time.sleep(BACKFILL_POLL_S)

    def versions(self, name: str) -> list[str]:
        return [each.version for each in self.models(name)]

    def models(self, name: str, detail: bool = False) -> list[Any]:
        """The versions of a model; none if it is unknown."""
        try:
            return list(self.call("hearth.v1.Models/List", [{"name": name, "detail": detail}]).models)
        except Refused as refused:
            if refused.is_unknown:
                return []
            raise

    def call(self, path: str, requests: Iterable[dict[str, Any]], within_s: float = WITHIN_S,
             headers: Headers = ()) -> Any:
        sent = list(requests)
        return self.retry(lambda: self.call_once(path, sent, within_s, headers))

    def call_once(self, path: str, requests: Iterable[dict[str, Any]], within_s: float = WITHIN_S,
                  headers: Headers = ()) -> Any:
        sent = list(requests)
        service, name = path.split("/")
        if len(sent) != 1 or self._pool.FindServiceByName(service).methods_by_name[name].server_streaming:
            return next(self.answers(path, sent, within_s, headers))
        try:
            return self._call(path, sent, within_s, headers, is_unary=True)
        except grpc.RpcError as error:
            raise _refusal(error) from error

    def answers(self, path: str, requests: Iterable[dict[str, Any]], within_s: Optional[float],
                headers: Headers = ()) -> Iterator[Any]:
        """A streamed response of the node in use. Read it within `retry`."""
        return _answers(self._call(path, requests, within_s, headers))

    def subscribe(self, path: str, request: dict[str, Any], headers: Headers = ()) -> Stream:
        """Returns once the node has taken the request. The stream has no deadline."""
        stream = Stream(self._call(path, [request], None, headers))
        if START_HEADER not in stream.headers:
            next(stream, None)  # Raises the refusal.
        return stream

    def _call(self, path: str, requests: Iterable[dict[str, Any]], within_s: Optional[float],
              headers: Headers = (), is_unary: bool = False) -> Any:
        """On the wire a single message is a stream of one, but grpcio starts a thread for each stream."""
        service, name = path.split("/")
        if (path, is_unary) not in self._methods:
            method = self._pool.FindServiceByName(service).methods_by_name[name]
            asked, answer = map(message_factory.GetMessageClass, (method.input_type, method.output_type))
            kind = self._channel.unary_unary if is_unary else self._channel.stream_stream
            self._methods[path, is_unary] = asked, kind(f"/{path}", asked.SerializeToString, answer.FromString)
        asked, call = self._methods[path, is_unary]
        metadata = [("authorization", f"Bearer {self.login.token}")] if self.login.token else []
        try:
            messages = [asked(**request) for request in requests]
        except (TypeError, ValueError) as error:
            raise Refused(f"{name}: {error}", False) from error
        return call(messages[0] if is_unary else iter(messages), timeout=within_s, metadata=[*metadata, *headers])

    def _learn(self, symbol: str) -> None:
        path = "grpc.reflection.v1.ServerReflection/ServerReflectionInfo"
        for answer in self._call(path, [{"file_containing_symbol": symbol}], PING_AFTER_S + PING_TIMEOUT_S):
            for file in answer.file_descriptor_response.file_descriptor_proto:
                self._pool.AddSerializedFile(file)


def _tag_texts(tags: Mapping[str, Any]) -> dict[str, str]:
    """None or an empty text removes a tag."""
    return {key: "" if value is None else str(value) for key, value in tags.items()}
