"""The spans that a node has exported."""

import base64
import re

from google.protobuf import json_format
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest


def spans(exports):
    """OTLP's JSON is that of protobuf, except that ids are hexadecimal. The parser refuses unknown fields."""
    def as_base64(found):
        return f'{found[1]}"{base64.b64encode(bytes.fromhex(found[2])).decode()}"'

    texts = [re.sub(r'("(?:traceId|spanId|parentSpanId)":\s*)"(\w*)"', as_base64, each) for each in exports]
    return [span for text in texts for node in json_format.Parse(text, ExportTraceServiceRequest()).resource_spans
            for scope in node.scope_spans for span in scope.spans]
