"""Requests to the HTTP port of a cluster without TLS, and servers that stand in for other systems."""

import json
import threading
import urllib.error
import urllib.request
from contextlib import contextmanager
from http.server import ThreadingHTTPServer

WITHIN_S = 15


def call(address, path, body=None, headers=None):
    request = urllib.request.Request(f"http://{address}{path}", body, headers or {})
    try:
        with urllib.request.urlopen(request, timeout=WITHIN_S) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.headers, error.read()


def post(address, body, content_type, **headers):
    if not isinstance(body, bytes):
        body = body.encode() if isinstance(body, str) else json.dumps(body).encode()
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    status, _, answer = call(address, "/v1/events", body, {"content-type": content_type, **named})
    return status, json.loads(answer)


def lines(*events):
    return "\n".join(json.dumps(each) for each in events)


@contextmanager
def serving(handler, **attributes):
    """A server on a free port of the loopback address. It has its `url` and these attributes, for the handler."""
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        vars(server).update(attributes, url=f"http://127.0.0.1:{server.server_port}/")
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
