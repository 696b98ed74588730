"""Repeats a recorded request with another token, and decodes all that comes back."""

import http.client
import re
import ssl
import struct
import threading
from contextlib import suppress
from dataclasses import dataclass

import grpc
import pyarrow as pa
from access_markers import text_of_file
from api_client import FLIGHT, fields
from google.protobuf import message_factory
from google.protobuf.message import Message

# How long a subscription is read once it has been accepted. It begins with what is stored.
LISTEN_S = 1
HTTP_CODES = {401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 404: "NOT_FOUND", 429: "RESOURCE_EXHAUSTED",
              500: "INTERNAL", 501: "UNIMPLEMENTED", 503: "UNAVAILABLE"}
# A call counts as a write unless it is named here.
READS = re.compile(r"""^GET | /(Get|List|Find|Read|Watch|Check|Count|Replay|Render|Poll|DoGet|Server)\w*(\ \w+)?$
    | (Status|History|Match|Export|FamilyFeed|DeadLetters|Ready|Metadata|Config|Statistics|[Ii]ndex|features)$
    | (/Score|ScoreMany|Print\w+|Query|Search|Predict|[Ii]nfer|Describe|Diagnose|/Try|/v1/sql)$""", re.VERBOSE)


@dataclass
class Answer:
    code: str
    # Body, error and headers.
    text: str


def is_subscription(sample):
    return sample.call.endswith(("/Watch", "/watch", "/FamilyFeed", "/v1/live"))


def text_of(value):
    if isinstance(value, Message):
        tensors = [each for each in getattr(value, "raw_output_contents", []) if len(each) % 4 == 0]
        floats = [struct.unpack(f"<{len(each) // 4}f", each) for each in tensors]
        return text_of([floats, *(each for _, each in value.ListFields())])
    if isinstance(value, bytes):
        return text_of_file(value)
    if isinstance(value, str | int | float):
        return str(value)
    return " ".join(map(text_of, value.items() if hasattr(value, "items") else value))


def text_of_rows(messages):
    """`FlightData` is an Arrow stream without its framing."""
    stream = b""
    for message in messages:
        header, body = (b"".join(fields(message, number)) for number in (2, 1000))
        header += bytes(-len(header) % 8)
        stream += struct.pack("<ii", -1, len(header)) + header + body
    return str([column.to_pylist() for column in pa.ipc.open_stream(stream).read_all().columns])


class Replayer:
    def __init__(self, api):
        self.api, self.idle = api, []
        self.context = ssl.create_default_context(cadata=api.secure.authority)

    def send(self, sample, token):
        return (self.rpc if sample.call[0] == "/" else self.route)(sample, token)

    def rpc(self, sample, token):
        channel = self.api.flight if sample.path.startswith(FLIGHT) else self.api.grpc
        options = {"timeout": 60, "metadata": [("authorization", f"Bearer {token}")]}
        if len(sample.body) == 1:
            call = channel.unary_stream(sample.path)(sample.body[0], **options)
        else:
            call = channel.stream_stream(sample.path)(iter(sample.body), **options)
        headers, messages = call.initial_metadata(), []
        if is_subscription(sample):
            threading.Timer(LISTEN_S, call.cancel).start()
        with suppress(grpc.RpcError):
            messages.extend(call)
        if method := self.api.methods.get(sample.path):
            messages = [message_factory.GetMessageClass(method.output_type).FromString(each) for each in messages]
            if method.name == "RenderReport":
                # The first part is the name of the file.
                messages[1:] = [b"".join(part.data for part in messages[1:])]
        elif messages and sample.path == FLIGHT + "DoGet":
            messages.append(text_of_rows(messages))
        code = "OK" if call.cancelled() else call.code().name
        return Answer(code, text_of([call.details() or "", messages, headers or (), call.trailing_metadata() or ()]))

    def route(self, sample, token):
        try:
            connection = self.idle.pop()
        except IndexError:
            connection = http.client.HTTPSConnection(self.api.secure.cluster.http[0], timeout=60, context=self.context)
        headers = {"content-type": "application/json", "authorization": f"Bearer {token}", **dict(sample.headers)}
        connection.request(sample.call.split()[0], sample.path, sample.body[0] or None, headers)
        answer, lines = connection.getresponse(), []
        if is_subscription(sample) and answer.status == 200:
            connection.sock.settimeout(LISTEN_S)
            with suppress(TimeoutError):
                lines.extend(answer)
        else:
            lines.append(answer.read())
        if sample.body[0] or is_subscription(sample):
            # A node that refuses a request without reading its body ends the connection.
            connection.close()
        self.idle.append(connection)
        code = "OK" if answer.status < 400 else HTTP_CODES.get(answer.status, str(answer.status))
        return Answer(code, text_of([b"".join(lines), answer.getheaders()]))

    def close(self):
        while self.idle:
            self.idle.pop().close()
